/* SPDX-License-Identifier: Apache-2.0 */
/* A script may copy the output on from where it is written, so no path is refused. */
#include "client/cli/location_warning.h"

#include "base/location.h"
#include "base/os/command.h"

void output_warn_of_location(struct cli *s, const char *path)
{
    if (path == NULL || cli_file_is_standard(s, path) || os_output_descriptor(path, s->out) >= 0) {
        return;
    }
    const enum location found = location_judge(path, "/");
    if (location_is_volatile(found) &&
        found != LOCATION_TEMPORARY) { /* files are often staged there */
        (void)fprintf(s->err,
                      "ringkeep: warning: %s is %s; check the path, or move the result to a safe "
                      "place\n",
                      path, location_text(found));
    }
}

const char *output_location_risk(const char *path)
{
    const enum location found = location_judge(path, NULL);
    return location_is_volatile(found) ? location_text(found) : NULL;
}

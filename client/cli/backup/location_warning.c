/* SPDX-License-Identifier: Apache-2.0 */
/* Warns if a backup or the shares are written where they would not survive. A script may copy them
 * on from there, so the path is not refused. */
#include "base/location.h"
#include "base/os/command.h"
#include "client/cli/backup/backup.h"

void backup_warn_of_location(struct cli *s, const char *path)
{
    if (path == NULL || cli_file_is_standard(s, path) || os_output_descriptor(path, s->out) >= 0) {
        return;
    }
    const enum location found = location_judge(path, "/");
    if (location_is_volatile(found) && found != LOCATION_TEMPORARY) { /* a usual stopover */
        (void)fprintf(s->err,
                      "ringkeep: warning: %s is %s; check the path, or move the result to a safe "
                      "place\n",
                      path, location_text(found));
    }
}

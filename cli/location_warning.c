/* SPDX-License-Identifier: Apache-2.0 */
/* Applies base/location.h to the outputs of commands. */
#include "cli/location_warning.h"

#include "base/location.h"
#include "base/os/command.h"

enum err output_check_location(struct cli *s, const char *path)
{
    char found[PATH_MAX];
    if (cli_file_is_standard(s, path) || os_output_descriptor(path, s->out) >= 0) {
        return ERR_OK;
    }
    const char *dir = s->options.dir;
    const char *risk =
        location_output_risk(path, dir != NULL ? dir : location_of_data(s->options.socket, found));
    REQUIRE(risk == NULL, cli_error(s, ERR_REFUSED, "%s would hold an only copy, but is %s; %s",
                                    path, risk, LOCATION_ADVICE));
    return ERR_OK;
}

const char *output_location_risk(const char *path)
{
    const enum location found = location_judge(path, NULL);
    return location_is_volatile(found) ? location_text(found) : NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The curl program's arguments, for the daemon, which loads no HTTP client. */
#include "http/fetch.h"

json_t *fetch_arguments(const char *ca_path, unsigned timeout_s)
{
    json_auto_t *arguments =
        json_pack("[s s s s s s s o s s]", "--disable", "--globoff", "--silent", "--show-error",
                  "--stderr", "-", "--max-time", json_sprintf("%u", timeout_s), "--config", "-");
    json_auto_t *trust = json_pack("[s s s s]", "--cacert", ca_path, "--capath", "/nonexistent");
    if (ca_path[0] == '\0' || json_array_extend(arguments, trust) == 0) {
        return json_incref(arguments);
    }
    return NULL;
}

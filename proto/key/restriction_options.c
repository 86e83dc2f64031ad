/* SPDX-License-Identifier: Apache-2.0 */
/* Words a state as the options of `key config`. */
#include "proto/key/restriction_options.h"

#include <stdio.h>

const char *restriction_options(uint32_t parts, uint32_t flags, char out[RESTRICTION_OPTIONS])
{
    const bool has_use = (parts & RESTRICTION_USE) != 0;
    const char *protection =
        (flags & RESTRICTION_PROTECTED) != 0 ? " --deletion protect" : " --deletion allow";
    const char *recording = (flags & RESTRICTION_RECORDED) != 0 ? " --record-signatures on"
                                                                : " --record-signatures off";
    (void)snprintf(out, RESTRICTION_OPTIONS, "%s%s%s%s", has_use ? " --state " : "",
                   has_use ? restriction_use_name(flags) : "",
                   (parts & RESTRICTION_PROTECTED) != 0 ? protection : "",
                   (parts & RESTRICTION_RECORDED) != 0 ? recording : "");
    return out;
}

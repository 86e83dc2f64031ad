/* SPDX-License-Identifier: Apache-2.0 */
/* Selects a mount's policies, including those that the gateway's parser refuses. */
#include "gateway/copy/internal.h"

static bool may_reach(const char *pattern, const char *mount)
{
    for (pattern += strspn(pattern, "/");; pattern++) {
        if (*pattern == '*' || *pattern == '\\' || strncmp(pattern, "{{", 2) == 0) {
            return true;
        }
        if (*mount == '\0') {
            return *pattern == '/';
        }
        if (*pattern == '+') {
            mount += strcspn(mount, "/");
        } else if (*pattern != *mount++) {
            return false;
        }
    }
}

bool copy_policy_concerns(const char *policy, const char *mount)
{
    for (const char *at = strchr(policy, '"'); at != NULL; at = strchr(at + 1, '"')) {
        if (may_reach(at + 1, mount)) {
            return true;
        }
    }
    return false;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up role names (proto/table/role.def), and computes lockouts and delays after failed
 * logins. */
#include "proto/role.h"

#include <stddef.h>
#include <string.h>

#include "proto/policy.h"

static const char *const names[ROLE_COUNT] = {
    [ROLE_PUBLIC] = "public",
#define ROLE(number, name, text, title) [number] = (text),
#include "proto/table/role.def"
#undef ROLE
};

const char *role_name(unsigned role)
{
    if (role >= ROLE_COUNT) {
        return NULL;
    }
    return names[role];
}

unsigned role_find(const char *name)
{
    unsigned role = 0;
    while (role < ROLE_COUNT && strcmp(names[role], name) != 0) {
        role++;
    }
    return role;
}

void role_lockout_of(const struct policy_set *keyring, struct role_lockout *out)
{
    const uint32_t *value = keyring->value;
    out->delays = value[POLICY_DELAY_LOCKOUT] != 0 || value[POLICY_IGNORE_FAILED] != 0;
    /* With ignore_failed (policy 15) nothing counts toward a lockout, so delays begin at once. */
    if (value[POLICY_IGNORE_FAILED] != 0) {
        out->max_failures = 1;
    } else {
        out->max_failures = value[POLICY_MAX_FAILED];
    }
}

uint64_t role_delay_s(uint64_t over)
{
    const uint64_t doublings = over < 16 ? over : 16;
    const uint64_t pause = (uint64_t)LIMIT_DELAY_FIRST_S << doublings;
    if (pause < LIMIT_DELAY_LAST_S) {
        return pause;
    }
    return LIMIT_DELAY_LAST_S;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The roles of proto/table/role.def, and sets of them for tables of who may do what.
 * A session without a login has role 0, ROLE_PUBLIC. Pure; any thread. */
#ifndef RINGKEEP_PROTO_ROLE_H
#define RINGKEEP_PROTO_ROLE_H

#include <stdbool.h>
#include <stdint.h>

enum role {
    ROLE_PUBLIC = 0,
#define ROLE(number, name, text, title) ROLE_##name = (number),
#include "proto/table/role.def"
#undef ROLE
    ROLE_COUNT
};

/* A set of roles. The empty one is not "nobody": see ROLES_ANYONE. */
#define ROLES(role) (UINT32_C(1) << ROLE_##role)
/* No handle is looked at: whoever may speak to this door. */
#define ROLES_ANYONE 0u
#define ROLES_HSM_SO ROLES(HSM_SO)
#define ROLES_AUDITOR ROLES(AUDITOR)
#define ROLES_PO ROLES(PO)
#define ROLES_CO ROLES(CO)
#define ROLES_CORE (ROLES_HSM_SO | ROLES_AUDITOR | ROLES_PO | ROLES_CO)
#define ROLES_OFFICERS (ROLES_PO | ROLES_CO) /* of the cluster */
#define ROLES_WATCHERS (ROLES_HSM_SO | ROLES_AUDITOR)
#define ROLES_KRSO ROLES(KRSO)
#define ROLES_KRCO ROLES(KRCO)
#define ROLES_MANAGERS (ROLES_KRSO | ROLES_KRCO) /* they make roles below them */
#define ROLES_GENERATORS (ROLES(KRCO) | ROLES(LCO))
#define ROLES_USERS (ROLES_GENERATORS | ROLES(CU))
#define ROLES_LOGIN (ROLES_USERS | ROLES_KRSO)
#define ROLES_SESSION (ROLES_LOGIN | ROLES(PUBLIC))

/* What wrong passwords lead to. A try that fails when `most` have failed before it
 * is the last (lock), or the next one waits (delays): after try number most + n for
 * role_delay_s(n) seconds, doubling to LIMIT_DELAY_LAST_S. */
struct role_lockout {
    uint32_t most;
    bool delays;
};
/* By a keyring's policies 15, 20 and 50. */
struct policy_set;
void role_lockout_of(const struct policy_set *keyring, struct role_lockout *out);
/* over: failures beyond the counter's bound. */
uint64_t role_delay_s(uint64_t over);

/* "krco"; "public" for 0; NULL for a number that is no role. Static storage. */
const char *role_name(unsigned role);
/* By name; ROLE_COUNT: none. */
unsigned role_find(const char *name);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The roles of proto/table/role.def, and sets of them for permission tables. A session without a
 * login has role 0, ROLE_PUBLIC. Pure functions; thread-safe. */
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

/* A set of roles, as a bit mask. The empty set is ROLES_ANYONE, and so does not mean "nobody". */
#define ROLES(role) (UINT32_C(1) << ROLE_##role)
/* No handle is checked: anyone who may use the listener is allowed. */
#define ROLES_ANYONE 0u
#define ROLES_HSM_SO ROLES(HSM_SO)
#define ROLES_AUDITOR ROLES(AUDITOR)
#define ROLES_PO ROLES(PO)
#define ROLES_CO ROLES(CO)
#define ROLES_CORE (ROLES_HSM_SO | ROLES_AUDITOR | ROLES_PO | ROLES_CO)
#define ROLES_OFFICERS (ROLES_PO | ROLES_CO) /* the cluster's officers */
#define ROLES_WATCHERS (ROLES_HSM_SO | ROLES_AUDITOR)
#define ROLES_KRSO ROLES(KRSO)
#define ROLES_KRCO ROLES(KRCO)
#define ROLES_MANAGERS (ROLES_KRSO | ROLES_KRCO) /* may create subordinate keyring roles */
#define ROLES_GENERATORS (ROLES(KRCO) | ROLES(LCO))
#define ROLES_USERS (ROLES_GENERATORS | ROLES(CU))
#define ROLES_LOGIN (ROLES_USERS | ROLES_KRSO)
#define ROLES_SESSION (ROLES_LOGIN | ROLES(PUBLIC))

/* The effect of wrong passwords. After max_failures of them, the role is locked or, with `delays`,
 * must wait role_delay_s(n) seconds after failure number max_failures + n. The delay doubles up to
 * LIMIT_DELAY_LAST_S. */
struct role_lockout {
    uint32_t max_failures;
    bool delays;
};
/* Derives the lockout from a keyring's policies ignore_failed (15), max_failed (20) and
 * delay_lockout (50). */
struct policy_set;
void role_lockout_of(const struct policy_set *keyring, struct role_lockout *out);
/* `over` is the number of failures beyond the limit. */
uint64_t role_delay_s(uint64_t over);

/* Returns a static name such as "krco" or "public", or NULL if the number is not a role. */
const char *role_name(unsigned role);
/* Returns ROLE_COUNT if no role has this name. */
unsigned role_find(const char *name);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Reports a failed keyring login, and how many attempts remain before a lockout or delays. */
#include "cli/attempts.h"

#include <string.h>

#include "proto/policy.h"
#include "proto/role.h"

#define ROLE_ROWS 8u

/* Returns false also if the keyring's policies cannot be read. */
static bool only_delays(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    struct ringkeep_policies all;
    struct policy_set set;
    struct role_lockout lockout;
    if (ringkeep_policies(c, keyring_id, &all) != ERR_OK) {
        return false;
    }
    memcpy(set.value, all.keyring, sizeof set.value);
    role_lockout_of(&set, &lockout);
    return lockout.delays;
}

static void print_role_state(struct cli *s,
                             struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             const struct ringkeep_role *r)
{
    const char *reset = r->resettable ? "" : "; once locked, it cannot be reset";
    if (r->locked) {
        cli_remark(s, "this role is locked%s",
                   r->resettable ? ": a higher role can reset it (ringkeep role set)" : reset);
    } else if (r->wait_s > 0) {
        cli_remark(s, "logins are blocked for %llu s, even with the correct password",
                   (unsigned long long)r->wait_s);
    } else {
        cli_remark(s, "%u %s left for this role%s", r->tries_left,
                   r->tries_left == 1 ? "attempt" : "attempts",
                   only_delays(c, keyring_id) ? "; then its logins are delayed" : reset);
    }
}

static void print_attempts(struct cli *s,
                           struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           unsigned role)
{
    struct ringkeep_role row[ROLE_ROWS];
    size_t count = 0;
    if (ringkeep_roles(c, keyring_id, row, ROLE_ROWS, &count) != 0) {
        return;
    }
    for (size_t i = 0; i < count && i < ROLE_ROWS; i++) {
        if (row[i].role == role) {
            print_role_state(s, c, keyring_id, &row[i]);
        }
    }
}

enum err attempts_fail(struct cli *s,
                       struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       unsigned role,
                       enum err e,
                       const char *what)
{
    e = client_use_fail(s, e, what);
    if (e == ERR_PIN_INCORRECT || e == ERR_PIN_WAIT || e == ERR_PIN_LOCKED) {
        print_attempts(s, c, keyring_id, role);
    }
    return e;
}

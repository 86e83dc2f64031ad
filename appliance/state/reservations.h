/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the reservation that a correct password left unspent, for an application that logs in for
 * each operation. Its next login is then counted already, and needs no log write. A reservation
 * that no login takes within LIMIT_LOGIN_AGAIN_MS is withdrawn (docs/internals/replication.md 3).
 * Also resolves, in the background, the reservations of logins that found no majority in time.
 * Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_RESERVATIONS_H
#define RINGKEEP_APPLIANCE_STATE_RESERVATIONS_H

#include "appliance/task/appliance.h"
#include "base/crypt/digest.h"
#include "keyring/store/command.h"

/* One login attempt in the replicated state. Times are on the boot clock. */
struct reservation {
    uint8_t keyring_id[ID_SIZE];
    unsigned role;              /* 0: the attempt is at a key's own authorization data */
    uint8_t object_id[ID_SIZE]; /* that key */
    uint8_t attempt_id[ID_SIZE];
    uint64_t start_ms; /* when it was requested */
    uint64_t round_ms; /* when the first password was compared under it */
    uint64_t index;    /* of its command */
    bool uncertain;    /* a proposal of it had no known outcome, and may yet commit */
    bool wrong;        /* the core refused a password under it */
    uint64_t refused;  /* the tag of a key's wrong data, if the cluster can store it; or 0 */
    uint8_t wrong_client[DIGEST_SIZE]; /* whose exemption that ends; zero for nobody */
};

/* Whether a correct password may leave the reservation open: this view has it, and most of the
 * role's remaining attempts are left for other members. */
bool reservation_may_stay(const struct appliance *a,
                          const struct store_view *view,
                          const struct reservation *v);
/* Takes over the reservation. After ERR_FULL or ERR_NOMEM, the caller must still resolve it. */
enum err reservations_keep(struct appliance *a, const struct reservation *v) MUST_USE;
/* Fills in the reservation kept for v's keyring and role, if any. The caller then owns it. */
bool reservations_take(struct appliance *a, struct reservation *v);
/* Resolves a reservation under which no wrong password was compared, without counting it. */
void reservations_withdraw(struct appliance *a, const struct reservation *v);
/* Resolves a reservation as a failure. If that was proposed before, pass the same origin, so that
 * it counts once. */
void reservations_spend(struct appliance *a,
                        const struct reservation *v,
                        const struct command_origin *origin);
/* Withdraws the kept reservations that would block a new one for this role. */
void reservations_yield(struct appliance *a, const uint8_t keyring_id[ID_SIZE], unsigned role);

#endif

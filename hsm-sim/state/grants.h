/* SPDX-License-Identifier: Apache-2.0 */
/* Keys that a login may use besides: an authorization is 16 bytes that this core made
 * after a comparison, for one login, one key, for a time or for one use. They live in
 * memory alone, so one core remembers, and a second use is refused whatever a daemon
 * does; at another core they are ERR_KEY_AUTH_ELSEWHERE. Beside them, this core's own
 * count of wrong tries at a key. Bounded tables: where one is full, the keyring that has the most
 * gives up an authorization, or has tries at its keys counted together. The keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_STATE_GRANTS_H
#define RINGKEEP_HSM_SIM_STATE_GRANTS_H

#include "base/bytes.h"

#define KEYMGR_GRANT_ID ID_SIZE

/* Whom and what an authorization is for. */
struct keymgr_grant_of {
    unsigned kind; /* enum keymgr_grant */
    const uint8_t *core_id, *keyring_id, *family, *object_id;
};
struct keymgr_grants;
enum err keymgr_grants_open(struct keymgr_grants **out) MUST_USE;
void keymgr_grants_close(struct keymgr_grants *g); /* wipes; NULL is fine */
void keymgr_grants_clear(struct keymgr_grants *g);
enum err keymgr_grants_make(struct keymgr_grants *g,
                            const struct keymgr_grant_of *of,
                            uint64_t now_ms,
                            uint8_t id[KEYMGR_GRANT_ID]) MUST_USE;
/* Spends it where it is for one use. ERR_KEY_AUTH, ERR_KEY_AUTH_ELSEWHERE. */
enum err keymgr_grants_use(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           const uint8_t id[KEYMGR_GRANT_ID],
                           uint64_t now_ms) MUST_USE;
/* Of this login; absent is fine. ERR_KEY_AUTH_ELSEWHERE. */
enum err keymgr_grants_end(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           const uint8_t id[KEYMGR_GRANT_ID]) MUST_USE;

/* +1 before a comparison. ERR_PIN_LOCKED where that many failed here within
 * LIMIT_GRANT_S. */
enum err keymgr_grants_try(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           uint64_t limit,
                           uint64_t now_ms) MUST_USE;
void keymgr_grants_right(struct keymgr_grants *g,
                         const struct keymgr_grant_of *of,
                         uint64_t now_ms);

#endif

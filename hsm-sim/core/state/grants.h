/* SPDX-License-Identifier: Apache-2.0 */
/* Per-key authorizations. An authorization is 16 bytes that this core issues after a password
 * check, for one login and one key, valid for a time or for one use. They exist only in this core's
 * memory, so a second use is refused whatever a daemon does; another core returns
 * ERR_KEY_AUTH_ELSEWHERE. This module also keeps the core's own count of failed attempts per key.
 *
 * The tables are bounded. When one is full, the keyring with the most entries loses an
 * authorization, or has the attempts on its keys counted together. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_GRANTS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_GRANTS_H

#include "base/bytes.h"

#define KEYMGR_GRANT_ID ID_SIZE

/* The login and the key to which an authorization applies. */
struct keymgr_grant_of {
    unsigned kind; /* enum keymgr_grant */
    const uint8_t *core_id, *keyring_id, *family, *object_id;
};
struct keymgr_grants;
enum err keymgr_grants_open(struct keymgr_grants **out) MUST_USE;
void keymgr_grants_close(struct keymgr_grants *g); /* wipes the tables; accepts NULL */
void keymgr_grants_clear(struct keymgr_grants *g);
enum err keymgr_grants_make(struct keymgr_grants *g,
                            const struct keymgr_grant_of *of,
                            uint64_t now_ms,
                            uint8_t id[KEYMGR_GRANT_ID]) MUST_USE;
/* Checks an authorization, and consumes it if it is single-use. ERR_KEY_AUTH,
 * ERR_KEY_AUTH_ELSEWHERE. */
enum err keymgr_grants_use(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           const uint8_t id[KEYMGR_GRANT_ID],
                           uint64_t now_ms) MUST_USE;
/* Revokes an authorization of this login; it need not exist. ERR_KEY_AUTH_ELSEWHERE. */
enum err keymgr_grants_end(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           const uint8_t id[KEYMGR_GRANT_ID]) MUST_USE;

/* Counts an attempt before a comparison. ERR_PIN_LOCKED if `limit` attempts have failed on this
 * core within LIMIT_GRANT_S. */
enum err keymgr_grants_try(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           uint64_t limit,
                           uint64_t now_ms) MUST_USE;
/* Likewise, but from LIMIT_MAX_FAIL failures on each attempt must wait: ERR_PIN_WAIT with *wait_s.
 */
enum err keymgr_grants_try_delayed(struct keymgr_grants *g,
                                   const struct keymgr_grant_of *of,
                                   uint64_t now_ms,
                                   uint64_t *wait_s) MUST_USE;
/* Admits an attempt with data that the key has refused before, and does not count it. ERR_PIN_WAIT
 * with *wait_s if that happens too often. */
enum err keymgr_grants_repeat(struct keymgr_grants *g,
                              const struct keymgr_grant_of *of,
                              uint64_t now_ms,
                              uint64_t *wait_s) MUST_USE;
void keymgr_grants_succeeded(struct keymgr_grants *g,
                             const struct keymgr_grant_of *of,
                             uint64_t now_ms);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses between the two ticket keys of a CA rotation, and replaces the ticket and login keys when
 * its overlap is over. Key manager thread; the core must be authorized. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_TICKET_KEYS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_TICKET_KEYS_H

#include "sks/ca_rotation.h"

struct keymgr;
enum err keymgr_rotation(const struct keymgr *k, struct ca_rotation *out) MUST_USE;
/* The key for a new ticket or delegation token, and the one for opening `sealed`. Borrowed. */
const uint8_t *keymgr_ticket_key(struct keymgr *k);
const uint8_t *keymgr_ticket_key_of(struct keymgr *k, struct bytes sealed);
/* An id that changes with the ticket key, except in a routine rotation. */
enum err keymgr_first_tk_id(const struct keymgr *k, uint8_t out[ID_SIZE]) MUST_USE;
/* Whether existing logins stay valid when the core adopts this SMK set. */
bool keymgr_ticket_key_continues(struct keymgr *k, const struct smk_set *set);
enum err keymgr_ticket_keys_settle(struct keymgr *k) MUST_USE;
/* Whether an envelope that does not open may have been in flight when LK was replaced. */
bool keymgr_login_key_is_new(const struct keymgr *k);

#endif

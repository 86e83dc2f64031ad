/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a blocking call wait for its approval, if RINGKEEP_APPROVAL_WAIT gives a number of seconds.
 * That serves applications that cannot repeat a call with the same data. Thread-safe. */
#ifndef RINGKEEP_CLIENT_LINK_APPROVAL_H
#define RINGKEEP_CLIENT_LINK_APPROVAL_H

#include <stdbool.h>
#include <stdint.h>

/* Call after ERR_APPROVAL, without the client's lock. Sleeps and returns true if the call should be
 * repeated. *waited_s must start at 0. */
bool client_approval_wait(uint64_t *waited_s);

/* Only one member's core holds a command's approval (client/guard.h). While a keyring is pinned,
 * this thread's requests that may need the approval go to that member. */
bool client_approval_can_pin(void);
void client_approval_pin(const uint8_t *keyring_id, unsigned member); /* borrows the id */
void client_approval_unpin(const uint8_t *keyring_id);                /* takes the pinned pointer */
/* The members that must not receive this request, one bit each. */
uint64_t client_approval_excluded(const uint8_t *keyring_id, unsigned frame_type);

#endif

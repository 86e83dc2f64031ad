/* SPDX-License-Identifier: Apache-2.0 */
/* The resealer brings stored objects up to date in the background. It adds to the search index
 * (keyring/store/tags.h) the objects that came without tags: from an older release, a restore or
 * an import.
 *
 * Private objects open only under a login, so it works on a keyring while a user is logged in to
 * it at this member, with that session's handle. A batch is read from the store, passed through
 * the core and committed by compare-and-set. Progress is replicated, so any member goes on where
 * another stopped, and two at once do no harm. Keyrings take turns, batch by batch. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_DUTY_RESEALER_H
#define RINGKEEP_APPLIANCE_DUTY_RESEALER_H

#include "appliance/task/appliance.h"

struct resealer;
enum err resealer_open(struct appliance *a, struct resealer **out) MUST_USE;
/* Frees itself once the batch under way has ended. NULL is fine. */
void resealer_close(struct resealer *s);
/* Starts a batch if one is due. Of an authorized member, each second. */
void resealer_round(struct resealer *s);
/* A client searches this keyring: starts at once if it has untagged objects, because the login
 * may not last until the next round. NULL is fine. */
void resealer_wake(struct resealer *s,
                   const struct store_view *view,
                   const uint8_t keyring_id[ID_SIZE]);

#endif

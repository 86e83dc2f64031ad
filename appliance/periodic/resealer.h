/* SPDX-License-Identifier: Apache-2.0 */
/* The resealer brings stored objects up to date in the background. It adds to the search index
 * (keyring/store/tags.h) the objects that came without tags: from an older release, a restore or
 * an import.
 *
 * Private objects open only under a login, so it works on a keyring while a user is logged in to
 * it at this member, with that session's handle. A batch is read from the store, passed through
 * the core and committed by compare-and-set. Progress is replicated, so any member goes on where
 * another stopped, and two at once do no harm. Keyrings take turns, batch by batch. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_RESEALER_H
#define RINGKEEP_APPLIANCE_PERIODIC_RESEALER_H

#include "appliance/task/appliance.h"

/* Sets a->resealer and a->wake_resealer. */
enum err resealer_open(struct appliance *a) MUST_USE;
/* Clears a->resealer and a->wake_resealer. The resealer is freed after its current batch. */
void resealer_close(struct appliance *a);
/* Starts a batch if one is due. Call every second while the member is unsealed. */
void resealer_round(struct resealer *s);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* This member's part in SMK rollovers (docs/internals/rollover.md). Every step follows from the
 * replicated state, so a restarted member or a new leader simply goes on. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ROLLOVER_ROLLOVER_H
#define RINGKEEP_APPLIANCE_ROLLOVER_ROLLOVER_H

#include "appliance/task/appliance.h"
#include "keyring/store/rollover.h"

/* Sets a->rollover. The other functions also work if this was not called. */
enum err rollover_open(struct appliance *a) MUST_USE;
void rollover_close(struct appliance *a);
/* Takes the next step without waiting for the timer. */
void rollover_wake(const struct appliance *a);
/* Builds the ROLLOVER_SEEN request that tells a core the row's phase. It points into the row. */
struct core_request rollover_seen_request(const struct Ringkeep__ClusterRow *c);
/* False while the core lacks the SMK of this view: the client must go to another member. Also
 * counts the request's `calls`, because resealing yields to busy clients. */
bool rollover_serves(const struct appliance *a, const struct store_view *view, unsigned calls);
/* Call when a client opens a session with the request `open`. If the keyring has objects to reseal,
 * the member opens its own session too, since the client's may last only milliseconds. */
void rollover_login(const struct appliance *a,
                    const struct store_view *view,
                    const struct Ringkeep__KeyringRow *k,
                    const struct core_request *open);
/* True while the switch to the next SMK is near, for at most LIMIT_SWITCH_PAUSE_MS. An
 * administrative command then waits. The switch in turn waits for the commands that have begun. */
bool rollover_pauses_commands(const struct appliance *a);
/* The end of that pause, in which the cluster has switched and this member's core has not. */
bool rollover_awaits_own_core(const struct appliance *a);
void rollover_command_begins(const struct appliance *a);
void rollover_command_ends(const struct appliance *a);
/* Saves which SMKs the unsealed core holds, or that the core was erased, if that has changed. */
void rollover_save_held(const struct appliance *a);
/* Whether a stopped member last saw its core without any SMK. */
bool rollover_is_erased(const struct settings *s);
/* Returns ERR_WRONG_KEY if a stopped member's core lacks the row's SMK, ERR_NOTFOUND if unknown. */
enum err rollover_check_held(const struct settings *s,
                             const struct Ringkeep__ClusterRow *c) MUST_USE;

struct rollover_progress {
    unsigned keyrings;
    unsigned records_left; /* keyring records still under the previous SMK */
    unsigned waiting;      /* keyrings with anything left to count or reseal */
    uint64_t objects, objects_left, public_left;
    uint64_t seconds_left; /* estimate from the recent rate; 0 without progress */
    enum err error;        /* why this member's part has paused */
};
bool rollover_keyring_waits(const struct Ringkeep__ClusterRow *c,
                            const struct Ringkeep__KeyringRow *k);
enum err rollover_progress(const struct appliance *a,
                           const struct store_view *view,
                           const struct Ringkeep__ClusterRow *c,
                           struct rollover_progress *out) MUST_USE;
/* Returns the cached progress, which may be a few seconds old, without reading the store. */
struct rollover_progress rollover_recent(const struct appliance *a);
uint64_t rollover_smk_age_s(const struct appliance *a, const struct Ringkeep__ClusterRow *c);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Load balancing: chooses the member for each request, tracks each member's health and latency, and
 * backs off from failed ones. client/link/mux.h owns the connections. All functions require the
 * client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_POOL_H
#define RINGKEEP_CLIENT_LINK_POOL_H

#include "client/link/state.h"

struct Ringkeep__Map;

#define CLIENT_NO_MEMBER CLIENT_MEMBERS

/* Adds the configured and saved members. Call it before other threads use the client. */
void client_pool_init(struct ringkeep_client *c);
/* Adds the addresses that any process of this client has saved. */
void client_pool_load_saved(struct ringkeep_client *c);
/* Adds the members of another client of the same cluster, and what their names resolved to. */
void client_pool_inherit(struct ringkeep_client *c, const struct ringkeep_client *from);
/* Resolves each member's name once, because a process may lose its resolver by chroot before it
 * needs to fail over. Stops after a slow lookup. Releases the lock meanwhile. */
void client_pool_resolve_all(struct ringkeep_client *c);
/* Notes who answered a hello at this entry's address. */
void client_pool_identify(struct ringkeep_client *c, unsigned member, const uint8_t id[ID_SIZE]);
/* Replaces the previous map's members with this member's map, ignoring invalid data. Returns the
 * set of entries that became free. */
uint64_t client_pool_take_map(struct ringkeep_client *c,
                              unsigned member,
                              const struct Ringkeep__Map *map);
/* Saves the last map's members for the next start if they changed. Releases the lock meanwhile. */
void client_pool_save(struct ringkeep_client *c);
/* Chooses the least loaded live member of the client's affinity group that is not in *tried. Up to
 * 32 short calls count as one. If the entire group is down it chooses outside it; members that are
 * down come last. Counts the request and adds the member to *tried. Returns CLIENT_NO_MEMBER if all
 * were tried. */
unsigned client_pool_choose(struct ringkeep_client *c, uint64_t *tried);
void client_pool_release(struct ringkeep_client *c, unsigned member);
/* Returns a mask of all members except the `count` best, ranked without regard to load. */
uint64_t client_pool_beyond(struct ringkeep_client *c, unsigned count);
/* Returns how long to wait for this member before failing over, or UINT64_MAX if it is the only
 * one. The time doubles for each failed attempt, as all may be slow, and if the others are down. */
uint64_t client_pool_silence_ms(struct ringkeep_client *c, unsigned member, unsigned failed);
/* Whether the best member outside `tried` is up. */
bool client_pool_has_other(struct ringkeep_client *c, uint64_t tried);
/* A member that is down and due for a probe, or CLIENT_NO_MEMBER. */
unsigned client_pool_due(struct ringkeep_client *c);
/* Returns the second-best member once after each new map, but not during a client's first calls.
 * Otherwise returns CLIENT_NO_MEMBER. */
unsigned client_pool_spare(struct ringkeep_client *c);

/* Marks a member as down: unreachable, disconnected or silent. It is probed with exponential
 * backoff. */
void client_pool_failed(struct ringkeep_client *c, unsigned member);
/* How to resolve the member's name for a new connection. Lookups block the calling thread. */
enum client_lookup client_pool_lookup(struct ringkeep_client *c, unsigned member);
/* Records a name lookup's duration. A slow lookup suspends optional lookups for a while. */
void client_pool_looked_up(struct ringkeep_client *c, uint64_t took_ms);
void client_pool_hold(struct ringkeep_client *c, unsigned member); /* avoids it briefly */
void client_pool_worked(struct ringkeep_client *c, unsigned member);
void client_pool_record_latency(struct ringkeep_client *c, unsigned member, uint64_t us);
/* How long to wait for a reply before hedging at another member. */
uint64_t client_pool_hedge_delay_ms(const struct ringkeep_client *c, unsigned member);

#endif

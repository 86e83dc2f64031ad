/* SPDX-License-Identifier: Apache-2.0 */
/* Steering: which member a request goes to, what is known of each member's health and
 * speed, and how long one that failed is set aside. Connections are client/link/mux.h's.
 * All of it wants the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_POOL_H
#define RINGKEEP_CLIENT_LINK_POOL_H

#include "client/link/state.h"

struct Ringkeep__Map;

#define CLIENT_NO_MEMBER CLIENT_MEMBERS

/* Takes the members of the configuration file. Before any other thread. */
void client_pool_init(struct ringkeep_client *c);
/* Replaces the members that the last map named, by that of this member; gives the set of places
 * that are free now. Ignores what breaks a rule. */
uint64_t client_pool_take_map(struct ringkeep_client *c,
                              unsigned member,
                              const struct Ringkeep__Map *map);
/* Writes the members that the last map named to the file for the next start, if they are others
 * than it has; lets the lock go meanwhile. */
void client_pool_save(struct ringkeep_client *c);
/* The member with the least load among those alive of the client's group that are not in
 * *tried, where up to 16 short calls are as one; outside the group when all of it is down, what
 * is down last. Counts the request, adds it to *tried. CLIENT_NO_MEMBER: all are tried. */
unsigned client_pool_choose(struct ringkeep_client *c, uint64_t *tried);
void client_pool_release(struct ringkeep_client *c, unsigned member);
/* All but the `count` best, whatever their load. */
uint64_t client_pool_beyond(struct ringkeep_client *c, unsigned count);
/* How long a call waits for this member while another could serve: longer where those seem
 * down, and each time that it failed, since all may be slow. UINT64_MAX: there is no other. */
uint64_t client_pool_silence_ms(struct ringkeep_client *c, unsigned member, unsigned failed);
/* Is there one that is not down? */
bool client_pool_has_other(struct ringkeep_client *c, uint64_t tried);
/* A member that is down and shall be looked at now, or CLIENT_NO_MEMBER. */
unsigned client_pool_due(struct ringkeep_client *c);
/* After a new map, once: the member that requests would go to if the first did not answer. */
unsigned client_pool_spare(struct ringkeep_client *c);

/* Down: no connection, it broke, or it is silent. Looked at again after a while that doubles. */
void client_pool_failed(struct ringkeep_client *c, unsigned member);
/* The failure blocked a caller this long, in the resolver: delays the next probe. */
void client_pool_stalled(struct ringkeep_client *c, unsigned member, uint64_t took_ms);
void client_pool_hold(struct ringkeep_client *c, unsigned member); /* answered "not now" */
void client_pool_worked(struct ringkeep_client *c, unsigned member);
void client_pool_took(struct ringkeep_client *c, unsigned member, uint64_t us); /* one request */
/* How long an answer is waited for before a second try elsewhere. */
uint64_t client_pool_patience_ms(const struct ringkeep_client *c, unsigned member);

#endif

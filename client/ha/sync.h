/* SPDX-License-Identifier: Apache-2.0 */
/* The state of one synchronization. */
#ifndef RINGKEEP_CLIENT_HA_SYNC_H
#define RINGKEEP_CLIENT_HA_SYNC_H

#include "client/ha/group.h"
#include "proto/stored/inventory.h"

struct ha_sync {
    struct ha_group *group;
    struct ringkeep_ha_sync *report;
    unsigned present;
    unsigned unsafe; /* members where a destruction or attribute change failed */
    unsigned full;   /* members that had no space for an object */
    struct ha_baseline found;
    struct ha_baseline first;    /* in the second pass, what the first one found */
    struct ha_baseline prunable; /* the tombstones from before the comparison */
    struct ha_markers markers[RINGKEEP_HA_MEMBERS];
};

/* Returns the bit of the member to copy from: the first up-to-date holder, or else the first. */
unsigned ha_sync_source(const struct ha_sync *s, const struct ha_difference *r);
/* Keeps the rest of the synchronization from changing single objects of this key at m. */
void ha_sync_await_approval(struct ha_sync *s,
                            const struct ha_member *m,
                            const struct inventory_item *head);
/* Destroys m's copy of an object, if its tombstones and its key allow that. It can be staged. */
enum err ha_sync_destroy(struct ha_sync *s,
                         const struct ha_member *m,
                         const struct ha_difference *r) MUST_USE;
/* Brings m's copy of an object or record up to date. It can be staged. */
enum err ha_sync_update(struct ha_sync *s,
                        const struct ha_member *m,
                        const struct ha_difference *r) MUST_USE;

/* sync_changes.c: what m refuses is left to the later steps, which report it. They apply the rest
 * object by object, so that no refusal holds up a restriction or a revocation. */
enum err ha_sync_changes(struct ha_sync *s, struct ha_member *m) MUST_USE;

/* -- sync_fill.c -- */
enum err ha_sync_fill(struct ha_sync *s, struct ha_member *m) MUST_USE;
/* Replaces the certificates among `destroyed`, which m still has, with those that it lacks. What
 * fails is left to the other steps, which report it. */
void ha_sync_renewals(struct ha_sync *s, struct ha_member *m, const struct inventory *destroyed);

/* refusal.c: both report that m refused an item, and return an error only for an outage. */
enum err ha_refuse_object(struct ha_sync *s,
                          struct ha_member *m,
                          const struct ha_member *holder,
                          const uint8_t *id,
                          enum err e) MUST_USE;
/* Reports a refused named key, or the masking key if `name` is NULL. */
enum err ha_refuse_key(struct ha_sync *s,
                       struct ha_member *m,
                       const char *name,
                       enum err e) MUST_USE;

/* sync_shared.c: reports and spares those of m's destroyed parts that have two names there. */
enum err ha_sync_spare_shared(struct ha_sync *s,
                              struct ha_member *m,
                              const struct inventory *parts) MUST_USE;

/* -- sync_keys.c -- */
/* Merges the named keys that differ, and marks the rows of their parts as HA_HANDLED. */
enum err ha_sync_keys(struct ha_sync *s) MUST_USE;
enum err ha_sync_masking_key(struct ha_sync *s, struct ha_member *m) MUST_USE;
/* Returns ERR_PROHIBITED if the object's key forbids deletion here and where it was destroyed. */
enum err ha_sync_check_deletion(struct ha_sync *s,
                                const struct ha_member *holder,
                                const struct ha_difference *r) MUST_USE;

#endif

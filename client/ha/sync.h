/* SPDX-License-Identifier: Apache-2.0 */
/* The state of one synchronization. */
#ifndef RINGKEEP_CLIENT_HA_SYNC_H
#define RINGKEEP_CLIENT_HA_SYNC_H

#include "client/ha/group.h"
#include "proto/stored/inventory.h"
#include "proto/stored/key_state.h"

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
    uint64_t moment[RINGKEEP_HA_MEMBERS]; /* from ha_since_begin, before the comparison */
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

/* Passes a remark on one of m's keys to the group's on_warning. */
void ha_sync_warn(const struct ha_sync *s, const struct ha_member *m, const char *text);

/* protection.c: withdraws the tombstones of the keys that are protected at m. */
enum err ha_sync_protected(struct ha_sync *s, struct ha_member *m) MUST_USE;

/* -- sync_unrecorded.c -- */
/* Writes the tombstones that the destroying clients did not. */
enum err ha_sync_unrecorded(struct ha_sync *s) MUST_USE;
/* Reports the objects of the versions that m has trimmed without a tombstone, and keeps them from
 * being copied to it. A key's record shows such a trim even in a cluster of release 1.0.0. */
enum err ha_sync_spare_trimmed(struct ha_sync *s, struct ha_member *m, const char *name) MUST_USE;
/* Withdraws the tombstones of what m has brought back since. */
enum err ha_sync_returned(struct ha_sync *s, struct ha_member *m) MUST_USE;

/* -- split.c -- */
enum err ha_sync_splits(struct ha_sync *s) MUST_USE;
/* One member's record of a named key. */
struct ha_key_settings {
    const struct ha_member *at;
    const char *name;
    struct ringkeep_record record;
    struct buf value;
    struct key_state k;
    bool usable;
};
void ha_key_settings_drop(struct ha_key_settings *x);
#define HA_SETTINGS_SCOPED __attribute__((cleanup(ha_key_settings_drop))) struct ha_key_settings
enum err ha_key_settings_read(struct ha_key_settings *x) MUST_USE;
/* Changes the time that decides which settings a merge takes. */
enum err ha_key_settings_date(struct ha_key_settings *x, uint64_t configured) MUST_USE;
static inline bool ha_is_same_key(const struct ha_key_settings *a, const struct ha_key_settings *b)
{
    return a->usable && b->usable && id_equal(a->k.instance, b->k.instance);
}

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

/* SPDX-License-Identifier: Apache-2.0 */
/* Seals a named key's deletion setting and minimum versions into its versions, where the core
 * enforces them (proto/stored/key_limits.h). Internal to client/named. */
#ifndef RINGKEEP_CLIENT_NAMED_ENFORCE_H
#define RINGKEEP_CLIENT_NAMED_ENFORCE_H

#include "client/named/configure.h"
#include "client/named/merges.h"

struct enforcement {
    struct restriction record; /* the times of the rules, as the key's record will have them */
    bool binds;                /* a rule did not bind the key so far */
    struct buf changes;        /* of the objects whose sealed rules differ from the settings */
    size_t count;
    struct state_merges approvals; /* these last across attempts */
};
void enforcement_drop(struct enforcement *x);

/* Finds what must change so that the `parts` of these settings bind the key. With `are_set`, an
 * officer is setting them now. Nothing must, while the cluster cannot enforce them. */
enum err enforcement_plan(struct enforcement *x,
                          const struct record_store *s,
                          const struct named_key *k,
                          const struct ringkeep_named_settings *settings,
                          uint32_t parts,
                          bool are_set) MUST_USE;
/* Replaces *out with a struct named_stop for each object that the plan leaves with less use. */
enum err enforcement_list_stops(const struct enforcement *x, struct buf *out) MUST_USE;
/* Obtains the approvals that retiring a guarded key's versions needs, or bringing them back. */
enum err enforcement_approve(struct enforcement *x, const struct record_store *s) MUST_USE;
/* Changes the objects. In single writes, the record must be saved before; the result is then
 * ERR_CONFLICT if another caller has set a rule meanwhile. */
enum err enforcement_write(const struct enforcement *x,
                           const struct record_store *s,
                           const char *name) MUST_USE;

#endif

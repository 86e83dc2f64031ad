/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the state that is sealed into a key's objects (proto/key/restriction.h).
 *
 * A named key's record has the state of the whole key, which new versions inherit. Every change
 * gives the record a new revision, so a concurrent rotation starts again. */
#ifndef RINGKEEP_CLIENT_NAMED_RESTRICT_H
#define RINGKEEP_CLIENT_NAMED_RESTRICT_H

#include "client/named/key.h"
#include "proto/key/restriction.h"

/* Changes one key, or a named key's record, in a real keyring. It can be staged. */
enum err client_restrict(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         const uint8_t id[ID_SIZE],
                         const struct restriction_change *change) MUST_USE;
/* Merges a state into a named key's record if that has *revision, which a single write updates. */
enum err client_restrict_record(const struct record_store *s,
                                const uint8_t id[ID_SIZE],
                                uint64_t *revision,
                                struct restriction state) MUST_USE;

/* Adds a valid state and protection to a change. */
struct restriction_change named_restriction_change(struct restriction_change change,
                                                   enum ringkeep_key_state state,
                                                   enum ringkeep_protection protection);

struct restrict_request {
    const char *name; /* NULL changes only the object */
    uint32_t version; /* 0: the whole key */
    const uint8_t *object_id;
    struct restriction_change change;
    bool adopts; /* once the change is approved, an ordinary key first becomes a named key */
    bool keeps_disabled; /* changes nothing in a keyring where the whole key is disabled */
};
/* Like ringkeep_named_restrict, or without a name like ringkeep_restrict. The state and the
 * protection are added to q.change, which may have the part RESTRICTION_RECORDED, a counter for
 * the use, or only a state to merge. */
enum err named_restrict(const struct record_store *s,
                        struct restrict_request q,
                        enum ringkeep_key_state state,
                        enum ringkeep_protection protection) MUST_USE;
/* Seals KMIP's deactivation into a key. It does nothing in a cluster that cannot enforce that. */
enum err named_deactivate(const struct record_store *s, const uint8_t id[ID_SIZE]) MUST_USE;
/* Carries out a request in a keyring, or in each member of an HA group. */
enum err restrict_run(const struct record_store *s, const struct restrict_request *q) MUST_USE;

/* Reads the guards that a version shows, or with version 0 those of the whole key. ERR_NOTFOUND if
 * the version was destroyed. */
enum err named_restriction(const struct record_store *s,
                           const struct ringkeep_named *key,
                           uint32_t version,
                           struct restriction *out) MUST_USE;

#endif

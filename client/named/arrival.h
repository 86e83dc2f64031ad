/* SPDX-License-Identifier: Apache-2.0 */
/* What copies and undeletions share, so that an arriving key never has more use than the finished
 * command gives it. Each request names the minimum state of its objects, and the core seals them
 * with it. Real keyrings only. */
#ifndef RINGKEEP_CLIENT_NAMED_ARRIVAL_H
#define RINGKEEP_CLIENT_NAMED_ARRIVAL_H

#include "client/named/record.h"
#include "proto/key/restriction.h"

/* Merges the state into a stored or staged object, unless it has that state. An object that has
 * just arrived lacks it only if another caller stored it first. */
enum err arrival_ensure_state(const struct record_store *s,
                              const uint8_t id[ID_SIZE],
                              struct restriction state) MUST_USE;
/* Replaces a named key's record, or creates it, and merges the state into it. ERR_CONFLICT if the
 * record has changed. */
enum err arrival_put_record(const struct record_store *s,
                            struct ringkeep_record *record,
                            struct bytes value,
                            struct restriction state) MUST_USE;
/* For a transaction's `build`: ERR_CONFLICT unless the record has the revision that the plan saw.
 * Each change of the key's state gives it another. Revision 0 requires nothing. */
enum err arrival_require_record(const struct record_store *s,
                                const uint8_t id[ID_SIZE],
                                uint64_t revision) MUST_USE;

/* Calls `store` for consecutive parts of a key's objects. If the key exceeds one transaction, each
 * part takes its own. That lets it require the key's record. As with `build`, a call may be
 * repeated. */
struct arrival_parts {
    struct record_store to;
    enum err (*store)(const struct arrival_parts *part);
    void *arg;
    size_t count;
    size_t first, end; /* the current part; the objects before `first` are stored or staged */
};
enum err arrival_store_parts(struct arrival_parts *p) MUST_USE;

/* Makes the transaction conflict if another key has, or gets, the label of this staged one. Keys of
 * the optional `source` do not count. Single writes check nothing. */
struct inventory;
enum err arrival_claim_label(const struct record_store *s,
                             const uint8_t id[ID_SIZE],
                             const char *label,
                             const struct inventory *source) MUST_USE;

#endif

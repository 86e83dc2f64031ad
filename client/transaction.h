/* SPDX-License-Identifier: Apache-2.0 */
/* Makes several writes to one keyring or HA group take effect entirely or not at all.
 *
 * `build` makes the ordinary calls that create, clone, insert, change, destroy or undelete objects,
 * and that put or delete records. One member's core checks each, and the member stages the result.
 * Then one Raft command applies them in order. Writes of other threads, to other keyrings, and of
 * other kinds take effect at once. While writes are staged:
 *
 * - A write fails at once if the core refuses it, or with ERR_EXISTS, ERR_NOTFOUND or ERR_CONFLICT.
 *   It is then left out, and `build` may continue. ERR_CONFLICT takes the place of ERR_EXISTS once
 *   another caller has replaced what earlier writes relied on. Claims are checked at the end.
 * - Conditions and claims refer to the keyring as it was before. ringkeep_record_put therefore
 * leaves the caller's revision as it is, and that remains the right guard for later writes.
 * - A staged object can be changed, but not replaced or destroyed. A destroyed one's id is free.
 * - Callbacks receive the attributes of new objects, but no valid handle. record_find sees the
 *   staged writes, and all other reads and uses see only what is stored.
 * - A new version inherits guards only through a key record that is already stored.
 *
 * Writes that exceed one command fail with ERR_TOO_LARGE, unless `if_large` says otherwise. */
#ifndef RINGKEEP_CLIENT_TRANSACTION_H
#define RINGKEEP_CLIENT_TRANSACTION_H

#include "client/named/record.h"

enum transaction_excess {
    TRANSACTION_REFUSE,
    TRANSACTION_DIVIDE, /* also ERR_TOO_LARGE, but the caller then makes smaller changes */
    /* `mark` runs and then `build`, whose writes take effect one by one. Their order must be safe
     * for that. It is only for imports, copies, undeletions, trims, destructions and changes of
     * state, which grow with the number of a key's objects. */
    TRANSACTION_SINGLY
};

struct transaction {
    struct record_store store;
    /* Runs again if a member fails or the writes prove too large, so it must start from the same
     * state each time. Obtain approvals (client/guard.h) beforehand, and keep them across
     * conflicts.
     */
    enum err (*build)(void *arg);
    /* Optional, and only for TRANSACTION_SINGLY. `mark` records that the key is unfinished. `undo`
     * cleans up after `build` was refused, unless by a conflict; the refusal's text is kept. */
    enum err (*mark)(void *arg);
    enum err (*undo)(void *arg);
    void *arg;
    enum transaction_excess if_large;
    size_t objects;                 /* how many it writes, if known; saves a hopeless attempt */
    struct ringkeep_record *record; /* optional: the one that `build` passes to a put, and whose
                                     * revision is wanted afterwards */
};

/* ERR_CONFLICT means that a condition failed, or that another caller changed one of the objects:
 * read again and repeat. After any error but ERR_UNKNOWN_OUTCOME, no staged write has taken effect.
 * Inside another transaction on the same store, the writes join that one. */
enum err transaction_run(const struct transaction *t) MUST_USE;

/* Whether a transaction would take effect in one keyring after another, as in an HA group. A new
 * key then needs two: one stores it everywhere, and the next lets applications find it. Otherwise
 * they could encrypt with a key that only one cluster has. */
bool transaction_commits_in_turn(const struct record_store *s);
/* Whether this thread's writes to the store are being staged. */
bool transaction_is_staging(const struct record_store *s);
/* For `build`: ERR_CONFLICT unless the object exists, or is absent, as stated. Staged writes then
 * take effect only if it has not been created, changed or destroyed since. */
enum err transaction_require(const struct record_store *s,
                             const uint8_t id[ID_SIZE],
                             bool exists) MUST_USE;
/* For `build`: staged writes take effect only if the claim (client/claim.h) lists every object that
 * shares the label or CKA_ID of this stored or staged one, including itself if it is stored. Single
 * writes check nothing, and members of 1.0.0 check nothing for a staged object. */
struct Ringkeep__WriteClaim;
enum err transaction_claim(const struct record_store *s,
                           const uint8_t id[ID_SIZE],
                           struct Ringkeep__WriteClaim *claim) MUST_USE;

#endif

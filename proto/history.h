/* SPDX-License-Identifier: Apache-2.0 */
/* The membership history: recent identity lists with their members' signatures, by which a client
 * gets from the list that it pinned to the current one (docs/internals/formats.md 8). Pure
 * functions; thread-safe. */
#ifndef RINGKEEP_PROTO_HISTORY_H
#define RINGKEEP_PROTO_HISTORY_H

#include "proto/envelope_purpose.h"

#define COMMAND_WITH_HISTORY 7u
#define HISTORY_MAX 16384u /* bytes; the oldest lists are dropped */
#define HISTORY_SIGNERS 8u /* per list */

/* Whether this member's signature of the list of this version would be added. */
bool history_lacks(struct bytes history, uint64_t version, const uint8_t member_id[ID_SIZE]);
/* Fills the empty *out with the history and this signature of I, unless it is not lacking. Only
 * clients verify signatures. ERR_MALFORMED. ERR_REFUSED: another list has that version. */
enum err history_add(struct bytes history,
                     struct bytes i,
                     const uint8_t member_id[ID_SIZE],
                     struct bytes signature,
                     struct buf *out) MUST_USE;

struct history_walk {
    const uint8_t *cluster_id;
    struct bytes history, successors;
    bool new_key;                  /* the result is to vouch for a login key that is not pinned */
    bool one_signer;               /* suffices for each list: a core trusts any one member */
    struct envelope_pinned anchor; /* the client's pins; successors replace them */
    struct envelope_pinned end;    /* the result */
};
/* Follows every list that enough members of the previous one signed. Ignores invalid entries. */
void history_follow(struct history_walk *w);
/* The pins against which to check this member's statements. The history can be cut short, so for a
 * new key it lets nobody sign alone who could not do so before. */
void history_pins_for(const struct history_walk *w,
                      const uint8_t signer[ID_SIZE],
                      struct envelope_pinned *out);

/* What `client trust` compares: a hash of the CA's certificate, the key in L, and I. */
enum err history_fingerprint(struct bytes ca,
                             struct bytes l,
                             struct bytes i,
                             uint8_t out[32]) MUST_USE;

#endif

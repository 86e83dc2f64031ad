/* SPDX-License-Identifier: Apache-2.0 */
/* The membership history: recent identity lists with their members' signatures, by which a client
 * gets from the list that it pinned to the current one (docs/internals/formats.md 8). Pure
 * functions; thread-safe. */
#ifndef RINGKEEP_PROTO_HISTORY_H
#define RINGKEEP_PROTO_HISTORY_H

#include "proto/envelope_purpose.h"

#define HISTORY_MAX 16384u /* maximum bytes; the oldest lists are dropped to fit */
#define HISTORY_SIGNERS 8u /* maximum signatures per list */

/* Whether the history still needs this member's signature for this version of the list. */
bool history_lacks(struct bytes history, uint64_t version, const uint8_t member_id[ID_SIZE]);
/* Copies the history to the empty *out, adding this signature of list i if history_lacks it. Only
 * clients verify signatures. Returns ERR_REFUSED if another list has that version. */
enum err history_add(struct bytes history,
                     struct bytes i,
                     const uint8_t member_id[ID_SIZE],
                     struct bytes signature,
                     struct buf *out) MUST_USE;

struct history_walk {
    const uint8_t *cluster_id;
    struct bytes history, successors;
    bool new_key;                  /* the result will be used to accept a new login key */
    bool one_signer;               /* one signature per list suffices, as it does for a core */
    struct envelope_pinned anchor; /* the pins to start from; valid successors replace them */
    struct envelope_pinned end;    /* output: the pins after the last accepted list */
};
/* Follows every list that enough members of the previous one signed. Ignores invalid entries. */
void history_follow(struct history_walk *w);
/* Returns the pins for checking this signer's statements. An attacker could truncate the history,
 * so a new login key needs two signers unless the anchor lets this one sign alone. */
void history_pins_for(const struct history_walk *w,
                      const uint8_t signer[ID_SIZE],
                      struct envelope_pinned *out);

/* The lists name no TLS keys. A member binds its own to its identity key by signing this text. */
#define HISTORY_PEER_KEY_TEXT 96u
#define HISTORY_PEER_KEY_SIGNATURE 64u
struct bytes history_peer_key_text(const uint8_t cluster_id[ID_SIZE],
                                   const uint8_t member_id[ID_SIZE],
                                   const uint8_t spki_hash[32],
                                   uint8_t out[HISTORY_PEER_KEY_TEXT]);

/* Hashes the CA certificate, the login key and the identity list, for `client trust` to compare. */
enum err history_fingerprint(struct bytes ca,
                             struct bytes l,
                             struct bytes i,
                             uint8_t out[32]) MUST_USE;

#endif

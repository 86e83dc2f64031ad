/* SPDX-License-Identifier: Apache-2.0 */
/* What a password in an envelope is for, and whose word a client takes for a changed list of
 * members (docs/internals/formats.md 3): the part of proto/envelope.h that release 1 lacks.
 * Pure functions, any thread. */
#ifndef RINGKEEP_PROTO_ENVELOPE_PURPOSE_H
#define RINGKEEP_PROTO_ENVELOPE_PURPOSE_H

#include "proto/envelope.h"

/* Verbs of PIN envelopes to a keyring, behind enum envelope_command. Release 1 has ENVELOPE_LOGIN
 * for all three: the daemon says which it is (keyring policy 57). */
enum envelope_purpose {
    ENVELOPE_ENTER = 4,     /* a login; pin */
    ENVELOPE_USE = 5,       /* one use of one key; pin, and the key's id as new_pin */
    ENVELOPE_INIT_TOKEN = 6 /* C_InitToken; pin */
};

/* The signature of a core's ID over its cluster and the encoded I. */
#define ENVELOPE_IDENTITIES_SIGNATURE 64u
enum err envelope_identities_sign(struct bytes i,
                                  const uint8_t cluster_id[ID_SIZE],
                                  const uint8_t id_private[32],
                                  uint8_t out[ENVELOPE_IDENTITIES_SIGNATURE]) MUST_USE;
/* By a member that the client has pinned: else a changed I does not count. ERR_REFUSED,
 * ERR_BAD_TAG. */
enum err envelope_identities_signed(const struct envelope_pinned *pinned,
                                    const uint8_t cluster_id[ID_SIZE],
                                    struct bytes i,
                                    const uint8_t member_id[ID_SIZE],
                                    struct bytes signature) MUST_USE;
/* Who pins so many members believes no single one: it may have been removed since. */
bool envelope_wants_two(const struct envelope_pinned *pinned);

#endif

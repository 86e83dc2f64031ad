/* SPDX-License-Identifier: Apache-2.0 */
/* Additions to proto/envelope.h since release 1: the purpose of a password in an envelope, and the
 * signatures that a client requires for a changed identity list (docs/internals/formats.md 3). Pure
 * functions; thread-safe. */
#ifndef RINGKEEP_PROTO_ENVELOPE_PURPOSE_H
#define RINGKEEP_PROTO_ENVELOPE_PURPOSE_H

#include "proto/envelope.h"

/* Commands of a keyring's PIN envelopes, which continue enum envelope_command. Release 1 uses
 * ENVELOPE_LOGIN for all three and lets the daemon say which is meant; the keyring policy
 * unnamed_passwords (57) controls whether that is still accepted. */
enum envelope_purpose {
    ENVELOPE_ENTER = 4,      /* a login; pin */
    ENVELOPE_USE = 5,        /* one use of one key; pin, and the key's id as new_pin */
    ENVELOPE_INIT_TOKEN = 6, /* C_InitToken; pin */
    ENVELOPE_ENTER_STC = 7   /* a login whose ticket requires a Secure Trusted Channel; pin */
};

/* Signs the cluster id and the encoded I with a core's ID key. */
#define ENVELOPE_IDENTITIES_SIGNATURE 64u
enum err envelope_identities_sign(struct bytes i,
                                  const uint8_t cluster_id[ID_SIZE],
                                  const uint8_t id_private[32],
                                  uint8_t out[ENVELOPE_IDENTITIES_SIGNATURE]) MUST_USE;
/* Checks that a pinned member signed I. Otherwise a changed I must be ignored. ERR_REFUSED,
 * ERR_BAD_TAG. */
enum err envelope_identities_signed(const struct envelope_pinned *pinned,
                                    const uint8_t cluster_id[ID_SIZE],
                                    struct bytes i,
                                    const uint8_t member_id[ID_SIZE],
                                    struct bytes signature) MUST_USE;
/* Whether the client has pinned enough members to require two signers, since a single one may have
 * been removed. */
bool envelope_wants_two(const struct envelope_pinned *pinned);

#endif

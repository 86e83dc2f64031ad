/* SPDX-License-Identifier: Apache-2.0 */
/* Extends proto/envelope.h with the purpose of a password in an envelope, and the signatures that a
 * client requires for a changed identity list (docs/internals/formats.md 3). Pure functions;
 * thread-safe. */
#ifndef RINGKEEP_PROTO_ENVELOPE_PURPOSE_H
#define RINGKEEP_PROTO_ENVELOPE_PURPOSE_H

#include "proto/envelope.h"

/* Further values of enum envelope_command, for keyring passwords; each uses the field `pin`.
 * The core refuses ENVELOPE_LOGIN in their place, which would let the daemon choose the purpose. */
enum envelope_purpose {
    ENVELOPE_ENTER = 4,      /* a keyring login */
    ENVELOPE_USE = 5,        /* one use of the key whose id is in new_pin */
    ENVELOPE_INIT_TOKEN = 6, /* C_InitToken */
    ENVELOPE_ENTER_STC = 7,  /* a login whose ticket requires a Secure Trusted Channel */
    ENVELOPE_ROTATE = 8,     /* sets new_pin, and keeps the role's old password working */
    ENVELOPE_REPLACE = 9,    /* sets new_pin, and ends the role's passwords and logins */
    ENVELOPE_UNSEAL = 10     /* no password, but an unseal key; role 0, sealed to AK */
};
static inline bool envelope_sets_password(unsigned command)
{
    return command == ENVELOPE_CHANGE || command == ENVELOPE_SET || command == ENVELOPE_ROTATE ||
           command == ENVELOPE_REPLACE;
}

/* Signs the cluster id and the encoded identity list with a core's identity key. */
#define ENVELOPE_IDENTITIES_SIGNATURE 64u
enum err envelope_identities_sign(struct bytes i,
                                  const uint8_t cluster_id[ID_SIZE],
                                  const uint8_t id_private[32],
                                  uint8_t out[ENVELOPE_IDENTITIES_SIGNATURE]) MUST_USE;
/* Checks that this pinned member signed identity list i. On ERR_REFUSED or ERR_BAD_TAG, the caller
 * must ignore a changed list. */
enum err envelope_identities_signed(const struct envelope_pinned *pinned,
                                    const uint8_t cluster_id[ID_SIZE],
                                    struct bytes i,
                                    const uint8_t member_id[ID_SIZE],
                                    struct bytes signature) MUST_USE;
/* Whether a change needs two signers, as it does once three members are pinned. A single signer
 * could be a member that has since been removed. */
bool envelope_needs_two_signers(const struct envelope_pinned *pinned);

#endif

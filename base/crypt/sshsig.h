/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies the signatures that `ssh-keygen -Y sign` makes (OpenSSH's PROTOCOL.sshsig): Ed25519,
 * ECDSA, RSA with SHA-2, and the two FIDO key types. Requires crypt_init; thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_SSHSIG_H
#define RINGKEEP_BASE_CRYPT_SSHSIG_H

#include "base/crypt/digest.h"

/* Verifies a signature with the public key that it contains. signer receives that key's SHA-256
 * fingerprint, which the caller must compare with the keys it trusts. Fails with ERR_MALFORMED,
 * ERR_KEY_TYPE (an unsupported key, such as a certificate), ERR_KEY_AUTH (a FIDO key was not
 * touched) or ERR_SIGNATURE_INVALID (a wrong signature or namespace). */
enum err sshsig_verify(struct bytes signature,
                       const char *name_space,
                       struct bytes message,
                       uint8_t signer[DIGEST_SIZE]) MUST_USE;
/* Decodes ssh-keygen's base64 output, with or without its BEGIN and END lines. Fails with
 * ERR_MALFORMED or ERR_TOO_LARGE. */
enum err sshsig_decode(const char *text, struct buf *out, size_t limit) MUST_USE;

#endif

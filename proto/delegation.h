/* SPDX-License-Identifier: Apache-2.0 */
/* A lent power (sks/delegation.h) as it travels: bytes in the place of a password's envelope, and
 * the text that stands for a password in a file. No state; any thread. */
#ifndef RINGKEEP_PROTO_DELEGATION_H
#define RINGKEEP_PROTO_DELEGATION_H

#include "base/bytes.h"

#define DELEGATION_SIZE 168u
#define DELEGATION_TEXT (4u + 224u + 1u) /* "rkl_", base64, the zero */

char *delegation_text(const uint8_t delegation[DELEGATION_SIZE], char out[DELEGATION_TEXT]);
/* False: it is a password. */
bool delegation_from_text(struct bytes text, uint8_t out[DELEGATION_SIZE]);
/* What a new password that is set by right of a lent login says in the place of the login's own
 * secret (docs/internals/formats.md 3). */
void delegation_ts(const uint8_t delegation[DELEGATION_SIZE], uint8_t out[32]);

#endif

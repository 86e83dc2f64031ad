/* SPDX-License-Identifier: Apache-2.0 */
/* The transport forms of a delegation token (sks/delegation.h): bytes that replace a password's
 * envelope, and text that replaces a password in a file. Stateless and thread-safe. */
#ifndef RINGKEEP_PROTO_DELEGATION_H
#define RINGKEEP_PROTO_DELEGATION_H

#include "base/bytes.h"

#define DELEGATION_SIZE 168u
#define DELEGATION_TEXT (4u + 224u + 1u) /* "rkl_", base64, NUL */

char *delegation_text(const uint8_t delegation[DELEGATION_SIZE], char out[DELEGATION_TEXT]);
/* Decodes a token. Returns false for any other text, which callers then treat as a password. */
bool delegation_from_text(struct bytes text, uint8_t out[DELEGATION_SIZE]);
/* Derives the value that stands in for the login's secret ts when a delegated login sets a new
 * password (docs/internals/formats.md 3). */
void delegation_ts(const uint8_t delegation[DELEGATION_SIZE], uint8_t out[32]);

#endif

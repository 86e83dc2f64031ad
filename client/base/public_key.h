/* SPDX-License-Identifier: Apache-2.0 */
/* Extracts a public key from an object's attributes. Pure; any thread. */
#ifndef RINGKEEP_CLIENT_BASE_PUBLIC_KEY_H
#define RINGKEEP_CLIENT_BASE_PUBLIC_KEY_H

#include "base/crypt/x509_keyfile.h"

/* Fills in *key from an attribute list. Components that the object lacks stay empty. The caller
 * drops *key, even on failure. */
enum err client_public_key(struct bytes list, struct keyfile_public *key) MUST_USE;
/* Whether both are the same key. Returns false if either is empty. */
bool client_public_key_equal(const struct keyfile_public *a, const struct keyfile_public *b);

#endif

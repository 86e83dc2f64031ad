/* SPDX-License-Identifier: Apache-2.0 */
/* Converts an OpenSSL key object to the material and public values that a core imports. The core
 * links it too, for unwrapped keys. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_KEY_MATERIAL_H
#define RINGKEEP_BASE_CRYPT_KEY_MATERIAL_H

#include "base/crypt/x509_keyfile.h"

#define KEY_MATERIAL_SEED "seed" /* OpenSSL's parameter of ML-KEM and ML-DSA keys */
#define KEY_MATERIAL_SCOPED __attribute__((cleanup(x509_keyfile_drop_item))) struct keyfile_item

/* Fills in `kind`, `pub` and `material`. The caller drops *out, even on failure. ERR_KEY_TYPE,
 * ERR_CURVE: the key is not supported. ERR_DATA_INVALID: components are missing. */
enum err key_material_take(struct evp_pkey_st *key,
                           bool private,
                           struct keyfile_item *out) MUST_USE;
/* Returns OpenSSL's name of an Edwards or Montgomery key type, or NULL for another NID. */
const char *key_material_raw_type(int nid);
/* Whether the OID, in DER, is a post-quantum one of NIST, even one that this OpenSSL lacks. */
bool key_material_is_pqc_oid(struct bytes oid);

#endif

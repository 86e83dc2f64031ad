/* SPDX-License-Identifier: Apache-2.0 */
/* The properties of each mechanism (proto/table/mechanism.def) and of the hashes that mechanisms
 * use, for the worker, the PKCS#11 module, the CLI and the documentation. Numbers are PKCS#11's.
 * Pure functions; thread-safe.
 *
 * proto/key/ describes keys without holding any, so that a client can foresee what the core will
 * decide by the same code. A mechanism's row here names the layout of its parameters (parameter.c)
 * and the gates that mechanism_policy.c applies. A key is described by an attribute list
 * (template.c), whose type key_type.c, curve.c and pqc.c look up, and by the state that is sealed
 * with it (restriction.c). */
#ifndef RINGKEEP_PROTO_KEY_MECHANISM_H
#define RINGKEEP_PROTO_KEY_MECHANISM_H

#include "base/crypt/digest.h"
#include "proto/key/parameter.h"

/* -- hashes ------------------------------------------------------------------------- */

enum mechanism_hash {
    HASH_NONE,
#define DIGEST(name, ...) HASH_##name,
#define BARE_DIGEST(...)
#include "base/crypt/digest.def"
    HASH_COUNT
};
/* PKCS#11 numbers a hash differently in each context. */
enum hash_name {
    HASH_BY_DIGEST, /* such as CKM_SHA256 */
    HASH_BY_MGF,    /* such as CKG_MGF1_SHA256 */
    HASH_BY_KDF,    /* such as CKD_SHA256_KDF */
    HASH_BY_HMAC,   /* such as CKM_SHA256_HMAC */
    HASH_BY_KEY,    /* such as CKK_SHA256_HMAC, the key type for one hash's HMAC */
    HASH_NAMES
};
struct hash_row {
    const char *name; /* OpenSSL's name for the hash */
    uint64_t number[HASH_NAMES];
    enum digest_kind kind;
    size_t size, prefix_size;
    uint8_t prefix[20]; /* DigestInfo before the digest (RFC 8017, 9.2) */
};
const struct hash_row *hash_row(unsigned hash);
unsigned hash_find(enum hash_name by, uint64_t number); /* HASH_NONE if unknown */
/* Whether the hash's state can be saved and resumed elsewhere. SHA-3's cannot. */
bool hash_continues(unsigned hash);

/* -- mechanisms --------------------------------------------------------------------- */

/* What determines the length of a mechanism's output. */
enum mechanism_result {
    RESULT_KEY,             /* the key's modulus or curve */
    RESULT_HASH,            /* the mechanism's hash */
    RESULT_BLOCK,           /* 16 bytes */
    RESULT_PARAMETER,       /* a length given in the mechanism's parameter */
    RESULT_DATA,            /* the input's length */
    RESULT_PADDED,          /* the input, padded to the next full block */
    RESULT_TAGGED,          /* the input, the tag and any IV that the core generated */
    RESULT_WRAPPED,         /* the key, rounded up to 8 bytes, plus 8 */
    RESULT_KEY_AND_WRAPPED, /* RESULT_KEY plus RESULT_WRAPPED */
    RESULT_CORE             /* only the core can determine the length */
};

struct mechanism_row {
    uint64_t number;
    const char *name;
    uint64_t minimum, maximum; /* key size: bits of RSA and curves, bytes of AES and secrets */
    uint32_t flags;            /* supported operations, such as CKF_SIGN */
    uint32_t approved;         /* the subset of flags that FIPS approves */
    uint32_t needed;           /* the CKA_ attribute that a new key's template must have */
    uint16_t key_type[2];      /* accepted CKK_ types; equal if there is only one */
    uint8_t hash;              /* enum mechanism_hash */
    uint8_t parameter;         /* enum mechanism_parameter */
    uint8_t result;            /* enum mechanism_result */
};
const struct mechanism_row *mechanism_rows(size_t *count);
const struct mechanism_row *mechanism_find(uint64_t number); /* NULL if not supported */
/* Returns the mechanism that generates keys of this type. */
const struct mechanism_row *mechanism_generator(uint64_t key_type);

/* Whether this is a digest, signature or MAC whose parts may each go to a different core. */
bool mechanism_continues(uint64_t number);
/* Whether this is a CMAC, which needs the key with every part of a multi-part operation. */
bool mechanism_is_cmac(uint64_t number);
/* Adds `blocks` to the AES-CTR counter in the lowest `bits` bits of the block. Returns false if the
 * counter wrapped, and the block must then not be used. */
bool mechanism_counter_add(uint8_t block[16], unsigned bits, uint64_t blocks);
/* Whether the counter covers `size` bytes without wrapping. */
bool mechanism_counter_lasts(const struct mechanism_ctr *p, uint64_t size);
/* Returns the size of this mechanism's longest signature, with any key. */
size_t mechanism_max_signature(uint64_t number);
/* Returns the maximum input of one request. Decryption also allows for the tag or padding. */
size_t mechanism_max_input(uint64_t number, bool decrypts);
/* Returns the maximum input of a cipher operation that the client splits into several requests. */
size_t mechanism_max_stream(uint64_t number, bool decrypts);
/* Returns the abilities (proto/key/pqc.h) that a core needs for the keys that this mechanism uses
 * or generates, or 0 if none. */
unsigned mechanism_needs(uint64_t number);
/* Whether generating this key pair takes seconds: RSA above LIMIT_KEYGEN_SHORT_BITS, according to
 * the public key's template. */
bool mechanism_is_long(uint64_t mechanism, struct bytes public_template);

#endif

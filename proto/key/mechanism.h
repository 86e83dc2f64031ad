/* SPDX-License-Identifier: Apache-2.0 */
/* The properties of each mechanism (proto/table/mechanism.def) and of the hashes that mechanisms
 * use, for the worker, the PKCS#11 module, the CLI and the documentation. Numbers are PKCS#11's.
 * Pure functions; thread-safe. */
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
    HASH_BY_DIGEST, /* CKM_SHA256 */
    HASH_BY_MGF,    /* CKG_MGF1_SHA256 */
    HASH_BY_KDF,    /* CKD_SHA256_KDF */
    HASH_BY_HMAC,   /* CKM_SHA256_HMAC */
    HASH_BY_KEY,    /* CKK_SHA256_HMAC: a generic secret for this hash's HMAC alone */
    HASH_NAMES
};
struct hash_row {
    const char *name; /* OpenSSL's */
    uint64_t number[HASH_NAMES];
    enum digest_kind kind;
    size_t size, prefix_size;
    uint8_t prefix[20]; /* DigestInfo before the digest (RFC 8017, 9.2) */
};
const struct hash_row *hash_row(unsigned hash);
unsigned hash_find(enum hash_name by, uint64_t number); /* HASH_NONE: there is none */
/* Whether the hash's state can be saved and resumed elsewhere. SHA-3's cannot. */
bool hash_continues(unsigned hash);

/* -- mechanisms --------------------------------------------------------------------- */

/* What determines the length of a mechanism's output. */
enum mechanism_result {
    RESULT_KEY,             /* the key's modulus or curve */
    RESULT_HASH,            /* the mechanism's hash */
    RESULT_BLOCK,           /* 16 bytes */
    RESULT_PARAMETER,       /* the parameter */
    RESULT_DATA,            /* the input's length */
    RESULT_PADDED,          /* the input, padded to the next full block */
    RESULT_TAGGED,          /* data and tag, and the IV that the core made */
    RESULT_WRAPPED,         /* a key in steps of 8 bytes, and 8 more */
    RESULT_KEY_AND_WRAPPED, /* both, one after the other */
    RESULT_CORE             /* only the core knows */
};

struct mechanism_row {
    uint64_t number;
    const char *name;
    uint64_t minimum, maximum; /* key size: bits of RSA and curves, bytes of AES and secrets */
    uint32_t flags;            /* what it is for: CKF_SIGN.. */
    uint32_t approved;         /* the subset that FIPS approves */
    uint32_t needed;           /* CKA_ that the template of a new key must have */
    uint16_t key_type[2];      /* CKK_; both equal if there is only one */
    uint8_t hash;              /* enum mechanism_hash */
    uint8_t parameter;         /* enum mechanism_parameter */
    uint8_t result;            /* enum mechanism_result */
};
const struct mechanism_row *mechanism_rows(size_t *count);
const struct mechanism_row *mechanism_find(uint64_t number); /* NULL: not supported */
/* Returns the mechanism that generates keys of this type. */
const struct mechanism_row *mechanism_generator(uint64_t key_type);

/* Whether this is a digest, signature or MAC whose parts may each go to a different core. */
bool mechanism_continues(uint64_t number);
/* Each part of a CMAC needs the key, unlike the parts of a hash. */
bool mechanism_is_cmac(uint64_t number);
/* Adds `blocks` to the counter of AES-CTR, the lowest `bits` bits of the block. False: it wrapped,
 * and the block must not be used. */
bool mechanism_counter_add(uint8_t block[16], unsigned bits, uint64_t blocks);
/* Whether the counter covers `size` bytes without wrapping. */
bool mechanism_counter_lasts(const struct mechanism_ctr *p, uint64_t size);
/* Returns the size of this mechanism's longest signature, with any key. */
size_t mechanism_signature_most(uint64_t number);
/* The most data in one request. A decryption takes whatever an encryption can produce. */
size_t mechanism_data_most(uint64_t number, bool decrypts);
/* The same for a cipher operation that the client may split into several requests. */
size_t mechanism_stream_most(uint64_t number, bool decrypts);
/* Returns the abilities (proto/key/pqc.h) that a core needs for the keys that this mechanism uses
 * or generates, or 0 if none. */
unsigned mechanism_needs(uint64_t number);
/* Whether generating this key pair takes seconds: RSA above LIMIT_KEYGEN_SHORT_BITS, according to
 * the public key's template. */
bool mechanism_is_long(uint64_t mechanism, struct bytes public_template);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* proto/table/mechanism.def as a table: what the worker, the PKCS#11 module, the command line and
 * the documents know of a mechanism; and the hashes that belong to mechanisms. Numbers are
 * PKCS#11's. Pure; any thread. */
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
/* What PKCS#11 calls a hash, by where it stands. */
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
/* Its state can be kept and gone on with elsewhere: not of SHA-3. */
bool hash_continues(unsigned hash);

/* -- mechanisms --------------------------------------------------------------------- */

/* How long what comes out is. */
enum mechanism_result {
    RESULT_KEY,             /* as the key tells: of its modulus, its curve */
    RESULT_HASH,            /* as the mechanism's hash */
    RESULT_BLOCK,           /* 16 bytes */
    RESULT_PARAMETER,       /* as the parameter says */
    RESULT_DATA,            /* as the data */
    RESULT_PADDED,          /* the next whole block */
    RESULT_TAGGED,          /* data and tag, and the IV that the core made */
    RESULT_WRAPPED,         /* a key in steps of 8 bytes, and 8 more */
    RESULT_KEY_AND_WRAPPED, /* both, one after the other */
    RESULT_CORE             /* the core alone knows */
};

struct mechanism_row {
    uint64_t number;
    const char *name;
    uint64_t minimum, maximum; /* key size: bits of RSA and curves, bytes of AES and secrets */
    uint32_t flags;            /* what it is for: CKF_SIGN.. */
    uint32_t approved;         /* of these what FIPS approves; 0: nothing */
    uint32_t needed;           /* CKA_ that the template of a new key must have */
    uint16_t key_type[2];      /* CKK_; both the same where there is one */
    uint8_t hash;              /* enum mechanism_hash */
    uint8_t parameter;         /* enum mechanism_parameter */
    uint8_t result;            /* enum mechanism_result */
};
const struct mechanism_row *mechanism_rows(size_t *count);
const struct mechanism_row *mechanism_find(uint64_t number); /* NULL: not supported */
/* The one that makes keys of this type. */
const struct mechanism_row *mechanism_generator(uint64_t key_type);

/* A digest, signature or HMAC whose data may come in parts, each to another core. */
bool mechanism_continues(uint64_t number);
/* Bytes of the longest signature by this one, whichever key makes it. */
size_t mechanism_signature_most(uint64_t number);
/* What a key of it, or a key that it makes, asks of a core (proto/key/pqc.h); 0: nothing. */
unsigned mechanism_needs(uint64_t number);
/* A pair whose making takes a worker seconds: RSA of more than LIMIT_KEYGEN_SHORT_BITS,
 * by the public key's template. */
bool mechanism_is_long(uint64_t mechanism, struct bytes public_template);

#endif

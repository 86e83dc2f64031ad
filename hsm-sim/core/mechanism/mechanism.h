/* SPDX-License-Identifier: Apache-2.0 */
/* The operations that a worker can perform with an unsealed key. Each mechanism has one row
 * (proto/table/mechanism.def) with a function for each operation. The functions receive a key whose
 * usage rules have been checked, and use only private memory. struct mech holds one worker thread's
 * fetched algorithms and reusable contexts.
 *
 * rows.c builds the table, and mechanism.c applies the checks that all mechanisms share before it
 * calls a row's function. The file of each family (aes.c, rsa.c, ec.c and so on) thus has only its
 * parameters and its algorithm. The *_stream.c files process data in chunks with a state that can
 * be exported, which OpenSSL's contexts lack, so that any core can take the next chunk. selftest.c
 * checks the algorithms against known answers at startup. */
#ifndef RINGKEEP_HSM_SIM_CORE_MECHANISM_MECHANISM_H
#define RINGKEEP_HSM_SIM_CORE_MECHANISM_MECHANISM_H

#include <openssl/types.h>

#include "hsm-sim/core/fastkey/fastkey.h"
#include "hsm-sim/core/fastkey/rsa_parts.h"
#include "proto/key/mechanism.h"
#include "sks/smk/seal.h"

#define MECH_DIGEST_MAX 64u

enum mech_aes_size { MECH_AES128, MECH_AES192, MECH_AES256, MECH_AES_SIZES };
enum mech_aes_mode {
    MECH_GCM,
    MECH_CBC,
    MECH_ECB,
    MECH_CTR,
    MECH_CCM,
    MECH_KW,
    MECH_KWP,
    MECH_XTS, /* double-length key; not available with AES-192 */
    MECH_AES_MODES
};

enum mech_kdf { MECH_X963, MECH_HKDF, MECH_KBKDF, MECH_KDFS };

/* The state of a multi-part CMAC: under two blocks that are equivalent to all the data so far. */
struct mech_cmac_prefix {
    uint8_t size, bytes[31];
};

struct mech {
    struct blinding *blinding;
    struct fastkey_ec *ec;
    struct fastkey_ecx *ecx;
    struct fastkey_pqc *pqc;
    EVP_MD *md[HASH_COUNT];
    EVP_MD *shake[2]; /* SHAKE128, SHAKE256 */
    EVP_MD_CTX *md_ctx;
    struct fastkey_digest *digest;       /* state of a multi-part hash or HMAC */
    struct mech_cmac_prefix cmac_prefix; /* state of a multi-part CMAC */
    EVP_CIPHER *cipher[MECH_AES_SIZES][MECH_AES_MODES];
    EVP_CIPHER_CTX *cipher_ctx[MECH_AES_SIZES][MECH_AES_MODES][2]; /* decrypt, encrypt */
    EVP_MAC_CTX *hmac[HASH_COUNT];
    EVP_MAC_CTX *cmac[MECH_AES_SIZES];
    EVP_KDF *kdf[MECH_KDFS];
};
enum err mech_open(struct mech *m) MUST_USE;
void mech_close(struct mech *m);

enum mech_op {
    MECH_SIGN,
    MECH_VERIFY,
    MECH_ENCRYPT,
    MECH_DECRYPT,
    MECH_WRAP,        /* wraps the encoded key in `data` */
    MECH_UNWRAP,      /* unwraps `data` into an encoded key */
    MECH_DERIVE,      /* derives `wanted` secret bytes */
    MECH_ENCAPSULATE, /* yields `wanted` secret bytes, and the ciphertext in `sent` */
    MECH_DECAPSULATE, /* yields `wanted` secret bytes from the ciphertext in `data` */
    MECH_OPS
};
struct mech_row;
struct mech_call {
    const struct mech_row *row;
    const struct key_info *key;
    bool check;     /* also verify ECDSA signatures before releasing them */
    bool continued; /* struct mech's digest or CMAC prefix holds what came before data */
    struct job
        *job; /* its multi-buffer job (hsm-sim/core/multibuf/multibuf.h); NULL: not batched */
    struct crypt_ivs *ivs; /* of a combined request, or NULL */
    struct bytes parameter, data, signature;
    size_t wanted; /* size of a resulting secret; 0: the mechanism's natural size */
    uint8_t *out;  /* private memory of the worker */
    size_t capacity, size;
    uint8_t *sent; /* ENCAPSULATE: space for PQC_CIPHERTEXT_MAX bytes */
    size_t sent_size;
    uint8_t *digest; /* if set, MECH_DIGEST_MAX bytes that receive the result of mech_digest */
};
typedef enum err (*mech_cb)(struct mech *m, struct mech_call *c);
struct mech_row {
    uint64_t number;
    uint16_t key_type[2]; /* accepted enum seal_key_type values; equal if there is only one */
    uint8_t hash;         /* enum mechanism_hash */
    bool bare;            /* takes no parameter */
    mech_cb op[MECH_OPS];
};
const struct mech_row *mech_find(uint64_t number); /* NULL unless the mechanism uses a key */
bool mech_takes(const struct mech_row *row, unsigned key_type);
/* Maps the CKK_SHA*_HMAC key types to CKK_GENERIC_SECRET, whose rules they share. */
unsigned mech_key_family(unsigned key_type);
/* A secret key's CKA_CHECK_VALUE is the start of an encrypted zero block for AES, and of the
 * value's SHA-1 for other types (PKCS#11 2.40, 4.10.2). */
#define MECH_CHECK_VALUE 3u
enum err mech_check_value(struct mech *m,
                          const struct key_info *key,
                          uint8_t out[MECH_CHECK_VALUE]) MUST_USE;
/* True if the operation's error reveals whether the padding was valid, making it a padding
 * oracle. */
bool mech_reports_padding(const struct mech_row *row, enum mech_op op);

/* Runs one operation of c->row, which must offer it, with the checks common to all mechanisms: the
 * key type and the minimum size of a derived secret. On error nothing remains in c->out.
 * ERR_MECHANISM, ERR_KEY_SIZE, ERR_MECHANISM_PARAM, ERR_DATA_LENGTH, ERR_DATA_INVALID,
 * ERR_SIGNATURE_*. ERR_FAULT: a result failed its own check, and the key must not be used again. */
enum err mech_run(struct mech *m, enum mech_op op, struct mech_call *c) MUST_USE;

/* Computes tr, the hash of an ML-DSA key's public key. */
enum err mech_public_key_hash(struct mech *m,
                              const struct key_info *key,
                              uint8_t out[PQC_MU]) MUST_USE;

/* Starts a multi-part signature or HMAC (hash_continues) in struct mech's digest. An HMAC starts
 * with its key. */
enum err mech_begin(struct mech *m,
                    const struct mech_row *row,
                    const struct key_info *key) MUST_USE;

/* Adds c->data to struct mech's CMAC prefix. */
enum err mech_cmac_add(struct mech *m, const struct mech_call *c) MUST_USE;

/* Chunked AES-GCM and AES-CCM (gcm_stream.c, ccm_stream.c). For begin, c holds the key and
 * parameter. Each chunk maps c->data to c->out, and all but the last consist of complete blocks.
 * The tag has 16 bytes, of which the first w->tag are used. */
struct mech_stream {
    bool decrypts;  /* set by the caller */
    bool own_iv;    /* the core generated the IV */
    uint8_t tag;    /* tag length in bytes */
    uint8_t iv[12]; /* the generated IV, if own_iv is set */
    uint8_t first[16], hash[16];
    uint64_t additional, done; /* bytes of AAD, and of data processed so far */
    uint64_t total;            /* message length for CCM; set by the caller */
};
enum err mech_gcm_stream_begin(struct mech *m,
                               const struct mech_call *c,
                               struct mech_stream *w) MUST_USE;
enum err mech_gcm_stream_chunk(struct mech *m, struct mech_call *c, struct mech_stream *w) MUST_USE;
enum err mech_gcm_stream_tag(struct mech *m,
                             const struct mech_call *c,
                             const struct mech_stream *w,
                             uint8_t out[16]) MUST_USE;
/* Extends w by a segment that started at w->done with a zero hash. */
enum err mech_gcm_stream_join(struct mech *m,
                              const struct mech_call *c,
                              struct mech_stream *w,
                              const struct mech_stream *next) MUST_USE;
enum err mech_ccm_stream_begin(struct mech *m,
                               const struct mech_call *c,
                               struct mech_stream *w) MUST_USE;
enum err mech_ccm_stream_chunk(struct mech *m, struct mech_call *c, struct mech_stream *w) MUST_USE;
enum err mech_ccm_stream_tag(struct mech *m,
                             const struct mech_call *c,
                             const struct mech_stream *w,
                             uint8_t out[16]) MUST_USE;
/* AES-XTS for the chunk that starts `offset` bytes into its data unit (xts_stream.c). */
enum err mech_xts_stream_chunk(struct mech *m,
                               enum mech_op op,
                               struct mech_call *c,
                               uint64_t offset) MUST_USE;

#define MECH_DERIVE_MIN 16u
#define MECH_DERIVE_MAX 512u

/* For policy checks (hsm-sim/core/worker/policy.h): whether FIPS approves a mechanism for one CKF_
 * flag of proto/table/mechanism.def (including CKF_GENERATE..) with a key of `bits` (the size of n
 * or of the secret, or the curve). */
bool mech_approved(uint64_t mechanism, uint32_t flag, unsigned key_type, unsigned bits);
bool mech_approved_key(unsigned key_type, unsigned bits);
bool mech_approved_use(const struct mech_row *row,
                       enum mech_op op,
                       const struct key_info *key,
                       struct bytes parameter);
/* The IV that the caller supplies for an encryption although the core could generate it, if any. */
struct bytes mech_callers_iv(const struct mech_row *row, enum mech_op op, struct bytes parameter);

/* Hashes the data into `buffer`, which has MECH_DIGEST_MAX bytes. If the mechanism has no hash,
 * returns the data itself, which must then have 1 to `limit` bytes (ERR_DATA_LENGTH). */
enum err mech_digest(struct mech *m,
                     const struct mech_call *c,
                     size_t limit,
                     uint8_t *buffer,
                     struct bytes *out) MUST_USE;

#endif

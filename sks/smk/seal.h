/* SPDX-License-Identifier: Apache-2.0 */
/* Seals, opens, checks and reseals object blobs:
 *   header 128 || A || tagA || K || tagK
 * Section A holds the attributes, and section K the key material and its usage rules.
 *
 * All inputs and outputs must be in private memory. Copy a blob out of shared memory first, because
 * GCM reads its input twice and it could change in between. Plaintext goes into the caller's
 * buffer, which the caller wipes after use; on failure it is wiped here. No allocation, I/O or
 * clock: the caller supplies `now` in Unix seconds. A struct xaes belongs to one thread, and so
 * does a struct seal_ring.
 *
 * Errors, in the order of the checks: ERR_MALFORMED, ERR_UNSUPPORTED, ERR_MALFORMED, ERR_WRONG_KEY,
 * ERR_REFUSED (source rules), ERR_BAD_TAG, ERR_BAD_CONTENT. Clients see one error for all of
 * them. */

/* The format, in the notation and with the section numbers of docs/internals/formats.md:
 *
 * A blob is header 128 || A || tag 16 || K || tag 16, at most 65,536 bytes. A holds the
 * attributes, K the key and its usage rules. Kinds are 1 stored, 2 session, 3 off-board
 * (docs/internals/blob-formats.md), 4 public and 5 system. Kinds 1, 4 and 5 come only from the
 * store, and kind 2 from a client with a ticket of that family. Kind 4 holds only certificates,
 * public keys and data. Public session objects stay in the client, without a blob.
 *
 *   0 H(kind)   8 smk_id 16   24 keyring_id 16 (kind 5: cluster_id)
 *   40 kk_id 16 (kinds 4, 5: zero)   56 object_id 16   72 bind 16
 *   88 u64 generation, from 1   96 u32 size of A   100 u32 size of K (kind 4: 0)
 *   104 nonce 23   127 u8 mark
 *
 * In kinds 1 and 4, bits 0 and 1 of the mark are an enum blob_mark; a marked object also sets bit 2
 * if it is decrypt-only, or bit 3 if it is disabled, and bit 4 if its signatures are recorded. Bits
 * 5 and 6 are a version's own state likewise, and bit 7 is KMIP's deactivation. In kind 2 the mark
 * may be BLOB_MARK_FOLLOWS. bind is the ticket family in kind 2, and the key_state_id in the marked
 * record of a named key. Otherwise both are zero.
 *
 * A is XA(key, nonce||'A', header) and K is XA(key, nonce||'K', header), under BK, PUB (kind 4)
 * or SYS (kind 5). The shared nonce binds them together. An attribute change reseals both and
 * increments the generation.
 *
 * K:
 *
 *   0 u8 version 1   1 u8 class (CKO_)   2 u16 key type (CKK_; ffff: data, certificate)
 *   4 u16 bits, curve or set   6 u16 number of mechanisms, at most 64   8 u32 usage   12 u32 flags
 *   16 u64 not before   24 u64 not after   32 u64 failed authorization attempts
 *   40 u8 verifier size (0 or 48), 7 zero   48 mechanisms u32 each (CKM_, ascending; none: all),
 *   verifier: salt 16 || HK(data, salt, "pka", "", 32), key material
 *
 * - Usage bit i is CKA_ 0x104 + i, ENCRYPT to DERIVE. Bits 9 and 10 are ENCAPSULATE and
 *   DECAPSULATE (ML-KEM only).
 * - Flags from bit 0: SENSITIVE, EXTRACTABLE, ALWAYS_SENSITIVE, NEVER_EXTRACTABLE, LOCAL,
 *   ALWAYS_AUTHENTICATE, TRUSTED, WRAP_WITH_TRUSTED, MODIFIABLE, COPYABLE, DESTROYABLE, has
 *   authorization data, has a template in A. Bit 14 belongs to modules (proto/module.h). Bit 15
 *   marks an imported AES wrapping key. Bits 16 to 19 repeat the effect of the key's state
 *   (proto/key/restriction.h), so that a use need not open A. Cores up to 0.6.0 refuse them, and
 *   those up to 1.0.0 refuse bit 20, which marks a version's own state, retirement or deactivation.
 * - Offset 4 is the modulus or secret size, a curve's TLS number (proto/table/curve.def), or a
 *   CKP_ parameter set (proto/table/pqc.def).
 * - Dates are inclusive, through 23:59:59 UTC; 0 means none.
 * - Key material: RSA n, e 8, d, p, q, dp, dq, qi; EC private, 04||X||Y; Ed and X private,
 *   public; ML-KEM seed d||z; ML-DSA seed; SLH-DSA the FIPS 205 private key; otherwise the
 *   value. Public keys hold only the public part (RSA: n, e).
 *
 * A lists at most 64 {u32 CKA_ type, u32 size, value}, strictly ascending. CK_ULONG is u64,
 * CK_BBOOL one byte, a date 8 digits. Wrap, unwrap and derive templates are such lists, without
 * further nesting. CKA_CLASS is required, private components are forbidden, and CKA_VALUE
 * appears only in kind 4 and public keys. Operations open A only if it holds a template. A core
 * that opens both sections requires class, type, usage, flags and mechanisms to agree.
 *
 * A stored object has three search tags, for CKA_CLASS, CKA_LABEL and CKA_ID in that order. Each
 * is the first 16 bytes of HMAC(IK, u32 type || SHA-256(value)), or zeros for an empty value. IK
 * derives from the object's sealing key, so a search computes tags for each of the session's
 * keys; the KRSO and public sessions have only PUB. keyring/store/tags.h defines the index rows.
 */
#ifndef RINGKEEP_SKS_SMK_SEAL_H
#define RINGKEEP_SKS_SMK_SEAL_H

#include "base/crypt/crypt.h"
#include "sks/blob.h"

/* The PKCS#11 class and key type numbers that the key section uses. */
enum seal_class {
    SEAL_CLASS_DATA = 0,
    SEAL_CLASS_CERTIFICATE = 1,
    SEAL_CLASS_PUBLIC = 2,
    SEAL_CLASS_PRIVATE = 3,
    SEAL_CLASS_SECRET = 4
};
enum seal_key_type {
    SEAL_KEY_RSA = 0x00,
    SEAL_KEY_EC = 0x03,
    SEAL_KEY_GENERIC = 0x10,
    SEAL_KEY_AES = 0x1f,
    SEAL_KEY_CHACHA20 = 0x33,
    SEAL_KEY_AES_XTS = 0x35,
    SEAL_KEY_EDWARDS = 0x40,
    SEAL_KEY_MONTGOMERY = 0x41,
    SEAL_KEY_ML_KEM = 0x49,
    SEAL_KEY_ML_DSA = 0x4a,
    SEAL_KEY_SLH_DSA = 0x4b,
    SEAL_KEY_NONE = 0xffff /* for data objects and certificates */
};
enum seal_curve {
#define CURVE(name, number, ...) SEAL_CURVE_##name = (number),
#include "proto/table/curve.def"
#undef CURVE
};
/* attributes_usage_type maps each bit to its attribute. */
enum seal_usage {
    SEAL_ENCRYPT = 1 << 0,
    SEAL_DECRYPT = 1 << 1,
    SEAL_WRAP = 1 << 2,
    SEAL_UNWRAP = 1 << 3,
    SEAL_SIGN = 1 << 4,
    SEAL_SIGN_RECOVER = 1 << 5,
    SEAL_VERIFY = 1 << 6,
    SEAL_VERIFY_RECOVER = 1 << 7,
    SEAL_DERIVE = 1 << 8,
    SEAL_ENCAPSULATE = 1 << 9,
    SEAL_DECAPSULATE = 1 << 10,
    SEAL_USAGE_ALL = (1 << 11) - 1
};
enum seal_flag {
    SEAL_SENSITIVE = 1 << 0,
    SEAL_EXTRACTABLE = 1 << 1,
    SEAL_ALWAYS_SENSITIVE = 1 << 2,
    SEAL_NEVER_EXTRACTABLE = 1 << 3,
    SEAL_LOCAL = 1 << 4,
    SEAL_ALWAYS_AUTHENTICATE = 1 << 5,
    SEAL_TRUSTED = 1 << 6,
    SEAL_WRAP_WITH_TRUSTED = 1 << 7,
    SEAL_MODIFIABLE = 1 << 8,
    SEAL_COPYABLE = 1 << 9,
    SEAL_DESTROYABLE = 1 << 10,
    SEAL_PKA_ASSIGNED = 1 << 11,
    SEAL_HAS_TEMPLATE = 1 << 12,
    SEAL_MODULE = 1 << 14, /* a key that is bound to a module, or a module's state */
    /* An imported AES wrapping key. Cores up to 0.5.0 would use one without the KRSO's trust, and
     * refuse this flag. */
    SEAL_IMPORTED_KEK = 1 << 15,
    SEAL_PROTECTED = 1 << 16,
    SEAL_DECRYPT_ONLY = 1 << 17,
    SEAL_DISABLED = 1 << 18,
    SEAL_RECORDED = 1 << 19,
    SEAL_LIMITED = 1 << 20, /* it has a flag of RESTRICTION_LIMITS, so a core of 1.0.0 refuses it */
    SEAL_RESTRICTED = SEAL_DECRYPT_ONLY | SEAL_DISABLED,
    SEAL_GUARDS = SEAL_PROTECTED | SEAL_RESTRICTED | SEAL_RECORDED,
    SEAL_STATE = SEAL_GUARDS | SEAL_LIMITED,
    SEAL_FLAG_ALL = SEAL_STATE | ((1 << 13) - 1) | SEAL_MODULE | SEAL_IMPORTED_KEK
};

#define SEAL_MECHANISMS 64u
#define SEAL_PKA 48u /* salt 16 || HK(auth data, salt, "pka", "", 32) */

/* The decoded key section (K) of a blob: the key material and its usage rules. */
struct key_info {
    uint8_t class; /* enum seal_class */
    uint16_t type; /* enum seal_key_type, any CKK_ of a secret key */
    uint16_t bits; /* modulus or secret size, enum seal_curve, or CKP_ set (proto/key/pqc.h) */
    uint16_t mech_count;
    uint32_t usage;                 /* enum seal_usage */
    uint32_t flags;                 /* enum seal_flag */
    uint64_t not_before, not_after; /* inclusive, Unix seconds, 0 = none */
    uint64_t pka_fail_limit;
    uint32_t mech[SEAL_MECHANISMS]; /* CKM_, ascending and unique; empty allows all */
    uint8_t pka[SEAL_PKA];          /* authorization verifier, if SEAL_PKA_ASSIGNED */
    struct bytes material;          /* borrowed; layouts: seal_material_size */
};

/* The SEAL_STATE flags of an object with these attributes. */
uint32_t seal_state_flags(struct bytes a);

/* Sizes of the raw material of a curve; 0 for an unknown curve. */
size_t seal_curve_private_size(unsigned curve);
size_t seal_curve_public_size(unsigned curve);
/* Computes the required size of the key material for a class, type and bit length. With k =
 * ceil(bits/8) and h = ceil(bits/16), the layouts are:
 *   RSA private        n k, e 8, d k, then p, q, dp, dq, qi of h each
 *   RSA public         n k, e 8
 *   EC, Ed, X private  private value, then public value (EC: 04||X||Y)
 *   EC, Ed, X public   public value
 *   post-quantum       only the private or only the public key, as in proto/table/pqc.def
 *   secret key         bits/8
 * Data objects and certificates may have any size, which sets *any. ERR_BAD_CONTENT for an invalid
 * combination. */
enum err seal_material_size(const struct key_info *k, size_t *size, bool *any) MUST_USE;

/* Decode and encode the plaintext of section K. Decoding borrows the material from `plain`. Both
 * validate it (ERR_BAD_CONTENT); encoding then returns ERR_TOO_LARGE if it exceeds `capacity`. */
enum err seal_k_decode(struct bytes plain, struct key_info *out) MUST_USE;
size_t seal_k_size(const struct key_info *k);
enum err seal_k_encode(const struct key_info *k,
                       uint8_t *out,
                       size_t capacity,
                       size_t *size) MUST_USE;
/* Validates the attributes for this kind of blob, and checks that they agree with the key section.
 * k is NULL if that was not opened, and for a public object. ERR_BAD_CONTENT. */
enum err seal_a_check(unsigned kind, struct bytes a, const struct key_info *k) MUST_USE;
/* Create and check the verifier of a key's own authorization data. A mismatch is
 * ERR_PIN_INCORRECT. */
enum err seal_pka_make(struct bytes auth_data,
                       const uint8_t salt[16],
                       uint8_t out[SEAL_PKA]) MUST_USE;
enum err seal_pka_check(struct bytes auth_data, const uint8_t pka[SEAL_PKA]) MUST_USE;

/* A ring has separate keys for private, public and system objects under each SMK. */
enum seal_key_role { SEAL_BLOB_KEY, SEAL_PUBLIC_KEY, SEAL_SYSTEM_KEY };
struct seal_key {
    uint8_t role; /* enum seal_key_role */
    uint8_t smk_id[ID_SIZE];
    uint64_t retired;             /* when a rollover retired its SMK; 0 for the primary SMK */
    struct xaes *xaes;            /* owned by the ring */
    uint8_t index_key[CRYPT_KEY]; /* derived from the key, for seal_tag */
};
/* The sealing keys of one keyring, or of the cluster's SYS objects. For each role, the first key
 * with retired == 0 seals, and every key can open. */
#define SEAL_RING_KEYS 12u
struct seal_ring {
    uint8_t owner_id[ID_SIZE]; /* keyring id; cluster id for SYS */
    uint8_t kk_id[ID_SIZE];    /* the keyring key's id; zero if the ring has no blob key */
    unsigned count;
    struct seal_key key[SEAL_RING_KEYS];
};
void seal_ring_init(struct seal_ring *r,
                    const uint8_t owner_id[ID_SIZE],
                    const uint8_t kk_id[ID_SIZE]);
/* Copies the key into an AES schedule; the caller wipes its own. ERR_FULL, ERR_CRYPTO. */
enum err seal_ring_add(struct seal_ring *r,
                       enum seal_key_role role,
                       const uint8_t smk_id[ID_SIZE],
                       uint64_t retired,
                       const uint8_t key[CRYPT_KEY]) MUST_USE;
void seal_ring_drop(struct seal_ring *r); /* wipes all keys; accepts {0} */
/* Finds the key that opens a blob with this header; it is borrowed. ERR_WRONG_KEY. */
enum err seal_ring_find(const struct seal_ring *r,
                        const struct blob_header *h,
                        const struct seal_key **out) MUST_USE;

/* The search tag of an attribute's value, for objects sealed under this key. */
#define SEAL_TAG 16u
enum err seal_tag(const struct seal_key *key,
                  uint32_t type,
                  struct bytes value,
                  uint8_t out[SEAL_TAG]) MUST_USE;

/* Where a blob came from. Token, public and system objects are accepted only from the store. A
 * session object is accepted from a client of its own ticket family and, under an old SMK, only
 * until 12 h after the rollover. An off-board object is accepted from a client if the policy allows
 * it and no tombstone is known. */
struct seal_source {
    bool from_client;
    bool offboard_allowed;
    bool tombstone;
    uint8_t family[ID_SIZE];
    uint64_t now; /* Unix seconds */
};

/* Whether the header is that of a session object of this ring and family, whose SMK no longer opens
 * it. The header is not authenticated, so this only explains why seal_open has failed. */
bool seal_has_lapsed(const struct seal_ring *ring,
                     const struct blob_header *h,
                     const struct seal_source *source);

enum seal_section { SEAL_A = 1, SEAL_K = 2 };
struct seal_opened {
    struct blob_header header;
    const struct seal_key *key; /* the ring's key that opened the blob; borrowed */
    struct bytes a;             /* attributes, in the caller's buffer; empty if not opened */
    struct key_info info;       /* valid if has_info; its material is in the buffer */
    bool has_info;
};
/* `sections`: SEAL_A, SEAL_K or both. SEAL_K alone also opens A where K has
 * SEAL_HAS_TEMPLATE or SEAL_MODULE. The buffer needs blob.size - BLOB_OVERHEAD bytes at least.
 * The caller wipes *out and buffer when done (seal_opened_wipe). */
enum err seal_open(struct bytes blob,
                   const struct seal_ring *ring,
                   const struct seal_source *source,
                   unsigned sections,
                   uint8_t *buffer,
                   size_t buffer_size,
                   struct seal_opened *out) MUST_USE;
void seal_opened_wipe(struct seal_opened *o, uint8_t *buffer, size_t buffer_size);

/* An object to be sealed. The ids of the keyring, its key and the SMK come from the ring. */
struct seal_draft {
    uint8_t kind;
    uint8_t object_id[ID_SIZE];
    uint8_t bind[ID_SIZE]; /* a session object's ticket family; otherwise zero */
    uint64_t generation;
    struct bytes a;
    const struct key_info *info; /* NULL for a public object, and only then */
    bool follows;                /* a session copy, to which the caller appends a link */
};
/* Seals the draft with a fresh nonce under the ring's primary key for its role, and writes *size
 * bytes to out. ERR_BAD_CONTENT if A or K is invalid; ERR_TOO_LARGE beyond `capacity` or
 * LIMIT_BLOB; ERR_WRONG_KEY if the ring has no sealing key for this kind. */
enum err seal_make(const struct seal_ring *ring,
                   const struct seal_draft *draft,
                   uint8_t *out,
                   size_t capacity,
                   size_t *size) MUST_USE;
/* Like seal_make, but with a given nonce, for known-answer tests. Never reuse a nonce. */
enum err seal_make_with(const struct seal_ring *ring,
                        const struct seal_draft *draft,
                        const uint8_t nonce[BLOB_NONCE],
                        uint8_t *out,
                        size_t capacity,
                        size_t *size) MUST_USE;
/* Reseals a fully opened blob under the primary SMK, with the next generation. */
enum err seal_again(const struct seal_ring *ring,
                    const struct seal_opened *opened,
                    uint8_t *out,
                    size_t capacity,
                    size_t *size) MUST_USE;
enum err seal_again_with(const struct seal_ring *ring,
                         const struct seal_opened *opened,
                         const uint8_t nonce[BLOB_NONCE],
                         uint8_t *out,
                         size_t capacity,
                         size_t *size) MUST_USE;

#endif

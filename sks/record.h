/* SPDX-License-Identifier: Apache-2.0 */
/* Keyring records, the cluster record, and their role rows (docs/internals/formats.md 3). The rows
 * of the HSM SO and the Auditor are stored in the core's own state instead.
 *
 * A record is a fixed-size struct that holds shares (key material), so wipe it with record_wipe.
 * Passwords are borrowed and never kept. Decoders copy their input first. Times are Unix seconds.
 * No I/O or clock.
 *
 * scrypt takes from 0.12 s and 32 MiB (logN 15) to 0.44 s and 128 MiB (logN 17), so run
 * record_derive on a scrypt thread, unless the row is fast. Everything else may run on any
 * thread. */
#ifndef RINGKEEP_SKS_RECORD_H
#define RINGKEEP_SKS_RECORD_H

#include "base/crypt/crypt.h"
#include "sks/annex.h"
#include "sks/blob.h"
#include "sks/smk/smk.h"

enum record_role {
#define ROLE(number, name, text, title) RECORD_##name = (number),
#include "proto/table/role.def"
#undef ROLE
};
enum record_state { RECORD_CREATED = 1, RECORD_ACTIVE = 2, RECORD_SUSPENDED = 3 };
enum record_row_flag { RECORD_MUST_CHANGE = 1, RECORD_LOCKED = 2, RECORD_NO_WRAP = 4 };

#define RECORD_ROLES 4u
#define RECORD_POLICIES 64u
#define RECORD_TRUSTED 64u
#define RECORD_ROW 112u
#define RECORD_SHARE 88u
#define RECORD_LOGN_MIN 15u
#define RECORD_LOGN_MAX 20u
#define RECORD_LOGN_KEYRING 15u
#define RECORD_LOGN_CLUSTER 17u

struct record_row {
    uint8_t role;  /* enum record_role */
    uint8_t flags; /* enum record_row_flag */
    uint8_t log_n;
    uint8_t max_fail; /* limit of failed logins; at least 1 */
    bool fast;        /* its password is a generated one, and log_n only delays a wrong one */
    uint64_t changed_at;
    uint8_t salt[32];
    uint8_t check[16];
    uint8_t wrap[48]; /* the wrapped keyring key or CUK; zero with RECORD_NO_WRAP */
};
struct record_policy {
    uint8_t number;
    uint32_t value;
};
struct record_share {
    uint8_t smk_id[ID_SIZE]; /* the earlier SMK from which ks and pub derive */
    uint8_t ks[CRYPT_KEY];
    uint8_t pub[CRYPT_KEY];
    uint64_t retired; /* time of the rollover */
};
/* A record's header fields and body. policy, trusted and row are ascending and unique. share is
 * ordered newest first and never includes smk_id. */
struct record {
    uint8_t kind; /* BLOB_RECORD or BLOB_CLUSTER_RECORD */
    uint8_t smk_id[ID_SIZE];
    uint8_t owner_id[ID_SIZE]; /* the keyring's id, or the cluster's */
    uint64_t version, epoch;
    uint8_t state;          /* enum record_state */
    uint8_t identity_mode;  /* single or dual identity; only the key manager interprets it */
    uint8_t kk_id[ID_SIZE]; /* cuk_id in the cluster record; zero before the first KK */
    uint8_t policy_count, share_count, trusted_count, row_count;
    struct record_policy policy[RECORD_POLICIES];
    struct record_share share[SMK_SHARES];
    uint8_t trusted[RECORD_TRUSTED][ID_SIZE];
    struct record_row row[RECORD_ROLES];
    struct annex annex;
};
void record_wipe(struct record *r);
#define RECORD_SCOPED __attribute__((cleanup(record_wipe))) struct record

/* Seals under opener->key[0] and sets r->smk_id to its id. out gets *size bytes
 * (LIMIT_RECORD suffices). ERR_BAD_CONTENT where the record breaks a rule. */
enum err record_seal(struct record *r,
                     const struct smk_opener *opener,
                     uint8_t out[LIMIT_RECORD],
                     size_t *size) MUST_USE;
enum err record_seal_with(struct record *r,
                          const struct smk_opener *opener,
                          const uint8_t nonce[CRYPT_NONCE],
                          uint8_t out[LIMIT_RECORD],
                          size_t *size) MUST_USE;
/* kind and owner_id are what the caller expects; another owner is ERR_WRONG_KEY. The caller must
 * check the floor {version, epoch} before it trusts *out. */
enum err record_open(struct bytes sealed,
                     unsigned kind,
                     const uint8_t owner_id[ID_SIZE],
                     const struct smk_opener *opener,
                     struct record *out) MUST_USE;
/* ERR_REFUSED if the record's version or epoch is below the floor. */
enum err record_floor_check(const struct record *r,
                            uint64_t floor_version,
                            uint64_t floor_epoch) MUST_USE;

/* Editing functions. All of them preserve the order. */
struct record_row *record_row_find(struct record *r, unsigned role); /* NULL if absent */
const struct record_row *record_row_of(const struct record *r, unsigned role);
enum err record_row_put(struct record *r,
                        const struct record_row *row) MUST_USE; /* adds or replaces; ERR_FULL */
void record_row_remove(struct record *r, unsigned role);
bool record_policy_get(const struct record *r, unsigned number, uint32_t *value);
enum err record_policy_put(struct record *r,
                           unsigned number,
                           uint32_t value) MUST_USE; /* ERR_FULL */
bool record_trusted_has(const struct record *r, const uint8_t object_id[ID_SIZE]);
enum err record_trusted_put(struct record *r, const uint8_t object_id[ID_SIZE]) MUST_USE;
void record_trusted_remove(struct record *r, const uint8_t object_id[ID_SIZE]);
/* Inserts an old SMK's share at the front, raising `retired` to the newest existing value if
 * needed. A fifth share evicts the oldest, so callers check share_count first. */
void record_share_put(struct record *r, const struct record_share *share);
void record_share_remove(struct record *r, unsigned i);

/* Encode and decode one 112-byte row. Decoding checks the flags, the scrypt cost, and that wrap
 * agrees with RECORD_NO_WRAP (ERR_BAD_CONTENT). record_open checks which roles are allowed and
 * whether kk_id is zero. */
void record_row_encode(const struct record_row *row, uint8_t out[RECORD_ROW]);
enum err record_row_decode(const uint8_t in[RECORD_ROW], struct record_row *out) MUST_USE;

/* dk = scrypt(password, salt||owner_id||role, 2^logN, 8, 1, 64), or HKDF for a fast row.
 * ERR_PIN_LENGTH unless the password has 1..255 bytes and does not end in a zero byte. owner_id is
 * the keyring id, the cluster id (PO, CO) or the core id (HSM SO, Auditor). The caller wipes dk. */
#define RECORD_DK 64u
enum err record_derive(const struct record_row *row,
                       const uint8_t owner_id[ID_SIZE],
                       struct bytes password,
                       uint8_t dk[RECORD_DK]) MUST_USE;
/* Checks the output of record_derive against the row, in constant time. ERR_PIN_INCORRECT. */
enum err record_row_compare(const struct record_row *row,
                            const uint8_t owner_id[ID_SIZE],
                            const uint8_t dk[RECORD_DK]) MUST_USE;
/* Call after a mismatch. Runs the scrypt that a fast row has skipped, so that a wrong password
 * takes as long as at any other row, and does not tell which passwords are chosen ones. */
void record_row_delay(const struct record_row *row, struct bytes password);
/* Unwraps KK (or the CUK) after record_row_compare has succeeded, and checks it against kk_id.
 * ERR_WRONG_STATE if the row has no wrapped key, ERR_BAD_TAG, ERR_BAD_CONTENT. */
enum err record_row_unwrap(const struct record_row *row,
                           const uint8_t owner_id[ID_SIZE],
                           const uint8_t kk_id[ID_SIZE],
                           const uint8_t dk[RECORD_DK],
                           uint8_t kk[CRYPT_KEY]) MUST_USE;
/* Wraps another key under the same password and salt. kk_id must be new, so that the wrapping key
 * is never reused. ERR_LOGIN_REQUIRED if dk does not match the row. */
enum err record_row_rewrap(struct record_row *row,
                           const uint8_t owner_id[ID_SIZE],
                           const uint8_t kk_id[ID_SIZE],
                           const uint8_t dk[RECORD_DK],
                           const uint8_t kk[CRYPT_KEY]) MUST_USE;
/* Sets a password: computes check and wrap under a new salt, which runs scrypt. The caller fills in
 * role, flags, log_n, max_fail and changed_at, and sets `fast` to allow a fast row; it stays set
 * only for a password in the form of proto/password_form.h. kk is NULL if and only if
 * RECORD_NO_WRAP is set. ERR_PIN_LENGTH, ERR_BAD_CONTENT. */
enum err record_row_set(struct record_row *row,
                        const uint8_t owner_id[ID_SIZE],
                        const uint8_t kk_id[ID_SIZE],
                        struct bytes password,
                        const uint8_t *kk) MUST_USE;
enum err record_row_set_with(struct record_row *row,
                             const uint8_t owner_id[ID_SIZE],
                             const uint8_t kk_id[ID_SIZE],
                             struct bytes password,
                             const uint8_t *kk,
                             const uint8_t salt[32]) MUST_USE;
/* Checks an envelope command before the attempt is counted. With RECORD_MUST_CHANGE, only changing
 * (2) or setting (3) a password is allowed. Callers report ERR_REFUSED as ERR_PIN_MUST_CHANGE. */
enum err record_row_command_check(const struct record_row *row, unsigned command) MUST_USE;

#endif

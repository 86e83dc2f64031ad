/* SPDX-License-Identifier: Apache-2.0 */
/* The backup file format: a header, a share manifest, the keys
 * sealed to the recovery key (the "box"), the rows in encrypted chunks, and a signed trailer (the
 * "end"). Everything except the box and the chunks can be read without a secret.
 *
 * Pure functions, except that a reader reads from its descriptor. Any thread. */

/* The format, in the notation and with the section numbers of docs/internals/formats.md:
 *
 * Backups are sealed to the recovery key. A core splits its secret S, 32 random bytes, for the
 * PO:
 *
 *   share x of S   for each byte: S + c1 x + c2 x^2 + .. over GF(2^8) with 11b;
 *                  threshold - 1 random c
 *   RK, HEIR       X25519 and Ed25519 private keys:
 *                  HK(S, "", "recovery" or "heir", cluster_id||smk_id, 32)
 *
 * One state 2 row of the membership list holds the public parts. Its member_id is eight fe bytes
 * and the list's big-endian version, ID is HEIR, AK is RK, and the SPKI hash is the share
 * manifest's SHA-256. Clients pin it in I, without counting it as a member.
 *
 * The share manifest:
 *
 *   0 u8 threshold (1 to 7)   1 u8 n (1 to 16)   2 zero 6
 *   8 n rows {SHA-256("ringkeep/1/share"||RK public||x||share x)[0:16], holder's name 32,
 *            zero-padded}
 *
 * Shares leave the core as a revealed value (3) of n times {u8 x, 32 bytes}. Holders receive 22
 * words, encoded like a cluster secret:
 *
 *   0 u8 1   1 u8 x   2 u8 1: under a PIN   3 u8 threshold   4 key identifier 4   8 share 32
 *   40 SHA-256("ringkeep/1/share-words"||these 40)[0:4]
 *   under a PIN: share XOR scrypt(PIN, salt: the first 8 bytes, 2^17, 8, 1, 32)
 *
 * The file is head, manifest, box, chunks and end:
 *
 *   0 H(40)   8 cluster_id 16   24 smk_id 16   40 backup id 16   56 signing core's id 16
 *   72 its ID public 32   104 u64 version of the recovery key   112 RK public 32   144 u64 time
 *   152 u64 index   160 cluster's label 32   192 u32 size of the manifest   196 u32 size of the box
 *
 *   box      e_pub 32 || GCM(k, head||manifest) of {CUK 32, DK 32, domain_id 16, BR 32,
 *            SMK set 144 with TK and LK zero,
 *            u32 sizes of membership list and cluster record, both}
 *            k = HK(X25519(e, RK), e_pub||RK public, "backup", "", 32)
 *   chunk n  u32 size of the plaintext, its highest bit in the last chunk || AES-256-GCM(BR, IV,
 *            aad backup id): at most 1 MiB
 *            IV = u64 n from 0, 3 zero, u8 1 in the last chunk
 *   end      u64 chunks, u64 rows, u64 objects, digest 32, SHA-256 of all before the end 32,
 *            Ed25519(ID, "ringkeep/1/backup"||cluster_id||backup id||these 88) 64
 *
 * The backup id is random, but ends in NOQUORUM if no majority confirmed the state. The daemon
 * generates BR per backup; private objects and records are already sealed.
 *
 * Rows run across chunks: u8 table, u8 key size, u32 value size, key, value, as in the store
 * (proto/table/command.proto). Tables are in the order 1 cluster, 2 client, 3 assignment, 4
 * login, 5 affinity, 6 destroyed, 7 object, 8 soft-deleted keyring, 9 account role, 10 account,
 * 11 keyring, 12 revoked, 13 deleted object, 14 finding, 15 purged. The digest is the SHA-256 of
 * all rows after the first, the cluster's.
 *
 * A restore requires an initialized core, its HSM SO, and the shares in a PIN envelope (command
 * 3, role 0) sealed to its AK. The core checks the shares against the manifest, opens the box,
 * and checks that the enclosed list names RK, the manifest and the signer. Its new list has all
 * former members in state 2 and version max(old + 1, now). TK and LK are replaced, and
 * lk_version rises likewise. HEIR signs the new I, which clients accept if it is newer and they
 * pinned HEIR.
 *
 * Restoring into a live keyring requires a KRCO login with a zero SPKI hash, which no
 * application has. Restoring a copy also requires the CO. The core creates a record with a new
 * id and KK, the same policies and the entered password, and returns two tickets of one family.
 * It reseals across keyrings only between such tickets.
 */
#ifndef RINGKEEP_PROTO_BACKUP_BACKUP_H
#define RINGKEEP_PROTO_BACKUP_BACKUP_H

#include "base/bytes.h"
#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "base/limits.h"

/* -- the front: header, share manifest, box -------------------------------------------- */

#define BACKUP_REVOCATIONS_UNKNOWN                                                                 \
    "gateway tokens, secret ids, roles and policies that were revoked after the file was made "    \
    "are valid again: end all tokens and secret ids with ringkeep-gateway revoke-tokens"
#define BACKUP_CHANGES_UNDONE                                                                      \
    "clients and accounts that were removed after the backup work again, and all passwords and "   \
    "key states are those of the backup: repeat later changes as ringkeep status describes"
#define BACKUP_TEXT 4096u /* size of a job's result text, which may list many keys */
#define BACKUP_HEAD 200u
struct backup_head {
    bool hybrid;    /* the keys are sealed with suite 2 */
    bool migration; /* a keyring migration file; recovery_pub is the destination core's key */
    uint8_t cluster_id[ID_SIZE], smk_id[ID_SIZE], backup_id[ID_SIZE];
    uint8_t core_id[ID_SIZE], id_pub[32]; /* the core that signed the trailer */
    uint64_t recovery_version;            /* version of the recovery key */
    uint8_t recovery_pub[32];
    uint64_t time, index;
    char label[LIMIT_LABEL + 1]; /* the cluster's label */
    uint32_t share_manifest_size, box_size;
};
void backup_head_write(const struct backup_head *h, uint8_t out[BACKUP_HEAD]);
/* ERR_MALFORMED: neither a backup nor a migration file; ERR_UNSUPPORTED: another release's
 * format. */
enum err backup_head_parse(struct bytes in, struct backup_head *out) MUST_USE;
/* A backup made without a majority may hold a state that is older than its time. The mark is part
 * of the backup id, so it is signed and older releases still read the file. */
void backup_mark_unconfirmed(struct backup_head *h);
bool backup_is_unconfirmed(const struct backup_head *h);

/* The share manifest: who holds the recovery key's shares, how many are needed, and a commitment
 * that identifies each. */
#define BACKUP_COMMIT 16u
struct backup_share_manifest {
    uint8_t needed, count;
    struct {
        uint8_t commit[BACKUP_COMMIT]; /* row n commits to the share with x = n + 1 */
        char holder[LIMIT_LABEL + 1];
    } row[LIMIT_SHARES];
    bool hybrid; /* the key was created under suite 2, and has kem_pub */
    uint8_t kem_pub[LIMIT_KEM_PUBLIC];
};
/* Returns the size written. */
size_t backup_share_manifest_write(const struct backup_share_manifest *s,
                                   uint8_t out[LIMIT_BACKUP_SHARE_MANIFEST]);
enum err backup_share_manifest_parse(struct bytes in, struct backup_share_manifest *out) MUST_USE;
/* Computes a commitment that identifies a share without revealing it. */
void backup_share_commit(const uint8_t recovery_pub[32],
                         uint8_t x,
                         const uint8_t y[32],
                         uint8_t out[BACKUP_COMMIT]);
/* Whether this share, without its PIN, is one of those that open the backup. */
bool backup_share_belongs(const struct backup_head *h,
                          const struct backup_share_manifest *s,
                          uint8_t x,
                          const uint8_t y[32]);

/* -- the chunks ------------------------------------------------------------------------ */

/* A chunk is u32 size || ciphertext || tag. The size's highest bit marks the last chunk. */
#define BACKUP_CHUNK_OVERHEAD (4u + CRYPT_TAG)
/* Chunks are numbered from 0. out receives plain.size + BACKUP_CHUNK_OVERHEAD bytes. */
enum err backup_chunk_seal(const uint8_t key[CRYPT_KEY],
                           const uint8_t backup_id[ID_SIZE],
                           uint64_t number,
                           bool last,
                           struct bytes plain,
                           uint8_t *out) MUST_USE;
/* Decrypts a chunk without its size field into sealed.size - CRYPT_TAG bytes, or ERR_BAD_TAG. */
enum err backup_chunk_open(const uint8_t key[CRYPT_KEY],
                           const uint8_t backup_id[ID_SIZE],
                           uint64_t number,
                           bool last,
                           struct bytes sealed,
                           uint8_t *out) MUST_USE;

/* A row in a chunk: u8 table, u8 key size, u32 value size, key, value. */
#define BACKUP_ROW_HEAD 6u

/* -- the trailer ----------------------------------------------------------------------- */

#define BACKUP_END_FIELDS 88u
#define BACKUP_END (BACKUP_END_FIELDS + 64u)
struct backup_end {
    uint64_t chunks, rows, objects;
    uint8_t digest[DIGEST_SIZE]; /* SHA-256 of all rows after the first */
    uint8_t hash[DIGEST_SIZE];   /* SHA-256 of the file up to the trailer */
};
void backup_end_write(const struct backup_end *e, uint8_t out[BACKUP_END_FIELDS]);
/* The bytes that a core signs: label || cluster id || backup id || trailer fields. */
#define BACKUP_SIGNED (17u + 2u * ID_SIZE + BACKUP_END_FIELDS)
void backup_signed_text(const uint8_t cluster_id[ID_SIZE],
                        const uint8_t backup_id[ID_SIZE],
                        const uint8_t fields[BACKUP_END_FIELDS],
                        uint8_t out[BACKUP_SIGNED]);
/* Verifies that the core named in the header signed the trailer. ERR_MALFORMED, ERR_BAD_TAG. */
enum err backup_end_verify(const struct backup_head *h,
                           struct bytes end,
                           struct backup_end *out) MUST_USE;

/* -- reading a file -------------------------------------------------------------------- */

struct backup_reader;
/* fd is borrowed and must be at the start of the file. On any reader error, *why describes what is
 * wrong with the file. */
enum err backup_reader_open(int fd, struct backup_reader **out, const char **why) MUST_USE;
void backup_reader_close(struct backup_reader *r); /* accepts NULL */
const struct backup_head *backup_reader_head(const struct backup_reader *r);
/* Empty for a migration file, which has a migration request in its place. */
const struct backup_share_manifest *backup_reader_share_manifest(const struct backup_reader *r);
struct bytes backup_reader_front(const struct backup_reader *r); /* header, manifest and box */
/* Returns the next chunk for backup_chunk_open, borrowed until the next call. ERR_NOTFOUND after
 * the last one means that the trailer's count, hash and signature were verified. */
enum err backup_reader_next(struct backup_reader *r,
                            struct bytes *sealed,
                            bool *last,
                            const char **why) MUST_USE;
/* Valid after backup_reader_next has returned ERR_NOTFOUND. */
const struct backup_end *backup_reader_end(const struct backup_reader *r);
/* Reads only a file's trailer. */
enum err backup_read_end(int fd, uint8_t out[BACKUP_END]) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The roster (who is a core of this cluster), the beacon and the statement of a new TLS key
 * (docs/internals/formats.md 5). Rows and clear parsing: sks/blob.h.
 *
 * No secrets in these structs. Decoders copy first. Times are Unix seconds.
 * Any thread. */
#ifndef RINGKEEP_SKS_MEMBERSHIP_MEMBERSHIP_H
#define RINGKEEP_SKS_MEMBERSHIP_MEMBERSHIP_H

#include "base/crypt/crypt.h"
#include "proto/envelope.h"
#include "sks/blob.h"
#include "sks/smk/smk.h"

struct membership {
    uint8_t smk_id[ID_SIZE];
    uint8_t cluster_id[ID_SIZE];
    uint64_t version;
    uint32_t peer_unseal_window_s;
    uint8_t count;
    struct blob_membership_row row[LIMIT_MEMBERSHIP_ROWS]; /* ascending by member_id */
};

/* Seals under opener->key[0] (SMK_MEMBERSHIP) and sets r->smk_id to its id. */
enum err membership_seal(struct membership *r,
                         const struct smk_opener *opener,
                         uint8_t out[LIMIT_MEMBERSHIP],
                         size_t *size) MUST_USE;
enum err membership_seal_with(struct membership *r,
                              const struct smk_opener *opener,
                              const uint8_t nonce[CRYPT_NONCE],
                              uint8_t out[LIMIT_MEMBERSHIP],
                              size_t *size) MUST_USE;
/* ERR_WRONG_KEY for another cluster or SMK. The caller refuses a version below
 * the highest that it has seen. */
enum err membership_open(struct bytes sealed,
                         const uint8_t cluster_id[ID_SIZE],
                         const struct smk_opener *opener,
                         struct membership *out) MUST_USE;

/* The same members, keys and window under the same version, whoever sealed them. */
bool membership_same(const struct membership *a, const struct membership *b);
/* NULL: absent (find), absent or removed (find_active). Borrowed from r. */
struct blob_membership_row *membership_find(struct membership *r, const uint8_t member_id[ID_SIZE]);
const struct blob_membership_row *membership_find_active(const struct membership *r,
                                                         const uint8_t member_id[ID_SIZE]);
/* Inserts or replaces, keeping order. ERR_FULL. */
enum err membership_put(struct membership *r, const struct blob_membership_row *row) MUST_USE;

/* An id is used once. A member, or one that was removed, also where its row went since: a
 * row that makes room leaves a mark, twelve of them in a row, and the oldest dozen goes
 * where all rows are active members and marks. */
bool membership_knows(const struct membership *r, const uint8_t member_id[ID_SIZE]);
/* Fewer than LIMIT_MEMBERSHIP_ROWS are active: those that were removed take nobody's place. */
bool membership_has_space(const struct membership *r);
/* For one more row. ERR_FULL. */
enum err membership_make_space(struct membership *r) MUST_USE;
/* The recovery key (crypto-spec 10): a row that is no member's. To a core of an older release it is
 * a removed member like others. NULL: there is none. */
const struct blob_membership_row *membership_recovery(const struct membership *r);
/* In place of the one before. The roster's version is raised. ERR_FULL. */
struct recovery_key;
enum err membership_put_recovery(struct membership *r,
                                 const struct recovery_key *key,
                                 const uint8_t share_manifest_hash[32]) MUST_USE;
/* I of section 3: the active rows, and the recovery key. ERR_NOTFOUND where none is active. */
enum err membership_identities(const struct membership *r,
                               struct envelope_identities *out) MUST_USE;

/* b = {member_id, time, roster version, audit head} || Ed25519 signature. */
#define MEMBERSHIP_SIGNED_HEARTBEAT 128u
struct membership_signed_heartbeat {
    uint8_t member_id[ID_SIZE];
    uint64_t time;
    uint64_t membership_version;
    uint8_t audit_head[32];
};
enum err membership_signed_heartbeat_sign(const struct membership_signed_heartbeat *b,
                                          const uint8_t cluster_id[ID_SIZE],
                                          const uint8_t id_private[32],
                                          uint8_t out[MEMBERSHIP_SIGNED_HEARTBEAT]) MUST_USE;
/* The member_id in clear, to look up its ID; nothing is checked but the size. */
enum err membership_signed_heartbeat_parse(struct bytes signed_heartbeat,
                                           struct membership_signed_heartbeat *out) MUST_USE;
/* ERR_MALFORMED, ERR_BAD_TAG. */
enum err membership_signed_heartbeat_verify(struct bytes signed_heartbeat,
                                            const uint8_t cluster_id[ID_SIZE],
                                            const uint8_t id_pub[32],
                                            struct membership_signed_heartbeat *out) MUST_USE;
/* Inheritance: last beacon not older than the window, nor more than
 * 300 s ahead of now. ERR_REFUSED. */
enum err membership_signed_heartbeat_fresh(uint64_t signed_heartbeat_time,
                                           uint32_t peer_unseal_window_s,
                                           uint64_t now) MUST_USE;

/* s = {member_id, roster version it was made on, new SPKI hash} || signature. */
#define MEMBERSHIP_STATEMENT 120u
struct membership_statement {
    uint8_t member_id[ID_SIZE];
    uint64_t membership_version;
    uint8_t spki_hash[32];
};
enum err membership_statement_sign(const struct membership_statement *s,
                                   const uint8_t cluster_id[ID_SIZE],
                                   const uint8_t id_private[32],
                                   uint8_t out[MEMBERSHIP_STATEMENT]) MUST_USE;
enum err membership_statement_parse(struct bytes statement,
                                    struct membership_statement *out) MUST_USE;
enum err membership_statement_verify(struct bytes statement,
                                     const uint8_t cluster_id[ID_SIZE],
                                     const uint8_t id_pub[32],
                                     struct membership_statement *out) MUST_USE;
/* Applies a verified statement to the roster that it was made on: ERR_REFUSED
 * where the version is another or the member is not active. Version + 1. */
enum err membership_statement_apply(struct membership *r,
                                    const struct membership_statement *s) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The formats of multifactor quorum authentication (docs/internals/ped.md). The structs consist of
 * bytes only, and are their own encoding. No I/O; thread-safe. */
#ifndef RINGKEEP_PROTO_PED_QUORUM_H
#define RINGKEEP_PROTO_PED_QUORUM_H

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "base/limits.h"

#define PED_FORMAT 1u
#define PED_DOMAIN 0u /* the role number of a cloning domain's quorum */
#define PED_NAME 32u
#define PED_BOX (CRYPT_KEY + CRYPT_TAG)

/* The actions of the core operation PED_CHANGE. */
enum ped_action { PED_ENROLL = 1, PED_REMOVE, PED_ACTIVATE, PED_LOGIN };
/* How a role currently authenticates, as the core operation PED_HOLDERS reports it. */
enum ped_role_state { PED_PASSWORD, PED_INACTIVE, PED_ACTIVATED, PED_LOGGED_IN };

/* Like role_find, but also accepts "so" and "domain". NULL and "public" give ROLE_COUNT. */
unsigned ped_role_find(const char *name);

/* -- a quorum: one share for each holder, encrypted to that holder's key -- */

struct ped_holder {
    char name[PED_NAME]; /* padded with at least one zero */
    uint8_t key[32];     /* the holder's X25519 public key */
    uint8_t check[16];
    uint8_t box[PED_BOX];
};
/* An M-of-N split. A "plan" has only the role, M, N and the holders' names and keys filled in. */
struct ped_quorum {
    uint8_t format, role, need, count;
    uint8_t owner_id[ID_SIZE]; /* id of the core, cluster, keyring or cloning domain */
    uint8_t dealer[32];        /* the ephemeral key that encrypted the shares */
    struct ped_holder holder[LIMIT_PED_HOLDERS];
};
bool ped_name_is_valid(const char name[PED_NAME]);
struct bytes ped_quorum_bytes(const struct ped_quorum *q);
/* Reads a quorum from the start of *in and advances *in, or returns ERR_MALFORMED. */
enum err ped_quorum_take(struct bytes *in, struct ped_quorum *out) MUST_USE;
enum err ped_quorum_decode(struct bytes in, struct ped_quorum *out) MUST_USE;
void ped_quorum_digest(const struct ped_quorum *q, uint8_t out[DIGEST_SIZE]);
/* Returns the index of the holder with this key, or q->count if there is none. */
unsigned ped_quorum_find(const struct ped_quorum *q, const uint8_t key[32]);
/* Completes a plan by encrypting each share (CRYPT_KEY bytes) to its holder. */
enum err ped_quorum_deal(struct ped_quorum *q,
                         const uint8_t dealer[32],
                         const uint8_t *shares) MUST_USE;
/* Decrypts a holder's share. ERR_BAD_TAG means a wrong key, or an altered share or holder list. */
enum err ped_share_open(const struct ped_quorum *q,
                        unsigned holder,
                        const uint8_t private_key[32],
                        uint8_t share[CRYPT_KEY]) MUST_USE;
bool ped_share_is_right(const struct ped_quorum *q,
                        unsigned holder,
                        const uint8_t share[CRYPT_KEY]);

/* -- a request, signed by the core -- */

struct ped_request_head {
    uint8_t signature[64];
    uint8_t core_id[ID_SIZE], core_key[32];
    uint8_t id[ID_SIZE];
    uint8_t answer_key[32]; /* ephemeral X25519 key to which the holders encrypt their shares */
};
/* Encoded as head, quorum, text. */
struct ped_request {
    struct ped_request_head head;
    struct ped_quorum quorum;
    char text[LIMIT_PED_TEXT + 1]; /* lines of printable ASCII */
};
enum err ped_request_sign(struct ped_request *r, const uint8_t id_private[32]) MUST_USE;
enum err ped_request_encode(const struct ped_request *r, struct buf *out) MUST_USE;
/* Decodes a request and verifies its signature by head.core_key. The caller must check that it
 * trusts that key. Fails with ERR_MALFORMED or ERR_BAD_TAG. */
enum err ped_request_decode(struct bytes in, struct ped_request *out) MUST_USE;

/* A holder's share, encrypted for one request and authenticated by the holder's key. */
struct ped_answer {
    uint8_t holder_key[32];
    uint8_t box[PED_BOX];
};
enum err ped_answer_seal(const struct ped_request *r,
                         const uint8_t private_key[32],
                         const uint8_t share[CRYPT_KEY],
                         struct ped_answer *out) MUST_USE;
enum err ped_answer_open(const struct ped_request *r,
                         const uint8_t answer_private[32],
                         const struct ped_answer *a,
                         uint8_t share[CRYPT_KEY]) MUST_USE;

/* The progress of a request. It is not signed. */
enum ped_mark { PED_AWAITED, PED_PRESENTED, PED_WRONG_SHARE };
struct ped_summary {
    uint8_t id[ID_SIZE];
    uint8_t role, need, presented;
    uint8_t left_s[4];
    char command[LIMIT_NAME];
    uint8_t mark[LIMIT_PED_HOLDERS]; /* enum ped_mark */
};

/* -- a credential: what a requester gives in place of a password -- */

#define PED_CREDENTIAL_TEXT 70u /* "rkped-" and hex */
#define PED_ID_PREFIX 12u
struct ped_credential {
    uint8_t secret[16];
    uint8_t digest[16]; /* hash of a plan or quorum file; zero for a role's stored quorum */
};
void ped_credential_wipe(struct ped_credential *c);
#define PED_CREDENTIAL_SCOPED __attribute__((cleanup(ped_credential_wipe))) struct ped_credential
bool ped_credential_parse(struct bytes password, struct ped_credential *out);
bool ped_is_credential(struct bytes password);
void ped_credential_text(const struct ped_credential *c, char out[PED_CREDENTIAL_TEXT + 1]);
void ped_credential_bind(struct ped_credential *c, const struct ped_quorum *q);
bool ped_credential_names(const struct ped_credential *c, const struct ped_quorum *q);
/* Derives the prefix shared by the ids of all requests made with this credential. */
void ped_credential_prefix(const struct ped_credential *c, uint8_t out[PED_ID_PREFIX]);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The four-message handshake (M1 to M4) that clones the SMK from one core, the donor (D), to
 * another, the joiner (J); see docs/internals/formats.md 6. Its purpose is a join, an unseal from a
 * peer, or a push. Daemons only relay the messages.
 *
 * Each side keeps a run in one struct: clone_donor starts with M1, and clone_joiner responds. A
 * function that fails wipes the run, which then cannot continue. A finished run is wiped too, and
 * *_drop wipes an abandoned one. There is no clock here, so the owner must enforce one run per peer
 * and the time limit LIMIT_CLONE_S. A call out of order returns ERR_WRONG_STATE.
 *
 * Errors give the real cause for the alarm record: ERR_MALFORMED, ERR_REFUSED, ERR_BAD_TAG
 * (signature, MAC or tag), ERR_BAD_CONTENT. The other side must get one error for all of them.
 * Incoming messages must be in private memory. A run belongs to one thread at a time. Times are
 * Unix seconds. */
#ifndef RINGKEEP_SKS_CLONE_H
#define RINGKEEP_SKS_CLONE_H

#include "base/crypt/crypt.h"
#include "proto/core.h"
#include "sks/blob.h"
#include "sks/membership/membership.h"
#include "sks/smk/smk.h"

#define CLONE_P 250u
#define CLONE_M1 378u
#define CLONE_M2 160u
#define CLONE_M3_PLAIN 8192u
#define CLONE_M3 (64u + 32u + CLONE_M3_PLAIN + CRYPT_TAG)
#define CLONE_M3_LONG (CLONE_M3 + LIMIT_ANNEX) /* if the cluster record has an annex */
#define CLONE_M4 32u
#define CLONE_FINGERPRINT 36u /* six words, including the NUL */

/* The joiner's cleartext request, whose layout is in proto/core.h. invite_id is zero except in a
 * join. */
struct clone_request {
    uint8_t cluster_id[ID_SIZE];
    uint8_t invite_id[ID_SIZE];
    uint8_t joiner_id[ID_SIZE];
    uint8_t id_pub[32];
    uint8_t ak_pub[32];
    uint8_t spki_hash[32];
    uint8_t suite;
};
void clone_request_encode(const struct clone_request *r, uint8_t out[CLONE_REQUEST]);
/* ERR_MALFORMED: the size is wrong, or cluster_id, joiner_id or a key is zero. */
enum err clone_request_decode(struct bytes in, struct clone_request *out) MUST_USE;

/* P, the parameters that both sides sign. */
struct clone_params {
    uint8_t purpose; /* enum clone_purpose */
    uint8_t suite;   /* the joiner's cipher suite */
    uint8_t cluster_id[ID_SIZE], donor_id[ID_SIZE], joiner_id[ID_SIZE];
    uint8_t donor_id_pub[32], joiner_id_pub[32], joiner_ak_pub[32], joiner_spki[32];
    uint64_t membership_version; /* version of the donor's membership list */
    uint8_t invite_id[ID_SIZE];  /* zero except in a join */
    uint8_t domain_id[ID_SIZE];
    bool hybrid; /* suite 2; not encoded in P, but M1's size and signature show it */
};
void clone_params_encode(const struct clone_params *p, uint8_t out[CLONE_P]);
/* Returns ERR_MALFORMED for a wrong label, purpose, padding or invite id. */
enum err clone_params_decode(const uint8_t in[CLONE_P], struct clone_params *out) MUST_USE;

/* One side's randomness for a run. It comes from clone_randomness_generate, or from a test. */
struct clone_randomness {
    uint8_t ephemeral[32]; /* X25519 private key */
    uint8_t nonce[32];
};
enum err clone_randomness_generate(struct clone_randomness *out) MUST_USE;
void clone_randomness_wipe(struct clone_randomness *c);

enum clone_step {
    CLONE_IDLE,    /* not started, failed or finished */
    CLONE_BEGUN,   /* the donor has sent M1 */
    CLONE_PROVEN,  /* the donor has verified M2, or the joiner has sent it */
    CLONE_ALLOWED, /* the donor has checked that the joiner may have the keys */
    CLONE_SENT,    /* the donor has built M3 */
    CLONE_TAKEN    /* the joiner has verified M3 */
};

/* The state of a run on either side. It is secret, and {0} when idle; see clone_*_drop. */
struct clone_run {
    enum clone_step step;
    struct clone_params params;
    uint8_t m1[CLONE_M1];
    uint8_t ephemeral[32], ephemeral_pub[32], nonce[32];
    uint8_t kj[32], kd[32], ks[32];
    uint8_t th2[32], th3[32], th4[32];
    /* In suite 2, the owner appends kem_pub to M1, and the ciphertext of J's share to M2. */
    uint8_t kem_seed[HYBRID_SEED], kem_pub[LIMIT_KEM_PUBLIC], share[HYBRID_SHARE];
};

/* --- Donor --- */
struct clone_donor {
    struct clone_run run;
};
/* Builds M1. id_private is D's Ed25519 seed. ERR_REFUSED for a reflection (donor_id == joiner_id,
 * or equal ID keys), or if invite_id does not match the purpose. */
enum err clone_donor_begin(struct clone_donor *d,
                           const struct clone_params *params,
                           const uint8_t id_private[32],
                           const struct clone_randomness *randomness,
                           uint8_t m1[CLONE_M1]) MUST_USE;
/* Checks M2's signature and MAC. dk: domain key; invite_secret: NULL unless join.
 * Afterwards D knows that J holds its ID key and the domain secret. */
enum err clone_donor_check_m2(struct clone_donor *d,
                              struct bytes m2,
                              const uint8_t dk[CRYPT_KEY],
                              const uint8_t *invite_secret) MUST_USE;
/* Checks that J may receive the keys; call it after clone_donor_check_m2. For an unseal from a peer
 * or a push, J must be active with this ID key in the membership list of P's version, and its last
 * signed heartbeat (0: none known) must be within the window. For a join, the list must not contain
 * J; invite_open and invite_spend_check check the invite itself. ERR_REFUSED. */
enum err clone_donor_check_rules(struct clone_donor *d,
                                 const struct membership *membership,
                                 uint64_t last_signed_heartbeat,
                                 uint64_t now) MUST_USE;
/* Returns the fingerprint, six words from SHA-256(th3), to compare with the joiner's before M3. */
enum err clone_donor_fingerprint(const struct clone_donor *d, char out[CLONE_FINGERPRINT]) MUST_USE;
/* The keys and records that M3 carries to the joiner. */
struct clone_key_set {
    const uint8_t *cuk;
    const struct smk_set *set;
    struct bytes membership, cluster_record; /* both sealed */
};
/* Returns the size of M3 for this key set: CLONE_M3 or CLONE_M3_LONG. */
size_t clone_m3_size(const struct clone_key_set *key_set);
/* Builds M3. Call it only after the rules are satisfied and, for a join, the invite is marked as
 * spent both on disk and by a committed command. ERR_TOO_LARGE. */
enum err clone_donor_make_m3(struct clone_donor *d,
                             const uint8_t id_private[32],
                             const struct clone_key_set *key_set,
                             uint8_t *m3) MUST_USE;
/* Checks M4, which confirms that J has the keys on disk, and ends the run. */
enum err clone_donor_check_m4(struct clone_donor *d, struct bytes m4) MUST_USE;
void clone_donor_drop(struct clone_donor *d);

/* --- Joiner --- */
struct clone_joiner {
    struct clone_run run;
};
/* J's own identity and request. J refuses a P that differs from them. */
struct clone_own {
    uint8_t purpose; /* the purpose that J requested */
    struct clone_request request;
    uint8_t domain_id[ID_SIZE];
};
/* The secrets with which J proves itself. All borrowed. */
struct clone_proof {
    const uint8_t *id_private;    /* the joiner's Ed25519 seed, 32 bytes */
    const uint8_t *dk;            /* the domain key, 32 bytes */
    const uint8_t *invite_secret; /* 32 bytes; NULL except in a join */
};
/* Checks M1 without answering it: its format, J's own fields, reflection and the signature. For an
 * unseal from a peer or a push, the donor must also be active in J's membership list (NULL if J has
 * none). */
enum err clone_joiner_check_m1(struct bytes m1,
                               const struct clone_own *own,
                               const struct membership *membership,
                               struct clone_params *out) MUST_USE;
/* Checks M1 and makes M2. */
enum err clone_joiner_begin(struct clone_joiner *j,
                            struct bytes m1,
                            const struct clone_own *own,
                            const struct membership *membership,
                            const struct clone_proof *proof,
                            const struct clone_randomness *randomness,
                            uint8_t m2[CLONE_M2]) MUST_USE;
enum err clone_joiner_fingerprint(const struct clone_joiner *j,
                                  char out[CLONE_FINGERPRINT]) MUST_USE;
/* What J received. It holds the CUK and the SMK set, so wipe it with clone_taken_wipe. */
struct clone_taken {
    uint8_t cuk[CRYPT_KEY];
    struct smk_set set;
    size_t membership_size, cluster_record_size;
    uint8_t membership[LIMIT_MEMBERSHIP]; /* sealed under the SMK in `set` */
    uint8_t cluster_record[LIMIT_RECORD];
};
/* Verifies and decrypts M3. `own` is J's current SMK set, or NULL. For an unseal from a peer or a
 * push, smk_set_accept must allow the new set. */
enum err clone_joiner_take_m3(struct clone_joiner *j,
                              struct bytes m3,
                              const struct smk_set *own,
                              struct clone_taken *out) MUST_USE;
/* Builds M4 and ends the run. Call it only after the state slot is on disk. */
enum err clone_joiner_make_m4(struct clone_joiner *j, uint8_t m4[CLONE_M4]) MUST_USE;
void clone_joiner_drop(struct clone_joiner *j);
void clone_taken_wipe(struct clone_taken *t);

#endif

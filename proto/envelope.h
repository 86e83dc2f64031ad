/* SPDX-License-Identifier: Apache-2.0 */
/* The data that clients and cores seal to each other (docs/internals/formats.md 3 and 8): PIN and
 * import envelopes, revealed values and the login reply. Also the login key statement L, the
 * identity list I and the client's rules for them, the invite token, and the encoding of bytes as
 * words.
 *
 * Depends only on base/. Structs that hold secrets have a *_wipe function. Inputs are borrowed for
 * the call, and output buffers belong to the caller. Structs are set only on success, but a failed
 * seal may leave a partial ciphertext. The `*_with` functions take their randomness as parameters,
 * for known-answer tests; the others generate it. Times are Unix seconds, supplied by the caller.
 * No I/O; thread-safe.
 *
 * Decoders return ERR_MALFORMED, ERR_REFUSED, ERR_BAD_TAG or ERR_BAD_CONTENT, in the order of
 * docs/internals/formats.md, "Notation". */
#ifndef RINGKEEP_PROTO_ENVELOPE_H
#define RINGKEEP_PROTO_ENVELOPE_H

#include "base/bytes.h"
#include "base/crypt/hybrid.h"
#include "base/limits.h"

/* ---- Context of an envelope: what it is bound to ---- */
struct envelope_context {
    uint8_t cluster_id[ID_SIZE]; /* zero before there is a cluster */
    uint8_t challenge[ID_SIZE];
    uint8_t kr_id[ID_SIZE];  /* keyring id; core id (HSM SO, Auditor); cluster id (PO, CO) */
    uint8_t role;            /* the role whose password a PIN envelope carries */
    uint8_t client_spki[32]; /* zero on the local admin socket */
};
#define ENVELOPE_PIN_CONTEXT 81u
#define ENVELOPE_IMPORT_CONTEXT 112u
/* Encodes cluster_id || challenge || kr_id || role || client_spki. */
void envelope_pin_context(const struct envelope_context *c, uint8_t out[ENVELOPE_PIN_CONTEXT]);
/* Encodes cluster_id || challenge || kr_id || client_spki || SHA-256(template_list). */
void envelope_import_context(const struct envelope_context *c,
                             struct bytes template_list,
                             uint8_t out[ENVELOPE_IMPORT_CONTEXT]);

/* -- PIN envelope (593 bytes), sealed to the login key LK or to one core's key AK -- */
#define ENVELOPE_PIN 593u
#define ENVELOPE_TS 32u
enum envelope_command { ENVELOPE_LOGIN = 1, ENVELOPE_CHANGE = 2, ENVELOPE_SET = 3 };
/* A login uses pin, a set uses new_pin, and a change uses both. Each has 0..255 bytes.
 * envelope_purpose.h defines more commands. */
struct envelope_pin {
    uint8_t command;
    uint8_t pin_size, new_pin_size;
    uint8_t pin[LIMIT_PASSWORD];
    uint8_t new_pin[LIMIT_PASSWORD];
    uint8_t ts[ENVELOPE_TS];
};
void envelope_pin_wipe(struct envelope_pin *p);
/* Sets the command and copies the PINs and the ticket secret ts, which is generated if NULL.
 * Returns ERR_PIN_LENGTH if the lengths do not suit the command. */
enum err envelope_pin_fill(unsigned command,
                           struct bytes pin,
                           struct bytes new_pin,
                           const uint8_t *ts,
                           struct envelope_pin *out) MUST_USE;
enum err envelope_pin_seal_with(struct hybrid_public to,
                                const uint8_t context[ENVELOPE_PIN_CONTEXT],
                                const struct envelope_pin *pin,
                                const uint8_t e_private[32],
                                uint8_t *out) MUST_USE;
/* The next four functions support both suites. Suite 2 prepends the ML-KEM ciphertext. */
static inline size_t envelope_pin_size(bool hybrid)
{
    return hybrid ? LIMIT_PIN_ENVELOPE : ENVELOPE_PIN;
}
static inline bool envelope_pin_fits(size_t size)
{
    return size == ENVELOPE_PIN || size == LIMIT_PIN_ENVELOPE;
}
enum err envelope_pin_seal_to(struct hybrid_public to,
                              const uint8_t context[ENVELOPE_PIN_CONTEXT],
                              const struct envelope_pin *pin,
                              uint8_t *out) MUST_USE;
enum err envelope_pin_open_as(struct bytes envelope,
                              struct hybrid_private own,
                              const uint8_t context[ENVELOPE_PIN_CONTEXT],
                              struct envelope_pin *out) MUST_USE;
/* Returns ERR_REFUSED if an ENVELOPE_SET lacks the secret ts of the ticket that authorizes it. Such
 * an envelope holds no current password, so a daemon could otherwise forge one. Other commands
 * always pass. */
enum err envelope_pin_check_set(const struct envelope_pin *p,
                                const uint8_t ticket_ts[ENVELOPE_TS]) MUST_USE;

/* ---- Import envelope, sealed to LK: e_pub 32 || u32 length, material || tag ---- */
#define ENVELOPE_IMPORT_OVERHEAD (32u + 4u + CRYPT_TAG)
#define ENVELOPE_IMPORT_MAX (ENVELOPE_IMPORT_OVERHEAD + LIMIT_IMPORT_MATERIAL)
/* Writes material.size + ENVELOPE_IMPORT_OVERHEAD bytes in suite 1, or returns ERR_TOO_LARGE. */
enum err envelope_import_seal_with(struct hybrid_public to,
                                   const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                                   struct bytes material,
                                   const uint8_t e_private[32],
                                   uint8_t *out) MUST_USE;
/* Seals key material in either suite. Suite 2 adds a prefix of LIMIT_KEM_LEAD bytes. */
enum err envelope_import_seal_to(struct hybrid_public to,
                                 const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                                 struct bytes material,
                                 uint8_t *out) MUST_USE;
/* The key manager's half of opening: derives k from LK and the envelope's key share. Thus the
 * key manager never sees the material, and the worker never sees LK. The caller wipes k.
 * ERR_REFUSED for an all-zero X25519 result. */
enum err envelope_import_key_as(const uint8_t *share,
                                struct hybrid_private own,
                                const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                                uint8_t k[CRYPT_KEY]) MUST_USE;
/* The worker's half of opening: decrypts an envelope, given without its suite 2 prefix. out must
 * hold envelope.size - ENVELOPE_IMPORT_OVERHEAD + 4 bytes, since the length field is decrypted
 * there too. On success, the first *size bytes of out are the key material. */
enum err envelope_import_open(struct bytes envelope,
                              const uint8_t k[CRYPT_KEY],
                              const uint8_t context[ENVELOPE_IMPORT_CONTEXT],
                              uint8_t *out,
                              size_t *size) MUST_USE;

/* An import envelope with per-key authorization data is bound to a purpose and an object id. They
 * are encoded as one attribute that no real template may contain. */
enum envelope_key { ENVELOPE_KEY_USE = 1, ENVELOPE_KEY_ASSIGN = 2 };
#define ENVELOPE_KEY_PURPOSE (8u + 1u + ID_SIZE)
void envelope_key_purpose(unsigned purpose,
                          const uint8_t object_id[ID_SIZE],
                          uint8_t out[ENVELOPE_KEY_PURPOSE]);

/* -- Revealed values: nonce 24 || XAES ciphertext under HK(ts, "reveal", request id) -- */
#define ENVELOPE_REVEAL_OVERHEAD (CRYPT_NONCE + CRYPT_TAG)
/* Encrypts a value for the client. out receives value.size + ENVELOPE_REVEAL_OVERHEAD bytes. */
enum err envelope_reveal_seal(const uint8_t ts[ENVELOPE_TS],
                              const uint8_t request_id[ID_SIZE],
                              struct bytes value,
                              uint8_t *out) MUST_USE;
/* envelope_reveal_seal in two steps: the key manager derives k and the worker seals with it, so
 * that the worker never sees ts. The caller wipes k. */
enum err envelope_reveal_key(const uint8_t ts[ENVELOPE_TS],
                             const uint8_t request_id[ID_SIZE],
                             uint8_t k[CRYPT_KEY]) MUST_USE;
enum err envelope_reveal_seal_key(const uint8_t k[CRYPT_KEY],
                                  const uint8_t request_id[ID_SIZE],
                                  struct bytes value,
                                  uint8_t *out) MUST_USE;
enum err envelope_reveal_seal_with(const uint8_t ts[ENVELOPE_TS],
                                   const uint8_t request_id[ID_SIZE],
                                   struct bytes value,
                                   const uint8_t nonce[CRYPT_NONCE],
                                   uint8_t *out) MUST_USE;
/* Decrypts a revealed value. out receives sealed.size - ENVELOPE_REVEAL_OVERHEAD bytes. */
enum err envelope_reveal_open(struct bytes sealed,
                              const uint8_t ts[ENVELOPE_TS],
                              const uint8_t request_id[ID_SIZE],
                              uint8_t *out) MUST_USE;

/* ---- L: login-key statement, 128 bytes ---- */
#define ENVELOPE_LOGIN_KEY 128u
struct envelope_login_key {
    uint8_t lk_pub[32];
    uint64_t lk_version;
    uint64_t time;
    uint8_t member_id[ID_SIZE];
    uint8_t signature[64];
};
/* Used by a core: signs cluster_id and the statement with its ID key. */
enum err envelope_login_key_sign(const uint8_t lk_pub[32],
                                 uint64_t lk_version,
                                 uint64_t time,
                                 const uint8_t member_id[ID_SIZE],
                                 const uint8_t cluster_id[ID_SIZE],
                                 const uint8_t id_private[32],
                                 uint8_t out[ENVELOPE_LOGIN_KEY]) MUST_USE;
/* Checks only the size (ERR_MALFORMED), not the signature. */
enum err envelope_login_key_parse(struct bytes l, struct envelope_login_key *out) MUST_USE;
/* Verifies a login key statement's signature. Fails with ERR_MALFORMED or ERR_BAD_TAG. */
enum err envelope_login_key_verify(struct bytes l,
                                   const uint8_t cluster_id[ID_SIZE],
                                   const uint8_t id_pub[32]) MUST_USE;

/* ---- I: identity list, 16 + 48 n bytes ---- */
#define ENVELOPE_IDENTITIES_MAX (16u + 48u * LIMIT_MEMBERSHIP_ROWS)
struct envelope_identity {
    uint8_t member_id[ID_SIZE];
    uint8_t id_pub[32];
};
struct envelope_identities {
    uint64_t membership_version;
    uint8_t count;                                       /* 1..LIMIT_MEMBERSHIP_ROWS */
    struct envelope_identity row[LIMIT_MEMBERSHIP_ROWS]; /* ascending by member_id */
};
/* Returns the size written. */
size_t envelope_identities_encode(const struct envelope_identities *i,
                                  uint8_t out[ENVELOPE_IDENTITIES_MAX]);
/* Returns ERR_MALFORMED unless the size matches the count and the member ids strictly ascend. */
enum err envelope_identities_decode(struct bytes in, struct envelope_identities *out) MUST_USE;
/* Returns NULL if the member is not listed. */
const struct envelope_identity *envelope_identities_find(const struct envelope_identities *i,
                                                         const uint8_t member_id[ID_SIZE]);

/* Whether an id in the identity list belongs to a recovery key: it starts with eight 0xfe bytes,
 * unlike any core's. Such a key is not a member, and signs only the first list after a restore. */
bool envelope_is_recovery(const uint8_t id[ID_SIZE]);

/* -- The client's rules for accepting a login key -- */
/* The login key and member identities that a client trusts, set at registration and at logins. */
struct envelope_pinned {
    uint8_t lk_pub[32];
    uint64_t lk_version;
    struct envelope_identities identities;
    uint8_t suite;    /* the highest enum suite_level seen */
    bool two_signers; /* require two signers even for a short list (proto/history.h); not saved */
};
/* The login key that an envelope is sealed to. */
struct envelope_chosen {
    uint8_t lk_pub[32];
    uint64_t lk_version;
};
#define ENVELOPE_LOGIN_KEY_AGE_S 172800u /* 48 h */
#define ENVELOPE_LOGIN_KEY_AHEAD_S 300u
/* Decides whether the client may use login key statement l with identity list i. The pinned key is
 * always accepted. A newer one is accepted only for a login or password change (`login`), within
 * its validity period, and if signed by one pinned member that i also lists. Fails with
 * ERR_MALFORMED, ERR_REFUSED or ERR_BAD_TAG. */
enum err envelope_accept(const struct envelope_pinned *pinned,
                         const uint8_t cluster_id[ID_SIZE],
                         struct bytes l,
                         struct bytes i,
                         bool login,
                         uint64_t now,
                         struct envelope_chosen *out) MUST_USE;
/* envelope_accept plus the two-signer rule (docs/internals/formats.md 8); clients call this. If
 * three or more members are pinned, a new login key, whose version may be any higher number, needs
 * a matching statement from a second pinned member. Pass an empty `second` at first;
 * ERR_WRONG_STATE then tells the client to fetch a statement from another member. */
enum err envelope_accept_two(const struct envelope_pinned *pinned,
                             const uint8_t cluster_id[ID_SIZE],
                             struct bytes first,
                             struct bytes second,
                             struct bytes i,
                             bool login,
                             uint64_t now,
                             struct envelope_chosen *out) MUST_USE;

/* Replaces the pinned identity list after a restore, when all members are new. `successors` is the
 * restored cluster's first list, followed by the pinned recovery key's Ed25519 signature. Returns
 * ERR_REFUSED if the list is not newer or the signature is invalid. */
enum err envelope_successors_take(struct envelope_pinned *pinned,
                                  const uint8_t cluster_id[ID_SIZE],
                                  struct bytes successors) MUST_USE;

/* ---- Login reply, 208 bytes: newest L, membership version, SHA-256(I), under ts ---- */
#define ENVELOPE_LOGIN_REPLY 208u
/* Seals a core's reply to a login. l is the login key statement, and i the identity list. */
enum err envelope_login_reply_seal(const uint8_t ts[ENVELOPE_TS],
                                   const uint8_t request_id[ID_SIZE],
                                   const uint8_t l[ENVELOPE_LOGIN_KEY],
                                   struct bytes i,
                                   uint8_t out[ENVELOPE_LOGIN_REPLY]) MUST_USE;
enum err envelope_login_reply_seal_with(const uint8_t ts[ENVELOPE_TS],
                                        const uint8_t request_id[ID_SIZE],
                                        const uint8_t l[ENVELOPE_LOGIN_KEY],
                                        struct bytes i,
                                        const uint8_t nonce[CRYPT_NONCE],
                                        uint8_t out[ENVELOPE_LOGIN_REPLY]) MUST_USE;
/* Opens a login reply at the client, and checks that it confirms the login key that was used and
 * the identity list i from the challenge. On success the client pins *out. On ERR_REFUSED it must
 * drop the login and pin nothing. */
enum err envelope_login_reply_open(struct bytes reply,
                                   const uint8_t ts[ENVELOPE_TS],
                                   const uint8_t request_id[ID_SIZE],
                                   const struct envelope_chosen *used,
                                   struct bytes i,
                                   struct envelope_pinned *out) MUST_USE;

/* ---- Invite token: "rk1-" and base32 ---- */
#define ENVELOPE_TOKEN_ADDRESSES LIMIT_VOTERS
#define ENVELOPE_TOKEN_TEXT 1586u /* longest text, including the NUL */
struct envelope_token {
    uint8_t cluster_id[ID_SIZE];
    uint8_t domain_id[ID_SIZE];
    uint8_t invite_id[ID_SIZE];
    uint8_t secret[32];
    unsigned count; /* number of addresses, 1..ENVELOPE_TOKEN_ADDRESSES */
    char address[ENVELOPE_TOKEN_ADDRESSES][LIMIT_ADDRESS]; /* "host:port" */
    /* The inviting core's HSM policies that differ from their initial values, as
     * policy_change_encode writes them. */
    uint16_t policies_size;
    uint8_t policies[LIMIT_POLICY_CHANGES];
};
void envelope_token_wipe(struct envelope_token *t);
/* Adds the address if the token has space for it. Any two addresses fit. */
void envelope_token_offer(struct envelope_token *t, const char *address);
/* ERR_TOKEN for an invalid count or address. */
enum err envelope_token_encode(const struct envelope_token *t,
                               char out[ENVELOPE_TOKEN_TEXT]) MUST_USE;
/* Accepts exactly what envelope_token_encode writes. Any other text gives ERR_TOKEN. */
enum err envelope_token_decode(const char *text, struct envelope_token *out) MUST_USE;

/* ---- Words: 2 bytes become five letters, alternating consonants and vowels ---- */
#define ENVELOPE_WORDS_MAX 32u /* maximum input size in bytes */
#define ENVELOPE_WORDS_TEXT(bytes) ((bytes) / 2u * 6u)
#define ENVELOPE_DOMAIN_SECRET 16u
#define ENVELOPE_DOMAIN_SECRET_MIN 14u
#define ENVELOPE_DOMAIN_TEXT ENVELOPE_WORDS_TEXT(ENVELOPE_DOMAIN_SECRET)
/* size is even and in 2..ENVELOPE_WORDS_MAX. out receives ENVELOPE_WORDS_TEXT(size) bytes,
 * including the NUL. */
void envelope_words(const uint8_t *in, size_t size, char *out);
/* Reverses envelope_words. Returns ERR_MALFORMED unless text is exactly size / 2 valid words. */
enum err envelope_words_parse(const char *text, uint8_t *out, size_t size) MUST_USE;
/* Generates a domain secret of 8 words. */
enum err envelope_domain_secret(char out[ENVELOPE_DOMAIN_TEXT]) MUST_USE;
/* Checks a domain secret that a user chose: ERR_PIN_LENGTH unless it has 14..255 bytes. The text
 * itself is the secret. */
enum err envelope_domain_secret_check(struct bytes text) MUST_USE;

#endif

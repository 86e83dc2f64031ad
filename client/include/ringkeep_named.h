/* SPDX-License-Identifier: Apache-2.0 */
/* libringkeep: records and named keys. This is part of ringkeep.h; include that. */
#ifndef RINGKEEP_NAMED_H
#define RINGKEEP_NAMED_H

/* Records: private values with unique names, changed by compare-and-set. A record is a private data
 * object whose value travels sealed between the library and a core. Every role except the KRSO
 * reads records, and the KRCO and LCO write them.
 *
 * space (1 to 32 bytes) separates applications; "key" is reserved. name has 1 to 255 bytes. Each
 * write gives the record a higher revision. */
#define RINGKEEP_ERR_CONFLICT 117    /* the revision is out of date: read again and retry */
#define RINGKEEP_ERR_KEY_VERSION 118 /* no such version, or below the key's minimum */
#define RINGKEEP_NAME_MAX 255u
#define RINGKEEP_RECORD_MAX 40960u
/* Flag for reads: reflect every write acknowledged to any client. Requires a majority. */
#define RINGKEEP_LINEARIZABLE 1u

struct ringkeep_record {
    const char *space, *name;
    uint64_t revision; /* 0 if the record does not exist */
};
/* Reads a record: sets record->revision and replaces the contents of *value, which may be NULL. The
 * value is at least as new as the revision. */
RINGKEEP_API int ringkeep_record_get(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     struct ringkeep_record *record,
                                     unsigned flags,
                                     struct ringkeep_data *value);
/* Writes the record if it still has record->revision, which is then updated. Otherwise returns
 * ERR_CONFLICT, also if the revision is 0 and the name is taken. */
RINGKEEP_API int ringkeep_record_put(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     struct ringkeep_record *record,
                                     const void *value,
                                     size_t size);
/* Deletes the record if it still has record->revision, or unconditionally if that is 0. */
RINGKEEP_API int ringkeep_record_delete(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const struct ringkeep_record *record);
/* Receives one record, in no particular order. It may call the library. Return false to stop. */
typedef bool (*ringkeep_record_cb)(void *arg, const struct ringkeep_record *record);
RINGKEEP_API int ringkeep_record_list(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const char *space,
                                      unsigned flags,
                                      ringkeep_record_cb cb,
                                      void *arg);

/* Named keys (docs/reference/named-keys.md) have numbered versions. A version is an ordinary key or
 * key pair with a separate HMAC secret. Concurrent callers always agree on every version. A name
 * has 1 to 255 bytes. An ordinary key with a unique label appears as version 1 of that name, and
 * its first rotation or configuration makes it a named key. */
#define RINGKEEP_NAMED_VERSIONS 4096u /* limit of untrimmed versions per key (ERR_FULL) */

struct ringkeep_named_settings {
    uint32_t min_decryption_version; /* also for verifying; at least 1 */
    uint32_t min_encryption_version; /* also for signing; 0: no minimum of its own */
    uint32_t min_available_version;  /* raising it destroys the older versions; 0: never trimmed */
    uint64_t rotate_period_s;        /* 0, or at least 3600 */
    bool deletion_allowed;
};
/* A snapshot of a key, which threads may share. Release it with ringkeep_named_free. */
struct ringkeep_named {
    char name[RINGKEEP_NAME_MAX + 1];
    char type[32];     /* as in ringkeep_named_params, or "other" */
    uint64_t key_type; /* CKK_ constant; if `derived`, the type of the derived keys */
    uint64_t revision; /* 0 for an ordinary key that was found by its label */
    uint32_t latest_version;
    uint64_t rotate_at_s; /* Unix time at which the next rotation is due; 0: never */
    struct ringkeep_named_settings settings;
    bool derived, imported, exportable;
    bool encrypts, signs;
};
struct ringkeep_named_version {
    uint32_t version;
    uint64_t created_s;    /* Unix time; 0 if unknown */
    uint8_t key_id[16];    /* object id of the secret or private key; never reused */
    uint8_t public_id[16]; /* object id of the public key, if has_public */
    uint8_t hmac_id[16];   /* if has_hmac; equals key_id for the type "hmac" */
    bool has_public;
    bool has_hmac; /* false for an ordinary key, until ringkeep_named_configure is called */
};
struct ringkeep_named_params {
    /* aes128-gcm96, aes192-gcm96, aes256-gcm96 (also NULL), chacha20-poly1305, hmac, ed25519,
     * ecdsa-p256, ecdsa-p384, ecdsa-p521, ecdsa-secp256k1, rsa-2048, rsa-3072, rsa-4096, mldsa-44,
     * mldsa-65 or mldsa-87 */
    const char *type;
    unsigned key_size; /* bytes of an hmac key; 0 means 32 */
    bool derived;      /* AES and ChaCha20 only: used through ringkeep_named_derive */
    uint64_t rotate_period_s;
};
RINGKEEP_API void ringkeep_named_free(struct ringkeep_named *key);
/* Reads a snapshot of a named key. Returns ERR_NOTFOUND only after a majority has confirmed that
 * the key does not exist. */
RINGKEEP_API int ringkeep_named_get(struct ringkeep_client *c,
                                    const uint8_t keyring_id[16],
                                    const char *name,
                                    unsigned flags,
                                    struct ringkeep_named **out);
/* Lists the named keys, or with RINGKEEP_NAMED_LABELS also the labels of ordinary keys (revision
 * 0), which reads the entire keyring. Each name appears once. */
#define RINGKEEP_NAMED_LABELS 2u
RINGKEEP_API int ringkeep_named_list(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     unsigned flags,
                                     ringkeep_record_cb cb,
                                     void *arg);
/* In the next three functions, out may be NULL and is set only on success. ERR_USAGE means an
 * invalid type or setting, which ringkeep_last_text explains.
 *
 * Returns ERR_EXISTS if a key has this name or label. */
RINGKEEP_API int ringkeep_named_create(struct ringkeep_client *c,
                                       const uint8_t keyring_id[16],
                                       const char *name,
                                       const struct ringkeep_named_params *params,
                                       struct ringkeep_named **out);
/* Adds one version. With RINGKEEP_NAMED_IF_DUE it does so only if rotate_at_s has passed, so any
 * number of schedulers cause one rotation. */
#define RINGKEEP_NAMED_IF_DUE 4u
RINGKEEP_API int ringkeep_named_rotate(struct ringkeep_client *c,
                                       const uint8_t keyring_id[16],
                                       const char *name,
                                       unsigned flags,
                                       struct ringkeep_named **out);
/* Changes the settings that `fields` selects. Trimming requires that both other minimums are at
 * least min_available_version. The core enforces the minimums and deletion_allowed of a new key,
 * and of any other once they have been set. */
#define RINGKEEP_SET_MIN_DECRYPTION 1u
#define RINGKEEP_SET_MIN_ENCRYPTION 2u
#define RINGKEEP_SET_MIN_AVAILABLE 4u
#define RINGKEEP_SET_ROTATE_PERIOD 8u
#define RINGKEEP_SET_DELETION_ALLOWED 16u
RINGKEEP_API int ringkeep_named_configure(struct ringkeep_client *c,
                                          const uint8_t keyring_id[16],
                                          const char *name,
                                          unsigned fields,
                                          const struct ringkeep_named_settings *settings,
                                          struct ringkeep_named **out);
/* The state and the protection are sealed into a key, and the core enforces them for every client.
 * Only the KRCO changes them. */
#define RINGKEEP_ERR_KEY_DISABLED 170
#define RINGKEEP_ERR_KEY_PROTECTED 171
enum ringkeep_key_state {
    RINGKEEP_STATE_UNCHANGED,
    RINGKEEP_STATE_ENABLED,
    RINGKEEP_STATE_DECRYPT_ONLY, /* the key also verifies and unwraps */
    RINGKEEP_STATE_DISABLED
};
enum ringkeep_protection {
    RINGKEEP_PROTECTION_UNCHANGED,
    RINGKEEP_PROTECTION_OFF,
    RINGKEEP_PROTECTION_ON /* nobody can destroy or trim the key */
};
/* Changes one version, or with version 0 the whole key and the versions that it will get. Only the
 * whole key can be protected. An ordinary key is found by its label. */
RINGKEEP_API int ringkeep_named_restrict(struct ringkeep_client *c,
                                         const uint8_t keyring_id[16],
                                         const char *name,
                                         uint32_t version,
                                         enum ringkeep_key_state state,
                                         enum ringkeep_protection protection);
/* Changes one stored secret, private or public key. */
RINGKEEP_API int ringkeep_restrict(struct ringkeep_client *c,
                                   const uint8_t keyring_id[16],
                                   const uint8_t object_id[16],
                                   enum ringkeep_key_state state,
                                   enum ringkeep_protection protection);
/* These read an object that a search has returned. */
RINGKEEP_API enum ringkeep_key_state ringkeep_state_of(const struct ringkeep_object *o);
RINGKEEP_API bool ringkeep_is_protected(const struct ringkeep_object *o);
/* Destroys all versions. Returns ERR_PROHIBITED without deletion_allowed. */
RINGKEEP_API int ringkeep_named_delete(struct ringkeep_client *c,
                                       const uint8_t keyring_id[16],
                                       const char *name);
/* Rotates every key that is due and counts them. Continues after an error and returns the first. */
RINGKEEP_API int ringkeep_named_rotate_due(struct ringkeep_client *c,
                                           const uint8_t keyring_id[16],
                                           unsigned *rotated);
/* Selects a version (0: the latest) for an operation, without a request. Returns ERR_KEY_VERSION if
 * the minimums forbid it or it is above latest_version. In the second case, get the key again with
 * RINGKEEP_LINEARIZABLE before giving up. */
RINGKEEP_API int ringkeep_named_select(const struct ringkeep_named *key,
                                       uint32_t version,
                                       enum ringkeep_operation operation,
                                       struct ringkeep_named_version *out);
/* Derives the key for a context of 1 to 32,768 bytes: HKDF-SHA256 without salt. *blob receives a
 * session key for ringkeep_key.blob, which is valid as long as the login. */
RINGKEEP_API int ringkeep_named_derive(struct ringkeep_client *c,
                                       const struct ringkeep_named *key,
                                       uint32_t version,
                                       const void *context,
                                       size_t context_size,
                                       struct ringkeep_data *blob);

#endif

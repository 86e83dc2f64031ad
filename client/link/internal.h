/* SPDX-License-Identifier: Apache-2.0 */
/* The private API of libringkeep, for the PKCS#11 module, the CLI and tests. Not installed or
 * exported. */
#ifndef RINGKEEP_CLIENT_LINK_INTERNAL_H
#define RINGKEEP_CLIENT_LINK_INTERNAL_H

#include "client/include/ringkeep.h"

/* Sets the timeout of a call, including its retries. The default is LIMIT_CALL_MS. */
void ringkeep_set_call_ms(struct ringkeep_client *c, uint64_t ms);
/* Returns the role that is logged in to the keyring, or 0. */
unsigned ringkeep_login_role(struct ringkeep_client *c, const uint8_t keyring_id[16]);
/* ringkeep_roles, plus the keyring's minimum and maximum password length (policies 25 and 26). A
 * timeout_ms of 0 selects the default. */
struct ringkeep_pin_bounds {
    unsigned min, max;    /* password length in bytes */
    uint64_t quota, free; /* a partition's storage in bytes; 0 for a keyring */
};
int ringkeep_roles_bounds(struct ringkeep_client *c,
                          const uint8_t keyring_id[16],
                          struct ringkeep_role *out,
                          size_t capacity,
                          size_t *count,
                          struct ringkeep_pin_bounds *bounds,
                          uint64_t timeout_ms);

/* ringkeep_policies with a timeout (0 for the default). `abilities`, unless NULL, receives the
 * algorithms that the cores of all members support (proto/key/pqc.h). */
int ringkeep_policies_within(struct ringkeep_client *c,
                             const uint8_t keyring_id[16],
                             struct ringkeep_policies *out,
                             uint32_t *abilities,
                             uint64_t timeout_ms);

/* -- a keyring's objects, for callers that mirror them in a table ------------------------- */
/* Returns a shared, immutable snapshot. Release it with ringkeep_check_end, which accepts NULL. */
struct client_catalogue;
int ringkeep_check(struct ringkeep_client *c,
                   const uint8_t keyring_id[16],
                   struct client_catalogue **out);
void ringkeep_check_end(struct client_catalogue *k);
/* A search filter. Set exactly one of `attributes`, `object_id` and `handle`. */
struct ringkeep_filter {
    const void *attributes; /* a template; only its class, label and id count */
    size_t attributes_size;
    const uint8_t *object_id;
    uint64_t handle;
    bool linearizable; /* requests a linearizable read */
    bool confirm;   /* the same while a majority is reachable; otherwise only a miss is confirmed */
    bool local;     /* not even a miss is confirmed, because the caller does not report it */
    bool must_open; /* with object_id: ERR_CORRUPT if it exists but no core can open it */
};
/* Calls cb for the objects that have the filter's attributes or object id. */
int ringkeep_find_filtered(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const struct ringkeep_filter *filter,
                           ringkeep_object_cb cb,
                           void *arg);
/* Like ringkeep_check, but returns only the objects that match the filter, and possibly a few
 * others. ERR_UNSUPPORTED means that the search index cannot answer; use ringkeep_check then. */
int ringkeep_look_up(struct ringkeep_client *c,
                     const uint8_t keyring_id[16],
                     const struct ringkeep_filter *filter,
                     struct client_catalogue **out);
/* Reports the objects that are new or changed in `now` compared with `before` (NULL: empty), until
 * `changed` returns false, and those that are gone. The cost is proportional to the changes. */
struct ringkeep_news {
    ringkeep_object_cb changed;
    void (*gone)(void *arg, uint64_t handle);
    void *arg;
};
void ringkeep_compare(const struct client_catalogue *before,
                      const struct client_catalogue *now,
                      const struct ringkeep_news *news);

/* -- multi-part operations ----------------------------------------------------------- */
/* The state of a multi-part operation, sealed by a core for this login, key, mechanism and
 * operation. It may be copied, and any member can continue from it. It contains no plaintext from
 * the caller, and expires with the login. */
#define RINGKEEP_PARTS_MAX 328u
struct ringkeep_parts {
    uint8_t state[RINGKEEP_PARTS_MAX];
    size_t size; /* 0 before the first part */
};
/* Whether the mechanism supports multi-part use: SHA-1 and SHA-2 alone or with RSA (PKCS#1, PSS),
 * ECDSA or HMAC, and CMAC. Others (SHA-3, EdDSA) need all data in one ringkeep_operate. */
bool ringkeep_continues(uint64_t mechanism);
/* For SIGN and VERIFY: starts with this key, or continues if *state has a size. Accepts data of any
 * size, and never consumes the key's authorization. On failure *state is unchanged. Errors:
 * ERR_CONTINUATION, and those of ringkeep_operate. */
int ringkeep_part(struct ringkeep_client *c,
                  const uint8_t keyring_id[16],
                  enum ringkeep_operation operation,
                  const struct ringkeep_key *key,
                  uint64_t mechanism,
                  const void *data,
                  size_t size,
                  struct ringkeep_parts *state);
/* Finishes a multi-part operation. use->data is the last part, and may be empty. */
int ringkeep_finish(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    const struct ringkeep_use *use,
                    const struct ringkeep_parts *state,
                    void *out,
                    size_t *out_size);
/* Hashes data and then, if key is not NULL, a secret key's value, if keyring policy 9 allows it
 * (else ERR_POLICY or ERR_KEY_INDIGESTIBLE). mechanism is a CKM_SHA value. If out is NULL, the
 * digest continues in *state; otherwise out receives it, or ERR_TOO_LARGE sets *out_size to the
 * size needed. SHA-3 works only in a single call (else ERR_MECHANISM), with up to 64 KiB of
 * data. */
int ringkeep_digest(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    uint64_t mechanism,
                    const struct ringkeep_key *key,
                    const void *data,
                    size_t size,
                    struct ringkeep_parts *state,
                    void *out,
                    size_t *out_size);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers of the transit routes, whose paths start with a mount name. */
#ifndef RINGKEEP_GATEWAY_TRANSIT_TRANSIT_H
#define RINGKEEP_GATEWAY_TRANSIT_TRANSIT_H

#include "base/crypt/x509_keyfile.h"
#include "client/named/import.h"
#include "gateway/api/call.h"

extern const struct route transit_routes[];

enum transit_use {
    USE_ENCRYPT,
    USE_DECRYPT,
    USE_REWRAP,
    USE_DATAKEY,
    USE_WRAPPED_KEY,
    USE_SIGN,
    USE_VERIFY,
    USE_HMAC
};
enum err transit_use(struct call *c);
struct transit_key;
/* Like transit_use with this key, but blocks, and does not finish the call. */
enum err transit_use_now(struct call *c, const struct transit_key *key) MUST_USE;

enum err transit_key_list(struct call *c);
enum err transit_key_read(struct call *c);
enum err transit_key_create(struct call *c);
enum err transit_key_delete(struct call *c);
enum err transit_key_disable(struct call *c);
enum err transit_key_enable(struct call *c);
enum err transit_key_undelete(struct call *c);
enum err transit_key_purge(struct call *c);
enum err transit_key_rotate(struct call *c);
enum err transit_key_configure(struct call *c);
enum err transit_key_trim(struct call *c);
enum err transit_wrapping_key(struct call *c);
enum err transit_import(struct call *c);
enum err transit_import_version(struct call *c);
enum transit_export { EXPORT_PUBLIC_KEY, EXPORT_CHAIN };
enum err transit_export_public(struct call *c);
enum err transit_csr(struct call *c);
enum err transit_set_certificate(struct call *c);
enum err transit_refuse(struct call *c);
enum err transit_random(struct call *c);
enum err transit_hash(struct call *c);

static inline void free_named(struct ringkeep_named **key)
{
    ringkeep_named_free(*key);
}
#define NAMED_SCOPED __attribute__((cleanup(free_named))) struct ringkeep_named

struct transit_key {
    struct cached cached; /* must be the first member */
    struct ringkeep_named *named;
    size_t bits;      /* size of the RSA modulus or the curve */
    bool lost_public; /* RSA: the latest version's public key was destroyed or replaced */
};
/* The functions up to transit_derive block, so they must run on a pool thread. */
enum err transit_key_load(struct gateway_mount *m, const char *name, struct cached **out) MUST_USE;
/* Like transit_key_load, but misses no acknowledged rotation (named_get_latest). */
enum err transit_key_load_latest(struct gateway_mount *m,
                                 const char *name,
                                 struct cached **out) MUST_USE;
/* Replaces the contents of *key. `flags` are those of ringkeep_named_get. */
enum err transit_key_get(struct gateway_mount *m,
                         const char *name,
                         unsigned flags,
                         struct transit_key *key) MUST_USE;
/* Creates the call's key from its fields, unless it exists. */
enum err transit_key_ensure(struct call *c, bool derived) MUST_USE;
#define PUBLIC_PARTS_SCOPED __attribute__((cleanup(x509_keyfile_drop_public))) struct keyfile_public
enum err transit_public_key(struct gateway_mount *m,
                            const struct ringkeep_named_version *version,
                            struct keyfile_public *out) MUST_USE;
/* Reads an RSA key with which the gateway itself verifies. ERR_KEY_DISABLED. */
enum err transit_verifying_key(struct gateway_mount *m,
                               const struct ringkeep_named_version *version,
                               struct keyfile_public *out) MUST_USE;
/* Derives the key for a context, and for Ed25519 also replaces *public_key. */
enum err transit_derive(struct gateway_mount *m,
                        const struct ringkeep_named *key,
                        struct named_derivation d,
                        struct keyfile_public *public_key) MUST_USE;

/* How a core unwraps what was wrapped for a mount's wrapping key. `with` points into the rest. */
struct unwrapping {
    struct ringkeep_unwrapping with;
    struct ringkeep_named_version by;
    struct buf oaep, parameter;
};
void unwrapping_drop(struct unwrapping *u);
#define UNWRAPPING_SCOPED __attribute__((cleanup(unwrapping_drop))) struct unwrapping
struct hash_row;
enum err transit_unwrapping(struct call *c,
                            const struct hash_row *hash,
                            struct unwrapping *out) MUST_USE;

enum err transit_key_missing(struct call *c);
/* Returns e, and words the failure if that is ERR_NOTFOUND. */
enum err transit_key_found(struct call *c, int e) MUST_USE;

/* Parses the body into c->fields by the route's table. */
enum err transit_read_fields(struct call *c) MUST_USE;
/* Gets a query parameter that the route's table lists. False if it is absent or empty. */
bool transit_query(const struct call *c, enum field which, char *out, size_t size);
/* Decides about a field that OpenBao ignores and release 0.5.0 honored, and warns either way. Call
 * it only if the field changes the result. `key` may be NULL. */
bool transit_honors(struct call *c, const struct transit_key *key, const char *what);
/* Reads `bind_context`, and refuses the value false. */
bool transit_asks_to_bind(struct call *c);
/* Returns the hash named in the path or else the body. `proper` is the field that OpenBao reads.
 * `key` is NULL if the path names none. */
const char *transit_hash_name(struct call *c,
                              const struct transit_key *key,
                              enum field proper,
                              char word[FIELD_WORD]);
const struct hash_row *transit_hash_named(const char *name); /* NULL if unknown */
void transit_digest(const struct hash_row *hash, struct bytes data, uint8_t *out);

enum err scheduler_open(uv_loop_t *loop, struct gateway_mount *m, struct scheduler **out) MUST_USE;
void scheduler_sweep(struct scheduler *s);

#endif

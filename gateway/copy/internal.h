/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a copy from Vault. An item is a key, policy, role or login method. It has the same
 * API path on both sides, and is copied on its own, so a run can stop anywhere. Everything blocks.
 *
 * The record space `gateway/copied` shows whether an item was changed here since it was copied:
 *       Name: The SHA-256 of the item's path
 *       Contents: `path`; `digest`, the SHA-256 of its settings; `namespace`, unless it is the root
 */
#ifndef RINGKEEP_GATEWAY_COPY_INTERNAL_H
#define RINGKEEP_GATEWAY_COPY_INTERNAL_H

#include "gateway/auth/auth.h"
#include "gateway/copy/copy.h"
#include "gateway/transit/transit.h"

#define COPY_PATH 1024u
#define COPY_TEXT 1024u
#define COPY_FORMAT(at) __attribute__((format(printf, at, (at) + 1)))

enum copy_result { COPY_SAME, COPY_NEW, COPY_CHANGED, COPY_SKIPPED, COPY_FAILED, COPY_RESULTS };

struct copy {
    const struct copy_options *options;
    struct api api;
    struct gateway_mount *mount;
    size_t counts[COPY_RESULTS];
    char why[COPY_TEXT]; /* the cause of the last ERR_REFUSED */
    unsigned outages[2]; /* consecutive failures of each side */
    unsigned waited_s;   /* since Vault last answered */
    bool redirected;
    json_t *warnings; /* of the last request to the gateway's handlers */
    json_t *policies; /* Vault's, by name: `relevant`, and once it was tried, `usable` */
    char wrapping_name[GATEWAY_NAME]; /* of our public wrapping key in Vault */
    bool wrapping_uploaded;
    /* What the keyring and the members allow, read for the first key that is copied: */
    bool has_support;
    struct ringkeep_policies keyring_policies;
    uint32_t abilities;
};
enum copy_side { SIDE_VAULT, SIDE_CLUSTER };

/* -- report.c -- */
const char *copy_path(char out[COPY_PATH], const char *format, ...) COPY_FORMAT(2);
void copy_print(const char *word, const char *path, const char *format, ...) COPY_FORMAT(3);
void copy_explain(struct copy *x, const char *format, ...) COPY_FORMAT(2);
#define COPY_REFUSE(x, ...) (copy_explain(x, __VA_ARGS__), (enum err)ERR_REFUSED)
void copy_count(struct copy *x, enum copy_result result, const char *path, const char *detail);
/* Reports the item as failed unless `e` is ERR_OK. Returns whether it is. */
bool copy_check(struct copy *x, const char *path, enum err e);
bool copy_matches(const struct copy_patterns *list, const char *path);
/* Whether --skip names the item, which is then reported. */
bool copy_skips(struct copy *x, const char *path);
bool copy_has_stopped(const struct copy *x);

/* -- requests.c: *out receives the answer's `data`; `out` may be NULL -- */
/* A GET, or with a body, a POST. ERR_NOTFOUND for status 404. */
enum err vault_call(struct copy *x, const char *path, const json_t *body, json_t **out) MUST_USE;
enum err vault_list(struct copy *x, const char *path, json_t **names) MUST_USE;
enum err vault_delete(struct copy *x, const char *path) MUST_USE;
struct local_request {
    const char *path;
    json_t *body; /* NULL for a read, which leaves *out NULL if there is nothing */
    bool dry_run;
    const struct transit_key *key; /* for a route that uses one */
};
/* Runs the gateway's own handler with every capability. */
enum err local_call(struct copy *x, struct local_request request, json_t **out) MUST_USE;

/* -- chains.c -- */
/* Copies the chains in Vault's description of a key that is here. Sets *changed if one differs. */
enum err copy_chains(struct copy *x,
                     const char *name,
                     const char *path,
                     const struct named_import *theirs,
                     bool *changed) MUST_USE;

/* -- journal.c -- */
/* Compares two objects, in which an empty field equals a missing one. */
const char *copy_first_difference(json_t *a, json_t *b);
/* Decides what to do with an item. `local` is NULL if it does not exist. */
enum err journal_decide(struct copy *x,
                        const char *path,
                        json_t *local,
                        json_t *wanted,
                        enum copy_result *out) MUST_USE;
enum err journal_write(struct copy *x, const char *path, json_t *settings) MUST_USE;
enum err journal_has(struct copy *x, const char *path, bool *out) MUST_USE;
enum err journal_paths(struct copy *x, json_t *paths) MUST_USE;

/* -- transfer.c -- */
enum copy_route { BY_BYOK, BY_EXPORT, BY_BACKUP };
struct transit_file;
/* Checks the token's rights, and announces and makes the changes that the route needs in Vault.
 * `shown` is Vault's description of the key. */
enum err transfer_prepare(struct copy *x, const json_t *shown, enum copy_route by) MUST_USE;
enum err transfer_fetch(struct copy *x,
                        const json_t *shown,
                        enum copy_route by,
                        struct transit_file *f) MUST_USE;
/* Removes our wrapping key from Vault. */
enum err transfer_finish(struct copy *x) MUST_USE;

/* -- support.c -- */
/* Refuses a key type that the keyring's policies or an OpenSSL would not take by this route. */
enum err copy_check_support(struct copy *x, const char *type, enum copy_route by) MUST_USE;

/* -- proof.c -- */
/* Has Vault accept a ciphertext or signature, and an HMAC, of each of these local versions. */
enum err copy_prove(struct copy *x, const json_t *shown, uint32_t first, uint32_t last) MUST_USE;

/* -- keys.c, documents.c and logins.c: these report each item -- */
enum err copy_keys(struct copy *x) MUST_USE;
/* Writes `body` to `path`. In a dry run, `stand_in` may name a path that validates it instead. */
enum err copy_document(struct copy *x,
                       const char *path,
                       const char *stand_in,
                       json_t *body) MUST_USE;
enum err copy_policies(struct copy *x) MUST_USE;
/* Copies a role's policy if necessary. Fails unless the name then means the same on both sides. */
enum err copy_require_policy(struct copy *x, const char *name) MUST_USE;
enum err copy_find_deleted(struct copy *x) MUST_USE;
enum err copy_logins(struct copy *x) MUST_USE;

/* -- relevance.c -- */
/* Whether a policy may have a rule for the mount. It errs toward yes, and needs no valid policy. */
bool copy_policy_concerns(const char *policy, const char *mount);

#endif

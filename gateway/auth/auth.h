/* SPDX-License-Identifier: Apache-2.0 */
/* Tokens, policies and login methods. They are JSON documents in private records of one keyring, so
 * all gateways share them. Functions that take a mount or a call block, and run on a pool's thread.
 *
 * A login method (approle.c, cert.c, jwt_login.c, kubernetes.c) checks a credential against a role,
 * and token.c issues a token with that role's policies. From then on the method does not matter:
 * acl.c finds the rule that decides a request, and enforce.c applies its constraints. documents.c
 * edits the roles and policies, and store.c keeps the documents in the keyring.
 *
 * Each document is written with `"format": 3`. The formats 1 and 2 are read too, and another is
 * refused. These are the record spaces:
 *
 *   `gateway/token`
 *       Name: Accessor
 *       Contents: `hash`, `policies`, `display_name`, `created`, `expires` (0: never), the
 *         renewal limits, `ancestors`, `owner`, `bound_cidrs`, `num_uses`; for a login,
 * `role_space` and `meta` `gateway/secret-id` Name: Accessor Contents: `hash`, `role`, `owner` (the
 * role's `instance`), `expires`, `uses` (0: unlimited), `cidr_list`, `token_bound_cidrs`
 *   `gateway/policy`, `/approle`, `/cert`, `/jwt`, `/kubernetes`
 *       Name: Its name
 *       Contents: The fields of the API
 *   `gateway/approle`
 *       Name: `role-id/` and a hash of scope and role id
 *       Contents: `role`
 *   `gateway/jwt-config`, `/kubernetes-config`
 *       Name: `config`
 *       Contents: The fields of the API
 *   `gateway/mount`
 *       Name: A mount's name, or `auth/PATH`
 *       Contents: The fields of the API; `scope`
 *   `gateway/issuer-keys`
 *       Name: The method's type
 *       Contents: `keys`, `issuer`, `fetched`, `source` (a hash of path, URL and CAs)
 *
 * Names that begin with `kmip/` belong to gateway/kmip/registry.h.
 *
 * A login method outside its default path has a random `scope`, which precedes the names of its
 * records. Its credentials store `method` and `scope`, and are valid only while the two belong
 * together.
 *
 * A token or secret id is `rk.` and 32 random bytes in hex. `hash` is the SHA-256 of that text,
 * and the accessor is the first 16 bytes of the hash. `owner` selects the fair share and the
 * quota. Renewals and counted uses are conditional writes, so neither can undo a
 * revocation. */
#ifndef RINGKEEP_GATEWAY_AUTH_AUTH_H
#define RINGKEEP_GATEWAY_AUTH_AUTH_H

#include "gateway/api/call.h"
#include "gateway/api/json_values.h"
#include "gateway/auth/acl.h"

/* -- settings.c: typed fields of a document --------------------------------------------- */

enum err set_value(json_t *object, const char *name, json_t *value) MUST_USE; /* consumes `value` */
enum err set_number(json_t *object, const char *name, uint64_t number) MUST_USE;

enum setting_kind {
    SETTING_TEXT,
    SETTING_FLAG,
    SETTING_NUMBER,
    SETTING_DURATION,
    SETTING_LIST,
    SETTING_MAP,
    SETTING_CHOICE,
    SETTING_REAL,
    SETTING_LEEWAY /* a duration that may be negative */
};
enum setting_use {
    SETTING_REFUSED, /* unless it is empty */
    SETTING_HONORED,
    SETTING_IGNORED, /* has no effect, but is stored for Terraform to read back */
    /* The same, but shown only if it was given. A new field with a default would make vault-copy
     * take every role that it copied earlier for one that was changed here. */
    SETTING_ECHOED
};
struct setting {
    const char *name; /* NULL ends a table */
    enum setting_kind kind;
    const char *other;    /* an older name, or the choices as "|a|b|" */
    enum setting_use use; /* in the last row: that of unknown fields */
};
/* Converts the fields of `given` and sets them in `out`. */
enum err settings_apply(struct call *c,
                        const struct setting *table,
                        json_t *given,
                        json_t *out) MUST_USE;
/* If the route ignores unknown fields, reduces c->body to the converted known ones. Routes on which
 * an unknown field may be a restriction refuse it, and call settings_apply themselves. */
enum err settings_screen(struct call *c) MUST_USE;
/* Adds older names, and the default of each missing field: empty, or the first choice. */
enum err settings_complete(const struct setting *table, json_t *document) MUST_USE;
/* Whether a field has a text, list or object that is not empty. */
bool is_set(const json_t *object, const char *name);
struct bytes without_space(struct bytes text);
/* Returns a JSON string without the white space around `text`. */
json_t *trimmed(struct bytes text);

/* -- store.c: records and credentials --------------------------------------------------- */

#define SPACE_TOKEN "gateway/token"
#define SPACE_SECRET_ID "gateway/secret-id"
#define WRAPPED_PREFIX "wrapped/" /* of names in SPACE_SECRET_ID; see wrapped.h */
#define SPACE_POLICY "gateway/policy"
#define SPACE_MOUNT "gateway/mount"
#define SPACE_ISSUER_KEYS "gateway/issuer-keys"
#define RECORD_NAME (RINGKEEP_NAME_MAX + 1)

/* `flags` are those of ringkeep_record_get. */
enum err store_read(struct gateway_mount *m,
                    struct ringkeep_record *r,
                    unsigned flags,
                    json_t **out) MUST_USE;
enum err store_write(struct gateway_mount *m, struct ringkeep_record *r, json_t *value) MUST_USE;
enum err store_delete(struct gateway_mount *m,
                      const char *space,
                      const char *name) MUST_USE; /* idempotent */
enum err store_names(struct gateway_mount *m, const char *space, json_t *names) MUST_USE;
/* Collects the rest of each name that starts with `prefix`. An empty one excludes nested names. */
enum err store_names_below(struct gateway_mount *m,
                           const char *space,
                           const char *prefix,
                           unsigned flags,
                           json_t *names) MUST_USE;
/* Runs a read-modify-write step, and retries it on ERR_CONFLICT up to LIMIT_GATEWAY_ATTEMPTS
 * times. */
enum err store_retry(struct call *c, enum err (*step)(struct call *c)) MUST_USE;

/* A token or a secret id. Only its hash is stored, under the accessor: the hash's first half. */
struct credential {
    char text[68], accessor[ACCESSOR_TEXT];
};
void credential_wipe(struct credential *c);
#define CREDENTIAL_SCOPED __attribute__((cleanup(credential_wipe))) struct credential
bool credential_has_form(const char *text);
void credential_hash(const char *text, uint8_t hash[DIGEST_SIZE], char accessor[ACCESSOR_TEXT]);
bool credential_matches(const json_t *record, const char *text);
bool credential_has_expired(const json_t *record);
uint64_t credential_share(const char *owner); /* the owner's fair-scheduling id; never 0 */
/* Generates and stores a credential. Returns ERR_FULL if the record's `owner` has too many. */
enum err credential_issue(struct gateway_mount *m,
                          const char *space,
                          json_t *record,
                          struct credential *out) MUST_USE;
/* The two steps of credential_issue. */
enum err credential_generate(json_t *record, struct credential *out) MUST_USE;
enum err credential_put(struct gateway_mount *m,
                        const char *space,
                        const char *name,
                        json_t *record) MUST_USE;
/* Returns a deleted credential's part of the quota, which auth_tidy would do later. */
void credential_release(const json_t *record);
/* Like credential_issue, for a text that the caller chose. ERR_CONFLICT if it exists. */
enum err credential_store(struct gateway_mount *m,
                          const char *space,
                          json_t *record,
                          const char *text,
                          char accessor[ACCESSOR_TEXT]) MUST_USE;
/* Counts down `field` unless it is 0, and deletes the credential at its last use. Returns
 * ERR_CONFLICT if it has changed since it was read, so no use is spent twice. */
enum err credential_spend(struct gateway_mount *m,
                          struct ringkeep_record *r,
                          json_t *record,
                          const char *field) MUST_USE;
/* How a request names a credential. */
enum credential_naming { BY_SELF, BY_SECRET, BY_ACCESSOR };
/* Sets c->subject to the accessor of the credential in this field. */
enum err credential_select(struct call *c, const char *field, enum credential_naming by) MUST_USE;
/* Collects the accessors of the credentials that `selects` accepts. If it accepts only those of one
 * owner, name that, so that the others need not be read. */
typedef bool (*credential_cb)(const void *arg, const json_t *record);
enum err credential_find(struct gateway_mount *m,
                         const char *space,
                         const char *owner,
                         credential_cb selects,
                         const void *arg,
                         json_t *names) MUST_USE;
/* Deletes the credentials that can no longer be used. */
enum err auth_tidy(struct gateway_mount *m) MUST_USE;
/* Deletes and counts every token and secret id. Returns ERR_BUSY if new ones keep appearing. */
enum err auth_revoke_all(struct gateway_mount *m, size_t *count) MUST_USE;

/* -- mounts.c: the settings of transit mounts, and the paths of login methods ----------- */

enum mount_kind { MOUNT_TRANSIT, MOUNT_LOGIN };
/* Each type of login method is always enabled at the path of its name. */
bool method_is_type(const char *name);
/* Returns the size of the method's path at the start of what follows auth/. */
size_t method_path_size(const char *path);
/* Reads a login method. Its `scope` precedes the names of its documents, and is empty at a default
 * path. */
enum err method_get(struct gateway_mount *m,
                    const char *path,
                    unsigned flags,
                    json_t **out) MUST_USE;
/* Ties a new token or secret id to the call's method. */
enum err method_bind(const struct call *c, json_t *credential) MUST_USE;
/* Returns ERR_NOTFOUND if the credential's method has been disabled. */
enum err method_check(struct gateway_mount *m, const json_t *credential, unsigned flags) MUST_USE;
enum err mounts_list(struct call *c);
enum err mounts_read(struct call *c);
enum err mounts_read_tuning(struct call *c);
enum err mounts_tune(struct call *c);
enum err mounts_enable(struct call *c);
enum err mounts_disable(struct call *c);

/* -- policies.c: finding policies by name ----------------------------------------------- */

/* Validates names, and gives each the spelling of its stored policy, or warns. */
enum err policies_resolve(struct call *c, const json_t *names, json_t **out) MUST_USE;
void policies_report_collisions(struct call *c, const json_t *stored);
/* Adds the rules of one of a token's policies. */
enum err policies_load(struct gateway_mount *m, const char *name, struct acl *acl) MUST_USE;
enum err policies_check(struct call *c, json_t *document);
/* Gives the name in the path its stored spelling, if the token may read that. */
enum err policies_select(struct call *c) MUST_USE;
/* Describes `root` or the initial `default`, and otherwise answers 404. */
enum err policies_built_in(struct call *c, json_t **document) MUST_USE;
enum err policies_check_deletion(struct call *c) MUST_USE;

/* -- enforce.c -------------------------------------------------------------------------- */

/* Fails the call unless it meets c->constraints. Takes time in proportion to the body. */
enum err enforce_constraints(struct call *c);

/* -- wrapping.c ------------------------------------------------------------------------- */

enum err wrapping_read_header(struct call *c) MUST_USE; /* does not block */
/* Replaces a call's response with a wrapping token. If that fails, replaces it with an error, and
 * revokes the credential that the call has issued. */
void wrapping_apply(void *call);
enum err wrapping_wrap(struct call *c);
enum err wrapping_unwrap(struct call *c);
enum err wrapping_lookup(struct call *c);
enum err wrapping_rewrap(struct call *c);

/* -- documents.c: policies, roles and issuers ------------------------------------------- */

enum document_kind {
    DOCUMENT_POLICY,
    DOCUMENT_APPROLE,
    DOCUMENT_CERT,
    DOCUMENT_JWT,
    DOCUMENT_KUBERNETES,
    DOCUMENT_QUOTA,
    DOCUMENT_JWT_CONFIG,
    DOCUMENT_KUBERNETES_CONFIG,
    DOCUMENT_KINDS
};
#define CONFIG_NAME "config"
const char *document_space(unsigned kind);
/* Composes a record's name. `owner` is a login method or one of its credentials, or NULL. Returns
 * ERR_NOTFOUND for an invalid name. */
enum err document_name(const json_t *owner, const char *name, char out[RECORD_NAME]) MUST_USE;
/* These read the documents of the call's login method, linearizably. */
enum err document_get(struct call *c, unsigned kind, const char *name, json_t **out) MUST_USE;
enum err document_names(struct call *c, unsigned kind, json_t *names) MUST_USE;
/* Deletes the roles and the issuer of the call's login method. */
enum err document_delete_all(struct call *c) MUST_USE;
enum err document_read(struct call *c);
enum err document_write(struct call *c);
enum err document_delete(struct call *c);
enum err document_list(struct call *c);

/* -- roles.c: what all roles share ------------------------------------------------------ */

/* Reads a role by any spelling of its name. Its field `name` has the stored one. */
enum err role_load(struct call *c, unsigned kind, const char *name, json_t **out) MUST_USE;
/* Gives the name in the path its stored spelling. Leaves *out NULL if there is no such role. */
enum err role_select(struct call *c, unsigned kind, json_t **out) MUST_USE;
/* The same, and warns of other roles with that name. */
enum err role_select_for_change(struct call *c, unsigned kind) MUST_USE;
enum err role_check(struct call *c, const json_t *role) MUST_USE;
enum err role_check_networks(struct call *c, const json_t *document, const char *field) MUST_USE;
/* Fails with `status` unless the client is within the networks in this field. */
enum err role_check_address(struct call *c,
                            const json_t *document,
                            const char *field,
                            unsigned status) MUST_USE;

/* -- role_ids.c: finding AppRole roles by their id -------------------------------------- */

bool role_id_matches(const json_t *role, const char *role_id);
enum err role_id_find(struct call *c, const char *role_id, json_t **role) MUST_USE;
/* Makes the role findable. Fails if another findable role has its id. */
enum err role_id_claim(struct call *c, const json_t *role) MUST_USE;
/* Call the first before a role is written, and the second with its former state after a write or
 * deletion. */
enum err role_id_prepare(struct call *c, const json_t *before, const json_t *after) MUST_USE;
enum err role_id_release(struct call *c, const json_t *role) MUST_USE;

/* -- token.c ---------------------------------------------------------------------------- */

/* A cached token with its parsed policies. */
struct token {
    struct cached cached; /* must be the first member */
    uint8_t hash[DIGEST_SIZE];
    char accessor[ACCESSOR_TEXT], name[TOKEN_NAME];
    char role[TOKEN_NAME]; /* PATH/ROLE of the login that it comes from, or empty */
    uint64_t expires_s;    /* earliest expiry of the token and its ancestors, or 0 for never */
    uint64_t share;
    bool root;
    bool counted;     /* each request must call token_spend */
    json_t *networks; /* NULL if it works from any address */
    struct acl acl;
};
enum err token_load(struct gateway_mount *m, const char *accessor, struct cached **out) MUST_USE;
/* Gets the earliest expiry of a token and its ancestors. ERR_NOTFOUND if one is expired or
 * revoked. */
enum err token_expiry(struct gateway_mount *m,
                      const json_t *record,
                      unsigned flags,
                      uint64_t *out_s) MUST_USE;
/* Spends one use of the call's token, and sets c->counted. */
enum err token_spend(struct call *c) MUST_USE;
/* Whether a token, or those of a role, can be neither renewed nor a parent. */
bool token_is_batch(const json_t *document);
enum err token_issue_root(struct gateway_mount *m, uint64_t ttl_s, struct credential *out) MUST_USE;
/* Issues a token for a successful login. `who` is the identity that the method established, and
 * `details` is further metadata or NULL. */
enum err token_grant(struct call *c, const json_t *role, const char *who, json_t *details);
/* Revokes the tokens of a login method at its default path. */
enum err token_revoke_logins(struct gateway_mount *m, const char *type) MUST_USE;
enum err token_capabilities(struct call *c);
enum err token_create(struct call *c);
enum err token_lookup(struct call *c);
enum err token_renew(struct call *c);
enum err token_revoke(struct call *c);
enum err token_list(struct call *c);
enum err token_tidy(struct call *c);

/* -- The login methods. The checks validate a document before it is stored. */

enum err approle_check(struct call *c, json_t *role);
/* Loads a secret id's role. Returns ERR_NOTFOUND if the id has expired or the role was deleted. */
enum err approle_role_of(struct gateway_mount *m, const json_t *secret, json_t **role) MUST_USE;
bool approle_needs_secret(const json_t *role);
enum err approle_role_id(struct call *c);
enum err approle_set_role_id(struct call *c);
enum err approle_secret_read(struct call *c);
enum err approle_secret_create(struct call *c);
enum err approle_secret_create_custom(struct call *c);
enum err approle_secret_list(struct call *c);
enum err approle_secret_destroy(struct call *c);
enum err approle_login(struct call *c);
enum err cert_check(struct call *c, json_t *role);
enum err cert_login(struct call *c);
enum err jwt_check_config(struct call *c, json_t *config);
enum err jwt_check_role(struct call *c, json_t *role);
enum err kubernetes_check_role(struct call *c, json_t *role);
enum err kubernetes_check_config(struct call *c, json_t *config);
enum err kubernetes_login(struct call *c);
enum err jwt_login(struct call *c);
bool any_glob_matches(const json_t *patterns, struct bytes text);

#endif

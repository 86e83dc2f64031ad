/* SPDX-License-Identifier: Apache-2.0 */
/* One request to the Vault-compatible API. server.c finds its route, checks its token and runs the
 * handler. A call belongs to one thread at a time. */
#ifndef RINGKEEP_GATEWAY_API_CALL_H
#define RINGKEEP_GATEWAY_API_CALL_H

#include <netinet/in.h>

#include "base/crypt/digest.h"
#include "gateway/api/cache.h"
#include "gateway/api/fields.h"
#include "gateway/limits.h"
#include "gateway/common/caller.h"
#include "gateway/common/writer.h"
#include "http/http.h"

#define API_PREFIX "/v1/"
#define TOKEN_NAME 256u
#define ACCESSOR_TEXT 33u
#define CALL_ARGUMENTS 2u

struct api_mount {
    struct cache keys;
    struct cache latest_keys; /* shares the reads of concurrent rewraps */
    struct scheduler *scheduler;
};

struct api {
    struct gateway *gateway;
    struct gateway_mount *store; /* stores tokens, policies and roles */
    struct cache tokens;
    struct api_mount mounts[LIMIT_GATEWAY_MOUNTS];
    size_t charged[LIMIT_GATEWAY_CONNECTIONS]; /* bytes of running requests, by share */
    size_t uploads[LIMIT_GATEWAY_CONNECTIONS]; /* memory reserved for large bodies, by share */
    size_t share_limit;
    void (*wrap)(void *call); /* wraps a response; blocks */
    uv_timer_t sweep;
    uint8_t request_id[ID_SIZE]; /* starts random, and is incremented per request */
};

enum route_flag {
    ROUTE_PUBLIC = 1,    /* needs no token */
    ROUTE_ANY_TOKEN = 2, /* needs no policy */
    ROUTE_CREATES = 4,   /* the capability `create` suffices too */
    ROUTE_ON_LOOP = 8,   /* the handler does not block, and calls call_finish itself */
    ROUTE_BULK = 16,     /* the body may be large */
    ROUTE_CHANGES = 32,  /* invalidates the cached key, or cached tokens outside a mount */
    ROUTE_PROBE = 64,    /* a health probe: always answered, never logged */
    ROUTE_SUDO = 128,    /* needs the capability `sudo` as well */
    ROUTE_UNWRAPS = 256, /* the handler accepts a wrapping token in place of a valid token */
    ROUTE_USES_KEY = 512 /* a success is a use of the key, although the route has no batch */
};

struct call;
struct route {
    /* `+` is a name, `#` a nested one, a final `?` an optional one, a final `*` anything */
    const char *pattern;
    const char *operation;
    /* Writes call->out, or fails. Unless it has called call_fail, the error selects the status. */
    enum err (*handler)(struct call *c);
    unsigned capability; /* the required ACL capability; also selects the HTTP method */
    unsigned flags;
    unsigned variant;                /* a parameter for the handler */
    const struct setting *settings;  /* the fields of a sys/ or auth/ route, or NULL for none */
    const struct field_rule *fields; /* those of a mount's route */
};
#define NO_FIELDS .settings = NULL

struct call {
    struct cache_waiter waiter; /* must be the first member */
    struct api *api;
    struct http_request *request;
    const struct route *route;
    struct gateway_mount *mount; /* NULL for sys/ and auth/ paths */
    struct api_mount *served;    /* the mount's cache and scheduler */
    char argument[CALL_ARGUMENTS][RINGKEEP_NAME_MAX + 1];
    char id[37], subject[ACCESSOR_TEXT], subject_name[TOKEN_NAME];
    const char *token_text;
    uint8_t token_hash[DIGEST_SIZE];
    struct token *token;
    unsigned capabilities;     /* the token's ACL capabilities at this path */
    json_t *counted;           /* the record of a token with num_uses, after this use */
    const json_t *constraints; /* of the token's rule for this path, or NULL */
    uint32_t page_limit;       /* the most names that the rule lets a list return, or 0 */
    uint64_t wrap_ttl_s;       /* 0 unless the response is still to be wrapped */
    const char *issued_space;  /* set if the call has issued the credential `subject` */
    size_t charged;
    struct fields fields;          /* the parsed body for a mount's routes */
    json_t *body;                  /* the parsed body for sys/ and auth/ routes */
    struct buf certificates;       /* the client's TLS chain, for a login */
    char login_path[GATEWAY_NAME]; /* PATH of auth/PATH/..., or empty for auth/token */
    json_t *method;                /* the login method at that path, after route_resolve */
    json_t *warnings;              /* NULL if there is none */
    struct batch *batch;
    size_t items;
    struct access_measures measures;
    bool replaces;      /* a document's write also clears the fields that it omits */
    bool dry_run;       /* a document or mount is validated, not stored; a document is answered */
    bool head_only;     /* only decides whether the body may be read */
    bool role_charged;  /* a login has been charged to its role's quota */
    bool repeated;      /* already retried because the cached key was gone */
    bool warns_in_body; /* a warning turns a 204 into a 200 */
    bool enveloped;     /* `out` has results, even if the status is an error */
    unsigned status;    /* HTTP status; 0 becomes 204 */
    char headers[64];
    uint64_t retry_after_s; /* as in struct http_response */
    struct writer out;
    /* For the audit log. Any write of a mount's route is a change, without the handler's help. */
    executor_work_cb work; /* the job of call_post */
    executor_done_cb done;
    void *arg;
    bool changed, may_have_changed, reported;
    bool key_used, key_refused, key_missing; /* as a batch has found */
    uint8_t key_id[ID_SIZE];                 /* of the version that it has used */
    struct caller_receipt receipt;
};

bool route_is_allowed(const struct route *route, unsigned capabilities);
/* Sets the route, mount and arguments, or fails. */
enum err route_find(struct call *c) MUST_USE;
/* Loads the login method, if the path names one, and selects the route for its type. Blocks. */
enum err route_resolve(struct call *c) MUST_USE;

/* Adds a warning to a response that is not written yet. Repetitions are dropped. */
void call_warn(struct call *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Like call_warn, but a 204 stays, because existing programs expect that status. The
 * warning then goes to the log, and a header says so. */
void call_remark(struct call *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Replaces the response with an error. Returns ERR_REFUSED. */
enum err call_fail(struct call *c, unsigned status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
enum err call_not_found(struct call *c); /* 404 with an empty list of errors */
/* Makes `e` the response, unless it is ERR_OK or a failure is already set. */
void call_conclude(struct call *c, enum err e, const char *detail);
unsigned call_status_of(enum err e);
/* Fails if reading call->fields has found a problem. */
enum err call_check_fields(struct call *c) MUST_USE;

/* The caller writes the value of `data` between these two. */
void call_begin_data(struct call *c);
void call_end_data(struct call *c);
/* These reply with `data`, `auth` or `wrap_info`, and release that JSON value. */
enum err call_data(struct call *c, json_t *data);
enum err call_auth(struct call *c, json_t *auth);
enum err call_wrap_info(struct call *c, json_t *info);
/* Whether the response is still to be wrapped. An error is not, but a failed batch's results are.
 */
bool call_must_wrap(const struct call *c);
/* Like call_data, and repeats the fields beside `data`, as Vault's oldest routes do. */
enum err call_flat_data(struct call *c, json_t *data);
/* Answers a LIST with the sorted names, honoring `after` and `limit`. */
enum err call_list(struct call *c, const json_t *names);
/* A ringkeep_record_cb that appends the name to a JSON array. */
bool call_collect_name(void *names, const struct ringkeep_record *record);

/* Fails with status 503, and reports that the gateway's memory for requests is used up. */
enum err call_fail_memory(struct call *c);
/* Charges memory to the token's share until the call ends. Fails with status 429 if the share is
 * used up, 413 if the call alone exceeds it, and 503 if the gateway's memory is used up. Loop only.
 */
enum err call_charge(struct call *c, size_t size) MUST_USE;
/* gateway_pool_post in the caller's share. If too many jobs wait, it fails the call. */
enum err call_post(struct call *c,
                   struct gateway_pool *pool,
                   executor_work_cb work,
                   executor_done_cb done,
                   void *arg) MUST_USE;
/* Logs the call, sends its response and frees it. Loop only. */
void call_finish(struct call *c);
void call_free(struct call *c); /* without a response */

enum err sys_health(struct call *c);
enum err sys_seal_status(struct call *c);
enum err sys_leader(struct call *c);

#endif

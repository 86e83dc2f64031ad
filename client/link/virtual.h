/* SPDX-License-Identifier: Apache-2.0 */
/* Passes calls on a virtual slot up to client/ha, which repeats them on real keyrings. */
#ifndef RINGKEEP_CLIENT_LINK_VIRTUAL_H
#define RINGKEEP_CLIENT_LINK_VIRTUAL_H

#include <string.h>

#include "client/link/internal.h"
#include "client/link/state.h"

#define VIRTUAL_SUFFIX "HA group" /* the second half of a group's id */

/* VIRTUAL_X stands for ringkeep_x. */
enum virtual_op {
    /* Served by one member: */
    VIRTUAL_OPERATE,
    VIRTUAL_FINISH,
    VIRTUAL_PART,
    VIRTUAL_DIGEST,
    VIRTUAL_WRAP,
    VIRTUAL_REVEAL,
    VIRTUAL_RANDOM,
    VIRTUAL_POLICIES,
    VIRTUAL_ROLES,
    VIRTUAL_AUDIT_NOTE,
    VIRTUAL_KEY_RELEASE,
    VIRTUAL_KEY_AUTHORIZE,
    VIRTUAL_CONTEXT_LOGIN,
    VIRTUAL_CHECK,
    /* client/named/record.h and client/guard.h: */
    VIRTUAL_RECORD_GET,
    VIRTUAL_RECORD_LIST,
    VIRTUAL_RECORD_PUT,
    VIRTUAL_RECORD_GENERATE,
    VIRTUAL_RECORD_CREATE,
    VIRTUAL_RECORD_DESTROY, /* without a key, deletes the record itself */
    VIRTUAL_GUARDS,
    VIRTUAL_GRANT,
    /* Created by one member, and cloned: */
    VIRTUAL_GENERATE,
    VIRTUAL_IMPORT,
    VIRTUAL_CREATE_PUBLIC,
    VIRTUAL_UNWRAP,
    VIRTUAL_DERIVE,
    VIRTUAL_COPY,
    VIRTUAL_ENCAPSULATE,
    VIRTUAL_DECAPSULATE,
    /* Repeated on every member: */
    VIRTUAL_CHANGE,
    VIRTUAL_DESTROY,
    VIRTUAL_LOGIN,
    VIRTUAL_LOGOUT,
    VIRTUAL_LOGIN_ROLE
};

/* The arguments of a call on a virtual slot. Each operation uses only some fields. */
struct virtual_call {
    enum virtual_op op;
    const void *with;                       /* the function's argument struct or filter */
    const struct ringkeep_key *key, *other; /* set even if `with` also contains them */
    struct bytes data;                      /* input, template or password */
    uint64_t number;                        /* mechanism, role or capacity */
    bool optional; /* the caller has a fallback, so each member is asked only once */
    enum ringkeep_operation operation;
    bool token, linearizable, with_records;
    struct ringkeep_record *record; /* the record to access, or a write's condition */
    struct Ringkeep__WriteClaim *claim;
    const struct ringkeep_parts *parts;
    void *out, *second_out;
    size_t *out_size;
    ringkeep_object_cb cb;
    void *arg;
};

struct client_request;
struct ha_queue;
struct virtual_slots {
    bool only; /* real slots are hidden */
    size_t count;
    const struct ringkeep_slot *slot;
    int (*call)(struct ringkeep_client *c, const uint8_t *id, const struct virtual_call *call);
    /* Runs a destruction on a real slot, with a tombstone if the keyring is in a group. */
    enum err (*destroy)(struct ringkeep_client *c,
                        struct client_request *r,
                        const uint8_t *object_id);
    /* Calls `visit` with the client of each group's every keyring. */
    void (*each)(struct ringkeep_client *c,
                 void (*visit)(struct ringkeep_client *c, void *arg),
                 void *arg);
    void (*close)(struct ringkeep_client *c, void (*end)(struct ringkeep_client *c));
    enum err (*queue_open)(struct ringkeep_client *c,
                           const uint8_t *id,
                           unsigned depth,
                           int notifier,
                           struct ha_queue **out);
    enum err (*queue_submit)(
        struct ha_queue *q, enum virtual_op op, const void *with, ringkeep_done_cb cb, void *arg);
    unsigned (*queue_poll)(struct ha_queue *q, unsigned timeout_ms);
    unsigned (*queue_pending)(const struct ha_queue *q);
    void (*queue_watch)(struct ha_queue *q);
    void (*queue_close)(struct ha_queue *q);
};

static inline bool client_is_virtual(const struct ringkeep_client *c, const uint8_t *id)
{
    return c->groups != NULL && id != NULL &&
           memcmp(id + ID_SIZE / 2, VIRTUAL_SUFFIX, ID_SIZE / 2) == 0;
}

#define VIRTUAL_CALL(c, id, ...)                                                                   \
    (c)->groups->call(c, id, &(const struct virtual_call){ .op = __VA_ARGS__ })
#define RETURN_IF_VIRTUAL(c, id, ...)                                                              \
    if (client_is_virtual(c, id)) {                                                                \
        return VIRTUAL_CALL(c, id, __VA_ARGS__);                                                   \
    }

/* Sets the timeout of this thread's calls to group members, which then also end once every address
 * has refused to connect. 0 restores the default. Returns the old value (link/call.c). */
uint64_t client_set_group_timeout(uint64_t ms);
/* Returns ERR_UNSUPPORTED and sets the error text if `id` is a virtual slot. */
enum err client_call_real_only(const struct ringkeep_client *c, const uint8_t *id) MUST_USE;
/* ringkeep_check with a choice of consistency. (client/find.c) */
int client_find_all(struct ringkeep_client *c,
                    const uint8_t *keyring_id,
                    bool linearizable,
                    struct client_catalogue **out);
/* Opens another client for the same cluster, without HA groups (client/open.c). */
enum err client_open_cluster(const struct ringkeep_client *like,
                             struct ringkeep_client **out) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Passes calls on a virtual slot up to client/ha, which repeats them on real keyrings. */
#ifndef RINGKEEP_CLIENT_LINK_VIRTUAL_H
#define RINGKEEP_CLIENT_LINK_VIRTUAL_H

#include <string.h>

#include "client/link/internal.h"
#include "client/link/state.h"

#define VIRTUAL_SUFFIX "HA group" /* the second half of a group's id */

enum virtual_op {
#define VIRTUAL(name, ...) VIRTUAL_##name,
#define VIRTUAL_GROUP(name, ...) VIRTUAL_##name,
#include "client/link/virtual.def"
    VIRTUAL_OPS
};

/* A call on a virtual slot. The group reads the fields before the union, to choose a member and to
 * replicate the result. The union has each operation's own arguments. */
struct virtual_call {
    enum virtual_op op;
    const struct ringkeep_key *key, *other; /* set even if the union also contains them */
    struct ringkeep_record *record;         /* the record to access, or a write's condition */
    bool token;                             /* it writes a stored object */
    bool optional; /* the caller has a fallback, so each member is asked only once */
    bool partial;  /* a record's write goes ahead although a member is down */
    struct Ringkeep__WriteClaim *claim;
    const struct restriction *rules; /* RECORD_PUT: see record_put */
    ringkeep_object_cb cb;           /* receives the objects of a write */
    void *arg;
    union {
        struct {
            const struct ringkeep_use *with;
            uint8_t *out;
            size_t *size;
            const struct ringkeep_parts *state; /* for FINISH */
        } use;
        struct {
            enum ringkeep_operation operation;
            uint64_t mechanism;
            struct bytes data;
            struct ringkeep_parts *state;
        } part;
        struct {
            uint64_t mechanism;
            struct bytes data;
            struct ringkeep_parts *state;
            uint8_t *out;
            size_t *size;
        } digest;
        struct {
            const struct ringkeep_wrapping *with;
            uint8_t *out;
            size_t *size;
        } wrap;
        struct {
            uint8_t *out;
            size_t *size;
        } reveal;
        struct {
            uint8_t *out;
            size_t size;
        } random;
        struct {
            struct ringkeep_policies *out;
            uint32_t *abilities;
        } policies;
        struct {
            struct ringkeep_role *out;
            size_t capacity, *count;
            struct ringkeep_pin_bounds *bounds;
        } roles;
        struct bytes note;
        const uint8_t *authorization; /* KEY_RELEASE */
        struct {
            const uint8_t *object_id;
            struct bytes secret;
            uint8_t *out;
        } authorize; /* also CONTEXT_LOGIN */
        struct {
            struct client_catalogue **out;
            const struct ringkeep_filter *filter; /* NULL lists all objects */
            bool linearizable, confirm, with_records;
        } search;
        struct {
            unsigned flags;
            struct ringkeep_data *out;
        } get;
        struct {
            unsigned flags;
            struct record_names *out;
        } list;
        struct bytes value; /* RECORD_PUT */
        const struct record_object *create;
        const struct restrict_request *restriction;
        const struct ringkeep_keygen_params *generate; /* also RECORD_GENERATE */
        const struct ringkeep_material *material;
        struct bytes attributes;                  /* CREATE_PUBLIC, COPY and CHANGE */
        const struct ringkeep_unwrapping *unwrap; /* also DECAPSULATE */
        const struct ringkeep_derivation *derive;
        struct {
            const struct ringkeep_derivation *with;
            uint8_t *out;
            size_t *size;
        } encapsulate;
        struct {            /* set by the group */
            bool repeated;  /* another member has destroyed the object */
            bool *recorded; /* becomes true once a member has the tombstone or needs none */
        } destroy;
        struct client_guards *guards;
        struct {
            struct client_grant *out;
            const struct client_intent *intent;
        } grant;
        const struct client_credentials *login;
        struct client_login_status *status;
    };
};

/* Which keyrings of a group are visited, and what a failure at one of them means. */
enum keyrings_rule {
    KEYRINGS_ALL,       /* even those that are down; a failure ends the visit */
    KEYRINGS_PROBED,    /* the same, after another try at those, which may only be slow */
    KEYRINGS_REACHABLE, /* a failure stops none of the others, and the first is returned */
    KEYRINGS_FIRST      /* the reachable ones until one succeeds, or else the first failure */
};
struct keyring_visit {
    struct ringkeep_client *client; /* that of the keyring's cluster */
    const uint8_t *id;
    const char *name; /* LABEL@CLUSTER in a group, and otherwise NULL */
    enum err outage;  /* why the group holds it to be down */
    bool behind;      /* it is known to lack a change */
};
typedef enum err (*keyring_visit_cb)(void *arg, const struct keyring_visit *k);

struct client_health;
struct client_request;
struct transaction_attempt;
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
    /* Makes one attempt at a transaction on a virtual slot. */
    enum err (*transact)(struct transaction_attempt *x);
    /* client_each_keyring on a virtual slot. */
    enum err (*visit)(struct ringkeep_client *c,
                      const uint8_t *id,
                      enum keyrings_rule rule,
                      keyring_visit_cb cb,
                      void *arg);
    /* Returns the label of the group that a real keyring shares with others, or NULL. */
    const char *(*group_of)(struct ringkeep_client *c, const uint8_t *id);
    /* The group's part of client_check_keyring. */
    enum err (*supervise)(struct ringkeep_client *c, const uint8_t *id, struct client_health *out);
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
    enum err (*queue_submit)(struct ha_queue *q,
                             const struct virtual_call *call,
                             ringkeep_done_cb cb,
                             void *arg);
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

/* Until the end of the block, sets the timeout of this thread's calls to group members, which then
 * also end once every address has refused to connect. 0 selects the default. The timeout belongs to
 * the thread because the group calls public functions, which have no such parameter. */
#define GROUP_TIMEOUT(ms)                                                                          \
    __attribute__((cleanup(client_restore_group_timeout), unused))                                 \
    const uint64_t outer_timeout_ms = client_set_group_timeout(ms)
uint64_t client_set_group_timeout(uint64_t ms); /* returns the old value (link/call.c) */
static inline void client_restore_group_timeout(const uint64_t *ms)
{
    (void)client_set_group_timeout(*ms);
}
static inline uint64_t client_group_timeout(void)
{
    GROUP_TIMEOUT(0);
    return outer_timeout_ms;
}
/* Calls `cb` for the keyrings of a group in their order, or once for a real keyring. A failure's
 * text names the member.  (client/keyrings.c) */
enum err client_each_keyring(struct ringkeep_client *c,
                             const uint8_t *id,
                             enum keyrings_rule rule,
                             keyring_visit_cb cb,
                             void *arg) MUST_USE;
/* Returns ERR_UNSUPPORTED and sets the error text if `id` is a virtual slot. */
enum err client_call_real_only(const struct ringkeep_client *c, const uint8_t *id) MUST_USE;
/* ringkeep_check with a choice of consistency, as in ringkeep_filter. (client/find.c) */
int client_find_all(struct ringkeep_client *c,
                    const uint8_t *keyring_id,
                    bool linearizable,
                    bool confirm,
                    struct client_catalogue **out);
/* Opens another client for the same cluster, without HA groups (client/open.c). */
enum err client_open_cluster(const struct ringkeep_client *like,
                             struct ringkeep_client **out) MUST_USE;

#endif

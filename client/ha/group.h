/* SPDX-License-Identifier: Apache-2.0 */
/* An HA group at run time (docs/internals/ha-groups.md). Each member has a private client, so the
 * group's login is independent of the real slots'. Sets of members are bit masks. */
#ifndef RINGKEEP_CLIENT_HA_GROUP_H
#define RINGKEEP_CLIENT_HA_GROUP_H

#include "client/base/text.h"
#include "client/ha/file.h"
#include "client/link/virtual.h"

struct ha_member {
    struct ringkeep_client *client;
    const uint8_t *id;
    char name[LIMIT_LABEL + 8]; /* LABEL@CLUSTER */
    unsigned bit;
    bool standby;
    _Atomic int error;         /* 0: reachable */
    _Atomic unsigned ahead_of; /* the members that its markers name */
    _Atomic unsigned busy;
    _Atomic bool logging_in;
    _Atomic uint64_t uses;
};

struct ha_group {
    struct ringkeep_client *root;
    const struct ha_definition *definition;
    unsigned count, all;
    struct ha_member member[RINGKEEP_HA_MEMBERS];
    _Atomic unsigned role, turn;
    _Atomic uint64_t check_at_ms, sync_at_ms;
    /* Under the root client's lock: */
    struct secret password;
    struct ha_handle *handles;
    size_t handle_count, handle_capacity;
    struct client_catalogue *real, *translated; /* the last full list */
};
/* NOLINTNEXTLINE(bugprone-macro-parentheses): m is declared here */
#define HA_EACH(g, m) for (struct ha_member *m = (g)->member; m < (g)->member + (g)->count; m++)

/* -- open.c -- */
typedef enum err (*ha_open_cb)(const char *config, unsigned cluster, struct ringkeep_client **out);
/* Sets c->groups if the client has any. */
enum err ha_open(struct ringkeep_client *c, ha_open_cb open_cluster) MUST_USE;
/* Close the group also after an error. */
enum err ha_group_open(struct ringkeep_client *c,
                       const struct ha_definition *d,
                       ha_open_cb open_cluster,
                       struct ha_group *g) MUST_USE;
void ha_group_close(struct ha_group *g, void (*end)(struct ringkeep_client *c));

/* -- member.c -- */
/* If e means that the member cannot serve now, records that and returns true. */
bool ha_failed(struct ha_group *g, struct ha_member *m, enum err e);
/* Adds the member's name and a remark to the thread's error text. Returns e. */
enum err ha_blame(const struct ha_member *m, enum err e, const char *remark);
enum err ha_ping(const struct ha_member *m, uint64_t ms) MUST_USE;
unsigned ha_behind(struct ha_group *g);
/* The best member outside `skip`, or NULL. Without `balance`, the file's order decides. */
struct ha_member *ha_choose(struct ha_group *g, unsigned skip, bool balance);

/* -- journal.c -- */
#define HA_TOMBSTONES "ha-destroyed" /* a space of records */
enum ha_kind { HA_OBJECT, HA_TOMBSTONE, HA_FORGED, HA_RECORD };
bool ha_is_record(const struct ringkeep_object *o);
/* id receives the object that a tombstone is for, and otherwise the object's own id. */
enum ha_kind ha_kind_of(const struct ha_group *g,
                        const struct ringkeep_object *o,
                        uint8_t id[ID_SIZE]);
enum err ha_tombstone_put(const struct ha_group *g,
                          const struct ha_member *at,
                          const uint8_t *object_id) MUST_USE;
enum err ha_tombstone_delete(const struct ha_group *g,
                             const struct ha_member *at,
                             const uint8_t *object_id) MUST_USE;
/* Records at one member that others have missed a change. */
enum err ha_markers_put(struct ha_group *g, struct ha_member *at, unsigned behind) MUST_USE;
struct ha_markers {
    struct ha_group *group;
    unsigned behind;
    uint64_t revision[RINGKEEP_HA_MEMBERS];
};
enum err ha_markers_read(struct ha_group *g, struct ha_member *at, struct ha_markers *out) MUST_USE;
/* Deletes these members' markers, unless they were written again since `seen`. */
enum err ha_markers_clear(struct ha_member *at,
                          const struct ha_markers *seen,
                          unsigned members) MUST_USE;

/* -- health.c -- */
enum err ha_login(struct ha_group *g, unsigned role, struct bytes password) MUST_USE;
enum err ha_logout(struct ha_group *g);
unsigned ha_login_role(struct ha_group *g);
/* Contacts these members, waiting up to ms for each. Returns the reachable ones among them. */
unsigned ha_check(struct ha_group *g, unsigned members, uint64_t ms);

/* -- sync.c -- */
enum err ha_synchronize(struct ha_group *g, struct ringkeep_ha_sync *report) MUST_USE;
/* Runs the health check and automatic recovery when they are due. */
void ha_maintain(struct ha_group *g);

/* -- objects.c -- */
/* Copies of the objects that one call returned. */
struct ha_objects {
    unsigned count;
    enum err error;
    struct ringkeep_object object[LIMIT_OBJECTS_PER_COMMAND];
    struct buf attributes[LIMIT_OBJECTS_PER_COMMAND], blob[LIMIT_OBJECTS_PER_COMMAND];
};
bool ha_objects_keep(void *objects, const struct ringkeep_object *o);
void ha_objects_drop(struct ha_objects *x);
#define HA_OBJECTS_SCOPED __attribute__((cleanup(ha_objects_drop))) struct ha_objects
/* A session object's virtual blob holds one blob per member. */
enum err ha_blob_add(struct buf *all, unsigned bit, struct bytes blob) MUST_USE;
/* The key as one member knows it. False: it has no copy. A NULL key leaves *out unchanged. */
bool ha_key_at(const struct ringkeep_key *key, unsigned bit, struct ringkeep_key *out);
enum err ha_handle_of(struct ha_group *g, const uint8_t id[ID_SIZE], uint64_t *out) MUST_USE;
bool ha_handle_find(struct ha_group *g, uint64_t handle, uint8_t id[ID_SIZE]);
/* The same list with virtual handles, and without records. */
enum err ha_translate(struct ha_group *g,
                      struct client_catalogue *real,
                      bool cache,
                      struct client_catalogue **out) MUST_USE;

/* -- forward.c -- */
enum err ha_forward(const struct ha_member *m, const struct virtual_call *call) MUST_USE;
bool ha_is_slow(const struct virtual_call *call);
/* Whether another member may succeed where a healthy one returned e. */
bool ha_is_elsewhere(enum err e);
/* Runs the call at the best member, with failover. */
enum err ha_serve(struct ha_group *g,
                  const struct virtual_call *call,
                  struct ha_member **by) MUST_USE;

/* -- call.c -- */
enum err ha_call(struct ha_group *g, const struct virtual_call *call) MUST_USE;

/* -- queue.c -- */
enum err ha_queue_open(struct ha_group *g,
                       unsigned depth,
                       int epoll,
                       struct ha_queue **out) MUST_USE;
enum err ha_queue_submit(struct ha_queue *q,
                         enum virtual_op op,
                         const void *with,
                         ringkeep_done_cb cb,
                         void *arg) MUST_USE;
unsigned ha_queue_poll(struct ha_queue *q, unsigned timeout_ms);
unsigned ha_queue_pending(const struct ha_queue *q);
void ha_queue_watch(struct ha_queue *q);
void ha_queue_close(struct ha_queue *q);

#endif

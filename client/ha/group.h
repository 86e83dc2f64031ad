/* SPDX-License-Identifier: Apache-2.0 */
/* An HA group at run time. Each member has a private client, so the group's login is independent of
 * the real slots'. Sets of members are bit masks.
 *
 * call.c dispatches each call on the group's slot. A read or a key's use goes to one member
 * (forward.c), and a write to every reachable one (write.c, records.c, transaction.c). journal.c
 * notes in those members what the others have missed, because no cluster would remember it.
 * compare.c finds where the members differ, verdict.c decides which of them may still serve a key,
 * and sync.c repairs the rest.
 *
 * A group is built from cloning and records; clusters know nothing of it. A function that
 * supports virtual slots starts with RETURN_IF_VIRTUAL. The group's id is 8 bytes of
 * SHA-256(label), then `HA group`. It keeps records in these spaces:
 *
 *   `ha-destroyed`
 *       Name, with ids in hex: Object id, then 16 bytes of HMAC-SHA-256(secret, object id)
 *       Value: An optional fingerprint, then the client's time (u64 Unix seconds); empty in 0.4.0
 *       Meaning: A tombstone. With a fingerprint, it destroys only that key. With a wrong tag, the
 *         object is reported, and neither copied nor destroyed.
 *   `ha-destroyed`
 *       Name, with ids in hex: `state-` and an object id
 *       Value: An attribute list with the sealed state
 *       Meaning: The last state of a destroyed key (protection.c).
 *   `ha-behind`
 *       Name, with ids in hex: `settings-` and the id of a named key's record
 *       Value: The key's name
 *       Meaning: Its settings were changed while a member was down (split.c).
 *   `ha-behind`
 *       Name, with ids in hex: Keyring id
 *       Meaning: A marker: that member missed a write. It is excluded unless a comparison finds
 *         it safe. Synchronization deletes only the revision that it read at its start.
 *   `ha-behind`
 *       Name, with ids in hex: `rules-` and a keyring id
 *       Meaning: That member's approval rules, if this one lacks any for keys.
 *   `ha-behind`
 *       Name, with ids in hex: `checkpoint`
 *       Meaning: The result of a comparison.
 *   `ha-behind`
 *       Name, with ids in hex: `since`
 *       Value: A handle (u64), or 2^64 - 1 in a keyring that has left its group
 *       Meaning: Destructions without a tombstone count only after that handle (unrecorded.c).
 *
 * A tombstone precedes the destruction, and counts only where the object is gone. A named key's
 * record has none: it ends with its versions. An object with a higher handle than its member's
 * tombstone was brought back, and is kept but not copied. So is one whose member has no tombstone,
 * if its generation is later than the time in another member's. sync_unrecorded.c withdraws the
 * tombstones where the clusters confirm that the return came last.
 *
 * A handle derives from the object id; on a collision, the process takes the next free number. A
 * session object's blob is a list with one entry per member: u16 member bit, `HA`, u32 size
 * (little-endian), and that member's blob. */
#ifndef RINGKEEP_CLIENT_HA_GROUP_H
#define RINGKEEP_CLIENT_HA_GROUP_H

#include "client/base/text.h"
#include "client/guard.h"
#include "client/ha/difference.h"
#include "client/ha/file.h"
#include "client/ha/open.h"
#include "client/link/staging.h"
#include "client/link/virtual.h"
#include "client/named/record.h"
#include "proto/key/restriction.h"
#include "proto/stored/destroys.h"

struct ha_member {
    struct ha_group *group;
    struct ringkeep_client *client;
    const uint8_t *id;
    char name[LIMIT_LABEL + 8]; /* LABEL@CLUSTER */
    unsigned bit;
    bool standby;
    _Atomic int error;         /* last failure, or 0 if reachable */
    _Atomic unsigned ahead_of; /* members that its markers list as having missed a write */
    _Atomic unsigned busy;
    _Atomic uint64_t uses;
    _Atomic unsigned permissive; /* number of key-use policies at their looser value */
    _Atomic bool knows_rules;
    struct client_guards guards; /* approval rules; protected by the root client's lock */
};

struct ha_guard_entry {
    uint8_t id[ID_SIZE];
    uint64_t epoch;
    unsigned weaker;
};

struct ha_group {
    struct ringkeep_client *root;
    const struct ha_definition *definition;
    unsigned count, all;
    struct ha_member member[RINGKEEP_HA_MEMBERS];
    /* Optional. Receives what a synchronization notes about a key that it did not refuse. */
    void (*on_warning)(void *report_arg, const char *member, const char *text);
    _Atomic unsigned role, turn;
    _Atomic bool reads_file; /* the login's source is SOURCE_FILE */
    _Atomic uint64_t check_at_ms, sync_at_ms, recall_at_ms;
    /* From the last comparison: */
    _Atomic unsigned stale, avoided; /* the members in any row's `behind` and `avoid` */
    _Atomic unsigned verified;       /* members that may serve despite a marker */
    _Atomic size_t lasting;          /* differences that the previous comparison also saw */
    _Atomic size_t unrepaired;       /* differences left by the last automatic synchronization */
    _Atomic unsigned unguarded;      /* members that lack another member's key approval rule */
    _Atomic bool rules_changed;
    /* Under the root client's lock: */
    struct ha_baseline baseline;
    uint64_t comparisons, published, guard_epoch;
    struct ha_guard_entry guard_cache[LIMIT_HA_GUARD_CACHE];
    struct ha_handle *handles;
    size_t handle_count, handle_capacity;
    struct client_catalogue *real, *translated; /* cached listing, with real and virtual handles */
};
/* NOLINTNEXTLINE(bugprone-macro-parentheses): m is declared here */
#define HA_EACH(g, m) for (struct ha_member *m = (g)->member; m < (g)->member + (g)->count; m++)

/* NOLINTBEGIN(bugprone-macro-parentheses): the same */
#define HA_EACH_OF(g, set, m)                                                                      \
    for (struct ha_member *m = ha_next(g, set, NULL); m != NULL; m = ha_next(g, set, m))
/* NOLINTEND(bugprone-macro-parentheses) */

static inline struct ha_member *ha_next(struct ha_group *g,
                                        unsigned set,
                                        const struct ha_member *after)
{
    set &= g->all & (after != NULL ? ~(2 * after->bit - 1) : ~0u);
    if (set == 0) {
        return NULL;
    }
    return &g->member[__builtin_ctz(set)];
}
static inline unsigned ha_index(const struct ha_member *m)
{
    return (unsigned)__builtin_ctz(m->bit);
}
static inline unsigned ha_first_of(unsigned set)
{
    return set & (~set + 1);
}
static inline bool ha_is_user(const struct ha_group *g)
{
    return g->role != 0 && g->role != RINGKEEP_ROLE_KRSO;
}

/* -- open.c -- */
/* Returns the group with this virtual keyring id, or NULL. */
struct ha_group *ha_find(struct ringkeep_client *c, const uint8_t *id);
/* Opens a client for each member. The caller must call ha_group_close even after an error. */
enum err ha_group_open(struct ringkeep_client *c,
                       const struct ha_definition *d,
                       ha_open_cb open_cluster,
                       struct ha_group *g) MUST_USE;
void ha_group_close(struct ha_group *g, void (*end)(struct ringkeep_client *c));

/* -- member.c -- */
/* If e means that the member cannot serve now, records that and returns true. */
bool ha_failed(struct ha_group *g, struct ha_member *m, enum err e);
/* A step for m may also read from other members. Returns the one whose outage has just ended that
 * step with e, or else m. */
struct ha_member *ha_failure_origin(struct ha_group *g, struct ha_member *m, enum err e);
/* Applies ha_failed to the origin of a failure, which may be the source of the copy. */
bool ha_copy_failed(struct ha_group *g, struct ha_member *target, enum err e);
/* Adds the member's name and a remark to the thread's error text. Returns e. */
enum err ha_blame(const struct ha_member *m, enum err e, const char *remark);
/* Sets the thread's error text to the cause, followed by the command that repairs the group. */
void ha_members_differ(const struct ha_group *g, const char *cause);
/* Applies ha_failed and ha_blame to the origin of an error, and returns e. */
enum err ha_result(struct ha_group *g, struct ha_member *m, enum err e) MUST_USE;
/* Both read the member's policies within `ms`, and return ERR_REFUSED for a strict keyring. */
enum err ha_policies(const struct ha_member *m,
                     uint64_t ms,
                     struct ringkeep_policies *out) MUST_USE;
enum err ha_ping(const struct ha_member *m, uint64_t ms) MUST_USE;
enum err ha_fetch(const struct ha_member *m, const uint8_t *id, struct buf *attributes) MUST_USE;
/* Reads a member's record. An absent one has revision 0 and an empty value. value may be NULL. */
enum err ha_record_read(const struct ha_member *m,
                        struct ringkeep_record *r,
                        unsigned flags,
                        struct buf *value) MUST_USE;
unsigned ha_reachable(struct ha_group *g);
unsigned ha_marked(struct ha_group *g);
/* Returns the members that a comparison found behind, or that are marked and not yet verified. */
unsigned ha_behind(struct ha_group *g);
/* How ha_choose ranks members. Each value adds criteria to the previous; file order breaks ties. */
enum ha_choice {
    HA_IN_ORDER,
    HA_CURRENT,
    HA_STRICTEST,
    HA_BALANCED,
    HA_BY_STORAGE /* only in client/link/virtual.def */
};
/* The best member outside `skip`, or NULL. */
struct ha_member *ha_choose(struct ha_group *g, unsigned skip, enum ha_choice choice);

/* The members that this thread's writes have missed, in the group that it changed last. */
void ha_missed_add(const struct ha_group *g, unsigned members);
unsigned ha_missed_take(const struct ha_group *g);

/* -- protection.c -- */
/* Keeps the state of a key that is about to be destroyed, if another copy may lack it. */
enum err ha_last_state_put(const struct ha_member *at,
                           const uint8_t id[ID_SIZE],
                           struct restriction state) MUST_USE;
/* Deletes the last states that have no tombstone. */
enum err ha_last_states_prune(struct ha_member *at) MUST_USE;
/* Whether the group uses a protected copy of an object that another member has destroyed. */
enum err ha_protection_wins(struct ha_group *g,
                            unsigned present,
                            const struct ha_difference *r,
                            bool *out) MUST_USE;

/* split.c: precedes a change of a named key's settings that will miss a member. */
enum err ha_split_mark(struct ha_group *g,
                       const uint8_t record_id[ID_SIZE],
                       const char *key) MUST_USE;

/* -- visit.c -- */
enum err ha_visit(struct ha_group *g,
                  enum keyrings_rule rule,
                  keyring_visit_cb cb,
                  void *arg) MUST_USE;

/* -- journal.c -- */
#define HA_TOMBSTONES (stored_row(STORED_HA_TOMBSTONE)->space)
#define HA_MARKERS (stored_row(STORED_HA_MARKER)->space)
bool ha_is_record(const struct ringkeep_object *o);
/* Classifies an object. `id` receives a tombstone's target, or else the object's own id. */
enum ha_kind ha_kind_of(const struct ha_group *g,
                        const struct ringkeep_object *o,
                        uint8_t id[ID_SIZE]);
void ha_tombstone_id(const struct ha_group *g, const uint8_t *object_id, uint8_t out[ID_SIZE]);
/* Makes the member's transaction conflict with a new tombstone for an object that it stores. The
 * first member's commit shows the object, so another caller can destroy it before this one's. */
enum err ha_tombstone_guard(const struct ha_member *at, const uint8_t *object_id) MUST_USE;
enum err ha_tombstone_put(const struct ha_group *g,
                          const struct ha_member *at,
                          const uint8_t *object_id) MUST_USE;
/* Writes the tombstone of an earlier destruction. `fingerprint` may be empty. */
enum err ha_tombstone_record(const struct ha_group *g,
                             const struct ha_member *at,
                             const uint8_t *object_id,
                             struct bytes fingerprint,
                             uint64_t destroyed_s) MUST_USE;
/* Copies a tombstone with its fingerprint, without which it would match any key. */
enum err ha_tombstone_copy(const struct ha_group *g,
                           const struct ha_member *from,
                           const struct ha_member *to,
                           const uint8_t *object_id) MUST_USE;
enum err ha_tombstone_delete(const struct ha_group *g,
                             const struct ha_member *at,
                             const uint8_t *object_id) MUST_USE;
enum err ha_tombstone_find(const struct ha_group *g,
                           const struct ha_member *at,
                           const uint8_t *object_id) MUST_USE;
/* Returns ERR_REFUSED if the member's tombstone for this id has another key's fingerprint.
 * Lowers *destroyed_s to the tombstone's time, if it has one. */
enum err ha_tombstone_check(const struct ha_group *g,
                            const struct ha_member *at,
                            const uint8_t *object_id,
                            struct bytes attributes,
                            uint64_t *destroyed_s) MUST_USE;
/* Returns ERR_REFUSED if the member stored this object after its own tombstone for it or, if it has
 * none, after destroyed_s. */
enum err ha_tombstone_check_order(const struct ha_group *g,
                                  const struct ha_member *at,
                                  const struct ringkeep_object *o,
                                  uint64_t destroyed_s) MUST_USE;
/* Adds a row for each of the member's tombstones that has a valid HMAC. */
enum err ha_tombstones_list(const struct ha_group *g,
                            const struct ha_member *at,
                            struct ha_baseline *out) MUST_USE;
/* A destruction at one member. Its tombstone is written first, so a crash cannot lose it. */
struct ha_destruction {
    const struct ha_group *group;
    const struct ha_member *at;
    const uint8_t *object_id;
    bool exempt;  /* this kind needs no tombstone */
    bool created; /* this destruction wrote the tombstone */
};
enum err ha_destruction_begin(struct ha_destruction *d) MUST_USE;
/* Removes the new tombstone if the destruction was refused. After a success, writes the tombstone
 * if it is still missing, and returns the result of that write. */
enum err ha_destruction_end(struct ha_destruction *d, enum err outcome) MUST_USE;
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

/* -- unrecorded.c -- */
#define HA_SINCE "since"
/* Adds to the rows the destructions that only a member's cluster has recorded. It skips the rows
 * that have one of the flags in `skip`. */
enum err ha_unrecorded_find(struct ha_group *g,
                            unsigned present,
                            struct ha_difference *rows,
                            size_t count,
                            unsigned skip) MUST_USE;
enum err ha_destruction_read(struct ha_member *at,
                             const uint8_t id[ID_SIZE],
                             struct destruction *out) MUST_USE;
/* Notes this moment in the member's history. *out is 0 if no destruction precedes it. */
enum err ha_since_begin(const struct ha_member *at, uint64_t *out) MUST_USE;
/* Makes the group ignore the unrecorded destructions before that moment. */
enum err ha_since_advance(const struct ha_member *at, uint64_t moment) MUST_USE;
/* A keyring's destructions count from when it joins until it leaves. */
enum err ha_since_join(const struct ha_member *at) MUST_USE;
enum err ha_since_leave(const struct ha_member *at) MUST_USE;
bool ha_has_left(const struct ha_member *at);

/* -- attributes.c -- */
/* The attributes of an object, or the value of a record, by member. */
struct ha_copies {
    struct buf of[RINGKEEP_HA_MEMBERS];
    unsigned holders;
    unsigned preferred; /* index of the first holder without a marker */
    unsigned outdated;  /* holders whose cluster can hold only the guards of these states */
};
uint64_t ha_attributes_digest(struct bytes attributes);
/* Whether copy `index` lacks some of the merged state. *out is the state that it must adopt. */
bool ha_restriction_missed(const struct ha_copies *x, unsigned index, struct restriction *out);
/* Collects the attribute changes that copy `index` needs. Sets *weaker if one is a restriction. */
enum err ha_attributes_missed(const struct ha_copies *x,
                              unsigned index,
                              struct buf *changes,
                              bool *weaker) MUST_USE;
struct restriction ha_merged_restriction(const struct ha_copies *x);

/* -- verdict.c -- */
void ha_copies_drop(struct ha_copies *x);
#define HA_COPIES_SCOPED __attribute__((cleanup(ha_copies_drop))) struct ha_copies
enum err ha_copies_read(struct ha_group *g,
                        unsigned members,
                        const struct ha_difference *r,
                        struct ha_copies *out) MUST_USE;
/* Asks the members for the object and its tombstone. */
enum err ha_verdict_look_up(struct ha_group *g, unsigned present, struct ha_difference *r) MUST_USE;
/* Compares the copies of one object, and sets r->behind, r->avoid and r->flags. */
enum err ha_verdict(struct ha_group *g, unsigned present, struct ha_difference *r) MUST_USE;

/* -- checkpoint.c -- */
enum err ha_checkpoint_load(struct ha_group *g, unsigned members, struct ha_baseline *out) MUST_USE;
enum err ha_checkpoint_save(struct ha_group *g, const struct ha_baseline *b) MUST_USE;

/* -- compare.c -- */
enum ha_depth {
    HA_PROBE, /* compares only if a member has become reachable again */
    HA_ROUTINE,
    HA_EXACT, /* lists all objects if the change history is inconclusive */
    HA_LINEARIZABLE
};
/* Compares the `present` members, and stores the result in *out and as the group's baseline. */
enum err ha_compare(struct ha_group *g,
                    unsigned present,
                    enum ha_depth depth,
                    struct ha_baseline *out) MUST_USE;
/* Returns the object's row from the last comparison, or zeros if the members agreed. No I/O. */
struct ha_difference ha_difference_of(struct ha_group *g, const uint8_t id[ID_SIZE]);
/* Compares again if the members differed on this object. Call it after writing the object. */
void ha_difference_refresh(struct ha_group *g, const uint8_t id[ID_SIZE]);

/* -- settings.c -- */
enum err ha_settings_read(struct ha_group *g,
                          struct ha_member *m,
                          const struct ringkeep_policies *p) MUST_USE;
/* Records each member's approval rules at the members that lack them, so that the rules are still
 * known while that member is unreachable. */
void ha_settings_share(struct ha_group *g, unsigned reachable);
/* The members that guard this key less strictly than another. Call it only if g->unguarded. */
unsigned ha_settings_weaker(struct ha_group *g, const uint8_t id[ID_SIZE]);
typedef void (*ha_text_cb)(void *arg, const char *text);
enum err ha_settings_differences(struct ha_group *g, ha_text_cb cb, void *arg) MUST_USE;

/* -- approval.c: client/guard.h on a virtual slot -- */
enum err ha_guards_read(struct ha_group *g, struct client_guards *out) MUST_USE;
enum err ha_grant_begin(struct ha_group *g,
                        struct client_grant *grant,
                        const struct client_intent *intent) MUST_USE;

/* -- password.c -- */
/* Logs in at the members, and succeeds if any accepts. Each member's `error` gets its result. */
enum err ha_password_present(struct ha_group *g,
                             const struct client_credentials *with,
                             uint64_t ms) MUST_USE;
/* Begins a pending login at every member. */
enum err ha_password_defer(struct ha_group *g, const struct client_credentials *given) MUST_USE;

/* -- health.c: client/login.h on a virtual slot -- */
enum err ha_login(struct ha_group *g, const struct client_credentials *with) MUST_USE;
enum err ha_login_defer(struct ha_group *g, const struct client_credentials *with) MUST_USE;
enum err ha_login_complete(struct ha_group *g) MUST_USE;
enum err ha_logout(struct ha_group *g);
struct client_login_status ha_login_status(struct ha_group *g);
/* Contacts these members, waiting up to ms for each, and updates their `error`. Then compares all
 * reachable ones, and returns the result of that. */
enum err ha_check(struct ha_group *g, unsigned members, uint64_t ms, enum ha_depth depth);

/* -- sync.c, sync_keys.c -- */
enum err ha_synchronize(struct ha_group *g, struct ringkeep_ha_sync *report) MUST_USE;
/* sync_unrecorded.c: gives every destruction so far its tombstone, so that deleting a tombstone
 * withdraws it. It needs all members. */
enum err ha_record_destructions(struct ha_group *g) MUST_USE;
enum err ha_lacks_masking_key(struct ha_group *g,
                              struct ha_member *m,
                              struct ha_member *source,
                              bool *out) MUST_USE;

/* -- recovery.c -- */
/* Whether a client that is logged in with this role synchronizes the group by itself. */
bool ha_recovers(const struct ha_definition *d, unsigned role);
/* Runs the health check and automatic recovery when they are due. */
void ha_maintain(struct ha_group *g);
/* Before something is reported as missing: asks whether a write has skipped a member since the last
 * check. Returns true if one has, and the members were compared again. */
bool ha_catch_up(struct ha_group *g);
/* Completes the login, runs the check and recovery now, and reports each member's problem. Regular
 * calls keep that work out of application calls. */
enum err ha_supervise(struct ha_group *g, struct client_health *out) MUST_USE;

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
/* Appends one member's blob to a session object's virtual blob, which holds one per member. */
enum err ha_blob_add(struct buf *all, unsigned bit, struct bytes blob) MUST_USE;
/* Translates a key for one member, or returns false if it has no copy. A NULL key is a no-op. */
bool ha_key_at(const struct ringkeep_key *key, unsigned bit, struct ringkeep_key *out);
enum err ha_handle_of(struct ha_group *g, const uint8_t id[ID_SIZE], uint64_t *out) MUST_USE;
bool ha_handle_find(struct ha_group *g, uint64_t handle, uint8_t id[ID_SIZE]);

/* -- search.c -- */
/* Returns the bit of the member in `sources` whose copy a search shows, or 0 to hide the object. */
unsigned ha_search_source(struct ha_group *g,
                          const uint8_t id[ID_SIZE],
                          unsigned server,
                          unsigned sources);
enum err ha_search(struct ha_group *g, const struct virtual_call *call) MUST_USE;

/* -- attempt.c -- */
/* A VIRTUAL row of client/link/virtual.def, which explains the values. */
enum ha_speed { HA_SPEED_FAST, HA_SPEED_SLOW, HA_SPEED_BY_STORAGE, HA_SPEED_BY_USE };
enum ha_replication {
    HA_REPLICATE_NONE,
    HA_REPLICATE_CLONE,
    HA_REPLICATE_RECREATE,
    HA_REPLICATE_REUSE,
    HA_REPLICATE_REPEAT,
    HA_REPLICATE_RECORD
};
enum ha_access { HA_PRIVATE, HA_PUBLIC };
struct ha_operation {
    int (*at_member)(const struct ha_member *m, const struct virtual_call *call);
    enum ha_choice choice;
    enum ha_speed speed;
    enum ha_replication replication;
    enum ha_access access;
};
const struct ha_operation *ha_operation_of(const struct virtual_call *call);
bool ha_is_slow(const struct virtual_call *call);
/* The only way to run a call at a member. Logs in there if that is necessary and allowed, and gives
 * up if the member is unresponsive for `ms`. */
enum err ha_attempt(struct ha_member *m, const struct virtual_call *call, uint64_t ms) MUST_USE;

/* -- forward.c -- */
/* Returns the members that must not use this key. `key` may be NULL. */
unsigned ha_avoid(struct ha_group *g, const struct ringkeep_key *key);
/* Whether the member is current and strict enough for the call. */
bool ha_may_serve(const struct ha_member *m, const struct virtual_call *call);
/* record_check_majority for a group. It sends nothing. */
enum err ha_majority(struct ha_group *g, const struct virtual_call *call) MUST_USE;
/* Whether another member may succeed where a healthy one returned e. */
bool ha_may_succeed_elsewhere(enum err e);
/* Runs the call at the best member, with failover. */
enum err ha_serve(struct ha_group *g,
                  const struct virtual_call *call,
                  struct ha_member **by) MUST_USE;

/* -- write.c -- */
enum err ha_check_writer(const struct ha_group *g) MUST_USE;
/* Performs a write at `first` (the best member if NULL), then replicates it to the others. */
enum err ha_write(struct ha_group *g,
                  const struct virtual_call *call,
                  struct ha_member *first) MUST_USE;

/* -- records.c -- */
/* A copy of a credential could outlive its revocation, so only the first member has it. */
bool ha_is_credential(const struct ringkeep_record *r);
uint64_t ha_revision_of(const struct ha_member *m, uint64_t handle);
enum err ha_record_call(struct ha_group *g, const struct virtual_call *call) MUST_USE;

/* -- transaction.c -- */
enum err ha_transact(struct transaction_attempt *x) MUST_USE;
bool ha_is_staging(const struct ha_group *g);
/* Notes what a member has decided for the group, so that it commits first. True if that is new. */
enum ha_rank { HA_RANK_NONE, HA_RANK_OBJECT, HA_RANK_RECORD };
bool ha_staging_rank(const struct ha_member *m, enum ha_rank rank);
/* Fails the transaction at members that lack one of its writes, and returns `refusal`. If that is
 * ERR_OK, they had an outage, and the transaction starts again. */
enum err ha_staging_missed(struct ha_group *g, unsigned members, enum err refusal) MUST_USE;

/* -- call.c -- */
enum err ha_call(struct ha_group *g, const struct virtual_call *call) MUST_USE;

/* -- queue.c -- */
enum err ha_queue_open(struct ha_group *g,
                       unsigned depth,
                       int notifier,
                       struct ha_queue **out) MUST_USE;
enum err ha_queue_submit(struct ha_queue *q,
                         const struct virtual_call *call,
                         ringkeep_done_cb cb,
                         void *arg) MUST_USE;
unsigned ha_queue_poll(struct ha_queue *q, unsigned timeout_ms);
unsigned ha_queue_pending(const struct ha_queue *q);
void ha_queue_watch(struct ha_queue *q);
void ha_queue_close(struct ha_queue *q);

#endif

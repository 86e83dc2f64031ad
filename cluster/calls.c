/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the asynchronous calls of cluster.h and the lease check. Callers on the cluster's loop
 * are served directly. Callers on another loop (consensus_thread.h) send a message, and their
 * callback runs on their own loop. */
#include <stdio.h>
#include <stdlib.h>

#include "base/address.h"
#include "cluster/limits.h"
#include "cluster/consensus_thread.h"
#include "proto/policy.h"

/* The limit on pending calls from the callers' loop, equal to what the cluster's loop accepts. */
#define MAX_CALLS (LIMIT_PROPOSALS + LIMIT_INDEX_WAITERS + LIMIT_SETTLING)

struct call {
    struct message message;
    struct cluster *c;
    enum err (*begin)(struct call *k); /* runs on the cluster's loop */
    struct buf command;
    uint64_t index;
    unsigned timeout_ms;
    replica_outcome_cb outcome_cb;
    replica_index_cb index_cb;
    void *arg;
    enum err error;
    struct outcome outcome;
};

/* -- passing calls between the loops -- */

static void deliver_answer(struct message *l)
{
    struct call *k = (struct call *)(void *)l;
    k->c->outside->calls--;
    if (k->outcome_cb != NULL) {
        k->outcome_cb(k->arg, k->error, k->error == ERR_OK ? &k->outcome : NULL);
    } else {
        k->index_cb(k->arg, k->error, k->index);
    }
    buf_drop(&k->command);
    free(k);
}

static void answer(struct call *k, enum err e)
{
    k->error = e;
    k->message.open = deliver_answer;
    outside_notify(k->c, &k->message);
}

static void on_outcome(void *arg, enum err e, const struct outcome *outcome)
{
    struct call *k = arg;
    if (e == ERR_OK) {
        k->outcome = *outcome;
    }
    answer(k, e);
}

static void on_index(void *arg, enum err e, uint64_t index)
{
    struct call *k = arg;
    k->index = index;
    answer(k, e);
}

static void run_call(struct message *l)
{
    struct call *k = (struct call *)(void *)l;
    const enum err e = k->begin(k);
    if (e != ERR_OK) {
        answer(k, e);
    }
}

/* Posts a call to the cluster's loop. Without `begin`, posts its result to the callers' loop. */
static enum err post(struct cluster *c, const struct call *call, struct bytes command)
{
    struct outside *o = c->outside;
    if (o->calls >= MAX_CALLS) {
        return ERR_BUSY;
    }
    struct call *k = malloc(sizeof *k);
    if (k == NULL) {
        return ERR_NOMEM;
    }
    *k = *call;
    k->c = c;
    k->message.open = k->begin != NULL ? run_call : deliver_answer;
    const enum err e = buf_append(&k->command, command, LIMIT_COMMAND);
    if (e != ERR_OK) {
        free(k);
        return e;
    }
    o->calls++;
    mailbox_put(k->begin != NULL ? &o->in : &o->out, &k->message);
    return ERR_OK;
}

/* -- writes and reads ------------------------------------------------------------------------ */

static enum err begin_propose(struct call *k)
{
    return forward_propose(k->c, buf_bytes(&k->command), k->timeout_ms, on_outcome, k);
}

enum err cluster_propose(
    struct cluster *c, struct bytes command, unsigned timeout_ms, replica_outcome_cb cb, void *arg)
{
    if (!outside_is_caller(c)) {
        return forward_propose(c, command, timeout_ms, cb, arg);
    }
    const struct call k = {
        .begin = begin_propose, .timeout_ms = timeout_ms, .outcome_cb = cb, .arg = arg
    };
    return post(c, &k, command);
}

static enum err send_index(struct cluster *c,
                           enum err (*begin)(struct call *k),
                           uint64_t index,
                           unsigned timeout_ms,
                           replica_index_cb cb,
                           void *arg)
{
    const struct call k = {
        .begin = begin, .index = index, .timeout_ms = timeout_ms, .index_cb = cb, .arg = arg
    };
    return post(c, &k, bytes_of(NULL, 0));
}

static enum err begin_barrier(struct call *k)
{
    return forward_barrier(k->c, k->timeout_ms, on_index, k);
}

enum err cluster_barrier(struct cluster *c, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    if (outside_is_caller(c)) {
        return send_index(c, begin_barrier, 0, timeout_ms, cb, arg);
    }
    return forward_barrier(c, timeout_ms, cb, arg);
}

static enum err begin_read(struct call *k)
{
    return reads_index(k->c, k->timeout_ms, on_index, k);
}

enum err cluster_read_index(struct cluster *c, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    if (outside_is_caller(c)) {
        return send_index(c, begin_read, 0, timeout_ms, cb, arg);
    }
    return reads_index(c, timeout_ms, cb, arg);
}

static enum err begin_visible(struct call *k)
{
    return visible_wait(k->c, k->index, k->timeout_ms, on_index, k);
}

enum err cluster_wait_visible(
    struct cluster *c, uint64_t index, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    if (!outside_is_caller(c)) {
        return visible_wait(c, index, timeout_ms, cb, arg);
    }
    const uint64_t visible = known_now(c)->replica.visible_index;
    if (index <= visible) {
        return send_index(c, NULL, visible, 0, cb, arg);
    }
    return send_index(c, begin_visible, index, timeout_ms, cb, arg);
}

static enum err begin_settle(struct call *k)
{
    return leasing_settle(k->c, k->index, on_index, k);
}

enum err cluster_settle(struct cluster *c, uint64_t index, replica_index_cb cb, void *arg)
{
    if (outside_is_caller(c)) {
        return send_index(c, begin_settle, index, 0, cb, arg);
    }
    return leasing_settle(c, index, cb, arg);
}

/* -- the lease for strict keyrings -- */

bool cluster_may_use_keys(struct cluster *c, unsigned strict, uint64_t visible_index)
{
    if (!outside_is_caller(c)) {
        return leasing_covers(c, strict, visible_index);
    }
    const struct known_now *n = known_now(c);
    if (strict == POLICY_STRICT_NONE) {
        return true;
    }
    if (strict != POLICY_STRICT_LEASE || n->non_voting) {
        return false;
    }
    struct outside *o = c->outside;
    if (use_lease_is_due(&n->lease, clock_boot_ms(c->o.clock)) &&
        !atomic_exchange(&o->renew.pending, true)) {
        mailbox_put(&o->in, &o->renew.message);
    }
    return use_lease_holds(&n->lease, clock_boot_ms(c->o.clock)) && n->lease.index <= visible_index;
}

/* -- operations that complete with a text -- */

struct completion {
    struct message message;
    struct cluster *c;
    cluster_done_cb cb;
    void *arg;
    enum err error;
    bool has_text;
    char text[CLUSTER_TEXT];
};

static void deliver_completion(struct message *l)
{
    struct completion *t = (struct completion *)(void *)l;
    t->cb(t->arg, t->error, t->has_text ? t->text : NULL);
    free(t);
}

static void on_done(void *arg, enum err e, const char *text)
{
    struct completion *t = arg;
    t->error = e;
    t->has_text = text != NULL;
    (void)snprintf(t->text, sizeof t->text, "%s", t->has_text ? text : "");
    t->c->outside->publish_full = true;
    outside_notify(t->c, &t->message);
}

/* The arguments of a long operation. The caller blocks until it starts, so they can be borrowed. */
struct start_args {
    struct completion *completion;
    enum err (*begin)(const struct start_args *b);
    const uint8_t *member_id;
    const void *cluster_init;
    const struct cluster_joining *joining;
    uint64_t raft_id;
    struct bytes membership;
    enum err error;
};

static void work(void *arg)
{
    struct start_args *b = arg;
    b->error = b->begin(b);
}

static enum err begin(struct cluster *c, struct start_args *b, cluster_done_cb cb, void *arg)
{
    struct completion *t = calloc(1, sizeof *t);
    if (t == NULL) {
        return ERR_NOMEM;
    }
    t->message.open = deliver_completion;
    t->c = c;
    t->cb = cb;
    t->arg = arg;
    b->completion = t;
    outside_run(c, work, b);
    if (b->error != ERR_OK) {
        free(t);
    }
    return b->error;
}

static enum err begin_create(const struct start_args *b)
{
    return create_begin(b->completion->c, b->member_id, b->cluster_init, on_done, b->completion);
}

enum err cluster_create(struct cluster *c,
                        const uint8_t member_id[ID_SIZE],
                        const void *cluster_init,
                        cluster_done_cb cb,
                        void *arg)
{
    struct start_args b = { .begin = begin_create,
                            .member_id = member_id,
                            .cluster_init = cluster_init };
    if (outside_is_caller(c)) {
        return begin(c, &b, cb, arg);
    }
    return create_begin(c, member_id, cluster_init, cb, arg);
}

static enum err begin_join(const struct start_args *b)
{
    return join_begin(b->completion->c, b->joining, on_done, b->completion);
}

enum err cluster_join(struct cluster *c,
                      const struct cluster_joining *joining,
                      cluster_done_cb cb,
                      void *arg)
{
    struct start_args b = { .begin = begin_join, .joining = joining };
    if (outside_is_caller(c)) {
        return begin(c, &b, cb, arg);
    }
    return join_begin(c, joining, cb, arg);
}

static enum err begin_retire(const struct start_args *b)
{
    return retire_request(b->completion->c, b->raft_id, b->membership, on_done, b->completion);
}

enum err cluster_retire(
    struct cluster *c, uint64_t raft_id, struct bytes membership, cluster_done_cb cb, void *arg)
{
    struct start_args b = { .begin = begin_retire, .raft_id = raft_id, .membership = membership };
    if (outside_is_caller(c)) {
        return begin(c, &b, cb, arg);
    }
    return retire_request(c, raft_id, membership, cb, arg);
}

/* -- synchronous calls -- */

static void run_on_cluster(struct cluster *c, void (*fn)(void *arg), void *arg)
{
    if (outside_is_caller(c)) {
        outside_run(c, fn, arg);
    } else {
        fn(arg);
    }
}

static void reload_members(void *arg)
{
    cluster_refresh(arg);
}

void cluster_reload_members(struct cluster *c)
{
    run_on_cluster(c, reload_members, c);
}

void cluster_peer_unseal(struct cluster *c)
{
    run_on_cluster(c, peer_unseal_now, c);
}

void cluster_leave(struct cluster *c)
{
    run_on_cluster(c, leadership_leave, c);
}

struct address_override {
    struct cluster *c;
    uint64_t raft_id;
    const char *peer_address;
    enum err error;
};

static void override_address(void *arg)
{
    struct address_override *f = arg;
    f->error = moving_set_override(f->c, f->raft_id, f->peer_address);
}

enum err cluster_override_address(struct cluster *c, uint64_t raft_id, const char *peer_address)
{
    struct address_override f = { c, raft_id, peer_address, ERR_OK };
    if (!address_is_valid(peer_address)) {
        return ERR_CONFIG;
    }
    run_on_cluster(c, override_address, &f);
    return f.error;
}

void cluster_fetch_keys(struct cluster *c, uint64_t raft_id)
{
    atomic_store(&c->keys_from, raft_id);
}

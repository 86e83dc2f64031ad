/* SPDX-License-Identifier: Apache-2.0 */
/* Joins a cluster. Tries the invitation's addresses in order, relays the handshake, saves the local
 * state that it receives, starts Raft without a configuration, and waits for its own row to arrive.
 * Loop thread.
 *
 * After a failure it tries the next address, unless the donor may already have consumed the
 * invitation; then the failure is final. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/syserr.h"
#include "proto/core.h"
#include "cluster/join/internal.h"
#include "command.pb-c.h"
#include "peer.pb-c.h"

#define JOIN_ADDRESSES 16u
#define JOIN_AGAIN_MS 500u /* between two rounds of the addresses, while a donor pauses joins */

enum join_step { JOIN_DIAL, JOIN_HANDSHAKE, JOIN_WELCOME, JOIN_CATCH_UP };

struct join {
    struct cluster *c;
    cluster_done_cb cb;
    void *arg;
    enum join_step step;
    bool ended, non_voting;
    bool paused; /* a donor of this round has asked us to try again */
    uint8_t request[CLONE_REQUEST];
    uint8_t member_id[ID_SIZE];
    char addresses[JOIN_ADDRESSES][LIMIT_ADDRESS];
    unsigned count, at, timeout_ms;
    struct link *link;
    struct joiner *joiner;
    uint64_t begun_ms, dial_ms, deadline_ms, next_frame;
    enum err error; /* why the last address failed */
    char text[CLUSTER_TEXT];
};

/* -- finishing or retrying -- */

static void drop(struct join *j)
{
    struct cluster *c = j->c;
    free(j);
    cluster_release(c);
}

static void finish(struct join *j, enum err e, const char *text)
{
    struct cluster *c = j->c;
    char hex[CLUSTER_HEX];
    char copy[CLUSTER_TEXT];
    cluster_done_cb cb = j->cb;
    void *arg = j->arg;
    const bool has_smk = j->step == JOIN_CATCH_UP;
    (void)snprintf(copy, sizeof copy, "%s", text);
    log_security("join", cluster_hex(j->member_id, hex), copy, err_name(e));
    j->ended = true;
    c->join->join = NULL;
    c->phase = c->has_local_state ? CLUSTER_MEMBER : CLUSTER_IDLE;
    joiner_close(j->joiner);
    j->joiner = NULL;
    if (j->link != NULL) {
        link_close(j->link, ERR_CANCELLED, "the join has ended");
    } else {
        drop(j);
    }
    peer_unseal_later(c);
    if (has_smk && !c->stopped && c->o.on_authorized != NULL) {
        c->o.on_authorized(c->o.arg);
    }
    cb(arg, e, copy);
}

static bool should_try_next_address(enum err e)
{
    return err_class_of(e) == ERR_CLASS_RETRY || e == ERR_WRONG_STATE || e == ERR_PROTOCOL;
}

static void next_address(struct join *j, enum err e, const char *text)
{
    j->error = e;
    j->paused = j->paused || e == ERR_LAGGING;
    (void)snprintf(j->text, sizeof j->text, "%.200s: %s", j->addresses[j->at], text);
    log_info("join: %s", j->text);
    joiner_close(j->joiner);
    j->joiner = NULL;
    j->step = JOIN_DIAL;
    j->at++;
    link_close(j->link, ERR_CANCELLED, "trying another address");
}

static void on_failed(void *arg, enum err e, const char *text, bool spent)
{
    struct join *j = arg;
    char full_text[CLUSTER_TEXT];
    if (!spent && should_try_next_address(e)) {
        next_address(j, e, text);
        return;
    }
    /* The donor's core never reveals why it refused. The usual cause is a wrong cluster secret. */
    (void)snprintf(
        full_text, sizeof full_text, "%s%s", text,
        e == ERR_REFUSED ? ": the cluster secret (shown by cluster create) or the invite is wrong; "
                           "five failures "
                           "invalidate an invite, then create another: ringkeep member invite"
        : spent ? "; the invite may be used up: create a new one with ringkeep member invite"
                : "");
    finish(j, e, full_text);
}

/* -- the welcome message -- */

static enum err read_welcome(struct join *j, const Ringkeep__JoinWelcome *w, struct local_state *f)
{
    if (!w->has_cluster_id || w->cluster_id.len != ID_SIZE || !w->has_recovery_epoch ||
        w->recovery_epoch.len != ID_SIZE ||
        memcmp(w->cluster_id.data, j->request + CLONE_REQUEST_CLUSTER, ID_SIZE) != 0 ||
        w->n_members == 0) {
        return ERR_PROTOCOL;
    }
    memcpy(f->cluster_id, w->cluster_id.data, ID_SIZE);
    memcpy(f->recovery_epoch, w->recovery_epoch.data, ID_SIZE);
    memcpy(f->member_id, j->member_id, ID_SIZE);
    return ERR_OK;
}

/* Validates the welcome before start_replica saves it, since directory_load relies on it. */
static void on_welcome(struct join *j, const struct frame *f)
{
    MESSAGE_SCOPED *arena = NULL;
    struct cluster *c = j->c;
    void *message = NULL;
    char text[CLUSTER_TEXT] = "the donor's welcome message is malformed";
    enum err e =
        message_unpack_lenient(&ringkeep__join_welcome__descriptor, f->payload, &arena, &message);
    const Ringkeep__JoinWelcome *w = message;
    if (e == ERR_OK && w->error != ERR_OK) {
        finish(j, err_from_wire(w->error),
               w->text != NULL ? w->text : "the donor refused the last step of the join");
        return;
    }
    if (e == ERR_OK) {
        e = read_welcome(j, w, &c->self);
    }
    if (e == ERR_OK) {
        e = start_replica(c, false, true, f->payload, text, sizeof text);
    }
    if (e != ERR_OK) {
        finish(j, e, text);
        return;
    }
    j->step = JOIN_CATCH_UP;
    j->deadline_ms = cluster_now_ms(c) + j->timeout_ms;
    link_close(j->link, ERR_CANCELLED, "welcomed");
}

/* -- the link ---------------------------------------------------------------------------- */

static enum err send_clone(void *arg, unsigned type, const void *message)
{
    struct join *j = arg;
    return link_send(j->link, type, ++j->next_frame, message);
}

static void on_smk_received(void *arg)
{
    struct join *j = arg;
    joiner_close(j->joiner);
    j->joiner = NULL;
    j->step = JOIN_WELCOME;
    link_set_deadline(j->link, LIMIT_CLONE_S * 1000u);
}

static void describe_self(struct join *j, Ringkeep__MemberRowJoin *m)
{
    struct cluster *c = j->c;
    Ringkeep__MemberRow own = RINGKEEP__MEMBER_ROW__INIT;
    cluster_describe(c, j->member_id, &own);
    DIRECTORY_COPY(m, &own);
    m->wall_s = clock_wall_s(c->o.clock);
    m->has_knows = 1;
    m->knows = store_max_version(c->o.store);
    m->has_non_voting = j->non_voting;
    m->non_voting = j->non_voting;
}

static void on_ready(void *arg, struct link *l)
{
    struct join *j = arg;
    Ringkeep__CloneBegin b = RINGKEEP__CLONE_BEGIN__INIT;
    Ringkeep__MemberRowJoin m = RINGKEEP__MEMBER_ROW_JOIN__INIT;
    const struct joiner_options o = {
        .c = j->c, .send = send_clone, .succeeded = on_smk_received, .failed = on_failed, .arg = j
    };
    describe_self(j, &m);
    b.purpose = CLONE_JOIN;
    b.request.data = j->request;
    b.request.len = sizeof j->request;
    b.member = &m;
    link_set_deadline(l, LIMIT_CLONE_S * 1000u);
    enum err e = joiner_open(&o, &j->joiner);
    if (e == ERR_OK) {
        e = joiner_begin(j->joiner, &b);
    }
    if (e != ERR_OK) {
        link_close(l, e, err_text(e));
    }
}

static void on_frame(void *arg, struct link *l, const struct frame *f)
{
    struct join *j = arg;
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (j->step == JOIN_WELCOME && f->type == (FRAME_CLONE_M4 | FRAME_REPLY)) {
        on_welcome(j, f);
        return;
    }
    if (j->joiner == NULL || (f->type & FRAME_REPLY) == 0 || f->request != j->next_frame) {
        link_close(l, ERR_PROTOCOL, "the donor sent an unexpected message");
        return;
    }
    const enum err e =
        message_unpack_lenient(&ringkeep__peer_reply__descriptor, f->payload, &arena, &message);
    joiner_reply(j->joiner, e, message);
}

static void on_closed(void *arg, struct link *l, enum err e, const char *why)
{
    struct join *j = arg;
    (void)l;
    j->link = NULL;
    if (e == ERR_OK) {
        e = ERR_UNREACHABLE;
    }
    if (j->ended) {
        drop(j);
    } else if (j->joiner != NULL) {
        joiner_reply(j->joiner, e, NULL);
    } else if (j->step == JOIN_HANDSHAKE) {
        next_address(j, e, why);
    } else if (j->step == JOIN_WELCOME) {
        finish(j, ERR_UNKNOWN_OUTCOME,
               "the donor disconnected before confirming the join: see `ringkeep member list` "
               "there; if this member is not listed, initialize it again and use a new invite");
    }
}

static const struct link_handlers handlers = { .on_ready = on_ready,
                                               .on_frame = on_frame,
                                               .on_closed = on_closed };

static void dial(struct join *j)
{
    struct link_options o;
    cluster_link_options(j->c, j->c->tls_join_client, &handlers, j, &o);
    o.frame_limit = LIMIT_FRAME_CLIENT; /* large enough for M3 and the welcome */
    j->step = JOIN_HANDSHAKE;
    j->next_frame = 0;
    const enum err e = link_connect(&o, j->addresses[j->at], &j->link);
    if (e != ERR_OK) {
        next_address(j, e, syserr_text(e));
    }
}

/* -- timer-driven steps -- */

/* Reports that the member has joined, but its state did not arrive in time. Catch-up continues. */
static void finish_late(struct join *j)
{
    struct cluster_transfer t;
    char text[CLUSTER_TEXT + 192] =
        "joined, but the replicated state has not arrived yet: see `ringkeep status`";
    transfer_status(j->c, &t);
    if (t.fetching && t.size > 0) {
        (void)snprintf(text, sizeof text,
                       "joined; the state transfer is in progress, %llu of %llu MiB so far: see "
                       "`ringkeep status`",
                       (unsigned long long)(t.received >> 20), (unsigned long long)(t.size >> 20));
    } else if (t.text[0] != '\0') {
        (void)snprintf(text, sizeof text,
                       "joined, but the state transfer failed and is being retried: %s", t.text);
    }
    finish(j, ERR_LAGGING, text);
}

void join_tick(struct cluster *c, uint64_t now_ms)
{
    struct join *j = c->join->join;
    if (j == NULL) {
        return;
    }
    if (j->step == JOIN_DIAL && j->link == NULL) {
        if (j->at == j->count && j->paused && now_ms < j->begun_ms + LIMIT_SWITCH_PAUSE_MS) {
            j->at = 0;
            j->paused = false;
            j->dial_ms = now_ms + JOIN_AGAIN_MS;
        } else if (j->at == j->count) {
            finish(j, j->error, j->text);
        } else if (now_ms >= j->dial_ms) {
            dial(j);
        }
        return;
    }
    if (j->step != JOIN_CATCH_UP) {
        return;
    }
    if (c->directory.complete) {
        finish(j, ERR_OK, "joined");
    } else if (now_ms >= j->deadline_ms) {
        finish_late(j);
    }
}

enum err join_begin(struct cluster *c,
                    const struct cluster_joining *joining,
                    cluster_done_cb cb,
                    void *arg)
{
    const unsigned count = joining->count;
    if (!c->started || c->stopped || c->phase != CLUSTER_IDLE || c->replica != NULL) {
        return ERR_WRONG_STATE;
    }
    if (joining->request.size != CLONE_REQUEST || count == 0 || count > JOIN_ADDRESSES) {
        return ERR_USAGE;
    }
    TRY(start_is_fresh(c));
    struct join *j = calloc(1, sizeof *j);
    if (j == NULL) {
        return ERR_NOMEM;
    }
    j->c = c;
    j->cb = cb;
    j->arg = arg;
    j->timeout_ms = joining->timeout_ms;
    j->begun_ms = cluster_now_ms(c);
    j->count = count;
    j->non_voting = joining->non_voting;
    memcpy(j->request, joining->request.data, joining->request.size);
    memcpy(j->member_id, joining->member_id, ID_SIZE);
    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(j->addresses[i], sizeof j->addresses[i], "%s", joining->addresses[i]);
    }
    c->join->join = j;
    c->phase = CLUSTER_JOINING;
    cluster_hold(c);
    return ERR_OK;
}

void join_stop(struct cluster *c)
{
    if (c->join->join != NULL) {
        finish(c->join->join, ERR_CANCELLED, "this member is stopping");
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The donor's side of a join or of unsealing from a peer. Relays M1 to M4 for our core and supplies
 * the replicated state that the core needs. Granting access requires a quorum
 * (docs/internals/replication.md 13): a barrier precedes M1, and a join commits the use of the
 * invitation before M3 is requested. Loop thread.
 *
 *   begin -> barrier -> visible -> M1 | M2 -> check -> [spend] -> M3 | M4 -> done ->
 *   [membership list, visible] -> welcome
 *
 * At each | the donor waits for the other side. One step runs at a time (busy). If the link closes,
 * the donor stops at its next step, unless the joiner already has the SMK: then the joiner is still
 * added to the membership list. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "cluster/join/admit.h"
#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "peer.pb-c.h"

#define MESSAGE_MAX (256u + LIMIT_KEM_CIPHERTEXT) /* largest M2 or M4 message */

enum donor_step { DONOR_IDLE, DONOR_BEGUN, DONOR_M1_SENT, DONOR_M3_SENT };

struct donor {
    struct cluster *c;
    struct link *link; /* NULL once the connection has closed */
    bool busy, donating;
    enum donor_step step;
    struct applicant who; /* the joiner or sealed member */
    unsigned type;
    uint64_t frame, run, begun_ms;
    uint8_t message[MESSAGE_MAX];
    size_t message_size;
    uint64_t membership_version;
};

/* -- answers ---------------------------------------------------------------------------- */

static const char *class_of(const struct donor *d)
{
    return d->who.join ? "join" : "inherit";
}

static void drop(struct donor *d)
{
    struct cluster *c = d->c;
    if (d->donating) {
        c->join->donating = false;
    }
    free(d);
    cluster_release(c);
}

static void reset(struct donor *d)
{
    d->step = DONOR_IDLE;
    d->run = 0;
    if (d->donating) {
        d->c->join->donating = false;
        d->donating = false;
    }
}

/* Ends the handshake with an error, and may free d. The reply suits every step, because PeerReply
 * and JoinWelcome have the error and text in the same fields. */
static void refuse(struct donor *d, enum err e, const char *text)
{
    char hex[CLUSTER_HEX];
    log_security(class_of(d), cluster_hex(d->who.member.member_id, hex), text, err_name(e));
    reset(d);
    if (d->link == NULL) {
        drop(d);
        return;
    }
    cluster_answer(d->link, d->type, d->frame, e, text);
}

static void refuse_core(struct donor *d, enum err e)
{
    char text[CLUSTER_TEXT];
    (void)snprintf(text, sizeof text, "the donor's core refused: %s", err_text(e));
    refuse(d, e, text);
}

static void check_sent(struct donor *d, enum err e)
{
    if (e != ERR_OK) {
        link_close(d->link, ERR_BUSY, "the peer is not reading its replies");
    }
}

static void answer_message(struct donor *d, struct bytes message)
{
    Ringkeep__PeerReply r = RINGKEEP__PEER_REPLY__INIT;
    r.has_clone_message = 1;
    r.clone_message.data = (uint8_t *)(uintptr_t)message.data;
    r.clone_message.len = message.size;
    r.has_clone_run = 1;
    r.clone_run = d->run;
    check_sent(d, link_send(d->link, d->type | FRAME_REPLY, d->frame, &r));
}

/* Marks the donor busy if an asynchronous step has started (e is ERR_OK), and otherwise refuses. */
static void await(struct donor *d, enum err e, const char *text)
{
    d->busy = e == ERR_OK;
    if (e != ERR_OK) {
        refuse(d, e, text != NULL ? text : err_text(e));
    }
}

/* Call first in a callback. If the link has closed, frees d and returns false. */
static bool resume(struct donor *d)
{
    d->busy = false;
    if (d->link == NULL) {
        drop(d);
        return false;
    }
    return true;
}

/* Like resume, for a core callback. Also refuses and returns false if the core failed. */
static bool core_succeeded(struct donor *d, enum err e)
{
    if (!resume(d)) {
        return false;
    }
    if (e != ERR_OK) {
        refuse_core(d, e);
    }
    return e == ERR_OK;
}

static enum err call_core(struct donor *d,
                          unsigned command,
                          uint64_t number,
                          const struct bytes *sections,
                          unsigned count,
                          cluster_core_cb cb)
{
    const struct cluster_core *core = d->c->o.core;
    return core->ask(core->impl, command, 0, number, sections, count, cb, d);
}

/* -- M1 ----------------------------------------------------------------------------------- */

static void on_m1(void *arg, enum err e, uint64_t run, const struct bytes *sections)
{
    struct donor *d = arg;
    if (e == ERR_FULL) {
        if (resume(d)) {
            refuse(d, e, admit_full);
        }
        return;
    }
    if (!core_succeeded(d, e)) {
        return;
    }
    d->run = run;
    d->step = DONOR_M1_SENT;
    answer_message(d, sections[0]);
}

struct known_rows {
    Ringkeep__ClusterRow *cluster;
    Ringkeep__InviteRow *invite;
    Ringkeep__MemberRow *member;
};

static void known_drop(struct known_rows *k)
{
    rows_drop(k->cluster);
    rows_drop(k->invite);
    rows_drop(k->member);
}

static enum err read_rows(struct donor *d, struct known_rows *k)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(d->c->o.store, &view));
    TRY(query_cluster(view, &k->cluster));
    if (d->who.join) {
        const enum err e = query_invite(view, d->who.request + CLONE_REQUEST_INVITE, &k->invite);
        REQUIRE(e != ERR_NOTFOUND, ERR_TOKEN);
        return e;
    }
    const enum err e = query_member(view, d->who.member.member_id, &k->member);
    if (e == ERR_OK && k->member->tamper_s != 0) {
        return ERR_TAMPERED;
    }
    REQUIRE(e != ERR_NOTFOUND, ERR_IDENTITY);
    return e;
}

static enum err request_m1(struct donor *d, const struct known_rows *k)
{
    const uint8_t spent = k->invite != NULL && k->invite->spent ? 1 : 0;
    const bool signed_heartbeat = k->member != NULL && k->member->has_signed_heartbeat;
    const struct bytes none = bytes_of(NULL, 0);
    const struct bytes sections[5] = {
        bytes_of(d->who.request, sizeof d->who.request),
        k->invite != NULL ? bytes_of(k->invite->sealed.data, k->invite->sealed.len) : none,
        k->invite != NULL ? bytes_of(&spent, 1) : none,
        signed_heartbeat
            ? bytes_of(k->member->signed_heartbeat.data, k->member->signed_heartbeat.len)
            : none,
        bytes_of(k->cluster->membership.data, k->cluster->membership.len),
    };
    const uint64_t purpose = d->who.join ? CLONE_JOIN : CLONE_PEER_UNSEAL;
    return call_core(d, CORE_CLONE_M1, purpose, sections, 5, on_m1);
}

static void ask_with_rows(struct donor *d,
                          enum err (*ask)(struct donor *, const struct known_rows *))
{
    struct known_rows k = { 0 };
    enum err e = read_rows(d, &k);
    if (e == ERR_OK && k.invite != NULL && k.invite->spent) {
        e = ERR_TOKEN;
    }
    if (e == ERR_OK) {
        e = ask(d, &k);
    }
    known_drop(&k);
    await(d, e,
          e == ERR_TOKEN ? "the invite is unknown, expired or already used, or it was cancelled, "
                           "as all are by an SMK rollover for cause"
                         : NULL);
}

static void on_invite_judged(void *arg, enum err e, uint64_t ended, const struct bytes *sections)
{
    struct donor *d = arg;
    (void)sections;
    if (!core_succeeded(d, e)) {
        return;
    }
    if (ended != 0) {
        refuse(d, ERR_TOKEN, "the invite ended when the PO password changed: create a new one");
        return;
    }
    ask_with_rows(d, request_m1);
}

/* The core refuses an ended invite by itself, but the handshake's errors give no cause. */
static enum err judge_invite(struct donor *d, const struct known_rows *k)
{
    const struct bytes sections[2] = {
        bytes_of(k->cluster->cluster_record.data, k->cluster->cluster_record.len),
        bytes_of(d->who.request + CLONE_REQUEST_INVITE, ID_SIZE),
    };
    return call_core(d, CORE_INVITES_ENDED, 0, sections, 2, on_invite_judged);
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct donor *d = arg;
    (void)index;
    if (!resume(d)) {
        return;
    }
    if (e != ERR_OK) {
        refuse(d, e, err_text(e));
    } else if (d->who.join) {
        ask_with_rows(d, judge_invite);
    } else {
        ask_with_rows(d, request_m1);
    }
}

static void on_barrier(void *arg, enum err e, uint64_t index)
{
    struct donor *d = arg;
    if (!resume(d)) {
        return;
    }
    if (e == ERR_OK) {
        e = visible_wait(d->c, index, LIMIT_REQUEST_MS, on_visible, d);
    }
    await(d, e,
          "no quorum: the donor releases the SMK only when a majority of the voters responds");
}

/* -- starting a handshake -- */

static void on_begin(struct donor *d, const struct frame *f)
{
    const char *text = "";
    reset(d);
    const enum err e = admit_check(d->c, d->link, f, &d->who, &text);
    if (e != ERR_OK) {
        refuse(d, e, text);
        return;
    }
    d->begun_ms = cluster_now_ms(d->c);
    d->step = DONOR_BEGUN;
    if (d->who.join) {
        d->donating = true;
        d->c->join->donating = true;
    }
    await(d, forward_barrier(d->c, LIMIT_REQUEST_MS, on_barrier, d), NULL);
}

/* -- M2, M3 -------------------------------------------------------------------------------- */

static void on_m3(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct donor *d = arg;
    (void)number;
    if (!core_succeeded(d, e)) {
        return;
    }
    d->step = DONOR_M3_SENT;
    answer_message(d, sections[0]);
}

static enum err read_cluster(struct store *store, Ringkeep__ClusterRow **out)
{
    return query_cluster_now(store, out);
}

static void request_m3(struct donor *d)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    enum err e = read_cluster(d->c->o.store, &row);
    if (e == ERR_OK) {
        const struct bytes record = bytes_of(row->cluster_record.data, row->cluster_record.len);
        e = call_core(d, CORE_CLONE_M3, d->run, &record, 1, on_m3);
    }
    await(d, e, NULL);
}

static void on_spent(void *arg, enum err e, const struct outcome *outcome)
{
    struct donor *d = arg;
    if (!resume(d)) {
        return;
    }
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (e != ERR_OK) {
        refuse(d, e,
               e == ERR_TOKEN ? "the invite was used or cancelled during the join: create a new one"
                              : "the invite could not be marked as used: create a new one");
        return;
    }
    request_m3(d);
}

static void spend_invite(struct donor *d)
{
    Ringkeep__InviteSpend m = RINGKEEP__INVITE_SPEND__INIT;
    m.invite_id.data = d->who.request + CLONE_REQUEST_INVITE;
    m.invite_id.len = ID_SIZE;
    const enum err e = forward_command(d->c, RINGKEEP__COMMAND__OP_INVITE_SPEND, &m,
                                       LIMIT_REQUEST_MS, on_spent, d);
    await(d, e, NULL);
}

static void log_fingerprint(const struct donor *d, struct bytes fingerprint)
{
    char text[64];
    size_t size;
    if (fingerprint.size < sizeof text) {
        size = fingerprint.size;
    } else {
        size = sizeof text - 1;
    }
    bytes_copy(text, bytes_of(fingerprint.data, size));
    text[size] = '\0';
    log_info("%s of %s: fingerprint %s", class_of(d), d->who.member.name, text);
}

static void on_checked(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct donor *d = arg;
    (void)number;
    if (!core_succeeded(d, e)) {
        return;
    }
    if (!d->who.join) {
        request_m3(d);
        return;
    }
    log_fingerprint(d, sections[0]);
    spend_invite(d);
}

/* -- M4 -------------------------------------------------------------------------------------- */

/* The row is committed. Waiting until it is visible here only spares the joiner a refusal at our
 * peer listener, so a slow applier does not fail the join. */
static void on_row_visible(void *arg, enum err e, uint64_t index)
{
    struct donor *d = arg;
    char hex[CLUSTER_HEX];
    (void)e;
    (void)index;
    d->busy = false;
    log_security("join", cluster_hex(d->who.member.member_id, hex),
                 "joined; this member was the donor", err_name(ERR_OK));
    reset(d);
    if (d->link == NULL) {
        drop(d);
        return;
    }
    check_sent(d, admit_welcome(d->c, &d->who, d->link, d->type, d->frame));
}

static void on_listed(void *arg, enum err e, const struct outcome *outcome)
{
    struct donor *d = arg;
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (e != ERR_OK) {
        d->busy = false;
        refuse(d, e,
               e == ERR_RELEASE ? admit_too_old /* the cluster version was just raised */
                                : "the membership list changed concurrently, or there is no "
                                  "quorum: create a new invite and join again");
        return;
    }
    e = visible_wait(d->c, outcome->index, LIMIT_REQUEST_MS, on_row_visible, d);
    if (e != ERR_OK) {
        on_row_visible(d, e, 0);
    }
}

static void put_membership(struct donor *d, struct bytes membership)
{
    await(d, admit_enter(d->c, &d->who, membership, d->membership_version + 1, on_listed, d),
          "cannot propose the new membership list: create a new invite and join again");
}

/* The requester now has the SMK, so a joiner is registered even if the link has closed. */
static void on_done(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct donor *d = arg;
    char hex[CLUSTER_HEX];
    (void)number;
    d->busy = false;
    if (e != ERR_OK) {
        refuse_core(d, e);
        return;
    }
    if (d->who.join) {
        put_membership(d, sections[0]);
        return;
    }
    log_security("inherit", cluster_hex(d->who.member.member_id, hex),
                 "received the SMK from this member", err_name(ERR_OK));
    reset(d);
    if (d->link == NULL) {
        drop(d);
        return;
    }
    cluster_answer(d->link, d->type, d->frame, ERR_OK, NULL);
}

static void finish(struct donor *d)
{
    const struct bytes m4 = bytes_of(d->message, d->message_size);
    const enum err e = call_core(d, CORE_CLONE_DONE, d->run, &m4, 1, on_done);
    await(d, e, NULL);
}

static void on_membership_seen(void *arg, enum err e, uint64_t number, const struct bytes *sections)
{
    struct donor *d = arg;
    (void)e; /* an equal or older membership list is not a failure here */
    (void)number;
    (void)sections;
    d->busy = false;
    finish(d);
}

/* The core adds the joiner to the newest membership list that it knows, so give it ours. */
static void show_membership(struct donor *d)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    enum err e = read_cluster(d->c->o.store, &row);
    if (e == ERR_OK) {
        const struct bytes membership = bytes_of(row->membership.data, row->membership.len);
        d->membership_version = row->membership_version;
        e = call_core(d, CORE_MEMBERSHIP_SEEN, 0, &membership, 1, on_membership_seen);
    }
    await(d, e, NULL);
}

/* -- frames ---------------------------------------------------------------------------------- */

static enum err read_step(struct donor *d, const struct frame *f, enum donor_step expected)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (d->step != expected) {
        return ERR_WRONG_STATE;
    }
    /* CloneM2 and CloneM4 have the same fields. */
    TRY(message_unpack(&ringkeep__clone_m2__descriptor, f->payload, &arena, &message));
    const Ringkeep__CloneM2 *m = message;
    if (m->run != d->run || m->message.len > sizeof d->message) {
        return ERR_MALFORMED;
    }
    memcpy(d->message, m->message.data, m->message.len);
    d->message_size = m->message.len;
    REQUIRE(cluster_now_ms(d->c) - d->begun_ms <= LIMIT_CLONE_S * (uint64_t)1000, ERR_TIMEOUT);
    return ERR_OK;
}

static void on_m2(struct donor *d, const struct frame *f)
{
    enum err e = read_step(d, f, DONOR_M1_SENT);
    if (e == ERR_OK) {
        const struct bytes m2 = bytes_of(d->message, d->message_size);
        e = call_core(d, CORE_CLONE_CHECK, d->run, &m2, 1, on_checked);
    }
    await(d, e, "handshake message 2 is out of sequence");
}

static void on_m4(struct donor *d, const struct frame *f)
{
    const enum err e = read_step(d, f, DONOR_M3_SENT);
    if (e != ERR_OK) {
        refuse(d, e, "handshake message 4 is out of sequence");
        return;
    }
    if (d->who.join) {
        show_membership(d);
    } else {
        finish(d);
    }
}

void donor_frame(struct donor *d, const struct frame *f)
{
    if (d->busy) {
        cluster_answer(d->link, f->type, f->request, ERR_BUSY,
                       "a handshake is already in progress on this connection");
        return;
    }
    d->type = f->type;
    d->frame = f->request;
    switch (f->type) {
        case FRAME_CLONE_BEGIN: on_begin(d, f); break;
        case FRAME_CLONE_M2: on_m2(d, f); break;
        default: on_m4(d, f); break;
    }
}

enum err donor_open(struct cluster *c,
                    struct link *l,
                    const struct directory_row *member,
                    struct donor **out)
{
    struct donor *d = calloc(1, sizeof *d);
    if (d == NULL) {
        return ERR_NOMEM;
    }
    d->c = c;
    d->link = l;
    d->who.join = member == NULL;
    if (member != NULL) {
        d->who.member = *member;
    }
    cluster_hold(c);
    *out = d;
    return ERR_OK;
}

void donor_close(struct donor *d)
{
    if (d == NULL) {
        return;
    }
    d->link = NULL;
    if (!d->busy) {
        drop(d);
    }
}

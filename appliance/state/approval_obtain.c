/* SPDX-License-Identifier: Apache-2.0 */
/* Opens, checks or presents the approval request of a guarded operation. */
#include "appliance/state/approval_obtain.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/state/approval_tally.h"
#include "appliance/task/core_port.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct obtain {
    struct task task;
    void *owner;
    approval_obtain_cb cb;
    uint64_t draft;
    struct bytes client;
    /* The core's draft of a request, used if no valid one is stored. */
    uint8_t subject[DIGEST_SIZE], stamp[APPROVAL_STAMP];
    struct buf text, rule;
    Ringkeep__ApprovalRow *row; /* the stored request, or NULL */
    const char *earlier;        /* why an earlier request was replaced, or "" */
    bool opened;
};

static void finish(struct obtain *o, enum err e, const char *text)
{
    o->cb(o->owner, e, text);
    buf_drop(&o->text);
    buf_drop(&o->rule);
    rows_drop(o->row);
    free(o);
}

static void on_current(void *arg, enum err e, uint64_t index);

/* -- a new request -- */

static void on_opened(void *arg, enum err e, const struct outcome *outcome)
{
    struct obtain *o = arg;
    if (outcome != NULL && (e == ERR_OK || e == ERR_EXISTS)) { /* a peer may have opened it */
        task_visible(&o->task, outcome->index, UINT_MAX, on_current);
    } else if (outcome != NULL && e == ERR_FULL) {
        finish(o, ERR_APPROVAL, capacity_reached(o->task.a, CAPACITY_APPROVALS, NULL, 0));
    } else {
        finish(o, e == ERR_UNKNOWN_OUTCOME ? ERR_BUSY : e, NULL); /* the operation did not run */
    }
}

static void open_request(struct obtain *o, const char *earlier)
{
    Ringkeep__ApprovalOpen m = RINGKEEP__APPROVAL_OPEN__INIT;
    Ringkeep__ApprovalRow row = RINGKEEP__APPROVAL_ROW__INIT;
    struct bytes encoded = buf_bytes(&o->rule);
    struct approval_rule rule;
    if (o->opened || approval_rule_next(&encoded, &rule) != ERR_OK) {
        finish(o, ERR_BUSY, NULL);
        return;
    }
    o->opened = true;
    o->earlier = earlier;
    row.text = wire_data(buf_bytes(&o->text));
    row.stamp = wire_array(o->stamp, sizeof o->stamp);
    row.rule = wire_data(buf_bytes(&o->rule));
    row.member_id = wire_array(core_port_status(o->task.a->port)->core_id, ID_SIZE);
    row.client = wire_data(o->client);
    row.expires_s = approval_created_s(o->stamp) + rule.life_s;
    m.subject = wire_array(o->subject, sizeof o->subject);
    m.row = &row;
    if (o->row != NULL) {
        m.has_replaces = 1;
        m.replaces = o->row->stamp;
    }
    task_propose(&o->task, NULL, RINGKEEP__COMMAND__OP_APPROVAL_OPEN, &m, on_opened);
}

/* -- an approved request -- */

#define EXPIRED " (the earlier request expired)"
#define USED " (the earlier request was used)"

static void on_closed(void *arg, enum err e, const struct outcome *outcome)
{
    (void)outcome;
    finish(arg, e == ERR_UNKNOWN_OUTCOME ? ERR_OK : e, NULL);
}

static void on_presented(void *arg, enum err e, const struct core_reply *core)
{
    struct obtain *o = arg;
    Ringkeep__ApprovalClose m = RINGKEEP__APPROVAL_CLOSE__INIT;
    (void)core;
    if (e == ERR_APPROVAL_USED || e == ERR_APPROVAL_EXPIRED) {
        open_request(o, e == ERR_APPROVAL_USED ? USED : EXPIRED);
    } else if (e == ERR_APPROVAL_INVALID) {
        open_request(o, " (the earlier request was altered: the core refused its signatures)");
    } else if (e != ERR_OK) {
        finish(o, e, NULL);
    } else {
        m.subject = wire_array(o->subject, sizeof o->subject);
        m.stamp = o->row->stamp;
        m.used = 1;
        task_propose(&o->task, NULL, RINGKEEP__COMMAND__OP_APPROVAL_CLOSE, &m, on_closed);
    }
}

static enum err list_signatures(const Ringkeep__ApprovalRow *row, struct buf *out)
{
    for (size_t i = 0; i < row->n_votes; i++) {
        uint8_t size[2];
        put_u16(size, (uint16_t)row->votes[i]->signature.len);
        if (!row->votes[i]->approves) {
            continue;
        }
        TRY(buf_append(out, bytes_of(size, sizeof size), LIMIT_APPROVAL_SIGNATURES));
        TRY(buf_append(out, wire_bytes(row->votes[i]->signature), LIMIT_APPROVAL_SIGNATURES));
    }
    return ERR_OK;
}

static void present(struct obtain *o)
{
    BUF_SCOPED signatures = { 0 };
    const enum err e = list_signatures(o->row, &signatures);
    if (e != ERR_OK) {
        finish(o, e, NULL);
        return;
    }
    const struct core_request q = { .command = CORE_APPROVAL_PRESENT,
                                    .number = o->draft,
                                    .section = { wire_bytes(o->row->stamp),
                                                 buf_bytes(&signatures) } };
    task_core(&o->task, &q, on_presented);
}

/* -- the decision -- */

/* Whether a client used this approval so recently that its retry may still be on the way. */
static bool awaits_retry(const struct obtain *o)
{
    return o->client.size > 0 &&
           clock_wall_s(o->task.a->clock) < o->row->used_s + LIMIT_APPROVAL_USED_S;
}

static void decide(struct obtain *o, const struct tally *t)
{
    char text[LIMIT_ERROR_TEXT];
    if (t->state == TALLY_PENDING) {
        (void)snprintf(text, sizeof text,
                       "request %s has %u of %u approvals%.80s; approvers run 'ringkeep approval "
                       "show' and 'ringkeep approval approve', then repeat this operation",
                       t->id, t->approvals, t->rule.need, o->earlier);
        finish(o, ERR_APPROVAL, text);
    } else if (t->state == TALLY_REJECTED) {
        (void)snprintf(text, sizeof text,
                       "request %s was rejected by %.160s; it can be made again after it expires, "
                       "or after 'ringkeep approval cancel'",
                       t->id, t->rejected_by);
        finish(o, ERR_APPROVAL_REJECTED, text);
    } else if (t->state == TALLY_EXPIRED) {
        open_request(o, EXPIRED);
    } else if (t->here) {
        present(o);
    } else if (t->state == TALLY_USED && !awaits_retry(o)) {
        open_request(o, USED);
    } else {
        (void)snprintf(text, sizeof text,
                       "request %s is approved for member %s only: repeat the operation there, or "
                       "start again after 'ringkeep approval cancel'",
                       t->id, t->member);
        finish(o, ERR_APPROVAL_ELSEWHERE, text);
    }
}

static enum err read_request(struct obtain *o, struct tally *t)
{
    STORE_VIEW_SCOPED *view = NULL;
    rows_drop(o->row);
    o->row = NULL;
    TRY(store_view_open(o->task.a->store, &view));
    TRY(rows_get_approval(view, bytes_of(o->subject, sizeof o->subject), &o->row));
    return tally_read(o->task.a, o->row, t);
}

static void on_current(void *arg, enum err e, uint64_t index)
{
    struct obtain *o = arg;
    struct tally t;
    (void)index;
    if (e == ERR_OK) {
        e = read_request(o, &t);
    }
    if (e == ERR_OK) {
        decide(o, &t);
    } else if (e == ERR_NOTFOUND) {
        open_request(o, "");
    } else {
        finish(o, e, NULL);
    }
}

static enum err take_offer(struct obtain *o, const struct core_reply *core)
{
    const struct bytes subject = core->section[CORE_OUT(APPROVAL_REQUEST, subject)];
    const struct bytes stamp = core->section[CORE_OUT(APPROVAL_REQUEST, stamp)];
    if (subject.size != sizeof o->subject || stamp.size != sizeof o->stamp) {
        return ERR_PROTOCOL;
    }
    memcpy(o->subject, subject.data, subject.size);
    memcpy(o->stamp, stamp.data, stamp.size);
    TRY(buf_append(&o->text, core->section[CORE_OUT(APPROVAL_REQUEST, text)], LIMIT_APPROVAL_TEXT));
    return buf_append(&o->rule, core->section[CORE_OUT(APPROVAL_REQUEST, rule)],
                      LIMIT_APPROVAL_RULE);
}

static void on_offer(void *arg, enum err e, const struct core_reply *core)
{
    struct obtain *o = arg;
    if (e == ERR_OK) {
        e = take_offer(o, core);
    }
    if (e != ERR_OK) {
        finish(o, e, NULL);
        return;
    }
    task_await_confirmed(&o->task, cluster_read_index, 0, UINT_MAX, on_current);
}

void approval_obtain(const struct task *t,
                     uint64_t draft,
                     struct bytes client,
                     approval_obtain_cb cb)
{
    const struct core_request q = { .command = CORE_APPROVAL_REQUEST, .number = draft };
    struct obtain *o = malloc(sizeof *o);
    if (o == NULL) {
        cb(t->owner, ERR_NOMEM, NULL);
        return;
    }
    *o = (struct obtain){
        .owner = t->owner, .cb = cb, .draft = draft, .client = client, .earlier = ""
    };
    task_begin(&o->task, t->a, task_remaining_ms(t), o);
    o->task.origin = t->origin;
    task_core(&o->task, &q, on_offer);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Asks every member, including this one, for its facts, and keeps each one's last answer. */
#include <stdlib.h>
#include <string.h>

#include "appliance/health/checklist/internal.h"
#include "appliance/audit/export/query.h"
#include "base/file.h"
#include "base/log.h"
#include "proto/frame.h"

#include <peer.pb-c.h>

#define RECENT_MS 30000u /* plain `status` ignores older facts */

const struct surveyed *survey_find(const struct checklist *c, uint64_t raft_id)
{
    for (unsigned i = 0; c != NULL && i < LIMIT_MEMBERS; i++) {
        if (c->member[i].raft_id == raft_id) {
            return &c->member[i];
        }
    }
    return NULL;
}

static bool can_answer(const struct cluster_member *m)
{
    return m->self || (m->alive && m->max_version != 0);
}

static bool is_since(const struct surveyed *s, uint64_t since_ms)
{
    return s->facts_ms >= since_ms && s->health_ms >= since_ms;
}

/* -- asking -- */

static void take_answer(struct surveyed *s, enum err e, struct bytes answer)
{
    if (e == ERR_OK) {
        e = facts_decode(answer, s);
    }
    if (e != ERR_OK) {
        log_debug("a member did not report its facts: %s", err_text(e));
    }
}

static void on_answer(void *arg, enum err e, struct bytes answer)
{
    struct surveyed *s = arg;
    s->asking = false;
    if (checklist_release(s->c)) {
        take_answer(s, e, answer);
    }
}

static void ask(struct surveyed *s, bool self, enum facts_query query)
{
    const struct appliance *a = s->c->task.a;
    Ringkeep__AuditQuery q = RINGKEEP__AUDIT_QUERY__INIT;
    BUF_SCOPED packed = { 0 };
    if (s->asking) {
        return;
    }
    s->asked_ms = clock_mono_ms(a->clock);
    s->asked_s = clock_wall_s(a->clock);
    if (self) {
        const enum err e = facts_encode(s->c, query, &packed);
        take_answer(s, e, buf_bytes(&packed));
        return;
    }
    q.has_facts = q.facts = 1;
    q.has_health = q.health = query != QUERY_FACTS;
    q.has_again = q.again = query == QUERY_HEALTH_AGAIN;
    if (message_pack(&packed, &q, LIMIT_FRAME_ADMIN) == ERR_OK &&
        cluster_query(a->cluster, s->raft_id, buf_bytes(&packed), CHECKLIST_WAIT_MS, on_answer,
                      s) == ERR_OK) {
        s->asking = true;
        s->c->held++;
    }
}

/* Lists the members, and frees the slots of former ones. */
static unsigned list_members(struct checklist *c, struct cluster_member out[LIMIT_MEMBERS])
{
    const unsigned count = cluster_members(c->task.a->cluster, out, LIMIT_MEMBERS);
    for (struct surveyed *s = c->member; s < c->member + LIMIT_MEMBERS; s++) {
        bool needed = s->asking;
        for (unsigned i = 0; i < count; i++) {
            needed = needed || out[i].raft_id == s->raft_id;
        }
        if (!needed && (s->c == NULL || s->raft_id != 0)) {
            *s = (struct surveyed){ .c = c };
        }
    }
    return count;
}

/* Returns NULL if the member cannot be asked now. */
static struct surveyed *slot_for(struct checklist *c, const struct cluster_member *m)
{
    const struct surveyed *found = survey_find(c, m->raft_id);
    if (found == NULL) {
        found = survey_find(c, 0);
    }
    if (found == NULL || !can_answer(m)) {
        return NULL;
    }
    struct surveyed *s = &c->member[found - c->member];
    s->raft_id = m->raft_id;
    return s;
}

static enum facts_query query_for(const struct surveyed *s, uint64_t since_ms)
{
    if (s->health_ms >= since_ms) {
        return QUERY_FACTS;
    }
    return s->tried_ms >= since_ms ? QUERY_HEALTH_AGAIN : QUERY_HEALTH;
}

bool survey_refresh(struct checklist *c, uint64_t since_ms)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = list_members(c, members);
    bool complete = true;
    for (unsigned i = 0; i < count; i++) {
        struct surveyed *s = slot_for(c, &members[i]);
        if (s != NULL && !is_since(s, since_ms)) {
            ask(s, members[i].self, query_for(s, since_ms));
            complete = complete && is_since(s, since_ms);
        }
    }
    return complete;
}

static void on_timer(uv_timer_t *timer)
{
    struct checklist *c = timer->data;
    struct cluster_member members[LIMIT_MEMBERS];
    if (!cluster_is_member(c->task.a->cluster)) {
        return;
    }
    watch_round(c);
    const unsigned count = list_members(c, members);
    for (unsigned i = 0; i < count; i++) {
        struct surveyed *s = slot_for(c, &members[i]);
        if (s == NULL) {
            continue;
        }
        ask(s, members[i].self, QUERY_FACTS);
        if (members[i].self) {
            lapses_remember(c, &s->facts);
        }
    }
}

enum err checklist_serve(void *appliance, struct bytes query, struct buf *answer)
{
    const struct appliance *a = appliance;
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    TRY(message_unpack(&ringkeep__audit_query__descriptor, query, &arena, &message));
    const Ringkeep__AuditQuery *q = message;
    if (!q->facts) {
        return audit_query_serve(appliance, query, answer);
    }
    REQUIRE(a->checklist != NULL, ERR_BUSY);
    const enum facts_query health = q->again ? QUERY_HEALTH_AGAIN : QUERY_HEALTH;
    return facts_encode(a->checklist, q->health ? health : QUERY_FACTS, answer);
}

/* -- the answers -- */

static int by_name(const void *one, const void *other)
{
    return strverscmp(((const struct cluster_member *)one)->name,
                      ((const struct cluster_member *)other)->name);
}

void survey_evidence(const struct appliance *a,
                     const struct store_view *view,
                     uint64_t since_ms,
                     struct evidence *out)
{
    *out = (struct evidence){ .a = a, .view = view };
    out->count = cluster_members(a->cluster, out->member, LIMIT_MEMBERS);
    qsort(out->member, out->count, sizeof out->member[0], by_name);
    for (unsigned i = 0; i < out->count; i++) {
        const struct surveyed *s = survey_find(a->checklist, out->member[i].raft_id);
        if (s == NULL || s->facts_ms == 0 || !can_answer(&out->member[i])) {
            continue;
        }
        if (is_since(s, since_ms) && s->facts_ms + RECENT_MS > clock_mono_ms(a->clock)) {
            out->facts[i] = &s->facts;
        }
    }
}

/* -- opening and closing -- */

enum err checklist_open(struct appliance *a, checklist_health health)
{
    struct checklist *c = calloc(1, sizeof *c);
    REQUIRE(c != NULL, ERR_NOMEM);
    c->forwarding = forwarding_open();
    if (c->forwarding == NULL) {
        free(c);
        return ERR_NOMEM;
    }
    c->opened_ms = clock_mono_ms(a->clock);
    task_begin(&c->task, a, CHECKLIST_WAIT_MS, c);
    c->health = health;
    c->held = 1;
    c->mark.fd = -1;
    c->timer.data = c;
    (void)uv_timer_init(a->loop, &c->timer); /* init and start cannot fail for a new timer */
    (void)uv_timer_start(&c->timer, on_timer, CHECKLIST_ROUND_MS, CHECKLIST_ROUND_MS);
    a->checklist = c;
    return ERR_OK;
}

bool checklist_release(struct checklist *c)
{
    c->held--;
    if (!c->closing) {
        return true;
    }
    if (c->held == 0) {
        forwarding_close(c->forwarding);
        free(c);
    }
    return false;
}

static void on_closed(uv_handle_t *timer)
{
    (void)checklist_release(timer->data);
}

void checklist_close(struct appliance *a)
{
    if (a->checklist != NULL) {
        a->checklist->closing = true;
        file_close(&a->checklist->mark.fd);
        uv_close((uv_handle_t *)&a->checklist->timer, on_closed);
        a->checklist = NULL;
    }
}

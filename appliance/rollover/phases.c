/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps this member's core in step with the replicated phase, fetches an SMK that it lacks, and
 * proposes the next phase. */
#include <string.h>

#include "appliance/rollover/internal.h"
#include "appliance/task/core_port.h"
#include "keyring/limits.h"
#include "keyring/store/query.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define ASK_MS 250u /* polling interval while the core's state is expected to change */
#define ASK_IDLE_MS 2000u
#define VISIBLE_MS 200u /* time for a committed command to become visible */
#define RESTART_S 3600u /* delay before the schedule retries an aborted rollover */

/* -- the core --------------------------------------------------------------------------------- */

struct core_request rollover_seen_request(const Ringkeep__ClusterRow *c)
{
    const Ringkeep__RolloverRow *r = rollover_of(c);
    const struct bytes newest =
        wire_bytes(r->begin != NULL ? r->begin->cluster_record : c->membership);
    return (struct core_request){ .command = CORE_ROLLOVER_SEEN,
                                  .number = r->generation,
                                  .mechanism = r->phase,
                                  .section = { bytes_of(blob_smk_id(newest), ID_SIZE),
                                               wire_bytes(c->membership),
                                               wire_bytes(c->cluster_record) } };
}

static void on_seen(void *arg, enum err e, const struct core_reply *reply)
{
    struct rollover *s = arg;
    if (!rollover_resumes(s)) {
        return;
    }
    struct rollover_phases *p = &s->phases;
    p->asking = false;
    p->ask_ms = rollover_now(s) + ASK_MS;
    if (rollover_note(s, e, NULL) != ERR_OK) {
        p->has_next = p->lacks_key = false;
        return;
    }
    const struct bytes primary = reply->section[CORE_OUT(ROLLOVER_SEEN, smk_id)];
    const struct bytes confirmation = reply->section[CORE_OUT(ROLLOVER_SEEN, confirmation)];
    if (!p->has_next) {
        p->held_ms = rollover_now(s);
    }
    p->has_next = confirmation.size == ROLLOVER_CONFIRMATION;
    p->lacks_key = !p->has_next && !bytes_equal(primary, bytes_of(p->next, ID_SIZE));
    if (p->has_next) {
        memcpy(p->confirmation, confirmation.data, confirmation.size);
    }
    if (!bytes_equal(primary, bytes_of(core_port_status(s->a->port)->smk_id, ID_SIZE))) {
        core_port_refresh(s->a->port, NULL, NULL);
    }
    if (!p->lacks_key) {
        p->ask_ms += ASK_IDLE_MS;
    }
}

static void sync_core(struct rollover *s, const Ringkeep__RolloverRow *r)
{
    struct rollover_phases *p = &s->phases;
    if (p->generation != r->generation || p->phase != r->phase) {
        p->generation = r->generation;
        p->phase = r->phase;
        p->has_next = p->lacks_key = false;
        p->ask_ms = p->fetch_ms = 0;
    }
    const struct core_request q = rollover_seen_request(s->cluster);
    memcpy(p->next, q.section[CORE_IN(ROLLOVER_SEEN, smk_id)].data, ID_SIZE);
    p->asking = rollover_now(s) >= p->ask_ms && rollover_ask(s, &q, on_seen, s) == ERR_OK;
}

static bool is_origin(const Ringkeep__RolloverRow *r, const uint8_t *member_id)
{
    return r->begin != NULL && id_order(r->begin->member_id.data, member_id) == 0;
}

/* Requests the missing SMK from a member that should have it, trying another one each time. */
static void fetch(struct rollover *s, const Ringkeep__RolloverRow *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    struct rollover_phases *p = &s->phases;
    const unsigned count = cluster_members(s->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count && s->a->fetch_keys != NULL; i++) {
        const struct cluster_member *m = &members[p->donor++ % count];
        const bool has_it = r->begin == NULL || is_origin(r, m->member_id) ||
                            rollover_has_confirmed(r, m->member_id);
        if (has_it && !m->self && m->alive && m->authorized) {
            s->a->fetch_keys(s->a->cluster, m->raft_id);
            p->fetch_ms = rollover_now(s) + ROLLOVER_PAUSE_MS;
            return;
        }
    }
}

/* -- proposals, one at a time ----------------------------------------------------------------- */

static void step_began(struct rollover *s, enum err e)
{
    s->phases.proposing = rollover_note(s, e, NULL) == ERR_OK;
    s->phases.propose_ms = rollover_now(s) + ROLLOVER_PAUSE_MS;
}

static void on_committed(void *arg, enum err e, const struct outcome *outcome)
{
    struct rollover *s = arg;
    if (rollover_resumes(s)) {
        s->phases.proposing = false;
        s->phases.propose_ms =
            rollover_now(s) +
            (rollover_note(s, e, outcome) == ERR_OK ? VISIBLE_MS : ROLLOVER_PAUSE_MS);
    }
}

static void propose(struct rollover *s, unsigned field, const void *m)
{
    step_began(s, rollover_send(s, field, m, on_committed, s));
}

static bool core_agrees(struct rollover *s, enum err e)
{
    if (!rollover_resumes(s)) {
        return false;
    }
    step_began(s, e);
    return e == ERR_OK;
}

static void confirm(struct rollover *s)
{
    Ringkeep__SmkConfirm m = RINGKEEP__SMK_CONFIRM__INIT;
    m.generation = s->phases.generation;
    m.confirmation = wire_array(s->phases.confirmation, ROLLOVER_CONFIRMATION);
    propose(s, RINGKEEP__COMMAND__OP_SMK_CONFIRM, &m);
}

static void end(struct rollover *s, bool aborts)
{
    Ringkeep__SmkEnd m = RINGKEEP__SMK_END__INIT;
    m.generation = s->phases.generation;
    m.abort = aborts;
    propose(s, RINGKEEP__COMMAND__OP_SMK_END, &m);
}

static void on_switch(void *arg, enum err e, const struct core_reply *reply)
{
    Ringkeep__SmkSwitch m = RINGKEEP__SMK_SWITCH__INIT;
    if (core_agrees(arg, e)) {
        m.membership = wire_data(reply->section[CORE_OUT(ROLLOVER_SWITCH, membership)]);
        m.ca_blob = wire_data(reply->section[CORE_OUT(ROLLOVER_SWITCH, ca_blob)]);
        m.audit_classes = wire_data(reply->section[CORE_OUT(ROLLOVER_SWITCH, audit_classes)]);
        m.invites = wire_data(reply->section[CORE_OUT(ROLLOVER_SWITCH, invites)]);
        m.has_invites = m.invites.len > 0;
        propose(arg, RINGKEEP__COMMAND__OP_SMK_SWITCH, &m);
    }
}

static enum err take_invite(void *arg, struct bytes key, const Ringkeep__InviteRow *row)
{
    (void)key;
    if (row->spent) {
        return ERR_OK;
    }
    return buf_append(arg, wire_bytes(row->sealed), (size_t)LIMIT_INVITES * BLOB_INVITE_SIZE);
}

static enum err ask_for_switch(struct rollover *s, const Ringkeep__RolloverRow *r)
{
    const Ringkeep__ClusterRow *c = s->cluster;
    BUF_SCOPED invites = { 0 };
    if ((r->flags & ROLLOVER_FOR_CAUSE) == 0) {
        TRY(query_each_invite(s->view, bytes_of(NULL, 0), take_invite, &invites));
    }
    const struct core_request q = {
        .command = CORE_ROLLOVER_SWITCH,
        .section = { wire_bytes(r->confirmations), wire_bytes(c->membership),
                     wire_bytes(r->begin->cluster_record), wire_bytes(c->ca_blob),
                     wire_bytes(c->audit_classes), buf_bytes(&invites) }
    };
    return rollover_ask(s, &q, on_switch, s);
}

static void distribute(struct rollover *s, const Ringkeep__RolloverRow *r)
{
    const struct rollover_phases *p = &s->phases;
    uint8_t self[ID_SIZE];
    cluster_member_id(s->a->cluster, self);
    if (p->lacks_key && is_origin(r, self) && r->confirmations.len == 0) {
        end(s, true); /* abort: the core restarted before it stored the new SMK, so it is lost */
    }
    if (!p->has_next || rollover_now(s) < p->held_ms + ROLLOVER_WORKERS_MS) {
        return;
    }
    memcpy(s->usable, p->next, ID_SIZE);
    if (!rollover_has_confirmed(r, self) && rollover_pause_is_quiet(s)) {
        confirm(s);
    } else if (rollover_has_confirmed(r, self) && s->leads &&
               rollover_may_switch(s->view, r) == ERR_OK) {
        step_began(s, ask_for_switch(s, r));
    }
}

/* -- the schedule ----------------------------------------------------------------------------- */

static void on_drafted(void *arg, enum err e, const struct core_reply *reply)
{
    struct rollover *s = arg;
    Ringkeep__SmkBegin m = RINGKEEP__SMK_BEGIN__INIT;
    uint8_t self[ID_SIZE];
    if (core_agrees(s, e)) {
        cluster_member_id(s->a->cluster, self);
        m.generation = (uint32_t)reply->number;
        m.member_id = wire_array(self, ID_SIZE);
        m.cluster_record = wire_data(reply->section[CORE_OUT(ROLLOVER_START, cluster_record)]);
        m.flags = ROLLOVER_SCHEDULED;
        propose(s, RINGKEEP__COMMAND__OP_SMK_BEGIN, &m);
    }
}

static void start_if_due(struct rollover *s, const Ringkeep__RolloverRow *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const uint64_t now = clock_wall_s(s->a->clock);
    if (r->every_s == 0 || now < r->due_s || (r->aborted && now < r->started_s + RESTART_S) ||
        rollover_now(s) < s->phases.start_ms) {
        return;
    }
    const unsigned count = cluster_members(s->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if (!members[i].self && !(members[i].alive && members[i].authorized)) {
            return;
        }
    }
    const struct core_request q = { .command = CORE_ROLLOVER_START,
                                    .number = r->generation,
                                    .mechanism = ROLLOVER_SCHEDULED,
                                    .section = { [CORE_IN(ROLLOVER_START, cluster_record)] =
                                                     wire_bytes(s->cluster->cluster_record) } };
    s->phases.start_ms = rollover_now(s) + LIMIT_ADMIN_MS; /* back off, as attempts are audited */
    step_began(s, rollover_ask(s, &q, on_drafted, s));
}

void rollover_phases_round(struct rollover *s)
{
    const Ringkeep__RolloverRow *r = rollover_of(s->cluster);
    const struct rollover_phases *p = &s->phases;
    if (!p->asking) {
        sync_core(s, r);
    }
    if (!p->asking && p->lacks_key && rollover_now(s) >= p->fetch_ms) {
        fetch(s, r);
    }
    if (p->asking || p->proposing || rollover_now(s) < p->propose_ms) {
        return;
    }
    if (r->begin != NULL) {
        distribute(s, r);
    } else if (s->leads && r->phase == ROLLOVER_IDLE) {
        start_if_due(s, r);
    } else if (s->leads && (r->flags & ROLLOVER_SCHEDULED) != 0 && s->progress.records_left == 0) {
        end(s, false);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The facts that a member reports about its core and its host (MemberFacts in peer.proto). */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "appliance/backup/backup.h"
#include "appliance/health/checklist/internal.h"
#include "appliance/task/core_port.h"
#include "base/launcher_report.h"
#include "base/location.h"
#include "base/text.h"
#include "proto/frame.h"
#include "proto/role.h"

#include <peer.pb-c.h>

#include "proto/wire.h"

/* -- the core -- */

static void ask_core(struct checklist *c, unsigned command, core_reply_cb cb)
{
    const struct core_request q = { .command = command };
    task_extend(&c->task, CHECKLIST_WAIT_MS);
    if (task_ask(&c->task, &q, cb, c) == ERR_OK) {
        c->held++;
    } else {
        c->reading.read_ms = 0;
    }
}

static void on_policies(void *arg, enum err e, const struct core_reply *reply)
{
    struct checklist *c = arg;
    if (!checklist_release(c)) {
        return;
    }
    if (e == ERR_OK && policy_change_decode_set(reply->section[CORE_OUT(POLICIES, core)],
                                                &c->reading.policies) == ERR_OK) {
        c->core = c->reading;
    }
    c->reading.read_ms = 0;
}

static struct core_role role_of(struct bytes rows, unsigned wanted)
{
    for (size_t at = 0; at + CORE_ROLE_SIZE <= rows.size; at += CORE_ROLE_SIZE) {
        struct core_role role;
        if (core_role_decode(bytes_of(rows.data + at, CORE_ROLE_SIZE), &role) == ERR_OK &&
            role.role == wanted) {
            return role;
        }
    }
    return (struct core_role){ .flags = 0 };
}

static void on_roles(void *arg, enum err e, const struct core_reply *reply)
{
    struct checklist *c = arg;
    if (!checklist_release(c)) {
        return;
    }
    if (e != ERR_OK) {
        c->reading.read_ms = 0;
        return;
    }
    const struct bytes roles = reply->section[CORE_OUT(ROLE_STATUS, roles)];
    c->reading.has_auditor = (role_of(roles, ROLE_AUDITOR).flags & CORE_ROLE_EXISTS) != 0;
    c->reading.auditor_is_locked = role_of(roles, ROLE_AUDITOR).wait_s != 0;
    c->reading.has_cluster_auditor = (reply->number & KEYMGR_ALL_MEMBERS) != 0;
    ask_core(c, CORE_POLICIES, on_policies);
}

/* -- the message -- */

/* These run for every answer, so they must not wait. The remark is zeroed. */
static void (*const examine[CHECK_COUNT])(struct checklist *c, struct remark *r) = {
    [CHECK_HOSTS] = examine_hosts,
    [CHECK_AUDIT_CLASSES] = examine_audit_classes,
    [CHECK_RECOVERY_KEY] = examine_recovery_key,
    [CHECK_BACKUP_SCHEDULE] = examine_backup_schedule,
    [CHECK_BACKUP] = examine_backup,
    [CHECK_CORE_USER] = examine_core_user,
    [CHECK_MTK] = examine_mtk,
    [CHECK_AUTO_UNSEAL] = examine_auto_unseal,
    [CHECK_MONITORING] = examine_monitoring,
    [CHECK_AUDITOR] = examine_auditor,
    [CHECK_CLUSTER_AUDITOR] = examine_cluster_auditor,
    [CHECK_AUDIT_FORWARDING] = examine_audit_forwarding,
};

struct remarks {
    struct remark own[CHECK_COUNT];
    Ringkeep__CheckRemark row[CHECK_COUNT], *rows[CHECK_COUNT];
    char *passed[CHECK_COUNT];
};

/* `passed` names each check that passes or whose protection is set up. A problem in its remark
 * tells the two apart. */
static void put_remarks(struct checklist *c, struct remarks *all, Ringkeep__MemberFacts *m)
{
    m->passed = all->passed;
    m->remarks = all->rows;
    for (enum check_id id = 0; id < CHECK_COUNT; id++) {
        struct remark *r = &all->own[id];
        Ringkeep__CheckRemark *row = &all->row[id];
        if (examine[id] == NULL) {
            continue;
        }
        examine[id](c, r);
        *row = (Ringkeep__CheckRemark)RINGKEEP__CHECK_REMARK__INIT;
        row->check = wire_text(check_at(id)->name);
        row->unknown = r->unknown;
        row->has_early = row->early = r->early;
        row->problem = r->problem;
        row->fix = r->fix;
        row->examined = r->examined;
        all->rows[m->n_remarks++] = row;
        if ((r->passes && !r->unknown) || r->is_set_up) {
            all->passed[m->n_passed++] = row->check;
        }
    }
}

static void take_remarks(const Ringkeep__MemberFacts *m, struct facts *f)
{
    memset(f->own, 0, sizeof f->own);
    for (size_t i = 0; i < m->n_passed; i++) {
        const enum check_id id = check_named(bytes_of_text(m->passed[i]));
        if (id != CHECK_COUNT) {
            f->own[id].passes = f->own[id].is_set_up = true;
        }
    }
    for (size_t i = 0; i < m->n_remarks; i++) {
        const Ringkeep__CheckRemark *row = m->remarks[i];
        const enum check_id id = check_named(bytes_of_text(row->check));
        if (id != CHECK_COUNT) {
            struct remark *r = &f->own[id];
            r->unknown = row->unknown != 0;
            r->early = row->early != 0;
            r->passes = r->passes && !r->unknown && row->problem[0] == '\0';
            (void)text_printable(bytes_of_text(row->problem), r->problem, sizeof r->problem);
            (void)text_printable(bytes_of_text(row->fix), r->fix, sizeof r->fix);
            (void)text_printable(bytes_of_text(row->examined), r->examined, sizeof r->examined);
        }
    }
}

static void put_locations(const struct appliance *a, Ringkeep__MemberFacts *m)
{
    struct backups_known backups;
    backups_known(a->backups, &backups);
    m->mtk_location = launcher_report_read().mtk - LAUNCHER_MTK_VOLATILE;
    m->has_mtk_location = location_is_volatile(m->mtk_location);
    m->backup_location = backups.location;
    m->has_backup_location = location_is_volatile(m->backup_location);
}

enum err facts_encode(struct checklist *c, enum facts_query query, struct buf *out)
{
    struct appliance *a = c->task.a;
    const struct cluster_core *core = core_port_cluster(a->port);
    Ringkeep__MemberFacts m = RINGKEEP__MEMBER_FACTS__INIT;
    uint8_t policies[POLICY_VALUES];
    struct remarks remarks = { 0 };
    struct connected_gateways gateways;
    char problem[STATUS_LINE], target[LIMIT_ADDRESS];
    if (c->reading.read_ms == 0) {
        c->reading.read_ms = clock_mono_ms(a->clock);
        ask_core(c, CORE_ROLE_STATUS, on_roles);
    }
    m.audit_classes = core->audit_classes(core->impl);
    REQUIRE(c->core.read_ms != 0 && m.audit_classes != 0, ERR_BUSY);
    const uint64_t now_ms = clock_mono_ms(a->clock);
    if (query == QUERY_HEALTH) {
        forwarding_demand(c->forwarding, now_ms);
    }
    m.wall_s = clock_wall_s(a->clock);
    put_remarks(c, &remarks, &m);
    m.age_ms = now_ms - c->core.read_ms + forwarding_age_ms(c->forwarding, now_ms);
    scrape_target(a->settings, target);
    m.scrape_target = target;
    put_locations(a, &m);
    policy_change_encode_set(&c->core.policies, policies);
    m.policies = wire_array(policies, sizeof policies);
    if (query != QUERY_FACTS) {
        TRY(c->health(a, problem));
        m.problem = problem;
        const uint64_t probe_age_ms = examine_backups_again(a);
        m.age_ms = MAX(m.age_ms, probe_age_ms);
    }
    gateways_list_connected(c, &gateways);
    m.has_gateways = gateways.complete;
    m.gateways = wire_array(gateways.id[0], gateways.count * sizeof gateways.id[0]);
    m.old_gateway = gateways.old;
    return message_pack(out, &m, LIMIT_FRAME_ADMIN);
}

static void take_gateways(const Ringkeep__MemberFacts *m, struct connected_gateways *out)
{
    out->complete = m->has_gateways && m->gateways.len <= sizeof out->id;
    out->count = out->complete ? (unsigned)(m->gateways.len / DIGEST_SIZE) : 0;
    if (out->count > 0) {
        memcpy(out->id, m->gateways.data, m->gateways.len);
    }
    (void)text_printable(bytes_of_text(m->old_gateway == NULL ? "" : m->old_gateway), out->old,
                         sizeof out->old);
}

enum err facts_decode(struct bytes answer, struct surveyed *s)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    struct facts *f = &s->facts;
    TRY(message_unpack_lenient(&ringkeep__member_facts__descriptor, answer, &arena, &message));
    const Ringkeep__MemberFacts *m = message;
    REQUIRE(m->age_ms < s->asked_ms && m->wall_s < INT64_MAX / 2, ERR_MALFORMED);
    TRY(policy_change_decode_set(wire_bytes(m->policies), &f->policies));
    take_remarks(m, f);
    take_gateways(m, &f->gateways);
    (void)snprintf(f->scrape_target, sizeof f->scrape_target, "%s",
                   m->scrape_target == NULL ? "" : m->scrape_target);
    f->classes = m->audit_classes;
    f->mtk_location = m->mtk_location;
    f->backup_location = m->backup_location;
    f->ahead_min_s = (int64_t)m->wall_s - (int64_t)clock_wall_s(s->c->task.a->clock);
    f->ahead_max_s = (int64_t)m->wall_s - (int64_t)s->asked_s;
    s->answered_ms = s->asked_ms;
    s->facts_ms = s->asked_ms - m->age_ms;
    if (m->problem != NULL) {
        (void)snprintf(f->problem, sizeof f->problem, "%s", m->problem);
        s->health_ms = s->facts_ms;
        s->tried_ms = s->asked_ms;
    }
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Gathers the metrics that only the loop thread may read, without waiting for the core or for other
 * members. */
#include <math.h>
#include <stdio.h>

#include "appliance/backup/overview.h"
#include "appliance/audit/export/export.h"
#include "appliance/periodic/stored_certs.h"
#include "appliance/health/checklist/checklist.h"
#include "appliance/client_listener/listener.h"
#include "appliance/rollover/rollover.h"
#include "appliance/state/catalogue.h"
#include "appliance/state/logins.h"
#include "appliance/state/sessions.h"
#include "appliance/state/tamper.h"
#include "appliance/task/core_port.h"
#include "base/launcher_report.h"
#include "appliance/monitoring/snapshot.h"
#include "cluster/health/tolerance.h"
#include "keyring/store/query.h"
#include "proto/service.h"

#include <command.pb-c.h>

static bool is_copy(const struct appliance *a)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if (members[i].network.is_copy) {
            return true;
        }
    }
    return false;
}

static const char *core_unready(const struct appliance *a)
{
    if (!core_port_answering(a->port)) {
        return "the core is not responding";
    }
    if (core_port_status(a->port)->unhealthy != 0) {
        return "the core failed its self-test";
    }
    if (!cluster_is_member(a->cluster)) {
        return "this member belongs to no cluster";
    }
    if (cluster_is_damaged(a->cluster)) {
        return "this member's state is damaged and is being replaced";
    }
    if (appliance_state(a) == CORE_AUTHORIZED) {
        return NULL;
    }
    if (appliance_state(a) < CORE_MEMBER) {
        return "the core does not have the cluster's keys: see ringkeep status";
    }
    if (is_copy(a)) {
        return "this is a copy of a running member: stop it";
    }
    return "not authorized: ringkeep cluster unseal";
}

const char *monitoring_unready(const struct appliance *a)
{
    const char *why = core_unready(a);
    if (why != NULL) {
        return why;
    }
    if (a->redirects) {
        return "the disk is not responding";
    }
    if (core_port_service(a->port) == SERVICE_SMK) {
        return "the core does not use the current SMK";
    }
    if (a->clients == NULL || !client_listener_listening(a->clients)) {
        return "the client listener is not open yet";
    }
    /* Without a majority every member is stale, and Kubernetes must still route to them. */
    if (cluster_currency(a->cluster) == CLUSTER_BEHIND) {
        return "no quorum has confirmed this member's state recently, and another member is "
               "current";
    }
    return NULL;
}

static void report_cluster(const struct appliance *a, struct monitoring_reported *out)
{
    struct scrub now;
    out->is_member = cluster_is_member(a->cluster);
    out->damaged = cluster_is_damaged(a->cluster);
    out->in_divergence = cluster_is_diverged(a->cluster);
    out->stale_s = cluster_stale_s(a->cluster);
    cluster_replica_status(a->cluster, &out->raft);
    out->members = cluster_members(a->cluster, out->member, LIMIT_MEMBERS);
    cluster_scrub_status(a->cluster, &now, &out->scrub);
}

static void report_audit(const struct appliance *a, struct monitoring_reported *out)
{
    const struct audit_export_status *f = NULL;
    if (a->audit != NULL) {
        f = audit_export_status(a->audit);
    }
    if (f != NULL && f->known) {
        out->audited = true;
        out->audit_percent = (int)f->percent;
        out->audit_records = f->core.records;
        out->audit_encrypted = audit_key_mark(f->core.key_id) != 0;
    }
}

static void report_smk(const struct appliance *a, struct monitoring_reported *out)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    const struct rollover_progress progress = rollover_recent(a);
    const bool known = query_cluster_now(a->store, &row) == ERR_OK;
    if (known) {
        out->smk_age_s = (double)rollover_smk_age_s(a, row);
    } else {
        out->smk_age_s = (double)NAN;
    }
    if (known) {
        out->smk_phase = (double)rollover_of(row)->phase;
    } else {
        out->smk_phase = (double)NAN;
    }
    out->smk_keyrings = progress.waiting;
    out->smk_objects = (double)progress.objects_left;
}

static void report_backups(const struct appliance *a, struct monitoring_reported *out)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct backups_overview overview;
    backups_overview(a, &overview);
    out->backup_stopped = overview.stopped != NULL ? 1 : 0;
    out->backup_missing = out->backup_failing = (double)NAN;
    if (backups_every_h(a, a->backups) != 0) {
        out->backup_failing = backups_schedule_failure(a->backups) != NULL ? 1 : 0;
    }
    if (query_cluster_now(a->store, &row) == ERR_OK && row->has_recovery) {
        out->backup_missing = backups_exist(a->backups, row) ? 0 : 1;
    }
}

void monitoring_report(const struct appliance *a, struct monitoring_reported *out)
{
    const char *why = monitoring_unready(a);
    *out = (struct monitoring_reported){ .reported_ms = clock_mono_ms(a->clock) };
    (void)snprintf(out->unready, sizeof out->unready, "%s", why == NULL ? "" : why);
    struct tamper_state tamper;
    tamper_state_now(a, &tamper);
    out->tampered = tamper.next != NULL;
    out->restarting = launcher_report_read().restarting != 0;
    out->answering = core_port_answering(a->port);
    out->core = *core_port_status(a->port);
    out->authorized = out->answering && appliance_state(a) == CORE_AUTHORIZED;
    if (a->rings != NULL) {
        out->rings = core_rings_stats(a->rings);
    }
    if (a->clients == NULL) {
        out->connections = 0;
    } else {
        out->connections = client_listener_connections(a->clients);
    }
    out->sessions = sessions_count(a->sessions);
    out->logins_waiting = logins_waiting(a->logins);
    out->catalogue = catalogue_size(a->catalogue);
    out->stored_ending = stored_certs_ending(a->stored_certs);
    out->kmip_ending = stored_certs_kmip(a->stored_certs).count;
    if (cluster_is_member(a->cluster)) {
        report_cluster(a, out);
        out->lapses = checklist_lapses(a);
    }
    report_audit(a, out);
    report_backups(a, out);
    report_smk(a, out);
}

/* -- members --------------------------------------------------------------------------- */

bool monitoring_is_silent(const struct cluster_member *m)
{
    return !m->self && !m->alive;
}

const struct cluster_member *monitoring_self(const struct monitoring_reported *t)
{
    for (unsigned i = 0; i < t->members; i++) {
        if (t->member[i].self) {
            return &t->member[i];
        }
    }
    return NULL;
}

unsigned monitoring_silent(const struct monitoring_reported *t)
{
    unsigned silent = 0;
    for (unsigned i = 0; i < t->members; i++) {
        if (monitoring_is_silent(&t->member[i])) {
            silent++;
        }
    }
    return silent;
}

unsigned monitoring_others_restarting(const struct monitoring_reported *t)
{
    unsigned count = 0;
    for (unsigned i = 0; i < t->members; i++) {
        if (!t->member[i].self && t->member[i].restarting != 0) {
            count++;
        }
    }
    return count;
}

static bool votes(const struct cluster_member *m)
{
    return m->vote == REPLICA_VOTER;
}

unsigned monitoring_voters(const struct monitoring_reported *t)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < t->members; i++) {
        if (votes(&t->member[i])) {
            voters++;
        }
    }
    return voters;
}

int monitoring_spare(const struct monitoring_reported *t)
{
    return tolerance_of(t->member, t->members);
}

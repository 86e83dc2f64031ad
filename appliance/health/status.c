/* SPDX-License-Identifier: Apache-2.0 */
/* The `status` command, and the fields that describe this member. It works in every state and
 * contacts only the core. Loop thread. */
#include "appliance/health/status.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "appliance/audit/log.h"
#include "appliance/command/step.h"
#include "appliance/keyring/deletion.h"
#include "appliance/command/handlers.h"
#include "appliance/health/reachability.h"
#include "appliance/admin/suite.h"
#include "appliance/admin/unseal_key.h"
#include "appliance/backup/backup.h"
#include "appliance/client_listener/listener.h"
#include "appliance/state/catalogue.h"
#include "appliance/state/logins.h"
#include "appliance/state/refused_clients.h"
#include "appliance/state/sessions.h"
#include "appliance/state/tamper.h"
#include "appliance/task/core_port.h"
#include "base/launcher_report.h"
#include "host/tpm.h"
#include "keyring/store/query.h"
#include "keyring/store/version_hold.h"

#include <admin.pb-c.h>
#include <command.pb-c.h>

#include "proto/state.h"
#include "proto/wire.h"

static enum state_member member_state(const struct appliance *a)
{
    const enum core_state state = appliance_state(a);
    if (!core_port_answering(a->port)) {
        return STATE_MEMBER_SILENT;
    }
    if (state == CORE_UNINITIALISED) {
        return STATE_MEMBER_UNINITIALISED;
    }
    if (!cluster_is_member(a->cluster)) {
        return STATE_MEMBER_INITIALISED;
    }
    if (cluster_is_damaged(a->cluster)) {
        return STATE_MEMBER_DAMAGED; /* this member's store is being replaced */
    }
    if (a->restoring) {
        return STATE_MEMBER_RESTORING;
    }
    if (state < CORE_MEMBER) {
        /* the core has no cluster keys */
        if (backups_smk_is_lost(a)) {
            return STATE_MEMBER_WITHOUT_SMK;
        }
        return STATE_MEMBER_REMOVED;
    }
    if (state == CORE_AUTHORIZED) {
        return STATE_MEMBER_AUTHORIZED;
    }
    return STATE_MEMBER_SEALED;
}

static void put_core(struct admin_request *r)
{
    const struct core_status *s = core_port_status(r->a->port);
    struct tamper_state tamper;
    tamper_state_now(r->a, &tamper);
    admin_text(r, "tamper", tamper.name);
    if (!core_port_answering(r->a->port)) {
        return;
    }
    admin_text(
        r, "self_test",
        state_self_test_text(s->unhealthy != 0 ? STATE_SELF_TEST_FAILED : STATE_SELF_TEST_PASSED));
    admin_text(r, "isolated", s->isolated != 0 ? "yes" : "core not isolated");
    admin_put_suite(r);
    admin_text(r, "memory", s->locked != 0 ? "locked" : "not locked");
    const char *mtk_location = "elsewhere";
    if (access(TPM_FILE, F_OK) == 0) {
        mtk_location = "in the TPM";
    }
    admin_text(r, "mtk", s->mtk_in_state != 0 ? "in the core's own directory" : mtk_location);
    admin_hex(r, "core", bytes_of(s->core_id, ID_SIZE));
    if (s->state != CORE_UNINITIALISED) {
        admin_put_fingerprint(r);
    }
    char stamp[CORE_STAMP_TEXT];
    if (core_status_co_stamp(s, stamp)) {
        admin_text(r, "co_password_stamp", stamp);
    }
    admin_put_unseal_key(r);
    admin_number(r, "roster_version", s->membership_version);
    admin_number(r, "login_key_version", s->lk_version);
    admin_number(r, "handles", s->handles);
    admin_number(r, "password_checks_waiting", s->scrypt_waiting);
}

static bool is_listening(const struct appliance *a)
{
    return a->clients != NULL && client_listener_listening(a->clients);
}

static void put_counters(struct admin_request *r)
{
    struct core_rings_stats stats = { 0 };
    if (r->a->rings != NULL) {
        stats = core_rings_stats(r->a->rings);
    }
    admin_number(r, "workers", stats.workers);
    admin_number(r, "lanes", stats.multibuf);
    admin_number(r, "worker_deaths", stats.worker_deaths);
    admin_number(r, "quarantined", stats.quarantined);
    admin_number(r, "lost_wakeups", stats.lost_wakeups);
    admin_number(r, "core_calls", stats.calls);
    admin_number(r, "sessions", sessions_count(r->a->sessions));
    admin_number(r, "logins_waiting", logins_waiting(r->a->logins));
    admin_number(r, "catalogue_bytes", catalogue_size(r->a->catalogue));
    admin_number(r, "connections",
                 r->a->clients == NULL ? 0 : client_listener_connections(r->a->clients));
    admin_text(
        r, "client_door",
        state_listener_text(is_listening(r->a) ? STATE_LISTENER_OPEN : STATE_LISTENER_CLOSED));
}

/* State transfers to and from this member. */
static void put_transfer(struct admin_request *r)
{
    struct cluster_transfer t;
    char text[96];
    cluster_transfer_status(r->a->cluster, &t);
    (void)snprintf(text, sizeof text, "%llu of %llu bytes", (unsigned long long)t.received,
                   (unsigned long long)t.size);
    admin_text(r, "fetching", t.fetching ? text : "no");
    admin_number(r, "serving_state_to", t.serving);
    if (t.text[0] != '\0') {
        admin_text(r, "fetch_failed", t.text);
    }
}

/* Reports the lease for keyrings with strict=lease, which is held only while their keys are in
 * use. */
static void put_lease(struct admin_request *r)
{
    struct cluster_lease_state lease;
    cluster_lease_status(r->a->cluster, &lease);
    admin_number(r, "lease_ms", lease.left_ms);
    admin_number(r, "lease_renewals", lease.renewals);
}

static void put_log(struct admin_request *r)
{
    struct replica_status raft = { 0 };
    cluster_replica_status(r->a->cluster, &raft);
    admin_number(r, "term", raft.term);
    admin_number(r, "last", raft.last_index);
    admin_number(r, "snapshot", raft.snapshot_index);
    admin_number(r, "log_entries", raft.log_entries);
    admin_number(r, "log_bytes", raft.log_bytes);
    admin_number(r, "fetches", raft.fetches);
    admin_number(r, "committed", raft.commit_index);
    admin_number(r, "visible", raft.visible_index);
    status_put_contact(r, raft.contact_ms);
    put_lease(r);
    put_transfer(r);
}

static bool is_damaged(const struct scrub *last)
{
    return last->differs || last->damaged > 0 || last->error != ERR_OK;
}

/* Reports the last scrub. Scrubbing finds on-disk corruption, which the stored digest misses. */
static void put_scrub(struct admin_request *r)
{
    struct scrub now, last;
    char text[2 * STORE_KEY_MAX + 32];
    cluster_scrub_status(r->a->cluster, &now, &last);
    admin_number(r, "scrubbed", last.passes);
    admin_number(r, "scrubbed_rows", last.rows);
    enum state_scrub undamaged = STATE_SCRUB_UNFINISHED;
    if (last.passes > 0) {
        undamaged = STATE_SCRUB_CONSISTENT;
    }
    admin_text(r, "scrub", state_scrub_text(is_damaged(&last) ? STATE_SCRUB_DAMAGED : undamaged));
    for (unsigned i = 0; i < last.damaged && i < LIMIT_SCRUB_ROWS; i++) {
        scrub_row_text(&last.row[i], text, sizeof text);
        admin_text(r, "damaged_row", text);
    }
}

static void put_store(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t digest[DIGEST_SIZE], id[ID_SIZE];
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    store_view_digest(view, digest);
    admin_number(r, "applied", store_view_index(view));
    admin_hex(r, "digest", bytes_of(digest, sizeof digest));
    cluster_id(r->a->cluster, id);
    admin_hex(r, "cluster_id", bytes_of(id, ID_SIZE));
    cluster_recovery_epoch(r->a->cluster, id);
    admin_hex(r, "incarnation", bytes_of(id, ID_SIZE));
    admin_number(r, "cluster_version", cluster_version(r->a->cluster));
    bool held = false;
    if (version_hold_read(view, &held) == ERR_OK) {
        admin_text(r, "version_held", held ? "yes" : "no");
    }
    if (query_cluster(view, &row) == ERR_OK) {
        admin_text(r, "label", row->label);
        admin_number(r, "key_grace_days", row->key_grace_days);
    }
    put_scrub(r);
}

static void put_reload(struct admin_request *r)
{
    char text[sizeof r->a->reload_error + 16];
    if (r->a->reload_error[0] != '\0') {
        (void)snprintf(text, sizeof text, "failed: %s", r->a->reload_error);
        admin_text(r, "reload", text);
        admin_step(r, TODO("correct-configuration", NULL, NULL),
                   "the last reload failed, and a restart may fail too: correct "
                   "ringkeepd.conf, verify it with ringkeep check, and reload");
    }
}

static void put_refused_clients(struct admin_request *r)
{
    char text[REFUSED_CLIENTS_TEXT];
    if (r->a->clients != NULL && refused_clients_advice(client_listener_refused(r->a->clients),
                                                        clock_boot_ms(r->a->clock), text)) {
        admin_step(r, TODO("refused-clients", NULL, NULL), "%s", text);
    }
}

static void put_fields(struct admin_request *r, struct status_tally *t)
{
    char text[LAUNCHER_REPORT_TEXT];
    admin_text(r, "name", r->a->settings->name);
    admin_text(r, "version", RINGKEEP_VERSION);
    admin_text(r, "state", state_member_text(member_state(r->a)));
    put_core(r);
    admin_text(r, "strict_text", "by keyring, policy 52: see ringkeep keyring list");
    if (cluster_is_member(r->a->cluster)) {
        put_store(r);
        admin_deletion_status(r);
        put_log(r);
        backups_put_status(r);
        admin_access_put(r);
        status_put_members(r, t);
    }
    admin_audit_put(r);
    status_put_repairs(r);
    put_counters(r);
    admin_text(r, "restarting", launcher_restarting_text(launcher_report_read().restarting, text));
    put_reload(r);
    put_refused_clients(r);
}

/* -- the verdict -- */

static void note_fault(
    struct health *h, enum health_fault fault, bool found, const char *prefix, const char *detail)
{
    h->fault[fault] = found;
    (void)snprintf(h->detail[fault], HEALTH_TEXT, "%s%s", prefix, detail);
}

static void read_cluster(struct appliance *a, struct health *h)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct scrub now, last;
    const char *failure = backups_schedule_failure(a->backups);
    if (query_cluster_now(a->store, &row) == ERR_OK) {
        (void)snprintf(h->label, sizeof h->label, "%s", row->label);
    }
    cluster_scrub_status(a->cluster, &now, &last);
    h->fault[HEALTH_SCRUB] = is_damaged(&last);
    if (failure != NULL && backups_every_h(a, a->backups) != 0) {
        note_fault(h, HEALTH_SCHEDULE, true, "FAILING: ", failure);
    }
}

static enum err judge(struct appliance *a, Ringkeep__Report **report)
{
    char process[LAUNCHER_REPORT_TEXT];
    struct tamper_state tamper;
    const uint32_t restarting = launcher_report_read().restarting;
    struct health *h = calloc(1, sizeof *h);
    REQUIRE(h != NULL, ERR_NOMEM);
    (void)snprintf(h->name, sizeof h->name, "%s", a->settings->name);
    h->state = member_state(a);
    tamper_state_now(a, &tamper);
    note_fault(h, HEALTH_TAMPER, tamper.next != NULL, "", tamper.name);
    h->fault[HEALTH_SELF_TEST] =
        core_port_answering(a->port) && core_port_status(a->port)->unhealthy != 0;
    h->fault[HEALTH_LISTENER] = !is_listening(a);
    note_fault(h, HEALTH_RESTARTING, restarting != 0, "",
               launcher_restarting_text(restarting, process));
    note_fault(h, HEALTH_RELOAD, a->reload_error[0] != '\0', "failed: ", a->reload_error);
    if (cluster_is_member(a->cluster)) {
        read_cluster(a, h);
        admin_access_read(a, h);
        status_read_members(a, h);
    }
    const enum err e = health_judge(h, report);
    free(h);
    return e;
}

enum err status_first_problem(struct appliance *a, char out[STATUS_LINE])
{
    REPORT_SCOPED *report = NULL;
    TRY(judge(a, &report));
    (void)snprintf(out, STATUS_LINE, "%s",
                   report->n_findings > 0 ? report->findings[0]->sentence : "");
    return ERR_OK;
}

static void put_all(struct admin_request *r)
{
    struct status_tally t = { .voters = 1, .alive = 1 };
    if (admin_require(r, judge(r->a, admin_report(r)))) {
        put_fields(r, &t);
        status_put_next(r, &t);
        admin_done(r);
    }
}

void admin_status(struct admin_request *r)
{
    admin_refresh(r, put_all);
}

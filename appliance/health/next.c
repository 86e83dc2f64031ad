/* SPDX-License-Identifier: Apache-2.0 */
/* The to-do list of `status`: what is wrong or at risk, and how to fix it. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/account/custom_role.h"
#include "appliance/audit/log.h"
#include "appliance/admin/ca_status.h"
#include "appliance/command/step.h"
#include "appliance/health/reachability.h"
#include "appliance/admin/rollover_status.h"
#include "appliance/health/status.h"
#include "appliance/backup/backup.h"
#include "appliance/health/checklist/checklist.h"
#include "appliance/command/floor.h"
#include "appliance/periodic/periodic.h"
#include "appliance/periodic/stored_certs.h"
#include "appliance/health/service/service.h"
#include "appliance/client_listener/listener.h"
#include "appliance/state/attempts.h"
#include "appliance/state/tamper.h"
#include "appliance/task/core_port.h"
#include "base/clock.h"
#include "base/core_damage.h"
#include "base/disk_space.h"
#include "base/launcher_report.h"
#include "base/shell_word.h"
#include "host/tpm.h"
#include "cluster/log_damage.h"
#include "keyring/store/passwords.h"
#include "keyring/store/scrub.h"
#include "keyring/store/version_hold.h"
#include "proto/epoch.h"
#include "proto/role.h"
#include "proto/version.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

/* -- the cluster --------------------------------------------------------------------------- */

static const char *damage_advice(const struct status_tally *t)
{
    if (t->sound > 0) {
        return ": each fetches a verified copy in turn, so keep the other members running; if "
               "this lasts, start those that are down";
    }
    return ", and no member that answers has a sound one: do not restart these members or delete "
           "their files; start any member that is down, or else see 'No sound store is left' in "
           "docs/operations/damage.md";
}

static void put_next_quorum(struct admin_request *r, const struct status_tally *t)
{
    if (t->voters == 0) {
        admin_step(
            r, TODO("await-log", NULL, NULL),
            "this member has no usable Raft log, and waits for one from a majority of the voters");
    } else if (t->voters == 2 && t->alive == 1) {
        admin_step(r, TODO("regain-quorum", NULL, NULL),
                   "no majority of the voters answers: this member keeps signing, but writes and "
                   "logins wait for the other; if that is lost, recover the cluster from this one "
                   "(docs/operations/disaster-recovery.md)");
    } else if (t->alive * 2 <= t->voters) {
        admin_step(r, TODO("regain-quorum", NULL, NULL),
                   "no majority of the voters answers: unsealed members keep signing, but writes "
                   "and logins wait until you start more members");
    } else if ((t->alive - t->behind) * 2 <= t->voters) {
        admin_step(r, TODO("end-quarantine", NULL, NULL),
                   "members whose disks were rolled back are in quarantine, as are any whose log "
                   "was damaged, and the others are no "
                   "majority, so writes and logins wait: start the members that are down; if none "
                   "has the lost entries, put the newest disks back or recover from the newest "
                   "member (docs/operations/disaster-recovery.md)");
    } else if (t->behind > 0) {
        admin_step(r, TODO("check-rolled-back", NULL, NULL),
                   "a member is in quarantine because its disk was rolled back (an old image or a "
                   "faulty disk); it catches up automatically, but check that disk");
    }
}

static void put_next_pair(struct admin_request *r, const struct status_tally *t)
{
    if (t->voters == 2) {
        admin_step(r, ADVICE("add-member", NULL, NULL),
                   "add a third member: with two voters, every write is stored on both disks, but "
                   "writes stop when either is down");
    }
    if (t->voters == 1 && t->standbys == 1 && t->away[0] == '\0') {
        admin_step(r, ADVICE("add-member", t->voter, RINGKEEP("cluster", "pair")),
                   "add a third member: only %s votes, so a write may be stored on its disk alone, "
                   "and writes stop when it is down; to let both members vote instead, ",
                   t->voter);
    }
}

/* Counts the keyrings with a locked or delayed role, and describes the first. */
struct blocked_logins {
    const struct admin_request *r;
    const struct store_view *view;
    uint8_t seen[ID_SIZE];
    unsigned count;
    char label[LIMIT_LABEL + 1], lockouts[ROLES_LOCKOUT_TEXT];
};

/* Called for each login counter; only roles with failed attempts have one. */
static enum err note_blocked(void *arg, struct bytes key, const Ringkeep__LoginRow *counters)
{
    struct blocked_logins *h = arg;
    char text[ROLES_LOCKOUT_TEXT];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    (void)counters;
    if (key.size < ID_SIZE || memcmp(key.data, h->seen, ID_SIZE) == 0 ||
        query_keyring(h->view, key.data, &row) != ERR_OK) {
        return ERR_OK;
    }
    memcpy(h->seen, key.data, ID_SIZE);
    if (roles_describe_lockouts(h->view, row, clock_wall_s(h->r->a->clock), text) &&
        h->count++ == 0) {
        (void)snprintf(h->label, sizeof h->label, "%s", row->label);
        memcpy(h->lockouts, text, sizeof text);
    }
    return ERR_OK;
}

static void put_next_logins(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct blocked_logins h = { .r = r };
    if (store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    h.view = view;
    if (query_each_login(view, bytes_of(NULL, 0), note_blocked, &h) == ERR_OK) {
        admin_number(r, "keyrings_without_login", h.count);
    }
    if (h.count > 0) {
        admin_step(r, TODO("unblock-login", h.label, NULL), "keyring %s: %s", h.label, h.lockouts);
    }
    if (h.count > 1) {
        admin_step(r, TODO("list-blocked", NULL, RINGKEEP("keyring", "list")),
                   "logins to other keyrings are blocked too; to see which, ");
    }
}

static void put_next_old_passwords(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    char roles[PASSWORDS_ROLES_TEXT];
    if (r->a->periodic == NULL || store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    const struct old_passwords_found f =
        old_passwords_find(periodic_old_passwords(r->a->periodic), view);
    if (f.keyrings > 0) {
        admin_step(r, ADVICE("end-old-password", f.first, NULL),
                   "an old password of keyring %s (%s) still works: once 'ringkeep app show NAME' "
                   "lists no client that uses it, end it with 'ringkeep app rotate NAME --end-old'",
                   f.first, passwords_roles_text(f.roles, roles));
    }
    if (f.keyrings > 1) {
        admin_step(r, ADVICE("end-old-passwords", NULL, NULL),
                   "old passwords still work in %u keyrings", f.keyrings);
    }
}

/* After a recovery, a silent member may be one that it abandoned, which must stay down. */
static const char *away_advice(const struct admin_request *r)
{
    uint8_t epoch[ID_SIZE];
    cluster_recovery_epoch(r->a->cluster, epoch);
    if (epoch_is_recovered(epoch)) {
        return "delete those of these members that the cluster's recovery abandoned, and never "
               "start them with their old data; start the others: ";
    }
    return "start the members that do not answer: ";
}

static void put_next_members(struct admin_request *r, const struct status_tally *t)
{
    const bool has_quorum = (t->alive - t->behind) * 2 > t->voters;
    const char *const *unseal = RINGKEEP("cluster", "unseal"); /* its sentence names it */
    const struct {
        const char *id, *names, *before, *after;
        const char *const *command;
    } rows[] = {
        { "upgrade-members", t->too_old,
          "upgrade the members that are refused because they run a release before " RELEASE_FLOOR
          ": ",
          "", NULL },
        { "start-members", t->away, away_advice(r),
          has_quorum
              ? "; if they are running, check the network, and whether their disks hang; if one "
                "stops again, 'ringkeep check' there names the remedy; if one is permanently lost, "
              : "; if they are running, check the network; if other members have replaced "
                "them, this one must join again; if they are permanently lost, stop the "
                "remaining members, and use 'ringkeep cluster recover' on the newest "
                "(docs/operations/disaster-recovery.md)",
          has_quorum ? RINGKEEP("member", "delete", "NAME") : NULL },
        { "restore-service", t->faulty, "restore full service on ",
          ": run 'ringkeep status' there for the remedy", NULL },
        { "read-logs", t->restarting, "a process keeps restarting on ", ": read the logs there",
          NULL },
        { "free-audit-log", t->audit_full, "the audit log is full on ",
          ": run 'ringkeep status' there for the remedy", NULL },
        { "unseal-members", appliance_is_below_floor(r->a) ? "" : t->sealed, "unseal ",
          " with 'ringkeep cluster unseal' there, unless a peer does so "
          "within a few seconds",
          unseal },
        { "free-disk", t->full, "free disk space on ",
          ": the disk is full and accepts no log entries", NULL },
        { "free-disk", t->low, "free disk space on ", ": the disk is nearly full", NULL },
        { "replace-store", t->damaged, "the store is damaged on ", damage_advice(t), NULL },
        { "examine-data", t->differing, "the data on ",
          " has diverged from the majority's: stop the member and examine its data directory "
          "with 'ringkeep check'",
          NULL },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].names[0] != '\0') {
            const enum finding_ending ending =
                rows[i].command == unseal ? FINDING_AS_IS : FINDING_RUN;
            admin_step(r, STEP_OF(FINDING_TODO, ending, rows[i].id, rows[i].names, rows[i].command),
                       "%s%s%s", rows[i].before, rows[i].names, rows[i].after);
        }
    }
}

/* The cluster's time never decreases, so it stays ahead after fast clocks are corrected. */
static void put_next_clock(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    const uint64_t now = clock_wall_s(r->a->clock);
    if (store_view_open(r->a->store, &view) != ERR_OK ||
        store_view_stamp(view) <= now + LIMIT_CLOCK_AHEAD_S) {
        return;
    }
    admin_step(r, TODO("reset-cluster-clock", NULL, RINGKEEP("cluster", "clock")),
               "the cluster's time is %llu seconds ahead of this member's clock: correct the "
               "members' clocks, then ",
               (unsigned long long)(store_view_stamp(view) - now));
}

/* An expired certificate locks its client out, so the warning comes well before. */
static void put_next_expiry(struct admin_request *r)
{
    char days[16];
    const struct expiry_found *f = r->a->periodic != NULL ? periodic_expiry(r->a->periodic) : NULL;
    (void)snprintf(days, sizeof days, "%u", LIMIT_EXPIRING_DAYS);
    if (f == NULL || f->clients == 0) {
        return;
    }
    admin_step(r, ADVICE("renew-clients", f->first, RINGKEEP("client", "list", "--ending", days)),
               "certificates of %u clients expire within %u days, first that of %s in %lld days: "
               "use 'ringkeep client renew' on each client; to list them, ",
               f->clients, LIMIT_EXPIRING_DAYS, f->first, (long long)(f->first_s / DAY_S));
}

static void put_next_kmip_expiry(struct admin_request *r)
{
    const struct kmip_expiry k = stored_certs_kmip(r->a->stored_certs);
    if (k.count == 0) {
        return;
    }
    admin_step(r,
               ADVICE_NAMING("renew-kmip", k.first,
                             RINGKEEP("app", "rotate", finding_word(k.first, "NAME"), "--kmip")),
               "certificates of KMIP applications expire within %u days (%u in all), first "
               "that of %s in %lld days: run on a gateway's machine: ringkeep app rotate %s --kmip",
               LIMIT_EXPIRING_DAYS, k.count, k.first, (long long)(k.first_s / DAY_S),
               SHELL_WORD(k.first, "NAME"));
}

/* During a rolling upgrade, new features stay off until the last member supports them. */
static void put_next_version(struct admin_request *r, const struct status_tally *t)
{
    const uint32_t version = cluster_version(r->a->cluster);
    const char *gateway = checklist_old_gateway(r->a);
    if (t->newest > version && t->old[0] != '\0') {
        admin_step(r, ADVICE("finish-upgrade", t->old, NULL),
                   "finish the rolling upgrade; the cluster stays at version %u until these "
                   "members have the new release: %s",
                   version, t->old);
    }
    if (gateway != NULL) {
        admin_step(r, ADVICE("upgrade-gateway", NULL, NULL),
                   "upgrade %s, which runs an older release, and cannot use all keys of this one",
                   gateway);
    }
    if (version_hold_is(r->a->store, true)) {
        admin_step(r, ADVICE("finalize", NULL, RINGKEEP("cluster", "finalize")),
                   "the cluster version is held at %u, so %s, ", version,
                   t->newest > version
                       ? "members can be rolled back, and new features wait; to make the "
                         "upgrade permanent"
                       : "the next upgrade can be rolled back; to end the hold");
    }
}

/* -- this member --------------------------------------------------------------------------- */

/* Adds the only useful step and returns true if the core is not working or is locked, or there is
 * no cluster. */
static bool put_next_before_cluster(struct admin_request *r, uint32_t core_fault)
{
    const struct appliance *a = r->a;
    const enum core_state state = appliance_state(a);
    struct tamper_state tamper;
    tamper_state_now(a, &tamper);
    if (!core_port_answering(a->port) && core_fault_text(core_fault) != NULL) {
        admin_step(r, TODO("repair-core", NULL, NULL), "%s", core_fault_text(core_fault));
    } else if (tamper.next != NULL) {
        admin_step(r, TODO("clear-tamper", tamper.name, tamper.command), "%s", tamper.next);
    } else if (!core_port_answering(a->port)) {
        admin_step(
            r, TODO("start-core", NULL, NULL),
            "the core does not answer: check that ringkeep-hsm is running, and read its log");
    } else if (core_port_status(a->port)->unhealthy != 0) {
        admin_step(r, TODO("check-core", NULL, NULL),
                   "the core failed its self-test and refuses all work: read the log of "
                   "ringkeep-hsm, then check its cryptographic library and the hardware");
    } else if (state == CORE_UNINITIALISED) {
        admin_step(r, TODO("init", NULL, RINGKEEP("init", "LABEL")),
                   "to initialize this member's core, ");
    } else if (cluster_is_member(a->cluster)) {
        return false;
    } else if (state >= CORE_MEMBER) {
        admin_step(r, TODO("zeroize", NULL, RINGKEEP("hsm", "zeroize", "zeroize")),
                   "the core belongs to a cluster, but this member's log does not, so the member "
                   "must join again; to erase the core first, ");
    } else {
        admin_step(r, TODO("join-or-create", NULL, RINGKEEP("cluster", "create", "LABEL")),
                   "join a cluster with 'ringkeep member join TOKEN' (the token comes from "
                   "'ringkeep member invite' there) or, to create one, ");
    }
    return true;
}

/* Adds the next step and returns true if this member's core lacks the cluster's keys. */
static bool put_next_without_keys(struct admin_request *r)
{
    const bool empty = appliance_state(r->a) < CORE_MEMBER;
    if (r->a->restoring) {
        admin_step(r, TODO("await-restore", NULL, NULL),
                   "wait for the restore to finish; if it fails, this member restarts empty");
    } else if (empty && backups_restore_interrupted(r->a)) {
        return true; /* backups_put_status has added the step */
    } else if (backups_smk_is_lost(r->a)) {
        backups_put_next_lost_smk(r);
    } else if (empty) {
        admin_step(r, TODO("rejoin", NULL, NULL),
                   "this member was removed from the cluster; to use it again, stop it, delete its "
                   "directories store and raft, and start it; then use 'ringkeep hsm zeroize "
                   "zeroize', 'ringkeep init LABEL' and 'ringkeep member join TOKEN', with a token "
                   "from 'ringkeep member invite' on another member");
    } else {
        return false;
    }
    return true;
}

static void put_next_data(struct admin_request *r)
{
    struct scrub now, last;
    if (cluster_is_diverged(r->a->cluster)) {
        admin_step(r, TODO("resolve-divergence", NULL, NULL),
                   "the members' data has diverged and no majority agrees, so writes wait: start "
                   "the members that are down, or examine each member with 'ringkeep check'");
    }
    cluster_scrub_status(r->a->cluster, &now, &last);
    if (cluster_is_damaged(r->a->cluster)) {
        admin_step(r, TODO("replace-store", NULL, NULL),
                   "this member's data is damaged, and it serves no clients until it has fetched a "
                   "copy from a healthy member: start the other members if they are down; if none "
                   "has an intact store, keep their files, and restore a backup elsewhere "
                   "(docs/operations/damage.md)");
    } else if (scrub_found_damage(&last)) {
        admin_step(
            r, TODO("replace-store", NULL, NULL),
            "this member's data is damaged, and it serves what it can read until the others "
            "can replace it: start the other members if they are down; if none has an intact "
            "store, keep their files, and restore a backup elsewhere (docs/operations/damage.md)");
    }
    const char *cause = cluster_log_damage(r->a->cluster);
    if (cause[0] != '\0') {
        admin_step(r, TODO("replace-log", NULL, NULL),
                   "this member's Raft log is damaged (%s), and is replaced once the others are "
                   "a majority without it: start and unseal them; if they never are, take a "
                   "backup now, and use 'ringkeep cluster recover' after the next stop",
                   cause);
    }
}

/* The members' table covers the disks of the store and the log, and the audit log has its own. */
static void put_next_disks(struct admin_request *r)
{
    const char *const directories[] = { r->a->settings->tls, "core" };
    for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
        if (disk_is_full(directories[i])) {
            admin_step(r, TODO("free-disk", directories[i], NULL),
                       "free disk space for this member's directory %s: the disk is full",
                       directories[i]);
        }
    }
}

/* Adds advice for a service fault. Faults not handled here are reported elsewhere or are
 * transient. */
static void put_next_service(struct admin_request *r, uint32_t fault)
{
    unsigned role = 0;
    if (fault == SERVICE_ACTIVATION) {
        const char *label = service_lapsed(r->a, &role);
        admin_step(
            r,
            TODO("activate-role", label,
                 RINGKEEP("role", "activate", finding_word(label, "KEYRING"), role_name(role))),
            "an activation in keyring %s has ended on this member: use 'ringkeep role "
            "deactivate' or, with the key holders, ",
            label);
    } else if (fault == SERVICE_RECORD) {
        const char *label = service_lapsed(r->a, &role);
        admin_step(r, TODO("check-record", label, NULL),
                   "the core refuses the record of keyring %s: read the log of ringkeep-hsm; "
                   "if this lasts, replace this member or restore the keyring",
                   label);
    } else if (fault == SERVICE_STALLED) {
        admin_step(r, TODO("check-disk", NULL, NULL),
                   "this member's disk is not responding: check its volumes and the kernel's log; "
                   "the member returns by itself when the disk does");
    } else if (fault == SERVICE_BEHIND) {
        admin_step(r, TODO("catch-up", NULL, NULL),
                   "this member may lack recent changes, and catches up only while it reaches a "
                   "majority and has disk space: if this lasts, check both, and read its log");
    } else if (fault == SERVICE_LOGIN_KEYS || fault == SERVICE_LEADER) {
        admin_step(r, TODO("catch-up", NULL, NULL),
                   "this member is catching up with the others: keep a majority unsealed and "
                   "reachable; if this lasts, check the network and read this member's log");
    }
}

static void put_next_restarting(struct admin_request *r, uint32_t restarting)
{
    char process[LAUNCHER_REPORT_TEXT];
    if (restarting != 0) {
        admin_step(r, TODO("read-logs", NULL, NULL),
                   "this member's %s keeps restarting: find the cause in the member's logs",
                   launcher_restarting_text(restarting, process));
    }
}

static void put_next_tpm(struct admin_request *r, enum tpm_binding binding)
{
    const char *warning = tpm_binding_warning(binding);
    if (warning != NULL) {
        admin_step(r, ADVICE("bind-tpm", NULL, NULL), "%s", warning);
    }
    if (tpm_has_leftovers(".")) {
        admin_step(r, ADVICE("finish-tpm-move", NULL, NULL),
                   "an unfinished move may have left a copy of the MTK in the TPM: stop the "
                   "member, and repeat the last 'ringkeep hsm tpm' command");
    }
}

static void put_next_limit(void *r, enum capacity_id id, const char *text)
{
    const char *const *cancel = RINGKEEP("invite", "cancel");
    admin_step(r, ADVICE_NAMING("near-limit", NULL, id == CAPACITY_INVITES ? cancel : NULL), "%s",
               text);
}

/* Names only what stands between this member and the rise. */
static void put_next_below_floor(struct admin_request *r, const struct status_tally *t)
{
    char text[LIMIT_ERROR_TEXT];
    const char *const *command = floor_step(r->a, text, sizeof text);
    admin_step(r, TODO("raise-version", NULL, command), "%s", text);
    put_next_quorum(r, t);
    put_next_members(r, t);
    put_next_data(r);
}

void status_put_next(struct admin_request *r, const struct status_tally *t)
{
    if (t->is_copy) {
        return; /* status_put_network says to stop it; a recovery here would split the cluster */
    }
    const struct launcher_report launcher = launcher_report_read();
    put_next_restarting(r, launcher.restarting);
    put_next_disks(r);
    status_put_next_erasure(r);
    if (put_next_before_cluster(r, launcher.core_fault) || put_next_without_keys(r)) {
        return;
    }
    if (appliance_is_below_floor(r->a)) {
        put_next_below_floor(r, t);
        return;
    }
    if (appliance_state(r->a) != CORE_AUTHORIZED) {
        admin_step(r, TODO("unseal", NULL, RINGKEEP("cluster", "unseal")),
                   "this member is sealed; unless an unsealed peer unseals it automatically, ");
        checklist_put_next_sealed(r);
    }
    put_next_quorum(r, t);
    put_next_members(r, t);
    put_next_service(r, t->service);
    admin_access_put_next(r);
    put_next_clock(r);
    put_next_logins(r);
    put_next_data(r);
    if (r->a->clients != NULL && !client_listener_listening(r->a->clients)) {
        admin_step(r, TODO("open-listener", NULL, NULL),
                   "the client listener opens once this member is unsealed and has a server "
                   "certificate");
    }
    admin_audit_put_next(r);
    checklist_put_next(r);
    checklist_put_next_watched(r);
    if (r->who->by_console) {
        admin_text(r, "advice", "follows");
    }
    capacity_each_finding(r->a, put_next_limit, r);
    status_put_next_repairs(r);
    put_next_tpm(r, (enum tpm_binding)launcher.tpm_binding);
    put_next_pair(r, t);
    put_next_version(r, t);
    put_next_expiry(r);
    put_next_kmip_expiry(r);
    put_next_old_passwords(r);
    custom_role_put_next(r);
    backups_put_next(r);
    admin_rollover_put(r);
    admin_ca_put_next(r);
    if (core_port_status(r->a->port)->mtk_in_state != 0 && !checklist_is_accepted(r->a, "mtk")) {
        admin_step(
            r, ADVICE("move-mtk", NULL, NULL),
            "the MTK, which seals the core's state, is stored beside that state: stop the "
            "member, move core/mtk to another medium, and start ringkeep-run with --mtk FILE");
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the member's periodic tasks. Each task makes one core request and, if the result concerns
 * the whole cluster, proposes one command. The next round retries a failure. Loop thread. */
#include "appliance/periodic/periodic.h"

#include <stdlib.h>
#include <string.h>

#include "appliance/audit/export/export.h"
#include "appliance/periodic/expiry.h"
#include "appliance/periodic/grace.h"
#include "appliance/audit/export/heads.h"
#include "appliance/periodic/repairs.h"
#include "appliance/periodic/resealer.h"
#include "appliance/periodic/reservations.h"
#include "appliance/health/service/service.h"
#include "appliance/periodic/stored_certs.h"
#include "appliance/periodic/use_reports.h"
#include "appliance/rollover/rollover.h"
#include "appliance/state/catalogue.h"
#include "appliance/ssh/user_list.h"
#include "appliance/client_listener/listener.h"
#include "appliance/state/tamper.h"
#include "appliance/task/core_port.h"
#include "appliance/state/logins.h"
#include "appliance/state/sessions.h"
#include "appliance/task/task.h"
#include "base/log.h"
#include "keyring/store/ca.h"
#include "keyring/store/passwords.h"
#include "keyring/store/query.h"
#include "proto/audit/classes.h"
#include "proto/history.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define ROUND_MS 1000u
#define CERTIFICATE_ROUNDS 60u /* rounds between checks of the server certificate */
#define SWEEP_ROUNDS 10u
#define EXPIRE_ROUNDS 3u
#define EXPIRE_BATCH 16u
#define RECORD_BATCH 16u
#define CHANGE_DELAY_MS 20u /* delay before RECORD_SEEN, to batch many commands */
#define SESSIONS_PER_MS 16u /* each 16 sessions add 1 ms, to limit scanning time */
#define LOGIN_KEY_S 86400u
#define RETRY_S 10u

/* The periodic core requests. At most one of each kind is in flight. */
enum question_number {
    ASK_SIGNED_HEARTBEAT,
    ASK_LOGIN_KEY,
    ASK_IDENTITIES,
    REPORT_MEMBERSHIP,
    REPORT_CLUSTER,
    REPORT_CLASSES,
    REPORT_MARK,
    QUESTIONS
};
struct question {
    struct periodic *d;
    bool asking;
    bool unpublished;  /* the last statement was not committed */
    uint64_t due_ms;   /* when to send the request next; 0 means now */
    uint64_t reported; /* version that the core has seen */
};

struct periodic {
    struct task task; /* shared by all calls; see renewed_task */
    struct appliance *a;
    uv_timer_t timer, change_timer;
    unsigned held; /* references: one per open timer and per pending core call */
    uint64_t rounds;
    bool was_authorized, closing, core_hung;
    struct question question[QUESTIONS];
    uint64_t lk_version;
    uint64_t unsigned_version;     /* membership version that we have yet to sign, or 0 */
    uint32_t version_reported;     /* cluster version, sent with the membership list */
    unsigned reporting;            /* RECORD_SEEN calls in flight */
    bool left_out;                 /* a keyring was skipped because the batch was full */
    bool report_again;             /* a RECORD_SEEN failed, so resend all records */
    const struct store_view *view; /* valid only during a round */
    struct certificate certificate;
    struct ssh_users_notes notes;
    struct expiry expiry;
    struct old_passwords old_passwords;
    struct grace grace;
    struct object_expiry object_expiry;
    struct repair_audit repairs;
    int64_t clock_offset_s; /* wall clock minus boot clock, in the last round */
    bool core_was_ahead;
    bool ca_changed; /* the TLS files do not reflect the current CA stage yet */
};

static uint64_t now_ms(const struct periodic *d)
{
    return clock_mono_ms(d->a->clock);
}

/* Renews the shared task's deadline to LIMIT_REQUEST_MS from now, and returns the task. */
static const struct task *renewed_task(struct periodic *d)
{
    task_extend(&d->task, LIMIT_REQUEST_MS);
    return &d->task;
}

/* Call after dropping a reference. Returns true if d is closing, in which case the caller must not
 * use it again: the last reference frees it. */
static bool free_if_closed(struct periodic *d)
{
    const bool closing = d->closing;
    if (closing && d->held == 0 && !d->certificate.asking) {
        free(d);
    }
    return closing;
}

static void on_ignored(void *arg, enum err e, const struct outcome *outcome)
{
    (void)arg;
    const enum err result = e == ERR_OK && outcome != NULL ? outcome->error : e;
    if (result != ERR_OK) {
        log_debug("a periodic task's command failed: %s", err_text(result));
    }
}

/* Proposes a command that has no client. A failed outcome is only logged. */
static enum err propose(struct periodic *d, unsigned field, const void *message)
{
    return task_send(renewed_task(d), NULL, field, message, on_ignored, NULL);
}

/* -- signed heartbeat and login key ------------------------------------------------------- */

/* Peers give no keys to a core without a recent heartbeat, so a statement that was not committed
 * cannot wait for its next period. The first retry comes in the next round. */
static void on_published(void *arg, enum err e, const struct outcome *outcome)
{
    struct question *q = arg;
    struct periodic *d = q->d;
    d->held--;
    if (free_if_closed(d)) {
        return;
    }
    const bool failed = e != ERR_OK || outcome->error != ERR_OK;
    if (failed) {
        const uint64_t later_ms = now_ms(d) + (uint64_t)RETRY_S * 1000;
        q->due_ms = q->unpublished ? later_ms : 0;
    }
    q->unpublished = failed;
}

static enum err publish(struct periodic *d,
                        enum question_number n,
                        unsigned field,
                        const void *message)
{
    d->held++;
    const enum err e =
        task_send(renewed_task(d), NULL, field, message, on_published, &d->question[n]);
    if (e != ERR_OK) {
        d->held--;
    }
    return e;
}

static enum err put_signed_heartbeat(struct periodic *d, const struct core_reply *core)
{
    Ringkeep__SignedHeartbeatPut m = RINGKEEP__SIGNED_HEARTBEAT_PUT__INIT;
    uint8_t member[ID_SIZE];
    cluster_member_id(d->a->cluster, member);
    m.member_id = wire_array(member, sizeof member);
    m.signed_heartbeat = wire_data(core->section[CORE_RESULT]);
    m.reported_s = use_reports_reported(d->a->use_reports);
    m.has_reported_s = m.reported_s != 0;
    return publish(d, ASK_SIGNED_HEARTBEAT, RINGKEEP__COMMAND__OP_SIGNED_HEARTBEAT_PUT, &m);
}

static enum err put_login_key(struct periodic *d, const struct core_reply *core)
{
    Ringkeep__LoginKeyPut m = RINGKEEP__LOGIN_KEY_PUT__INIT;
    uint8_t member[ID_SIZE];
    cluster_member_id(d->a->cluster, member);
    m.member_id = wire_array(member, sizeof member);
    m.login_key = wire_data(core->section[CORE_RESULT]);
    return publish(d, ASK_LOGIN_KEY, RINGKEEP__COMMAND__OP_LOGIN_KEY_PUT, &m);
}

static enum err put_identities(struct periodic *d, const struct core_reply *core)
{
    Ringkeep__LoginKeyPut m = RINGKEEP__LOGIN_KEY_PUT__INIT;
    uint8_t member[ID_SIZE];
    cluster_member_id(d->a->cluster, member);
    m.member_id = wire_array(member, sizeof member);
    m.login_key = wire_data(core->section[CORE_OUT(CHALLENGE, login_key)]);
    m.has_identities = m.has_signature = 1;
    m.identities = wire_data(core->section[CORE_OUT(CHALLENGE, identities)]);
    m.signature = wire_data(core->section[CORE_OUT(CHALLENGE, signature)]);
    REQUIRE(m.signature.len > 0, ERR_SEALED);
    return propose(d, RINGKEEP__COMMAND__OP_LOGIN_KEY_PUT, &m);
}

/* `put` replicates what the core has signed. It is NULL for requests that only inform the core. */
struct question_row {
    unsigned command;
    uint64_t every_s;
    enum err (*put)(struct periodic *d, const struct core_reply *core);
    const char *what;
};
static const struct question_row questions[QUESTIONS] = {
    [ASK_SIGNED_HEARTBEAT] = { CORE_SIGNED_HEARTBEAT, LIMIT_SIGNED_HEARTBEAT_S,
                               put_signed_heartbeat, NULL },
    [ASK_LOGIN_KEY] = { CORE_LOGIN_KEY, LOGIN_KEY_S, put_login_key, NULL },
    [ASK_IDENTITIES] = { CORE_CHALLENGE, RETRY_S, put_identities, NULL },
    [REPORT_MEMBERSHIP] = { CORE_MEMBERSHIP_SEEN, 0, NULL, "roster" },
    [REPORT_CLUSTER] = { CORE_CLUSTER_RECORD_SEEN, 0, NULL, "cluster record" },
    [REPORT_CLASSES] = { CORE_AUDIT_CLASSES_SEEN, 0, NULL, "audit classes" },
    [REPORT_MARK] = { CORE_UNSEAL_KEY_UNDO, 0, NULL, "tamper mark" },
};

static void sign_membership(struct periodic *d);

static void on_answer(void *arg, enum err e, const struct core_reply *reply)
{
    struct question *q = arg;
    struct periodic *d = q->d;
    const struct question_row *row = &questions[q - d->question];
    q->asking = false;
    d->held--;
    if (free_if_closed(d)) {
        return;
    }
    if (row->put != NULL) {
        if (e == ERR_OK) {
            e = row->put(d, reply);
        }
        q->due_ms = now_ms(d) + (e == ERR_OK ? row->every_s : RETRY_S) * 1000;
    } else if (e == ERR_OK) {
        q->reported = reply->number;
        if (row->command == CORE_MEMBERSHIP_SEEN) {
            d->question[ASK_IDENTITIES].due_ms = 0;
            sign_membership(d);
        }
    } else {
        q->due_ms = now_ms(d) + (uint64_t)RETRY_S * 1000;
        if (row->command == CORE_MEMBERSHIP_SEEN) {
            d->version_reported = 0;
        }
        log_warn("the core rejected the replicated %s: %s", row->what, err_text(e));
    }
}

static void ask(struct periodic *d, enum question_number n, uint64_t number, struct bytes section)
{
    struct question *q = &d->question[n];
    const struct core_request request = { .command = questions[n].command,
                                          .number = number,
                                          .section = { section } };
    q->d = d;
    if (!q->asking && task_ask(renewed_task(d), &request, on_answer, q) == ERR_OK) {
        q->asking = true;
        d->held++;
    }
}

/* Adds the core's signature of the current membership list to the history that clients follow. */
static void sign_membership(struct periodic *d)
{
    if (d->unsigned_version != 0 &&
        d->question[REPORT_MEMBERSHIP].reported >= d->unsigned_version &&
        now_ms(d) >= d->question[ASK_IDENTITIES].due_ms) {
        ask(d, ASK_IDENTITIES, 0, bytes_of(NULL, 0));
    }
}

static void ask_what_is_due(struct periodic *d)
{
    const uint64_t lk_version = core_port_status(d->a->port)->lk_version;
    if (lk_version != d->lk_version) {
        d->lk_version = lk_version;
        d->question[ASK_LOGIN_KEY].due_ms = 0;
    }
    for (enum question_number n = ASK_SIGNED_HEARTBEAT; n <= ASK_LOGIN_KEY; n++) {
        if (now_ms(d) >= d->question[n].due_ms) {
            ask(d, n, 0, bytes_of(NULL, 0));
        }
    }
}

/* -- passing replicated state to the core -- */

/* Passes a newer membership list, cluster record or audit classes to the core. Until it has the new
 * record, the core still accepts a PO or CO password that was changed at another member. */
static void report_cluster(struct periodic *d)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    const uint32_t version = cluster_version(d->a->cluster);
    if (query_cluster(d->view, &row) != ERR_OK) {
        return;
    }
    uint8_t member[ID_SIZE];
    cluster_member_id(d->a->cluster, member);
    const bool lacks = history_lacks(wire_bytes(row->history), row->membership_version, member);
    d->unsigned_version = lacks ? row->membership_version : 0;
    sign_membership(d);
    d->ca_changed = ca_stage(row) != d->a->ca_stage;
    if (!d->question[REPORT_MEMBERSHIP].asking &&
        (row->membership_version > d->question[REPORT_MEMBERSHIP].reported ||
         version > d->version_reported)) {
        d->version_reported = version;
        ask(d, REPORT_MEMBERSHIP, version, wire_bytes(row->membership));
    }
    if (row->cluster_record_version > d->question[REPORT_CLUSTER].reported) {
        ask(d, REPORT_CLUSTER, 0, wire_bytes(row->cluster_record));
    }
    const struct question *classes = &d->question[REPORT_CLASSES];
    if (audit_setting_generation(wire_bytes(row->audit_classes)) > classes->reported &&
        now_ms(d) >= classes->due_ms) {
        ask(d, REPORT_CLASSES, 0, wire_bytes(row->audit_classes));
    }
}

static void on_record_reported(void *arg, enum err e, const struct core_reply *reply)
{
    struct periodic *d = arg;
    (void)reply;
    d->reporting--;
    d->held--;
    if (free_if_closed(d)) {
        return;
    }
    if (e != ERR_OK) {
        d->report_again = true;
        log_debug("cannot load a record into the core: %s", err_text(e));
    }
}

/* Passes the changed record of a keyring with open sessions to the core, so that a raised epoch
 * invalidates old handles. Other keyrings' records reach the core at each login or open. */
static void report_record(void *arg, struct session_keyring *k)
{
    struct periodic *d = arg;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    d->left_out = d->left_out || d->reporting >= RECORD_BATCH;
    if (d->reporting >= RECORD_BATCH || query_keyring(d->view, k->keyring_id, &row) != ERR_OK) {
        return;
    }
    const struct core_request q = { .command = CORE_RECORD_SEEN,
                                    .section = { wire_bytes(row->record) } };
    /* A rollover changes a record's shares and seal, but not its version. */
    const uint64_t tag = get_u64(row->record.data + row->record.len - sizeof tag);
    if ((row->version > k->seen || tag != k->seen_tag) &&
        task_ask(renewed_task(d), &q, on_record_reported, d) == ERR_OK) {
        k->seen = row->version;
        k->seen_tag = tag;
        k->rotations = passwords_rotations(row);
        d->reporting++;
        d->held++;
    }
}

static void forget_reported(void *arg, struct session_keyring *k)
{
    (void)arg;
    k->seen = 0;
}

/* -- cleanup by the leader -- */

static bool leads(const struct periodic *d)
{
    struct replica_status raft = { 0 };
    cluster_replica_status(d->a->cluster, &raft);
    return raft.role == REPLICA_LEADER && raft.leader_ready;
}

struct ended {
    unsigned count;
    uint8_t id[EXPIRE_BATCH][ID_SIZE];
};

static void take_ended(void *arg, const uint8_t keyring_id[ID_SIZE])
{
    struct ended *x = arg;
    if (x->count < EXPIRE_BATCH) {
        memcpy(x->id[x->count++], keyring_id, ID_SIZE);
    }
}

/* Purges soft-deleted keyrings after their grace period. Every member measures the period, since
 * any may become the leader. The applier also checks it against the command's timestamp. */
static void end_deleted(struct periodic *d)
{
    struct ended x = { .count = 0 };
    Ringkeep__KeyringEnd m = RINGKEEP__KEYRING_END__INIT;
    m.has_keep_slots = m.keep_slots = 1;
    grace_count(&d->grace, d->view, d->a->clock, take_ended, &x);
    if (x.count == 0 || !leads(d)) {
        return;
    }
    for (unsigned i = 0; i < x.count; i++) {
        m.keyring_id = wire_array(x.id[i], ID_SIZE);
        if (propose(d, RINGKEEP__COMMAND__OP_KEYRING_END, &m) != ERR_OK) {
            return;
        }
    }
}

/* Each command, a refused one too, takes a few rows of a deleted keyring away: where nobody
 * writes, its sealed keys would stay on every disk. These commands name no keyring, because one
 * that is delayed would destroy the keyring again after its restore. */
static void sweep(struct periodic *d)
{
    uint8_t no_keyring[ID_SIZE] = { 0 };
    struct bytes id, value;
    const struct bytes any = bytes_of(NULL, 0);
    Ringkeep__KeyringDelete m = RINGKEEP__KEYRING_DELETE__INIT;
    if (!leads(d) || store_seek(d->view, STORE_PURGING, any, any, &id, &value) != ERR_OK ||
        value.size > 0) { /* a value marks a keyring that is being restored */
        return;
    }
    m.keyring_id = wire_array(no_keyring, ID_SIZE);
    for (unsigned i = 0; i < LIMIT_SWEEP_COMMANDS; i++) {
        if (propose(d, RINGKEEP__COMMAND__OP_KEYRING_DELETE, &m) != ERR_OK) {
            return;
        }
    }
}

/* -- the round ------------------------------------------------------------------------------ */

/* Returns true if the core was just unsealed. It may have lost state, so all is resent. */
static bool note_authorized(struct periodic *d)
{
    const struct cluster_core *core = core_port_cluster(d->a->port);
    const bool is = core->authorized(core->impl) && !appliance_is_below_floor(d->a);
    const bool just_unsealed = is && !d->was_authorized;
    d->was_authorized = is;
    if (just_unsealed) {
        for (unsigned n = 0; n < QUESTIONS; n++) {
            d->question[n].reported = d->question[n].due_ms = 0;
        }
        log_info("this member is authorized");
    }
    return just_unsealed;
}

/* Returns true if the wall clock or the core's time jumped, which makes a heartbeat due. */
static bool note_clock_step(struct periodic *d)
{
    const int64_t offset_s =
        (int64_t)clock_wall_s(d->a->clock) - (int64_t)(clock_boot_ms(d->a->clock) / 1000);
    const bool core_ahead = core_port_status(d->a->port)->clock_ahead_s > 0;
    const bool stepped = llabs(offset_s - d->clock_offset_s) > LIMIT_CLOCK_AHEAD_S ||
                         (d->core_was_ahead && !core_ahead);
    d->clock_offset_s = offset_s;
    d->core_was_ahead = core_ahead;
    if (stepped) {
        d->question[ASK_SIGNED_HEARTBEAT].due_ms = 0;
    }
    return stepped;
}

/* Updates the tamper mark in this member's row. Peers refuse to unseal a marked member. */
static void report_tamper(struct periodic *d)
{
    Ringkeep__MemberTamper m = RINGKEEP__MEMBER_TAMPER__INIT;
    struct tamper_state t;
    uint8_t member[ID_SIZE];
    tamper_state_read(d->a, d->view, &t);
    cluster_member_id(d->a->cluster, member);
    m.member_id = wire_array(member, sizeof member);
    m.was_s = t.mark_s;
    m.tamper_s = tamper_state_wanted(d->a, &t);
    if (m.tamper_s != m.was_s) {
        (void)propose(d, RINGKEEP__COMMAND__OP_MEMBER_TAMPER, &m);
    }
    /* Without a majority, an unseal key can unseal an old image that has yet to learn of its mark.
     */
    if (m.tamper_s != 0 && core_port_status(d->a->port)->unsealed_by_key != 0) {
        ask(d, REPORT_MARK, 0, bytes_of(NULL, 0));
    }
}

/* Ends whatever has had its time, which needs no unsealed core. */
static void end_expired(struct periodic *d)
{
    old_passwords_report(renewed_task(d), d->view, on_ignored);
    old_passwords_scan(&d->old_passwords, d->view);
    if (d->rounds % EXPIRE_ROUNDS == 0) {
        reservations_round(renewed_task(d), d->view, leads(d), on_ignored);
        end_deleted(d);
        object_expiry_round(&d->object_expiry, renewed_task(d), d->view, leads(d));
    }
    sweep(d);
}

static void as_member(struct periodic *d)
{
    STORE_VIEW_SCOPED *view = NULL;
    const bool just_unsealed = note_authorized(d);
    const bool stepped = note_clock_step(d);
    if (store_view_open(d->a->store, &view) != ERR_OK) {
        return;
    }
    d->view = view;
    if (d->was_authorized) {
        report_cluster(d);
        if (d->report_again) {
            d->report_again = false;
            sessions_each_keyring(d->a->sessions, forget_reported, d);
        }
        sessions_each_keyring(d->a->sessions, report_record, d);
        ask_what_is_due(d);
        audit_heads_round(d->a->heads, view);
        resealer_round(d->a->resealer);
        stored_certs_round(d->a->stored_certs);
    }
    report_tamper(d);
    if (!appliance_is_below_floor(d->a)) {
        end_expired(d);
    }
    d->view = NULL;
    const bool no_listener = d->a->clients != NULL && !client_listener_listening(d->a->clients);
    if (just_unsealed || stepped || d->ca_changed || d->rounds % CERTIFICATE_ROUNDS == 0 ||
        no_listener) {
        certificate_renew(&d->certificate, NULL, NULL);
    }
}

/* Disconnects all clients when the core starts to hang, so that they retry at other members. */
static void watch_core(struct periodic *d)
{
    const bool hangs = core_port_hangs(d->a->port);
    if (hangs && !d->core_hung && d->a->clients != NULL) {
        log_warn("the core is not responding: redirecting clients to other members");
        client_listener_drop_all(d->a->clients);
    }
    d->core_hung = hangs;
}

static void on_repair_audited(void *owner)
{
    struct periodic *d = owner;
    d->held--;
    (void)free_if_closed(d);
}

void periodic_run(struct periodic *d)
{
    if (d == NULL || d->closing) {
        return;
    }
    d->rounds++;
    core_port_refresh(d->a->port, NULL, NULL);
    core_port_read_restarting(d->a->port);
    logins_sweep(d->a->logins, now_ms(d));
    if (d->rounds % SWEEP_ROUNDS == 0) {
        catalogue_sweep(d->a->catalogue, now_ms(d));
    }
    watch_core(d);
    if (d->a->clients != NULL) {
        client_listener_maintain(d->a->clients);
    }
    if (repair_audit_round(&d->repairs, d->a, on_repair_audited, d)) {
        d->held++;
    }
    audit_export_round(d->a->audit);
    if (cluster_is_member(d->a->cluster)) {
        as_member(d);
    }
    (void)service_check(d->a);
    ssh_users_notes_check(&d->notes, d->a);
    expiry_check(&d->expiry, d->a);
}

/* -- reacting to store changes -- */

static void on_store_changed(uv_timer_t *timer);

static void check_soon(struct periodic *d)
{
    const unsigned delay_ms = CHANGE_DELAY_MS + sessions_count(d->a->sessions) / SESSIONS_PER_MS;
    (void)uv_timer_start(&d->change_timer, on_store_changed,
                         delay_ms < ROUND_MS ? delay_ms : ROUND_MS, 0);
}

/* Disconnects revoked clients and passes changed records to the core, since policies, locks and
 * epochs take effect only then. Runs again soon if the records did not fit in one batch. */
static void on_store_changed(uv_timer_t *timer)
{
    struct periodic *d = timer->data;
    STORE_VIEW_SCOPED *view = NULL;
    if (d->a->clients != NULL) {
        client_listener_check(d->a->clients);
    }
    if (!d->was_authorized || store_view_open(d->a->store, &view) != ERR_OK) {
        return;
    }
    d->view = view;
    d->left_out = false;
    sessions_each_keyring(d->a->sessions, report_record, d);
    d->view = NULL;
    if (d->left_out) {
        check_soon(d);
    }
}

void periodic_applied(struct periodic *d)
{
    const bool served = d->a->clients != NULL && client_listener_connections(d->a->clients) > 0;
    if (!d->closing && uv_is_active((const uv_handle_t *)&d->change_timer) == 0 &&
        (served || sessions_count(d->a->sessions) > 0)) {
        check_soon(d);
    }
}

static void on_timer(uv_timer_t *timer)
{
    periodic_run(timer->data);
}

enum err periodic_open(struct appliance *a, struct periodic **out)
{
    struct periodic *d = calloc(1, sizeof *d);
    if (d == NULL || rollover_open(a) != ERR_OK || resealer_open(a) != ERR_OK ||
        service_open(a) != ERR_OK || stored_certs_open(a) != ERR_OK ||
        audit_export_open(a, &a->audit) != ERR_OK || audit_heads_open(a, &a->heads) != ERR_OK) {
        service_close(a);
        stored_certs_close(a);
        resealer_close(a);
        rollover_close(a);
        audit_export_close(a->audit);
        free(d);
        return ERR_NOMEM;
    }
    d->a = a;
    d->certificate.a = a;
    object_expiry_open(&d->object_expiry, a->settings->tls, a->clock);
    grace_open(&d->grace, a->settings->tls, a->clock);
    ssh_users_beside(a->settings->socket, SSH_USERS_FILE, d->notes.path);
    task_begin(&d->task, a, LIMIT_REQUEST_MS, d);
    d->timer.data = d;
    d->change_timer.data = d;
    d->held = 2;
    (void)uv_timer_init(a->loop, &d->timer); /* init and start cannot fail for a new timer */
    (void)uv_timer_init(a->loop, &d->change_timer);
    (void)uv_timer_start(&d->timer, on_timer, 0, ROUND_MS);
    *out = d;
    return ERR_OK;
}

static void on_closed(uv_handle_t *handle)
{
    struct periodic *d = handle->data;
    d->held--;
    (void)free_if_closed(d);
}

static void on_certificate_closed(void *owner)
{
    (void)free_if_closed(owner);
}

void periodic_close(struct periodic *d)
{
    if (d != NULL && !d->closing) {
        d->closing = true;
        audit_heads_close(d->a->heads);
        d->a->heads = NULL;
        service_close(d->a);
        stored_certs_close(d->a);
        resealer_close(d->a);
        rollover_close(d->a);
        object_expiry_save(&d->object_expiry);
        grace_save(&d->grace);
        audit_export_close(d->a->audit);
        d->a->audit = NULL;
        d->certificate.closed = on_certificate_closed;
        d->certificate.owner = d;
        uv_close((uv_handle_t *)&d->timer, on_closed);
        uv_close((uv_handle_t *)&d->change_timer, on_closed);
    }
}

struct certificate *periodic_certificate(struct periodic *d)
{
    return &d->certificate;
}

const struct old_passwords *periodic_old_passwords(const struct periodic *d)
{
    return &d->old_passwords;
}

const struct expiry_found *periodic_expiry(const struct periodic *d)
{
    return &d->expiry.last;
}

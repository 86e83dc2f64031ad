/* SPDX-License-Identifier: Apache-2.0 */
/* Starts, suspends and completes administrative requests. Every action and every refusal writes one
 * line to the security log. Loop thread. */
#include "appliance/command/request.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/command/access.h"
#include "appliance/command/floor.h"
#include "appliance/command/ped.h"
#include "appliance/command/wrong_password.h"
#include "appliance/state/approval_obtain.h"
#include "appliance/command/console_passwords.h"
#include "appliance/rollover/rollover.h"
#include "appliance/task/core_port.h"
#include "appliance/task/capacity.h"
#include "appliance/state/sessions.h"
#include "appliance/state/counts.h"
#include "appliance/state/record_edit.h"
#include "base/disk_space.h"
#include "base/log.h"
#include "base/syserr.h"
#include "keyring/store/query.h"
#include "proto/answer.h"
#include "proto/audit/audit.h"
#include "proto/envelope.h"
#include "proto/delegation.h"
#include "proto/policy.h"
#include "proto/service.h"

#include <admin.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

#define ADMIT_POLL_MS 50u

/* -- completion -- */

/* Returns the message for an error that has no text of its own: the step that failed (`doing` may
 * be NULL), the cause and the next step. */
static const char *explain(const char *doing, enum err e, char out[LIMIT_ERROR_TEXT])
{
    const char *advice = appliance_advice(e);
    (void)snprintf(out, LIMIT_ERROR_TEXT, "%s%s%s%s%s", doing != NULL ? doing : "",
                   doing != NULL ? " failed: " : "", err_text(e), advice != NULL ? "; " : "",
                   advice != NULL ? advice : "");
    return out;
}

/* `purpose` is that of the envelope that was read last, or NULL. A request can carry several
 * passwords, so the reply says which one was wrong. */
static void send_plain(
    struct server_conn *conn, uint64_t number, enum err e, const char *text, const char *purpose)
{
    Ringkeep__AdminReply reply = RINGKEEP__ADMIN_REPLY__INIT;
    Ringkeep__AdminField refused = RINGKEEP__ADMIN_FIELD__INIT, *fields = &refused;
    refused.name = wire_text("refused");
    refused.text = wire_text(purpose);
    reply.fields = &fields;
    reply.n_fields = purpose != NULL && (e == ERR_PIN_INCORRECT || e == ERR_PIN_WAIT);
    char sentence[LIMIT_ERROR_TEXT];
    reply.error = (uint32_t)e;
    reply.text = wire_text(text != NULL ? text : explain(NULL, e, sentence));
    if (server_send(conn, FRAME_ADMIN | FRAME_REPLY, number, &reply) != ERR_OK) {
        server_drop(conn);
    }
}

/* Wipes the reply's top-level texts, which may hold invite, account or delegation tokens. */
static void wipe_fields(Ringkeep__AdminReply *reply)
{
    for (size_t i = 0; i < reply->n_fields; i++) {
        char *text = reply->fields[i]->text;
        if (text != NULL) {
            bytes_wipe(text, strlen(text));
        }
    }
}

static void drop_state(struct admin_request *r)
{
    if (r->state != NULL && r->state_drop != NULL) {
        r->state_drop(r->state);
    }
    free(r->state);
    r->state = NULL;
}

static void end(struct admin_request *r)
{
    if (r->handle != 0) {
        sessions_close_handle(r->a->sessions, r->handle);
    }
    if (r->delays_switch) {
        rollover_command_ends(r->a);
    }
    free(r->advice);
    secret_drop(&r->saved_request);
    record_edit_free(&r->edit);
    if (r->reply != NULL) {
        wipe_fields(r->reply);
        ringkeep__admin_reply__free_unpacked(r->reply, NULL);
    }
    message_drop(&r->arena);
    struct server_conn *conn = r->conn;
    free(r);
    server_release(conn);
}

/* Writes the caller, its origin, the command and its object to the security log. */
static void log_act(const struct admin_request *r, const char *class_name, enum err e)
{
    static const char *const objects[] = { "keyring", "client", "member", "group",
                                           "account", "role",   "label",  "name" };
    char who[LIMIT_ACCOUNT + sizeof r->who->origin + 2], what[512];
    (void)snprintf(who, sizeof who, "%s %s", r->who->account, r->who->origin);
    (void)snprintf(what, sizeof what, "%s", r->row == NULL ? "malformed request" : r->row->command);
    if (r->dry_run) {
        (void)snprintf(what + strlen(what), sizeof what - strlen(what), " (dry run)");
    }
    for (size_t i = 0; i < sizeof objects / sizeof objects[0] && r->row != NULL; i++) {
        const char *object = admin_argument(r, objects[i]);
        const size_t at = strlen(what);
        if (object != NULL) {
            (void)snprintf(what + at, sizeof what - at, " %s=%.64s", objects[i], object);
        }
    }
    log_event(&(struct log_event){
        .op = r->number, .class_name = class_name, .who = who, .what = what, .code = err_name(e) });
}

static bool needs_no_login(const struct admin_row *row)
{
    return answer_login_count(row->logins) == 0;
}

/* Returns the failed system call's message or NULL, and sets *e to ERR_FULL for a full disk. The
 * core returns ERR_IO without a cause, so its disk is examined here. */
static const char *explain_io(enum err *e)
{
    if (disk_is_full("core") && syserr_classify(*e) == ERR_IO) {
        (void)syserr_code(ENOSPC, "write to the directory core");
    }
    *e = syserr_classify(*e);
    const char *cause = syserr_text(ERR_IO);
    return cause == err_text(ERR_IO) ? NULL : cause;
}

static const char *explain_limit(const struct admin_request *r)
{
    const char *client = admin_argument(r, "client");
    return capacity_explain_command(r->a, r->row->command,
                                    client != NULL ? client : admin_argument(r, "account"),
                                    r->task.outcome.error == ERR_FULL);
}

static void send_failure(struct admin_request *r, enum err e, const char *advice)
{
    log_act(r, "admin", e);
    counts_admin(r->a, e);
    send_plain(r->conn, r->number, e, advice, r->purpose);
    end(r);
}

static void on_failure_recorded(void *arg, enum err recorded)
{
    struct admin_request *r = arg;
    (void)recorded; /* the reply carries the command's own error */
    send_failure(r, r->error, r->advice);
}

void admin_fail(struct admin_request *r, enum err e, const char *text)
{
    char sentence[LIMIT_ERROR_TEXT];
    const char *cause = NULL;
    if ((e == ERR_NOTFOUND || e == ERR_MODULE_ABSENT) && r->outdated) {
        e = ERR_BEHIND;
        text = NULL;
    }
    if (e == ERR_IO) {
        cause = explain_io(&e);
    }
    if (cause != NULL && (text == NULL || e == ERR_FULL)) {
        text = cause;
    }
    if (text == NULL && e == ERR_FULL) {
        text = explain_limit(r);
    }
    if (text == NULL) {
        text = admin_error_text(r->row->command, e);
    }
    if (r->half_done) {
        (void)snprintf(sentence, sizeof sentence,
                       "the change may be incomplete (%s): keep the new password and key, and "
                       "repeat the command",
                       err_text(e));
        text = sentence;
        e = ERR_UNKNOWN_OUTCOME;
    }
    assert(e != ERR_OK);
    r->error = e;
    r->advice = strdup(text != NULL ? text : explain(r->doing, e, sentence));
    drop_state(r);
    command_record_finish(r, e, on_failure_recorded);
}

static void on_success_recorded(void *arg, enum err recorded)
{
    struct admin_request *r = arg;
    Ringkeep__AdminReply *reply = r->reply;
    if (recorded != ERR_OK && !r->dry_run) {
        send_failure(r, ERR_UNKNOWN_OUTCOME,
                     "the command ran, but the core did not confirm its audit record: check the "
                     "result and ringkeep status before you repeat it");
        return;
    }
    reply->error = ERR_OK;
    const enum err e = server_send(r->conn, FRAME_ADMIN | FRAME_REPLY, r->number, reply);
    if (e != ERR_OK) {
        send_failure(r, e,
                     "the response is too large for one reply: use the ringkeep command of this "
                     "release, which requests it in pages");
        return;
    }
    counts_admin(r->a, ERR_OK);
    if (!needs_no_login(r->row)) {
        log_act(r, "admin", ERR_OK);
    }
    end(r);
}

void admin_done(struct admin_request *r)
{
    if (r->failed_memory) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    drop_state(r);
    command_record_finish(r, ERR_OK, on_success_recorded);
}

void *admin_state(struct admin_request *r, size_t size, void (*drop)(void *state))
{
    assert(r->state == NULL);
    r->state = calloc(1, size);
    r->state_drop = drop;
    if (r->state == NULL) {
        admin_fail(r, ERR_NOMEM, NULL);
        return NULL;
    }
    return r->state;
}

/* -- dispatch -- */

static enum err open_request(struct admin_request *r, const struct frame *frame)
{
    void *message = NULL;
    TRY(message_unpack(&ringkeep__admin_request__descriptor, frame->payload, &r->arena, &message));
    const Ringkeep__AdminRequest *m = message;
    r->message = message;
    const size_t prefix = strlen(ANSWER_DRY_RUN);
    const bool prefixed = strncmp(m->command, ANSWER_DRY_RUN, prefix) == 0;
    r->row = admin_listener_find(m->command + (prefixed ? prefix : 0));
    r->dry_run = prefixed || admin_argument(r, "dry_run") != NULL;
    if (prefixed && r->row != NULL && !r->row->destroys) {
        r->row = NULL;
    }
    if (r->row == NULL) {
        return ERR_UNSUPPORTED;
    }
    Ringkeep__AdminReply *reply = malloc(sizeof *reply);
    if (reply == NULL) {
        return ERR_NOMEM;
    }
    ringkeep__admin_reply__init(reply);
    r->reply = reply;
    return ERR_OK;
}

static void drop_refused(struct admin_request *r, enum err e)
{
    log_act(r, "admin", e);
    send_plain(r->conn, r->number, e,
               e == ERR_UNSUPPORTED ? "this member does not know the command: see ringkeep help"
                                    : NULL,
               NULL);
    end(r);
}

/* Stores the caller's identity in the task, for the core's audit records. */
static void note_origin(struct admin_request *r)
{
    struct core_origin *o = &r->task.origin;
    o->operation = r->number;
    memcpy(o->address, r->who->address, sizeof o->address);
    memcpy(o->account, r->who->account, strlen(r->who->account)); /* the field is already zeroed */
}

/* Rejects unknown arguments, because a command that changes something must not ignore any. */
static enum err check_arguments(const struct admin_request *r, char *text, size_t text_size)
{
    const Ringkeep__AdminRequest *m = r->message;
    struct answer_command v;
    struct answer_name name;
    if (r->row->read_only || !answer_find(r->row->command, ' ', &v)) {
        return ERR_OK;
    }
    for (size_t i = 0; i < m->n_arguments; i++) {
        if (!answer_takes(&v, m->arguments[i]->name, &name)) {
            (void)snprintf(text, text_size, "%s has no argument '%.64s' on this member", v.command,
                           m->arguments[i]->name);
            return ERR_USAGE;
        }
    }
    return ERR_OK;
}

/* Whoever may create a backup may delete it over the same connection, after downloading it. */
static bool deletes_own_backup(const struct admin_request *r)
{
    const char *name = admin_argument(r, "backup");
    return strcmp(r->row->command, "backup delete") == 0 && name != NULL && name[0] != '\0' &&
           strcmp(name, r->who->own_backup) == 0;
}

static enum err check_allowed(struct admin_request *r, char *text, size_t text_size)
{
    const enum err e = access_check(r->a->store, r->who, r->row, text, text_size);
    REQUIRE(e == ERR_OK || (e == ERR_ROLE && deletes_own_backup(r)), e);
    TRY(check_arguments(r, text, text_size));
    if (floor_concerns(r)) {
        return floor_check(r, text, text_size);
    }
    return appliance_state_check(r->a, r->row->state);
}

static void on_admitted(void *arg, enum err e)
{
    struct admin_request *r = arg;
    if (e != ERR_OK) {
        r->doing = "the command did not run: reserving its audit record";
        admin_fail(r, e, NULL);
        return;
    }
    if (r->dry_run && r->row->destroys) {
        admin_read_barrier(r, r->handler->preview);
    } else if (r->who->browser && !needs_no_login(r->row)) {
        console_passwords_admit(r);
    } else {
        r->handler->run(r);
    }
}

/* A relayed command has waited at its origin, which delays an SMK switch meanwhile. */
static bool logs_in_here(const struct admin_request *r)
{
    return !needs_no_login(r->row) && !r->who->relayed;
}

/* Commands with a login wait for that switch. Those that steer it wait only for their own core. */
static bool avoids_switch(const struct admin_request *r)
{
    static const char steering[] = "smk rollover ";
    return logs_in_here(r) && strncmp(r->row->command, steering, sizeof steering - 1) != 0;
}

static void admit(struct admin_request *r)
{
    char text[LIMIT_ERROR_TEXT] = "";
    if (floor_delays(r) || (logs_in_here(r) && rollover_awaits_own_core(r->a))) {
        admin_later(r, ADMIT_POLL_MS, admit);
        return;
    }
    if (avoids_switch(r)) {
        if (rollover_pauses_commands(r->a)) {
            admin_later(r, ADMIT_POLL_MS, admit);
            return;
        }
        r->delays_switch = true;
        rollover_command_begins(r->a);
    }
    const enum err e = check_allowed(r, text, sizeof text);
    if (e != ERR_OK) {
        admin_fail(r, e, text[0] != '\0' ? text : NULL);
        return;
    }
    command_record_admit(r, on_admitted);
}

void admin_request_begin(struct appliance *a,
                         struct server_conn *conn,
                         const struct frame *frame,
                         const struct admin_handler *handlers)
{
    if (server_held(conn) >= LIMIT_REQUESTS_PER_CONNECTION) {
        send_plain(conn, frame->request, ERR_BUSY, NULL, NULL);
        return;
    }
    struct admin_request *r = calloc(1, sizeof *r);
    if (r == NULL) {
        server_drop(conn);
        return;
    }
    r->a = a;
    r->conn = conn;
    r->number = frame->request;
    task_begin(&r->task, a, LIMIT_ADMIN_MS, r);
    r->who = server_user(conn);
    note_origin(r);
    server_hold(conn);
    enum err e = open_request(r, frame);
    if (e != ERR_OK) {
        drop_refused(r, e);
        return;
    }
    size_t count = 0;
    r->handler = &handlers[r->row - admin_listener_rows(&count)];
    admin_catch_up(r, admit);
}

/* -- arguments ------------------------------------------------------------------------- */

static const Ringkeep__AdminArgument *find(const struct admin_request *r, const char *name)
{
    const Ringkeep__AdminRequest *m = r->message;
    for (size_t i = 0; i < m->n_arguments; i++) {
        if (strcmp(m->arguments[i]->name, name) == 0) {
            return m->arguments[i];
        }
    }
    return NULL;
}

const char *admin_argument(const struct admin_request *r, const char *name)
{
    const Ringkeep__AdminArgument *a = find(r, name);
    if (a == NULL) {
        return NULL;
    }
    return a->text;
}

bool admin_argument_data(const struct admin_request *r, const char *name, struct bytes *out)
{
    const Ringkeep__AdminArgument *a = find(r, name);
    if (a == NULL || !a->has_data) {
        return false;
    }
    *out = wire_bytes(a->data);
    return true;
}

enum err admin_envelope(struct admin_request *r,
                        const char *purpose,
                        struct bytes *challenge,
                        struct bytes *envelope)
{
    const Ringkeep__AdminRequest *m = r->message;
    for (size_t i = 0; i < m->n_envelopes; i++) {
        const Ringkeep__AdminEnvelope *e = m->envelopes[i];
        if (strcmp(e->purpose, purpose) == 0) {
            if (e->challenge.len != ID_SIZE || !envelope_pin_fits(e->envelope.len)) {
                return ERR_USAGE;
            }
            r->purpose = e->purpose;
            *challenge = wire_bytes(e->challenge);
            *envelope = wire_bytes(e->envelope);
            return ERR_OK;
        }
    }
    return ERR_USAGE;
}

/* -- the core ------------------------------------------------------------------------------ */

static void on_core(void *arg, enum err e, const struct core_reply *reply);

static void on_approval(void *arg, enum err e, const char *text)
{
    struct admin_request *r = arg;
    SECRET_SCOPED asked = secret_take(&r->saved_request);
    struct core_request q = { 0 };
    if (e == ERR_OK) {
        e = core_request_decode(secret_bytes(&asked), &q);
    }
    if (e != ERR_OK) {
        admin_fail(r, e, text);
        return;
    }
    task_core(&r->task, &q, on_core);
}

static void on_core(void *arg, enum err e, const struct core_reply *reply)
{
    struct admin_request *r = arg;
    if (e == ERR_APPROVAL && reply != NULL && r->saved_request.size > 0) {
        approval_obtain(&r->task, reply->number, bytes_of("", 0), on_approval);
        return;
    }
    /* an identical command used it first */
    if (e == ERR_APPROVAL) {
        e = ERR_APPROVAL_USED;
    }
    if ((e == ERR_PIN_INCORRECT || e == ERR_PIN_WAIT) && reply != NULL && r->role != 0) {
        admin_fail_password(r, e, reply->number);
        return;
    }
    if (e == ERR_REFUSED && r->role >= ROLE_PO && core_port_service(r->a->port) == SERVICE_SMK) {
        admin_fail(r, e,
                   "this member is unsealed but lacks the current SMK: use another member, and see "
                   "ringkeep status");
        return;
    }
    char denial[LIMIT_ERROR_TEXT];
    if (e == ERR_POLICY && reply != NULL && admin_error_text(r->row->command, e) == NULL &&
        policy_denial_text(reply->number, denial)) {
        const bool counts = reply->number == policy_denial(POLICY_OF_HSM, POLICY_HSM_KEYRINGS);
        const char *limit = counts ? capacity_explain_keyring(r->a) : NULL;
        admin_fail(r, e, limit != NULL ? limit : denial);
        return;
    }
    if (e != ERR_OK || reply == NULL) {
        admin_fail(r, e != ERR_OK ? e : ERR_PROTOCOL,
                   r->delegation ? admin_delegation_error_text(e) : NULL);
        return;
    }
    r->core_cb(r, reply);
}

void admin_core(struct admin_request *r,
                const struct core_request *q,
                const char *doing,
                admin_core_cb cb)
{
    r->doing = doing;
    r->core_cb = cb;
    secret_drop(&r->saved_request);
    if (q->handle != 0) {
        if (secret_alloc(&r->saved_request, core_request_size(q)) != ERR_OK) {
            admin_fail(r, ERR_NOMEM, NULL);
            return;
        }
        core_request_encode(q, r->saved_request.data);
    }
    task_core(&r->task, q, on_core);
}

/* Resumes service after a cluster recovery, once the CO's login has renewed the ticket key. */
static enum err end_hold(struct admin_request *r)
{
    if (r->role != ROLE_CO || !core_port_holds(r->a->port)) {
        return ERR_OK;
    }
    TRY(cluster_renewed(r->a->cluster));
    core_port_hold(r->a->port, false);
    log_security("cluster", "local", "cluster recovered: earlier tickets are revoked",
                 err_name(ERR_OK));
    return ERR_OK;
}

static void on_login(struct admin_request *r, const struct core_reply *core)
{
    r->handle = core->number; /* first, so that a failure still ends the login */
    const enum err e = end_hold(r);
    if (e != ERR_OK) {
        admin_fail(r, e, "cannot write to the Raft log directory: fix that, then authorize again");
        return;
    }
    r->role = 0;
    log_act(r, "login", ERR_OK);
    r->next(r);
}

static enum err open_view(const struct admin_request *r,
                          struct store_view **view,
                          Ringkeep__ClusterRow **row)
{
    TRY(store_view_open(r->a->store, view));
    if (row == NULL) {
        return ERR_OK;
    }
    return query_cluster(*view, row);
}

bool admin_view(struct admin_request *r, struct store_view **view, Ringkeep__ClusterRow **row)
{
    return admin_require(r, open_view(r, view, row));
}

bool admin_cluster_record(struct admin_request *r,
                          struct core_request *q,
                          Ringkeep__ClusterRow **row)
{
    STORE_VIEW_SCOPED *view = NULL;
    const enum err e = open_view(r, &view, row);
    if (e != ERR_OK) {
        admin_fail(r, e, "this member has no cluster record yet: wait until it has caught up");
        return false;
    }
    q->section[CORE_IN(LOGIN_CORE, cluster_record)] = wire_bytes((*row)->cluster_record);
    return true;
}

/* Formats the command and its arguments for the login's audit record, since the core never sees
 * many commands. An invite token is secret and is omitted. */
static struct bytes purpose_of(const struct admin_request *r, char out[LIMIT_AUDIT_TEXT])
{
    const Ringkeep__AdminRequest *m = r->message;
    size_t used = (size_t)snprintf(out, LIMIT_AUDIT_TEXT, "%s%s", r->dry_run ? "dry run: " : "",
                                   r->row->command);
    for (size_t i = 0; i < m->n_arguments && used < LIMIT_AUDIT_TEXT; i++) {
        const Ringkeep__AdminArgument *a = m->arguments[i];
        if (a->text != NULL && strcmp(a->name, "token") != 0) {
            used += (size_t)snprintf(out + used, LIMIT_AUDIT_TEXT - used, " %s",
                                     command_record_text(a->text));
        }
    }
    return bytes_of(out, used < LIMIT_AUDIT_TEXT ? used : LIMIT_AUDIT_TEXT - 1);
}

/* A delegation token can replace the password's envelope. */
static bool find_delegation(const struct admin_request *r, const char *purpose, struct bytes *out)
{
    const Ringkeep__AdminRequest *m = r->message;
    for (size_t i = 0; i < m->n_envelopes; i++) {
        if (strcmp(m->envelopes[i]->purpose, purpose) == 0 &&
            m->envelopes[i]->envelope.len == DELEGATION_SIZE) {
            *out = wire_bytes(m->envelopes[i]->envelope);
            return true;
        }
    }
    return false;
}

static void login_by_delegation(struct admin_request *r, unsigned role, struct bytes delegation)
{
    uint8_t holder[LIMIT_ACCOUNT] = { 0 };
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    char what[LIMIT_AUDIT_TEXT];
    struct core_request q = { .command = CORE_DELEGATION_LOGIN,
                              .number = role,
                              .section = { delegation, bytes_of(holder, sizeof holder) } };
    if (role < ROLE_PO) {
        admin_fail(r, ERR_USAGE, "this role cannot use a delegation token: give its password");
    } else if (role == ROLE_CO && core_port_holds(r->a->port)) {
        admin_fail(r, ERR_TICKET_EXPIRED,
                   "delegation tokens are suspended after a cluster recovery: the CO must first "
                   "log in with the password");
    } else if (access_holder(r->a->store, r->who, holder) != ERR_OK) {
        admin_fail(r, ERR_IDENTITY, NULL); /* the account has just been deleted */
    } else if (admin_cluster_record(r, &q, &row)) {
        q.section[CORE_IN(DELEGATION_LOGIN, purpose)] = purpose_of(r, what);
        admin_core(r, &q, "the login with a delegation token", on_login);
    }
}

void admin_login(struct admin_request *r, const char *purpose, unsigned role, admin_cb next)
{
    struct bytes delegation;
    struct core_request q = { .command = CORE_LOGIN_CORE, .number = role };
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    char what[LIMIT_AUDIT_TEXT];
    r->next = next;
    r->role = role;
    if (find_delegation(r, purpose, &delegation)) {
        r->delegation = true;
        login_by_delegation(r, role, delegation);
        return;
    }
    if (role == ROLE_CO && core_port_holds(r->a->port)) {
        q.number |= KEYMGR_RENEW;
    }
    if (r->who->relayed) {
        q.number |= KEYMGR_RELAYED;
    }
    if (admin_envelope(r, purpose, &q.section[CORE_IN(LOGIN_CORE, challenge)],
                       &q.section[CORE_IN(LOGIN_CORE, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "the password envelope is missing or has the wrong size");
        return;
    }
    if (role >= ROLE_PO && !admin_cluster_record(r, &q, &row)) {
        return;
    }
    q.section[CORE_IN(LOGIN_CORE, purpose)] = purpose_of(r, what);
    BUF_SCOPED command = { 0 };
    admin_ped_describe(r, &q, &command);
    admin_core(r, &q, "the login", on_login);
}

/* -- the cluster ----------------------------------------------------------------------------- */

static void on_outcome(void *arg, enum err e, const struct outcome *outcome)
{
    struct admin_request *r = arg;
    const char *text = NULL;
    if (outcome != NULL && outcome->error == ERR_OK) {
        r->record.flags |= AUDIT_COMMAND_COMMITTED;
    }
    if (outcome != NULL && e != outcome->error) {
        text = "the change is committed, but a member that did not respond may use the old state "
               "for two more seconds";
    } else if (e == ERR_UNKNOWN_OUTCOME) {
        text = "the outcome is unknown: check whether the change took effect before you repeat it";
    }
    if (e != ERR_OK) {
        admin_fail(r, e, text);
        return;
    }
    r->outcome_cb(r, outcome);
}

void admin_propose(struct admin_request *r,
                   unsigned field,
                   const void *op_message,
                   const char *doing,
                   admin_outcome_cb cb)
{
    r->doing = doing;
    r->outcome_cb = cb;
    task_propose(&r->task, NULL, field, op_message, on_outcome);
}

/* An error with index 0 means that no majority answered; otherwise the local store lagged. */
static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct admin_request *r = arg;
    if (index != 0) { /* after a success, no later failure may be blamed on the wait */
        r->doing = e != ERR_OK ? "waiting for this member's store" : NULL;
    }
    if (!admin_require(r, e)) {
        return;
    }
    r->next(r);
}

void admin_visible(struct admin_request *r, uint64_t index, admin_cb next)
{
    r->next = next;
    task_visible(&r->task, index, UINT_MAX, on_visible);
}

void admin_done_when_visible(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, admin_done);
}

void admin_done_after_core(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_done(r);
}

void admin_quorum(struct admin_request *r, admin_cb next)
{
    r->next = next;
    r->doing = "contacting a quorum of members";
    task_await_confirmed(&r->task, cluster_barrier, 0, UINT_MAX, on_visible);
}

static void on_login_for_act(struct admin_request *r)
{
    admin_quorum(r, r->act);
}

void admin_act(struct admin_request *r, const char *purpose, unsigned role, admin_cb act)
{
    r->act = act;
    admin_login(r, purpose, role, on_login_for_act);
}

static void on_next(void *arg)
{
    struct admin_request *r = arg;
    r->next(r);
}

void admin_refresh(struct admin_request *r, admin_cb next)
{
    r->next = next;
    core_port_refresh(r->a->port, on_next, r);
}

void admin_later(struct admin_request *r, unsigned delay_ms, admin_cb next)
{
    r->next = next;
    if (appliance_later(r->a, delay_ms, on_next, r) != ERR_OK) {
        admin_fail(r, ERR_NOMEM, NULL);
    }
}

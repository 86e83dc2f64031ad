/* SPDX-License-Identifier: Apache-2.0 */
/* The core operations on the audit log: the daemon reads and releases it, the Auditor selects its
 * classes, and applications and workers add records. Key manager thread. */
#include <string.h>

#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/cluster_auditor.h"
#include "hsm-sim/core/state/events.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/audit_encryption.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/statements.h"
#include "hsm-sim/core/state/time.h"
#include "proto/audit/cipher.h"

#define CHUNK 40000u /* maximum bytes of log text in one reply */

static enum err log_of(const struct keymgr *k, struct audit_log **out)
{
    *out = k->acts.log;
    REQUIRE(*out != NULL, ERR_UNSUPPORTED);
    return ERR_OK;
}

enum err keymgr_audit_status(struct keymgr_call *call, struct keymgr_out *out)
{
    struct audit_log *log = NULL;
    struct audit_status s;
    TRY(log_of(call->k, &log));
    audit_log_status(log, &s);
    if (s.full != 0) {
        s.blocks = call->k->state.policy.value[POLICY_HSM_AUDIT_FULL];
    } else {
        s.blocks = 0;
    }
    if (cluster_auditor_is_own(call->k)) {
        s.choice |= AUDIT_CLUSTER_AUDITOR;
    }
    audit_status_encode(&s, keymgr_out_space(out, AUDIT_STATUS));
    call->k->repairs &= ~(unsigned)call->request->number;
    out->number = call->k->repairs;
    return ERR_OK;
}

enum err keymgr_audit_read(struct keymgr_call *call, struct keymgr_out *out)
{
    struct audit_log *log = NULL;
    uint8_t text[CHUNK];
    size_t size = sizeof text;
    TRY(log_of(call->k, &log));
    TRY(audit_log_read(log, call->request->number, text, &size));
    keymgr_out_put(out, text, size);
    return ERR_OK;
}

enum err keymgr_audit_release(struct keymgr_call *call, struct keymgr_out *out)
{
    struct audit_log *log = NULL;
    struct keymgr_handle *auditor = NULL;
    (void)out;
    TRY(log_of(call->k, &log));
    if ((audit_log_classes(log) & AUDIT_HOLD) != 0) {
        TRY(keymgr_admin(call->k, call->request->handle, RECORD_AUDITOR, &auditor));
    }
    TRY(keymgr_events_commit(call->k)); /* the slot written next also counts pending records */
    return keymgr_events_written(call->k, audit_log_release(log, call->request->number));
}

enum err keymgr_audit_mark(struct keymgr_call *call, struct keymgr_out *out)
{
    struct audit_log *log = NULL;
    TRY(log_of(call->k, &log));
    TRY(keymgr_events_commit(call->k));
    TRY(keymgr_events_written(call->k, audit_log_mark(log, keymgr_now_s(call->k), &out->number)));
    if (call->request->number == 1) {
        return keymgr_act_own(call->k, AUDIT_LOGMANAGE,
                              "export file was moved, deleted or changed: a new one begins");
    }
    return ERR_OK;
}

enum err keymgr_audit_choose(struct keymgr_call *call, struct keymgr_out *out)
{
    struct audit_log *log = NULL;
    struct audit_record *r = &call->act->record;
    char text[AUDIT_CHOICE_TEXT];
    (void)out;
    TRY(log_of(call->k, &log));
    if ((call->request->number & ~(uint64_t)AUDIT_CHOICES) != 0) {
        return ERR_MALFORMED;
    }
    audit_log_set_classes(log, (unsigned)call->request->number);
    audit_choice_text((unsigned)call->request->number, text);
    r->note_size = strlen(text);
    memcpy(r->note, text, r->note_size);
    keymgr_note(call->k, "audit", "audit classes set", ERR_OK);
    return ERR_OK;
}

/* Copies an optional id of exactly `size` bytes. An absent id becomes zeros. */
static enum err take_id(struct bytes section, uint8_t *out, size_t size)
{
    if (section.size != 0 && section.size != size) {
        return ERR_MALFORMED;
    }
    memset(out, 0, size);
    if (section.size != 0) {
        memcpy(out, section.data, size);
    }
    return ERR_OK;
}

/* A key that nothing can be encrypted to would stop every core that applies it. */
static enum err check_recipient(const uint8_t public_key[32])
{
    struct audit_cipher trial;
    const enum err e = audit_cipher_begin(&trial, public_key);
    bytes_wipe(&trial, sizeof trial);
    REQUIRE(e == ERR_OK, ERR_DATA_INVALID);
    return ERR_OK;
}

/* Begins an edit of the cluster record, which may bring a password that ends this login. */
static enum err begin_edit(struct keymgr_call *call,
                           struct bytes sealed,
                           struct record *edited,
                           struct cluster_auditor_change *change)
{
    struct keymgr_handle *auditor = NULL;
    TRY(keymgr_cluster_record_edit(call->k, sealed, edited));
    TRY(cluster_auditor_follow(call->k));
    TRY(keymgr_admin(call->k, call->request->handle, RECORD_AUDITOR, &auditor));
    change->password_key = auditor->password_key;
    return ERR_OK;
}

enum err keymgr_auditor_share(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct cluster_auditor_change change = { .generation = q->number };
    RECORD_SCOPED edited = { 0 };
    REQUIRE(k->acts.log != NULL, ERR_UNSUPPORTED);
    REQUIRE(change.generation <= UINT32_MAX, ERR_MALFORMED);
    TRY(begin_edit(call, q->section[CORE_IN(AUDITOR_SHARE, cluster_record)], &edited, &change));
    REQUIRE(!ped_is_enrolled(k, &edited, RECORD_AUDITOR), ERR_PED_REQUIRED); /* holders are local */
    if (change.generation == 0 && cluster_auditor_is_own(k)) {
        return ERR_OK;
    }
    change.signs_encryption = audit_encryption_is_own(k);
    TRY(cluster_auditor_issue(k, &change, &edited.annex));
    return keymgr_cluster_record_reply(k, &edited, out);
}

enum err keymgr_audit_encryption(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct bytes *in = call->request->section;
    const struct bytes given = in[CORE_IN(AUDIT_ENCRYPTION, public_key)];
    RECORD_SCOPED edited = { 0 };
    struct audit_log *log = NULL;
    struct cluster_auditor_change change = { .signs_encryption = true };
    uint8_t public_key[32];
    TRY(log_of(call->k, &log));
    TRY(take_id(given, public_key, sizeof public_key));
    if (given.size > 0) {
        TRY(check_recipient(public_key));
    }
    TRY(keymgr_act_may(call->k, AUDIT_MANAGE));
    TRY(begin_edit(call, in[CORE_IN(AUDIT_ENCRYPTION, cluster_record)], &edited, &change));
    TRY(audit_encryption_issue(call->k, public_key, &edited.annex));
    if (cluster_auditor_is_own(call->k)) {
        TRY(cluster_auditor_issue(call->k, &change, &edited.annex));
    }
    return keymgr_cluster_record_reply(call->k, &edited, out);
}

static enum err take_statements(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct bytes *section = call->request->section;
    const struct bytes statements = section[CORE_IN(AUDIT_NOTE, statements)];
    uint8_t recorded[STATEMENTS];
    REQUIRE(call->request->handle != 0 && call->act->record.role != ROLE_PUBLIC,
            ERR_LOGIN_REQUIRED);
    TRY(keymgr_statements_add(call->k, &call->act->record,
                              section[CORE_IN(AUDIT_NOTE, client_name)], statements, recorded));
    call->act->silent = true;
    keymgr_out_put(out, recorded, statements.size / sizeof(struct statement));
    return ERR_OK;
}

/* Application messages are rate-limited per client, and refused once the log is half full. */
enum err keymgr_audit_note(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct audit_log *log = NULL;
    struct audit_status s;
    TRY(log_of(k, &log));
    if (call->request->section[CORE_IN(AUDIT_NOTE, statements)].size > 0) {
        return take_statements(call, out);
    }
    if (call->request->section[CORE_IN(AUDIT_NOTE, text)].size == 0) {
        return ERR_DATA_LENGTH;
    }
    if (call->request->handle != 0 && call->act->record.role == ROLE_PUBLIC) {
        return ERR_LOGIN_REQUIRED;
    }
    if (!keymgr_events_chosen(k, AUDIT_EXTERNAL, ERR_OK)) {
        return ERR_POLICY;
    }
    audit_log_status(log, &s);
    if (s.to - s.from > s.size / 2) {
        return ERR_AUDIT_FULL;
    }
    return keymgr_events_rate_limit(k, &call->act->record);
}

/* Parses an admin command. Its name is logged unescaped, so only safe characters are allowed. */
static enum err read_command(const struct keymgr_call *call, struct keymgr_command *c)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyz0123456789 -";
    const struct core_request *q = call->request;
    struct audit_record *r = &c->record;
    *c = (struct keymgr_command){ .dry_run = (q->mechanism & AUDIT_COMMAND_DRY_RUN) != 0,
                                  .record = call->act->record };
    if (q->section[CORE_IN(AUDIT_ADMIT, command)].size == 0) {
        return ERR_MALFORMED;
    }
    memcpy(c->id, q->request_id, sizeof c->id);
    memcpy(c->name, q->section[CORE_IN(AUDIT_ADMIT, command)].data,
           q->section[CORE_IN(AUDIT_ADMIT, command)].size);
    TRY(take_id(q->section[CORE_IN(AUDIT_ADMIT, keyring_id)], r->keyring, sizeof r->keyring));
    TRY(take_id(q->section[CORE_IN(AUDIT_ADMIT, client)], r->client, sizeof r->client));
    TRY(take_id(q->section[CORE_IN(AUDIT_ADMIT, object_id)], r->object, sizeof r->object));
    r->note_size = q->section[CORE_IN(AUDIT_ADMIT, arguments)].size;
    if (r->note_size > 0) {
        memcpy(r->note, q->section[CORE_IN(AUDIT_ADMIT, arguments)].data, r->note_size);
    }
    REQUIRE(strspn(c->name, allowed) == q->section[CORE_IN(AUDIT_ADMIT, command)].size,
            ERR_MALFORMED);
    return ERR_OK;
}

enum err keymgr_audit_admit(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_command c;
    (void)out;
    TRY(read_command(call, &c));
    if (call->k->acts.log == NULL) {
        return ERR_OK;
    }
    return keymgr_commands_admit(call->k, &c);
}

enum err keymgr_audit_outcome(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    const bool committed = (q->mechanism & AUDIT_COMMAND_COMMITTED) != 0;
    struct keymgr_command c;
    (void)out;
    TRY(read_command(call, &c));
    if (q->number > UINT32_MAX) {
        return ERR_MALFORMED;
    }
    c.record.result = err_from_wire((uint32_t)q->number);
    if (call->k->acts.log == NULL) {
        return ERR_OK;
    }
    return keymgr_commands_finish(call->k, &c, committed);
}

enum err keymgr_audit_head(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct bytes id = call->request->section[CORE_IN(AUDIT_HEAD, log_id)];
    const struct audit_known known = { id.size == ID_SIZE ? id.data : NULL, call->request->number };
    struct audit_log *log = NULL;
    struct audit_tree since;
    uint8_t line[LIMIT_AUDIT_LINE];
    size_t size = 0;
    TRY(log_of(k, &log));
    TRY(keymgr_events_commit(k));
    const enum err e = keymgr_events_written(k, audit_log_head(log, &known, line, &size, &since));
    if (e == ERR_REFUSED) {
        keymgr_note(k, "alarm",
                    "rollback detected: the other members know more of this core's audit log than "
                    "its file holds; a new log starts",
                    ERR_CORRUPT);
        TRY(keymgr_events_restart(k));
        return ERR_LAGGING;
    }
    TRY(e);
    keymgr_out_put(out, line, size);
    keymgr_out_put(out, since.node, (size_t)since.used * AUDIT_HASH);
    out->number = since.count;
    return ERR_OK;
}

enum err keymgr_audit_uses(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    (void)out;
    if (call->k->acts.log == NULL) {
        return ERR_OK;
    }
    if (q->mechanism == AUDIT_REPORT_SIGNING) {
        return keymgr_signings_add(call, q->section[CORE_IN(AUDIT_USES, rows)]);
    }
    if (q->section[CORE_IN(AUDIT_USES, rows)].size % AUDIT_USE != 0) {
        return ERR_MALFORMED;
    }
    struct audit_event event;
    TRY(audit_event_decode(q->section[CORE_IN(AUDIT_USES, event)], &event));
    if ((q->mechanism & AUDIT_REPORT_EVENTS) != 0) {
        TRY(keymgr_act_may(call->k, audit_event_class(&event)));
    }
    return keymgr_events_uses(call->k, q->section[CORE_IN(AUDIT_USES, rows)], &event, q->number,
                              (q->mechanism & AUDIT_REPORT_HOLDS) != 0);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The verbs of the audit log: read and released by the daemon, chosen by the Auditor, added to by
 * applications and workers. The keeper's thread. */
#include <string.h>

#include "hsm-sim/login/session.h"
#include "hsm-sim/state/acts.h"
#include "hsm-sim/state/answer.h"
#include "hsm-sim/state/memory.h"
#include "hsm-sim/state/time.h"

#define PIECE 15000u /* of text in one answer */

static enum err log_of(const struct keeper *k, struct audit_log **out)
{
    *out = k->acts.log;
    return *out != NULL ? ERR_OK : ERR_UNSUPPORTED;
}

enum err keeper_audit_status(struct keeper_call *call, struct keeper_out *out)
{
    struct audit_log *log = NULL;
    struct audit_status s;
    TRY(log_of(call->k, &log));
    audit_log_status(log, &s);
    audit_status_encode(&s, keeper_out_room(out, AUDIT_STATUS));
    return ERR_OK;
}

enum err keeper_audit_read(struct keeper_call *call, struct keeper_out *out)
{
    struct audit_log *log = NULL;
    uint8_t text[PIECE];
    size_t size = sizeof text;
    TRY(log_of(call->k, &log));
    TRY(audit_log_read(log, call->request->number, text, &size));
    keeper_out_put(out, text, size);
    return ERR_OK;
}

enum err keeper_audit_release(struct keeper_call *call, struct keeper_out *out)
{
    struct audit_log *log = NULL;
    struct keeper_handle *auditor = NULL;
    (void)out;
    TRY(log_of(call->k, &log));
    if ((audit_log_choice(log) & AUDIT_HOLD) != 0) {
        TRY(keeper_admin(call->k, call->request->handle, RECORD_AUDITOR, &auditor));
    }
    TRY(keeper_acts_commit(call->k)); /* the slot that is written counts what waits, too */
    return keeper_acts_written(call->k, audit_log_release(log, call->request->number));
}

enum err keeper_audit_mark(struct keeper_call *call, struct keeper_out *out)
{
    struct audit_log *log = NULL;
    TRY(log_of(call->k, &log));
    TRY(keeper_acts_commit(call->k));
    TRY(keeper_acts_written(call->k, audit_log_mark(log, keeper_now_s(call->k), &out->number)));
    if (call->request->number == 1) {
        return keeper_act_own(call->k, AUDIT_LOGMANAGE,
                              "export file was moved, deleted or changed: a new one begins");
    }
    return ERR_OK;
}

enum err keeper_audit_choose(struct keeper_call *call, struct keeper_out *out)
{
    struct audit_log *log = NULL;
    struct audit_record *r = &call->act->record;
    char text[AUDIT_CHOICE_TEXT];
    (void)out;
    TRY(log_of(call->k, &log));
    if ((call->request->number & ~(uint64_t)AUDIT_CHOICES) != 0) {
        return ERR_MALFORMED;
    }
    audit_log_choose(log, (unsigned)call->request->number);
    audit_choice_text((unsigned)call->request->number, text);
    r->note_size = strlen(text);
    memcpy(r->note, text, r->note_size);
    keeper_note(call->k, "audit", "classes of the audit log chosen", ERR_OK);
    return ERR_OK;
}

/* Messages get half of the log at most, and each client so many a second. */
enum err keeper_audit_note(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper *k = call->k;
    struct audit_log *log = NULL;
    struct audit_status s;
    (void)out;
    TRY(log_of(k, &log));
    if (call->request->section[0].size == 0) {
        return ERR_DATA_LENGTH;
    }
    if (call->request->handle != 0 && call->act->record.role == ROLE_PUBLIC) {
        return ERR_LOGIN_REQUIRED;
    }
    if (!keeper_acts_chosen(k, AUDIT_EXTERNAL, ERR_OK)) {
        return ERR_POLICY;
    }
    audit_log_status(log, &s);
    if (s.to - s.from > s.size / 2) {
        return ERR_AUDIT_FULL;
    }
    return keeper_acts_share(k, &call->act->record);
}

/* An id has exactly its size, or is absent. */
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

/* The name goes into the record unescaped, so it may only hold what command names do. */
static enum err read_command(const struct keeper_call *call, struct keeper_command *c)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyz0123456789 -";
    const struct core_request *q = call->request;
    struct audit_record *r = &c->record;
    *c = (struct keeper_command){ .dry_run = (q->mechanism & AUDIT_COMMAND_DRY_RUN) != 0,
                                  .record = call->act->record };
    if (q->section[0].size == 0) {
        return ERR_MALFORMED;
    }
    memcpy(c->id, q->request_id, sizeof c->id);
    memcpy(c->name, q->section[0].data, q->section[0].size);
    TRY(take_id(q->section[1], r->keyring, sizeof r->keyring));
    TRY(take_id(q->section[2], r->client, sizeof r->client));
    TRY(take_id(q->section[3], r->object, sizeof r->object));
    r->note_size = q->section[4].size;
    if (r->note_size > 0) {
        memcpy(r->note, q->section[4].data, r->note_size);
    }
    return strspn(c->name, allowed) == q->section[0].size ? ERR_OK : ERR_MALFORMED;
}

enum err keeper_audit_admit(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper_command c;
    (void)out;
    TRY(read_command(call, &c));
    return call->k->acts.log == NULL ? ERR_OK : keeper_commands_admit(call->k, &c);
}

enum err keeper_audit_outcome(struct keeper_call *call, struct keeper_out *out)
{
    const struct core_request *q = call->request;
    const bool committed = (q->mechanism & AUDIT_COMMAND_COMMITTED) != 0;
    struct keeper_command c;
    (void)out;
    TRY(read_command(call, &c));
    if (q->number > UINT32_MAX) {
        return ERR_MALFORMED;
    }
    c.record.result = err_from_wire((uint32_t)q->number);
    return call->k->acts.log == NULL ? ERR_OK : keeper_commands_finish(call->k, &c, committed);
}

enum err keeper_audit_head(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper *k = call->k;
    const struct bytes id = call->request->section[0];
    const struct audit_known known = { id.size == ID_SIZE ? id.data : NULL, call->request->number };
    struct audit_log *log = NULL;
    struct audit_tree since;
    uint8_t line[LIMIT_AUDIT_LINE];
    size_t size = 0;
    TRY(log_of(k, &log));
    TRY(keeper_acts_commit(k));
    const enum err e = keeper_acts_written(k, audit_log_head(log, &known, line, &size, &since));
    if (e == ERR_REFUSED) {
        keeper_note(k, "alarm", "the other members know more of this core's audit log than it does: "
                    "its file was put back to an older state, and another log begins", ERR_CORRUPT);
        TRY(keeper_acts_anew(k));
        return ERR_LAGGING;
    }
    TRY(e);
    keeper_out_put(out, line, size);
    keeper_out_put(out, since.node, (size_t)since.used * AUDIT_HASH);
    out->number = since.count;
    return ERR_OK;
}

enum err keeper_audit_uses(struct keeper_call *call, struct keeper_out *out)
{
    const struct core_request *q = call->request;
    (void)out;
    if (call->k->acts.log == NULL) {
        return ERR_OK;
    }
    if (q->section[0].size % AUDIT_USE != 0) {
        return ERR_MALFORMED;
    }
    TRY((q->mechanism & AUDIT_TELL_ACTS) != 0 ? keeper_act_may(call->k, AUDIT_KEYMANAGE) : ERR_OK);
    return keeper_acts_uses(call->k, q->section[0], q->number, (q->mechanism & AUDIT_TELL_HOLDS) != 0);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Locks, clears and decommissions the core. Its TAMPER section holds the first uncleared event:
 * u8 locked, u64 time, reason. A cleared event stays until the core is authorized, because the
 * daemon needs its time to lift the member's replicated mark. */
#include <string.h>

#include "base/codec.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"
#include "hsm-sim/core/tamper/tamper.h"

#define HEAD 9u

static struct bytes event_of(const struct keymgr *k)
{
    return keymgr_section_get(&k->state, KEYMGR_SECTION_TAMPER);
}

static uint64_t time_of(const struct keymgr *k)
{
    struct byte_reader in = reader_of(event_of(k));
    read_u8(&in);         /* locked */
    return read_u64(&in); /* 0 if there is no event */
}

static enum err store_event(struct keymgr *k, bool locked, uint64_t time_s, const char *reason)
{
    uint8_t event[HEAD + LIMIT_TAMPER_REASON];
    const size_t size = strnlen(reason, LIMIT_TAMPER_REASON);
    struct byte_writer w = writer_of(event, sizeof event);
    write_u8(&w, locked);
    write_u64(&w, time_s);
    write_bytes(&w, reason, size);
    keymgr_section_set(&k->state, KEYMGR_SECTION_TAMPER, bytes_of(event, HEAD + size));
    return keymgr_store(k);
}

/* Writes an audit record regardless of the classes that the Auditor has selected. */
static enum err audit(struct keymgr *k, const char *what, const char *note, enum err result)
{
    struct audit_record r = { .class = AUDIT_MANAGE,
                              .what = what,
                              .priority = AUDIT_RECOVERY,
                              .result = result,
                              .time_s = keymgr_now_s(k),
                              .note_size = strnlen(note, LIMIT_TAMPER_REASON) };
    memcpy(r.note, note, r.note_size);
    keymgr_note(k, "tamper", what, result);
    if (k->acts.log != NULL) {
        TRY(keymgr_events_add(k, &r));
        TRY(keymgr_events_commit(k));
    }
    return result;
}

enum err tamper_permits(const struct keymgr *k, const struct core_request *q)
{
    static const unsigned allowed[] = { CORE_TAMPER_CLEAR, CORE_ROLE_STATUS,  CORE_LOG_STATUS,
                                        CORE_ZEROIZE,      CORE_CLOCK_ACCEPT, CORE_AUDIT_NOTE };
    if (!keymgr_is_tampered(k)) {
        return ERR_OK;
    }
    const struct core_command_row *row = core_command_find(q->command);
    bool permitted = (row != NULL && row->state == CORE_UNINITIALISED) ||
                     (q->command == CORE_LOGIN_CORE &&
                      (q->number == RECORD_HSM_SO || q->number == RECORD_AUDITOR));
    for (size_t i = 0; i < sizeof allowed / sizeof allowed[0]; i++) {
        permitted = permitted || q->command == allowed[i];
    }
    REQUIRE(permitted, ERR_TAMPERED);
    return ERR_OK;
}

void tamper_put_status(const struct keymgr *k, struct core_status *s)
{
    s->tampered = keymgr_is_tampered(k);
    s->tamper_s = time_of(k);
}

bool tamper_is_only_copy(const struct keymgr *k)
{
    struct membership list;
    unsigned active = 0;
    if (keymgr_state_membership(&k->state, &list) != ERR_OK) {
        return k->state.state >= CORE_MEMBER;
    }
    for (unsigned i = 0; i < list.count; i++) {
        active += list.row[i].state == BLOB_MEMBERSHIP_ACTIVE;
    }
    return active < 2 && membership_recovery(&list) == NULL;
}

/* -- the launcher's requests ------------------------------------------------------------------ */

/* Wipes the keys and locks the core, unless it is uninitialized and has no HSM SO to clear it. */
static enum err lock(struct keymgr *k, uint64_t time_s, const char *reason)
{
    keymgr_drop_keys(k);
    if (keymgr_is_tampered(k) || k->state.state == CORE_UNINITIALISED) {
        return ERR_OK;
    }
    return store_event(k, true, time_s != 0 ? time_s : 1, reason);
}

/* Erases the core even if writes fail. The launcher then erases the state files and the MTK, and
 * reports its own failures. */
static void decommission(struct keymgr *k, const char *note)
{
    if (k->broken || audit(k, "decommission", note, ERR_OK) != ERR_OK) {
        keymgr_note(k, "tamper", "decommissioning without an audit record", ERR_IO);
    }
    if (keymgr_reset(k, true) != ERR_OK) {
        k->broken = true;
    }
}

static enum err on_tamper(struct keymgr *k, struct control *m)
{
    static const char note[] = "by HSM policy 40";
    enum err e = lock(k, m->time_s, m->text);
    if (e == ERR_OK) {
        e = audit(k, "tamper event", m->text, ERR_OK);
    }
    if (k->state.policy.value[POLICY_HSM_DECOMMISSION] == 0) {
        return e;
    }
    if (tamper_is_only_copy(k)) {
        if (e == ERR_OK) {
            e = audit(k, "decommission", note, ERR_ONLY_COPY);
        }
        if (e == ERR_ONLY_COPY) {
            return ERR_OK;
        }
        return e;
    }
    m->op = CONTROL_DECOMMISSION;
    decommission(k, note);
    return ERR_OK;
}

static enum err on_decommission(struct keymgr *k, const struct control *m)
{
    const bool forbidden = k->state.state != CORE_UNINITIALISED &&
                           k->state.policy.value[POLICY_HSM_NO_DECOMMISSION] != 0;
    const enum err verdict = forbidden ? ERR_POLICY : ERR_OK;
    if (m->dry_run) {
        if (!forbidden && tamper_is_only_copy(k)) {
            return ERR_ONLY_COPY;
        }
        return verdict;
    }
    if (forbidden) {
        return audit(k, "decommission", "by root", verdict);
    }
    decommission(k, "by root");
    return ERR_OK;
}

static enum err on_transport(struct keymgr *k, struct control *m)
{
    static const char what[] = "secure transport mode";
    if (k->state.state == CORE_UNINITIALISED) {
        return ERR_UNINITIALISED;
    }
    if (strlen(m->text) != CONTROL_STRING) {
        return ERR_MALFORMED;
    }
    if (tamper_is_only_copy(k)) {
        return audit(k, what, "", ERR_ONLY_COPY);
    }
    if (m->dry_run) {
        return ERR_OK;
    }
    TRY(lock(k, m->time_s, what));
    TRY(audit(k, what, "", ERR_OK));
    return transport_seal(k, m);
}

static enum err carry_out(struct keymgr *k, struct control *m)
{
    switch (m->op) {
        case CONTROL_TAMPER:
            if (m->dry_run) {
                return ERR_OK;
            }
            return on_tamper(k, m);
        case CONTROL_DECOMMISSION: return on_decommission(k, m);
        case CONTROL_TRANSPORT: return on_transport(k, m);
        case CONTROL_MTK_MOVED: return audit(k, "MTK moved", m->text, ERR_OK);
        default: return ERR_UNSUPPORTED;
    }
}

void tamper_answer(struct keymgr *k, struct control *m)
{
    k->op = 0;
    if (k->broken) {
        m->error = ERR_IO;
    } else {
        m->error = carry_out(k, m);
    }
    if (m->error != ERR_OK || m->dry_run || m->op != CONTROL_TRANSPORT) {
        control_set_text(m, "", 0);
    }
}

enum err tamper_audit_recovery(struct keymgr *k, const char *verification)
{
    return audit(k, "recovered from secure transport mode", verification, ERR_OK);
}

/* -- clearing --------------------------------------------------------------------------------- */

enum err tamper_member_started(struct keymgr *k)
{
    if (!keymgr_is_tampered(k) || k->state.policy.value[POLICY_HSM_TAMPER_RECOVERY] != 0) {
        return ERR_OK;
    }
    TRY(audit(k, "tamper event cleared", "by a restart", ERR_OK));
    return store_event(k, false, time_of(k), "");
}

void tamper_tick(struct keymgr *k)
{
    if (k->authorized && !k->broken && event_of(k).size != 0) {
        keymgr_section_set(&k->state, KEYMGR_SECTION_TAMPER, bytes_of(NULL, 0));
        k->broken = keymgr_store(k) != ERR_OK;
    }
}

enum err keymgr_tamper_show(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct bytes event = event_of(call->k);
    if (event.size > HEAD) {
        keymgr_out_put(out, event.data + HEAD, event.size - HEAD);
    }
    return ERR_OK;
}

enum err keymgr_tamper_clear(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    out->number = keymgr_is_tampered(k);
    call->act->silent = out->number == 0;
    if (out->number == 0) {
        return ERR_OK;
    }
    return store_event(k, false, time_of(k), "");
}

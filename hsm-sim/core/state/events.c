/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the key manager's operations and the workers' key uses to the audit log. */
#include "hsm-sim/core/state/events.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/syserr.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/audit_encryption.h"
#include "hsm-sim/core/state/cluster_auditor.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/repairs.h"
#include "hsm-sim/core/state/time.h"

/* A worker with pending uses reports every second, so one that is silent this long has died. */
#define SILENT_MS (UINT64_C(10) * LIMIT_AUDIT_MS)

/* -- opening and closing -- */

enum err keymgr_events_begin(struct keymgr *k)
{
    struct audit_log *log = k->acts.log;
    if (log == NULL) {
        return ERR_OK; /* not open yet */
    }
    audit_log_set_identity(log, k->state.id_private);
    if (audit_log_belongs_to(log, k->state.core_id)) {
        return ERR_OK;
    }
    return audit_log_begin(log, k->state.core_id, keymgr_now_s(k));
}

enum err keymgr_events_end(struct keymgr *k)
{
    if (k->acts.log == NULL) {
        return ERR_OK;
    }
    TRY(keymgr_first_uses_report(k, true));
    TRY(keymgr_act_own(k, AUDIT_MANAGE, "core erased"));
    return keymgr_events_commit(k);
}

enum err keymgr_events_leave(struct keymgr *k)
{
    if (k->acts.log == NULL) {
        return ERR_OK;
    }
    TRY(keymgr_act_own(k, AUDIT_LOGMANAGE, "core left the cluster"));
    (void)audit_log_set_raised(k->acts.log, false);
    return keymgr_events_written(k, audit_log_set_shared(k->acts.log, &(struct audit_shared){ 0 }));
}

enum err keymgr_events_open(struct keymgr *k, int fd, size_t size)
{
    const size_t own = (size_t)k->state.policy.value[POLICY_HSM_AUDIT_SIZE] << 20;
    const uint64_t log_size = size != 0 ? size : own;
    TRY(audit_known_open(&k->acts.firsts.known));
    for (unsigned i = 0; i < QUOTAS; i++) {
        k->acts.firsts.quota[i].until_ms = clock_boot_ms(k->clock) + LIMIT_AUDIT_FIRSTS_MS;
    }
    TRY(audit_log_open(fd, log_size, k->slots.mtk, &k->acts.log));
    unsigned repairs = audit_log_was_damaged(k->acts.log) ? CORE_REPAIR_AUDIT : 0;
    if (!audit_log_is_begun(k->acts.log) && keymgr_state_has_log(&k->state)) {
        repairs = CORE_REPAIR_AUDIT_LOST;
    }
    audit_encryption_resume(k);
    TRY(keymgr_events_begin(k));
    TRY(cluster_auditor_follow(k));
    TRY(audit_encryption_follow(k));
    return keymgr_repairs_report(k, repairs);
}

void keymgr_events_close(struct keymgr *k)
{
    if (k->acts.log != NULL && !k->broken) {
        k->broken = keymgr_commands_expire(k, UINT64_MAX) != ERR_OK ||
                    keymgr_first_uses_report(k, true) != ERR_OK ||
                    keymgr_events_commit(k) != ERR_OK || audit_log_settle(k->acts.log) != ERR_OK;
    }
    audit_log_close(k->acts.log);
    k->acts.log = NULL;
    free(k->acts.firsts.known);
    k->acts.firsts.known = NULL;
}

/* records */

static enum err mark_broken_on_error(struct keymgr *k, enum err e)
{
    if (e != ERR_OK) {
        k->broken = true;
        log_error("%s", syserr_text(e));
        keymgr_note(k, "audit", "the audit log could not be written", e);
    }
    return e;
}

enum err keymgr_events_written(struct keymgr *k, enum err e)
{
    if (e == ERR_IO || e == ERR_CRYPTO || e == ERR_NOMEM) {
        return mark_broken_on_error(k, e);
    }
    return e;
}

enum err keymgr_events_add(struct keymgr *k, const struct audit_record *r)
{
    if (!audit_log_has_pending(k->acts.log)) {
        k->acts.since_ms = clock_boot_ms(k->clock);
    }
    return mark_broken_on_error(k, audit_log_add(k->acts.log, r));
}

static enum err add_counted(struct keymgr *k)
{
    struct audit_uses *u = &k->acts.counted;
    struct audit_record r;
    const uint64_t now = keymgr_now_s(k);
    for (unsigned i = 0; i < u->count; i++) {
        if (audit_use_record(&u->row[i], now, &r)) {
            TRY(keymgr_events_add(k, &r));
        }
    }
    u->count = 0;
    return ERR_OK;
}

enum err keymgr_events_commit(struct keymgr *k)
{
    TRY(add_counted(k));
    return mark_broken_on_error(k, audit_log_commit(k->acts.log, keymgr_now_s(k)));
}

/* Writes an audit record for each worker that died with unreported key uses. */
static void check_for_lost(struct keymgr *k, uint64_t now_ms)
{
    for (unsigned i = 0; i < LIMIT_WORKERS; i++) {
        if (k->acts.worker[i].run != 0 && now_ms - k->acts.worker[i].heard_ms > SILENT_MS) {
            k->acts.worker[i].run = 0;
            const enum err e = keymgr_act_own(
                k, AUDIT_LOGMANAGE, "a worker ended: uses of its last second may be missing");
            k->broken = k->broken || e != ERR_OK;
        }
    }
}

void keymgr_events_tick(struct keymgr *k)
{
    struct keymgr_events *a = &k->acts;
    const uint64_t now_ms = clock_boot_ms(k->clock);
    if (a->log == NULL || k->broken || now_ms - a->since_ms < LIMIT_AUDIT_MS) {
        return;
    }
    if (keymgr_commands_expire(k, now_ms) != ERR_OK ||
        keymgr_first_uses_report(k, false) != ERR_OK) {
        return;
    }
    if (a->counted.count > 0 || audit_log_has_pending(a->log)) {
        k->broken = keymgr_events_commit(k) != ERR_OK;
        a->since_ms = now_ms;
    } else if (!audit_log_is_settled(a->log)) {
        (void)mark_broken_on_error(k, audit_log_settle(a->log));
    }
    if (!k->broken) {
        check_for_lost(k, now_ms);
    }
}

unsigned keymgr_events_timeout_ms(const struct keymgr *k, unsigned max_ms)
{
    const struct keymgr_events *a = &k->acts;
    const bool waits = a->log != NULL && (a->counted.count > 0 || audit_log_has_pending(a->log) ||
                                          !audit_log_is_settled(a->log));
    if (waits && max_ms > LIMIT_AUDIT_MS) {
        return LIMIT_AUDIT_MS;
    }
    return max_ms;
}

/* requests */

bool keymgr_is_refusal(enum err e)
{
    return e != ERR_OK && e != ERR_BUSY && e != ERR_TIMEOUT && e != ERR_LAGGING &&
           e != ERR_TICKET_LATE && e != ERR_UNINITIALISED && e != ERR_SEALED && e != ERR_AUDIT_FULL;
}

static struct bytes section_of(const struct core_request *q, uint8_t number)
{
    if (number < CORE_SECTIONS) {
        return q->section[number];
    }
    return bytes_of(NULL, 0);
}

/* Reads the keyring id from a section that holds either the id or a sealed record. */
static void take_owner(struct bytes from, uint8_t out[ID_SIZE])
{
    struct blob_record_header h;
    if (from.size == ID_SIZE) {
        memcpy(out, from.data, ID_SIZE);
    } else if (blob_record_parse(from, BLOB_RECORD, &h) == ERR_OK) {
        memcpy(out, h.owner_id, ID_SIZE);
    }
}

static void take_details(const struct audit_act *act,
                         const struct core_request *q,
                         struct audit_record *r)
{
    const struct bytes client = section_of(q, act->client);
    const struct bytes note = section_of(q, act->note);
    if (act->role_in_number) {
        r->role = (unsigned)(q->number & 0xffu);
    }
    take_owner(section_of(q, act->owner), r->keyring);
    audit_object_of(section_of(q, act->object), r->object);
    if (client.size == sizeof r->client) {
        memcpy(r->client, client.data, sizeof r->client);
    }
    r->note_size = note.size < sizeof r->note ? note.size : sizeof r->note;
    bytes_copy(r->note, bytes_of(note.data, r->note_size));
    if (q->command == CORE_MASKING_SEND) {
        audit_note_destination(q->section[CORE_IN(MASKING_SEND, offer)], (char *)r->note);
        r->note_size = strlen((const char *)r->note);
    }
}

static void take_login(struct keymgr *k, uint64_t handle, struct audit_record *r)
{
    const struct keymgr_handle *h =
        keymgr_handles_find(k->handles, handle, clock_boot_ms(k->clock));
    if (h != NULL) {
        r->role = h->role;
        memcpy(r->keyring, h->ticket.keyring_id, ID_SIZE);
        memcpy(r->client, h->ticket.client_spki, sizeof r->client);
    }
}

/* Dry runs are not audited. SYS_KEY is audited by default only for client certificates. */
static bool starts_silent(const struct core_request *q)
{
    const bool dry = (q->command == CORE_POLICY_CORE || q->command == CORE_POLICY_KEYRING) &&
                     (q->number & CORE_DRY_RUN) != 0;
    return dry || (q->command == CORE_SYS_KEY && q->number != KEYMGR_SYS_CLIENT);
}

void keymgr_act_begin(struct keymgr *k, const struct core_request *q, struct keymgr_act *out)
{
    const struct audit_act *act = audit_act_of(q->command);
    const struct core_command_row *row = core_command_find(q->command);
    struct audit_record *r = &out->record;
    memset(out, 0, sizeof *out);
    out->command = q->command;
    out->silent = starts_silent(q);
    r->class = act != NULL ? act->class : AUDIT_ACCESS;
    if (q->command == CORE_POLICY_CORE || q->command == CORE_ZEROIZE) {
        r->priority = AUDIT_ATTEMPT; /* these run even when the log is full */
    }
    if (act != NULL) {
        r->what = act->text;
    } else if (row != NULL) {
        r->what = row->name;
    } else {
        r->what = "no such verb";
    }
    r->operation = q->origin.operation;
    memcpy(r->address, q->origin.address, sizeof r->address);
    memcpy(r->account, q->origin.account, sizeof r->account);
    if (q->handle != 0) {
        take_login(k, q->handle, r);
    }
    if (act != NULL) {
        take_details(act, q, r);
    }
}

enum err keymgr_act_may(const struct keymgr *k, unsigned class)
{
    const uint32_t stops = k->state.policy.value[POLICY_HSM_AUDIT_FULL];
    const bool uses = (class & AUDIT_USAGE) != 0;
    const bool stopped =
        stops >= (uses ? 2u : 1u) && (class & (AUDIT_ACCESS | AUDIT_LOGMANAGE)) == 0;
    if (stopped && k->acts.log != NULL && audit_log_is_full(k->acts.log)) {
        return ERR_AUDIT_FULL;
    }
    return ERR_OK;
}

static enum err count(struct keymgr *k, const struct audit_use *use)
{
    if (audit_uses_add(&k->acts.counted, use) == ERR_FULL) {
        TRY(add_counted(k));
        return audit_uses_add(&k->acts.counted, use);
    }
    return ERR_OK;
}

/* Counts a refusal, so that identical refusals within a second share one record. */
static enum err count_refusal(struct keymgr *k, const struct keymgr_act *act, enum err e)
{
    const struct audit_record *r = &act->record;
    struct audit_use use = { .command = (uint16_t)act->command,
                             .role = (uint8_t)r->role,
                             .result = e,
                             .times = 1,
                             .operation = r->operation };
    memcpy(use.address, r->address, 16);
    memcpy(use.client, r->client, 32);
    memcpy(use.keyring, r->keyring, ID_SIZE);
    memcpy(use.object, r->object, ID_SIZE);
    return count(k, &use);
}

bool keymgr_events_chosen(const struct keymgr *k, unsigned class, enum err result)
{
    const unsigned choice = audit_log_classes(k->acts.log);
    const unsigned outcome = result == ERR_OK ? AUDIT_SUCCESS : AUDIT_FAILURE;
    return (choice & class) != 0 && ((choice & outcome) != 0 || class == AUDIT_LOGMANAGE);
}

enum err keymgr_act_end(struct keymgr *k, struct keymgr_act *act, enum err e)
{
    struct audit_record *r = &act->record;
    const struct audit_act *row = audit_act_of(act->command);
    TRY(cluster_auditor_follow(k)); /* many operations can bring a newer cluster record */
    TRY(audit_encryption_follow(k));
    if (k->acts.log == NULL || k->broken || act->silent ||
        (e == ERR_OK ? row == NULL || row->when == AUDIT_WHEN_REFUSED : !keymgr_is_refusal(e))) {
        return e;
    }
    audit_record_result(r, act->command, e);
    if (!keymgr_events_chosen(k, r->class, e)) {
        return e;
    }
    r->time_s = keymgr_now_s(k);
    /* Refusals are aggregated, except for wrong passwords and administrators' requests. */
    if (e != ERR_OK && e != ERR_PIN_INCORRECT && r->account[0] == 0) {
        (void)count_refusal(k, act, e);
        return e;
    }
    enum err written = keymgr_events_add(k, r);
    if ((e == ERR_OK && r->class != AUDIT_EXTERNAL) || e == ERR_PIN_INCORRECT) {
        if (written == ERR_OK) {
            written = keymgr_events_commit(k);
        }
    }
    REQUIRE(written == ERR_OK, ERR_IO);
    return e;
}

enum err keymgr_act_own(struct keymgr *k, unsigned class, const char *what)
{
    const struct audit_record r = {
        .class = class, .what = what, .priority = AUDIT_RECOVERY, .time_s = keymgr_now_s(k)
    };
    if (k->acts.log == NULL || (audit_log_classes(k->acts.log) & class) == 0) {
        return ERR_OK;
    }
    TRY(keymgr_events_add(k, &r));
    return keymgr_events_commit(k);
}

enum err keymgr_events_restart(struct keymgr *k)
{
    TRY(keymgr_act_own(k, AUDIT_LOGMANAGE,
                       "log ended: the other members know more of it, its file was put back"));
    TRY(mark_broken_on_error(k, audit_log_begin(k->acts.log, k->state.core_id, keymgr_now_s(k))));
    k->repairs |= CORE_REPAIR_AUDIT_OLDER; /* the old log's last record describes it */
    return ERR_OK;
}

enum err keymgr_events_rate_limit(struct keymgr *k, const struct audit_record *r)
{
    const uint64_t client = get_u64(r->client) ^ get_u64(r->account),
                   now = clock_boot_ms(k->clock) / 1000;
    const unsigned at = (unsigned)(client % (sizeof k->acts.note / sizeof k->acts.note[0]));
    if (k->acts.note[at].client != client || k->acts.note[at].second != now) {
        k->acts.note[at].client = client;
        k->acts.note[at].second = now;
        k->acts.note[at].count = 0;
    }
    REQUIRE(k->acts.note[at].count++ < LIMIT_AUDIT_NOTES, ERR_BUSY);
    return ERR_OK;
}

/* key uses */

static void note_worker_report(struct keymgr *k, uint64_t run, bool has_pending)
{
    unsigned at = 0;
    for (unsigned i = LIMIT_WORKERS; i-- > 0;) {
        if (k->acts.worker[i].run == 0) {
            at = i;
        }
    }
    for (unsigned i = 0; i < LIMIT_WORKERS; i++) {
        if (k->acts.worker[i].run == run) {
            at = i;
        }
    }
    k->acts.worker[at].run = has_pending ? run : 0;
    k->acts.worker[at].heard_ms = clock_boot_ms(k->clock);
}

static enum err add_use(struct keymgr *k,
                        const struct audit_use *use,
                        const struct audit_event *event,
                        uint64_t now_s)
{
    struct audit_record r;
    char text[AUDIT_EVENT_TEXT];
    if (use->first != AUDIT_USE_KNOWN) {
        return keymgr_first_uses_add(k, use);
    }
    if (!audit_use_record(use, now_s, &r)) {
        return ERR_OK;
    }
    if (use->session) {
        return count(k, use);
    }
    audit_event_apply(event, text, &r);
    return keymgr_events_add(k, &r);
}

enum err keymgr_events_uses(struct keymgr *k,
                            struct bytes rows,
                            const struct audit_event *event,
                            uint64_t run,
                            bool has_pending)
{
    const uint64_t now = keymgr_now_s(k);
    note_worker_report(k, run, has_pending);
    for (size_t at = 0; at + AUDIT_USE <= rows.size; at += AUDIT_USE) {
        struct audit_use use;
        audit_use_decode(rows.data + at, &use);
        TRY(add_use(k, &use, event, now));
    }
    return ERR_OK;
}

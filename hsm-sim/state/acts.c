/* SPDX-License-Identifier: Apache-2.0 */
/* Acts and uses on their way into the audit log (acts.h). */
#include "hsm-sim/state/acts.h"

#include <string.h>

#include "base/log.h"
#include "base/syserr.h"
#include "hsm-sim/state/answer.h"
#include "hsm-sim/state/memory.h"
#include "hsm-sim/state/time.h"

/* A worker that holds uses says so at least every second. */
#define SILENT_MS (UINT64_C(10) * LIMIT_AUDIT_MS)

/* -- life ------------------------------------------------------------------------------------- */

enum err keeper_acts_begin(struct keeper *k)
{
    struct audit_log *log = k->acts.log;
    if (log == NULL) {
        return ERR_OK; /* not open yet */
    }
    audit_log_signs(log, k->state.id_private);
    return audit_log_is_of(log, k->state.core_id) ? ERR_OK
                                                  : audit_log_begin(log, k->state.core_id, keeper_now_s(k));
}

enum err keeper_acts_end(struct keeper *k)
{
    if (k->acts.log == NULL) {
        return ERR_OK;
    }
    TRY(keeper_act_own(k, AUDIT_MANAGE, "core erased"));
    return keeper_acts_commit(k);
}

enum err keeper_acts_leave(struct keeper *k)
{
    if (k->acts.log == NULL) {
        return ERR_OK;
    }
    TRY(keeper_acts_commit(k));
    return keeper_acts_written(k, audit_log_share(k->acts.log, &(struct audit_shared){ 0 }));
}

enum err keeper_acts_open(struct keeper *k, int fd, size_t size)
{
    const size_t own = (size_t)k->state.policy.value[POLICY_HSM_AUDIT_SIZE] << 20;
    TRY(audit_log_open(fd, size != 0 ? size : own, k->slots.mtk, &k->acts.log));
    return keeper_acts_begin(k);
}

void keeper_acts_close(struct keeper *k)
{
    if (k->acts.log != NULL && !k->broken) {
        k->broken = keeper_commands_expire(k, UINT64_MAX) != ERR_OK ||
                    keeper_acts_commit(k) != ERR_OK;
    }
    audit_log_close(k->acts.log);
    k->acts.log = NULL;
}

/* -- records ------------------------------------------------------------------------------------ */

static enum err broken(struct keeper *k, enum err e)
{
    if (e != ERR_OK) {
        k->broken = true;
        log_error("%s", syserr_text(e));
        keeper_note(k, "audit", "the audit log could not be written", e);
    }
    return e;
}

enum err keeper_acts_written(struct keeper *k, enum err e)
{
    return e == ERR_IO || e == ERR_CRYPTO || e == ERR_NOMEM ? broken(k, e) : e;
}

enum err keeper_acts_add(struct keeper *k, const struct audit_record *r)
{
    if (!audit_log_waits(k->acts.log)) {
        k->acts.since_ms = clock_boot_ms(k->clock);
    }
    return broken(k, audit_log_add(k->acts.log, r));
}

static enum err add_refusals(struct keeper *k)
{
    struct audit_uses *u = &k->acts.refused;
    struct audit_record r;
    const uint64_t now = keeper_now_s(k);
    for (unsigned i = 0; i < u->count; i++) {
        TRY(audit_use_record(&u->row[i], now, &r) ? keeper_acts_add(k, &r) : ERR_OK);
    }
    u->count = 0;
    return ERR_OK;
}

enum err keeper_acts_commit(struct keeper *k)
{
    TRY(add_refusals(k));
    return broken(k, audit_log_commit(k->acts.log, keeper_now_s(k)));
}

/* It ended with uses that it had counted and not told. */
static void look_for_lost(struct keeper *k, uint64_t now_ms)
{
    for (unsigned i = 0; i < LIMIT_WORKERS; i++) {
        if (k->acts.worker[i].run != 0 && now_ms - k->acts.worker[i].heard_ms > SILENT_MS) {
            k->acts.worker[i].run = 0;
            const enum err e = keeper_act_own(k, AUDIT_LOGMANAGE, "a worker ended: uses of its last second may be missing");
            k->broken = k->broken || e != ERR_OK;
        }
    }
}

void keeper_acts_tick(struct keeper *k)
{
    struct keeper_acts *a = &k->acts;
    const uint64_t now_ms = clock_boot_ms(k->clock);
    if (a->log == NULL || k->broken || now_ms - a->since_ms < LIMIT_AUDIT_MS) {
        return;
    }
    if (keeper_commands_expire(k, now_ms) != ERR_OK) {
        return;
    }
    if (a->refused.count > 0 || audit_log_waits(a->log)) {
        k->broken = keeper_acts_commit(k) != ERR_OK;
        a->since_ms = now_ms;
    } else if (!audit_log_is_settled(a->log)) {
        (void)broken(k, audit_log_settle(a->log));
    }
    if (!k->broken) {
        look_for_lost(k, now_ms);
    }
}

unsigned keeper_acts_patience_ms(const struct keeper *k, unsigned most)
{
    const struct keeper_acts *a = &k->acts;
    const bool waits = a->log != NULL && (a->refused.count > 0 || audit_log_waits(a->log) ||
                                          !audit_log_is_settled(a->log));
    return waits && most > LIMIT_AUDIT_MS ? LIMIT_AUDIT_MS : most;
}

/* -- acts --------------------------------------------------------------------------------------- */

bool keeper_is_refusal(enum err e)
{
    return e != ERR_OK && e != ERR_BUSY && e != ERR_TIMEOUT && e != ERR_LAGGING &&
           e != ERR_TICKET_LATE && e != ERR_UNINITIALISED && e != ERR_SEALED &&
           e != ERR_AUDIT_FULL;
}

static struct bytes section_of(const struct core_request *q, uint8_t number)
{
    return number < CORE_SECTIONS ? q->section[number] : bytes_of(NULL, 0);
}

/* The keyring, by its id or the clear head of its record. */
static void take_owner(struct bytes from, uint8_t out[ID_SIZE])
{
    struct blob_record_header h;
    if (from.size == ID_SIZE) {
        memcpy(out, from.data, ID_SIZE);
    } else if (blob_record_parse(from, BLOB_RECORD, &h) == ERR_OK) {
        memcpy(out, h.owner_id, ID_SIZE);
    }
}

static void take_facts(const struct audit_act *act, const struct core_request *q, struct audit_record *r)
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
    if (r->note_size > 0) {
        memcpy(r->note, note.data, r->note_size);
    }
}

static void take_login(struct keeper *k, uint64_t handle, struct audit_record *r)
{
    const struct keeper_handle *h = keeper_handles_find(k->handles, handle, clock_boot_ms(k->clock));
    if (h != NULL) {
        r->role = h->role;
        memcpy(r->keyring, h->ticket.keyring_id, ID_SIZE);
        memcpy(r->client, h->ticket.client_spki, sizeof r->client);
    }
}

/* A worker asks for the CA's key for the member's own certificate, too. */
static bool changes_nothing(const struct core_request *q)
{
    const bool dry = (q->verb == CORE_POLICY_CORE || q->verb == CORE_POLICY_KEYRING) &&
                     (q->number & CORE_DRY_RUN) != 0;
    return dry || (q->verb == CORE_SYS_KEY && q->number != KEEPER_SYS_CLIENT);
}

void keeper_act_begin(struct keeper *k, const struct core_request *q, struct keeper_act *out)
{
    const struct audit_act *act = audit_act_of(q->verb);
    const struct core_verb_row *row = core_verb_find(q->verb);
    struct audit_record *r = &out->record;
    memset(out, 0, sizeof *out);
    out->verb = q->verb;
    out->silent = changes_nothing(q);
    r->class = act != NULL ? act->class : AUDIT_ACCESS;
    if (q->verb == CORE_POLICY_CORE || q->verb == CORE_ZEROIZE) {
        r->priority = AUDIT_ATTEMPT; /* a full log does not stop them */
    }
    r->what = act != NULL ? act->text : row != NULL ? row->name : "no such verb";
    r->operation = q->origin.operation;
    memcpy(r->address, q->origin.address, sizeof r->address);
    memcpy(r->account, q->origin.account, sizeof r->account);
    if (q->handle != 0) {
        take_login(k, q->handle, r);
    }
    if (act != NULL) {
        take_facts(act, q, r);
    }
}

enum err keeper_act_may(const struct keeper *k, unsigned class)
{
    const uint32_t stops = k->state.policy.value[POLICY_HSM_AUDIT_FULL];
    const bool uses = (class & (AUDIT_USAGE | AUDIT_FIRST)) != 0;
    const bool stopped = stops >= (uses ? 2u : 1u) && (class & (AUDIT_ACCESS | AUDIT_LOGMANAGE)) == 0;
    return stopped && k->acts.log != NULL && audit_log_is_full(k->acts.log) ? ERR_AUDIT_FULL : ERR_OK;
}

/* Equal ones within a second are told together. */
static enum err count_refusal(struct keeper *k, const struct keeper_act *act, enum err e)
{
    const struct audit_record *r = &act->record;
    struct audit_use use = { .verb = (uint16_t)act->verb,
                             .role = (uint8_t)r->role,
                             .result = e,
                             .times = 1,
                             .operation = r->operation };
    memcpy(use.address, r->address, 16);
    memcpy(use.client, r->client, 32);
    memcpy(use.keyring, r->keyring, ID_SIZE);
    memcpy(use.object, r->object, ID_SIZE);
    if (audit_uses_add(&k->acts.refused, &use) == ERR_FULL) {
        TRY(add_refusals(k));
        return audit_uses_add(&k->acts.refused, &use);
    }
    return ERR_OK;
}

bool keeper_acts_chosen(const struct keeper *k, unsigned class, enum err result)
{
    const unsigned choice = audit_log_choice(k->acts.log);
    const unsigned outcome = result == ERR_OK ? AUDIT_SUCCESS : AUDIT_FAILURE;
    return (choice & class) != 0 && ((choice & outcome) != 0 || class == AUDIT_LOGMANAGE);
}

enum err keeper_act_end(struct keeper *k, struct keeper_act *act, enum err e)
{
    struct audit_record *r = &act->record;
    if (k->acts.log == NULL || k->broken || act->silent ||
        (e == ERR_OK ? audit_act_of(act->verb) == NULL : !keeper_is_refusal(e))) {
        return e;
    }
    if (!keeper_acts_chosen(k, r->class, e)) {
        return e;
    }
    r->result = e;
    r->time_s = keeper_now_s(k);
    /* A guess, and what a person did, stand for themselves. */
    if (e != ERR_OK && e != ERR_PIN_INCORRECT && r->account[0] == 0) {
        (void)count_refusal(k, act, e);
        return e;
    }
    enum err written = keeper_acts_add(k, r);
    if ((e == ERR_OK && r->class != AUDIT_EXTERNAL) || e == ERR_PIN_INCORRECT) {
        written = written == ERR_OK ? keeper_acts_commit(k) : written;
    }
    return written == ERR_OK ? e : ERR_IO;
}

enum err keeper_act_own(struct keeper *k, unsigned class, const char *what)
{
    const struct audit_record r = {
        .class = class, .what = what, .priority = AUDIT_RECOVERY, .time_s = keeper_now_s(k)
    };
    if (k->acts.log == NULL || (audit_log_choice(k->acts.log) & class) == 0) {
        return ERR_OK;
    }
    TRY(keeper_acts_add(k, &r));
    return keeper_acts_commit(k);
}

enum err keeper_acts_anew(struct keeper *k)
{
    TRY(keeper_act_own(k, AUDIT_LOGMANAGE, "log ended: the other members know more of it, its file was put back"));
    return broken(k, audit_log_begin(k->acts.log, k->state.core_id, keeper_now_s(k)));
}

enum err keeper_acts_share(struct keeper *k, const struct audit_record *r)
{
    const uint64_t client = get_u64(r->client) ^ get_u64(r->account), now = clock_boot_ms(k->clock) / 1000;
    const unsigned at = (unsigned)(client % (sizeof k->acts.note / sizeof k->acts.note[0]));
    if (k->acts.note[at].client != client || k->acts.note[at].second != now) {
        k->acts.note[at].client = client;
        k->acts.note[at].second = now;
        k->acts.note[at].count = 0;
    }
    return k->acts.note[at].count++ < LIMIT_AUDIT_NOTES ? ERR_OK : ERR_BUSY;
}

/* -- uses ------------------------------------------------------------------------------------------ */

static void hear_worker(struct keeper *k, uint64_t run, bool holds)
{
    unsigned at = 0;
    for (unsigned i = LIMIT_WORKERS; i-- > 0;) {
        at = k->acts.worker[i].run == 0 ? i : at;
    }
    for (unsigned i = 0; i < LIMIT_WORKERS; i++) {
        at = k->acts.worker[i].run == run ? i : at;
    }
    k->acts.worker[at].run = holds ? run : 0;
    k->acts.worker[at].heard_ms = clock_boot_ms(k->clock);
}

/* Another worker may have seen this login use this key before. */
static bool is_known(struct keeper *k, const struct audit_use *use)
{
    const uint64_t sum = audit_first_sum(use);
    uint64_t *place = &k->acts.first[(sum >> 32) % AUDIT_FIRSTS];
    const bool known = *place == sum;
    *place = sum;
    return known;
}

enum err keeper_acts_uses(struct keeper *k, struct bytes rows, uint64_t run, bool holds)
{
    const uint64_t now = keeper_now_s(k);
    hear_worker(k, run, holds);
    for (size_t at = 0; at + AUDIT_USE <= rows.size; at += AUDIT_USE) {
        struct audit_use use;
        struct audit_record r;
        audit_use_decode(rows.data + at, &use);
        if ((use.first != 0 && is_known(k, &use)) || !audit_use_record(&use, now, &r)) {
            continue;
        }
        TRY(keeper_acts_add(k, &r));
    }
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reports this worker's key uses for the audit log (docs/internals/audit-format.md). Uses are
 * counted and sent to the key manager every second; a key creation or change is sent before its
 * reply. The key manager knows when a worker holds unreported uses, so that the worker's death
 * shows in the log. */
#include <stdlib.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/key_cache.h"

#define EVERY_NS (UINT64_C(1000000) * LIMIT_AUDIT_MS)
#define KNOWN_NS (UINT64_C(1000000) * LIMIT_AUDIT_FIRSTS_MS)

static enum err report(struct worker *w, unsigned how)
{
    struct audit_uses *u = w->audit.uses;
    uint8_t rows[LIMIT_AUDIT_BATCH * AUDIT_USE];
    struct core_reply reply;
    for (unsigned i = 0; i < u->count; i++) {
        audit_use_encode(&u->row[i], rows + (size_t)i * AUDIT_USE);
    }
    const struct core_request q = { .command = CORE_AUDIT_USES,
                                    .number = w->audit.run,
                                    .mechanism = how,
                                    .section = { bytes_of(rows, (size_t)u->count * AUDIT_USE) } };
    const enum err e = worker_ask(w, &q, &reply);
    if (e == ERR_OK) {
        u->count = 0;
        w->audit.holds = (how & AUDIT_REPORT_HOLDS) != 0;
    }
    return e;
}

void worker_uses_describe(const struct core_request *r,
                          const struct keymgr_keys *session_info,
                          enum err e,
                          struct audit_use *out)
{
    const struct audit_act *act = audit_act_of(r->command);
    *out = (struct audit_use){ .command = (uint16_t)r->command,
                               .role = (uint8_t)session_info->role,
                               .result = e,
                               .times = 1,
                               .mechanism = r->mechanism,
                               .operation = r->origin.operation };
    memcpy(out->address, r->origin.address, sizeof out->address);
    memcpy(out->client, session_info->client_spki, sizeof out->client);
    memcpy(out->keyring, session_info->keyring_id, ID_SIZE);
    if (act == NULL || act->object == CORE_SECTIONS) {
        return;
    }
    struct bytes list = r->section[act->object], object = list;
    const bool is_list = r->command == CORE_BLOB_EXTRACT || r->command == CORE_DOMAIN_SEND;
    if (!is_list || container_list_next(&list, &object)) {
        audit_object_of(object, out->object);
    }
}

static bool is_session_blob(struct bytes blob)
{
    struct blob_header header;
    return blob_parse(blob, &header) == ERR_OK && header.kind == BLOB_SESSION;
}

/* Whether a successful request has made, exported or ended a session key. If so, *other is the key
 * that it used for that, if any. */
static bool is_of_session_key(const struct core_request *r, struct bytes *other)
{
    *other = bytes_of(NULL, 0);
    switch (r->command) {
        case CORE_GENERATE_KEY:
        case CORE_GENERATE_PAIR:
        case CORE_IMPORT:
        case CORE_CREATE_PUBLIC: return r->number == BLOB_SESSION;
        case CORE_UNWRAP: *other = r->section[CORE_IN(UNWRAP, blob)]; break;
        case CORE_COPY: *other = r->section[CORE_IN(COPY, blob)]; break;
        case CORE_DERIVE: *other = r->section[CORE_IN(DERIVE, blob)]; break;
        case CORE_ENCAPSULATE: *other = r->section[CORE_IN(ENCAPSULATE, blob)]; break;
        case CORE_DECAPSULATE: *other = r->section[CORE_IN(DECAPSULATE, blob)]; break;
        case CORE_WRAP:
            *other = r->section[CORE_IN(WRAP, blob)];
            return is_session_blob(r->section[CORE_IN(WRAP, key)]);
        case CORE_REVEAL:
        case CORE_SET_ATTRIBUTES:
        case CORE_DESTROY_CHECK:
            return is_session_blob(r->section[audit_act_of(r->command)->object]);
        default: return false;
    }
    return r->number == BLOB_SESSION;
}

/* A session key's id means nothing once its session ends, so its events omit the id, and can share
 * a record. They name the lasting key that was used, if there is one. */
static void omit_session_key(const struct core_request *r, struct audit_use *use)
{
    struct bytes other;
    use->session = is_of_session_key(r, &other);
    if (!use->session) {
        return;
    }
    memset(use->object, 0, ID_SIZE);
    if (!is_session_blob(other) || session_copy_origin(other) != NULL) {
        audit_object_of(other, use->object);
    }
}

/* Whether the Auditor's selection covers this use. */
static bool is_chosen(unsigned choice, unsigned class, const struct audit_use *use)
{
    const unsigned result = use->result == ERR_OK ? AUDIT_SUCCESS : AUDIT_FAILURE;
    return (choice & class) != 0 && (choice & result) != 0 &&
           (use->result == ERR_OK || err_is_refusal((enum err)use->result));
}

static enum err count_use(struct worker *w, const struct audit_use *use)
{
    if (audit_uses_add(w->audit.uses, use) == ERR_FULL) {
        TRY(report(w, AUDIT_REPORT_HOLDS));
        return audit_uses_add(w->audit.uses, use);
    }
    return ERR_OK;
}

/* Notes a successful use of `key` if it is the client's first. All session keys count as one key.
 * This never fails the operation: a use that cannot be reported stays unknown, so the next one is
 * the first. */
static void note_first(struct worker *w, struct bytes key, struct audit_use *use)
{
    if (is_session_blob(key) && session_copy_origin(key) == NULL) {
        use->session = true;
        memset(use->object, 0, ID_SIZE);
    }
    if (audit_known_has(w->audit.known, use)) {
        return;
    }
    use->first = AUDIT_USE_FIRST;
    if (w->audit.firsts >= LIMIT_AUDIT_FIRSTS_REPORTED) {
        struct audit_use unnamed = { .command = use->command,
                                     .first = AUDIT_USE_UNNAMED,
                                     .times = 1 };
        memcpy(unnamed.client, use->client, sizeof unnamed.client);
        *use = unnamed;
    }
    if (!w->audit.holds) {
        (void)report(w, AUDIT_REPORT_HOLDS);
    }
    if (count_use(w, use) == ERR_OK && use->first == AUDIT_USE_FIRST) {
        w->audit.firsts++;
        audit_known_add(w->audit.known, use);
    }
}

/* Returns the operation's row if it covers this request and result, and otherwise NULL. */
static const struct audit_act *find_act(const struct core_request *r, enum err e)
{
    const struct audit_act *act = audit_act_of(r->command);
    if (act == NULL || (act->when == AUDIT_WHEN_REFUSED && e == ERR_OK) ||
        (act->when == AUDIT_WHEN_WITH_OBJECT && r->section[act->object].size == 0)) {
        return NULL;
    }
    return act;
}

static unsigned event_flags(const struct worker *w)
{
    return AUDIT_REPORT_EVENTS | (w->audit.holds ? AUDIT_REPORT_HOLDS : 0u);
}

/* Reports the current request's event for each id, separately from the counted uses. */
static enum err report_event(struct worker *w, struct audit_use use, struct bytes ids)
{
    uint8_t rows[LIMIT_AUDIT_BATCH * AUDIT_USE];
    struct core_reply reply;
    for (size_t at = 0; at < ids.size;) {
        size_t size = 0;
        for (; at < ids.size && size < sizeof rows; at += ID_SIZE, size += AUDIT_USE) {
            memcpy(use.object, ids.data + at, ID_SIZE);
            audit_use_encode(&use, rows + size);
        }
        const struct core_request q = {
            .command = CORE_AUDIT_USES,
            .number = w->audit.run,
            .mechanism = event_flags(w),
            .section = { bytes_of(rows, size), bytes_of(&w->audit.event, sizeof w->audit.event) }
        };
        TRY(worker_ask(w, &q, &reply));
    }
    return ERR_OK;
}

static enum err note(struct worker *w, const struct core_request *r, enum err e)
{
    const struct audit_act *act = find_act(r, e);
    const struct session_keys *keys = NULL;
    if (act != NULL) {
        keys = worker_keys_known(w, r->handle);
    }
    const struct audit_event *event = &w->audit.event;
    const bool described = event->change != AUDIT_CHANGE_NONE || event->note[0] != '\0';
    struct audit_use use;
    if (keys == NULL) {
        return ERR_OK;
    }
    unsigned class;
    if (described) {
        class = audit_event_class(event);
    } else {
        class = act->class;
    }
    if ((keys->session_info.audit & (class | AUDIT_FIRST)) == 0) {
        return ERR_OK;
    }
    worker_uses_describe(r, &keys->session_info, e, &use);
    if (e != ERR_OK && !bytes_all_zero(bytes_of(w->audit.object, ID_SIZE))) {
        memcpy(use.object, w->audit.object, ID_SIZE);
    }
    if (e == ERR_OK && !described) {
        omit_session_key(r, &use);
    }
    if (!is_chosen(keys->session_info.audit, class, &use)) {
        if (class == AUDIT_USAGE && e == ERR_OK &&
            is_chosen(keys->session_info.audit, AUDIT_FIRST, &use)) {
            note_first(w, r->section[act->object], &use);
        }
        return ERR_OK;
    }
    if (described) {
        return report_event(w, use, bytes_of(use.object, ID_SIZE));
    }
    if (!w->audit.holds && act->class != AUDIT_KEYMANAGE) {
        TRY(report(w, AUDIT_REPORT_HOLDS));
    }
    TRY(count_use(w, &use));
    w->audit.flush_needed = w->audit.flush_needed || act->class == AUDIT_KEYMANAGE;
    if (w->audit.defers) {
        return ERR_OK;
    }
    return worker_uses_flush(w);
}

enum err worker_uses_note(struct worker *w, const struct core_request *r, enum err e)
{
    enum err noted = ERR_OK;
    if (!w->audit.noted || e != ERR_OK) {
        noted = note(w, r, e);
    }
    w->audit.noted = false;
    w->audit.event.change = AUDIT_CHANGE_NONE;
    w->audit.event.note[0] = '\0';
    memset(w->audit.object, 0, ID_SIZE);
    return noted;
}

enum err worker_uses_flush(struct worker *w)
{
    enum err e = ERR_OK;
    if (w->audit.flush_needed) {
        e = report(w, event_flags(w));
    }
    w->audit.defers = w->audit.flush_needed = false;
    /* If the report failed, these operations fail too, so they must not be logged as successes. */
    for (unsigned i = 0; e != ERR_OK && i < w->audit.uses->count; i++) {
        struct audit_use *use = &w->audit.uses->row[i];
        if (use->result == ERR_OK && audit_act_of(use->command)->class == AUDIT_KEYMANAGE) {
            use->result = e;
        }
    }
    return e;
}

enum err worker_uses_note_each(struct worker *w, const struct core_request *r, struct bytes ids)
{
    const struct audit_act *act = audit_act_of(r->command);
    const struct session_keys *keys = worker_keys_known(w, r->handle);
    struct audit_use use;
    if (act == NULL || keys == NULL) {
        return ERR_LOGIN_REQUIRED;
    }
    w->audit.noted = true;
    worker_uses_describe(r, &keys->session_info, ERR_OK, &use);
    if (!is_chosen(keys->session_info.audit, act->class, &use)) {
        return ERR_OK;
    }
    return report_event(w, use, ids);
}

void worker_tick(struct worker *w, uint64_t now_ns)
{
    if (now_ns - w->audit.reported_ns < EVERY_NS) {
        return;
    }
    w->audit.reported_ns = now_ns;
    w->audit.firsts = 0;
    if (now_ns - w->audit.known_ns >=
        KNOWN_NS) { /* so that uses that were left out get their turn */
        w->audit.known_ns = now_ns;
        audit_known_forget(w->audit.known);
    }
    key_cache_trim(w->cache, clock_mono_ms(w->clock));
    if (w->audit.uses->count > 0) {
        (void)report(w, AUDIT_REPORT_HOLDS);
    } else if (w->audit.holds) {
        (void)report(w, 0);
    }
}

enum err worker_uses_open(struct worker *w)
{
    w->audit.uses = calloc(1, sizeof *w->audit.uses);
    REQUIRE(w->audit.uses != NULL, ERR_NOMEM);
    TRY(audit_known_open(&w->audit.known));
    TRY(crypt_random(&w->audit.run, sizeof w->audit.run));
    w->audit.run |= 1;
    return ERR_OK;
}

void worker_uses_close(struct worker *w)
{
    free(w->audit.uses);
    free(w->audit.known);
}

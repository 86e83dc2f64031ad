/* SPDX-License-Identifier: Apache-2.0 */
/* Sends notes about keys. The tables belong to the process, and take no lock, so that a fork cannot
 * leave one locked. */
#include "client/use_notes.h"

#include <stdatomic.h>
#include <string.h>

#include "base/checksum.h"
#include "base/clock.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/link/virtual.h"
#include "proto/version.h"
#include "proto/wire.h"

#define NOTED_KEYS 1024u
#define NOTE_EVERY_S 60u
#define DEFERRED_KEYS 256u

struct note {
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    enum use_note kind;
};

static _Atomic uint64_t noted[NOTED_KEYS];

static uint64_t hash_of(const struct note *n)
{
    return checksum_of(get_u64(n->keyring_id) + n->kind, bytes_of(n->object_id, ID_SIZE));
}

/* Returns false if the note was already taken in this minute. */
static bool take(struct note *n, const uint8_t *keyring_id, const uint8_t *object_id)
{
    memcpy(n->keyring_id, keyring_id, ID_SIZE);
    memcpy(n->object_id, object_id, ID_SIZE);
    const uint64_t hash = hash_of(n), mark = hash + clock_wall_s(clock_system()) / NOTE_EVERY_S;
    return atomic_exchange(&noted[hash % NOTED_KEYS], mark) != mark;
}

static enum err send_to(void *arg, const struct keyring_visit *k)
{
    const struct note *n = arg;
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    struct client_request r = { CLIENT_REQUEST(k->id, USES, m),
                                .timeout_ms = LIMIT_READ_BARRIER_MS };
    m.has_used = n->kind == USE_NOTE_USED;
    m.has_refused = n->kind == USE_NOTE_REFUSED;
    m.has_fetched = n->kind == USE_NOTE_FETCHED;
    m.used = m.refused = m.fetched = wire_array(n->object_id, ID_SIZE);
    return client_call_run_discard(k->client, &r);
}

/* The caller may be about to report an error of its own, so the text stays. */
static enum err deliver(struct ringkeep_client *c, struct note *n)
{
    const struct client_text text = client_text_save();
    const enum err e = client_each_keyring(c, n->keyring_id, KEYRINGS_FIRST, send_to, n);
    client_text_restore(&text);
    return e;
}

void use_notes_send(struct ringkeep_client *c,
                    const uint8_t keyring_id[ID_SIZE],
                    const uint8_t object_id[ID_SIZE],
                    enum use_note note)
{
    struct note n = { .kind = note };
    if (take(&n, keyring_id, object_id)) {
        (void)deliver(c, &n);
    }
}

/* -- deferred refusals -- */

enum { FREE, BUSY, WAITING };
static struct deferred {
    _Atomic unsigned state;
    struct note note;
} deferred[DEFERRED_KEYS];
static _Atomic unsigned waiting;

static bool claim(struct deferred *d, unsigned state)
{
    return atomic_compare_exchange_strong(&d->state, &state, BUSY);
}

void use_notes_defer(const uint8_t keyring_id[ID_SIZE], const uint8_t object_id[ID_SIZE])
{
    struct note n = { .kind = USE_NOTE_REFUSED };
    if (!take(&n, keyring_id, object_id)) {
        return;
    }
    for (struct deferred *d = deferred; d < deferred + DEFERRED_KEYS; d++) {
        if (claim(d, FREE)) {
            d->note = n;
            waiting++;
            d->state = WAITING;
            return;
        }
    }
    noted[hash_of(&n) % NOTED_KEYS] =
        0; /* so that the next attempt is not taken for a repetition */
}

/* It stops at a failure that may repeat, so that an outage delays the caller only once. */
void use_notes_flush(struct ringkeep_client *c)
{
    for (struct deferred *d = deferred; waiting > 0 && d < deferred + DEFERRED_KEYS; d++) {
        if (!claim(d, WAITING)) {
            continue;
        }
        if (!ringkeep_logged_in(c, d->note.keyring_id)) {
            d->state = WAITING;
            continue;
        }
        const enum err e = deliver(c, &d->note);
        waiting--;
        d->state = FREE;
        if (e != ERR_OK && err_class_of(e) != ERR_CLASS_CALLER) {
            return;
        }
    }
}

/* -- callers -- */

struct caller_notes {
    struct bytes rows;
    uint8_t *recorded;
};

/* This error moves the call to the next member, and does not count against this one. */
static enum err require_release(struct client_call *call, void *arg)
{
    (void)arg;
    return call->first.conn->minor >= MINOR_OF_STATEMENTS ? ERR_OK : ERR_ALGORITHM;
}

static enum err run_if_known(struct ringkeep_client *c, struct client_request *r)
{
    r->prepare = require_release;
    r->timeout_ms = LIMIT_REQUEST_MS;
    r->request_ms = LIMIT_READ_BARRIER_MS;
    const enum err e = client_call_run(c, r);
    return e == ERR_ALGORITHM ? ERR_RELEASE : e;
}

static enum err state_to(void *arg, const struct keyring_visit *k)
{
    const struct caller_notes *n = arg;
    Ringkeep__AuditNote m = RINGKEEP__AUDIT_NOTE__INIT;
    struct client_request r = { CLIENT_REQUEST(k->id, AUDIT_NOTE, m) };
    struct statement rows[STATEMENTS];
    const size_t count = n->rows.size / sizeof *rows;
    REQUIRE(count <= STATEMENTS, ERR_TOO_LARGE);
    memcpy(rows, n->rows.data, n->rows.size);
    /* A Secure Trusted Channel keeps keys' names from the daemon, which reads the log. */
    for (size_t i = 0; k->client->config.stc && i < count; i++) {
        memset(rows[i].key_name, 0, sizeof rows[i].key_name);
    }
    m.has_statements = 1;
    m.statements = wire_data(bytes_of(rows, n->rows.size));
    enum err e = run_if_known(k->client, &r);
    if (e == ERR_OK) {
        e = wire_copy(r.reply->data, n->recorded, count);
    }
    message_drop(&r.arena);
    return e;
}

enum err use_notes_state(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         const struct statement *statements,
                         size_t count,
                         uint8_t recorded[STATEMENTS])
{
    struct caller_notes n = { bytes_of(statements, count * sizeof *statements), recorded };
    return client_each_keyring(c, keyring_id, KEYRINGS_FIRST, state_to, &n);
}

static enum err name_to(void *arg, const struct keyring_visit *k)
{
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    struct client_request r = { CLIENT_REQUEST(k->id, USES, m) };
    m.has_callers = 1;
    m.callers = wire_data(*(const struct bytes *)arg);
    const enum err e = run_if_known(k->client, &r);
    const bool is_full = e == ERR_OK && r.reply->has_after;
    message_drop(&r.arena);
    return is_full ? ERR_BUSY : e;
}

enum err use_notes_name_callers(struct ringkeep_client *c,
                                const uint8_t keyring_id[ID_SIZE],
                                const struct caller_use *uses,
                                size_t count)
{
    struct bytes rows = bytes_of(uses, count * sizeof *uses);
    return client_each_keyring(c, keyring_id, KEYRINGS_FIRST, name_to, &rows);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* A pass visits each keyring in turn, with at most one core call or timer pending. */
#include "appliance/periodic/stored_certs.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "appliance/state/sessions.h"
#include "appliance/task/task.h"
#include "base/clock.h"
#include "base/crypt/x509_facts.h"
#include "keyring/store/changes.h"
#include "keyring/store/query.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/module.h"
#include "proto/stored/kmip_state.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct queued {
    uint64_t handle;
    uint8_t object_id[ID_SIZE];
};

struct stored_certs {
    struct appliance *a;
    struct task task;
    bool pending, closing;
    struct stored_keyring *first;
    size_t count;                 /* certificates in all keyrings */
    uint64_t begun, ended, urged; /* numbers of passes */
    uint64_t due_ms;
    unsigned steps; /* in this second */
    size_t ending;
    struct kmip_expiry kmip;
    /* The current pass. */
    struct stored_keyring *at; /* NULL before the first keyring */
    bool reads;                /* `at` is not finished */
    uint64_t session;          /* the core's handle for `at`, or 0 */
};

/* -- the certificates -- */

size_t stored_position(const struct stored_keyring *k, uint64_t handle)
{
    size_t low = 0, high = stored_count(k);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (stored_list(k)[middle]->handle < handle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void forget(struct stored_certs *s, uint64_t handle)
{
    struct stored_cert **list = stored_list(s->at);
    const size_t i = stored_position(s->at, handle), count = stored_count(s->at);
    if (i < count && list[i]->handle == handle) {
        free(list[i]);
        memmove(list + i, list + i + 1, (count - i - 1) * sizeof(struct stored_cert *));
        s->at->certs.size -= sizeof(struct stored_cert *);
        s->count--;
    }
}

static void forget_all(struct stored_certs *s, struct stored_keyring *k)
{
    for (size_t i = 0; i < stored_count(k); i++) {
        free(stored_list(k)[i]);
    }
    s->count -= stored_count(k);
    buf_drop(&k->certs);
    buf_drop(&k->queue);
    k->done = 0;
}

static void remove_keyring(struct stored_certs *s, struct stored_keyring **link)
{
    struct stored_keyring *k = *link;
    *link = k->next;
    forget_all(s, k);
    free(k);
}

/* Cuts a long text between two characters, and marks the cut. */
static void shorten(struct bytes text, char out[LIMIT_CERT_TEXT])
{
    size_t size = text.size;
    if (size >= LIMIT_CERT_TEXT) {
        for (size = LIMIT_CERT_TEXT - sizeof "..."; size > 0 && (text.data[size] & 0xc0) == 0x80;) {
            size--;
        }
    }
    (void)snprintf(out, LIMIT_CERT_TEXT, "%.*s%s", (int)size, (const char *)text.data,
                   size < text.size ? "..." : "");
}

static enum err remember(struct stored_certs *s, const struct queued *q, struct bytes attributes)
{
    X509_FACTS_SCOPED f = { 0 };
    struct bytes der, label = bytes_of_text("");
    uint64_t class = 0;
    uint8_t *end = NULL;
    if (template_get_u64(attributes, CKA_CLASS, &class) != ERR_OK || class != CKO_CERTIFICATE ||
        template_get(attributes, CKA_VALUE, &der) != ERR_OK) {
        return ERR_OK;
    }
    const enum err e = x509_facts_read(der, &f);
    if (e == ERR_DATA_INVALID) {
        return ERR_OK; /* it has no date */
    }
    TRY(e);
    REQUIRE(s->count < LIMIT_STORED_CERTS, ERR_TOO_LARGE);
    TRY(buf_reserve(&s->at->certs, sizeof(void *), LIMIT_STORED_CERTS * sizeof(void *), &end));
    struct stored_cert *c = malloc(sizeof *c), **list = stored_list(s->at);
    REQUIRE(c != NULL, ERR_NOMEM);
    *c = (struct stored_cert){ .handle = q->handle, .ends_s = f.ends_s, .is_ca = f.is_ca };
    memcpy(c->object_id, q->object_id, ID_SIZE);
    (void)!template_get(attributes, CKA_LABEL, &label);
    shorten(label, c->label);
    shorten(bytes_of_text(f.subject), c->subject);
    shorten(bytes_of_text(f.names), c->names);
    const size_t i = stored_position(s->at, q->handle);
    memmove(list + i + 1, list + i, (stored_count(s->at) - i) * sizeof(struct stored_cert *));
    list[i] = c;
    s->at->certs.size += sizeof(struct stored_cert *);
    s->count++;
    return ERR_OK;
}

/* -- choosing objects -- */

static enum err enqueue(struct stored_keyring *k, const uint8_t object_id[ID_SIZE], uint64_t handle)
{
    struct queued q = { .handle = handle };
    memcpy(q.object_id, object_id, ID_SIZE);
    return buf_append(&k->queue, bytes_of(&q, sizeof q), LIMIT_STORED_CERTS * sizeof q);
}

static const struct queued *head_of(const struct stored_keyring *k)
{
    return (const void *)(k->queue.data + k->done);
}

static bool is_public(struct bytes blob)
{
    struct blob_header h;
    return blob_parse(blob, &h) == ERR_OK && h.kind == BLOB_PUBLIC && !module_owns_id(h.object_id);
}

static enum err take_change(void *k, const struct change *c)
{
    if (c->is_private) {
        return ERR_OK;
    }
    return enqueue(k, c->object_id, c->handle);
}

static enum err take_object(void *arg,
                            const uint8_t id[ID_SIZE],
                            uint64_t handle,
                            struct bytes blob)
{
    struct stored_keyring *k = arg;
    if (is_public(blob)) {
        TRY(enqueue(k, id, handle));
    }
    k->handle = handle;
    return ERR_OK;
}

static void queue_changes(struct stored_certs *s, const struct store_view *view)
{
    struct stored_keyring *k = s->at;
    const uint64_t index = store_view_index(view);
    if (k->index == 0 || k->index > index ||
        changes_each(view, k->id, k->index, take_change, k) != ERR_OK) {
        forget_all(s, k);
        k->lists = true;
        k->handle = 0;
    }
    k->index = index;
}

/* -- from keyring to keyring -- */

static void note_ending(struct stored_certs *s, const struct stored_cert *c, int64_t left_s)
{
    if (!bytes_start_with(bytes_of_text(c->label), KMIP_CLIENT_LABEL)) {
        s->ending++;
    } else if (s->kmip.count++ == 0 || left_s < s->kmip.first_s) {
        s->kmip.first_s = left_s;
        (void)snprintf(s->kmip.first, sizeof s->kmip.first, "%.*s", (int)LIMIT_NAME,
                       c->label + strlen(KMIP_CLIENT_LABEL));
        for (char *at = s->kmip.first; *at != '\0'; at++) { /* any user can choose a label */
            if (!isalnum((unsigned char)*at) && strchr("._-", *at) == NULL) {
                *at = '?';
            }
        }
    }
}

static void end_pass(struct stored_certs *s)
{
    const int64_t now_s = (int64_t)clock_wall_s(s->a->clock);
    s->ending = 0;
    s->kmip = (struct kmip_expiry){ .count = 0 };
    for (const struct stored_keyring *k = s->first; k != NULL; k = k->next) {
        s->ending += k->error != ERR_OK;
        for (size_t i = 0; i < stored_count(k); i++) {
            const struct stored_cert *c = stored_list(k)[i];
            if (c->ends_s - now_s < LIMIT_EXPIRING_DAYS * DAY_S) {
                note_ending(s, c, c->ends_s - now_s);
            }
        }
    }
    s->at = NULL;
    s->ended = s->begun;
    s->due_ms = clock_mono_ms(s->a->clock) + LIMIT_STORED_CERTS_PASS_MS;
}

static struct stored_keyring **next_link(struct stored_certs *s)
{
    return s->at == NULL ? &s->first : &s->at->next;
}

/* Enters the first keyring after s->at, and drops the entries of keyrings that are gone. */
static enum err enter_keyring(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    struct stored_certs *s = arg;
    struct stored_keyring **link = next_link(s);
    if (key.size != ID_SIZE || (s->at != NULL && id_equal(key.data, s->at->id))) {
        return ERR_OK;
    }
    while (*link != NULL && id_order((*link)->id, key.data) < 0) {
        remove_keyring(s, link);
    }
    if (*link == NULL || !id_equal((*link)->id, key.data)) {
        struct stored_keyring *k = calloc(1, sizeof *k);
        REQUIRE(k != NULL, ERR_NOMEM);
        memcpy(k->id, key.data, ID_SIZE);
        k->next = *link;
        *link = k;
    }
    s->at = *link;
    s->reads = true;
    (void)snprintf(s->at->label, sizeof s->at->label, "%s", row->label);
    return ERR_NOTFOUND;
}

static enum err next_keyring(struct stored_certs *s, const struct store_view *view)
{
    struct bytes from = { NULL, 0 };
    if (s->at != NULL) {
        from = bytes_of(s->at->id, ID_SIZE);
    }
    TRY(query_each_keyring_from(view, bytes_of(NULL, 0), from, enter_keyring, s));
    if (s->reads) {
        queue_changes(s, view);
        return ERR_OK;
    }
    while (*next_link(s) != NULL) {
        remove_keyring(s, next_link(s));
    }
    end_pass(s);
    return ERR_OK;
}

static void close_session(struct stored_certs *s)
{
    if (s->session != 0) {
        sessions_close_handle(s->a->sessions, s->session);
        s->session = 0;
    }
}

/* After an error, the next pass resumes at the same object. */
static void leave_keyring(struct stored_certs *s, enum err e)
{
    close_session(s);
    s->at->error = e;
    s->reads = false;
}

/* -- asking the core -- */

static void run(struct stored_certs *s);

static void destroy(struct stored_certs *s)
{
    while (s->first != NULL) {
        remove_keyring(s, &s->first);
    }
    free(s);
}

static void resume(void *arg)
{
    struct stored_certs *s = arg;
    s->pending = false;
    if (s->closing) {
        destroy(s);
    } else {
        run(s);
    }
}

static enum err take_reply(struct stored_certs *s, enum err e, const struct core_reply *reply)
{
    if (s->session == 0) {
        TRY(e);
        s->session = reply->number;
        return ERR_OK;
    }
    forget(s, head_of(s->at)->handle);
    if (e != ERR_REFUSED) { /* applications do not see an object that the core refuses either */
        TRY(e);
        TRY(remember(s, head_of(s->at), reply->section[CORE_OUT(ATTRIBUTES, attributes)]));
    }
    s->at->done += sizeof(struct queued);
    return ERR_OK;
}

static void on_reply(void *arg, enum err e, const struct core_reply *reply)
{
    struct stored_certs *s = arg;
    if (!s->closing) {
        e = take_reply(s, e, reply);
        if (e != ERR_OK) {
            leave_keyring(s, e);
        }
    }
    resume(s);
}

static enum err ask(struct stored_certs *s, const struct store_view *view, struct bytes blob)
{
    static const uint8_t no_client[32];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct core_request q = { .command = CORE_ATTRIBUTES,
                              .handle = s->session,
                              .section = { blob } };
    if (s->session == 0) {
        TRY(query_keyring(view, s->at->id, &row));
        q.command = CORE_OPEN_PUBLIC;
        q.section[CORE_IN(OPEN_PUBLIC, record)] = wire_bytes(row->record);
        q.section[CORE_IN(OPEN_PUBLIC, client)] = bytes_of(no_client, sizeof no_client);
    }
    task_begin(&s->task, s->a, LIMIT_CALL_MS, s);
    TRY(task_ask(&s->task, &q, on_reply, s));
    s->pending = true;
    return ERR_OK;
}

static enum err read_next(struct stored_certs *s, const struct store_view *view)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct stored_keyring *k = s->at;
    if (k->done < k->queue.size) {
        const enum err e = query_object(view, k->id, head_of(k)->object_id, &row);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        if (e == ERR_OK && row->handle == head_of(k)->handle && is_public(wire_bytes(row->blob))) {
            return ask(s, view, wire_bytes(row->blob));
        }
        forget(s, head_of(k)->handle);
        k->done += sizeof(struct queued);
        return ERR_OK;
    }
    buf_drop(&k->queue);
    k->done = 0;
    if (!k->lists) {
        leave_keyring(s, ERR_OK);
        return ERR_OK;
    }
    const uint64_t before = k->handle;
    TRY(query_objects_by_handle(view, k->id, before, LIMIT_STORED_CERTS_SLICE, take_object, k));
    k->lists = k->handle != before;
    return ERR_OK;
}

static bool may_step(struct stored_certs *s)
{
    if (s->urged > s->ended) {
        s->begun = s->ended + 1;
        return !s->pending;
    }
    return !s->pending && s->begun > s->ended && s->steps < LIMIT_STORED_CERTS_STEPS;
}

/* If the store or memory fails, the next round continues. */
static void run(struct stored_certs *s)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!may_step(s) || store_view_open(s->a->store, &view) != ERR_OK) {
        return;
    }
    for (unsigned i = 0; i < LIMIT_STORED_CERTS_SLICE && may_step(s); i++) {
        s->steps++;
        if (s->reads) {
            const enum err e = read_next(s, view);
            if (e != ERR_OK) {
                leave_keyring(s, e);
            }
        } else if (next_keyring(s, view) != ERR_OK) {
            return;
        }
    }
    if (may_step(s)) {
        s->pending = appliance_later(s->a, 1, resume, s) == ERR_OK;
    }
}

/* -- the interface -- */

void stored_certs_round(struct stored_certs *s)
{
    s->steps = 0;
    if (clock_mono_ms(s->a->clock) >= s->due_ms) {
        s->begun = s->ended + 1;
    }
    run(s);
}

bool stored_certs_refresh(struct stored_certs *s, uint64_t *ticket)
{
    if (*ticket == 0) {
        *ticket = s->begun + 1;
    }
    if (*ticket > s->urged) {
        s->urged = *ticket;
        run(s);
    }
    return s->ended >= *ticket;
}

const struct stored_keyring *stored_certs_first(const struct stored_certs *s)
{
    return s->first;
}

size_t stored_certs_ending(const struct stored_certs *s)
{
    return s == NULL ? 0 : s->ending;
}

struct kmip_expiry stored_certs_kmip(const struct stored_certs *s)
{
    if (s == NULL) {
        return (struct kmip_expiry){ .count = 0 };
    }
    return s->kmip;
}

enum err stored_certs_open(struct appliance *a)
{
    a->stored_certs = calloc(1, sizeof *a->stored_certs);
    REQUIRE(a->stored_certs != NULL, ERR_NOMEM);
    a->stored_certs->a = a;
    return ERR_OK;
}

void stored_certs_close(struct appliance *a)
{
    struct stored_certs *s = a->stored_certs;
    a->stored_certs = NULL;
    if (s != NULL && s->pending) {
        s->closing = true;
    } else if (s != NULL) {
        destroy(s);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Each cluster of an HA group has its own `status`, so each is told. */
#include "client/named/watch.h"

#include <stdlib.h>
#include <sys/param.h>

#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/link/internal.h"
#include "client/link/virtual.h"
#include "client/named/change.h"
#include "client/named/key.h"
#include "client/named/scan.h"
#include "client/route.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/stored/schedule.h"
#include "proto/version.h"
#include "proto/wire.h"

#define SCHEDULE_SIZE 16u /* a handle and its due time, as in a reply */

static enum err check_member(struct client_call *call, void *arg)
{
    (void)arg;
    return call->first.conn->minor >= MINOR_OF_WATCHED ? ERR_OK : ERR_UNSUPPORTED;
}

static enum err send_note(const struct keyring_visit *at, Ringkeep__Uses m)
{
    struct client_request r = { CLIENT_REQUEST(at->id, USES, m), .prepare = check_member,
                                .timeout_ms = LIMIT_READ_BARRIER_MS };
    const enum err e = client_call_run_discard(at->client, &r);
    return e == ERR_UNSUPPORTED ? ERR_OK : e;
}

static enum err tell_gateway(void *arg, const struct keyring_visit *at)
{
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    (void)arg;
    m.has_gateway = m.gateway = 1;
    return send_note(at, m);
}

enum err watch_gateway(const struct record_store *s)
{
    return client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, tell_gateway, NULL);
}

static enum err tell_schedule(const struct keyring_visit *at, uint64_t handle, uint64_t due_s)
{
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    m.has_schedule = m.has_due_s = 1;
    m.schedule = handle;
    m.due_s = due_s;
    return send_note(at, m);
}

static uint64_t due_of(const struct named_key *k)
{
    return named_is_usable(k) ? named_rotate_at(k) : 0;
}

static enum err tell_key(const struct keyring_visit *at, const struct named_key *k)
{
    return due_of(k) == 0 ? ERR_OK : tell_schedule(at, k->shown.revision, due_of(k));
}

static enum err tell_stored(const struct keyring_visit *at, const char *name)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    TRY(named_load(&(struct record_store){ at->client, at->id }, name, 0, &k));
    return tell_key(at, &k);
}

/* Each keyring of a group has its own revision. */
static enum err tell_rotation(void *arg, const struct keyring_visit *at)
{
    const struct named_key *k = *(const struct named_key **)arg;
    return at->name != NULL ? tell_stored(at, k->shown.name) : tell_key(at, k);
}

void watch_rotation(const struct record_store *s, const struct named_key *k)
{
    if (due_of(k) != 0) {
        const struct client_text text = client_text_save();
        (void)!client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, tell_rotation, &k);
        client_text_restore(&text);
    }
}

/* -- all keys of a keyring -- */

/* Appends the schedules that the cluster knows. ERR_UNSUPPORTED if it keeps none. */
static enum err read_known(const struct keyring_visit *at, struct buf *out)
{
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    m.has_schedules_after = 1;
    while (m.schedules_after != SCHEDULES_COMPLETE) {
        const size_t before = out->size;
        struct client_request r = { CLIENT_REQUEST(at->id, USES, m), .prepare = check_member,
                                    .timeout_ms = LIMIT_READ_BARRIER_MS };
        enum err e = client_call_run(client_route(at->client, at->id), &r);
        if (e == ERR_OK && !r.reply->has_schedules) {
            e = ERR_UNSUPPORTED;
        } else if (e == ERR_OK) {
            e = buf_append(out, wire_bytes(r.reply->schedules),
                           (size_t)LIMIT_OBJECTS_PER_KEYRING * SCHEDULE_SIZE);
        }
        message_drop(&r.arena);
        if (e != ERR_OK || out->size == before) {
            return e;
        }
        REQUIRE(out->size % SCHEDULE_SIZE == 0, ERR_MALFORMED);
        m.schedules_after = get_u64(out->data + out->size - SCHEDULE_SIZE);
    }
    return ERR_OK;
}

static int by_handle(const void *handle, const void *row)
{
    return (*(const uint64_t *)handle > get_u64(row)) - (*(const uint64_t *)handle < get_u64(row));
}

static bool is_known(struct bytes known, uint64_t handle, uint64_t due_s)
{
    const uint8_t *row = known.size == 0 ? NULL
                                         : bsearch(&handle, known.data, known.size / SCHEDULE_SIZE,
                                                   SCHEDULE_SIZE, by_handle);
    return row != NULL && get_u64(row + sizeof handle) == due_s;
}

struct survey {
    struct record_names *due;
    unsigned keyrings; /* that have been surveyed */
    const struct keyring_visit *at;
    struct bytes known;
    bool tells;
    uint64_t last;   /* the highest handle that was read */
    uint64_t untold; /* the lowest one that the next survey must read again */
};

static enum err examine(void *arg,
                        const struct ringkeep_record *record,
                        enum err e,
                        struct bytes value)
{
    NAMED_KEY_SCOPED k = { .oldest = 1 };
    struct survey *x = arg;
    if (e == ERR_OK) {
        e = named_decode(value, &k);
    }
    const uint64_t due_s = e == ERR_OK ? due_of(&k) : 0;
    if (e != ERR_OK || (due_s != 0 && due_s <= named_now_s())) {
        REQUIRE(record_names_add(x->due, record->name, 0), x->due->error);
    }
    if (due_s != 0 && x->tells && !is_known(x->known, record->revision, due_s)) {
        e = tell_schedule(x->at, record->revision, due_s);
        x->tells = e == ERR_OK || e == ERR_NOTFOUND; /* an outage or a refusal would repeat */
    }
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        x->untold = MIN(x->untold, record->revision);
    }
    x->last = MAX(x->last, record->revision);
    return ERR_OK;
}

static bool take_due(void *due, const struct ringkeep_object *o)
{
    char name[RINGKEEP_NAME_MAX + 1];
    const struct bytes attributes = bytes_of(o->attributes, o->attributes_size);
    return stored_kind_of(o->object_id, attributes, NULL) != STORED_KEY_STATE ||
           !record_name_of(o, CKA_APPLICATION, name) || record_names_add(due, name, 0);
}

static enum err add_known_due(const struct survey *x, uint64_t complete)
{
    const uint64_t now_s = named_now_s();
    for (size_t at = 0; at < x->known.size; at += SCHEDULE_SIZE) {
        const struct ringkeep_filter filter = { .handle = get_u64(x->known.data + at) };
        if (filter.handle <= complete && get_u64(x->known.data + at + sizeof(uint64_t)) <= now_s) {
            TRY((enum err)ringkeep_find_filtered(x->at->client, x->at->id, &filter, take_due,
                                                 x->due));
        }
    }
    return x->due->error;
}

static enum err survey_keyring(void *arg, const struct keyring_visit *at)
{
    BUF_SCOPED known = { 0 };
    struct survey *x = arg;
    struct record_scan scan = { .space = RECORD_SPACE_KEYS, .cb = examine, .arg = x };
    const enum err e = read_known(at, &known);
    REQUIRE(e == ERR_OK || e == ERR_UNSUPPORTED, e);
    *x = (struct survey){
        x->due, x->keyrings + 1, at, buf_bytes(&known), e == ERR_OK, 0, UINT64_MAX
    };
    if (known.size > 0 && get_u64(known.data + known.size - SCHEDULE_SIZE) == SCHEDULES_COMPLETE) {
        scan.after = get_u64(known.data + known.size - sizeof(uint64_t));
    }
    TRY(record_scan(&(struct record_store){ at->client, at->id }, &scan));
    TRY(add_known_due(x, scan.after));
    const uint64_t complete = MIN(x->last, x->untold - 1);
    if (x->tells && complete > scan.after) {
        (void)!tell_schedule(at, SCHEDULES_COMPLETE, complete); /* or the next survey does */
    }
    return ERR_OK;
}

enum err watch_find_due(const struct record_store *s, struct record_names *due)
{
    const struct client_text text = client_text_save();
    struct survey x = { .due = due };
    const enum err e =
        client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, survey_keyring, &x);
    client_text_restore(&text);
    TRY(e);
    REQUIRE(x.keyrings > 0, ERR_UNREACHABLE);
    return ERR_OK;
}

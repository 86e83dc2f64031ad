/* SPDX-License-Identifier: Apache-2.0 */
/* Each cluster of an HA group has its own `status`, so each is told. */
#include "client/named/watch.h"

#include <stdlib.h>
#include <string.h>

#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/link/virtual.h"
#include "client/named/key.h"
#include "client/route.h"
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

static enum err tell_key(const struct keyring_visit *at, const struct named_key *k)
{
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    m.has_schedule = m.has_due_s = 1;
    m.schedule = k->shown.revision;
    m.due_s = named_rotate_at(k);
    return m.due_s == 0 || !named_is_usable(k) ? ERR_OK : send_note(at, m);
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
    if (named_is_usable(k) && named_rotate_at(k) != 0) {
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
    for (;;) {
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
}

struct comparison {
    const struct record_names *due;
    const struct keyring_visit *at;
    struct bytes known;
};

static int by_name(const void *name, const void *row)
{
    return strcmp(name, ((const struct ringkeep_record *)row)->name);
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

static bool tell_if_unknown(void *arg, const struct ringkeep_record *record)
{
    const struct comparison *c = arg;
    const struct ringkeep_record *due = bsearch(
        record->name, c->due->rows.data, c->due->rows.size / sizeof *due, sizeof *due, by_name);
    if (due == NULL || is_known(c->known, record->revision, due->revision)) {
        return true;
    }
    const enum err e = tell_stored(c->at, record->name);
    return e == ERR_OK || err_class_of(e) == ERR_CLASS_CALLER; /* an outage would repeat */
}

static enum err tell_unknown(void *due, const struct keyring_visit *at)
{
    BUF_SCOPED known = { 0 };
    TRY(read_known(at, &known));
    return (enum err)ringkeep_named_list(at->client, at->id, 0, tell_if_unknown,
                                         &(struct comparison){ due, at, buf_bytes(&known) });
}

void watch_rotations(const struct record_store *s, struct record_names *due)
{
    if (due->error == ERR_OK && due->rows.size > 0) {
        const struct client_text text = client_text_save();
        (void)!client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, tell_unknown, due);
        client_text_restore(&text);
    }
}

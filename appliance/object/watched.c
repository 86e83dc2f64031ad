/* SPDX-License-Identifier: Apache-2.0 */
/* Clients repeat their statements, so only a new one becomes a command. */
#include "appliance/object/watched.h"

#include <string.h>

#include "keyring/store/watched.h"
#include "proto/version.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

#define SCHEDULES_PAGE 2048u

static void on_stored(struct request *r, enum err e, const struct outcome *outcome)
{
    (void)outcome;
    request_reply_empty(r, e, NULL);
}

static bool is_stored(const struct request *r,
                      enum store_table table,
                      struct bytes key,
                      struct bytes value)
{
    struct bytes stored;
    return store_get(r->view, table, key, &stored) == ERR_OK && bytes_equal(stored, value);
}

/* A gateway that still runs with its previous key is watched under its own name, not NAME.old. */
static void note_gateway(struct request *r)
{
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    Ringkeep__GatewayPut m = RINGKEEP__GATEWAY_PUT__INIT;
    m.client = wire_array(r->client->spki_hash, DIGEST_SIZE);
    if (!request_require(r, query_client(r->view, m.client.data, &client))) {
        return;
    }
    const char *suffix = strrchr(client->name, '.');
    if ((suffix != NULL && strcmp(suffix, QUERY_PREVIOUS_SUFFIX) == 0) ||
        is_stored(r, STORE_GATEWAYS, bytes_of_text(client->name), wire_bytes(m.client))) {
        request_reply_empty(r, ERR_OK, NULL);
    } else {
        request_propose(r, NULL, RINGKEEP__COMMAND__OP_GATEWAY_PUT, &m, on_stored);
    }
}

static void note_rotation(struct request *r, const Ringkeep__Uses *note)
{
    Ringkeep__RotationPut m = RINGKEEP__ROTATION_PUT__INIT;
    uint8_t due[8];
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.handle = note->schedule;
    m.due_s = note->due_s;
    rows_put_be64(due, m.due_s);
    const struct rows_key key = rows_key_number(wire_bytes(m.keyring_id), m.handle);
    /* Who cannot set a schedule must not hide one. */
    if (r->session.role == ROLE_CU || !session_sees_private(&r->session)) {
        request_fail(r, ERR_ROLE);
    } else if (is_stored(r, STORE_ROTATIONS, rows_key_bytes(&key), bytes_of(due, sizeof due))) {
        request_reply_empty(r, ERR_OK, NULL);
    } else {
        request_propose(r, NULL, RINGKEEP__COMMAND__OP_ROTATION_PUT, &m, on_stored);
    }
}

static enum err read_schedules(const struct request *r, uint64_t after, struct buf *out)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    uint8_t row[2 * sizeof(uint64_t)];
    const size_t limit = SCHEDULES_PAGE * sizeof row;
    const struct bytes keyring = bytes_of(r->session.keyring_id, ID_SIZE);
    const struct rows_key first = rows_key_number(keyring, after + 1);
    struct bytes key, due;
    enum err e = ERR_OK;
    REQUIRE(session_sees_private(&r->session), ERR_LOGIN_REQUIRED);
    TRY(store_cursor_open(r->view, STORE_ROTATIONS, keyring, rows_key_bytes(&first), &cursor));
    while (out->size < limit && (e = store_cursor_next(cursor, &key, &due)) == ERR_OK) {
        REQUIRE(key.size == first.size && due.size == sizeof(uint64_t), ERR_CORRUPT);
        put_u64(row, rows_get_be64(key.data + ID_SIZE));
        put_u64(row + sizeof(uint64_t), rows_get_be64(due.data));
        TRY(buf_append(out, bytes_of(row, sizeof row), limit));
    }
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

static void list_schedules(struct request *r, uint64_t after)
{
    BUF_SCOPED rows = { 0 };
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (request_require(r, read_schedules(r, after, &rows))) {
        reply.has_schedules = true;
        reply.schedules = wire_data(buf_bytes(&rows));
        request_reply(r, &reply);
    }
}

void op_watch(struct request *r)
{
    const Ringkeep__Uses *m = r->message;
    if (cluster_version(r->a->cluster) < COMMAND_WITH_WATCHED) {
        request_reply_empty(r, ERR_OK, NULL);
    } else if (m->has_schedules_after) {
        list_schedules(r, m->schedules_after);
    } else if (m->has_schedule) {
        note_rotation(r, m);
    } else {
        note_gateway(r);
    }
}

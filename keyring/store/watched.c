/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which clients are gateways. */
#include "keyring/store/watched.h"

#include <string.h>

#include "command.pb-c.h"
#include "proto/wire.h"

struct keyring_search {
    const struct store_view *view;
    enum err found;
};

/* A deleted keyring keeps its assignments. ERR_NOTFOUND ends the visit. */
static enum err find_keyring(void *arg, struct bytes key, const Ringkeep__AssignmentRow *row)
{
    struct keyring_search *s = arg;
    (void)row;
    s->found = rows_exist(s->view, STORE_KEYRINGS, bytes_of(key.data + DIGEST_SIZE, ID_SIZE));
    return s->found == ERR_NOTFOUND ? ERR_OK : ERR_NOTFOUND;
}

enum err watched_is_gateway(const struct store_view *v,
                            const uint8_t id[DIGEST_SIZE],
                            const Ringkeep__ClientRow *client)
{
    struct keyring_search s = { v, ERR_NOTFOUND };
    const struct bytes own = bytes_of(id, DIGEST_SIZE);
    struct bytes stated;
    REQUIRE(!client->revoked, ERR_NOTFOUND);
    TRY(store_get(v, STORE_GATEWAYS, bytes_of_text(client->name), &stated));
    REQUIRE(bytes_equal(stated, own) || bytes_equal(stated, wire_bytes(client->previous)),
            ERR_NOTFOUND);
    TRY(query_each_assignment(v, own, find_keyring, &s));
    return s.found;
}

static enum err resolve(const struct store_view *v, struct watched_gateway *g)
{
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    TRY(query_client_by_name(v, g->name, g->id));
    TRY(query_client(v, g->id, &client));
    memcpy(g->previous, client->previous.len == DIGEST_SIZE ? client->previous.data : g->id,
           DIGEST_SIZE);
    return watched_is_gateway(v, g->id, client);
}

enum err watched_gateways(const struct store_view *v, struct watched_gateways *out)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes name, id;
    enum err e;
    out->count = 0;
    TRY(store_cursor_open(v, STORE_GATEWAYS, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &name, &id)) == ERR_OK) {
        REQUIRE(out->count < WATCHED_GATEWAYS && name.size <= LIMIT_NAME, ERR_CORRUPT);
        struct watched_gateway *g = &out->gateway[out->count++];
        *g = (struct watched_gateway){ .retired = false };
        memcpy(g->name, name.data, name.size);
        e = resolve(v, g);
        g->retired = e == ERR_NOTFOUND;
        REQUIRE(e == ERR_OK || g->retired, e);
    }
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

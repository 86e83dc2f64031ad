/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the membership history against the pins, which only a login or `client trust` changes. */
#include "client/link/lineage.h"

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/link/hello.h"
#include "client/link/pins.h"

enum err client_lineage_fetch(struct client_call *call,
                              struct message_arena **arena,
                              Ringkeep__Reply **out)
{
    Ringkeep__Hello m;
    client_hello_init(&m);
    m.has_trust = m.trust = 1;
    TRY(client_call_exchange(call, FRAME_HELLO, &m, arena, out));
    REQUIRE((*out)->trust != NULL, ERR_NOTFOUND);
    return ERR_OK;
}

void client_lineage_follow(const struct ringkeep_client *c,
                           const Ringkeep__Reply *hello,
                           struct history_walk *w)
{
    w->cluster_id = c->config.cluster_id;
    w->history = wire_bytes(hello->trust->history);
    w->successors = wire_bytes(hello->trust->successors);
    history_follow(w);
}

static bool serves(const Ringkeep__Map *map, const uint8_t id[ID_SIZE])
{
    for (size_t i = 0; map != NULL && i < map->n_members; i++) {
        if (bytes_equal(wire_bytes(map->members[i]->member_id), bytes_of(id, ID_SIZE))) {
            return map->members[i]->authorized;
        }
    }
    return false;
}

static bool has_signers(const struct history_walk *w, const Ringkeep__Reply *hello, bool serving)
{
    struct envelope_identities current;
    unsigned signers = 0;
    if (envelope_identities_decode(wire_bytes(hello->trust->identities), &current) != ERR_OK) {
        return false;
    }
    for (unsigned n = 0; n < current.count; n++) {
        const uint8_t *id = current.row[n].member_id;
        if (envelope_is_recovery(id) || (serving && !serves(hello->map, id)) ||
            envelope_identities_find(&w->end.identities, id) == NULL) {
            continue;
        }
        const bool alone = !envelope_needs_two_signers(&w->anchor) &&
                           envelope_identities_find(&w->anchor.identities, id) != NULL;
        if (alone || ++signers == 2) {
            return true;
        }
    }
    return false;
}

bool client_lineage_holds(const struct ringkeep_client *c,
                          const Ringkeep__Reply *hello,
                          bool serving)
{
    struct history_walk w = { .new_key = true };
    struct envelope_chosen key;
    /* Use the pins on disk, not those in memory, because the next process starts from them. */
    if (client_pins_load(c->config.state, &w.anchor) != ERR_OK) {
        return false;
    }
    const bool overlap = hello->ca != NULL && hello->ca->link.len > 0;
    if (!overlap &&
        envelope_accept(&w.anchor, c->config.cluster_id, wire_bytes(hello->trust->login_key),
                        wire_bytes(hello->trust->identities), false, 0, &key) == ERR_OK) {
        return true;
    }
    client_lineage_follow(c, hello, &w);
    return has_signers(&w, hello, serving);
}

enum err client_lineage_check(struct client_call *call, bool *stranded)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *hello = NULL;
    const enum err e = client_lineage_fetch(call, &arena, &hello);
    *stranded = e == ERR_OK && !client_lineage_holds(call->client, hello, true);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

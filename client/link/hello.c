/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a connection's hello request, and checks the cluster identity in the reply. */
#include "client/link/hello.h"

#include <stdio.h>
#include <string.h>

#include "client.pb-c.h"
#include "client/base/pb.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/link/mux.h"
#include "client/link/pool.h"

static void fill(struct ringkeep_client *c, Ringkeep__Hello *hello)
{
    static char software[] = "libringkeep " RINGKEEP_VERSION;
    ringkeep__hello__init(hello);
    hello->major = PROTOCOL_MAJOR;
    hello->minor = PROTOCOL_MINOR;
    hello->software = software;
    hello->min_index = c->index;
    hello->has_min_index = hello->min_index != 0;
}

enum err client_hello_put(struct ringkeep_client *c, struct client_conn *conn)
{
    Ringkeep__Hello hello;
    fill(c, &hello);
    return client_mux_send(c, conn, FRAME_HELLO, &hello, &conn->greeting);
}

static void learn(struct ringkeep_client *c, unsigned member, const Ringkeep__Reply *reply)
{
    if (reply->has_member_id && reply->member_id.len == ID_SIZE) {
        memcpy(c->members[member].member_id, reply->member_id.data, ID_SIZE);
    }
    const uint64_t gone = reply->map == NULL ? 0 : client_pool_take_map(c, member, reply->map);
    for (unsigned i = 0; i < CLIENT_MEMBERS; i++) {
        if ((gone >> i & 1) != 0) {
            client_mux_retire(c, i, NULL); /* the new map freed its table entry */
        }
    }
}

static bool is_other_cluster(const struct ringkeep_client *c, const Ringkeep__Reply *reply)
{
    return reply->has_cluster_id && !bytes_equal(client_pb_bytes(reply->cluster_id),
                                                 bytes_of(c->config.cluster_id, ID_SIZE));
}

static enum err take(struct ringkeep_client *c,
                     struct client_conn *conn,
                     const Ringkeep__Reply *reply)
{
    if (is_other_cluster(c, reply)) {
        (void)snprintf(conn->why, sizeof(conn->why),
                       "%s: the member's cluster does not match [cluster] id", conn->address);
        return ERR_IDENTITY;
    }
    c->trust.other_ca = false;
    conn->minor = reply->has_minor ? reply->minor : 0;
    client_call_note(c, conn->member, reply);
    learn(c, conn->member, reply);
    return reply->ca != NULL ? client_trust_follow(c, conn, reply->ca) : ERR_OK;
}

enum err client_hello_take(struct ringkeep_client *c, struct client_conn *conn)
{
    const Ringkeep__Reply *reply = conn->greeting.reply;
    const enum err e =
        conn->greeting.error != ERR_OK ? conn->greeting.error : err_from_wire(reply->error);
    if (e != ERR_OK) {
        (void)snprintf(conn->why, sizeof(conn->why), "%s: %s", conn->address, err_text(e));
        return e;
    }
    return take(c, conn, reply);
}

/* One that cannot answer now is asked again, or another. */
static enum err take_again(struct ringkeep_client *c,
                           struct client_conn *conn,
                           const struct client_session *about,
                           const Ringkeep__Reply *reply)
{
    (void)about;
    return reply->error == ERR_OK ? take(c, conn, reply) : ERR_OK;
}

enum err client_hello_ask(struct ringkeep_client *c, struct client_conn *conn)
{
    static const struct client_late late = { .take = take_again };
    Ringkeep__Hello hello;
    fill(c, &hello);
    return client_mux_report(c, conn, FRAME_HELLO, &hello, &late);
}

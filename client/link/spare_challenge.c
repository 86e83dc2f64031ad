/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps at most one unused login challenge for each connection. */
#include "client/link/spare_challenge.h"

#include "client.pb-c.h"
#include "client/base/limits.h"

#define SERIES 3u /* logins that make a series */

static void swap(struct secret *a, struct secret *b)
{
    const struct secret old = *a;
    *a = *b;
    *b = old;
}

bool client_spare_challenge_is_due(struct client_call *call)
{
    struct client_spare_challenge *s = &call->first.conn->spare;
    const uint64_t now_ms = client_now_ms();
    client_lock(call->client);
    if (now_ms >= s->login_ms + LIMIT_SPARE_CHALLENGE_MS) {
        s->logins = 0;
    }
    s->login_ms = now_ms;
    const bool due = ++s->logins >= SERIES;
    client_unlock(call->client);
    return due;
}

static enum err keep(struct ringkeep_client *c,
                     struct client_conn *conn,
                     const struct client_session *about,
                     const Ringkeep__Reply *reply)
{
    (void)c;
    (void)about;
    conn->spare.pending = false;
    if (reply->error == ERR_OK) { /* otherwise the next login asks again, and reports the error */
        return message_pack(&conn->spare.reply, reply, LIMIT_FRAME_CLIENT);
    }
    return ERR_OK;
}

void client_spare_challenge_ask(struct client_call *call, const void *message, struct secret *probe)
{
    static const struct client_late late = { .take = keep };
    struct client_conn *conn = call->first.conn;
    struct client_spare_challenge *s = &conn->spare;
    client_lock(call->client);
    if (!s->pending && client_mux_has_space(conn) &&
        client_mux_send_detached(call->client, conn, FRAME_CHALLENGE, message, &late) == ERR_OK) {
        s->pending = true;
        s->asked_ms = client_now_ms();
        buf_clear(&s->reply);
        swap(&s->probe, probe);
    }
    client_unlock(call->client);
}

struct Ringkeep__Reply *client_spare_challenge_take(struct client_call *call,
                                                    struct message_arena **arena,
                                                    struct secret *probe)
{
    struct client_spare_challenge *s = &call->first.conn->spare;
    void *reply = NULL;
    client_lock(call->client);
    if (s->reply.size > 0 && client_now_ms() < s->asked_ms + LIMIT_SPARE_CHALLENGE_MS &&
        message_unpack_lenient(&ringkeep__reply__descriptor, buf_bytes(&s->reply), arena, &reply) ==
            ERR_OK) {
        swap(&s->probe, probe);
    }
    buf_clear(&s->reply);
    client_unlock(call->client);
    return reply;
}

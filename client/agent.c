/* SPDX-License-Identifier: Apache-2.0 */
/* A process's side of proto/agent.h. A carried call costs it one system call, to sleep, and a
 * second if the agent is asleep too. A call that is not carried costs two stores to the cell, from
 * which the agent learns how many processes are calling. */
#include "client/agent.h"

#include <stdio.h>

#include "base/os/os.h"
#include "base/os/shared.h"
#include "client/base/text.h"
#include "client/link/agent.h"
#include "client/route.h"

#define SILENCE_MS                                                                                 \
    (UINT64_C(5) * AGENT_TICK_MS) /* an agent without a beat for this long counts as hung */
#define WAIT_MS (AGENT_CALL_MS + 2u * SILENCE_MS)
#define DECLINED_MS 1000u /* the pause before a ticket is presented after a refusal */
#define AGAIN_MS 50u      /* the least time between two presentations */

_Static_assert(AGENT_SIGN == (int)RINGKEEP_SIGN && AGENT_VERIFY == (int)RINGKEEP_VERIFY &&
                   AGENT_ENCRYPT == (int)RINGKEEP_ENCRYPT && AGENT_DECRYPT == (int)RINGKEEP_DECRYPT,
               "a call's kind is its operation");
_Static_assert(CLIENT_TICKET <= AGENT_TICKET_BYTES, "the agent takes any ticket");

struct carried {
    struct agent_request request;
    struct client_agent *link;
    bool wanted, presented;
    uint64_t now_ms;
    struct agent_answer answer;
    uint8_t *copy; /* AGENT_MESSAGE bytes for the answer */
    size_t copied;
};

static void ask(struct client_agent *a, const struct agent_request *r)
{
    const size_t size = agent_request_encode(r, a->cell->message);
    atomic_store_explicit(&a->cell->size, (uint32_t)size, memory_order_relaxed);
    atomic_store(&a->cell->asked, ++a->asked);
    if (r->kind == AGENT_TICKET || atomic_load(&a->board->asleep) != 0) {
        a->broken = os_socket_send(a->socket, "", 1) < 0;
    }
}

/* Returns true for AGENT_DONE. Any other verdict ends the lease. */
static bool take_answer(struct carried *x)
{
    struct client_agent *a = x->link;
    const struct bytes message = agent_cell_take(a->cell, x->copy);
    x->copied = message.size;
    a->broken = agent_answer_decode(message, &x->answer) != ERR_OK;
    if (!a->broken && x->answer.verdict == AGENT_DONE) {
        a->lease = LEASE_HELD;
        return true;
    }
    a->lease = LEASE_NONE;
    if (x->answer.verdict == AGENT_DECLINED) {
        a->present_at_ms = client_now_ms() + DECLINED_MS;
    }
    return false;
}

/* With the lock. A later call finds the verdict on a ticket. */
static void seek_lease(struct ringkeep_client *c, const struct client_keyring *k, struct carried *x)
{
    struct client_agent *a = x->link;
    if (a->lease == LEASE_ASKED && atomic_load(&a->cell->answered) == a->asked) {
        const bool accepted = take_answer(x);
        client_debug("agent: the login is %s", accepted ? "accepted" : "declined");
    } else if (a->lease == LEASE_NONE && c->now_ms >= a->present_at_ms) {
        const struct agent_request r = { .kind = AGENT_TICKET,
                                         .cluster_id = c->config.cluster_id,
                                         .client = c->spki_hash,
                                         .keyring_id = k->id,
                                         .ticket = buf_bytes(&k->login.ticket) };
        a->lease = LEASE_ASKED;
        a->present_at_ms = c->now_ms + AGAIN_MS;
        ask(a, &r);
        x->presented = !a->broken;
    }
}

/* With the lock. Only direct calls renew the ticket and the certificate, and the end of each lease
 * causes some. */
static void prepare(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE], struct carried *x)
{
    struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    if (k == NULL || k->login.serial == 0 || k->login.ticket.size == 0) {
        return;
    }
    client_update_clock(c);
    x->link = client_agent_hold(c, &k->login);
    if (x->link == NULL || atomic_load(&x->link->board->crowded) == 0) {
        return;
    }
    seek_lease(c, k, x);
    x->wanted = x->link->lease == LEASE_HELD;
    x->now_ms = c->now_ms;
    x->request.position = client_agent_position(c);
}

static bool await_answer(struct client_agent *a, uint64_t began_ms)
{
    uint32_t beat = atomic_load(&a->board->beat);
    uint64_t now_ms = began_ms, beat_ms = began_ms;
    uint32_t seen = atomic_load(&a->cell->answered);
    while (seen != a->asked && !a->broken) {
        os_shared_wait(&a->cell->answered, seen, (unsigned)(beat_ms + SILENCE_MS - now_ms));
        if (atomic_load(&a->cell->answered) == a->asked) {
            break;
        }
        now_ms = client_now_ms();
        if (atomic_load(&a->board->beat) != beat) {
            beat = atomic_load(&a->board->beat);
            beat_ms = now_ms;
        }
        seen = atomic_load(&a->cell->answered);
        a->broken =
            seen != a->asked && (now_ms >= beat_ms + SILENCE_MS || now_ms >= began_ms + WAIT_MS);
    }
    if (a->broken) {
        bytes_wipe(a->cell->message, sizeof a->cell->message);
        client_debug("agent: no answer");
    }
    return !a->broken;
}

static enum err deliver(const struct agent_answer *answer, void *out, size_t *out_size)
{
    client_text_clear();
    if (answer->error != ERR_OK) {
        char text[LIMIT_ERROR_TEXT];
        (void)snprintf(text, sizeof text, "%.*s", (int)answer->data.size,
                       (const char *)answer->data.data);
        if (answer->states_cause) {
            client_text_set("%s", text);
        } else {
            client_text_set_foreign(text);
        }
        return answer->error;
    }
    const size_t capacity = *out_size;
    *out_size = answer->data.size;
    REQUIRE(answer->data.size <= capacity, ERR_TOO_LARGE);
    bytes_copy(out, answer->data);
    return ERR_OK;
}

static void count_pulse(struct client_agent *a)
{
    atomic_store_explicit(&a->cell->pulse, ++a->pulse, memory_order_relaxed);
}

/* A process pauses once while its ticket is checked. Otherwise the direct calls of a crowd would
 * hold up the very checks that end them. */
static bool carry(struct carried *x)
{
    const uint32_t seen = atomic_load(&x->link->cell->answered);
    if (x->presented && seen != x->link->asked) {
        os_shared_wait(&x->link->cell->answered, seen, SILENCE_MS);
    }
    if (!x->wanted) {
        return false;
    }
    ask(x->link, &x->request);
    return await_answer(x->link, x->now_ms) && take_answer(x);
}

static int operate_near_agent(struct ringkeep_client *root,
                              const uint8_t keyring_id[ID_SIZE],
                              const struct ringkeep_use *use,
                              void *out,
                              size_t *out_size)
{
    uint8_t copy[AGENT_MESSAGE];
    struct ringkeep_client *c = client_route(root, keyring_id);
    struct carried x = { .copy = copy,
                         .request = {
                             .kind = (enum agent_kind)use->operation,
                             .mechanism = use->mechanism,
                             .object_id = use->key.object_id,
                             .input = { bytes_of(use->parameter, use->parameter_size),
                                        bytes_of(use->data, use->data_size),
                                        bytes_of(use->signature, use->signature_size) } } };
    if (!c->config.stc && agent_carries(&x.request)) {
        client_lock(c);
        prepare(c, keyring_id, &x);
        client_unlock(c);
    }
    if (x.link == NULL) {
        return ringkeep_operate_with(root, keyring_id, use, out, out_size);
    }
    count_pulse(x.link);
    const bool done = carry(&x);
    const int error = done ? (int)deliver(&x.answer, out, out_size)
                           : ringkeep_operate_with(root, keyring_id, use, out, out_size);
    count_pulse(x.link);
    bytes_wipe(copy, x.copied);
    client_lock(c);
    if (done) {
        client_agent_advance(c, &x.answer.position);
    }
    client_agent_release(c, x.link);
    client_unlock(c);
    return error;
}

int client_agent_operate(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_use *use,
                         void *out,
                         size_t *out_size)
{
    if (!c->config.agent || use->key.blob != NULL || use->key.authorization != NULL ||
        client_is_virtual(c, keyring_id)) {
        return ringkeep_operate_with(c, keyring_id, use, out, out_size);
    }
    return operate_near_agent(c, keyring_id, use, out, out_size);
}

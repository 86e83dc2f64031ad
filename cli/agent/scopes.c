/* SPDX-License-Identifier: Apache-2.0 */
/* Carries the calls of each scope. A member's cost is mostly per request, and a core computes
 * LIMIT_MULTIBUF signatures at once, so a call waits briefly for others. */
#include "cli/agent/agent.h"

#include "base/minimum.h"
#include "client/base/text.h"

#define HOLD_US 200u       /* the wait for other calls */
#define HOLD_BUSY_US 1000u /* the same while the members have earlier calls to work on */
#define PROMPT_US 2000u    /* for this long after a request, its reply is expected at any moment */

void agent_scope_join(struct agent_peer *p)
{
    struct agent *a = p->agent;
    struct agent_scope *s = p->scope;
    if (s == NULL) {
        agent_peer_verdict(p, AGENT_DECLINED);
        return;
    }
    if (!s->listed) {
        s->listed = true;
        a->scope[a->scope_count++] = s;
    }
    s->ended = !agent_scope_state(s, &s->position);
    agent_peer_verdict(p, AGENT_DONE);
}

void agent_scope_leave(struct agent_peer *p)
{
    struct agent *a = p->agent;
    struct agent_scope *s = p->scope;
    p->scope = NULL;
    if (s == NULL || !agent_checker_release(&a->checker, s)) {
        return;
    }
    for (unsigned i = 0; i < a->scope_count; i++) {
        if (a->scope[i] == s) {
            a->scope[i] = a->scope[--a->scope_count];
        }
    }
    agent_scope_close(s);
}

static bool has_lease(const struct agent_peer *p)
{
    return p->scope != NULL && !p->scope->ended && !p->gone && p->agent->now_us < p->lease_until_us;
}

/* A process must see its own writes. Its index is never passed on, because a false one would make
 * every member seem behind. */
void agent_scope_carry(struct agent_peer *p)
{
    const struct agent_position *seen = &p->request.position;
    struct agent_scope *s = p->scope;
    if (!has_lease(p)) {
        agent_peer_verdict(p, AGENT_NO_LEASE);
    } else if (seen->index > s->position.index || !id_equal(seen->epoch, s->position.epoch)) {
        agent_peer_verdict(p, AGENT_BEHIND);
    } else {
        agent_list_put(&s->waiting, p);
    }
}

/* A member has counted and logged such an error, so the process must not repeat the call. It deals
 * with an ended login itself, and may wait for an approval. */
static bool is_final(enum err e)
{
    return e == ERR_OK || (err_class_of(e) == ERR_CLASS_CALLER &&
                           err_failover_of(e) == FAILOVER_STOP && e != ERR_APPROVAL);
}

static void on_result(void *arg, const struct ringkeep_result *result)
{
    struct agent_peer *p = arg;
    struct agent_scope *s = p->scope;
    struct agent_answer answer = { .error = (enum err)result->error,
                                   .data = bytes_of(result->data, result->size) };
    /* Once the ticket is gone, the library goes on in a public session. */
    s->ended = !agent_scope_state(s, &s->position);
    if (answer.error != ERR_OK) {
        answer.states_cause = client_text_states_cause(answer.error);
        answer.data = bytes_of_text(client_text_get());
    }
    if (s->ended || !is_final(answer.error) || answer.data.size > AGENT_ANSWER_BYTES) {
        agent_peer_verdict(p, AGENT_DECLINED);
        return;
    }
    answer.position = s->position;
    p->agent->carried++;
    agent_peer_answer(p, &answer);
}

/* Returns false if the queue is full. */
static bool submit(struct agent_scope *s)
{
    struct agent_peer *p = s->waiting.first;
    const struct agent_request *r = &p->request;
    const struct ringkeep_use use = { .operation = (enum ringkeep_operation)r->kind,
                                      .key.object_id = r->object_id,
                                      .mechanism = r->mechanism,
                                      .parameter = r->input.parameter.data,
                                      .parameter_size = r->input.parameter.size,
                                      .data = r->input.data.data,
                                      .data_size = r->input.data.size,
                                      .signature = r->input.signature.data,
                                      .signature_size = r->input.signature.size };
    int e = ERR_LOGIN_REQUIRED;
    if (has_lease(p)) {
        e = ringkeep_queue_operate(s->queue, &use, on_result, p);
    }
    if (e == ERR_BUSY) {
        return false;
    }
    (void)agent_list_take(&s->waiting);
    if (e != ERR_OK) {
        agent_peer_verdict(p, AGENT_NO_LEASE);
    }
    return true;
}

static uint64_t held_until_us(const struct agent_scope *s)
{
    if (s->waiting.count == 0) {
        return UINT64_MAX;
    }
    const bool busy = ringkeep_queue_pending(s->queue) > 0;
    return s->waiting.first->asked_us + (busy ? HOLD_BUSY_US : HOLD_US);
}

static unsigned count_due(const struct agent *a, const struct agent_scope *s)
{
    const unsigned count = s->waiting.count;
    const bool nobody_else = (count + 1) * AGENT_CALLER > a->callers;
    if (nobody_else || a->now_us >= held_until_us(s)) {
        return count;
    }
    return count - count % LIMIT_MULTIBUF;
}

void agent_scope_run(struct agent *a, struct agent_scope *s)
{
    for (unsigned due = count_due(a, s); due > 0 && submit(s); due--) {
        s->ready = true;
        s->sent_us = a->now_us;
    }
    if (s->ready) {
        s->ready = false;
        (void)ringkeep_queue_poll(s->queue, 0);
    }
}

bool agent_scope_plan(const struct agent *a, const struct agent_scope *s, uint64_t *until_us)
{
    const bool prompt = ringkeep_queue_pending(s->queue) > 0 && a->now_us < s->sent_us + PROMPT_US;
    const uint64_t due_us = held_until_us(s);
    if (due_us > a->now_us) {
        *until_us = minimum(*until_us, due_us);
    }
    if (due_us <= a->now_us || prompt) {
        *until_us = minimum(*until_us, a->now_us + HOLD_US);
    }
    return prompt;
}

void agent_scope_cancel(struct agent_scope *s)
{
    while (s->waiting.count > 0) {
        agent_peer_verdict(agent_list_take(&s->waiting), AGENT_DECLINED);
    }
    ringkeep_queue_close(s->queue);
    s->queue = NULL;
}

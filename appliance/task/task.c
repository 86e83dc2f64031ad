/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a task's calls to the core and the cluster, and its waits, within its deadline. */
#include "appliance/task/task.h"

#include "appliance/task/settle.h"
#include "proto/version.h"

void task_begin(struct task *t, struct appliance *a, unsigned ms, void *owner)
{
    t->a = a;
    t->owner = owner;
    t->deadline_ms = clock_mono_ms(a->clock) + ms;
}

void task_extend(struct task *t, unsigned ms)
{
    const uint64_t until = clock_mono_ms(t->a->clock) + ms;
    if (t->deadline_ms < until) {
        t->deadline_ms = until;
    }
}

unsigned task_remaining_ms(const struct task *t)
{
    const uint64_t now = clock_mono_ms(t->a->clock);
    if (now + 1 >= t->deadline_ms) {
        return 1;
    }
    return (unsigned)(t->deadline_ms - now);
}

bool task_expired(const struct task *t)
{
    return clock_mono_ms(t->a->clock) >= t->deadline_ms;
}

static unsigned within(const struct task *t, unsigned timeout_ms)
{
    const unsigned left_ms = task_remaining_ms(t);
    if (left_ms < timeout_ms) {
        return left_ms;
    }
    return timeout_ms;
}

/* -- calling the core -- */

enum err task_ask(const struct task *t, const struct core_request *q, core_reply_cb cb, void *arg)
{
    struct core_request own = *q;
    own.origin = t->origin;
    if (core_sets_password(q->command) &&
        cluster_version(t->a->cluster) >= COMMAND_WITH_FAST_ROWS) {
        own.number |= KEYMGR_FAST_ROWS;
    }
    return core_call(t->a->core, &own, task_remaining_ms(t), cb, arg);
}

void task_core(struct task *t, const struct core_request *q, core_reply_cb cb)
{
    t->asked = true;
    const enum err e = task_ask(t, q, cb, t->owner);
    if (e != ERR_OK) {
        t->asked = false;
        cb(t->owner, e, NULL);
    }
}

/* -- proposing commands -- */

enum err task_send(const struct task *t,
                   const struct command_origin *origin,
                   unsigned field,
                   const void *op_message,
                   replica_outcome_cb cb,
                   void *arg)
{
    struct command_origin from = { 0 };
    BUF_SCOPED command = { 0 };
    if (origin != NULL) {
        from = *origin;
    }
    cluster_recovery_epoch(t->a->cluster, from.recovery_epoch);
    TRY(command_build(&command, &from, field, op_message));
    return cluster_propose(t->a->cluster, buf_bytes(&command), task_remaining_ms(t), cb, arg);
}

void task_settled(struct task *t, enum err e)
{
    t->cb.outcome(t->owner, e != ERR_OK ? e : t->outcome.error, &t->outcome);
}

static void on_outcome(void *arg, enum err e, const struct outcome *outcome)
{
    struct task *t = arg;
    if (e != ERR_OK || outcome == NULL) {
        t->cb.outcome(t->owner, e == ERR_OK ? ERR_UNKNOWN_OUTCOME : e, NULL);
        return;
    }
    t->outcome = *outcome;
    if (outcome->error != ERR_OK) {
        task_settled(t, ERR_OK); /* a refused command withdraws nothing */
        return;
    }
    settle(t, outcome->index);
}

void task_propose(struct task *t,
                  const struct command_origin *origin,
                  unsigned field,
                  const void *op_message,
                  replica_outcome_cb cb)
{
    t->cb.outcome = cb;
    settle_note(t, field, op_message);
    const enum err e = task_send(t, origin, field, op_message, on_outcome, t);
    if (e != ERR_OK) {
        cb(t->owner, e, NULL);
    }
}

void task_settle_remembered(struct task *t,
                            const struct outcome *outcome,
                            bool leased,
                            replica_outcome_cb cb)
{
    t->cb.outcome = cb;
    t->outcome = *outcome;
    if (!leased || outcome->error != ERR_OK) {
        task_settled(t, ERR_OK);
        return;
    }
    settle_leased(t, outcome->index);
}

/* -- waiting for log indexes -- */

static void on_visible(void *arg, enum err e, uint64_t index)
{
    const struct task *t = arg;
    t->cb.index(t->owner, e == ERR_TIMEOUT ? ERR_LAGGING : e, e == ERR_OK ? index : t->index);
}

void task_visible(struct task *t, uint64_t index, unsigned timeout_ms, replica_index_cb cb)
{
    t->index = index;
    t->cb.index = cb;
    const enum err e =
        cluster_wait_visible(t->a->cluster, index, within(t, timeout_ms), on_visible, t);
    if (e != ERR_OK) {
        cb(t->owner, e, index);
    }
}

void task_index(struct task *t, task_confirm *confirm, unsigned timeout_ms, replica_index_cb cb)
{
    const enum err e = confirm(t->a->cluster, within(t, timeout_ms), cb, t->owner);
    if (e != ERR_OK) {
        cb(t->owner, e, 0);
    }
}

static void on_confirmed(void *arg, enum err e, uint64_t index)
{
    struct task *t = arg;
    if (e != ERR_OK) {
        t->cb.index(t->owner, e, 0);
        return;
    }
    task_visible(t, index > t->index ? index : t->index, t->timeout_ms, t->cb.index);
}

void task_await_confirmed(struct task *t,
                          task_confirm *confirm,
                          uint64_t min_index,
                          unsigned timeout_ms,
                          replica_index_cb cb)
{
    t->cb.index = cb;
    t->index = min_index;
    t->timeout_ms = timeout_ms;
    const enum err e = confirm(t->a->cluster, within(t, timeout_ms), on_confirmed, t);
    if (e != ERR_OK) {
        cb(t->owner, e, 0);
    }
}

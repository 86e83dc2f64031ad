/* SPDX-License-Identifier: Apache-2.0 */
/* The rollover task's calls to the core and the cluster. Each holds a reference to the task. */
#include <stdlib.h>

#include "appliance/rollover/internal.h"
#include "base/log.h"

enum err rollover_ask(struct rollover *s, const struct core_request *q, core_reply_cb cb, void *arg)
{
    task_extend(&s->task, LIMIT_REQUEST_MS);
    TRY(task_ask(&s->task, q, cb, arg));
    s->held++;
    return ERR_OK;
}

enum err rollover_send(
    struct rollover *s, unsigned field, const void *m, replica_outcome_cb cb, void *arg)
{
    task_extend(&s->task, LIMIT_REQUEST_MS);
    TRY(task_send(&s->task, NULL, field, m, cb, arg));
    s->held++;
    return ERR_OK;
}

void rollover_soon(struct rollover *s, uint64_t delay_ms)
{
    /* Add 1 ms, because with a delay of 0 libuv would rerun the timer without polling for I/O. */
    if (delay_ms < uv_timer_get_due_in(&s->timer)) {
        uv_timer_set_repeat(&s->timer, delay_ms + 1);
        (void)uv_timer_again(&s->timer);
    }
}

bool rollover_resumes(struct rollover *s)
{
    s->held--;
    if (!s->closing) {
        rollover_soon(s, 0);
        return true;
    }
    if (s->held == 0) {
        rollover_passes_free(s);
        free(s);
    }
    return false;
}

enum err rollover_note(struct rollover *s, enum err e, const struct outcome *outcome)
{
    if (e == ERR_OK && outcome != NULL) {
        e = outcome->error;
    }
    const bool overtaken = e == ERR_LAGGING || e == ERR_NO_ROLLOVER || e == ERR_NOTFOUND ||
                           e == ERR_BUSY || err_class_of(e) == ERR_CLASS_LOGIN;
    if (e == ERR_OK || overtaken) {
        return e;
    }
    if (e != s->error) {
        log_warn("SMK rollover: a step failed and will be repeated: %s",
                 e == ERR_FULL ? "a member's disk is full" : err_text(e));
    }
    s->error = e;
    s->error_ms = rollover_now(s);
    return e;
}

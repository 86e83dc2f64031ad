/* SPDX-License-Identifier: Apache-2.0 */
/* Stops an applier as a crash would. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_APPLIER_HOOKS_H
#define RINGKEEP_TESTS_LIB_RAFT_APPLIER_HOOKS_H

#include "raft-glue/applier_state.h"

static inline void applier_drop_transaction(void *arg)
{
    struct applier *a = arg;
    store_abort(&a->txn);
    a->txn_count = 0;
    a->txn_size = 0;
}

static inline void applier_abandon(struct applier *a)
{
    a->stopped = true;
    (void)uv_timer_stop(&a->timer);
    (void)executor_post(a->options.executor, applier_drop_transaction, NULL, a);
}

#endif

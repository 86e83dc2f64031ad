/* SPDX-License-Identifier: Apache-2.0 */
/* An executor that runs each job and its completion immediately, in the caller. */
#ifndef RINGKEEP_TESTS_LIB_EXECUTOR_INLINE_H
#define RINGKEEP_TESTS_LIB_EXECUTOR_INLINE_H

#include <assert.h>
#include <stddef.h>

#include "base/executor.h"

static inline enum err post_inline(void *impl,
                                   executor_work_cb work,
                                   executor_done_cb done,
                                   void *arg)
{
    (void)impl;
    assert(work != NULL);
    work(arg);
    if (done != NULL) {
        done(arg);
    }
    return ERR_OK;
}

static inline void complete_inline(void *impl, executor_done_cb done, void *arg)
{
    (void)impl;
    assert(done != NULL);
    done(arg);
}

static inline const struct executor *executor_inline(void)
{
    static const struct executor executor = { post_inline, complete_inline, NULL };
    return &executor;
}

#endif

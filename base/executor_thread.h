/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's executor: one thread, whose completions wake the loop through a uv_async_t. */
#ifndef RINGKEEP_BASE_EXECUTOR_THREAD_H
#define RINGKEEP_BASE_EXECUTOR_THREAD_H

#include <pthread.h>
#include <uv.h>

#include "base/executor.h"
#include "base/stall.h"

/* Like pthread_create, but the thread blocks all signals, which the main thread's loop handles. */
int thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg);

struct executor_thread;

/* Starts the thread. `limit` bounds the jobs waiting. */
enum err executor_thread_open(uv_loop_t *loop,
                              unsigned limit,
                              struct executor_thread **out) MUST_USE;
const struct executor *executor_thread_executor(struct executor_thread *x);
/* Puts each job under the stall timer. Call it before the first is posted. */
void executor_thread_watch(struct executor_thread *x, enum stall_source source);
/* Finishes what is queued, joins the thread, closes the handle (the loop must
 * run once more afterwards). NULL is fine. */
void executor_thread_close(struct executor_thread *x);

#endif

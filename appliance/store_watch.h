/* SPDX-License-Identifier: Apache-2.0 */
/* Notices at run time what LMDB does not report about damaged files: a crash, a thread that never
 * returns, and a file that is deleted while it is open. The daemon then ends, and the next one
 * checks the whole store before it uses it (cluster/store_repair.h). */
#ifndef RINGKEEP_APPLIANCE_STORE_WATCH_H
#define RINGKEEP_APPLIANCE_STORE_WATCH_H

#include <uv.h>

#include "keyring/store/store.h"

/* Makes a fatal signal request the check. Call it before the store in `dir` is opened. */
void store_watch_signals(const char *dir);
/* Starts a thread that watches the store and both loops until the process exits, and removes the
 * stores that were set aside once a sound one has replaced them. `fatal` must exit. Call it before
 * either loop runs. */
enum err store_watch_start(struct store *store,
                           uv_loop_t *serving,
                           uv_loop_t *consensus,
                           void (*fatal)(void *arg, const char *reason)) MUST_USE;

#endif

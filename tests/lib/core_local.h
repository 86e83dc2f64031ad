/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the key manager and worker in the caller's process, without a ring buffer or sandbox, so
 * that one test process can hold many members. Never linked into the product. */
#ifndef RINGKEEP_TESTS_LIB_CORE_LOCAL_H
#define RINGKEEP_TESTS_LIB_CORE_LOCAL_H

#include "hsm-sim/driver/core_client.h"

struct core_local;
/* Opens a core that keeps its state in the existing directory `state_dir`. Replies are delivered by
 * core_local_run, never from inside core_call. */
enum err core_local_open(const char *state_dir, struct core_local **out) MUST_USE;
const struct core *core_local_core(struct core_local *c);
/* Runs all queued calls and returns how many completed. */
unsigned core_local_run(struct core_local *c);
/* Pending calls end with ERR_CANCELLED. */
void core_local_close(struct core_local *c);
/* Returns the key manager, for tests that need direct access. It uses cheap scrypt parameters
 * (tests/lib/cheap_scrypt.h). */
struct keymgr *core_local_keymgr(struct core_local *c);

#endif

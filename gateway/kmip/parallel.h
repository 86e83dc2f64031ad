/* SPDX-License-Identifier: Apache-2.0 */
/* Overlaps the round trips of work on many objects. Blocks. */
#ifndef RINGKEEP_GATEWAY_KMIP_PARALLEL_H
#define RINGKEEP_GATEWAY_KMIP_PARALLEL_H

#include "gateway/kmip/call.h"

/* `c` is the thread's own copy of the call. */
typedef enum err kmip_step(struct kmip_call *c, void *arg, size_t index);
/* Takes the step for each index below `count`, in any order, on up to LIMIT_KMIP_READERS threads.
 * No step begins after one has failed, and `c` then describes the failure. */
enum err kmip_parallel(struct kmip_call *c, size_t count, kmip_step *step, void *arg) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers that drive a ring buffer and corrupt its shared memory, so that a test can act as a
 * faulty daemon or worker. */
#ifndef RINGKEEP_TESTS_LIB_RING_HOOKS_H
#define RINGKEEP_TESTS_LIB_RING_HOOKS_H

#include "hsm-sim/boundary/ring.h"

/* Submits a request in a slot that is chosen by the request's size alone. */
enum err ring_submit(struct ring *r, struct bytes request, unsigned *slot) MUST_USE;
/* Waits up to LIMIT_RING_WAIT_MS for requests. A timeout while work is pending counts as a lost
 * wakeup. */
void ring_wait(struct ring *r);

uint8_t *ring_test_slots(struct ring *r, size_t *size);
/* Overwrites the last queue entry that this side of the ring wrote. */
void ring_test_break_entry(struct ring *r, uint64_t entry);
void ring_test_break_size(struct ring *r, unsigned slot, uint32_t size);
/* Completes `slot` out of turn, as a broken worker would. */
void ring_test_forge_completion(struct ring *r, unsigned slot);

#endif

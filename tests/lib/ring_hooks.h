/* SPDX-License-Identifier: Apache-2.0 */
/* Shortcuts for driving a ring, and access to its memory, with which a test acts as a broken daemon
 * or worker. */
#ifndef RINGKEEP_TESTS_LIB_RING_HOOKS_H
#define RINGKEEP_TESTS_LIB_RING_HOOKS_H

#include "hsm-sim/boundary/ring.h"

/* Submits a request whose reply needs no larger slot. */
enum err ring_submit(struct ring *r, struct bytes request, unsigned *slot) MUST_USE;
/* Waits at most LIMIT_RING_WAIT_MS for requests; counts waits that timed out
 * although work was there (a lost wake-up). */
void ring_wait(struct ring *r);

uint8_t *ring_test_slots(struct ring *r, size_t *size);
/* Overwrites the submission entry that the daemon wrote last. */
void ring_test_break_entry(struct ring *r, uint64_t entry);
void ring_test_break_size(struct ring *r, unsigned slot, uint32_t size);
/* Completes `slot` out of turn, as a broken worker would. */
void ring_test_forge_completion(struct ring *r, unsigned slot);

#endif

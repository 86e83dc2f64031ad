/* SPDX-License-Identifier: Apache-2.0 */
/* For tests only: exposes the slots of a mapped ring, so that a test can act as a hostile daemon
 * (tests/standalone/ring_flip.c). Only tests/ and ring.c should include this header. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_RING_TEST_H
#define RINGKEEP_HSM_SIM_BOUNDARY_RING_TEST_H

#include "hsm-sim/boundary/ring.h"

uint8_t *ring_test_slots(struct ring *r, size_t *size);
/* Overwrites the submission entry that the daemon wrote last. */
void ring_test_break_entry(struct ring *r, uint64_t entry);
void ring_test_break_size(struct ring *r, unsigned slot, uint32_t size);
/* Completes `slot` out of turn, as a broken worker would. */
void ring_test_forge_completion(struct ring *r, unsigned slot);

#endif

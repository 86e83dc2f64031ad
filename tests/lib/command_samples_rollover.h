/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the commands of an SMK rollover from a view of a store, as a daemon and its core would.
 * The first SMK is number 1, and that of generation g is g + 1. */
#ifndef RINGKEEP_TESTS_LIB_COMMAND_SAMPLES_ROLLOVER_H
#define RINGKEEP_TESTS_LIB_COMMAND_SAMPLES_ROLLOVER_H

#include "keyring/store/rollover.h"
#include "tests/lib/command_samples.h"

/* The steps of a rollover, in order. STEP_CENSUS to STEP_OBJECTS apply to keyring 1. */
enum sample_step {
    STEP_BEGIN,
    STEP_CONFIRM, /* one more member confirms the new SMK */
    STEP_SWITCH,
    STEP_CENSUS,
    STEP_DROP_ALL, /* a record that drops even needed shares */
    STEP_RECORD,
    STEP_OBJECTS, /* reseals up to four objects */
    STEP_END,
    STEP_ABORT,
    SAMPLE_STEPS
};
/* Builds the command for this step. Returns false if the view has no cluster or no keyring 1. */
bool sample_rollover(struct buf *out,
                     struct sample *s,
                     const struct store_view *v,
                     enum sample_step step);
/* Sets the SMK id in every sealed header found in `data` to SMK number `smk`. */
void sample_under(uint8_t *data, size_t size, unsigned smk);
unsigned sample_current_smk(const struct store_view *v);

#endif

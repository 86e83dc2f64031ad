/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the commands of an SMK rollover from a view of a store, as a daemon and its core would.
 * The first SMK is number 1, and that of generation g is g + 1. */
#ifndef RINGKEEP_TESTS_LIB_COMMAND_SAMPLES_ROLLOVER_H
#define RINGKEEP_TESTS_LIB_COMMAND_SAMPLES_ROLLOVER_H

#include "keyring/store/rollover.h"
#include "tests/lib/command_samples.h"

/* In the order of a rollover. Those from CENSUS to OBJECTS concern keyring 1. */
enum sample_step {
    STEP_BEGIN,
    STEP_CONFIRM, /* of one member that has not */
    STEP_SWITCH,
    STEP_CENSUS,
    STEP_DROP_ALL, /* a record without any share */
    STEP_RECORD,
    STEP_OBJECTS, /* up to four */
    STEP_END,
    STEP_ABORT,
    SAMPLE_STEPS
};
/* False: the view has no cluster or no keyring 1. */
bool sample_rollover(struct buf *out,
                     struct sample *s,
                     const struct store_view *v,
                     enum sample_step step);
/* Makes everything sealed in these bytes name this SMK. */
void sample_under(uint8_t *data, size_t size, unsigned smk);
unsigned sample_current_smk(const struct store_view *v);

#endif

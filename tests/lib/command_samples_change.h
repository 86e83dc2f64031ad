/* SPDX-License-Identifier: Apache-2.0 */
/* Combines the commands of command_samples.h into an ObjectsChange. */
#ifndef RINGKEEP_TESTS_LIB_COMMAND_SAMPLES_CHANGE_H
#define RINGKEEP_TESTS_LIB_COMMAND_SAMPLES_CHANGE_H

#include "tests/lib/command_samples.h"

/* These add a packed command as a step, a guard, or a claim without known objects to `parts`. */
void sample_step(struct buf *parts, const struct buf *command);
void sample_guard(struct buf *parts, unsigned object, uint64_t handle, uint64_t generation);
void sample_tag_guard(struct buf *parts, struct bytes tag);
/* Builds the command, which reports the handle of object 1, and clears `parts`. */
void sample_objects_change(struct buf *out, struct sample *s, unsigned keyring, struct buf *parts);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Adds findings to an administrative reply. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_STEP_H
#define RINGKEEP_APPLIANCE_COMMAND_STEP_H

#include "appliance/command/request.h"
#include "proto/finding.h"

/* Each takes an id, a subject and a command, of which the last two may be NULL. The sentence is
 * continued by "run: " and the command, unless it is one that names the command itself. */
#define TODO(...) STEP_OF(FINDING_TODO, FINDING_RUN, __VA_ARGS__)
#define ADVICE(...) STEP_OF(FINDING_ADVICE, FINDING_RUN, __VA_ARGS__)
#define TODO_NAMING(...) STEP_OF(FINDING_TODO, FINDING_AS_IS, __VA_ARGS__)
#define ADVICE_NAMING(...) STEP_OF(FINDING_ADVICE, FINDING_AS_IS, __VA_ARGS__)
#define STEP_OF(severity, ending, id, subject, ...)                                                \
    ((struct finding){ id, severity, subject, NULL, __VA_ARGS__, ending })

Ringkeep__Report **admin_report(struct admin_request *r);
/* Adds a finding, and its sentence as a field, which for admin_step is `next`. */
void admin_step_as(struct admin_request *r,
                   const char *field,
                   struct finding f,
                   const char *format,
                   ...) __attribute__((format(printf, 4, 5)));
#define admin_step(r, ...) admin_step_as(r, "next", __VA_ARGS__)
/* Adds a titled line to the summary of `status`. */
void admin_note(struct admin_request *r, const char *title, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* What `status` and the checklist share. */
#ifndef RINGKEEP_CLI_HEALTH_SHOW_H
#define RINGKEEP_CLI_HEALTH_SHOW_H

#include "cli/internal.h"
#include "proto/finding.h"

/* Prints `lead` and a command on one line, so that it can be copied. If it is for the member that
 * replied, the command gets the option that reached this member. */
void show_command(
    struct cli *s, const char *lead, const char *const *words, size_t count, bool is_here);
/* Makes the report that a member of 1.0.0 does not send (released.c). */
enum err released_report(const struct Ringkeep__AdminReply *reply,
                         Ringkeep__Report **report) MUST_USE;

#endif

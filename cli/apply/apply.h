/* SPDX-License-Identifier: Apache-2.0 */
/* Brings a cluster to a declared state with the operations of ordinary commands. Each step reads
 * the state and changes only what differs, so a repeated call resumes. Nothing is deleted. */
#ifndef RINGKEEP_CLI_APPLY_APPLY_H
#define RINGKEEP_CLI_APPLY_APPLY_H

#include "cli/apply/declaration.h"

/* Checks all steps and then, without --dry-run, takes them. Each change is printed to `progress`
 * and appended to the JSON array `changes` as {command, subject}; either may be NULL. Never
 * prompts. Errors are reported. */
enum err apply_declaration(struct cli *s,
                           const struct declaration *d,
                           FILE *progress,
                           struct json_t *changes) MUST_USE;

#endif

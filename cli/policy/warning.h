/* SPDX-License-Identifier: Apache-2.0 */
/* Announces risky policy changes, and one-way ones, which only a destructive change can undo. */
#ifndef RINGKEEP_CLI_POLICY_WARNING_H
#define RINGKEEP_CLI_POLICY_WARNING_H

#include "cli/internal.h"
#include "proto/policy.h"

bool policy_warning_applies(enum policy_scope scope, const struct policy_verdicts *v);
/* Returns a new string that says how each risky change can expose or lose keys, or NULL if there is
 * none. */
struct json_t *policy_warning_risks(enum policy_scope scope, const struct policy_verdicts *v);
/* Prints a line for each risky change, and for each one-way change. */
void policy_warning_print(FILE *out, enum policy_scope scope, const struct policy_verdicts *v);
/* Warns of the one-way values that a new core or keyring is given. */
void policy_warning_initial(struct cli *s, enum policy_scope scope, const struct policy_changes *c);
/* Warns, and asks at a terminal unless --yes or --confirm is given. Reports ERR_REFUSED if the user
 * declines. */
enum err policy_warning_confirm(struct cli *s,
                                enum policy_scope scope,
                                const struct policy_verdicts *v) MUST_USE;

#endif

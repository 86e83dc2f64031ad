/* SPDX-License-Identifier: Apache-2.0 */
/* The text form of policies: "33=10", "raw_rsa=1", and the lines of template files. */
#ifndef RINGKEEP_CLI_POLICY_TEXT_H
#define RINGKEEP_CLI_POLICY_TEXT_H

#include "cli/internal.h"
#include "proto/policy.h"

/* Parses one NAME=VALUE, with optional blanks. */
bool policy_text_one(enum policy_scope scope, const char *text, struct policy_change *out);
/* Parses --policy and --value. Reports ERR_USAGE. */
enum err policy_text_options(struct cli *s,
                             enum policy_scope scope,
                             struct policy_changes *out) MUST_USE;
/* Parses a template file and returns the settings of `scope`. If lines are invalid, it reports each
 * and returns ERR_POLICY. */
enum err policy_text_template(struct cli *s,
                              const char *path,
                              enum policy_scope scope,
                              struct policy_changes *out) MUST_USE;
/* Combines --policy, --policy-template and --profile, in that order of precedence. Without any of
 * them, out->count is 0. */
enum err policy_text_given(struct cli *s,
                           enum policy_scope scope,
                           struct policy_changes *out) MUST_USE;
/* Writes a template of "number = value" lines: an [hsm] section and, unless `keyring` is NULL, a
 * [keyring] section. */
enum err policy_text_export(const struct policy_set *hsm,
                            const struct policy_set *keyring,
                            struct buf *out) MUST_USE;
/* Returns a policy's name in JSON, where a renamed policy keeps its former name. Both names are
 * accepted as input. */
const char *policy_text_json_name(const char *name);
/* Describes why a change is refused, for example "the allowed range is 1..10". */
void policy_text_reason(enum policy_scope scope,
                        const struct policy_verdict *v,
                        char out[LIMIT_NAME + 64]);

/* Reports each initial keyring policy that this member's core would refuse, and returns ERR_POLICY
 * if there is any. */
enum err policy_commands_check_initial(struct cli *s, const struct policy_changes *c) MUST_USE;

#endif

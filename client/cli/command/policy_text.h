/* SPDX-License-Identifier: Apache-2.0 */
/* The text form of policies: "33=10", "raw_rsa=1", and the lines of template files. */
#ifndef RINGKEEP_CLIENT_CLI_COMMAND_POLICY_TEXT_H
#define RINGKEEP_CLIENT_CLI_COMMAND_POLICY_TEXT_H

#include "client/cli/internal.h"
#include "proto/policy.h"

/* Parses --policy and --value. Reports ERR_USAGE. */
enum err policy_text_options(struct cli *s,
                             enum policy_scope scope,
                             struct policy_changes *out) MUST_USE;
/* Parses one section of a template file. Reports every line that cannot be set, and returns
 * ERR_POLICY. */
enum err policy_text_template(struct cli *s,
                              const char *path,
                              enum policy_scope scope,
                              struct policy_changes *out) MUST_USE;
/* The policies of --policy-template, with those of --policy on top. With neither option,
 * out->count is 0. */
enum err policy_text_given(struct cli *s,
                           enum policy_scope scope,
                           struct policy_changes *out) MUST_USE;
/* "[hsm]" and its lines, number = value  # name; keyring NULL: not that section. */
enum err policy_text_export(const struct policy_set *hsm,
                            const struct policy_set *keyring,
                            struct buf *out) MUST_USE;
/* The name in JSON: a renamed policy keeps its former name there. Both are accepted as input. */
const char *policy_text_json_name(const char *name);
/* Why a change cannot be: "out of 1..10", "not supported here", .. */
void policy_text_reason(enum policy_scope scope,
                        const struct policy_verdict *v,
                        char out[LIMIT_NAME + 64]);

/* policy_commands.c: reports each keyring policy that this member's core would refuse.
 * ERR_POLICY. */
enum err policy_commands_fit(struct cli *s, const struct policy_changes *c) MUST_USE;

#endif

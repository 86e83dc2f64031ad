/* SPDX-License-Identifier: Apache-2.0 */
/* `policy set --all-members`. */
#ifndef RINGKEEP_CLI_POLICY_MEMBERS_H
#define RINGKEEP_CLI_POLICY_MEMBERS_H

#include "cli/internal.h"
#include "proto/policy.h"

/* Makes these valid changes at every core that lacks them, and prints the result. */
enum err policy_members_set(struct cli *s, const struct policy_changes *changes) MUST_USE;

#endif

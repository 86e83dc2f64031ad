/* SPDX-License-Identifier: Apache-2.0 */
/* Interprets the core's list of approval rules. */
#ifndef RINGKEEP_APPLIANCE_APPROVAL_RULES_H
#define RINGKEEP_APPLIANCE_APPROVAL_RULES_H

#include "proto/approval.h"

struct core_reply;
/* Whether the present recovery shares can remove this rule of a reply to APPROVAL_RULES. */
bool approval_is_recoverable(const struct approval_rule *rule, const struct core_reply *core);

#endif

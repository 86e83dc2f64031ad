/* SPDX-License-Identifier: Apache-2.0 */
/* The ids by which an approval rule covers the versions of a key. Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_KEY_RULE_H
#define RINGKEEP_PROTO_STORED_KEY_RULE_H

#include "proto/approval.h"

void approval_aliases_of(struct bytes attributes, struct approval_aliases *out);
/* Sets the target's object id and aliases from key_name, unless that is empty. */
void approval_rule_resolve(struct approval_rule *r);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Obtains the approvals for the states that one command merges into guarded keys, or sets in them.
 * A transaction needs them beforehand, because a refused attempt would spend those that it had. One
 * approval covers all keys of a rule that get the same state. */
#ifndef RINGKEEP_CLIENT_NAMED_MERGES_H
#define RINGKEEP_CLIENT_NAMED_MERGES_H

#include "client/base/limits.h"
#include "client/guard.h"
#include "client/named/record.h"
#include "proto/key/restriction.h"

struct state_merges {
    struct buf keys;
    struct state_grant {
        uint32_t parts, flags;
        struct client_grant grant;
    } of[LIMIT_STATE_GRANTS];
    size_t count;
};
void state_merges_drop(struct state_merges *m); /* ends the grants */
#define STATE_MERGES_SCOPED __attribute__((cleanup(state_merges_drop))) struct state_merges

enum err state_merges_add(struct state_merges *m,
                          const uint8_t id[ID_SIZE],
                          struct bytes attributes,
                          const struct restriction_change *change) MUST_USE;
/* Opens the requests for all missing approvals (ERR_APPROVAL), and consumes none. */
enum err state_merges_check(struct state_merges *m, const struct record_store *s) MUST_USE;
/* After that check: consumes the approvals, unless their grants are active already. */
enum err state_merges_begin(struct state_merges *m, const struct record_store *s) MUST_USE;

#endif

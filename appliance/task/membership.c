/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the store's membership list to a core that has presented an older one. */
#include "appliance/task/membership.h"

#include "keyring/store/query.h"
#include "proto/envelope.h"

#include <command.pb-c.h>

#include "proto/wire.h"

bool task_show_membership(const struct task *t, uint64_t known_version, core_reply_cb cb)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (query_cluster_now(t->a->store, &row) != ERR_OK ||
        row->membership_version <= known_version) {
        return false;
    }
    /* The request has no origin, so the audit log attributes it to the member, not the client. */
    const struct core_request q = { .command = CORE_MEMBERSHIP_SEEN,
                                    .section = { wire_bytes(row->membership) } };
    return core_call(t->a->core, &q, task_remaining_ms(t), cb, t->owner) == ERR_OK;
}

bool task_update_membership(const struct task *t,
                            const struct core_reply *challenge,
                            core_reply_cb cb)
{
    struct envelope_identities presented;
    const struct bytes identities = challenge->section[CORE_OUT(CHALLENGE, identities)];
    return envelope_identities_decode(identities, &presented) == ERR_OK &&
           task_show_membership(t, presented.membership_version, cb);
}

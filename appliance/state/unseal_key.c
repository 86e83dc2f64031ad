/* SPDX-License-Identifier: Apache-2.0 */
/* An unseal key does no more than a peer would. A removed member, a copy and an old image of a
 * tampered member learn what they are only from the others, so the key first waits for them.
 * That wait is bounded, because after a power failure they may stay down. */
#include "appliance/state/unseal_key.h"

#include "appliance/state/tamper.h"
#include "appliance/task/core_port.h"
#include "cluster/majority.h"
#include "host/auto_unseal.h"
#include "proto/state.h"

static enum err refuse(enum err e, const char *text, const char **why)
{
    *why = text;
    return e;
}

enum err unseal_key_verdict(const struct appliance *a, const char **why)
{
    struct cluster_member all[LIMIT_MEMBERS];
    struct tamper_state tamper;
    bool listed = false, is_copy = false, may_be_copy = false;
    const bool is_current = cluster_currency(a->cluster) == CLUSTER_CURRENT;
    const bool informed = is_current || cluster_lacks_majority(a->cluster);
    const unsigned count = cluster_members(a->cluster, all, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        listed = listed || all[i].self;
        is_copy = is_copy || all[i].network.is_copy;
        may_be_copy = may_be_copy || all[i].network.may_be_copy;
    }
    tamper_state_now(a, &tamper);
    REQUIRE(state_tamper_of(tamper.name) == STATE_TAMPER_NONE,
            refuse(ERR_TAMPERED,
                   "an unseal key does not unseal a member with a tamper event: see ringkeep "
                   "tamper show",
                   why));
    REQUIRE(!is_copy, refuse(ERR_EXISTS,
                             "an unseal key does not unseal a copy of a running member: stop one "
                             "of the two",
                             why));
    REQUIRE(!core_port_holds(a->port),
            refuse(ERR_WRONG_STATE,
                   "after a cluster recovery, only the CO can unseal this member: run ringkeep "
                   "cluster unseal",
                   why));
    REQUIRE(informed && !may_be_copy && tamper.mark_s == 0,
            refuse(ERR_BUSY, UNSEAL_AWAITS_PEERS, why));
    REQUIRE(listed && (is_current || !cluster_is_disowned(a->cluster)),
            refuse(ERR_IDENTITY,
                   "an unseal key does not unseal a member that was removed or deleted: see "
                   "ringkeep status on another member",
                   why));
    return ERR_OK;
}

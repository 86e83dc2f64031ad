/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which operations a daemon may start by itself in a session that requires STC. */
#include "hsm-sim/core/stc/gate.h"

#include "proto/policy.h"

/* The conditions of the operations that core.def marks CONDITIONAL. */
static bool meets_condition(const struct stc_session *s, const struct core_request *r)
{
    switch (r->command) {
        case CORE_ATTRIBUTES: /* sealed to the channel, public, or for a restore by label */
            return s->has_channel || s->role == ROLE_PUBLIC ||
                   bytes_all_zero(bytes_of(s->client, STC_FINGERPRINT));
        case CORE_SEARCH_TAGS: return s->role == ROLE_PUBLIC;
        case CORE_DESTROY_CHECK: /* only advice: a daemon can delete a row without it */
            return r->section[CORE_IN(DESTROY_CHECK, authorization)].size == 0;
        default: return false;
    }
}

static bool is_allowed(const struct stc_session *s, const struct core_request *r)
{
    const unsigned rule = core_command_stc(r->command);
    return (rule & CORE_STC_UNSEALED) != 0 ||
           ((rule & CORE_STC_CONDITIONAL) != 0 && meets_condition(s, r));
}

enum err stc_gate(const struct stc_session *s, const struct core_request *r)
{
    if ((!s->has_channel && !policy_on(s->policies, POLICY_FORCE_STC)) || is_allowed(s, r)) {
        return ERR_OK;
    }
    if (s->has_channel) {
        return ERR_STC_REQUIRED;
    }
    return ERR_POLICY;
}

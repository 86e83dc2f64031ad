/* SPDX-License-Identifier: Apache-2.0 */
/* The operations that a daemon may start by itself in a protected session. All others are refused.
 */
#include "hsm-sim/stc/gate.h"

#include "proto/policy.h"

/* None of these uses a key or reveals an object's content. */
static const bool unsealed[CORE_COMMAND_NUMBERS] = {
    [CORE_CLOSE] = true,
    [CORE_REFRESH] = true,
    [CORE_TRUSTED_LIST] = true,
    [CORE_OBJECT_TAGS] = true,
    [CORE_OPEN_CHECK] = true,
    [CORE_MODULE_SEAL] = true,
    [CORE_MODULE_SUPPLY] = true,
    [CORE_AUDIT_OUTCOME] = true,
    [CORE_RESTORE_OBJECT] = true, /* its handler requires a login at the admin socket */
    [CORE_PED_DEACTIVATE] = true, /* needs no login */
    [CORE_ROLLOVER_OBJECTS] = true,
};

static bool is_allowed(const struct stc_session *s, const struct core_request *r)
{
    switch (r->command) {
        case CORE_ATTRIBUTES: /* sealed to the channel, public, or for a restore by label */
            return s->has_channel || s->role == ROLE_PUBLIC ||
                   bytes_all_zero(bytes_of(s->client, STC_FINGERPRINT));
        case CORE_SEARCH_TAGS: return s->role == ROLE_PUBLIC;
        case CORE_DESTROY_CHECK: /* only advice: a daemon can delete a row without it */
            return r->section[CORE_IN(DESTROY_CHECK, authorization)].size == 0;
        default: return r->command < CORE_COMMAND_NUMBERS && unsealed[r->command];
    }
}

enum err stc_gate(const struct stc_session *s, const struct core_request *r)
{
    if ((!s->has_channel && !policy_on(s->policies, POLICY_FORCE_STC)) || is_allowed(s, r)) {
        return ERR_OK;
    }
    return s->has_channel ? ERR_STC_REQUIRED : ERR_POLICY;
}

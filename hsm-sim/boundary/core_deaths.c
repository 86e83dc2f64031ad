/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which calls are retried after a worker dies, and which are blamed for the crash. */
#include "hsm-sim/boundary/core_deaths.h"

#define ALWAYS CORE_SECTIONS

/* The operations that are safe to repeat: ALWAYS, or only if the section with that number is empty,
 * since it would hold a single-use authorization. All others have side effects. */
static const uint8_t repeats[] = {
    [CORE_STATUS] = ALWAYS,
    [CORE_TAMPER_SHOW] = ALWAYS,
    [CORE_CHALLENGE] = ALWAYS,
    [CORE_MEMBERSHIP_SEEN] = ALWAYS,
    [CORE_SIGNED_HEARTBEAT] = ALWAYS,
    [CORE_LOGIN_KEY] = ALWAYS,
    [CORE_OPEN] = ALWAYS,
    [CORE_OPEN_PUBLIC] = ALWAYS,
    [CORE_REFRESH] = ALWAYS,
    [CORE_RECORD_SEEN] = ALWAYS,
    [CORE_ROLE_STATUS] = ALWAYS,
    [CORE_KEYRING_ROLES] = ALWAYS,
    [CORE_PED_HOLDERS] = ALWAYS,
    [CORE_PED_LIST] = ALWAYS,
    [CORE_PED_SHOW] = ALWAYS,
    [CORE_CLUSTER_RECORD_SEEN] = ALWAYS,
    [CORE_POLICIES] = ALWAYS,
    [CORE_APPROVAL_RULES] = ALWAYS,
    [CORE_TRUSTED_LIST] = ALWAYS,
    [CORE_DELEGATION_LOGIN] = ALWAYS,
    [CORE_GENERATE_KEY] = ALWAYS,
    [CORE_GENERATE_PAIR] = ALWAYS,
    [CORE_CREATE_PUBLIC] = ALWAYS,
    [CORE_ATTRIBUTES] = ALWAYS,
    [CORE_OPEN_CHECK] = ALWAYS,
    [CORE_OBJECT_TAGS] = ALWAYS,
    [CORE_SEARCH_TAGS] = ALWAYS,
    [CORE_SIGN] = 4,
    [CORE_VERIFY] = 4,
    [CORE_ENCRYPT] = 4,
    [CORE_DECRYPT] = 4,
    [CORE_RANDOM] = ALWAYS,
    [CORE_SET_ATTRIBUTES] = 2,
    [CORE_WRAP] = 3,
    [CORE_UNWRAP] = 5,
    [CORE_DERIVE] = 4,
    [CORE_ENCAPSULATE] = ALWAYS,
    [CORE_DECAPSULATE] = 4,
    [CORE_COPY] = ALWAYS,
    [CORE_BLOB_EXTRACT] = 2,
    [CORE_BLOB_INSERT] = 2,
    [CORE_MASKING_STATUS] = ALWAYS,
    [CORE_MODULE_LIST] = ALWAYS,
    [CORE_MODULE_SEAL] = ALWAYS,
    [CORE_MODULE_SUPPLY] = ALWAYS,
    [CORE_MODULE_CALL] = 4,
    [CORE_DOMAIN_LIST] = ALWAYS,
    [CORE_DOMAIN_OFFER] = ALWAYS,
    [CORE_DOMAIN_SEND] = ALWAYS,
    [CORE_RESTORE_OBJECT] = ALWAYS,
    [CORE_CA_EXPOSED] = ALWAYS,
    [CORE_ROLLOVER_SEEN] = ALWAYS,
    [CORE_ROLLOVER_SWITCH] = ALWAYS,
    [CORE_ROLLOVER_RECORD] = ALWAYS,
    [CORE_ROLLOVER_OBJECTS] = ALWAYS,
    [CORE_DESTROY_CHECK] = 1,
    [CORE_PART] = ALWAYS,
    [CORE_AUDIT_STATUS] = ALWAYS,
    [CORE_AUDIT_READ] = ALWAYS,
    [CORE_AUDIT_RELEASE] = ALWAYS,
    [CORE_AUDIT_ADMIT] = ALWAYS,
    [CORE_AUDIT_CLASSES_SEEN] = ALWAYS,
    [CORE_DIGEST] = 3,
};

bool core_deaths_by_keymgr(enum ring_end end)
{
    return end == RING_END_KEYMGR_CRASH || end == RING_END_KEYMGR_OTHERWISE;
}

bool core_deaths_by_crash(enum ring_end end)
{
    return end != RING_END_OTHERWISE && end != RING_END_KEYMGR_OTHERWISE;
}

bool core_deaths_may_repeat(const struct core_request *request)
{
    const unsigned at = request->command < sizeof repeats ? repeats[request->command] : 0;
    return at == ALWAYS || (at != 0 && request->section[at].size == 0);
}

enum core_place core_deaths_place(enum ring_mark mark, bool suspect)
{
    return suspect ? CORE_UNDER_WORK : mark == RING_NOT_BEGUN ? CORE_NOT_BEGUN : CORE_BESIDE;
}

enum core_fate core_deaths_evaluate(enum ring_end end,
                                    enum core_place place,
                                    bool repeats_ok,
                                    bool tried)
{
    if (place == CORE_NOT_BEGUN) {
        return core_deaths_by_keymgr(end) ? CORE_FATE_ELSEWHERE : CORE_FATE_AGAIN;
    }
    if (tried || (place == CORE_UNDER_WORK && (core_deaths_by_crash(end) || !repeats_ok))) {
        return CORE_FATE_BLAMED;
    }
    return repeats_ok ? CORE_FATE_ONCE_MORE : CORE_FATE_UNKNOWN;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Applies FIPS mode and the gates of proto/table/mechanism.def. */
#include "proto/key/mechanism_policy.h"

#include "proto/key/pkcs11_numbers.h"
#include "proto/policy.h"

static const struct {
    uint64_t mechanism;
    enum policy policy; /* must be on to allow the uses in `flags` */
    uint32_t flags;
} gates[] = {
#define GATE(name, policy, uses) { name, POLICY_##policy, uses },
#include "proto/table/mechanism.def"
};

uint32_t mechanism_policy_uses(const struct mechanism_row *row, uint64_t policies)
{
    uint32_t flags = policy_on(policies, POLICY_NON_FIPS) ? row->flags : row->approved;
    for (size_t i = 0; i < sizeof(gates) / sizeof(gates[0]); i++) {
        if (gates[i].mechanism == row->number && !policy_on(policies, gates[i].policy)) {
            flags &= ~gates[i].flags;
        }
    }
    return flags;
}

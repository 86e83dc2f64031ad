/* SPDX-License-Identifier: Apache-2.0 */
/* Stores HSM policies in an invite token, and compares them with those of a joining core. */
#include "proto/invite_policies.h"

#include <stdio.h>

/* Returns an HSM policy's row, or NULL if the policy is unknown or cannot be set. */
static const struct policy_row *settable(unsigned number)
{
    const struct policy_row *row = policy_find(POLICY_OF_HSM, number);
    return row != NULL && row->supported ? row : NULL;
}

void invite_policies_put(struct envelope_token *t, const struct policy_set *core)
{
    t->policies_size = (uint16_t)policy_change_encode_chosen(core, t->policies);
}

bool invite_policies_get(const struct envelope_token *t, struct policy_set *out)
{
    struct policy_changes changes = { .count = 0 };
    const struct bytes encoded = bytes_of(t->policies, t->policies_size);
    if (encoded.size > 0 && policy_change_decode(encoded, &changes) != ERR_OK) {
        return false;
    }
    policy_set_initial(POLICY_OF_HSM, out);
    for (unsigned i = 0; i < changes.count; i++) {
        if (settable(changes.row[i].number) != NULL) {
            out->value[changes.row[i].number] = changes.row[i].value;
        }
    }
    return true;
}

bool invite_policies_compare(const struct policy_set *have,
                             const struct policy_set *wanted,
                             char out[INVITE_POLICIES_TEXT])
{
    bool destructive = false;
    size_t used = 0;
    out[0] = '\0';
    for (unsigned n = 0; n < POLICY_NUMBERS; n++) {
        const struct policy_row *row = settable(n);
        if (row != NULL && have->value[n] != wanted->value[n]) {
            used += (size_t)snprintf(out + used, INVITE_POLICIES_TEXT - used, "%s%u=%u",
                                     used > 0 ? "," : "", n, wanted->value[n]);
            destructive = destructive || row->destructive != POLICY_NEVER;
        }
    }
    return destructive;
}

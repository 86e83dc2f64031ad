/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a new keyring lacks a grace period, and names the cause and the remedy. */
#include "proto/key_grace.h"

#include <stdio.h>

#include "base/limits.h"
#include "base/shell_word.h"

bool key_grace_warning(const struct policy_changes *given,
                       unsigned cluster_days,
                       const char *label,
                       char out[KEY_GRACE_WARNING])
{
    const struct policy_change *own = NULL;
    const char *cause = "the cluster sets none for new keyrings";
    const char *later = "run: ringkeep cluster key-grace 7";
    for (unsigned i = 0; i < given->count; i++) {
        if (given->row[i].number == POLICY_KEY_GRACE_DAYS) {
            own = &given->row[i];
        }
    }
    out[0] = '\0';
    if ((own != NULL ? own->value : cluster_days) != 0) {
        return false;
    }
    if (own != NULL && cluster_days != 0) {
        cause =
            "key_grace_days=0 in the given policies or template overrides the cluster's setting";
        later = "remove that 0";
    } else if (own != NULL) {
        cause = "the given policies or template have key_grace_days=0";
        later = "remove that 0, and run: ringkeep cluster key-grace 7";
    }
    char word[SHELL_WORD_SIZE(LIMIT_LABEL)];
    (void)snprintf(out, KEY_GRACE_WARNING,
                   "without a grace period, a destroyed key cannot be undeleted: %s. To add one, "
                   "the KRSO runs: ringkeep policy set --keyring %s --policy key_grace_days=%u; "
                   "for later keyrings, %s",
                   cause, shell_word_or(label, "KEYRING", SHELL_QUOTES_ALWAYS, word, sizeof word),
                   cluster_days != 0 ? cluster_days : KEY_GRACE_USUAL_DAYS, later);
    return true;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The warning about a new keyring without a grace period for destroyed keys. */
#ifndef RINGKEEP_PROTO_KEY_GRACE_H
#define RINGKEEP_PROTO_KEY_GRACE_H

#include "proto/policy.h"

#define KEY_GRACE_USUAL_DAYS 7u
#define KEY_GRACE_WARNING 512u

/* `given` are the policies of the keyring's creator, and `cluster_days` is the setting of `cluster
 * key-grace`. Returns false, and leaves `out` empty, if the keyring gets a grace period. */
bool key_grace_warning(const struct policy_changes *given,
                       unsigned cluster_days,
                       const char *label,
                       char out[KEY_GRACE_WARNING]);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Predicts for a client what a keyring's policies allow. The core decides. Thread-safe. */
#ifndef RINGKEEP_PROTO_KEY_MECHANISM_POLICY_H
#define RINGKEEP_PROTO_KEY_MECHANISM_POLICY_H

#include "proto/key/mechanism.h"

/* Returns the mechanism's CKF_ flags that remain under these policy_bits. */
uint32_t mechanism_policy_uses(const struct mechanism_row *row, uint64_t policies);

#endif

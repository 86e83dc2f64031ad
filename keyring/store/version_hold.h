/* SPDX-License-Identifier: Apache-2.0 */
/* The operator's hold on the cluster version (docs/internals/replication.md 8). It is stored as a
 * custom account role with a reserved name, because a release that knows no hold can create,
 * replicate and keep that row. */
#ifndef RINGKEEP_KEYRING_STORE_VERSION_HOLD_H
#define RINGKEEP_KEYRING_STORE_VERSION_HOLD_H

#include "keyring/store/store.h"

#define VERSION_HOLD_ROLE "cluster-version-hold"

enum err version_hold_read(const struct store_view *v, bool *held) MUST_USE;
/* Reads the newest view. False if that fails. */
bool version_hold_is(struct store *s, bool held);

#endif

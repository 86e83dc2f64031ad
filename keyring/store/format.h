/* SPDX-License-Identifier: Apache-2.0 */
/* The store's format number. A starting member compares it before it judges any row, because it
 * would take a newer release's rows for damage. From COMMAND_WITH_FORMAT on, the number is the
 * cluster version, so every release refuses the store of a cluster whose version has passed its
 * own, and changes nothing (docs/internals/replication.md 8). */
#ifndef RINGKEEP_KEYRING_STORE_FORMAT_H
#define RINGKEEP_KEYRING_STORE_FORMAT_H

#include "keyring/store/store.h"

/* The format of a store with this cluster version. */
uint32_t store_format_of(uint32_t cluster_version);
/* Whether any release writes this number. Another one is damage. */
bool store_format_is_valid(uint32_t format);
/* Whether a store of this cluster version has tables that release 0.6.0 does not know, under a
 * format number that it accepts. That release sets such a store aside as damaged. */
bool store_format_misleads(uint32_t cluster_version);
/* Returns the store's format, or 0 if that is unreadable. */
uint32_t store_view_format(const struct store_view *v);
/* Call in the transaction that stores this cluster version. */
enum err store_txn_follow_version(struct store_txn *t, uint32_t cluster_version) MUST_USE;

#endif

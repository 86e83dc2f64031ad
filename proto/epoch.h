/* SPDX-License-Identifier: Apache-2.0 */
/* Orders recovery epochs (docs/internals/replication.md 9). A cluster's first epoch is random. One
 * that a recovery or a restore begins says in its own 16 bytes where it descends from and when it
 * began, so the order reaches clients through members of any release, and needs no storage. */
#ifndef RINGKEEP_PROTO_EPOCH_H
#define RINGKEEP_PROTO_EPOCH_H

#include "base/bytes.h"
#include "base/random.h"

/* Generates an epoch that replaces `previous`, and all its relatives that began before now_s. */
void epoch_next(const uint8_t previous[ID_SIZE],
                uint64_t now_s,
                const struct random_source *random,
                uint8_t out[ID_SIZE]);
/* Whether `a` began after `b` in the same cluster, whose members in `b` are then abandoned. */
bool epoch_replaces(const uint8_t a[ID_SIZE], const uint8_t b[ID_SIZE]);
/* Whether epoch_next generated it. */
bool epoch_is_recovered(const uint8_t epoch[ID_SIZE]);

#endif

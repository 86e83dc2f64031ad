/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and verifies a PeerIntroduction, which comes from an unknown key. Thread-safe. */
#ifndef RINGKEEP_CLUSTER_JOIN_INTRODUCTION_H
#define RINGKEEP_CLUSTER_JOIN_INTRODUCTION_H

#include "cluster/link/directory.h"

/* `membership` is the stored list. Only the row's member id and key hash are signed. */
enum err introduction_read(struct bytes packed,
                           struct bytes membership,
                           struct directory_row *out) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Builds valid log commands without a core, for one cluster, one keyring and any number of objects.
 * Sealed parts are filler, because the state machine reads only plaintext headers. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_RAFT_SAMPLE_H
#define RINGKEEP_TESTS_LIB_RAFT_RAFT_SAMPLE_H

#include "base/bytes.h"
#include "keyring/store/store.h"

void raft_sample_cluster(struct buf *out);
void raft_sample_keyring(struct buf *out);
/* Builds the command that creates object `number`, from which the request id, hash and object id
 * are derived. `filler` is the size of the attributes, which varies the command's size. */
void raft_sample_object(struct buf *out, uint32_t number, size_t filler);
/* Builds a state transfer lease for the sample member. Zero seconds ends the lease. */
void raft_sample_lease(struct buf *out, unsigned seconds, uint64_t entries);
/* Counts the keyring's objects, and asserts that the count in the keyring's row agrees. */
uint64_t raft_sample_objects(struct store *s);
bool raft_sample_has(struct store *s, uint32_t number);

#endif

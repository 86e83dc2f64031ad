/* SPDX-License-Identifier: Apache-2.0 */
/* libraft is never closed: it ends with its process. What a stopped member of a test leaves behind
 * stays reachable from here, so that ASan does not take it for a leak. The test's thread. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_STOPPED_MEMBERS_H
#define RINGKEEP_TESTS_LIB_RAFT_STOPPED_MEMBERS_H

void graveyard_keep(const void *remains);

#endif

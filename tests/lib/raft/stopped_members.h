/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a stopped member's memory reachable so that ASan does not report a leak; libraft is never
 * closed before its process exits. Call it from the test's thread. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_STOPPED_MEMBERS_H
#define RINGKEEP_TESTS_LIB_RAFT_STOPPED_MEMBERS_H

void stopped_members_keep(const void *memory);

#endif

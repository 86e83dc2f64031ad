/* SPDX-License-Identifier: Apache-2.0 */
/* A libraft heap that fills new memory with 0xa5, to expose uninitialized bytes that libraft reads
 * or sends. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_RAFT_JUNK_H
#define RINGKEEP_TESTS_LIB_RAFT_RAFT_JUNK_H

/* Installs the heap for the entire process. Call it before the first use of libraft. */
void raft_junk_use(void);

#endif

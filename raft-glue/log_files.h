/* SPDX-License-Identifier: Apache-2.0 */
/* The linker sends libraft's calls of three of its own functions to __wrap_NAME (LIBRAFT in the
 * Makefile); __real_NAME is libraft's. Results are the same, and so are the files. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_FILES_H
#define RINGKEEP_RAFT_GLUE_LOG_FILES_H

#include <linux/aio_abi.h>
#include <sys/types.h>

/* 0 or a negative errno. */
int __real_UvOsFallocate(int fd, off_t offset, off_t size);
int __wrap_UvOsFallocate(int fd, off_t offset, off_t size);
int __real_UvOsIoDestroy(aio_context_t context);
int __wrap_UvOsIoDestroy(aio_context_t context);

unsigned __real_byteCrc32(const void *data, size_t size, unsigned sum);
unsigned __wrap_byteCrc32(const void *data, size_t size, unsigned sum);

#endif

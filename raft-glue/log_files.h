/* SPDX-License-Identifier: Apache-2.0 */
/* Replacements for libraft's internal file functions. The linker redirects libraft's calls to
 * __wrap_NAME (RAFT_WRAPPED in flags.mk), and __real_NAME is the original. The files are the same.
 * Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_FILES_H
#define RINGKEEP_RAFT_GLUE_LOG_FILES_H

#include <linux/aio_abi.h>
#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

/* The fallocate and AIO functions return 0 or a negative errno. */
int __real_UvOsFallocate(int fd, off_t offset, off_t size);
int __wrap_UvOsFallocate(int fd, off_t offset, off_t size);
int __real_UvOsIoSubmit(aio_context_t context, long count, struct iocb **requests);
int __wrap_UvOsIoSubmit(aio_context_t context, long count, struct iocb **requests);
int __real_UvOsIoDestroy(aio_context_t context);
int __wrap_UvOsIoDestroy(aio_context_t context);

/* Returns the number of finished writes, or a negative errno. */
typedef int libraft_await_writes(
    aio_context_t context, long min, long max, struct io_event *done, struct timespec *wait);
libraft_await_writes __real_UvOsIoGetevents, __wrap_UvOsIoGetevents;

/* Finds out how the directory's files can be written. Returns 0 or a libraft error. */
typedef int libraft_probe(const char *dir, size_t *block_size, bool *asynchronous, char *error);
libraft_probe __real_UvFsProbeCapabilities, __wrap_UvFsProbeCapabilities;

unsigned __real_byteCrc32(const void *data, size_t size, unsigned sum);
unsigned __wrap_byteCrc32(const void *data, size_t size, unsigned sum);

#endif

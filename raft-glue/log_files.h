/* SPDX-License-Identifier: Apache-2.0 */
/* Replacements for four internal libraft functions. The linker redirects libraft's calls to
 * __wrap_NAME (LIBRAFT in flags.mk), and __real_NAME is the original. The files are the same.
 * Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_FILES_H
#define RINGKEEP_RAFT_GLUE_LOG_FILES_H

#include <linux/aio_abi.h>
#include <sys/types.h>

/* The fallocate and AIO functions return 0 or a negative errno. */
int __real_UvOsFallocate(int fd, off_t offset, off_t size);
int __wrap_UvOsFallocate(int fd, off_t offset, off_t size);
int __real_UvOsIoSubmit(aio_context_t context, long count, struct iocb **requests);
int __wrap_UvOsIoSubmit(aio_context_t context, long count, struct iocb **requests);
int __real_UvOsIoDestroy(aio_context_t context);
int __wrap_UvOsIoDestroy(aio_context_t context);

unsigned __real_byteCrc32(const void *data, size_t size, unsigned sum);
unsigned __wrap_byteCrc32(const void *data, size_t size, unsigned sum);

#endif

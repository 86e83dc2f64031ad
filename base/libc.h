/* SPDX-License-Identifier: Apache-2.0 */
/* The differences between glibc and musl that affect the client. */
#ifndef RINGKEEP_BASE_LIBC_H
#define RINGKEEP_BASE_LIBC_H

#include <errno.h>
#include <pthread.h>
#include <spawn.h>
#include <string.h>
#include <unistd.h>

#ifndef TEMP_FAILURE_RETRY
#define TEMP_FAILURE_RETRY(call)                                                                   \
    ({                                                                                             \
        long result_;                                                                              \
        do {                                                                                       \
            result_ = (call);                                                                      \
        } while (result_ == -1 && errno == EINTR);                                                 \
        result_;                                                                                   \
    })
#endif

/* A mutex that spins before it sleeps. musl has no separate type for that. */
#ifdef __GLIBC__
#define LIBC_SPINNING_MUTEX PTHREAD_MUTEX_ADAPTIVE_NP
#define LIBC_SPINNING_MUTEX_INITIALIZER PTHREAD_ADAPTIVE_MUTEX_INITIALIZER_NP
#else
#define LIBC_SPINNING_MUTEX PTHREAD_MUTEX_NORMAL
#define LIBC_SPINNING_MUTEX_INITIALIZER PTHREAD_MUTEX_INITIALIZER
#endif

/* Describes an error number. The result is either `buffer` or a constant. */
static inline const char *libc_error_text(int number, char *buffer, size_t capacity)
{
#ifdef __GLIBC__
    return strerror_r(number, buffer, capacity);
#else
    if (strerror_r(number, buffer, capacity) == 0) {
        return buffer;
    }
    return "Unknown error";
#endif
}

/* The name of a signal without "SIG", or NULL. musl has no such names. */
static inline const char *libc_signal_name(int number)
{
#ifdef __GLIBC__
    return sigabbrev_np(number);
#else
    (void)number;
    return NULL;
#endif
}

/* Has the child close all descriptors from `first` on. Fails with musl; only members need it. */
static inline int libc_spawn_close_from(posix_spawn_file_actions_t *files, int first)
{
#ifdef __GLIBC__
    return posix_spawn_file_actions_addclosefrom_np(files, first);
#else
    (void)files;
    (void)first;
    return ENOSYS;
#endif
}

#endif

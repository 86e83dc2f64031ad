/* SPDX-License-Identifier: Apache-2.0 */
/* The differences between glibc and other C libraries that affect the client. */
#ifndef RINGKEEP_BASE_OS_LIBC_H
#define RINGKEEP_BASE_OS_LIBC_H

#include <errno.h>
#include <pthread.h>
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

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The differences between glibc and musl that affect child processes. */
#ifndef RINGKEEP_BASE_OS_LINUX_SPAWN_H
#define RINGKEEP_BASE_OS_LINUX_SPAWN_H

#include <errno.h>
#include <spawn.h>
#include <string.h>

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

/* SPDX-License-Identifier: Apache-2.0 */
/* Starts programs with posix_spawn, which is safe in a process with threads. */
#include "base/child.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/os/linux_spawn.h"

#define POLL_MS 2

static bool add_actions(posix_spawn_file_actions_t *files, const struct child_options *o)
{
    for (int fd = 0; fd <= STDERR_FILENO; fd++) {
        if (o->stdio[fd] >= 0 && posix_spawn_file_actions_adddup2(files, o->stdio[fd], fd) != 0) {
            return false;
        }
    }
    if (o->directory != NULL && posix_spawn_file_actions_addchdir_np(files, o->directory) != 0) {
        return false;
    }
    if (o->extra > 0 && posix_spawn_file_actions_adddup2(files, o->extra, CHILD_EXTRA_FD) != 0) {
        return false;
    }
    int last = o->extra > 0 ? CHILD_EXTRA_FD : STDERR_FILENO;
    if (o->second_extra > CHILD_EXTRA_FD &&
        posix_spawn_file_actions_adddup2(files, o->second_extra, ++last) != 0) {
        return false;
    }
    return !o->isolated ||
           (posix_spawn_file_actions_addopen(files, STDERR_FILENO, "/dev/null", O_WRONLY, 0) == 0 &&
            libc_spawn_close_from(files, last + 1) == 0);
}

int child_start(const struct child_options *options, pid_t *pid)
{
    char *const *argv = (char *const *)(uintptr_t)options->argv; /* exec does not write */
    char *const *environment = environ;
    if (options->environment != NULL) {
        environment = options->environment;
    }
    posix_spawn_file_actions_t files;
    posix_spawnattr_t unblock;
    sigset_t none;
    int error = ENOMEM;
    (void)sigemptyset(&none);
    (void)posix_spawn_file_actions_init(&files);
    (void)posix_spawnattr_init(&unblock);
    (void)posix_spawnattr_setsigmask(&unblock, &none);
    (void)posix_spawnattr_setflags(&unblock, POSIX_SPAWN_SETSIGMASK);
    if (options->own_session) {
        (void)posix_spawnattr_setflags(&unblock, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSID);
    }
    if (add_actions(&files, options)) {
        if (options->isolated || options->own_session) {
            error = posix_spawn(pid, argv[0], &files, &unblock, argv, environment);
        } else {
            error = posix_spawnp(pid, argv[0], &files, NULL, argv, environment);
        }
    }
    (void)posix_spawn_file_actions_destroy(&files);
    (void)posix_spawnattr_destroy(&unblock);
    return error;
}

bool child_wait(pid_t pid, uint64_t timeout_ms, int *status)
{
    const uint64_t start_ms = clock_mono_ms(clock_system());
    while (waitpid(pid, status, timeout_ms == CHILD_NO_TIMEOUT ? 0 : WNOHANG) == 0) {
        if (clock_mono_ms(clock_system()) - start_ms >= timeout_ms) {
            (void)kill(pid, SIGKILL);
            (void)waitpid(pid, status, 0);
            return false;
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    return true;
}

bool child_run(const char *const *argv, const void *input, size_t size)
{
    int ends[2], status = -1;
    pid_t pid = 0;
    if (size > PIPE_BUF || pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    const bool written = size == 0 || write(ends[1], input, size) == (ssize_t)size;
    (void)close(ends[1]);
    const struct child_options child = { .argv = argv, .stdio = { ends[0], -1, -1 } };
    const bool started = written && child_start(&child, &pid) == 0;
    (void)close(ends[0]);
    return started && child_wait(pid, CHILD_NO_TIMEOUT, &status) && status == 0;
}

bool program_directory(char out[PATH_MAX])
{
    char self[PATH_MAX] = "";
    return readlink("/proc/self/exe", self, sizeof self - 1) > 0 &&
           snprintf(out, PATH_MAX, "%s", dirname(self)) > 0;
}

bool program_find_sibling(const char *name, const char *relative, char *out, size_t capacity)
{
    char own[PATH_MAX] = "/usr/bin";
    (void)program_directory(own);
    if ((size_t)snprintf(out, capacity, "%s/%s", own, name) < capacity && access(out, X_OK) == 0) {
        return true;
    }
    return (size_t)snprintf(out, capacity, "%s/%s/%s", own, relative, name) < capacity &&
           access(out, X_OK) == 0;
}

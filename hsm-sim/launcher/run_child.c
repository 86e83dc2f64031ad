/* SPDX-License-Identifier: Apache-2.0 */
/* Prepares a child of the launcher between fork and exec, in a single-threaded process. The child
 * gets only its own descriptors, its uid, the right to lock memory, and a signal when the launcher
 * dies. It can never gain privileges, so that not even the daemon can escape through a set-uid
 * executable. */
#include "hsm-sim/launcher/run_child.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/limits.h"

#define FDS_MAX (3u * LIMIT_WORKERS + 1u) /* rings and the heartbeat */
#define FD_PARK (4 + (int)FDS_MAX) /* temporary copies start here, above all final descriptors */
#define EXIT_CONFIG 2

/* Keeps CAP_IPC_LOCK after the change of uid and across exec. */
static bool keep_lock_capability(void)
{
    const uint32_t lock = 1u << CAP_IPC_LOCK;
    struct __user_cap_header_struct head = { _LINUX_CAPABILITY_VERSION_3, 0 };
    struct __user_cap_data_struct data[2] = { { lock, lock, lock }, { 0, 0, 0 } };
    return syscall(SYS_capset, &head, data) == 0 &&
           prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_IPC_LOCK, 0, 0) == 0;
}

/* Switches to the child's user permanently. A core needs locked memory, so this first lifts
 * RLIMIT_MEMLOCK or, if that is not allowed, keeps CAP_IPC_LOCK. */
static bool switch_user(const struct run_child *c)
{
    struct rlimit all = { RLIM_INFINITY, RLIM_INFINITY };
    bool lifted = c->core && setrlimit(RLIMIT_MEMLOCK, &all) == 0;
    if (!c->drop_privileges) {
        return true;
    }
    bool keep_capability = c->core && !lifted &&
                           prctl(PR_CAPBSET_READ, CAP_IPC_LOCK, 0, 0, 0) == 1 &&
                           prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) == 0;
    if (setgroups(0, NULL) != 0 || setgid(c->gid) != 0 || setuid(c->uid) != 0) {
        return false;
    }
    if (keep_capability && !keep_lock_capability()) {
        return false;
    }
    return setuid(0) != 0 && seteuid(0) != 0;
}

/* Redirects output to the log and renumbers c->fds as 3, 4, ... The executable follows them until
 * exec. All others are closed at once, because Linux 5.10 lacks CLOSE_RANGE_CLOEXEC. */
static bool renumber_fds(const struct run_child *c, int *bin_fd)
{
    int parked[FDS_MAX];
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    *bin_fd = fcntl(c->bin_fd, F_DUPFD_CLOEXEC, FD_PARK);
    int log = fcntl(c->log_fd, F_DUPFD_CLOEXEC, FD_PARK);
    for (unsigned i = 0; i < c->count; i++) {
        parked[i] = fcntl(c->fds[i], F_DUPFD_CLOEXEC, FD_PARK);
        if (parked[i] < 0) {
            return false;
        }
    }
    if (*bin_fd < 0 || dup2(null, 0) < 0 || dup2(log, 1) < 0 || dup2(log, 2) < 0) {
        return false;
    }
    for (unsigned i = 0; i < c->count; i++) {
        if (dup2(parked[i], 3 + (int)i) < 0) {
            return false;
        }
    }
    *bin_fd = dup3(*bin_fd, 3 + (int)c->count, O_CLOEXEC);
    return *bin_fd >= 0 && close_range((unsigned)*bin_fd + 1, ~0u, 0) == 0;
}

__attribute__((noreturn)) static void exec_child(const struct run_child *c, pid_t parent)
{
    int bin_fd = -1;
    sigset_t none;
    (void)sigemptyset(&none);
    (void)umask(077);
    (void)setsid();
    (void)signal(SIGHUP, SIG_IGN); /* only the launcher handles it; this survives exec */
    /* A change of uid clears the parent-death signal, so set the signal afterwards. */
    if (renumber_fds(c, &bin_fd) && switch_user(c) && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
        prctl(PR_SET_PDEATHSIG, SIGTERM, 0, 0, 0) == 0 && getppid() == parent &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0) {
        (void)execveat(bin_fd, "", c->argv, c->environment, AT_EMPTY_PATH);
    }
    (void)dprintf(2, "ringkeep-run: cannot start %s: %s\n", c->name, strerror(errno));
    _exit(EXIT_CONFIG);
}

pid_t run_child_start(const struct run_child *c)
{
    pid_t parent = getpid();
    pid_t pid = -1;
    if (c->count <= FDS_MAX) {
        pid = fork();
    }
    if (pid == 0) {
        exec_child(c, parent);
    }
    return pid;
}

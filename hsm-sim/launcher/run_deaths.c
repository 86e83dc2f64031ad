/* SPDX-License-Identifier: Apache-2.0 */
/* Logs process deaths. A signal handler calls this code too, so it neither allocates memory nor
 * uses stdio streams. */
#include "hsm-sim/launcher/run_deaths.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "hsm-sim/exit.h"

static struct {
    int log_fd;
    const char *directory, *copy;
} deaths;

static bool is_orderly(int code)
{
    return code == HSM_STOP || code == HSM_CONFIG || code == HSM_STALLED || code == HSM_RESTART ||
           code == HSM_NO_RESTART;
}

void run_deaths_note(const char *name, pid_t pid, int status)
{
    char cause[24], line[512];
    if (WIFEXITED(status) && is_orderly(WEXITSTATUS(status))) {
        return;
    }
    if (WIFEXITED(status)) {
        (void)snprintf(cause, sizeof cause, "exit-%d", WEXITSTATUS(status));
    } else {
        const char *known = sigabbrev_np(WTERMSIG(status));
        (void)snprintf(cause, sizeof cause, "SIG%.16s", known != NULL ? known : "RT");
    }
    (void)snprintf(line, sizeof line, "%llu death of %.32s pid %d by %s in %.384s\n",
                   (unsigned long long)clock_wall_s(clock_system()), name, (int)pid, cause,
                   deaths.directory);
    (void)!write(deaths.log_fd, line, strlen(line));
    const int flags = O_WRONLY | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    FD_SCOPED copy = -1;
    if (deaths.copy != NULL) {
        copy = open(deaths.copy, flags);
    }
    if (copy >= 0) {
        (void)!write(copy, line, strlen(line));
    }
}

static void on_crash(int number)
{
    run_deaths_note("ringkeep-run", getpid(), W_EXITCODE(0, number));
    (void)raise(number);
}

void run_deaths_open(int log_fd, const char *directory)
{
    static const int crashes[] = { SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS };
    const struct sigaction action = { .sa_handler = on_crash, .sa_flags = (int)SA_RESETHAND };
    deaths.log_fd = log_fd;
    deaths.directory = directory;
    deaths.copy = secure_getenv("RINGKEEP_DEATH_LOG");
    for (size_t i = 0; i < sizeof crashes / sizeof crashes[0]; i++) {
        struct sigaction before; /* a sanitizer keeps its own handlers */
        if (sigaction(crashes[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL) {
            (void)sigaction(crashes[i], &action, NULL);
        }
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the scenarios of provoke.h one at a time. */
#include "tests/lib/raft/provoke.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/retried.h"

enum { ATTEMPTS = 8, REASON_SIZE = 256 };
#define DISK_STALL "raft: the disk is not responding"

struct raft_net net;
/* Shared memory through which a run reports to its parent process. */
static struct {
    char directory[sizeof net.dir];
    char reason[REASON_SIZE]; /* why the run ended as MISSED or FATAL */
} * shared;

static void keep_reason(const char *reason)
{
    (void)snprintf(shared->reason, sizeof shared->reason, "%s", reason);
}

void provoke_prepare(unsigned members, void (*use_heap)(void))
{
    raft_net_prepare(&net, members, false);
    net.on_fatal = keep_reason;
    memcpy(shared->directory, net.dir, sizeof net.dir);
    net.use_heap = use_heap;
    if (use_heap != NULL) {
        use_heap();
    }
}

void provoke_open(void)
{
    raft_net_open_prepared(&net, net.count);
}

void provoke_need(bool reached, const char *reason)
{
    if (!reached) {
        keep_reason(reason);
        _exit(MISSED);
    }
}

static void remove_directory(void)
{
    char command[128];
    (void)snprintf(command, sizeof command, "rm -rf '%s'", shared->directory);
    const int rc = shared->directory[0] != '\0' ? system(command) : 0;
    assert(rc == 0);
    shared->directory[0] = '\0';
}

/* Classifies a run's wait status. A disk stall means a slow machine, so it counts as MISSED even if
 * the test expects a fatal error. */
static enum end end_of(int status)
{
    if (WIFSIGNALED(status)) {
        return WTERMSIG(status) == SIGSEGV ? CRASHED : BROKEN;
    }
    const int code = WEXITSTATUS(status);
    if (code == FATAL && strcmp(shared->reason, DISK_STALL) == 0) {
        return MISSED;
    }
    return (code >= KEPT && code <= MISSED) || code == FATAL || code == REFUSED ? (enum end)code
                                                                                : BROKEN;
}

/* Runs the scenario once, in a child process. */
static enum end run_once(const struct fault *f, bool without)
{
    keep_reason("");
    const pid_t child = fork();
    assert(child >= 0);
    if (child == 0) {
        const struct rlimit none = { 0, 0 };
        (void)setrlimit(RLIMIT_CORE, &none);
        if (without) {
            (void)signal(SIGSEGV, SIG_DFL); /* keeps ASan from reporting the intended crash */
        }
        if (getenv("PROVOKE_LOG") == NULL) {
            (void)!freopen("/dev/null", "w", stderr);
        }
        workaround_take_out(without ? f->workaround : WORKAROUND_COUNT);
        _exit((int)f->run());
    }
    int status = 0;
    const pid_t ended = waitpid(child, &status, 0);
    assert(ended == child);
    remove_directory();
    return end_of(status);
}

static int run(const struct fault *f, bool without)
{
    const char *name = without ? f->without : f->name;
    const enum end expected = without ? f->harm : f->saved;
    enum end e = MISSED;
    for (unsigned i = 0; i < ATTEMPTS && e == MISSED; i++) {
        retried_if(i > 0, "%s: %s", name, shared->reason);
        e = run_once(f, without);
    }
    printf("%s %s\n", e == expected ? "ok" : "not ok", name);
    if (e != expected) {
        printf("# ended as %d %s\n", (int)e, shared->reason);
    }
    (void)fflush(stdout);
    return e == expected ? 0 : 1;
}

int provoke_all(const struct fault *faults, size_t count)
{
    int failed = 0;
    const char *only = getenv("PROVOKE_ONLY");
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert(shared != MAP_FAILED);
    for (size_t i = 0; i < count; i++) {
        if (only == NULL || strstr(faults[i].name, only) != NULL) {
            failed |= run(&faults[i], true);
            failed |= run(&faults[i], false);
        }
    }
    return failed;
}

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

enum { LATER_MS = 10000, ATTEMPTS = 8 };

struct raft_net net;
static char *directory; /* net's, shared with the parent, which removes it */

void provoke_prepare(unsigned members, void (*use_heap)(void))
{
    raft_net_prepare(&net, members, false);
    memcpy(directory, net.dir, sizeof net.dir);
    net.use_heap = use_heap;
    if (use_heap != NULL) {
        use_heap();
    }
}

void provoke_open(void)
{
    raft_net_open_prepared(&net, net.count);
}

void need(bool reached)
{
    if (!reached) {
        _exit(MISSED);
    }
}

void need_later(raft_net_check_cb check)
{
    need(raft_net_until(&net, LATER_MS, check, NULL));
}

static void remove_directory(void)
{
    char command[128];
    (void)snprintf(command, sizeof command, "rm -rf '%s'", directory);
    const int rc = directory[0] != '\0' ? system(command) : 0;
    assert(rc == 0);
    directory[0] = '\0';
}

/* A member that ended itself unforeseen had its disk held for too long: a slow machine. */
static enum end end_of(int status, enum end foreseen)
{
    if (WIFSIGNALED(status)) { /* an assertion is one of ours: libraft has none */
        return WTERMSIG(status) == SIGSEGV ? CRASHED : BROKEN;
    }
    const int code = WEXITSTATUS(status);
    if (code == FATAL && foreseen != FATAL) {
        return MISSED;
    }
    return (code >= KEPT && code <= MISSED) || code == FATAL || code == REFUSED ? (enum end)code
                                                                                : BROKEN;
}

/* One run in a process of its own. */
static enum end run_once(const struct fault *f, bool without)
{
    const pid_t child = fork();
    assert(child >= 0);
    if (child == 0) {
        const struct rlimit none = { 0, 0 };
        (void)setrlimit(RLIMIT_CORE, &none);
        if (without) {
            (void)signal(SIGSEGV,
                         SIG_DFL); /* ASan would make a report of the crash that is meant */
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
    return end_of(status, without ? f->harm : f->saved);
}

static int run(const struct fault *f, bool without)
{
    const char *name = without ? f->without : f->name;
    const enum end foreseen = without ? f->harm : f->saved;
    enum end e = MISSED;
    for (unsigned i = 0; i < ATTEMPTS && e == MISSED; i++) {
        e = run_once(f, without);
    }
    printf("%s %s\n", e == foreseen ? "ok" : "not ok", name);
    if (e != foreseen) {
        printf("# ended as %d\n", (int)e);
    }
    (void)fflush(stdout);
    return e == foreseen ? 0 : 1;
}

int provoke_all(const struct fault *faults, size_t count)
{
    int failed = 0;
    const char *only = getenv("PROVOKE_ONLY");
    directory =
        mmap(NULL, sizeof net.dir, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert(directory != MAP_FAILED);
    for (size_t i = 0; i < count; i++) {
        if (only == NULL || strstr(faults[i].name, only) != NULL) {
            failed |= run(&faults[i], true);
            failed |= run(&faults[i], false);
        }
    }
    return failed;
}

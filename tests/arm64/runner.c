/* SPDX-License-Identifier: Apache-2.0 */
/* Runs each test in a forked process and prints "ok", "not ok" or "skip" with its name. Criterion
 * executes the program again for each test, which under qemu-user requires registering the emulator
 * with the kernel. */
#include <stdarg.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/arm64/criterion/criterion.h"

#define TIMEOUT_S 1200u                /* the tests' timeouts are too short under qemu */
enum { PASSED = 70, FAILED, SKIPPED }; /* so that a stray exit(0) does not pass */

static struct runner_entry *entries;
static bool failed;

void runner_add(struct runner_entry *entry)
{
    entry->next = entries;
    entries = entry;
}

void runner_fail(bool fatal, const char *file, int line, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    printf("%s:%d: check failed", file, line);
    vprintf(format, arguments);
    printf("\n");
    va_end(arguments);
    failed = true;
    if (fatal) {
        _exit(FAILED);
    }
}

void runner_skip(void)
{
    _exit(failed ? FAILED : SKIPPED);
}

static _Noreturn void run(const struct runner_entry *test)
{
    struct runner_entry suite = { 0 };
    for (const struct runner_entry *e = entries; e != NULL; e = e->next) {
        suite = e->name == NULL && strcmp(e->suite, test->suite) == 0 ? *e : suite;
    }
    void (*const steps[])(void) = { suite.init, test->init, test->run, test->fini, suite.fini };
    alarm(TIMEOUT_S);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        if (steps[i] != NULL) {
            steps[i]();
        }
    }
    _exit(failed ? FAILED : PASSED);
}

int main(void)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (const struct runner_entry *e = entries; e != NULL; e = e->next) {
        int status = 0;
        if (e->name == NULL) {
            continue;
        }
        const pid_t pid = fork();
        if (pid == 0) {
            run(e);
        }
        const bool exited = pid > 0 && waitpid(pid, &status, 0) == pid && WIFEXITED(status);
        const int code = exited ? WEXITSTATUS(status) : FAILED;
        printf("%s %s/%s\n",
               code == PASSED    ? "ok"
               : code == SKIPPED ? "skip"
                                 : "not ok",
               e->suite, e->name);
    }
    return entries == NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the core's sandbox (hsm-sim/core/sandbox/sandbox.h). */
#include <criterion/criterion.h>
#include <pthread.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/core/sandbox/sandbox.h"

static void *begin(void *arg)
{
    return arg;
}

/* Creates a thread and seals the sandbox before it runs. Pinned to one CPU, the thread usually
 * starts only when its creator blocks. */
static int seal_first(void)
{
    pthread_t thread;
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    if (crypt_init() != ERR_OK || sched_setaffinity(0, sizeof one, &one) != 0 ||
        prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
        pthread_create(&thread, NULL, begin, &one) != 0 || sandbox_seal() != ERR_OK) {
        return 1;
    }
    void *result = NULL;
    return pthread_join(thread, &result) == 0 && result == &one ? 0 : 2;
}

Test(hsm_sandbox, an_existing_thread_may_first_run_after_the_sandbox_is_sealed)
{
    for (unsigned i = 0; i < 20; i++) {
        int status = -1;
        const pid_t child = fork();
        if (child == 0) {
            _exit(seal_first());
        }
        cr_assert_eq(waitpid(child, &status, 0), child);
        cr_expect_eq(status, 0, "%x", (unsigned)status);
    }
}

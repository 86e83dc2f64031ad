/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that fork waits until no thread of the module holds an OpenSSL lock. The child would
 * otherwise inherit a held lock and deadlock. */
#include <criterion/criterion.h>
#include <dlfcn.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/lib/fake/p11_fake.h"
#include "tests/lib/retried.h"

TestSuite(p11_fork, .timeout = 120);

enum { ROUNDS = 8, ATTEMPTS = 40, EVERY = 13, LINGER_US = 200 };

static struct p11_fake p;
static _Thread_local bool watched; /* per thread, because the fake members also use OpenSSL */
static atomic_bool holding, over;
static unsigned unlocks, rounds;

/* Intercepts OpenSSL's unlock calls. The watched thread delays some of them, to widen the race. */
__attribute__((visibility("default"))) int pthread_rwlock_unlock(pthread_rwlock_t *lock)
{
    static _Thread_local int (*real)(pthread_rwlock_t *);
    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "pthread_rwlock_unlock");
    }
    if (watched && ++unlocks % EVERY == 0) {
        holding = true;
        (void)usleep(LINGER_US);
        holding = false;
    }
    return real(lock);
}

static CK_RV connect_and_work(void)
{
    CK_BYTE data[32] = { 1 };
    CK_ULONG size = sizeof(data);
    CK_MECHANISM sha = { CKM_SHA256, NULL, 0 };
    CK_RV rv = p11_fake_connect(&p);
    rv = rv == CKR_OK ? p.f->C_DigestInit(p.session, &sha) : rv;
    return rv == CKR_OK ? p.f->C_Digest(p.session, data, sizeof(data), data, &size) : rv;
}

/* Repeatedly reinitializes and uses the module. A round that fails, as the delays can make it miss
 * a deadline, does not count. */
static void *work(void *ignored)
{
    watched = true;
    for (unsigned i = 0; i < ATTEMPTS && rounds < ROUNDS; i++) {
        const bool worked = p.f->C_Finalize(NULL) == CKR_OK && p.f->C_Initialize(NULL) == CKR_OK &&
                            connect_and_work() == CKR_OK;
        retried_if(!worked, "a round of calls failed while locks were delayed");
        rounds += worked;
    }
    watched = false;
    over = true;
    return ignored;
}

static bool child_finds_a_lock_held(void)
{
    int status = -1;
    const pid_t child = fork();
    if (child == 0) {
        _exit(holding ? 1 : 0);
    }
    cr_assert_eq(waitpid(child, &status, 0), child);
    return status != 0;
}

Test(p11_fork, a_forked_child_never_inherits_a_held_openssl_lock)
{
    pthread_t thread;
    unsigned forks = 0, held = 0;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    cr_assert_eq(pthread_create(&thread, NULL, work, NULL), 0);
    do {
        held += child_finds_a_lock_held();
        forks++;
    } while (!over);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    cr_expect_eq(rounds, ROUNDS);
    cr_expect_geq(unlocks, EVERY, "OpenSSL's locks were seen");
    cr_expect_eq(held, 0u, "%u of %u children", held, forks);
    p11_fake_close(&p);
}

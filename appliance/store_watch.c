/* SPDX-License-Identifier: Apache-2.0 */
/* A process has one store and one set of signal handlers, so the state is static. */
#include "appliance/store_watch.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/log.h"
#include "base/repair.h"
#include "base/syserr.h"
#include "keyring/store/directory.h"
#include "keyring/store/replace.h"

#define ROUND_MS 500u
/* A loop that has not run for this many rounds never will. Rounds are counted instead of time, so
 * that a paused process is not mistaken for a hung one. */
#define HUNG_ROUNDS 60u
/* Time for a recursive deletion to end, and for the launcher to create the directory again. */
#define UNLINKED_ROUNDS 3u
#define LOOPS 2u

static const int crashes[] = { SIGBUS, SIGSEGV, SIGABRT, SIGFPE };
#define CRASHES (sizeof crashes / sizeof crashes[0])

static struct {
    const char *dir;
    struct sigaction before[CRASHES];
    struct store *store;
    void (*fatal)(void *arg, const char *reason);
    uv_timer_t timer[LOOPS];
    atomic_uint idle_rounds[LOOPS];
} watch;

/* -- crashes -- */

/* The signal then takes its usual course. A fault recurs by itself when the handler returns. */
static void on_crash(int number, siginfo_t *info, void *context)
{
    (void)context;
    store_directory_request_check(watch.dir);
    for (size_t i = 0; i < CRASHES; i++) {
        (void)sigaction(crashes[i], &watch.before[i], NULL);
    }
    if (info->si_code <= 0) {
        (void)raise(number);
    }
}

void store_watch_signals(const char *dir)
{
    const struct sigaction action = { .sa_sigaction = on_crash, .sa_flags = SA_SIGINFO };
    watch.dir = dir;
    for (size_t i = 0; i < CRASHES; i++) {
        (void)sigaction(crashes[i], &action, &watch.before[i]);
    }
}

/* -- the thread -- */

static void on_timer(uv_timer_t *timer)
{
    atomic_store(&watch.idle_rounds[timer - watch.timer], 0);
}

/* A damaged lock file can hold a mutex that nobody releases. */
static void check_loops(void)
{
    for (unsigned i = 0; i < LOOPS; i++) {
        if (atomic_fetch_add(&watch.idle_rounds[i], 1) >= HUNG_ROUNDS) {
            store_directory_request_check(watch.dir);
            watch.fatal(NULL, "an event loop hangs");
        }
    }
}

static void check_file(void)
{
    static unsigned rounds;
    rounds = store_is_unlinked(watch.store) ? rounds + 1 : 0;
    if (rounds < UNLINKED_ROUNDS) {
        return;
    }
    const enum err e = store_rescue(watch.store);
    if (e == ERR_OK) {
        repair_note(REPAIR_STORE, "data.mdb was deleted or replaced while it was open");
    } else {
        log_error("cannot save the open store: %s", syserr_text(e));
    }
    watch.fatal(NULL, "the store's file was deleted or replaced");
}

static void *run(void *arg)
{
    bool replaced = false;
    for (;;) {
        (void)usleep(ROUND_MS * 1000);
        check_loops();
        check_file();
        if (!replaced && !store_is_damaged(watch.store)) {
            store_directory_drop_set_aside(watch.dir);
            replaced = true;
        }
    }
    return arg;
}

static enum err start_timer(uv_loop_t *loop, uv_timer_t *timer)
{
    int code = uv_timer_init(loop, timer);
    if (code == 0) {
        code = uv_timer_start(timer, on_timer, 0, (uint64_t)ROUND_MS * 4);
    }
    REQUIRE(code == 0, syserr_code(code, "start the store's timer"));
    uv_unref((uv_handle_t *)timer);
    return ERR_OK;
}

enum err store_watch_start(struct store *store,
                           uv_loop_t *serving,
                           uv_loop_t *consensus,
                           void (*fatal)(void *arg, const char *reason))
{
    pthread_t thread;
    watch.store = store;
    watch.fatal = fatal;
    TRY(start_timer(serving, &watch.timer[0]));
    TRY(start_timer(consensus, &watch.timer[1]));
    const int code = pthread_create(&thread, NULL, run, NULL);
    REQUIRE(code == 0, syserr_code(code, "start the thread that watches the store"));
    (void)pthread_detach(thread);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The entry point of ringkeep-hsm, the core: `keeper --workers N [--isolated]` runs the key
 * manager, and `worker --index I [--lanes HOW]` runs a worker. Only ringkeep-run starts it, and
 * passes the descriptors (for the key manager, see hsm-sim/core/keymgr/process.h). A worker gets 3
 * (key manager socket), 4 (ring), and 5 and 6 (its eventfds). HOW selects the multi-buffer library:
 * `given` for descriptor 7, `yes` for the system's, `no` for none. The last descriptor is a socket
 * to the launcher, for module processes. */
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/syserr.h"
#include "hsm-sim/core/sandbox/sandbox.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/core/keymgr/process.h"
#include "hsm-sim/core/multibuf/multibuf.h"
#include "hsm-sim/core/worker/loop.h"

#define WORKER_FDS 7
#define MULTIBUF_FD WORKER_FDS
#define WORKER_MEMORY ((size_t)96 * 1024 * 1024)

static struct worker_loop *running; /* for the signal handler */

static void on_stop(int number)
{
    (void)number;
    worker_loop_stop(running);
}

static int refuse_worker(const char *why)
{
    log_error("%s", why);
    return HSM_NO_RESTART;
}

/* Enables multi-buffer batches if possible. Otherwise each request is computed separately. */
static void open_multibuf(bool given)
{
    const bool used = worker_loop_use_multibuf(running, given ? MULTIBUF_FD : MULTIBUF_OF_SYSTEM);
    log_info(used ? "multi-buffer batches enabled"
                  : "multi-buffer batches disabled: the library or processor support is missing");
    if (given) {
        (void)close(MULTIBUF_FD);
    }
}

static int run_worker(const char *multibuf)
{
    static const int ring[3] = { 4, 5, 6 };
    const struct sigaction stop = { .sa_handler = on_stop };
    char why[512] = "";
    log_init("worker", LOG_LEVEL_INFO, false);
    const bool given = strcmp(multibuf, "given") == 0;
    const int launcher = given ? MULTIBUF_FD + 1 : WORKER_FDS;
    const bool has_launcher = isfdtype(launcher, S_IFSOCK) == 1;
    if (sandbox_begin(has_launcher ? launcher + 1 : launcher) != ERR_OK) {
        return refuse_worker("the sandbox cannot be prepared");
    }
    if (sandbox_lock(WORKER_MEMORY, why, sizeof why) != ERR_OK) {
        return refuse_worker(why);
    }
    enum err e = worker_loop_open(clock_system(), ring, 3, &running);
    if (e == ERR_OK && has_launcher) {
        e = worker_loop_use_modules(running, launcher);
    }
    if (e != ERR_OK) {
        log_error("cannot start the worker: %s", syserr_text(e));
        return HSM_RESTART;
    }
    if (strcmp(multibuf, "no") != 0) {
        open_multibuf(given);
    }
    if (sigaction(SIGTERM, &stop, NULL) != 0 || sandbox_seal() != ERR_OK) {
        return refuse_worker("the sandbox cannot be sealed");
    }
    log_info("worker ready");
    int code = worker_loop_run(running);
    worker_loop_close(running);
    return code;
}

/* Parses a number from 0 to max. Returns -1 if the text is anything else. */
static int parse_number(const char *text, unsigned max)
{
    char *rest = NULL;
    unsigned long n = ULONG_MAX;
    if (text != NULL) {
        n = strtoul(text, &rest, 10);
    }
    if (n <= max && rest != text && *rest == 0) {
        return (int)n;
    }
    return -1;
}

int main(int argc, char **argv)
{
    const char *what = argc > 3 ? argv[1] : "";
    const bool control = argc > 5 && strcmp(argv[4], "--control") == 0;
    const int last = control ? 6 : 4;
    const bool isolated = argc == last + 1 && strcmp(argv[last], "--isolated") == 0;
    int number = -1;
    if (argc > 3) {
        number = parse_number(argv[3], LIMIT_WORKERS);
    }
    if (strcmp(what, "keeper") == 0 && (argc == last || isolated) && number > 0 &&
        strcmp(argv[2], "--workers") == 0) {
        return hsm_keymgr_run((unsigned)number, isolated, control ? argv[5] : NULL);
    }
    if (argc == 3 && strcmp(argv[1], "check") == 0) {
        return hsm_keymgr_check(argv[2]);
    }
    const bool multibuf = argc == 6 && strcmp(argv[4], "--lanes") == 0;
    if (strcmp(what, "worker") == 0 && (argc == 4 || multibuf) && number >= 0 &&
        strcmp(argv[2], "--index") == 0) {
        return run_worker(multibuf ? argv[5] : "no");
    }
    (void)fprintf(stderr,
                  "usage: ringkeep-hsm %s --workers N [--control HOW] [--isolated]\n"
                  "       ringkeep-hsm worker --index I [--lanes given|yes|no]\n"
                  "       ringkeep-hsm check DIR\n",
                  "keeper");
    return HSM_CONFIG;
}

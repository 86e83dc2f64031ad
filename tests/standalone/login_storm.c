/* SPDX-License-Identifier: Apache-2.0 */
/* Logs many processes in to one role at once, each over its own connections, as happens after a
 * recovery. Prints how many failed and when the last one succeeded. Fails if any was refused or the
 * last took longer than MAX_MS. A login that times out on a busy machine is retried, as a
 * supervisor would do.
 *
 *   login_storm CONF KEYRING PIN_FILE PROGRAMS [MAX_MS] */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "client/link/internal.h"
#include "tests/lib/fixture/client.h"
#include "tests/lib/retried.h"

#define PROGRAMS 1000u
#define STARTS 5u

struct outcome {
    int error;
    unsigned retries; /* number of retries */
    uint64_t took_ms;
    char text[128];
};

static bool too_busy(int error)
{
    return error == RINGKEEP_ERR_TIMEOUT || error == RINGKEEP_ERR_UNREACHABLE ||
           error == RINGKEEP_ERR_NO_QUORUM;
}

static void log_in(char **argv, int gate, struct outcome *out)
{
    struct client_fixture fixture = { 0 };
    char byte;
    (void)!read(gate, &byte, 1); /* blocks until the parent releases all children */
    const uint64_t start = clock_mono_ms(clock_system());
    do {
        retried_if(out->retries > 0, "a login failed: %s", ringkeep_error_text(out->error));
        ringkeep_close(fixture.client);
        fixture.client = NULL;
        out->error = client_fixture_open(&fixture, argv[1], argv[2], argv[3]);
    } while (too_busy(out->error) && ++out->retries < STARTS);
    out->took_ms = clock_mono_ms(clock_system()) - start;
    (void)snprintf(out->text, sizeof out->text, "%s: %s", ringkeep_error_text(out->error),
                   ringkeep_last_text());
    ringkeep_close(fixture.client);
}

static int report(const struct outcome *all, unsigned count, uint64_t max_ms)
{
    unsigned failed = 0, retries = 0;
    uint64_t last = 0;
    for (unsigned i = 0; i < count; i++) {
        last = all[i].took_ms > last ? all[i].took_ms : last;
        failed += all[i].error == 0 ? 0 : 1;
        retries += all[i].retries;
        if (all[i].error != 0 && failed <= 5) {
            printf("program %u after %llu ms: %s\n", i, (unsigned long long)all[i].took_ms,
                   all[i].text);
        }
    }
    printf("%u logins at once, %u failed, %u begun again, the last was in after %llu ms\n", count,
           failed, retries, (unsigned long long)last);
    return failed == 0 && last <= max_ms ? 0 : 1;
}

int main(int argc, char **argv)
{
    int gate[2];
    const unsigned count = argc < 5 ? 0 : (unsigned)strtoul(argv[4], NULL, 10);
    const uint64_t max_ms = argc < 6 ? UINT64_MAX : strtoull(argv[5], NULL, 10);
    struct outcome *all = mmap(NULL, PROGRAMS * sizeof *all, PROT_READ | PROT_WRITE,
                               MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (count == 0 || count > PROGRAMS || all == MAP_FAILED || pipe(gate) != 0) {
        return 2;
    }
    for (unsigned i = 0; i < count; i++) {
        all[i].error = -1; /* counts as a failure if the child dies */
        if (fork() == 0) {
            (void)close(gate[1]);
            log_in(argv, gate[0], &all[i]);
            _exit(0);
        }
    }
    (void)sleep(2);
    (void)close(gate[1]);
    while (wait(NULL) > 0) {
    }
    return report(all, count, max_ms);
}

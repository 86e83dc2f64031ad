/* SPDX-License-Identifier: Apache-2.0 */
/* Creates P-256 keys in a keyring from several threads, and prints each acknowledged key as "acked
 * HEX MILLISECONDS" (CLOCK_MONOTONIC). A library error is printed as "error N TEXT" and stops that
 * thread.
 *
 *   key_generator CONF KEYRING PIN_FILE SECONDS THREADS [STOP [PAUSE_MS]]
 *
 * The run ends early once the file STOP exists. Each thread sleeps PAUSE_MS after each key. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "tests/lib/fixture/client.h"

static struct client_fixture fixture;
static time_t end;
static const char *stop_path; /* the STOP file, or NULL */
static useconds_t pause_us;
static pthread_mutex_t print_lock = PTHREAD_MUTEX_INITIALIZER;
static int failures;

static void *make(void *arg)
{
    (void)arg;
    while (time(NULL) < end && (stop_path == NULL || access(stop_path, F_OK) != 0)) {
        uint8_t id[16];
        char hex[33];
        const int error = client_fixture_make_p256(&fixture, id);
        (void)pthread_mutex_lock(&print_lock);
        if (error == 0) {
            printf("acked %s %llu\n", hex_from(bytes_of(id, 16), hex),
                   (unsigned long long)clock_mono_ms(clock_system()));
        } else {
            printf("error %d %s\n", error, ringkeep_error_text(error));
            failures++;
        }
        (void)fflush(stdout);
        (void)pthread_mutex_unlock(&print_lock);
        if (error != 0) {
            break;
        }
        (void)usleep(pause_us);
    }
    return NULL;
}

int main(int argc, char **argv)
{
    pthread_t threads[16];
    if (argc < 6 || argc > 8) {
        return 2;
    }
    stop_path = argc > 6 ? argv[6] : NULL;
    pause_us = argc > 7 ? (useconds_t)strtoul(argv[7], NULL, 10) * 1000 : 0;
    if (client_fixture_open(&fixture, argv[1], argv[2], argv[3]) != 0) {
        return 1;
    }
    end = time(NULL) + strtol(argv[4], NULL, 10);
    const long count = strtol(argv[5], NULL, 10) % 17;
    for (long i = 0; i < count; i++) {
        if (pthread_create(&threads[i], NULL, make, NULL) != 0) {
            return 1;
        }
    }
    for (long i = 0; i < count; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    ringkeep_close(fixture.client);
    return failures == 0 ? 0 : 1;
}

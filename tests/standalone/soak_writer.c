/* SPDX-License-Identifier: Apache-2.0 */
/* Load generator for `make soak`. Threads create and destroy AES keys as fast as possible, and one
 * signs, until WRITES writes are acknowledged. The keyring's contents are then compared with what
 * was acknowledged.
 *
 * Each line on stdin prints the longest gaps between acknowledged writes and between signatures
 * since the previous line: "gap write_ms=N sign_ms=N writes=N". The final line is
 *   "acknowledged N lost N back N unknown N errors N signatures N"
 * lost counts created keys that are missing, back counts destroyed keys that still exist, and
 * unknown counts writes without a reply.
 *
 *   soak_writer CONF KEYRING PIN_FILE WRITES */
#include <pthread.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#include "base/clock.h"
#include "base/err.h"
#include "client/include/ringkeep.h"
#include "tests/lib/fixture/client.h"
#include "tests/lib/retried.h"

#define WRITERS 32u
#define HELD 64u /* keys that a writer keeps alive */

struct held {
    uint8_t id[16];
    bool there, doubtful; /* doubtful means that a destroy had no known outcome */
};
struct writer {
    pthread_t thread;
    struct held key[HELD];
};

static struct client_fixture fixture;
static struct writer writers[WRITERS];
static uint64_t wanted;
static atomic_ulong acknowledged, unknown, errors, signatures;
static atomic_ulong write_at_ms, write_gap_ms, sign_at_ms, sign_gap_ms;

static void raise_to(atomic_ulong *maximum, unsigned long value)
{
    unsigned long old = atomic_load(maximum);
    while (value > old && !atomic_compare_exchange_weak(maximum, &old, value)) {
    }
}

/* Records a success, and updates the longest gap between successes. */
static void note(atomic_ulong *at_ms, atomic_ulong *gap_ms)
{
    const unsigned long now = clock_mono_ms(clock_system());
    const unsigned long before = atomic_exchange(at_ms, now);
    raise_to(gap_ms, now > before ? now - before : 0);
}

/* Counts a write's result. Returns false if it failed or its outcome is unknown. */
static bool was_written(int error)
{
    if (error == ERR_OK) {
        (void)atomic_fetch_add(&acknowledged, 1);
        note(&write_at_ms, &write_gap_ms);
        return true;
    }
    (void)atomic_fetch_add(error == ERR_UNKNOWN_OUTCOME ? &unknown : &errors, 1);
    return false;
}

static void *run_writer(void *arg)
{
    struct writer *w = arg;
    for (unsigned turn = 0; atomic_load(&acknowledged) < wanted; turn++) {
        struct held *k = &w->key[turn % HELD];
        if (k->there) {
            const int error = ringkeep_destroy(fixture.client, fixture.keyring_id, k->id);
            const bool gone = error == ERR_NOTFOUND && k->doubtful; /* the last attempt succeeded */
            k->doubtful = !gone && !was_written(error);
            k->there = k->doubtful;
        }
        if (!k->there) {
            k->there = was_written(client_fixture_make_aes(&fixture, k->id));
        }
    }
    return NULL;
}

static void *run_signer(void *arg)
{
    uint8_t id[16];
    (void)arg;
    while (client_fixture_make_p256(&fixture, id) != ERR_OK &&
           atomic_load(&acknowledged) < wanted) {
        retried("the signing key was not generated");
    }
    atomic_store(&sign_at_ms, clock_mono_ms(clock_system()));
    while (atomic_load(&acknowledged) < wanted) {
        if (client_fixture_sign(&fixture, id) == ERR_OK) {
            note(&sign_at_ms, &sign_gap_ms);
            (void)atomic_fetch_add(&signatures, 1);
        } else {
            (void)atomic_fetch_add(&errors, 1);
        }
        (void)usleep(2000);
    }
    return NULL;
}

static void answer_lines(void)
{
    char line[64];
    struct pollfd in = { 0, POLLIN, 0 };
    while (atomic_load(&acknowledged) < wanted) {
        if (poll(&in, 1, 100) <= 0) {
            continue;
        }
        if (fgets(line, sizeof line, stdin) == NULL) {
            in.fd = -1;
            continue;
        }
        printf("gap write_ms=%lu sign_ms=%lu writes=%lu\n", atomic_exchange(&write_gap_ms, 0),
               atomic_exchange(&sign_gap_ms, 0), atomic_load(&acknowledged));
        (void)fflush(stdout);
    }
}

/* -- the final comparison -- */

struct count {
    uint8_t (*id)[16];
    size_t size, capacity;
};

static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, 16);
}

static bool on_listed(void *arg, const struct ringkeep_object *o)
{
    struct count *c = arg;
    if (o->is_private && c->size < c->capacity) {
        memcpy(c->id[c->size++], o->object_id, 16);
    }
    return true;
}

static bool compare(unsigned long *lost, unsigned long *back)
{
    struct count c = { .capacity = 4u * WRITERS * HELD };
    size_t known = 1; /* the signer's key */
    c.id = calloc(c.capacity, sizeof *c.id);
    if (c.id == NULL ||
        ringkeep_find_linearizable(fixture.client, fixture.keyring_id, on_listed, &c) != ERR_OK) {
        return false;
    }
    qsort(c.id, c.size, sizeof *c.id, by_id);
    for (unsigned i = 0; i < WRITERS * HELD; i++) {
        const struct held *k = &writers[i / HELD].key[i % HELD];
        const bool is_there = k->there && bsearch(k->id, c.id, c.size, sizeof *c.id, by_id) != NULL;
        *lost += k->there && !k->doubtful && !is_there;
        known += is_there;
    }
    /* Each unacknowledged creation may have left a key whose id is unknown. */
    const size_t maximum = known + atomic_load(&unknown) + atomic_load(&errors);
    *back = c.size > maximum ? c.size - maximum : 0;
    free(c.id);
    return true;
}

int main(int argc, char **argv)
{
    pthread_t signer;
    unsigned long lost = 0, back = 0;
    if (argc != 5 || client_fixture_open(&fixture, argv[1], argv[2], argv[3]) != ERR_OK) {
        return 2;
    }
    wanted = strtoull(argv[4], NULL, 10);
    atomic_store(&write_at_ms, clock_mono_ms(clock_system()));
    atomic_store(&sign_at_ms, clock_mono_ms(clock_system()));
    bool good = pthread_create(&signer, NULL, run_signer, NULL) == 0;
    for (unsigned i = 0; i < WRITERS && good; i++) {
        good = pthread_create(&writers[i].thread, NULL, run_writer, &writers[i]) == 0;
    }
    if (!good) {
        return 1;
    }
    answer_lines();
    (void)pthread_join(signer, NULL);
    for (unsigned i = 0; i < WRITERS; i++) {
        (void)pthread_join(writers[i].thread, NULL);
    }
    good = compare(&lost, &back);
    printf("acknowledged %lu lost %lu back %lu unknown %lu errors %lu signatures %lu%s\n",
           atomic_load(&acknowledged), lost, back, atomic_load(&unknown), atomic_load(&errors),
           atomic_load(&signatures), good ? "" : " NOT LISTED");
    ringkeep_close(fixture.client);
    return good && lost == 0 && back == 0 ? 0 : 1;
}

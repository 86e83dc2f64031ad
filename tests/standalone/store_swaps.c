/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from eight threads while a store switches to another member's state 200 times
 * (docs/internals/replication.md 10). No reader may lose its memory map, and each must see only
 * complete states that never go backward. Arguments: swaps, threads. */
#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tests/lib/keyring_fixture.h"

enum { THREADS_MAX = 16, OBJECTS = 40 };

static struct keyring_fixture source, target;
static _Atomic bool stop, swapping;
static _Atomic uint64_t reads;

static void must(enum err e, const char *what)
{
    if (e != ERR_OK) {
        (void)printf("not ok %s: %s\n", what, err_name(e));
        exit(1);
    }
}

/* Reads all objects through one view. Checks their count, and that the index has not decreased. */
static void read_once(uint64_t *last)
{
    STORE_VIEW_SCOPED *v = NULL;
    STORE_CURSOR_SCOPED *c = NULL;
    struct bytes key, value;
    uint64_t sum = 0, rows = 0;
    must(store_view_open(target.store, &v), "a view");
    const uint64_t index = store_view_index(v);
    must(store_cursor_open(v, STORE_OBJECTS, bytes_of(NULL, 0), bytes_of(NULL, 0), &c), "a cursor");
    while (store_cursor_next(c, &key, &value) == ERR_OK) {
        for (size_t i = 0; i < value.size; i++) {
            sum += value.data[i];
        }
        rows++;
    }
    if (rows != store_count(v, STORE_OBJECTS) || index < *last || sum == 0) {
        (void)printf("not ok a reader saw %lu rows at index %lu after %lu\n", rows, index, *last);
        exit(1);
    }
    *last = index;
    atomic_fetch_add(&reads, 1);
}

static void rest(long ms)
{
    (void)nanosleep(&(struct timespec){ 0, ms * 1000000 }, NULL);
}

/* Reads continuously during a swap, and otherwise pauses so that the next copy is prepared
 * quickly. */
static void *reader(void *arg)
{
    uint64_t last = 0;
    (void)arg;
    while (!atomic_load(&stop)) {
        read_once(&last);
        if (!atomic_load(&swapping)) {
            rest(20);
        }
    }
    return NULL;
}

static void adopt(struct store_staged **g)
{
    const uint64_t before = atomic_load(&reads);
    atomic_store(&swapping, true);
    while (atomic_load(&reads) < before + 10 * THREADS_MAX) {
        rest(1);
    }
    must(store_adopt(target.store, g), "an adoption");
    atomic_store(&swapping, false);
}

static void create(struct keyring_fixture *f, unsigned object)
{
    sample_objects_create(&f->command, &f->sample, 1, object, 1);
    must(fixture_apply(f), "an object");
    fixture_commit(f);
}

static void swap_once(unsigned round)
{
    struct store_staged *g = NULL;
    struct store_copy copy;
    char text[128], command[2 * STORE_PATH + 8u];
    create(&source, OBJECTS + 1 + round);
    must(store_copy_make(source.store, &copy), "a copy");
    must(store_stage_begin(target.store, copy.size, &g), "a staged store");
    (void)snprintf(command, sizeof(command), "cp %s %s", copy.path, store_stage_path(g));
    const int rc = system(command);
    assert(rc == 0);
    store_copy_drop(&copy);
    must(store_stage_check(g, text, sizeof(text)), "a check");
    adopt(&g);
}

int main(int argc, char **argv)
{
    const unsigned swaps = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 200;
    const unsigned count = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 8;
    pthread_t threads[THREADS_MAX];
    assert(count <= THREADS_MAX);
    fixture_keyring(&source, 0);
    fixture_commit(&source); /* never hold both write locks, or TSan infers a lock order */
    fixture_keyring(&target, 0);
    fixture_commit(&target);
    for (unsigned i = 1; i <= OBJECTS; i++) {
        create(&source, i);
    }
    create(&target, 1);
    for (unsigned i = 0; i < count; i++) {
        const int rc = pthread_create(&threads[i], NULL, reader, NULL);
        assert(rc == 0);
    }
    for (unsigned i = 0; i < swaps; i++) {
        swap_once(i);
    }
    atomic_store(&stop, true);
    for (unsigned i = 0; i < count; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    (void)printf("ok %u state swaps keep %u readers consistent (%lu reads)\n", swaps, count,
                 atomic_load(&reads));
    fixture_close(&source);
    fixture_close(&target);
    return 0;
}

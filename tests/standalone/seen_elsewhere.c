/* SPDX-License-Identifier: Apache-2.0 */
/* Tests read-your-writes across members (docs/internals/replication.md 18). A key is created on one
 * member, found and used on another by a client that knows the reply's index, and used on the
 * first. Affinity groups pin each client to its member. After each round, a block is written with
 * fdatasync next to the members' directories.
 *
 * Prints "misses N of COUNT at MEMBER and MEMBER", then the median and 99th percentile, in
 * milliseconds, of a signature right after key creation and of fdatasync.
 *
 *   seen_elsewhere CONF CONF_ELSEWHERE KEYRING PIN_FILE COUNT FILE */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "client/link/state.h"
#include "tests/lib/fixture/client.h"

#define MAX_ROUNDS 100000u
#define SPARE 2000u /* extra rounds, to replace those that do not count */

static struct client_fixture here, there;

struct times {
    const char *what;
    uint64_t us[MAX_ROUNDS];
    unsigned count;
};
static struct times same = { .what = "sign at the same member" };
static struct times other = { .what = "sign at the other member" };
static struct times disk = { .what = "fdatasync" };

static uint64_t now_us(void)
{
    return clock_system()->mono_ns(clock_system()->impl) / 1000;
}

static void note(struct times *t, uint64_t since_us)
{
    t->us[t->count++] = now_us() - since_us;
}

static int by_size(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static void print(struct times *t)
{
    qsort(t->us, t->count, sizeof t->us[0], by_size);
    const size_t half = t->count / 2, p99 = t->count - 1 - t->count / 100;
    printf("%s: %.1f %.1f\n", t->what, (double)t->us[half] / 1000, (double)t->us[p99] / 1000);
}

/* -- one round --------------------------------------------------------------------------- */

static int sign(struct client_fixture *k, const uint8_t key_id[ID_SIZE], struct times *t)
{
    const uint64_t since_us = now_us();
    const int error = client_fixture_sign(k, key_id);
    note(t, since_us);
    return error;
}

struct wanted {
    const uint8_t *id;
    bool found;
};

static bool on_found(void *arg, const struct ringkeep_object *object)
{
    struct wanted *w = arg;
    w->found = w->found || memcmp(object->object_id, w->id, ID_SIZE) == 0;
    return !w->found;
}

/* Passes the first client's log index to the second, as one application would to another. */
static void report_index(void)
{
    client_lock(here.client);
    const uint64_t index = here.client->index;
    client_unlock(here.client);
    client_lock(there.client);
    there.client->index = index > there.client->index ? index : there.client->index;
    client_unlock(there.client);
}

/* Rounds alternate between searching and signing first: one awaits the catalog, one the store. */
static int round_of(unsigned number, unsigned *misses)
{
    uint8_t id[ID_SIZE];
    struct wanted w = { .id = id };
    TRY((enum err)client_fixture_make_p256(&here, id));
    report_index();
    enum err e = number % 2 == 0 ? ERR_OK : (enum err)sign(&there, id, &other);
    const enum err found = (enum err)ringkeep_find(there.client, there.keyring_id, on_found, &w);
    e = number % 2 == 0 ? (enum err)sign(&there, id, &other) : e;
    *misses += !w.found || e == ERR_NOTFOUND ? 1 : 0;
    TRY(found);
    TRY(e == ERR_NOTFOUND ? ERR_OK : e);
    TRY((enum err)client_fixture_make_p256(&here, id));
    e = (enum err)sign(&here, id, &same);
    *misses += e == ERR_NOTFOUND ? 1 : 0;
    return e == ERR_NOTFOUND ? 0 : (int)e;
}

static bool sync_block(int fd)
{
    static const uint8_t block[4096];
    const uint64_t since_us = now_us();
    const bool good = pwrite(fd, block, sizeof block, 0) == sizeof block && fdatasync(fd) == 0;
    note(&disk, since_us);
    return good;
}

/* -- the clients --------------------------------------------------------------------------------
 */

/* Returns the client's state, including the request count, of the member in its affinity group. */
static struct client_member own_member(struct ringkeep_client *c)
{
    struct client_member own = { .name = "nobody" };
    client_lock(c);
    for (unsigned i = 0; i < c->member_end; i++) {
        own = c->members[i].mapped && c->members[i].preferred ? c->members[i] : own;
    }
    client_unlock(c);
    return own;
}

/* A client may fail over from a slow member. Such a round is not counted, but its misses are. */
static int counted_round(unsigned *done, unsigned *misses)
{
    const uint64_t at_here = own_member(here.client).requests,
                   at_there = own_member(there.client).requests;
    const int error = round_of(*done, misses);
    if (own_member(here.client).requests > at_here &&
        own_member(there.client).requests > at_there) {
        (*done)++;
    } else {
        (void)usleep(50000);
    }
    return error;
}

int main(int argc, char **argv)
{
    const unsigned count = argc == 7 ? (unsigned)strtoul(argv[5], NULL, 10) : 0;
    unsigned misses = 0, done = 0;
    if (count == 0 || count > MAX_ROUNDS - SPARE) {
        return 2;
    }
    const int fd = open(argv[6], O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int error = client_fixture_open(&here, argv[1], argv[3], argv[4]);
    error = error == ERR_OK ? client_fixture_open(&there, argv[2], argv[3], argv[4]) : error;
    for (unsigned i = 0; done < count && i < count + SPARE && error == ERR_OK; i++) {
        error = sync_block(fd) ? counted_round(&done, &misses) : ERR_IO;
    }
    if (error != ERR_OK) {
        printf("error %d %s\n", error, ringkeep_error_text(error));
        return 1;
    }
    const struct client_member first = own_member(here.client), second = own_member(there.client);
    printf("misses %u of %u at %s and %s\n", misses, done, first.name, second.name);
    print(&same);
    print(&other);
    print(&disk);
    ringkeep_close(here.client);
    ringkeep_close(there.client);
    return 0;
}

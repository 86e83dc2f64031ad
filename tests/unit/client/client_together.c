/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what a client coordinates across calls: the ids of its writes, and the requests of its
 * threads. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/clock.h"
#include "client.pb-c.h"
#include "client/base/limits.h"
#include "client/link/state.h"
#include "client/ops.h"
#include "tests/lib/fake/fake_cluster.h"

static struct fake_cluster f;
static struct ringkeep_client *c;

static void open_all(void)
{
    const char *text = "";
    fake_cluster_open(&f, 1, 1);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
}

static void close_all(void)
{
    ringkeep_close(c);
    fake_cluster_close(&f);
}

TestSuite(client_together, .init = open_all, .fini = close_all, .timeout = 60);

Test(client_together, consecutive_writes_get_unique_ids_with_a_shared_prefix)
{
    enum { RUNS = 8, COUNT = RUNS * LIMIT_IDS_TOGETHER };
    static struct client_ids ids[COUNT];
    unsigned prefix_changes = 0;
    for (unsigned i = 0; i < COUNT; i++) {
        Ringkeep__Write write;
        client_ops_begin_write(c, &ids[i], &write);
        const uint8_t *first = ids[i - i % LIMIT_IDS_TOGETHER].object;
        cr_assert_arr_eq(ids[i].request, first, 2);
        cr_assert_arr_eq(ids[i].object, first, 2);
        cr_assert_arr_eq(ids[i].public_object, first, 2);
        cr_assert_arr_neq(ids[i].object + 2, ids[i].public_object + 2, 6);
        for (unsigned k = 0; k < i; k++) {
            cr_assert_arr_neq(ids[i].request + 2, ids[k].request + 2, ID_SIZE - 2);
            cr_assert_arr_neq(ids[i].object + 2, ids[k].object + 2, ID_SIZE - 2);
        }
        prefix_changes += i > 0 && memcmp(ids[i].object, ids[i - 1].object, 2) != 0 ? 1 : 0;
    }
    cr_expect_geq(prefix_changes, RUNS / 2);
}

Test(client_together, sending_waits_only_a_limited_time_for_a_woken_thread)
{
    struct client_wakeup rung = { 0 };
    struct client_sleeper never_runs = { .wakeup = &rung, .event = -1 };
    struct ringkeep_slot slot;
    size_t count = 0;
    cr_assert_eq(ringkeep_slots(c, &slot, 1, &count), ERR_OK);
    c->mux.sleepers = &never_runs;
    const uint64_t before = clock_mono_ms(clock_system());
    cr_expect_eq(ringkeep_slots(c, &slot, 1, &count), ERR_OK);
    cr_expect_geq(clock_mono_ms(clock_system()), before + LIMIT_SEND_TOGETHER_MS);
    c->mux.sleepers = NULL;
}

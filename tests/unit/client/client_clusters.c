/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a client that uses several clusters, against scripted members. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "client/base/limits.h"
#include "client/link/internal.h"
#include "proto/frame.h"
#include "tests/lib/fake/fake_cluster.h"
#include "tests/lib/in_time.h"
#include "tests/lib/retried.h"

static struct fake_cluster f;
static struct ringkeep_client *c;

static int login_at(const struct fake_cluster *at)
{
    return ringkeep_login(c, at->keyring_id, RINGKEEP_ROLE_KRCO, at->password,
                          strlen(at->password));
}

static int sign_at(const struct fake_cluster *at)
{
    static const uint8_t id[16] = { 1 };
    const struct ringkeep_key key = { .object_id = id };
    char out[16] = "";
    size_t size = sizeof(out);
    return ringkeep_operate(c, at->keyring_id, RINGKEEP_SIGN, &key, 1, NULL, 0, "data", 4, NULL, 0,
                            out, &size);
}

/* Starts two clusters, and opens a client whose configuration has the second as [cluster 3]. */
static void open_two(struct fake_cluster *second)
{
    char hex[33];
    const char *text = "";
    fake_cluster_open(&f, 1, 1);
    fake_cluster_open(second, 1, 1);
    FILE *file = fopen(fake_cluster_path(&f, "ringkeep.conf"), "a");
    cr_assert_not_null(file);
    (void)fprintf(file, "[cluster 3]\nid = %s\nmember = %s\nfolder = %s\n",
                  hex_from(bytes_of(second->cluster_id, ID_SIZE), hex), second->member[0].address,
                  second->directory);
    (void)fclose(file);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
}

/* Returns whether `want` slots are listed within `call_ms`. A cluster that is down may use up the
 * entire timeout, so a call that a busy machine delayed is repeated. */
static bool has_slots_within(unsigned call_ms, size_t want)
{
    struct ringkeep_slot slots[4];
    ringkeep_set_call_ms(c, call_ms);
    for (unsigned attempts = 0; attempts < IN_TIME_ATTEMPTS; attempts++) {
        retried_if(attempts > 0, "%zu slots were not listed within %u ms", want, call_ms);
        size_t count = 0;
        if (ringkeep_slots(c, slots, 4, &count) == ERR_OK && count == want) {
            return true;
        }
    }
    return false;
}

Test(client_clusters, keyrings_of_two_clusters_are_slots_of_one_client, .timeout = 60)
{
    static struct fake_cluster second;
    struct ringkeep_slot slots[4];
    size_t count = 0;
    open_two(&second);
    cr_assert_eq(ringkeep_slots(c, slots, 4, &count), ERR_OK, "%s", ringkeep_last_text());
    cr_assert_eq(count, 2);
    cr_expect_eq(slots[0].slot, 7);
    cr_expect_eq(slots[1].slot, 3 * (uint64_t)LIMIT_CLUSTER_SLOTS + 7);
    cr_expect_eq(login_at(&second), ERR_OK, "%s", ringkeep_last_text());
    cr_expect_eq(sign_at(&second), ERR_OK);
    cr_expect_eq(sign_at(&f), ERR_LOGIN_REQUIRED, "each cluster has its own login");
    cr_expect_eq(login_at(&f), ERR_OK);
    cr_expect_eq(sign_at(&f), ERR_OK);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_SIGN), 2, "one of them refused");
    cr_expect_geq(fake_cluster_seen(&second, 0, FRAME_SIGN), 1);
    fake_cluster_stop(&second, 0); /* the first cluster still works; both slots stay listed */
    struct in_time t = { .limit_ms = 500 };
    do {
        in_time_start(&t);
        cr_expect_eq(sign_at(&f), ERR_OK);
        (void)in_time_stop(&t);
    } while (in_time_again(&t));
    cr_expect(has_slots_within(500, 2));
    ringkeep_close(c);
    fake_cluster_close(&f);
    fake_cluster_close(&second);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the replicated last uses of keys. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/store/last_use.h"
#include "keyring/store/query.h"
#include "proto/stored/destroys.h"
#include "proto/use_clients.h"
#include "proto/wire.h"
#include "tests/lib/keyring_fixture.h"

#define DO(op, ...)                                                                                \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), ERR_OK, #op ": %s", err_name(f.last.error));               \
    } while (0)

static struct keyring_fixture f;
static uint8_t keyring[ID_SIZE];

static uint64_t rows(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    return store_count(view, STORE_LAST_USES);
}

static uint64_t last_use(uint64_t handle)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    ROW_SCOPED Ringkeep__LastUseRow *row = NULL;
    cr_assert_eq(last_use_get(view, keyring, handle, &row), ERR_OK);
    return row == NULL ? 0 : row->last_s;
}

static struct last_use_period period(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    struct last_use_period p = { 0 };
    const enum err e = last_use_since(view, keyring, &p);
    cr_assert(e == ERR_OK || e == ERR_NOTFOUND);
    return p;
}

/* Object 1 is from before the upgrade, and object 2 from after it. */
static void begin(void)
{
    sample_id(keyring, 'K', 1);
    fixture_keyring(&f, 0);
    DO(cluster_raise, 8, 1);
    DO(objects_create, 1, 1, 1);
    cr_assert(rows() == 0 && period().since_s == 0, "release 0.6.0 must have the same state");
    DO(cluster_raise, 9, 1);
    DO(objects_create, 1, 2, 1);
}

static void end(void)
{
    fixture_close(&f);
}

TestSuite(keyring_last_use, .init = begin, .fini = end, .timeout = 60);

Test(keyring_last_use, the_later_use_wins_and_caches_remain_valid)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    const uint64_t changed = f.index;
    DO(uses_report, 1, 1, 10, false);
    DO(uses_report, 1, 1, 500, false);
    cr_expect_eq(last_use(1), f.sample.stamp_s - 10);
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    cr_assert_eq(query_keyring(view, keyring, &row), ERR_OK);
    cr_expect_eq(row->changed_index, changed);
}

Test(keyring_last_use, a_late_report_leaves_no_row_behind)
{
    DO(object_destroy, 1, 2);
    DO(uses_report, 1, 2, 0, false);
    DO(uses_report, 7, LAST_USE_OF_KEYRING, 0, false);
    cr_expect_eq(rows(), 0);
}

Test(keyring_last_use, a_deleted_key_keeps_its_row_until_it_is_purged)
{
    f.sample.edit = sample_with_key_grace;
    DO(keyring_activate, 1, 3, 1);
    DO(object_destroy_as, 1, 2, DESTROYS_OBJECT);
    DO(uses_report, 1, 2, 0, false);
    cr_expect_eq(last_use(2), f.sample.stamp_s);
    DO(objects_purge, 1, 3, true);
    cr_expect_eq(rows(), 0);
}

Test(keyring_last_use, a_loss_moves_the_start_of_what_is_known)
{
    cr_expect_eq(period().since_s, f.sample.stamp_s);
    f.sample.stamp_s += 100;
    DO(uses_report, 1, LAST_USE_OF_KEYRING, 0, false);
    cr_expect_eq(period().since_s, f.sample.stamp_s + 1);
    f.sample.stamp_s += 100;
    DO(uses_report, 1, 1, 0, true);
    cr_expect_eq(period().since_s, f.sample.stamp_s + 1);
}

Test(keyring_last_use, a_crash_keeps_the_time_at_which_recording_began)
{
    const uint64_t upgrade_s = f.sample.stamp_s;
    f.sample.stamp_s += 100;
    DO(uses_report, 1, 1, 0, true);
    cr_expect_eq(period().begun_s, upgrade_s);
    DO(cluster_clock, upgrade_s + 50);
    cr_expect_eq(period().begun_s, upgrade_s + 51, "after a wrong clock, it begins again");
    DO(uses_report, 1, LAST_USE_OF_KEYRING, 0, false);
    cr_expect_eq(period().begun_s, f.sample.stamp_s + 1, "and after dropped uses");
}

Test(keyring_last_use, a_wrong_clock_leaves_no_use_in_the_future)
{
    DO(uses_report, 1, 1, -1000000, false);
    cr_expect_eq(last_use(1), f.sample.stamp_s + LAST_USE_STEP_S);
    DO(cluster_clock, f.sample.stamp_s - 50);
    cr_expect_eq(last_use(1), f.sample.stamp_s - 50);
}

/* -- cluster version 10 -- */

static uint32_t kind;
static uint64_t reported_s;

static void as_kind(void *op)
{
    Ringkeep__ReportedUse *use = ((Ringkeep__UsesReport *)op)->uses[0];
    use->has_kind = 1;
    use->kind = kind;
}

static void from_member(void *op)
{
    static uint8_t id[ID_SIZE];
    Ringkeep__UsesReport *m = op;
    sample_id(id, 'M', 1);
    m->has_member_id = m->has_reported_s = 1;
    m->member_id = (ProtobufCBinaryData){ ID_SIZE, id };
    m->reported_s = reported_s;
}

static void with_reported(void *op)
{
    Ringkeep__SignedHeartbeatPut *m = op;
    m->has_reported_s = 1;
    m->reported_s = reported_s;
}

static struct use_gaps gaps(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    struct use_gaps g = { 0 };
    cr_assert_eq(last_use_gaps(view, &g), ERR_OK);
    return g;
}

static void crash(void)
{
    reported_s = 0;
    f.sample.edit = from_member;
    DO(uses_report, 1, 1, 0, true);
}

Test(keyring_last_use, a_refusal_is_kept_beside_the_use)
{
    ROW_SCOPED Ringkeep__LastUseRow *row = NULL;
    uint64_t since_s = 0;
    DO(cluster_raise, 10, 1);
    DO(uses_report, 1, 1, 50, false);
    for (kind = LAST_USE_REFUSED; kind < LAST_USE_KINDS; kind++) {
        f.sample.edit = as_kind;
        DO(uses_report, 1, 1, 10 * (int)kind, false);
        f.sample.edit = as_kind;
        DO(uses_report, 1, 1, 500, false);
    }
    f.sample.edit = as_kind;
    sample_uses_report(&f.command, &f.sample, 1, 1, 0, false);
    cr_expect_eq(fixture_apply(&f), ERR_MALFORMED);
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    cr_assert_eq(last_use_get(view, keyring, 1, &row), ERR_OK);
    const uint64_t now_s = f.sample.stamp_s;
    cr_expect(row->last_s == now_s - 50 && row->refused_s == now_s - 10 &&
              row->fetched_s == now_s - 20);
    cr_expect(last_use_refusals_since(view, &since_s) == ERR_OK && since_s == now_s);
}

Test(keyring_last_use, version_9_has_the_rows_of_its_release_and_its_losses_stay_unbounded)
{
    const uint64_t begun_s = f.sample.stamp_s;
    f.sample.stamp_s += 1000;
    DO(signed_heartbeat_put, 1);
    DO(uses_report, 1, 1, 0, true);
    DO(member_put, 1);
    {
        STORE_VIEW_SCOPED *view = fixture_view(&f);
        cr_expect_eq(store_count(view, STORE_USES_SINCE), 2);
    }
    DO(cluster_raise, 10, 1);
    const struct use_gaps g = gaps();
    cr_expect(g.count == 1 && g.gap[0].from_s == begun_s && g.gap[0].to_s == begun_s + 1001);
}

Test(keyring_last_use, a_gap_begins_where_the_member_had_last_reported_everything)
{
    DO(cluster_raise, 10, 1);
    const uint64_t start_s = f.sample.stamp_s;
    f.sample.stamp_s += 1000;
    reported_s = start_s + 990;
    f.sample.edit = with_reported;
    DO(signed_heartbeat_put, 1);
    f.sample.stamp_s += 100;
    DO(signed_heartbeat_put, 1); /* of a member that has restarted, and has yet to report that */
    crash();
    f.sample.stamp_s += 1000;
    reported_s = f.sample.stamp_s + 5000; /* a wrong clock */
    f.sample.edit = from_member;
    DO(uses_report, 1, 1, 0, false);
    f.sample.stamp_s += 100;
    crash();
    const struct use_gaps g = gaps();
    cr_assert_eq(g.count, 2);
    cr_expect(g.gap[0].from_s == start_s + 990 && g.gap[0].to_s == start_s + 1101);
    cr_expect(g.gap[1].from_s == start_s + 2100 && g.gap[1].to_s == start_s + 2201);

    DO(cluster_clock, start_s + 50);
    cr_expect_eq(gaps().count, 0);
    f.sample.stamp_s = start_s + 3000;
    crash();
    cr_expect_eq(gaps().gap[0].from_s, 0, "times of the wrong clock bound nothing");
}

/* -- cluster version 11 -- */

static uint8_t client[DIGEST_SIZE];
static struct bytes reported;

static void by_client(void *op)
{
    Ringkeep__ReportedUse *use = ((Ringkeep__UsesReport *)op)->uses[0];
    use->client = wire_array(client, sizeof client);
    use->has_clients = reported.size > 0;
    use->clients = wire_data(reported);
}

static enum err use_by(uint8_t number, int age_s)
{
    client[0] = number;
    f.sample.edit = by_client;
    sample_uses_report(&f.command, &f.sample, 1, 1, age_s, false);
    return fixture_apply(&f);
}

static struct use_clients clients(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    ROW_SCOPED Ringkeep__LastUseRow *row = NULL;
    struct use_clients c = { 0 };
    cr_assert_eq(last_use_get(view, keyring, 1, &row), ERR_OK);
    cr_assert(use_clients_decode(wire_bytes(row->clients), &c));
    return c;
}

Test(keyring_last_use, the_last_clients_are_kept_from_version_11_on)
{
    DO(cluster_raise, 10, 1);
    cr_assert(use_by(1, 90) == ERR_OK && use_by(2, 80) == ERR_OK);
    cr_expect_eq(clients().count, 0);
    DO(cluster_raise, 11, 1);
    cr_assert(use_by(3, 85) == ERR_OK && use_by(3, 85) == ERR_OK); /* late, and repeated */
    struct use_clients c = clients();
    cr_expect(c.count == 2 && c.client[0].hash[0] == 2 && c.client[1].hash[0] == 3);
    cr_assert(use_by(4, 70) == ERR_OK && use_by(5, 60) == ERR_OK);
    cr_expect_eq(clients().more_s, 0);
    cr_assert(use_by(6, 50) == ERR_OK && use_by(7, 500) == ERR_OK);
    c = clients();
    cr_expect(c.client[0].hash[0] == 6 && c.client[3].hash[0] == 2);
    cr_expect_eq(c.more_s, f.sample.stamp_s - 85);
    const uint64_t to_s = f.sample.stamp_s - 100;
    DO(cluster_clock, to_s);
    c = clients();
    cr_expect(c.count == USE_CLIENTS && c.client[0].last_s == to_s && c.more_s == to_s);
}

Test(keyring_last_use, a_report_brings_the_clients_of_a_member)
{
    uint8_t encoded[USE_CLIENTS_SIZE];
    struct use_clients c = { 0 };
    DO(cluster_raise, 11, 1);
    (void)use_clients_add(&c, (const uint8_t[DIGEST_SIZE]){ 8 }, UINT64_MAX);
    reported = use_clients_encode(&c, encoded);
    cr_assert_eq(use_by(1, 0), ERR_OK);
    c = clients();
    cr_expect(c.count == 2 && c.client[0].last_s == f.sample.stamp_s + LAST_USE_STEP_S);
    reported.size--;
    cr_expect_eq(use_by(1, 0), ERR_MALFORMED);
}

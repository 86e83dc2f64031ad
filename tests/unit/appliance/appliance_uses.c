/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the member's table of key uses, and the counters that POLICY_COUNT_USES enables. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "appliance/state/uses_file.h"
#include "keyring/store/last_use.h"
#include "tests/lib/fixture/appliance.h"

TestSuite(uses, .timeout = 60);

static uint64_t open_session(struct appliance_fixture *k)
{
    static uint8_t id[ID_SIZE], ticket[BLOB_TICKET_SIZE];
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    sample_id(id, 'K', 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.has_ticket = 1;
    m.ticket = fixture_data(ticket, sizeof ticket);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_OPEN, &m);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    return reply->session;
}

static void count_uses(void *command)
{
    Ringkeep__KeyringPut *put = command;
    put->has_count_uses = 1;
    put->count_uses = 1;
}

static void sign(struct appliance_fixture *k, uint64_t session, unsigned object)
{
    static uint8_t id[ID_SIZE], data[32];
    Ringkeep__KeyRef key = RINGKEEP__KEY_REF__INIT;
    Ringkeep__Operate m = RINGKEEP__OPERATE__INIT;
    sample_id(id, 'O', object);
    key.has_object_id = 1;
    key.object_id = fixture_data(id, sizeof id);
    m.session = session;
    m.key = &key;
    m.mechanism = 0x1041; /* CKM_ECDSA */
    m.data = fixture_data(data, sizeof data);
    cr_assert_eq(fixture_ask(k, FRAME_SIGN, &m)->error, ERR_OK);
}

Test(uses, key_uses_are_counted_and_reported_only_when_the_policy_is_on)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct appliance_fixture *k = &fixture;
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    fixture_start(k);
    cr_assert_eq(uses_open(random_system(), &k->a.uses), ERR_OK);
    sample_no_request(&k->f.sample);
    sample_objects_create(&k->f.command, &k->f.sample, 1, 1, 2);
    fixture_apply_command(k);
    fixture_connect(k, true);
    m.session = open_session(k);
    sign(k, m.session, 1);
    cr_expect_eq(fixture_ask(k, FRAME_USES, &m)->error, ERR_POLICY);
    k->f.sample.edit = count_uses;
    sample_keyring_put(&k->f.command, &k->f.sample, 1, NULL, 3, 1);
    fixture_apply_command(k);
    k->f.sample.edit = NULL;
    for (unsigned i = 0; i < 5; i++) {
        sign(k, m.session, 1 + i / 3);
    }
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_USES, &m);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    cr_assert_eq(reply->n_uses, 2);
    cr_expect_eq(reply->uses[0]->count + reply->uses[1]->count, 5);
    cr_expect_neq(reply->uses[0]->last_s, 0);
    cr_expect_not(reply->has_after);
    free(k->a.uses);
    k->a.uses = NULL;
}

static const uint8_t one[ID_SIZE] = { 1 }, two[ID_SIZE] = { [8] = 1 }; /* equal hashes */
static struct uses *table;

static void open_table(void)
{
    cr_assert_eq(uses_open(random_system(), &table), ERR_OK);
}

static void close_table(void)
{
    free(table);
}

TestSuite(use_table, .init = open_table, .fini = close_table, .timeout = 60);

static void add(const uint8_t *keyring, uint64_t handle, uint64_t count, uint64_t now_s)
{
    struct use use = { .handle = handle, .count = count, .last_s = now_s, .client = { 7 } };
    memcpy(use.keyring_id, keyring, ID_SIZE);
    uses_add(table, &use);
}

static void ignore(void *arg, const struct use *use, const struct use_clients *clients)
{
    (void)arg;
    (void)use;
    (void)clients;
}

static void report_all(void)
{
    uses_dequeue(table, uses_peek(table, LIMIT_USES, ignore, NULL));
}

Test(use_table, keyrings_count_the_same_object_separately)
{
    struct use rows[3];
    unsigned from = 0;
    add(one, 3, 1, 1);
    add(two, 3, 1, 2);
    cr_assert_eq(uses_copy(table, (struct uses_filter){ 0 }, rows, 3, &from), 2);
    cr_expect(rows[0].count == 1 && rows[1].count == 1);
}

Test(use_table, a_full_table_keeps_recent_keys_and_admits_the_loss)
{
    static struct use all[LIMIT_USES];
    unsigned from = 0, recent = 0;
    for (unsigned i = 1; i <= 2 * LIMIT_USES; i++) {
        add(one, i, 1, i);
    }
    cr_assert_eq(uses_copy(table, (struct uses_filter){ one, true }, all, LIMIT_USES, &from),
                 LIMIT_USES);
    cr_expect_eq(from, 0);
    for (unsigned i = 0; i < LIMIT_USES; i++) {
        recent += all[i].last_s > LIMIT_USES;
    }
    cr_expect_eq(recent, LIMIT_USES);
    cr_expect_eq(uses_since(table, one), LIMIT_USES + 1);
    cr_expect_eq(uses_copy(table, (struct uses_filter){ two, true }, all, LIMIT_USES, &from), 0);
}

Test(use_table, evicting_reported_keys_loses_no_use_and_no_count)
{
    uses_start_queue(table);
    add(two, 1, 5, 1);
    for (unsigned i = 1; i <= 2 * LIMIT_USES; i++) {
        add(one, i, 0, 2);
        report_all();
    }
    cr_expect_eq(uses_since(table, one), 0);
    cr_expect_eq(uses_find(table, two, 1)->count, 5);
}

Test(use_table, a_key_is_queued_once_an_hour_even_during_its_report)
{
    uses_start_queue(table);
    add(one, 1, 0, 3600);
    report_all();
    add(one, 1, 0, 7199);
    cr_expect_eq(uses_queued(table), 0);
    add(one, 1, 0, 7200);
    cr_assert_eq(uses_peek(table, 9, ignore, NULL), 1);
    add(one, 1, 0, 10800);
    uses_dequeue(table, 1);
    cr_expect_eq(uses_queued(table), 1);
}

Test(use_table, a_keyring_that_fills_the_queue_loses_only_its_own_uses)
{
    unsigned kept = 0;
    uses_start_queue(table);
    for (unsigned i = 1; i <= LIMIT_USES; i++) {
        add(one, i, 0, 50);
    }
    cr_expect_eq(uses_since(table, one), 51);
    cr_expect_eq(uses_since(table, NULL), 0);
    for (uint8_t other[ID_SIZE] = { 2 }; other[0] < 102; other[0]++) {
        add(other, 1, 0, 60);
        kept += uses_find(table, other, 1) != NULL;
        cr_expect_eq(uses_find(table, other, 1) != NULL, uses_since(table, other) == 0);
    }
    cr_expect_geq(kept, 90); /* one keyring in 1,024 has the same share */
}

Test(use_table, the_file_is_read_once_and_only_if_it_is_intact)
{
    char path[] = "/tmp/ringkeep-uses.XXXXXX";
    cr_assert_eq(close(mkstemp(path)), 0);
    uses_start_queue(table);
    add(one, 4, 0, 50);
    uses_lose(table, 20);
    cr_assert_eq(uses_file_save(table, path), ERR_OK);
    cr_assert_eq(truncate(path, 24), 0);
    cr_expect_eq(uses_file_take(table, path), ERR_CORRUPT);
    cr_assert_eq(uses_file_save(table, path), ERR_OK);
    close_table();
    open_table();
    cr_assert_eq(uses_file_take(table, path), ERR_OK);
    cr_expect(uses_find(table, one, 4)->last_s == 50 && uses_find(table, one, 4)->client[0] == 7);
    cr_expect_eq(uses_since(table, NULL), 21);
    cr_expect_eq(uses_file_take(table, path), ERR_NOTFOUND);
}

Test(use_table, refusals_wait_until_the_cluster_keeps_them_and_are_then_queued_like_uses)
{
    const uint64_t refused = use_handle(1, LAST_USE_REFUSED);
    uses_start_queue(table);
    for (unsigned i = 2 * LIMIT_USES; i > 0; i--) {
        add(one, use_handle(i, LAST_USE_REFUSED), 0, 3600);
    }
    cr_expect(uses_queued(table) == 0 && uses_since(table, one) == 0, "no use was lost");
    cr_expect_null(uses_find(table, one, 1));
    uses_queue_all_kinds(table);
    cr_expect_eq(uses_queued(table), LIMIT_USES);
    report_all();
    add(one, refused, 0, 7199);
    cr_expect_eq(uses_queued(table), 0);
    add(one, refused, 0, 7200);
    cr_expect_eq(uses_queued(table), 1);
}

/* -- several clients -- */

static void add_by(unsigned client, uint64_t now_s)
{
    uses_add(table,
             &(struct use){ { 1 }, .client = { (uint8_t)client }, .handle = 1, .last_s = now_s });
}

static void keep_clients(void *arg, const struct use *use, const struct use_clients *clients)
{
    (void)use;
    *(struct use_clients *)arg = clients != NULL ? *clients : (struct use_clients){ 0 };
}

/* Lets clients take turns for an hour, and returns the number of reports. */
static unsigned alternate(unsigned clients, uint64_t hour, struct use_clients *reported)
{
    unsigned reports = 0;
    for (unsigned i = 0; i < LAST_USE_STEP_S; i++) {
        add_by(1 + i % clients, hour * LAST_USE_STEP_S + i);
        reports += uses_queued(table);
        uses_dequeue(table, uses_peek(table, 1, keep_clients, reported));
    }
    return reports;
}

Test(use_table, clients_that_alternate_are_reported_once_an_hour)
{
    struct use_clients reported;
    uses_start_queue(table);
    uses_queue_clients(table, true);
    cr_expect_eq(alternate(2, 10, &reported), 2);
    cr_expect_eq(alternate(2, 11, &reported), 2);
    cr_expect(reported.count == 2 && reported.more_s == 0);
    cr_expect_eq(alternate(200, 12, &reported), USE_CLIENTS + 1);
    cr_expect(reported.count == USE_CLIENTS && reported.more_s == 12 * LAST_USE_STEP_S);
    cr_expect_eq(alternate(2, 5, &reported), 1, "a clock that is set back causes no flood");
}

Test(use_table, clients_wait_until_the_cluster_keeps_them)
{
    struct use_clients reported;
    uses_start_queue(table);
    cr_expect_eq(alternate(3, 10, &reported), 1);
    cr_expect_eq(alternate(3, 11, &reported), 1);
    cr_expect_eq(reported.count, 0);
    uses_queue_clients(table, true);
    cr_expect_eq(uses_peek(table, 9, keep_clients, &reported), 1);
    cr_expect_eq(reported.count, 3);
}

Test(use_table, the_file_keeps_unreported_clients)
{
    char path[] = "/tmp/ringkeep-uses.XXXXXX";
    uint8_t before[USE_CLIENTS_SIZE], after[USE_CLIENTS_SIZE];
    cr_assert_eq(close(mkstemp(path)), 0);
    uses_start_queue(table);
    uses_queue_clients(table, true);
    for (unsigned client = 1; client <= 6; client++) {
        add_by(client, 50 + client / 2);
    }
    const struct bytes saved =
        use_clients_encode(uses_clients(table, uses_find(table, one, 1)), before);
    cr_assert_eq(uses_file_save(table, path), ERR_OK);
    close_table();
    open_table();
    cr_assert_eq(uses_file_take(table, path), ERR_OK);
    const struct use *use = uses_find(table, one, 1);
    cr_expect(use->client[0] == 6 && uses_clients(table, use)->more_s == 51);
    cr_expect(bytes_equal(saved, use_clients_encode(uses_clients(table, use), after)));
}

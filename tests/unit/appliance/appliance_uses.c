/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the per-key usage counters that POLICY_COUNT_USES enables. */
#include <criterion/criterion.h>

#include "appliance/limits.h"
#include "appliance/state/uses.h"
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

Test(uses, keyrings_count_the_same_object_id_separately)
{
    struct uses *u = NULL;
    const uint8_t keyring[2][ID_SIZE] = { { 1 }, { [8] = 1 } }; /* equal hashes */
    const uint8_t object[ID_SIZE] = { 3 };
    struct use rows[3];
    unsigned from = 0;
    cr_assert_eq(uses_open(random_system(), &u), ERR_OK);
    uses_add(u, keyring[0], object, 1);
    uses_add(u, keyring[1], object, 2);
    cr_assert_eq(uses_copy(u, NULL, rows, 3, &from), 2);
    cr_expect(rows[0].count == 1 && rows[1].count == 1);
    free(u);
}

Test(uses, a_full_usage_table_prefers_recently_used_keys)
{
    struct uses *u = NULL;
    uint8_t keyring[ID_SIZE] = { 1 }, object[ID_SIZE] = { 0 };
    static struct use all[LIMIT_USES];
    unsigned from = 0, recent = 0;
    cr_assert_eq(uses_open(random_system(), &u), ERR_OK);
    for (unsigned i = 0; i < 3 * LIMIT_USES; i++) {
        put_u32(object, i);
        random_fill(random_system(), object + 4, 12);
        uses_add(u, keyring, object, 1 + i);
    }
    const unsigned count = uses_copy(u, keyring, all, LIMIT_USES, &from);
    cr_expect_gt(count, LIMIT_USES / 4 * 3);
    cr_expect_eq(from, 0);
    for (unsigned i = 0; i < count; i++) {
        recent += all[i].last_s > LIMIT_USES ? 1 : 0;
    }
    cr_expect_gt(recent, count / 4 * 3, "%u of %u", recent, count);
    keyring[0] = 2;
    cr_expect_eq(uses_copy(u, keyring, all, LIMIT_USES, &from), 0);
    free(u);
}

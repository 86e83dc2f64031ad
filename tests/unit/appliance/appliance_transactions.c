/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how a member stages, bounds, commits and resolves transactions. */
#include <criterion/criterion.h>

#include "appliance/limits.h"
#include "appliance/state/transactions.h"
#include "proto/version.h"
#include "tests/lib/fixture/appliance.h"

static struct appliance_fixture k;
static uint64_t session;

static void start(void)
{
    static const uint8_t ticket[BLOB_TICKET_SIZE];
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    uint8_t keyring[ID_SIZE];
    fixture_start(&k);
    fixture_connect(&k, true);
    sample_objects_create(&k.f.command, &k.f.sample, 1, 1, 2);
    fixture_apply_command(&k);
    sample_id(keyring, 'K', 1);
    m.keyring_id = fixture_data(keyring, ID_SIZE);
    m.has_ticket = 1;
    m.ticket = fixture_data(ticket, sizeof ticket);
    session = fixture_ask(&k, FRAME_OPEN, &m)->session;
    k.proposals = 0;
}

static void stop(void)
{
    fixture_stop(&k);
}

TestSuite(transactions, .init = start, .fini = stop, .timeout = 60);

static const Ringkeep__Reply *step(enum transaction_step which, unsigned number)
{
    Ringkeep__Transaction m = RINGKEEP__TRANSACTION__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'R', number);
    write.request_id = fixture_data(id, ID_SIZE);
    m.session = session;
    m.step = which;
    m.number = number;
    m.write = &write;
    return fixture_ask(&k, FRAME_TRANSACTION, &m);
}

static unsigned destroy(unsigned object)
{
    Ringkeep__Destroy m = RINGKEEP__DESTROY__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'O', object);
    write.request_id = m.object_id = fixture_data(id, ID_SIZE);
    write.has_transaction = 1;
    write.transaction = 1;
    m.session = session;
    m.write = &write;
    return fixture_ask(&k, FRAME_DESTROY, &m)->error;
}

static void stage_both(void)
{
    cr_assert_eq(step(TRANSACTION_BEGIN, 1)->error, ERR_OK);
    cr_assert_eq(destroy(1), ERR_OK);
    cr_assert_eq(destroy(2), ERR_OK);
}

static void expect(uint64_t objects, unsigned retracted)
{
    fixture_spin(&k);
    STORE_VIEW_SCOPED *v = fixture_view(&k.f);
    cr_expect_eq(store_count(v, STORE_OBJECTS), objects);
    cr_expect_eq(k.calls[CORE_AUDIT_OUTCOME], retracted);
}

Test(transactions, the_core_checks_each_write_and_one_command_applies_all)
{
    stage_both();
    cr_expect_eq(destroy(3), ERR_NOTFOUND);
    expect(2, 0);
    cr_expect(step(TRANSACTION_COMMIT, 1)->has_committed);
    expect(0, 0);
    cr_expect_eq(k.calls[CORE_DESTROY_CHECK], 2);
    cr_expect_eq(k.proposals, 1);
}

Test(transactions, an_object_that_changed_after_its_check_is_a_conflict)
{
    stage_both();
    sample_object_update(&k.f.command, &k.f.sample, 1, 2, 2);
    fixture_apply_command(&k);
    cr_expect_eq(step(TRANSACTION_COMMIT, 1)->error, ERR_CONFLICT);
    expect(2, 2);
}

Test(transactions, a_new_keyring_record_voids_the_checks)
{
    stage_both();
    sample_keyring_activate(&k.f.command, &k.f.sample, 1, 3, 1);
    fixture_apply_command(&k);
    cr_expect_eq(step(TRANSACTION_COMMIT, 1)->error, ERR_CANCELLED);
    fixture_disconnect(&k);
    expect(2, 2);
}

Test(transactions, a_lost_outcome_is_found_again)
{
    stage_both();
    k.refusals = 1;
    k.lose_answer = true;
    k.propose_error = ERR_UNKNOWN_OUTCOME;
    cr_expect_eq(step(TRANSACTION_COMMIT, 1)->error, ERR_UNKNOWN_OUTCOME);
    cr_expect(step(TRANSACTION_RESOLVE, 1)->has_committed);
}

Test(transactions, a_late_commit_cannot_follow_its_resolution)
{
    stage_both();
    const Ringkeep__Reply *reply = step(TRANSACTION_RESOLVE, 1);
    cr_expect(reply->error == ERR_OK && !reply->has_committed);
    cr_expect_eq(step(TRANSACTION_COMMIT, 1)->error, ERR_CONFLICT);
    expect(2, 2);
}

Test(transactions, a_client_has_its_share_and_idle_ones_end)
{
    stage_both();
    for (unsigned i = 2; i <= LIMIT_TRANSACTIONS / LIMIT_CLIENT_SHARE; i++) {
        cr_assert_eq(step(TRANSACTION_BEGIN, i)->error, ERR_OK);
    }
    cr_expect_eq(step(TRANSACTION_BEGIN, 1000)->error, ERR_BUSY);
    k.now_ms += LIMIT_TRANSACTION_IDLE_MS;
    transactions_sweep(&k.a, NULL);
    cr_expect_null(k.a.transactions);
    cr_expect_eq(destroy(1), ERR_CANCELLED);
    expect(2, 2);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that the requests that save a round trip keep the checks of those they replace. */
#include <criterion/criterion.h>

#include "tests/lib/fixture/appliance.h"

TestSuite(shortcuts, .timeout = 60);

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_connect(k, true)

static const Ringkeep__Reply *login(struct appliance_fixture *k, bool open)
{
    static const uint8_t filler[ENVELOPE_PIN];
    uint8_t id[ID_SIZE];
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    sample_id(id, 'K', 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.role = ROLE_KRCO;
    m.challenge = m.request_id = fixture_data(filler, ID_SIZE);
    m.envelope = fixture_data(filler, ENVELOPE_PIN);
    m.has_open = m.open = open;
    return fixture_ask(k, FRAME_LOGIN, &m);
}

Test(shortcuts, only_a_correct_login_that_asks_for_it_opens_a_session)
{
    FIXTURE;
    Ringkeep__Close m = RINGKEEP__CLOSE__INIT;
    cr_expect_not(login(k, false)->has_session);
    k->answer[CORE_LOGIN] = ERR_PIN_INCORRECT;
    cr_expect_eq(login(k, true)->error, ERR_PIN_INCORRECT);
    cr_expect_eq(k->calls[CORE_OPEN], 0);
    k->answer[CORE_LOGIN] = ERR_OK;
    m.session = login(k, true)->session;
    cr_expect_eq(k->proposals, 6, "each attempt is reserved and resolved");
    cr_expect_eq(sessions_count(k->a.sessions), 1);
    cr_expect_eq(fixture_ask(k, FRAME_CLOSE, &m)->error, ERR_OK);
    cr_expect_eq(sessions_count(k->a.sessions), 0);
}

Test(shortcuts, a_login_succeeds_even_if_the_core_refuses_the_session)
{
    FIXTURE;
    k->answer[CORE_OPEN] = ERR_STC_REQUIRED;
    const Ringkeep__Reply *reply = login(k, true);
    cr_expect(reply->error == ERR_OK && reply->has_ticket && !reply->has_session);
    cr_expect_eq(sessions_count(k->a.sessions), 0);
}

static const Ringkeep__Reply *hello(struct appliance_fixture *k, bool slots)
{
    Ringkeep__Hello m = RINGKEEP__HELLO__INIT;
    m.major = PROTOCOL_MAJOR;
    m.minor = PROTOCOL_MINOR;
    m.has_slots = m.slots = slots;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_HELLO, &m);
    cr_assert_eq(reply->error, ERR_OK);
    return reply;
}

Test(shortcuts, a_hello_lists_slots_only_if_the_member_is_current)
{
    FIXTURE;
    cr_expect_not(hello(k, false)->has_more);
    const Ringkeep__Reply *reply = hello(k, true);
    cr_expect(reply->has_more && !reply->more && reply->n_slots == 1);
    k->lag = 1;
    cr_expect_not(hello(k, true)->has_more);
}

static uint32_t roles(struct appliance_fixture *k, unsigned keyring)
{
    uint8_t id[ID_SIZE];
    Ringkeep__KeyringRoles m = RINGKEEP__KEYRING_ROLES__INIT;
    sample_id(id, 'K', keyring);
    m.keyring_id = fixture_data(id, sizeof id);
    return fixture_ask(k, FRAME_KEYRING_ROLES, &m)->error;
}

Test(shortcuts, roles_without_a_session_need_an_assignment_and_a_current_member)
{
    FIXTURE;
    sample_keyring_put(&k->f.command, &k->f.sample, 9, "unassigned", 1, 1);
    fixture_apply_command(k);
    cr_expect_eq(roles(k, 1), ERR_OK);
    cr_expect_eq(roles(k, 9), ERR_NOTFOUND);
    k->stale_s = UINT32_MAX;
    cr_expect_eq(roles(k, 1), ERR_STALE);
    cr_expect_eq(k->calls[CORE_KEYRING_ROLES], 1);
}

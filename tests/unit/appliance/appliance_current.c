/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what a member that is not current tells a client that accepts stale answers. */
#include <criterion/criterion.h>

#include "tests/lib/fixture/appliance.h"

TestSuite(current, .timeout = 60);

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_connect(k, true)

static const Ringkeep__Reply *open_session(struct appliance_fixture *k)
{
    static uint8_t id[ID_SIZE], ticket[BLOB_TICKET_SIZE];
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    sample_id(id, 'K', 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.has_ticket = 1;
    m.ticket = fixture_data(ticket, sizeof ticket);
    return fixture_ask(k, FRAME_OPEN, &m);
}

static uint32_t sign_with_absent_key(struct appliance_fixture *k, uint64_t session)
{
    uint8_t id[ID_SIZE];
    Ringkeep__KeyRef key = RINGKEEP__KEY_REF__INIT;
    Ringkeep__Operate m = RINGKEEP__OPERATE__INIT;
    sample_id(id, 'O', 99);
    m.session = session;
    m.key = &key;
    key.has_object_id = 1;
    key.object_id = fixture_data(id, sizeof id);
    return fixture_ask(k, FRAME_SIGN, &m)->error;
}

static uint32_t find_absent_key(struct appliance_fixture *k, uint64_t session)
{
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    m.session = session;
    m.has_handle = 1;
    m.handle = 99;
    return fixture_ask(k, FRAME_FIND, &m)->error;
}

Test(current, a_member_that_hears_of_a_current_peer_uses_no_keys)
{
    FIXTURE;
    Ringkeep__Close close = RINGKEEP__CLOSE__INIT;
    close.session = open_session(k)->session;
    k->peers = true;
    k->stale_s = 60;
    cr_expect_eq(sign_with_absent_key(k, close.session), ERR_LAGGING);
    cr_expect_eq(find_absent_key(k, close.session), ERR_LAGGING);
    const Ringkeep__Reply *reply = open_session(k);
    cr_expect_eq(reply->error, ERR_LAGGING);
    cr_expect_not_null(strstr(reply->text, "use another member"), "%s", reply->text);
    cr_expect_eq(fixture_ask(k, FRAME_CLOSE, &close)->error, ERR_OK);
    k->peers = false;
    cr_expect_eq(open_session(k)->error, ERR_OK, "one that is cut off keeps serving");
}

Test(current, a_member_that_has_started_first_listens_for_its_peers)
{
    FIXTURE;
    k->unconfirmed = true;
    k->stale_s = 1;
    cr_expect_eq(open_session(k)->error, ERR_LAGGING);
    k->stale_s = 4;
    cr_expect_eq(open_session(k)->error, ERR_OK);
}

Test(current, a_member_that_is_briefly_unconfirmed_reports_no_key_as_missing)
{
    FIXTURE;
    const uint64_t session = open_session(k)->session;
    k->stale_s = 4;
    k->read_error = ERR_NO_QUORUM;
    cr_expect_eq(find_absent_key(k, session), ERR_NO_QUORUM);
    cr_expect_eq(sign_with_absent_key(k, session), ERR_NO_QUORUM);
    k->read_error = ERR_OK;
    k->read_ahead = 1;
    cr_expect_eq(find_absent_key(k, session), ERR_NO_QUORUM, "it lacks a write of the majority");
    k->read_ahead = 0;
    cr_expect_eq(find_absent_key(k, session), ERR_OK);
    cr_expect_eq(sign_with_absent_key(k, session), ERR_NOTFOUND);
}

Test(current, a_member_that_has_given_up_on_a_majority_answers_without_asking)
{
    FIXTURE;
    const uint64_t session = open_session(k)->session;
    const unsigned reads = k->reads;
    k->stale_s = 60;
    k->read_error = ERR_NO_QUORUM;
    cr_expect_eq(find_absent_key(k, session), ERR_OK);
    cr_expect_eq(sign_with_absent_key(k, session), ERR_NOTFOUND);
    cr_expect_eq(k->reads, reads);
}

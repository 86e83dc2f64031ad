/* SPDX-License-Identifier: Apache-2.0 */
/* Tests policy changes in the daemon: what is proposed, when the reply is sent, and that the core
 * is told about a record that another member changed. */
#include <criterion/criterion.h>

#include "appliance/periodic/periodic.h"
#include "cluster/log/use_lease.h"
#include "keyring/store/query.h"
#include "proto/policy.h"
#include "tests/lib/fixture/appliance.h"

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_connect(k, true);                                                                      \
    k->role = ROLE_KRSO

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

/* Sends a policy change and waits. The reply takes a second, until workers' cached policies
 * expire. */
static const Ringkeep__Reply *send_policy_change(struct appliance_fixture *k,
                                                 const Ringkeep__PolicySet *m)
{
    const Ringkeep__Reply *reply = NULL;
    fixture_send(k, FRAME_POLICY_SET, m);
    for (unsigned i = 0; i < 300 && reply == NULL; i++) {
        (void)usleep(10000);
        reply = fixture_receive(k, &ringkeep__reply__descriptor, 3);
    }
    cr_assert_not_null(reply);
    return reply;
}

static const Ringkeep__Reply *change(struct appliance_fixture *k,
                                     uint64_t session,
                                     bool dry_run,
                                     unsigned request,
                                     uint8_t number,
                                     uint8_t value)
{
    static uint8_t id[ID_SIZE], changes[5];
    changes[0] = number;
    changes[1] = value;
    Ringkeep__PolicySet m = RINGKEEP__POLICY_SET__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    sample_id(id, 'R', request);
    write.request_id = fixture_data(id, sizeof id);
    write.base_index = k->f.index;
    m.session = session;
    m.changes = fixture_data(changes, sizeof changes);
    m.dry_run = dry_run;
    m.write = dry_run ? NULL : &write;
    return send_policy_change(k, &m);
}

static const Ringkeep__Reply *set(struct appliance_fixture *k,
                                  uint64_t session,
                                  bool dry_run,
                                  unsigned request)
{
    return change(k, session, dry_run, request, 28, 0);
}

static Ringkeep__KeyringRow *row_of(struct appliance_fixture *k)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t id[ID_SIZE];
    Ringkeep__KeyringRow *row = NULL;
    sample_id(id, 'K', 1);
    cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
    cr_assert_eq(query_keyring(view, id, &row), ERR_OK);
    return row;
}

static uint64_t version_of(struct appliance_fixture *k)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = row_of(k);
    return row->version;
}

Test(op_policy, a_dry_run_proposes_nothing, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    const uint64_t version = version_of(k);
    const Ringkeep__Reply *reply = set(k, session, true, 1);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    cr_expect_eq(reply->verdicts.len, 16);
    cr_expect(reply->has_object_count);
    cr_expect_eq(version_of(k), version);
    reply = set(k, session, false, 2);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    cr_expect_eq(version_of(k), version + 1);
}

Test(op_policy, a_policy_change_reaches_the_local_core_before_the_reply, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    const unsigned before = k->calls[CORE_RECORD_SEEN];
    const Ringkeep__Reply *reply = set(k, session, false, 1);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    cr_expect_eq(k->calls[CORE_RECORD_SEEN], before + 1);
    ROW_SCOPED Ringkeep__KeyringRow *row = row_of(k);
    cr_expect_eq(row->max_fail, 4, "the daemon counts as the record says");
}

Test(op_policy, a_retried_policy_change_is_applied_once, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    cr_assert_eq(set(k, session, false, 1)->error, ERR_OK);
    const uint64_t version = version_of(k);
    const unsigned asked = k->calls[CORE_POLICY_KEYRING];
    cr_expect_eq(set(k, session, false, 1)->error, ERR_OK);
    cr_expect_eq(version_of(k), version);
    cr_expect_eq(k->calls[CORE_POLICY_KEYRING], asked, "answered from the store");
}

Test(op_policy, a_destructive_change_deactivates_the_keyring_in_the_same_command, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    const uint64_t index = k->f.index;
    k->policy_number = CORE_DESTROYS | CORE_DELAYS;
    const Ringkeep__Reply *reply = set(k, session, false, 1);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    cr_expect_eq(k->f.index, index + 1, "one command");
    ROW_SCOPED Ringkeep__KeyringRow *row = row_of(k);
    cr_expect_eq(row->active, 0);
    cr_expect_eq(row->max_fail, 4);
    cr_expect_eq(row->delay, 1);
}

Test(op_policy, a_policy_change_by_the_krco_never_reaches_the_core, .timeout = 60)
{
    FIXTURE;
    k->role = ROLE_KRCO;
    const uint64_t session = open_session(k);
    cr_expect_eq(set(k, session, false, 1)->error, ERR_ROLE);
    cr_expect_eq(k->calls[CORE_POLICY_KEYRING], 0);
}

Test(op_policy, a_policy_change_that_the_core_refuses_is_not_proposed, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    const uint64_t version = version_of(k);
    k->answer[CORE_POLICY_KEYRING] = ERR_POLICY;
    cr_expect_eq(set(k, session, false, 1)->error, ERR_POLICY);
    cr_expect_eq(version_of(k), version);
    k->answer[CORE_POLICY_KEYRING] = ERR_OK;
    cr_expect_eq(set(k, session, false, 2)->error, ERR_OK);
}

/* Returns whether the core is told of a record. Waits in real time, for a 20 ms libuv timer. */
static bool reported(struct appliance_fixture *k, unsigned before)
{
    for (unsigned i = 0; i < 200 && k->calls[CORE_RECORD_SEEN] == before; i++) {
        fixture_spin(k);
        (void)usleep(1000);
    }
    return k->calls[CORE_RECORD_SEEN] > before;
}

/* Returns whether a periodic round tells the core of a record. Tries several rounds, because a call
 * from the timer's own round may still be pending. */
static bool reported_by_a_round(struct appliance_fixture *k)
{
    for (unsigned i = 0; i < 4; i++) {
        fixture_spin(k);
        const unsigned before = k->calls[CORE_RECORD_SEEN];
        periodic_run(k->a.periodic);
        if (k->calls[CORE_RECORD_SEEN] > before) {
            return true;
        }
    }
    return false;
}

static void change_elsewhere(struct appliance_fixture *k, uint64_t version)
{
    sample_no_request(&k->f.sample);
    sample_keyring_put(&k->f.command, &k->f.sample, 1, NULL, version, 1);
    fixture_apply_command(k);
    periodic_applied(k->a.periodic);
}

Test(periodic, the_core_learns_of_a_record_that_another_member_changed, .timeout = 60)
{
    FIXTURE;
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    for (unsigned i = 0; i < 5; i++) {
        periodic_run(k->a.periodic);
        fixture_spin(k);
    }
    (void)open_session(k);
    (void)reported(k, k->calls[CORE_RECORD_SEEN]); /* the keyring's initial report */
    unsigned before = k->calls[CORE_RECORD_SEEN];
    change_elsewhere(k, 3);
    cr_expect(reported(k, before), "at once, not with the next round");
    before = k->calls[CORE_RECORD_SEEN];
    periodic_applied(k->a.periodic);
    cr_expect_not(reported(k, before), "the same record is told once");
    k->answer[CORE_RECORD_SEEN] = ERR_BUSY;
    change_elsewhere(k, 4);
    cr_expect(reported(k, before));
    cr_expect(reported_by_a_round(k), "the report is repeated if the core was busy");
    k->answer[CORE_RECORD_SEEN] = ERR_OK;
    for (unsigned i = 0; i < 10; i++) {
        fixture_spin(k); /* drains pending replies before closing */
    }
    periodic_close(k->a.periodic);
}

/* -- policy 52 (strict) -- */

static enum err find(struct appliance_fixture *k, uint64_t session)
{
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    m.session = session;
    return (enum err)fixture_ask(k, FRAME_FIND, &m)->error;
}

static void make_strict_as(struct appliance_fixture *k, uint64_t session, uint8_t strict)
{
    k->policy_number = (uint64_t)strict << 16;
    const Ringkeep__Reply *reply = change(k, session, false, 1, POLICY_STRICT, strict);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    k->now_ms += LIMIT_KEY_CHECK_MS;
}

static void make_strict(struct appliance_fixture *k, uint64_t session)
{
    make_strict_as(k, session, POLICY_STRICT_CONFIRM);
}

Test(op_strict, a_use_needs_a_quorum_read_only_without_a_lease, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    make_strict_as(k, session, POLICY_STRICT_LEASE);
    const unsigned before = k->reads;
    cr_expect_eq(find(k, session), ERR_OK);
    cr_expect_eq(k->reads, before + 1, "no lease yet");
    k->leased = true;
    k->read_error = ERR_NO_QUORUM;
    cr_expect_eq(find(k, session), ERR_OK);
    cr_expect_eq(k->reads, before + 1);
    k->leased = false;
    cr_expect_eq(find(k, session), ERR_NO_QUORUM);
}

Test(op_strict, a_retried_policy_change_still_waits_for_leases, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    make_strict_as(k, session, POLICY_STRICT_LEASE);
    k->leased = true;
    const unsigned before = k->settled;
    const Ringkeep__Reply *reply = change(k, session, false, 1, POLICY_STRICT, POLICY_STRICT_LEASE);
    cr_expect_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    cr_expect_eq(k->settled, before + 1, "an earlier request again, answered from the store");
}

static void put_lease(void *message)
{
    Ringkeep__KeyringPut *m = message;
    m->has_strict = 1;
    m->strict = POLICY_STRICT_LEASE;
}

/* Sets the keyring to strict=lease directly in the store, as if another member had changed it. */
static void become_leased(struct appliance_fixture *k)
{
    sample_no_request(&k->f.sample);
    k->f.sample.edit = put_lease;
    sample_keyring_put(&k->f.command, &k->f.sample, 1, NULL, version_of(k) + 1, 1);
    fixture_apply_command(k);
}

/* A creation revokes nothing, so its retry must not wait for other members' leases. */
Test(op_strict, a_retried_creation_does_not_wait_for_leases, .timeout = 60)
{
    FIXTURE;
    uint8_t request[ID_SIZE], object[ID_SIZE];
    Ringkeep__Generate m = RINGKEEP__GENERATE__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    k->role = ROLE_KRCO;
    k->leased = true;
    become_leased(k);
    sample_id(request, 'R', 9);
    sample_id(object, 'O', 1);
    write.request_id = fixture_data(request, ID_SIZE);
    write.base_index = k->f.index;
    m.session = open_session(k);
    m.mechanism = 0x1080;
    m.object_id = fixture_data(object, ID_SIZE);
    m.token = 1;
    m.write = &write;
    for (unsigned i = 0; i < 2; i++) {
        const Ringkeep__Reply *reply = fixture_ask(k, FRAME_GENERATE, &m);
        cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
        cr_expect_eq(reply->n_objects, 1);
    }
    cr_expect_eq(k->calls[CORE_GENERATE_KEY], 1, "the second is answered from the store");
    cr_expect_eq(k->settled, 0);
}

static void send_destroy(struct appliance_fixture *k, uint64_t session)
{
    static uint8_t request[ID_SIZE], object[ID_SIZE];
    Ringkeep__Destroy m = RINGKEEP__DESTROY__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    sample_no_request(&k->f.sample);
    sample_objects_create(&k->f.command, &k->f.sample, 1, 1, 1);
    fixture_apply_command(k);
    sample_id(request, 'R', 9);
    sample_id(object, 'O', 1);
    write.request_id = fixture_data(request, ID_SIZE);
    write.base_index = k->f.index;
    m.session = session;
    m.object_id = fixture_data(object, ID_SIZE);
    m.write = &write;
    fixture_send(k, FRAME_DESTROY, &m);
}

Test(op_strict, a_destroy_waits_for_leases_if_its_keyring_just_became_strict, .timeout = 60)
{
    FIXTURE;
    k->role = 0;
    const uint64_t session = open_session(k);
    k->meanwhile = become_leased;
    send_destroy(k, session);
    const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 60);
    cr_assert_not_null(reply);
    cr_expect_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    cr_expect_eq(k->settled, 1u);
}

/* A libuv timer counts from the start of the loop iteration, so it may fire before leases
 * expire. */
Test(op_strict, the_wait_for_lease_expiry_follows_the_clock_not_a_timer, .timeout = 60)
{
    FIXTURE;
    k->role = 0;
    const uint64_t session = open_session(k);
    k->settle_error = ERR_BUSY;
    k->meanwhile = become_leased;
    send_destroy(k, session);
    const Ringkeep__Reply *reply = NULL;
    const uint64_t end = clock_mono_ms(clock_system()) + use_lease_wait_ms() + 200;
    while (reply == NULL && clock_mono_ms(clock_system()) < end) {
        (void)usleep(10000);
        reply = fixture_receive(k, &ringkeep__reply__descriptor, 3);
    }
    cr_expect_eq(k->proposals, 1u);
    cr_expect_null(reply, "by the clock no time has gone by");
    k->now_ms += use_lease_wait_ms();
    for (unsigned i = 0; i < 1000 && reply == NULL; i++) {
        (void)usleep(10000);
        reply = fixture_receive(k, &ringkeep__reply__descriptor, 3);
    }
    cr_assert_not_null(reply);
    cr_expect_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
}

/* A member that has just started may not have applied the keyring's strict policy yet, so it must
 * assume that other members hold leases. */
Test(op_strict, a_member_with_unconfirmed_state_waits_for_possible_leases, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    k->unconfirmed = true;
    k->policy_number = UINT64_C(24) << 24;
    const Ringkeep__Reply *reply = change(k, session, false, 1, POLICY_MAX_STALE, 24);
    cr_expect_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    cr_expect_eq(k->settled, 1u);
}

Test(op_strict, only_a_strict_keyring_needs_a_quorum_read_for_each_use, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    cr_expect_eq(find(k, session), ERR_OK);
    cr_expect_eq(k->reads, 0);
    make_strict(k, session);
    ROW_SCOPED Ringkeep__KeyringRow *row = row_of(k);
    cr_expect_eq(row->strict, 2);
    const unsigned before = k->reads;
    cr_expect_eq(find(k, session), ERR_OK);
    cr_expect_eq(k->reads, before + 1);
    k->read_error = ERR_NO_QUORUM;
    cr_expect_eq(find(k, session), ERR_NO_QUORUM);
    k->read_error = ERR_OK;
    k->read_ahead = 1;
    cr_expect_eq(find(k, session), ERR_LAGGING, "this member has not seen what was confirmed");
    k->read_ahead = 0;
    cr_expect_eq(find(k, session), ERR_OK);
}

Test(op_strict, a_member_that_is_cut_off_for_longer_than_max_stale_refuses_uses, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    k->stale_s = 24 * 3600;
    cr_expect_eq(find(k, session), ERR_OK, "the default limit is one day");
    k->stale_s = 24 * 3600 + 1;
    cr_expect_eq(find(k, session), ERR_STALE);
    k->stale_s = 0;
    k->policy_number = UINT64_C(30) << 24;
    const Ringkeep__Reply *reply = change(k, session, false, 1, POLICY_MAX_STALE, 30);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    k->stale_s = 30 * 3600;
    cr_expect_eq(find(k, session), ERR_OK);
    k->stale_s = 30 * 3600 + 1;
    cr_expect_eq(find(k, session), ERR_STALE);
}

Test(op_strict, unlimited_max_stale_allows_uses_at_any_staleness, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    k->policy_number = (uint64_t)LIMIT_STALE_FOR_EVER << 24;
    const Ringkeep__Reply *reply = change(k, session, false, 1, POLICY_MAX_STALE, 255);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name((enum err)reply->error));
    k->stale_s = UINT64_MAX;
    cr_expect_eq(find(k, session), ERR_OK);
}

Test(op_strict, a_use_after_a_record_change_waits_for_worker_caches_to_expire, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k);
    make_strict(k, session);
    cr_assert_eq(find(k, session), ERR_OK);
    sample_no_request(&k->f.sample);
    sample_keyring_activate(&k->f.command, &k->f.sample, 1, version_of(k) + 1,
                            1); /* by another member */
    fixture_apply_command(k);
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    m.session = session;
    fixture_send(k, FRAME_FIND, &m);
    const Ringkeep__Reply *reply = NULL;
    for (unsigned i = 0; i < 30 && reply == NULL; i++) {
        (void)usleep(10000);
        reply = fixture_receive(k, &ringkeep__reply__descriptor, 3);
    }
    cr_expect_null(reply, "workers may have the older policies");
    k->now_ms += LIMIT_KEY_CHECK_MS;
    for (unsigned i = 0; i < 200 && reply == NULL; i++) {
        (void)usleep(10000);
        reply = fixture_receive(k, &ringkeep__reply__descriptor, 3);
    }
    cr_assert_not_null(reply);
    cr_expect_eq(reply->error, ERR_OK);
}

/* Makes the keyring strict while a member lags, briefly or, with `times_out`, past the deadline. */
static enum err become_strict(struct appliance_fixture *k, unsigned times_out)
{
    const uint64_t session = open_session(k);
    k->policy_number = UINT64_C(2) << 16;
    k->behind = true;
    static uint8_t id[ID_SIZE], changes[5] = { POLICY_STRICT, 2, 0, 0, 0 };
    Ringkeep__PolicySet m = RINGKEEP__POLICY_SET__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    sample_id(id, 'R', 1);
    write.request_id = fixture_data(id, sizeof id);
    write.base_index = k->f.index;
    m.session = session;
    m.changes = fixture_data(changes, sizeof changes);
    m.write = &write;
    fixture_send(k, FRAME_POLICY_SET, &m);
    const Ringkeep__Reply *reply = NULL;
    for (unsigned i = 0; i < 180 && reply == NULL; i++) {
        (void)usleep(10000);
        reply = fixture_receive(k, &ringkeep__reply__descriptor, 3);
    }
    cr_expect_null(reply);
    k->behind = times_out == 1;
    k->now_ms += times_out == 1 ? LIMIT_CALL_MS : 0;
    for (unsigned i = 0; i < 100 && reply == NULL; i++) {
        (void)usleep(10000);
        reply = fixture_receive(k, &ringkeep__reply__descriptor, 3);
    }
    cr_assert_not_null(reply);
    return (enum err)reply->error;
}

Test(op_strict, enabling_strict_is_acknowledged_once_every_member_has_it, .timeout = 60)
{
    FIXTURE;
    const enum err e = become_strict(k, 0);
    cr_expect_eq(e, ERR_OK, "%s", err_name(e));
}

Test(op_strict, enabling_strict_fails_if_a_member_never_confirms, .timeout = 60)
{
    FIXTURE;
    const enum err e = become_strict(k, 1);
    cr_expect_eq(e, ERR_NOT_EVERYWHERE, "%s", err_name(e));
}

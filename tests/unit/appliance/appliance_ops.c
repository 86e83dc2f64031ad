/* SPDX-License-Identifier: Apache-2.0 */
/* Tests client requests through the complete daemon, with a scripted core and a log that applies
 * commands at once. */
#include <criterion/criterion.h>

#include "appliance/limits.h"
#include "appliance/periodic/periodic.h"
#include "tests/lib/fixture/appliance.h"

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_connect(k, true)

static const uint8_t filler[ENVELOPE_PIN];

/* Sets an object's keyring key id to that of the scripted core (tests/lib/fixture/appliance.h). */
static void fixture_edit_key(void *message)
{
    Ringkeep__ObjectsCreate *m = message;
    memset(m->objects[0]->blob.data + 40, 0x6b, ID_SIZE);
}

static void keyring(uint8_t out[ID_SIZE], unsigned n)
{
    sample_id(out, 'K', n);
}

/* -- sessions --------------------------------------------------------------------- */

static uint64_t open_session(struct appliance_fixture *k, bool login, enum err expected)
{
    uint8_t id[ID_SIZE], ticket[BLOB_TICKET_SIZE] = { 0 };
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    keyring(id, 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.has_ticket = login;
    m.ticket = fixture_data(ticket, sizeof ticket);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_OPEN, &m);
    cr_assert_eq(reply->error, expected, "open: %s", err_name((enum err)reply->error));
    return reply->session;
}

Test(op, hello_returns_the_member_map_log_index_and_recovery_epoch, .timeout = 60)
{
    FIXTURE;
    uint8_t recovery_epoch[ID_SIZE];
    Ringkeep__Hello m = fixture_hello();
    sample_id(recovery_epoch, 'I', 1);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_HELLO, &m);
    cr_assert_eq(reply->error, ERR_OK);
    cr_assert_not_null(reply->map);
    cr_expect_eq(reply->map->n_members, 1);
    cr_expect(reply->map->members[0]->authorized);
    cr_expect_eq(reply->map_epoch, 7);
    cr_expect_eq(reply->index, k->f.index);
    cr_expect_eq(memcmp(reply->recovery_epoch.data, recovery_epoch, ID_SIZE), 0);
    m.major = PROTOCOL_MAJOR + 1;
    cr_expect_eq(fixture_ask(k, FRAME_HELLO, &m)->error, ERR_UNSUPPORTED);
}

Test(op, slots_are_the_assigned_keyrings, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Slots m = RINGKEEP__SLOTS__INIT;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_SLOTS, &m);
    cr_assert_eq(reply->error, ERR_OK);
    cr_assert_eq(reply->n_slots, 1);
    cr_expect_str_eq(reply->slots[0]->label, "one");
    cr_expect(reply->slots[0]->active);
    cr_expect_not(reply->slots[0]->strict);
}

Test(op, a_client_ahead_of_the_member_gets_a_lagging_error, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Slots m = RINGKEEP__SLOTS__INIT;
    m.has_min_index = 1;
    m.min_index = k->f.index + 1;
    cr_expect_eq(fixture_ask(k, FRAME_SLOTS, &m)->error, ERR_LAGGING);
    cr_expect_leq(k->visible_ms, LIMIT_HEDGE_LAST_MS);
    m.min_index = k->f.index;
    cr_expect_eq(fixture_ask(k, FRAME_SLOTS, &m)->error, ERR_OK);
}

/* A lagging member must refuse quickly, so that the client opens its session at another member
 * instead of stalling. */
Test(op, a_session_does_not_wait_long_for_a_member_that_lags, .timeout = 60)
{
    FIXTURE;
    uint8_t id[ID_SIZE];
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    keyring(id, 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.has_min_index = 1;
    m.min_index = k->f.index + 1;
    cr_expect_eq(fixture_ask(k, FRAME_OPEN, &m)->error, ERR_LAGGING);
    cr_expect_leq(k->visible_ms, LIMIT_HEDGE_LAST_MS);
}

Test(op, missing_and_unassigned_keyrings_get_the_same_error, .timeout = 60)
{
    FIXTURE;
    uint8_t id[ID_SIZE];
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    sample_no_request(&k->f.sample);
    sample_keyring_put(&k->f.command, &k->f.sample, 2, "two", 1, 1);
    fixture_apply_command(k);
    for (unsigned n = 2; n <= 3; n++) { /* keyring 2 is not assigned, and 3 does not exist */
        keyring(id, n);
        m.keyring_id = fixture_data(id, sizeof id);
        const Ringkeep__Reply *reply = fixture_ask(k, FRAME_OPEN, &m);
        cr_expect_eq(reply->error, ERR_NOTFOUND);
        cr_expect_null(reply->text);
    }
    cr_expect_eq(k->calls[CORE_OPEN_PUBLIC], 0);
}

Test(op, unassigning_a_keyring_blocks_its_open_sessions, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k, true, ERR_OK);
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    m.session = session;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &m)->error, ERR_OK);
    k->f.sample.edit = fixture_edit_assign; /* Assign and Unassign have the same fields */
    sample_no_request(&k->f.sample);
    sample_unassign(&k->f.command, &k->f.sample, 1, 9);
    fixture_apply_command(k);
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &m)->error, ERR_NOTFOUND);
    Ringkeep__Close end = RINGKEEP__CLOSE__INIT;
    end.session = session;
    cr_expect_eq(fixture_ask(k, FRAME_CLOSE, &end)->error, ERR_OK);
    cr_expect_eq(sessions_count(k->a.sessions), 0, "the session's slot is released");
}

static void edit_revoke(void *message)
{
    Ringkeep__ClientRevoke *m = message;
    m->spki_hash.data = fixture_new_spki;
}

static void revoke_client(struct appliance_fixture *k)
{
    sample_no_request(&k->f.sample);
    k->f.sample.edit = edit_revoke;
    sample_client_revoke(&k->f.command, &k->f.sample, 9);
    fixture_apply_command(k);
}

Test(op, a_revoked_client_is_refused_at_its_next_request, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Slots m = RINGKEEP__SLOTS__INIT;
    cr_expect_eq(fixture_ask(k, FRAME_SLOTS, &m)->error, ERR_OK);
    revoke_client(k);
    cr_expect_eq(fixture_ask(k, FRAME_SLOTS, &m)->error, ERR_IDENTITY);
    cr_expect_null(fixture_receive(k, &ringkeep__reply__descriptor, 20));
}

Test(op, the_connection_of_a_revoked_client_closes_at_once, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Slots m = RINGKEEP__SLOTS__INIT;
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    cr_expect_eq(fixture_ask(k, FRAME_SLOTS, &m)->error, ERR_OK);
    periodic_applied(k->a.periodic);
    (void)usleep(50000);
    cr_expect(fixture_read(k), "nobody was revoked");
    revoke_client(k);
    periodic_applied(k->a.periodic);
    bool open = true;
    for (unsigned i = 0; i < 500 && open; i++) {
        (void)usleep(10000);
        open = fixture_read(k);
    }
    cr_expect_not(open, "the connection closes without a request");
    periodic_close(k->a.periodic);
}

Test(op, a_sealed_member_refuses_to_open_a_session, .timeout = 60)
{
    FIXTURE;
    k->state = CORE_MEMBER;
    core_port_refresh(k->a.port, NULL, NULL);
    fixture_spin(k);
    (void)open_session(k, true, ERR_SEALED);
}

Test(op, a_session_belongs_to_its_connection_and_ends_with_it, .timeout = 60)
{
    FIXTURE;
    const uint64_t session = open_session(k, true, ERR_OK);
    Ringkeep__Refresh m = RINGKEEP__REFRESH__INIT;
    m.session = session;
    cr_expect_eq(fixture_ask(k, FRAME_REFRESH, &m)->ticket.len, BLOB_TICKET_SIZE);
    fixture_disconnect(k);
    fixture_spin(k);
    cr_expect_eq(k->calls[CORE_CLOSE], 1);
    cr_expect_eq(sessions_count(k->a.sessions), 0);
    fixture_connect(k, false); /* the same key, registered before */
    cr_expect_eq(fixture_ask(k, FRAME_REFRESH, &m)->error, ERR_LOGIN_REQUIRED);
}

Test(op, a_handle_that_the_core_lost_ends_its_session, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Refresh m = RINGKEEP__REFRESH__INIT;
    m.session = open_session(k, true, ERR_OK);
    k->answer[CORE_REFRESH] = ERR_LOGIN_REQUIRED; /* as after a restart of the core */
    cr_expect_eq(fixture_ask(k, FRAME_REFRESH, &m)->error, ERR_LOGIN_REQUIRED);
    cr_expect_eq(sessions_count(k->a.sessions), 0);
    k->answer[CORE_REFRESH] = ERR_OK;
    cr_expect_eq(fixture_ask(k, FRAME_REFRESH, &m)->error, ERR_LOGIN_REQUIRED);
    m.session = open_session(k, true, ERR_OK);
    cr_expect_eq(fixture_ask(k, FRAME_REFRESH, &m)->error, ERR_OK);
}

Test(op, open_is_retried_once_if_the_ticket_is_newer_than_the_member, .timeout = 60)
{
    FIXTURE;
    k->answer[CORE_OPEN] = ERR_TICKET_LATE;
    (void)open_session(k, true, ERR_TICKET_LATE);
    cr_expect_eq(k->calls[CORE_OPEN], 2);
}

/* -- login -------------------------------------------------------------------------- */

static enum err login(struct appliance_fixture *k, unsigned type)
{
    uint8_t id[ID_SIZE];
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    keyring(id, 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.role = 6;
    m.challenge = fixture_data(filler, 16);
    m.envelope = fixture_data(filler, ENVELOPE_PIN);
    m.request_id = fixture_data(filler, 16);
    return (enum err)fixture_ask(k, type, &m)->error;
}

static uint32_t failed(struct appliance_fixture *k, size_t *pending)
{
    STORE_VIEW_SCOPED *view = NULL;
    MESSAGE_SCOPED *arena = NULL;
    struct bytes value;
    void *row = NULL;
    uint8_t key[ID_SIZE + 1];
    keyring(key, 1);
    key[ID_SIZE] = 6;
    *pending = 0;
    cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
    if (store_get(view, STORE_LOGINS, bytes_of(key, sizeof key), &value) != ERR_OK) {
        return 0;
    }
    cr_assert_eq(message_unpack(&ringkeep__login_row__descriptor, value, &arena, &row), ERR_OK);
    *pending = ((Ringkeep__LoginRow *)row)->n_pending;
    return ((Ringkeep__LoginRow *)row)->failed;
}

Test(op_login, a_login_is_reserved_checked_and_resolved_before_the_reply, .timeout = 60)
{
    FIXTURE;
    size_t pending = 0;
    const unsigned before = k->proposals;
    cr_expect_eq(login(k, FRAME_LOGIN), ERR_OK);
    cr_expect_eq(k->proposals - before, 2);
    cr_expect_eq(k->calls[CORE_LOGIN], 1);
    cr_expect_eq(failed(k, &pending), 0);
    cr_expect_eq(pending, 0);
}

Test(op_login, a_wrong_password_is_counted_before_it_is_answered, .timeout = 60)
{
    FIXTURE;
    size_t pending = 0;
    k->answer[CORE_LOGIN] = ERR_PIN_INCORRECT;
    for (unsigned i = 1; i <= 3; i++) {
        cr_expect_eq(login(k, FRAME_LOGIN), ERR_PIN_INCORRECT);
        cr_expect_eq(failed(k, &pending), i);
        cr_expect_eq(pending, 0);
    }
    k->answer[CORE_LOGIN] = ERR_OK;
    cr_expect_eq(login(k, FRAME_LOGIN), ERR_OK);
    cr_expect_eq(failed(k, &pending), 0);
}

Test(op_login, the_password_of_a_locked_role_is_not_checked, .timeout = 60)
{
    FIXTURE;
    k->answer[CORE_LOGIN] = ERR_PIN_INCORRECT;
    for (unsigned i = 0; i < 64 && login(k, FRAME_LOGIN) != ERR_PIN_LOCKED; i++) {
    }
    const unsigned compared = k->calls[CORE_LOGIN];
    k->answer[CORE_LOGIN] = ERR_OK;
    cr_expect_eq(login(k, FRAME_LOGIN), ERR_PIN_LOCKED);
    cr_expect_eq(k->calls[CORE_LOGIN], compared);
}

Test(op_login, a_worker_crash_during_a_login_counts_as_a_failed_attempt, .timeout = 60)
{
    FIXTURE;
    size_t pending = 0;
    k->answer[CORE_LOGIN] = ERR_WORKER_DIED;
    cr_expect_eq(login(k, FRAME_LOGIN), ERR_WORKER_DIED);
    cr_expect_eq(failed(k, &pending), 1);
    cr_expect_eq(pending, 0);
}

/* Logs in while real time passes, because the pauses between retries use libuv's clock. */
static enum err slow_login(struct appliance_fixture *k)
{
    uint8_t id[ID_SIZE];
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    keyring(id, 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.role = 6;
    m.challenge = fixture_data(filler, 16);
    m.envelope = fixture_data(filler, ENVELOPE_PIN);
    m.request_id = fixture_data(filler, 16);
    fixture_send(k, FRAME_LOGIN, &m);
    for (unsigned i = 0; i < 200; i++) {
        const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 1);
        if (reply != NULL) {
            return (enum err)reply->error;
        }
        (void)usleep(20000);
        k->now_ms += 400;
    }
    return ERR_COUNT;
}

/* No core has checked the password, so counting the attempt would let correct logins lock the role
 * on a busy cluster. */
Test(op_login, a_login_at_a_lagging_member_is_not_counted_as_failed, .timeout = 60)
{
    FIXTURE;
    size_t pending = 0;
    k->lag = k->f.index;
    cr_expect_eq(login(k, FRAME_LOGIN), ERR_LAGGING);
    cr_expect_eq(k->calls[CORE_LOGIN], 0);
    cr_expect_eq(failed(k, &pending), 0);
    cr_expect_eq(pending, 0);
    k->lag = 0;
    cr_expect_eq(login(k, FRAME_LOGIN), ERR_OK);
}

/* A member that applies nothing, for example with a full disk, must let the client fail over. */
Test(op_login, a_login_waits_only_briefly_at_a_lagging_member, .timeout = 60)
{
    FIXTURE;
    k->lag = k->f.index;
    cr_expect_eq(login(k, FRAME_LOGIN), ERR_LAGGING);
    cr_expect_leq(k->visible_ms, LIMIT_RESERVED_MS);
}

/* If the check had only the rest of the client's deadline, it could time out after a long wait in
 * the queue, and a correct password would count as wrong. */
Test(op_login, the_password_check_has_its_own_timeout, .timeout = 60)
{
    FIXTURE;
    cr_expect_eq(login(k, FRAME_LOGIN), ERR_OK);
    cr_expect_geq(k->timeout_ms, 1000 * LIMIT_LOGIN_AGE_S);
    cr_expect_lt(k->timeout_ms, 1000 * LIMIT_RESERVATION_S, "and not beyond its reservation");
}

Test(op_login, without_a_quorum_no_password_is_checked, .timeout = 60)
{
    FIXTURE;
    k->propose_error = ERR_NO_QUORUM;
    k->refusals = 100000;
    cr_expect_eq(slow_login(k), ERR_NO_QUORUM);
    cr_expect_eq(k->calls[CORE_LOGIN], 0);
}

Test(op_login, an_attempt_counts_once_if_its_reservation_reply_is_lost, .timeout = 60)
{
    FIXTURE;
    size_t pending = 0;
    k->propose_error = ERR_UNKNOWN_OUTCOME;
    k->lose_answer = true;
    k->refusals = 1; /* only the reservation's reply is lost */
    k->answer[CORE_LOGIN] = ERR_PIN_INCORRECT;
    cr_expect_eq(slow_login(k), ERR_PIN_INCORRECT);
    cr_expect_eq(failed(k, &pending), 1);
    cr_expect_eq(pending, 0);
    cr_expect_eq(k->calls[CORE_LOGIN], 1);
}

Test(op_login, a_change_of_password_stores_the_new_record, .timeout = 60)
{
    FIXTURE;
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    keyring(id, 1);
    cr_expect_eq(login(k, FRAME_PASSWORD), ERR_OK);
    cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
    cr_assert_eq(query_keyring(view, id, &row), ERR_OK);
    cr_expect_eq(row->version, 3);
}

/* The core may replace an empty keyring's key only if the store records the current key's id. */
Test(op_login, a_password_change_tells_the_core_if_the_keyring_is_empty, .timeout = 60)
{
    FIXTURE;
    cr_expect_eq(login(k, FRAME_PASSWORD), ERR_OK);
    cr_expect_eq(k->login_number & KEYMGR_EMPTY, 0, "the old row has no key id");
    (void)login(k, FRAME_PASSWORD);
    cr_expect_neq(k->login_number & KEYMGR_EMPTY, 0);
    sample_no_request(&k->f.sample);
    k->f.sample.edit = fixture_edit_key;
    sample_objects_create(&k->f.command, &k->f.sample, 1, 1, 1);
    fixture_apply_command(k);
    (void)login(k, FRAME_PASSWORD);
    cr_expect_eq(k->login_number & KEYMGR_EMPTY, 0, "the keyring holds an object");
}

/* -- keys ------------------------------------------------------------------------------- */

struct made {
    uint8_t object[ID_SIZE], public_object[ID_SIZE], request[ID_SIZE];
    Ringkeep__Generate m;
    Ringkeep__Write write;
};

static void fill_generate(
    struct appliance_fixture *k, struct made *g, unsigned n, bool pair, uint64_t session)
{
    ringkeep__generate__init(&g->m);
    ringkeep__write__init(&g->write);
    sample_id(g->object, 'O', 2 * n);
    sample_id(g->public_object, 'O', 2 * n + 1);
    sample_id(g->request, 'R', n);
    g->m.session = session;
    g->m.mechanism = pair ? 0x1040 : 0x1080;
    g->m.object_id = fixture_data(g->object, ID_SIZE);
    g->m.has_public_object_id = pair;
    g->m.public_object_id = fixture_data(g->public_object, ID_SIZE);
    g->m.token = 1;
    g->write.request_id = fixture_data(g->request, ID_SIZE);
    g->write.base_index = k->f.index;
    g->m.write = &g->write;
}

Test(op_key, a_generated_pair_is_returned_private_key_first_and_found, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, true, session);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_GENERATE, &g.m);
    cr_assert_eq(reply->error, ERR_OK);
    cr_assert_eq(reply->n_objects, 2);
    cr_expect_eq(memcmp(reply->objects[0]->object_id.data, g.object, ID_SIZE), 0);
    cr_expect(reply->objects[0]->is_private);
    cr_expect_not(reply->objects[1]->is_private);
    cr_expect_gt(reply->objects[0]->attributes.len, 10);
    cr_expect_eq(reply->index, k->f.index);
    cr_expect_neq(reply->objects[0]->handle, reply->objects[1]->handle);
    Ringkeep__Find find = RINGKEEP__FIND__INIT;
    find.session = session;
    reply = fixture_ask(k, FRAME_FIND, &find);
    cr_assert_eq(reply->n_objects, 2);
    cr_expect_not(reply->more);
    const unsigned asked = k->calls[CORE_ATTRIBUTES];
    (void)fixture_ask(k, FRAME_FIND, &find);
    cr_expect_eq(k->calls[CORE_ATTRIBUTES], asked, "from the catalogue");
    find.has_known_index = 1;
    find.known_index = k->f.index;
    cr_expect(fixture_ask(k, FRAME_FIND, &find)->unchanged);
}

/* The core seals with the keyring key from before a password change. The client must learn that its
 * login has expired. */
Test(op_key, a_key_sealed_under_a_replaced_keyring_key_is_refused, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    cr_expect_eq(login(k, FRAME_PASSWORD), ERR_OK); /* replaces the empty keyring's key */
    fill_generate(k, &g, 1, false, session);
    cr_expect_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_TICKET_EXPIRED);
}

Test(op_find, a_linearizable_find_sees_what_a_majority_confirmed_or_nothing, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, true, session);
    cr_assert_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_OK);
    Ringkeep__Find find = RINGKEEP__FIND__INIT;
    find.session = session;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &find)->n_objects, 2);
    cr_expect_eq(k->reads, 0, "an ordinary search requests no read index");
    find.has_linearizable = find.linearizable = 1;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &find)->n_objects, 2);
    cr_expect_eq(k->reads, 1);
    k->read_error = ERR_NO_QUORUM;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &find)->error, ERR_NO_QUORUM);
    k->read_error = ERR_OK;
    k->read_ahead = 1;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &find)->error, ERR_LAGGING, "this member is behind it");
    k->read_ahead = 0;
    find.has_known_index = 1;
    find.known_index = k->f.index;
    cr_expect(fixture_ask(k, FRAME_FIND, &find)->unchanged);
    cr_expect_eq(k->reads, 4);
}

Test(op_key, a_session_without_login_sees_only_public_objects, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    const uint64_t outside = open_session(k, false, ERR_OK);
    fill_generate(k, &g, 1, true, session);
    cr_assert_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_OK);
    Ringkeep__Find find = RINGKEEP__FIND__INIT;
    find.session = outside;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
    cr_assert_eq(reply->n_objects, 1);
    cr_expect_not(reply->objects[0]->is_private);
    g.m.session = outside;
    cr_expect_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_LOGIN_REQUIRED);
}

Test(op_key, a_retried_generation_returns_the_first_key, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, false, session);
    k->propose_error = ERR_UNKNOWN_OUTCOME;
    k->lose_answer = true;
    k->refusals = 1;
    cr_expect_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_UNKNOWN_OUTCOME);
    const uint64_t index = k->f.index;
    /* The store remembers the first outcome, so the core does not generate a second key. */
    const unsigned made = k->calls[CORE_GENERATE_KEY];
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_GENERATE, &g.m);
    cr_assert_eq(reply->error, ERR_OK);
    cr_assert_eq(reply->n_objects, 1);
    cr_expect_gt(reply->objects[0]->attributes.len, 10);
    cr_expect_eq(reply->objects[0]->generation, 1);
    cr_expect_eq(k->calls[CORE_GENERATE_KEY], made);
    cr_expect_eq(k->f.index, index);
    /* The same id for another request is refused. */
    g.m.mechanism++;
    cr_expect_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_REFUSED);
}

/* An applied command is final before the store commits. Only a retry must read it from the
 * store. */
Test(op_key, only_a_retried_creation_waits_for_the_local_store, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, true, session);
    k->lag = k->f.index; /* later indexes never become visible */
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_GENERATE, &g.m);
    cr_assert_eq(reply->error, ERR_OK);
    cr_assert_eq(reply->n_objects, 2);
    cr_expect_eq(reply->objects[1]->handle, reply->objects[0]->handle + 1);
    cr_expect_eq(reply->index, k->f.index);
    cr_expect_gt(reply->objects[0]->attributes.len, 10);
    cr_expect_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_UNKNOWN_OUTCOME);
    k->lag = 0;
    cr_expect_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_OK);
}

Test(op_change, a_write_waits_for_the_base_index_of_its_client, .timeout = 60)
{
    FIXTURE;
    uint8_t request[ID_SIZE], object[ID_SIZE];
    Ringkeep__Destroy destroy = RINGKEEP__DESTROY__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    sample_id(request, 'R', 60);
    sample_id(object, 'O', 60);
    write.request_id = fixture_data(request, ID_SIZE);
    destroy.session = open_session(k, true, ERR_OK);
    destroy.object_id = fixture_data(object, ID_SIZE);
    destroy.write = &write;
    write.base_index = k->f.index + 1;
    cr_expect_eq(fixture_ask(k, FRAME_DESTROY, &destroy)->error, ERR_LAGGING);
    write.base_index = k->f.index;
    cr_expect_eq(fixture_ask(k, FRAME_DESTROY, &destroy)->error, ERR_NOTFOUND);
    cr_expect_eq(k->reads, 1, "it might have been too new for this member");
}

Test(op_key, a_session_key_is_returned_as_a_blob_and_not_stored, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    const uint64_t index = k->f.index;
    fill_generate(k, &g, 1, false, session);
    g.m.token = 0;
    cr_expect_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_MALFORMED,
                 "a session key with a write field");
    g.m.write = NULL;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_GENERATE, &g.m);
    cr_assert_eq(reply->error, ERR_OK);
    cr_assert_eq(reply->n_blobs, 1);
    cr_expect_eq(reply->blobs[0].data[4], BLOB_SESSION);
    cr_expect_eq(k->f.index, index);
    /* A client may send a session key's blob, but never a token key's. */
    uint8_t blob[512];
    const size_t size = reply->blobs[0].len;
    memcpy(blob, reply->blobs[0].data, size);
    Ringkeep__Operate m = RINGKEEP__OPERATE__INIT;
    Ringkeep__KeyRef key = RINGKEEP__KEY_REF__INIT;
    key.has_blob = 1;
    key.blob = fixture_data(blob, size);
    m.session = session;
    m.key = &key;
    m.data = fixture_data(filler, 32);
    cr_expect_eq(fixture_ask(k, FRAME_SIGN, &m)->error, ERR_OK);
    blob[4] = BLOB_TOKEN;
    memset(blob + 72, 0, 16);
    cr_expect_eq(fixture_ask(k, FRAME_SIGN, &m)->error, ERR_REFUSED);
}

Test(op_operate, signs_with_a_stored_key_and_writes_nothing, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, true, session);
    cr_assert_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_OK);
    const uint64_t index = k->f.index;
    Ringkeep__Operate m = RINGKEEP__OPERATE__INIT;
    Ringkeep__KeyRef key = RINGKEEP__KEY_REF__INIT;
    key.has_object_id = 1;
    key.object_id = fixture_data(g.object, ID_SIZE);
    m.session = session;
    m.key = &key;
    m.mechanism = 0x1044;
    m.data = fixture_data(filler, 32);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_SIGN, &m);
    cr_expect_eq(reply->error, ERR_OK);
    cr_expect_eq(reply->data.len, 64);
    cr_expect_eq(k->f.index, index);
    m.has_signature = 1;
    m.signature = fixture_data(filler, 64);
    cr_expect_eq(fixture_ask(k, FRAME_SIGN, &m)->error, ERR_MALFORMED);
    cr_expect_eq(fixture_ask(k, FRAME_VERIFY, &m)->error, ERR_OK);
    key.has_blob = 1;
    key.blob = fixture_data(filler, 200);
    cr_expect_eq(fixture_ask(k, FRAME_VERIFY, &m)->error, ERR_MALFORMED);
    m.session = open_session(k, false, ERR_OK);
    key.has_blob = 0;
    cr_expect_eq(fixture_ask(k, FRAME_VERIFY, &m)->error, ERR_NOTFOUND, "private, no ticket");
    key.object_id = fixture_data(g.public_object, ID_SIZE);
    cr_expect_eq(fixture_ask(k, FRAME_VERIFY, &m)->error, ERR_OK);
}

Test(op_operate, worker_crashes_are_not_retried_and_three_quarantine_the_client, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, false, session);
    cr_assert_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_OK);
    Ringkeep__Operate m = RINGKEEP__OPERATE__INIT;
    Ringkeep__KeyRef key = RINGKEEP__KEY_REF__INIT;
    key.has_object_id = 1;
    key.object_id = fixture_data(g.object, ID_SIZE);
    m.session = session;
    m.key = &key;
    m.data = fixture_data(filler, 32);
    k->answer[CORE_SIGN] = ERR_WORKER_DIED;
    for (unsigned i = 1; i <= 3; i++) {
        cr_expect_eq(fixture_ask(k, FRAME_SIGN, &m)->error, ERR_WORKER_DIED);
        cr_expect_eq(k->calls[CORE_SIGN], i);
    }
    cr_expect_eq(fixture_ask(k, FRAME_SIGN, &m)->error, ERR_QUARANTINED);
    k->now_ms += LIMIT_QUARANTINE_MS + 1;
    k->answer[CORE_SIGN] = ERR_OK;
    cr_expect_eq(fixture_ask(k, FRAME_SIGN, &m)->error, ERR_OK);
}

Test(op_change, a_repeated_set_attributes_or_destroy_takes_effect_once, .timeout = 60)
{
    FIXTURE;
    struct made g;
    BUF_SCOPED list = { 0 };
    uint8_t request[ID_SIZE];
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, false, session);
    const Ringkeep__Reply *made = fixture_ask(k, FRAME_GENERATE, &g.m);
    cr_assert_eq(made->error, ERR_OK);
    g.write.base_index = made->index; /* the change must see the creation */
    fixture_list(4, "renamed", &list);
    Ringkeep__SetAttributes set = RINGKEEP__SET_ATTRIBUTES__INIT;
    sample_id(request, 'R', 50);
    g.write.request_id = fixture_data(request, ID_SIZE);
    set.session = session;
    set.has_object_id = 1;
    set.object_id = fixture_data(g.object, ID_SIZE);
    set.template_ = fixture_data(list.data, list.size);
    set.write = &g.write;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_SET_ATTRIBUTES, &set);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name(err_from_wire(reply->error)));
    cr_expect_eq(reply->objects[0]->generation, 2);
    cr_expect_eq(fixture_ask(k, FRAME_SET_ATTRIBUTES, &set)->objects[0]->generation, 2,
                 "the same request");
    Ringkeep__Destroy destroy = RINGKEEP__DESTROY__INIT;
    sample_id(request, 'R', 51);
    destroy.session = session;
    destroy.object_id = fixture_data(g.object, ID_SIZE);
    destroy.write = &g.write;
    cr_expect_eq(fixture_ask(k, FRAME_DESTROY, &destroy)->error, ERR_OK);
    cr_expect_eq(fixture_ask(k, FRAME_DESTROY, &destroy)->error, ERR_OK,
                 "once, however often asked");
    sample_id(request, 'R', 52);
    cr_expect_eq(fixture_ask(k, FRAME_DESTROY, &destroy)->error, ERR_NOTFOUND);
}

Test(op_find, a_search_pages_by_handle_and_unseals_each_object_once, .timeout = 60)
{
    FIXTURE;
    struct made g;
    const uint64_t session = open_session(k, true, ERR_OK);
    for (unsigned i = 0; i < 100; i++) {
        fill_generate(k, &g, i, false, session);
        cr_assert_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_OK);
    }
    Ringkeep__Find find = RINGKEEP__FIND__INIT;
    find.session = session;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
    cr_assert_eq(reply->n_objects, LIMIT_FIND_ROWS);
    cr_expect(reply->more);
    find.has_after_handle = 1;
    find.after_handle = reply->objects[LIMIT_FIND_ROWS - 1]->handle;
    reply = fixture_ask(k, FRAME_FIND, &find);
    cr_expect_eq(reply->n_objects, 100 - LIMIT_FIND_ROWS);
    cr_expect_not(reply->more);
    cr_expect_eq(k->calls[CORE_ATTRIBUTES], 100);
}

/* The core reports every defect of a blob as ERR_REFUSED. */
Test(op_find, an_object_that_fails_to_unseal_is_skipped_and_can_be_destroyed, .timeout = 60)
{
    FIXTURE;
    struct made g;
    uint8_t request[ID_SIZE];
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, false, session);
    cr_assert_eq(fixture_ask(k, FRAME_GENERATE, &g.m)->error, ERR_OK);
    k->answer[CORE_ATTRIBUTES] = ERR_REFUSED;
    Ringkeep__Find find = RINGKEEP__FIND__INIT;
    find.session = session;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
    cr_expect_eq(reply->error, ERR_OK);
    cr_expect_eq(reply->n_objects, 0);
    Ringkeep__Destroy destroy = RINGKEEP__DESTROY__INIT;
    sample_id(request, 'R', 51);
    g.write.request_id = fixture_data(request, ID_SIZE);
    destroy.session = session;
    destroy.object_id = fixture_data(g.object, ID_SIZE);
    destroy.write = &g.write;
    cr_expect_eq(fixture_ask(k, FRAME_DESTROY, &destroy)->error, ERR_OK);
}

Test(op_change, changing_a_session_key_returns_a_new_blob, .timeout = 60)
{
    FIXTURE;
    struct made g;
    BUF_SCOPED list = { 0 };
    uint8_t blob[512];
    const uint64_t session = open_session(k, true, ERR_OK);
    fill_generate(k, &g, 1, false, session);
    g.m.token = 0;
    g.m.write = NULL;
    const Ringkeep__Reply *made = fixture_ask(k, FRAME_GENERATE, &g.m);
    cr_assert_eq(made->error, ERR_OK);
    cr_assert_leq(made->blobs[0].len, sizeof(blob));
    const size_t size = made->blobs[0].len;
    memcpy(blob, made->blobs[0].data, size);
    fixture_list(4, "renamed", &list);
    Ringkeep__SetAttributes set = RINGKEEP__SET_ATTRIBUTES__INIT;
    set.session = session;
    set.has_blob = 1;
    set.blob = fixture_data(blob, size);
    set.template_ = fixture_data(list.data, list.size);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_SET_ATTRIBUTES, &set);
    cr_assert_eq(reply->error, ERR_OK, "%s", err_name(err_from_wire(reply->error)));
    cr_expect_eq(reply->n_blobs, 1);
    blob[4] = BLOB_TOKEN;
    memset(blob + 72, 0, 16);
    cr_expect_eq(fixture_ask(k, FRAME_SET_ATTRIBUTES, &set)->error, ERR_REFUSED,
                 "a client may not send a token key's blob");
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests long-running requests: searches that read only newer changes and yield the event loop, and
 * listings of all clients. */
#include <criterion/criterion.h>

#include "appliance/limits.h"
#include "appliance/state/catalogue.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/lib/fixture/appliance.h"

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_connect(k, true)

static uint64_t open_session(struct appliance_fixture *k, bool login)
{
    uint8_t id[ID_SIZE], ticket[BLOB_TICKET_SIZE] = { 0 };
    Ringkeep__Open m = RINGKEEP__OPEN__INIT;
    sample_id(id, 'K', 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.has_ticket = login;
    m.ticket = fixture_data(ticket, sizeof ticket);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_OPEN, &m);
    cr_assert_eq(reply->error, ERR_OK);
    return reply->session;
}

/* Creates `count` private objects numbered from `first`. Their handles equal their numbers. */
static void create(struct appliance_fixture *k, unsigned first, unsigned count)
{
    sample_no_request(&k->f.sample);
    for (unsigned i = first; i < first + count; i++) {
        sample_objects_create(&k->f.command, &k->f.sample, 1, i, 1);
        cr_assert_eq(fixture_apply(&k->f), ERR_OK);
    }
    fixture_commit(&k->f);
}

static void change(struct appliance_fixture *k, unsigned object, uint64_t generation)
{
    sample_object_update(&k->f.command, &k->f.sample, 1, object, generation);
    fixture_apply_command(k);
}

static void destroy(struct appliance_fixture *k, unsigned object)
{
    sample_object_destroy(&k->f.command, &k->f.sample, 1, object);
    fixture_apply_command(k);
}

static Ringkeep__Find find_of(uint64_t session)
{
    Ringkeep__Find find = RINGKEEP__FIND__INIT;
    find.session = session;
    return find;
}

/* Builds an incremental search, as sent by a client that has seen every change so far. */
static Ringkeep__Find incremental_find(struct appliance_fixture *k, uint64_t session)
{
    Ringkeep__Find find = find_of(session);
    find.has_known_record = find.has_changes_after = 1;
    find.known_record = fixture_ask(k, FRAME_FIND, &find)->record_version;
    find.changes_after = k->f.index;
    return find;
}

/* Searches are not hedged to a second member, so a lagging member must refuse quickly. Otherwise an
 * application that searches for a key it has just created would stall. */
Test(op_find, a_search_does_not_wait_long_for_a_member_that_lags, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Find list = RINGKEEP__FIND__INIT;
    list.session = open_session(k, true);
    list.has_min_index = 1;
    list.min_index = k->f.index + 1;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &list)->error, ERR_LAGGING);
    cr_expect_leq(k->visible_ms, LIMIT_HEDGE_LAST_MS);
    list.has_linearizable = list.linearizable = 1;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &list)->error, ERR_LAGGING);
    cr_expect_leq(k->visible_ms, LIMIT_HEDGE_LAST_MS);
    cr_expect_eq(k->reads, 0, "no majority is asked before that");
}

/* Waiting is harmless here, because the client hedges to another member (client/link/hedge.h). */
Test(op, a_signature_may_wait_for_a_member_that_lags, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Operate m = RINGKEEP__OPERATE__INIT;
    Ringkeep__KeyRef key = RINGKEEP__KEY_REF__INIT;
    m.key = &key;
    m.session = open_session(k, true);
    m.has_min_index = 1;
    m.min_index = k->f.index + 1;
    cr_expect_eq(fixture_ask(k, FRAME_SIGN, &m)->error, ERR_LAGGING);
    cr_expect_gt(k->visible_ms, LIMIT_HEDGE_LAST_MS);
}

/* Rereading a large keyring after every change would take seconds. */
Test(op_find, an_incremental_search_reads_only_changed_objects, .timeout = 60)
{
    FIXTURE;
    create(k, 1, 200);
    Ringkeep__Find find = incremental_find(k, open_session(k, true));
    const unsigned asked = k->calls[CORE_ATTRIBUTES];
    change(k, 7, 2);
    destroy(k, 8);
    create(k, 201, 1);
    create(k, 202, 1);
    destroy(k, 202);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
    cr_assert_eq(reply->error, ERR_OK);
    cr_assert(reply->has_changes_until);
    cr_expect_eq(reply->changes_until, k->f.index);
    cr_expect_not(reply->more);
    cr_assert_eq(reply->n_objects, 2);
    cr_expect_eq(reply->objects[0]->handle, 7);
    cr_expect_eq(reply->objects[0]->generation, 2);
    cr_expect_eq(reply->objects[1]->handle, 201);
    cr_assert_eq(reply->n_gone, 2);
    cr_expect_eq(reply->gone[0], 8);
    cr_expect_eq(reply->gone[1], 202);
    cr_expect_eq(k->calls[CORE_ATTRIBUTES], asked + 2);
    find.changes_after = reply->changes_until;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &find)->n_objects, 0);
}

/* Counts the core calls whose replies the fixture is withholding. */
static unsigned held(const struct appliance_fixture *k)
{
    unsigned count = 0;
    for (const struct fixture_job *job = k->first; job != NULL; job = job->next) {
        count += job->core_cb != NULL ? 1 : 0;
    }
    return count;
}

/* The last object is destroyed while the search awaits the first LIMIT_FIND_IN_FLIGHT objects.
 * Unless it is reported as gone, the client keeps its outdated copy. */
Test(op_find, an_object_destroyed_during_a_search_is_reported_as_gone, .timeout = 60)
{
    FIXTURE;
    const unsigned last = LIMIT_FIND_IN_FLIGHT + 8;
    create(k, 1, last);
    Ringkeep__Find find = incremental_find(k, open_session(k, true));
    for (unsigned i = 1; i <= last; i++) {
        change(k, i, 2);
    }
    k->hold_core = true;
    fixture_send(k, FRAME_FIND, &find);
    for (unsigned i = 0; i < 2000 && held(k) < LIMIT_FIND_IN_FLIGHT; i++) {
        if (held(k) == 1) { /* the search first asks which keys are trusted */
            k->hold_core = false;
            fixture_run_jobs(k);
            k->hold_core = true;
        }
        cr_assert(fixture_read(k));
    }
    cr_assert_eq(held(k), LIMIT_FIND_IN_FLIGHT);
    destroy(k, last);
    k->hold_core = false;
    const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 200);
    cr_assert_not_null(reply);
    cr_assert_eq(reply->error, ERR_OK);
    cr_expect_eq(reply->n_objects, last - 1);
    cr_assert_eq(reply->n_gone, 1);
    cr_expect_eq(reply->gone[0], last);
}

Test(op_find, an_incremental_search_returns_many_changes_in_pages, .timeout = 60)
{
    FIXTURE;
    unsigned objects = 0, pages = 0;
    bool more = true;
    Ringkeep__Find find = incremental_find(k, open_session(k, true));
    create(k, 1, 200);
    for (unsigned i = 1; i <= 200; i += 2) {
        change(k, i, 2);
    }
    while (more) {
        const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
        cr_assert(reply->has_changes_until);
        cr_assert_gt(reply->changes_until, find.changes_after);
        find.changes_after = reply->changes_until;
        objects += (unsigned)reply->n_objects;
        more = reply->more;
        pages++;
    }
    cr_expect_eq(objects, 200, "each object once, as it is now: %u", objects);
    cr_expect_geq(pages, 4);
    cr_expect_eq(find.changes_after, k->f.index);
}

/* An empty page with `more` set violates the protocol, and would make the keyring unlistable. */
Test(op_find, a_full_page_of_unreadable_objects_does_not_hide_later_ones, .timeout = 60)
{
    FIXTURE;
    create(k, 1, LIMIT_FIND_ROWS + 2);
    Ringkeep__Find find = find_of(open_session(k, true));
    find.has_after_handle = 1;
    find.after_handle = LIMIT_FIND_ROWS + 1;
    cr_assert_eq(fixture_ask(k, FRAME_FIND, &find)->n_objects, 1, "the member remembers this one");
    find.has_after_handle = 0;
    k->answer[CORE_ATTRIBUTES] = ERR_REFUSED;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
    cr_assert_eq(reply->error, ERR_OK);
    cr_expect_not(reply->more);
    cr_assert_eq(reply->n_objects, 1);
    cr_expect_eq(reply->objects[0]->handle, LIMIT_FIND_ROWS + 2);
}

Test(op_find, a_changed_keyring_record_or_reset_forces_a_full_listing, .timeout = 60)
{
    FIXTURE;
    create(k, 1, 3);
    Ringkeep__Find find = incremental_find(k, open_session(k, true));
    Ringkeep__Find other = find;
    other.known_record++; /* another record version may trust other keys */
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &other);
    cr_expect_not(reply->has_changes_until);
    cr_expect_eq(reply->n_objects, 3);
    sample_keyring_reset(&k->f.command, &k->f.sample, 1, "anew", 3, 2);
    fixture_apply_command(k);
    find.known_record = 3;
    reply = fixture_ask(k, FRAME_FIND, &find);
    cr_expect_eq(reply->error, ERR_OK);
    cr_expect_not(reply->has_changes_until);
    cr_expect_eq(reply->n_objects, 0);
}

Test(op_find, a_public_session_sees_no_changes_to_private_objects, .timeout = 60)
{
    FIXTURE;
    create(k, 1, 3);
    Ringkeep__Find find = incremental_find(k, open_session(k, false));
    change(k, 1, 2);
    destroy(k, 2);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
    cr_assert(reply->has_changes_until);
    cr_expect_eq(reply->n_objects, 0);
    cr_expect_eq(reply->n_gone, 0);
    cr_expect_eq(reply->changes_until, k->f.index);
}

/* -- filters ------------------------------------------------------------------------------ */

/* Creates objects with the search tag that the fake core gives a label ending in `letter`. */
static void create_labelled(struct appliance_fixture *k,
                            unsigned first,
                            unsigned count,
                            char letter)
{
    uint8_t tags[SEARCH_TAGS] = { 0 };
    memset(tags + (size_t)SEARCH_LABEL * SEARCH_TAG, letter, SEARCH_TAG);
    k->f.sample.tags = tags;
    create(k, first, count);
    k->f.sample.tags = NULL;
}

static const Ringkeep__Reply *ask_label(struct appliance_fixture *k,
                                        Ringkeep__Find find,
                                        const char *label)
{
    BUF_SCOPED list = { 0 };
    cr_assert_eq(template_put(&list, search_type(SEARCH_LABEL), bytes_of_text(label)), ERR_OK);
    find.has_template_ = 1;
    find.template_ = fixture_data(list.data, list.size);
    return fixture_ask(k, FRAME_FIND, &find);
}

Test(op_find, a_label_search_unseals_and_caches_only_matching_objects, .timeout = 60)
{
    FIXTURE;
    create_labelled(k, 1, 100, 'a');
    create_labelled(k, 101, 2, 'b');
    create_labelled(k, 103, 100, 'c');
    Ringkeep__Find find = find_of(open_session(k, true));
    const Ringkeep__Reply *reply = ask_label(k, find, "b");
    cr_assert(reply->has_changed_index);
    cr_assert_eq(reply->n_objects, 2);
    cr_expect_eq(reply->objects[0]->handle, 101);
    cr_expect_not(reply->more);
    cr_expect_eq(k->calls[CORE_ATTRIBUTES], 2);
    cr_expect_eq(k->a.catalogue->count, 2);
    cr_expect_eq(ask_label(k, find, "x")->n_objects, 0);
    cr_expect_eq(ask_label(k, find_of(open_session(k, false)), "b")->n_objects, 0,
                 "they are private");
    reply = ask_label(k, find, "c");
    cr_assert(reply->more);
    find.has_after_handle = 1;
    find.after_handle = reply->objects[LIMIT_FIND_ROWS - 1]->handle;
    reply = ask_label(k, find, "c");
    cr_expect_eq(reply->n_objects, 100 - LIMIT_FIND_ROWS);
    cr_expect_not(reply->more);
}

Test(op_find, without_a_search_index_the_client_must_list_everything, .timeout = 60)
{
    FIXTURE;
    create(k, 1, LIMIT_SEARCH_BACKLOG);
    const Ringkeep__Find find = find_of(open_session(k, true));
    cr_expect_eq(ask_label(k, find, "a")->n_objects, LIMIT_SEARCH_BACKLOG, "any of them may match");
    create(k, LIMIT_SEARCH_BACKLOG + 1, 1);
    const Ringkeep__Reply *reply = ask_label(k, find, "a");
    cr_expect_eq(reply->error, ERR_OK);
    cr_expect_not(reply->has_changed_index);
}

Test(op_find, a_lookup_by_handle_or_object_id_needs_no_search_index, .timeout = 60)
{
    FIXTURE;
    uint8_t id[ID_SIZE];
    create(k, 1, 100);
    destroy(k, 50);
    Ringkeep__Find find = find_of(open_session(k, true));
    find.has_handle = find.has_uncached = find.uncached = 1;
    for (find.handle = 49; find.handle <= 51; find.handle++) {
        const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
        cr_assert_eq(reply->n_objects, find.handle == 50 ? 0 : 1);
        cr_expect(find.handle == 50 || reply->objects[0]->handle == find.handle);
    }
    cr_expect_eq(k->a.catalogue->count, 0);
    sample_id(id, 'O', 7);
    find.has_object_id = 1;
    find.object_id = fixture_data(id, ID_SIZE);
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &find)->error, ERR_MALFORMED, "two filters");
    find.has_handle = 0;
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_FIND, &find);
    cr_assert_eq(reply->n_objects, 1);
    cr_expect_eq(reply->objects[0]->handle, 7);
    find.object_id.len = 3;
    cr_expect_eq(fixture_ask(k, FRAME_FIND, &find)->error, ERR_MALFORMED);
    cr_expect_eq(ask_label(k, find_of(find.session), "")->error, ERR_MALFORMED,
                 "nothing to look for");
}

/* A clock that advances by 20 us at every reading. */
static uint64_t slow_clock(void *impl)
{
    static uint64_t ns = UINT64_C(2000000000);
    (void)impl;
    ns += 20000;
    return ns;
}

/* Scanning all objects in one loop iteration would stall every other client. */
Test(op_find, a_long_search_yields_the_event_loop, .timeout = 60)
{
    FIXTURE;
    create(k, 1, 1500);
    Ringkeep__Find find = find_of(open_session(k, false));
    unsigned turns = 0;
    k->clock.mono_ns = slow_clock;
    fixture_send(k, FRAME_FIND, &find);
    const struct bytes pending = tls_pending(k->conn);
    cr_assert_eq(send(k->fd, pending.data, pending.size, MSG_NOSIGNAL), (ssize_t)pending.size);
    tls_sent(k->conn, pending.size);
    char byte;
    while (recv(k->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) != 1 && turns < 100000) {
        (void)uv_run(&k->loop, UV_RUN_NOWAIT);
        fixture_run_jobs(k);
        turns++;
    }
    cr_expect_geq(turns, 1500 / (LIMIT_SEARCH_TURN_US / 20), "%u turns", turns);
    cr_expect_lt(turns, 100000);
    cr_expect_eq(fixture_receive(k, &ringkeep__reply__descriptor, 60) != NULL, true);
}

/* -- clients of affinity groups ---------------------------------------------------------- */

static void add_client(struct appliance_fixture *k, unsigned n, uint64_t group)
{
    char name[16];
    (void)snprintf(name, sizeof name, "client%u", n);
    sample_client_put(&k->f.command, &k->f.sample, n, name);
    cr_assert_eq(fixture_apply(&k->f), ERR_OK);
    if (group != 0) {
        sample_client_affinity(&k->f.command, &k->f.sample, n, group);
        cr_assert_eq(fixture_apply(&k->f), ERR_OK);
    }
}

static uint64_t number_of(const Ringkeep__AdminRow *row, const char *name)
{
    for (size_t i = 0; i < row->n_fields; i++) {
        if (strcmp(row->fields[i]->name, name) == 0) {
            return row->fields[i]->number;
        }
    }
    return UINT64_MAX;
}

/* Scanning all clients once per group in one loop iteration would stall the event loop. */
Test(affinity, clients_are_counted_in_chunks_for_all_groups_at_once, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct appliance_fixture *k = &fixture;
    fixture_start(k);
    uint64_t group[2];
    sample_no_request(&k->f.sample);
    for (unsigned i = 0; i < 2; i++) {
        sample_affinity_put(&k->f.command, &k->f.sample, i == 0 ? "a" : "b");
        cr_assert_eq(fixture_apply(&k->f), ERR_OK);
        group[i] = k->f.last.number;
    }
    for (unsigned n = 10; n < 1210; n++) {
        add_client(k, n, n % 3 == 0 ? group[0] : n % 3 == 1 ? group[1] : 0);
    }
    fixture_commit(&k->f);
    fixture_pair(k, k->a.admins->root);
    Ringkeep__AdminRequest m = RINGKEEP__ADMIN_REQUEST__INIT;
    m.command = (char *)(uintptr_t) "affinity list";
    fixture_send(k, FRAME_ADMIN, &m);
    const Ringkeep__AdminReply *reply = fixture_receive(k, &ringkeep__admin_reply__descriptor, 60);
    cr_assert_not_null(reply);
    cr_assert_eq(reply->n_rows, 2);
    cr_expect_eq(number_of(reply->rows[0], "clients"), 400);
    cr_expect_eq(number_of(reply->rows[1], "clients"), 400);
}

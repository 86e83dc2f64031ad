/* SPDX-License-Identifier: Apache-2.0 */
/* Tests admin commands on the local admin socket, and the member's periodic tasks. */
#include <criterion/criterion.h>

#include "tests/lib/fixture/appliance.h"

#include <malloc.h>

#include "appliance/limits.h"
#include "appliance/periodic/periodic.h"
#include "tests/lib/core_commands.h"

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_pair(k, k->a.admins->root)

#define ARGUMENTS 6u

struct ask {
    Ringkeep__AdminRequest m;
    Ringkeep__AdminArgument argument[ARGUMENTS], *arguments[ARGUMENTS];
    Ringkeep__AdminEnvelope envelope[ARGUMENTS], *envelopes[ARGUMENTS];
};
static const uint8_t filler[ENVELOPE_PIN];

static char *text(const char *t)
{
    return (char *)(uintptr_t)t;
}

static void begin(struct ask *a, const char *command)
{
    ringkeep__admin_request__init(&a->m);
    a->m.command = text(command);
    a->m.arguments = a->arguments;
    a->m.envelopes = a->envelopes;
}

static void add_argument(struct ask *a, const char *name, const char *value, struct bytes data)
{
    Ringkeep__AdminArgument *g = &a->argument[a->m.n_arguments];
    ringkeep__admin_argument__init(g);
    g->name = text(name);
    g->text = text(value);
    g->has_data = data.size > 0;
    g->data = fixture_data(data.data, data.size);
    a->arguments[a->m.n_arguments++] = g;
}

static void seal(struct ask *a, const char *purpose, size_t size)
{
    Ringkeep__AdminEnvelope *e = &a->envelope[a->m.n_envelopes];
    ringkeep__admin_envelope__init(e);
    e->purpose = text(purpose);
    e->challenge = fixture_data(filler, 16);
    e->envelope = fixture_data(filler, size);
    a->envelopes[a->m.n_envelopes++] = e;
}

static const Ringkeep__AdminReply *run(struct appliance_fixture *k, const struct ask *a)
{
    fixture_send(k, FRAME_ADMIN, &a->m);
    const Ringkeep__AdminReply *reply = fixture_receive(k, &ringkeep__admin_reply__descriptor, 60);
    cr_assert_not_null(reply, "no answer to %s", a->m.command);
    return reply;
}

static const Ringkeep__AdminField *field(const Ringkeep__AdminReply *reply, const char *name)
{
    for (size_t i = 0; i < reply->n_fields; i++) {
        if (strcmp(reply->fields[i]->name, name) == 0) {
            return reply->fields[i];
        }
    }
    return NULL;
}

static const char *field_text(const Ringkeep__AdminReply *reply, const char *name)
{
    const Ringkeep__AdminField *f = field(reply, name);
    return f == NULL || f->text == NULL ? "" : f->text;
}

static uint64_t field_number(const Ringkeep__AdminReply *reply, const char *name)
{
    const Ringkeep__AdminField *f = field(reply, name);
    return f == NULL ? UINT64_MAX : f->number;
}

static struct bytes none(void)
{
    return bytes_of(NULL, 0);
}

Test(admin, status_reports_state_role_and_that_no_keyring_is_strict, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    begin(&a, "status");
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_assert_eq(reply->error, ERR_OK);
    cr_expect_str_eq(field_text(reply, "state"), "authorized");
    cr_expect_neq(strstr(field_text(reply, "strict_text"), "policy 52"), NULL);
    cr_expect_str_eq(field_text(reply, "role"), "leader");
    cr_expect_eq(field_number(reply, "applied"), k->f.index);
    cr_expect_str_eq(field_text(reply, "client_door"), "not open");
    cr_expect_eq(reply->n_rows, 1);
}

Test(admin, a_sealed_member_explains_how_to_authorize_it, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    bool found = false;
    k->state = CORE_MEMBER;
    begin(&a, "status");
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_expect_str_eq(field_text(reply, "state"), "sealed");
    for (size_t i = 0; i < reply->n_fields; i++) {
        found = found || (strcmp(reply->fields[i]->name, "next") == 0 &&
                          strstr(reply->fields[i]->text, "ringkeep cluster unseal") != NULL);
    }
    cr_expect(found);
    begin(&a, "keyring create");
    add_argument(&a, "label", "x", none());
    reply = run(k, &a);
    cr_expect_eq(reply->error, ERR_SEALED);
    cr_expect_not_null(strstr(reply->text, "cluster unseal"));
}

Test(admin, unknown_commands_and_missing_arguments_fail_before_any_login, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    begin(&a, "destroy everything");
    cr_expect_eq(run(k, &a)->error, ERR_UNSUPPORTED);
    begin(&a, "keyring create");
    add_argument(&a, "label", "x", none());
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_expect_eq(reply->error, ERR_USAGE);
    cr_expect_not_null(strstr(reply->text, "id"));
    begin(&a, "member invite");
    reply = run(k, &a);
    cr_expect_eq(reply->error, ERR_USAGE);
    cr_expect_not_null(strstr(reply->text, "envelope"));
    begin(&a, "member invite");
    seal(&a, "po", ENVELOPE_PIN - 1);
    cr_expect_eq(run(k, &a)->error, ERR_USAGE);
    begin(&a, "member join");
    k->state = CORE_INITIALISED;
    add_argument(&a, "token", "rk1-nonsense", none());
    cr_expect_eq(run(k, &a)->error, ERR_TOKEN);
    cr_expect_eq(k->calls[CORE_LOGIN_CORE], 0, "nothing reached the core");
}

static void make_keyring(struct ask *a, const char *label, const uint8_t id[ID_SIZE])
{
    begin(a, "keyring create");
    add_argument(a, "label", label, none());
    add_argument(a, "keyring_id", NULL, bytes_of(id, ID_SIZE));
    seal(a, "co", ENVELOPE_PIN);
    seal(a, "password", ENVELOPE_PIN);
}

/* Changing policy 15 (so_reset) later is destructive, so both commands report its value. */
Test(admin, init_and_keyring_create_report_the_so_reset_policy, .timeout = 60)
{
    for (unsigned on = 0; on < 2; on++) {
        FIXTURE;
        struct ask a;
        uint8_t id[ID_SIZE];
        const char *warning =
            on == 1 ? "policy 15 (so_reset) is on" : "policy 15 (so_reset) is off";
        k->resets = on == 1;
        k->state = CORE_UNINITIALISED;
        begin(&a, "init");
        add_argument(&a, "label", "core", none());
        seal(&a, "so", ENVELOPE_PIN);
        const Ringkeep__AdminReply *reply = run(k, &a);
        cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
        cr_expect_eq(strncmp(field_text(reply, "resets"), on == 1 ? "on " : "off ", 3), 0);
        k->state = CORE_AUTHORIZED;
        sample_id(id, 'K', 2);
        core_port_refresh(k->a.port, NULL, NULL);
        fixture_spin(k);
        make_keyring(&a, "two", id);
        add_argument(&a, "identity", "dual", none());
        reply = run(k, &a);
        cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
        cr_expect_not_null(strstr(field_text(reply, "warning"), warning));
    }
}

Test(admin, deleting_a_keyring_needs_confirmation_and_the_co_password, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    sample_no_request(&k->f.sample);
    sample_objects_create(&k->f.command, &k->f.sample, 1, 1, 2);
    fixture_apply_command(k);
    begin(&a, "keyring delete");
    add_argument(&a, "keyring", "one", none());
    seal(&a, "co", ENVELOPE_PIN);
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_expect_eq(reply->error, ERR_CONFIRM);
    cr_expect_not_null(strstr(reply->text, "2 objects"));
    cr_expect_eq(k->calls[CORE_LOGIN_CORE], 0);
    add_argument(&a, "word", "delete", none());
    k->answer[CORE_LOGIN_CORE] = ERR_PIN_INCORRECT;
    cr_expect_eq(run(k, &a)->error, ERR_PIN_INCORRECT);
    k->answer[CORE_LOGIN_CORE] = ERR_OK;
    cr_assert_eq(run(k, &a)->error, ERR_OK);
    cr_expect_eq(run(k, &a)->error, ERR_NOTFOUND);
}

Test(admin, a_keyring_is_created_assigned_listed_and_unassigned, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    uint8_t id[ID_SIZE];
    sample_id(id, 'K', 2);
    make_keyring(&a, "two", id);
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
    cr_expect_eq(k->calls[CORE_CLOSE], 1, "the login ends with the request");
    make_keyring(&a, "two", id);
    cr_expect_eq(run(k, &a)->error, ERR_REFUSED, "the id is taken");
    begin(&a, "keyring assign");
    add_argument(&a, "keyring", "two", none());
    add_argument(&a, "client", "web", none());
    seal(&a, "po", ENVELOPE_PIN);
    cr_expect_eq(run(k, &a)->error, ERR_OK);
    begin(&a, "keyring list");
    reply = run(k, &a);
    cr_expect_eq(reply->n_rows, 2);
    begin(&a, "keyring unassign");
    add_argument(&a, "keyring", "two", none());
    add_argument(&a, "client", "web", none());
    seal(&a, "po", ENVELOPE_PIN);
    cr_expect_eq(run(k, &a)->error, ERR_OK);
    a.argument[1].text = text("nobody");
    cr_expect_eq(run(k, &a)->error, ERR_NOTFOUND);
}

static const char *row_text(const Ringkeep__AdminReply *reply, size_t row, const char *name)
{
    for (size_t i = 0; row < reply->n_rows && i < reply->rows[row]->n_fields; i++) {
        if (strcmp(reply->rows[row]->fields[i]->name, name) == 0) {
            return reply->rows[row]->fields[i]->text;
        }
    }
    return "";
}

static void add_keyring(struct ask *a, const char *label, unsigned number)
{
    static uint8_t id[4][ID_SIZE];
    sample_id(id[number], 'K', number);
    add_argument(a, "keyring", label, bytes_of(id[number], ID_SIZE));
    seal(a, "password", ENVELOPE_PIN);
}

/* Existing keyrings are skipped, so that an interrupted batch can simply be repeated. */
Test(admin, a_keyring_batch_uses_one_login_and_skips_existing_keyrings, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    begin(&a, "keyring batch");
    seal(&a, "co", ENVELOPE_PIN);
    add_keyring(&a, "one", 3); /* another keyring has this label */
    add_keyring(&a, "two", 2);
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
    cr_expect_eq(field_number(reply, "made"), 1);
    cr_expect_str_eq(row_text(reply, 0, "state"), "there already");
    cr_expect_str_eq(row_text(reply, 1, "state"), "made");
    cr_expect_eq(k->calls[CORE_LOGIN_CORE], 1);
    cr_expect_eq(k->calls[CORE_KEYRING_CREATE], 1);
    add_keyring(&a, "three", 1);
    k->answer[CORE_KEYRING_CREATE] = ERR_POLICY;
    reply = run(k, &a);
    cr_assert_eq(reply->error, ERR_OK, "a partial result is reported");
    cr_expect_eq(field_number(reply, "error"), ERR_POLICY);
    cr_expect_str_eq(row_text(reply, 2, "state"), "not made");
    a.m.n_envelopes--;
    cr_expect_eq(run(k, &a)->error, ERR_USAGE, "a password for each");
}

/* The cluster's time never decreases by itself, so an officer must undo a forward jump. The command
 * fails if there is no jump to undo. */
Test(admin, the_po_or_co_can_undo_a_forward_jump_of_the_cluster_clock, .timeout = 60)
{
    static const char *const officers[] = { "po", "co" };
    for (unsigned i = 0; i < 2; i++) {
        FIXTURE;
        struct ask a;
        begin(&a, "cluster clock");
        seal(&a, officers[i], ENVELOPE_PIN);
        const Ringkeep__AdminReply *reply = run(k, &a);
        cr_expect_eq(reply->error, ERR_WRONG_STATE);
        cr_expect_not_null(strstr(reply->text, "nothing to set back"));
        k->f.sample.stamp_s += 1000;
        sample_keyring_put(&k->f.command, &k->f.sample, 3, "three", 1, 1);
        fixture_apply_command(k);
        k->f.sample.stamp_s -= 1000;
        reply = run(k, &a);
        cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
        cr_expect_eq(field_number(reply, "back_s"), 1000);
        cr_expect_eq(k->login_number, i == 0 ? ROLE_PO : ROLE_CO);
        cr_expect_eq(run(k, &a)->error, ERR_WRONG_STATE);
    }
}

/* The generic advice for ERR_EXISTS, "choose another name", would be wrong for these commands. */
Test(admin, assign_and_init_have_their_own_already_exists_messages, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    begin(&a, "keyring assign");
    add_argument(&a, "keyring", "one", none());
    add_argument(&a, "client", "web", none());
    seal(&a, "po", ENVELOPE_PIN);
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_expect_eq(reply->error, ERR_EXISTS);
    cr_expect_not_null(strstr(reply->text, "is already assigned to this client"), "%s",
                       reply->text);
    begin(&a, "init");
    add_argument(&a, "label", "core", none());
    seal(&a, "so", ENVELOPE_PIN);
    k->answer[CORE_INIT] = ERR_EXISTS;
    reply = run(k, &a);
    cr_expect_not_null(strstr(reply->text, "already initialized"), "%s", reply->text);
    cr_expect_null(strstr(reply->text, "another name"));
}

static void revoke_web(struct ask *a)
{
    begin(a, "client revoke");
    add_argument(a, "client", "web", none());
    seal(a, "po", ENVELOPE_PIN);
}

Test(admin, a_revocation_lists_the_members_that_confirmed_it, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    revoke_web(&a);
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
    cr_expect_eq(field_number(reply, "confirmed"), 1u);
    cr_expect_str_eq(row_text(reply, 0, "revocation"), "confirmed");
    cr_expect_eq(run(k, &a)->error, ERR_NOTFOUND, "its name may be given to another");
    begin(&a, "client list");
    cr_expect_str_eq(row_text(run(k, &a), 0, "state"), "revoked");
}

/* Revokes a client while a member lags. Returns the text on when that member stops serving it. */
static const char *when_it_stops(struct appliance_fixture *k)
{
    struct ask a;
    const Ringkeep__AdminReply *reply = NULL;
    k->behind = true;
    revoke_web(&a);
    fixture_send(k, FRAME_ADMIN, &a.m);
    cr_expect_null(fixture_receive(k, &ringkeep__admin_reply__descriptor, 60),
                   "they are waited for");
    k->now_ms += 8000;
    for (unsigned i = 0; i < 500 && reply == NULL; i++) {
        (void)usleep(10000);
        reply = fixture_receive(k, &ringkeep__admin_reply__descriptor, 3);
    }
    cr_assert_not_null(reply);
    cr_expect_eq(reply->error, ERR_OK);
    cr_expect_eq(field_number(reply, "confirmed"), 0u);
    cr_expect_str_eq(row_text(reply, 0, "revocation"), "not confirmed");
    return row_text(reply, 0, "stops");
}

Test(admin, a_revocation_reports_how_long_a_lagging_member_may_serve, .timeout = 60)
{
    FIXTURE;
    const char *stops = when_it_stops(k);
    cr_expect_not_null(strstr(stops, "Z at the latest"), "%s", stops);
}

static void for_ever(void *message)
{
    Ringkeep__KeyringPut *m = message;
    m->has_max_stale = 1;
    m->max_stale = LIMIT_STALE_FOR_EVER;
}

/* Assigns the client a second keyring with no staleness limit, and soft-deletes one of the two.
 * Either way, a lagging member may serve the revoked client indefinitely. */
static void revoke_with_a_soft_deleted_keyring(unsigned soft_deleted)
{
    FIXTURE;
    sample_no_request(&k->f.sample);
    k->f.sample.edit = for_ever;
    sample_keyring_put(&k->f.command, &k->f.sample, 2, "two", 1, 1);
    fixture_apply_command(k);
    k->f.sample.edit = NULL;
    sample_assign(&k->f.command, &k->f.sample, 2, 1);
    fixture_apply_command(k);
    sample_keyring_soft_delete(&k->f.command, &k->f.sample, soft_deleted);
    fixture_apply_command(k);
    const char *stops = when_it_stops(k);
    cr_expect_not_null(strstr(stops, "never by itself"), "%s", stops);
}

Test(admin, the_revocation_deadline_covers_keyrings_after_a_deleted_one, .timeout = 60)
{
    revoke_with_a_soft_deleted_keyring(1);
}

Test(admin, the_revocation_deadline_covers_a_soft_deleted_keyring, .timeout = 60)
{
    revoke_with_a_soft_deleted_keyring(2);
}

Test(admin, a_list_without_quorum_is_marked_as_possibly_stale, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    begin(&a, "keyring list");
    cr_expect_null(field(run(k, &a), "as_of"));
    k->read_error = ERR_NO_QUORUM;
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_assert_eq(reply->error, ERR_OK);
    cr_assert_not_null(field(reply, "as_of"));
    cr_expect_not_null(strstr(field_text(reply, "as_of"), "no quorum"));
    cr_expect_eq(reply->n_rows, 1, "what it has is shown");
}

Test(admin, a_command_with_a_wrong_password_writes_nothing, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    const uint64_t index = k->f.index;
    k->answer[CORE_LOGIN_CORE] = ERR_PIN_INCORRECT;
    begin(&a, "keyring unassign");
    add_argument(&a, "keyring", "one", none());
    add_argument(&a, "client", "web", none());
    seal(&a, "po", ENVELOPE_PIN);
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_expect_eq(reply->error, ERR_PIN_INCORRECT);
    cr_expect_gt(strlen(reply->text), 10);
    cr_expect_eq(k->f.index, index);
    cr_expect_eq(k->calls[CORE_CLOSE], 0);
}

Test(admin, a_failure_after_the_login_closes_its_handle, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    k->propose_error = ERR_NO_QUORUM;
    k->refusals = 100;
    begin(&a, "keyring assign");
    add_argument(&a, "keyring", "one", none());
    add_argument(&a, "client", "web", none());
    seal(&a, "po", ENVELOPE_PIN);
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_expect_eq(reply->error, ERR_NO_QUORUM);
    cr_expect_not_null(strstr(reply->text, "majority"));
    cr_expect_eq(k->calls[CORE_CLOSE], 1);
}

Test(admin, objects_are_listed_a_page_at_a_time, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    char after[32];
    sample_no_request(&k->f.sample);
    for (unsigned i = 0; i < 800; i++) {
        sample_objects_create(&k->f.command, &k->f.sample, 1, 2 * i + 1, 2);
        fixture_apply_command(k);
    }
    begin(&a, "objects");
    add_argument(&a, "keyring", "one", none());
    const Ringkeep__AdminReply *reply = run(k, &a);
    cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
    cr_assert_eq(reply->n_rows, 1500);
    (void)snprintf(after, sizeof after, "%llu", (unsigned long long)field_number(reply, "more"));
    add_argument(&a, "after", after, none());
    reply = run(k, &a);
    cr_expect_eq(reply->n_rows, 100);
    cr_expect_null(field(reply, "more"));
}

Test(admin, a_client_frame_on_the_admin_socket_gets_no_reply, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Hello hello = fixture_hello();
    fixture_send(k, FRAME_HELLO, &hello);
    cr_expect_null(fixture_receive(k, &ringkeep__admin_reply__descriptor, 20));
}

/* -- periodic tasks -- */

static void rounds(struct appliance_fixture *k, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        periodic_run(k->a.periodic);
        fixture_spin(k);
        fixture_spin(k);
    }
}

Test(periodic, membership_heartbeat_and_login_key_tasks_run_when_due, .timeout = 60)
{
    FIXTURE;
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    rounds(k, 1);
    cr_expect_eq(k->calls[CORE_MEMBERSHIP_SEEN], 1);
    cr_expect_eq(k->calls[CORE_SIGNED_HEARTBEAT], 1);
    cr_expect_eq(k->calls[CORE_LOGIN_KEY], 1);
    rounds(k, 5);
    cr_expect_eq(k->calls[CORE_SIGNED_HEARTBEAT], 1);
    k->now_ms += (LIMIT_SIGNED_HEARTBEAT_S + 1) * 1000u;
    rounds(k, 3);
    cr_expect_eq(k->calls[CORE_SIGNED_HEARTBEAT], 2);
    cr_expect_eq(k->calls[CORE_LOGIN_KEY], 1);
    periodic_close(k->a.periodic);
}

Test(periodic, repeat_a_signed_heartbeat_and_a_login_key_that_were_not_committed, .timeout = 60)
{
    FIXTURE;
    k->propose_error = ERR_NO_QUORUM;
    k->refusals = 100;
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    rounds(k, 1);
    k->refusals = 0;
    rounds(k, 5);
    cr_expect_eq(k->calls[CORE_SIGNED_HEARTBEAT], 2);
    cr_expect_eq(k->calls[CORE_LOGIN_KEY], 2);
    periodic_close(k->a.periodic);
}

static uint64_t rows_in(struct appliance_fixture *k, enum store_table table)
{
    STORE_VIEW_SCOPED *view = fixture_view(&k->f);
    return store_count(view, table);
}

/* 300 objects are ten times as many as the delete command itself removes. */
Test(periodic, a_deleted_keyring_is_purged_even_without_other_writes, .timeout = 60)
{
    FIXTURE;
    sample_no_request(&k->f.sample);
    for (unsigned i = 0; i < 150; i++) {
        sample_objects_create(&k->f.command, &k->f.sample, 1, 2 * i + 1, 2);
        fixture_apply_command(k);
    }
    sample_keyring_delete(&k->f.command, &k->f.sample, 1);
    fixture_apply_command(k);
    cr_expect_gt(rows_in(k, STORE_OBJECTS), 200);
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    rounds(k, 3);
    cr_expect_eq(rows_in(k, STORE_OBJECTS), 0);
    cr_expect_eq(rows_in(k, STORE_HANDLES), 0);
    cr_expect_eq(rows_in(k, STORE_PURGING), 0);
    const unsigned proposals = k->proposals;
    rounds(k, 3);
    cr_expect_eq(k->proposals, proposals, "nothing is left to do");
    periodic_close(k->a.periodic);
}

static void purge_and_restore(struct appliance_fixture *k)
{
    for (unsigned i = 0; i < 20; i++) {
        sample_keyring_delete(&k->f.command, &k->f.sample, 1);
        (void)fixture_apply(&k->f);
    }
    sample_keyring_put(&k->f.command, &k->f.sample, 1, "one", 1, 1);
    cr_assert_eq(fixture_apply(&k->f), ERR_OK);
}

Test(periodic, a_delayed_sweep_spares_a_keyring_that_has_returned, .timeout = 60)
{
    FIXTURE;
    const uint64_t keyrings = rows_in(k, STORE_KEYRINGS);
    sample_no_request(&k->f.sample);
    for (unsigned i = 0; i < 50; i++) {
        sample_objects_create(&k->f.command, &k->f.sample, 1, 2 * i + 1, 2);
        fixture_apply_command(k);
    }
    sample_keyring_delete(&k->f.command, &k->f.sample, 1);
    fixture_apply_command(k);
    k->meanwhile = purge_and_restore;
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    rounds(k, 3);
    cr_expect_geq(k->proposals, LIMIT_SWEEP_COMMANDS);
    cr_expect_eq(rows_in(k, STORE_KEYRINGS), keyrings);
    periodic_close(k->a.periodic);
}

/* M_PERTURB overwrites freed memory, so that a late reply's use after free fails even without a
 * sanitizer. */
Test(periodic, closing_is_safe_while_core_replies_are_pending, .timeout = 60)
{
    FIXTURE;
    (void)mallopt(M_PERTURB, 0x5a);
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    k->hold_core = true;
    periodic_run(k->a.periodic);
    fixture_spin(k);
    periodic_close(k->a.periodic);
    k->a.periodic = NULL;
    for (unsigned i = 0; i < 5; i++) {
        fixture_spin(k); /* lets libuv close the handles */
    }
    const unsigned asked = k->calls[CORE_SIGNED_HEARTBEAT];
    k->hold_core = false;
    for (unsigned i = 0; i < 5; i++) {
        fixture_spin(k);
    }
    cr_expect_geq(asked + k->calls[CORE_SIGNED_HEARTBEAT], 1, "there was something under way");
    (void)mallopt(M_PERTURB, 0);
}

Test(periodic, the_leader_expires_unresolved_login_reservations, .timeout = 60)
{
    FIXTURE;
    STORE_VIEW_SCOPED *view = NULL;
    MESSAGE_SCOPED *arena = NULL;
    struct bytes value;
    void *row = NULL;
    uint8_t key[ID_SIZE + 1];
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    sample_id(key, 'A', 1);
    memcpy(k->a.run, key, APPLIANCE_RUN); /* marks the attempt as this process's */
    sample_no_request(&k->f.sample);
    sample_login_reserve(&k->f.command, &k->f.sample, 1, 6, 1, 1);
    fixture_apply_command(k);
    rounds(k, 6);
    k->f.sample.stamp_s += LIMIT_RESERVATION_S + 1;
    rounds(k, 6);
    sample_id(key, 'K', 1);
    key[ID_SIZE] = 6;
    cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
    cr_assert_eq(store_get(view, STORE_LOGINS, bytes_of(key, sizeof key), &value), ERR_OK);
    cr_assert_eq(message_unpack(&ringkeep__login_row__descriptor, value, &arena, &row), ERR_OK);
    cr_expect_eq(((Ringkeep__LoginRow *)row)->failed, 1);
    cr_expect_eq(((Ringkeep__LoginRow *)row)->n_pending, 0);
    periodic_close(k->a.periodic);
}

static unsigned failed_of(struct appliance_fixture *k, size_t *pending)
{
    STORE_VIEW_SCOPED *view = NULL;
    MESSAGE_SCOPED *arena = NULL;
    struct bytes value;
    void *row = NULL;
    uint8_t key[ID_SIZE + 1];
    sample_id(key, 'K', 1);
    key[ID_SIZE] = 6;
    cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
    cr_assert_eq(store_get(view, STORE_LOGINS, bytes_of(key, sizeof key), &value), ERR_OK);
    cr_assert_eq(message_unpack(&ringkeep__login_row__descriptor, value, &arena, &row), ERR_OK);
    *pending = ((Ringkeep__LoginRow *)row)->n_pending;
    return ((Ringkeep__LoginRow *)row)->failed;
}

/* The daemon died during a login. Waiting for its reservation to expire would block the role. */
Test(periodic, a_login_reserved_before_a_restart_counts_as_failed_at_once, .timeout = 60)
{
    FIXTURE;
    size_t pending = 0;
    uint8_t own[ID_SIZE], attempt[ID_SIZE];
    cluster_member_id(k->a.cluster, own);
    sample_no_request(&k->f.sample);
    sample_login_reserve(&k->f.command, &k->f.sample, 1, 6, 1, 1);
    fixture_apply_command(k);
    sample_id(attempt, 'M', 1);
    cr_assert_eq(memcmp(own, attempt, ID_SIZE), 0, "the fixture's member");
    cr_assert_eq(periodic_open(&k->a, &k->a.periodic), ERR_OK);
    sample_id(attempt, 'A', 1);
    memcpy(k->a.run, attempt, APPLIANCE_RUN); /* this process's attempt, still in progress */
    rounds(k, 6);
    cr_expect_eq(failed_of(k, &pending), 0);
    cr_expect_eq(pending, 1);
    k->a.run[0] ^= 1; /* now the attempt is an earlier process's */
    rounds(k, 6);
    cr_expect_eq(failed_of(k, &pending), 1);
    cr_expect_eq(pending, 0);
    periodic_close(k->a.periodic);
}

Test(periodic, a_core_that_stops_answering_is_no_longer_authorized, .timeout = 60)
{
    FIXTURE;
    const struct cluster_core *core = core_port_cluster(k->a.port);
    cr_expect(core->authorized(core->impl));
    k->answer[CORE_STATUS] = ERR_TIMEOUT;
    for (unsigned i = 0; i < CORE_PORT_MISSES; i++) {
        core_port_refresh(k->a.port, NULL, NULL);
        fixture_spin(k);
    }
    cr_expect_not(core->authorized(core->impl));
    cr_expect_eq(appliance_state_check(&k->a, CORE_AUTHORIZED), ERR_SEALED);
    k->answer[CORE_STATUS] = ERR_OK;
    core_port_refresh(k->a.port, NULL, NULL);
    fixture_spin(k);
    cr_expect(core->authorized(core->impl));
}

/* -- after a recovery ----------------------------------------------------------------------- */

static void count_answer(void *arg, enum err e, const struct core_reply *reply)
{
    (void)e, (void)reply;
    ++*(unsigned *)arg;
}

Test(recovered, a_recovered_member_acts_sealed_until_the_co_authorizes_it, .timeout = 60)
{
    FIXTURE;
    struct ask a;
    unsigned answers = 0;
    core_port_hold(k->a.port, true);
    core_port_refresh(k->a.port, NULL, NULL);
    fixture_spin(k);
    const struct cluster_core *core = core_port_cluster(k->a.port);
    cr_expect_not(core->authorized(core->impl), "although the core itself is authorized");
    cr_expect_eq(appliance_state_check(&k->a, CORE_AUTHORIZED), ERR_SEALED);
    size_t count = 0;
    const struct core_command_row *row = core_command_rows(&count);
    memset(k->calls, 0, sizeof k->calls);
    for (size_t i = 0; i < count; i++) {
        const struct core_request q = { .command = row[i].command };
        const bool passes = row[i].state != CORE_AUTHORIZED;
        const enum err e = core_call(k->a.core, &q, 100, count_answer, &answers);
        cr_expect_eq(e, passes ? ERR_OK : ERR_SEALED, "%s", row[i].name);
        cr_expect_eq(k->calls[row[i].command], passes ? 1u : 0u, "%s", row[i].name);
    }
    fixture_spin(k);
    begin(&a, "status");
    cr_expect_str_eq(field_text(run(k, &a), "state"), "sealed");
}

static const Ringkeep__AdminReply *authorize(struct appliance_fixture *k)
{
    struct ask a;
    begin(&a, "cluster authorize");
    seal(&a, "co", ENVELOPE_PIN);
    return run(k, &a);
}

Test(recovered, only_the_first_successful_authorize_renews_the_core, .timeout = 60)
{
    FIXTURE;
    core_port_hold(k->a.port, true);
    core_port_refresh(k->a.port, NULL, NULL);
    fixture_spin(k);
    k->answer[CORE_LOGIN_CORE] = ERR_PIN_INCORRECT;
    cr_expect_eq(authorize(k)->error, ERR_PIN_INCORRECT);
    cr_expect(core_port_holds(k->a.port));
    cr_expect_eq(k->renewed, 0u);
    k->answer[CORE_LOGIN_CORE] = ERR_OK;
    k->renew_fails = ERR_IO;
    cr_expect_eq(authorize(k)->error, ERR_IO, "a failed renewal must be repeated");
    cr_expect(core_port_holds(k->a.port));
    k->renew_fails = ERR_OK;
    const Ringkeep__AdminReply *reply = authorize(k);
    cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
    cr_expect_eq(k->login_number, (uint64_t)ROLE_CO | KEYMGR_RENEW);
    cr_expect_eq(k->renewed, 2u);
    cr_expect_str_eq(field_text(reply, "state"), "authorized");
    cr_expect_not(core_port_holds(k->a.port));
    cr_expect_eq(appliance_state_check(&k->a, CORE_AUTHORIZED), ERR_OK);
    cr_expect_eq(authorize(k)->error, ERR_OK);
    cr_expect_eq(k->login_number, (uint64_t)ROLE_CO, "the next one renews nothing");
    cr_expect_eq(k->renewed, 2u);
}

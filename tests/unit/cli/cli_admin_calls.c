/* SPDX-License-Identifier: Apache-2.0 */
/* Tests cli/admin/ against a fake member, without a command line. */
#include <criterion/criterion.h>
#include <criterion/redirect.h>

#include "tests/unit/cli/cli_member.h"

#define KEYRINGS 5u
#define PER_PAGE 2u

static struct {
    char command[64], arguments[256], purposes[64];
    size_t sealed_size;
    bool in_clear;
    unsigned notices;
    uint8_t identity[32], ak[32], id[ID_SIZE];
} seen;
static char pins[96];

static void add_data(struct reply *r, const char *name, uint8_t *data, size_t size)
{
    add_field(r, name, NULL, 0);
    Ringkeep__AdminField *f = r->fields[r->m.n_fields - 1];
    f->has_number = 0;
    f->has_data = 1;
    f->data = (ProtobufCBinaryData){ size, data };
}

static void note_request(const Ringkeep__AdminRequest *q)
{
    (void)snprintf(seen.command, sizeof seen.command, "%s", q->command);
    seen.arguments[0] = seen.purposes[0] = '\0';
    for (size_t i = 0; i < q->n_arguments; i++) {
        const size_t used = strlen(seen.arguments);
        (void)snprintf(seen.arguments + used, sizeof seen.arguments - used, "%s=%s ",
                       q->arguments[i]->name, q->arguments[i]->text);
    }
    for (size_t i = 0; i < q->n_envelopes; i++) {
        const ProtobufCBinaryData sealed = q->envelopes[i]->envelope;
        const size_t used = strlen(seen.purposes);
        (void)snprintf(seen.purposes + used, sizeof seen.purposes - used, "%s ",
                       q->envelopes[i]->purpose);
        seen.sealed_size = sealed.len;
        seen.in_clear |= memmem(sealed.data, sealed.len, "officer", strlen("officer")) != NULL;
    }
}

static void list_keyrings(const Ringkeep__AdminRequest *q, struct reply *r)
{
    unsigned next = q->n_arguments == 0 ? 0 : (unsigned)(q->arguments[0]->text[0] - '0') + 1;
    for (size_t i = 0; i < PER_PAGE && next < KEYRINGS; i++, next++) {
        ringkeep__admin_row__init(&r->row[i]);
        (void)snprintf(r->text[i], sizeof r->text[i], "%u", next);
        put(&r->cell[i][0], "keyring", r->text[i], 0);
        r->cells[i][0] = &r->cell[i][0];
        r->row[i].fields = r->cells[i];
        r->row[i].n_fields = 1;
        r->rows[r->m.n_rows++] = &r->row[i];
    }
    if (next < KEYRINGS) {
        add_field(r, "more", NULL, 1);
    }
}

static void answer(const Ringkeep__AdminRequest *q, struct reply *r)
{
    note_request(q);
    if (strcmp(q->command, "challenge") == 0) {
        add_data(r, "challenge", seen.id, ID_SIZE);
        add_data(r, "core", seen.id, ID_SIZE);
        add_data(r, "ak", seen.ak, 32);
        add_data(r, "id", seen.identity, 32);
    } else if (strcmp(q->command, "keyring list") == 0) {
        list_keyrings(q, r);
    } else if (strcmp(q->command, "cluster inherit") == 0) {
        r->m.error = ERR_SEALED;
        r->m.text = text("no peer\nis unsealed");
    } else {
        add_field(r, "token", "rk1-abc", 0);
    }
}

static void count_notice(void *arg, const char *notice)
{
    (void)arg;
    seen.notices += strstr(notice, "first contact") != NULL ? 1 : 0;
}

static struct admin_link link_to_member(void)
{
    return (struct admin_link){ .socket = member.path, .pins = pins, .notice = count_notice };
}

static void set_up(void)
{
    cr_redirect_stdout();
    cr_redirect_stderr();
    open_member(answer);
    (void)snprintf(pins, sizeof pins, "%s/cores", member.directory);
    seen.ak[0] = 9; /* the base point of X25519 */
}

static void tear_down(void)
{
    (void)unlink(pins);
    close_member();
}

static void expect_no_output(void)
{
    (void)fflush(NULL);
    cr_expect_stdout_eq_str("");
    cr_expect_stderr_eq_str("");
}

static enum err invite(struct admin_link *link, struct cli_reply *r)
{
    ADMIN_PASSWORDS_SCOPED p = { .count = 0 };
    cr_assert_eq(admin_passwords_begin(&link->failure, ANSWER_LOGINS(PIN_LOGIN(po, PO)), &p),
                 ERR_OK);
    p.password[0] = (struct cli_password){ "officer's password", strlen("officer's password") };
    return admin_call(link, &(struct admin_call){ .command = "member invite", .passwords = &p }, r);
}

TestSuite(admin_calls, .init = set_up, .fini = tear_down, .timeout = 60);

Test(admin_calls, arguments_get_their_names_from_the_table)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = link_to_member();
    const char *const argument[] = { "web", "web1", "too many" };
    struct admin_call call = {
        .command = "keyring unassign", .argument = argument, .argument_count = 2, .dry_run = true
    };
    cr_expect_eq(admin_call(&link, &call, &r), ERR_OK);
    cr_expect_str_eq(seen.command, "dry-run keyring unassign");
    cr_expect_str_eq(seen.arguments, "keyring=web client=web1 dry_run=yes ");
    call.argument_count = 3;
    cr_expect_eq(admin_call(&link, &call, &r), ERR_USAGE);
    cr_expect_str_eq(link.failure.text, "keyring unassign: invalid arguments");
    cr_expect_eq(member.asked, 1);
}

Test(admin_calls, a_refusal_returns_its_text_and_prints_nothing)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = link_to_member();
    const struct admin_call call = { .command = "cluster unseal-from-peer" };
    cr_expect_eq(admin_call(&link, &call, &r), ERR_SEALED);
    cr_expect_str_eq(link.failure.text, "cluster unseal-from-peer: no peer?is unsealed");
    cr_expect_not_null(r.reply);
    cr_expect_eq(admin_call(&link, &(struct admin_call){ .command = "status" }, &r), ERR_OK);
    cr_expect_str_empty(link.failure.text);
    expect_no_output();
}

Test(admin_calls, a_lost_reply_leaves_the_outcome_open_but_an_absent_member_does_not)
{
    REPLY_SCOPED lost = { 0 };
    REPLY_SCOPED absent = { 0 };
    struct admin_link link = link_to_member();
    const struct admin_call call = { .command = "backup create" };
    member.answers = ANSWERS_NOTHING;
    cr_expect_eq(admin_call(&link, &call, &lost), ERR_UNREACHABLE);
    cr_expect(cli_reply_unsure(&lost, ERR_UNREACHABLE));
    link.socket = pins;
    cr_expect_eq(admin_call(&link, &call, &absent), ERR_UNREACHABLE);
    cr_expect_not(cli_reply_unsure(&absent, ERR_UNREACHABLE));
    cr_expect_not_null(strstr(link.failure.text, "check that ringkeepd is running"));
    expect_no_output();
}

Test(admin_calls, a_password_is_sealed_to_the_core_which_is_pinned_once)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = link_to_member();
    cr_assert_eq(invite(&link, &r), ERR_OK, "%s", link.failure.text);
    cr_assert_eq(invite(&link, &r), ERR_OK, "%s", link.failure.text);
    cr_expect_str_eq(admin_socket_field(&r, "token")->text, "rk1-abc");
    cr_expect_str_eq(seen.purposes, "po ");
    cr_expect_eq(seen.sealed_size, envelope_pin_size(false));
    cr_expect_not(seen.in_clear);
    cr_expect_eq(seen.notices, 1);
    expect_no_output();
}

Test(admin_calls, a_changed_core_gets_no_password)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = link_to_member();
    cr_assert_eq(invite(&link, &r), ERR_OK, "%s", link.failure.text);
    seen.identity[0] ^= 1;
    cr_expect_eq(invite(&link, &r), ERR_IDENTITY);
    cr_expect_str_eq(seen.command, "challenge");
    cr_expect_not_null(strstr(link.failure.text, "no password was sent"));
}

Test(admin_calls, the_pages_of_a_list_become_one_reply)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = link_to_member();
    cr_assert_eq(admin_call_pages(&link, &(struct admin_call){ .command = "keyring list" }, &r),
                 ERR_OK);
    cr_assert_eq(r.reply->n_rows, KEYRINGS);
    for (size_t i = 0; i < KEYRINGS; i++) {
        cr_expect_eq(r.reply->rows[i]->fields[0]->text[0], (char)('0' + i));
    }
    cr_expect_null(admin_socket_field(&r, "more"));
    cr_expect_eq(member.asked, 3);
}

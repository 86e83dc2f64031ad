/* SPDX-License-Identifier: Apache-2.0 */
/* Builds a request from its arguments and passwords, with a challenge and an envelope for each
 * password, and collects the pages of a list. */
#include <stdio.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/crypt/crypt.h"
#include "cli/admin/admin.h"
#include "proto/wire.h"

#define ARGUMENTS (CLI_ARGUMENTS + CLI_EXTRAS + 4u) /* `after`, `dry_run`, `confirm`, `member` */
#define PAGE_KEY 80u                                /* buffer size for a row's key as text */

/* -- passwords -- */

void admin_passwords_wipe(struct admin_passwords *p)
{
    bytes_wipe(p, sizeof *p);
}

enum err admin_passwords_begin(struct failure *f,
                               const struct answer_login *logins,
                               struct admin_passwords *out)
{
    *out = (struct admin_passwords){ .count = answer_login_count(logins) };
    if (out->count == 0) {
        return ERR_OK;
    }
    memcpy(out->login, logins, out->count * sizeof out->login[0]);
    if (crypt_init() != ERR_OK || crypt_random(out->ts, sizeof out->ts) != ERR_OK) {
        return failure_set(f, ERR_CRYPTO, "cannot initialize OpenSSL");
    }
    return ERR_OK;
}

/* -- the request -- */

struct built {
    Ringkeep__AdminRequest request;
    char command[LIMIT_NAME];
    struct answer_name name[CLI_ARGUMENTS];
    Ringkeep__AdminArgument argument[ARGUMENTS], *arguments[ARGUMENTS];
    Ringkeep__AdminEnvelope envelope[ANSWER_LOGINS_MAX], *envelopes[ANSWER_LOGINS_MAX];
    uint8_t challenge[ANSWER_LOGINS_MAX][ID_SIZE], sealed[ANSWER_LOGINS_MAX][LIMIT_PIN_ENVELOPE];
    uint8_t ts[ENVELOPE_TS];
};
WIPE_FUNCTION(built_wipe, struct built)

static void add_argument(struct built *b, struct cli_extra given)
{
    Ringkeep__AdminArgument *a = &b->argument[b->request.n_arguments];
    ringkeep__admin_argument__init(a);
    a->name = wire_text(given.name);
    a->text = wire_text(given.text);
    a->has_data = given.text == NULL;
    a->data = wire_array(given.data.data, given.data.size);
    b->arguments[b->request.n_arguments++] = a;
}

static bool add_arguments(struct built *b, const struct admin_call *call)
{
    struct answer_command row;
    if (!answer_find(answer_wire_name(call->command), ' ', &row) ||
        call->argument_count > CLI_ARGUMENTS || call->extra_count > CLI_EXTRAS + 1) {
        return false;
    }
    for (size_t i = 0; i < call->argument_count; i++) {
        if (answer_argument(&row.arguments, &b->name[i]) != ERR_OK) {
            return false;
        }
        add_argument(b, (struct cli_extra){ .name = b->name[i].name, .text = call->argument[i] });
    }
    for (size_t i = 0; i < call->extra_count; i++) {
        add_argument(b, call->extra[i]);
    }
    if (call->confirm != NULL) {
        add_argument(b, (struct cli_extra){ .name = "confirm", .text = call->confirm });
    }
    if (call->dry_run) {
        add_argument(b, (struct cli_extra){ .name = "dry_run", .text = "yes" });
    }
    return true;
}

static enum err seal(struct admin_link *link,
                     const struct admin_call *call,
                     struct built *b,
                     size_t i)
{
    CHALLENGE_SCOPED c = { 0 };
    const struct admin_passwords *p = call->passwords;
    if (call->new_core) {
        TRY(admin_challenge_get(link, &c));
    } else {
        TRY(admin_challenge_checked(link, &c));
    }
    TRY(admin_challenge_seal(link, &c, &p->login[i], &p->password[i], &p->fresh, b->ts,
                             call->keyring_id, b->sealed[i]));
    memcpy(b->challenge[i], c.challenge, ID_SIZE);
    b->envelope[i].challenge = wire_array(b->challenge[i], ID_SIZE);
    b->envelope[i].envelope = wire_array(b->sealed[i], c.envelope_size);
    return ERR_OK;
}

/* Delegation tokens come first, because a token replaces the secret that the envelopes share. */
static enum err add_envelopes(struct admin_link *link,
                              const struct admin_call *call,
                              struct built *b)
{
    const struct admin_passwords *p = call->passwords;
    memcpy(b->ts, p->ts, sizeof b->ts);
    for (size_t i = 0; i < p->count; i++) {
        ringkeep__admin_envelope__init(&b->envelope[i]);
        b->envelope[i].purpose = wire_text(p->login[i].purpose);
        b->envelopes[b->request.n_envelopes++] = &b->envelope[i];
        if (challenge_delegation(&p->login[i], &p->password[i], b->sealed[i], b->ts)) {
            b->envelope[i].envelope = wire_array(b->sealed[i], DELEGATION_SIZE);
        }
    }
    for (size_t i = 0; i < p->count; i++) {
        if (b->envelope[i].envelope.len > 0) {
            continue;
        }
        TRY(seal(link, call, b, i));
    }
    return ERR_OK;
}

enum err admin_call_build(struct admin_link *link,
                          const struct admin_call *call,
                          bool for_rest,
                          admin_deliver_cb deliver,
                          void *arg)
{
    __attribute__((cleanup(built_wipe))) struct built b = { .request =
                                                                RINGKEEP__ADMIN_REQUEST__INIT };
    link->failure.text[0] = '\0';
    (void)snprintf(b.command, sizeof b.command, "%s%s",
                   call->dry_run && !for_rest ? ANSWER_DRY_RUN : "",
                   answer_wire_name(call->command));
    b.request.command = b.command;
    b.request.arguments = b.arguments;
    b.request.envelopes = b.envelopes;
    if (!add_arguments(&b, call)) {
        return failure_set(&link->failure, ERR_USAGE, "%s: invalid arguments", call->command);
    }
    if (link->peer != NULL) {
        add_argument(&b, (struct cli_extra){ .name = "member", .text = link->peer });
    }
    if (call->passwords != NULL) {
        TRY(add_envelopes(link, call, &b));
    }
    return deliver(arg, &b.request);
}

struct sending {
    struct admin_link *link;
    struct cli_reply *reply;
};

static enum err send_request(void *arg, const Ringkeep__AdminRequest *request)
{
    const struct sending *x = arg;
    return admin_link_ask(x->link, request, x->reply);
}

enum err admin_call(struct admin_link *link, const struct admin_call *call, struct cli_reply *r)
{
    cli_reply_drop(r);
    return admin_call_build(link, call, false, send_request, &(struct sending){ link, r });
}

/* -- lists -- */

/* Copies the key of the last row, after which the next page begins. Returns false if there is
 * none. */
static bool last_key(const Ringkeep__AdminReply *reply, const char *name, char out[PAGE_KEY])
{
    const Ringkeep__AdminRow *row = NULL;
    if (reply->n_rows != 0) {
        row = reply->rows[reply->n_rows - 1];
    }
    for (size_t i = 0; row != NULL && i < row->n_fields; i++) {
        const Ringkeep__AdminField *f = row->fields[i];
        if (strcmp(f->name, name) != 0) {
            continue;
        }
        if (f->has_number) {
            return snprintf(out, PAGE_KEY, "%llu", (unsigned long long)f->number) > 0;
        }
        const int size = snprintf(out, PAGE_KEY, "%s", f->text == NULL ? "" : f->text);
        return size > 0 && size < (int)PAGE_KEY;
    }
    return false;
}

/* Advances `after`. A page that ends where the previous one did also ends the list. */
static bool has_next(const struct cli_reply *page, const char *key, char after[PAGE_KEY])
{
    char last[PAGE_KEY] = "";
    const bool more = admin_socket_field(page, "more") != NULL &&
                      last_key(page->reply, key, last) && strcmp(last, after) != 0;
    memcpy(after, last, PAGE_KEY);
    return more;
}

static void remove_more(Ringkeep__AdminReply *reply)
{
    size_t kept = 0;
    for (size_t i = 0; i < reply->n_fields; i++) {
        if (strcmp(reply->fields[i]->name, "more") != 0) {
            reply->fields[kept++] = reply->fields[i];
        }
    }
    reply->n_fields = kept;
}

enum err admin_call_pages(struct admin_link *link,
                          const struct admin_call *call,
                          struct cli_reply *r)
{
    char after[PAGE_KEY] = "";
    struct cli_extra extra[CLI_EXTRAS + 1] = { { .name = "after", .text = after } };
    struct admin_call next = *call;
    const char *key = answer_page_key(call->command);
    REQUIRE(call->extra_count <= CLI_EXTRAS, ERR_USAGE);
    TRY(admin_call(link, call, r));
    if (key == NULL) {
        return ERR_OK;
    }
    for (size_t i = 0; i < call->extra_count; i++) {
        extra[i + 1] = call->extra[i];
    }
    next.extra = extra;
    next.extra_count++;
    for (bool more = has_next(r, key, after); more;) {
        REPLY_SCOPED page = { 0 };
        TRY(admin_call(link, &next, &page));
        more = has_next(&page, key, after);
        TRY(cli_reply_join(r, &page));
    }
    remove_more(r->reply);
    return ERR_OK;
}

enum err admin_query(struct admin_link *link,
                     const char *command,
                     const char *argument,
                     struct cli_reply *r)
{
    const struct admin_call call = { .command = command,
                                     .argument = &argument,
                                     .argument_count = argument == NULL ? 0 : 1 };
    return admin_call_pages(link, &call, r);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one daemon command for the user. It collects all passwords before it seals any, because
 * challenges expire after a minute. */
#include <string.h>

#include "cli/ask.h"
#include "cli/loss.h"
#include "cli/quorum.h"
#include "proto/answer.h"

#include "admin.pb-c.h"

enum err admin_command_so_password(struct cli *s, struct cli_password *out)
{
    return password_get(s, "so", "HSM SO password", false, out);
}

static enum err collect_one(struct cli *s,
                            const struct cli_ask *ask,
                            struct admin_passwords *p,
                            size_t i)
{
    struct answer_login *login = &p->login[i];
    if ((login->set || login->role >= ROLE_KRSO) && ask->set_role != 0) {
        login->role = ask->set_role;
    }
    if (ask->change != NULL) {
        login->role = ask->change->role;
        p->password[i] = ask->change->present;
        p->fresh = ask->change->next;
        return ERR_OK;
    }
    if (login->role == 0 && ask->domain != NULL) {
        p->password[i] = *ask->domain;
        return ERR_OK;
    }
    /* Role 0 is the cluster secret. A joining member enters the existing one, so it is not
     * confirmed as a new password. */
    const bool is_new = login->set && login->role != 0;
    if (login->role == ROLE_HSM_SO && !is_new && strcmp(login->purpose, "so") == 0) {
        TRY(admin_command_so_password(s, &p->password[i]));
    } else {
        TRY(password_get(s, login->purpose, password_name(login), is_new, &p->password[i]));
    }
    if (login->change) {
        TRY(password_get(s, "new", password_name(login), true, &p->fresh));
    }
    return ERR_OK;
}

static enum err collect(struct cli *s, const struct cli_ask *ask, struct admin_passwords *p)
{
    struct failure f = { "" };
    TRY(cli_report(s, admin_passwords_begin(&f, ask->command->logins, p), &f));
    if (ask->ts != NULL) {
        memcpy(ask->ts, p->ts, sizeof p->ts);
    }
    for (size_t i = 0; i < p->count; i++) {
        TRY(collect_one(s, ask, p, i));
    }
    return ERR_OK;
}

struct cli_ask ask_command(const struct cli *s, const char *name)
{
    return (struct cli_ask){ .command = command_admin(name),
                             .argument = s->argument,
                             .argument_count = s->argument_count };
}

void ask_text(struct cli_ask *ask, const char *name, const char *text)
{
    if (text != NULL) {
        ask->extra[ask->extra_count++] = (struct cli_extra){ .name = name, .text = text };
    }
}

void ask_flag(struct cli_ask *ask, const char *name, bool set)
{
    ask_text(ask, name, set ? "yes" : NULL);
}

void ask_data(struct cli_ask *ask, const char *name, struct bytes data)
{
    ask->extra[ask->extra_count++] = (struct cli_extra){ .name = name, .data = data };
}

struct admin_call admin_command_call(const struct cli *s, const struct cli_ask *ask)
{
    return (struct admin_call){ .command = ask->command->name,
                                .argument = ask->argument,
                                .argument_count = ask->argument_count,
                                .extra = ask->extra,
                                .extra_count = ask->extra_count,
                                .keyring_id = ask->keyring_id,
                                .new_core = ask->new_core,
                                .confirm =
                                    loss_is_announced(ask->command) ? s->options.confirm : NULL,
                                .dry_run =
                                    s->options.dry_run && ask->command->effect == ANSWER_DESTROYS };
}

struct delivery {
    struct cli *s;
    struct cli_reply *reply;
};

static enum err deliver(void *arg, const struct Ringkeep__AdminRequest *request)
{
    const struct delivery *d = arg;
    return admin_socket_ask(d->s, request, d->reply);
}

enum err admin_command_deliver(struct cli *s, const struct admin_call *call, struct cli_reply *r)
{
    struct admin_link link = cli_link(s);
    struct delivery d = { s, r };
    return cli_report(s, admin_call_build(&link, call, s->seals, deliver, &d), &link.failure);
}

enum err admin_command_send(struct cli *s, const struct cli_ask *ask, struct cli_reply *r)
{
    const struct admin_call call = admin_command_call(s, ask);
    return admin_command_deliver(s, &call, r);
}

struct collection {
    struct cli *s;
    const struct cli_ask *ask;
    struct admin_passwords *passwords;
};

static enum err run_collection(void *arg)
{
    const struct collection *c = arg;
    return collect(c->s, c->ask, c->passwords);
}

static enum err needs_prompt(struct cli *s, const struct answer_login *login, bool *prompts)
{
    bool given = true;
    for (; given && login->purpose != NULL; login++) {
        TRY(password_is_given(s, login->purpose, &given));
    }
    *prompts = !given;
    return ERR_OK;
}

/* Collects the passwords. Before a loss, a dry run first gets the member's verdict, so that a
 * person can confirm, and nobody presents a password in vain. If that fails, the command itself
 * reports why. *confirm may then point into `preview`. */
static enum err announce_and_collect(struct collection c,
                                     struct cli_reply *preview,
                                     const char **confirm)
{
    struct admin_link link = cli_link(c.s);
    struct admin_call call = admin_command_call(c.s, c.ask);
    struct loss loss = { .given = call.argument_count > 1 ? call.argument[0] : NULL, .arg = &c };
    const char *act = NULL;
    bool prompts = false;
    enum err e = ERR_OK;
    call.dry_run = true;
    call.confirm = NULL;
    if (loss_is_announced(c.ask->command) && !c.s->seals &&
        admin_call(&link, &call, preview) == ERR_OK) {
        act = loss_from_reply(preview, &loss);
    }
    if (act == NULL) {
        return run_collection(&c);
    }
    TRY(needs_prompt(c.s, c.ask->command->logins, &prompts));
    loss.prompt = prompts ? run_collection : NULL;
    if (!loss_proceeds(c.s, &loss, &e, "%s", act)) {
        return e;
    }
    if (admin_socket_field(preview, "confirm") == NULL) {
        *confirm = NULL; /* a member of release 1.0.0 would refuse the argument */
    } else if (!loss.recoverable) {
        *confirm = loss.name;
    }
    if (prompts) {
        return ERR_OK;
    }
    return run_collection(&c);
}

/* A member of release 1.0.0 only counts the confirmations. */
static void check_revocation(struct cli *s, const struct cli_reply *r)
{
    if (admin_socket_field(r, "unconfirmed") == NULL &&
        (admin_socket_field(r, "confirmed") == NULL ||
         admin_socket_number(r, "confirmed") == admin_socket_number(r, "members"))) {
        return;
    }
    s->problem = true;
    cli_warning(
        s, "the access is revoked, but a member has not confirmed that, and may serve the client "
           "while cut off; reconnect, repair or remove the member that 'ringkeep status' names");
}

enum err admin_command_ask(struct cli *s, const struct cli_ask *ask, struct cli_reply *r)
{
    ADMIN_PASSWORDS_SCOPED passwords = { .count = 0 };
    REPLY_SCOPED preview = { 0 };
    struct admin_call call = admin_command_call(s, ask);
    if (!call.dry_run) { /* a dry run needs no password */
        TRY(announce_and_collect((struct collection){ s, ask, &passwords }, &preview,
                                 &call.confirm));
        call.passwords = &passwords;
    }
    enum err e = admin_command_deliver(s, &call, r);
    while (ped_repeats(s, &e)) {
        e = admin_command_deliver(s, &call, r);
    }
    TRY(e);
    check_revocation(s, r);
    return ERR_OK;
}

enum err ask_and_print(struct cli *s, const struct cli_ask *ask)
{
    REPLY_SCOPED r = { 0 };
    TRY(admin_command_ask(s, ask, &r));
    return output_reply(s, &r);
}

static void remind_of_secrets_file(const struct cli *s)
{
    static const struct {
        const char *command, *line, *needs_old;
    } changes[] = {
        { "hsm password", "so", "other members that have it" },
        { "auditor password", "auditor", "earlier backups" },
        { "po password", "po", "earlier backups" },
        { "co password", "co", "earlier backups" },
        { "co reset", "co", "earlier backups" },
    };
    if (s->options.secrets == NULL || s->seals) {
        return;
    }
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        if (command_is(s->command, changes[i].command)) {
            cli_note(s,
                     "%s was not changed; put the new password into its line '%s', and keep the "
                     "old one for %s",
                     s->options.secrets, changes[i].line, changes[i].needs_old);
        }
    }
}

/* Sends the command unchanged and prints its reply. */
enum err admin_command_run(struct cli *s)
{
    if (answer_page_key(s->command->name) != NULL) {
        return cli_paged_list(s);
    }
    REPLY_SCOPED r = { 0 };
    const struct cli_ask ask = { .command = s->command,
                                 .argument = s->argument,
                                 .argument_count = s->argument_count,
                                 .extra = { { .name = "all_members", .text = "yes" } },
                                 .extra_count = s->options.all_members ? 1 : 0 };
    TRY(admin_command_ask(s, &ask, &r));
    remind_of_secrets_file(s);
    return output_reply(s, &r);
}

enum err admin_command_pages(struct cli *s, struct cli_reply *r)
{
    struct admin_link link = cli_link(s);
    struct cli_ask ask = ask_command(s, s->command->name);
    ask_text(&ask, "ending", s->options.ending);
    const struct admin_call call = admin_command_call(s, &ask);
    if (s->seals) {
        return admin_command_send(s, &ask, r);
    }
    return cli_report(s, admin_call_pages(&link, &call, r), &link.failure);
}

enum err cli_paged_list(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TRY(admin_command_pages(s, &r));
    return output_reply(s, &r);
}

enum err cli_list_or_none(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TRY(admin_command_pages(s, &r));
    return output_list(s, &r);
}

enum err cli_cert_expiry(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TRY(admin_command_pages(s, &r));
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        Ringkeep__AdminRow *row = r.reply->rows[i];
        if (row->n_fields > 0 && strcmp(row->fields[0]->name, "position") == 0) {
            row->fields++; /* only paging needs it */
            row->n_fields--;
        }
    }
    s->problem = s->options.check && r.reply->n_rows > 0;
    return output_reply(s, &r);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one daemon command. It prompts for passwords first, because challenges expire after a
 * minute, then gets a challenge and seals an envelope for each, and sends the request. */
#include <string.h>

#include "admin.pb-c.h"
#include "base/crypt/crypt.h"
#include "proto/wire.h"
#include "client/cli/internal.h"
#include "client/cli/ped/ped.h"

#define ARGUMENTS (CLI_ARGUMENTS + CLI_EXTRAS + 1)

struct sealed {
    struct answer_login login[ANSWER_LOGINS_MAX];
    size_t count;
    struct cli_password password[ANSWER_LOGINS_MAX];
    struct cli_password fresh; /* the new password; at most one per command */
    uint8_t ts[ENVELOPE_TS];   /* shared by all envelopes; ties new passwords to the login */
    bool delegation[ANSWER_LOGINS_MAX]; /* a delegation token instead of a password */
    uint8_t challenge[ANSWER_LOGINS_MAX][ID_SIZE];
    uint8_t envelope[ANSWER_LOGINS_MAX][LIMIT_PIN_ENVELOPE];
    Ringkeep__AdminEnvelope message[ANSWER_LOGINS_MAX];
    Ringkeep__AdminEnvelope *pointer[ANSWER_LOGINS_MAX];
};

WIPE_FUNCTION(sealed_wipe, struct sealed)
#define SEALED_SCOPED __attribute__((cleanup(sealed_wipe))) struct sealed

static enum err collect_one(struct cli *s, const struct cli_ask *ask, struct sealed *x, size_t i)
{
    const struct answer_login *login = &x->login[i];
    if (ask->change != NULL) {
        x->login[i].role = ask->change->role;
        x->password[i] = ask->change->present;
        x->fresh = ask->change->next;
        return ERR_OK;
    }
    if (login->role == 0 && ask->domain != NULL) {
        x->password[i] = *ask->domain;
        return ERR_OK;
    }
    /* Role 0 is the cluster secret. A joining member enters the existing one, so it is not
     * confirmed as a new password. */
    const bool is_new = login->set && login->role != 0;
    TRY(password_get(s, login->purpose, password_name(login), is_new, &x->password[i]));
    return login->change ? password_get(s, "new", password_name(login), true, &x->fresh) : ERR_OK;
}

static enum err collect(struct cli *s, const struct cli_ask *ask, struct sealed *x)
{
    for (size_t i = 0; i < x->count; i++) {
        TRY(collect_one(s, ask, x, i));
        x->delegation[i] =
            challenge_delegation(&x->login[i], &x->password[i], x->envelope[i], x->ts);
    }
    return ERR_OK;
}

static enum err seal_one(struct cli *s, const struct cli_ask *ask, struct sealed *x, size_t i)
{
    CHALLENGE_SCOPED c = { 0 };
    static const Ringkeep__AdminEnvelope empty = RINGKEEP__ADMIN_ENVELOPE__INIT;
    x->message[i] = empty;
    x->message[i].purpose = wire_text(x->login[i].purpose);
    x->pointer[i] = &x->message[i];
    if (x->delegation[i]) {
        x->message[i].envelope = wire_array(x->envelope[i], DELEGATION_SIZE);
        return ERR_OK;
    }
    TRY(challenge_get(s, &c));
    if (!ask->new_core) {
        TRY(known_cores_check(s, &c.core));
    }
    TRY(challenge_seal(s, &c, &x->login[i], &x->password[i], &x->fresh, x->ts, ask->keyring_id,
                       x->envelope[i]));
    memcpy(x->challenge[i], c.challenge, ID_SIZE);
    x->message[i].challenge = wire_array(x->challenge[i], ID_SIZE);
    x->message[i].envelope = wire_array(x->envelope[i], c.envelope_size);
    return ERR_OK;
}

static enum err collect_all(struct cli *s, const struct cli_ask *ask, struct sealed *x)
{
    x->count = answer_login_count(ask->command->logins);
    memcpy(x->login, ask->command->logins, x->count * sizeof x->login[0]);
    if (x->count == 0) {
        return ERR_OK;
    }
    if (crypt_init() != ERR_OK || crypt_random(x->ts, sizeof(x->ts)) != ERR_OK) {
        return cli_error(s, ERR_CRYPTO, "cannot initialize OpenSSL");
    }
    if (ask->ts != NULL) {
        memcpy(ask->ts, x->ts, sizeof(x->ts));
    }
    for (size_t i = 0; i < x->count && ask->set_role != 0; i++) {
        x->login[i].role = x->login[i].set ? ask->set_role : x->login[i].role;
    }
    return collect(s, ask, x);
}

struct argument_list {
    struct command_argument name[CLI_ARGUMENTS];
    Ringkeep__AdminArgument message[ARGUMENTS];
    Ringkeep__AdminArgument *pointer[ARGUMENTS];
    size_t count;
};

static enum err fill_arguments(struct cli *s, const struct cli_ask *ask, struct argument_list *l)
{
    static const Ringkeep__AdminArgument empty = RINGKEEP__ADMIN_ARGUMENT__INIT;
    size_t known = 0;
    if (command_arguments(ask->command, l->name, &known) != ERR_OK || ask->argument_count > known) {
        return cli_error(s, ERR_USAGE, "%s: invalid arguments", ask->command->name);
    }
    for (size_t i = 0; i < ask->argument_count; i++) {
        l->message[l->count] = empty;
        l->message[l->count].name = l->name[i].name;
        l->message[l->count].text = wire_text(ask->argument[i]);
        l->count++;
    }
    for (size_t i = 0; i < ask->extra_count; i++) {
        l->message[l->count] = empty;
        l->message[l->count].name = wire_text(ask->extra[i].name);
        l->message[l->count].text = wire_text(ask->extra[i].text);
        l->message[l->count].has_data = ask->extra[i].text == NULL;
        l->message[l->count].data = wire_array(ask->extra[i].data.data, ask->extra[i].data.size);
        l->count++;
    }
    for (size_t i = 0; i < l->count; i++) {
        l->pointer[i] = &l->message[i];
    }
    return ERR_OK;
}

static void add_dry_run(struct argument_list *l)
{
    l->message[l->count] = (Ringkeep__AdminArgument)RINGKEEP__ADMIN_ARGUMENT__INIT;
    l->message[l->count].name = wire_text("dry_run");
    l->message[l->count].text = wire_text("yes");
    l->pointer[l->count] = &l->message[l->count];
    l->count++;
}

static bool is_dry_run(const struct cli *s, const struct cli_ask *ask)
{
    return s->options.dry_run && ask->command->effect == ANSWER_DESTROYS;
}

static enum err seal_and_send(struct cli *s,
                              const struct cli_ask *ask,
                              struct sealed *x,
                              struct cli_reply *r)
{
    struct argument_list l = { .count = 0 };
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    const bool dry_run = is_dry_run(s, ask);
    char name[LIMIT_NAME];
    TRY(fill_arguments(s, ask, &l));
    if (dry_run) {
        add_dry_run(&l);
    }
    for (size_t i = 0; i < x->count; i++) {
        TRY(seal_one(s, ask, x, i));
    }
    (void)snprintf(name, sizeof(name), "%s%s", dry_run && !s->seals ? ANSWER_DRY_RUN : "",
                   answer_wire_name(ask->command->name));
    request.command = name;
    request.n_arguments = l.count;
    request.arguments = l.pointer;
    request.n_envelopes = x->count;
    request.envelopes = x->pointer;
    return admin_socket_ask(s, &request, r);
}

enum err admin_command_send(struct cli *s, const struct cli_ask *ask, struct cli_reply *r)
{
    struct sealed none = { .count = 0 };
    return seal_and_send(s, ask, &none, r);
}

enum err admin_command_ask(struct cli *s, const struct cli_ask *ask, struct cli_reply *r)
{
    SEALED_SCOPED x = { .count = 0 };
    TRY(is_dry_run(s, ask) ? ERR_OK : collect_all(s, ask, &x)); /* a dry run needs no password */
    enum err e = seal_and_send(s, ask, &x, r);
    while (ped_repeats(s, &e)) {
        e = seal_and_send(s, ask, &x, r);
    }
    return e;
}

enum err admin_command_run(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = { 0 };
    ask.command = s->command;
    ask.argument = s->argument;
    ask.argument_count = s->argument_count;
    TRY(admin_command_ask(s, &ask, &r));
    return output_reply(s, &r);
}

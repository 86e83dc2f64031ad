/* SPDX-License-Identifier: Apache-2.0 */
/* Actions that need a keyring's login. The browser keeps the ticket of `console login` and sends it
 * with each action, which runs one command of the table below as the console's client. */
#include "appliance/console/identity.h"
#include "base/syserr.h"
#include "proto/envelope.h"
#include "sks/blob.h"

#define OPTIONS 4u

static void on_list(struct console_task *t, json_t *result)
{
    if (console_cli_succeeded(t, result)) {
        paging_add_all(&t->paging, json_object_get(result, "rows"));
        console_reply(t, paging_result(&t->paging));
    }
}

static void on_pem(struct console_task *t, json_t *result)
{
    const char *request = console_text(result, "request");
    if (console_cli_succeeded(t, result)) {
        console_reply(t,
                      json_pack("{ss}", "pem",
                                request[0] != '\0' ? request : console_text(result, "public_key")));
    }
}

/* The browser supplies the values, so no option in this table may name a file or a program. */
static const struct action {
    const char *name, *group, *command;
    unsigned arguments; /* positional arguments: 1 for the keyring, 2 to add the key's name */
    console_cb done;
    struct {
        const char *field, *option;
    } options[OPTIONS];
} actions[] = {
    { "list",
      "key",
      "list",
      1,
      on_list,
      { { "linearizable", "linearizable" }, { "keys", "keys" } } },
    { "show", "key", "show", 2, console_cli_reply, { { NULL, NULL } } },
    { "create",
      "key",
      "create",
      2,
      console_cli_reply,
      { { "type", "type" }, { "rotate_every", "rotate-every" } } },
    { "rotate", "key", "rotate", 2, console_cli_reply, { { "version", "if-version" } } },
    { "public", "key", "export-public", 2, on_pem, { { NULL, NULL } } },
    { "csr", "cert", "request", 2, on_pem, { { "subject", "subject" }, { "san", "san" } } },
    { "policy",
      "policy",
      "set",
      0,
      console_cli_reply,
      { { "policy", "policy" },
        { "value", "value" },
        { "dry_run", "dry-run" },
        { "word", "confirm" } } },
};

static const struct action *find_action(const char *name)
{
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (strcmp(actions[i].name, name) == 0) {
            return &actions[i];
        }
    }
    return NULL;
}

/* An option and its value are one argument, so that no value can become an option. */
static bool add_option(json_t *arguments, const char *option, const json_t *value)
{
    const bool flag = strcmp(option, "dry-run") == 0 || strcmp(option, "linearizable") == 0 ||
                      strcmp(option, "keys") == 0;
    json_t *argument = NULL;
    if (value == NULL || json_is_null(value) || json_is_false(value) ||
        (json_is_string(value) && json_string_length(value) == 0)) {
        return true;
    }
    if (flag) {
        argument = json_sprintf("--%s", option);
    } else if (json_is_integer(value)) {
        argument = json_sprintf("--%s=%lld", option, json_integer_value(value));
    } else if (json_is_string(value)) {
        argument = json_sprintf("--%s=%s", option, json_string_value(value));
    }
    return json_array_append_new(arguments, argument) == 0;
}

/* Builds the action's CLI arguments. Returns NULL if an input has the wrong type. */
static json_t *command_line(const struct console_task *t, const struct action *a)
{
    static const char *const positional[] = { "keyring", "name" };
    json_auto_t *arguments =
        json_pack("[o]", json_sprintf("--config=%s/console/ringkeep.conf", t->c->a->settings->tls));
    json_auto_t *command = json_pack("[s s s]", "--", a->group, a->command);
    const char *first = a->arguments == 0 ? "keyring" : "role";
    bool valid = add_option(arguments, first, json_object_get(t->in, first));
    for (size_t i = 0; i < OPTIONS && a->options[i].field != NULL; i++) {
        const json_t *value = json_object_get(t->in, a->options[i].field);
        valid =
            valid && (json_is_array(value) || add_option(arguments, a->options[i].option, value));
        for (size_t n = 0; n < json_array_size(value); n++) {
            valid = valid && add_option(arguments, a->options[i].option, json_array_get(value, n));
        }
    }
    for (size_t i = 0; i < a->arguments && i < 2; i++) {
        valid = valid && json_array_append(command, json_object_get(t->in, positional[i])) == 0;
    }
    return valid && json_array_extend(arguments, command) == 0 ? json_incref(arguments) : NULL;
}

static void on_challenge(struct console_task *t, json_t *result)
{
    const struct action *a = find_action(t->tail);
    BUF_SCOPED login = { 0 };
    const enum err e = a == NULL ? ERR_NOTFOUND : console_identity_refresh(t->c->a, result);
    if (e != ERR_OK) {
        console_fail(t, e, NULL, e == ERR_ROLE ? CONSOLE_UNASSIGNED : syserr_text(e));
    } else if (console_hex(t->in, "secret", &login) != ERR_OK ||
               console_hex(t->in, "ticket", &login) != ERR_OK ||
               login.size != ENVELOPE_TS + BLOB_TICKET_SIZE) {
        console_fail(t, ERR_TICKET_EXPIRED, NULL,
                     "the ticket or its secret is missing: log in to the keyring");
    } else {
        console_cli(t, command_line(t, a), buf_bytes(&login), a->done);
    }
}

static void on_recorded(struct console_task *t, json_t *result)
{
    (void)result;
    console_call(t, "challenge", json_object(), on_challenge);
}

void console_keys(struct console_task *t)
{
    const struct action *a = find_action(t->tail);
    const char *keyring = console_text(t->in, "keyring"), *name = console_text(t->in, "name");
    if (a == NULL) {
        console_fail(t, ERR_NOTFOUND, NULL, "no such action");
    } else if (keyring[0] == '\0') {
        console_fail(t, ERR_USAGE, "keyring", "give the keyring's label");
    } else if (a->arguments == 2 && name[0] == '\0') {
        console_fail(t, ERR_USAGE, "name", "give the key's name");
    } else if (paging_open(&t->paging, t->in) != ERR_OK) {
        console_fail(t, ERR_USAGE, NULL, PAGING_USAGE);
    } else {
        /* Each action is a new process, which may reach a member that lags behind the last one. */
        console_put(t->in, "linearizable", json_true());
        console_call(t, "console keys",
                     json_pack("{ss ss ss*}", "keyring", keyring, "action", a->name, "name",
                               a->arguments == 2 ? name : NULL),
                     on_recorded);
    }
}

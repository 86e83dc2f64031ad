/* SPDX-License-Identifier: Apache-2.0 */
/* `module test` starts a temporary member like a restore drill's, declares a cluster with one
 * keyring on it, and calls the module once for each input. */
#include <jansson.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/child.h"
#include "base/syserr.h"
#include "client/base/limits.h"
#include "cli/apply/apply.h"
#include "cli/backup/backup.h"
#include "cli/key/generate.h"
#include "cli/module/module.h"
#include "cli/secrets_file.h"

#define NAME "test" /* of the cluster, keyring, client and module */
#define KEY "key"
#define TRIAL_PATH (PATH_MAX + 32)

struct trial {
    struct drill drill;
    struct cli cli; /* a command line for the temporary member and its client */
    char pins[TRIAL_PATH], secrets[TRIAL_PATH], pin[TRIAL_PATH], client[TRIAL_PATH];
    char config[TRIAL_PATH], signer[TRIAL_PATH], publisher[TRIAL_PATH];
    struct buf code, input;
    struct secret output;
};

static const char *in_directory(const struct trial *t, const char *name, char out[TRIAL_PATH])
{
    (void)snprintf(out, TRIAL_PATH, "%s/%s", t->drill.dir, name);
    return out;
}

static void describe(const struct cli *s, struct trial *t)
{
    t->cli =
        (struct cli){ .command = s->command,
                      .out = s->out,
                      .err = s->err,
                      .options = { .socket = t->drill.socket,
                                   .pins = in_directory(t, "cores", t->pins),
                                   .secrets = in_directory(t, "secrets", t->secrets),
                                   .config = in_directory(t, "client/ringkeep.conf", t->config),
                                   .ssh_key = in_directory(t, "publisher", t->signer),
                                   .publisher = in_directory(t, "publisher.pub", t->publisher),
                                   .in = "test.wasm",
                                   .fuel = s->options.fuel,
                                   .memory = s->options.memory,
                                   .type = s->options.type,
                                   .label = KEY,
                                   .module = NAME } };
    (void)in_directory(t, "client", t->client);
    options_set_source(&t->cli.options, "", in_directory(t, "pin", t->pin), NULL);
    options_set_source(&t->cli.options, "password", t->pin, NULL);
}

/* Names the operation that follows, for its messages, and gives it NAME and up to two more
 * arguments. */
static struct cli *as(struct trial *t, const char *command, const char *second, const char *third)
{
    const char *const arguments[] = { NAME, second, third, NULL };
    t->cli.command = command_named(command);
    for (t->cli.argument_count = 0; arguments[t->cli.argument_count] != NULL;
         t->cli.argument_count++) {
        t->cli.argument[t->cli.argument_count] = arguments[t->cli.argument_count];
    }
    return &t->cli;
}

static enum err make_secrets(struct trial *t)
{
    static const char *const purposes[] = { "so", "po", "co", "domain" };
    PASSWORD_SCOPED p = { .size = 0 };
    const char *const argv[] = { "ssh-keygen", "-q", "-t",      "ed25519", "-N",
                                 "",           "-f", t->signer, NULL };
    const struct child_options keygen = { .argv = argv, .stdio = { -1, -1, -1 } };
    pid_t pid = 0;
    int status = 1;
    const int error = child_start(&keygen, &pid);
    if (error != 0 || !child_wait(pid, CHILD_NO_TIMEOUT, &status) || status != 0) {
        return cli_error(&t->cli, ERR_REFUSED, "%s: %s", argv[0],
                         error != 0 ? strerror(error) : "it failed");
    }
    TRY(secrets_file_create(&t->cli, t->secrets, NAME, purposes,
                            sizeof purposes / sizeof purposes[0]));
    TRY(password_generate(&t->cli, "temporary password", &p));
    return cli_file_write(&t->cli, t->pin, bytes_of(p.data, p.size), 0600, true);
}

static enum err make_cluster(struct trial *t)
{
    struct declared_member member = { .name = DRILL_MEMBER };
    struct declared_keyring keyring = { .label = NAME, .pin_file = t->pin };
    struct declared_client client = { .name = NAME, .directory = t->client };
    struct declared_assignment assignment = { .keyring = NAME, .client = &client };
    const struct declaration wanted = {
        .label = NAME,
        .policies.values = { .count = 1, .row = { { POLICY_HSM_MODULES, 1 } } },
        .members = &member,
        .member_count = 1,
        .keyrings = &keyring,
        .keyring_count = 1,
        .clients = &client,
        .client_count = 1,
        .assignments = &assignment,
        .assignment_count = 1,
    };
    return apply_declaration(&t->cli, &wanted, NULL, NULL);
}

static enum err install(void *arg)
{
    BUF_SCOPED file = { 0 };
    REPLY_SCOPED r = { 0 };
    struct trial *t = arg;
    TRY(make_secrets(t));
    TRY(module_sign_code(as(t, "module sign", "1", NULL), buf_bytes(&t->code), &file));
    TRY(make_cluster(t));
    TRY(module_load_signed(as(t, "module load", NULL, NULL), buf_bytes(&file), &r));
    return key_generate(as(t, "key create", NULL, NULL), &(struct key_generation){ .each = NULL });
}

static enum err call_module(void *arg)
{
    struct trial *t = arg;
    secret_drop(&t->output);
    return module_call_hex(as(t, "module call", NAME, KEY), buf_bytes(&t->input), &t->output);
}

static const char *text_of(enum err e, const struct failure *f)
{
    if (f->text[0] != '\0') {
        return f->text;
    }
    return syserr_text(e);
}

static enum err run_trial(struct cli *s, struct trial *t, json_t *rows)
{
    struct failure f;
    describe(s, t);
    TRY(cli_file_read(s, s->argument[0], LIMIT_MODULE_CODE, &t->code));
    TRY(drill_start(s, &t->drill));
    enum err e = cli_attempt(&t->cli, install, t, &f);
    if (e != ERR_OK) {
        return cli_error(s, ERR_REFUSED, "module test: %s", text_of(e, &f));
    }
    for (size_t i = 1; i < s->argument_count; i++) {
        buf_clear(&t->input);
        TRY(cli_file_read(s, s->argument[i], LIMIT_MODULE_DATA, &t->input));
        e = cli_attempt(&t->cli, call_module, t, &f);
        const bool ok = e == ERR_OK;
        const char *text;
        if (ok) {
            text = (const char *)t->output.data;
        } else {
            text = text_of(e, &f);
        }
        s->problem = s->problem || !ok;
        (void)json_array_append_new(rows,
                                    json_pack("{sbss}", "ok", ok, ok ? "output" : "error", text));
        output_text(s, "%s: %s\n", s->argument[i], text);
    }
    return ERR_OK;
}

enum err cli_module_test(struct cli *s)
{
    struct trial t = { .pins = "" };
    TRY(drill_begin(s, &t.drill));
    json_auto_t *rows = json_array();
    const enum err e = run_trial(s, &t, rows);
    drill_end(&t.drill);
    buf_drop(&t.code);
    buf_drop(&t.input);
    secret_drop(&t.output);
    TRY(e);
    return output_result(s, json_pack("{sO}", "rows", rows), "%s",
                         s->argument_count == 1 ? "ok\n" : "");
}

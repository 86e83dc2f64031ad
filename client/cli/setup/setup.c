/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep setup`: turns an installed machine into a cluster member. It runs the ordinary commands
 * in order, and skips the steps that an earlier run has completed. */
#include <poll.h>
#include <string.h>
#include <sys/stat.h>

#include <jansson.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "base/syserr.h"
#include "client/cli/backup/backup.h"
#include "client/cli/setup/setup.h"
#include "client/cli/format.h"
#include "client/cli/secrets_file.h"

#define WAIT_MS 30000u
#define SILENT "core does not answer" /* a value of the field `state` in `status` */
#define POLL_MS 200

/* Runs another CLI command without showing its output. */
static enum err run_command(struct cli *s,
                            const char *first,
                            const char *second,
                            const char *argument)
{
    const char *const words[] = { first, second };
    struct cli inner = *s;
    size_t used = 0;
    inner.command = command_find(words, second == NULL ? 1 : 2, &used);
    inner.argument[0] = argument;
    inner.argument_count = 1;
    inner.out = fopen("/dev/null", "we");
    if (inner.out == NULL) {
        return syserr("open /dev/null");
    }
    setup_passwords_rewind(s);
    const enum err e = inner.command->run(&inner);
    (void)fclose(inner.out);
    return e;
}

static enum err read_state(struct cli *s, char out[32])
{
    REPLY_SCOPED r = { 0 };
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    static char command[] = "status";
    request.command = command;
    TRY(admin_socket_ask(s, &request, &r));
    const Ringkeep__AdminField *f = admin_socket_field(&r, "state");
    (void)snprintf(out, 32, "%s", f == NULL || f->text == NULL ? "" : f->text);
    return ERR_OK;
}

/* Waits until the member enters the state `wanted` or, with `leaves`, until it leaves that
 * state. */
static enum err wait_state(struct cli *s, const char *wanted, bool leaves, char state[32])
{
    const uint64_t end = clock_mono_ms(clock_system()) + WAIT_MS;
    TRY(read_state(s, state));
    while ((strcmp(state, wanted) == 0) == leaves) {
        if (clock_mono_ms(clock_system()) >= end) {
            return cli_error(s, ERR_TIMEOUT,
                             "setup: timed out while the member is in state '%s'; check 'ringkeep "
                             "status' and the member's log, then run setup again",
                             state);
        }
        (void)poll(NULL, 0, POLL_MS);
        TRY(read_state(s, state));
    }
    return ERR_OK;
}

/* -- invites ---------------------------------------------------------------------------------- */

static enum err invite(struct cli *s, json_t *tokens)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = { .command = command_admin("member invite") };
    setup_passwords_rewind(s);
    TRY(admin_command_ask(s, &ask, &r));
    const Ringkeep__AdminField *f = admin_socket_field(&r, "token");
    if (f == NULL || f->text == NULL) {
        return cli_error(s, ERR_PROTOCOL,
                         "setup: the member's reply to 'member invite' contains no token");
    }
    if (!s->options.json) {
        (void)fprintf(s->out, "next  on another machine: ringkeep setup NAME %s%s\n", f->text,
                      s->options.secrets != NULL ? " --secrets FILE" : "");
    }
    return json_array_append_new(tokens, json_string(f->text)) == 0 ? ERR_OK : ERR_NOMEM;
}

static enum err invite_all(struct setup *x, json_t *tokens)
{
    for (unsigned i = 0; i < x->invites; i++) {
        TRY(invite(x->s, tokens));
    }
    return ERR_OK;
}

static enum err report(struct setup *x)
{
    CHALLENGE_SCOPED own = { 0 };
    char fingerprint[FINGERPRINT_TEXT];
    TRY(challenge_get(x->s, &own));
    format_fingerprint(own.core.id_pub, fingerprint);
    json_t *tokens = json_array();
    if (!x->s->options.json) {
        (void)fprintf(x->s->out, "%s is %s\nfingerprint  %s\n", x->name,
                      x->token != NULL                ? "a member of the cluster"
                      : x->s->options.restore != NULL ? "the first member of the restored cluster"
                                                      : "the first member of its cluster",
                      fingerprint);
    }
    const enum err e = invite_all(x, tokens);
    if (!x->s->options.json) {
        setup_passwords_list(x);
    }
    if (e != ERR_OK || !x->s->options.json) {
        json_decref(tokens);
        return e;
    }
    json_t *object = json_object();
    (void)json_object_set_new(object, "ok", json_true());
    (void)json_object_set_new(object, "name", json_string(x->name));
    const size_t words = strcspn(fingerprint, " "); /* only the words, as in `status` */
    (void)json_object_set_new(object, "fingerprint", json_stringn(fingerprint, words));
    (void)json_object_set_new(object, "tokens", tokens);
    output_json(x->s, object);
    return ERR_OK;
}

/* -- the sequence of steps -- */

static enum err enter_cluster(struct setup *x)
{
    struct cli *s = x->s;
    if (s->options.restore != NULL) {
        TRY(run_command(s, "backup", "restore", s->options.restore));
        (void)fputs("ringkeep: " BACKUP_REVOCATIONS_UNKNOWN "\n", s->err);
        (void)fputs("ringkeep: a rotation can reuse version numbers that are newer than the file\n",
                    s->err);
        return ERR_OK;
    }
    return x->token != NULL ? run_command(s, "member", "join", x->token)
                            : run_command(s, "cluster", "create", x->cluster);
}

/* Validates --restore and its backup before setup writes anything. */
static enum err check_restore(struct cli *s)
{
    BACKUP_INPUT_SCOPED in = { .fd = -1 };
    struct backup_file_info b;
    struct stat st;
    const struct cli_options *o = &s->options;
    if (o->restore == NULL) {
        return ERR_OK;
    }
    if (s->argument_count > 1 || o->cluster != NULL || o->keyring != NULL) {
        return cli_error(
            s, ERR_USAGE,
            "setup: --restore restores an entire cluster; omit the token, --cluster and --keyring");
    }
    if (strcmp(o->restore, "-") == 0 || (stat(o->restore, &st) == 0 && S_ISFIFO(st.st_mode))) {
        return ERR_OK; /* a stream can be read only once, by the restore */
    }
    TRY(backup_input_open(s, o->restore, &in));
    return backup_inspect(s, &in, &b);
}

static enum err make_member(struct setup *x)
{
    struct cli *s = x->s;
    char state[32];
    TRY(wait_state(s, SILENT, true, state));
    const bool new_core = strcmp(state, "uninitialised") == 0;
    if (!new_core && strcmp(state, "initialised") != 0) {
        return cli_error(s, ERR_EXISTS,
                         "setup: this machine's member belongs to a cluster already (state: %s); "
                         "see 'ringkeep status'",
                         state);
    }
    TRY(setup_check_config(x));
    TRY(setup_passwords_take(x, new_core));
    TRY(new_core ? run_command(s, "init", NULL, x->name) : ERR_OK);
    TRY(enter_cluster(x));
    TRY(wait_state(s, "authorized", false, state));
    return report(x);
}

/* Some options apply only to a new cluster, and one only to a member that joins. */
static enum err check_options(const struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    if (x->token == NULL && o->non_voting) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: --non-voting is for a member that joins by a token");
    }
    if (x->token != NULL && (o->invites != NULL || o->domain_out != NULL)) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: --invites and --domain-out are for a new cluster, not for a join");
    }
    return ERR_OK;
}

/* Validates --secrets and --secrets-out before the first question, so that the user does not answer
 * in vain. */
static enum err check_secrets(struct cli *s)
{
    PASSWORD_SCOPED p = { .size = 0 };
    const struct cli_options *o = &s->options;
    struct stat st;
    if (o->secrets_out == NULL) {
        return secrets_file_get(s, "so", &p);
    }
    if (s->argument_count > 1 || o->restore != NULL || o->secrets != NULL ||
        o->domain_out != NULL) {
        return cli_error(s, ERR_USAGE,
                         "setup: --secrets-out generates the secrets of a new cluster; it cannot "
                         "be combined with an invite token, --restore, --secrets or --domain-out");
    }
    return lstat(o->secrets_out, &st) != 0
               ? ERR_OK
               : cli_error(s, ERR_EXISTS,
                           "setup: %s already exists and is never overwritten; to use its secrets, "
                           "replace --secrets-out with --secrets",
                           o->secrets_out);
}

enum err cli_setup(struct cli *s)
{
    struct setup x = { .s = s };
    TRY(s->options.via == NULL ? ERR_OK
                               : cli_error(s, ERR_USAGE,
                                           "setup writes local files; run it on the member's "
                                           "machine, without --via or --member"));
    TRY(check_secrets(s));
    TRY(check_restore(s));
    TRY(setup_ask(&x));
    TRY(check_options(&x));
    TRY(x.token != NULL ? setup_join_policies(&x) : ERR_OK);
    TRY(setup_install(&x));
    const enum err e = make_member(&x);
    setup_passwords_wipe(s);
    if (e != ERR_OK && s->options.secrets_out != NULL && s->options.secrets != NULL) {
        (void)fprintf(s->err,
                      "ringkeep: keep %s, because its secrets may be in use already; to resume, "
                      "run setup with --secrets in place of --secrets-out\n",
                      s->options.secrets);
    }
    return e;
}

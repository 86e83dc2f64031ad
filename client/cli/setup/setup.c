/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep setup`: turns an installed machine into a cluster member. It declares that one member,
 * and takes those steps of `apply` that an earlier run has not completed. */
#include <string.h>
#include <sys/stat.h>

#include <jansson.h>

#include "admin.pb-c.h"
#include "client/cli/apply/step.h"
#include "client/cli/backup/backup.h"
#include "client/cli/command/policy_text.h"
#include "client/cli/setup/setup.h"
#include "client/cli/format.h"
#include "client/cli/secrets_file.h"

/* Waits until the member enters the state `wanted` or, with `leaves`, until it leaves that
 * state. */
static enum err wait_state(struct apply *a, enum state_member wanted, bool leaves)
{
    uint64_t since_ms = 0;
    do {
        TRY(step_read(a, NULL, "status", NULL, &a->status[0]));
        if ((step_state(a, a->d->members) == wanted) != leaves) {
            return ERR_OK;
        }
    } while (step_pause(&since_ms, a->wait_ms));
    return cli_error(a->s, ERR_TIMEOUT,
                     "setup: timed out while the member is in state '%s'; check 'ringkeep "
                     "status' and the member's log, then run setup again",
                     format_field(a->status[0], "state"));
}

/* -- invites ---------------------------------------------------------------------------------- */

static enum err invite(struct cli *s, json_t *tokens)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = { .command = command_admin("member invite") };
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
    REQUIRE(json_array_append_new(tokens, json_string(f->text)) == 0, ERR_NOMEM);
    return ERR_OK;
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

static enum err send_backup(struct step *x)
{
    PASSWORD_SCOPED shares = { .size = 0 };
    BACKUP_INPUT_SCOPED in = { .fd = -1 };
    struct backup_file_info b;
    struct cli *s = &x->cli;
    char message[BACKUP_TEXT] = "";
    const struct backup_opening o = { .input = &in, .kind = "cluster", .shares = &shares };
    TRY(backup_input_open(s, s->options.restore, &in));
    TRY(backup_inspect(s, &in, &b));
    TRY(backup_shares(s, &b, &shares));
    return backup_open(s, &o, message, sizeof message);
}

static enum err restore(struct apply *a)
{
    struct step x;
    step_begin(&x, a, NULL, "backup restore", a->s->options.restore, NULL);
    x.run = send_backup;
    TRY(step_take(&x, "%s", a->s->options.restore));
    (void)fputs("ringkeep: " BACKUP_REVOCATIONS_UNKNOWN "\n", a->s->err);
    (void)fputs("ringkeep: a rotation can reuse version numbers that are newer than the file\n",
                a->s->err);
    return ERR_OK;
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

struct enrollment {
    struct apply apply; /* first, because its callback converts the pointer */
    struct declaration wanted;
    struct setup *x;
};

static enum err converge(struct apply *a)
{
    struct enrollment *e = (struct enrollment *)a;
    struct setup *x = e->x;
    const struct declared_member *m = a->d->members;
    a->gave_up = true; /* the user decides whether to run setup again */
    TRY(wait_state(a, STATE_MEMBER_SILENT, true));
    const bool new_core = step_state(a, m) == STATE_MEMBER_UNINITIALISED;
    if (!new_core && step_state(a, m) != STATE_MEMBER_INITIALISED) {
        return cli_error(a->s, ERR_EXISTS,
                         "setup: this machine's member belongs to a cluster already (state: %s); "
                         "see 'ringkeep status'",
                         format_field(a->status[0], "state"));
    }
    TRY(setup_check_config(x));
    TRY(setup_passwords_take(x, new_core));
    if (new_core) {
        TRY(policy_text_given(a->s, POLICY_OF_HSM, &e->wanted.policies.values));
        TRY(apply_core(a, m));
    }
    if (a->s->options.restore != NULL) {
        TRY(restore(a));
    } else if (x->token != NULL) {
        TRY(apply_join(a, m, x->token));
    } else {
        TRY(apply_create_cluster(a));
    }
    return wait_state(a, STATE_MEMBER_AUTHORIZED, false);
}

static enum err make_member(struct setup *x)
{
    struct declared_member member = { .name = x->name,
                                      .voting = x->s->options.non_voting ? "no" : NULL };
    struct enrollment e = {
        .apply = { .s = x->s, .d = &e.wanted, .unchecked = true },
        .wanted = { .label = x->cluster, .members = &member, .member_count = 1 },
        .x = x
    };
    TRY(apply_run(&e.apply, converge));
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
    REQUIRE(lstat(o->secrets_out, &st) != 0,
            cli_error(s, ERR_EXISTS,
                      "setup: %s already exists and is never overwritten; to use its secrets, "
                      "replace --secrets-out with --secrets",
                      o->secrets_out));
    return ERR_OK;
}

enum err cli_setup(struct cli *s)
{
    struct setup x = { .s = s };
    REQUIRE(s->options.via == NULL, cli_error(s, ERR_USAGE,
                                              "setup writes local files; run it on the member's "
                                              "machine, without --via or --member"));
    TRY(check_secrets(s));
    TRY(check_restore(s));
    TRY(setup_ask(&x));
    TRY(check_options(&x));
    if (x.token != NULL) {
        TRY(setup_join_policies(&x));
    }
    TRY(setup_install(&x));
    const enum err e = make_member(&x);
    setup_passwords_wipe(&x);
    if (e != ERR_OK && s->options.secrets_out != NULL && s->options.secrets != NULL) {
        (void)fprintf(s->err,
                      "ringkeep: keep %s, because its secrets may be in use already; to resume, "
                      "run setup with --secrets in place of --secrets-out\n",
                      s->options.secrets);
    }
    return e;
}

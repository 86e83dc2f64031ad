/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep setup`: turns an installed machine into a cluster member. It declares that one member,
 * and takes those steps of `apply` that an earlier run has not completed. */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <jansson.h>

#include "admin.pb-c.h"
#include "base/crypt/digest.h"
#include "base/file.h"
#include "base/parse.h"
#include "base/shell_word.h"
#include "base/syserr.h"
#include "cli/backup/backup.h"
#include "cli/member/machine.h"
#include "cli/operations.h"
#include "cli/policy/text.h"
#include "cli/setup/setup.h"
#include "cli/format.h"
#include "cli/quorum.h"
#include "cli/secrets_file.h"

/* Waits until the member enters the state `wanted` or, with `leaves`, until it leaves that
 * state. */
static enum err wait_state(const struct setup *x,
                           struct apply *a,
                           enum state_member wanted,
                           bool leaves)
{
    struct setup_wait w = { .what = leaves ? "the core to answer" : "the member to serve" };
    uint64_t since_ms = 0;
    do {
        setup_wait_note(x, &w);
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

/* -- resuming -- */

/* This file in the member's directory holds a digest of what an unfinished setup was asked to do.
 * Only the same request may continue on a member that has a cluster. */
#define UNFINISHED "setup.unfinished"

static struct bytes request_digest(const struct setup *x, uint8_t out[DIGEST_SIZE])
{
    const struct cli_options *o = &x->s->options;
    const char *source = x->token != NULL ? x->token : o->restore;
    const struct bytes parts[] = { bytes_of_text(x->guided ? "guided " : "plain "),
                                   bytes_of_text(source != NULL ? source : "") };
    digest_sha256(parts, 2, out);
    return bytes_of(out, DIGEST_SIZE);
}

static bool is_unfinished(const struct setup *x)
{
    BUF_SCOPED stored = { 0 };
    char path[CLI_PATH];
    uint8_t digest[DIGEST_SIZE];
    FD_SCOPED fd = open(machine_path(x->s, UNFINISHED, path), O_RDONLY | O_CLOEXEC);
    return x->s->options.secrets_out == NULL && fd >= 0 &&
           buf_read(&stored, fd, LIMIT_NAME) == ERR_OK &&
           bytes_equal(buf_bytes(&stored), request_digest(x, digest));
}

static enum err mark_unfinished(const struct setup *x)
{
    char path[CLI_PATH];
    uint8_t digest[DIGEST_SIZE];
    return file_replace(machine_path(x->s, UNFINISHED, path), request_digest(x, digest), 0600);
}

/* The member continues the restore of an interrupted setup. While it opens the backup, its state is
 * still that of an empty member. */
static enum err wait_restore(const struct setup *x, struct apply *a)
{
    struct setup_wait w = { .what = "the restore of the interrupted setup" };
    uint64_t since_ms = 0;
    while (step_state(a, a->d->members) == STATE_MEMBER_INITIALISED) {
        json_t *job = NULL;
        setup_wait_note(x, &w);
        TRY(step_read(a, NULL, "backup progress", NULL, &job));
        const bool runs = state_job_of(format_field(job, "state")) == STATE_JOB_RUNNING;
        json_decref(job);
        if (!runs) {
            break;
        }
        REQUIRE(step_pause(&since_ms, a->wait_ms),
                cli_error(a->s, ERR_TIMEOUT,
                          "setup: timed out while the member continues an earlier restore; run "
                          "setup again"));
    }
    return wait_state(x, a, STATE_MEMBER_RESTORING, true);
}

/* -- invites ---------------------------------------------------------------------------------- */

static void print_invitation(struct cli *s, const void *arg)
{
    const char *token = arg;
    if (s->options.kit == NULL) {
        (void)fprintf(s->out, "next  on another machine: ringkeep setup NAME %s --address HOST%s\n",
                      token, s->options.secrets != NULL ? " --secrets FILE" : "");
        return;
    }
    (void)fprintf(s->out, "next  ssh HOST ringkeep setup NAME %s --address HOST --secrets -",
                  token);
    setup_host_print(s);
    (void)fputs(" <", s->out);
    shell_word_put(s->out, s->options.secrets);
    (void)fputc('\n', s->out);
}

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
    output_section(s, print_invitation, f->text);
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

static void print_secrets(struct cli *s, const void *arg)
{
    const struct setup *x = arg;
    (void)s;
    if (x->guided) {
        setup_kit_report(x);
    } else {
        setup_passwords_list(x);
    }
}

static enum err report(struct setup *x)
{
    CHALLENGE_SCOPED own = { 0 };
    char fingerprint[FINGERPRINT_TEXT];
    TRY(challenge_get(x->s, &own));
    format_fingerprint(own.core.id_pub, fingerprint);
    json_auto_t *tokens = json_array();
    output_text(x->s, "%s is %s\nfingerprint  %s\n", x->name,
                x->token != NULL                ? "a member of the cluster"
                : x->s->options.restore != NULL ? "the first member of the restored cluster"
                                                : "the first member of its cluster",
                fingerprint);
    const enum err e = invite_all(x, tokens);
    output_section(x->s, print_secrets, x);
    TRY(e);
    const size_t words = strcspn(fingerprint, " "); /* only the words, as in `status` */
    return output_values(x->s, "{so* ss% sO so*}", "name", json_string(x->name), "fingerprint",
                         fingerprint, words, "tokens", tokens, "backup",
                         x->guided ? json_string(x->backup) : NULL);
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

static void warn_of_restore(const struct cli *s)
{
    cli_remark(s, BACKUP_CHANGES_UNDONE);
    cli_remark(s, BACKUP_REVOCATIONS_UNKNOWN);
    (void)fputs(CLI_REMARK "key versions that were created after the file was made are lost, and a "
                           "rotation can reuse their version numbers\n",
                s->err);
}

static enum err restore(struct apply *a)
{
    struct step x;
    step_begin(&x, a, NULL, "backup restore", a->s->options.restore, NULL);
    x.run = send_backup;
    TRY(step_take(&x, "%s", a->s->options.restore));
    warn_of_restore(a->s);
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

/* The answer about resets is a policy of the core, which only a new core can take. */
static enum err add_reset_policy(struct setup *x, bool new_core, struct policy_changes *wanted)
{
    struct policy_set set = { .value[POLICY_HSM_SO_RESET] = x->resets };
    bool given = false;
    if (!new_core) {
        TRY(operation_read_policies(x->s, NULL, &set));
    }
    for (unsigned i = 0; i < wanted->count; i++) {
        if (wanted->row[i].number == POLICY_HSM_SO_RESET) {
            set.value[POLICY_HSM_SO_RESET] = wanted->row[i].value;
            given = true;
        }
    }
    REQUIRE((set.value[POLICY_HSM_SO_RESET] != 0) == x->resets,
            cli_error(x->s, ERR_POLICY,
                      "setup: the answer about resets contradicts the core's policy so_reset; give "
                      "--resets %s",
                      x->resets ? "no" : "yes"));
    if (given || !x->resets) {
        return ERR_OK;
    }
    return policy_change_add(wanted, POLICY_HSM_SO_RESET, 1);
}

static enum err enter_cluster(struct setup *x, struct apply *a)
{
    if (a->s->options.restore != NULL) {
        return restore(a);
    }
    if (x->token != NULL) {
        return apply_join(a, a->d->members, x->token);
    }
    TRY(setup_passwords_show_domain(x));
    return apply_create_cluster(a);
}

static enum err resume(struct setup *x, struct apply *a)
{
    (void)fputs(CLI_REMARK "resuming an unfinished setup in the member's present cluster\n",
                a->s->err);
    a->serving = x->token == NULL ? a->d->members : NULL; /* peers get time to unseal a joiner */
    TRY(apply_unseal(a));
    if (a->s->options.restore == NULL) {
        return ERR_OK;
    }
    if (!ped_replaces(a->s, "co")) {
        TRY(backup_check_restored_co(a->s, true));
    }
    warn_of_restore(a->s);
    return ERR_OK;
}

static bool is_outside_cluster(enum state_member state)
{
    return state == STATE_MEMBER_UNINITIALISED || state == STATE_MEMBER_INITIALISED;
}

static enum err fit_core(struct setup *x, struct apply *a)
{
    bool renewed = false;
    TRY(setup_draft_renew_core(x, a, &renewed));
    if (!renewed) {
        return ERR_OK;
    }
    return wait_state(x, a, STATE_MEMBER_SILENT, true);
}

static enum err converge(struct apply *a)
{
    struct enrollment *e = (struct enrollment *)a;
    struct setup *x = e->x;
    const struct declared_member *m = a->d->members;
    TRY(wait_state(x, a, STATE_MEMBER_SILENT, true));
    if (x->resumes) {
        TRY(wait_restore(x, a));
    }
    if (step_state(a, m) == STATE_MEMBER_INITIALISED) {
        TRY(fit_core(x, a));
    }
    const bool new_core = step_state(a, m) == STATE_MEMBER_UNINITIALISED;
    x->is_member = !is_outside_cluster(step_state(a, m));
    if (x->is_member && !x->resumes) {
        return cli_error(a->s, ERR_EXISTS,
                         "setup: this machine's member belongs to a cluster already (state: %s); "
                         "see 'ringkeep status'",
                         format_field(a->status[0], "state"));
    }
    TRY(setup_check_config(x));
    TRY(setup_passwords_take(x, new_core));
    if (new_core) {
        TRY(policy_text_given(a->s, POLICY_OF_HSM, &e->wanted.policies.values));
    }
    if (x->guided) {
        TRY(add_reset_policy(x, new_core, &e->wanted.policies.values));
    }
    TRY(mark_unfinished(x));
    if (new_core) {
        TRY(apply_core(a, m));
    }
    if (x->is_member) {
        TRY(resume(x, a));
    } else {
        TRY(enter_cluster(x, a));
    }
    setup_draft_end(x);
    TRY(wait_state(x, a, STATE_MEMBER_AUTHORIZED, false));
    TRY(apply_key_grace(a));
    if (x->guided) {
        TRY(setup_kit_finish(x, a));
    }
    return setup_host_finish(x, a);
}

static enum err take_steps(struct setup *x, enum err (*steps)(struct apply *a))
{
    struct declared_member member = { .name = x->name,
                                      .voting = x->s->options.non_voting ? "no" : NULL };
    struct enrollment e = {
        /* gave_up: the user decides whether to run setup again */
        .apply = { .s = x->s, .d = &e.wanted, .unchecked = true, .gave_up = true },
        .wanted = { .label = x->cluster,
                    .key_grace_days = x->s->options.key_grace_days,
                    .members = &member,
                    .member_count = 1 },
        .x = x
    };
    return apply_run(&e.apply, steps);
}

/* -- a member that is set up already -- */

/* Whether the command gives a configured member only options of its host. The MTK of a running
 * member cannot move. */
static bool names_only_host(struct setup *x)
{
    const struct cli *s = x->s;
    char config[CLI_PATH];
    struct cli_options rest = s->options;
    rest.dir = rest.mtk = rest.backup_dir = rest.monitoring = rest.audit_to = rest.audit_ca = NULL;
    rest.auto_unseal = false;
    for (size_t n = 0; option_at(n) != NULL; n++) {
        if (!option_at(n)->common && option_value(&rest, option_at(n), 0) != NULL) {
            return false;
        }
    }
    if (s->argument_count > 0 || access(machine_path(s, "ringkeepd.conf", config), F_OK) != 0) {
        return false;
    }
    if (s->options.mtk != NULL) {
        return !setup_find_member(x);
    }
    return setup_host_is_given(&s->options);
}

/* Automatic unsealing logs the CO in, which would unseal a member that was sealed on purpose. */
static enum err finish_host(struct apply *a)
{
    struct setup *x = ((struct enrollment *)a)->x;
    TRY(wait_state(x, a, STATE_MEMBER_SILENT, true));
    const enum state_member state = step_state(a, a->d->members);
    x->is_member = !is_outside_cluster(state) || !format_is(a->status[0], "cluster_id", "");
    if (!x->is_member) {
        return ERR_OK;
    }
    REQUIRE(state == STATE_MEMBER_AUTHORIZED ||
                (state == STATE_MEMBER_SEALED && !a->s->options.auto_unseal),
            cli_error(a->s, ERR_SEALED,
                      "setup: the member does not serve (state: %s); follow 'ringkeep status', and "
                      "repeat the command",
                      format_field(a->status[0], "state")));
    if (state == STATE_MEMBER_SEALED) {
        (void)fputs(CLI_NOTE
                    "the member is sealed until a peer or 'ringkeep cluster unseal' unseals it\n",
                    a->s->err);
    }
    return setup_host_finish(x, a);
}

/* Leaves x->is_member false if the member has no cluster yet. */
static enum err change_host(struct setup *x)
{
    if (x->s->options.mtk != NULL) {
        (void)snprintf(x->mtk, sizeof x->mtk, "%s", x->s->options.mtk);
        TRY(setup_check_mtk(x));
    }
    TRY(setup_install(x));
    return take_steps(x, finish_host);
}

/* -- the command -- */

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

static enum err check_key_grace(const struct setup *x)
{
    const char *text = x->s->options.key_grace_days;
    uint64_t days = 0;
    if (text == NULL) {
        return ERR_OK;
    }
    REQUIRE(decimal_parse(text, LIMIT_GRACE_DAYS_MAX, &days),
            cli_error(x->s, ERR_USAGE, "setup: --key-grace-days takes a number from 0 to %u",
                      LIMIT_GRACE_DAYS_MAX));
    REQUIRE(x->token == NULL && x->s->argument_count < 2,
            cli_error(x->s, ERR_USAGE,
                      "setup: a member that joins takes the grace period from its cluster; omit "
                      "--key-grace-days, and change it with 'ringkeep cluster key-grace'"));
    return ERR_OK;
}

/* Validates --secrets and --secrets-out before the first question, so that the user does not answer
 * in vain. */
static enum err check_secrets(struct cli *s)
{
    PASSWORD_SCOPED p = { .size = 0 };
    const struct cli_options *o = &s->options;
    struct stat st;
    TRY(setup_check_parent(s, "--secrets-out", o->secrets_out));
    TRY(setup_check_parent(s, "--domain-out", o->domain_out));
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

static enum err run(struct setup *x)
{
    struct cli *s = x->s;
    char marker[CLI_PATH];
    TRY(check_key_grace(x));
    TRY(secrets_file_take_input(s));
    TRY(setup_host_check(x));
    if (names_only_host(x)) {
        TRY(change_host(x));
    }
    if (x->is_member) {
        return output_ok(s);
    }
    x->resumes = is_unfinished(x);
    TRY(setup_kit_prepare(x));
    TRY(check_secrets(s));
    TRY(check_restore(s));
    TRY(setup_ask(x));
    x->resumes = is_unfinished(x); /* the answers can turn the setup into a join */
    TRY(check_options(x));
    TRY(check_key_grace(x));
    if (x->token != NULL) {
        TRY(setup_join_policies(x));
    }
    TRY(setup_install(x));
    TRY(take_steps(x, converge));
    TRY(report(x));
    (void)fflush(s->out);
    REQUIRE(unlink(machine_path(s, UNFINISHED, marker)) == 0, syserr("remove %s", marker));
    return file_sync_name(marker);
}

enum err cli_setup(struct cli *s)
{
    const struct cli_options *o = &s->options;
    struct setup x = { .s = s,
                       .guided = o->kit != NULL && o->restore == NULL && s->argument_count < 2,
                       .shares = o->shares != NULL ? o->shares : "shares" };
    REQUIRE(s->options.via == NULL, cli_error(s, ERR_USAGE,
                                              "setup writes local files; run it on the member's "
                                              "machine, without --via or --member"));
    const enum err e = run(&x);
    setup_passwords_wipe(&x);
    if (e == ERR_PIN_INCORRECT && o->restore != NULL) {
        const bool is_co = strcmp(password_name_refused(s, e), "co") == 0;
        cli_remark(s, "correct that password, and repeat the command to finish the setup%s",
                   is_co ? ". If the CO password is lost, see 'The CO password is refused' in "
                           "the manual's operations/disaster-recovery.md"
                         : "");
    }
    if (e != ERR_OK && o->secrets_out != NULL && o->secrets == o->secrets_out) {
        cli_remark(s,
                   "keep %s, because its secrets may be in use already; to resume, run setup with "
                   "--secrets in place of --secrets-out",
                   s->options.secrets);
    }
    return e;
}

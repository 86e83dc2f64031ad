/* SPDX-License-Identifier: Apache-2.0 */
/* The steps for members: survey them, create or unseal the cluster, and join the new ones. */
#include "base/parse.h"
#include "base/shell_word.h"
#include "cli/apply/step.h"
#include "cli/operations.h"
#include "proto/status.h"
#include "proto/version.h"

typedef enum err (*member_step)(struct apply *a, const struct declared_member *m);

static enum err each_member(struct apply *a, member_step step)
{
    for (size_t i = 0; i < a->d->member_count; i++) {
        TRY(step(a, &a->d->members[i]));
    }
    return ERR_OK;
}

static const json_t *status_of(const struct apply *a, const struct declared_member *m)
{
    return a->status[m - a->d->members];
}

static bool is_in(const struct apply *a, const struct declared_member *m, enum state_member state)
{
    return step_state(a, m) == state;
}

static bool is_new(const struct apply *a, const struct declared_member *m)
{
    return is_in(a, m, STATE_MEMBER_UNINITIALISED) || is_in(a, m, STATE_MEMBER_INITIALISED);
}

static bool is_non_voting(const struct declared_member *m)
{
    return m->voting != NULL && strcmp(m->voting, "no") == 0;
}

/* Waits until the member's core answers, and stores its status. */
static enum err read_status(struct apply *a, const struct declared_member *m)
{
    struct failure f;
    uint64_t since_ms = 0;
    enum err e = ERR_OK;
    do {
        e = step_query(a, m, "status", NULL, &a->status[m - a->d->members], &f);
        if (e == ERR_OK && !is_in(a, m, STATE_MEMBER_SILENT)) {
            return ERR_OK;
        }
    } while ((e == ERR_OK || step_is_transient(e)) && step_pause(&since_ms, a->wait_ms));
    a->gave_up = true;
    e = cli_report(a->s, e, &f);
    return cli_error(
        a->s, e == ERR_OK ? ERR_UNREACHABLE : e,
        "member %s does not answer; start it or correct its socket or via, "
        "and run apply again. If it is lost, remove its section and the label of [cluster]",
        m->name);
}

/* -- the survey -- */

static unsigned rank(const struct apply *a, const struct declared_member *m)
{
    if (m == NULL || is_new(a, m)) {
        return 0;
    }
    if (!is_in(a, m, STATE_MEMBER_AUTHORIZED)) {
        return is_in(a, m, STATE_MEMBER_SEALED) ? 2 : 1;
    }
    if (state_raft_of(format_field(status_of(a, m), "role")) == STATE_RAFT_LEADER) {
        return 4;
    }
    return 3;
}

static enum err survey_member(struct apply *a, const struct declared_member *m)
{
    TRY(read_status(a, m));
    const json_t *status = status_of(a, m);
    if (!format_is(status, "name", m->name)) {
        return cli_error(a->s, ERR_CONFIG,
                         "[member %s] reaches the member %s; correct the name, socket or via",
                         m->name, format_field(status, "name"));
    }
    /* A zeroized core reports itself as uninitialized, although the cluster's data remains. */
    if (is_in(a, m, STATE_MEMBER_REMOVED) || is_in(a, m, STATE_MEMBER_WITHOUT_SMK) ||
        (is_in(a, m, STATE_MEMBER_UNINITIALISED) && !format_is(status, "cluster_id", ""))) {
        return cli_error(a->s, ERR_REFUSED,
                         "member %s has a cluster's data, but its core is not in that cluster "
                         "(state: %s); 'ringkeep status' on it names the next step",
                         m->name, format_field(status, "state"));
    }
    if (rank(a, m) > rank(a, a->serving)) {
        a->serving = m;
    }
    return ERR_OK;
}

/* A member that is still receiving the cluster's state does not know its id or label. */
static bool differs(const json_t *status, const char *field, const char *text)
{
    return text != NULL && text[0] != '\0' && !format_is(status, field, "") &&
           !format_is(status, field, text);
}

/* Uses `member list`, because `status` can still show a member that was just deleted. */
static enum err check_unlisted(struct apply *a, const struct declared_member *m)
{
    json_auto_t *members = NULL;
    TRY(step_read(a, a->serving, "member list", NULL, &members));
    const json_t *row = step_row(members, "name", m->name);
    if (row == NULL || format_is(row, "id", format_field(status_of(a, m), "core"))) {
        return ERR_OK;
    }
    return cli_error(a->s, ERR_EXISTS,
                     "member %s is empty, but the cluster still lists it; mount its data again "
                     "or, if that is lost, run 'ringkeep member delete %s' on %s, and then "
                     "apply again",
                     m->name, SHELL_WORD(m->name, "NAME"), a->serving->name);
}

static enum err check_membership(struct apply *a, const struct declared_member *m)
{
    const json_t *cluster = status_of(a, a->serving), *own = status_of(a, m);
    if (is_new(a, m) && step_row(cluster, "name", m->name) != NULL) {
        TRY(check_unlisted(a, m));
    }
    if (differs(own, "cluster_id", format_field(cluster, "cluster_id"))) {
        return cli_error(a->s, ERR_CONFIG,
                         "%s and %s belong to different clusters; remove one from the declaration",
                         a->serving->name, m->name);
    }
    if (differs(own, "label", a->d->label)) {
        return cli_error(
            a->s, ERR_CONFIG,
            "%s belongs to the cluster '%s', not '%s'; correct the label or the member", m->name,
            format_field(own, "label"), a->d->label);
    }
    return ERR_OK;
}

static enum err check_creation(struct apply *a)
{
    char path[CLI_PATH];
    if (a->d->label == NULL) {
        return cli_error(a->s, ERR_CONFIG,
                         "no member belongs to a cluster; mount their data or restore a backup. To "
                         "create a new cluster, add a label to [cluster]");
    }
    for (size_t i = 0; i < a->d->client_count; i++) {
        if (apply_client_has(&a->d->clients[i], "ringkeep.conf", path)) {
            return cli_error(a->s, ERR_EXISTS,
                             "all members are empty, but %s belongs to an earlier cluster; mount "
                             "their data or restore a backup. To create a new cluster, remove that "
                             "file",
                             path);
        }
    }
    REQUIRE(
        !is_non_voting(a->d->members),
        cli_error(a->s, ERR_CONFIG, "the first member creates the cluster; list a voter first"));
    return ERR_OK;
}

enum err apply_survey(struct apply *a)
{
    a->serving = NULL;
    TRY(each_member(a, survey_member));
    if (a->serving == NULL) {
        return check_creation(a);
    }
    return each_member(a, check_membership);
}

/* -- unsealing -- */

/* Succeeds also if the time runs out. */
static enum err watch_unsealing(struct apply *a, const struct declared_member *m, uint64_t limit_ms)
{
    uint64_t since_ms = 0;
    while (!a->planning && !is_in(a, m, STATE_MEMBER_AUTHORIZED) &&
           step_pause(&since_ms, limit_ms)) {
        TRY(read_status(a, m));
    }
    return ERR_OK;
}

static enum err await_unsealed(struct apply *a, const struct declared_member *m)
{
    TRY(watch_unsealing(a, m, a->wait_ms));
    if (a->planning || is_in(a, m, STATE_MEMBER_AUTHORIZED)) {
        return ERR_OK;
    }
    a->gave_up = true;
    return cli_error(a->s, ERR_TIMEOUT,
                     "member %s is still in state '%s'; see 'ringkeep status' on it and its log, "
                     "and repeat the command",
                     m->name, format_field(status_of(a, m), "state"));
}

/* The CO's login lifts the cluster's tamper mark, which a person must decide. A disk image from
 * before the event learns of the mark only from a majority. */
static enum err check_tamper(struct apply *a, const struct declared_member *m)
{
    json_auto_t *reply = NULL;
    uint64_t since_ms = 0;
    do {
        TRY(step_read(a, m, "tamper show", NULL, &reply));
        if (state_tamper_of(format_field(reply, "tamper")) != STATE_TAMPER_NONE) {
            return cli_error(a->s, ERR_REFUSED,
                             "member %s stays sealed after a tamper event (state: %s); see "
                             "'ringkeep tamper show' on it",
                             m->name, format_field(reply, "tamper"));
        }
        if (!format_is(reply, "current", "no")) {
            return ERR_OK;
        }
    } while (step_pause(&since_ms, a->wait_ms));
    a->gave_up = true;
    return cli_error(a->s, ERR_NO_QUORUM,
                     "member %s is sealed and reaches no majority; start the others, or run "
                     "'ringkeep cluster unseal' on it",
                     m->name);
}

/* The other members get time to unseal from the serving one, which needs no password. */
static enum err unseal(struct apply *a, const struct declared_member *m)
{
    struct step x;
    if (is_new(a, m) || is_in(a, m, STATE_MEMBER_AUTHORIZED)) {
        return ERR_OK;
    }
    if (is_in(a, m, STATE_MEMBER_SEALED)) {
        TRY(check_tamper(a, m));
    }
    if (m != a->serving) {
        TRY(watch_unsealing(a, m, a->wait_ms / 2));
    }
    /* after the wait */
    if (m != a->serving && is_in(a, m, STATE_MEMBER_SEALED)) {
        TRY(check_tamper(a, m));
    }
    step_begin(&x, a, m, "cluster unseal", NULL, NULL);
    if (is_in(a, m, STATE_MEMBER_SEALED)) {
        TRY(step_take(&x, "%s", m->name));
    }
    return await_unsealed(a, m);
}

static enum err unseal_other(struct apply *a, const struct declared_member *m)
{
    if (m == a->serving) {
        return ERR_OK;
    }
    return unseal(a, m);
}

/* -- cores and membership -- */

static enum err initialize(struct step *x)
{
    REPLY_SCOPED r = { 0 };
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    struct cli_ask ask = x->ask;
    operation_add_policies(&x->cli, POLICY_OF_HSM, &x->changes, encoded, &ask);
    return operation_init(&x->cli, ask, &r);
}

static enum err set_core_policies(struct step *x)
{
    return operation_set_policies(&x->cli, NULL, &x->changes);
}

enum err apply_core(struct apply *a, const struct declared_member *m)
{
    struct step x;
    char label[LIMIT_LABEL + 1];
    const bool exists = !is_in(a, m, STATE_MEMBER_UNINITIALISED);
    if (exists && a->d->policies.values.count == 0 && a->d->keyring_count == 0) {
        return ERR_OK; /* no step depends on its policies */
    }
    (void)snprintf(label, sizeof label, "%s", m->name);
    step_begin(&x, a, m, exists ? "policy set" : "init", exists ? NULL : label, NULL);
    x.run = exists ? set_core_policies : initialize;
    TRY(step_policies(&x, NULL, exists, &a->d->policies.values));
    if (x.policies[0] != '\0') {
        return step_take(&x, "%s with %s", m->name, x.policies);
    }
    if (exists) {
        return ERR_OK;
    }
    return step_take(&x, "%s", m->name);
}

static enum err create_cluster(struct step *x)
{
    REPLY_SCOPED r = { 0 };
    return operation_create_cluster(&x->cli, x->ask, &r);
}

/* Only the first member ever creates the cluster, so that concurrent runs cannot create two. */
enum err apply_create_cluster(struct apply *a)
{
    struct step x;
    const struct declared_member *first = a->d->members;
    step_begin(&x, a, first, "cluster create", a->d->label, NULL);
    x.run = create_cluster;
    TRY(step_take(&x, "%s on %s", a->d->label, first->name));
    a->serving = a->planning ? NULL : first;
    return ERR_OK;
}

static enum err send_join(struct step *x)
{
    REPLY_SCOPED r = { 0 };
    return operation_join(&x->cli, x->ask, is_non_voting(x->at), &r);
}

enum err apply_join(struct apply *a, const struct declared_member *m, const char *token)
{
    struct step x;
    step_begin(&x, a, m, "member join", token, NULL);
    x.run = send_join;
    return step_take(&x, "%s", m->name);
}

static enum err join(struct apply *a, const struct declared_member *m)
{
    REPLY_SCOPED invite = { 0 };
    struct step x;
    const char *token = "";
    if (!is_new(a, m) || (a->serving == NULL && m == a->d->members)) {
        return ERR_OK;
    }
    step_begin(&x, a, a->serving, "member invite", NULL, NULL);
    TRY(step_check(&x));
    if (!a->planning) {
        TRY(admin_command_ask(&x.cli, &x.ask, &invite));
        token = status_text(invite.reply, "token");
    }
    TRY(apply_join(a, m, token));
    return await_unsealed(a, m);
}

static enum err set_voting(struct apply *a, const struct declared_member *m)
{
    json_auto_t *members = NULL;
    struct step x;
    if (m->voting != NULL) {
        TRY(apply_list(a, "member list", NULL, &members));
    }
    const json_t *row = step_row(members, "name", m->name);
    /* The column `vote` lags behind a demotion or promotion. */
    if (row == NULL || format_is(row, "may_vote", "no") == is_non_voting(m)) {
        return ERR_OK;
    }
    step_begin(&x, a, a->serving, is_non_voting(m) ? "member demote" : "member promote", m->name,
               NULL);
    return step_take(&x, "%s", m->name);
}

static enum err set_schedule(struct apply *a, const struct declared_member *m)
{
    struct step x;
    const struct declaration *d = a->d;
    const json_t *status = status_of(a, m);
    const uint64_t hours =
        (uint64_t)json_integer_value(json_object_get(status, "backup_every_hours"));
    const uint64_t kept = (uint64_t)json_integer_value(json_object_get(status, "backup_keep"));
    const uint64_t wanted = decimal_or(d->backup_every_hours, UINT32_MAX, 0);
    uint64_t keep = kept;
    if (wanted != 0 && d->backup_keep != NULL) {
        keep = decimal_or(d->backup_keep, UINT32_MAX, 0);
    }
    if (keep < kept) {
        return cli_error(a->s, ERR_REFUSED,
                         "%s keeps %llu backups, and keeping fewer deletes some, which apply never "
                         "does; run 'ringkeep backup schedule %s %s' on it",
                         m->name, (unsigned long long)kept,
                         SHELL_WORD(d->backup_every_hours, "HOURS"),
                         SHELL_WORD(d->backup_keep, "KEEP"));
    }
    if (!a->planning && m == a->serving && wanted != 0 &&
        state_recovery_key_of(format_field(status, "recovery_key")) == STATE_RECOVERY_KEY_NONE) {
        (void)fputs(CLI_NOTE "backups fail until you run 'ringkeep backup key'\n", a->s->err);
    }
    step_begin(&x, a, m, "backup schedule", d->backup_every_hours, d->backup_keep);
    if (hours == wanted && keep == kept) {
        return ERR_OK;
    }
    return step_take(&x, "%s", m->name);
}

static bool has_one_schedule(const struct apply *a)
{
    return a->serving == NULL ||
           json_integer_value(json_object_get(status_of(a, a->serving), "cluster_version")) >=
               COMMAND_WITH_ONE_SCHEDULE;
}

enum err apply_unseal(struct apply *a)
{
    if (a->serving != NULL) {
        TRY(unseal(a, a->serving));
    }
    return each_member(a, unseal_other);
}

enum err apply_members(struct apply *a)
{
    TRY(each_member(a, apply_core));
    if (a->serving == NULL) {
        TRY(apply_create_cluster(a));
        TRY(await_unsealed(a, a->d->members));
    }
    TRY(each_member(a, join));
    if (a->d->backup_every_hours != NULL && has_one_schedule(a)) {
        const struct declared_member *m = a->serving != NULL ? a->serving : a->d->members;
        TRY(set_schedule(a, m));
    } else if (a->d->backup_every_hours != NULL) {
        TRY(each_member(a, set_schedule));
    }
    return each_member(a, set_voting);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Runs `cluster unseal`. With --watch or --service it keeps polling the member: it unseals it with
 * its unseal key, tests the key's ways, converts a stored CO password, and reports to the daemon.
 * The ways run side by side, so that one that hangs holds up no other. */
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/member/unseal_password.h"
#include "cli/member/unseal_service.h"
#include "cli/quorum.h"
#include "proto/state.h"
#include "proto/version.h"

#define POLL_MS 2000u
#define RETRY_MAX_MS 30000u /* the pause after a failure doubles from POLL_MS up to this */
#define RETEST_MS 600000u
#define REPORT_MS (UNSEAL_REPORT_VALID_MS / 10)
#define PATIENCE_MS 60000u /* of --unattended, for the member, its peers and the ways */
#define LOG_SIZE 4096u

/* Work that is repeated, sooner after a failure. */
struct chore {
    uint64_t due_ms, pause_ms;
    bool has_result;
    char failure[UNSEAL_REPORT_TEXT];
};

struct unsealer {
    struct cli *s;
    FILE *log;
    char state[LIMIT_NAME];
    bool is_early; /* this poll has failed in a way that may pass by itself */
    char directory[CLI_PATH];
    bool pinned;
    bool is_unsealed, has_unsealed; /* at the start of this poll, and by it */
    struct ways ways;
    char key_id[UNSEAL_KEY_ID_TEXT];
    bool wants_key;         /* the core is waiting for a use of the key */
    uint64_t next_proof_ms; /* bounds the uses on an unsealed member */
    struct trial {
        struct way_run run;
        bool is_started;
        struct chore chore;
    } trial[UNSEAL_WAYS];
    struct stored_password password;
    struct chore conversion;
    char circumstances[2 * LIMIT_NAME]; /* of its last result */
    struct unseal_report report, written;
    uint64_t written_ms;
};

/* What one poll has found. */
struct round {
    struct cli_reply status;
    struct unseal_store store;
    bool has_password, has_ways;
};

static void round_drop(struct round *r)
{
    cli_reply_drop(&r->status);
    unseal_store_drop(&r->store);
}

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

static void chore_done(struct chore *c, const char *failure)
{
    c->has_result = true;
    (void)snprintf(c->failure, sizeof c->failure, "%s", failure);
    c->pause_ms = failure[0] == '\0' ? 0 : MIN(MAX(2 * c->pause_ms, POLL_MS), RETRY_MAX_MS);
    c->due_ms = now_ms() + (failure[0] == '\0' ? RETEST_MS : c->pause_ms);
}

static const char *failure_of(enum err e)
{
    if (e == ERR_OK) {
        return "";
    }
    return cli_last_error()[0] != '\0' ? cli_last_error() : err_text(e);
}

/* -- the key -- */

static void forget_trials(struct unsealer *u)
{
    for (unsigned i = 0; i < UNSEAL_WAYS; i++) {
        way_drop(&u->trial[i].run);
    }
    memset(u->trial, 0, sizeof u->trial);
}

static void end_trial(struct unsealer *u, const struct round *r, struct trial *t)
{
    UNSEAL_KEY_SCOPED key = { 0 };
    const char *failure = t->run.failure;
    if (unseal_store_take(&r->store, r->store.key, &t->run, &key) && u->wants_key) {
        const enum err e = unseal_key_use(u->s, &key);
        failure = failure_of(e);
        u->wants_key = e != ERR_OK;
        if (e == ERR_OK && u->is_unsealed) {
            u->next_proof_ms = now_ms() + RETRY_MAX_MS;
        }
        u->has_unsealed = e == ERR_OK && !u->is_unsealed;
        if (u->has_unsealed) {
            cli_remark(u->s, "unsealed the member with its unseal key, by the way %s",
                       u->ways.way[t - u->trial].name);
        }
    }
    chore_done(&t->chore, failure);
    way_drop(&t->run);
    t->is_started = false;
}

/* A test only compares ids, because each use of the key is audited. */
static void advance_trials(struct unsealer *u, const struct round *r, bool wants_key)
{
    const bool was_wanted = u->wants_key;
    u->wants_key = wants_key;
    for (unsigned i = 0; i < u->ways.count; i++) {
        struct trial *t = &u->trial[i];
        if (u->wants_key && (!was_wanted || t->chore.failure[0] == '\0')) {
            t->chore.due_ms = t->chore.pause_ms = 0;
        }
        if (!t->is_started && now_ms() >= t->chore.due_ms) {
            unseal_file_decrypt(r->store.key, &u->ways.way[i], &t->run);
            t->is_started = true;
        } else if (t->is_started && way_has_ended(&t->run)) {
            end_trial(u, r, t);
        }
    }
}

/* Behind an obstacle, the failures matter less than it does. */
static enum err judge_trials(struct unsealer *u, bool has_obstacle)
{
    struct unseal_report *report = &u->report;
    char text[UNSEAL_WAYS * (UNSEAL_REPORT_TEXT + LIMIT_NAME)] = "";
    for (unsigned i = 0; i < u->ways.count; i++) {
        const struct chore *c = &u->trial[i].chore;
        const char *name = u->ways.way[i].name;
        const size_t at = strlen(text);
        if (!c->has_result) {
            report->state = UNSEAL_TESTING;
        } else if (c->failure[0] == '\0') {
            memcpy(report->up[report->up_count++], name, WAY_NAME + 1);
        } else {
            memcpy(report->down[report->down_count++], name, WAY_NAME + 1);
            (void)snprintf(text + at, sizeof text - at, "%sthe way %s fails: %s",
                           at > 0 ? "; " : "", name, c->failure);
        }
    }
    REQUIRE(text[0] == '\0' || has_obstacle, cli_error(u->s, ERR_UNREACHABLE, "%s", text));
    return ERR_OK;
}

static enum err check_sealed(struct cli *s, const struct round *r)
{
    const char *blocked = admin_socket_text(&r->status, "unseal_key_blocked");
    REQUIRE(blocked[0] == '\0', cli_error(s, ERR_SEALED, "%s", blocked));
    return s->options.keep_unsealed ? unseal_check_tamper(s, true) : ERR_OK;
}

static enum err tend_key(struct unsealer *u, const struct round *r)
{
    struct cli *s = u->s;
    const bool is_due = strstr(admin_socket_text(&r->status, "unseal_key_due"), u->key_id) != NULL;
    const enum err obstacle = u->is_unsealed ? ERR_OK : check_sealed(s, r);
    u->report.state = r->has_password ? UNSEAL_HAS_PASSWORD : UNSEAL_WORKS;
    advance_trials(u, r,
                   u->is_unsealed ? is_due && now_ms() >= u->next_proof_ms : obstacle == ERR_OK);
    const enum err e = judge_trials(u, obstacle != ERR_OK);
    u->is_early = e != ERR_OK || strcmp(admin_socket_text(&r->status, "unseal_key_blocked"),
                                        UNSEAL_AWAITS_PEERS) == 0;
    if (s->options.service && u->is_unsealed && !is_due && u->report.up_count > 0) {
        TRY(unseal_credential_delete(s, admin_socket_text(&r->status, "co_password_stamp")));
    }
    TRY(obstacle);
    TRY(e);
    REQUIRE(unseal_file_has_exactly(r->store.key, &u->ways),
            cli_error(s, ERR_CONFIG, "the unseal key is still stored for a way that was removed"));
    REQUIRE(!unseal_file_is_measured(r->store.key, &u->ways),
            cli_error(s, ERR_CONFIG,
                      "the unseal key is bound to boot measurements, which a Secure Boot or "
                      "firmware update can change"));
    return ERR_OK;
}

/* `setup` restarts the service, to learn whether the ways work inside its sandbox. */
static void test_offer(struct unsealer *u, const struct round *r)
{
    struct unseal_report *report = &u->report;
    if (u->s->options.service && r->store.offer != NULL && report->offer[0] == '\0') {
        (void)snprintf(report->offer_problem, sizeof report->offer_problem, "%s",
                       failure_of(unseal_store_test_offer(u->s, &r->store, &u->ways)));
        (void)snprintf(report->offer, sizeof report->offer, "%s", unseal_file_id(r->store.offer));
    }
}

/* -- the password -- */

static enum err tend_password(struct unsealer *u, const struct round *r)
{
    const uint64_t version = admin_socket_number(&r->status, "cluster_version");
    const struct unseal_renewal renewal = { .directory = u->directory, .ways = &u->ways };
    struct chore *c = &u->conversion;
    char circumstances[sizeof u->circumstances];
    u->report.state = UNSEAL_HAS_PASSWORD;
    if (!u->is_unsealed) {
        return stored_password_unseal(u->s, &u->password, &r->status);
    }
    (void)snprintf(circumstances, sizeof circumstances, "%u %s", (unsigned)version,
                   admin_socket_text(&r->status, "co_password_stamp"));
    if (now_ms() < c->due_ms && strcmp(circumstances, u->circumstances) == 0) {
        REQUIRE(c->failure[0] == '\0', cli_error(u->s, ERR_REFUSED, "%s", c->failure));
        return ERR_OK;
    }
    memcpy(u->circumstances, circumstances, sizeof circumstances);
    const enum err e = version >= COMMAND_WITH_UNSEAL_KEYS && r->has_ways
                           ? stored_password_convert(u->s, &u->password, &r->status, renewal)
                           : stored_password_test(u->s, &u->password, &r->status);
    chore_done(c, failure_of(e));
    return e;
}

/* A key that the core has lost was removed on purpose, which only other ways undo. A
 * missing file of ways is no choice, and would trade a stronger way for the default one. */
static bool needs_password(const struct unsealer *u, const struct round *r)
{
    if (!r->store.is_live && (r->store.key == NULL || !u->is_unsealed)) {
        return r->store.key == NULL;
    }
    if (u->is_unsealed) {
        return r->has_ways && !u->ways.is_implied && !u->s->options.service &&
               !unseal_file_has_exactly(r->store.key, &u->ways);
    }
    bool has_way = false;
    for (unsigned i = 0; i < u->ways.count; i++) {
        has_way = has_way || unseal_file_has(r->store.key, &u->ways.way[i]);
    }
    return !has_way;
}

/* -- a poll -- */

/* Results hold only for the key and the ways that they came from. */
static void read_ways(struct unsealer *u, struct round *r)
{
    struct ways ways;
    const char *path = u->s->options.service ? NULL : getenv("RINGKEEP_UNSEAL_CONF");
    const char *id = r->store.is_live ? unseal_file_id(r->store.key) : "";
    r->has_ways = ways_read(u->s, path, &ways) == ERR_OK;
    if (!memory_equal(&ways, &u->ways, sizeof ways) || strcmp(id, u->key_id) != 0) {
        forget_trials(u);
        memcpy(&u->ways, &ways, sizeof ways);
        (void)snprintf(u->key_id, sizeof u->key_id, "%s", id);
        u->conversion = (struct chore){ .due_ms = 0 };
    }
}

/* So that a daemon which is compromised later cannot present another core. */
static enum err pin_core(struct unsealer *u)
{
    CHALLENGE_SCOPED c = { 0 };
    TRY(challenge_get(u->s, &c));
    TRY(known_cores_check(u->s, &c.core));
    u->pinned = true;
    return ERR_OK;
}

static enum err report_no_key(struct cli *s, const struct round *r)
{
    const struct cli_source *source = options_source(&s->options, "co");
    const char *file = source != NULL ? source->file : s->options.secrets;
    REQUIRE(!s->options.service,
            cli_error(s, ERR_NOTFOUND, "this member has no unseal key; to make one, run: %s",
                      UNSEAL_FIX));
    REQUIRE(admin_socket_text(&r->status, "unseal_key")[0] == '\0',
            cli_error(s, ERR_NOTFOUND,
                      "the core has an unseal key, but %s is missing: check --pins, or give "
                      "--watch the CO password to replace the key",
                      r->store.path));
    return cli_error(s, ERR_NOTFOUND,
                     "this member has no unseal key; supply the CO password in %s%s",
                     file != NULL ? file : "--co-pin-file",
                     s->options.unattended ? ", with which --watch makes one" : "");
}

static enum err tend(struct unsealer *u, struct round *r)
{
    struct cli *s = u->s;
    if (u->is_unsealed && !u->pinned) {
        TRY(pin_core(u));
    }
    r->has_password = stored_password_exists(s);
    read_ways(u, r);
    if (u->is_unsealed && r->has_ways) {
        test_offer(u, r);
    }
    if (r->has_password && needs_password(u, r)) {
        forget_trials(u);
        TRY(tend_password(u, r));
        return r->has_ways ? ERR_OK : ERR_CONFIG;
    }
    u->conversion = (struct chore){ .due_ms = 0 };
    REQUIRE(r->has_ways, ERR_CONFIG);
    if (r->store.is_live) {
        return tend_key(u, r);
    }
    for (unsigned i = 0; r->store.key != NULL && i < u->ways.count; i++) {
        memcpy(u->report.down[u->report.down_count++], u->ways.way[i].name, WAY_NAME + 1);
    }
    REQUIRE(r->store.key == NULL || unseal_file_id(r->store.key)[0] != '\0',
            cli_error(s, ERR_BAD_CONTENT,
                      "the unseal key's file %s is damaged: put back a copy, or delete it and make "
                      "a new key with the CO password",
                      r->store.path));
    REQUIRE(r->store.key == NULL,
            cli_error(s, ERR_NOTFOUND, "the core does not have the unseal key in %s%s",
                      r->store.path,
                      s->options.service ? "" : "; delete that file to get a new key"));
    return report_no_key(s, r);
}

static void write_report(struct unsealer *u, const struct round *r, enum err e)
{
    struct unseal_report *report = &u->report;
    const bool is_set_up = r->has_password || r->store.key != NULL ||
                           admin_socket_text(&r->status, "unseal_key")[0] != '\0';
    if (e != ERR_OK) {
        report->state = is_set_up || !u->s->options.service ? UNSEAL_FAILS : UNSEAL_NOT_SET_UP;
    }
    (void)snprintf(report->problem, sizeof report->problem, "%s", failure_of(e));
    (void)snprintf(report->key, sizeof report->key, "%s", u->key_id);
    report->password_was_stored =
        u->s->options.service &&
        unseal_credential_was_current(admin_socket_text(&r->status, "co_password_stamp"));
    const bool is_due =
        !memory_equal(report, &u->written, sizeof *report) || now_ms() >= u->written_ms + REPORT_MS;
    if (is_due && unseal_report_write(r->store.core_id, report) == ERR_OK) {
        memcpy(&u->written, report, sizeof *report);
        u->written_ms = now_ms();
    }
}

/* Bypasses the poll's other messages, so that a change in those does not repeat the state. */
static void log_state(struct unsealer *u, const char *text)
{
    char state[sizeof u->state] = "";
    FILE *messages = u->s->err;
    (void)snprintf(state, sizeof state, "%s", text);
    output_clean(state);
    if (state[0] != '\0' && strcmp(state, u->state) != 0) {
        u->s->err = u->log;
        cli_remark(u->s, "member state: %s", state);
        u->s->err = messages;
    }
    memcpy(u->state, state, sizeof state);
}

static enum err poll_member(struct unsealer *u)
{
    __attribute__((cleanup(round_drop))) struct round r = { .has_ways = false };
    const struct cli_ask ask = { .command = command_admin("status") };
    enum state_member state = STATE_MEMBER_SILENT;
    enum err e = admin_command_send(u->s, &ask, &r.status);
    log_state(u, e == ERR_OK ? admin_socket_text(&r.status, "state") : "");
    if (e == ERR_OK) {
        state = state_member_of(u->state);
    }
    u->is_unsealed = state == STATE_MEMBER_AUTHORIZED;
    u->has_unsealed = u->is_early = false;
    if (state != STATE_MEMBER_SEALED) {
        u->password.sealed_ms = 0;
    }
    if (state != STATE_MEMBER_SEALED && !u->is_unsealed) {
        forget_trials(u);
        u->is_early = e == ERR_UNREACHABLE || (e == ERR_OK && state == STATE_MEMBER_SILENT);
        REQUIRE(e != ERR_OK || !u->s->options.unattended,
                cli_error(u->s, u->is_early ? ERR_BUSY : ERR_WRONG_STATE,
                          "only a sealed member can be unsealed: see ringkeep status"));
        return e == ERR_OK ? ERR_BUSY : e;
    }
    if (u->is_unsealed && u->s->options.unattended) {
        return ERR_OK;
    }
    u->report.up_count = u->report.down_count = 0;
    e = unseal_store_load(u->s, u->directory, &r.status, &r.store);
    if (e == ERR_OK) {
        e = tend(u, &r);
    }
    write_report(u, &r, e);
    return e;
}

/* -- the loop -- */

static struct unsealer unsealer; /* the signal handler needs it */

static void on_stop(int number)
{
    for (unsigned i = 0; i < UNSEAL_WAYS; i++) {
        if (unsealer.trial[i].run.pid > 0) {
            (void)kill(-unsealer.trial[i].run.pid, SIGKILL);
        }
    }
    _exit(unsealer.s->options.unattended ? 128 + number : 0);
}

static bool is_trying(const struct unsealer *u)
{
    bool any = false;
    for (unsigned i = 0; i < UNSEAL_WAYS; i++) {
        any = any || u->trial[i].is_started;
    }
    return any;
}

/* Returns early when a way has answered. */
static void await_poll(struct unsealer *u)
{
    const uint64_t end_ms = now_ms() + POLL_MS;
    if (!is_trying(u)) {
        (void)poll(NULL, 0, POLL_MS);
        while (getpid() == 1 && waitpid(-1, NULL, WNOHANG) > 0) {
            /* A container's first process inherits the children of a way's commands. */
        }
        return;
    }
    for (bool has_ended = false; !has_ended && now_ms() < end_ms;) {
        (void)poll(NULL, 0, WAY_POLL_MS);
        for (unsigned i = 0; i < UNSEAL_WAYS; i++) {
            has_ended = (u->trial[i].run.pid != 0 && way_has_ended(&u->trial[i].run)) || has_ended;
        }
    }
}

/* A poll's messages are printed unless they repeat the last. */
static enum err poll_quietly(struct unsealer *u, char previous[LOG_SIZE])
{
    char text[LOG_SIZE] = "";
    FILE *messages = fmemopen(text, sizeof text - 1, "w");
    REQUIRE(messages != NULL, ERR_NOMEM);
    cli_forget_error();
    u->s->err = messages;
    const enum err e = poll_member(u);
    u->s->err = u->log;
    (void)fclose(messages);
    if (strcmp(text, previous) != 0) {
        (void)fputs(text, u->log);
        memcpy(previous, text, LOG_SIZE);
    }
    return e;
}

static enum err keep_unsealed(struct cli *s)
{
    struct unsealer *u = &unsealer;
    struct admin_link link = cli_link(s);
    char previous[LOG_SIZE] = "", pins[PATH_MAX];
    *u = (struct unsealer){ .s = s, .log = s->err };
    const uint64_t patient_until_ms = now_ms() + PATIENCE_MS;
    TRY(cli_report(s, admin_cores_file(&link, pins), &link.failure));
    (void)snprintf(u->directory, sizeof u->directory, "%s", dirname(pins));
    (void)signal(SIGTERM, on_stop); /* a container's first process has no default actions */
    (void)signal(SIGINT, on_stop);
    for (;;) {
        const enum err e = poll_quietly(u, previous);
        if (s->options.unattended && (u->is_unsealed || u->has_unsealed)) {
            forget_trials(u);
            return output_ok(s);
        }
        const bool waits = (is_trying(u) || u->is_early) && now_ms() < patient_until_ms;
        if (s->options.unattended && e != ERR_OK && !waits) {
            forget_trials(u);
            return e == ERR_PIN_WAIT ? ERR_BUSY : e; /* that exit code asks for another try */
        }
        await_poll(u);
    }
}

enum err cli_cluster_authorize(struct cli *s)
{
    const struct cli_options *o = &s->options;
    const struct cli_source *source = options_source(o, "co");
    const int modes = o->keep_unsealed + o->unattended + o->service;
    if (modes == 0) {
        return admin_command_run(s);
    }
    REQUIRE(modes == 1,
            cli_error(s, ERR_USAGE, "give only one of --watch, --unattended and --service"));
    REQUIRE((source == NULL || source->file != NULL) && !ped_replaces(s, "co"),
            cli_error(s, ERR_USAGE,
                      "automatic unsealing reads the CO password whenever it needs it: give "
                      "--co-pin-file FILE or --secrets FILE"));
    REQUIRE(
        !s->seals && (o->unattended || !output_is_json(s)),
        cli_error(s, ERR_USAGE, "automatic unsealing only writes a log: omit --json and 'seal'"));
    return keep_unsealed(s);
}

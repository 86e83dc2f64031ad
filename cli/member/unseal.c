/* SPDX-License-Identifier: Apache-2.0 */
/* Runs `cluster unseal`. With --watch it keeps running, and unseals the member whenever no peer
 * does; --unattended does so once, for ringkeep-authorize.service. Both are more careful than a
 * person has to be: the member may be a copy, and each wrong password uses one of the CO's
 * attempts. --watch also minds that the CO's login lifts the cluster's tamper mark. */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "cli/member/unseal_service.h"
#include "cli/quorum.h"
#include "proto/role.h"
#include "proto/state.h"
#include "proto/status.h"

#define POLL_S 2u
#define VERDICT_POLL_MS 200
#define PEER_WAIT_MS 6000u   /* peers get this long to unseal the member without the password */
#define RESERVED_ATTEMPTS 5u /* left for people, however often this process is restarted */
#define REPORT_SIZE 2048u

struct unsealer {
    uint64_t sealed_ms; /* when the wait for peers began, or 0 */
    bool pinned;
    enum err refusal;
    struct cli_password refused; /* not sent again while the member stays sealed */
};
WIPE_FUNCTION(unsealer_wipe, struct unsealer)
WIPE_FUNCTION(login_wipe, struct cli_change)

static enum err query(struct cli *s, const char *command, struct cli_reply *r)
{
    const struct cli_ask ask = { .command = command_admin(command) };
    return admin_command_send(s, &ask, r);
}

static uint64_t co_attempts(const Ringkeep__AdminReply *roles)
{
    for (size_t i = 0; i < roles->n_rows; i++) {
        const Ringkeep__AdminRow *row = roles->rows[i];
        const bool is_co = role_find(status_row_text(row, "role")) == ROLE_CO;
        for (size_t j = 0; is_co && j < row->n_fields; j++) {
            if (strcmp(row->fields[j]->name, "tries_left") == 0) {
                return row->fields[j]->number;
            }
        }
    }
    return 0;
}

static enum err read_password(struct cli *s, struct cli_password *out)
{
    bool given = false;
    TRY(password_is_given(s, "co", &given));
    REQUIRE(given, cli_error(s, ERR_USAGE, "the secrets file has no CO password: add 'co = ...'"));
    return password_get(s, "co", "CO password", false, out);
}

/* Pins the core, so that a daemon which is compromised later cannot present another, and reports an
 * unusable password file before an outage needs it. */
static enum err prepare(struct cli *s, struct unsealer *u)
{
    CHALLENGE_SCOPED c = { 0 };
    PASSWORD_SCOPED password = { .size = 0 };
    password_wipe(&u->refused);
    if (!u->pinned) {
        TRY(challenge_get(s, &c));
        TRY(known_cores_check(s, &c.core));
        u->pinned = true;
    }
    return read_password(s, &password);
}

static enum err check_attempts(struct cli *s, uint64_t reserved)
{
    REPLY_SCOPED r = { 0 };
    TRY(query(s, "hsm roles", &r));
    const uint64_t left = co_attempts(r.reply);
    if (left > reserved) {
        return ERR_OK;
    }
    return cli_error(s, ERR_REFUSED,
                     "the CO has %u attempts left, which automatic unsealing does not use; "
                     "correct the stored password, and run: ringkeep cluster unseal",
                     (unsigned)left);
}

static enum err check_tamper(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TRY(query(s, "tamper show", &r));
    const char *state = status_text(r.reply, "tamper");
    if (state_tamper_of(state) != STATE_TAMPER_NONE) {
        return cli_error(s, ERR_TAMPERED, "not unsealing, because the tamper state is '%s': %s",
                         state, status_text(r.reply, "next"));
    }
    /* A disk image from before a tamper event learns of it only from the other members. */
    if (strcmp(status_text(r.reply, "current"), "yes") != 0) {
        return cli_error(s, ERR_NO_QUORUM,
                         "waiting for a majority of the members; to unseal without one, run: "
                         "ringkeep cluster unseal");
    }
    return ERR_OK;
}

static bool is_duplicate(const struct cli_reply *status, const char *answer)
{
    return strcmp(status_text(status->reply, "duplicate"), answer) == 0;
}

static enum err check_original(struct cli *s, const struct cli_reply *status)
{
    REQUIRE(!is_duplicate(status, "yes"),
            cli_error(s, ERR_SEALED,
                      "not unsealing, because this machine is a copy of a running member: stop "
                      "one of the two. To unseal the copy anyway, run: ringkeep cluster unseal"));
    REQUIRE(!is_duplicate(status, "unknown"),
            cli_error(s, ERR_BUSY,
                      "not unsealing yet, because this member has a new address, and is still "
                      "checking whether it is a copy"));
    return ERR_OK;
}

/* -- --watch -- */

static enum err unseal(struct cli *s, struct unsealer *u)
{
    REPLY_SCOPED r = { 0 };
    __attribute__((cleanup(login_wipe))) struct cli_change login = { .role = ROLE_CO };
    const struct cli_ask ask = { .command = s->command, .change = &login };
    TRY(read_password(s, &login.present));
    if (secret_equal(bytes_of(login.present.data, login.present.size),
                     bytes_of(u->refused.data, u->refused.size))) {
        return cli_error(s, u->refusal,
                         "the stored CO password was refused (%s); waiting for its file to change",
                         err_text(u->refusal));
    }
    TRY(check_attempts(s, RESERVED_ATTEMPTS));
    const enum err e = admin_command_ask(s, &ask, &r);
    password_hint(s, e);
    if (e == ERR_PIN_INCORRECT || e == ERR_PED_REQUIRED) {
        u->refused = login.present;
        u->refusal = e;
    } else if (r.sent) {
        u->sealed_ms = 0;
    }
    TRY(e);
    cli_remark(s, "logged in with the stored CO password");
    return ERR_OK;
}

static enum err poll_member(struct cli *s, struct unsealer *u)
{
    REPLY_SCOPED r = { 0 };
    const uint64_t since_ms = u->sealed_ms, now_ms = clock_mono_ms(clock_system());
    u->sealed_ms = 0;
    TRY(query(s, "status", &r));
    const char *state = status_text(r.reply, "state");
    char line[LIMIT_NAME];
    (void)snprintf(line, sizeof line, "%s", state);
    output_clean(line);
    cli_remark(s, "member state: %s", line);
    if (state_member_of(state) == STATE_MEMBER_AUTHORIZED) {
        return prepare(s, u);
    }
    if (state_member_of(state) != STATE_MEMBER_SEALED) {
        return ERR_OK;
    }
    TRY(check_original(s, &r));
    TRY(check_tamper(s));
    u->sealed_ms = since_ms != 0 ? since_ms : now_ms;
    if (now_ms - u->sealed_ms < PEER_WAIT_MS) {
        return ERR_OK;
    }
    return unseal(s, u);
}

static void on_stop(int number)
{
    (void)number;
    _exit(0);
}

/* Polls until a signal arrives. A round's messages are printed unless they repeat the last. */
static enum err keep_unsealed(struct cli *s)
{
    __attribute__((cleanup(unsealer_wipe))) struct unsealer u = { 0 };
    char previous[REPORT_SIZE] = "";
    FILE *log = s->err;
    (void)signal(SIGTERM, on_stop); /* a container's first process has no default actions */
    (void)signal(SIGINT, on_stop);
    for (;;) {
        char report[REPORT_SIZE] = "";
        FILE *round = fmemopen(report, sizeof report - 1, "w");
        if (round == NULL) {
            return ERR_NOMEM;
        }
        s->err = round;
        (void)poll_member(s, &u);
        s->err = log;
        (void)fclose(round);
        if (strcmp(report, previous) != 0) {
            (void)fputs(report, log);
            memcpy(previous, report, sizeof previous);
        }
        (void)sleep(POLL_S);
    }
}

/* -- --unattended -- */

/* Whether a peer has unsealed the member or a majority has admitted it, which no copy achieves. */
static enum err is_admitted(struct cli *s, bool *admitted)
{
    REPLY_SCOPED status = { 0 };
    REPLY_SCOPED tamper = { 0 };
    TRY(query(s, "status", &status));
    const enum state_member state = state_member_of(status_text(status.reply, "state"));
    *admitted = state != STATE_MEMBER_SEALED && state != STATE_MEMBER_SILENT;
    if (state == STATE_MEMBER_SEALED) {
        TRY(query(s, "tamper show", &tamper));
        *admitted = strcmp(status_text(tamper.reply, "current"), "yes") == 0;
    }
    return ERR_OK;
}

/* A copy that has just started does not know it yet. The wait is limited, because after a power
 * failure the other members may stay down. */
static enum err await_peers(struct cli *s)
{
    const uint64_t end_ms = clock_mono_ms(clock_system()) + PEER_WAIT_MS;
    for (;;) {
        bool admitted = false;
        TRY(is_admitted(s, &admitted));
        if (admitted || clock_mono_ms(clock_system()) >= end_ms) {
            return ERR_OK;
        }
        (void)poll(NULL, 0, VERDICT_POLL_MS);
    }
}

/* Only a password that systemd has decrypted says anything about the credential. */
static bool uses_credential(struct cli *s)
{
    const struct cli_source *source = options_source(&s->options, "co");
    const char *directory = getenv("CREDENTIALS_DIRECTORY");
    char path[CLI_PATH];
    (void)snprintf(path, sizeof path, "%s/co", directory != NULL ? directory : "");
    return directory != NULL && source != NULL && source->file != NULL &&
           strcmp(source->file, path) == 0;
}

/* A sealed member tries an outdated password once, because the CO may have returned to it, but
 * never locks the CO with it. An untried credential, as after an upgrade, may use any attempt: the
 * note of its refusal keeps it from using a second. */
static enum err check_password(struct cli *s, enum unseal_password known, bool sealed)
{
    const char *first = sealed ? "ringkeep cluster unseal && " : "";
    REQUIRE(known != UNSEAL_REFUSED && (sealed || known != UNSEAL_OUTDATED),
            cli_error(s, ERR_PIN_INCORRECT,
                      "the stored CO password is wrong or outdated, and is not tried again; run: "
                      "%s%s",
                      first, UNSEAL_FIX));
    if (known == UNSEAL_OUTDATED) {
        return check_attempts(s, 1);
    }
    return uses_credential(s) ? ERR_OK : check_attempts(s, RESERVED_ATTEMPTS);
}

static void note_login(struct cli *s, struct unseal_login *login, enum err result)
{
    login->accepted = result == ERR_OK;
    if ((login->accepted || result == ERR_PIN_INCORRECT) && unseal_login_note(login) != ERR_OK) {
        cli_warning(s, "cannot record this login in %s", UNSEAL_STATE_DIRECTORY);
    }
}

static enum err unseal_unattended(struct cli *s)
{
    REPLY_SCOPED status = { 0 };
    CHALLENGE_SCOPED own = { 0 };
    struct unseal_login login;
    TRY(await_peers(s));
    TRY(query(s, "status", &status));
    const bool sealed =
        state_member_of(status_text(status.reply, "state")) != STATE_MEMBER_AUTHORIZED;
    if (sealed) {
        TRY(check_original(s, &status));
    }
    TRY(challenge_get(s, &own));
    unseal_login_begin(&login, own.core.id_pub, status_text(status.reply, "co_password_stamp"));
    const bool is_noted = uses_credential(s) && login.stamp[0] != '\0';
    const enum unseal_password known = is_noted ? unseal_login_predict(&login) : UNSEAL_UNTRIED;
    TRY(check_password(s, known, sealed));
    const enum err e = admin_command_run(s);
    if (is_noted) {
        note_login(s, &login, e);
    }
    return e == ERR_PIN_WAIT ? ERR_BUSY : e; /* with that exit code, systemd tries again */
}

enum err cli_cluster_authorize(struct cli *s)
{
    const struct cli_options *o = &s->options;
    REQUIRE(
        o->keep_unsealed + o->unattended + o->test_credential <= 1,
        cli_error(s, ERR_USAGE, "give only one of --watch, --unattended and --test-credential"));
    REQUIRE(!s->seals || !(o->unattended || o->test_credential),
            cli_error(s, ERR_USAGE, "'seal' takes neither --unattended nor --test-credential"));
    if (o->test_credential) {
        return unseal_service_test(s);
    }
    if (o->unattended) {
        return unseal_unattended(s);
    }
    if (!s->options.keep_unsealed) {
        return admin_command_run(s);
    }
    const struct cli_source *source = options_source(&s->options, "co");
    if ((source != NULL ? source->file : s->options.secrets) == NULL || ped_replaces(s, "co")) {
        return cli_error(s, ERR_USAGE,
                         "--watch reads the CO password whenever it needs it: give --co-pin-file "
                         "FILE or --secrets FILE");
    }
    if (s->seals || output_is_json(s)) {
        return cli_error(s, ERR_USAGE, "--watch only writes a log: omit --json and 'seal'");
    }
    return keep_unsealed(s);
}

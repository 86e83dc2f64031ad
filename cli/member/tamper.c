/* SPDX-License-Identifier: Apache-2.0 */
/* `tamper signal`, `hsm decommission` and `stm`: requests on the launcher's socket. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "base/control.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/launcher_report.h"
#include "base/syserr.h"
#include "cli/backup/backup.h"
#include "cli/member/machine.h"
#include "cli/loss.h"
#include "client/base/limits.h"

const char *machine_path(const struct cli *s, const char *name, char out[CLI_PATH])
{
    (void)snprintf(out, CLI_PATH, "%.4000s/%.64s",
                   s->options.dir != NULL ? s->options.dir : MACHINE_DIRECTORY, name);
    return out;
}

enum err machine_open(struct cli *s, int *fd)
{
    const struct cli_options *o = &s->options;
    char path[CLI_PATH];
    struct stat st, config;
    if (o->via != NULL || o->member != NULL || s->seals || (o->socket != NULL && o->dir == NULL)) {
        return cli_error(s, ERR_USAGE,
                         "%s acts on this machine only: run it on the member's machine, and name "
                         "the member with --dir",
                         s->command->name);
    }
    *fd = open(machine_path(s, "", path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool found = *fd >= 0 && fstat(*fd, &st) == 0 &&
                       (fstatat(*fd, "ringkeepd.conf", &config, AT_SYMLINK_NOFOLLOW) == 0 ||
                        fstatat(*fd, LAUNCHER_REPORT_FILE, &config, 0) == 0);
    if (found && fstatat(*fd, LAUNCHER_DAEMON_ONLY_FILE, &config, 0) == 0) {
        return cli_error(s, ERR_USAGE,
                         "%s holds only the daemon: run this command in the core's container, and "
                         "name the core's directory with --dir",
                         path);
    }
    if (!found && errno != EACCES) {
        return cli_error(s, ERR_NOTFOUND,
                         "%s is not a member's data directory; name one with --dir", path);
    }
    REQUIRE(found && st.st_uid == geteuid(),
            cli_error(s, ERR_REFUSED, "run this command as the owner of %s, usually root", path));
    return ERR_OK;
}

/* Connects to the launcher's socket, or returns -1. The path goes through /proc/self/fd, because a
 * socket path has at most 107 bytes. */
static int connect_launcher(int directory)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const struct timeval wait = { .tv_sec = LIMIT_CONTROL_MS / 1000 };
    (void)snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", directory,
                   CONTROL_SOCKET);
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait) != 0 ||
                    connect(fd, (const struct sockaddr *)&address, sizeof address) != 0)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* Sends *m to the launcher, and overwrites it with the reply. */
static enum err ask(int directory, struct control *m)
{
    FD_SCOPED fd = connect_launcher(directory);
    enum err e = control_send(fd, m);
    control_set_text(m, "", 0);
    if (e == ERR_OK) {
        e = control_receive(fd, LIMIT_CONTROL_MS, m);
    }
    TRY(e);
    return m->error;
}

static enum err explain(struct cli *s, enum err e, const struct control *m)
{
    static const struct {
        enum err e;
        const char *text;
    } texts[] = {
        { ERR_UNREACHABLE,
          "the member or its core is not running: start it, and see 'ringkeep status'" },
        { ERR_TIMEOUT, "the core did not answer in time; 'ringkeep tamper show' has the outcome" },
        { ERR_POLICY, "HSM policy 46 (no_decommission) forbids this; the HSM SO must first run "
                      "'ringkeep policy set --policy 46=0' or 'ringkeep hsm zeroize'" },
        { ERR_ONLY_COPY, "this core has the only copy of the SMK: first add a member, or create a "
                         "recovery key and a backup" },
        { ERR_UNINITIALISED, "the core has no keys to protect yet; see 'ringkeep init'" },
        { ERR_EXISTS,
          "the member is in secure transport mode already; see 'ringkeep stm recover'" },
        { ERR_NOTFOUND, "the member is not in secure transport mode; see 'ringkeep tamper show'" },
        { ERR_PIN_INCORRECT, "the transport string is wrong, or the core's state or MTK was "
                             "altered; check the string and try again" },
        { ERR_WRONG_STATE,
          "the core's state is not sealed for transport: it was replaced, or an 'stm' command was "
          "interrupted. This counts as a tamper event; see 'ringkeep tamper show'" },
    };
    const char *text;
    if (m->text[0] != '\0') {
        text = m->text;
    } else {
        text = err_text(e);
    }
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (texts[i].e == e) {
            text = texts[i].text;
        }
    }
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return cli_error(s, e, "%s: %s", s->command->name, text);
}

static enum err show_state(struct cli *s, const char *state, const char *next)
{
    struct cli_fields a;
    cli_fields_begin(&a);
    cli_fields_text(&a, "tamper", state);
    cli_fields_text(&a, "next", next);
    return cli_fields_show(s, &a);
}

static enum err show_decommissioned(struct cli *s, const struct control *reply)
{
    if (reply->text[0] != '\0') {
        cli_warning(s, "%s. If no member needs the file, shred it", reply->text);
    }
    return show_state(s, "decommissioned",
                      "remove this member with 'ringkeep member delete' on another member");
}

/* An overlong reason is truncated rather than refused, so that no tamper event is lost because of
 * its text. */
enum err cli_tamper_signal(struct cli *s)
{
    FD_SCOPED directory = -1;
    char path[CLI_PATH];
    struct control event = { .op = CONTROL_TAMPER, .time_s = clock_wall_s(clock_system()) };
    TRY(machine_open(s, &directory));
    control_set_text(&event, s->argument[0], LIMIT_TAMPER_REASON);
    struct control m = event;
    enum err e = ask(directory, &m);
    if (e == ERR_UNREACHABLE) {
        if (access(machine_path(s, CONTROL_PENDING, path), F_OK) == 0) {
            e = ERR_OK;
        } else {
            e = control_save(path, &event);
        }
        if (e != ERR_OK) {
            TRY(cli_error(s, e, "%s", syserr_text(e)));
        }
        m = event;
        e = ask(directory, &m); /* a launcher may have started meanwhile */
    }
    if (e == ERR_UNREACHABLE) {
        return show_state(s, "pending",
                          "no launcher answers; the event takes effect when the member starts");
    }
    TRY(explain(s, e, &m));
    if (m.op == CONTROL_DECOMMISSION) {
        return show_decommissioned(s, &m);
    }
    return show_state(s, "locked",
                      "inspect the machine, then have the HSM SO use 'ringkeep tamper clear'");
}

/* The core knows the members, but only the daemon knows whether they still have the SMK. Without
 * the daemon, only the directory names the target. *l then points into r. */
static void ask_daemon(struct cli *s, struct cli_reply *r, struct loss *l)
{
    char socket[CLI_PATH];
    struct admin_link link = { .socket = machine_path(s, "ctl/admin.sock", socket) };
    const struct admin_call call = { .command = "hsm zeroize", .dry_run = true };
    if (admin_call(&link, &call, r) == ERR_OK) {
        (void)loss_from_reply(r, l);
    }
    l->given = s->options.dir != NULL ? s->options.dir : MACHINE_DIRECTORY;
    l->recoverable = false;
}

enum err cli_hsm_decommission(struct cli *s)
{
    FD_SCOPED directory = -1;
    const bool confirmed = s->argument_count > 0 && strcmp(s->argument[0], "decommission") == 0;
    struct control trial = { .op = CONTROL_DECOMMISSION, .dry_run = true };
    struct control m = { .op = CONTROL_DECOMMISSION };
    REPLY_SCOPED preview = { 0 };
    struct loss loss = { .name = NULL };
    const char *more = "";
    TRY(machine_open(s, &directory));
    enum err e = ask(directory, &trial);
    if (e == ERR_OK || e == ERR_ONLY_COPY) {
        ask_daemon(s, &preview, &loss);
    }
    if (e == ERR_ONLY_COPY) {
        more = "; this core has the only copy of the SMK, so every key of the cluster is lost";
        loss.signs[0] = '\0'; /* the daemon's sign says the same */
        loss_add_sign(&loss, "this core has the only copy of the SMK");
    } else if (!confirmed || s->options.dry_run) { /* otherwise the core records its refusal */
        TRY(explain(s, e, &trial));
    }
    REQUIRE(confirmed || s->options.dry_run,
            cli_error(s, ERR_CONFIRM,
                      "this erases the core's keys, roles and MTK%s. To confirm, add "
                      "the argument: decommission",
                      more));
    if (!loss_proceeds(s, &loss, &e, "erase this core's keys, roles and MTK%s", more)) {
        return e;
    }
    TRY(explain(s, ask(directory, &m), &m));
    return show_decommissioned(s, &m);
}

/* -- secure transport mode -------------------------------------------------------------------- */

/* Generates a random transport string: as hex digits in `m`, and in groups of four in `shown`. */
static enum err generate_string(struct control *m, struct control *shown)
{
    SECRET_SCOPED bits = { 0 };
    TRY(crypt_init());
    TRY(secret_alloc(&bits, CONTROL_STRING / 2));
    TRY(crypt_random(bits.data, bits.size));
    (void)hex_from(secret_bytes(&bits), m->text);
    memset(shown->text, '-', CONTROL_STRING + CONTROL_STRING / 4 - 1);
    for (size_t i = 0; i < CONTROL_STRING; i++) {
        shown->text[i + i / 4] = m->text[i];
    }
    return ERR_OK;
}

enum err cli_stm_transport(struct cli *s)
{
    FD_SCOPED directory = -1;
    CONTROL_SCOPED m = { .op = CONTROL_TRANSPORT };
    CONTROL_SCOPED shown = { .op = 0 };
    const char *file = s->options.out;
    struct cli_fields a;
    TRY(machine_open(s, &directory));
    TRY(explain(s, generate_string(&m, &shown), &m));
    CONTROL_SCOPED trial = m;
    trial.dry_run = true;
    TRY(explain(s, ask(directory, &trial), &trial));
    if (file != NULL) {
        TRY(cli_file_write(s, file, bytes_of_text(shown.text), 0600, false));
    }
    const enum err e = ask(directory, &m);
    if (e != ERR_OK) {
        cli_remark(s, "the state may be sealed already; keep this for 'stm recover': %s",
                   file != NULL ? file : shown.text);
        return explain(s, e, &m);
    }
    cli_fields_begin(&a);
    cli_fields_text(&a, file != NULL ? "file" : "transport_string",
                    file != NULL ? file : shown.text);
    cli_fields_text(&a, "verification", m.text);
    cli_fields_text(&a, "next",
                    "send both strings separately from the machine; power it off once 'ringkeep "
                    "tamper show' lists this member");
    return cli_fields_show(s, &a);
}

enum err cli_stm_recover(struct cli *s)
{
    FD_SCOPED directory = -1;
    PASSWORD_SCOPED typed = { .size = 0 };
    CONTROL_SCOPED m = { .op = CONTROL_RECOVER };
    struct cli_fields a;
    size_t digits = 0;
    TRY(machine_open(s, &directory));
    TRY(password_get(s, "", "transport string", false, &typed));
    for (size_t i = 0; i < typed.size && digits <= CONTROL_STRING; i++) {
        if (isxdigit(typed.data[i]) != 0) {
            m.text[digits++] = (char)tolower(typed.data[i]);
        }
    }
    if (digits != CONTROL_STRING) {
        return cli_error(s, ERR_USAGE,
                         "a transport string has eight groups of four hexadecimal digits, as 'stm "
                         "transport' printed it");
    }
    TRY(explain(s, ask(directory, &m), &m));
    cli_fields_begin(&a);
    cli_fields_text(&a, "verification", m.text);
    cli_fields_text(
        &a, "next",
        "if this is the sender's verification string, have the HSM SO use 'ringkeep tamper clear'");
    return cli_fields_show(s, &a);
}

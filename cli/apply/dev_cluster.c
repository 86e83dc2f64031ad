/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the cluster of `ringkeep dev`. Paths are relative to its directory, which keeps socket
 * paths short and the directory movable. */
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "base/file.h"
#include "base/syserr.h"
#include "cli/apply/apply.h"
#include "cli/apply/dev.h"
#include "cli/apply/step.h"
#include "cli/secrets_file.h"
#include "proto/password_form.h"

#define LOCK_FILE "ringkeep-dev.lock"
#define GATEWAY_MS 60000u
#define LOG_TAIL 600
#define CONFIG_MAX 65536u

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

enum err dev_fail(struct dev *d, const char *what)
{
    static const char *const logs[] = { "member/log/run.log", "member/log/ringkeepd.log",
                                        "member/log/keymgr.log", "launcher.log", "gateway.log" };
    for (size_t i = 0; i < sizeof logs / sizeof logs[0]; i++) {
        char tail[LOG_TAIL + 1] = "";
        FD_SCOPED fd = open(logs[i], O_RDONLY | O_CLOEXEC);
        const bool cut = fd >= 0 && lseek(fd, -LOG_TAIL, SEEK_END) > 0;
        if (fd >= 0 && read(fd, tail, LOG_TAIL) > 0) {
            const char *line = NULL;
            if (cut) {
                line = strchr(tail, '\n');
            }
            (void)fprintf(d->s->err, "-- %s\n%s", logs[i], line != NULL ? line + 1 : tail);
        }
    }
    return cli_error(d->s, ERR_UNREACHABLE, "%s; see the logs above, which --dir DIR keeps", what);
}

/* -- the directory -- */

static bool is_empty(void)
{
    DIR *directory = opendir(".");
    bool empty = directory != NULL;
    for (const struct dirent *f; empty && (f = readdir(directory)) != NULL;) {
        empty = strspn(f->d_name, ".") == strlen(f->d_name) || strcmp(f->d_name, "lost+found") == 0;
    }
    if (directory != NULL) {
        (void)closedir(directory);
    }
    return empty;
}

static enum err enter_directory(struct dev *d)
{
    char name[CLI_PATH];
    const char *kept = d->s->options.dir, *base = secure_getenv("TMPDIR");
    if (base == NULL || base[0] == '\0') {
        base = "/tmp";
    }
    (void)snprintf(name, sizeof name, "%s/ringkeep-dev.XXXXXX", base);
    bool made;
    if (kept == NULL) {
        made = mkdtemp(name) != NULL;
    } else {
        made = file_make_directory(kept, 0700, NULL) == ERR_OK;
    }
    if (!made || chdir(kept != NULL ? kept : name) != 0 || getcwd(d->dir, sizeof d->dir) == NULL) {
        return cli_error(d->s, ERR_USAGE,
                         "cannot use the directory %s: %s; give another with --dir",
                         kept != NULL ? kept : base, strerror(errno));
    }
    return ERR_OK;
}

/* The lock file also marks the directory, so that a real member's files are never overwritten. */
static enum err lock_directory(struct dev *d, int *lock)
{
    struct stat st;
    if (stat(".", &st) != 0 || (st.st_uid != geteuid() && st.st_uid != 0) ||
        (st.st_mode & (S_IWGRP | S_IWOTH)) != 0 || (!exists(LOCK_FILE) && !is_empty())) {
        return cli_error(d->s, ERR_USAGE,
                         "%s holds other files, or others may write it; give --dir a new directory",
                         d->dir);
    }
    *lock = open(LOCK_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (*lock < 0) {
        return cli_error(d->s, ERR_USAGE, "cannot write in %s: %s", d->dir, strerror(errno));
    }
    REQUIRE(flock(*lock, LOCK_EX | LOCK_NB) == 0,
            cli_error(d->s, ERR_EXISTS,
                      "another 'ringkeep dev' uses %s; stop it, or give another --dir", d->dir));
    return ERR_OK;
}

enum err dev_open(struct dev *d)
{
    FD_SCOPED lock = -1; /* the supervisor inherits it */
    char launcher[CLI_PATH], copy[CLI_PATH], programs[CLI_PATH + 16];
    TRY(cli_find_program(d->s, "ringkeep-run", launcher));
    if (!cli_has_program("ringkeep-gateway", d->gateway)) {
        d->gateway[0] = '\0';
        (void)fputs(CLI_NOTE "ringkeep-gateway is not installed, so there is no gateway\n",
                    d->s->err);
    }
    memcpy(copy, launcher, sizeof copy);
    (void)snprintf(programs, sizeof programs, "%s/development", dirname(copy));
    /* Started as root, the launcher needs two users. Without Ringkeep's own, it borrows two. */
    const bool borrows =
        geteuid() == 0 && (getpwnam("ringkeep") == NULL || getpwnam("ringkeep-core") == NULL);
    const char *const member[] = { launcher,
                                   "--dir",
                                   "member",
                                   "--bin",
                                   programs,
                                   "--workers",
                                   "1",
                                   "--allow-swap",
                                   "--on-failure",
                                   "exit",
                                   borrows ? "--user" : NULL,
                                   "nobody",
                                   "--core-user",
                                   "daemon",
                                   NULL };
    const char *const gateway[] = { d->gateway, "--config", "gateway.conf", NULL };
    const struct scratch_program both[] = { { member, "launcher.log" },
                                            { gateway, "gateway.log" } };
    const bool kept = d->s->options.dir != NULL;
    TRY(enter_directory(d));
    if (kept) {
        TRY(lock_directory(d, &lock));
    }
    return scratch_begin(d->s, &d->scratch, kept ? NULL : d->dir, both);
}

/* -- the member -- */

static enum err make_secrets(struct dev *d)
{
    static const char *const purposes[] = { "so", "po", "co", "domain" };
    PASSWORD_SCOPED pin = { .size = 0 };
    if (exists(DEV_SECRETS) && exists(DEV_PIN)) {
        return ERR_OK;
    }
    if (exists("member")) {
        return cli_error(d->s, ERR_CONFIG,
                         "%s has lost the file %s; put it back, or give another --dir", d->dir,
                         exists(DEV_PIN) ? DEV_SECRETS : DEV_PIN);
    }
    (void)unlink(DEV_SECRETS);
    TRY(secrets_file_create(d->s, DEV_SECRETS, DEV_NAME, purposes, 4));
    TRY(password_form_generate(LIMIT_PASSWORD_MIN, LIMIT_PASSWORD, pin.data, &pin.size));
    return file_replace(DEV_PIN, bytes_of(pin.data, pin.size), 0600);
}

static enum err redirect_client(struct dev *d)
{
    BUF_SCOPED old = { 0 };
    char *text = NULL;
    TRY(cli_file_text(d->s, DEV_CLIENT, CONFIG_MAX, &old));
    const char *start = (const char *)old.data, *line = strstr(start, "\nmember = ");
    if (line == NULL) {
        return ERR_OK;
    }
    if (asprintf(&text, "%.*s\nmember = 127.0.0.1:%u%s", (int)(line - start), start,
                 d->port[DEV_PORT_CLIENT], strchrnul(line + 1, '\n')) < 0) {
        return ERR_NOMEM;
    }
    const enum err e = file_replace(DEV_CLIENT, bytes_of_text(text), 0644);
    free(text);
    return e;
}

/* A kept directory gets its previous ports again if they are free. */
static enum err choose_ports(struct dev *d)
{
    FD_SCOPED fd = open("ports", O_RDONLY | O_CLOEXEC);
    size_t got = 0;
    if (fd >= 0) {
        TRY(file_read(fd, d->port, sizeof d->port, &got));
    }
    TRY(scratch_member(d->s, &d->scratch, "member/ringkeepd.conf", DEV_NAME, d->port));
    TRY(scratch_port(d->s, &d->scratch, &d->port[DEV_PORT_TRANSIT]));
    TRY(scratch_port(d->s, &d->scratch, &d->port[DEV_PORT_MONITORING]));
    TRY(file_save("ports", bytes_of(d->port, sizeof d->port), 0600,
                  FILE_SOLE_WRITER | FILE_NO_SYNC));
    if (!exists(DEV_CLIENT)) {
        return ERR_OK;
    }
    return redirect_client(d);
}

static enum err set_up_cluster(struct dev *d)
{
    struct cli s = {
        .command = d->s->command, .options.pins = "cores", .out = d->s->out, .err = d->s->err
    };
    struct declared_member member = { .name = DEV_NAME, .socket = DEV_SOCKET };
    struct declared_keyring keyring = { .label = DEV_NAME, .pin_file = DEV_PIN };
    struct declared_client client = { .name = DEV_NAME, .directory = "client" };
    struct declared_assignment assignment = { .keyring = DEV_NAME, .client = &client };
    const struct declaration wanted = {
        .label = DEV_NAME,
        .secrets = DEV_SECRETS,
        .members = &member,
        .member_count = 1,
        .keyrings = &keyring,
        .keyring_count = 1,
        .clients = &client,
        .client_count = 1,
        .assignments = &assignment,
        .assignment_count = 1,
    };
    const enum err e = apply_declaration(&s, &wanted, d->s->options.verbose ? s.err : NULL, NULL);
    if (!step_is_transient(e)) {
        return e;
    }
    return dev_fail(d, "the member does not serve");
}

/* -- the gateway -- */

static bool gateway_is_ready(const struct dev *d)
{
    static const char request[] =
        "GET /ready HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n";
    char reply[sizeof "HTTP/1.1 200"] = "";
    const struct timeval timeout = { .tv_sec = 5 };
    const struct sockaddr_in at = { .sin_family = AF_INET,
                                    .sin_port = htons(d->port[DEV_PORT_MONITORING]),
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    FD_SCOPED fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
           connect(fd, (const struct sockaddr *)&at, sizeof at) == 0 &&
           send(fd, request, sizeof request - 1, MSG_NOSIGNAL) > 0 &&
           recv(fd, reply, sizeof reply - 1, MSG_WAITALL) > 0 && strcmp(reply, "HTTP/1.1 200") == 0;
}

/* Runs a command of ringkeep-gateway, with its output in `output` or, if that is -1, in its log. */
static bool run_gateway(const char *const *argv, int output)
{
    FD_SCOPED log = open("gateway.log", O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    const struct child_options child = { .argv = argv,
                                         .stdio = { -1, output < 0 ? log : output, log } };
    pid_t pid = 0;
    int status = -1;
    sigset_t all, before; /* a signal waits, because the supervisor does not know this process */
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    const bool ran = child_start(&child, &pid) == 0 && child_wait(pid, GATEWAY_MS, &status);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return ran && status == 0;
}

/* Fails until a new cluster has raised its version. */
static bool issue_token(const struct dev *d)
{
    FILE_WRITER_SCOPED token = { .fd = -1 };
    const char *const argv[] = { d->gateway, "--config=gateway.conf", "root-token", "--ttl=0",
                                 NULL };
    return file_writer_open(&token, DEV_TOKEN, 0600, FILE_SOLE_WRITER) == ERR_OK &&
           run_gateway(argv, token.fd) && file_writer_commit(&token) == ERR_OK;
}

static enum err start_gateway(struct dev *d)
{
    char address[32], monitoring[32];
    uint64_t since_ms = 0;
    const char *const setup[] = { d->gateway,   "--config",   "gateway.conf", "setup",
                                  "--no-start", "--address",  address,        "--monitoring",
                                  monitoring,   "--keyring",  DEV_NAME,       "--client",
                                  DEV_CLIENT,   "--pin-file", DEV_PIN,        NULL };
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", d->port[DEV_PORT_TRANSIT]);
    (void)snprintf(monitoring, sizeof monitoring, "127.0.0.1:%u", d->port[DEV_PORT_MONITORING]);
    (void)unlink("gateway.conf"); /* the ports may have changed */
    if (!run_gateway(setup, -1)) {
        TRY(dev_fail(d, "the gateway was not set up"));
    }
    scratch_start_next(&d->scratch);
    while (!gateway_is_ready(d) || !(exists(DEV_TOKEN) || issue_token(d))) {
        if (scratch_has_ended(&d->scratch, 0) || !step_pause(&since_ms, GATEWAY_MS)) {
            return dev_fail(d, "the gateway did not start");
        }
    }
    return ERR_OK;
}

enum err dev_start(struct dev *d)
{
    TRY(make_secrets(d));
    TRY(file_make_directory("member", 0711, NULL));
    if (chmod("member", 0711) != 0) { /* whatever the umask, the core's user must pass */
        return syserr("chmod %s/member", d->dir);
    }
    TRY(choose_ports(d));
    scratch_start_next(&d->scratch);
    if (!scratch_await_socket(&d->scratch, DEV_SOCKET)) {
        return dev_fail(d, "the member did not start");
    }
    TRY(set_up_cluster(d));
    if (d->gateway[0] == '\0') {
        return ERR_OK;
    }
    return start_gateway(d);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads unseal.conf, and runs a way's commands through pipes, within bounds of time and size. */
#include "cli/member/unseal_way.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <strings.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/config.h"
#include "base/crypt/systemd_credential.h"
#include "base/file.h"
#include "base/text.h"
#include "host/tpm.h"

#define DIGITS "0123456789"
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define LETTERS "abcdefghijklmnopqrstuvwxyz" CAPITALS
#define ERROR_NAME "Exception" /* ends the long names of a cloud's errors */
#define PCRS 24u
#define QUOTED(text) #text
#define DIGITS_OF(constant) QUOTED(constant)

/* -- the file -- */

static const char *add_way(struct ways *w, const char *section)
{
    if (strncasecmp(section, "way", 3) != 0 || !text_is_blank(section[3])) {
        return "a section must be [way NAME]";
    }
    const char *name = section + 3 + strspn(section + 3, " \t");
    if (w->count == UNSEAL_WAYS) {
        return "at most three ways can be set";
    }
    char *own = w->way[w->count].name;
    for (size_t i = 0; name[i] != '\0'; i++) {
        if (i == WAY_NAME || !(isalnum((unsigned char)name[i]) || strchr("-_", name[i]) != NULL)) {
            return "a way's name has up to " DIGITS_OF(WAY_NAME) " letters, digits, '-' and '_'";
        }
        own[i] = (char)tolower((unsigned char)name[i]);
    }
    for (unsigned i = 0; i < w->count; i++) {
        if (strcmp(w->way[i].name, own) == 0) {
            return "two ways have this name";
        }
    }
    w->count++;
    return NULL;
}

static const char *on_line(void *arg, unsigned line, const char *key, const char *value)
{
    struct ways *w = arg;
    (void)line;
    if (key == NULL) {
        return add_way(w, value);
    }
    const bool encrypts = strcasecmp(key, "encrypt") == 0;
    if (w->count == 0 || (!encrypts && strcasecmp(key, "decrypt") != 0)) {
        return "the only keys are 'encrypt' and 'decrypt', below [way NAME]";
    }
    char *command = encrypts ? w->way[w->count - 1].encrypt : w->way[w->count - 1].decrypt;
    if (command[0] != '\0') {
        return "the way has this command already";
    }
    (void)snprintf(command, WAY_COMMAND, "%s", value);
    return NULL;
}

static enum err read_file(struct cli *s, const char *path, struct ways *w)
{
    char error[CLI_PATH];
    struct stat st;
    REQUIRE(stat(path, &st) != 0 ||
                ((st.st_uid == 0 || st.st_uid == geteuid()) && (st.st_mode & 022) == 0),
            cli_error(s, ERR_CONFIG,
                      "%s names commands that get the unseal key, so only root or this user may "
                      "own it and write to it",
                      path));
    REQUIRE(config_each_command(path, on_line, w, error, sizeof error) == ERR_OK,
            cli_error(s, ERR_CONFIG, "%s", error));
    REQUIRE(w->count > 0, cli_error(s, ERR_CONFIG, "%s names no way: add [way NAME]", path));
    for (unsigned i = 0; i < w->count; i++) {
        const struct way *way = &w->way[i];
        const int commands = (way->encrypt[0] != '\0') + (way->decrypt[0] != '\0');
        REQUIRE(commands == 2 || (commands == 0 && strcmp(way->name, WAY_SYSTEMD) == 0),
                cli_error(s, ERR_CONFIG, "%s: the way %s needs both 'encrypt' and 'decrypt'", path,
                          way->name));
    }
    return ERR_OK;
}

enum err ways_read(struct cli *s, const char *path, struct ways *out)
{
    struct stat st;
    memset(out, 0, sizeof *out);
    if (path == NULL && lstat(WAYS_FILE, &st) != 0 && errno == ENOENT) {
        memcpy(out->way[out->count++].name, WAY_SYSTEMD, sizeof WAY_SYSTEMD);
        out->is_implied = true;
        return ERR_OK;
    }
    const enum err e = read_file(s, path != NULL ? path : WAYS_FILE, out);
    if (e != ERR_OK) {
        memset(out, 0, sizeof *out);
    }
    return e;
}

/* -- running a command -- */

struct pipes {
    int in[2], out[2], err[2];
};

static void close_pipes(const struct pipes *p)
{
    for (unsigned i = 0; i < 2; i++) {
        file_close(&p->in[i]);
        file_close(&p->out[i]);
        file_close(&p->err[i]);
    }
}

/* The whole input fits into its pipe, so the command need not read it. */
static int spawn(struct way_run *r, const char *command, struct bytes input)
{
    __attribute__((cleanup(close_pipes))) struct pipes p = { { -1, -1 }, { -1, -1 }, { -1, -1 } };
    if (pipe2(p.in, O_CLOEXEC) != 0 || pipe2(p.out, O_CLOEXEC) != 0 ||
        pipe2(p.err, O_CLOEXEC) != 0 || fcntl(p.in[1], F_SETFL, O_NONBLOCK) != 0 ||
        fcntl(p.out[0], F_SETFL, O_NONBLOCK) != 0 || fcntl(p.err[0], F_SETFL, O_NONBLOCK) != 0) {
        return errno;
    }
    if (write(p.in[1], input.data, input.size) != (ssize_t)input.size) {
        return ENOBUFS;
    }
    const struct child_options child = {
        .argv = (const char *const[]){ "/bin/sh", "-c", command, NULL },
        .directory = "/",
        .stdio = { p.in[0], p.out[1], p.err[1] },
        .own_session = true,
    };
    const int error = child_start(&child, &r->pid);
    if (error == 0) {
        r->out = p.out[0];
        r->err = p.err[0];
        p.out[0] = p.err[0] = -1;
    }
    return error;
}

void way_start(struct way_run *r, const char *command, struct bytes input)
{
    int error = ENOMEM;
    way_drop(r);
    r->end_ms = clock_mono_ms(clock_system()) + WAY_RUN_MS;
    if (secret_alloc(&r->output, WAY_OUTPUT_MAX + 1) == ERR_OK) {
        error = spawn(r, command, input);
    }
    if (error != 0) {
        r->pid = 0;
        (void)snprintf(r->failure, sizeof r->failure, "%s", strerror(error));
    }
}

static void collect(struct way_run *r)
{
    char said[WAY_OUTPUT_MAX];
    const ssize_t got = read(r->out, r->output.data + r->size, r->output.size - r->size);
    const ssize_t count = read(r->err, said, sizeof said);
    r->size += got > 0 ? (size_t)got : 0;
    for (ssize_t i = 0; i < count; i++) {
        if (said[i] == '\n' || said[i] == '\r') {
            r->column = 0;
        } else if (r->column < sizeof r->line - 1 && (r->column > 0 || !text_is_blank(said[i]))) {
            r->line[r->column++] = said[i];
            r->line[r->column] = '\0';
        }
    }
    bytes_wipe(said, sizeof said);
}

/* Only words that contain one of the characters `telling` count. */
static void mask(char *line, const char *alphabet, const char *telling, size_t least)
{
    while (*line != '\0') {
        const size_t size = strspn(line, alphabet), tail = strlen(ERROR_NAME);
        if (size >= least && strcspn(line, telling) < size &&
            memcmp(line + size - tail, ERROR_NAME, tail) != 0) {
            memset(line, '*', size);
        }
        line += size > 0 ? size : 1;
    }
}

/* The line goes into the log and into `status`, and a traced script prints what it handles. */
static void mask_secrets(char *line)
{
    mask(line, DIGITS LETTERS "+/", CAPITALS, 43);           /* a key in base64, and not a path */
    mask(line, DIGITS "abcdefABCDEF :", DIGITS LETTERS, 47); /* a line of a hexadecimal dump */
    mask(line, DIGITS LETTERS, DIGITS LETTERS, 16);          /* a key or a token */
}

/* Also ends the command's own children. Returns its wait status. */
static int stop(struct way_run *r)
{
    int status = -1;
    (void)kill(-r->pid, SIGKILL);
    (void)child_wait(r->pid, CHILD_NO_TIMEOUT, &status);
    collect(r);
    file_close(&r->out);
    file_close(&r->err);
    r->pid = 0;
    return status;
}

bool way_has_ended(struct way_run *r)
{
    siginfo_t ended = { .si_pid = 0 };
    if (r->pid == 0) {
        return true;
    }
    collect(r);
    (void)waitid(P_PID, (id_t)r->pid, &ended, WEXITED | WNOHANG | WNOWAIT);
    const bool runs = ended.si_pid == 0;
    if (runs && r->size <= WAY_OUTPUT_MAX && clock_mono_ms(clock_system()) < r->end_ms) {
        return false;
    }
    const int status = stop(r);
    mask_secrets(r->line);
    if (r->size > WAY_OUTPUT_MAX) {
        (void)snprintf(r->failure, WAY_FAILURE, "more than %u bytes of output", WAY_OUTPUT_MAX);
    } else if (runs) {
        (void)snprintf(r->failure, WAY_FAILURE, "no answer within %u s", WAY_RUN_MS / 1000);
    } else if (status == 0 && r->size > 0) {
        return true;
    } else if (r->line[0] != '\0') {
        (void)text_printable(bytes_of_text(r->line), r->failure, WAY_FAILURE);
    } else {
        (void)snprintf(r->failure, WAY_FAILURE, "%s %d%s",
                       WIFEXITED(status) ? "exit code" : "signal", ended.si_status,
                       status == 0 ? ", but no output" : "");
    }
    return true;
}

/* The command has its own session, so a signal that ends this process would leave it running. */
bool way_finish(struct way_run *r)
{
    static const int fatal[] = { SIGHUP, SIGINT, SIGTERM };
    const struct timespec pause = { .tv_nsec = WAY_POLL_MS * 1000000L };
    sigset_t held, before;
    (void)sigemptyset(&held);
    for (size_t i = 0; i < sizeof fatal / sizeof fatal[0]; i++) {
        struct sigaction action;
        if (sigaction(fatal[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN) {
            (void)sigaddset(&held, fatal[i]);
        }
    }
    (void)pthread_sigmask(SIG_BLOCK, &held, &before);
    while (!way_has_ended(r)) {
        const int number = sigtimedwait(&held, NULL, &pause);
        if (number > 0) {
            (void)stop(r);
            (void)snprintf(r->failure, WAY_FAILURE, "interrupted");
            (void)raise(number);
        }
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return r->failure[0] == '\0';
}

void way_drop(struct way_run *r)
{
    if (r->pid != 0) {
        (void)stop(r);
    }
    secret_drop(&r->output);
    bytes_wipe(r, sizeof *r);
}

/* -- systemd's credentials -- */

/* The list is never empty, because systemd 252 cannot decrypt such a credential. */
void way_start_systemd_encrypt(struct way_run *r,
                               const char *name,
                               uint64_t pcrs,
                               struct bytes plain)
{
    char command[WAY_COMMAND];
    int at = snprintf(command, sizeof command, "systemd-creds encrypt --name=%s --tpm2-pcrs=%u",
                      name, TPM_PCR_CONSTANT);
    for (unsigned pcr = 0; pcr < PCRS; pcr++) {
        if ((pcrs >> pcr & 1) != 0) {
            at += snprintf(command + at, sizeof command - (size_t)at, "+%u", pcr);
        }
    }
    (void)snprintf(command + at, sizeof command - (size_t)at, " - -");
    way_start(r, command, plain);
}

void way_start_systemd_decrypt(struct way_run *r, const char *name, struct bytes credential)
{
    char command[WAY_COMMAND];
    (void)snprintf(command, sizeof command, "systemd-creds decrypt --name=%s - -", name);
    way_start(r, command, credential);
}

uint64_t way_systemd_pcrs(struct bytes credential)
{
    return systemd_credential_pcrs(credential) & ~(UINT64_C(1) << TPM_PCR_CONSTANT);
}

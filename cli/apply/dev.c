/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep dev`: the variables that describe its cluster, the user's command, and signals. */
#include "cli/apply/dev.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "base/syserr.h"

#define TOKEN_MAX 4096u
enum { CANNOT_EXECUTE = 126, NOT_FOUND = 127, BY_SIGNAL = 128 }; /* exit codes, as in a shell */

/* -- variables -- */

/* Looks in the build tree, and where `make install`, the archive and Debian's package put it. */
bool dev_find_module(char out[CLI_PATH])
{
    static const char *const directories[] = { ".", "../lib/pkcs11", "../lib64/pkcs11",
                                               "../lib/x86_64-linux-gnu/pkcs11",
                                               "../lib/aarch64-linux-gnu/pkcs11" };
    char own[PATH_MAX], path[PATH_MAX + 64];
    for (size_t i = 0; i < sizeof directories / sizeof directories[0] && program_directory(own);
         i++) {
        (void)snprintf(path, sizeof path, "%s/%s/libringkeep-pkcs11.so", own, directories[i]);
        if (realpath(path, out) != NULL) {
            return true;
        }
    }
    return false;
}

/* Returns NULL if a path is not UTF-8. */
static json_t *variables_of(const struct dev *d)
{
    char module[CLI_PATH];
    json_t *all =
        json_pack("{ss+,ss*,ss,ss+,ss+,ss+}", "RINGKEEP_CONF", d->dir, "/" DEV_CLIENT,
                  "RINGKEEP_MODULE", dev_find_module(module) ? module : NULL, "RINGKEEP_KEYRING",
                  DEV_NAME, "RINGKEEP_PIN_FILE", d->dir, "/" DEV_PIN, "RINGKEEP_SOCKET", d->dir,
                  "/" DEV_SOCKET, "RINGKEEP_SECRETS", d->dir, "/" DEV_SECRETS);
    (void)json_object_set_new(
        all, "RINGKEEP_PIN_FOR",
        json_sprintf("%s/" DEV_PIN ":krco:" DEV_NAME ":%s/" DEV_CLIENT, d->dir, d->dir));
    if (d->gateway[0] != '\0') {
        (void)json_object_set_new(all, "VAULT_ADDR",
                                  json_sprintf("https://127.0.0.1:%u", d->port[DEV_PORT_TRANSIT]));
        (void)json_object_set_new(all, "VAULT_CACERT", json_sprintf("%s/" DEV_CERTIFICATE, d->dir));
        (void)json_object_set_new(all, "VAULT_TOKEN_FILE", json_sprintf("%s/" DEV_TOKEN, d->dir));
    }
    return all;
}

static void print_exports(struct cli *s, const void *arg)
{
    const struct dev *d = arg;
    json_auto_t *variables = variables_of(d);
    FILE *out = s->out;
    for (void *i = json_object_iter(variables); i != NULL;
         i = json_object_iter_next(variables, i)) {
        (void)fprintf(out, "export %s=", json_object_iter_key(i));
        shell_word_put_quoted(out, json_string_value(json_object_iter_value(i)));
        (void)fputc('\n', out);
    }
    if (d->gateway[0] != '\0') {
        (void)fputs("export VAULT_TOKEN=\"$(cat \"$VAULT_TOKEN_FILE\")\"\n", out);
    }
    (void)fprintf(out, "# Ready, for development only. Ctrl-C stops the cluster and %s its keys.\n",
                  d->s->options.dir != NULL ? "keeps" : "deletes");
}

/* -- signals -- */

static const int handled[] = { SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2 };
#define HANDLED (sizeof handled / sizeof handled[0])
static struct sigaction previous[HANDLED];
static struct scratch *supervised;
static volatile sig_atomic_t command_pid, serving;

static void on_signal(int number, siginfo_t *info, void *context)
{
    const int saved = errno;
    (void)context;
    if (command_pid == 0) {
        scratch_end(supervised);
        _exit(serving != 0 ? 0 : BY_SIGNAL + number);
    }
    /* A key at the terminal has reached the command already. */
    if (command_pid > 0 && (info->si_code != SI_KERNEL || number == SIGHUP)) {
        (void)kill(command_pid, number);
    }
    errno = saved;
}

static void catch_signals(struct scratch *x)
{
    struct sigaction action = { .sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART };
    supervised = x;
    command_pid = serving = 0;
    (void)sigfillset(&action.sa_mask);
    for (size_t i = 0; i < HANDLED; i++) {
        if (sigaction(handled[i], NULL, &previous[i]) == 0 && previous[i].sa_handler != SIG_IGN) {
            (void)sigaction(handled[i], &action, NULL);
        }
    }
}

static void release_signals(void)
{
    for (size_t i = 0; i < HANDLED; i++) {
        (void)sigaction(handled[i], &previous[i], NULL);
    }
    supervised = NULL;
}

/* -- the command -- */

__attribute__((noreturn)) static void exec_command(struct cli *s, json_t *variables, char *token)
{
    static const char *const foreign[] = { "VAULT_ADDR",      "VAULT_TOKEN",   "VAULT_AGENT_ADDR",
                                           "VAULT_NAMESPACE", "BAO_ADDR",      "BAO_TOKEN",
                                           "BAO_AGENT_ADDR",  "BAO_NAMESPACE", "BAO_CACERT" };
    for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++) {
        (void)unsetenv(foreign[i]); /* it would lead the command to the user's real server */
    }
    char **argv = calloc(s->word_count + 1, sizeof *argv);
    bool ready =
        argv != NULL && (token == NULL || setenv("VAULT_TOKEN", strsep(&token, "\n"), 1) == 0);
    for (void *i = json_object_iter(variables); i != NULL;
         i = json_object_iter_next(variables, i)) {
        ready = ready && setenv(json_object_iter_key(i),
                                json_string_value(json_object_iter_value(i)), 1) == 0;
    }
    if (ready && prctl(PR_SET_PDEATHSIG, SIGTERM, 0, 0, 0) == 0) {
        memcpy((void *)argv, (const void *)s->words, s->word_count * sizeof *argv);
        (void)execvp(s->words[0], argv);
    }
    const int why = errno;
    (void)cli_error(s, ERR_USAGE, "cannot run %s: %s", s->words[0], strerror(why));
    _exit(why == ENOENT ? NOT_FOUND : CANNOT_EXECUTE);
}

static enum err run_command(struct dev *d, json_t *variables, int origin, int *status)
{
    BUF_SCOPED token = { 0 };
    sigset_t all, before;
    if (d->gateway[0] != '\0') {
        TRY(cli_file_text(d->s, DEV_TOKEN, TOKEN_MAX, &token));
    }
    if (origin >= 0 && fchdir(origin) != 0) {
        return syserr("return to the working directory");
    }
    (void)fflush(NULL);
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    const pid_t pid = fork();
    if (pid == 0) {
        release_signals();
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        exec_command(d->s, variables, (char *)token.data);
    }
    command_pid = pid;
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    const bool waited = pid > 0 && waitpid(pid, status, 0) == pid;
    command_pid = -1; /* signals no longer matter */
    REQUIRE(waited, syserr("run %s", d->s->words[0]));
    return ERR_OK;
}

static enum err serve(struct dev *d, int origin, int *status)
{
    TRY(dev_start(d));
    json_auto_t *variables = variables_of(d);
    if (variables == NULL) {
        return cli_error(d->s, ERR_USAGE, "the directory's path is not UTF-8; give another --dir");
    }
    if (d->s->word_count > 0) {
        return run_command(d, variables, origin, status);
    }
    serving = 1;
    output_section(d->s, print_exports, d);
    TRY(output_values(d->s, "{sO}", "variables", variables));
    if (fflush(d->s->out) != 0) {
        return syserr("write to standard output");
    }
    (void)scratch_has_ended(&d->scratch, -1);
    return dev_fail(d, "the member or the gateway has stopped");
}

enum err cli_dev(struct cli *s)
{
    struct dev d = { .s = s };
    int status = 0;
    /* If the user may not enter the working directory, the command runs in the cluster's. */
    FD_SCOPED origin = open(".", O_PATH | O_CLOEXEC);
    enum err e = dev_open(&d);
    if (e == ERR_OK) {
        catch_signals(&d.scratch);
        e = serve(&d, origin, &status);
        scratch_end(&d.scratch);
        release_signals();
    }
    if (origin >= 0) {
        (void)!fchdir(origin);
    }
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGINT) {
        (void)raise(SIGINT); /* only then does a calling script stop too */
    }
    if (WIFSIGNALED(status)) {
        s->code = BY_SIGNAL + WTERMSIG(status);
    } else {
        s->code = WEXITSTATUS(status);
    }
    return e;
}

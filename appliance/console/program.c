/* SPDX-License-Identifier: Apache-2.0 */
/* Runs `ringkeep` and curl for the console. The command line already searches audit logs, checks
 * backups and manages keys, and in a child process that work cannot stall or crash the daemon. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "appliance/admin_listener/listener.h"
#include "appliance/console/internal.h"
#include "base/child.h"
#include "base/file.h"
#include "proto/client_files.h"

#include "appliance/limits.h"
#include "proto/wire.h"

#define ARGUMENTS 160u
#define CHUNK 65536u

static void reap(struct console_task *t)
{
    int status = -1;
    (void)TEMP_FAILURE_RETRY(waitpid(t->pid, &status, 0));
    (void)close(t->pipe);
    t->succeeded = status == 0;
    t->pid = 0;
}

void console_program_stop(struct console_task *t)
{
    if (t->pid > 0) {
        (void)kill(t->pid, SIGKILL);
        reap(t);
    }
    for (size_t i = 0; i < CONSOLE_FILES && t->files[i] > 0; i++) {
        (void)close(t->files[i]);
    }
    json_decref(t->argv);
    buf_drop(&t->input);
}

static void take_lines(struct console_task *t)
{
    const uint8_t *at = t->output.data, *end = at + t->output.size, *stop = NULL;
    while ((stop = memchr(at, '\n', (size_t)(end - at))) != NULL) {
        json_auto_t *line = json_loadb((const char *)at, (size_t)(stop - at), JSON_ALLOW_NUL, NULL);
        t->on_line(t, line);
        at = stop + 1;
    }
    buf_consume(&t->output, (size_t)(at - t->output.data));
}

static void on_output(uv_poll_t *poll, int status, int events)
{
    struct console_task *t = poll->data;
    uint8_t *at = NULL;
    (void)status;
    (void)events;
    if (buf_reserve(&t->output, CHUNK, LIMIT_CONSOLE_OUTPUT, &at) != ERR_OK) {
        console_fail(t, ERR_TOO_LARGE, NULL,
                     "the result is too large for the console: use the command line");
        return;
    }
    const ssize_t size = read(t->pipe, at, CHUNK);
    if (size > 0) {
        t->output.size += (size_t)size;
        if (t->on_line != NULL) {
            take_lines(t);
        }
    } else if (size == 0) { /* the CLI and curl close stdout only when they exit */
        *at = '\0';
        console_stop_waiting(t);
        reap(t);
        json_auto_t *result =
            json_loadb((const char *)t->output.data, t->output.size, JSON_ALLOW_NUL, NULL);
        struct console *c = t->c;
        t->next(t, result); /* first, so that a sign-in keeps its turn for all its requests */
        console_programs_resume(c);
    }
}

/* Whether the caller may have another running or waiting child. Limits apply in total and per
 * account; anonymous callers have a separate pool, limited per origin. */
static bool within_limits(const struct console_task *t, bool waiting)
{
    const bool anonymous = t->who.account[0] == '\0';
    unsigned all = 0, own = 0;
    for (const struct console_task *o = LIST_FIRST(&t->c->tasks); o != NULL;
         o = LIST_NEXT(o, link)) {
        if ((waiting ? o->argv != NULL : o->pid > 0) && (o->who.account[0] == '\0') == anonymous) {
            int order;
            if (anonymous) {
                order = strcmp(o->who.origin, t->who.origin);
            } else {
                order = strcmp(o->who.account, t->who.account);
            }
            all++;
            if (order == 0) {
                own++;
            }
        }
    }
    if (waiting) {
        return all < LIMIT_CONSOLE_WAITING && own < LIMIT_CONSOLE_WAITING_OF_ONE;
    }
    return all < LIMIT_CONSOLE_PROGRAMS && own < LIMIT_CONSOLE_PROGRAMS_OF_ONE;
}

static enum err open_input(const struct console_task *t, struct bytes input, int *out)
{
    int pair[2];
    if (input.size == 0) {
        return admin_listener_connect(t->c->a->admins, &t->who, out);
    }
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        return ERR_BUSY;
    }
    const ssize_t sent = send(pair[1], input.data, input.size, MSG_DONTWAIT | MSG_NOSIGNAL);
    (void)close(pair[1]);
    *out = pair[0];
    REQUIRE(sent == (ssize_t)input.size, ERR_BUSY);
    return ERR_OK;
}

static int start(struct console_task *t, char *const argv[], bool admin, int in)
{
    char temporary[CONSOLE_PATH];
    char *const environment[] = { wire_text(admin ? CLIENT_STDIN "=" CLIENT_STDIN_ADMIN
                                                  : CLIENT_STDIN "=" CLIENT_STDIN_TICKET),
                                  temporary, NULL };
    int ends[2];
    pid_t pid = 0;
    (void)snprintf(temporary, sizeof temporary, "TMPDIR=%s", t->c->a->settings->backup_directory);
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return errno;
    }
    /* The child inherits this thread's low priority. */
    const struct child_options child = { .argv = (const char *const *)argv,
                                         .environment = environment,
                                         .stdio = { in, ends[1], -1 },
                                         .isolated = true,
                                         .extra = t->files[0],
                                         .second_extra = t->files[1] };
    const int error = child_start(&child, &pid);
    (void)close(ends[1]);
    if (error != 0) {
        (void)close(ends[0]);
        return error;
    }
    t->pid = pid;
    t->pipe = ends[0];
    if (console_await(t, t->pipe, on_output) == ERR_OK) {
        return 0;
    }
    return ENOMEM;
}

static void refuse_as_busy(struct console_task *t)
{
    console_fail(t, ERR_BUSY, NULL,
                 t->who.account[0] == '\0'
                     ? "too many sign-ins are in progress: wait a moment, then sign in again"
                     : "too many console actions are in progress: wait for them, then try again");
}

static void launch(struct console_task *t)
{
    json_auto_t *owned = t->argv;
    BUF_SCOPED input = t->input;
    char *argv[ARGUMENTS + 2] = { NULL }, text[CONSOLE_PATH + 160];
    FD_SCOPED in = -1;
    t->argv = NULL;
    t->input = (struct buf){ 0 };
    for (size_t i = 0; i <= ARGUMENTS; i++) {
        argv[i] = wire_text(json_string_value(json_array_get(owned, i)));
    }
    if (open_input(t, buf_bytes(&input), &in) != ERR_OK) {
        refuse_as_busy(t);
        return;
    }
    buf_drop(&t->output);
    const int error = start(t, argv, input.size == 0, in);
    if (error != 0) {
        (void)snprintf(text, sizeof text,
                       "the member cannot run %s: %s; install it, and let the daemon's user run it",
                       argv[0], strerror(error));
        console_fail(t, ERR_CONFIG, NULL, text);
    }
}

/* The list of tasks begins with the newest. */
static struct console_task *next_in_turn(const struct console *c)
{
    struct console_task *oldest = NULL;
    for (struct console_task *t = LIST_FIRST(&c->tasks); t != NULL; t = LIST_NEXT(t, link)) {
        if (t->argv != NULL && within_limits(t, false)) {
            oldest = t;
        }
    }
    return oldest;
}

void console_programs_resume(struct console *c)
{
    for (struct console_task *t = next_in_turn(c); t != NULL; t = next_in_turn(c)) {
        launch(t);
    }
}

void console_run(struct console_task *t,
                 const char *program,
                 json_t *arguments,
                 struct bytes input,
                 console_cb next)
{
    json_auto_t *argv = arguments;
    const bool now = within_limits(t, false);
    bool valid = json_array_size(argv) <= ARGUMENTS &&
                 json_array_insert_new(argv, 0, json_string(program)) == 0;
    for (size_t i = 0; valid && i < json_array_size(argv); i++) {
        const json_t *argument = json_array_get(argv, i);
        valid = json_is_string(argument) && json_string_length(argument) <= LIMIT_CONSOLE_BODY;
    }
    if (!valid) {
        console_fail(t, ERR_USAGE, NULL,
                     "there are too many values, or one is too long or not a string");
    } else if (!now && !within_limits(t, true)) {
        refuse_as_busy(t);
    } else if (buf_append(&t->input, input, input.size) != ERR_OK) {
        console_fail(t, ERR_NOMEM, NULL, NULL);
    } else {
        t->argv = json_incref(argv);
        t->next = next;
        if (now) {
            launch(t);
        }
    }
}

void console_cli(struct console_task *t, json_t *arguments, struct bytes login, console_cb next)
{
    const char *configured = t->c->a->settings->console.command;
    char path[CONSOLE_PATH];
    (void)program_find_sibling("ringkeep", "../../bin", path, sizeof path);
    (void)json_array_insert_new(arguments, 0, json_string("--json"));
    console_run(t, configured[0] != '\0' ? configured : path, arguments, login, next);
}

bool console_cli_succeeded(struct console_task *t, json_t *result)
{
    const enum err e = err_from_wire((uint32_t)json_integer_value(json_object_get(result, "code")));
    struct rest_answer a = { 0 };
    if (t->succeeded && json_is_object(result)) {
        return true;
    }
    if (e == ERR_OK) {
        console_fail(t, ERR_UNKNOWN_OUTCOME, NULL,
                     "the ringkeep command ended without a result: repeat the action");
        return false;
    }
    rest_refuse(e, console_text(result, "text"), &a);
    /* 401 would sign the browser out */
    if (a.status == 401) {
        a.status = 403;
    }
    console_send(t, &a);
    return false;
}

void console_cli_reply(struct console_task *t, json_t *result)
{
    if (console_cli_succeeded(t, result)) {
        console_reply(t, json_incref(result));
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to appliance/console/. HTTP thread, unless noted. */
#ifndef RINGKEEP_APPLIANCE_CONSOLE_INTERNAL_H
#define RINGKEEP_APPLIANCE_CONSOLE_INTERNAL_H

#include <sys/queue.h>

#include "appliance/console/console.h"
#include "appliance/console/paging.h"
#include "appliance/console_session/sessions.h"

#define CONSOLE_PATH (SETTINGS_PATH + 64)
#define CONSOLE_FILES 2u

struct console {
    struct appliance *a;
    struct rest *rest;
    uv_loop_t *loop;
    LIST_HEAD(, console_task) tasks;
    struct secret flow_key; /* HMAC key for OpenID sign-in flows */
    json_t *provider;       /* the OpenID provider's configuration, or NULL */
    uint64_t provider_ms;
};

/* -- task.c: a request in progress. It ends exactly once, by console_reply, console_fail or
 * console_send. console_call, console_run and console_cli are tail calls. */
struct console_task;
/* A task's next step. The caller keeps ownership of `result`. */
typedef void (*console_cb)(struct console_task *t, json_t *result);

struct console_task {
    LIST_ENTRY(console_task) link;
    struct console *c;
    struct http_request *r;
    struct admin_who who; /* the account is empty if nobody is signed in */
    const char *tail;     /* the part of the path after the route */
    json_t *in;           /* the body, or the query's parameters */
    json_t *held;         /* the handler's state; released with the task */
    struct paging paging;
    struct console_session session; /* the session that a sign-in is creating */
    char headers[256];              /* extra headers of a successful response */
    uint64_t end_ms;
    console_cb next;
    uv_poll_t *poll;
    /* The admin command in progress. */
    struct rest_call *call;
    const char *command;
    const struct Ringkeep__AdminReply *reply; /* valid only during the callback */
    bool may_fail; /* a failed command calls back with NULL, instead of ending the task */
    /* The child process that waits for its turn. */
    json_t *argv; /* NULL if none waits */
    struct buf input;
    int files[CONSOLE_FILES]; /* 0, or files in memory that become its descriptors 3 and 4 */
    /* The running child process. */
    pid_t pid; /* 0 if there is no child */
    int pipe;
    struct buf output;
    void (*on_line)(struct console_task *t, json_t *line); /* optional; gets each output line */
    bool succeeded;                                        /* the child exited with status 0 */
};

void console_reply(struct console_task *t, json_t *object) FREES_FIRST; /* consumes `object` */
void console_send(struct console_task *t, struct rest_answer *a) FREES_FIRST;
/* Ends the task with an error. `field` names the input at fault, or is NULL. */
void console_fail(struct console_task *t, enum err e, const char *field, const char *text)
    FREES_FIRST;
/* Sends an admin command as t->who. Takes ownership of `arguments`. */
void console_call(struct console_task *t, const char *command, json_t *arguments, console_cb next);
bool console_may(const struct console_task *t, const char *command);
/* Checks that the account may run the command. If not, fails the task and returns false. */
bool console_permits(struct console_task *t, const char *command) MUST_USE;
enum err console_await(struct console_task *t, int fd, uv_poll_cb cb) MUST_USE;
void console_stop_waiting(struct console_task *t);
/* Sends the response to a request that has no task, and frees the response. */
void console_answer(struct http_request *r, struct rest_answer *a);

/* Returns the object's string field `name`, or "" if there is none. */
const char *console_text(const json_t *object, const char *name);
/* Decodes the object's hexadecimal field `name` and appends the bytes to `out`. */
enum err console_hex(const json_t *object, const char *name, struct buf *out) MUST_USE;
/* Returns the bytes as a hexadecimal string, or NULL. */
json_t *console_hex_of(struct bytes b);
/* Sets a field of the object, taking ownership of `value`. */
void console_put(json_t *object, const char *name, json_t *value);

/* -- program.c: child processes, without a shell. Calls consume `arguments`, a string array. -- */
/* Runs `program` and calls `next` with its output parsed as JSON, or with NULL. The child's stdin
 * supplies `input` or, if that is empty, is an admin connection as t->who. If too many children are
 * running, the task waits for its turn. */
void console_run(struct console_task *t,
                 const char *program,
                 json_t *arguments,
                 struct bytes input,
                 console_cb next);
/* Like console_run for `ringkeep --json`, with an optional keyring login as the input. */
void console_cli(struct console_task *t, json_t *arguments, struct bytes login, console_cb next);
/* Returns true if the CLI succeeded. Otherwise fails the task with the CLI's error. */
bool console_cli_succeeded(struct console_task *t, json_t *result) MUST_USE;
void console_cli_reply(struct console_task *t, json_t *result);
void console_program_stop(struct console_task *t);
/* Starts the waiting programs that the limits now admit, oldest first. This may end their tasks. */
void console_programs_resume(struct console *c);

/* -- address.c; any thread */
/* Writes the URL at which browsers reach the console, with a trailing slash. */
void console_url(const struct settings *s, char out[CONSOLE_PATH]);
/* Whether "host" or "host:port" is on loopback. */
bool console_is_loopback(const char *authority);
/* Whether the URL is HTTPS, or HTTP on loopback, and has no character that needs quoting. */
bool console_is_safe_url(const char *url);

/* -- files.c: sends a static file, or returns false if `path` names none -- */
bool console_send_file(struct http_request *r, const char *path);

/* -- lists.c: opens t->paging from the request, or fails the task and returns false -- */
bool console_open_paging(struct console_task *t) MUST_USE;

/* -- sign_in.c */
bool console_identify(const struct console *c,
                      const struct http_request *r,
                      struct console_session *out);
/* Signs in the account that has this credential, or fails with the text `unknown`. */
void console_sign_in_by_key(struct console_task *t,
                            enum console_method method,
                            const uint8_t id[ACCOUNT_KEY_ID],
                            const char *unknown);
void console_refuse_sign_in(struct console_task *t, const char *text) FREES_FIRST;

/* -- oidc.c */
void console_oidc_finish(struct console_task *t);
/* Reads the client secret as text, if one is configured. Any thread. */
enum err console_oidc_secret(const struct settings_console *s, struct buf *out) MUST_USE;

/* -- bundle.c: a client's files as [{name, mode, data}], from `client register`; or NULL -- */
enum console_client_kind { CONSOLE_CLIENT, CONSOLE_APPLICATION, CONSOLE_OWN_CLIENT };
json_t *console_bundle(const json_t *registration, enum console_client_kind kind);

#define ROUTE(method, path, callers, handler) void handler(struct console_task *t);
#include "appliance/console/routes.def"
#undef ROUTE

#endif

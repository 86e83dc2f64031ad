/* SPDX-License-Identifier: Apache-2.0 */
/* Suspends and completes the console's requests, and sends their admin commands. */
#include <stdlib.h>

#include "appliance/command/access.h"
#include "appliance/console/internal.h"
#include "appliance/limits.h"
#include "proto/answer_json.h"

const char *console_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text == NULL ? "" : text;
}

enum err console_hex(const json_t *object, const char *name, struct buf *out)
{
    const char *text = console_text(object, name);
    const size_t size = strlen(text) / 2;
    uint8_t *at = NULL;
    TRY(buf_reserve(out, size + 1, LIMIT_FRAME_ADMIN, &at));
    TRY(hex_to(text, at, size));
    out->size += size;
    return ERR_OK;
}

json_t *console_hex_of(struct bytes b)
{
    char *hex = malloc(2 * b.size + 1);
    json_t *text = NULL;
    if (hex != NULL) {
        text = json_string(hex_from(b, hex));
    }
    free(hex);
    return text;
}

void console_put(json_t *object, const char *name, json_t *value)
{
    (void)json_object_set_new(object, name, value);
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

enum err console_await(struct console_task *t, int fd, uv_poll_cb cb)
{
    uv_poll_t *poll = malloc(sizeof *poll);
    if (poll == NULL || uv_poll_init(t->c->loop, poll, fd) != 0) {
        free(poll);
        return ERR_NOMEM;
    }
    poll->data = t;
    t->poll = poll;
    REQUIRE(uv_poll_start(poll, UV_READABLE, cb) == 0, ERR_NOMEM);
    return ERR_OK;
}

void console_stop_waiting(struct console_task *t)
{
    if (t->poll != NULL) {
        uv_close((uv_handle_t *)t->poll, on_closed);
        t->poll = NULL;
    }
    rest_call_close(t->call);
    t->call = NULL;
}

void console_answer(struct http_request *r, struct rest_answer *a)
{
    const char *headers = "www-authenticate: Bearer\r\n";
    if (a->status != 401) {
        headers = a->headers;
    }
    http_reply(r, &(struct http_response){ .status = a->status,
                                           .type = a->type,
                                           .headers = headers,
                                           .body = buf_bytes(&a->text) });
    buf_drop(&a->text);
}

void console_send(struct console_task *t, struct rest_answer *a)
{
    console_stop_waiting(t);
    console_program_stop(t);
    if (a->status != 200 && t->session.id[0] != '\0') {
        console_session_end(t->c->a, t->session.id); /* undo a sign-in that failed */
    }
    console_answer(t->r, a);
    LIST_REMOVE(t, link);
    json_decref(t->in);
    json_decref(t->held);
    paging_drop(&t->paging);
    buf_drop(&t->output);
    bytes_wipe(t, sizeof *t);
    free(t);
}

void console_reply(struct console_task *t, json_t *object)
{
    struct rest_answer a = { 0 };
    console_put(object, "ok", json_true());
    reply_json(200, object, &a);
    a.headers = t->headers;
    console_send(t, &a);
}

void console_fail(struct console_task *t, enum err e, const char *field, const char *text)
{
    struct rest_answer a = { 0 };
    json_t *object = answer_json_failure(e, text);
    console_put(object, "field", json_string(field));
    reply_json(reply_status(e), object, &a);
    console_send(t, &a);
}

void console_expire(struct console *c, uint64_t now_ms)
{
    struct console_task *next = NULL;
    for (struct console_task *t = c == NULL ? NULL : LIST_FIRST(&c->tasks); t != NULL; t = next) {
        next = LIST_NEXT(t, link);
        if (t->end_ms <= now_ms) {
            console_fail(t, ERR_TIMEOUT, NULL,
                         "the member is stopping or took too long: repeat the action, or use the "
                         "command line");
        }
    }
    if (c != NULL) {
        console_programs_resume(c);
    }
}

bool console_may(const struct console_task *t, const char *command)
{
    char text[256];
    return access_check(t->c->a->store, &t->who, admin_listener_find(command), text, sizeof text) ==
           ERR_OK;
}

bool console_permits(struct console_task *t, const char *command)
{
    char text[256] = "";
    const enum err e =
        access_check(t->c->a->store, &t->who, admin_listener_find(command), text, sizeof text);
    if (e != ERR_OK) {
        console_fail(t, e, NULL, text);
    }
    return e == ERR_OK;
}

static void call_failed(struct console_task *t, struct rest_answer *a)
{
    if (t->may_fail) {
        buf_drop(&a->text);
        t->next(t, NULL);
    } else {
        console_send(t, a);
    }
}

static void on_reply(uv_poll_t *poll, int status, int events)
{
    struct console_task *t = poll->data;
    struct rest_answer a = { 0 };
    MESSAGE_SCOPED *arena = NULL;
    const enum err e = rest_call_reply(t->call, &arena, &t->reply, &a);
    (void)events;
    if (e == ERR_NOTFOUND) {
        if (status < 0) {
            (void)uv_poll_start(poll, UV_READABLE, on_reply); /* libuv stops polling on error */
        }
        return;
    }
    console_stop_waiting(t);
    if (e != ERR_OK) {
        call_failed(t, &a);
        return;
    }
    json_auto_t *result = answer_json(t->command, t->reply);
    t->next(t, result);
}

static int append(const char *text, size_t size, void *out)
{
    if (buf_append(out, bytes_of(text, size), LIMIT_REST_BODY) == ERR_OK) {
        return 0;
    }
    return -1;
}

void console_call(struct console_task *t, const char *command, json_t *arguments, console_cb next)
{
    json_auto_t *owned = arguments;
    struct rest_visit v = { .who = t->who };
    struct rest_answer a = { 0 };
    BUF_SCOPED body = { 0 };
    if (!answer_find(command, ' ', &v.command) ||
        json_dump_callback(owned, append, &body, 0) != 0) {
        console_fail(t, ERR_NOMEM, NULL, NULL);
        return;
    }
    v.who.by_console = true;
    v.command.read_only = false; /* the arguments are a body, not a query */
    t->command = v.command.command;
    t->next = next;
    t->call = rest_call_start(t->c->rest, &v, &body, &a);
    if (t->call == NULL) {
        call_failed(t, &a);
    } else if (console_await(t, rest_call_fd(t->call), on_reply) != ERR_OK) {
        console_fail(t, ERR_UNKNOWN_OUTCOME, NULL, NULL);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* What transit and KMIP applications share. */
#include "gateway/api/app_request.h"

#include <stdarg.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "client/named/transit_name.h"
#include "gateway/api/json_values.h"
#include "gateway/common/writer.h"

enum err app_request_refuse(const struct app_request *q, enum err e, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)json_object_set_new(q->reply, "message", json_vsprintf(format, arguments));
    va_end(arguments);
    return e;
}

bool app_request_step(const struct app_request *q, const char *command, const char *subject)
{
    (void)json_array_append_new(q->rows,
                                json_pack("{ss ss}", "command", command, "subject", subject));
    return !q->dry_run;
}

enum err app_request_check_name(const struct app_request *q)
{
    if (named_is_transit_name(q->name) && strlen(q->name) < GATEWAY_NAME) {
        return ERR_OK;
    }
    return app_request_refuse(q, ERR_USAGE,
                              "an application's name has up to %u letters, digits and '_', with "
                              "'.' and '-' between them",
                              GATEWAY_NAME - 1);
}

enum err app_request_serve(struct gateway *g, enum err (*run)(struct app_request *q))
{
    BUF_SCOPED input = { 0 };
    struct writer w = { 0 };
    TRY(buf_read(&input, STDIN_FILENO, LIMIT_SETUP_FILE));
    json_auto_t *request = json_loadb((const char *)input.data, input.size, 0, NULL);
    json_auto_t *reply = json_pack("{sb s[]}", "ok", 1, "rows");
    struct app_request q = { .g = g,
                             .request = request,
                             .reply = reply,
                             .rows = json_object_get(reply, "rows"),
                             .command = text_of(request, "command"),
                             .name = text_of(request, "name"),
                             .dry_run = flag_of(request, "dry_run") };
    enum err e = run(&q);
    /* The last step has lost against a concurrent command, so this one continues after that. */
    for (unsigned i = 1; e == ERR_CONFLICT && i < LIMIT_GATEWAY_ATTEMPTS; i++) {
        (void)json_array_remove(q.rows, json_array_size(q.rows) - 1);
        (void)json_object_del(reply, "message");
        e = run(&q);
    }
    if (e != ERR_OK && text_of(reply, "message")[0] == '\0') {
        e = app_request_refuse(
            &q, e,
            "the gateway's keyring: %s; see 'ringkeep-gateway check', and repeat the command",
            syserr_text(e));
    }
    writer_json(&w, e == ERR_OK ? json_incref(reply)
                                : json_pack("{si ss}", "error", (int)e, "message",
                                            text_of(reply, "message")));
    if (w.failed) {
        e = ERR_NOMEM;
    } else {
        e = file_write(STDOUT_FILENO, buf_bytes(&w.text));
    }
    buf_drop(&w.text);
    return e;
}

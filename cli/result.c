/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a command's result as one JSON object, or as text. */
#include <jansson.h>
#include <stdarg.h>
#include <string.h>

#include "cli/format.h"
#include "cli/output.h"
#include "cli/progress.h"
#include "proto/answer_json.h"

bool output_is_json(const struct cli *s)
{
    return s->options.json;
}

void output_json(struct cli *s, json_t *object)
{
    const size_t flags = JSON_ENSURE_ASCII | (s->rows_open ? JSON_EMBED : 0);
    if (object != NULL) {
        (void)fputs(s->rows_open ? "], " : "", s->out);
        if (json_dumpf(object, s->out, flags) == 0) {
            (void)fputs(s->rows_open ? "}\n" : "\n", s->out);
        }
    }
    s->rows_open = false;
    json_decref(object);
}

void output_json_rows(struct cli *s, json_t *rows)
{
    if (s->options.json) {
        (void)fputs(s->rows_open ? ", " : "{\"rows\": [", s->out);
        (void)json_dumpf(rows, s->out, JSON_ENSURE_ASCII | JSON_EMBED);
        (void)json_array_clear(rows);
        s->rows_open = true;
    }
}

void output_failure(struct cli *s, enum err e)
{
    if (s->options.json) {
        output_json(s, answer_json_failure(e, cli_last_error()));
    }
}

enum err output_layout(struct cli *s, json_t *result, output_layout_cb layout)
{
    json_auto_t *owned = result;
    if (!s->options.json) {
        return layout == NULL ? ERR_OK : layout(s, owned);
    }
    json_auto_t *object = json_object_get(owned, "ok") ? json_object() : json_pack("{sb}", "ok", 1);
    output_json(s, json_object_update(object, owned) == 0 ? json_incref(object) : NULL);
    return ERR_OK;
}

__attribute__((format(printf, 2, 0))) static void put_text(struct cli *s,
                                                           const char *format,
                                                           va_list arguments)
{
    if (!s->options.json) {
        (void)vfprintf(s->out, format, arguments);
    }
}

enum err output_result(struct cli *s, json_t *result, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    put_text(s, format, arguments);
    va_end(arguments);
    return output_layout(s, result, NULL);
}

enum err output_values(struct cli *s, const char *pack, ...)
{
    va_list arguments;
    va_start(arguments, pack);
    json_t *result = json_vpack_ex(NULL, 0, pack, arguments);
    va_end(arguments);
    return output_layout(s, result, NULL);
}

enum err output_ok(struct cli *s)
{
    return output_result(s, json_object(), "ok\n");
}

void output_text(struct cli *s, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    put_text(s, format, arguments);
    va_end(arguments);
}

void output_section(struct cli *s, void (*print)(struct cli *s, const void *arg), const void *arg)
{
    if (!s->options.json) {
        print(s, arg);
    }
}

void output_progress(struct progress *p, uint64_t done)
{
    if (!p->s->options.json) {
        (void)progress_show(p, done);
    }
}

bool format_is(const json_t *object, const char *field, const char *text)
{
    return strcmp(format_field(object, field), text) == 0;
}

void format_put_nonzero(json_t *object, const char *field, uint64_t number)
{
    (void)json_object_set_new(object, field,
                              number == 0 ? json_null() : json_integer((json_int_t)number));
}

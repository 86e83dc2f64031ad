/* SPDX-License-Identifier: Apache-2.0 */
/* Routes that return one page of a list: the rows of any read-only command, or audit records. */
#include "appliance/console/internal.h"

static bool open_paging(struct console_task *t)
{
    const enum err e = paging_open(&t->paging, t->in);
    if (e != ERR_OK) {
        console_fail(t, e, NULL, e == ERR_USAGE ? PAGING_USAGE : NULL);
    }
    return e == ERR_OK;
}

static void on_rows(struct console_task *t, json_t *result)
{
    const json_t *rows = json_object_get(result, "rows");
    const char *order = answer_page_key(t->command);
    paging_add_all(&t->paging, rows);
    if (json_object_get(result, "more") != NULL && order != NULL && json_array_size(rows) > 0) {
        json_t *last = json_object_get(json_array_get(rows, json_array_size(rows) - 1), order);
        console_put(t->in, "after",
                    json_is_integer(last) ? json_sprintf("%lld", json_integer_value(last))
                                          : json_incref(last));
        console_call(t, t->command, json_incref(t->in), on_rows);
        return;
    }
    json_t *page = paging_result(&t->paging);
    (void)json_object_update_missing(page, result);
    console_reply(t, page);
}

void console_list(struct console_task *t)
{
    struct answer_command v;
    if (!answer_find(t->tail, '/', &v) || !v.read_only || v.rows[0] == '\0') {
        console_fail(t, ERR_NOTFOUND, NULL, "no such list: see /api/openapi.json");
    } else if (open_paging(t)) {
        console_call(t, v.command, json_incref(t->in), on_rows);
    }
}

static void on_record(struct console_task *t, json_t *line)
{
    if (json_object_get(line, "n") != NULL) {
        paging_add(&t->paging, line);
    } else if (t->held == NULL) {
        t->held = json_incref(line); /* a line that is not a record reports an error */
    }
}

/* A member that is down must not hide the others' records. */
static void on_searched(struct console_task *t, json_t *result)
{
    const bool partial = json_integer_value(json_object_get(t->held, "code")) == ERR_UNREACHABLE;
    (void)result;
    if (t->succeeded || partial || console_cli_succeeded(t, t->held)) {
        json_t *page = paging_result(&t->paging);
        console_put(page, "warning", json_incref(json_object_get(t->held, "text")));
        console_reply(t, page);
    }
}

void console_audit(struct console_task *t)
{
    json_t *terms = json_object_get(t->in, "terms");
    json_auto_t *defaults = json_pack("{ss ss}", "sort", "time", "order", "desc");
    (void)json_object_update_missing(t->in, defaults);
    if (terms != NULL && !json_is_array(terms)) {
        console_fail(t, ERR_USAGE, "terms", "'terms' must be a list of strings");
    } else if (console_permits(t, "audit read") && open_paging(t)) {
        json_t *arguments = json_pack("[s s s s]", "--all-members", "--", "audit", "search");
        (void)json_array_extend(arguments, terms);
        t->on_line = on_record;
        console_cli(t, arguments, bytes_of(NULL, 0), on_searched);
    }
}

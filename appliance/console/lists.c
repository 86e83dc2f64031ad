/* SPDX-License-Identifier: Apache-2.0 */
/* Returns one page of the rows of any read-only command. */
#include "appliance/console/internal.h"

bool console_open_paging(struct console_task *t)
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
    } else if (console_open_paging(t)) {
        console_call(t, v.command, json_incref(t->in), on_rows);
    }
}

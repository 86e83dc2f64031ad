/* SPDX-License-Identifier: Apache-2.0 */
/* Returns one page of audit records, with the names behind their ids and what their results mean.
 */
#include "appliance/console/internal.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

static void name_keyring(const struct store_view *view, json_t *record)
{
    ROW_SCOPED Ringkeep__KeyringRow *live = NULL;
    ROW_SCOPED Ringkeep__SoftDeletedRow *deleted = NULL;
    uint8_t id[ID_SIZE];
    if (hex_to(console_text(record, "keyring"), id, sizeof id) != ERR_OK) {
        return;
    }
    if (query_keyring(view, id, &live) == ERR_OK) {
        console_put(record, "keyring_label", json_string(live->label));
    } else if (rows_get_soft_deleted(view, bytes_of(id, sizeof id), &deleted) == ERR_OK) {
        console_put(record, "keyring_label", json_string(deleted->keyring->label));
        console_put(record, "keyring_deleted", json_true());
    }
}

static void name_client(const struct store_view *view, json_t *record)
{
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    uint8_t hash[X509_SPKI_HASH];
    if (hex_to(console_text(record, "client"), hash, sizeof hash) == ERR_OK &&
        query_client(view, hash, &client) == ERR_OK) {
        console_put(record, "client_name", json_string(client->name));
        console_put(record, "client_revoked", client->revoked ? json_true() : NULL);
    }
}

static void explain_result(json_t *record)
{
#define NUMBER(number, name, ...) ERR_##name,
    static const enum err errors[] = { ERR_TABLE(NUMBER) };
#undef NUMBER
    const char *result = console_text(record, "result");
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        if (errors[i] != ERR_OK && strcmp(err_name(errors[i]), result) == 0) {
            console_put(record, "reason", json_string(err_text(errors[i])));
            console_put(record, "refused", json_boolean(err_is_refusal(errors[i])));
        }
    }
}

/* Whoever may read the log may know these names, because its command records contain them. */
static void annotate(const struct appliance *a, const json_t *records)
{
    STORE_VIEW_SCOPED *view = NULL;
    const bool has_store = store_view_open(a->store, &view) == ERR_OK;
    for (size_t i = 0; i < json_array_size(records); i++) {
        json_t *record = json_array_get(records, i);
        explain_result(record);
        if (has_store) {
            name_keyring(view, record);
            name_client(view, record);
        }
    }
}

static void on_record(struct console_task *t, json_t *line)
{
    if (json_object_get(line, "n") != NULL) {
        paging_add(&t->paging, line);
    } else if (t->held == NULL) {
        t->held = json_incref(line); /* a line that is not a record explains the result */
    } else {
        (void)json_object_update_missing(t->held, line);
    }
}

/* Returns how many of each member's last records decide the page, or 0 if it needs them all. One
 * more than the page has shows whether another follows. */
static size_t last_needed(const struct console_task *t)
{
    const struct paging *p = &t->paging;
    const bool newest = json_array_size(json_object_get(t->in, "terms")) == 0 &&
                        p->search[0] == '\0' && strcmp(p->sort, "time") == 0 && p->descending;
    return newest ? p->offset + p->limit + 1 : 0;
}

/* Neither a member that is down nor encrypted records may hide the other records. */
static void on_searched(struct console_task *t, json_t *result)
{
    const json_int_t code = json_integer_value(json_object_get(t->held, "code"));
    const bool partial =
        code == ERR_UNREACHABLE || code == ERR_WRONG_KEY || code == ERR_LOGIN_REQUIRED;
    (void)result;
    if (t->succeeded || partial || console_cli_succeeded(t, t->held)) {
        json_t *page = paging_result(&t->paging);
        annotate(t->c->a, json_object_get(page, "rows"));
        console_put(page, "warning", json_incref(json_object_get(t->held, "text")));
        console_put(page, "unrecorded", json_incref(json_object_get(t->held, "unrecorded")));
        console_put(page, "encrypted", json_boolean(code == ERR_WRONG_KEY));
        console_put(page, "more",
                    json_boolean(last_needed(t) > 0 && t->paging.total >= last_needed(t)));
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
    } else if (console_permits(t, "audit read") && console_open_paging(t)) {
        json_t *arguments = json_pack("[s s s s]", "--all-members", "--", "audit", "search");
        (void)json_array_extend(arguments, terms);
        if (last_needed(t) > 0) {
            (void)json_array_append_new(arguments, json_sprintf("last=%zu", last_needed(t)));
        }
        t->on_line = on_record;
        console_cli(t, arguments, bytes_of(NULL, 0), on_searched);
    }
}

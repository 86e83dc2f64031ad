/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the heads of audit logs from a member or from a saved file. */
#include "cli/audit/heads.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "admin.pb-c.h"
#include "cli/internal.h"
#include "proto/state.h"

#define HEADS_FILE 1048576u

static bool take_text(struct audit_known_head *h, const char *name, const char *text)
{
    const struct {
        const char *name;
        uint8_t *to;
        size_t size;
    } ids[] = { { "core", h->core, ID_SIZE },
                { "identity", h->identity, sizeof h->identity },
                { "log", h->log, ID_SIZE },
                { "root", h->root, AUDIT_HASH } };
    h->has_log = h->has_log || strcmp(name, "root") == 0;
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
        if (strcmp(name, ids[i].name) == 0) {
            return hex_to(text, ids[i].to, ids[i].size) == ERR_OK;
        }
    }
    const bool is_member = strcmp(name, "member") == 0;
    if (strcmp(name, "former_name") == 0 || (is_member && h->member[0] == '\0')) {
        (void)snprintf(h->member, sizeof h->member, "%s", text);
        output_clean(h->member);
    } else if (strcmp(name, "sealed") == 0) {
        (void)snprintf(h->sealed, sizeof h->sealed, "%s", text);
        output_clean(h->sealed);
    }
    h->removed = h->removed || (is_member && state_log_of(text) == STATE_LOG_OF_REMOVED);
    h->ended = h->ended || (strcmp(name, "state") == 0 && state_log_of(text) == STATE_LOG_ENDED);
    h->refreshed = h->refreshed || (strcmp(name, "refreshed") == 0 && strcmp(text, "yes") == 0);
    return true;
}

/* Stores one field of a head. Returns false for a malformed value, so that a damaged head is not
 * mistaken for an absent one. */
static bool take_field(struct audit_known_head *h,
                       const char *name,
                       const char *text,
                       uint64_t number)
{
    if (strcmp(name, "count") == 0) {
        h->count = number;
        return text == NULL;
    }
    return text == NULL || take_text(h, name, text);
}

static struct audit_known_head *add_head(struct audit_known_heads *out)
{
    const size_t capacity = sizeof out->row / sizeof out->row[0];
    if (out->count >= capacity) {
        return NULL;
    }
    return &out->row[out->count++];
}

void audit_heads_drop(struct audit_known_heads **heads)
{
    free(*heads);
    *heads = NULL;
}

enum err audit_heads_call(struct admin_link *link, bool refresh, struct audit_known_heads **out)
{
    static const struct cli_extra stored = { .name = "stored", .text = "yes" };
    REPLY_SCOPED r = { 0 };
    const struct admin_call call = { .command = "audit heads",
                                     .extra = &stored,
                                     .extra_count = refresh ? 0 : 1 };
    TRY(admin_call(link, &call, &r));
    *out = calloc(1, sizeof **out);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        struct audit_known_head *h = add_head(*out);
        for (size_t f = 0; h != NULL && f < r.reply->rows[i]->n_fields; f++) {
            const Ringkeep__AdminField *field = r.reply->rows[i]->fields[f];
            (void)take_field(h, field->name, field->text, field->number);
        }
    }
    return ERR_OK;
}

enum err audit_heads_ask(struct cli *s, bool refresh, struct audit_known_heads **out)
{
    struct admin_link link = cli_link(s);
    return cli_report(s, audit_heads_call(&link, refresh, out), &link.failure);
}

static bool take_rows(const json_t *rows, struct audit_known_heads *out)
{
    const char *name;
    json_t *row, *value;
    size_t i;
    json_array_foreach(rows, i, row)
    {
        struct audit_known_head *h = add_head(out);
        json_object_foreach(row, name, value)
        {
            if (h == NULL || !take_field(h, name, json_string_value(value),
                                         (uint64_t)json_integer_value(value))) {
                return false;
            }
        }
    }
    return out->count > 0;
}

enum err audit_heads_read(struct cli *s, bool refresh, struct audit_known_heads **out)
{
    BUF_SCOPED text = { 0 };
    const char *path = s->options.heads;
    if (path == NULL) {
        return audit_heads_ask(s, refresh, out);
    }
    TRY(cli_file_text(s, path, HEADS_FILE, &text));
    *out = calloc(1, sizeof **out);
    if (*out == NULL) {
        return ERR_NOMEM;
    }
    json_t *all = json_loadb((const char *)text.data, text.size, 0, NULL);
    const bool taken = take_rows(json_object_get(all, "rows"), *out);
    json_decref(all);
    REQUIRE(taken, cli_error(s, ERR_DATA_INVALID,
                             "%s is not the output of 'ringkeep audit heads --json'", path));
    return ERR_OK;
}

const struct audit_known_head *audit_heads_of_core(const struct audit_known_heads *heads,
                                                   const uint8_t core[ID_SIZE])
{
    for (size_t i = 0; heads != NULL && i < heads->count; i++) {
        if (memcmp(heads->row[i].core, core, ID_SIZE) == 0) {
            return &heads->row[i];
        }
    }
    return NULL;
}

/* A current member takes precedence over a removed one of the same name. */
const struct audit_known_head *audit_heads_named(const struct audit_known_heads *heads,
                                                 const char *name)
{
    const struct audit_known_head *found = NULL;
    char id[2 * ID_SIZE + 1];
    for (size_t i = 0; heads != NULL && i < heads->count; i++) {
        const struct audit_known_head *h = &heads->row[i];
        if ((strcmp(h->member, name) == 0 ||
             strcasecmp(hex_from(bytes_of(h->core, ID_SIZE), id), name) == 0) &&
            (found == NULL || audit_head_is_current(h))) {
            found = h;
        }
    }
    return found;
}

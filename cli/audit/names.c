/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves keyring and client names in an audit search to the ids that records contain. */
#include "cli/audit/names.h"

#include <jansson.h>
#include <string.h>

#include "admin.pb-c.h"
#include "cli/format.h"
#include "cli/internal.h"
#include "client/base/limits.h"
#include "proto/status.h"

static bool is_keyring(const struct audit_name *n)
{
    return strcmp(n->field, "keyring") == 0;
}

/* The field or argument that holds the name when the object is created or listed. */
static const char *name_field(const struct audit_name *n)
{
    return is_keyring(n) ? "label" : "name";
}

static bool has_id(const struct audit_name *n, const char *id)
{
    for (size_t i = 0; i < n->ids; i++) {
        if (strcmp(n->id[i], id) == 0) {
            return true;
        }
    }
    return false;
}

static enum err add_id(struct audit_name *n, const char *id)
{
    if (id[0] == '\0' || has_id(n, id)) {
        return ERR_OK;
    }
    if (n->ids == LIMIT_AUDIT_IDS) {
        return ERR_TOO_LARGE;
    }
    (void)snprintf(n->id[n->ids++], AUDIT_ID_TEXT, "%s", id);
    return ERR_OK;
}

/* -- asking the member -- */

static enum err ask_list(struct cli *s, const struct audit_name *n, struct cli_reply *r)
{
    struct admin_link link = cli_link(s);
    return admin_query(&link, is_keyring(n) ? "keyring list" : "client list", NULL, r);
}

static void add_names(struct cli *s, const struct audit_name *n, json_t *names)
{
    REPLY_SCOPED r = { 0 };
    if (ask_list(s, n, &r) != ERR_OK) {
        return;
    }
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        const Ringkeep__AdminRow *row = r.reply->rows[i];
        (void)json_object_set_new(names, status_row_text(row, n->field),
                                  json_string(status_row_text(row, name_field(n))));
    }
}

json_t *audit_names_by_id(struct cli *s)
{
    json_t *names = json_object();
    add_names(s, &(struct audit_name){ .field = "keyring" }, names);
    add_names(s, &(struct audit_name){ .field = "client" }, names);
    return names;
}

enum err audit_name_ask(struct cli *s, struct audit_name *n)
{
    REPLY_SCOPED r = { 0 };
    TRY(ask_list(s, n, &r));
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        const Ringkeep__AdminRow *row = r.reply->rows[i];
        if (strcmp(status_row_text(row, name_field(n)), n->name) != 0) {
            continue;
        }
        TRY(add_id(n, status_row_text(row, n->field)));
    }
    return ERR_OK;
}

/* -- searching the log -- */

/* Returns true if the record's note contains ARGUMENT=NAME, with quotes if the name has spaces.
 * Notes of the class `external` are ignored, because any client can write them. */
static bool note_has_argument(const json_t *record, const char *argument, const char *name)
{
    char word[2 * LIMIT_AUDIT_TEXT];
    const char *note = format_field(record, "note"),
               *quote = strpbrk(name, " \t\n") != NULL ? "'" : "";
    (void)snprintf(word, sizeof word, "%s=%s%s%s", argument, quote, name, quote);
    const size_t size = strlen(word);
    for (const char *at = strstr(note, word); at != NULL; at = strstr(at + 1, word)) {
        if ((at == note || at[-1] == ' ') && (at[size] == ' ' || at[size] == '\0')) {
            return !format_is(record, "class", "external");
        }
    }
    return false;
}

/* Returns true if the record has the same `op` as an officer's login with the note "keyring create
 * NAME". In logs without command records, only this links the name to the keyring's id. */
static bool follows_login(struct audit_name *n, const json_t *record)
{
    static const char create[] = "keyring create ";
    const char *note = format_field(record, "note"), *op = format_field(record, "op");
    const size_t size = strlen(n->name);
    if (is_keyring(n) && format_is(record, "class", "access") &&
        strncmp(note, create, strlen(create)) == 0) {
        const char *name = note + strlen(create);
        if (strncmp(name, n->name, size) == 0 &&
            (name[size] == '\0' || strcmp(name + size, " single") == 0 ||
             strcmp(name + size, " dual") == 0)) {
            (void)snprintf(n->creating, sizeof n->creating, "%s", op);
        }
    }
    /* Releases before 0.5.0 gave every REST request the same op. */
    return op[0] != '\0' && strcmp(op, "0000000000000001") != 0 && strcmp(op, n->creating) == 0;
}

enum err audit_name_learn(struct audit_name *n, const json_t *record)
{
    const char *what = format_field(record, "what");
    const bool creates = strcmp(what, is_keyring(n) ? "keyring create" : "client register") == 0;
    const bool names = follows_login(n, record) || note_has_argument(record, n->field, n->name) ||
                       (creates && note_has_argument(record, name_field(n), n->name));
    if (!names) {
        return ERR_OK;
    }
    return add_id(n, format_field(record, n->field));
}

bool audit_name_matches(const struct audit_name *n, const json_t *record)
{
    return has_id(n, format_field(record, n->field)) ||
           note_has_argument(record, n->field, n->name);
}

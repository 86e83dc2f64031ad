/* SPDX-License-Identifier: Apache-2.0 */
/* `keyring list` and `app list`. On a terminal, they complete each row with further read-only
 * requests. A cell whose request fails, or exceeds the time for all of them, shows "?". */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "base/os/command.h"
#include "client/cli/format.h"
#include "client/cli/internal.h"
#include "client/cli/table.h"
#include "proto/policy.h"
#include "proto/short_id.h"
#include "proto/status.h"

#define LOOKUP_MS 5000u /* no further request starts after this time */
#define CLIENTS_NAMED 3u
#define CELL 512u
#define UNKNOWN "?"

enum lookup { CLIENTS, POLICIES, KEYRINGS, LOOKUPS };

struct view {
    struct cli *s;
    json_t *cells; /* strings in row order, beginning with the header */
    json_t *roles; /* by keyring id and then by client id */
    uint64_t deadline_ms;
    bool failed[LOOKUPS]; /* not repeated, because each refusal may cost an audit record */
    bool incomplete, out_of_memory;
};

static bool look_up(struct view *v, enum lookup what, const char *id, struct cli_reply *r)
{
    static const char *const commands[LOOKUPS] = { "keyring clients", "policy list",
                                                   "client show" };
    struct admin_link link = cli_link(v->s);
    const struct admin_call call = { .command = commands[what],
                                     .argument = &id,
                                     .argument_count = 1 };
    enum err e = ERR_TIMEOUT;
    if (!v->failed[what] && clock_mono_ms(clock_system()) < v->deadline_ms) {
        e = admin_call_pages(&link, &call, r);
        v->failed[what] = e != ERR_OK && e != ERR_NOTFOUND;
    }
    v->incomplete = v->incomplete || e != ERR_OK;
    return e == ERR_OK;
}

static void add_cell(struct view *v, const char *text)
{
    char clean[CELL];
    (void)snprintf(clean, sizeof clean, "%s", text[0] == '\0' ? "-" : text);
    output_clean(clean);
    if (json_array_append_new(v->cells, json_string_nocheck(clean)) != 0) {
        v->out_of_memory = true;
    }
}

/* The first field of a row is its name. */
static const char *name_of(const Ringkeep__AdminRow *row)
{
    return row->n_fields > 0 && row->fields[0]->text != NULL ? row->fields[0]->text : "";
}

static int by_name(const void *a, const void *b)
{
    return os_compare_names(name_of(*(Ringkeep__AdminRow *const *)a),
                            name_of(*(Ringkeep__AdminRow *const *)b));
}

static void sort_rows(Ringkeep__AdminReply *reply)
{
    if (reply->n_rows > 1) {
        qsort((void *)reply->rows, reply->n_rows, sizeof(Ringkeep__AdminRow *), by_name);
    }
}

/* Adds the row's name, and the start of its id if a neighbor has the same name. */
static void add_name(struct view *v, const Ringkeep__AdminReply *list, size_t at, const char *id)
{
    char text[CELL];
    const char *name = name_of(list->rows[at]);
    if ((at > 0 && strcmp(name_of(list->rows[at - 1]), name) == 0) ||
        (at + 1 < list->n_rows && strcmp(name_of(list->rows[at + 1]), name) == 0)) {
        (void)snprintf(text, sizeof text, "%s (%.*s)", name, (int)SHORT_ID_DIGITS, id);
        name = text;
    }
    add_cell(v, name);
}

/* -- keyrings -- */

static void add_clients(struct view *v, const char *keyring)
{
    REPLY_SCOPED r = { 0 };
    char text[CELL] = "";
    size_t count = 0;
    if (!look_up(v, CLIENTS, keyring, &r)) {
        add_cell(v, UNKNOWN);
        return;
    }
    sort_rows(r.reply);
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        const Ringkeep__AdminRow *row = r.reply->rows[i];
        if (!status_row_is(row, "state", state_client_text(STATE_CLIENT_REVOKED)) &&
            ++count <= CLIENTS_NAMED) {
            (void)snprintf(text + strlen(text), CELL - strlen(text), "%s%s", count > 1 ? ", " : "",
                           name_of(row));
        }
    }
    if (count > CLIENTS_NAMED) {
        (void)snprintf(text + strlen(text), CELL - strlen(text), " and %zu more",
                       count - CLIENTS_NAMED);
    }
    add_cell(v, count == 0 ? "none" : text);
}

static void add_key_grace(struct view *v, const char *keyring)
{
    REPLY_SCOPED r = { 0 };
    struct failure f = { "" };
    struct policy_set set;
    uint8_t values[POLICY_VALUES];
    char text[CELL];
    if (!look_up(v, POLICIES, keyring, &r) ||
        admin_reply_bytes(&f, &r, "keyring", values, sizeof values) != ERR_OK ||
        policy_change_decode_set(bytes_of(values, sizeof values), &set) != ERR_OK) {
        v->incomplete = true;
        add_cell(v, UNKNOWN);
        return;
    }
    const unsigned days = set.value[POLICY_KEY_GRACE_DAYS];
    (void)snprintf(text, sizeof text, "for %u day%s", days, days == 1 ? "" : "s");
    add_cell(v, days == 0 ? "no" : text);
}

static void add_keyring(struct view *v, const Ringkeep__AdminReply *list, size_t at)
{
    const Ringkeep__AdminRow *row = list->rows[at];
    const char *id = status_row_text(row, "keyring"), *state = status_row_text(row, "state"),
               *logins = status_row_text(row, "logins");
    char text[CELL] = "";
    add_name(v, list, at, id);
    for (size_t i = 0; i < row->n_fields; i++) {
        if (strcmp(row->fields[i]->name, "objects") == 0) {
            (void)snprintf(text, sizeof text, "%llu", (unsigned long long)row->fields[i]->number);
        }
    }
    add_cell(v, text);
    if (state_keyring_of(state) == STATE_KEYRING_DELETED) {
        add_cell(v, "");
        add_cell(v, "");
    } else {
        add_clients(v, id);
        add_key_grace(v, id);
    }
    if (logins[0] != '\0' && strcmp(logins, state_logins_text(STATE_LOGINS_ACCEPTED)) != 0) {
        (void)snprintf(text, sizeof text, "%s; %s", state, logins);
        state = text;
    }
    add_cell(v, state);
}

/* -- applications -- */

static const char *role_of(struct view *v, const char *keyring, const char *client)
{
    REPLY_SCOPED r = { 0 };
    if (json_object_get(v->roles, keyring) == NULL && look_up(v, CLIENTS, keyring, &r)) {
        json_t *roles = json_object();
        for (size_t i = 0; i < r.reply->n_rows; i++) {
            const Ringkeep__AdminRow *row = r.reply->rows[i];
            (void)json_object_set_new(roles, status_row_text(row, "client"),
                                      json_string(status_row_text(row, "role")));
        }
        (void)json_object_set_new(v->roles, keyring, roles);
    }
    const json_t *roles = json_object_get(v->roles, keyring);
    return roles == NULL ? UNKNOWN : format_field(roles, client);
}

/* Adds one row for each of the application's keyrings. */
static void add_application(struct view *v, const Ringkeep__AdminReply *list, size_t at)
{
    REPLY_SCOPED r = { 0 };
    const Ringkeep__AdminRow *app = list->rows[at];
    const char *id = status_row_text(app, "client");
    if (!look_up(v, KEYRINGS, id, &r)) {
        add_name(v, list, at, id);
        add_cell(v, status_row_text(app, "keyrings"));
        add_cell(v, UNKNOWN);
        add_cell(v, status_row_text(app, "certificate_ends"));
        return;
    }
    const bool revoked =
        strcmp(status_text(r.reply, "state"), state_client_text(STATE_CLIENT_REVOKED)) == 0;
    sort_rows(r.reply);
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        const Ringkeep__AdminRow *keyring = r.reply->rows[i];
        add_name(v, list, at, id);
        add_cell(v, name_of(keyring));
        add_cell(v, role_of(v, status_row_text(keyring, "keyring"), id));
        add_cell(v, revoked ? "revoked" : status_row_text(app, "certificate_ends"));
    }
}

/* -- both lists -- */

#define COLUMNS_MAX 5u
struct list {
    const char *header[COLUMNS_MAX + 1];
    void (*add)(struct view *v, const Ringkeep__AdminReply *list, size_t at);
    const char *details; /* the commands that tell what a "?" stands for */
};

static enum err print_cells(const struct view *v, size_t columns)
{
    const size_t count = json_array_size(v->cells);
    REQUIRE(!v->out_of_memory && columns > 0, ERR_NOMEM);
    const char **cells = calloc(count + 1, sizeof *cells);
    REQUIRE(cells != NULL, ERR_NOMEM);
    for (size_t i = 0; i < count; i++) {
        cells[i] = json_string_value(json_array_get(v->cells, i));
    }
    table_print(v->s->out, cells, columns, count / columns);
    free((void *)cells);
    return ERR_OK;
}

static enum err show_list(struct cli *s, const struct list *list)
{
    REPLY_SCOPED r = { 0 };
    TRY(admin_command_pages(s, &r));
    if (!output_is_brief(s) || s->seals || r.reply->n_rows == 0) {
        return output_reply(s, &r);
    }
    json_auto_t *cells = json_array(), *roles = json_object();
    struct view v = { .s = s,
                      .cells = cells,
                      .roles = roles,
                      .deadline_ms = clock_mono_ms(clock_system()) + LOOKUP_MS };
    size_t columns = 0;
    while (list->header[columns] != NULL) {
        add_cell(&v, list->header[columns++]);
    }
    sort_rows(r.reply);
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        list->add(&v, r.reply, i);
    }
    output_notices(s, &r);
    output_fields(s, r.reply);
    TRY(print_cells(&v, columns));
    if (v.incomplete) {
        (void)fprintf(s->out, "\nA ? was refused or not read in time; see %s.\n", list->details);
    }
    return ERR_OK;
}

enum err cli_keyring_list(struct cli *s)
{
    static const struct list list = { { "LABEL", "OBJECTS", "CLIENTS", "KEY UNDELETE", "STATE" },
                                      add_keyring,
                                      "'ringkeep keyring show' and 'ringkeep policy list'" };
    return show_list(s, &list);
}

/* Release 0.5.0 accepted --keyring with a warning, so it cannot require --transit. */
enum err cli_app_list(struct cli *s)
{
    static const struct list list = { { "NAME", "KEYRING", "ROLE", "CERTIFICATE EXPIRES" },
                                      add_application,
                                      "'ringkeep app show'" };
    if (s->options.keyring != NULL) {
        option_warn_ignored(s, "keyring");
    }
    return show_list(s, &list);
}

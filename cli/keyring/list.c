/* SPDX-License-Identifier: Apache-2.0 */
/* `keyring list` and `app list`. On a terminal, they complete each row with further read-only
 * requests. A cell shows "?" if the account may not send its request, or if that fails or exceeds
 * the time for all of them. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "base/os/command.h"
#include "cli/format.h"
#include "cli/internal.h"
#include "cli/table.h"
#include "proto/policy.h"
#include "proto/short_id.h"
#include "proto/status.h"

#define LOOKUP_MS 5000u     /* no further request starts after this time */
#define ROWS_DETAILED 1000u /* a longer list omits the column that costs a request for each row */
#define CLIENTS_NAMED 3u
#define KEYRINGS_NAMED 10u
#define CELL 512u
#define UNKNOWN "?"

enum lookup { CLIENTS, POLICIES, KEYRINGS, APPLICATIONS, LOOKUPS };
static const char *const commands[LOOKUPS] = { "keyring clients", "policy list", "client keyrings",
                                               "app list" };

struct view {
    struct cli *s;
    json_t *cells;   /* strings in row order, beginning with the header */
    json_t *roles;   /* by keyring label and then by client id */
    json_t *clients; /* arrays of names by keyring label */
    uint64_t deadline_ms;
    bool detailed, knows_clients;
    bool failed[LOOKUPS]; /* not sent, because each refusal costs an audit record */
    bool incomplete, out_of_memory;
};

static void note_rights(struct view *v)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = cli_link(v->s);
    const bool is_root = v->s->options.via == NULL && !admin_socket_is_account();
    if (is_root || admin_call(&link, &(struct admin_call){ .command = "whoami" }, &r) != ERR_OK) {
        return;
    }
    for (size_t i = 0; i < LOOKUPS; i++) {
        v->failed[i] = !rights_have(&r, commands[i]);
    }
}

/* `subject` is NULL for a list of the entire cluster. */
static bool look_up(struct view *v, enum lookup what, const char *subject, struct cli_reply *r)
{
    struct admin_link link = cli_link(v->s);
    if (v->failed[what] || clock_mono_ms(clock_system()) >= v->deadline_ms) {
        return false;
    }
    const enum err e = admin_query(&link, commands[what], subject, r);
    v->failed[what] = e != ERR_OK && e != ERR_NOTFOUND;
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

static void add_unknown(struct view *v)
{
    v->incomplete = true;
    add_cell(v, UNKNOWN);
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

static json_t *sorted_names(Ringkeep__AdminReply *reply)
{
    json_t *names = json_array();
    sort_rows(reply);
    for (size_t i = 0; i < reply->n_rows; i++) {
        (void)json_array_append_new(names, json_string_nocheck(name_of(reply->rows[i])));
    }
    return names;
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

static bool has_several(const Ringkeep__AdminRow *app)
{
    return strstr(status_row_text(app, "keyrings"), STATUS_MORE_KEYRINGS) != NULL;
}

/* Returns the sorted labels of the application's keyrings, or NULL if they are unknown. */
static json_t *keyrings_of(struct view *v, const Ringkeep__AdminRow *app)
{
    REPLY_SCOPED r = { 0 };
    if (!has_several(app)) {
        return json_pack("[o]", json_string_nocheck(status_row_text(app, "keyrings")));
    }
    if (!look_up(v, KEYRINGS, status_row_text(app, "client"), &r)) {
        return NULL;
    }
    return sorted_names(r.reply);
}

static const char *text_at(const json_t *texts, size_t index)
{
    const char *text = json_string_value(json_array_get(texts, index));
    return text == NULL ? "" : text;
}

/* -- keyrings -- */

static bool note_client(struct view *v, const Ringkeep__AdminRow *app)
{
    json_auto_t *labels = keyrings_of(v, app);
    bool noted = labels != NULL;
    for (size_t i = 0; noted && i < json_array_size(labels); i++) {
        if (json_object_get(v->clients, text_at(labels, i)) == NULL) {
            (void)json_object_set_new_nocheck(v->clients, text_at(labels, i), json_array());
        }
        noted = json_array_append_new(json_object_get(v->clients, text_at(labels, i)),
                                      json_string_nocheck(name_of(app))) == 0;
    }
    return noted;
}

/* `keyring clients` reads all clients for each keyring. In a long list, it is cheaper to start from
 * the applications, of which only those with several keyrings cost a request. */
static void prepare_keyrings(struct view *v, const Ringkeep__AdminReply *list)
{
    REPLY_SCOPED r = { 0 };
    size_t requests = 0;
    if (list->n_rows <= KEYRINGS_NAMED || !look_up(v, APPLICATIONS, NULL, &r)) {
        return;
    }
    sort_rows(r.reply);
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        requests += has_several(r.reply->rows[i]);
    }
    v->knows_clients = requests < list->n_rows;
    for (size_t i = 0; i < r.reply->n_rows && v->knows_clients; i++) {
        v->knows_clients = note_client(v, r.reply->rows[i]);
    }
}

/* Returns the sorted names of the clients, or NULL if they are unknown. */
static json_t *clients_of(struct view *v, const Ringkeep__AdminRow *keyring)
{
    REPLY_SCOPED r = { 0 };
    if (v->knows_clients) {
        json_t *names = json_object_get(v->clients, name_of(keyring));
        return names == NULL ? json_array() : json_incref(names);
    }
    if (!look_up(v, CLIENTS, status_row_text(keyring, "keyring"), &r)) {
        return NULL;
    }
    return sorted_names(r.reply);
}

static void add_clients(struct view *v, const Ringkeep__AdminRow *keyring)
{
    json_auto_t *names = clients_of(v, keyring);
    const size_t count = json_array_size(names);
    char text[CELL] = "";
    if (names == NULL) {
        add_unknown(v);
        return;
    }
    for (size_t i = 0; i < count && i < CLIENTS_NAMED; i++) {
        (void)snprintf(text + strlen(text), CELL - strlen(text), "%s%s", i > 0 ? ", " : "",
                       text_at(names, i));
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
        add_unknown(v);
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
    const bool deleted = state_keyring_of(state) == STATE_KEYRING_DELETED;
    if (deleted) {
        add_cell(v, "");
    } else {
        add_clients(v, row);
    }
    if (v->detailed && deleted) {
        add_cell(v, "");
    } else if (v->detailed) {
        add_key_grace(v, id);
    }
    if (logins[0] != '\0' && strcmp(logins, state_logins_text(STATE_LOGINS_ACCEPTED)) != 0) {
        (void)snprintf(text, sizeof text, "%s; %s", state, logins);
        state = text;
    }
    add_cell(v, state);
}

/* -- applications -- */

static void add_role(struct view *v, const char *keyring, const char *client)
{
    REPLY_SCOPED r = { 0 };
    if (json_object_get(v->roles, keyring) == NULL && look_up(v, CLIENTS, keyring, &r)) {
        json_t *roles = json_object();
        for (size_t i = 0; i < r.reply->n_rows; i++) {
            const Ringkeep__AdminRow *row = r.reply->rows[i];
            (void)json_object_set_new(roles, status_row_text(row, "client"),
                                      json_string(status_row_text(row, "role")));
        }
        (void)json_object_set_new_nocheck(v->roles, keyring, roles);
    }
    const json_t *roles = json_object_get(v->roles, keyring);
    if (roles == NULL) {
        add_unknown(v);
    } else {
        add_cell(v, format_field(roles, client));
    }
}

/* Adds a row for each of the application's first keyrings, and one for all the others. */
static void add_application(struct view *v, const Ringkeep__AdminReply *list, size_t at)
{
    const Ringkeep__AdminRow *app = list->rows[at];
    const char *id = status_row_text(app, "client");
    json_auto_t *labels = keyrings_of(v, app);
    const size_t count = json_array_size(labels);
    char others[CELL];
    for (size_t i = 0; i == 0 || (i < count && i <= KEYRINGS_NAMED); i++) {
        const bool is_rest = i == KEYRINGS_NAMED && count > i + 1;
        add_name(v, list, at, id);
        if (is_rest) {
            (void)snprintf(others, sizeof others, "(%zu more)", count - i);
            add_cell(v, others);
        } else {
            add_cell(v, count == 0 ? status_row_text(app, "keyrings") : text_at(labels, i));
        }
        if (v->detailed && count == 0) {
            add_unknown(v);
        } else if (v->detailed && is_rest) {
            add_cell(v, "");
        } else if (v->detailed) {
            add_role(v, text_at(labels, i), id);
        }
        add_cell(v, status_row_text(app, "certificate_ends"));
    }
}

/* -- both lists -- */

#define COLUMNS_MAX 5u
struct list {
    const char *header[COLUMNS_MAX + 1];
    size_t costly; /* the column that a long list omits */
    void (*prepare)(struct view *v, const Ringkeep__AdminReply *list);
    void (*add)(struct view *v, const Ringkeep__AdminReply *list, size_t at);
    const char *details; /* the commands that show what the table lacks */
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
    table_print(v->s, cells, columns, count / columns);
    free((void *)cells);
    return ERR_OK;
}

static void print_omissions(const struct view *v, const struct list *list)
{
    FILE *out = v->s->out;
    if (!v->incomplete && v->detailed) {
        return;
    }
    (void)fputc('\n', out);
    if (v->incomplete) {
        (void)fputs("A ? is a value that this account may not read, or that the member did not "
                    "give.\n",
                    out);
    }
    if (!v->detailed) {
        (void)fprintf(out, "A list of more than %u entries omits %s.\n", ROWS_DETAILED,
                      list->header[list->costly]);
    }
    (void)fprintf(out, "For one entry, use %s.\n", list->details);
}

static enum err show_list(struct cli *s, const struct list *list)
{
    REPLY_SCOPED r = { 0 };
    TRY(admin_command_pages(s, &r));
    if (!output_is_brief(s) || s->seals || r.reply->n_rows == 0) {
        return output_reply(s, &r);
    }
    json_auto_t *cells = json_array(), *roles = json_object(), *clients = json_object();
    struct view v = { .s = s,
                      .cells = cells,
                      .roles = roles,
                      .clients = clients,
                      .deadline_ms = clock_mono_ms(clock_system()) + LOOKUP_MS,
                      .detailed = r.reply->n_rows <= ROWS_DETAILED };
    for (size_t c = 0; list->header[c] != NULL; c++) {
        if (v.detailed || c != list->costly) {
            add_cell(&v, list->header[c]);
        }
    }
    const size_t columns = json_array_size(cells);
    sort_rows(r.reply);
    note_rights(&v);
    if (list->prepare != NULL) {
        list->prepare(&v, r.reply);
    }
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        list->add(&v, r.reply, i);
    }
    output_notices(s, &r);
    output_fields(s, r.reply);
    TRY(print_cells(&v, columns));
    print_omissions(&v, list);
    return ERR_OK;
}

enum err cli_keyring_list(struct cli *s)
{
    static const struct list list = {
        .header = { "LABEL", "OBJECTS", "CLIENTS", "KEY UNDELETE", "STATE" },
        .costly = 3,
        .prepare = prepare_keyrings,
        .add = add_keyring,
        .details = "'keyring show LABEL' and 'policy list --keyring LABEL'"
    };
    return show_list(s, &list);
}

enum err cli_app_list(struct cli *s)
{
    static const struct list list = { .header = { "NAME", "KEYRING", "ROLE",
                                                  "CERTIFICATE EXPIRES" },
                                      .costly = 2,
                                      .add = add_application,
                                      .details = "'app show NAME'" };
    return show_list(s, &list);
}

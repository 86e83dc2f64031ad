/* SPDX-License-Identifier: Apache-2.0 */
/* Actions that need a keyring's login. The browser keeps the ticket of `console login` and sends it
 * with each action, which runs one command of key_actions.def as the console's client. */
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "appliance/console/identity.h"
#include "appliance/limits.h"
#include "base/child.h"
#include "base/file.h"
#include "base/syserr.h"
#include "keyring/store/query.h"
#include "proto/envelope.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#define SORTED_OBJECTS 2000u /* a keyring with more is sorted only on request */

static void reply_page(struct console_task *t, json_t *result)
{
    paging_add_all(&t->paging, json_object_get(result, "rows"));
    json_t *page = paging_result(&t->paging);
    if (json_object_get(t->in, "first") != NULL) {
        console_put(page, "unsorted", json_true());
        console_put(page, "more",
                    json_boolean(t->paging.total > t->paging.offset + t->paging.limit));
    }
    console_reply(t, page);
}

/* Fills in the request's `labels`, an object whose names are object ids. */
static void reply_labels(struct console_task *t, json_t *result)
{
    const json_t *rows = json_object_get(result, "rows");
    json_t *labels = json_object_get(t->in, "labels");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *id = console_text(row, "object");
        if (json_object_get(labels, id) != NULL) {
            console_put(labels, id, json_string(console_text(row, "label")));
        }
    }
    console_reply(t, json_pack("{sO*}", "labels", labels));
}

static void reply_pem(struct console_task *t, json_t *result)
{
    const char *request = console_text(result, "request");
    console_reply(t, json_pack("{ss}", "pem",
                               request[0] != '\0' ? request : console_text(result, "public_key")));
}

static void reply_file(struct console_task *t, json_t *result)
{
    BUF_SCOPED content = { 0 };
    const int fd = t->files[CONSOLE_FILES - 1];
    enum err e = ERR_IO;
    if (lseek(fd, 0, SEEK_SET) == 0) {
        e = buf_read(&content, fd, LIMIT_REST_BODY);
    }
    (void)result;
    if (e == ERR_OK) {
        console_reply(t, json_pack("{so}", "out", console_hex_of(buf_bytes(&content))));
    } else {
        console_fail(t, e, NULL, NULL);
    }
}

static const struct action {
    const char *name, *command, *arguments, *options, *files;
    console_cb reply;
} actions[] = {
#define ACTION(...) { __VA_ARGS__ },
#include "appliance/console/key_actions.def"
#undef ACTION
};

static const struct action *find_action(const char *name)
{
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (strcmp(actions[i].name, name) == 0) {
            return &actions[i];
        }
    }
    return NULL;
}

/* An option and its value are one argument, so that no value can become an option. */
static bool add_option(json_t *arguments, const char *option, const json_t *value)
{
    const bool flag = strcmp(option, "dry-run") == 0 || strcmp(option, "linearizable") == 0 ||
                      strcmp(option, "keys") == 0 || strcmp(option, "transit") == 0;
    json_t *argument = NULL;
    if (value == NULL || json_is_null(value) || json_is_false(value) ||
        (json_is_string(value) && json_string_length(value) == 0)) {
        return true;
    }
    if (flag) {
        argument = json_sprintf("--%s", option);
    } else if (json_is_integer(value)) {
        argument = json_sprintf("--%s=%lld", option, json_integer_value(value));
    } else if (json_is_string(value)) {
        argument = json_sprintf("--%s=%s", option, json_string_value(value));
    }
    return json_array_append_new(arguments, argument) == 0;
}

/* Takes the first entry off a list of key_actions.def. Returns false at its end. */
static bool next_entry(const char **list, char out[LIMIT_NAME])
{
    const size_t size = strcspn(*list, " ");
    (void)snprintf(out, LIMIT_NAME, "%.*s", (int)size, *list);
    *list += size + strspn(*list + size, " ");
    return size > 0;
}

static bool add_options(const struct console_task *t, const char *list, json_t *arguments)
{
    char field[LIMIT_NAME];
    bool valid = true;
    while (valid && next_entry(&list, field)) {
        const char *equals = strchr(field, '='), *option = equals == NULL ? field : equals + 1;
        field[strcspn(field, "=")] = '\0';
        const json_t *value = json_object_get(t->in, field);
        valid = json_is_array(value) || add_option(arguments, option, value);
        for (size_t n = 0; n < json_array_size(value); n++) {
            valid = valid && add_option(arguments, option, json_array_get(value, n));
        }
    }
    return valid;
}

/* Builds the action's CLI arguments. Returns NULL if an input has the wrong type. */
static json_t *command_line(const struct console_task *t, const struct action *a)
{
    json_auto_t *all =
        json_pack("[o]", json_sprintf("--config=%s/console/ringkeep.conf", t->c->a->settings->tls));
    struct action rest = *a;
    char entry[LIMIT_NAME];
    bool valid = add_options(t, a->options, all);
    for (int fd = CHILD_EXTRA_FD; valid && next_entry(&rest.files, entry); fd++) {
        valid = json_array_append_new(all, json_sprintf("--%s=/proc/self/fd/%d", entry, fd)) == 0;
    }
    valid = valid && json_array_append_new(all, json_string("--")) == 0;
    while (valid && next_entry(&rest.command, entry)) {
        valid = json_array_append_new(all, json_string(entry)) == 0;
    }
    while (valid && next_entry(&rest.arguments, entry)) {
        valid = json_array_append(all, json_object_get(t->in, entry)) == 0;
    }
    if (!valid) {
        return NULL;
    }
    return json_incref(all);
}

/* Users' data reaches the command in memory, and never on a disk or in an argument. */
static enum err open_files(struct console_task *t, const char *list)
{
    char field[LIMIT_NAME];
    (void)json_object_del(t->in, "out");
    for (size_t i = 0; i < CONSOLE_FILES && next_entry(&list, field); i++) {
        BUF_SCOPED content = { 0 };
        const json_t *value = json_object_get(t->in, field);
        if ((value != NULL && !json_is_string(value)) ||
            console_hex(t->in, field, &content) != ERR_OK) {
            return ERR_USAGE;
        }
        t->files[i] = memfd_create("console", MFD_CLOEXEC);
        if (t->files[i] < 0 || fchmod(t->files[i], 0600) != 0) {
            return syserr("create a file in memory");
        }
        TRY(file_write(t->files[i], buf_bytes(&content)));
    }
    return ERR_OK;
}

/* Makes the names of the request's `labels` the file `in`. */
static enum err put_ids(struct console_task *t)
{
    BUF_SCOPED ids = { 0 };
    json_t *labels = json_object_get(t->in, "labels");
    for (void *at = json_object_iter(labels); at != NULL; at = json_object_iter_next(labels, at)) {
        uint8_t id[ID_SIZE];
        if (hex_to(json_object_iter_key(at), id, ID_SIZE) == ERR_OK) {
            TRY(buf_append(&ids, bytes_of_text(json_object_iter_key(at)), LIMIT_REST_BODY));
            TRY(buf_append(&ids, bytes_of_text("\n"), LIMIT_REST_BODY));
        }
    }
    console_put(t->in, "in", console_hex_of(buf_bytes(&ids)));
    return ERR_OK;
}

static bool takes_name(const struct action *a)
{
    return strstr(a->arguments, "name") != NULL;
}

/* Writes the action to the audit log: before it runs, and again with its `error` if it fails. */
static void record(struct console_task *t, const struct action *a, json_t *error, console_cb next)
{
    console_call(t, "console keys",
                 json_pack("{ss ss ss* sO*}", "keyring", console_text(t->in, "keyring"), "action",
                           a->name, "name", takes_name(a) ? console_text(t->in, "name") : NULL,
                           "error", error),
                 next);
}

static void on_failure_recorded(struct console_task *t, json_t *result)
{
    (void)result;
    console_cli_reply(t, t->held);
}

static void on_finished(struct console_task *t, json_t *result)
{
    const struct action *a = find_action(t->tail);
    json_t *error = json_object_get(result, "code");
    if (a != NULL && !t->succeeded && json_is_integer(error)) {
        t->held = json_incref(result);
        t->may_fail = true;
        record(t, a, error, on_failure_recorded);
    } else if (console_cli_succeeded(t, result) && a != NULL) {
        a->reply(t, result);
    }
}

static void on_challenge(struct console_task *t, json_t *result)
{
    const struct action *a = find_action(t->tail);
    BUF_SCOPED login = { 0 };
    enum err e = ERR_NOTFOUND;
    if (a != NULL) {
        e = console_identity_refresh(t->c->a, result);
    }
    if (e != ERR_OK) {
        console_fail(t, e, NULL, e == ERR_ROLE ? CONSOLE_UNASSIGNED : syserr_text(e));
    } else if (console_hex(t->in, "secret", &login) != ERR_OK ||
               console_hex(t->in, "ticket", &login) != ERR_OK ||
               login.size != ENVELOPE_TS + BLOB_TICKET_SIZE) {
        console_fail(t, ERR_TICKET_EXPIRED, NULL,
                     "the ticket or its secret is missing: log in to the keyring");
    } else {
        console_cli(t, command_line(t, a), buf_bytes(&login), on_finished);
    }
}

static void on_recorded(struct console_task *t, json_t *result)
{
    (void)result;
    console_call(t, "challenge", json_object(), on_challenge);
}

/* Labels are sealed, so sorting or searching them reads every key. If the browser accepts
 * `any_order`, a large keyring is read only to the row after the page. */
static void limit_reading(struct console_task *t, const char *keyring)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct paging *p = &t->paging;
    uint8_t id[ID_SIZE];
    (void)json_object_del(t->in, "first");
    if (strcmp(t->tail, "list") == 0 && json_is_true(json_object_get(t->in, "any_order")) &&
        p->search[0] == '\0' && store_view_open(t->c->a->store, &view) == ERR_OK &&
        query_keyring_by_label(view, keyring, id) == ERR_OK &&
        query_keyring(view, id, &row) == ERR_OK && row->object_count > SORTED_OBJECTS) {
        console_put(t->in, "first", json_integer((json_int_t)p->offset + (json_int_t)p->limit + 1));
        p->sort[0] = '\0';
        p->descending = false;
    }
}

void console_keys(struct console_task *t)
{
    const struct action *a = find_action(t->tail);
    const char *keyring = console_text(t->in, "keyring"), *name = console_text(t->in, "name");
    enum err e = ERR_NOTFOUND;
    if (a != NULL) {
        e = a->reply == reply_labels ? put_ids(t) : ERR_OK;
    }
    if (e == ERR_OK) {
        e = open_files(t, a->files);
    }
    if (a == NULL) {
        console_fail(t, ERR_NOTFOUND, NULL, "no such action");
    } else if (e != ERR_OK) {
        console_fail(t, e, NULL, e == ERR_USAGE ? "give the data in hexadecimal" : syserr_text(e));
    } else if (keyring[0] == '\0') {
        console_fail(t, ERR_USAGE, "keyring", "give the keyring's label");
    } else if (takes_name(a) && name[0] == '\0') {
        console_fail(t, ERR_USAGE, "name", "give the key's name");
    } else if (console_open_paging(t)) {
        /* A list includes what applications have just written at other members. */
        console_put(t->in, "linearizable", json_true());
        console_put(t->in, "transit", json_true()); /* without it, `app list` is not a client's */
        limit_reading(t, keyring);
        record(t, a, NULL, on_recorded);
    }
}

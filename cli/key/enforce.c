/* SPDX-License-Identifier: Apache-2.0 */
/* Has the core enforce the rules that existing keys show: the settings of named keys, and KMIP's
 * deactivation. Each key is one change, and a bound key needs none, so the command can be repeated.
 */
#include "cli/key/enforce.h"

#include <string.h>
#include <sys/param.h>

#include "cli/format.h"
#include "base/shell_word.h"
#include "cli/key/named.h"
#include "cli/key/reach.h"
#include "cli/key/summary.h"
#include "cli/table.h"
#include "client/cluster_version.h"
#include "client/link/virtual.h"
#include "client/named/change.h"
#include "client/named/restrict.h"
#include "client/named/stopped.h"
#include "proto/stored/kmip_state.h"

/* -- after `key config` -- */

struct warning {
    struct cli *s;
    bool of_first;
};

static void warn(void *arg, const struct named_stop *stop, const char *client, uint64_t last_s)
{
    struct warning *w = arg;
    char date[FORMAT_TIME_SIZE];
    format_time(last_s, date);
    (void)fprintf(w->s->err, CLI_WARNING "version %u is now %s, and ", stop->version,
                  restriction_use_name(stop->use));
    if (client != NULL) {
        (void)fprintf(w->s->err, "client '%s' used it at %s\n", client, date);
    } else {
        (void)fprintf(w->s->err, NAMED_STOPPED_MORE "\n", USE_CLIENTS, date);
    }
    w->of_first = w->of_first || stop->version == 1;
}

void key_warn_of_stopped(struct cli *s,
                         const struct record_store *store,
                         const struct ringkeep_named *key,
                         struct bytes stops)
{
    CLIENT_USES_SCOPED uses = { 0 };
    struct warning w = { s, false };
    char label[KEY_LABEL_SIZE];
    if (named_stopped_read(store, stops, &uses) != ERR_OK) {
        return; /* the change itself has succeeded */
    }
    named_stopped_each(&uses, stops, warn, &w);
    key_uses_warn(s, &uses);
    if (w.of_first) {
        key_part_label(key->name, key->latest_version, KEY_PART_KEY, label);
        output_clean(label);
        cli_note(s,
                 "in PKCS#11 the key's plain label is version 1, and the latest version has the "
                 "label '%s'",
                 label);
    }
}

/* -- --enforce -- */

struct binding {
    struct cli *s;
    struct record_store store;
    struct key_summaries keys;
    struct client_uses uses;
    const struct inventory_item *head; /* of the key in hand */
    bool binds;                        /* that key has needed a change */
    json_t *stopped;
    unsigned bound;
};
static void binding_drop(struct binding *b)
{
    key_summaries_drop(&b->keys);
    client_uses_drop(&b->uses);
    json_decref(b->stopped);
}

static const char *name_of(const struct inventory_item *head, char out[STORED_NAME_MAX + 1])
{
    if (head->name[0] == '\0') {
        return hex_from(bytes_of(head->id, ID_SIZE), out);
    }
    (void)snprintf(out, STORED_NAME_MAX + 1, "%s", head->name);
    output_clean(out);
    return out;
}

static void add_stopped(void *arg,
                        const struct named_stop *stop,
                        const char *client,
                        uint64_t last_s)
{
    const struct binding *b = arg;
    char name[STORED_NAME_MAX + 1], hex[2 * ID_SIZE + 1];
    (void)json_array_append_new(
        b->stopped, json_pack("{so?sssIssss?sI}", "label", json_string(name_of(b->head, name)),
                              "object", hex_from(bytes_of(stop->id, ID_SIZE), hex), "version",
                              (json_int_t)stop->version, "state", restriction_use_name(stop->use),
                              "client", client, "last_used", (json_int_t)last_s));
}

static enum err bind_settings(struct binding *b,
                              const struct record_store *store,
                              struct buf *stops,
                              bool *binds)
{
    struct named_configuration q = { .enforces = true,
                                     .dry_run = b->s->options.dry_run,
                                     .stops = stops };
    const enum err e = named_configure(store, b->head->name, &q, NULL);
    *binds = e == ERR_OK && q.binds;
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e); /* it is being created or deleted */
    return ERR_OK;
}

/* An HMAC secret follows the key of its version. */
static enum err bind_deactivation(struct binding *b,
                                  const struct record_store *store,
                                  const struct inventory_item *record,
                                  struct buf *stops,
                                  bool *binds)
{
    BUF_SCOPED value = { 0 };
    uint8_t id[ID_SIZE];
    const struct inventory_item *key =
        inventory_subject(record, id) ? inventory_find(&b->keys.inventory, id) : NULL;
    if (key == NULL || (!inventory_is_key(key) && key->kind != STORED_PUBLIC_KEY)) {
        return ERR_OK;
    }
    const enum err e = record_read_value(store, record->id, bytes_of(NULL, 0), &value);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (kmip_state_at(kmip_state_attributes(buf_bytes(&value)), named_now_s()) < KMIP_DEACTIVATED) {
        return ERR_OK;
    }
    for (const struct inventory_item *item = b->head; item != NULL; item = item->next) {
        const bool follows = key->part == KEY_PART_KEY && item->part == KEY_PART_HMAC &&
                             item->version == key->version;
        struct named_stop stop = { .version = MAX(item->version, 1),
                                   .use = RESTRICTION_DECRYPT_ONLY };
        struct restriction state = { 0 };
        const enum err read =
            item == key || follows ? record_read_state(store, item->id, &state) : ERR_NOTFOUND;
        REQUIRE(read == ERR_OK || read == ERR_NOTFOUND, read);
        if (read == ERR_NOTFOUND || (state.flags & RESTRICTION_DEACTIVATED) != 0) {
            continue;
        }
        if (!b->s->options.dry_run) {
            TRY(named_deactivate(store, item->id));
        }
        *binds = true;
        memcpy(stop.id, item->id, ID_SIZE);
        if ((restriction_effect(state.flags) & RESTRICTION_USE) == 0) {
            TRY(buf_append(stops, bytes_of(&stop, sizeof stop), SIZE_MAX));
        }
    }
    return ERR_OK;
}

static enum err bind_in(struct binding *b, const struct record_store *store)
{
    BUF_SCOPED stops = { 0 };
    bool binds = false;
    if (b->head->kind == STORED_KEY_STATE) {
        TRY(bind_settings(b, store, &stops, &binds));
    }
    for (const struct inventory_item *item = b->head; item != NULL; item = item->next) {
        if (item->kind == STORED_KMIP_STATE) {
            TRY(bind_deactivation(b, store, item, &stops, &binds));
        }
    }
    if (binds && !b->binds) {
        named_stopped_each(&b->uses, buf_bytes(&stops), add_stopped, b);
        b->binds = true;
    }
    return ERR_OK;
}

static enum err bind_in_keyring(void *arg, const struct keyring_visit *k)
{
    return bind_in(arg, &(struct record_store){ k->client, k->id });
}

/* An HA group reads a key in one keyring, where it may be bound although it is not in the others.
 */
static enum err bind_key(struct binding *b)
{
    const struct record_store *s = &b->store;
    b->binds = false;
    TRY(bind_in(b, s));
    if (client_is_virtual(s->client, s->keyring_id)) {
        TRY(client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, bind_in_keyring, b));
    }
    b->bound += b->binds ? 1 : 0;
    return ERR_OK;
}

/* NAME@N stands for its whole key, because the settings are the key's. */
static bool has_label(const struct inventory_item *head, const char *wanted)
{
    const struct key_label label = key_label_parse(bytes_of_text(wanted));
    if (head->kind == STORED_KEY_STATE && label.version != 0 &&
        bytes_equal(label.name, bytes_of_text(head->name))) {
        for (const struct inventory_item *item = head->next; item != NULL; item = item->next) {
            if (item->version == label.version) {
                return true;
            }
        }
    }
    return strcmp(head->name, wanted) == 0;
}

/* One key's refusal does not keep the others unbound. */
static enum err bind_all(struct binding *b, const char *wanted)
{
    char name[STORED_NAME_MAX + 1];
    bool found = wanted == NULL;
    for (size_t i = 0; i < b->keys.count; i++) {
        b->head = &b->keys.inventory.item[b->keys.order[i]];
        if (wanted != NULL && !has_label(b->head, wanted)) {
            continue;
        }
        found = true;
        const enum err e = bind_key(b);
        REQUIRE(e == ERR_OK || (wanted == NULL && err_class_of(e) == ERR_CLASS_CALLER),
                client_use_fail(b->s, e, "key config"));
        if (e != ERR_OK) {
            cli_warning(b->s, "key '%s' is not bound: %s: %s", name_of(b->head, name), err_text(e),
                        ringkeep_last_text());
            b->s->problem = true;
        }
    }
    if (!found) {
        return cli_error(b->s, ERR_NOTFOUND,
                         "key config: no key has the label '%.255s'; see 'ringkeep key list %s'",
                         wanted, SHELL_WORD(b->s->argument[0], "KEYRING"));
    }
    return ERR_OK;
}

static void print_stopped(struct cli *s, const void *arg)
{
    const struct binding *b = arg;
    static const char *const header[] = { "LABEL", "VERSION", "BECOMES", "CLIENT", "LAST USE" };
    struct table_layout t;
    table_begin(&t, header, sizeof header / sizeof header[0]);
    for (unsigned pass = 0; pass < 2; pass++) {
        size_t i;
        const json_t *row;
        if (pass == 1) {
            table_print_header(s, &t);
        }
        json_array_foreach(b->stopped, i, row)
        {
            const json_t *client = json_object_get(row, "client");
            char version[sizeof "4294967295"], date[FORMAT_TIME_SIZE];
            const json_t *label = json_object_get(row, "label");
            (void)snprintf(version, sizeof version, "%u",
                           (unsigned)json_integer_value(json_object_get(row, "version")));
            format_time((uint64_t)json_integer_value(json_object_get(row, "last_used")), date);
            const char *const cells[] = {
                json_string_value(json_is_string(label) ? label : json_object_get(row, "object")),
                version, json_string_value(json_object_get(row, "state")),
                json_is_string(client) ? json_string_value(client) : "(further clients)", date
            };
            if (pass == 0) {
                table_measure(&t, cells);
            } else {
                table_print_row(s->out, &t, cells);
            }
        }
    }
}

static void print_result(const struct binding *b)
{
    struct cli *s = b->s;
    json_t *all = json_pack("{sbsIsO}", "dry_run", s->options.dry_run, "keys", (json_int_t)b->bound,
                            "rows", b->stopped);
    key_uses_warn(s, &b->uses);
    if (s->options.dry_run) {
        (void)json_object_set_new(all, "would", json_sprintf("bind keys: %u", b->bound));
        key_reach_of_reading(s, &b->store, all);
    } else {
        key_reach_of_change(s, &b->store, all);
    }
    output_text(s, s->options.dry_run ? "would bind keys: %u\n" : "keys bound: %u\n", b->bound);
    if (json_array_size(b->stopped) > 0) {
        output_text(s, "These clients have recently used a version that %s:\n",
                    s->options.dry_run ? "would be restricted" : "is now restricted");
        output_section(s, print_stopped, b);
    }
    (void)output_layout(s, all, NULL);
}

enum err key_enforce(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t id[ID_SIZE];
    uint64_t since_s = 0;
    TRY(key_use_keyring(s, &c, id));
    __attribute__((cleanup(binding_drop))) struct binding b = {
        .s = s, .store = { c, id }, .uses.by_client = true, .stopped = json_array()
    };
    enum err e = client_rules_since(c, id, &since_s);
    if (e == ERR_OK && since_s == 0) {
        return cli_error(
            s, ERR_WRONG_STATE,
            "key config: the cluster cannot enforce these rules yet: upgrade all members, "
            "and end any hold with 'ringkeep cluster finalize'");
    }
    if (e == ERR_OK) {
        e = key_summaries_read(c, id, true, &b.keys);
    }
    if (e == ERR_OK) {
        e = client_uses_read(c, id, bytes_of(NULL, 0), &b.uses);
    }
    TRY(cli_checked_as(s, e, "key config"));
    const char *name = s->argument_count > 1 ? s->argument[1] : NULL;
    TRY(bind_all(&b, name));
    print_result(&b);
    return ERR_OK;
}

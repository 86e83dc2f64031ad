/* SPDX-License-Identifier: Apache-2.0 */
/* The commands `key deleted`, `key undelete` and `key purge`. */
#include "cli/key/deleted.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/shell_word.h"
#include "base/utc.h"
#include "cli/format.h"
#include "cli/key/selection.h"
#include "cli/key/signs.h"
#include "cli/key/template.h"
#include "client/ha/undelete.h"
#include "client/transit/purge_report.h"
#include "proto/policy.h"
#include "proto/stored/kmip_state.h"

static void advise(struct cli *s, const struct record_store *store, const char *key)
{
    struct ringkeep_policies p;
    const char *keyring = SHELL_WORD(s->argument[0], "KEYRING");
    const char *role = "";
    if (ringkeep_policies(store->client, store->keyring_id, &p) != ERR_OK ||
        p.keyring[POLICY_KEY_GRACE_DAYS] == 0) {
        return;
    }
    if (s->options.role != NULL ||
        ringkeep_login_role(store->client, store->keyring_id) != RINGKEEP_ROLE_KRCO) {
        role = " --role krco";
    }
    const unsigned days = p.keyring[POLICY_KEY_GRACE_DAYS];
    cli_remark(s, "to undo this within %u day%s, run: ringkeep key undelete %s %s%s", days,
               days == 1 ? "" : "s", keyring, key, role);
    cli_remark(s, "to erase it now, run: ringkeep key purge %s %s%s", keyring, key, role);
}

void key_deleted_advise_id(struct cli *s,
                           const struct record_store *store,
                           const uint8_t id[ID_SIZE])
{
    char hex[2 * ID_SIZE + 1];
    advise(s, store, hex_from(bytes_of(id, ID_SIZE), hex));
}

void key_deleted_advise_versions(struct cli *s, const struct record_store *store, const char *name)
{
    const char *key = SHELL_WORD(name, "LABEL");
    char versions[SHELL_WORD_MAX + sizeof "@"];
    (void)snprintf(versions, sizeof versions, "%s@", key);
    advise(s, store, versions);
}

/* The destroyed objects of the highest rank bring the others back with them. */
enum rank { RANK_KEPT, RANK_RECORD, RANK_COMPANION, RANK_KEY, RANK_NAMED_KEY };

static enum rank rank_of(const struct inventory_item *item)
{
    if ((item->tag & (NAMED_IGNORED | NAMED_CONTEXT)) != 0) {
        return RANK_KEPT;
    }
    if (stored_is_record(item->kind)) {
        return item->kind == STORED_KEY_STATE ? RANK_NAMED_KEY : RANK_RECORD;
    }
    const bool is_hmac = key_label_parse(bytes_of_text(item->name)).hmac;
    return inventory_is_key(item) && !is_hmac ? RANK_KEY : RANK_COMPANION;
}

void key_deleted_advise(struct cli *s, const struct record_store *store, const struct inventory *v)
{
    enum rank top = RANK_RECORD;
    uint8_t id[ID_SIZE];
    if (s->options.all_objects) {
        advise(s, store, "LABEL");
        return;
    }
    for (size_t i = 0; i < v->count; i++) {
        top = MAX(top, rank_of(&v->item[i]));
    }
    for (size_t i = 0; i < v->count; i++) {
        if (rank_of(&v->item[i]) == top) {
            deleted_shown_id(&v->item[i], id);
            key_deleted_advise_id(s, store, id);
        }
    }
}

/* -- rows -- */

static json_t *time_of(uint64_t unix_s)
{
    char text[32];
    (void)utc_format(unix_s, UTC_RFC3339, text, sizeof text);
    return json_string(text);
}

/* Only the first application to use a KMIP name gets it as a label. */
static void add_kmip_fields(const struct inventory_item *head, json_t *row)
{
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        if (item->kind == STORED_KMIP_STATE) {
            const struct bytes state = kmip_state_attributes(buf_bytes(&item->value));
            const struct bytes name =
                                   ttlv_find(kmip_state_value(state, "Name"), TAG_NAME_VALUE).value,
                               owner = kmip_state_value(state, KMIP_STATE_OWNER).value;
            if (name.size > 0) {
                (void)json_object_set_new(row, "kmip_name", json_string(format_label(name)));
            }
            if (owner.size > 0) {
                (void)json_object_set_new(row, "kmip_owner", json_string(format_label(owner)));
            }
        }
    }
}

static enum err add_row(const struct ha_undeletion *x,
                        unsigned member,
                        const struct inventory_item *head,
                        json_t *rows)
{
    const struct deleted_set *d = &x->at[member].set;
    char hex[2 * ID_SIZE + 1];
    uint8_t id[ID_SIZE];
    uint64_t until_s = UINT64_MAX;
    int objects = 0;
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        if (!deleted_of(d, item)->earlier) {
            objects++;
            if (item == head || !stored_is_record(item->kind)) {
                until_s = MIN(until_s, deleted_of(d, item)->until_s);
            }
        }
    }
    const char *label = format_label(bytes_of_text(head->name));
    deleted_shown_id(head, id);
    json_t *row =
        json_pack("{so?sssssisososs*}", "label", json_string(label), "kind",
                  head->kind == STORED_KEY_STATE ? "named key" : stored_row(head->kind)->noun,
                  "object", hex_from(bytes_of(id, ID_SIZE), hex), "objects", objects, "deleted",
                  time_of(deleted_of(d, head)->deleted_s), "until", time_of(until_s), "member",
                  x->group != NULL ? x->group->member[member].name : NULL);
    REQUIRE(json_array_append_new(rows, row) == 0, ERR_NOMEM);
    add_kmip_fields(head, row);
    return ERR_OK;
}

static enum err add_rows(const struct ha_undeletion *x, unsigned member, json_t *rows)
{
    const struct deleted_set *d = &x->at[member].set;
    DELETED_EACH (d, item) {
        if (deleted_of(d, item)->selected && deleted_is_listed(item)) {
            TRY(add_row(x, member, item, rows));
        }
    }
    return ERR_OK;
}

static const char *cell(const json_t *rows, size_t i, const char *name)
{
    return json_string_value(json_object_get(json_array_get(rows, i), name));
}

static enum err print_table(struct cli *s, json_t *result)
{
    static const struct output_column columns[] = {
        { "LABEL", "label" },         { "KIND", "kind" },       { "OBJECT", "object" },
        { "DELETED", "deleted" },     { "UNTIL", "until" },     { "MEMBER", "member" },
        { "KMIP NAME", "kmip_name" }, { "OWNER", "kmip_owner" }
    };
    struct output_column shown[sizeof columns / sizeof columns[0]];
    size_t count = 0;
    const json_t *rows = json_object_get(result, "rows");
    if (json_array_size(rows) == 0) {
        cli_remark(s, "the keyring has no deleted keys");
        return ERR_OK;
    }
    for (size_t c = 0; c < sizeof columns / sizeof columns[0]; c++) {
        size_t i = 0;
        while (i < json_array_size(rows) && cell(rows, i, columns[c].field) == NULL) {
            i++;
        }
        if (i < json_array_size(rows)) {
            shown[count++] = columns[c];
        }
    }
    return output_columns(s, rows, shown, count);
}

static void print_names(struct cli *s, const char *verb, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *member = cell(rows, i, "member"), *label = cell(rows, i, "label");
        const char *owner = cell(rows, i, "kmip_owner"), *name = cell(rows, i, "kmip_name");
        label = name != NULL ? name : label;
        cli_remark(s, "%s %s %s '%s'%s%s%s%s", verb, cell(rows, i, "kind"), cell(rows, i, "object"),
                   label != NULL ? label : "?", owner != NULL ? " of " : "",
                   owner != NULL ? owner : "", member != NULL ? " in " : "",
                   member != NULL ? member : "");
    }
}

static void print_backups(struct cli *s, const json_t *report)
{
    const json_t *members = json_object_get(report, "members");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i), *names = json_object_get(m, "backups");
        const char *member = format_field(m, "member"), *keyring = format_field(m, "keyring");
        const char *of = keyring[0] != '\0' ? " of " : "";
        for (size_t n = 0; n < json_array_size(names); n++) {
            cli_remark(s, "member %s%s%s has the backup %s", member, of, keyring,
                       json_string_value(json_array_get(names, n)));
        }
        if (json_object_get(m, "unknown") != NULL) {
            cli_warning(s, "the backups of member %s%s%s are unknown: it %s", member, of, keyring,
                        format_field(m, "unknown"));
        }
    }
    if (report != NULL) {
        cli_remark(s, "%s", format_field(report, "summary"));
        cli_note(s, PURGE_REPORT_LIMITS);
    }
}

static enum err print_purged(struct cli *s, json_t *result)
{
    const json_t *report = json_object_get(result, "purge");
    print_backups(s, report);
    output_text(s, "purged %s\n", format_field(report, "purged"));
    return ERR_OK;
}

static enum err print_done(struct cli *s, json_t *result)
{
    print_names(s, command_is(s->command, "key purge") ? "purged" : "undeleted",
                json_object_get(result, "rows"));
    print_backups(s, json_object_get(result, "purge"));
    return output_ok(s);
}

/* -- commands -- */

enum action { ACTION_LIST, ACTION_UNDELETE, ACTION_PURGE };

static void add_uses(struct loss *l, const struct undeletion *u)
{
    BUF_SCOPED ids = { 0 };
    DELETED_EACH (&u->set, item) {
        if (deleted_of(&u->set, item)->selected &&
            buf_append(&ids, bytes_of(item->id, ID_SIZE), u->set.v.count * ID_SIZE) != ERR_OK) {
            return;
        }
    }
    key_uses_add_sign(l, &u->store, buf_bytes(&ids));
}

static bool proceeds(const struct key_copy *k,
                     const struct ha_undeletion *x,
                     const json_t *rows,
                     enum err *e)
{
    struct cli *s = k->s;
    const bool purges = x->at[0].purges, all = s->options.all_objects;
    struct loss loss = { .given = s->argument[0], .keyring = s->argument[0], .target = "keyring" };
    if (!all) {
        loss = key_signs_begin(s, 1, cell(rows, 0, "label"));
    }
    loss.warnings = k->warnings;
    for (unsigned i = 0; purges && i < x->count && loss.signs[0] == '\0'; i++) {
        add_uses(&loss, &x->at[i]);
    }
    if (s->options.dry_run || loss.signs[0] != '\0') {
        print_names(s, "selected", rows);
    }
    return loss_proceeds(s, &loss, e, "%s %zu of the deleted keys and objects",
                         purges ? "purge" : "undelete", json_array_size(rows));
}

/* The purge has succeeded, whatever becomes of its report. Of several keys, the report covers the
 * one that was created first. */
static void report_purge(struct cli *s,
                         const struct record_store *store,
                         const struct ha_undeletion *x,
                         json_t **out)
{
    const struct undeletion *u = x->first != NULL ? x->first : x->at;
    const struct inventory_item *first = NULL;
    uint64_t handle = UINT64_MAX;
    DELETED_EACH (&u->set, item) {
        const struct deleted_object *o = deleted_of(&u->set, item);
        if (o->selected && o->handle < handle) {
            first = item->head;
            handle = o->handle;
        }
    }
    if (first != NULL && purge_report_read(store, first->id, out) != ERR_OK) {
        cli_warning(s, "it is not known which backups hold the key: ask again with 'ringkeep key "
                       "deleted' and its name or id");
    }
}

/* `key deleted KEYRING KEY`. A named key is found by its name, through the id of its record. */
static enum err ask_again(struct cli *s)
{
    uint8_t keyring_id[ID_SIZE], id[ID_SIZE];
    CLIENT_SCOPED *c = NULL;
    json_t *report = NULL;
    TRY(key_use_keyring(s, &c, keyring_id));
    const struct record_store store = { c, keyring_id };
    record_id_of_key(s->argument[1], id);
    enum err e = purge_report_read(&store, id, &report);
    if (e == ERR_NOTFOUND && hex_to(s->argument[1], id, ID_SIZE) == ERR_OK) {
        e = purge_report_read(&store, id, &report);
    }
    if (e == ERR_NOTFOUND) {
        return cli_error(s, e,
                         "the cluster remembers no purge of this key: give an ordinary key by its "
                         "object id, or omit the key to list those in their grace period");
    }
    TRY(cli_checked(s, e));
    return output_layout(s, json_pack("{so}", "purge", report), print_purged);
}

static enum err perform(
    struct key_copy *k, enum action action, struct bytes names, json_t *rows, json_t **report)
{
    uint8_t id[ID_SIZE];
    CLIENT_SCOPED *c = NULL;
    HA_UNDELETION_SCOPED x = { 0 };
    struct cli *s = k->s;
    TRY(key_use_keyring(s, &c, id));
    const struct undeletion request = { .store = { c, id },
                                        .purges = action == ACTION_PURGE,
                                        .label = s->options.label,
                                        .names = names,
                                        .warn = k->x.report,
                                        .arg = k };
    enum err e = ha_undeletion_plan(&x, &request, s->argument_count > 1 ? s->argument[1] : NULL);
    for (unsigned i = 0; e == ERR_OK && i < x.count; i++) {
        e = add_rows(&x, i, rows);
    }
    if (e == ERR_OK && action != ACTION_LIST) {
        if (!proceeds(k, &x, rows, &e)) {
            return e;
        }
        e = ha_undeletion_run(&x);
    }
    if (e == ERR_OK && action == ACTION_PURGE) {
        report_purge(s, &request.store, &x, report);
    }
    return cli_checked(s, e);
}

static enum err run(struct cli *s, enum action action, struct bytes names)
{
    json_auto_t *rows = json_array(), *report = NULL;
    KEY_COPY_SCOPED k;
    key_copy_init(&k, s, STORED_RESTORE);
    TRY(perform(&k, action, names, rows, &report));
    if (action != ACTION_LIST && s->options.dry_run) {
        return ERR_OK;
    }
    return output_layout(
        s, json_pack("{sOsOsO*}", "rows", rows, "warnings", k.warnings, "purge", report),
        action == ACTION_LIST ? print_table : print_done);
}

enum err cli_key_deleted(struct cli *s)
{
    return s->argument_count > 1 ? ask_again(s) : run(s, ACTION_LIST, bytes_of(NULL, 0));
}

enum err cli_key_undelete(struct cli *s)
{
    BUF_SCOPED names = { 0 };
    TRY(key_template_names(s, &names));
    return run(s, ACTION_UNDELETE, buf_bytes(&names));
}

enum err cli_key_purge(struct cli *s)
{
    if (s->options.all_objects == (s->argument_count > 1)) {
        return cli_error(s, ERR_USAGE, "key purge requires either a key or --all-objects");
    }
    return run(s, ACTION_PURGE, bytes_of(NULL, 0));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a command's key argument to the key's objects, destroys them, and reports on copies. */
#include "cli/key/selection.h"

#include <string.h>

#include "cli/key/kmip_name.h"
#include "cli/key/owner.h"
#include "client/named/destroy.h"
#include "client/named/shared.h"
#include "client/transaction.h"

static enum err select_ordinary(struct cli *s,
                                const struct record_store *store,
                                bool to_destroy,
                                struct inventory *v)
{
    KEY_MATCH_SCOPED m = { .class = { UINT64_MAX, UINT64_MAX },
                           .unlisted = to_destroy,
                           .rows = json_array() };
    enum err e = ERR_NOMEM;
    if (m.rows != NULL) {
        e = key_match_with_related(s, store->client, store->keyring_id, &m,
                                   to_destroy ? "destroyed" : "done");
    }
    json_decref(m.rows);
    TRY(e);
    TRY(cli_checked(s, named_gather_objects(store, bytes_of(m.found, m.count * ID_SIZE), v)));
    const struct entry_store entries = key_entry_store(s, store->client, store->keyring_id, NULL);
    for (size_t i = 0; i < v->count; i++) {
        if (inventory_is_key(&v->item[i])) {
            TRY(cli_checked(s, entry_warn_of_other_labels(&entries, v->item[i].id, v)));
        }
    }
    return ERR_OK;
}

enum err key_select(struct cli *s,
                    const struct record_store *store,
                    bool to_destroy,
                    struct inventory *v)
{
    char name[STORED_NAME_MAX + 1] = "";
    if (s->options.all_objects) {
        return cli_checked(s, named_gather_all(store, v));
    }
    const struct key_label label = key_label_parse(bytes_of_text(s->argument[1]));
    if (!label.hmac && label.name.size < sizeof name) {
        memcpy(name, label.name.data, label.name.size);
        const enum err e = named_gather_key(store, name, label.version, v);
        if (e != ERR_NOTFOUND && e != ERR_KEY_VERSION && e != ERR_BAD_CONTENT) {
            TRY(cli_checked(s, e));
            return key_kmip_check_unique(s, store, name);
        }
        inventory_drop(v);
    }
    return select_ordinary(s, store, to_destroy, v);
}

enum err key_select_outgoing(struct cli *s, struct named_copy *x, struct inventory *v)
{
    TRY(key_select(s, &x->from, false, v));
    for (size_t i = 0; i < v->count && !s->options.all_objects; i++) {
        struct inventory_item *item = &v->item[i];
        if (named_is_selected(item) && (item->tag & NAMED_GUARDED) != 0) {
            enum err e = ERR_KEY_GUARDED;
            if (item->kind == STORED_BOUND_KEY) {
                e = ERR_KEY_BOUND;
            }
            output_clean(item->name);
            return cli_error(s, e, "%s: '%s': %s", s->command->name, item->name, err_text(e));
        }
    }
    return cli_checked(s, named_copy_filter(x, v));
}

/* -- destroying -- */

struct destruction {
    struct cli *s;
    const struct record_store *store;
    const struct inventory *v;
    size_t absent;
    bool reported;
};

static enum err destroy_one(void *arg, const struct inventory_item *item)
{
    struct destruction *d = arg;
    struct ringkeep_client *c = d->store->client;
    struct key_owned k = { .key.object_id = item->id };
    if ((item->tag & NAMED_ASSIGNED) != 0) {
        const enum err refusal = key_owner_authorize(d->s, c, d->store->keyring_id, &k);
        d->reported = refusal != ERR_OK;
        TRY(refusal);
    }
    const enum err e = (enum err)ringkeep_destroy_key(c, d->store->keyring_id, &k.key);
    if (e == ERR_NOTFOUND) {
        d->absent++;
    }
    return e;
}

static enum err destroy_all(void *arg)
{
    struct destruction *d = arg;
    d->absent = 0;
    if (!d->s->options.all_objects) {
        TRY(named_keep_unshared(d->store, d->v, d->s->argument[1]));
    }
    TRY(named_destroy_items(d->store, d->v, destroy_one, d));
    if (transaction_is_staging(d->store) || d->s->options.all_objects) {
        return ERR_OK;
    }
    /* Between single writes, an undeletion may have returned a key without its other parts. */
    for (const struct inventory_item *item = d->v->item; item < d->v->item + d->v->count; item++) {
        if (inventory_is_key(item) && (item->tag & (NAMED_IGNORED | NAMED_CONTEXT)) == 0) {
            TRY(transaction_require(d->store, item->id, false));
        }
    }
    return ERR_OK;
}

enum err key_destroy_selected(struct cli *s,
                              const struct record_store *store,
                              struct inventory *v,
                              const char *what,
                              bool repeats)
{
    struct destruction d = { .s = s, .store = store, .v = v };
    const struct transaction t = { .store = *store,
                                   .build = destroy_all,
                                   .arg = &d,
                                   .objects = v->count,
                                   .if_large = TRANSACTION_SINGLY };
    enum err e = named_spare_revocations(store, v);
    if (e == ERR_OK) {
        e = transaction_run(&t);
    }
    if (e == ERR_OK && d.absent == v->count && s->argument_count > 1) {
        return key_match_none(s, s->argument[1]); /* the given object id does not exist */
    }
    if (e == ERR_OK || d.reported || (e == ERR_CONFLICT && repeats)) {
        return e;
    }
    return client_use_fail(s, e, what);
}

/* -- reports -- */

static void on_report(void *arg, const char *text)
{
    const struct key_copy *k = arg;
    char line[KEY_NAMES];
    (void)snprintf(line, sizeof line, "%s", text);
    output_clean(line);
    cli_warning(k->s, "%s", line);
    (void)json_array_append_new(k->warnings, json_string(line));
}

void key_copy_init(struct key_copy *k, struct cli *s, enum stored_operation operation)
{
    *k = (struct key_copy){ .x = { .operation = operation, .report = on_report, .arg = k },
                            .s = s,
                            .warnings = json_array() };
    k->x.purged = NAMED_PURGED_RETURN;
}

void key_copy_drop(struct key_copy *k)
{
    json_decref(k->warnings);
}

json_t *key_copy_result(struct key_copy *k, json_t *result)
{
    k->s->problem = k->s->problem || k->x.problems > 0;
    (void)json_object_set_new(result, "complete", json_boolean(k->x.problems == 0));
    (void)json_object_set(result, "warnings", k->warnings);
    return result;
}

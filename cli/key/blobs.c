/* SPDX-License-Identifier: Apache-2.0 */
/* The commands `key extract`, `key insert`, `key clone` and `keyring rollover`. */
#include <string.h>

#include "base/file.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "cli/attempts.h"
#include "cli/key/deleted.h"
#include "cli/key/refusal.h"
#include "cli/key/selection.h"
#include "cli/key/signs.h"
#include "cli/location_warning.h"
#include "client/named/destroy.h"
#include "client/named/shared.h"
#include "client/transfer.h"
#include "proto/password.h"
#include "proto/role.h"

/* -- passwords -- */

struct passwords {
    size_t count;
    struct cli_password text[LIMIT_SHARES];
    struct ringkeep_password list[LIMIT_SHARES];
};

WIPE_FUNCTION(passwords_wipe, struct passwords)
#define PASSWORDS_SCOPED __attribute__((cleanup(passwords_wipe))) struct passwords

/* Reads the blob's passwords from the given files, or else prompts for `prompts` of them. */
static enum err read_passwords(struct cli *s, size_t prompts, struct passwords *p)
{
    const size_t files = s->options.blob_pin_count;
    p->count = files > 0 ? files : prompts;
    if (p->count > LIMIT_SHARES) {
        return cli_error(s, ERR_USAGE, "a blob takes at most %u passwords", LIMIT_SHARES);
    }
    for (size_t i = 0; i < p->count; i++) {
        PASSWORD_SCOPED given = { .size = 0 };
        char what[64];
        (void)snprintf(what, sizeof what, "blob password %zu of %zu", i + 1, p->count);
        if (files > 0) {
            TRY(password_read_file(s, s->options.blob_pin[i], &given));
        } else {
            TRY(password_get(s, "blob", what, false, &given));
        }
        p->list[i].data = p->text[i].data;
        p->list[i].size = password_text(bytes_of(given.data, given.size), p->text[i].data);
    }
    return ERR_OK;
}

static enum err read_needed(struct cli *s, size_t count, unsigned *out)
{
    size_t needed = count;
    if (s->options.need != NULL) {
        needed = decimal_lenient_or(s->options.need, count, 0);
    }
    if (s->options.need != NULL && needed == 0) {
        return cli_error(s, ERR_USAGE, "--need must be from 1 to the number of passwords, %zu",
                         count);
    }
    *out = (unsigned)needed;
    return ERR_OK;
}

/* -- extract and insert -- */

static enum err destroy_extracted(struct cli *s,
                                  const struct record_store *store,
                                  struct inventory *v)
{
    if (file_sync_name(s->options.out) != ERR_OK) {
        return cli_error(s, ERR_IO, "%s; nothing was destroyed", syserr_text(ERR_IO));
    }
    return key_destroy_selected(
        s, store, v, "key extract: keep the blob, which is complete; destroying its objects failed",
        false);
}

/* Deselects every object of a guarded key, so that --destroy leaves that key complete. */
static void spare_guarded_keys(struct inventory *v)
{
    for (size_t i = 0; i < v->count; i++) {
        struct inventory_item *item = v->item[i].head;
        if ((v->item[i].tag & NAMED_GUARDED) != 0 && (item->tag & NAMED_CONTEXT) == 0) {
            for (; item != NULL; item = item->next) {
                item->tag |= NAMED_CONTEXT;
            }
        }
    }
}

static bool extraction_proceeds(const struct key_copy *k, const struct inventory *v, enum err *e)
{
    BUF_SCOPED ids = { 0 };
    struct cli *s = k->s;
    struct loss loss = { .name = s->argument[0], .target = "keyring" };
    if (!s->options.all_objects) {
        loss = key_signs_begin(s, 1, s->argument[1]);
    }
    loss.warnings = k->warnings;
    if (s->options.destroy) {
        const char *risk = output_location_risk(s->options.out);
        if (risk != NULL) {
            loss_add_sign(&loss, "the blob may be the only copy, and will be %s", risk);
        }
        if (named_selected_ids(v, &ids) == ERR_OK) {
            key_signs_add(&loss, &k->x.from, buf_bytes(&ids));
        }
        if (risk == NULL) { /* nobody misses a lost blob until the grace period has ended */
            key_signs_add_grace(&loss, &k->x.from);
        }
    }
    return loss_proceeds(s, &loss, e, "extract %zu object%s into %s%s", k->x.objects,
                         k->x.objects == 1 ? "" : "s", s->options.out,
                         s->options.destroy ? ", then destroy them in the keyring" : "");
}

static enum err fail_to_extract(struct cli *s, const struct inventory *v, int e)
{
    if (e == ERR_BLOB_SIZE && !s->options.all_objects && v->item->kind == STORED_KEY_STATE) {
        return cli_error(
            s, ERR_BLOB_SIZE,
            "key extract: '%s' is too large for one blob, so nothing was changed; extract each "
            "version as NAME@N, or use 'ringkeep partition archive backup'",
            s->argument[1]);
    }
    return cli_checked(s, e);
}

/* Fails before the announcement if the extraction would fail after it. */
static enum err check_extraction(const struct key_copy *k,
                                 const struct inventory *v,
                                 const struct ringkeep_extraction *with)
{
    const struct record_store *from = &k->x.from;
    enum err e = client_extraction_check(with);
    REQUIRE(e == ERR_OK, fail_to_extract(k->s, v, e));
    e = key_refusal_of_extraction(from, v);
    if (e != ERR_OK && !k->s->options.dry_run) { /* the audit log must get the core's own refusal */
        uint8_t unused[LIMIT_BLOB];
        size_t size = sizeof unused;
        e = (enum err)ringkeep_extract(from->client, from->keyring_id, with, unused, &size);
    }
    REQUIRE(e == ERR_OK, fail_to_extract(k->s, v, e));
    return cli_file_check_new(k->s, k->s->options.out);
}

static enum err extract_selected(struct key_copy *k,
                                 struct inventory *v,
                                 struct ringkeep_extraction with,
                                 size_t *size)
{
    struct cli *s = k->s;
    struct ringkeep_key keys[LIMIT_CONTAINER_OBJECTS + 1] = { 0 };
    uint8_t blob[LIMIT_BLOB];
    if (s->options.destroy) {
        spare_guarded_keys(v);
        TRY(cli_checked(s, named_check_deletions(&k->x.from, v)));
        TRY(cli_checked(s, named_check_destroyable(v)));
        if (!s->options.all_objects) {
            TRY(cli_checked(s, named_check_unshared(&k->x.from, v, s->argument[1])));
        }
    }
    for (size_t i = 0; i < v->count && with.count <= LIMIT_CONTAINER_OBJECTS; i++) {
        if (named_is_selected(&v->item[i])) {
            keys[with.count++].object_id = v->item[i].id;
        }
    }
    with.objects = keys;
    k->x.objects = with.count;
    TRY(check_extraction(k, v, &with));
    enum err stopped = ERR_OK;
    if (!extraction_proceeds(k, v, &stopped)) {
        return stopped;
    }
    *size = sizeof blob;
    const int e = ringkeep_extract(k->x.from.client, k->x.from.keyring_id, &with, blob, size);
    REQUIRE(e == ERR_OK, fail_to_extract(s, v, e));
    /* Never overwrite: an existing file may be the only copy of another key. */
    return cli_file_write(s, s->options.out, bytes_of(blob, *size), 0600, false);
}

enum err cli_key_extract(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORDS_SCOPED p = { 0 };
    INVENTORY_SCOPED v = { 0 };
    KEY_COPY_SCOPED k = { 0 };
    uint8_t id[ID_SIZE];
    size_t size = 0;
    unsigned needed = 0;
    if (s->options.out == NULL || s->options.all_objects == (s->argument_count > 1)) {
        return cli_error(s, ERR_USAGE,
                         "key extract requires --out FILE, and either a key or --all-objects");
    }
    TRY(read_passwords(s, 0, &p));
    TRY(read_needed(s, p.count, &needed));
    TRY(key_use_keyring(s, &c, id));
    key_copy_init(&k, s, STORED_ARCHIVE);
    k.x.from = (struct record_store){ c, id };
    TRY(key_select_outgoing(s, &k.x, &v));
    TRY(extract_selected(&k, &v, (struct ringkeep_extraction){ NULL, 0, p.list, p.count, needed },
                         &size));
    if (s->options.dry_run) {
        return ERR_OK;
    }
    if (s->options.destroy) {
        TRY(destroy_extracted(s, &k.x.from, &v));
        key_deleted_advise(s, &k.x.from, &v);
    }
    json_t *counts = json_pack("{sisi}", "objects", (int)k.x.objects, "bytes", (int)size);
    return output_result(s, key_copy_result(&k, counts), "extracted %s%zu object%s (%zu bytes)\n",
                         s->options.destroy ? "and destroyed " : "", k.x.objects,
                         k.x.objects == 1 ? "" : "s", size);
}

static bool on_inserted(void *arg, const struct ringkeep_object *o)
{
    struct key_listing *l = ((struct key_copy *)arg)->arg;
    if (o->handle == 0) {
        cli_note(l->s, "a session object in the blob is not stored, and ends with this command; "
                       "keep the blob");
    }
    return key_listing_object(l, o);
}

/* A copy that stored something else is only incomplete. */
static enum err check_labels(struct cli *s, const struct named_copy *x)
{
    REQUIRE(x->labels_taken == 0 || x->objects > 0,
            cli_error(s, ERR_EXISTS,
                      "%s: the label is taken, so no key was stored; use another keyring, or first "
                      "relabel or destroy the key that has it",
                      s->command->name));
    return ERR_OK;
}

enum err cli_key_insert(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORDS_SCOPED p = { 0 };
    BUF_SCOPED blob = { 0 };
    KEY_COPY_SCOPED k = { 0 };
    struct ringkeep_blob_info info = { 0 };
    uint8_t id[ID_SIZE];
    TRY(cli_file_read(s, s->argument[1], (size_t)2 * LIMIT_BLOB, &blob));
    TRY(cli_checked(s, ringkeep_blob_info(blob.data, blob.size, &info)));
    TRY(read_passwords(s, info.needed, &p));
    TRY(key_use_keyring(s, &c, id));
    const struct ringkeep_insertion with = { blob.data, blob.size, p.list, p.count, 0 };
    struct key_listing l = key_listing_begin(s);
    key_copy_init(&k, s, STORED_ARCHIVE);
    k.x.to = (struct record_store){ c, id };
    k.x.stored = on_inserted;
    k.arg = &l;
    k.x.keeps_labels_unique = true;
    enum err e = named_copy_blob(&k.x, &with);
    key_listing_flush(&l);
    e = cli_checked(s, e);
    if (e == ERR_OK) {
        e = check_labels(s, &k.x);
    }
    if (e == ERR_OK) {
        e = output_layout(s, key_copy_result(&k, json_pack("{sO?}", "rows", l.rows)), NULL);
    }
    json_decref(l.rows);
    return e;
}

/* -- the masking key -- */

static void show_masking(struct cli *s, const struct ringkeep_masking_status *m)
{
    char hex[2][2 * ID_SIZE + 1];
    const char *current = NULL;
    if (m->keys > 0) {
        current = hex_from(bytes_of(m->id[0], ID_SIZE), hex[0]);
    }
    const char *previous = NULL;
    if (m->keys > 1) {
        previous = hex_from(bytes_of(m->id[1], ID_SIZE), hex[1]);
    }
    output_text(s, "masking key: %s\n",
                current != NULL ? current : "none; the first extraction creates it");
    if (previous != NULL) {
        output_text(s,
                    "previous key: %s\nnext: insert and extract every blob again, then run "
                    "ringkeep keyring rollover end KEYRING\n",
                    previous);
    }
    (void)output_values(s, "{ss?ss?}", "masking_key", current, "previous_key", previous);
}

static bool rollover_proceeds(struct cli *s,
                              const struct record_store *store,
                              bool start,
                              enum err *e)
{
    struct ringkeep_masking_status m = { 0 };
    struct loss loss = { .name = s->argument[1] };
    const enum err failure =
        (enum err)ringkeep_masking_status(store->client, store->keyring_id, &m);
    if (s->options.dry_run && failure != ERR_OK) {
        *e = cli_checked(s, failure);
        return false;
    }
    if (s->options.dry_run && start == (m.keys > 1)) {
        *e = cli_error(s, ERR_MASKING_STATE, "keyring rollover: %s rollover is in progress",
                       start ? "another" : "no");
        return false;
    }
    const enum err refusal = key_refusal_of_rollover(store, start);
    if (refusal != ERR_OK && s->options.dry_run) {
        *e = cli_checked(s, refusal);
        return false;
    }
    if (refusal != ERR_OK) {
        return true; /* no loss to announce, but the audit log must get the core's own refusal */
    }
    if (start) {
        return loss_proceeds(s, &loss, e, "create a new masking key; existing blobs still open");
    }
    if (m.keys > 1) {
        loss_add_sign(&loss, "a key that exists only in an earlier blob is lost, unless you have "
                             "inserted and extracted it again since the rollover started");
    }
    return loss_proceeds(s, &loss, e,
                         "erase the previous masking key; blobs extracted before the "
                         "start of the rollover no longer open");
}

enum err cli_keyring_rollover(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct ringkeep_masking_status m = { 0 };
    uint8_t id[ID_SIZE];
    const bool start = strcmp(s->argument[0], "start") == 0;
    const bool end = strcmp(s->argument[0], "end") == 0;
    if (!start && !end && strcmp(s->argument[0], "status") != 0) {
        return cli_error(s, ERR_USAGE, "usage: ringkeep keyring rollover start|status|end KEYRING");
    }
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->argument[1], id));
    TRY(client_use_login(s, c, id));
    if (start || end) {
        enum err e = ERR_OK;
        if (!rollover_proceeds(s, &(struct record_store){ c, id }, start, &e)) {
            return e;
        }
        TRY(cli_checked(s, ringkeep_masking_rollover(c, id, start)));
    }
    TRY(cli_checked(s, ringkeep_masking_status(c, id, &m)));
    show_masking(s, &m);
    return ERR_OK;
}

/* -- clone -- */

static enum err open_target(struct cli *s, struct ringkeep_client **c, uint8_t id[ID_SIZE])
{
    PASSWORD_SCOPED p = { .size = 0 };
    if (s->options.target_config != NULL) {
        s->options.config = s->options.target_config;
    }
    TRY(client_use_open(s, c));
    TRY(client_use_keyring(s, *c, s->options.to, id));
    TRY(password_get(s, "target", "target keyring's password", false, &p));
    const enum err e = (enum err)ringkeep_login(*c, id, ROLE_KRCO, p.data, p.size);
    if (e == ERR_OK) {
        return e;
    }
    return attempts_fail(s, *c, id, ROLE_KRCO, e, "login to the target");
}

/* Warns if the target lacks the source's masking key. --all-objects does not clone that key,
 * because sharing it lets each keyring open the other's blobs. */
static enum err report_masking_key(const struct named_copy *x)
{
    struct ringkeep_masking_status from = { 0 }, to = { 0 };
    TRY((enum err)ringkeep_masking_status(x->from.client, x->from.keyring_id, &from));
    TRY((enum err)ringkeep_masking_status(x->to.client, x->to.keyring_id, &to));
    if (from.keys > 0 && memcmp(from.id, to.id, sizeof from.id) != 0) {
        x->report(x->arg,
                  "left out the masking key, which the source's blobs need; add --masking-key");
    }
    return ERR_OK;
}

static enum err clone_selected(struct cli *s, struct named_copy *x, struct inventory *v)
{
    BUF_SCOPED ids = { 0 };
    CLIENT_TRANSFER_SCOPED offer = { 0 };
    CLIENT_GRANT_SCOPED grant = { 0 };
    const struct ringkeep_keyring from = { x->from.client, x->from.keyring_id },
                                  to = { x->to.client, x->to.keyring_id };
    TRY(named_selected_ids(v, &ids));
    TRY(cli_checked(
        s, client_transfer_begin(&offer, to.client, to.id, CONTAINER_OFFER, bytes_of(NULL, 0))));
    TRY(cli_checked_as(s, client_transfer_run(&offer), "key clone: target keyring"));
    const struct client_intent intent = { .action = APPROVAL_TO_CLONE,
                                          .ids = buf_bytes(&ids),
                                          .argument = client_transfer_result(&offer),
                                          .masking_key = s->options.masking_key };
    TRY(cli_checked(s, client_grant_begin(&grant, from.client, from.id, &intent)));
    if (s->options.masking_key) {
        TRY(cli_checked(s, ringkeep_clone_masking_key(&from, &to)));
    }
    x->lists_target = s->options.all_objects;
    x->keeps_labels_unique = true;
    TRY(cli_checked(s, named_copy(x, v)));
    TRY(check_labels(s, x));
    if (s->options.all_objects && !s->options.masking_key) {
        return cli_checked(s, report_masking_key(x));
    }
    return ERR_OK;
}

enum err cli_key_clone(struct cli *s)
{
    CLIENT_SCOPED *source = NULL;
    CLIENT_SCOPED *target = NULL;
    INVENTORY_SCOPED v = { 0 };
    KEY_COPY_SCOPED k = { 0 };
    uint8_t source_id[ID_SIZE], target_id[ID_SIZE];
    const bool named = s->argument_count > 1, objects = named || s->options.all_objects;
    if (s->options.to == NULL || (named && s->options.all_objects) ||
        (!objects && !s->options.masking_key)) {
        return cli_error(s, ERR_USAGE,
                         "key clone requires --to KEYRING, and a key, --all-objects or "
                         "--masking-key");
    }
    TRY(key_use_keyring(s, &source, source_id));
    key_copy_init(&k, s, STORED_CLONE);
    k.x.from = (struct record_store){ source, source_id };
    if (objects) {
        TRY(key_select_outgoing(s, &k.x, &v));
    }
    TRY(open_target(s, &target, target_id));
    if (s->options.target_config == NULL && memcmp(source_id, target_id, ID_SIZE) == 0) {
        return cli_error(s, ERR_USAGE,
                         "key clone: the source and the target are the same keyring; name the "
                         "target by its id, or give --target-config");
    }
    k.x.to = (struct record_store){ target, target_id };
    TRY(clone_selected(s, &k.x, &v));
    return output_result(s, key_copy_result(&k, json_pack("{si}", "objects", (int)k.x.objects)),
                         "cloned %s%zu object%s\n",
                         s->options.masking_key ? "the masking key and " : "", k.x.objects,
                         k.x.objects == 1 ? "" : "s");
}

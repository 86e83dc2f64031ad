/* SPDX-License-Identifier: Apache-2.0 */
/* The commands `key extract`, `key insert`, `key clone` and `keyring rollover`. */
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/syserr.h"
#include "client/cli/attempts.h"
#include "client/cli/key/match.h"
#include "client/cli/key/owner.h"
#include "client/ringkeep_blobs.h"
#include "proto/password.h"
#include "proto/role.h"

static enum err result(struct cli *s, int error)
{
    return error == ERR_OK ? ERR_OK : client_use_fail(s, (enum err)error, s->command->name);
}

/* -- which objects -- */

struct selection {
    struct buf ids;
    struct buf storage; /* of `keys` */
    struct ringkeep_key *keys;
    size_t count;
    enum err error;
};

static void selection_drop(struct selection *x)
{
    buf_drop(&x->ids);
    buf_drop(&x->storage);
}
#define SELECTION_SCOPED __attribute__((cleanup(selection_drop))) struct selection

static bool on_listed(void *arg, const struct ringkeep_object *o)
{
    struct selection *x = arg;
    x->error = buf_append(&x->ids, bytes_of(o->object_id, ID_SIZE),
                          (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE);
    return x->error == ERR_OK;
}

static enum err select_objects(struct cli *s,
                               struct ringkeep_client *c,
                               const uint8_t id[ID_SIZE],
                               struct selection *x)
{
    KEY_MATCH_SCOPED m = { .class = { UINT64_MAX, UINT64_MAX } };
    if (s->options.all_objects) {
        TRY(result(s, ringkeep_list(c, id, true, on_listed, x)));
        TRY(x->error);
    } else {
        m.rows = json_array();
        const enum err e = m.rows == NULL ? ERR_NOMEM : key_match_whole(s, c, id, &m, "done");
        json_decref(m.rows);
        TRY(e);
        TRY(buf_append(&x->ids, bytes_of(m.found, m.count * ID_SIZE), sizeof m.found));
    }
    x->count = x->ids.size / ID_SIZE;
    const size_t size = (x->count + 1) * sizeof *x->keys;
    uint8_t *room = NULL;
    TRY(buf_reserve(&x->storage, size, size, &room));
    x->keys = memset(room, 0, size);
    for (size_t i = 0; i < x->count; i++) {
        x->keys[i].object_id = x->ids.data + i * ID_SIZE;
    }
    return ERR_OK;
}

/* -- passwords -- */

struct passwords {
    size_t count;
    struct cli_password text[LIMIT_SHARES];
    struct ringkeep_password list[LIMIT_SHARES];
};

static void passwords_wipe(struct passwords *p)
{
    bytes_wipe(p, sizeof *p);
}
#define PASSWORDS_SCOPED __attribute__((cleanup(passwords_wipe))) struct passwords

/* Without files, prompts for `prompts` passwords. */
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
        TRY(files > 0 ? password_read_file(s, s->options.blob_pin[i], &given)
                      : password_get(s, "blob", what, false, &given));
        p->list[i].data = p->text[i].data;
        p->list[i].size = password_text(bytes_of(given.data, given.size), p->text[i].data);
    }
    return ERR_OK;
}

static enum err read_needed(struct cli *s, size_t count, unsigned *out)
{
    char *end = NULL;
    const size_t needed = s->options.needed == NULL ? count : strtoul(s->options.needed, &end, 10);
    if (end != NULL && (*end != '\0' || needed == 0 || needed > count)) {
        return cli_error(s, ERR_USAGE, "--needed must be from 1 to the number of passwords, %zu",
                         count);
    }
    *out = (unsigned)needed;
    return ERR_OK;
}

/* -- extract and insert -- */

static enum err destroy_extracted(struct cli *s,
                                  struct ringkeep_client *c,
                                  const uint8_t id[ID_SIZE],
                                  const struct selection *x)
{
    if (file_sync_name(s->options.out) != ERR_OK) {
        return cli_error(s, ERR_IO, "%s; nothing was destroyed", syserr_text(ERR_IO));
    }
    for (size_t i = 0; i < x->count; i++) {
        struct key_owned k = { .key = x->keys[i] };
        enum err e = (enum err)ringkeep_destroy_key(c, id, &k.key);
        if (e == ERR_KEY_AUTH && key_owner_authorize(s, c, id, &k) == ERR_OK) {
            e = (enum err)ringkeep_destroy_key(c, id, &k.key);
        }
        if (e != ERR_OK) {
            return client_use_fail(
                s, e,
                "key extract: keep the blob, which is complete; destroying its objects failed");
        }
    }
    return ERR_OK;
}

enum err cli_key_extract(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORDS_SCOPED p = { 0 };
    SELECTION_SCOPED x = { 0 };
    uint8_t id[ID_SIZE], blob[LIMIT_BLOB];
    size_t size = sizeof blob;
    unsigned needed = 0;
    if (s->options.out == NULL || s->options.all_objects == (s->argument_count > 1)) {
        return cli_error(s, ERR_USAGE,
                         "key extract requires --out FILE, and either a key or --all-objects");
    }
    TRY(read_passwords(s, 0, &p));
    TRY(read_needed(s, p.count, &needed));
    TRY(key_use_keyring(s, &c, id));
    TRY(select_objects(s, c, id, &x));
    const struct ringkeep_extraction with = { x.keys, x.count, p.list, p.count, needed };
    TRY(result(s, ringkeep_extract(c, id, &with, blob, &size)));
    /* An existing file may be the only copy of another key. */
    TRY(cli_file_write(s, s->options.out, bytes_of(blob, size), 0600, false));
    TRY(s->options.destroy ? destroy_extracted(s, c, id, &x) : ERR_OK);
    if (s->options.json) {
        output_json(s, json_pack("{sbsisi}", "ok", 1, "objects", (int)x.count, "bytes", (int)size));
    } else {
        (void)fprintf(s->out, "extracted %s%zu object%s (%zu bytes)\n",
                      s->options.destroy ? "and destroyed " : "", x.count, x.count == 1 ? "" : "s",
                      size);
    }
    return ERR_OK;
}

static bool on_inserted(void *arg, const struct ringkeep_object *o)
{
    struct key_listing *l = arg;
    if (o->handle == 0) {
        (void)fprintf(l->s->err, "ringkeep: note: a session object in the blob is not stored, and "
                                 "ends with this command; keep the blob\n");
    }
    return key_listing_object(l, o);
}

enum err cli_key_insert(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    PASSWORDS_SCOPED p = { 0 };
    BUF_SCOPED blob = { 0 };
    struct ringkeep_blob_info info = { 0 };
    uint8_t id[ID_SIZE];
    TRY(cli_file_read(s, s->argument[1], (size_t)2 * LIMIT_BLOB, &blob));
    TRY(result(s, ringkeep_blob_info(blob.data, blob.size, &info)));
    TRY(read_passwords(s, info.needed, &p));
    TRY(key_use_keyring(s, &c, id));
    const struct ringkeep_insertion with = { blob.data, blob.size, p.list, p.count, 0 };
    struct key_listing l = { .s = s, .rows = s->options.json ? json_array() : NULL };
    const int e = ringkeep_insert(c, id, &with, on_inserted, &l);
    key_listing_end(&l, e == ERR_OK);
    return result(s, e);
}

/* -- the masking key -- */

static void show_masking(struct cli *s, const struct ringkeep_masking_status *m)
{
    char hex[2][2 * ID_SIZE + 1];
    const char *current = m->keys > 0 ? hex_from(bytes_of(m->id[0], ID_SIZE), hex[0]) : NULL;
    const char *previous = m->keys > 1 ? hex_from(bytes_of(m->id[1], ID_SIZE), hex[1]) : NULL;
    if (s->options.json) {
        output_json(
            s, json_pack("{sbss?ss?}", "ok", 1, "masking_key", current, "previous_key", previous));
        return;
    }
    (void)fprintf(s->out, "masking key: %s\n",
                  current != NULL ? current : "none; the first extraction creates it");
    if (previous != NULL) {
        (void)fprintf(s->out,
                      "previous key: %s\nnext: insert and extract every blob again, then run "
                      "ringkeep keyring rollover end KEYRING\n",
                      previous);
    }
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
    TRY((start || end) && !s->options.dry_run ? result(s, ringkeep_masking_rollover(c, id, start))
                                              : ERR_OK);
    TRY(result(s, ringkeep_masking_status(c, id, &m)));
    if (!s->options.dry_run || (!start && !end)) {
        show_masking(s, &m);
        return ERR_OK;
    }
    if (start == (m.keys > 1)) {
        return cli_error(s, ERR_MASKING_STATE, "keyring rollover: %s rollover is in progress",
                         start ? "another" : "no");
    }
    return output_preview(s, "%s",
                          start ? "create a new masking key; existing blobs still open"
                                : "erase the previous masking key; blobs extracted before the "
                                  "start of the rollover no longer open");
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
    return e == ERR_OK ? e : attempts_fail(s, *c, id, ROLE_KRCO, e, "login to the target");
}

enum err cli_key_clone(struct cli *s)
{
    CLIENT_SCOPED *source = NULL;
    CLIENT_SCOPED *target = NULL;
    SELECTION_SCOPED x = { 0 };
    uint8_t source_id[ID_SIZE], target_id[ID_SIZE];
    const bool named = s->argument_count > 1, objects = named || s->options.all_objects;
    if (s->options.to == NULL || (named && s->options.all_objects) ||
        (!objects && !s->options.masking_key)) {
        return cli_error(s, ERR_USAGE,
                         "key clone requires --to KEYRING, and a key, --all-objects or "
                         "--masking-key");
    }
    TRY(key_use_keyring(s, &source, source_id));
    TRY(objects ? select_objects(s, source, source_id, &x) : ERR_OK);
    TRY(open_target(s, &target, target_id));
    if (s->options.target_config == NULL && memcmp(source_id, target_id, ID_SIZE) == 0) {
        return cli_error(s, ERR_USAGE,
                         "key clone: the source and the target are the same keyring; name the "
                         "target by its id, or give --target-config");
    }
    const struct ringkeep_keyring from = { source, source_id }, to = { target, target_id };
    TRY(s->options.masking_key ? result(s, ringkeep_clone_masking_key(&from, &to)) : ERR_OK);
    TRY(result(s, ringkeep_clone(&from, &to, x.keys, x.count, NULL, NULL)));
    if (s->options.json) {
        output_json(s, json_pack("{sbsi}", "ok", 1, "objects", (int)x.count));
    } else {
        (void)fprintf(s->out, "cloned %s%zu object%s\n",
                      s->options.masking_key ? "the masking key and " : "", x.count,
                      x.count == 1 ? "" : "s");
    }
    return ERR_OK;
}

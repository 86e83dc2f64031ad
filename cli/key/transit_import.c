/* SPDX-License-Identifier: Apache-2.0 */
/* `key import` for a backup or export of Vault's transit engine. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/os/command.h"
#include "client/base/limits.h"
#include "client/certificate/version_chain.h"
#include "cli/key/show.h"
#include "cli/key/recording.h"
#include "client/transit/key_file.h"
#include "cli/key/version.h"
#include "client/named/data_limits.h"
#include "client/named/transit_name.h"

static enum err check_read(struct cli *s,
                           const char *path,
                           const struct transit_file *f,
                           enum err e)
{
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return cli_error(s, e, "cannot import %s: %s", path, f->why[0] != '\0' ? f->why : err_text(e));
}

static enum err read_hmac_keys(struct cli *s, struct transit_file *f)
{
    BUF_SCOPED text = { 0 };
    const char *path = s->options.hmac_keys;
    int fd;
    if (strcmp(path, "-") == 0) {
        fd = os_file_duplicate(STDIN_FILENO);
    } else {
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (fd < 0) {
        return cli_error(s, ERR_USAGE, "%s: %s", path, strerror(errno));
    }
    const enum err e = buf_read(&text, fd, LIMIT_TRANSIT_FILE);
    (void)close(fd);
    return check_read(s, path, f, e == ERR_OK ? transit_file_add_hmac(&text, f) : e);
}

static enum err apply_options(struct cli *s, struct transit_file *f)
{
    const struct cli_options *o = &s->options;
    struct ringkeep_named_settings *set = &f->key.settings;
    if (o->id != NULL || o->usage != NULL || o->extractable || o->module != NULL) {
        return cli_error(s, ERR_USAGE,
                         "--id, --usage, --extractable and --module do not apply to a transit key");
    }
    if (f->is_backup && (o->hmac_keys != NULL || o->derived || o->convergent || o->counter_kdf)) {
        return cli_error(s, ERR_USAGE,
                         "a backup has its own HMAC keys and derivation: omit --hmac-keys, "
                         "--derived, --counter-kdf and --convergent");
    }
    if (o->label == NULL && f->name[0] == '\0') {
        return cli_error(s, ERR_USAGE, "%s has no usable key name: add --label", s->argument[1]);
    }
    if (o->hmac_keys != NULL) {
        TRY(read_hmac_keys(s, f));
    }
    if (o->deletion != NULL && strcmp(o->deletion, "protect") == 0) {
        return cli_error(
            s, ERR_USAGE,
            "import the key first, and then run 'ringkeep key config' with --deletion protect");
    }
    TRY(key_named_settings(s, set));
    if (set->min_decryption_version == 0) {
        set->min_decryption_version = 1;
    }
    if (set->min_available_version > 0 && set->min_encryption_version == 0) {
        set->min_encryption_version = set->min_decryption_version; /* a trimmed key needs both */
    }
    if (o->rotate_every != NULL) {
        f->key.params.rotate_period_s = set->rotate_period_s;
    }
    f->key.params.derived = f->key.params.derived || o->derived || o->convergent;
    if (o->convergent) {
        f->key.traits |= KEY_CONVERGENT;
    }
    if (o->counter_kdf) {
        return check_read(s, s->argument[1], f, transit_file_use_counter(f));
    }
    return ERR_OK;
}

static void report_differences(const struct cli *s, const struct transit_file *f)
{
    const struct named_import *k = &f->key;
    char limits[NAMED_LIMITS_TEXT];
    const struct {
        bool applies;
        const char *text;
    } notes[] = {
        { !f->is_backup && s->options.hmac_keys == NULL && strcmp(k->params.type, "hmac") != 0,
          "without --hmac-keys the key has new HMAC secrets, so existing HMACs do not verify" },
        { !f->is_backup && k->settings.min_available_version > 1,
          "the export lacks the versions below min_available_version; a backup includes retired "
          "ones" },
        { !f->is_backup,
          "an export does not show its kind or derivation: try the key on existing data" },
        { (k->traits & KEY_DECRYPTS_ONLY) != 0,
          "the key uses an obsolete convergent scheme, and only decrypts" },
        { f->raised_minimum, "versions below min_encryption_version use an obsolete convergent "
                             "scheme: do not encrypt with them" },
        { k->params.rotate_period_s != 0, "the key rotates on a schedule: while Vault also serves "
                                          "it, turn that off on both sides" },
        { true, named_data_limits(k->params.type, k->params.derived, limits) },
    };
    for (size_t i = 0; i < sizeof notes / sizeof notes[0]; i++) {
        if (notes[i].applies) {
            cli_note(s, "%s", notes[i].text);
        }
    }
}

enum err key_transit_import(struct cli *s, struct buf *text)
{
    CLIENT_SCOPED *c = NULL;
    TRANSIT_FILE_SCOPED f = { .is_backup = false };
    struct ringkeep_named *key = NULL;
    uint8_t id[ID_SIZE];
    TRY(check_read(s, s->argument[1], &f, transit_file_read(text, &f)));
    TRY(apply_options(s, &f));
    TRY(key_use_keyring(s, &c, id));
    TRY(key_recording_check(s, c, id, key_recording_fits_type(f.key.params.type)));
    const char *name = s->options.label != NULL ? s->options.label : f.name;
    f.key.store_chains = version_chain_import;
    const enum err e = named_import(&(struct record_store){ c, id }, name, &f.key, &key);
    if (e == ERR_EXISTS) {
        return cli_error(s, e,
                         "key import: '%s' already exists, so nothing was imported; choose another "
                         "name with --label",
                         name);
    }
    TRY(cli_checked_as(s, e, "key import"));
    const enum err chains = version_chain_import(&(struct record_store){ c, id }, key, &f.key);
    const enum err recording = key_recording_start_named(s, &(struct record_store){ c, id }, key);
    if (chains == ERR_OK && recording == ERR_OK) {
        key_show(s, key, NULL);
    }
    ringkeep_named_free(key);
    TRY(cli_checked_as(s, chains, "the key was imported, but its certificates need 'cert import'"));
    TRY(recording);
    report_differences(s, &f);
    if (!named_is_transit_name(name)) {
        cli_warning(s, "the transit API cannot reach a key of this name; import it with a --label "
                       "of letters, digits and '_', with '.' and '-' only between them");
    }
    return ERR_OK;
}

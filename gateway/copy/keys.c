/* SPDX-License-Identifier: Apache-2.0 */
/* Copies each key of the mount: it compares the versions that both sides have, adds the newer
 * ones, and applies the settings. It never destroys a version. */
#include <sys/param.h>

#include "client/certificate/version_chain.h"
#include "client/transit/key_file.h"
#include "client/named/configure.h"
#include "client/named/data_limits.h"
#include "client/named/transit_name.h"
#include "gateway/copy/internal.h"
#include "proto/key/mechanism.h"

/* Vault lists this directory among the keys once it has generated its own wrapping key. */
#define VAULT_WRAPPING_DIRECTORY "import/"

struct key_copy {
    const char *name, *path;
    json_t *shown; /* Vault's description, which `theirs` holds in parsed form */
    struct transit_file theirs;
    uint32_t oldest, first, latest; /* Vault's; it exports only from `first` on */
    struct ringkeep_named *own;     /* NULL if the key is not here */
    uint32_t own_oldest;            /* after the copy */
    char detail[COPY_TEXT];
};

static void key_copy_drop(struct key_copy *k)
{
    json_decref(k->shown);
    transit_file_drop(&k->theirs);
    ringkeep_named_free(k->own);
}
#define KEY_COPY_SCOPED __attribute__((cleanup(key_copy_drop))) struct key_copy

static bool derives_pairs(const struct key_copy *k)
{
    return k->theirs.key.params.derived && flag_of(k->shown, "supports_signing");
}

static enum err read_both(struct copy *x, struct key_copy *k)
{
    const struct named_import *theirs = &k->theirs.key;
    if (!named_is_transit_name(k->name)) {
        return COPY_REFUSE(x, "the name is not valid here; use 'ringkeep key import --label'");
    }
    TRY(vault_call(x, k->path, NULL, &k->shown));
    TRY(set_value(k->shown, "name", json_string(k->name)));
    if (transit_file_describe(k->shown, &k->theirs) != ERR_OK) {
        return COPY_REFUSE(x, "%s", k->theirs.why);
    }
    k->oldest = MAX(theirs->settings.min_available_version, 1);
    k->first = theirs->settings.min_decryption_version;
    k->latest = k->first + theirs->count - 1;
    if (x->mount->fips && ((theirs->traits & (KEY_CONVERGENT | KEY_COUNTER_KDF)) != 0 ||
                           derives_pairs(k) || strstr(theirs->params.type, "chacha") != NULL)) {
        return COPY_REFUSE(x, "this kind of key requires the keyring policy non_fips");
    }
    const int e = ringkeep_named_get(x->mount->client, x->mount->keyring_id, k->name,
                                     RINGKEEP_LINEARIZABLE, &k->own);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return (enum err)e;
}

/* A retired version makes no samples. If it has Vault's creation time, then an earlier copy has
 * brought it and compared it. */
static enum err compare_versions(struct copy *x, struct key_copy *k, uint32_t first, uint32_t last)
{
    const struct ringkeep_named_settings *s = &k->own->settings;
    const uint32_t usable = MAX(s->min_decryption_version, s->min_encryption_version);
    if (usable <= last) {
        return copy_prove(x, k->shown, MAX(first, usable), last);
    }
    const struct ringkeep_named_version own = named_version((const struct named_key *)k->own, last);
    REQUIRE(own.created_s == k->theirs.key.versions[last - k->first].created_s,
            COPY_REFUSE(x,
                        "version %u is retired here, so it cannot be compared with Vault's; lower "
                        "the key's minimum versions here, or leave it out with --skip",
                        last));
    return ERR_OK;
}

static enum err compare(struct copy *x, struct key_copy *k)
{
    const struct named_import *theirs = &k->theirs.key;
    k->own_oldest = MAX(k->own->settings.min_available_version, 1);
    const uint32_t first = MAX(k->first, k->own_oldest),
                   last = MIN(k->latest, k->own->latest_version);
    bool copied = false;
    if (!k->own->imported || k->own->revision == 0 || k->own->derived != theirs->params.derived ||
        strcmp(k->own->type, theirs->params.type) != 0 ||
        named_has(k->own, KEY_CONVERGENT) != ((theirs->traits & KEY_CONVERGENT) != 0)) {
        return COPY_REFUSE(x, "another key has this name here; copy Vault's with 'ringkeep key "
                              "import --label'");
    }
    if (first <= last) {
        return compare_versions(x, k, first, last);
    }
    TRY(journal_has(x, k->path, &copied));
    if (!copied) {
        return COPY_REFUSE(x, "a key of this name is here, and shares no usable version with "
                              "Vault's; lower min_decryption_version there to compare them");
    }
    copy_print("note", k->path, "Vault uses none of the versions here, so they were not compared");
    return ERR_OK;
}

/* -- versions -- */

static enum err choose_route(struct copy *x,
                             const struct key_copy *k,
                             uint32_t from,
                             enum copy_route *by)
{
    if ((from < k->first || k->theirs.needs_backup) &&
        flag_of(k->shown, "allow_plaintext_backup")) {
        *by = BY_BACKUP;
    } else if (k->theirs.needs_backup) {
        return COPY_REFUSE(x, "only a backup shows its versions' convergent schemes; set "
                              "allow_plaintext_backup in Vault");
    } else if (x->options->plain_export || derives_pairs(k) ||
               strstr(k->theirs.key.params.type, "mldsa") != NULL) {
        *by = BY_EXPORT;
    } else {
        *by = BY_BYOK;
    }
    if (k->own != NULL && from < (*by == BY_BACKUP ? k->oldest : k->first)) {
        return COPY_REFUSE(x,
                           "version %u comes next, but Vault no longer exports it; lower "
                           "min_decryption_version there, or delete the key here",
                           from);
    }
    return ERR_OK;
}

/* Vault's settings, as far as the versions here allow them. */
static struct ringkeep_named_settings settings_for(const struct copy *x, const struct key_copy *k)
{
    struct ringkeep_named_settings s = k->theirs.key.settings;
    s.min_decryption_version = MAX(s.min_decryption_version, k->own_oldest);
    if (k->own_oldest > 1 || s.min_available_version > 1) {
        s.min_available_version = k->own_oldest;
        s.min_encryption_version = MAX(s.min_encryption_version, s.min_decryption_version);
    }
    if (k->theirs.needs_backup && k->own != NULL) { /* it excludes an earlier convergent scheme */
        s.min_encryption_version =
            MAX(s.min_encryption_version, k->own->settings.min_encryption_version);
    }
    s.rotate_period_s = x->options->with_rotation ? k->theirs.key.params.rotate_period_s : 0;
    return s;
}

/* Whether the rules of a new key would stop the samples of a version that Vault still decrypts. */
static bool retires_proved(const struct key_copy *k, const struct ringkeep_named_settings *s)
{
    return s->min_encryption_version > k->first;
}

static enum err store(struct copy *x, struct key_copy *k, enum copy_route by, uint32_t from)
{
    TRANSIT_FILE_SCOPED f = { .is_backup = false };
    UNWRAPPING_SCOPED unwrapping = { .oaep = { 0 } };
    const struct record_store s = { x->mount->client, x->mount->keyring_id };
    const uint32_t base = by == BY_BACKUP ? k->oldest : k->first;
    TRY(transfer_fetch(x, k->shown, by, &f));
    if (MAX(f.key.settings.min_available_version, 1) != base ||
        base + f.key.count - 1 != k->latest) {
        return COPY_REFUSE(x, "its versions changed during the copy; repeat the command");
    }
    if (by == BY_BYOK) {
        struct call c = { .mount = x->mount };
        const enum err e = transit_unwrapping(&c, hash_row(HASH_SHA256), &unwrapping);
        buf_drop(&c.out.text);
        TRY(e);
        f.key.wrapping = &unwrapping.with;
    }
    for (uint32_t i = 0; by != BY_BACKUP && i < f.key.count; i++) {
        f.key.versions[i].created_s = k->theirs.key.versions[i].created_s;
    }
    if (k->own != NULL) {
        for (uint32_t version = from; version <= k->latest; version++) {
            TRY(named_import_next(&s, k->name, &f.key, version));
        }
        return ERR_OK;
    }
    if (f.raised_minimum) {
        k->theirs.key.settings.min_encryption_version = f.key.settings.min_encryption_version;
    }
    f.key.traits |= k->theirs.key.traits;
    f.key.settings = settings_for(x, k);
    f.key.params.derived = k->theirs.key.params.derived;
    f.key.params.rotate_period_s = f.key.settings.rotate_period_s;
    f.key.store_chains = version_chain_import;
    f.key.binds_later = retires_proved(k, &f.key.settings);
    NAMED_SCOPED *key = NULL;
    TRY(named_import(&s, k->name, &f.key, &key));
    return version_chain_import(&s, key, &f.key); /* only a backup has those of retired versions */
}

static enum err add_versions(struct copy *x, struct key_copy *k)
{
    static const char *const routes[] = { "byok-export", "plaintext export", "plaintext backup" };
    enum copy_route by = BY_BYOK;
    uint32_t from = x->options->without_retired ? k->first : k->oldest;
    if (k->own != NULL) {
        from = k->own->latest_version + 1;
    }
    if (from > k->latest) {
        return ERR_OK;
    }
    TRY(choose_route(x, k, from, &by));
    if (k->own == NULL) {
        from = k->own_oldest = by == BY_BACKUP ? k->oldest : k->first;
    }
    TRY(copy_check_support(x, k->theirs.key.params.type, by));
    TRY(transfer_prepare(x, k->shown, by));
    (void)snprintf(k->detail, sizeof k->detail, "%s, versions %u to %u by %s",
                   k->theirs.key.params.type, from, k->latest, routes[by]);
    if (x->options->dry_run) {
        return ERR_OK;
    }
    TRY(store(x, k, by, from));
    return copy_prove(x, k->shown, MAX(from, k->first), k->latest);
}

/* -- settings -- */

static json_t *compared_settings(const struct ringkeep_named_settings *s)
{
    return json_pack("{sI sI sb}", "min_decryption_version", (json_int_t)s->min_decryption_version,
                     "min_encryption_version", (json_int_t)s->min_encryption_version,
                     "deletion_allowed", s->deletion_allowed);
}

static enum err apply_settings(struct copy *x, const struct key_copy *k, enum copy_result *result)
{
    const struct ringkeep_named_settings s = settings_for(x, k);
    unsigned fields =
        RINGKEEP_SET_MIN_DECRYPTION | RINGKEEP_SET_MIN_ENCRYPTION | RINGKEEP_SET_DELETION_ALLOWED;
    json_auto_t *wanted = compared_settings(&s);
    if (k->own != NULL) {
        json_auto_t *local = compared_settings(&k->own->settings);
        TRY(journal_decide(x, k->path, local, wanted, result));
        if (x->options->with_rotation && s.rotate_period_s != k->own->settings.rotate_period_s) {
            fields |= RINGKEEP_SET_ROTATE_PERIOD;
            *result = COPY_CHANGED;
        }
    }
    if (*result == COPY_CHANGED && !x->options->dry_run) {
        TRY((enum err)ringkeep_named_configure(x->mount->client, x->mount->keyring_id, k->name,
                                               fields, &s, NULL));
    }
    bool copied = false;
    TRY(journal_has(x, k->path, &copied));
    if ((k->own == NULL || !copied) && retires_proved(k, &s) && !x->options->dry_run) {
        TRY(named_configure(&(struct record_store){ x->mount->client, x->mount->keyring_id },
                            k->name, &(struct named_configuration){ .enforces = true }, NULL));
    }
    return journal_write(x, k->path, wanted);
}

static void print_notes(const struct copy *x, const struct key_copy *k)
{
    char limits[NAMED_LIMITS_TEXT];
    const struct ringkeep_named_params *p = &k->theirs.key.params;
    const struct {
        bool applies;
        const char *text;
    } notes[] = {
        { k->own == NULL, named_data_limits(p->type, p->derived, limits) },
        { k->own == NULL && flag_of(k->shown, "supports_encryption") &&
              (flag_of(k->shown, "supports_signing") || flag_of(k->shown, "convergent_encryption")),
          "encryption with associated_data is refused here" },
        { k->own != NULL && !named_has(k->own, KEY_FROM_VAULT),
          "release 0.5.0 imported it, so it honors hash and padding fields that OpenBao ignores" },
        { k->own == NULL && strstr(p->type, "rsa") != NULL,
          "only decrypt accepts the padding scheme pkcs1v15 here" },
        { k->own == NULL && flag_of(k->shown, "imported_key") &&
              flag_of(k->shown, "supports_signing"),
          "the copy needs its private key, and Vault does not show whether it has that" },
        { k->theirs.needs_backup, "versions of an earlier convergent scheme only decrypt" },
        { p->rotate_period_s != 0 && !x->options->with_rotation,
          "Vault rotates it on a schedule; add --with-rotation to the last copy" },
        { k->own != NULL && k->own->latest_version > k->latest,
          "it has newer versions here, so do not rotate it in Vault" },
        { k->own != NULL && k->own_oldest < k->oldest,
          "the versions that Vault has trimmed remain here" },
    };
    for (size_t i = 0; i < sizeof notes / sizeof notes[0]; i++) {
        if (notes[i].applies) {
            copy_print("note", k->path, "%s", notes[i].text);
        }
    }
}

static enum err copy_key(struct copy *x, const char *name, const char *path)
{
    KEY_COPY_SCOPED k = { .name = name, .path = path };
    enum copy_result result = COPY_NEW;
    TRY(read_both(x, &k));
    if (k.own != NULL) {
        TRY(compare(x, &k));
    }
    print_notes(x, &k);
    TRY(add_versions(x, &k));
    TRY(apply_settings(x, &k, &result));
    bool has_new_chain = false;
    if (k.theirs.has_certificates && (k.own != NULL || !x->options->dry_run)) {
        TRY(copy_chains(x, name, path, &k.theirs.key, &has_new_chain));
    }
    if (has_new_chain && k.detail[0] == '\0') {
        (void)snprintf(k.detail, sizeof k.detail, "certificates");
    }
    if (k.own_oldest > (x->options->without_retired ? k.first : k.oldest)) {
        return COPY_REFUSE(
            x,
            "the copy lacks the versions below %u. To get them, lower "
            "min_decryption_version or set allow_plaintext_backup in Vault, and "
            "delete the key here; if they are retired for good, add --without-retired",
            k.own_oldest);
    }
    if (result == COPY_SAME && k.detail[0] != '\0') {
        result = COPY_CHANGED;
    }
    copy_count(x, result, path, k.detail);
    return ERR_OK;
}

enum err copy_keys(struct copy *x)
{
    char path[COPY_PATH], id[2 * ID_SIZE + 1];
    json_auto_t *names = NULL;
    (void)snprintf(x->wrapping_name, sizeof x->wrapping_name, "ringkeep-copy-%s",
                   hex_from(bytes_of(x->mount->keyring_id, ID_SIZE), id));
    TRY(vault_list(x, copy_path(path, "%s/keys", x->options->mount), &names));
    for (size_t i = 0; i < json_array_size(names) && !copy_has_stopped(x); i++) {
        const char *name = text_at(names, i);
        (void)copy_path(path, "%s/keys/%s", x->options->mount, name);
        if (strcmp(name, x->wrapping_name) != 0 && strcmp(name, VAULT_WRAPPING_DIRECTORY) != 0 &&
            !copy_skips(x, path)) {
            (void)copy_check(x, path, copy_key(x, name, path));
        }
    }
    if (!x->wrapping_uploaded && !list_has(names, x->wrapping_name)) {
        return ERR_OK;
    }
    return transfer_finish(x);
}

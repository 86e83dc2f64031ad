/* SPDX-License-Identifier: Apache-2.0 */
/* Gets a key's material out of Vault. Only this file changes Vault, and it prints each change
 * first. */
#include "client/transit/key_file.h"
#include "gateway/copy/internal.h"

static const char *source_of(const struct copy *x,
                             const json_t *shown,
                             enum copy_route by,
                             char out[COPY_PATH])
{
    const char *mount = x->options->mount, *name = text_of(shown, "name"), *kind = "hmac";
    if (by == BY_BYOK) {
        return copy_path(out, "%s/byok-export/%s/%s", mount, x->wrapping_name, name);
    }
    if (by == BY_BACKUP) {
        return copy_path(out, "%s/backup/%s", mount, name);
    }
    if (flag_of(shown, "supports_signing")) {
        kind = "signing";
    } else if (flag_of(shown, "supports_encryption")) {
        kind = "encryption";
    }
    return copy_path(out, "%s/export/%s-key/%s", mount, kind, name);
}

/* Vault has no route that wraps these. */
static bool needs_hmac_export(const json_t *shown, enum copy_route by)
{
    return by != BY_BACKUP && strcmp(text_of(shown, "type"), "hmac") != 0;
}

static enum err check_rights(struct copy *x, const json_t *shown, enum copy_route by)
{
    char path[COPY_PATH];
    const char *name = text_of(shown, "name");
    const bool uploads = by == BY_BYOK && !x->wrapping_uploaded;
    const struct {
        bool applies;
        const char *capability, *route, *name, *suffix;
    } rows[] = {
        { true, "read", source_of(x, shown, by, path) + strlen(x->options->mount), "", "" },
        { needs_hmac_export(shown, by), "read", "/export/hmac-key/", name, "" },
        { true, "update", "/verify/", name, "" },
        { flag_of(shown, "supports_encryption"), "update", "/decrypt/", name, "" },
        { flag_of(shown, "convergent_encryption"), "update", "/rewrap/", name, "" },
        { !flag_of(shown, "exportable"), "update", "/keys/", name, "/config" },
        { uploads, "update", "/keys/", x->wrapping_name, "/import" },
        { uploads, "update", "/keys/", x->wrapping_name, "/config" },
        { uploads, "delete", "/keys/", x->wrapping_name, "" },
    };
    json_auto_t *answer = NULL;
    json_auto_t *body = json_pack("{s[]}", "paths");
    json_t *paths = json_object_get(body, "paths");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        json_t *one = json_sprintf("%s%s%s%s", x->options->mount, rows[i].route, rows[i].name,
                                   rows[i].suffix);
        REQUIRE(json_array_append_new(paths, one) == 0, ERR_NOMEM);
    }
    TRY(vault_call(x, "sys/capabilities-self", body, &answer));
    enum err e = ERR_OK;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const json_t *granted = json_object_get(answer, text_at(paths, i));
        if (rows[i].applies && !list_has(granted, "root") &&
            !list_has(granted, rows[i].capability)) {
            e = COPY_REFUSE(x, "%s%s '%s' on %s", e == ERR_OK ? "the token needs" : x->why,
                            e == ERR_OK ? "" : ",", rows[i].capability, text_at(paths, i));
        }
    }
    return e;
}

/* Gets our public key. ERR_NOTFOUND unless Vault has it at `path`. */
static enum err find_wrapping_key(struct copy *x, const char *path, json_t **own)
{
    char local[COPY_PATH];
    json_auto_t *shown = NULL;
    (void)copy_path(local, "%s/wrapping_key", x->options->mount);
    TRY(local_call(x, (struct local_request){ .path = local }, own));
    TRY(vault_call(x, path, NULL, &shown));
    const json_t *first = json_object_get(json_object_get(shown, "keys"), "1");
    json_auto_t *theirs = trimmed(bytes_of_text(text_of(first, "public_key")));
    json_auto_t *ours = trimmed(bytes_of_text(text_of(*own, "public_key")));
    if (number_of(shown, "latest_version") != 1 || !json_equal(theirs, ours)) {
        return COPY_REFUSE(x, "Vault's %s is not this mount's wrapping key; delete it there", path);
    }
    return ERR_OK;
}

static enum err upload_wrapping_key(struct copy *x)
{
    char path[COPY_PATH], import[COPY_PATH];
    json_auto_t *own = NULL;
    copy_print("vault", copy_path(path, "%s/keys/%s", x->options->mount, x->wrapping_name),
               "import the gateway's public wrapping key");
    if (x->options->dry_run) {
        return ERR_OK;
    }
    const enum err e = find_wrapping_key(x, path, &own);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(set_value(own, "type", json_string("rsa-4096")));
    if (vault_call(x, copy_path(import, "%s/import", path), own, NULL) != ERR_OK) {
        return COPY_REFUSE(x, "%s; if Vault lacks byok-export, add --plain-export", x->why);
    }
    return ERR_OK;
}

enum err transfer_finish(struct copy *x)
{
    char path[COPY_PATH], config[COPY_PATH];
    json_auto_t *own = NULL;
    json_auto_t *body = json_pack("{sb}", "deletion_allowed", 1);
    copy_print("vault", copy_path(path, "%s/keys/%s", x->options->mount, x->wrapping_name),
               "delete the gateway's public wrapping key");
    if (x->options->dry_run) {
        return ERR_OK;
    }
    TRY(find_wrapping_key(x, path, &own));
    TRY(vault_call(x, copy_path(config, "%s/config", path), body, NULL));
    return vault_delete(x, path);
}

enum err transfer_prepare(struct copy *x, const json_t *shown, enum copy_route by)
{
    char path[COPY_PATH], config[COPY_PATH];
    const bool exportable = flag_of(shown, "exportable");
    const bool uploads = by == BY_BYOK && !x->wrapping_uploaded;
    json_auto_t *body = json_pack("{sb}", "exportable", 1);
    (void)copy_path(path, "%s/keys/%s", x->options->mount, text_of(shown, "name"));
    if (!exportable && !x->options->make_exportable) {
        return COPY_REFUSE(x,
                           "it is not exportable; add --make-exportable, which Vault cannot undo");
    }
    if (x->options->dry_run || !exportable || uploads) {
        TRY(check_rights(x, shown, by));
    }
    if (uploads) {
        TRY(upload_wrapping_key(x));
        x->wrapping_uploaded = true;
    }
    if (by == BY_BACKUP) {
        copy_print("vault", path, "take a plaintext backup, which sets backup_info");
    }
    if (!exportable) {
        copy_print("vault", path, "set exportable, which cannot be undone");
    }
    if (exportable || x->options->dry_run) {
        return ERR_OK;
    }
    return vault_call(x, copy_path(config, "%s/config", path), body, NULL);
}

static enum err fetch_into(struct copy *x,
                           const char *path,
                           enum err (*parse)(struct buf *, struct transit_file *),
                           struct transit_file *f)
{
    json_t *answer = NULL;
    struct writer w = { 0 };
    TRY(vault_call(x, path, NULL, &answer));
    writer_json(&w, answer);
    const enum err e = parse(&w.text, f);
    buf_drop(&w.text);
    if (e == ERR_DATA_INVALID) {
        return COPY_REFUSE(x, "Vault's %s: %s", path, f->why);
    }
    return e;
}

enum err transfer_fetch(struct copy *x,
                        const json_t *shown,
                        enum copy_route by,
                        struct transit_file *f)
{
    char path[COPY_PATH];
    f->is_wrapped = by == BY_BYOK;
    const enum err e = fetch_into(x, source_of(x, shown, by, path), transit_file_read, f);
    if (e == ERR_REFUSED && flag_of(shown, "imported_key") && flag_of(shown, "supports_signing")) {
        return COPY_REFUSE(x, "%s; if Vault has only its public key, use --skip", x->why);
    }
    TRY(e);
    if (!needs_hmac_export(shown, by)) {
        return ERR_OK;
    }
    (void)copy_path(path, "%s/export/hmac-key/%s", x->options->mount, text_of(shown, "name"));
    return fetch_into(x, path, transit_file_add_hmac, f);
}

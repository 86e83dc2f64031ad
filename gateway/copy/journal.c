/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers what each item was when it was copied, so that a local change is not overwritten. */
#include "gateway/copy/internal.h"

#define SPACE_COPIED "gateway/copied"
#define DIGEST_TEXT (2 * DIGEST_SIZE + 1)

static bool has_value(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    return is_set(object, name) || json_is_true(value) || json_integer_value(value) != 0;
}

static const char *first_unmatched(json_t *a, const json_t *b)
{
    for (void *at = json_object_iter(a); at != NULL; at = json_object_iter_next(a, at)) {
        const char *name = json_object_iter_key(at);
        if (has_value(a, name) &&
            !json_equal(json_object_iter_value(at), json_object_get(b, name))) {
            return name;
        }
    }
    return NULL;
}

const char *copy_first_difference(json_t *a, json_t *b)
{
    const char *name = first_unmatched(a, b);
    if (name != NULL) {
        return name;
    }
    return first_unmatched(b, a);
}

static const char *digest_of(struct bytes text, char out[DIGEST_TEXT])
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&text, 1, hash);
    return hex_from(bytes_of(hash, sizeof hash), out);
}

static enum err digest_settings(const json_t *settings, char out[DIGEST_TEXT])
{
    char *text = json_dumps(settings, JSON_COMPACT | JSON_SORT_KEYS);
    REQUIRE(text != NULL, ERR_NOMEM);
    (void)digest_of(bytes_of_text(text), out);
    bytes_wipe(text, strlen(text));
    free(text);
    return ERR_OK;
}

/* Namespaces can have unrelated items of one name, which must not replace each other. */
static bool is_from_source(const struct copy *x, const json_t *value)
{
    return strcmp(text_of(value, "namespace"), x->options->prefix) == 0;
}

struct entry {
    char name[DIGEST_TEXT], digest[DIGEST_TEXT]; /* the digest is empty without a record */
    bool foreign;                                /* it was copied from another namespace */
    struct ringkeep_record record;
};

static enum err load(struct copy *x, const char *path, struct entry *out)
{
    json_auto_t *value = NULL;
    out->record =
        (struct ringkeep_record){ SPACE_COPIED, digest_of(bytes_of_text(path), out->name), 0 };
    const enum err e = store_read(x->api.store, &out->record, RINGKEEP_LINEARIZABLE, &value);
    (void)snprintf(out->digest, sizeof out->digest, "%s", text_of(value, "digest"));
    out->foreign = value != NULL && !is_from_source(x, value);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err journal_has(struct copy *x, const char *path, bool *out)
{
    struct entry entry;
    TRY(load(x, path, &entry));
    *out = entry.digest[0] != '\0' && !entry.foreign;
    return ERR_OK;
}

enum err journal_decide(
    struct copy *x, const char *path, json_t *local, json_t *wanted, enum copy_result *out)
{
    struct entry entry;
    char digest[DIGEST_TEXT];
    const char *field = copy_first_difference(wanted, local);
    if (local == NULL || field == NULL) {
        *out = local == NULL ? COPY_NEW : COPY_SAME;
        return ERR_OK;
    }
    *out = COPY_CHANGED;
    TRY(load(x, path, &entry));
    TRY(digest_settings(local, digest));
    const char *origin = entry.foreign ? "copied from another namespace" : "written here";
    if (!entry.foreign && strcmp(entry.digest, digest) == 0) {
        return ERR_OK;
    }
    if (x->options->overwrite) {
        copy_print("note", path, "Vault's settings replace those that were %s", origin);
        return ERR_OK;
    }
    return COPY_REFUSE(x,
                       "it was %s, and its '%s' differs from Vault's; replace it with "
                       "--overwrite, or keep it with --skip",
                       origin, field);
}

enum err journal_write(struct copy *x, const char *path, json_t *settings)
{
    struct entry entry;
    char digest[DIGEST_TEXT];
    TRY(load(x, path, &entry));
    TRY(digest_settings(settings, digest));
    if (x->options->dry_run || strcmp(entry.digest, digest) == 0) {
        return ERR_OK;
    }
    json_auto_t *value = json_pack("{ss ss}", "path", path, "digest", digest);
    if (x->options->prefix[0] != '\0') {
        TRY(set_value(value, "namespace", json_string(x->options->prefix)));
    }
    return store_write(x->api.store, &entry.record, value);
}

enum err journal_paths(struct copy *x, json_t *paths)
{
    json_auto_t *names = json_array();
    TRY(store_names(x->api.store, SPACE_COPIED, names));
    for (size_t i = 0; i < json_array_size(names); i++) {
        json_auto_t *value = NULL;
        struct ringkeep_record record = { SPACE_COPIED, text_at(names, i), 0 };
        TRY(store_read(x->api.store, &record, 0, &value));
        if (is_from_source(x, value)) {
            REQUIRE(json_array_append(paths, json_object_get(value, "path")) == 0, ERR_BAD_CONTENT);
        }
    }
    return ERR_OK;
}

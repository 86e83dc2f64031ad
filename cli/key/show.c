/* SPDX-License-Identifier: Apache-2.0 */
/* `key show`, and the output of the commands that change a named key. */
#include "cli/key/show.h"

#include <string.h>

#include "base/os/command.h"
#include "base/text.h"
#include "cli/format.h"
#include "cli/key/cert_show.h"
#include "cli/key/reach.h"
#include "cli/key/secrecy_show.h"
#include "cli/key/show_brief.h"
#include "cli/key/state.h"
#include "cli/key/type.h"
#include "cli/key/version.h"
#include "cli/screen.h"
#include "cli/table.h"
#include "client/link/virtual.h"
#include "client/named/key.h"
#include "client/search.h"
#include "proto/key/key_type.h"
#include "proto/key/locked.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define VALUE_COLUMN 24u

static void put_text(json_t *to, const char *field, const char *text)
{
    json_t *value = json_string(text); /* NULL for invalid UTF-8 */
    (void)json_object_set_new(to, field, value == NULL ? json_null() : value);
}

static void put_number(json_t *to, const char *field, uint64_t number)
{
    (void)json_object_set_new(to, field, json_integer((json_int_t)number));
}

/* Adds a time in Unix seconds. Zero becomes null. */
static void put_settings(json_t *to, const struct ringkeep_named *key)
{
    put_text(to, "name", key->name);
    put_text(to, "type", key->type);
    put_number(to, "latest_version", key->latest_version);
    if (key->revision == 0) {
        return;
    }
    put_number(to, "min_decryption_version", key->settings.min_decryption_version);
    put_number(to, "min_encryption_version", key->settings.min_encryption_version);
    put_number(to, "min_available_version", key->settings.min_available_version);
    put_number(to, "rotate_period_s", key->settings.rotate_period_s);
    format_put_nonzero(to, "next_rotation", key->rotate_at_s);
    (void)json_object_set_new(to, "deletion_allowed", json_boolean(key->settings.deletion_allowed));
    (void)json_object_set_new(to, "derived", json_boolean(key->derived));
    if (named_context_since(key) != 0) {
        put_number(to, "context_since_version", named_context_since(key));
    }
    if (key->derived) {
        (void)json_object_set_new(to, "convergent", json_boolean(named_has(key, KEY_CONVERGENT)));
    }
}

static void put_attributes(json_t *to, const struct key_match *m)
{
    static const struct {
        const char *name;
        uint32_t attribute;
        bool usage;
    } flags[] = {
        { "sign", CKA_SIGN, true },
        { "verify", CKA_VERIFY, true },
        { "encrypt", CKA_ENCRYPT, true },
        { "decrypt", CKA_DECRYPT, true },
        { "wrap", CKA_WRAP, true },
        { "unwrap", CKA_UNWRAP, true },
        { "derive", CKA_DERIVE, true },
        { "encapsulate", CKA_ENCAPSULATE, true },
        { "decapsulate", CKA_DECAPSULATE, true },
        { "sensitive", CKA_SENSITIVE, false },
        { "extractable", CKA_EXTRACTABLE, false },
        { "generated_here", CKA_LOCAL, false },
        { "trusted", CKA_TRUSTED, false },
        { "authorization_data", CKA_RINGKEEP_ASSIGNED, false },
    };
    struct key_listing l = { .rows = json_array() };
    struct ringkeep_object o = { .attributes = m->attributes.data,
                                 .attributes_size = m->attributes.size };
    const struct key_type type = key_type_of(buf_bytes(&m->attributes));
    memcpy(o.object_id, m->found[0], ID_SIZE);
    (void)(l.rows != NULL && key_listing_object(&l, &o));
    (void)json_object_del(json_array_get(l.rows, 0), "type"); /* keep the named key's "type" */
    (void)json_object_del(json_array_get(l.rows, 0), "bits");
    (void)json_object_update(to, json_array_get(l.rows, 0));
    (void)json_object_del(to, "handle");
    json_decref(l.rows);
    put_text(to, "algorithm", type.name);
    put_number(to, "bits", type.bits);
    struct bytes module = { NULL, 0 };
    if (template_get(buf_bytes(&m->attributes), CKA_RINGKEEP_MODULE, &module) == ERR_OK &&
        module.size > 0) {
        (void)json_object_set_new(to, "module",
                                  json_stringn((const char *)module.data, module.size));
    }
    (void)json_object_set_new(to, "usage", json_array());
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        bool on = false;
        (void)!template_get_bool(buf_bytes(&m->attributes), flags[i].attribute, &on);
        if (!flags[i].usage) {
            (void)json_object_set_new(to, flags[i].name, json_boolean(on));
        } else if (on) {
            (void)json_array_append_new(json_object_get(to, "usage"), json_string(flags[i].name));
        }
    }
}

static void put_versions(json_t *to, const struct ringkeep_named *key)
{
    const struct named_key *k = (const struct named_key *)key;
    json_t *rows = json_array();
    for (uint32_t n = key_version_oldest(key); n <= key->latest_version; n++) {
        const struct ringkeep_named_version v = named_version(k, n);
        char hex[2 * ID_SIZE + 1];
        json_t *row = json_object();
        put_number(row, "version", n);
        put_text(row, "object", hex_from(bytes_of(v.key_id, ID_SIZE), hex));
        format_put_nonzero(row, "created", v.created_s);
        (void)json_array_append_new(rows, row);
    }
    (void)json_object_set_new(to, "versions", rows);
}

static void print_text(FILE *out, const char *text)
{
    (void)fputc(' ', out);
    if (os_is_terminal(fileno(out))) {
        screen_put(out, text, strlen(text));
    } else {
        (void)fputs(text, out);
    }
}

static void print_value(FILE *out, const json_t *value)
{
    char text[RINGKEEP_NAME_MAX + 1] = "-";
    if (json_string_length(value) >= sizeof text &&
        !text_has_control(bytes_of_text(json_string_value(value)))) {
        print_text(out, json_string_value(value)); /* such as a certificate's names */
        return;
    }
    if (json_is_integer(value)) {
        (void)snprintf(text, sizeof text, "%lld", (long long)json_integer_value(value));
    } else if (json_is_boolean(value)) {
        (void)snprintf(text, sizeof text, "%s", json_is_true(value) ? "yes" : "no");
    } else if (json_string_length(value) > 0) {
        (void)snprintf(text, sizeof text, "%s", json_string_value(value));
    }
    output_clean(text);
    print_text(out, text);
}

static void print_field(FILE *out, const char *name, const json_t *value)
{
    const bool is_table = strcmp(name, "versions") == 0;
    (void)fprintf(out, "%-*s", (int)VALUE_COLUMN - 1,
                  is_table ? "\nVERSION OBJECT ID                        CREATED" : name);
    if (!json_is_array(value)) {
        print_value(out, value);
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        const json_t *item = json_array_get(value, i);
        if (is_table) {
            (void)fprintf(out, "\n%-7lld",
                          (long long)json_integer_value(json_object_get(item, "version")));
            print_value(out, json_object_get(item, "object"));
        }
        print_value(out, is_table ? json_object_get(item, "created") : item);
        const char *state = json_string_value(json_object_get(item, "state"));
        if (state != NULL && strcmp(state, "enabled") != 0) {
            (void)fprintf(out, " (%s)", state);
        }
    }
    (void)fputc('\n', out);
}

void key_show_fields(struct cli *s, json_t *fields)
{
    for (void *at = json_object_iter(fields); at != NULL; at = json_object_iter_next(fields, at)) {
        print_field(s->out, json_object_iter_key(at), json_object_iter_value(at));
    }
}

static void times_to_dates(json_t *fields)
{
    static const char *const times[] = { "created", "next_rotation", "uses_known_since",
                                         "last_refused" };
    char date[FORMAT_TIME_SIZE];
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
        const json_t *value = json_object_get(fields, times[i]);
        if (json_is_integer(value)) {
            format_time((uint64_t)json_integer_value(value), date);
            (void)json_object_set_new(fields, times[i], json_string(date));
        }
    }
}

struct shown {
    json_t *fields;
    json_t *wording; /* what the text shows in place of a field's value; null omits the field */
};

static void print_text_of(struct cli *s, const void *arg)
{
    static const char *const omitted[] = { "ok", "public_key", "missing_keyrings", "enforced",
                                           "kmip_deactivated_version" };
    json_t *all = ((const struct shown *)arg)->fields,
           *wording = ((const struct shown *)arg)->wording;
    const json_t *versions = json_object_get(all, "versions");
    for (size_t i = 0; i < sizeof omitted / sizeof omitted[0]; i++) {
        (void)json_object_del(all, omitted[i]);
    }
    (void)json_object_update_existing(all, wording);
    for (void *at = json_object_iter(wording); at != NULL;
         at = json_object_iter_next(wording, at)) {
        if (json_is_null(json_object_iter_value(at))) {
            (void)json_object_del(all, json_object_iter_key(at));
        }
    }
    times_to_dates(all);
    for (size_t i = 0; i < json_array_size(versions); i++) {
        times_to_dates(json_array_get(versions, i));
    }
    if (output_is_brief(s)) {
        key_show_brief(s, all);
    } else {
        (void)json_object_del(all, "type_title"); /* it repeats other fields */
        key_show_fields(s, all);
    }
}

/* Takes ownership of `all`. `wording` may be NULL. */
static enum err print_fields(struct cli *s, json_t *all, json_t *wording)
{
    output_section(s, print_text_of, &(struct shown){ all, wording });
    return output_layout(s, all, NULL);
}

void key_show_after(struct cli *s, json_t *fields, const struct key_match *m)
{
    put_attributes(fields, m);
    (void)print_fields(s, fields, NULL);
}

static json_t *fields_of(const struct ringkeep_named *key,
                         const struct key_match *m,
                         json_t *certificate)
{
    json_t *all = json_object();
    if (key != NULL) {
        put_settings(all, key);
    }
    if (m != NULL) {
        put_attributes(all, m);
        secrecy_describe_key(buf_bytes(&m->attributes), all);
        (void)json_object_update(all, certificate);
    }
    if (key != NULL) {
        char title[KEY_TYPE_TITLE];
        const struct key_type stored =
            m == NULL ? (struct key_type){ "", 0 } : key_type_of(buf_bytes(&m->attributes));
        put_text(all, "type_title", key_type_title(stored, key->type, key->derived, title));
    }
    if (key != NULL && m != NULL) {
        put_versions(all, key);
    }
    return all;
}

/* Prints the key as one row, with the headers of `key list`. */
static void print_row(struct cli *s, const struct ringkeep_named *key)
{
    const uint32_t oldest = key_version_oldest(key);
    char name[RINGKEEP_NAME_MAX + 1], type[KEY_TYPE_TITLE], versions[32],
        next[FORMAT_TIME_SIZE] = "-";
    (void)snprintf(name, sizeof name, "%s", key->name);
    (void)key_type_title((struct key_type){ "", 0 }, key->type, key->derived, type);
    output_clean(name);
    output_clean(type);
    if (oldest < key->latest_version) {
        (void)snprintf(versions, sizeof versions, "%u-%u", oldest, key->latest_version);
    } else {
        (void)snprintf(versions, sizeof versions, "%u", key->latest_version);
    }
    if (key->rotate_at_s != 0) {
        format_time(key->rotate_at_s, next);
    }
    const char *const cells[] = { "LABEL", "TYPE", "VERSIONS", "NEXT ROTATION",
                                  name,    type,   versions,   next };
    table_print(s, cells, sizeof cells / sizeof cells[0] / 2, 2);
}

void key_show(struct cli *s, const struct ringkeep_named *key, const struct key_match *m)
{
    if (m == NULL && output_is_brief(s)) {
        print_row(s, key);
    } else {
        (void)print_fields(s, fields_of(key, m, NULL), NULL);
    }
}

enum err key_show_configured(struct cli *s,
                             const struct record_store *store,
                             const struct key_match *m)
{
    json_auto_t *wording = json_object();
    json_auto_t *all = fields_of(m->named, m->named == NULL ? m : NULL, NULL);
    if (m->named != NULL) {
        put_versions(all, m->named);
    }
    key_reach_of_change(s, store, all);
    TRY(key_restriction_describe(s, store, m, all, wording));
    if (json_object_get(all, "versions_differ") == NULL) {
        (void)json_object_del(all, "versions");
    }
    return print_fields(s, json_incref(all), wording);
}

/* Shows what wrong authorization data has cost the key. Each keyring of an HA group has a count of
 * its own, so a group shows none. */
static enum err describe_attempts(struct cli *s,
                                  const struct record_store *store,
                                  const struct key_match *m,
                                  json_t *fields)
{
    struct client_age age = { 0 };
    bool assigned = false;
    (void)!template_get_bool(buf_bytes(&m->attributes), CKA_RINGKEEP_ASSIGNED, &assigned);
    if (!assigned || client_is_virtual(store->client, store->keyring_id)) {
        return ERR_OK;
    }
    TRY(cli_checked_as(s, client_generation(store->client, store->keyring_id, m->found[0], &age),
                       "find"));
    if (age.failed == 0) {
        return ERR_OK;
    }
    const bool spent = age.failed >= LIMIT_MAX_FAIL;
    put_number(fields, "tries_left", spent ? 0 : LIMIT_MAX_FAIL - age.failed);
    (void)json_object_set_new(fields, "locked", json_boolean(age.locks && spent));
    if (age.locks && !spent && age.failed >= key_locked_after(ROLE_CU, LIMIT_MAX_FAIL)) {
        (void)json_object_set_new(fields, "locked_for_cu", json_true());
    }
    return ERR_OK;
}

enum err cli_key_show(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY },
                           .or_public = true,
                           .or_kmip_name = true };
    uint8_t id[ID_SIZE];
    TRY(key_use_keyring(s, &c, id));
    TRY(key_match_one(s, c, id, &m));
    if (m.class[0] != CKO_PUBLIC_KEY) {
        TRY(key_version_attach(s, c, id, &m));
    }
    json_auto_t *certificate = json_object(), *wording = json_object();
    TRY(cert_describe_key(s, &(struct record_store){ c, id }, &m, certificate));
    TRY(key_uses_describe(s, &(struct record_store){ c, id }, &m, certificate, wording));
    TRY(describe_attempts(s, &(struct record_store){ c, id }, &m, certificate));
    json_auto_t *all = fields_of(m.named, &m, certificate);
    key_reach_of_reading(s, &(struct record_store){ c, id }, all);
    TRY(key_restriction_describe(s, &(struct record_store){ c, id }, &m, all, wording));
    return print_fields(s, json_incref(all), wording);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Rewords the fields of `key show` and `key config`, which pipes get under the names of Vault's
 * transit API. Each step takes fields from `all` and adds lines. A field that no step knows keeps
 * its name, so a new one is never hidden. */
#include "cli/key/show_brief.h"

#include <string.h>

#include "base/clock.h"
#include "base/limits.h"
#include "cli/format.h"
#include "cli/key/match.h"
#include "cli/table.h"
#include "proto/key/pkcs11_numbers.h"

#define NAME_SIZE 64u
#define LIST_SIZE 1024u
#define HOUR_SECONDS 3600

struct lines {
    json_t *all;   /* the fields that have no line yet */
    json_t *lines; /* texts by name, in the order of printing */
};

static json_int_t take_number(struct lines *l, const char *field)
{
    const json_t *value = json_object_get(l->all, field);
    const json_int_t number = json_is_true(value) ? 1 : json_integer_value(value);
    (void)json_object_del(l->all, field);
    return number;
}

static void drop(struct lines *l, const char *field)
{
    (void)json_object_del(l->all, field);
}

static void add(struct lines *l, const char *name, json_t *text)
{
    (void)json_object_set_new(l->lines, name, text);
}

static json_t *text_of(json_t *value)
{
    char list[LIST_SIZE] = "";
    if (json_string_length(value) > 0) {
        return json_incref(value);
    }
    if (json_is_integer(value)) {
        return json_sprintf("%lld", (long long)json_integer_value(value));
    }
    if (json_is_boolean(value)) {
        return json_string(json_is_true(value) ? "yes" : "no");
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        const char *item = json_string_value(json_array_get(value, i));
        const size_t used = strlen(list);
        (void)snprintf(list + used, sizeof list - used, "%s%s", i == 0 ? "" : ", ",
                       item == NULL ? "-" : item);
    }
    return json_string_nocheck(list[0] == '\0' ? "-" : list);
}

static void move(struct lines *l, const char *field, const char *name)
{
    json_t *value = json_object_get(l->all, field);
    if (value != NULL) {
        add(l, name, text_of(value));
    }
    drop(l, field);
}

/* Omits a field that only says that a rare feature is unused. */
static void move_if_set(struct lines *l, const char *field, const char *name)
{
    const json_t *value = json_object_get(l->all, field);
    if (json_is_true(value) || json_string_length(value) > 0) {
        move(l, field, name);
    }
    drop(l, field);
}

static void add_identity(struct lines *l)
{
    const bool named = json_object_get(l->all, "name") != NULL;
    move(l, named ? "name" : "label", "label");
    if (strcmp(format_field(l->all, "label"), format_field(l->lines, "label")) != 0) {
        move_if_set(l, "label", "object label");
    }
    drop(l, "label");
    const char *type = format_field(l->all, "type_title");
    const char *class = format_field(l->all, "class");
    add(l, "type", json_sprintf("%s%s%s", type, class[0] == '\0' ? "" : ", ", class));
    drop(l, "type");
    drop(l, "type_title");
    drop(l, "algorithm");
    drop(l, "bits");
    drop(l, "class");
    if (take_number(l, "versions_differ") != 0) {
        add(l, "state", json_sprintf("%s; some versions differ", format_field(l->all, "state")));
        drop(l, "state");
    }
    move(l, "state", "state");
    move(l, "usage", "usage");
}

static void add_versions(struct lines *l)
{
    const long long latest = take_number(l, "latest_version");
    const long long oldest = take_number(l, "min_available_version");
    const long long decrypts = take_number(l, "min_decryption_version");
    const long long encrypts = take_number(l, "min_encryption_version");
    if (latest > 1 && oldest < latest) {
        add(l, "versions", json_sprintf("%lld-%lld", oldest > 1 ? oldest : 1, latest));
    } else if (latest > 0) {
        add(l, "versions", json_sprintf("%lld", latest));
    }
    if (decrypts > 1) {
        add(l, "decrypt, verify", json_sprintf("from version %lld", decrypts));
    }
    if (encrypts > 1) {
        add(l, "encrypt, sign", json_sprintf("from version %lld", encrypts));
    }
    const long long binds = take_number(l, "context_since_version");
    if (binds > 1) {
        add(l, "context", json_sprintf("bound from version %lld", binds));
    }
    if (take_number(l, "derived") != 0) {
        add(l, "derivation",
            json_sprintf("a key for each context%s",
                         take_number(l, "convergent") != 0 ? ", convergent" : ""));
    }
}

static void add_rotation(struct lines *l)
{
    static const struct {
        long long seconds;
        const char *name;
    } units[] = { { DAY_S, "day" }, { HOUR_SECONDS, "hour" }, { 1, "second" } };
    const bool has_setting = json_object_get(l->all, "rotate_period_s") != NULL;
    const long long period_s = take_number(l, "rotate_period_s");
    size_t u = 0;
    while (units[u].seconds > 1 && period_s % units[u].seconds != 0) {
        u++;
    }
    const long long count = period_s / units[u].seconds;
    if (count > 0) {
        add(l, "rotation",
            json_sprintf("every %lld %s%s", count, units[u].name, count == 1 ? "" : "s"));
    } else if (has_setting) {
        add(l, "rotation", json_string("manual"));
    }
    move_if_set(l, "next_rotation", "next rotation");
}

/* `deletion_allowed` is a text if the setting allows what some version's protection forbids. */
static void add_deletion(struct lines *l)
{
    const json_t *allowed = json_object_get(l->all, "deletion_allowed");
    const json_t *protected = json_object_get(l->all, "protected");
    if (json_is_true(protected)) {
        add(l, "deletion", json_string("protected in every protocol"));
    } else if (json_is_string(allowed)) {
        add(l, "deletion", json_string("some versions are protected"));
    } else if (json_is_false(allowed)) {
        add(l, "deletion", json_string("denied, except to PKCS#11 applications"));
    } else if (allowed != NULL) {
        add(l, "deletion", json_string("allowed"));
    } else if (protected != NULL) {
        add(l, "deletion", json_string("not protected"));
    }
    drop(l, "deletion_allowed");
    drop(l, "protected");
}

static void add_others(struct lines *l)
{
    static const char *const if_set[] = { "trusted",          "authorization_data",  "held_by",
                                          "last_client",      "last_refused_client", "last_refused",
                                          "uses_known_since", "last_caller" };
    static const char *const renamed[][2] = { { "object", "object id" },
                                              { "id", "CKA_ID" },
                                              { "tries_left", "attempts left" },
                                              { "certificate_ends", "certificate expires" } };
    for (void *at; (at = json_object_iter(l->all)) != NULL;) {
        char field[NAME_SIZE], name[NAME_SIZE];
        bool optional = false;
        (void)snprintf(field, sizeof field, "%s", json_object_iter_key(at));
        memcpy(name, field, sizeof name);
        for (char *c = name; (c = strchr(c, '_')) != NULL;) {
            *c = ' ';
        }
        for (size_t i = 0; i < sizeof renamed / sizeof renamed[0]; i++) {
            if (strcmp(field, renamed[i][0]) == 0) {
                (void)snprintf(name, sizeof name, "%s", renamed[i][1]);
            }
        }
        for (size_t i = 0; i < sizeof if_set / sizeof if_set[0]; i++) {
            optional = optional || strcmp(field, if_set[i]) == 0;
        }
        if (optional) {
            move_if_set(l, field, name);
        } else {
            move(l, field, name);
        }
    }
}

static void print_versions(const struct cli *s, const json_t *rows)
{
    static const char *const header[] = { "VERSION", "STATE", "CREATED", "OBJECT ID" };
    struct table_layout layout;
    table_begin(&layout, header, sizeof header / sizeof header[0]);
    (void)fputc('\n', s->out);
    for (int prints = 0; prints <= 1; prints++) {
        if (prints) {
            table_print_header(s, &layout);
        }
        for (size_t i = 0; i < json_array_size(rows); i++) {
            const json_t *row = json_array_get(rows, i);
            json_auto_t *version = text_of(json_object_get(row, "version")),
                        *state = text_of(json_object_get(row, "state")),
                        *created = text_of(json_object_get(row, "created"));
            const char *const cells[] = { json_string_value(version), json_string_value(state),
                                          json_string_value(created), format_field(row, "object") };
            if (prints) {
                table_print_row(s->out, &layout, cells);
            } else {
                table_measure(&layout, cells);
            }
        }
    }
}

void key_show_brief(const struct cli *s, json_t *fields)
{
    json_auto_t *lines = json_object(),
                *versions = json_incref(json_object_get(fields, "versions"));
    struct lines l = { fields, lines };
    drop(&l, "versions");
    add_identity(&l);
    add_versions(&l);
    add_rotation(&l);
    add_deletion(&l);
    add_others(&l);
    table_print_fields(s->out, lines);
    if (json_array_size(versions) > 0) {
        print_versions(s, versions);
    }
}

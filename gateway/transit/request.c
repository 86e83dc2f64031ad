/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a request by its route's table, and tells the caller about fields that have no effect, or
 * another effect than in OpenBao. */
#include "gateway/auth/acl.h"
#include "gateway/transit/transit.h"
#include "proto/key/mechanism.h"

static int name_order(const void *first, const void *second)
{
    const struct bytes *a = first, *b = second;
    const int order = memcmp(a->data, b->data, a->size < b->size ? a->size : b->size);
    if (order != 0) {
        return order;
    }
    return (a->size > b->size) - (a->size < b->size);
}

/* Clients look for the start of this text. */
static void warn_of_unknown(struct call *c)
{
    struct fields *f = &c->fields;
    char list[LIMIT_GATEWAY_UNKNOWN_FIELDS * FIELD_WORD + 1] = " ";
    size_t used = 0;
    qsort(f->unknown, f->unknown_count, sizeof(f->unknown[0]), name_order);
    for (size_t i = 0; i < f->unknown_count; i++) {
        struct bytes name = f->unknown[i];
        if (name.size >= FIELD_WORD) {
            name = bytes_of_text("...");
        }
        list[used++] = ' ';
        bytes_copy((uint8_t *)list + used, name);
        used += name.size;
    }
    call_warn(c, "Endpoint ignored these unrecognized parameters: [%s]", list + 1);
}

/* OpenBao reads "010" as 8, and takes an empty setting as a request to reset it. */
static void warn_of_spellings(struct call *c)
{
    const struct fields *f = &c->fields;
    for (const struct field_rule *rule = f->rules; rule->kind != AS_END; rule++) {
        const struct bytes value = f->value[rule->field];
        if (rule->kind == AS_NUMBER && value.size >= strlen("\"010\"") &&
            bytes_start_with(value, "\"0")) {
            call_warn(c, "%s was read as decimal, but a leading 0 means octal in OpenBao",
                      fields_name(rule->field));
        }
        if (c->route->handler == transit_key_configure && rule->refusal == NULL &&
            fields_mentions(f, rule->field) && !fields_has(f, rule->field)) {
            call_warn(c, "%s is empty and was left unchanged: send 0 or false to reset it",
                      fields_name(rule->field));
        }
    }
}

enum err transit_read_fields(struct call *c)
{
    struct fields *f = &c->fields;
    (void)fields_parse(bytes_of(c->request->body, c->request->body_size), c->route->fields, f);
    if (f->unknown_count > 0 && c->route->capability == ACL_UPDATE) {
        warn_of_unknown(c);
    }
    if (f->misplaced != NULL) {
        call_warn(c, "%s in the body was ignored, because only the path sets it", f->misplaced);
    }
    warn_of_spellings(c);
    return call_check_fields(c);
}

bool transit_query(const struct call *c, enum field which, char *out, size_t size)
{
    return (fields_rule(&c->fields, which)->where & IN_QUERY) != 0 &&
           http_query(c->request, fields_name(which), out, size) && out[0] != '\0';
}

bool transit_honors(struct call *c, const struct transit_key *key, const char *what)
{
    if (key != NULL && named_has(key->named, KEY_FROM_VAULT)) {
        call_warn(c, "%s was ignored as in OpenBao, because the key was imported", what);
        return false;
    }
    call_warn(c, "%s was honored, but OpenBao ignores it on this route", what);
    return true;
}

bool transit_asks_to_bind(struct call *c)
{
    const bool asks = fields_flag(&c->fields, FIELD_BIND_CONTEXT);
    if (!asks && fields_has(&c->fields, FIELD_BIND_CONTEXT)) {
        fields_refuse(&c->fields, FIELD_BIND_CONTEXT, "cannot be turned off: omit it");
    }
    return asks;
}

const struct hash_row *transit_hash_named(const char *name)
{
    for (unsigned hash = HASH_NONE + 1; hash < HASH_COUNT; hash++) {
        if (strcasecmp(name, hash_row(hash)->name) == 0) {
            return hash_row(hash);
        }
    }
    return NULL;
}

const char *transit_hash_name(struct call *c,
                              const struct transit_key *key,
                              enum field proper,
                              char word[FIELD_WORD])
{
    struct fields *f = &c->fields;
    const char *in_path = c->argument[key == NULL ? 0 : 1];
    char other[FIELD_WORD];
    enum field given = FIELD_ALGORITHM;
    if (in_path[0] != '\0') {
        return in_path;
    }
    if (fields_has(f, FIELD_HASH_ALGORITHM)) {
        given = FIELD_HASH_ALGORITHM;
    } else if (fields_mentions(f, FIELD_HASH_ALGORITHM)) {
        proper = FIELD_ALGORITHM; /* OpenBao falls back only from an empty hash_algorithm */
    }
    (void)fields_word(f, proper, word);
    if (fields_has(f, given) && strcmp(word, fields_word(f, given, other)) != 0 &&
        transit_honors(c, key, fields_name(given))) {
        return fields_word(f, given, word);
    }
    return word;
}

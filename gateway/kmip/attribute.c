/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, checks and edits lists of attributes. */
#include "gateway/kmip/attribute.h"
#include "gateway/limits.h"

#include <string.h>

static const struct {
    struct bytes name;
    unsigned type, rules;
} rows[] = {
#define X(kind, name, type, rules)                                                                 \
    { { (const uint8_t *)(name), sizeof(name) - 1 }, TTLV_##type, rules },
    KMIP_ATTRIBUTES(X)
#undef X
};

struct kmip_attribute kmip_attribute_of(struct ttlv structure)
{
    const struct bytes name = ttlv_find(structure, TAG_ATTRIBUTE_NAME).value;
    const bool custom = name.size > 2 && memcmp(name.data, "x-", 2) == 0;
    unsigned i = custom ? ATTR_CUSTOM : 0;
    while (!custom && i < ATTR_UNKNOWN && !bytes_equal(name, rows[i].name)) {
        i++;
    }
    return (struct kmip_attribute){ (enum kmip_kind)i, rows[i].rules, name,
                                    ttlv_number_in(structure, TAG_ATTRIBUTE_INDEX),
                                    ttlv_find(structure, TAG_ATTRIBUTE_VALUE) };
}

struct kmip_attribute kmip_attribute_make(enum kmip_kind kind, struct bytes value)
{
    return (struct kmip_attribute){
        kind, rows[kind].rules, rows[kind].name, 0, { TAG_ATTRIBUTE_VALUE, rows[kind].type, value }
    };
}

bool kmip_attribute_next(struct bytes *list, struct kmip_attribute *out)
{
    for (struct ttlv t; ttlv_next(list, &t);) {
        if (t.tag == TAG_ATTRIBUTE) {
            *out = kmip_attribute_of(t);
            return true;
        }
    }
    return false;
}

void kmip_attribute_put(struct ttlv_writer *list, const struct kmip_attribute *a)
{
    const size_t begin = ttlv_begin(list, TAG_ATTRIBUTE);
    ttlv_put(list, TAG_ATTRIBUTE_NAME, TTLV_TEXT, a->name);
    if (a->index != 0) {
        ttlv_put_number(list, TAG_ATTRIBUTE_INDEX, a->index);
    }
    ttlv_put(list, TAG_ATTRIBUTE_VALUE, a->value.type, a->value.value);
    ttlv_end(list, begin);
}

void kmip_attribute_remove(struct ttlv_writer *list, const struct kmip_attribute *a)
{
    struct bytes rest = buf_bytes(&list->buf);
    size_t at = 0;
    for (struct kmip_attribute b; kmip_attribute_next(&rest, &b); at = list->buf.size - rest.size) {
        if (b.index == a->index && bytes_equal(a->name, b.name)) {
            memmove(list->buf.data + at, rest.data, rest.size);
            list->buf.size = at + rest.size;
            return;
        }
    }
}

bool kmip_text(struct bytes text, char out[RINGKEEP_NAME_MAX + 1])
{
    if (text.size == 0 || text.size > RINGKEEP_NAME_MAX ||
        memchr(text.data, 0, text.size) != NULL) {
        return false;
    }
    memcpy(out, text.data, text.size);
    out[text.size] = '\0';
    return true;
}

bool kmip_unique_name(const struct kmip_attribute *a, char out[RINGKEEP_NAME_MAX + 1])
{
    /* PyKMIP, and thus Barbican, gives these to every object that it registers without a name. */
    static const char *const defaults[] = { "Symmetric Key", "Public Key",    "Private Key",
                                            "Secret Data",   "Opaque Object", "X.509 Certificate" };
    bool unique = a->kind == ATTR_NAME && kmip_text(ttlv_find(a->value, TAG_NAME_VALUE).value, out);
    for (size_t i = 0; unique && i < sizeof defaults / sizeof defaults[0]; i++) {
        unique = strcmp(out, defaults[i]) != 0;
    }
    return unique;
}

enum err kmip_attribute_check(struct kmip_call *c, const struct kmip_attribute *a, unsigned when)
{
    char name[RINGKEEP_NAME_MAX + 1] = "";
    const unsigned type = rows[a->kind].type;
    if (!kmip_text(a->name, name) || a->kind == ATTR_UNKNOWN) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the attribute '%s' is not supported", name);
    }
    if ((a->rules & when) != when) {
        return KMIP_FAIL(c, KMIP_DENIED, "the attribute '%s' is read-only", name);
    }
    if (a->value.tag == 0 || (type != TTLV_ANY && type != a->value.type)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the attribute '%s' has the wrong type", name);
    }
    if (a->kind == ATTR_NAME && !kmip_text(ttlv_find(a->value, TAG_NAME_VALUE).value, name)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "a Name must have 1 to %u bytes and no NUL",
                         RINGKEEP_NAME_MAX);
    }
    const uint64_t unit = ttlv_number_in(a->value, TAG_LIMIT_UNIT);
    if (a->kind == ATTR_LIMITS &&
        (unit == 0 || unit > 2 || (int64_t)ttlv_number_in(a->value, TAG_LIMIT_TOTAL) <= 0)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "Usage Limits require a positive total of bytes or objects");
    }
    if (a->kind == ATTR_POLICY && !bytes_equal(a->value.value, bytes_of_text("default"))) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the only operation policy is 'default'");
    }
    return ERR_OK;
}

enum err kmip_attribute_add(struct kmip_call *c, struct ttlv_writer *list, struct kmip_attribute *a)
{
    struct bytes rest = buf_bytes(&list->buf);
    size_t count = 0;
    a->index = 0;
    for (struct kmip_attribute b; kmip_attribute_next(&rest, &b); count++) {
        if (bytes_equal(a->name, b.name) && b.index >= a->index) {
            a->index = b.index + 1;
        }
    }
    if (a->index > 0 && (a->rules & KMIP_MULTIPLE) == 0) {
        return KMIP_FAIL(c, KMIP_ILLEGAL_OPERATION, "the attribute '%s' is already set",
                         (const char *)rows[a->kind].name.data);
    }
    kmip_attribute_put(list, a);
    if (count >= LIMIT_KMIP_ATTRIBUTES || list->buf.size > LIMIT_KMIP_VALUE) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "an object has at most %u attributes of %u bytes in all",
                         LIMIT_KMIP_ATTRIBUTES, LIMIT_KMIP_VALUE);
    }
    return list->error;
}

struct ttlv kmip_value(const struct ttlv_writer *list, enum kmip_kind kind)
{
    struct bytes rest = buf_bytes(&list->buf);
    struct kmip_attribute first = { .index = UINT64_MAX };
    for (struct ttlv t; first.index > 0 && ttlv_next(&rest, &t);) {
        if (bytes_equal(ttlv_find(t, TAG_ATTRIBUTE_NAME).value, rows[kind].name) &&
            ttlv_number_in(t, TAG_ATTRIBUTE_INDEX) < first.index) {
            first = kmip_attribute_of(t);
        }
    }
    return first.value;
}

uint64_t kmip_number(const struct ttlv_writer *list, enum kmip_kind kind)
{
    return ttlv_number(kmip_value(list, kind));
}

void kmip_set(struct ttlv_writer *list, enum kmip_kind kind, struct bytes value)
{
    const struct kmip_attribute a = kmip_attribute_make(kind, value);
    kmip_attribute_remove(list, &a);
    kmip_attribute_put(list, &a);
}

void kmip_set_number(struct ttlv_writer *list, enum kmip_kind kind, uint64_t number)
{
    uint8_t buffer[8];
    kmip_set(list, kind, ttlv_of_number(rows[kind].type, number, buffer).value);
}

void kmip_set_fields(struct ttlv_writer *list,
                     enum kmip_kind kind,
                     const struct ttlv_writer *fields)
{
    if (fields->error != ERR_OK) {
        list->error = fields->error;
    }
    kmip_set(list, kind, buf_bytes(&fields->buf));
}

void kmip_set_allowance(struct ttlv_writer *list, uint64_t count)
{
    TTLV_SCOPED fields = { 0 };
    const struct ttlv limits = kmip_value(list, ATTR_LIMITS);
    ttlv_copy(&fields, ttlv_find(limits, TAG_LIMIT_TOTAL));
    ttlv_put_number(&fields, TAG_LIMIT_COUNT, count);
    ttlv_copy(&fields, ttlv_find(limits, TAG_LIMIT_UNIT));
    if (limits.tag != 0) {
        kmip_set_fields(list, ATTR_LIMITS, &fields);
    }
}

void kmip_unset(struct ttlv_writer *list, enum kmip_kind kind)
{
    struct bytes rest = buf_bytes(&list->buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (a.kind == kind) {
            kmip_attribute_remove(list, &a);
            rest = buf_bytes(&list->buf);
        }
    }
}

bool kmip_contains(const struct ttlv_writer *list, const struct kmip_attribute *a)
{
    struct bytes rest = buf_bytes(&list->buf);
    for (struct kmip_attribute b; kmip_attribute_next(&rest, &b);) {
        if (bytes_equal(a->name, b.name) && bytes_equal(a->value.value, b.value.value)) {
            return true;
        }
    }
    return false;
}

bool kmip_passed(const struct ttlv_writer *list, enum kmip_kind kind, uint64_t now_s)
{
    const struct ttlv date = kmip_value(list, kind);
    return date.tag != 0 && (int64_t)ttlv_number(date) <= (int64_t)now_s;
}

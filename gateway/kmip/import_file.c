/* SPDX-License-Identifier: Apache-2.0 */
/* Turns an entry of an import file into an object and its attributes. */
#include "gateway/kmip/import_file.h"

#include <strings.h>

#include "base/text.h"
#include "gateway/kmip/material.h"

static enum err decode_hex(struct kmip_call *c,
                           const char *field,
                           const char *text,
                           struct buf *out)
{
    const size_t size = strlen(text) / 2;
    uint8_t *at = NULL;
    if (size == 0 || buf_reserve(out, size, LIMIT_KMIP_REQUEST, &at) != ERR_OK ||
        hex_to(text, at, size) != ERR_OK) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "\"%s\" must be 1 to %u bytes in hex", field,
                         LIMIT_KMIP_REQUEST);
    }
    out->size = size;
    return ERR_OK;
}

static enum err decode_ttlv(struct kmip_call *c,
                            const char *field,
                            const char *text,
                            struct buf *out)
{
    TRY(decode_hex(c, field, text, out));
    if (ttlv_check(buf_bytes(out))) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_INVALID_FIELD, "\"%s\" is not valid TTLV", field);
}

/* Returns a word's position counted from 1, or 0. The list ends with NULL. */
static unsigned position_of(const char *word, const char *const *words)
{
    for (unsigned i = 0; words[i] != NULL; i++) {
        if (strcasecmp(word, words[i]) == 0) {
            return i + 1;
        }
    }
    return 0;
}

static enum err take_key(struct kmip_call *c,
                         const char *algorithm,
                         const char *hex,
                         struct kmip_object *o,
                         struct ttlv_writer *object)
{
    static const char *const hmacs[] = { "hmac-sha1",   "hmac-sha224", "hmac-sha256",
                                         "hmac-sha384", "hmac-sha512", NULL };
    BUF_SCOPED key = { 0 };
    const unsigned hmac = position_of(algorithm, hmacs);
    if (hmac == 0 && strcasecmp(algorithm, "aes") != 0) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "\"algorithm\" must be aes, or hmac-sha1 to hmac-sha512");
    }
    TRY(decode_hex(c, "key", hex, &key));
    if (hmac == 0 && key.size != 16 && key.size != 24 && key.size != 32 && key.size != 64) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "an AES key has 16, 24, 32 or 64 bytes, not %zu",
                         key.size);
    }
    kmip_set_number(&o->list, ATTR_ALGORITHM, hmac == 0 ? KMIP_AES : KMIP_HMAC_SHA1 + hmac - 1);
    kmip_set_number(&o->list, ATTR_LENGTH, 8 * key.size);
    const size_t begin = ttlv_begin(object, TAG_SYMMETRIC_KEY);
    kmip_put_block(object, o, KMIP_RAW, (struct ttlv){ 0, TTLV_BYTES, buf_bytes(&key) });
    ttlv_end(object, begin);
    return object->error;
}

static enum err take_attributes(struct kmip_call *c,
                                const char *hex,
                                struct kmip_object *o,
                                json_t *dropped)
{
    BUF_SCOPED list = { 0 };
    char name[RINGKEEP_NAME_MAX + 1];
    TRY(decode_ttlv(c, "attributes", hex, &list));
    struct bytes rest = buf_bytes(&list);
    TRY(kmip_only(c, (struct ttlv){ 0, TTLV_STRUCTURE, rest },
                  (const uint32_t[]){ TAG_ID, TAG_ATTRIBUTE, 0 }));
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        const bool history = a.kind == ATTR_STATE || a.kind == ATTR_CREATED ||
                             a.kind == ATTR_COMPROMISE || a.kind == ATTR_OCCURRENCE ||
                             a.kind == ATTR_REVOCATION;
        /* The other server returned the value despite these, so its clients may rely on Get. */
        const bool guards = (a.kind == ATTR_SENSITIVE && ttlv_number(a.value) != 0) ||
                            (a.kind == ATTR_EXTRACTABLE && ttlv_number(a.value) == 0);
        if (guards || a.kind == ATTR_UNKNOWN ||
            (a.kind == ATTR_POLICY && !bytes_equal(a.value.value, bytes_of_text("default")))) {
            (void)json_object_set_new(dropped, kmip_text(a.name, name) ? name : "?", json_true());
            continue;
        }
        if (!history && (a.rules & KMIP_AT_CREATION) == 0) {
            continue;
        }
        TRY(kmip_attribute_check(c, &a, 0));
        TRY(kmip_attribute_add(c, &o->list, &a));
    }
    return ERR_OK;
}

static enum err take_texts(struct kmip_call *c,
                           const json_t *texts,
                           enum kmip_kind kind,
                           struct kmip_object *o)
{
    size_t i = 0;
    for (; json_is_string(json_array_get(texts, i)); i++) {
        TTLV_SCOPED name = { 0 };
        const char *text = json_string_value(json_array_get(texts, i));
        ttlv_put_text(&name, TAG_NAME_VALUE, text);
        ttlv_put_number(&name, TAG_NAME_TYPE, 1); /* uninterpreted text */
        TRY(name.error);
        struct kmip_attribute a = kmip_attribute_make(
            kind, kind == ATTR_NAME ? buf_bytes(&name.buf) : bytes_of_text(text));
        TRY(kmip_attribute_check(c, &a, KMIP_AT_CREATION));
        if (!kmip_contains(&o->list, &a)) {
            TRY(kmip_attribute_add(c, &o->list, &a));
        }
    }
    if (texts == NULL || (json_is_array(texts) && i == json_array_size(texts))) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_INVALID_FIELD, "\"names\" and \"groups\" must be lists of strings");
}

/* State follows from the dates here, and not every server keeps them. */
static enum err take_state(struct kmip_call *c, const char *word, struct kmip_object *o)
{
    static const char *const states[] = { "pre-active", "active", "deactivated", "compromised",
                                          NULL };
    const struct ttlv given = kmip_value(&o->list, ATTR_STATE);
    uint64_t state;
    if (word != NULL) {
        state = position_of(word, states);
    } else if (given.tag != 0) {
        state = ttlv_number(given);
    } else {
        state = KMIP_ACTIVE;
    }
    enum kmip_kind date = ATTR_ACTIVATION;
    if (state != KMIP_ACTIVE) {
        if (state == KMIP_DEACTIVATED) {
            date = ATTR_DEACTIVATION;
        } else {
            date = ATTR_COMPROMISE;
        }
    }
    if (state == 0 || state > KMIP_COMPROMISED) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the state must be pre-active, active, deactivated or compromised");
    }
    if (state != KMIP_PRE_ACTIVE && !kmip_passed(&o->list, date, c->now_s)) {
        kmip_set_number(&o->list, date, c->now_s);
    }
    return o->list.error;
}

enum err kmip_import_entry(struct kmip_call *c,
                           json_t *entry,
                           struct kmip_object *o,
                           struct ttlv_writer *object,
                           json_t *dropped)
{
    const char *id = "", *key = NULL, *algorithm = "aes", *state = NULL, *encoded = NULL,
               *attributes = NULL;
    json_t *names = NULL, *groups = NULL;
    json_error_t error;
    if (json_unpack_ex(entry, &error, JSON_STRICT, "{s:s s?s s?s s?s s?s s?s s?o s?o}", "id", &id,
                       "key", &key, "algorithm", &algorithm, "state", &state, "object", &encoded,
                       "attributes", &attributes, "names", &names, "groups", &groups) != 0) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "a field is missing, unknown or not a string (%s)",
                         error.text);
    }
    if (id[0] == '\0' || strlen(id) > LIMIT_KMIP_ID || text_has_control(bytes_of_text(id))) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "\"id\" must have 1 to %u bytes and no control character", LIMIT_KMIP_ID);
    }
    memcpy(o->uid, id, strlen(id) + 1);
    if ((key == NULL) == (encoded == NULL)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "give either \"key\" or \"object\"");
    }
    kmip_set(&o->list, ATTR_IMPORTED_ID, bytes_of_text(id));
    if (attributes != NULL) {
        TRY(take_attributes(c, attributes, o, dropped));
    }
    TRY(take_texts(c, names, ATTR_NAME, o));
    TRY(take_texts(c, groups, ATTR_GROUP, o));
    if (key != NULL) {
        TRY(take_key(c, algorithm, key, o, object));
    } else {
        TRY(decode_ttlv(c, "object", encoded, &object->buf));
    }
    if (ttlv_head(object->buf.data).value.size + TTLV_HEAD != object->buf.size) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "\"object\" must be one structure");
    }
    return take_state(c, state, o);
}

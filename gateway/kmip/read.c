/* SPDX-License-Identifier: Apache-2.0 */
/* Get, GetAttributes, GetAttributeList and Locate. */
#include <string.h>

#include "base/crypt/base64.h"
#include "base/crypt/x509_keyfile.h"
#include "client/base/public_key.h"
#include "gateway/kmip/unreadable.h"
#include "gateway/limits.h"
#include "proto/key/pkcs11_numbers.h"

#define RSA_SPKI_HEAD 24u /* bytes before the PKCS#1 key, for 2,048 bits and more */
#define ONLINE 1u

/* -- Get ----------------------------------------------------------------------------------- */

static enum err wrong_format(struct kmip_call *c)
{
    return KMIP_FAIL(c, KMIP_NO_FORMAT,
                     "the object is not available in this Key Format Type: omit it");
}

static void put_block(struct ttlv_writer *w,
                      const struct kmip_object *o,
                      uint64_t format,
                      struct bytes key)
{
    const size_t block = ttlv_begin(w, TAG_KEY_BLOCK);
    ttlv_put_number(w, TAG_KEY_FORMAT, format);
    const size_t value = ttlv_begin(w, TAG_KEY_VALUE);
    if (format == KMIP_TRANSPARENT) {
        const size_t material = ttlv_begin(w, TAG_KEY_MATERIAL);
        ttlv_put(w, TAG_KEY, TTLV_BYTES, key);
        ttlv_end(w, material);
    } else {
        ttlv_put(w, TAG_KEY_MATERIAL, TTLV_BYTES, key);
    }
    ttlv_end(w, value);
    ttlv_put_number(w, TAG_ALGORITHM, kmip_number(&o->list, ATTR_ALGORITHM));
    ttlv_put_number(w, TAG_LENGTH, kmip_number(&o->list, ATTR_LENGTH));
    ttlv_end(w, block);
}

static enum err public_der(const struct kmip_object *o, struct buf *out)
{
    __attribute__((cleanup(x509_keyfile_drop_public))) struct keyfile_public key = { 0 };
    BUF_SCOPED pem = { 0 };
    TRY(client_public_key(buf_bytes(&o->native), &key));
    TRY(x509_keyfile_public_pem(&key, &pem));
    TRY(buf_append(&pem, bytes_of("", 1), LIMIT_TEMPLATE));
    for (char *rest = (char *)pem.data; rest != NULL && *rest != '\0';) {
        const char *line = strsep(&rest, "\n");
        TRY(line[0] == '-' ? ERR_OK : base64_to(line, strlen(line), out, LIMIT_TEMPLATE));
    }
    return ERR_OK;
}

static enum err put_public(struct kmip_call *c, const struct kmip_object *o, uint64_t format)
{
    BUF_SCOPED der = { 0 };
    const bool rsa = kmip_number(&o->list, ATTR_ALGORITHM) == KMIP_RSA;
    TRY(public_der(o, &der));
    if (rsa && (format == 0 || format == KMIP_PKCS1) && der.size > RSA_SPKI_HEAD) {
        buf_consume(&der, RSA_SPKI_HEAD);
        put_block(&c->out, o, KMIP_PKCS1, buf_bytes(&der));
        return ERR_OK;
    }
    put_block(&c->out, o, KMIP_X509, buf_bytes(&der));
    return format == 0 || format == KMIP_X509 ? ERR_OK : wrong_format(c);
}

static enum err put_revealed(struct kmip_call *c, const struct kmip_object *o, uint64_t format)
{
    SECRET_SCOPED value = { 0 };
    size_t size = LIMIT_KMIP_VALUE;
    TRY(secret_alloc(&value, size));
    TRY((enum err)ringkeep_reveal(c->client, c->keyring,
                                  &(struct ringkeep_key){ .object_id = o->id }, value.data, &size));
    struct bytes rest = bytes_of(value.data, size);
    if (o->class != CKO_DATA) {
        put_block(&c->out, o, format == 0 ? KMIP_RAW : format, rest);
        return format <= KMIP_RAW || format == KMIP_TRANSPARENT ? ERR_OK : wrong_format(c);
    }
    TRY(ttlv_check(rest) ? ERR_OK : ERR_BAD_CONTENT);
    for (struct ttlv t; ttlv_next(&rest, &t);) {
        if (t.tag == TAG_KEY_BLOCK && format != 0 && format != ttlv_number_in(t, TAG_KEY_FORMAT)) {
            return wrong_format(c);
        }
        ttlv_copy(&c->out, t);
    }
    return ERR_OK;
}

enum err kmip_get(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(kmip_target(c, 0, &o));
    const uint64_t type = kmip_number(&o.list, ATTR_TYPE),
                   format = ttlv_number_in(c->in, TAG_KEY_FORMAT);
    if (o.below_decryption) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "this version is below the key's minimum decryption version");
    }
    if (type != KMIP_PUBLIC && type != KMIP_CERTIFICATE) {
        TRY(kmip_unreadable_explain(c, &o));
        TRY(kmip_may_export(c));
        if (o.class == CKO_PRIVATE_KEY || kmip_is_guarded(&o)) {
            return KMIP_FAIL(c, KMIP_DENIED, "the key is sensitive and cannot leave the HSM");
        }
    }
    if (o.class != CKO_DATA && kmip_number(&o.list, ATTR_ALGORITHM) == 0) {
        return KMIP_FAIL(c, KMIP_NO_FEATURE, "keys of this type are not available through KMIP");
    }
    ttlv_put_number(&c->out, TAG_OBJECT_TYPE, type);
    ttlv_put_text(&c->out, TAG_ID, o.uid);
    const size_t begin = ttlv_begin(&c->out, kmip_tag_of_type(type));
    TRY(o.class == CKO_PUBLIC_KEY ? put_public(c, &o, format) : put_revealed(c, &o, format));
    ttlv_end(&c->out, begin);
    return ERR_OK;
}

/* -- attributes ---------------------------------------------------------------------------- */

static bool has_name(struct bytes fields, struct bytes name)
{
    for (struct ttlv t; ttlv_next(&fields, &t);) {
        if (t.tag == TAG_ATTRIBUTE_NAME && bytes_equal(t.value, name)) {
            return true;
        }
    }
    return false;
}

enum err kmip_get_attributes(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    const bool all = ttlv_find(c->in, TAG_ATTRIBUTE_NAME).tag == 0;
    TRY(kmip_target(c, 0, &o));
    ttlv_put_text(&c->out, TAG_ID, o.uid);
    struct bytes rest = buf_bytes(&o.list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (all ? (a.rules & KMIP_BY_NAME) == 0 : has_name(c->in.value, a.name)) {
            kmip_attribute_put(&c->out, &a);
        }
    }
    return ERR_OK;
}

enum err kmip_list_attributes(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(kmip_target(c, 0, &o));
    ttlv_put_text(&c->out, TAG_ID, o.uid);
    struct bytes rest = buf_bytes(&o.list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        const bool known =
            c->minor >= 4 || (a.kind != ATTR_SENSITIVE && a.kind != ATTR_EXTRACTABLE);
        if (known && !has_name(buf_bytes(&c->out.buf), a.name)) {
            ttlv_put(&c->out, TAG_ATTRIBUTE_NAME, TTLV_TEXT, a.name);
        }
    }
    return ERR_OK;
}

/* -- Locate -------------------------------------------------------------------------------- */

/* Two instances of a date select the range between them. */
static bool in_range(struct bytes filters, const struct kmip_attribute *has)
{
    const int64_t date = (int64_t)ttlv_number(has->value);
    bool from = false, until = false;
    for (struct kmip_attribute a; kmip_attribute_next(&filters, &a);) {
        if (bytes_equal(a.name, has->name)) {
            from = from || (int64_t)ttlv_number(a.value) <= date;
            until = until || (int64_t)ttlv_number(a.value) >= date;
        }
    }
    return from && until;
}

/* A mask or a structure matches if it has the bits or fields that are wanted. */
static bool value_matches(struct bytes filters,
                          struct ttlv wanted,
                          const struct kmip_attribute *has)
{
    if (wanted.type != has->value.type) {
        return false;
    }
    if (has->kind == ATTR_USAGE) {
        return (ttlv_number(wanted) & ~ttlv_number(has->value)) == 0;
    }
    if (wanted.type != TTLV_STRUCTURE) {
        return wanted.type == TTLV_DATE ? in_range(filters, has)
                                        : bytes_equal(wanted.value, has->value.value);
    }
    for (struct ttlv t; ttlv_next(&wanted.value, &t);) {
        if (!bytes_equal(t.value, ttlv_find(has->value, t.tag).value)) {
            return false;
        }
    }
    return true;
}

static enum err keep_if_matching(const struct kmip_call *c,
                                 const struct kmip_object *o,
                                 struct buf *found)
{
    struct bytes filters = c->in.value;
    bool matches = !o->below_decryption;
    for (struct kmip_attribute wanted; matches && kmip_attribute_next(&filters, &wanted);) {
        struct bytes rest = buf_bytes(&o->list.buf);
        matches = false;
        for (struct kmip_attribute has; !matches && kmip_attribute_next(&rest, &has);) {
            matches = bytes_equal(has.name, wanted.name) &&
                      value_matches(c->in.value, wanted.value, &has);
        }
    }
    return matches ? buf_append(found, bytes_of(o->id, ID_SIZE), LIMIT_KMIP_RESPONSE) : ERR_OK;
}

static enum err search_name(struct kmip_call *c,
                            const char *name,
                            unsigned flags,
                            struct buf *found)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    enum err e = kmip_by_name(c, name, false, flags, &o);
    TRY(e == ERR_OK ? keep_if_matching(c, &o, found) : e == ERR_NOTFOUND ? ERR_OK : e);
    if (found->size > 0 && kmip_number(&o.list, ATTR_TYPE) != KMIP_PRIVATE) {
        return ERR_OK;
    }
    e = kmip_by_name(c, name, true, flags, &o);
    return e == ERR_OK ? keep_if_matching(c, &o, found) : e == ERR_NOTFOUND ? ERR_OK : e;
}

struct candidates {
    struct buf *ids;
    enum err error;
};

static bool take_candidate(void *arg, const struct ringkeep_object *o)
{
    struct candidates *all = arg;
    struct bytes value = { 0 };
    if (ringkeep_get(o, CKA_KEY_TYPE, &value.data, &value.size) == 0 ||
        (ringkeep_get(o, CKA_APPLICATION, &value.data, &value.size) == 0 &&
         bytes_equal(value, bytes_of_text(KMIP_APPLICATION)))) {
        all->error = buf_append(all->ids, bytes_of(o->object_id, ID_SIZE),
                                (size_t)LIMIT_KMIP_SCAN * ID_SIZE);
    }
    return all->error == ERR_OK;
}

/* Scans the keyring for matching objects, newest first. */
static enum err search_all(struct kmip_call *c, struct buf *found)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    BUF_SCOPED ids = { 0 };
    struct candidates all = { &ids, ERR_OK };
    TRY((enum err)ringkeep_list(c->client, c->keyring, true, take_candidate, &all));
    TRY(ringkeep_logged_in(c->client, c->keyring) ? ERR_OK : ERR_LOGIN_REQUIRED);
    if (all.error != ERR_OK) {
        return KMIP_FAIL(c, KMIP_GENERAL_FAILURE,
                         "the keyring has more than %u keys: locate by Name", LIMIT_KMIP_SCAN);
    }
    for (size_t at = ids.size; at > 0; at -= ID_SIZE) {
        const enum err e = kmip_load(c, ids.data + at - ID_SIZE, 0, &o);
        TRY(e == ERR_OK ? keep_if_matching(c, &o, found) : e == ERR_NOTFOUND ? ERR_OK : e);
    }
    return ERR_OK;
}

static enum err search(struct kmip_call *c, struct buf *found)
{
    char name[RINGKEEP_NAME_MAX + 1];
    struct bytes filters = c->in.value;
    if (filters.size > LIMIT_KMIP_FILTERS) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the search attributes exceed %u bytes",
                         LIMIT_KMIP_FILTERS);
    }
    for (struct kmip_attribute a; kmip_attribute_next(&filters, &a);) {
        if (!kmip_unique_name(&a, name)) {
            continue;
        }
        TRY(search_name(c, name, 0, found));
        return found->size > 0 ? ERR_OK : search_name(c, name, RINGKEEP_LINEARIZABLE, found);
    }
    return search_all(c, found);
}

enum err kmip_locate(struct kmip_call *c)
{
    BUF_SCOPED found = { 0 };
    const uint64_t storage = ttlv_number_in(c->in, TAG_STORAGE_MASK),
                   max_items = ttlv_number_in(c->in, TAG_MAXIMUM_ITEMS);
    size_t count = 0;
    TRY(storage == 0 || (storage & ONLINE) != 0 ? search(c, &found) : ERR_OK);
    if (c->minor >= 3) {
        ttlv_put_number(&c->out, TAG_LOCATED_ITEMS, found.size / ID_SIZE);
    }
    for (size_t at = ttlv_number_in(c->in, TAG_OFFSET_ITEMS) * ID_SIZE;
         at < found.size && (max_items == 0 || count < max_items); at += ID_SIZE, count++) {
        ttlv_put_text(&c->out, TAG_ID,
                      hex_from(bytes_of(found.data + at, ID_SIZE), c->placeholder));
    }
    if (count != 1) {
        c->placeholder[0] = '\0';
    }
    memcpy(c->current->uid, c->placeholder, KMIP_UID);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the target of a copy. */
#include "client/named/plan.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "client/transfer.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define REPORT_SIZE 1024u

void plan_report(struct named_copy *x, bool problem, const char *format, ...)
{
    char text[REPORT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    x->problems += problem ? 1 : 0;
    if (x->report != NULL) {
        x->report(x->arg, text);
    }
}

/* Starts with a linearizable read of the target, so that all later reads are at least as recent. */
enum err plan_begin(struct plan *p)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    if (p->x->lists_target) {
        TRY(named_gather_index(&p->x->to, &p->target));
        p->target_is_empty = p->target.count == 0;
        return ERR_OK;
    }
    const enum err e =
        record_find(&p->x->to, p->v->item->id, RINGKEEP_LINEARIZABLE, &attributes, &o);
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

enum err plan_compare(const struct plan *p,
                      const uint8_t id[ID_SIZE],
                      const struct inventory_item *item,
                      enum plan_presence *out)
{
    BUF_SCOPED attributes = { 0 };
    struct inventory_item found = { 0 };
    const struct inventory_item *own = inventory_find(&p->target, id);
    if (!p->x->lists_target) {
        struct ringkeep_object o;
        const enum err e = record_find(&p->x->to, id, 0, &attributes, &o);
        TRY(e == ERR_NOTFOUND ? ERR_OK : e);
        found.kind = stored_kind_of(id, buf_bytes(&attributes), NULL);
        stored_fingerprint(buf_bytes(&attributes), found.fingerprint);
        own = e == ERR_OK ? &found : NULL;
    }
    if (own == NULL) {
        *out = PLAN_ABSENT;
        return ERR_OK;
    }
    const bool same = stored_is_record(own->kind) == stored_is_record(item->kind) &&
                      memcmp(own->fingerprint, item->fingerprint, STORED_FINGERPRINT) == 0;
    *out = same ? PLAN_SAME : PLAN_DIFFERENT;
    return ERR_OK;
}

static bool take_first_key(void *arg, const struct ringkeep_object *o)
{
    const enum stored_kind kind =
        stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), NULL);
    if (kind != STORED_KEY && kind != STORED_BOUND_KEY) {
        return true;
    }
    memcpy(arg, o->object_id, ID_SIZE);
    return false;
}

enum err plan_label_taken(const struct plan *p,
                          const char *label,
                          const uint8_t own[ID_SIZE],
                          bool *out)
{
    BUF_SCOPED list = { 0 };
    const size_t size = strlen(label);
    *out = false;
    if (p->target_is_empty || size == 0 || size > STORED_NAME_MAX) {
        return ERR_OK;
    }
    for (size_t zero = 0; zero < 2 && !*out; zero++) { /* also try with a terminating NUL */
        uint8_t id[ID_SIZE];
        memcpy(id, own, ID_SIZE);
        TRY(template_put(&list, CKA_LABEL, bytes_of(label, size + zero)));
        TRY((enum err)ringkeep_find_matching(p->x->to.client, p->x->to.keyring_id, list.data,
                                             list.size, take_first_key, id));
        *out = memcmp(id, own, ID_SIZE) != 0 && inventory_find(p->v, id) == NULL;
    }
    return ERR_OK;
}

enum err plan_read(const struct plan *p, struct ringkeep_record *record, struct buf *value)
{
    const enum err e = (enum err)ringkeep_record_get(p->x->to.client, p->x->to.keyring_id, record,
                                                     0, (struct ringkeep_data *)value);
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

enum err plan_write(const struct plan *p, struct ringkeep_record *record, struct bytes value)
{
    size_t *counter = record->revision == 0 ? &p->x->added : &p->x->changed;
    TRY((enum err)ringkeep_record_put(p->x->to.client, p->x->to.keyring_id, record, value.data,
                                      value.size));
    (*counter)++;
    return ERR_OK;
}

enum err plan_value(const struct plan *p, struct inventory_item *item)
{
    return item->value.size > 0 || p->x->carry != NULL
               ? ERR_OK
               : record_read_value(&p->x->from, item->id, bytes_of(NULL, 0), &item->value);
}

/* -- storing objects -- */

enum err plan_list_add(struct buf *items, struct inventory_item *item)
{
    return buf_append(items, bytes_of((const void *)&item, sizeof(void *)),
                      sizeof(void *) * LIMIT_OBJECTS_PER_KEYRING);
}

void plan_rename(const struct key_conflict *conflict,
                 const struct inventory_item *item,
                 struct key_rename *out)
{
    uint8_t hash[DIGEST_SIZE];
    key_conflict_rename(conflict, item->version,
                        item->part == KEY_PARTS ? KEY_PART_KEY : item->part, out);
    if (item->part == KEY_PARTS) { /* a certificate gets its key's label and CKA_ID */
        const struct bytes parts[] = { bytes_of(out->object_id, ID_SIZE),
                                       bytes_of(item->id, ID_SIZE) };
        digest_sha256(parts, 2, hash);
        memcpy(out->object_id, hash, ID_SIZE);
    }
}

static enum err clone_items(struct named_copy *x,
                            struct inventory_item *const *items,
                            const struct key_rename *renames,
                            size_t count)
{
    BUF_SCOPED keys = { 0 };
    const struct ringkeep_keyring from = { x->from.client, x->from.keyring_id },
                                  to = { x->to.client, x->to.keyring_id };
    for (size_t i = 0; i < count; i++) {
        const struct ringkeep_key key = { .object_id = items[i]->id };
        TRY(buf_append(&keys, bytes_of(&key, sizeof key), count * sizeof key));
    }
    return renames != NULL
               ? client_clone_renamed(&from, &to, (const void *)keys.data, renames, count)
               : (enum err)ringkeep_clone(&from, &to, (const void *)keys.data, count, x->stored,
                                          x->arg);
}

static int by_address(const void *a, const void *b)
{
    const struct inventory_item *const *x = a, *const *y = b;
    return (*x > *y) - (*x < *y);
}

enum err plan_carry(const struct plan *p, struct buf *items, const struct key_conflict *conflict)
{
    BUF_SCOPED renames = { 0 };
    struct inventory_item *const *list = (const void *)items->data;
    const size_t count = items->size / sizeof(void *);
    if (count == 0) {
        return ERR_OK;
    }
    qsort(items->data, count, sizeof(void *), by_address);
    for (size_t i = 0; conflict != NULL && i < count; i++) {
        struct key_rename rename;
        plan_rename(conflict, list[i], &rename);
        TRY(buf_append(&renames, bytes_of(&rename, sizeof rename), count * sizeof rename));
    }
    return (p->x->carry != NULL ? p->x->carry : clone_items)(p->x, list, (const void *)renames.data,
                                                             count);
}

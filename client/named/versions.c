/* SPDX-License-Identifier: Apache-2.0 */
/* No index has a key's versions, but their handles usually ascend. So this lists their class from
 * the first one on, and gives up where too many other keys lie between them. */
#include "client/named/versions.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/text.h"
#include "client/link/virtual.h"
#include "client/named/key.h"
#include "client/search.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define SINGLE_READS 16u      /* so few do not repay a search */
#define LISTED_PER_VERSION 4u /* about this many objects of a list cost as much as one request */

struct named_version_row {
    uint8_t id[ID_SIZE];
    struct buf attributes; /* empty unless it was read */
};

void named_versions_drop(struct named_versions *x)
{
    for (size_t i = 0; i < x->count; i++) {
        buf_drop(&x->rows[i].attributes);
    }
    free(x->rows);
}

static struct named_version_row *row_of(const struct named_versions *x, const uint8_t *id)
{
    return x->count == 0 ? NULL : bsearch(id, x->rows, x->count, sizeof *x->rows, id_order);
}

struct listing {
    const struct named_versions *versions;
    size_t missing; /* versions */
    size_t left;    /* objects that may still be listed */
};

static bool take_listed(void *arg, const struct ringkeep_object *o)
{
    struct listing *l = arg;
    struct named_version_row *row = row_of(l->versions, o->object_id);
    if (row != NULL && row->attributes.size == 0 &&
        buf_append(&row->attributes, bytes_of(o->attributes, o->attributes_size), LIMIT_BLOB) ==
            ERR_OK) {
        l->missing--;
    }
    return l->missing > 0 && --l->left > 0;
}

static enum err read_ahead(struct named_versions *x,
                           const struct named_key *k,
                           uint32_t first,
                           size_t count)
{
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED list = { 0 };
    struct ringkeep_object oldest;
    const struct key_state state = named_state(k);
    x->rows = calloc(count, sizeof *x->rows);
    REQUIRE(x->rows != NULL, ERR_NOMEM);
    x->count = count;
    for (uint32_t i = 0; i < count; i++) {
        (void)key_part_id(&state, first + i, KEY_PART_KEY, x->rows[i].id);
    }
    const enum err e = record_find(&x->store, x->rows[0].id, 0, &attributes, &oldest);
    qsort(x->rows, count, sizeof *x->rows, id_order);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    const uint64_t class = k->pair ? CKO_PRIVATE_KEY : CKO_SECRET_KEY;
    TRY(template_put_u64(&list, CKA_CLASS, class));
    const struct client_search search = { .attributes = buf_bytes(&list),
                                          .after = e == ERR_OK ? oldest.handle - 1 : 0 };
    return client_search_pages(x->store.client, x->store.keyring_id, &search, take_listed,
                               &(struct listing){ x, count, count * LISTED_PER_VERSION });
}

void named_versions_prepare(struct named_versions *x,
                            const struct ringkeep_named *key,
                            uint32_t first,
                            uint32_t last)
{
    if (last < first || last - first < SINGLE_READS ||
        client_is_virtual(x->store.client, x->store.keyring_id)) {
        return;
    }
    const struct client_text text = client_text_save();
    /* If the failure lasts, named_versions_find reports it. */
    (void)!read_ahead(x, (const struct named_key *)key, first, (size_t)(last - first) + 1);
    client_text_restore(&text);
}

enum err named_versions_find(const struct named_versions *x,
                             const uint8_t id[ID_SIZE],
                             struct buf *attributes)
{
    const struct named_version_row *row = row_of(x, id);
    struct ringkeep_object o;
    if (row == NULL || row->attributes.size == 0) {
        return record_find(&x->store, id, 0, attributes, &o);
    }
    buf_clear(attributes);
    return buf_append(attributes, buf_bytes(&row->attributes), LIMIT_BLOB);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Stores a keyring's cached objects in shared pages, each with one buffer for attributes. */
#include "client/link/catalogue.h"

#include <stdlib.h>
#include <string.h>

#include "client.pb-c.h"
#include "client/base/limits.h"
#include "client/link/internal.h"

#define PAGE_ROWS 64u

struct row {
    uint8_t object_id[ID_SIZE];
    uint64_t handle;
    bool is_private;
    size_t at, size; /* range in the page's attribute buffer */
};

struct client_page {
    _Atomic unsigned references;
    size_t count;
    struct row rows[PAGE_ROWS];
    struct buf attributes;
};

struct client_change {
    uint64_t handle;
    size_t order;
    bool gone, is_private;
    uint8_t object_id[ID_SIZE];
    size_t at, size;
};

static struct ringkeep_object object_of(const struct client_page *p, size_t row)
{
    const struct row *r = &p->rows[row];
    struct ringkeep_object o = { .handle = r->handle, .is_private = r->is_private };
    memcpy(o.object_id, r->object_id, ID_SIZE);
    o.attributes = r->size == 0 ? NULL : p->attributes.data + r->at;
    o.attributes_size = r->size;
    return o;
}

enum err client_catalogue_object(const Ringkeep__ObjectInfo *from, struct ringkeep_object *out)
{
    if (from->object_id.len != ID_SIZE || from->attributes.len > LIMIT_BLOB) {
        return ERR_PROTOCOL;
    }
    *out = (struct ringkeep_object){ .handle = from->handle,
                                     .is_private = from->is_private,
                                     .attributes = from->attributes.data,
                                     .attributes_size = from->attributes.len };
    memcpy(out->object_id, from->object_id.data, ID_SIZE);
    return ERR_OK;
}

/* -- reference counting -- */

struct client_catalogue *client_catalogue_make(void)
{
    struct client_catalogue *k = calloc(1, sizeof(*k));
    if (k != NULL) {
        k->references = 1;
    }
    return k;
}

struct client_catalogue *client_catalogue_share(struct client_catalogue *k)
{
    if (k != NULL) {
        k->references++;
    }
    return k;
}

static void drop_page(struct client_page *p)
{
    if (--p->references == 0) {
        buf_drop(&p->attributes);
        free(p);
    }
}

void client_catalogue_drop(struct client_catalogue *k)
{
    if (k == NULL || --k->references > 0) {
        return;
    }
    for (size_t i = 0; i < k->page_count; i++) {
        drop_page(k->pages[i]);
    }
    free(k->pages);
    free(k);
}

/* -- building ------------------------------------------------------------------------------ */

/* Takes over one reference of the page, also on failure. */
static enum err append_page(struct client_catalogue *k, struct client_page *p)
{
    if (k->page_count == k->page_capacity) {
        const size_t capacity = k->page_capacity == 0 ? 16 : 2 * k->page_capacity;
        struct client_page **more = realloc(k->pages, capacity * sizeof(*more));
        if (more == NULL) {
            drop_page(p);
            return ERR_NOMEM;
        }
        k->pages = more;
        k->page_capacity = capacity;
    }
    k->pages[k->page_count++] = p;
    return ERR_OK;
}

static enum err open_page(struct client_catalogue *k)
{
    if (k->open && k->pages[k->page_count - 1]->count < PAGE_ROWS) {
        return ERR_OK;
    }
    struct client_page *p = calloc(1, sizeof(*p));
    if (p == NULL) {
        return ERR_NOMEM;
    }
    p->references = 1;
    k->open = true;
    return append_page(k, p);
}

enum err client_catalogue_add(struct client_catalogue *k, const struct ringkeep_object *o)
{
    if (o->handle <= k->last) {
        return ERR_PROTOCOL;
    }
    if (k->count >= LIMIT_OBJECTS_PER_KEYRING ||
        k->size + o->attributes_size > LIMIT_CLIENT_CATALOGUE) {
        return ERR_TOO_LARGE;
    }
    TRY(open_page(k));
    struct client_page *p = k->pages[k->page_count - 1];
    const size_t at = p->attributes.size;
    if (o->attributes_size > 0) {
        TRY(buf_append(&p->attributes, bytes_of(o->attributes, o->attributes_size),
                       (size_t)PAGE_ROWS * LIMIT_BLOB));
    }
    struct row *row = &p->rows[p->count++];
    memcpy(row->object_id, o->object_id, ID_SIZE);
    row->handle = o->handle;
    row->is_private = o->is_private;
    row->at = at;
    row->size = o->attributes_size;
    k->last = o->handle;
    k->size += o->attributes_size;
    k->count++;
    return ERR_OK;
}

static enum err share_page(struct client_catalogue *k, struct client_page *p)
{
    p->references++;
    TRY(append_page(k, p));
    k->open = false;
    k->last = p->rows[p->count - 1].handle;
    k->count += p->count;
    k->size += p->attributes.size;
    return ERR_OK;
}

/* -- changes --------------------------------------------------------------------------------- */

static enum err add_change(struct client_changes *c, const struct client_change *row)
{
    if (c->count == c->capacity) {
        const size_t capacity = c->capacity == 0 ? 16 : 2 * c->capacity;
        struct client_change *more = realloc(c->rows, capacity * sizeof(*more));
        if (more == NULL) {
            return ERR_NOMEM;
        }
        c->rows = more;
        c->capacity = capacity;
    }
    c->rows[c->count] = *row;
    c->rows[c->count].order = c->count;
    c->count++;
    return ERR_OK;
}

enum err client_changes_put(struct client_changes *c, const struct ringkeep_object *o)
{
    struct client_change row = { .handle = o->handle, .is_private = o->is_private };
    memcpy(row.object_id, o->object_id, ID_SIZE);
    row.at = c->attributes.size;
    row.size = o->attributes_size;
    if (row.size > 0) {
        TRY(buf_append(&c->attributes, bytes_of(o->attributes, row.size),
                       (size_t)LIMIT_CLIENT_CATALOGUE));
    }
    return add_change(c, &row);
}

enum err client_changes_gone(struct client_changes *c, uint64_t handle)
{
    const struct client_change row = { .handle = handle, .gone = true };
    return add_change(c, &row);
}

void client_changes_drop(struct client_changes *c)
{
    free(c->rows);
    buf_drop(&c->attributes);
    *c = (struct client_changes){ 0 };
}

static int by_handle(const void *a, const void *b)
{
    const struct client_change *x = a, *y = b;
    const int order = (x->handle > y->handle) - (x->handle < y->handle);
    if (order != 0) {
        return order;
    }
    return (x->order > y->order) - (x->order < y->order);
}

/* Sorts the changes by handle, and keeps only the latest change of each object. */
static void deduplicate_changes(struct client_changes *c)
{
    size_t kept = 0;
    if (c->count > 0) {
        qsort(c->rows, c->count, sizeof(*c->rows), by_handle);
    }
    for (size_t i = 0; i < c->count; i++) {
        if (i + 1 == c->count || c->rows[i + 1].handle != c->rows[i].handle) {
            c->rows[kept++] = c->rows[i];
        }
    }
    c->count = kept;
}

static enum err add_changed(const struct client_changes *c,
                            const struct client_change *row,
                            struct client_catalogue *out)
{
    struct ringkeep_object o = { .handle = row->handle, .is_private = row->is_private };
    if (row->gone) {
        return ERR_OK;
    }
    memcpy(o.object_id, row->object_id, ID_SIZE);
    o.attributes = row->size == 0 ? NULL : c->attributes.data + row->at;
    o.attributes_size = row->size;
    return client_catalogue_add(out, &o);
}

static enum err add_row(const struct client_page *p, size_t row, struct client_catalogue *out)
{
    const struct ringkeep_object o = object_of(p, row);
    return client_catalogue_add(out, &o);
}

/* Merges a page with the changes [from, to) into `out`. A change replaces its handle's row. */
static enum err merge_page(const struct client_page *p,
                           const struct client_changes *c,
                           size_t from,
                           size_t to,
                           struct client_catalogue *out)
{
    enum err e = ERR_OK;
    size_t i = 0;
    while (e == ERR_OK && (i < p->count || from < to)) {
        const uint64_t here = i < p->count ? p->rows[i].handle : UINT64_MAX;
        if (from < to && c->rows[from].handle <= here) {
            if (c->rows[from].handle == here) {
                i++;
            }
            e = add_changed(c, &c->rows[from++], out);
        } else {
            e = add_row(p, i++, out);
        }
    }
    return e;
}

enum err client_catalogue_apply(const struct client_catalogue *before,
                                struct client_changes *c,
                                struct client_catalogue *out)
{
    static const struct client_page none;
    size_t from = 0;
    deduplicate_changes(c);
    for (size_t i = 0; i < before->page_count; i++) {
        const bool last = i + 1 == before->page_count;
        size_t to = from;
        while (to < c->count &&
               (last || c->rows[to].handle < before->pages[i + 1]->rows[0].handle)) {
            to++;
        }
        if (from == to) {
            TRY(share_page(out, before->pages[i]));
        } else {
            TRY(merge_page(before->pages[i], c, from, to, out));
        }
        from = to;
    }
    return merge_page(&none, c, from, c->count, out);
}

/* -- reading ----------------------------------------------------------------------------------- */

bool client_catalogue_find(const struct client_catalogue *k,
                           uint64_t handle,
                           struct ringkeep_object *out)
{
    size_t low = 0;
    for (size_t high = k != NULL ? k->page_count : 0; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (k->pages[middle]->rows[0].handle <= handle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (size_t row = 0; low > 0 && row < k->pages[low - 1]->count; row++) {
        if (k->pages[low - 1]->rows[row].handle == handle) {
            *out = object_of(k->pages[low - 1], row);
            return true;
        }
    }
    return false;
}

void client_catalogue_each(const struct client_catalogue *k, ringkeep_object_cb cb, void *arg)
{
    bool going = true;
    for (size_t i = 0; i < k->page_count && going; i++) {
        for (size_t row = 0; row < k->pages[i]->count && going; row++) {
            const struct ringkeep_object o = object_of(k->pages[i], row);
            going = cb(arg, &o);
        }
    }
}

struct cursor {
    const struct client_catalogue *k; /* NULL counts as empty */
    size_t page, row;
};

static bool at_end(const struct cursor *p)
{
    return p->k == NULL || p->page == p->k->page_count;
}

static struct ringkeep_object object_at(const struct cursor *p)
{
    const struct ringkeep_object none = { 0 };
    if (at_end(p)) {
        return none;
    }
    return object_of(p->k->pages[p->page], p->row);
}

static void step(struct cursor *p)
{
    if (++p->row == p->k->pages[p->page]->count) {
        p->row = 0;
        p->page++;
    }
}

/* If both cursors are at the start of one shared page, skips it, since nothing in it changed. */
static bool skip_page(struct cursor *a, struct cursor *b)
{
    if (at_end(a) || at_end(b) || a->row != 0 || b->row != 0 ||
        a->k->pages[a->page] != b->k->pages[b->page]) {
        return false;
    }
    a->page++;
    b->page++;
    return true;
}

static bool is_same(const struct ringkeep_object *a, const struct ringkeep_object *b)
{
    return a->is_private == b->is_private &&
           bytes_equal(bytes_of(a->attributes, a->attributes_size),
                       bytes_of(b->attributes, b->attributes_size));
}

void ringkeep_compare(const struct client_catalogue *before,
                      const struct client_catalogue *now,
                      const struct ringkeep_news *news)
{
    struct cursor a = { .k = before }, b = { .k = now };
    bool going = true;
    while (going && (!at_end(&a) || !at_end(&b))) {
        if (skip_page(&a, &b)) {
            continue;
        }
        const struct ringkeep_object was = object_at(&a), is = object_at(&b);
        const bool old = !at_end(&a) && (at_end(&b) || was.handle <= is.handle);
        const bool fresh = !at_end(&b) && (at_end(&a) || is.handle <= was.handle);
        if (!fresh) {
            news->gone(news->arg, was.handle);
        } else if (!old || !is_same(&was, &is)) {
            going = news->changed(news->arg, &is);
        }
        if (old) {
            step(&a);
        }
        if (fresh) {
            step(&b);
        }
    }
}

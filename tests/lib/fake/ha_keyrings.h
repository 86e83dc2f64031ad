/* SPDX-License-Identifier: Apache-2.0 */
/* In-memory keyrings for HA group tests. This header compiles the HA code against them instead of
 * the client library, so include it first, and in one file only. The first byte of a keyring's id
 * is its index in `keyrings`. */
#ifndef RINGKEEP_TESTS_LIB_FAKE_HA_KEYRINGS_H
#define RINGKEEP_TESTS_LIB_FAKE_HA_KEYRINGS_H

#define client_destructions fake_destructions
#define client_generation fake_generation
#define client_guards_read fake_guards_read
#define client_history_position fake_history_position
#define client_history_read fake_history_read
#define client_login_status(...) fake_login_status(__VA_ARGS__)
#define record_find fake_record_find
#define record_read_value fake_read_value
#define record_scan(...) fake_record_scan(__VA_ARGS__)
#define ringkeep_masking_status(...) fake_masking_status(__VA_ARGS__)
#define client_clone_planned fake_clone
#define transaction_is_staging fake_is_staging
#define transaction_run fake_transaction_run
#define ringkeep_destroy fake_destroy
#define ringkeep_list fake_list
#define ringkeep_logged_in fake_logged_in
#define ringkeep_policies(...) fake_policies(__VA_ARGS__)
#define ringkeep_record_delete fake_record_delete
#define ringkeep_record_get fake_record_get
#define ringkeep_record_list fake_record_list
#define ringkeep_record_put fake_record_put
#define ringkeep_set_attributes fake_set_attributes

/* NOLINTBEGIN(bugprone-suspicious-include) */
#include "client/ha/attributes.c"
#include "client/ha/checkpoint.c"
#include "client/ha/compare.c"
#include "client/ha/health.c"
#include "client/ha/journal.c"
#include "client/ha/member.c"
#include "client/ha/protection.c"
#include "client/ha/refusal.c"
#include "client/ha/settings.c"
#include "client/ha/split.c"
#include "client/ha/sync.c"
#include "client/ha/sync_changes.c"
#include "client/ha/sync_fill.c"
#include "client/ha/sync_keys.c"
#include "client/ha/sync_unrecorded.c"
#include "client/ha/unrecorded.c"
#include "client/ha/verdict.c"
#include "client/named/gather.c"
/* NOLINTEND(bugprone-suspicious-include) */

#include <assert.h>

enum { FAKE_KEYRINGS = 3, FAKE_MANY = 4 * LIMIT_COPY_WRITES, FAKE_OBJECTS = FAKE_MANY + 16 };

struct fake_object {
    uint8_t id[ID_SIZE];
    uint64_t revision; /* 0 once the object is destroyed */
    const char *space; /* a record's namespace from stored.def, or NULL */
    uint64_t changed;  /* index of its last change */
    uint64_t generation;
    struct destruction destruction; /* the cluster's tombstone, if it keeps one */
    struct buf attributes, value;
    enum err refusal; /* error for reading, cloning, changing or destroying it */
};

static struct fake_keyring {
    uint8_t id[ID_SIZE];
    enum err outage;            /* unless ERR_OK, calls fail with this error */
    void (*before_clone)(void); /* called once, before a clone into this keyring */
    uint64_t history_start;
    bool confirmed; /* the last comparison was linearizable */
    size_t count;
    struct fake_object object[FAKE_OBJECTS];
} keyrings[FAKE_KEYRINGS];
static uint64_t fake_revision;
static size_t fake_queries; /* requests for the cluster's tombstones */
static size_t fake_reads;   /* objects that were listed or looked up */

static struct fake_object *fake_find(const uint8_t *keyring, const uint8_t *id)
{
    struct fake_keyring *k = &keyrings[*keyring];
    for (struct fake_object *o = k->object; o < k->object + k->count; o++) {
        if (o->revision != 0 && memcmp(o->id, id, ID_SIZE) == 0) {
            return o;
        }
    }
    return NULL;
}

static struct fake_object *fake_store(const uint8_t *keyring, const uint8_t *id)
{
    struct fake_keyring *k = &keyrings[*keyring];
    struct fake_object *o = fake_find(keyring, id);
    assert(k->count < FAKE_OBJECTS);
    o = o != NULL ? o : &k->object[k->count++];
    memcpy(o->id, id, ID_SIZE);
    o->revision = o->changed = ++fake_revision;
    buf_clear(&o->value);
    buf_clear(&o->attributes);
    return o;
}

static enum err fake_open(struct ringkeep_client *c,
                          const uint8_t *keyring,
                          const uint8_t *id,
                          struct fake_object **out)
{
    (void)c;
    TRY(keyrings[*keyring].outage);
    *out = fake_find(keyring, id);
    return *out == NULL ? ERR_NOTFOUND : (*out)->refusal;
}

static struct ringkeep_object fake_view(const struct fake_object *o)
{
    struct ringkeep_object view = { .handle = o->revision,
                                    .is_private = true,
                                    .attributes = o->attributes.data,
                                    .attributes_size = o->attributes.size };
    memcpy(view.object_id, o->id, ID_SIZE);
    return view;
}

bool fake_logged_in(struct ringkeep_client *c, const uint8_t keyring[16])
{
    (void)c;
    (void)keyring;
    return true;
}

struct client_login_status fake_login_status(struct ringkeep_client *c, const uint8_t keyring[16])
{
    return (struct client_login_status){ .has_ticket = fake_logged_in(c, keyring) };
}

int fake_policies(struct ringkeep_client *c,
                  const uint8_t keyring[16],
                  struct ringkeep_policies *out)
{
    (void)c;
    memset(out, 0, sizeof *out);
    return (int)keyrings[*keyring].outage;
}

enum err fake_guards_read(struct ringkeep_client *c,
                          const uint8_t keyring[ID_SIZE],
                          struct client_guards *out)
{
    (void)c;
    buf_clear(&out->rules);
    return keyrings[*keyring].outage;
}

int fake_masking_status(struct ringkeep_client *c,
                        const uint8_t keyring[16],
                        struct ringkeep_masking_status *out)
{
    (void)c;
    out->keys = 0;
    return (int)keyrings[*keyring].outage;
}

int fake_list(struct ringkeep_client *c,
              const uint8_t keyring[16],
              bool linearizable,
              ringkeep_object_cb cb,
              void *arg)
{
    const struct fake_keyring *k = &keyrings[*keyring];
    (void)c;
    (void)linearizable;
    TRY(k->outage);
    for (const struct fake_object *o = k->object; o < k->object + k->count; o++) {
        const struct ringkeep_object view = fake_view(o);
        fake_reads++;
        if (o->revision != 0 && !cb(arg, &view)) {
            break;
        }
    }
    return ERR_OK;
}

enum err fake_history_position(const struct client_history *h, struct client_position *out)
{
    out->index = fake_revision;
    keyrings[*h->keyring_id].confirmed = h->linearizable;
    return keyrings[*h->keyring_id].outage;
}

enum err fake_history_read(const struct client_history *h, struct client_position *position)
{
    const struct fake_keyring *k = &keyrings[*h->keyring_id];
    TRY(position->index < k->history_start ? ERR_TOO_OLD : k->outage);
    for (const struct fake_object *o = k->object; o < k->object + k->count; o++) {
        const struct ringkeep_object view = fake_view(o);
        if (o->changed > position->index) {
            fake_reads++;
            TRY(o->revision != 0 ? h->changed(h->arg, &view) : h->destroyed(h->arg, o->id));
        }
    }
    return fake_history_position(h, position);
}

enum err fake_read_value(const struct record_store *s,
                         const uint8_t id[ID_SIZE],
                         struct bytes blob,
                         struct buf *out)
{
    struct fake_object *o = NULL;
    assert(blob.size == 0);
    TRY(fake_open(s->client, s->keyring_id, id, &o));
    buf_clear(out);
    return buf_append(out, buf_bytes(&o->value), LIMIT_BLOB);
}

enum err fake_record_find(const struct record_store *s,
                          const uint8_t id[ID_SIZE],
                          unsigned flags,
                          struct buf *attributes,
                          struct ringkeep_object *out)
{
    const struct fake_object *o = fake_find(s->keyring_id, id);
    (void)flags;
    TRY(keyrings[*s->keyring_id].outage);
    if (o == NULL) {
        return ERR_NOTFOUND;
    }
    fake_reads++;
    *out = fake_view(o);
    buf_clear(attributes);
    return buf_append(attributes, buf_bytes(&o->attributes), LIMIT_BLOB);
}

enum err fake_generation(struct ringkeep_client *c,
                         const uint8_t keyring[ID_SIZE],
                         const uint8_t id[ID_SIZE],
                         struct client_age *out)
{
    struct fake_object *o = NULL;
    TRY(fake_open(c, keyring, id, &o));
    *out = (struct client_age){ .generation = o->generation };
    return ERR_OK;
}

enum err fake_destructions(const struct record_store *s,
                           struct bytes ids,
                           struct destruction *out,
                           bool *any)
{
    const struct fake_keyring *k = &keyrings[*s->keyring_id];
    TRY(k->outage);
    fake_queries++;
    *any = false;
    for (size_t i = 0; i < ids.size / ID_SIZE; i++) {
        out[i] = (struct destruction){ 0 };
    }
    for (const struct fake_object *o = k->object; o < k->object + k->count; o++) {
        *any = *any || o->destruction.number != 0;
        for (size_t i = 0; o->destruction.number != 0 && i < ids.size / ID_SIZE; i++) {
            const struct fake_object *live = fake_find(k->id, o->id);
            if (id_equal(o->id, ids.data + i * ID_SIZE)) {
                out[i] = live != NULL ? (struct destruction){ .returned_us = live->generation }
                                      : o->destruction;
            }
        }
    }
    return ERR_OK;
}

int fake_destroy(struct ringkeep_client *c, const uint8_t keyring[16], const uint8_t id[16])
{
    struct fake_object *o = NULL;
    TRY(fake_open(c, keyring, id, &o));
    o->revision = 0;
    o->changed = ++fake_revision;
    return ERR_OK;
}

int fake_set_attributes(struct ringkeep_client *c,
                        const uint8_t keyring[16],
                        const uint8_t id[16],
                        const void *changes,
                        size_t size,
                        ringkeep_object_cb cb,
                        void *arg)
{
    struct fake_object *o = NULL;
    struct template_entry entry;
    assert(cb == NULL && arg == NULL);
    TRY(fake_open(c, keyring, id, &o));
    o->changed = ++fake_revision;
    for (size_t at = 0; at < size;) {
        TRY(template_next(bytes_of(changes, size), &at, &entry));
        TRY(template_put(&o->attributes, entry.type, entry.value));
    }
    return ERR_OK;
}

bool fake_is_staging(const struct record_store *s)
{
    (void)s;
    return false;
}

/* Nothing is staged here, so a change that is valid only as a whole counts as too large. */
enum err fake_transaction_run(const struct transaction *t)
{
    REQUIRE(t->if_large != TRANSACTION_DIVIDE || t->objects == 0, ERR_TOO_LARGE);
    return t->build(t->arg);
}

enum err fake_clone(const struct ringkeep_keyring *from,
                    const struct ringkeep_keyring *to,
                    const struct ringkeep_key *objects,
                    const struct key_choice *choices,
                    size_t count)
{
    struct fake_keyring *target = &keyrings[*to->id];
    assert(choices == NULL && count <= LIMIT_COPY_WRITES);
    for (size_t i = 0; i < count; i++) {
        struct fake_object *o = NULL;
        TRY(fake_open(from->client, from->id, objects[i].object_id, &o));
        if (target->before_clone != NULL) {
            target->before_clone();
            target->before_clone = NULL;
        }
        TRY(target->outage);
        assert(target->confirmed); /* a stale comparison could miss a tombstone */
        struct fake_object *copy = fake_store(to->id, o->id);
        TRY(buf_append(&copy->attributes, buf_bytes(&o->attributes), LIMIT_BLOB));
        TRY(buf_append(&copy->value, buf_bytes(&o->value), LIMIT_BLOB));
    }
    return ERR_OK;
}

static const uint8_t *fake_record_id(const struct ringkeep_record *r)
{
    static uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(r->space), bytes_of_text(r->name), id);
    return id;
}

int fake_record_get(struct ringkeep_client *c,
                    const uint8_t keyring[16],
                    struct ringkeep_record *r,
                    unsigned flags,
                    struct ringkeep_data *value)
{
    struct fake_object *o = NULL;
    (void)flags;

    r->revision = 0;
    TRY(fake_open(c, keyring, fake_record_id(r), &o));
    r->revision = o->revision;
    return (int)(value == NULL ? ERR_OK
                               : buf_append((struct buf *)value, buf_bytes(&o->value), LIMIT_BLOB));
}

int fake_record_put(struct ringkeep_client *c,
                    const uint8_t keyring[16],
                    struct ringkeep_record *r,
                    const void *value,
                    size_t size)
{
    char label[64];
    struct fake_object *o = fake_find(keyring, fake_record_id(r));
    (void)c;

    TRY(keyrings[*keyring].outage);
    TRY(r->revision == (o != NULL ? o->revision : 0) ? ERR_OK : ERR_CONFLICT);
    o = fake_store(keyring, fake_record_id(r));
    o->space = stored_row(stored_kind_of_space(bytes_of_text(r->space)))->space;
    TRY(buf_append(&o->value, bytes_of(value, size), LIMIT_BLOB));
    TRY(template_put_bool(&o->attributes, CKA_PRIVATE, true));
    r->revision = o->revision;
    (void)snprintf(label, sizeof label, "ringkeep/%s", r->space);
    TRY(template_put_u64(&o->attributes, CKA_CLASS, CKO_DATA));
    TRY(template_put(&o->attributes, CKA_LABEL, bytes_of_text(label)));
    return (int)template_put(&o->attributes, CKA_APPLICATION, bytes_of_text(r->name));
}

int fake_record_delete(struct ringkeep_client *c,
                       const uint8_t keyring[16],
                       const struct ringkeep_record *r)
{
    struct fake_object *o = NULL;
    TRY(fake_open(c, keyring, fake_record_id(r), &o));
    TRY(r->revision == 0 || r->revision == o->revision ? ERR_OK : ERR_CONFLICT);
    o->revision = 0;
    o->changed = ++fake_revision;
    return ERR_OK;
}

int fake_record_list(struct ringkeep_client *c,
                     const uint8_t keyring[16],
                     const char *space,
                     unsigned flags,
                     ringkeep_record_cb cb,
                     void *arg)
{
    const struct fake_keyring *k = &keyrings[*keyring];
    char name[RINGKEEP_NAME_MAX + 1];
    (void)c;
    (void)flags;
    TRY(k->outage);
    for (const struct fake_object *o = k->object; o < k->object + k->count; o++) {
        const struct ringkeep_object view = fake_view(o);
        const struct ringkeep_record r = { space, name, o->revision };
        if (o->revision != 0 && o->space != NULL && strcmp(o->space, space) == 0 &&
            record_name_of(&view, CKA_APPLICATION, name) && !cb(arg, &r)) {
            break;
        }
    }
    return ERR_OK;
}

enum err fake_record_scan(const struct record_store *s, const struct record_scan *scan)
{
    const struct fake_keyring *k = &keyrings[*s->keyring_id];
    char name[RINGKEEP_NAME_MAX + 1];
    TRY(k->outage);
    for (const struct fake_object *o = k->object; o < k->object + k->count; o++) {
        const struct ringkeep_object view = fake_view(o);
        const struct ringkeep_record r = { scan->space, name, o->revision };
        if (o->revision != 0 && o->space != NULL && strcmp(o->space, scan->space) == 0 &&
            record_name_of(&view, CKA_APPLICATION, name)) {
            TRY(scan->cb(scan->arg, &r, ERR_OK, buf_bytes(&o->value)));
        }
    }
    return ERR_OK;
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Keyrings in memory for an HA group. This header compiles the group's code against them instead of
 * the client library, so it must come first, and in one file only. The first byte of a keyring's id
 * is its index in `keyrings`. */
#ifndef RINGKEEP_TESTS_LIB_FAKE_HA_KEYRINGS_H
#define RINGKEEP_TESTS_LIB_FAKE_HA_KEYRINGS_H

#define record_find fake_record_find
#define ringkeep_clone fake_clone
#define ringkeep_destroy fake_destroy
#define ringkeep_find_filtered fake_find_filtered
#define ringkeep_list fake_list
#define ringkeep_logged_in fake_logged_in
#define ringkeep_policies(...) fake_policies(__VA_ARGS__)
#define ringkeep_record_delete fake_record_delete
#define ringkeep_record_get fake_record_get
#define ringkeep_record_list fake_record_list
#define ringkeep_record_put fake_record_put
#define ringkeep_set_attributes fake_set_attributes

/* NOLINTBEGIN(bugprone-suspicious-include) */
#include "client/ha/health.c"
#include "client/ha/journal.c"
#include "client/ha/member.c"
#include "client/ha/sync.c"
/* NOLINTEND(bugprone-suspicious-include) */

#include <assert.h>

enum { FAKE_KEYRINGS = 3, FAKE_OBJECTS = LIMIT_HA_BATCH + 16 };

struct fake_object {
    uint8_t id[ID_SIZE];
    uint64_t revision; /* 0: destroyed */
    const char *space; /* NULL unless it is a record */
    struct buf attributes;
    enum err refusal; /* of cloning, changing and destroying it */
};

static struct fake_keyring {
    uint8_t id[ID_SIZE];
    enum err outage;            /* the result of every call */
    void (*before_clone)(void); /* runs once, while copies are on their way here */
    size_t count;
    struct fake_object object[FAKE_OBJECTS];
} keyrings[FAKE_KEYRINGS];
static uint64_t fake_revision;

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
    o->revision = ++fake_revision;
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

int fake_policies(struct ringkeep_client *c,
                  const uint8_t keyring[16],
                  struct ringkeep_policies *out)
{
    (void)c;
    memset(out, 0, sizeof *out);
    return (int)keyrings[*keyring].outage;
}

int fake_find_filtered(struct ringkeep_client *c,
                       const uint8_t keyring[16],
                       const struct ringkeep_filter *filter,
                       ringkeep_object_cb cb,
                       void *arg)
{
    const struct fake_keyring *k = &keyrings[*keyring];
    const struct bytes label =
        value_of(bytes_of(filter->attributes, filter->attributes_size), CKA_LABEL);
    (void)c;
    assert(filter->linearizable); /* a stale list could miss a tombstone */
    TRY(k->outage);
    for (const struct fake_object *o = k->object; o < k->object + k->count; o++) {
        const struct ringkeep_object view = fake_view(o);
        const bool matches =
            label.size == 0 || bytes_equal(label, value_of(buf_bytes(&o->attributes), CKA_LABEL));
        if (o->revision != 0 && matches && !cb(arg, &view)) {
            break;
        }
    }
    return ERR_OK;
}

int fake_list(struct ringkeep_client *c,
              const uint8_t keyring[16],
              bool linearizable,
              ringkeep_object_cb cb,
              void *arg)
{
    const struct ringkeep_filter all = { .linearizable = linearizable };
    return fake_find_filtered(c, keyring, &all, cb, arg);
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
    *out = fake_view(o);
    buf_clear(attributes);
    return buf_append(attributes, buf_bytes(&o->attributes), LIMIT_BLOB);
}

int fake_destroy(struct ringkeep_client *c, const uint8_t keyring[16], const uint8_t id[16])
{
    struct fake_object *o = NULL;
    TRY(fake_open(c, keyring, id, &o));
    o->revision = 0;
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
    for (size_t at = 0; at < size;) {
        TRY(template_next(bytes_of(changes, size), &at, &entry));
        TRY(template_put(&o->attributes, entry.type, entry.value));
    }
    return ERR_OK;
}

int fake_clone(const struct ringkeep_keyring *from,
               const struct ringkeep_keyring *to,
               const struct ringkeep_key *objects,
               size_t count,
               ringkeep_object_cb cb,
               void *arg)
{
    struct fake_keyring *target = &keyrings[*to->id];
    assert(cb == NULL && arg == NULL && count <= LIMIT_HA_BATCH);
    for (size_t i = 0; i < count; i++) {
        struct fake_object *o = NULL;
        TRY(fake_open(from->client, from->id, objects[i].object_id, &o));
        if (target->before_clone != NULL) {
            target->before_clone();
            target->before_clone = NULL;
        }
        TRY(target->outage);
        TRY(buf_append(&fake_store(to->id, o->id)->attributes, buf_bytes(&o->attributes),
                       LIMIT_BLOB));
    }
    return ERR_OK;
}

static const uint8_t *fake_record_id(const struct ringkeep_record *r)
{
    static uint8_t hash[DIGEST_SIZE];
    const struct bytes parts[] = { bytes_of_text(r->space), bytes_of_text(r->name) };
    digest_sha256(parts, 2, hash);
    return hash;
}

int fake_record_get(struct ringkeep_client *c,
                    const uint8_t keyring[16],
                    struct ringkeep_record *r,
                    unsigned flags,
                    struct ringkeep_data *value)
{
    struct fake_object *o = NULL;
    (void)flags;
    assert(value == NULL);
    r->revision = 0;
    TRY(fake_open(c, keyring, fake_record_id(r), &o));
    r->revision = o->revision;
    return ERR_OK;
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
    assert(value != NULL && size == 0);
    TRY(keyrings[*keyring].outage);
    TRY(r->revision == (o != NULL ? o->revision : 0) ? ERR_OK : ERR_CONFLICT);
    o = fake_store(keyring, fake_record_id(r));
    o->space = r->space;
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

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Tags for the search index (proto/key/search.h). An object's tags are keyed by the key that
 * seals it, so a session can compute only the tags of objects that it can open. */
#include <string.h>

#include "hsm-sim/core/worker/module_binding.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/search.h"
#include "proto/key/template.h"
#include "proto/stored/key_lineage.h"
#include "proto/stored/owner.h"

_Static_assert(SEARCH_TAG == SEAL_TAG && SEARCH_KEYS == SEAL_RING_KEYS, "one size on both sides");
_Static_assert(SEARCH_TAGS_SECTION < CORE_SECTIONS, "a section of the reply");

static enum err tags_of(const struct seal_key *key, struct bytes attributes, uint8_t *out)
{
    memset(out, 0, SEARCH_TAGS);
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        const struct bytes value = search_value(attributes, i);
        if (value.size == 0) {
            continue;
        }
        TRY(seal_tag(key, search_type(i), value, out + (size_t)i * SEARCH_TAG));
    }
    return ERR_OK;
}

/* Leaves *out unchanged unless the blob is a valid record. It omits the creation times. */
static enum err read_key_record(const struct session_keys *keys,
                                struct bytes blob,
                                struct key_state *out)
{
    static const struct seal_source store;
    BUF_SCOPED plain = { 0 };
    struct seal_opened o;
    struct key_state k;
    struct bytes value;
    uint8_t *at = NULL;
    TRY(buf_reserve(&plain, blob.size, LIMIT_BLOB, &at));
    TRY(seal_open(blob, &keys->ring, &store, SEAL_K, at, blob.size, &o));
    if (stored_record_value(o.header.object_id, o.info.material, &value) == ERR_OK &&
        key_state_decode(value, &k) == ERR_OK) {
        *out = k;
        out->created = bytes_of(NULL, 0);
    }
    seal_opened_wipe(&o, at, blob.size);
    return ERR_OK;
}

/* Leaves *out unchanged unless the record names one owner. */
static enum err tag_owner(const struct session_keys *keys,
                          const struct seal_key *key,
                          enum stored_kind kind,
                          struct bytes blob,
                          uint8_t *out)
{
    static const struct seal_source store;
    BUF_SCOPED plain = { 0 };
    struct seal_opened o;
    struct bytes value, owner = { 0 };
    uint8_t *at = NULL;
    TRY(buf_reserve(&plain, blob.size, LIMIT_BLOB, &at));
    TRY(seal_open(blob, &keys->ring, &store, SEAL_K, at, blob.size, &o));
    if (stored_record_value(o.header.object_id, o.info.material, &value) == ERR_OK) {
        owner = stored_owner_of(kind, value);
    }
    enum err e = ERR_OK;
    if (owner.size > 0 && owner.size <= LIMIT_SEARCH_VALUE) {
        e = seal_tag(key, CKA_OWNER, owner, out);
    }
    seal_opened_wipe(&o, at, blob.size);
    return e;
}

/* Also reads a named key's record into *k, which must be zero. Another object with the label of
 * these records gets its own id as the last tag, so that it does not seem to await indexing. */
static enum err tag_blob(const struct session_keys *keys,
                         struct bytes blob,
                         struct bytes attributes,
                         uint8_t *out,
                         struct key_state *k)
{
    struct blob_header h;
    const struct seal_key *key = NULL;
    uint8_t *last = out + (size_t)SEARCH_ID * SEARCH_TAG;
    TRY(blob_parse(blob, &h));
    TRY(seal_ring_find(&keys->ring, &h, &key));
    if (h.kind == BLOB_SESSION) {
        return ERR_OK;
    }
    TRY(tags_of(key, attributes, out));
    if (h.kind != BLOB_TOKEN || search_value(attributes, SEARCH_ID).size > 0) {
        return ERR_OK;
    }
    const enum stored_kind kind = stored_kind_of(h.object_id, attributes, NULL);
    if (stored_may_have_owner(kind)) {
        return tag_owner(keys, key, kind, blob, last);
    }
    if (!bytes_equal(search_value(attributes, SEARCH_LABEL),
                     bytes_of_text(STORED_LABEL_PREFIX "key"))) {
        return ERR_OK;
    }
    if (kind == STORED_KEY_STATE) {
        TRY(read_key_record(keys, blob, k));
    }
    if (k->oldest == 0 || !key_part_id(k, 1, KEY_PART_KEY, last)) {
        memcpy(last, h.object_id, ID_SIZE);
    }
    return ERR_OK;
}

enum err worker_tags_of(const struct session_keys *keys,
                        struct bytes blob,
                        struct bytes attributes,
                        uint8_t *out)
{
    return tag_blob(keys, blob, attributes, out, &(struct key_state){ 0 });
}

/* The number of objects at the start of the operation's reply: their blobs, then their
 * attributes. */
static unsigned objects_in_answer(unsigned command)
{
    switch (command) {
        case CORE_GENERATE_PAIR: return 2;
        case CORE_GENERATE_KEY:
        case CORE_IMPORT:
        case CORE_CREATE_PUBLIC:
        case CORE_SET_ATTRIBUTES:
        case CORE_RESTRICT:
        case CORE_UNDELETE:
        case CORE_UNWRAP:
        case CORE_DERIVE:
        case CORE_DECAPSULATE:
        case CORE_COPY:
        case CORE_KEY_AUTH: return 1;
        default: return 0;
    }
}

enum err worker_tags_add(struct worker *w, const struct core_request *r, struct answer *a)
{
    uint8_t tags[LIMIT_OBJECTS_PER_COMMAND * SEARCH_TAGS + sizeof(struct key_lineage)];
    struct key_state k = { 0 };
    const unsigned count = objects_in_answer(r->command);
    if (count == 0 || a->sections != 2 * count) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < count && r->command != CORE_RESTRICT; i++) {
        TRY(module_binding_check(w, a->reply->section[i], a->reply->section[count + i]));
    }
    const struct session_keys *keys = worker_keys_known(w, r->handle);
    for (unsigned i = 0; i < count; i++) {
        struct blob_header h;
        if (keys == NULL || blob_parse(a->reply->section[i], &h) != ERR_OK ||
            (h.kind != BLOB_TOKEN && h.kind != BLOB_PUBLIC)) {
            return ERR_OK; /* session objects are not indexed */
        }
        TRY(tag_blob(keys, a->reply->section[i], a->reply->section[count + i],
                     tags + i * SEARCH_TAGS, &k));
    }
    size_t size = count * SEARCH_TAGS;
    /* The log needs the lineage, and a secure channel shows this section to the daemon. */
    if (r->command == CORE_RESTRICT && key_state_is_usable(&k)) {
        const struct key_lineage lineage = key_lineage_of(&k);
        memcpy(tags + size, &lineage, sizeof lineage);
        size += sizeof lineage;
    }
    while (a->sections < SEARCH_TAGS_SECTION) {
        answer_add(a, 0);
    }
    return answer_copy(a, bytes_of(tags, size));
}

/* Adds one section: an attribute's tag under each SMK for which the keyring has a key. */
static enum err answer_each_smk(const struct key_use *use, unsigned attribute, struct answer *a)
{
    uint8_t tags[SEARCH_KEYS][SEARCH_TAG];
    const struct seal_ring *ring = &use->keys->ring;
    const struct bytes value = search_value(use->opened.a, attribute);
    size_t count = 0;
    for (const struct seal_key *k = ring->key; k < ring->key + ring->count && value.size > 0; k++) {
        if (k->role == use->opened.key->role) {
            TRY(seal_tag(k, search_type(attribute), value, tags[count++]));
        }
    }
    return answer_copy(a, bytes_of(tags, count * SEARCH_TAG));
}

/* For a claim, `number` is the claimed attribute. Otherwise it is 0. */
enum err worker_object_tags(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    uint8_t tags[SEARCH_TAGS] = { 0 };
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(OBJECT_TAGS, blob)], SEAL_A));
    if (r->number == SEARCH_LABEL || r->number == SEARCH_ID) {
        return answer_each_smk(&use, (unsigned)r->number, a);
    }
    TRY(worker_tags_of(use.keys, r->section[CORE_IN(OBJECT_TAGS, blob)], use.opened.a, tags));
    return answer_copy(a, bytes_of(tags, sizeof tags));
}

/* A KRSO may hold the keyring's key, but must not be able to guess private labels with it. */
static bool may_search(const struct session_keys *keys, const struct seal_key *key)
{
    return key->role == SEAL_PUBLIC_KEY || keys->session_info.role != ROLE_KRSO;
}

/* Adds one section: the value's tag under each key that the session may search with. */
static enum err answer_tags(const struct session_keys *keys,
                            uint32_t type,
                            struct bytes value,
                            struct answer *a)
{
    uint8_t tags[SEARCH_KEYS][SEARCH_TAG];
    size_t count = 0;
    for (unsigned k = 0; k < keys->ring.count && value.size > 0; k++) {
        if (!may_search(keys, &keys->ring.key[k])) {
            continue;
        }
        TRY(seal_tag(&keys->ring.key[k], type, value, tags[count++]));
    }
    return answer_copy(a, bytes_of(tags, count * SEARCH_TAG));
}

enum err worker_search_tags(struct worker *w, const struct core_request *r, struct answer *a)
{
    struct session_keys *keys = NULL;
    TRY(worker_keys_get(w, r->handle, &keys));
    const struct bytes list = r->section[CORE_IN(SEARCH_TAGS, template)];
    TRY(template_check(list));
    const struct bytes owner = stored_owner_wanted(list);
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        if (i == SEARCH_ID && owner.size > 0) {
            TRY(answer_tags(keys, CKA_OWNER, owner, a));
        } else {
            TRY(answer_tags(keys, search_type(i), search_value(list, i), a));
        }
    }
    return ERR_OK;
}

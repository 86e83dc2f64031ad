/* SPDX-License-Identifier: Apache-2.0 */
/* Maintains and queries the search index, which maps attribute tags to a keyring's objects. The
 * applier's thread writes it, and any view can read it. */
#include "keyring/store/tags.h"

#include <assert.h>
#include <string.h>

#include "keyring/store/rows.h"

#define NO_HANDLE UINT64_MAX
#define PREFIX_SIZE (ID_SIZE + 1u) /* keyring id and row kind */
#define OWNER_ROWS 256u            /* examined in one step of a search by owner */

enum row_kind { ROW_CURSOR = 'c', ROW_OBJECT = 'o', ROW_TAG = 't', ROW_UNREADABLE = 'u' };

static const struct bytes empty;

/* -- keys ------------------------------------------------------------------------------------ */

/* Builds a key up to the handle. `tag` is NULL except for ROW_TAG. */
static struct rows_key prefix_of(const uint8_t *keyring_id, enum row_kind kind, const uint8_t *tag)
{
    struct rows_key key = { .size = PREFIX_SIZE };
    memcpy(key.data, keyring_id, ID_SIZE);
    key.data[ID_SIZE] = (uint8_t)kind;
    if (tag != NULL) {
        memcpy(key.data + PREFIX_SIZE, tag, SEARCH_TAG);
        key.size += SEARCH_TAG;
    }
    return key;
}

static struct rows_key key_of(const uint8_t *keyring_id,
                              enum row_kind kind,
                              const uint8_t *tag,
                              uint64_t handle)
{
    const struct rows_key prefix = prefix_of(keyring_id, kind, tag);
    return rows_key_number(rows_key_bytes(&prefix), handle);
}

/* Builds the keys through which a search finds an object with these tags, and returns how many. */
static unsigned entries_of(const uint8_t *keyring_id,
                           uint64_t handle,
                           struct bytes tags,
                           struct rows_key out[SEARCH_ATTRIBUTES])
{
    unsigned count = 0;
    if (tags.size == 0) {
        out[count++] = key_of(keyring_id, ROW_UNREADABLE, NULL, handle);
    }
    for (size_t at = 0; at < tags.size; at += SEARCH_TAG) {
        if (!bytes_all_zero(bytes_of(tags.data + at, SEARCH_TAG))) {
            out[count++] = key_of(keyring_id, ROW_TAG, tags.data + at, handle);
        }
    }
    return count;
}

enum err tags_get(const struct store_view *v,
                  const uint8_t *keyring_id,
                  uint64_t handle,
                  struct bytes *out)
{
    const struct rows_key key = key_of(keyring_id, ROW_OBJECT, NULL, handle);
    TRY(store_get(v, STORE_TAGS, rows_key_bytes(&key), out));
    REQUIRE(out->size == 0 || out->size == SEARCH_TAGS, ERR_CORRUPT);
    return ERR_OK;
}

/* -- the cursor ------------------------------------------------------------------------------ */

enum err tags_cursor(const struct store_view *v, const uint8_t keyring_id[ID_SIZE], uint64_t *out)
{
    const struct rows_key key = prefix_of(keyring_id, ROW_CURSOR, NULL);
    struct bytes value;
    *out = 0;
    const enum err e = store_get(v, STORE_TAGS, rows_key_bytes(&key), &value);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    if (value.size != 8) {
        return ERR_CORRUPT;
    }
    *out = rows_get_be64(value.data);
    return ERR_OK;
}

static enum err put_cursor(struct store_txn *t, const uint8_t *keyring_id, uint64_t handle)
{
    const struct rows_key key = prefix_of(keyring_id, ROW_CURSOR, NULL);
    uint8_t value[8];
    rows_put_be64(value, handle);
    return store_txn_put(t, STORE_TAGS, rows_key_bytes(&key), bytes_of(value, sizeof value));
}

enum err tags_each_pending(const struct store_view *v,
                           const uint8_t keyring_id[ID_SIZE],
                           unsigned max,
                           tags_pending_cb cb,
                           void *arg)
{
    STORE_CURSOR_SCOPED *c = NULL;
    const struct bytes keyring = bytes_of(keyring_id, ID_SIZE);
    struct bytes key, object_id, tags;
    uint64_t cursor = 0;
    TRY(tags_cursor(v, keyring_id, &cursor));
    const struct rows_key from = rows_key_number(keyring, cursor + 1);
    enum err e = store_cursor_open(v, STORE_HANDLES, keyring, rows_key_bytes(&from), &c);
    for (unsigned i = 0; i < max && e == ERR_OK; i++) {
        e = store_cursor_next(c, &key, &object_id);
        if (e != ERR_OK) {
            break;
        }
        if (key.size != ID_SIZE + 8 || object_id.size != ID_SIZE) {
            return ERR_CORRUPT;
        }
        const uint64_t handle = rows_get_be64(key.data + ID_SIZE);
        e = tags_get(v, keyring_id, handle, &tags);
        if (e == ERR_OK || e == ERR_NOTFOUND) {
            e = cb(arg, object_id.data, handle, e == ERR_OK);
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err count_one(void *arg, const uint8_t object_id[ID_SIZE], uint64_t handle, bool tagged)
{
    (void)object_id, (void)handle, (void)tagged;
    ++*(unsigned *)arg;
    return ERR_OK;
}

enum err tags_backlog(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      unsigned max,
                      unsigned *out)
{
    *out = 0;
    return tags_each_pending(v, keyring_id, max, count_one, out);
}

static enum err pass_one(void *arg, const uint8_t object_id[ID_SIZE], uint64_t handle, bool tagged)
{
    (void)object_id;
    if (!tagged) {
        return ERR_NOTFOUND;
    }
    *(uint64_t *)arg = handle;
    return ERR_OK;
}

enum err tags_advance(struct store_txn *t, const uint8_t keyring_id[ID_SIZE], unsigned max)
{
    uint64_t passed = 0;
    TRY(tags_each_pending(store_txn_view(t), keyring_id, max, pass_one, &passed));
    if (passed == 0) {
        return ERR_OK;
    }
    return put_cursor(t, keyring_id, passed);
}

/* -- indexing an object -- */

enum err tags_exist(const struct store_view *v, const uint8_t keyring_id[ID_SIZE], uint64_t handle)
{
    struct bytes tags;
    return tags_get(v, keyring_id, handle, &tags);
}

enum err tags_remove(struct store_txn *t, const uint8_t keyring_id[ID_SIZE], uint64_t handle)
{
    struct rows_key rows[TAGS_ROWS];
    struct bytes tags;
    enum err e = tags_get(store_txn_view(t), keyring_id, handle, &tags);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    unsigned count = entries_of(keyring_id, handle, tags, rows);
    rows[count++] = key_of(keyring_id, ROW_OBJECT, NULL, handle);
    for (unsigned i = 0; i < count; i++) {
        e = store_txn_delete(t, STORE_TAGS, rows_key_bytes(&rows[i]));
        if (e != ERR_OK && e != ERR_NOTFOUND) { /* two equal tags share one row */
            return e;
        }
    }
    return ERR_OK;
}

enum err tags_put(struct store_txn *t,
                  const uint8_t keyring_id[ID_SIZE],
                  uint64_t handle,
                  struct bytes tags)
{
    struct rows_key entries[SEARCH_ATTRIBUTES];
    const struct rows_key key = key_of(keyring_id, ROW_OBJECT, NULL, handle);
    assert(tags.size == 0 || tags.size == SEARCH_TAGS);
    TRY(tags_remove(t, keyring_id, handle));
    const unsigned count = entries_of(keyring_id, handle, tags, entries);
    for (unsigned i = 0; i < count; i++) {
        TRY(store_txn_put(t, STORE_TAGS, rows_key_bytes(&entries[i]), empty));
    }
    return store_txn_put(t, STORE_TAGS, rows_key_bytes(&key), tags);
}

enum err tags_invalidate(struct store_txn *t, const uint8_t keyring_id[ID_SIZE], uint64_t handle)
{
    uint64_t cursor = 0;
    TRY(tags_remove(t, keyring_id, handle));
    TRY(tags_cursor(store_txn_view(t), keyring_id, &cursor));
    if (handle > 0 && cursor >= handle) {
        return put_cursor(t, keyring_id, handle - 1);
    }
    return ERR_OK;
}

/* -- searching ------------------------------------------------------------------------------- */

/* Finds the first row prefix || handle with handle >= from, and lowers *lowest to that handle. */
static enum err lower_to_first(const struct store_view *v,
                               enum store_table table,
                               struct bytes prefix,
                               uint64_t from,
                               uint64_t *lowest)
{
    const struct rows_key start = rows_key_number(prefix, from);
    struct bytes key, value;
    const enum err e = store_seek(v, table, prefix, rows_key_bytes(&start), &key, &value);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    if (key.size != start.size) {
        return ERR_CORRUPT;
    }
    const uint64_t handle = rows_get_be64(key.data + prefix.size);
    if (handle < *lowest) {
        *lowest = handle;
    }
    return ERR_OK;
}

/* Finds the first handle >= from of an object that is unreadable or above the cursor. */
static enum err first_unindexed(const struct store_view *v,
                                const uint8_t *keyring_id,
                                uint64_t from,
                                uint64_t *out)
{
    const struct rows_key unreadable = prefix_of(keyring_id, ROW_UNREADABLE, NULL);
    uint64_t cursor = 0;
    *out = NO_HANDLE;
    TRY(tags_cursor(v, keyring_id, &cursor));
    TRY(lower_to_first(v, STORE_TAGS, rows_key_bytes(&unreadable), from, out));
    return lower_to_first(v, STORE_HANDLES, bytes_of(keyring_id, ID_SIZE),
                          cursor < from ? from : cursor + 1, out);
}

/* Moves *at on to the first object that has one of the attribute's tags. */
static enum err skip_to_tag(const struct store_view *v,
                            const uint8_t *keyring_id,
                            const struct tags_query *q,
                            unsigned attribute,
                            uint64_t *at)
{
    const uint64_t from = *at;
    *at = NO_HANDLE;
    for (unsigned k = 0; k < q->count[attribute]; k++) {
        const struct rows_key prefix = prefix_of(keyring_id, ROW_TAG, q->tag[attribute][k]);
        TRY(lower_to_first(v, STORE_TAGS, rows_key_bytes(&prefix), from, at));
    }
    return ERR_OK;
}

/* Runs one round of a leapfrog join: each attribute skips ahead from where the previous one
 * stopped, so the rarest value decides the cost. No match is skipped. Sets *agreed if *at
 * matches. */
static enum err leapfrog(const struct store_view *v,
                         const uint8_t *keyring_id,
                         const struct tags_query *q,
                         uint64_t *at,
                         bool *agreed)
{
    bool first = true;
    *agreed = true;
    for (unsigned i = SEARCH_ATTRIBUTES; i-- > 0 && *at != NO_HANDLE;) { /* CKA_CLASS comes last */
        const uint64_t before = *at;
        if (q->count[i] == 0 || (i == SEARCH_ID && q->by_owner)) {
            continue;
        }
        TRY(skip_to_tag(v, keyring_id, q, i, at));
        *agreed = *agreed && (first || *at == before);
        first = false;
    }
    REQUIRE(!first, ERR_USAGE);
    return ERR_OK;
}

static bool matches_owner(const struct tags_query *q, struct bytes tags)
{
    bool all = true;
    for (unsigned i = SEARCH_ATTRIBUTES; i-- > 0 && all && tags.size == SEARCH_TAGS;) {
        const struct bytes tag = bytes_of(tags.data + (size_t)i * SEARCH_TAG, SEARCH_TAG);
        all = q->count[i] == 0 || (i == SEARCH_ID && bytes_all_zero(tag));
        for (unsigned k = 0; k < q->count[i] && !all; k++) {
            all = memcmp(tag.data, q->tag[i][k], SEARCH_TAG) == 0;
        }
    }
    return all;
}

/* No row lists the objects that lack a tag, so this reads the objects' own rows, from the step's
 * handle to the first match below `end`. */
static enum err skip_other_owners(const struct store_view *v,
                                  const uint8_t *keyring_id,
                                  const struct tags_query *q,
                                  uint64_t end,
                                  struct tags_step *step)
{
    STORE_CURSOR_SCOPED *c = NULL;
    const struct rows_key prefix = prefix_of(keyring_id, ROW_OBJECT, NULL);
    const struct rows_key from = key_of(keyring_id, ROW_OBJECT, NULL, step->handle);
    struct bytes key, tags;
    TRY(store_cursor_open(v, STORE_TAGS, rows_key_bytes(&prefix), rows_key_bytes(&from), &c));
    for (unsigned i = 0; i < OWNER_ROWS; i++) {
        const enum err e = store_cursor_next(c, &key, &tags);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        REQUIRE(e != ERR_OK || key.size == from.size, ERR_CORRUPT);
        if (e != ERR_OK || rows_get_be64(key.data + PREFIX_SIZE) >= end) {
            break;
        }
        *step = (struct tags_step){ rows_get_be64(key.data + PREFIX_SIZE), matches_owner(q, tags) };
        if (step->candidate) {
            break;
        }
    }
    return ERR_OK;
}

enum err tags_next(const struct store_view *v,
                   const uint8_t keyring_id[ID_SIZE],
                   const struct tags_query *q,
                   uint64_t after,
                   struct tags_step *out)
{
    uint64_t at = after + 1, unindexed = NO_HANDLE;
    bool agreed = false;
    if (after >= NO_HANDLE - 1) {
        return ERR_NOTFOUND;
    }
    TRY(first_unindexed(v, keyring_id, at, &unindexed));
    TRY(leapfrog(v, keyring_id, q, &at, &agreed));
    if (at == NO_HANDLE && unindexed == NO_HANDLE) {
        return ERR_NOTFOUND;
    }
    if (unindexed <= at) {
        *out = (struct tags_step){ unindexed, true };
        return ERR_OK;
    }
    *out = (struct tags_step){ agreed ? at : at - 1, agreed };
    if (agreed && q->by_owner) {
        return skip_other_owners(v, keyring_id, q, unindexed, out);
    }
    return ERR_OK;
}

/* -- checks ---------------------------------------------------------------------------------- */

static enum err required(enum err e)
{
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    return e;
}

enum err tags_each_holder(const struct store_view *v,
                          const uint8_t keyring_id[ID_SIZE],
                          const uint8_t tag[SEARCH_TAG],
                          uint64_t after,
                          tags_holder_cb cb,
                          void *arg)
{
    STORE_CURSOR_SCOPED *c = NULL;
    const struct rows_key prefix = prefix_of(keyring_id, ROW_TAG, tag);
    const struct rows_key from = key_of(keyring_id, ROW_TAG, tag, after + 1);
    struct bytes key, value;
    TRY(store_cursor_open(v, STORE_TAGS, rows_key_bytes(&prefix), rows_key_bytes(&from), &c));
    enum err e = store_cursor_next(c, &key, &value);
    for (; e == ERR_OK; e = store_cursor_next(c, &key, &value)) {
        REQUIRE(key.size == from.size, ERR_CORRUPT);
        const uint64_t handle = rows_get_be64(key.data + prefix.size);
        const struct rows_key object = rows_key_number(bytes_of(keyring_id, ID_SIZE), handle);
        TRY(required(store_get(v, STORE_HANDLES, rows_key_bytes(&object), &value)));
        REQUIRE(value.size == ID_SIZE, ERR_CORRUPT);
        TRY(cb(arg, value.data, handle));
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    return ERR_OK;
}

static enum err check_known(void *arg, const uint8_t object_id[ID_SIZE], uint64_t handle)
{
    const struct bytes *known = arg;
    (void)handle;
    for (size_t at = 0; at + ID_SIZE <= known->size; at += ID_SIZE) {
        if (id_equal(object_id, known->data + at)) {
            return ERR_OK;
        }
    }
    return ERR_CONFLICT;
}

enum err tags_check_claim(const struct store_view *v,
                          const uint8_t keyring_id[ID_SIZE],
                          const uint8_t tag[SEARCH_TAG],
                          struct bytes known)
{
    return tags_each_holder(v, keyring_id, tag, 0, check_known, &known);
}

static enum err require_all(const struct store_view *v, const struct rows_key *keys, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        TRY(required(rows_exist(v, STORE_TAGS, rows_key_bytes(&keys[i]))));
    }
    return ERR_OK;
}

enum err tags_check_row(const struct store_view *v, struct bytes key, struct bytes value)
{
    struct rows_key entries[SEARCH_ATTRIBUTES];
    struct bytes tags;
    if (key.size == PREFIX_SIZE && key.data[ID_SIZE] == ROW_CURSOR) {
        REQUIRE(value.size == 8, ERR_CORRUPT);
        return ERR_OK;
    }
    if (key.size < PREFIX_SIZE + 8) {
        return ERR_CORRUPT;
    }
    const uint64_t handle = rows_get_be64(key.data + key.size - 8);
    TRY(required(tags_get(v, key.data, handle, &tags)));
    const unsigned count = entries_of(key.data, handle, tags, entries);
    if (key.size == PREFIX_SIZE + 8 && key.data[ID_SIZE] == ROW_OBJECT) {
        const struct rows_key object = rows_key_number(bytes_of(key.data, ID_SIZE), handle);
        TRY(require_all(v, entries, count));
        return required(rows_exist(v, STORE_HANDLES, rows_key_bytes(&object)));
    }
    for (unsigned i = 0; i < count; i++) {
        if (bytes_equal(key, rows_key_bytes(&entries[i]))) {
            return ERR_OK;
        }
    }
    return ERR_CORRUPT;
}

enum err tags_check_object(const struct store_view *v,
                           const uint8_t keyring_id[ID_SIZE],
                           uint64_t handle)
{
    struct bytes tags;
    uint64_t cursor = 0;
    TRY(tags_cursor(v, keyring_id, &cursor));
    const bool passed = cursor != 0 && handle <= cursor;
    if (!passed) {
        return ERR_OK;
    }
    return required(tags_get(v, keyring_id, handle, &tags));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Adds objects to the store of a stopped member, for tests and benchmarks of large stores. It
 * bypasses the log, but the same call on every member (stopped, with equal digests) leaves
 * identical stores. The blobs have valid cleartext headers around filler, so no core can open them.
 *
 *   store_filler [--indexed] STORE_DIR KEYRING_LABEL COUNT [BLOB_SIZE]
 *
 * --indexed adds search tags: one class for all objects, and a label and an id for each. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "keyring/store/rows.h"
#include "keyring/store/tags.h"
#include "sks/blob.h"

enum { GROUP = 20000, FIRST_BYTE = 0xf1 };

static uint8_t keyring_id[ID_SIZE], kk_id[ID_SIZE];
static uint8_t blob[LIMIT_BLOB];
static size_t blob_size;
static uint64_t tag_step; /* spreads the tags evenly among those of real objects; 0: no tags */

static void must(enum err e, const char *what)
{
    if (e != ERR_OK) {
        (void)fprintf(stderr, "error: %s: %s\n", what, err_text(e));
        exit(1);
    }
}

static void object_id_of(uint64_t number, uint8_t out[ID_SIZE])
{
    memset(out, FIRST_BYTE, ID_SIZE);
    rows_put_be64(out + 8, number);
}

/* Uses the keyring's key id, because state transfer checks that private objects carry it. A keyring
 * that has none yet (all zeros) gets a made-up id, which put_group stores. */
static void take_kk_id(const struct store_view *v)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    must(query_keyring(v, keyring_id, &row), "the keyring");
    const struct bytes known = bytes_of(row->kk_id.data, row->kk_id.len);
    memset(kk_id, 7, ID_SIZE);
    if (row->has_kk_id && !bytes_all_zero(known)) {
        memcpy(kk_id, known.data, ID_SIZE);
    }
}

static void make_blob(const uint8_t object_id[ID_SIZE])
{
    struct blob_header h = { .kind = BLOB_TOKEN,
                             .generation = 1,
                             .len_a = (uint32_t)(blob_size - BLOB_OVERHEAD - BLOB_K_MIN),
                             .len_k = BLOB_K_MIN };
    memcpy(h.keyring_id, keyring_id, ID_SIZE);
    memcpy(h.object_id, object_id, ID_SIZE);
    memcpy(h.kk_id, kk_id, ID_SIZE);
    blob_header_write(&h, blob);
}

static void put_tags(struct store_txn *t, uint64_t number, uint64_t handle)
{
    uint8_t tags[SEARCH_ATTRIBUTES][SEARCH_TAG];
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        memset(tags[i], (int)(FIRST_BYTE + i), SEARCH_TAG);
        if (i != SEARCH_CLASS) {
            rows_put_be64(tags[i], number * tag_step);
        }
    }
    must(tags_put(t, keyring_id, handle, bytes_of(tags, sizeof tags)), "tags");
}

static void put_object(struct store_txn *t, uint64_t number, uint64_t handle)
{
    uint8_t id[ID_SIZE];
    Ringkeep__ObjectRow row = RINGKEEP__OBJECT_ROW__INIT;
    const struct bytes keyring = bytes_of(keyring_id, ID_SIZE);
    object_id_of(number, id);
    make_blob(id);
    row.blob.data = blob;
    row.blob.len = blob_size;
    row.handle = handle;
    const struct rows_key key = rows_key_pair(keyring, bytes_of(id, ID_SIZE));
    const struct rows_key by_handle = rows_key_number(keyring, handle);
    must(rows_put(t, STORE_OBJECTS, rows_key_bytes(&key), &row), "an object");
    must(store_txn_put(t, STORE_HANDLES, rows_key_bytes(&by_handle), bytes_of(id, ID_SIZE)),
         "a handle");
    if (tag_step != 0) {
        put_tags(t, number, handle);
    }
}

/* Adds the objects numbered from..to-1 in one transaction. */
static void put_group(struct store *s, uint64_t from, uint64_t to)
{
    struct store_txn *t = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *old = NULL;
    const struct bytes keyring = bytes_of(keyring_id, ID_SIZE);
    must(store_begin(s, &t), "a transaction");
    must(rows_get_keyring(store_txn_view(t), keyring, &old), "the keyring");
    Ringkeep__KeyringRow row = *old;
    row.has_kk_id = 1;
    row.kk_id.data = kk_id;
    row.kk_id.len = ID_SIZE;
    for (uint64_t n = from; n < to; n++) {
        put_object(t, n, row.next_handle++);
        row.object_count++;
    }
    must(tag_step == 0 ? ERR_OK : tags_advance(t, keyring_id, GROUP), "the index");
    must(rows_put(t, STORE_KEYRINGS, keyring, &row), "the keyring");
    must(store_commit(&t), "a commit");
}

int main(int argc, char **argv)
{
    struct store *s = NULL;
    struct store_view *v = NULL;
    const bool indexed = argc > 1 && strcmp(argv[1], "--indexed") == 0;
    argc -= indexed;
    argv += indexed;
    if (argc < 4) {
        (void)fprintf(stderr, "usage: store_filler [--indexed] STORE_DIR KEYRING COUNT [SIZE]\n");
        return 2;
    }
    const uint64_t count = strtoull(argv[3], NULL, 10);
    tag_step = indexed && count > 0 ? UINT64_MAX / count : 0;
    blob_size = argc > 4 ? strtoull(argv[4], NULL, 10) : 655;
    if (blob_size < BLOB_OVERHEAD + BLOB_K_MIN || blob_size > LIMIT_BLOB) {
        return 2;
    }
    memset(blob, 0x5a, sizeof(blob));
    must(store_open(argv[1], &s), "the store");
    must(store_view_open(s, &v), "a view");
    must(query_keyring_by_label(v, argv[2], keyring_id), "the keyring");
    take_kk_id(v);
    store_view_close(v);
    for (uint64_t n = 0; n < count; n += GROUP) {
        put_group(s, n, n + GROUP < count ? n + GROUP : count);
        (void)fprintf(stderr, "\r%lu of %lu objects", n + GROUP < count ? n + GROUP : count, count);
    }
    (void)fprintf(stderr, "\n");
    store_close(s);
    return 0;
}

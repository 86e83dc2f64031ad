/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps this member's recent refusals of authorization data, and scans for keys at risk. */
#include "appliance/state/key_attempts.h"

#include <stdio.h>
#include <string.h>

#include "keyring/store/query.h"

#include <command.pb-c.h>

#define KEY_SIZE ((size_t)2 * ID_SIZE)

/* -- refusals -- */

static bool is_of(const struct key_refusal *r,
                  const uint8_t keyring_id[ID_SIZE],
                  const uint8_t object_id[ID_SIZE])
{
    return r->tag != 0 && id_equal(r->key, keyring_id) && id_equal(r->key + ID_SIZE, object_id);
}

void key_attempts_remember(struct key_attempts *k,
                           const uint8_t keyring_id[ID_SIZE],
                           const uint8_t object_id[ID_SIZE],
                           uint64_t tag)
{
    size_t at = 0;
    while (at < LIMIT_KEY_REFUSALS - 1 && k->recent[at].tag != 0 &&
           (k->recent[at].tag != tag || !is_of(&k->recent[at], keyring_id, object_id))) {
        at++;
    }
    memmove(&k->recent[1], &k->recent[0], at * sizeof k->recent[0]);
    memcpy(k->recent[0].key, keyring_id, ID_SIZE);
    memcpy(k->recent[0].key + ID_SIZE, object_id, ID_SIZE);
    k->recent[0].tag = tag;
}

void key_attempts_forget(struct key_attempts *k,
                         const uint8_t keyring_id[ID_SIZE],
                         const uint8_t object_id[ID_SIZE])
{
    for (size_t i = 0; i < LIMIT_KEY_REFUSALS; i++) {
        if (is_of(&k->recent[i], keyring_id, object_id)) {
            k->recent[i].tag = 0;
        }
    }
}

struct bytes key_attempts_refused(const struct key_attempts *k,
                                  const uint8_t keyring_id[ID_SIZE],
                                  const uint8_t object_id[ID_SIZE],
                                  const Ringkeep__ObjectRow *row,
                                  uint8_t out[8 * CORE_REFUSALS])
{
    size_t count = 0;
    for (; row != NULL && count < row->n_refused && count < CORE_REFUSALS; count++) {
        put_u64(out + 8 * count, row->refused[count]);
    }
    for (size_t i = 0; i < LIMIT_KEY_REFUSALS && count < CORE_REFUSALS; i++) {
        if (is_of(&k->recent[i], keyring_id, object_id)) {
            put_u64(out + 8 * count++, k->recent[i].tag);
        }
    }
    return bytes_of(out, 8 * count);
}

/* -- the scan -- */

/* The objects of a deleted keyring stay in the table during its grace period. */
static void add_key(const struct store_view *view, struct bytes key, struct keys_at_risk *to)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    if (query_keyring(view, key.data, &keyring) == ERR_OK && to->count++ == 0) {
        (void)snprintf(to->keyring, sizeof to->keyring, "%s", keyring->label);
        memcpy(to->object_id, key.data + ID_SIZE, ID_SIZE);
    }
}

/* Reads on from `next`, and advances it. Returns ERR_NOTFOUND at the end of the table. */
static enum err take_chunk(const struct store_view *view,
                           uint8_t next[KEY_SIZE],
                           struct key_risks *found)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    TRY(store_cursor_open(view, STORE_OBJECTS, bytes_of(NULL, 0), bytes_of(next, KEY_SIZE),
                          &cursor));
    for (unsigned i = 0;; i++) {
        ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
        TRY(store_cursor_next(cursor, &key, &value));
        REQUIRE(key.size == KEY_SIZE, ERR_CORRUPT);
        if (i == LIMIT_KEY_SCAN) {
            memcpy(next, key.data, KEY_SIZE);
            return ERR_OK;
        }
        TRY(rows_unpack(STORE_OBJECTS, value, &row));
        if (row->failed >= LIMIT_MAX_FAIL) {
            add_key(view, key, &found->locked);
        } else if (row->failed + 1 == LIMIT_MAX_FAIL) {
            add_key(view, key, &found->last_attempt);
        }
    }
}

void key_attempts_scan(struct key_attempts *k, const struct store_view *view)
{
    if (bytes_all_zero(bytes_of(k->next, KEY_SIZE))) {
        k->begun_index = store_view_index(view);
    }
    if (k->begun_index == k->done_index) {
        return;
    }
    const enum err e = take_chunk(view, k->next, &k->found);
    if (e == ERR_NOTFOUND) {
        k->last = k->found;
    }
    if (e != ERR_OK) { /* damage is for the scrub to report */
        k->done_index = k->begun_index;
        k->found = (struct key_risks){ 0 };
        memset(k->next, 0, KEY_SIZE);
    }
}

struct key_risks key_attempts_risks(const struct key_attempts *k, const struct store_view *view)
{
    struct key_risks now = { 0 };
    uint8_t next[KEY_SIZE] = { 0 };
    if (store_count(view, STORE_OBJECTS) <= LIMIT_KEY_SCAN &&
        take_chunk(view, next, &now) == ERR_NOTFOUND) {
        return now;
    }
    return k->last;
}

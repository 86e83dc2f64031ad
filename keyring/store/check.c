/* SPDX-License-Identifier: Apache-2.0 */
/* The full consistency check of a store (docs/internals/replication.md 22). It verifies the
 * invariants that apply maintains, and recomputes the digest from the rows. It reads one snapshot,
 * on any thread. It is O(n), so it runs on request, at startup in debug mode, and at the end of a
 * simulation. */
#include "keyring/store/internal.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/deleted_space.h"
#include "keyring/store/rows.h"
#include "keyring/store/tags.h"
#include "proto/account.h"
#include "sks/blob.h"

struct walk {
    const struct store_view *v;
    char *text; /* the first problem, as a sentence */
    size_t text_size;
    uint8_t digest[DIGEST_SIZE];
    /* The keyring whose objects are being checked. Its rows are contiguous. */
    uint8_t keyring_id[ID_SIZE];
    uint64_t counted, expected;
    bool counting;
    bool purging;
    uint64_t next_handle;
    uint8_t kk_id[ID_SIZE];
    bool has_kk_id;
};

typedef enum err (*row_cb)(struct walk *w, struct bytes key, struct bytes value);

static enum err problem_at(struct walk *w,
                           enum store_table table,
                           struct bytes key,
                           const char *what)
{
    char hex[2 * STORE_KEY_MAX + 1];
    snprintf(w->text, w->text_size, "%s %s: %s", store_table_name(table), hex_from(key, hex), what);
    return ERR_CORRUPT;
}

/* Turns ERR_NOTFOUND into a reported problem, and passes other errors through. */
static enum err need(
    struct walk *w, enum err e, enum store_table table, struct bytes key, const char *what)
{
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return problem_at(w, table, key, what);
}

static enum err need_size(struct walk *w, enum store_table table, struct bytes key, size_t size)
{
    if (key.size == size) {
        return ERR_OK;
    }
    return problem_at(w, table, key, "the key has the wrong size");
}

/* Reports a problem unless the index row exists and has the expected value. */
static enum err need_index(struct walk *w,
                           enum store_table table,
                           struct bytes key,
                           struct bytes expected)
{
    struct bytes value;
    TRY(need(w, store_get(w->v, table, key, &value), table, key, "the row is missing"));
    if (bytes_equal(value, expected)) {
        return ERR_OK;
    }
    return problem_at(w, table, key, "points to another row");
}

static bool same_id(ProtobufCBinaryData a, struct bytes b)
{
    return bytes_equal(bytes_of(a.data, a.len), b);
}

/* -- tables ---------------------------------------------------------------------------------- */

static enum err check_cluster(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct blob_membership_header h;
    TRY(rows_unpack(STORE_CLUSTER, value, &row));
    if (blob_membership_parse(bytes_of(row->membership.data, row->membership.len), &h) != ERR_OK ||
        h.version != row->membership_version) {
        return problem_at(w, STORE_CLUSTER, key, "the membership list does not match the row");
    }
    return ERR_OK;
}

static bool membership_has(struct bytes membership, struct bytes member_id, struct bytes spki)
{
    struct blob_membership_row row;
    return blob_membership_find(membership, member_id, &row) &&
           row.state == BLOB_MEMBERSHIP_ACTIVE && bytes_equal(bytes_of(row.spki_hash, 32), spki);
}

static enum err check_member(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    TRY(rows_unpack(STORE_MEMBERS, value, &row));
    TRY(need(w, rows_get_cluster(w->v, bytes_of(NULL, 0), &cluster), STORE_MEMBERS, key,
             "there is no cluster"));
    const struct bytes membership = bytes_of(cluster->membership.data, cluster->membership.len);
    if (!same_id(row->member_id, key) ||
        !membership_has(membership, key, bytes_of(row->spki_hash.data, row->spki_hash.len))) {
        return problem_at(w, STORE_MEMBERS, key,
                          "no active entry of the membership list has this id and key");
    }
    return ERR_OK;
}

static enum err need_absent(struct walk *w,
                            enum store_table table,
                            struct bytes key,
                            const char *what)
{
    const enum err e = rows_exist(w->v, table, key);
    if (e == ERR_OK) {
        return problem_at(w, STORE_KEYRINGS, key, what);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err count_rows(const struct walk *w,
                           enum store_table table,
                           struct bytes prefix,
                           uint64_t *count)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    /* A store of an older release may lack the table. */
    enum err e = store_cursor_open(w->v, table, prefix, bytes_of(NULL, 0), &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        (*count)++;
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    return ERR_OK;
}

/* Checks object_count against the handles, which also covers a keyring without object rows. */
static enum err check_count(struct walk *w, struct bytes key, const Ringkeep__KeyringRow *row)
{
    uint64_t count = 0, deleted = 0;
    TRY(count_rows(w, STORE_HANDLES, key, &count));
    TRY(count_rows(w, STORE_DELETED_OBJECTS, key, &deleted));
    if (!same_id(row->keyring_id, key) || count != row->object_count ||
        deleted != row->deleted_count) {
        return problem_at(w, STORE_KEYRINGS, key, "the count of objects is wrong");
    }
    const enum err e = deleted_space_check(w->v, key);
    if (e == ERR_CORRUPT) {
        return problem_at(w, STORE_DELETED_SPACE, key, "disagrees with the deleted objects");
    }
    TRY(e);
    return need_absent(w, STORE_PURGING, key, "is destroyed but still present");
}

static enum err check_keyring(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    TRY(need_size(w, STORE_KEYRINGS, key, ID_SIZE));
    TRY(rows_unpack(STORE_KEYRINGS, value, &row));
    TRY(need_index(w, STORE_LABELS, bytes_of_text(row->label), key));
    TRY(need_absent(w, STORE_SOFT_DELETED, key, "is deleted but still present"));
    return check_count(w, key, row);
}

static enum err check_soft_deleted(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__SoftDeletedRow *row = NULL;
    TRY(need_size(w, STORE_SOFT_DELETED, key, ID_SIZE));
    TRY(rows_unpack(STORE_SOFT_DELETED, value, &row));
    return check_count(w, key, row->keyring);
}

/* Checks that the keyring exists or is soft-deleted. */
static enum err keyring_known(const struct walk *w, struct bytes keyring_id)
{
    const enum err e = rows_exist(w->v, STORE_KEYRINGS, keyring_id);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return rows_exist(w->v, STORE_SOFT_DELETED, keyring_id);
}

static enum err check_label(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (value.size != ID_SIZE) {
        return problem_at(w, STORE_LABELS, key, "the value has the wrong size");
    }
    TRY(need(w, rows_get_keyring(w->v, value, &row), STORE_LABELS, key,
             "there is no such keyring"));
    if (!bytes_equal(bytes_of_text(row->label), key)) {
        return problem_at(w, STORE_LABELS, key, "the keyring has another label");
    }
    return ERR_OK;
}

static enum err finish_count(struct walk *w)
{
    const struct bytes id = bytes_of(w->keyring_id, ID_SIZE);
    if (!w->counting || w->purging) {
        return ERR_OK;
    }
    if (w->expected == w->counted) {
        return ERR_OK;
    }
    return problem_at(w, STORE_KEYRINGS, id, "the count of objects is wrong");
}

/* At a keyring's first object, verifies the previous keyring's count and starts a new count. */
static enum err enter_keyring(struct walk *w, struct bytes object_key)
{
    ROW_SCOPED Ringkeep__KeyringRow *live = NULL;
    ROW_SCOPED Ringkeep__SoftDeletedRow *soft_deleted = NULL;
    const struct bytes id = bytes_of(object_key.data, ID_SIZE);
    if (w->counting && bytes_equal(bytes_of(w->keyring_id, ID_SIZE), id)) {
        return ERR_OK;
    }
    TRY(finish_count(w));
    enum err e = rows_get_keyring(w->v, id, &live);
    if (e == ERR_NOTFOUND) {
        e = rows_get_soft_deleted(w->v, id, &soft_deleted);
    }
    const Ringkeep__KeyringRow *row = live;
    if (soft_deleted != NULL) {
        row = soft_deleted->keyring;
    }
    if (e == ERR_NOTFOUND) {
        TRY(need(w, rows_exist(w->v, STORE_PURGING, id), STORE_OBJECTS, object_key,
                 "there is no such keyring"));
    } else {
        TRY(e);
    }
    memcpy(w->keyring_id, id.data, ID_SIZE);
    w->counted = 0;
    w->expected = row == NULL ? 0 : row->object_count;
    w->counting = true;
    w->purging = row == NULL;
    w->next_handle = row == NULL ? UINT64_MAX : row->next_handle;
    w->has_kk_id = row != NULL && row->has_kk_id && row->kk_id.len == ID_SIZE;
    if (w->has_kk_id) {
        memcpy(w->kk_id, row->kk_id.data, ID_SIZE);
    }
    return ERR_OK;
}

static enum err check_object(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct blob_header h;
    TRY(need_size(w, STORE_OBJECTS, key, 2 * (size_t)ID_SIZE));
    TRY(enter_keyring(w, key));
    TRY(rows_unpack(STORE_OBJECTS, value, &row));
    w->counted++;
    const struct bytes object_id = bytes_of(key.data + ID_SIZE, ID_SIZE);
    if (blob_parse(bytes_of(row->blob.data, row->blob.len), &h) != ERR_OK ||
        memcmp(h.keyring_id, key.data, ID_SIZE) != 0 ||
        memcmp(h.object_id, object_id.data, ID_SIZE) != 0) {
        return problem_at(w, STORE_OBJECTS, key, "the blob belongs to another object");
    }
    if (w->has_kk_id && h.kind == BLOB_TOKEN && memcmp(h.kk_id, w->kk_id, ID_SIZE) != 0) {
        return problem_at(w, STORE_OBJECTS, key, "is not sealed under its keyring's key");
    }
    if (w->purging) {
        return ERR_OK;
    }
    const struct rows_key handle = rows_key_number(bytes_of(key.data, ID_SIZE), row->handle);
    TRY(need_index(w, STORE_HANDLES, rows_key_bytes(&handle), object_id));
    const enum err e = tags_check_object(w->v, key.data, row->handle);
    if (e == ERR_CORRUPT) {
        TRY(problem_at(w, STORE_OBJECTS, key, "is missing from the index"));
    } else {
        TRY(e);
    }
    if (row->handle < w->next_handle) {
        return ERR_OK;
    }
    return problem_at(w, STORE_OBJECTS, key, "the handle has not been allocated");
}

static enum err check_handle(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    TRY(need_size(w, STORE_HANDLES, key, ID_SIZE + 8));
    const struct bytes keyring_id = bytes_of(key.data, ID_SIZE);
    if (rows_exist(w->v, STORE_PURGING, keyring_id) == ERR_OK) {
        return ERR_OK;
    }
    if (value.size != ID_SIZE) {
        return problem_at(w, STORE_HANDLES, key, "the value is not an object id");
    }
    const struct rows_key object = rows_key_pair(keyring_id, value);
    TRY(need(w, rows_get_object(w->v, rows_key_bytes(&object), &row), STORE_HANDLES, key,
             "there is no such object"));
    if (row->handle == rows_get_be64(key.data + ID_SIZE)) {
        return ERR_OK;
    }
    return problem_at(w, STORE_HANDLES, key, "the object has another handle");
}

static enum err check_tag(struct walk *w, struct bytes key, struct bytes value)
{
    const struct bytes keyring_id = bytes_of(key.data, ID_SIZE);
    if (key.size > ID_SIZE && rows_exist(w->v, STORE_PURGING, keyring_id) == ERR_OK) {
        return ERR_OK;
    }
    const enum err e = tags_check_row(w->v, key, value);
    if (e != ERR_CORRUPT) {
        return e;
    }
    return problem_at(w, STORE_TAGS, key, "does not match an object's tags");
}

static enum err check_client(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    struct bytes first, ignored;
    TRY(need_size(w, STORE_CLIENTS, key, 32));
    TRY(rows_unpack(STORE_CLIENTS, value, &row));
    if (!row->revoked) {
        return need_index(w, STORE_NAMES, bytes_of_text(row->name), key);
    }
    const enum err e =
        store_seek(w->v, STORE_ASSIGNMENTS, key, bytes_of(NULL, 0), &first, &ignored);
    if (e == ERR_OK) {
        return problem_at(w, STORE_CLIENTS, key, "is revoked and has assignments");
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err check_name(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    if (value.size != 32) {
        return problem_at(w, STORE_NAMES, key, "the value has the wrong size");
    }
    TRY(need(w, rows_get_client(w->v, value, &row), STORE_NAMES, key, "there is no such client"));
    if (row->revoked || !bytes_equal(bytes_of_text(row->name), key)) {
        return problem_at(w, STORE_NAMES, key, "the client is revoked or has another name");
    }
    return ERR_OK;
}

static enum err check_assignment(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__AssignmentRow *row = NULL;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    TRY(need_size(w, STORE_ASSIGNMENTS, key, 32 + ID_SIZE));
    const struct bytes keyring_id = bytes_of(key.data + 32, ID_SIZE);
    TRY(rows_unpack(STORE_ASSIGNMENTS, value, &row));
    TRY(need(w, rows_get_client(w->v, bytes_of(key.data, 32), &client), STORE_ASSIGNMENTS, key,
             "there is no such client"));
    TRY(need(w, keyring_known(w, keyring_id), STORE_ASSIGNMENTS, key, "there is no such keyring"));
    if (row->slot < client->next_slot) {
        return ERR_OK;
    }
    return problem_at(w, STORE_ASSIGNMENTS, key, "the slot has not been allocated");
}

static enum err check_affinity(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__AffinityRow *row = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    TRY(need_size(w, STORE_AFFINITY, key, 8));
    TRY(rows_unpack(STORE_AFFINITY, value, &row));
    TRY(need(w, rows_get_cluster(w->v, bytes_of(NULL, 0), &cluster), STORE_AFFINITY, key,
             "there is no cluster"));
    for (size_t i = 0; i < row->n_members; i++) {
        const ProtobufCBinaryData id = row->members[i]->member_id;
        TRY(need(w, rows_exist(w->v, STORE_MEMBERS, bytes_of(id.data, id.len)), STORE_AFFINITY, key,
                 "refers to a member that does not exist"));
    }
    if (rows_get_be64(key.data) < cluster->next_affinity) {
        return ERR_OK;
    }
    return problem_at(w, STORE_AFFINITY, key, "the number has not been allocated");
}

static enum err check_account(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__AccountRow *row = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    TRY(rows_unpack(STORE_ACCOUNTS, value, &row));
    TRY(need(w, rows_get_cluster(w->v, bytes_of(NULL, 0), &cluster), STORE_ACCOUNTS, key,
             "there is no cluster"));
    if (account_role_find(row->role) == ACCOUNT_ROLES) {
        TRY(need(w, rows_exist(w->v, STORE_ACCOUNT_ROLES, bytes_of_text(row->role)), STORE_ACCOUNTS,
                 key, "there is no such role"));
    }
    if (row->number < cluster->next_account) {
        return ERR_OK;
    }
    return problem_at(w, STORE_ACCOUNTS, key, "the number has not been allocated");
}

static enum err check_login(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    TRY(need_size(w, STORE_LOGINS, key, ID_SIZE + 1));
    TRY(rows_unpack(STORE_LOGINS, value, &row));
    return need(w, rows_exist(w->v, STORE_KEYRINGS, bytes_of(key.data, ID_SIZE)), STORE_LOGINS, key,
                "there is no such keyring");
}

static enum err check_outcome(struct walk *w, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__OutcomeRow *row = NULL;
    TRY(need_size(w, STORE_OUTCOMES, key, ID_SIZE));
    TRY(rows_unpack(STORE_OUTCOMES, value, &row));
    const struct rows_key order = rows_key_order(row->index, key);
    if (row->index > w->v->index) {
        return problem_at(w, STORE_OUTCOMES, key, "was created by a command that is not applied");
    }
    return need_index(w, STORE_OUTCOME_ORDER, rows_key_bytes(&order), bytes_of(NULL, 0));
}

static const row_cb checks[STORE_TABLES] = {
    [STORE_CLUSTER] = check_cluster,   [STORE_MEMBERS] = check_member,
    [STORE_KEYRINGS] = check_keyring,  [STORE_LABELS] = check_label,
    [STORE_OBJECTS] = check_object,    [STORE_HANDLES] = check_handle,
    [STORE_TAGS] = check_tag,          [STORE_CLIENTS] = check_client,
    [STORE_NAMES] = check_name,        [STORE_ASSIGNMENTS] = check_assignment,
    [STORE_LOGINS] = check_login,      [STORE_OUTCOMES] = check_outcome,
    [STORE_AFFINITY] = check_affinity, [STORE_SOFT_DELETED] = check_soft_deleted,
    [STORE_ACCOUNTS] = check_account,
};

/* -- checking all tables -- */

static enum err check_row(struct walk *w,
                          enum store_table table,
                          struct bytes key,
                          struct bytes value)
{
    if (store_table_replicated(table)) {
        digest_sum_add(w->digest, store_table_name(table), key, value);
    }
    if (checks[table] != NULL) {
        return checks[table](w, key, value);
    }
    ROW_SCOPED ProtobufCMessage *row = NULL;
    if (!rows_are_messages(table)) {
        return ERR_OK;
    }
    return rows_unpack(table, value, &row);
}

static enum err check_table(struct walk *w, enum store_table table)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = store_cursor_open(w->v, table, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        TRY(check_row(w, table, key, value));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* Checks that tables which mirror each other have the same number of rows. */
static enum err check_counts(struct walk *w)
{
    static const enum store_table pairs[][2] = {
        { STORE_KEYRINGS, STORE_LABELS },
        { STORE_OUTCOMES, STORE_OUTCOME_ORDER },
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        if (store_count(w->v, pairs[i][0]) != store_count(w->v, pairs[i][1])) {
            return problem_at(w, pairs[i][0], bytes_of(NULL, 0),
                              "the table and its mirror have different row counts");
        }
    }
    return ERR_OK;
}

static enum err walk_all(struct walk *w)
{
    for (unsigned table = STORE_META + 1; table < STORE_TABLES; table++) {
        TRY(check_table(w, table));
    }
    TRY(finish_count(w));
    TRY(check_counts(w));
    if (memcmp(w->digest, w->v->digest, DIGEST_SIZE) != 0) {
        return problem_at(w, STORE_META, bytes_of(NULL, 0),
                          "the digest of the rows does not match the stored digest");
    }
    return ERR_OK;
}

enum err store_check_view(const struct store_view *v, char *text, size_t text_size)
{
    assert(text_size > 0);
    text[0] = '\0';
    struct walk w = { .v = v, .text = text, .text_size = text_size };
    const enum err e = walk_all(&w);
    if (e != ERR_OK && text[0] == '\0') {
        snprintf(text, text_size, "a row cannot be read: %s", err_text(e));
    }
    return e;
}

enum err store_check(struct store *s, char *text, size_t text_size)
{
    STORE_VIEW_SCOPED *v = NULL;
    assert(text_size > 0);
    text[0] = '\0';
    TRY(store_view_open(s, &v));
    return store_check_view(v, text, text_size);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the credentials that can no longer be used, and counts the others. The first run reads
 * them all, and notes when each expires and which records it depends on. Later runs follow the
 * keyring's changes, and read only the credentials that these or the time may have ended. */
#include <pthread.h>
#include <stdlib.h>

#include "base/clock.h"
#include "client/history.h"
#include "client/link/virtual.h"
#include "client/named/scan.h"
#include "client/route.h"
#include "gateway/auth/tidy.h"
#include "gateway/limits.h"
#include "proto/key/pkcs11_numbers.h"

#define NOTES_MAX ((size_t)LIMIT_OBJECTS_PER_KEYRING * 512u)
#define IDS_MAX ((size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE)

enum { TOKENS, SECRET_IDS, SPACES };
static const char *const spaces[SPACES] = { SPACE_TOKEN, SPACE_SECRET_ID };

/* In the buffer, the ids of the records that it depends on follow, and then its name. */
struct note {
    uint64_t expires_s; /* 0 if it never does */
    uint32_t size;      /* with what follows */
    uint32_t needs, slot, weight, space;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    const struct gateway_mount *mount; /* NULL unless the notes are complete */
    struct client_position position;
    struct buf notes;
} known;

struct round {
    struct gateway_mount *mount;
    struct buf changed; /* object ids */
    struct record_names names[SPACES];
    bool deleted; /* a token, whose descendants are yet to follow */
};

static void round_drop(struct round *r)
{
    buf_drop(&r->changed);
    for (size_t i = 0; i < SPACES; i++) {
        record_names_drop(&r->names[i]);
    }
}

/* -- examining a credential -- */

static enum err add_need(struct buf *needs, const char *space, const char *name)
{
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(space), bytes_of_text(name), id);
    return buf_append(needs, bytes_of(id, ID_SIZE), IDS_MAX);
}

/* The methods of a token's ancestors are not among them, since the ancestors end with these. */
static enum err find_needs(const struct ringkeep_record *r, const json_t *record, struct buf *out)
{
    const json_t *ancestors = json_object_get(record, "ancestors");
    char name[RECORD_NAME];
    TRY(add_need(out, r->space, r->name));
    for (size_t i = 0; i < json_array_size(ancestors); i++) {
        TRY(add_need(out, SPACE_TOKEN, text_at(ancestors, i)));
    }
    if (is_set(record, "scope")) {
        method_record_name(text_of(record, "method"), name);
        TRY(add_need(out, SPACE_MOUNT, name));
    }
    if (document_name(record, text_of(record, "role"), name) == ERR_OK) {
        TRY(add_need(out, document_space(DOCUMENT_APPROLE), name));
    }
    return ERR_OK;
}

static enum err keep(const struct ringkeep_record *r, const json_t *record, uint64_t expires_s)
{
    BUF_SCOPED needs = { 0 };
    const struct bytes name = bytes_of(r->name, strlen(r->name) + 1);
    TRY(find_needs(r, record, &needs));
    const struct note n = { .expires_s = expires_s,
                            .size = (uint32_t)(sizeof n + needs.size + name.size),
                            .needs = (uint32_t)(needs.size / ID_SIZE),
                            .slot = (uint32_t)credential_slot(record),
                            .weight = credential_weight(record),
                            .space = strcmp(r->space, SPACE_TOKEN) == 0 ? TOKENS : SECRET_IDS };
    TRY(buf_append(&known.notes, bytes_of(&n, sizeof n), NOTES_MAX));
    TRY(buf_append(&known.notes, buf_bytes(&needs), NOTES_MAX));
    return buf_append(&known.notes, name, NOTES_MAX);
}

/* ERR_NOTFOUND if the credential can no longer be used. */
static enum err check_usable(struct gateway_mount *m,
                             const char *space,
                             const json_t *record,
                             uint64_t *expires_s)
{
    json_auto_t *role = NULL;
    *expires_s = number_of(record, "expires");
    if (strcmp(space, SPACE_TOKEN) == 0) {
        return token_expiry(m, record, RINGKEEP_LINEARIZABLE, expires_s);
    }
    if (is_set(record, "response")) {
        REQUIRE(!credential_has_expired(record), ERR_NOTFOUND);
        return ERR_OK;
    }
    return approle_role_of(m, record, &role);
}

static enum err examine(void *arg, const struct ringkeep_record *r, enum err e, struct bytes value)
{
    struct round *round = arg;
    struct gateway_mount *m = round->mount;
    json_auto_t *record = NULL;
    uint64_t expires_s = 0;
    if (e != ERR_OK || !credential_is_name(r->space, r->name) ||
        store_parse(value, &record) != ERR_OK) {
        return ERR_OK;
    }
    e = check_usable(m, r->space, record, &expires_s);
    if (e == ERR_OK || e == ERR_VERSION || e == ERR_BAD_CONTENT) {
        return keep(r, record, expires_s);
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    struct ringkeep_record now = *r;
    json_auto_t *current = NULL;
    e = store_read(m, &now, 0, &current);
    if (e == ERR_OK && json_equal(current, record)) { /* conditional, so a renewal wins */
        e = (enum err)ringkeep_record_delete(m->client, m->keyring_id, &now);
        round->deleted = round->deleted || strcmp(r->space, SPACE_TOKEN) == 0;
    }
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND || e == ERR_CONFLICT || e == ERR_VERSION, e);
    return ERR_OK;
}

/* -- following the changes -- */

static enum err note_destroyed(void *arg, const uint8_t *id)
{
    struct round *r = arg;
    REQUIRE(r->changed.size < IDS_MAX, ERR_TOO_OLD);
    return buf_append(&r->changed, bytes_of(id, ID_SIZE), IDS_MAX);
}

static enum err note_changed(void *arg, const struct ringkeep_object *o)
{
    struct round *r = arg;
    char name[RECORD_NAME];
    const enum stored_kind kind =
        stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), NULL);
    struct record_names *names = &r->names[kind == STORED_TOKEN ? TOKENS : SECRET_IDS];
    if ((kind == STORED_TOKEN || kind == STORED_SECRET_ID) && o->is_private &&
        record_name_of(o, CKA_APPLICATION, name)) {
        REQUIRE(record_names_add(names, name, o->handle), names->error);
    }
    return note_destroyed(r, o->object_id);
}

static bool is_affected(const struct round *r, const struct note *n, const uint8_t *needs)
{
    for (size_t i = 0; i < n->needs && r->changed.size > 0; i++) {
        if (bsearch(needs + i * ID_SIZE, r->changed.data, r->changed.size / ID_SIZE, ID_SIZE,
                    id_order) != NULL) {
            return true;
        }
    }
    return false;
}

/* Moves the credentials that may have ended from the notes to the round's names. */
static enum err select_affected(struct round *r)
{
    const uint64_t now_s = clock_wall_s(clock_system());
    size_t kept = 0;
    struct note n;
    if (r->changed.size > 0) {
        qsort(r->changed.data, r->changed.size / ID_SIZE, ID_SIZE, id_order);
    }
    for (size_t at = 0; at < known.notes.size; at += n.size) {
        const uint8_t *row = known.notes.data + at, *needs = row + sizeof n;
        memcpy(&n, row, sizeof n);
        if ((n.expires_s != 0 && n.expires_s <= now_s) || is_affected(r, &n, needs)) {
            const char *name = (const char *)needs + (size_t)n.needs * ID_SIZE;
            REQUIRE(record_names_add(&r->names[n.space], name, 0), r->names[n.space].error);
        } else {
            memmove(known.notes.data + kept, row, n.size);
            kept += n.size;
        }
    }
    known.notes.size = kept;
    return ERR_OK;
}

/* An HA group keeps its credentials in its first keyring, so this ends the visit there. */
static enum err take_first(void *arg, const struct keyring_visit *at)
{
    struct client_history *h = arg;
    if (h->client == NULL) {
        h->client = client_route(at->client, at->id);
        h->keyring_id = at->id;
    }
    return ERR_OK;
}

static enum err run_round(struct gateway_mount *m, bool *again)
{
    __attribute__((cleanup(round_drop))) struct round r = {
        .mount = m, .names = { { .space = spaces[TOKENS] }, { .space = spaces[SECRET_IDS] } }
    };
    const struct record_store store = { m->client, m->keyring_id };
    struct client_history h = {
        .linearizable = true, .changed = note_changed, .destroyed = note_destroyed, .arg = &r
    };
    TRY(client_each_keyring(m->client, m->keyring_id, KEYRINGS_ALL, take_first, &h));
    /* Without a login, the changes would lack all records. */
    const bool follows = known.mount == m && ringkeep_logged_in(h.client, h.keyring_id) &&
                         client_history_read(&h, &known.position) == ERR_OK &&
                         ringkeep_logged_in(h.client, h.keyring_id);
    known.mount = NULL;
    if (follows) {
        TRY(select_affected(&r));
    } else {
        buf_drop(&known.notes);
        TRY(client_history_position(&h, &known.position));
    }
    for (size_t i = 0; i < SPACES; i++) {
        const struct record_scan scan = {
            .space = spaces[i], .flags = RINGKEEP_LINEARIZABLE, .cb = examine, .arg = &r
        };
        if (follows) {
            TRY(record_scan_names(&store, &scan, &r.names[i]));
        } else {
            TRY(record_scan(&store, &scan));
        }
    }
    known.mount = m;
    *again = r.deleted;
    return ERR_OK;
}

static enum err tidy(struct gateway_mount *m)
{
    static struct credential_counts before, found;
    bool again = true;
    struct note n;
    credential_counts_get(&before);
    for (unsigned i = 0; i < LIMIT_GATEWAY_ATTEMPTS && again; i++) {
        TRY(run_round(m, &again));
    }
    memset(&found, 0, sizeof found);
    for (size_t at = 0; at < known.notes.size; at += n.size) {
        memcpy(&n, known.notes.data + at, sizeof n);
        found.slot[n.slot] += n.weight;
    }
    credential_counts_set(&before, &found);
    return ERR_OK;
}

enum err auth_tidy(struct gateway_mount *m)
{
    (void)pthread_mutex_lock(&lock);
    const enum err e = tidy(m);
    (void)pthread_mutex_unlock(&lock);
    return e;
}

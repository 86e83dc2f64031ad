/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the undeletion or the purge that undeletion_plan has selected. */
#include <sys/param.h>

#include "client/base/text.h"
#include "client/named/arrival.h"
#include "client/named/kmip_names.h"
#include "client/named/target.h"
#include "client/named/undelete.h"
#include "client/transaction.h"

static bool is_selected(const struct undeletion *u, const struct inventory_item *item)
{
    return deleted_of(&u->set, item)->selected;
}

/* In single writes, no key may be usable, or undeletable, without the KMIP state that restricts it.
 * The object by which the key is found comes last, so that the command can be repeated. */
enum rank {
    RANK_RETURNED_RECORDS,
    RANK_COMPANIONS,
    RANK_KEYS,
    RANK_HEADS,
    RANK_PURGED_RECORDS,
    RANKS
};

static enum rank rank_of(const struct undeletion *u, const struct inventory_item *item)
{
    if (item->head == item) {
        return RANK_HEADS;
    }
    if (stored_is_record(item->kind)) {
        return u->purges ? RANK_PURGED_RECORDS : RANK_RETURNED_RECORDS;
    }
    return inventory_is_key(item) ? RANK_KEYS : RANK_COMPANIONS;
}

typedef enum err write_cb(struct undeletion *u, const struct inventory_item *item);

static enum err each_selected(struct undeletion *u, write_cb *write_one)
{
    for (enum rank rank = RANK_RETURNED_RECORDS; rank < RANKS; rank++) {
        for (size_t i = u->set.v.count; i-- > 0;) {
            const struct inventory_item *item = &u->set.v.item[i];
            if (!is_selected(u, item) || rank_of(u, item) != rank) {
                continue;
            }
            TRY(write_one(u, item));
        }
    }
    return ERR_OK;
}

static enum err purge_item(struct undeletion *u, const struct inventory_item *item)
{
    return named_deleted_erase(&u->store, &u->set, item);
}

/* -- the record of a named key -- */

static enum err put_record(struct undeletion *u,
                           const struct key_state *k,
                           struct restriction state)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = { RECORD_SPACE_KEYS, u->name, u->revision };
    TRY(key_state_encode(k, &value));
    TRY(arrival_put_record(&u->store, &record, buf_bytes(&value), state));
    u->revision = record.revision;
    return ERR_OK;
}

/* Withdraws the live key's trim or deletion. Its minimum decryption version stays. */
static enum err readmit_versions(struct undeletion *u)
{
    static const uint8_t unknown[sizeof(uint64_t)];
    BUF_SCOPED created = { 0 };
    struct key_state k;
    TRY(key_state_decode(buf_bytes(&u->state), &k));
    for (; k.oldest > u->first_version; k.oldest--) {
        TRY(buf_append(&created, bytes_of(unknown, sizeof unknown),
                       sizeof unknown * KEY_VERSIONS_MAX));
    }
    TRY(buf_append(&created, k.created, sizeof unknown * KEY_VERSIONS_MAX));
    k.created = buf_bytes(&created);
    k.min_available = MIN(k.min_available, u->first_version);
    k.flags &= ~(unsigned)KEY_DELETING;
    k.configured++;
    return put_record(u, &k, (struct restriction){ 0 });
}

/* The deleted record cannot return while the marker has its id, so the marker takes its value. */
static enum err finish_marker(struct undeletion *u)
{
    struct key_state k;
    TRY(key_state_decode(buf_bytes(&u->head->value), &k));
    k.flags &= ~(unsigned)KEY_DELETING;
    return put_record(u, &k, u->head->restriction);
}

static bool has_marker(const struct undeletion *u)
{
    return u->head->kind == STORED_KEY_STATE && u->revision != 0;
}

/* -- undeleting -- */

static enum err return_item(struct undeletion *u, const struct inventory_item *item)
{
    BUF_SCOPED changes = { 0 };
    if (item == u->head && has_marker(u)) {
        return finish_marker(u);
    }
    TRY(undeletion_changes(u, item, &changes));
    const enum err e = named_deleted_return(&u->store, &u->set, item, buf_bytes(&changes));
    /* A newer copy came first, or an HA group has cloned the object meanwhile. */
    if (e == ERR_EXISTS && (item->head != item || !stored_is_record(item->kind))) {
        return ERR_OK;
    }
    TRY(e);
    if (!transaction_is_staging(&u->store)) {
        u->has_key = u->has_key || inventory_is_key(item);
    }
    return arrival_ensure_state(&u->store, item->id, deleted_of(&u->set, item)->min_state);
}

/* The selected objects in the order of their writes, apart from a named key's record. */
struct returning {
    struct undeletion *u;
    const struct inventory_item *const *items;
};

static enum err return_part(const struct arrival_parts *part)
{
    const struct returning *x = part->arg;
    uint8_t id[ID_SIZE];
    if (x->u->first_version != 0 || has_marker(x->u)) {
        record_id_of_key(x->u->name, id);
        TRY(arrival_require_record(&part->to, id, x->u->revision));
    }
    for (size_t i = part->first; i < part->end; i++) {
        TRY(return_item(x->u, x->items[i]));
    }
    return ERR_OK;
}

static enum err list_item(struct undeletion *u, const struct inventory_item *item)
{
    if (item == u->head && item->kind == STORED_KEY_STATE) {
        return ERR_OK;
    }
    return buf_append(&u->order, bytes_of((const void *)&item, sizeof(void *)),
                      u->set.v.count * sizeof(void *));
}

static enum err return_selected(struct undeletion *u)
{
    buf_clear(&u->order);
    TRY(each_selected(u, list_item));
    struct returning x = { u, (const void *)u->order.data };
    struct arrival_parts parts = {
        .to = u->store, .store = return_part, .arg = &x, .count = u->order.size / sizeof(void *)
    };
    const enum err e = arrival_store_parts(&parts);
    for (size_t i = 0; i < parts.first; i++) {
        u->has_key = u->has_key || inventory_is_key(x.items[i]);
    }
    TRY(e);
    if (u->head->kind != STORED_KEY_STATE || !is_selected(u, u->head)) {
        return ERR_OK;
    }
    return return_item(u, u->head);
}

/* Another owner has taken the KMIP name, while the key's own claim to it returns. */
static enum err share_name(const struct undeletion *u, const struct inventory_item *common)
{
    for (const struct inventory_item *i = common->head; i != NULL; i = i->next) {
        if (is_selected(u, i) && kmip_state_is_own_claim(i->name, common->id)) {
            return named_kmip_share(&u->store, common->kind, common->name);
        }
    }
    return ERR_OK;
}

static enum err build(void *arg)
{
    struct undeletion *u = arg;
    for (size_t at = 0; at < u->absent.size && !u->is_piecemeal; at += ID_SIZE) {
        TRY(transaction_require(&u->store, u->absent.data + at, false));
    }
    if (u->first_version != 0) {
        TRY(readmit_versions(u));
    }
    DELETED_EACH (&u->set, item) {
        const struct deleted_object *o = deleted_of(&u->set, item);
        if (o->is_back) {
            TRY(transaction_require(&u->store, item->id, true));
            TRY(share_name(u, item));
        }
        if (o->has_newer_state) {
            TRY(arrival_ensure_state(&u->store, item->id, item->restriction));
        }
    }
    TRY(return_selected(u));
    if (!u->claims_label || !is_selected(u, u->head)) {
        return ERR_OK;
    }
    return arrival_claim_label(&u->store, u->head->id, u->label != NULL ? u->label : u->head->name,
                               NULL);
}

static enum err mark(void *arg)
{
    struct undeletion *u = arg;
    struct ringkeep_record record = { RECORD_SPACE_KEYS, u->name, 0 };
    u->is_piecemeal = true;
    u->has_key = has_marker(u);
    if (u->head->kind != STORED_KEY_STATE || has_marker(u)) {
        return ERR_OK;
    }
    const enum err e = named_marker_put(&u->store, &record, buf_bytes(&u->head->value));
    u->revision = record.revision;
    if (e != ERR_FULL) {
        return e;
    }
    /* The record itself needs no space, and also keeps retired versions from being used. */
    deleted_of(&u->set, u->head)->selected = false;
    return return_item(u, u->head);
}

static enum err unmark(void *arg)
{
    const struct undeletion *u = arg;
    const struct ringkeep_record record = { RECORD_SPACE_KEYS, u->name, u->revision };
    if (!has_marker(u) || u->has_key) {
        return ERR_OK;
    }
    return (enum err)ringkeep_record_delete(u->store.client, u->store.keyring_id, &record);
}

/* A destruction between single writes finds a certificate without its key, and takes only that. */
static enum err check_companion(struct undeletion *u, const struct inventory_item *item)
{
    char hex[2 * ID_SIZE + 1];
    if (rank_of(u, item) != RANK_COMPANIONS) {
        return ERR_OK;
    }
    const enum err e = transaction_require(&u->store, item->id, true);
    if (e == ERR_CONFLICT) {
        client_text_set("the key is back, but its %s %s was destroyed meanwhile: undelete that id, "
                        "and any other part that 'ringkeep key deleted' lists",
                        stored_row(item->kind)->noun, hex_from(bytes_of(item->id, ID_SIZE), hex));
    }
    return e;
}

enum err undeletion_run(struct undeletion *u)
{
    struct transaction t = { .store = u->store,
                             .build = build,
                             .mark = mark,
                             .undo = unmark,
                             .arg = u,
                             .if_large = TRANSACTION_SINGLY };
    if (u->purges) {
        return each_selected(u, purge_item);
    }
    if (u->head == NULL) {
        return ERR_OK;
    }
    DELETED_EACH (&u->set, item) {
        t.objects += is_selected(u, item) ? 1 : 0;
    }
    client_text_clear();
    const enum err e = transaction_run(&t);
    if (e == ERR_CONFLICT && u->is_piecemeal && client_text_get()[0] == '\0') {
        client_text_set("the key was changed while it was being undeleted: repeat the command");
    }
    TRY(e);
    if (has_marker(u)) {
        TRY(named_deleted_purge(&u->store, &u->set, u->head));
    }
    if (u->is_piecemeal) {
        return each_selected(u, check_companion);
    }
    return ERR_OK;
}

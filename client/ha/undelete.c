/* SPDX-License-Identifier: Apache-2.0 */
/* Each keyring of a group undeletes its own copy, which has that keyring's guards and counts. */
#include "client/ha/undelete.h"

#include <stdio.h>

#include "client/transaction.h"

void ha_undeletion_drop(struct ha_undeletion *x)
{
    for (unsigned i = 0; i < x->count; i++) {
        undeletion_drop(&x->at[i]);
    }
}

static enum err result_at(const struct ha_undeletion *x, unsigned i, enum err e)
{
    if (x->group == NULL) {
        return e;
    }
    return ha_result(x->group, &x->group->member[i], e);
}

static bool is_same_key(const struct undeletion *a, const struct undeletion *b)
{
    return (a->first_version != 0 && b->first_version != 0) || deleted_is_same(a->head, b->head);
}

static enum err plan_each(struct ha_undeletion *x,
                          const struct undeletion *request,
                          const char *name)
{
    const struct record_store *s = &request->store;
    if (ringkeep_login_role(s->client, s->keyring_id) != RINGKEEP_ROLE_KRCO) {
        client_text_set("only the KRCO manages deleted keys: log in as the KRCO");
        return ERR_ROLE;
    }
    if (client_is_virtual(s->client, s->keyring_id)) {
        x->group = ha_find(s->client, s->keyring_id);
    }
    x->count = x->group != NULL ? x->group->count : 1;
    for (unsigned i = 0; i < x->count; i++) {
        struct undeletion *u = &x->at[i];
        *u = *request;
        if (x->group != NULL) {
            const struct ha_member *m = &x->group->member[i];
            u->store = (struct record_store){ m->client, m->id };
            if (m->error != ERR_OK) {
                return ha_blame(m, (enum err)m->error, "; deleted keys need every member");
            }
        }
        TRY(result_at(x, i, undeletion_plan(u, name)));
        if (u->head != NULL && x->first == NULL) {
            x->first = u;
        } else if (u->head != NULL && !is_same_key(x->first, u)) {
            client_text_set("the members have different deleted keys of this name: give an id from "
                            "'ringkeep key deleted'");
            return ERR_USAGE;
        }
    }
    if (name != NULL && x->first == NULL) {
        client_text_set("no deleted key has this label or id: see 'ringkeep key deleted'; after "
                        "the grace period (policy key_grace_days), only a backup has the key");
        return ERR_NOTFOUND;
    }
    return ERR_OK;
}

/* If one keyring destroyed a key that another rotated, the key lives on with only its new versions.
 * The first has deleted the whole key, and the second the versions that it lacks. */
enum err ha_undeletion_plan(struct ha_undeletion *x,
                            const struct undeletion *request,
                            const char *name)
{
    char versions[STORED_NAME_MAX + sizeof "@"];
    bool is_outgrown = false;
    const enum err e = plan_each(x, request, name);
    for (unsigned i = 0; i < x->count; i++) {
        is_outgrown = is_outgrown || x->at[i].is_outgrown;
    }
    if (e != ERR_EXISTS || !is_outgrown || x->group == NULL || request->names.size > 0) {
        return e;
    }
    const struct client_text refusal = client_text_save();
    ha_undeletion_drop(x);
    *x = (struct ha_undeletion){ .count = 0 };
    (void)snprintf(versions, sizeof versions, "%s@", name);
    const enum err again = plan_each(x, request, versions);
    if (again != ERR_NOTFOUND) {
        return again;
    }
    client_text_restore(&refusal);
    return e;
}

static enum err renew_barrier(void *member)
{
    const struct ha_member *m = member;
    TRY(ha_tombstone_delete(m->group, m, m->id));
    return ha_tombstone_put(m->group, m, m->id);
}

/* A member that has not deleted the entire key may be about to commit a destruction or a trim
 * (transaction.c). Another caller's new barrier serves equally well, and a full keyring must not
 * keep a key from returning. */
static enum err stop_late_destructions(const struct ha_undeletion *x)
{
    HA_EACH (x->group, m) {
        const struct undeletion *u = &x->at[ha_index(m)];
        if (u->head != NULL && u->first_version == 0) {
            continue;
        }
        const enum err e = transaction_run(
            &(struct transaction){ .store = u->store, .build = renew_barrier, .arg = m });
        if (e != ERR_CONFLICT && e != ERR_FULL) {
            TRY(ha_result(x->group, m, e));
        }
    }
    return ERR_OK;
}

static enum err withdraw_tombstones(struct ha_group *g, const struct undeletion *u)
{
    DELETED_EACH (&u->set, item) {
        HA_EACH_OF (g, deleted_of(&u->set, item)->selected ? g->all : 0, m) {
            TRY(ha_result(g, m, ha_tombstone_delete(g, m, item->id)));
        }
    }
    return ERR_OK;
}

/* Once the first keyring has the key, another caller can destroy it. It must then stay deleted. */
static enum err require_no_tombstones(const struct ha_group *g, struct undeletion *u)
{
    uint8_t id[ID_SIZE];
    DELETED_EACH (&u->set, item) {
        if (deleted_of(&u->set, item)->selected && item->part != KEY_PART_HMAC) {
            ha_tombstone_id(g, item->id, id);
            TRY(buf_append(&u->absent, bytes_of(id, ID_SIZE), u->set.v.count * ID_SIZE));
        }
    }
    return ERR_OK;
}

static size_t count_selected(const struct undeletion *u)
{
    size_t count = 0;
    DELETED_EACH (&u->set, item) {
        if (deleted_of(&u->set, item)->selected) {
            count++;
        }
    }
    return count;
}

static bool is_deleted_everywhere(const struct ha_undeletion *x)
{
    for (unsigned i = 0; i < x->count; i++) {
        if (x->at[i].head == NULL || count_selected(&x->at[i]) != count_selected(x->at)) {
            return false;
        }
    }
    return true;
}

/* Clones the key to the members that have no grace period, or never had all of it. */
static enum err fill_others(const struct ha_undeletion *x)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_ha_sync report = { .prune = false };
    uint8_t id[ID_SIZE];
    deleted_shown_id(x->first->head, id);
    TRY(ha_synchronize(x->group, &report));
    if (ha_fetch(&x->group->member[x->first - x->at], id, &attributes) == ERR_NOTFOUND) {
        client_text_set("the key came back, but another caller has destroyed it again: repeat the "
                        "command if you still need it");
        return ERR_CONFLICT;
    }
    HA_EACH (x->group, m) {
        if (ha_fetch(m, id, &attributes) != ERR_OK) {
            client_text_set("the key is back, but not in %s: run 'ringkeep hagroup synchronize'",
                            m->name);
            return ERR_REFUSED;
        }
    }
    return ERR_OK;
}

enum err ha_undeletion_run(struct ha_undeletion *x)
{
    const bool returns_to_group = x->group != NULL && !x->at->purges;
    bool everywhere = is_deleted_everywhere(x);
    for (unsigned i = 0; i < x->count; i++) {
        TRY(result_at(x, i, undeletion_approve(&x->at[i])));
    }
    if (returns_to_group && !everywhere) {
        TRY(ha_record_destructions(x->group));
    }
    if (returns_to_group) {
        TRY(stop_late_destructions(x));
    }
    /* Tombstones go first, since nothing would find them after an interruption. */
    for (unsigned i = 0; returns_to_group && i < x->count; i++) {
        TRY(withdraw_tombstones(x->group, &x->at[i]));
    }
    for (unsigned i = 0; i < x->count; i++) {
        const bool follows = returns_to_group && x->first != NULL && &x->at[i] > x->first;
        if (follows) {
            TRY(require_no_tombstones(x->group, &x->at[i]));
        }
        const enum err e = undeletion_run(&x->at[i]);
        if (e != ERR_CONFLICT || !follows || x->at[i].is_piecemeal) {
            TRY(result_at(x, i, e));
        }
        everywhere = everywhere && e == ERR_OK;
    }
    if (returns_to_group && !everywhere) {
        return fill_others(x);
    }
    return ERR_OK;
}

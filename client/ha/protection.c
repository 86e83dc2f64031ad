/* SPDX-License-Identifier: Apache-2.0 */
/* A destruction that one member has allowed does not win against another member's protection.
 *
 * The key then returns from the protected copy, which may have missed a change of the destroyed
 * one. So a destruction leaves the key's last state beside its tombstone. A copy returns at least
 * as restricted as that, and one whose protection was lifted since is only kept. */
#include <stdio.h>

#include "client/ha/sync.h"
#include "client/named/deleted.h"
#include "client/named/gather.h"
#include "client/named/restrict.h"

#define LAST_STATE "state-"
#define LAST_STATE_NAME (sizeof LAST_STATE + (size_t)2 * ID_SIZE)

/* -- the last state -- */

static struct ringkeep_record last_state_of(const uint8_t id[ID_SIZE], char name[LAST_STATE_NAME])
{
    char hex[2 * ID_SIZE + 1];
    (void)snprintf(name, LAST_STATE_NAME, LAST_STATE "%s", hex_from(bytes_of(id, ID_SIZE), hex));
    return (struct ringkeep_record){ HA_TOMBSTONES, name, 0 };
}

/* A copy from a backup can have any protection that the key has ever had. */
static bool others_may_differ(const struct ha_member *at, struct restriction state)
{
    struct ha_group *g = at->group; /* NULL for a real slot, which knows nothing of the others */
    const bool in_step = g != NULL && ha_reachable(g) == g->all && ha_behind(g) == 0;
    return state.protection_counter != 0 || ((state.flags & RESTRICTION_LASTING) != 0 && !in_step);
}

enum err ha_last_state_put(const struct ha_member *at,
                           const uint8_t id[ID_SIZE],
                           struct restriction state)
{
    BUF_SCOPED value = { 0 };
    char name[LAST_STATE_NAME];
    struct ringkeep_record r = last_state_of(id, name);
    if ((state.flags & RESTRICTION_PROTECTED) != 0 || !others_may_differ(at, state)) {
        return ERR_OK;
    }
    TRY(restriction_put(&value, state));
    TRY(ha_record_read(at, &r, 0, NULL));
    const enum err e =
        (enum err)ringkeep_record_put(at->client, at->id, &r, value.data, value.size);
    REQUIRE(e == ERR_OK || e == ERR_CONFLICT, e); /* another caller is destroying it too */
    return ERR_OK;
}

static bool take_last_state(void *names, const struct ringkeep_record *record)
{
    return strncmp(record->name, LAST_STATE, strlen(LAST_STATE)) != 0 ||
           record_names_add(names, record->name, record->revision);
}

static bool prune_last_state(void *member, const struct ringkeep_record *record)
{
    const struct ha_member *m = member;
    char hex[2 * ID_SIZE + 1];
    uint8_t id[ID_SIZE];
    (void)snprintf(hex, sizeof hex, "%s", record->name + strlen(LAST_STATE));
    if (hex_to(hex, id, ID_SIZE) == ERR_OK && ha_tombstone_find(m->group, m, id) == ERR_NOTFOUND) {
        (void)ringkeep_record_delete(m->client, m->id, record); /* or else the next pruning does */
    }
    return true;
}

enum err ha_last_states_prune(struct ha_member *at)
{
    RECORD_NAMES_SCOPED names = { .space = HA_TOMBSTONES };
    TRY((enum err)ringkeep_record_list(at->client, at->id, HA_TOMBSTONES, 0, take_last_state,
                                       &names));
    return record_names_each(&names, prune_last_state, at);
}

/* -- the verdict -- */

struct survivor {
    bool is_protected; /* and nobody is known to have lifted that */
    struct restriction state, needed;
};

static unsigned destroyers_of(const struct ha_difference *r, unsigned present)
{
    return r->at[HA_TOMBSTONE] & ~(unsigned)r->at[HA_OBJECT] & present;
}

static enum err weigh_survivor(struct ha_group *g,
                               unsigned present,
                               const struct ha_difference *r,
                               struct survivor *out)
{
    HA_COPIES_SCOPED copies = { 0 };
    BUF_SCOPED value = { 0 };
    struct restriction last = { 0 };
    *out = (struct survivor){ .is_protected = false };
    if (stored_is_record(r->kind) || destroyers_of(r, present) == 0) {
        return ERR_OK;
    }
    TRY(ha_copies_read(g, present, r, &copies));
    out->state = ha_merged_restriction(&copies);
    if ((out->state.flags & RESTRICTION_PROTECTED) == 0) {
        return ERR_OK;
    }
    HA_EACH_OF (g, r->at[HA_TOMBSTONE] & present, m) {
        char name[LAST_STATE_NAME];
        struct ringkeep_record record = last_state_of(r->id, name);
        TRY(ha_result(g, m, ha_record_read(m, &record, 0, &value)));
        last = restriction_merge(last, restriction_of(buf_bytes(&value)));
    }
    out->is_protected = (restriction_merge(out->state, last).flags & RESTRICTION_PROTECTED) != 0;
    out->needed = restriction_tighten(out->state, last);
    return ERR_OK;
}

enum err ha_protection_wins(struct ha_group *g,
                            unsigned present,
                            const struct ha_difference *r,
                            bool *out)
{
    struct survivor x;
    TRY(weigh_survivor(g, present, r, &x));
    *out = x.is_protected && x.needed.flags == x.state.flags;
    return ERR_OK;
}

/* -- synchronization -- */

/* Merges the states of the deleted object and its key's record. Adds nothing if the key lives on,
 * as after a trim. */
static enum err read_deleted_state(const struct ha_member *at,
                                   const uint8_t object_id[ID_SIZE],
                                   const uint8_t record_id[ID_SIZE],
                                   struct restriction *last)
{
    DELETED_SET_SCOPED d = { 0 };
    const struct record_store store = { at->client, at->id };
    struct restriction record;
    uint8_t ids[2][ID_SIZE];
    const enum err e = record_read_state(&store, record_id, &record);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    memcpy(ids[0], object_id, ID_SIZE);
    memcpy(ids[1], record_id, ID_SIZE);
    TRY(named_deleted_read_some(&store, (struct deleted_filter){ bytes_of(ids, sizeof ids), 0 },
                                &d));
    DELETED_EACH (&d, item) {
        if (id_equal(item->id, object_id)) {
            *last = restriction_merge(*last, item->restriction);
        } else if (id_equal(item->id, record_id)) {
            *last =
                restriction_merge(*last, restriction_only(item->restriction, RESTRICTION_DENIED));
        }
    }
    return ERR_OK;
}

/* A denial of deletion counts as a protection if it is newer than the destroyer's permission. Only
 * the deleted key has that time. Without one, the denial may be the default, and does not count. */
static enum err weigh_denial(struct ha_sync *s,
                             struct ha_member *m,
                             const struct ha_difference *r,
                             struct survivor *x)
{
    BUF_SCOPED attributes = { 0 };
    struct restriction record = { 0 }, last = { 0 };
    struct stored_name label;
    char name[STORED_NAME_MAX + 1];
    uint8_t id[ID_SIZE];
    enum err e = ha_fetch(m, r->id, &attributes);
    if (e == ERR_OK) {
        (void)stored_kind_of(r->id, buf_bytes(&attributes), &label);
        const struct bytes stem = key_label_parse(label.name).name;
        (void)snprintf(name, sizeof name, "%.*s", (int)stem.size,
                       stem.size > 0 ? (const char *)stem.data : "");
        record_id_of_key(name, id);
        e = record_read_state(&(struct record_store){ m->client, m->id }, id, &record);
    }
    if (e != ERR_OK) {
        return e == ERR_NOTFOUND ? ERR_OK : ha_result(s->group, m, e);
    }
    HA_EACH_OF (s->group, destroyers_of(r, s->present), at) {
        TRY(ha_result(s->group, at, read_deleted_state(at, r->id, id, &last)));
    }
    x->is_protected = last.deletion_counter != 0 && record.deletion_counter > last.deletion_counter;
    x->needed = restriction_tighten(x->state, last);
    return ERR_OK;
}

/* Lists m's protected objects that another member has destroyed, and gives them their last state.
 * One that refuses that state stays destroyed for the group, which the later steps report. */
static enum err find_survivors(struct ha_sync *s, struct ha_member *m, struct ha_baseline *out)
{
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        const struct ha_difference *r = &ha_rows(&s->found)[i];
        struct survivor x = { .is_protected = false };
        enum err e = ERR_OK;
        if ((r->at[HA_OBJECT] & m->bit) != 0) {
            TRY(weigh_survivor(s->group, s->present, r, &x));
        }
        if ((x.state.flags & (RESTRICTION_DENIED | RESTRICTION_PROTECTED)) == RESTRICTION_DENIED) {
            TRY(weigh_denial(s, m, r, &x));
        }
        if (x.is_protected && x.needed.flags != x.state.flags) {
            e = client_restrict(m->client, m->id, r->id,
                                &(struct restriction_change){ .state = x.needed });
            TRY(ha_refuse_object(s, m, m, r->id, e));
        }
        if (x.is_protected && e == ERR_OK) {
            TRY(ha_baseline_add(out, r));
        }
    }
    return ERR_OK;
}

/* Gathers what m has and another member has destroyed, with the records of the named keys. */
static enum err gather_survivors(const struct ha_sync *s,
                                 const struct ha_member *m,
                                 struct inventory *out)
{
    BUF_SCOPED ids = { 0 };
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        const struct ha_difference *r = &ha_rows(&s->found)[i];
        if ((r->at[HA_OBJECT] & m->bit) != 0 &&
            (r->kind == STORED_KEY_STATE ||
             (!stored_is_record(r->kind) && destroyers_of(r, s->present) != 0))) {
            TRY(buf_append(&ids, bytes_of(r->id, ID_SIZE), ha_row_count(&s->found) * ID_SIZE));
        }
    }
    return named_gather_objects(&(struct record_store){ m->client, m->id }, buf_bytes(&ids), out);
}

/* Makes m's settings the newest, if another member's would retire the versions that it trimmed. */
static enum err outdate_trim(struct ha_sync *s, const struct ha_member *m, const char *name)
{
    HA_SETTINGS_SCOPED own = { .at = m, .name = name };
    TRY(ha_key_settings_read(&own));
    HA_EACH_OF (s->group, s->present & ~m->bit, at) {
        HA_SETTINGS_SCOPED other = { .at = at, .name = name };
        TRY(ha_key_settings_read(&other));
        if (ha_is_same_key(&own, &other) && other.k.min_available > own.k.min_available &&
            other.k.configured >= own.k.configured) {
            TRY(ha_key_settings_date(&own, other.k.configured + 1));
        }
    }
    return ERR_OK;
}

static enum err withdraw_parts(struct ha_sync *s,
                               const struct inventory_item *head,
                               const struct ha_baseline *survivors,
                               bool protected_parts)
{
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        const struct ha_difference *r = ha_baseline_find(&s->found, item->id);
        if (r == NULL || (ha_baseline_find(survivors, item->id) != NULL) != protected_parts) {
            continue;
        }
        HA_EACH_OF (s->group, s->present & r->at[HA_TOMBSTONE], m) {
            TRY(ha_result(s->group, m, ha_tombstone_delete(s->group, m, item->id)));
        }
    }
    return ERR_OK;
}

/* Certificates and KMIP records return with their key. The protected objects come last, because
 * they lead the next synchronization here if this one is interrupted. */
static enum err rescue_key(struct ha_sync *s,
                           struct ha_member *m,
                           const struct inventory_item *head,
                           const struct ha_baseline *survivors)
{
    char text[RINGKEEP_NAME_MAX + LIMIT_ERROR_TEXT];
    const struct inventory_item *item = head;
    while (item != NULL && ha_baseline_find(survivors, item->id) == NULL) {
        item = item->next;
    }
    if (item == NULL) {
        return ERR_OK;
    }
    if (head->kind == STORED_KEY_STATE) {
        TRY(ha_result(s->group, m, outdate_trim(s, m, head->name)));
    }
    struct ha_difference *record = ha_baseline_find(&s->found, head->id);
    const bool is_protected = (item->restriction.flags & RESTRICTION_PROTECTED) != 0;
    if (!is_protected && record != NULL && head->kind == STORED_KEY_STATE) {
        record->settled |= (uint16_t)m->bit; /* a verdict knows no denial, and would delete it */
    }
    TRY(withdraw_parts(s, head, survivors, false));
    TRY(withdraw_parts(s, head, survivors, true));
    (void)snprintf(text, sizeof text,
                   "key '%.255s' %s, so it returns to the keyring that destroyed or trimmed it",
                   head->name, is_protected ? "is protected" : "denies deletion");
    ha_sync_warn(s, m, text);
    return ERR_OK;
}

enum err ha_sync_protected(struct ha_sync *s, struct ha_member *m)
{
    HA_BASELINE_SCOPED survivors = { 0 };
    INVENTORY_SCOPED parts = { 0 };
    TRY(find_survivors(s, m, &survivors));
    if (ha_row_count(&survivors) == 0) {
        return ERR_OK;
    }
    TRY(ha_result(s->group, m, gather_survivors(s, m, &parts)));
    for (size_t i = 0; i < parts.count; i++) {
        if (parts.item[i].head == &parts.item[i]) {
            TRY(rescue_key(s, m, &parts.item[i], &survivors));
        }
    }
    for (size_t i = 0; i < ha_row_count(&s->found); i++) { /* the records of keys depend on them */
        struct ha_difference *r = &ha_rows(&s->found)[i];
        if (r->at[HA_TOMBSTONE] != 0 || r->kind == STORED_KEY_STATE) {
            TRY(ha_verdict_look_up(s->group, s->present, r));
            TRY(ha_verdict(s->group, s->present, r));
        }
    }
    return ERR_OK;
}

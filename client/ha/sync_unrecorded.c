/* SPDX-License-Identifier: Apache-2.0 */
/* Brings a group's tombstones up to date with what clients did in single members: it writes those
 * of unrecorded destructions (unrecorded.c), and withdraws those of objects that were brought back.
 * The other steps of a synchronization then need not know who acted. */
#include "client/ha/sync.h"
#include "client/named/deleted.h"
#include "client/search.h"

/* Whether a named key is destroyed follows from its versions. */
static enum err judge_keys_again(struct ha_sync *s)
{
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        struct ha_difference *r = &ha_rows(&s->found)[i];
        if (r->kind == STORED_KEY_STATE && (r->flags & HA_HANDLED) == 0) {
            TRY(ha_verdict_look_up(s->group, s->present, r));
            TRY(ha_verdict(s->group, s->present, r));
        }
    }
    return ERR_OK;
}

/* -- destructions -- */

/* A cluster keeps no fingerprint, so that of the remaining copies stands in. Members that rotate
 * separately have different keys under one id. If the destroyed key may be another one, *out is all
 * zero, which matches no key. */
static enum err infer_fingerprint(struct ha_sync *s,
                                  const struct ha_difference *r,
                                  const struct ha_copies *x,
                                  bool was_original,
                                  uint8_t out[STORED_FINGERPRINT])
{
    bool differs = false;
    stored_fingerprint(buf_bytes(&x->of[x->preferred]), out);
    HA_EACH_OF (s->group, x->holders, m) {
        const struct bytes attributes = buf_bytes(&x->of[ha_index(m)]);
        uint8_t own[STORED_FINGERPRINT];
        struct stored_name name;
        struct client_age age;
        stored_fingerprint(attributes, own);
        differs = differs || memcmp(own, out, sizeof own) != 0;
        (void)stored_kind_of(r->id, attributes, &name);
        if (was_original && key_label_parse(name.name).version > 1) {
            const enum err e = client_generation(m->client, m->id, r->id, &age);
            const enum err failure = e == ERR_NOTFOUND ? ERR_OK : e;
            TRY(ha_result(s->group, m, failure));
            differs = differs || (e == ERR_OK && age.generation < RETURNED_GENERATION_MIN);
        }
    }
    if (differs) {
        memset(out, 0, STORED_FINGERPRINT);
    }
    return ERR_OK;
}

/* A protected copy wins unless the destroyer had lifted that protection (protection.c). Only the
 * deleted object shows whether it had. Without one, assume so: the copy is then only kept. */
static enum err record_last_state(const struct ha_member *at,
                                  const uint8_t id[ID_SIZE],
                                  struct restriction survivor)
{
    DELETED_SET_SCOPED d = { 0 };
    const struct record_store store = { at->client, at->id };
    struct restriction last = { .protection_counter = survivor.protection_counter + 1 },
                       known = { 0 };
    TRY(named_deleted_read_some(&store, (struct deleted_filter){ bytes_of(id, ID_SIZE), 0 }, &d));
    DELETED_EACH (&d, item) {
        if (id_equal(item->id, id)) {
            last = known = restriction_merge(known, item->restriction);
        }
    }
    return ha_last_state_put(at, id, last);
}

static enum err record_destruction(struct ha_sync *s,
                                   struct ha_member *at,
                                   const struct ha_difference *r)
{
    HA_COPIES_SCOPED copies = { 0 };
    uint8_t fingerprint[STORED_FINGERPRINT] = { 0 };
    const bool is_key = r->kind == STORED_KEY || r->kind == STORED_BOUND_KEY;
    struct destruction d;
    TRY(ha_destruction_read(at, r->id, &d));
    if (!stored_is_record(r->kind)) {
        TRY(ha_copies_read(s->group, s->present, r, &copies));
    }
    if (d.number == 0 || (is_key && copies.holders == 0)) {
        return ERR_OK; /* it has returned meanwhile, or is gone everywhere */
    }
    if (is_key) {
        const bool was_original = (d.flags & DESTRUCTION_ORIGINAL) != 0;
        TRY(infer_fingerprint(s, r, &copies, was_original, fingerprint));
    }
    const struct restriction survivor = ha_merged_restriction(&copies);
    if ((d.flags & DESTRUCTION_HAD_STATE) != 0 && (survivor.flags & RESTRICTION_PROTECTED) != 0) {
        TRY(record_last_state(at, r->id, survivor));
    }
    return ha_tombstone_record(s->group, at, r->id,
                               bytes_of(fingerprint, is_key ? sizeof fingerprint : 0),
                               d.at_us / 1000000u);
}

/* Without its tombstone, an object is neither copied nor destroyed. */
static enum err record_row(struct ha_sync *s, struct ha_difference *r)
{
    struct ha_member *holder = ha_next(s->group, s->present & r->at[HA_OBJECT], NULL);
    HA_EACH_OF (s->group, s->present & r->unrecorded, m) {
        const enum err e = record_destruction(s, m, r);
        if (e == ERR_OK) {
            r->unrecorded &= (uint16_t)~m->bit;
        } else {
            r->settled |= (uint16_t)s->present;
            s->unsafe |= r->at[HA_OBJECT];
            TRY(ha_refuse_object(s, m, holder, r->id, e));
        }
    }
    if (r->settled != 0) {
        return ERR_OK;
    }
    TRY(ha_verdict_look_up(s->group, s->present, r));
    return ha_verdict(s->group, s->present, r);
}

enum err ha_sync_unrecorded(struct ha_sync *s)
{
    bool any = false;
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        struct ha_difference *r = &ha_rows(&s->found)[i];
        if ((s->present & r->unrecorded) != 0 && (s->present & r->at[HA_OBJECT]) != 0 &&
            (r->flags & HA_HANDLED) == 0) {
            TRY(record_row(s, r));
            any = true;
        }
    }
    if (!any) {
        return ERR_OK;
    }
    return judge_keys_again(s);
}

static enum err record_all(struct ha_sync *s)
{
    HA_EACH (s->group, m) {
        const enum err e = ha_since_begin(m, &s->moment[ha_index(m)]);
        if (e != ERR_FULL) { /* the clocks decide there */
            TRY(ha_result(s->group, m, e));
        }
    }
    TRY(ha_compare(s->group, s->present, HA_LINEARIZABLE, &s->found));
    TRY(ha_sync_unrecorded(s));
    HA_EACH_OF (s->group, s->unsafe == 0 ? s->present : 0, m) {
        TRY(ha_result(s->group, m, ha_since_advance(m, s->moment[ha_index(m)])));
    }
    return ERR_OK;
}

enum err ha_record_destructions(struct ha_group *g)
{
    struct ringkeep_ha_sync report = { .prune = false };
    struct ha_sync s = { .group = g, .report = &report, .present = g->all };
    GROUP_TIMEOUT(LIMIT_CALL_MS);
    const enum err e = record_all(&s);
    ha_baseline_drop(&s.found);
    return e;
}

enum err ha_sync_spare_trimmed(struct ha_sync *s, struct ha_member *m, const char *name)
{
    HA_SETTINGS_SCOPED own = { .at = m, .name = name };
    uint8_t id[ID_SIZE];
    TRY(ha_result(s->group, m, ha_key_settings_read(&own)));
    for (uint32_t version = 1; own.usable && version < own.k.min_available; version++) {
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            struct ha_difference *r =
                key_part_id(&own.k, version, part, id) ? ha_baseline_find(&s->found, id) : NULL;
            if (r == NULL || (r->flags & HA_DESTROYED) != 0 ||
                (r->at[HA_OBJECT] & s->present) == 0 ||
                ((r->at[HA_OBJECT] | r->settled) & m->bit) != 0) {
                continue;
            }
            r->settled |= (uint16_t)m->bit;
            client_text_set("it has trimmed this version; to finish that, run 'ringkeep key trim' "
                            "with %u on the group",
                            own.k.min_available);
            TRY(ha_refuse_object(s, m, ha_next(s->group, ha_sync_source(s, r), NULL), id,
                                 ERR_REFUSED));
        }
    }
    return ERR_OK;
}

/* -- returns -- */

/* A late clone is newer than the tombstone beside it too, but its member has never destroyed it. */
static enum err is_brought_back(struct ha_sync *s,
                                struct ha_member *m,
                                const struct ha_difference *r,
                                bool *out)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    struct destruction own, other;
    TRY(ha_destruction_read(m, r->id, &own));
    *out = own.returned_us != 0 &&
           record_find(&(struct record_store){ m->client, m->id }, r->id, 0, &attributes, &o) ==
               ERR_OK &&
           ha_tombstone_check_order(s->group, m, &o, UINT64_MAX) == ERR_REFUSED;
    HA_EACH_OF (s->group, *out ? r->at[HA_TOMBSTONE] & ~(unsigned)r->at[HA_OBJECT] : 0, at) {
        uint64_t destroyed_s = UINT64_MAX;
        TRY(ha_destruction_read(at, r->id, &other));
        *out = *out && own.returned_us > other.at_us &&
               ha_tombstone_check(s->group, at, r->id, buf_bytes(&attributes), &destroyed_s) ==
                   ERR_OK &&
               own.returned_us / 1000000u >= destroyed_s;
    }
    return ERR_OK;
}

/* m's own tombstone goes last, because it leads the next synchronization here. */
static enum err withdraw_returned(struct ha_sync *s, struct ha_member *m, struct ha_difference *r)
{
    HA_EACH_OF (s->group, r->at[HA_TOMBSTONE] & ~m->bit, at) {
        TRY(ha_result(s->group, at, ha_tombstone_delete(s->group, at, r->id)));
    }
    TRY(ha_result(s->group, m, ha_tombstone_delete(s->group, m, r->id)));
    TRY(ha_verdict_look_up(s->group, s->present, r));
    return ha_verdict(s->group, s->present, r);
}

enum err ha_sync_returned(struct ha_sync *s, struct ha_member *m)
{
    bool any = false;
    if (s->present != s->group->all) { /* an absent member may have destroyed it later */
        return ERR_OK;
    }
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        struct ha_difference *r = &ha_rows(&s->found)[i];
        bool returned = false;
        if ((r->at[HA_OBJECT] & r->at[HA_TOMBSTONE] & m->bit) != 0 && r->unrecorded == 0 &&
            (r->at[HA_TOMBSTONE] & ~r->at[HA_OBJECT]) != 0) {
            TRY(is_brought_back(s, m, r, &returned));
        }
        if (returned) {
            TRY(withdraw_returned(s, m, r));
            any = true;
        }
    }
    if (!any) {
        return ERR_OK;
    }
    return judge_keys_again(s);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Synchronizes a group: applies tombstones, reconciles attributes, then clones what is missing. */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/crypt/digest.h"
#include "client/ha/group.h"
#include "client/base/limits.h"
#include "client/named/record.h"
#include "client/ringkeep_blobs.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* Attributes that can change, and which value wins a conflict. */
enum winner { FALSE_WINS, TRUE_WINS, CURRENT_WINS };
static const struct {
    uint32_t type;
    enum winner winner;
} rules[] = {
    { CKA_SIGN, FALSE_WINS },
    { CKA_VERIFY, FALSE_WINS },
    { CKA_ENCRYPT, FALSE_WINS },
    { CKA_DECRYPT, FALSE_WINS },
    { CKA_SIGN_RECOVER, FALSE_WINS },
    { CKA_VERIFY_RECOVER, FALSE_WINS },
    { CKA_ENCAPSULATE, FALSE_WINS },
    { CKA_DECAPSULATE, FALSE_WINS },
    { CKA_WRAP, FALSE_WINS },
    { CKA_UNWRAP, FALSE_WINS },
    { CKA_DERIVE, FALSE_WINS },
    { CKA_EXTRACTABLE, FALSE_WINS },
    { CKA_COPYABLE, FALSE_WINS },
    { CKA_MODIFIABLE, FALSE_WINS },
    { CKA_DESTROYABLE, FALSE_WINS },
    { CKA_SENSITIVE, TRUE_WINS },
    { CKA_WRAP_WITH_TRUSTED, TRUE_WINS },
    { CKA_RINGKEEP_MODULE, TRUE_WINS }, /* any name counts as true */
    { CKA_LABEL, CURRENT_WINS },
    { CKA_ID, CURRENT_WINS },
    { CKA_SUBJECT, CURRENT_WINS },
    { CKA_ISSUER, CURRENT_WINS },
    { CKA_SERIAL_NUMBER, CURRENT_WINS },
    { CKA_OBJECT_ID, CURRENT_WINS },
    { CKA_APPLICATION, CURRENT_WINS },
    { CKA_START_DATE, CURRENT_WINS },
    { CKA_END_DATE, CURRENT_WINS },
    { CKA_VALUE, CURRENT_WINS },
};
#define RULES (sizeof rules / sizeof rules[0])

struct row {
    uint8_t id[ID_SIZE];
    uint64_t digest;        /* of the attributes in `rules` */
    uint16_t at[HA_RECORD]; /* the members that hold each ha_kind */
    bool differs;
};

struct sync {
    struct ha_group *group;
    struct ringkeep_ha_sync *report;
    unsigned present;
    unsigned unsafe; /* members that kept an object or a permission which the group has lost */
    unsigned full;   /* members that lack an object for want of room */
    unsigned listing;
    enum err error;
    struct buf table;
    struct row *rows;
    size_t count;
    struct ha_markers markers[RINGKEEP_HA_MEMBERS];
    struct ringkeep_key batch[LIMIT_HA_BATCH];
};

static struct bytes value_of(struct bytes list, uint32_t type)
{
    struct bytes value;
    return template_get(list, type, &value) == ERR_OK ? value : bytes_of("", 0);
}

static bool on_listed(void *arg, const struct ringkeep_object *o)
{
    struct sync *s = arg;
    struct row row = { 0 };
    struct bytes parts[RULES + 1];
    uint8_t hash[DIGEST_SIZE], sizes[RULES][4];
    const enum ha_kind kind = ha_kind_of(s->group, o, row.id);
    if (kind == HA_RECORD) {
        return true;
    }
    for (size_t i = 0; i < RULES; i++) {
        parts[i] = value_of(bytes_of(o->attributes, o->attributes_size), rules[i].type);
        put_u32(sizes[i], (uint32_t)parts[i].size);
    }
    parts[RULES] = bytes_of(sizes, sizeof sizes);
    digest_sha256(parts, RULES + 1, hash);
    row.digest = get_u64(hash);
    row.at[kind] = (uint16_t)s->listing;
    s->error = buf_append(&s->table, bytes_of(&row, sizeof row),
                          sizeof row * LIMIT_OBJECTS_PER_KEYRING * 3);
    return s->error == ERR_OK;
}

static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, ID_SIZE);
}

static void merge_rows(struct sync *s)
{
    const size_t count = s->table.size / sizeof *s->rows;
    if (count == 0) {
        return;
    }
    s->rows = (void *)s->table.data;
    qsort(s->rows, count, sizeof *s->rows, by_id);
    struct row *last = s->rows;
    for (const struct row *r = s->rows + 1; r < s->rows + count; r++) {
        if (by_id(last, r) != 0) {
            *++last = *r;
            continue;
        }
        last->differs = last->differs || r->differs || last->digest != r->digest;
        for (unsigned kind = 0; kind < HA_RECORD; kind++) {
            last->at[kind] |= r->at[kind];
        }
    }
    s->count = (size_t)(last - s->rows) + 1;
    s->table.size = s->count * sizeof *s->rows;
}

static enum err read_member(struct sync *s, struct ha_member *m)
{
    s->listing = m->bit;
    enum err e = ha_markers_read(s->group, m, &s->markers[m - s->group->member]);
    e = e == ERR_OK ? (enum err)ringkeep_list(m->client, m->id, true, on_listed, s) : e;
    merge_rows(s);
    return e == ERR_OK ? s->error : ha_blame(m, e, "");
}

static enum err fetch(const struct ha_member *m, const uint8_t *id, struct buf *attributes)
{
    const struct record_store store = { m->client, m->id };
    struct ringkeep_object o;
    return record_find(&store, id, 0, attributes, &o);
}

/* Reports that m refused an object which `holder` has. Only an outage is returned as an error. */
static enum err refuse(struct sync *s,
                       struct ha_member *m,
                       const struct ha_member *holder,
                       const uint8_t *id,
                       enum err e)
{
    BUF_SCOPED attributes = { 0 };
    char why[LIMIT_ERROR_TEXT];
    if (ha_failed(s->group, m, e)) {
        return ha_blame(m, e, "");
    }
    (void)snprintf(why, sizeof why, "%s",
                   client_text_states_cause(e) ? client_text_get() : err_text(e));
    if (fetch(holder, id, &attributes) == ERR_NOTFOUND) {
        return ERR_OK; /* destroyed meanwhile */
    }
    struct ringkeep_object o = { .attributes = attributes.data,
                                 .attributes_size = attributes.size };
    memcpy(o.object_id, id, ID_SIZE);
    s->report->refused++;
    s->full |= e == ERR_FULL ? m->bit : 0;
    if (s->report->on_refused != NULL) {
        s->report->on_refused(s->report->arg, m->name, &o, why);
    }
    return ERR_OK;
}

static enum err bury(struct sync *s, struct ha_member *m, const struct row *r)
{
    const enum err e = (r->at[HA_OBJECT] & m->bit) != 0
                           ? (enum err)ringkeep_destroy(m->client, m->id, r->id)
                           : ERR_NOTFOUND;
    s->report->destroyed += e == ERR_OK ? 1 : 0;
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        s->unsafe |= m->bit;
        return refuse(s, m, m, r->id, e);
    }
    const enum err put =
        (r->at[HA_TOMBSTONE] & m->bit) != 0 ? ERR_OK : ha_tombstone_put(s->group, m, r->id);
    return put == ERR_FULL ? ERR_OK : put; /* another member has it */
}

/* The first holder that has missed nothing, or else the first holder. */
static unsigned source_of(const struct row *r, unsigned behind)
{
    const unsigned current = r->at[HA_OBJECT] & ~behind;
    const unsigned holders = current != 0 ? current : r->at[HA_OBJECT];
    return holders & (~holders + 1);
}

static enum err collect_changes(struct bytes own,
                                struct bytes other,
                                bool other_is_current,
                                struct buf *changes)
{
    for (size_t i = 0; i < RULES; i++) {
        struct bytes value;
        if (template_get(other, rules[i].type, &value) != ERR_OK ||
            bytes_equal(value, value_of(own, rules[i].type))) {
            continue;
        }
        const bool wins = rules[i].winner == CURRENT_WINS
                              ? other_is_current
                              : bytes_all_zero(value) == (rules[i].winner == FALSE_WINS);
        TRY(wins ? template_put(changes, rules[i].type, value) : ERR_OK);
    }
    return ERR_OK;
}

static enum err reconcile(struct sync *s, struct ha_member *m, const struct row *r)
{
    BUF_SCOPED own = { 0 };
    BUF_SCOPED theirs = { 0 };
    BUF_SCOPED changes = { 0 };
    TRY(fetch(m, r->id, &own));
    HA_EACH (s->group, other) {
        if (other == m || (r->at[HA_OBJECT] & other->bit) == 0) {
            continue;
        }
        TRY(fetch(other, r->id, &theirs));
        TRY(collect_changes(buf_bytes(&own), buf_bytes(&theirs),
                            source_of(r, ha_behind(s->group)) == other->bit, &changes));
    }
    if (changes.size > 0) {
        TRY((enum err)ringkeep_set_attributes(m->client, m->id, r->id, changes.data, changes.size,
                                              NULL, NULL));
        s->report->changed++;
    }
    return ERR_OK;
}

static enum err settle_row(struct sync *s, struct ha_member *m, const struct row *r)
{
    if (r->at[HA_TOMBSTONE] != 0) {
        return bury(s, m, r);
    }
    if ((r->at[HA_OBJECT] & m->bit) == 0) {
        return ERR_OK;
    }
    if (r->at[HA_FORGED] != 0) {
        client_text_set("its tombstone was not written with this group file, so it is neither "
                        "copied nor destroyed; destroy it if that was intended");
        return refuse(s, m, m, r->id, ERR_REFUSED);
    }
    const enum err e = r->differs ? reconcile(s, m, r) : ERR_OK;
    s->unsafe |= e != ERR_OK ? m->bit : 0;
    return e == ERR_OK ? e : refuse(s, m, m, r->id, e);
}

static enum err settle_member(struct sync *s, struct ha_member *m)
{
    for (size_t i = 0; i < s->count; i++) {
        TRY(settle_row(s, m, &s->rows[i]));
    }
    return ERR_OK;
}

/* Halves a refused batch until the refused object is alone. */
static enum err clone_batch(struct sync *s,
                            const struct ha_member *source,
                            struct ha_member *m,
                            size_t count)
{
    const struct ringkeep_keyring from = { source->client, source->id }, to = { m->client, m->id };
    for (size_t at = 0, step = count; at < count;) {
        step = step < count - at ? step : count - at;
        const enum err e = (enum err)ringkeep_clone(&from, &to, s->batch + at, step, NULL, NULL);
        if (e == ERR_OK) {
            s->report->copied += step;
            at += step;
            step *= 2;
            continue;
        }
        if (step > 1 && !ha_failed(s->group, m, e)) {
            step /= 2;
            continue;
        }
        TRY(refuse(s, m, source, s->batch[at++].object_id, e));
    }
    return ERR_OK;
}

static enum err fill_from(struct sync *s,
                          const struct ha_member *source,
                          struct ha_member *m,
                          unsigned behind)
{
    size_t count = 0;
    for (size_t i = 0; i < s->count; i++) {
        const struct row *r = &s->rows[i];
        if ((r->at[HA_TOMBSTONE] | r->at[HA_FORGED]) == 0 && (r->at[HA_OBJECT] & m->bit) == 0 &&
            source_of(r, behind) == source->bit) {
            s->batch[count++].object_id = r->id;
        }
        if (count < LIMIT_HA_BATCH && i + 1 < s->count) {
            continue;
        }
        TRY(clone_batch(s, source, m, count));
        count = 0;
    }
    return ERR_OK;
}

static enum err fill_member(struct sync *s, struct ha_member *m)
{
    const unsigned behind = ha_behind(s->group);
    HA_EACH (s->group, source) {
        TRY(fill_from(s, source, m, behind));
    }
    return ERR_OK;
}

/* Finds the tombstones of objects that were destroyed while their copies were on the way. */
static enum err read_tombstones(struct sync *s, struct ha_member *m)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put(&list, CKA_LABEL, bytes_of_text("ringkeep/" HA_TOMBSTONES)));
    const struct ringkeep_filter filter = { .attributes = list.data,
                                            .attributes_size = list.size,
                                            .linearizable = true };
    s->listing = m->bit;
    TRY((enum err)ringkeep_find_filtered(m->client, m->id, &filter, on_listed, s));
    merge_rows(s);
    return s->error;
}

static enum err bury_late(struct sync *s, struct ha_member *m)
{
    for (size_t i = 0; i < s->count; i++) {
        const struct row *r = &s->rows[i];
        TRY(r->at[HA_TOMBSTONE] != 0 && r->at[HA_OBJECT] != 0 ? bury(s, m, r) : ERR_OK);
    }
    return ERR_OK;
}

static enum err finish_member(struct sync *s, struct ha_member *m)
{
    const bool prune = s->report->prune && s->report->absent == 0 && s->unsafe == 0;
    for (size_t i = 0; i < s->count && prune; i++) {
        TRY(s->rows[i].at[HA_TOMBSTONE] != 0 ? ha_tombstone_delete(s->group, m, s->rows[i].id)
                                             : ERR_OK);
    }
    TRY(ha_markers_put(s->group, m, ha_behind(s->group) & ~s->present & ~m->ahead_of));
    return ha_markers_clear(m, &s->markers[m - s->group->member],
                            s->present & ~(s->unsafe | s->full));
}

static enum err each_present(struct sync *s, enum err (*step)(struct sync *s, struct ha_member *m))
{
    HA_EACH (s->group, m) {
        TRY((s->present & m->bit) != 0 ? step(s, m) : ERR_OK);
    }
    return ERR_OK;
}

static enum err run(struct sync *s)
{
    s->present = ha_check(s->group, s->group->all, LIMIT_CONNECT_MS);
    s->report->absent = (unsigned)__builtin_popcount(s->group->all & ~s->present);
    TRY(s->present == 0 ? ERR_UNREACHABLE : each_present(s, read_member));
    TRY(each_present(s, settle_member));
    TRY(each_present(s, fill_member));
    for (size_t i = 0; i < s->count; i++) {
        s->rows[i].at[HA_OBJECT] = (uint16_t)(s->rows[i].at[HA_TOMBSTONE] == 0 ? s->present : 0);
    }
    TRY(each_present(s, read_tombstones));
    TRY(each_present(s, bury_late));
    return each_present(s, finish_member);
}

enum err ha_synchronize(struct ha_group *g, struct ringkeep_ha_sync *report)
{
    if (g->role != RINGKEEP_ROLE_KRCO) {
        client_text_set("only the KRCO can synchronize an HA group; log in as the KRCO");
        return g->role == 0 ? ERR_LOGIN_REQUIRED : ERR_ROLE;
    }
    struct sync *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return ERR_NOMEM;
    }
    s->group = g;
    s->report = report;
    report->copied = report->changed = report->destroyed = report->refused = 0;
    const uint64_t before = client_call_patience(LIMIT_CALL_MS);
    const enum err e = run(s);
    (void)client_call_patience(before);
    buf_drop(&s->table);
    free(s);
    return e;
}

/* The reachable members, and one of the others in turn: a call waits for one silent cluster at
 * most. */
static unsigned due_members(struct ha_group *g)
{
    unsigned up = 0, bit = 0;
    HA_EACH (g, m) {
        up |= m->error == 0 ? m->bit : 0;
    }
    for (unsigned i = 0; i < g->count && (bit & ~up) == 0; i++) {
        bit = 1u << (g->turn++ % g->count);
    }
    return up | bit;
}

void ha_maintain(struct ha_group *g)
{
    uint64_t due = g->check_at_ms;
    if (client_now_ms() < due ||
        !atomic_compare_exchange_strong(&g->check_at_ms, &due, UINT64_MAX)) {
        return;
    }
    struct ringkeep_ha_sync report = { 0 };
    const unsigned reachable = ha_check(g, due_members(g), LIMIT_HA_SILENCE_MS);
    bool repairable = false;
    HA_EACH (g, m) {
        repairable = repairable || ((reachable & m->bit) != 0 && (reachable & m->ahead_of) != 0);
    }
    if (repairable && !g->definition->manual && client_now_ms() >= g->sync_at_ms &&
        (ha_synchronize(g, &report) != ERR_OK || report.refused > 0)) {
        g->sync_at_ms = client_now_ms() + LIMIT_HA_RETRY_MS;
    }
    g->check_at_ms = client_now_ms() + LIMIT_HA_CHECK_MS;
}

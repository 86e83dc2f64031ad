/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the metrics that have labels. Events that never occurred have no sample. */
#include <ctype.h>
#include <stdio.h>

#include "appliance/limits.h"
#include "appliance/state/uses.h"
#include "appliance/monitoring/internal.h"
#include "base/repair.h"
#include "host/auto_unseal.h"
#include "keyring/store/query.h"
#include "proto/frame.h"
#include "proto/policy.h"

#include <command.pb-c.h>

static const char *const stricts[COUNTS_STRICT] = { [POLICY_STRICT_NONE] = "none",
                                                    [POLICY_STRICT_LEASE] = "lease",
                                                    [POLICY_STRICT_CONFIRM] = "confirm" };

static const char *lower(const char *name, char out[32])
{
    size_t i = 0;
    for (; i < 31 && name[i] != '\0'; i++) {
        out[i] = (char)tolower((unsigned char)name[i]);
    }
    out[i] = '\0';
    return out;
}

static enum err put_count(struct buf *out, const char *name, const char *labels, uint64_t count)
{
    if (count == 0) {
        return ERR_OK;
    }
    return monitoring_sample(out, name, labels, (double)count);
}

/* -- requests ----------------------------------------------------------------------------- */

/* A cell is a pair of request kind and strict mode, numbered so that one loop covers all pairs. */
#define CELLS (COUNTS_KINDS * COUNTS_STRICT)
struct cell {
    unsigned kind, strict;
    char labels[96];
};
static struct cell cell_of(unsigned number)
{
    struct cell c = { .kind = number / COUNTS_STRICT, .strict = number % COUNTS_STRICT };
    char kind[32];
    (void)snprintf(c.labels, sizeof c.labels, "kind=\"%s\",strict=\"%s\"",
                   lower(frame_name(c.kind), kind), stricts[c.strict]);
    return c;
}

static enum err put_results(const struct counts *c,
                            const struct cell *cell,
                            const char *name,
                            struct buf *out)
{
    char labels[MONITORING_LABEL], result[32];
    for (unsigned e = 0; e < ERR_COUNT; e++) {
        (void)snprintf(labels, sizeof labels, "%s,result=\"%s\"", cell->labels,
                       lower(err_name((enum err)e), result));
        TRY(put_count(out, name, labels, counts_read(&c->request[cell->kind][cell->strict][e])));
    }
    return ERR_OK;
}

enum err monitoring_series_requests(const struct monitoring *w,
                                    const struct monitoring_snapshot *f,
                                    const char *name,
                                    struct buf *out)
{
    (void)f;
    for (unsigned i = 0; i < CELLS; i++) {
        const struct cell cell = cell_of(i);
        const bool any = counts_answered(w->a->counts, cell.kind, cell.strict) > 0;
        if (any) {
            TRY(put_results(w->a->counts, &cell, name, out));
        }
    }
    return ERR_OK;
}

enum err monitoring_series_durations(const struct monitoring *w,
                                     const struct monitoring_snapshot *f,
                                     const char *name,
                                     struct buf *out)
{
    (void)f;
    for (unsigned i = 0; i < CELLS; i++) {
        const struct cell cell = cell_of(i);
        const struct histogram *h = &w->a->counts->times[cell.kind][cell.strict];
        if (histogram_count(h) > 0) {
            TRY(histogram_print(h, name, cell.labels, out, LIMIT_METRICS));
        }
    }
    return ERR_OK;
}

enum err monitoring_series_admin(const struct monitoring *w,
                                 const struct monitoring_snapshot *f,
                                 const char *name,
                                 struct buf *out)
{
    char labels[MONITORING_LABEL], result[32];
    (void)f;
    for (unsigned e = 0; e < ERR_COUNT; e++) {
        (void)snprintf(labels, sizeof labels, "result=\"%s\"",
                       lower(err_name((enum err)e), result));
        TRY(put_count(out, name, labels, counts_read(&w->a->counts->admin[e])));
    }
    return ERR_OK;
}

/* -- keyrings ------------------------------------------------------------------------------ */

static enum err put_keyring(const struct counts_keyring *k,
                            const char *label,
                            const char *name,
                            struct buf *out)
{
    static const char *const results[] = { "failed", "ok" };
    char labels[MONITORING_LABEL + 64], text[MONITORING_LABEL];
    monitoring_label(label, text);
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(labels, sizeof labels, "keyring=\"%s\",result=\"%s\"", text, results[i]);
        TRY(monitoring_sample(out, name, labels, (double)counts_read(&k->answered[i])));
    }
    return ERR_OK;
}

/* Writes a keyring's counters under its current label. Skips unused slots and deleted keyrings. */
static enum err put_used(const struct store_view *view,
                         const struct counts_keyring *k,
                         const char *name,
                         struct buf *out)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    const bool exists = atomic_load_explicit(&k->used, memory_order_acquire) &&
                        query_keyring(view, k->id, &row) == ERR_OK;
    if (!exists) {
        return ERR_OK;
    }
    return put_keyring(k, row->label, name, out);
}

enum err monitoring_series_keyrings(const struct monitoring *w,
                                    const struct monitoring_snapshot *f,
                                    const char *name,
                                    struct buf *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    (void)f;
    if (w->a->counts->keyrings == NULL || store_view_open(w->a->store, &view) != ERR_OK) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < COUNTS_KEYRINGS; i++) {
        TRY(put_used(view, &w->a->counts->keyrings[i], name, out));
    }
    return ERR_OK;
}

/* -- keys ------------------------------------------------------------------------------------ */

#define USES_AT_ONCE 64u

static enum err put_use(const struct store_view *view,
                        const struct use *u,
                        const char *name,
                        double value,
                        struct buf *out)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    char labels[MONITORING_LABEL + 80], text[MONITORING_LABEL], hex[2 * ID_SIZE + 1];
    if (query_keyring(view, u->keyring_id, &row) != ERR_OK || !row->count_uses) {
        return ERR_OK;
    }
    monitoring_label(row->label, text);
    (void)snprintf(labels, sizeof labels, "keyring=\"%s\",key=\"%s\"", text,
                   hex_from(bytes_of(u->object_id, ID_SIZE), hex));
    return monitoring_sample(out, name, labels, value);
}

static enum err put_uses(const struct monitoring *w, const char *name, bool last, struct buf *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct use use[USES_AT_ONCE];
    unsigned from = 0, count = 0;
    if (w->a->uses == NULL || store_view_open(w->a->store, &view) != ERR_OK) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < LIMIT_USES_SHOWN; i++) {
        const unsigned at = i % USES_AT_ONCE;
        if (at == 0 && (i == 0 || from != 0)) {
            count = uses_copy(w->a->uses, (struct uses_filter){ .counted = true }, use,
                              USES_AT_ONCE, &from);
        } else if (at == 0) {
            break;
        }
        if (at < count) {
            const double value = (double)(last ? use[at].last_s : use[at].count);
            TRY(put_use(view, &use[at], name, value, out));
        }
    }
    return ERR_OK;
}

enum err monitoring_series_key_uses(const struct monitoring *w,
                                    const struct monitoring_snapshot *f,
                                    const char *name,
                                    struct buf *out)
{
    (void)f;
    return put_uses(w, name, false, out);
}

enum err monitoring_series_key_last(const struct monitoring *w,
                                    const struct monitoring_snapshot *f,
                                    const char *name,
                                    struct buf *out)
{
    (void)f;
    return put_uses(w, name, true, out);
}

/* -- members ------------------------------------------------------------------------------- */

/* Writes a sample with one label, whose key is `kind` and whose value is `name`. */
static enum err put_named(
    struct buf *out, const char *metric, const char *kind, const char *name, double value)
{
    char labels[MONITORING_LABEL + 16], text[MONITORING_LABEL];
    monitoring_label(name, text);
    (void)snprintf(labels, sizeof labels, "%s=\"%s\"", kind, text);
    return monitoring_sample(out, metric, labels, value);
}

typedef double (*member_value)(const struct monitoring_snapshot *f, const struct cluster_member *m);

static enum err put_members(const struct monitoring_snapshot *f,
                            const char *name,
                            member_value value,
                            struct buf *out)
{
    for (unsigned i = 0; i < f->reported.members; i++) {
        const struct cluster_member *m = &f->reported.member[i];
        TRY(put_named(out, name, "member", m->name, value(f, m)));
    }
    return ERR_OK;
}

static double alive_of(const struct monitoring_snapshot *f, const struct cluster_member *m)
{
    (void)f;
    return !monitoring_is_silent(m);
}

enum err monitoring_series_members_alive(const struct monitoring *w,
                                         const struct monitoring_snapshot *f,
                                         const char *name,
                                         struct buf *out)
{
    (void)w;
    return put_members(f, name, alive_of, out);
}

static double blocked_of(const struct monitoring_snapshot *f, const struct cluster_member *m)
{
    uint32_t from = 0;
    (void)f;
    for (unsigned kind = 0; kind < CLUSTER_BLOCKS; kind++) {
        from |= m->network.blocked[kind];
    }
    return __builtin_popcount(from);
}

enum err monitoring_series_members_blocked(const struct monitoring *w,
                                           const struct monitoring_snapshot *f,
                                           const char *name,
                                           struct buf *out)
{
    (void)w;
    return put_members(f, name, blocked_of, out);
}

static double duplicate_of(const struct monitoring_snapshot *f, const struct cluster_member *m)
{
    (void)f;
    return m->network.duplicate[0] != '\0';
}

enum err monitoring_series_members_duplicate(const struct monitoring *w,
                                             const struct monitoring_snapshot *f,
                                             const char *name,
                                             struct buf *out)
{
    (void)w;
    return put_members(f, name, duplicate_of, out);
}

static double applied_of(const struct monitoring_snapshot *f, const struct cluster_member *m)
{
    return (double)(m->self ? f->reported.raft.visible_index : m->applied_index);
}

enum err monitoring_series_members_applied(const struct monitoring *w,
                                           const struct monitoring_snapshot *f,
                                           const char *name,
                                           struct buf *out)
{
    (void)w;
    return put_members(f, name, applied_of, out);
}

enum err monitoring_series_ending(const struct monitoring *w,
                                  const struct monitoring_snapshot *f,
                                  const char *name,
                                  struct buf *out)
{
    const struct monitoring_ending *e = monitoring_ending(&w->walk);
    (void)f;
    for (unsigned i = 0; i < e->count && i < MONITORING_ENDING; i++) {
        TRY(put_named(out, name, "client", e->row[i].name, e->row[i].left_s));
    }
    return ERR_OK;
}

enum err monitoring_series_repairs(const struct monitoring *w,
                                   const struct monitoring_snapshot *f,
                                   const char *name,
                                   struct buf *out)
{
    struct repair_history history;
    (void)w;
    (void)f;
    repair_get(&history);
    for (enum repair_kind kind = 0; kind < REPAIR_KINDS; kind++) {
        TRY(put_named(out, name, "kind", repair_name(kind), (double)history.of_kind[kind]));
    }
    return ERR_OK;
}

enum err monitoring_series_unseal_ways(const struct monitoring *w,
                                       const struct monitoring_snapshot *f,
                                       const char *name,
                                       struct buf *out)
{
    struct unseal_report report;
    (void)w;
    (void)unseal_report_read(f->reported.core.core_id, &report);
    for (size_t i = 0; i < report.up_count; i++) {
        TRY(put_named(out, name, "way", report.up[i], 1));
    }
    for (size_t i = 0; i < report.down_count; i++) {
        TRY(put_named(out, name, "way", report.down[i], 0));
    }
    return ERR_OK;
}

enum err monitoring_series_info(const struct monitoring *w,
                                const struct monitoring_snapshot *f,
                                const char *name,
                                struct buf *out)
{
    char labels[MONITORING_LABEL + 64], text[MONITORING_LABEL];
    (void)f;
    monitoring_label(w->a->settings->name, text);
    (void)snprintf(labels, sizeof labels, "version=\"%s\",member=\"%s\"", RINGKEEP_VERSION, text);
    return monitoring_sample(out, name, labels, 1);
}

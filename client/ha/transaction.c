/* SPDX-License-Identifier: Apache-2.0 */
/* A transaction on a virtual slot. Every reachable member stages all writes before any commits, so
 * one member's refusal changes none. The first commit decides. A member that misses its own gets
 * the change by synchronization.
 *
 * The later commits depend on each member's barrier, a tombstone for the keyring's own id. An
 * undeletion renews it, so that the destruction which it undoes cannot arrive after it. */
#include "base/shell_word.h"
#include "client/ha/group.h"
#include "client/transaction_attempt.h"

bool ha_is_staging(const struct ha_group *g)
{
    return client_staging_of(g->member->client, g->member->id) != NULL;
}

bool ha_staging_rank(const struct ha_member *m, enum ha_rank rank)
{
    struct client_staging *s = client_staging_of(m->client, m->id);
    if (s == NULL || s->rank >= rank) {
        return false;
    }
    s->rank = rank;
    return true;
}

enum err ha_staging_missed(struct ha_group *g, unsigned members, enum err refusal)
{
    HA_EACH_OF (g, members, m) {
        struct client_staging *s = client_staging_of(m->client, m->id);
        if (s != NULL && s->failed == ERR_OK) {
            s->failed = refusal != ERR_OK ? refusal : ERR_UNREACHABLE;
        }
    }
    return refusal;
}

static enum err begin(struct ha_group *g, struct transaction_attempt *x, unsigned *present)
{
    enum err e = ERR_UNREACHABLE;
    ha_maintain(g);
    (void)ha_check(g, g->all, LIMIT_CONNECT_MS, HA_PROBE);
    GROUP_TIMEOUT(LIMIT_CALL_MS);
    HA_EACH (g, m) {
        const enum err absent = m->error != 0 ? ERR_UNREACHABLE : ERR_OK;
        e = transaction_begin_part(x, (struct record_store){ m->client, m->id }, absent);
        if (e == ERR_OK) {
            *present |= m->bit;
        } else if (absent == ERR_OK && !ha_failed(g, m, e)) {
            return ha_blame(m, e, "");
        }
    }
    if (*present == 0) {
        return ha_blame(g->member, g->member->error != 0 ? (enum err)g->member->error : e, "");
    }
    x->part[__builtin_ctz(*present)].group_id = x->transaction->store.keyring_id;
    return ERR_OK;
}

/* Returns the members among `missed` that still lack the change. */
static unsigned repair(struct ha_group *g, unsigned missed)
{
    struct ringkeep_ha_sync report = { 0 };
    if (missed == 0 || g->definition->manual || ha_synchronize(g, &report) != ERR_OK) {
        return missed;
    }
    return missed & (~ha_reachable(g) | (report.refused > 0 ? ha_behind(g) : 0));
}

static enum err commit_others(struct ha_group *g,
                              struct transaction_attempt *x,
                              struct ha_member *first,
                              unsigned present)
{
    unsigned missed = 0;
    STAGING_SUSPENDED();
    HA_EACH_OF (g, present & ~first->bit, m) {
        const enum err e = client_staging_commit(&x->part[ha_index(m)], NULL, NULL);
        if (e != ERR_OK) {
            (void)ha_failed(g, m, e);
            missed |= m->bit;
        }
    }
    const unsigned behind = missed | (g->all & ~present);
    bool marked = x->part[ha_index(first)].rank == HA_RANK_NONE; /* nothing was replicated */
    HA_EACH_OF (g, x->part[ha_index(first)].rank == HA_RANK_NONE ? 0 : ~behind, m) {
        marked = ha_markers_put(g, m, behind) == ERR_OK || marked;
    }
    const unsigned lacking = marked ? repair(g, missed) : behind;
    if (x->part[ha_index(first)].rank != HA_RANK_NONE) {
        ha_missed_add(g, lacking | (g->all & ~present));
    }
    HA_EACH_OF (g, lacking, m) {
        client_text_set("%s has the change, but %s does not; run ringkeep hagroup synchronize %s",
                        first->name, m->name, SHELL_WORD(g->definition->label, "GROUP"));
        return ERR_UNKNOWN_OUTCOME;
    }
    if (g->stale != 0) {
        (void)ha_check(g, 0, LIMIT_CONNECT_MS, HA_ROUTINE);
    }
    return ERR_OK;
}

enum err ha_transact(struct transaction_attempt *x)
{
    const struct transaction *t = x->transaction;
    struct ha_group *g = ha_find(t->store.client, t->store.keyring_id);
    unsigned present = 0;
    uint64_t handle = 0;
    REQUIRE(g != NULL, ERR_NOTFOUND);
    TRY(ha_check_writer(g));
    TRY(begin(g, x, &present));
    TRY(transaction_build(x));
    struct ha_member *first = &g->member[__builtin_ctz(present)];
    HA_EACH_OF (g, present, m) {
        if (x->part[ha_index(m)].rank > x->part[ha_index(first)].rank) {
            first = m;
        }
    }
    GROUP_TIMEOUT(LIMIT_CALL_MS);
    HA_EACH_OF (g, present & ~first->bit, m) {
        TRY(ha_tombstone_guard(m, m->id));
    }
    TRY(transaction_decide(x, &x->part[ha_index(first)], &handle));
    if (handle != 0) {
        t->record->revision = ha_revision_of(first, handle);
    }
    return commit_others(g, x, first, present);
}

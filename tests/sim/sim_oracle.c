/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the cluster-wide invariants after every event: one leader per term; committed entries
 * never change; a new leader has everything committed in earlier terms; the digest and outcome at
 * an index are the same on every member and across restarts; indexes never decrease; and limits
 * hold.
 *
 * The first member to apply an entry adds it to the canonical history. */
#include "tests/sim/sim.h"

#include <string.h>

#include "raft-glue/limits.h"
#include "raft-glue/workarounds/payload.h"

struct canon {
    uint64_t term, hash;
    uint64_t seen_term; /* term of the member that applied it first */
    unsigned short type;
    bool known, reported;
    bool has_digest;
    uint8_t digest[DIGEST_SIZE];
};

static struct {
    struct canon at[SIM_INDEXES];
    uint64_t end; /* highest committed index known */
    uint64_t floor;
    uint64_t led_by[SIM_TERMS]; /* slot and run number of each term's leader */
} history;

static uint64_t hash_of(const struct raft_buffer *b)
{
    const uint8_t *data = b->base;
    uint64_t h = b->len;
    for (size_t i = 0; i + 8 <= b->len; i += 8) {
        h = (h ^ get_u64(data + i)) * 0x9e3779b97f4a7c15u;
        h ^= h >> 29;
    }
    return h;
}

static const char *mark(uint64_t index)
{
    return history.at[index].reported ? " (ACKNOWLEDGED)" : "";
}

/* -- the committed prefix -------------------------------------------------------------- */

static void first_seen(struct sim_member *m, uint64_t index, const struct raft_entry *e)
{
    struct canon *c = &history.at[index];
    if (index != history.end + 1 && history.end != 0) {
        sim_violation("m%u applies %llu, the history ends at %llu", m->slot,
                      (unsigned long long)index, (unsigned long long)history.end);
    }
    c->known = true;
    c->term = e->term;
    c->type = e->type;
    c->hash = e->type == RAFT_COMMAND ? hash_of(&e->buf) : 0;
    c->seen_term = sim_raft(m)->current_term;
    history.end = index;
    struct bytes command;
    if (e->type == RAFT_COMMAND &&
        payload_read(bytes_of(e->buf.base, e->buf.len), index, &command) == ERR_OK) {
        sim.result->commands++;
        sim_model_apply(index, command);
    } else if (e->type == RAFT_COMMAND) {
        sim_violation("entry %llu is committed and carries another index",
                      (unsigned long long)index);
    }
}

static void check_applied(struct sim_member *m, uint64_t index)
{
    const struct raft_entry *e = workarounds_entry(sim_raft(m), index);
    if (index >= SIM_INDEXES) {
        sim_violation("the history is longer than the simulator holds");
    }
    const struct canon *c = &history.at[index];
    if (e == NULL) {
        return; /* the entry has been compacted away */
    }
    if (!c->known) {
        first_seen(m, index, e);
    } else if (c->term != e->term || c->type != e->type) {
        sim_violation("m%u: committed entry %llu changed from term %llu to %llu%s", m->slot,
                      (unsigned long long)index, (unsigned long long)c->term, e->term, mark(index));
    } else if (e->type == RAFT_COMMAND && c->hash != hash_of(&e->buf)) {
        sim_violation("m%u: committed entry %llu has other content%s", m->slot,
                      (unsigned long long)index, mark(index));
    }
}

/* -- leaders --------------------------------------------------------------------------------- */

/* Leader completeness: a new leader must have every entry committed in earlier terms. */
static void check_complete(struct sim_member *m)
{
    const struct raft *r = sim_raft(m);
    for (uint64_t i = history.end; i > 0; i--) {
        const struct raft_entry *e = workarounds_entry(r, i);
        const struct canon *c = &history.at[i];
        if (c->seen_term >= r->current_term || (e == NULL && i <= r->log.offset)) {
            continue;
        }
        if (e == NULL || e->term != c->term) {
            sim_violation("the leader of term %llu lacks committed entry %llu%s", r->current_term,
                          (unsigned long long)i, mark(i));
        }
        return;
    }
}

static void check_leader(struct sim_member *m)
{
    const struct raft *r = sim_raft(m);
    const uint64_t who = (uint64_t)m->slot << 32 | m->life;
    if (r->state != RAFT_LEADER || r->current_term == m->led_term) {
        return;
    }
    if (r->current_term >= SIM_TERMS) {
        sim_violation("more than %d terms", SIM_TERMS);
    }
    uint64_t *by = &history.led_by[r->current_term];
    if (*by != 0 && *by != who + 1) {
        sim_violation("two leaders in term %llu", r->current_term);
    }
    *by = who + 1;
    m->led_term = r->current_term;
    sim.result->leaders++;
    sim_trace("leads term %llu", r->current_term);
    check_complete(m);
    sim_nemesis_elected(m);
}

/* -- each event ---------------------------------------------------------------------------------
 */

static void check_bounds(struct sim_member *m, const struct replica_status *s)
{
    if (applier_bytes(m->replica->applier) > LIMIT_APPLY_QUEUE + LIMIT_PROPOSAL_BATCH_SIZE) {
        sim_violation("m%u: the applier's queue has no bound", m->slot);
    }
    if (s->proposals > LIMIT_PROPOSALS || s->last_index - sim_raft(m)->log.offset > SIM_INDEXES) {
        sim_violation("m%u: proposals or log have no bound", m->slot);
    }
}

void sim_oracle_step(struct sim_member *m)
{
    struct replica_status s;
    if (!m->up || m->replica == NULL || !m->replica->started) {
        return;
    }
    const struct raft *r = sim_raft(m);
    check_leader(m);
    for (uint64_t i = m->seen_applied + 1; i <= r->last_applied; i++) {
        check_applied(m, i);
    }
    if (r->last_applied < m->seen_applied) {
        sim_violation("m%u: the applied index goes back", m->slot);
    }
    m->seen_applied = r->last_applied;
    replica_status(m->replica, &s);
    if (s.visible_index < m->seen_visible) {
        sim_violation("m%u: the visible index goes back", m->slot);
    }
    if (s.visible_index > history.end) {
        sim_violation("m%u: more is visible than was ever committed", m->slot);
    }
    m->seen_visible = s.visible_index;
    check_bounds(m, &s);
}

/* -- the store ------------------------------------------------------------------------------------
 */

static void check_digest(struct sim_member *m, uint64_t index, const struct store_view *v)
{
    struct canon *c = &history.at[index];
    uint8_t digest[DIGEST_SIZE];
    store_view_digest(v, digest);
    if (!c->has_digest) {
        c->has_digest = true;
        memcpy(c->digest, digest, DIGEST_SIZE);
    } else if (memcmp(c->digest, digest, DIGEST_SIZE) != 0) {
        sim_violation("m%u: another digest at index %llu", m->slot, (unsigned long long)index);
    }
}

/* Wraps apply_command (ld --wrap) to check every member's outcome and digest after each command. */
enum err __real_apply_command(
    struct store_txn *t, uint64_t index, struct bytes command, struct outcome *out, bool *skipped);
enum err __wrap_apply_command(
    struct store_txn *t, uint64_t index, struct bytes command, struct outcome *out, bool *skipped);
enum err __wrap_apply_command(
    struct store_txn *t, uint64_t index, struct bytes command, struct outcome *out, bool *skipped)
{
    const enum err e = __real_apply_command(t, index, command, out, skipped);
    if (e == ERR_OK && !*skipped) {
        sim_model_check(sim.cur, index, out, store_view_stamp(store_txn_view(t)));
        check_digest(sim.cur, index, store_txn_view(t));
    }
    return e;
}

void sim_oracle_commit(struct sim_member *m)
{
    STORE_VIEW_SCOPED *v = NULL;
    if (store_view_open(m->store, &v) != ERR_OK) {
        sim_violation("m%u: the store cannot be read", m->slot);
    }
    const uint64_t index = store_view_index(v);
    if (index < m->seen_index) {
        sim_violation("m%u: the store goes back from %llu to %llu", m->slot,
                      (unsigned long long)m->seen_index, (unsigned long long)index);
    }
    m->seen_index = index;
    check_digest(m, index, v);
}

/* -- what clients were told
 * -------------------------------------------------------------------------- */

void sim_oracle_reported(uint64_t index)
{
    if (index > history.end) {
        sim_violation("a client was told of index %llu, the history ends at %llu",
                      (unsigned long long)index, (unsigned long long)history.end);
    }
    history.at[index].reported = true;
    history.floor = index > history.floor ? index : history.floor;
}

uint64_t sim_oracle_floor(void)
{
    return history.floor;
}

uint64_t sim_oracle_command(uint64_t index)
{
    /* cppcheck-suppress arrayIndexOutOfBoundsCond ; below SIM_INDEXES in every caller */
    while (index > 0 && history.at[index].type != RAFT_COMMAND) {
        index--;
    }
    return index;
}

/* final checks */

bool sim_oracle_converged(void)
{
    struct sim_member *leader = sim_member_leader();
    if (leader == NULL || !leader->replica->workarounds.leader_ready || !sim_clients_idle() ||
        !sim_update_is_done()) {
        return false;
    }
    for (unsigned i = 0; i < sim_raft(leader)->configuration.n; i++) {
        const struct raft_server *s = &sim_raft(leader)->configuration.servers[i];
        const struct sim_member *m = sim_member_of(s->id);
        if (s->role == RAFT_SPARE || m == NULL || m->refused) {
            continue;
        }
        if (!m->up || m->seen_visible < history.end || !sim_damage_is_repaired(m)) {
            return false;
        }
    }
    return true;
}

static bool is_member(struct sim_member *leader, const struct sim_member *m)
{
    for (unsigned i = 0; i < sim_raft(leader)->configuration.n; i++) {
        if (sim_raft(leader)->configuration.servers[i].id == m->raft_id) {
            return true;
        }
    }
    return false;
}

/* Returns true if m has applied the leader's configuration, and neither has a change pending. */
static bool is_settled(struct sim_member *leader, struct sim_member *m)
{
    const struct raft *l = sim_raft(leader);
    const struct raft *r = sim_raft(m);
    return is_member(leader, m) && l->configuration_uncommitted_index == 0 &&
           r->configuration_uncommitted_index == 0 && r->last_applied >= l->configuration_index;
}

/* Checks that m has the same Raft configuration as the leader. */
static void check_configuration(struct sim_member *m, const struct raft_configuration *want)
{
    const struct raft_configuration *c = &sim_raft(m)->configuration;
    bool same = c->n == want->n;
    for (unsigned i = 0; same && i < c->n; i++) {
        same =
            c->servers[i].id == want->servers[i].id && c->servers[i].role == want->servers[i].role;
    }
    if (!same) {
        sim_violation("m%u has another configuration than the leader", m->slot);
    }
}

void sim_oracle_final(void)
{
    char text[200];
    struct sim_member *leader = sim_member_leader();
    for (unsigned i = 0; i < SIM_SLOTS; i++) {
        struct sim_member *m = &sim.member[i];
        if (!m->up || m->seen_visible < history.end) {
            continue;
        }
        if (store_check(m->store, text, sizeof(text)) != ERR_OK) {
            sim_violation("m%u: the walk of the store: %s", m->slot, text);
        }
        sim_model_final(m);
        if (is_settled(leader, m)) {
            check_configuration(m, &sim_raft(leader)->configuration);
        }
    }
}

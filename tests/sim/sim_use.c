/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates uses of a strict keyring's keys on every member, with the checks of
 * appliance/request/strict.c: the member holds a lease or a majority confirms its state, and its
 * core knows the keyring's record (appliance/state/strict_sync.h). Invariant: a use requested after
 * a destruction, lock or policy change was acknowledged sees that change in both the state and the
 * core, and therefore fails (docs/internals/replication.md 1 and 2). */
#define RINGKEEP_MUTANTS /* enables the two mutants in appliance/state/strict_sync.h */
#include "tests/sim/mutants.h"

#include <string.h>

#include "appliance/state/strict_sync.h"
#include "cluster/log/internal.h"
#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "proto/policy.h"
#include "tests/lib/command_samples.h"
#include "tests/sim/sim.h"

enum { USE_MS = 3000, STEPS = 30 };

struct use {
    uint64_t floor, version; /* index and keyring version acknowledged before the request */
    bool confirmed;
    unsigned steps;
};

/* The keyring version that a core's key manager knows, and the version that its worker has
 * cached. */
struct core {
    struct strict_sync strict_sync;
    uint64_t keymgr, worker, worker_ms;
};

static struct core cores[SIM_SLOTS];
static struct {
    uint64_t index, version;
} acknowledged;

static void evaluate(struct sim_member *m, void *arg);

/* -- the core ------------------------------------------------------------------------- */

struct record {
    struct use *use;
    uint64_t version;
};

static void on_record(struct sim_member *m, void *arg)
{
    const struct record *r = arg;
    struct core *c = &cores[m->slot];
    c->keymgr = r->version > c->keymgr ? r->version : c->keymgr;
    strict_sync_note(&c->strict_sync, c->keymgr, clock_mono_ms(&m->clock));
    evaluate(m, r->use);
}

/* The version of the keyring in this view. */
static uint64_t version_in(const struct store_view *view, const uint8_t keyring[ID_SIZE])
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (query_keyring(view, keyring, &row) != ERR_OK) {
        return 0;
    }
    return row->version;
}

static bool core_passes(struct sim_member *m, struct use *u, uint64_t version)
{
    struct core *c = &cores[m->slot];
    uint64_t wait_ms = 0;
    if (c->keymgr == 0) { /* opening the first session gives the core the record */
        c->keymgr = c->strict_sync.version = version;
    }
    const enum strict_sync_step step =
        strict_sync_check(&c->strict_sync, version, clock_mono_ms(&m->clock), &wait_ms);
    if (step == STRICT_SYNC_REPORT) {
        struct record *r = sim_alloc(sizeof(*r));
        *r = (struct record){ u, version };
        sim_after(sim_random_between(50, 5000), 'u', m, on_record, r);
    } else if (step == STRICT_SYNC_WAIT) {
        sim_after(wait_ms * SIM_MS, 'u', m, evaluate, u);
    }
    return step == STRICT_SYNC_PASSES;
}

/* -- the invariant -- */

/* Exempts a member whose clocks were just frozen, because a freeze extends its lease. This is the
 * documented limit of strict=lease (docs/concepts/security-model.md), which the mutant frozen_lease
 * demonstrates. */
static bool was_frozen(const struct sim_member *m)
{
    return sim.now < m->time.frozen_until + (LIMIT_USE_LEASE_MS + 100) * SIM_MS &&
           mutant_on != MUTANT_frozen_lease;
}

static void use_key(struct sim_member *m, const struct use *u, const struct store_view *view)
{
    struct core *c = &cores[m->slot];
    const uint64_t now_ms = clock_mono_ms(&m->clock);
    if (c->worker == 0 || now_ms - c->worker_ms >= LIMIT_KEY_CHECK_MS) {
        c->worker = c->keymgr;
        c->worker_ms = now_ms;
    }
    sim.result->uses++;
    if (!u->confirmed && was_frozen(m)) {
        return;
    }
    if (store_view_index(view) < u->floor) {
        sim_violation("m%u uses a key as of index %llu%s; what took something away at %llu was "
                      "acknowledged before",
                      m->slot, (unsigned long long)store_view_index(view),
                      u->confirmed ? ", confirmed" : ", under its lease",
                      (unsigned long long)u->floor);
    }
    if (c->worker < u->version) {
        sim_violation("m%u's core uses a key by policies of version %llu; %llu was acknowledged "
                      "before",
                      m->slot, (unsigned long long)c->worker, (unsigned long long)u->version);
    }
}

/* -- the checks before a key use -- */

static void on_fresh(void *arg, enum err e, uint64_t index)
{
    struct use *u = arg;
    (void)index;
    if (e == ERR_OK) {
        u->confirmed = true;
        evaluate(sim.cur, u);
    }
}

static void on_confirmed(void *arg, enum err e, uint64_t index)
{
    if (e == ERR_OK) {
        (void)!visible_wait(sim_cluster(sim.cur), index, USE_MS, on_fresh, arg);
    }
}

static void evaluate(struct sim_member *m, void *arg)
{
    struct use *u = arg;
    struct cluster *c = sim_cluster(m);
    STORE_VIEW_SCOPED *view = NULL;
    struct query_uses uses;
    struct replica_status before;
    uint8_t keyring[ID_SIZE];
    sample_id(keyring, 'K', 1);
    cluster_raft_status(c, &before);
    if (++u->steps > STEPS || store_view_open(m->store, &view) != ERR_OK ||
        query_uses(view, keyring, &uses) != ERR_OK) {
        return; /* the use is refused */
    }
    if (!u->confirmed && !leasing_covers(c, uses.strict, before.visible_index)) {
        (void)!reads_index(c, USE_MS, on_confirmed, u);
    } else if (core_passes(m, u, version_in(view, keyring))) {
        use_key(m, u, view);
    }
}

/* -- requesting key uses -- */

static void ask(struct sim_member *m, uint64_t delay)
{
    struct use *u = sim_alloc(sizeof(*u));
    *u = (struct use){ .floor = acknowledged.index, .version = acknowledged.version };
    sim_after(delay, 'u', m, evaluate, u);
}

/* Requests key uses often enough to keep m's lease renewed while a majority is reachable. */
static void on_user(struct sim_member *m, void *arg)
{
    (void)arg;
    ask(m, sim_random_between(100, 1500));
    sim_after(sim_random_between(50, 1200) * SIM_MS, 'u', m, on_user, NULL);
}

void sim_use_boot(struct sim_member *m)
{
    memset(&cores[m->slot], 0, sizeof(cores[m->slot]));
    sim_after(sim_random_between(1, 500) * SIM_MS, 'u', m, on_user, NULL);
}

void sim_use_acknowledged(uint64_t index)
{
    const uint64_t version = sim_model_version(index);
    acknowledged.index = index > acknowledged.index ? index : acknowledged.index;
    acknowledged.version = version > acknowledged.version ? version : acknowledged.version;
    for (unsigned i = 0; i < SIM_SLOTS && !sim.healed; i++) {
        if (sim.member[i].up) {
            ask(&sim.member[i], sim_with_probability(500) ? sim_random_between(50, 3000)
                                                          : sim_random_between(1, 1500) * SIM_MS);
        }
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Simulated clients: creations, updates, destructions, logins, keyring record changes, linearizable
 * reads and read-your-writes. A request keeps its id and base index across attempts, but each
 * attempt at a creation has a different key, as another member's core would generate. A core works
 * from its own member's view of the keyring, which may be stale. A reply counts as delivered the
 * moment the member sends it. */
#include "tests/sim/sim.h"

#include <assert.h>
#include <stdio.h>

#include "cluster/log/internal.h"
#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "keyring/apply/revocation.h"
#include "proto/frame.h"
#include "proto/transaction.h"
#include "proto/version.h"
#include "tests/lib/command_samples.h"
#include "tests/lib/command_samples_change.h"
#include "tests/lib/command_samples_rollover.h"

enum { CLIENTS = 8, MINE = 32, ATTEMPT_MS = 2000, REVOKE_MS = 5000, WAIT_MS = 1500 };

enum kind { IDLE, CREATE, UPDATE, DESTROY, CHANGE, RESERVE, COMPARE, RESOLVE, BARRIER, READ };

struct mine {
    unsigned object;
    uint64_t generation;
};

struct client {
    unsigned number;
    enum kind kind;
    unsigned request, serial; /* numbers of the current request and attempt */
    unsigned object, login;
    uint64_t generation;
    bool right;    /* the password is correct; for CHANGE, reset the keyring */
    uint64_t base; /* highest index seen when the request was first tried */
    uint64_t seen;
    uint64_t want, floor; /* index that a read awaits; lowest index that a barrier may return */
    uint64_t begun;
    struct mine mine[MINE]; /* the objects that this client believes it owns */
    unsigned mine_count;
};

/* One attempt at a client's request. */
struct attempt {
    struct client *client;
    struct client asked;   /* the client's state when the attempt was sent */
    unsigned object;       /* the object that a CREATE makes */
    bool copied;           /* delivered more than once */
    bool forwarded;        /* sent to any member, which forwards it to the leader */
    bool revokes, settles; /* whether it revokes access, and must wait for leases */
    enum err error;
    struct outcome outcome;
};

static struct {
    struct client client[CLIENTS];
    unsigned requests, objects, logins, keys;
    bool closing;  /* clients start no new requests */
    unsigned hint; /* slot of the member that last accepted a proposal */
} all;

static void begin(struct client *c);
static void begin_read(struct client *c, uint64_t want);
static void try(struct client *c);

static void on_begin(struct sim_member *none, void *arg)
{
    (void)none;
    begin(arg);
}

static void rest(struct client *c)
{
    c->kind = IDLE;
    c->serial++;
    if (!all.closing) {
        sim_after(sim_random_between(2, sim_with_probability(100) ? 1000 : 80) * SIM_MS, 'b', NULL,
                  on_begin, c);
    }
}

static bool is_current(const struct attempt *a)
{
    return a->client->serial == a->asked.serial;
}

static void on_retry(struct sim_member *none, void *arg)
{
    const struct attempt *a = arg;
    (void)none;
    if (is_current(a)) {
        try(a->client);
    }
}

/* -- outcomes ------------------------------------------------------------------------ */

static void learn(struct client *c, const struct attempt *a)
{
    const struct outcome *o = &a->outcome;
    unsigned at = 0;
    while (at < c->mine_count && c->mine[at].object != c->object) {
        at++;
    }
    if (o->error != ERR_OK && (c->kind == UPDATE || c->kind == DESTROY)) {
        c->mine_count = 0; /* the client's list of objects is out of date */
    } else if (o->error == ERR_OK && c->kind == CREATE && c->mine_count < MINE &&
               sim_model_has(a->object, o->index)) {
        c->mine[c->mine_count++] = (struct mine){ a->object, 1 };
    } else if (o->error == ERR_OK && c->kind == UPDATE && at < c->mine_count) {
        c->mine[at].generation = c->generation;
    } else if (o->error == ERR_OK && c->kind == DESTROY && at < c->mine_count) {
        c->mine[at] = c->mine[--c->mine_count];
    }
}

static void ask(struct client *c, enum kind kind)
{
    c->kind = kind;
    c->request = ++all.requests;
    c->base = c->seen;
    c->begun = sim.now;
    if (c->request >= SIM_REQUESTS - 1) {
        sim_violation("more requests than the simulator holds");
    }
    try(c);
}

static void on_compared(struct sim_member *none, void *arg)
{
    (void)none;
    ask(arg, RESOLVE);
}

static void finish(struct attempt *a)
{
    struct client *c = a->client;
    const bool granted = c->kind == RESERVE && a->outcome.error == ERR_OK;
    learn(c, a);
    c->seen = a->outcome.index > c->seen ? a->outcome.index : c->seen;
    if (c->kind == BARRIER) {
        begin_read(c, a->outcome.index); /* a linearizable read follows its barrier */
        return;
    }
    if (granted) {
        c->kind = COMPARE;
        c->serial++;
        sim_after(sim_random_between(1, 200) * SIM_MS, 'b', NULL, on_compared, c);
        return;
    }
    rest(c);
}

static void on_reply(struct sim_member *none, void *arg)
{
    struct attempt *a = arg;
    (void)none;
    if (!is_current(a)) {
        return;
    }
    if (a->error == ERR_OK) {
        finish(a);
    } else {
        sim_after(sim_random_between(5, 60) * SIM_MS, 'b', NULL, on_retry, a);
    }
}

static void answer(struct attempt *a, enum err e, const struct outcome *o)
{
    struct attempt *reply = sim_alloc(sizeof(*reply)); /* a duplicate may still use `a` */
    *reply = *a;
    reply->error = e;
    reply->outcome = o != NULL ? *o : (struct outcome){ 0 };
    sim_after(sim_random_between(100, 2000), 'y', NULL, on_reply, reply);
}

/* -- at a member --------------------------------------------------------------------------- */

static void acknowledge(struct attempt *a, const struct outcome *o)
{
    if (a->revokes && o->error == ERR_OK) {
        sim_use_acknowledged(o->index);
    }
    answer(a, ERR_OK, o);
}

static void on_settled(void *arg, enum err e, uint64_t index)
{
    struct attempt *a = arg;
    (void)index;
    if (e == ERR_OK) {
        acknowledge(a, &a->outcome);
    } else {
        answer(a, ERR_UNKNOWN_OUTCOME, NULL);
    }
}

/* As in appliance/request/strict.c, delays the reply until no member can use what was revoked. */
static void settle(struct attempt *a, const struct outcome *o)
{
    struct attempt *held = sim_alloc(sizeof(*held));
    *held = *a;
    held->outcome = *o;
    const enum err e = leasing_settle(sim_cluster(sim.cur), o->index, on_settled, held);
    if (e != ERR_OK) {
        on_settled(held, e, 0);
    }
}

static void on_outcome(void *arg, enum err e, const struct outcome *o)
{
    struct attempt *a = arg;
    const bool never =
        e == ERR_NOT_LEADER || e == ERR_NO_QUORUM; /* the command never entered the log */
    if (e == ERR_OK) {
        sim.result->acks++;
        sim_trace("answers request %u: %s at %llu", a->asked.request, err_name(o->error),
                  (unsigned long long)o->index);
        sim_oracle_reported(o->index);
        sim_model_acknowledged(a->asked.request, o);
        if (a->revokes && o->error == ERR_OK && sim_strikes(FAULT_UNREPORTED, 100)) {
            sim_member_crash(sim.cur);
        }
        if (a->settles && o->error == ERR_OK) {
            settle(a, o);
        } else {
            acknowledge(a, o);
        }
        return;
    }
    sim_trace("does not take request %u: %s", a->asked.request, err_name(e));
    if (never && a->asked.kind == CREATE && !a->copied) {
        sim_model_forbid(a->object);
    }
    answer(a, e, o);
}

/* Builds a change of the keyring's record: either a reset that destroys its objects, or a new
 * version that activates it. An active keyring that is reset or empty gets a new key. */
static void build_change(const struct client *c,
                         const Ringkeep__KeyringRow *row,
                         struct sample *s,
                         struct buf *out)
{
    const bool destroys = row->active && row->object_count > 0 && c->right;
    const bool again = row->active && (destroys || row->object_count == 0);
    const uint64_t epoch = row->epoch + (again ? 1 : 0);
    s->key = again ? SIM_FIRST_KEY + ++all.keys : s->key;
    if (destroys) {
        sample_keyring_reset(out, s, 1, "one", row->version + 1, epoch);
    } else {
        sample_keyring_activate(out, s, 1, row->version + 1, epoch);
    }
}

/* Makes the command the last step of a change that first creates an object. Some attempts have a
 * guard that fails, and some only resolve the outcome of the earlier ones. */
static void build_transaction(const struct client *c, struct sample *s, struct buf *command)
{
    BUF_SCOPED first = { 0 };
    struct buf parts = { 0 };
    if (++all.objects >= SIM_OBJECTS - 1) {
        sim_violation("more objects than the simulator holds");
    }
    if (c->serial % 7 != 0) {
        sample_guard(&parts, c->serial % 11 == 0 ? c->object : all.objects, 0, 0);
        sample_objects_create(&first, s, 1, all.objects, 1);
        sample_step(&parts, &first);
        sample_step(&parts, command);
    }
    sample_objects_change(command, s, 1, &parts);
}

static void build(const struct attempt *a,
                  const Ringkeep__KeyringRow *row,
                  uint32_t version,
                  struct buf *out)
{
    const struct client *c = &a->asked;
    struct sample s;
    sample_begin(&s);
    sample_id(s.origin.recovery_epoch, 'I', sim.recovery_epoch);
    sample_request(&s, c->request, 1, c->base);
    s.key = sim_number(row->kk_id.data);
    switch (c->kind) {
        case CREATE: sample_objects_create(out, &s, 1, a->object, 1); break;
        case UPDATE: sample_object_update(out, &s, 1, c->object, c->generation); break;
        case DESTROY: sample_object_destroy(out, &s, 1, c->object); break;
        case CHANGE: build_change(c, row, &s, out); break;
        case RESERVE:
            sample_login_reserve(out, &s, 1, SIM_ROLE, c->login, c->number % 3 + 1);
            break;
        case RESOLVE: sample_login_resolve(out, &s, 1, SIM_ROLE, c->login, c->right); break;
        case IDLE:
        case COMPARE:
        case BARRIER:
        case READ: assert(false);
    }
    if (version >= COMMAND_WITH_TRANSACTIONS && c->request % 2 == 0 &&
        (c->kind == UPDATE || c->kind == DESTROY)) {
        build_transaction(c, &s, out);
    }
}

/* Determines from the member's store whether the command revokes access and must wait for
 * leases. */
static void classify_revocation(const struct store_view *view,
                                struct attempt *a,
                                struct bytes command)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (message_unpack(&ringkeep__command__descriptor, command, &arena, &message) != ERR_OK) {
        sim_violation("a request cannot be looked at");
    }
    const Ringkeep__Command *c = message;
    const struct revocation_target taking =
        revocation_of_command(c->op_case, c->object_destroy); /* any member of the union will do */
    a->revokes =
        taking.scope != REVOKES_NOTHING && c->op_case != RINGKEEP__COMMAND__OP_OBJECTS_CREATE;
    a->settles = revocation_concerns_leases(view, &taking, false);
}

/* Builds the attempt's command from m's view of the keyring. Returns false if m does not have the
 * keyring yet, in which case no session could have sent the request. */
static bool prepare(struct sim_member *m, struct attempt *a, struct buf *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t keyring[ID_SIZE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    sample_id(keyring, 'K', 1);
    if (store_view_open(m->store, &view) != ERR_OK) {
        sim_violation("m%u: the store cannot be read", m->slot);
    }
    uint32_t version = 0;
    if (query_keyring(view, keyring, &row) != ERR_OK || query_version(view, &version) != ERR_OK) {
        return false;
    }
    build(a, row, version, out);
    if (sim_rolls_over()) {
        sample_under(out->data, out->size, sample_current_smk(view));
    }
    classify_revocation(view, a, buf_bytes(out));
    return true;
}

/* Proposes the attempt's command at m, either directly or by forwarding it to the leader. */
static void on_proposal(struct sim_member *m, void *arg)
{
    struct attempt *a = arg;
    BUF_SCOPED command = { 0 };
    if (!prepare(m, a, &command)) {
        on_outcome(a, ERR_NOT_LEADER, NULL);
        return;
    }
    const enum err e =
        a->forwarded
            ? forward_propose(sim_cluster(m), buf_bytes(&command), ATTEMPT_MS, on_outcome, a)
            : replica_propose(m->replica, buf_bytes(&command), on_outcome, a);
    if (e == ERR_OK) {
        all.hint = m->slot;
    } else {
        on_outcome(a, e == ERR_BUSY ? ERR_NOT_LEADER : e, NULL);
    }
}

static void on_barrier(void *arg, enum err e, uint64_t index)
{
    struct attempt *a = arg;
    if (e == ERR_OK && index < a->asked.floor) {
        sim_violation("a barrier answers %llu, %llu was told before it was asked for",
                      (unsigned long long)index, (unsigned long long)a->asked.floor);
    }
    if (e == ERR_OK && index > sim_raft(sim.cur)->last_applied) {
        sim_violation("a barrier answers %llu, which is not applied", (unsigned long long)index);
    }
    const struct outcome o = { .index = index };
    answer(a, e, &o);
}

static void on_barrier_asked(struct sim_member *m, void *arg)
{
    struct attempt *a = arg;
    a->asked.floor = sim_oracle_floor();
    const enum err e = replica_barrier(m->replica, on_barrier, a);
    if (e != ERR_OK) {
        answer(a, e, NULL);
    }
}

static void check_view(struct sim_member *m, uint64_t index, uint64_t *out)
{
    STORE_VIEW_SCOPED *v = NULL;
    uint8_t key[2 * ID_SIZE];
    if (store_view_open(m->store, &v) != ERR_OK) {
        sim_violation("m%u: the store cannot be read", m->slot);
    }
    *out = store_view_index(v);
    if (*out < sim_oracle_command(index)) {
        sim_violation("m%u: index %llu was promised, the store stands at %llu", m->slot,
                      (unsigned long long)index, (unsigned long long)*out);
    }
    for (unsigned i = 0; i < 4 && all.objects > 0; i++) {
        const unsigned object = (unsigned)sim_random_between(1, all.objects);
        struct bytes value;
        sample_id(key, 'K', 1);
        sample_id(key + ID_SIZE, 'O', object);
        const enum err e = store_get(v, STORE_OBJECTS, bytes_of(key, sizeof(key)), &value);
        if ((e == ERR_OK) != sim_model_has(object, *out)) {
            sim_violation("m%u at %llu: object %u is %s", m->slot, (unsigned long long)*out, object,
                          e == ERR_OK ? "there and should not be" : "not there");
        }
    }
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct attempt *a = arg;
    struct outcome o = { 0 };
    if (e == ERR_OK && index < a->asked.want) {
        sim_violation("waiting for %llu ended at %llu", (unsigned long long)a->asked.want,
                      (unsigned long long)index);
    }
    if (e == ERR_OK) {
        check_view(sim.cur, index, &o.index);
    }
    answer(a, e, &o);
}

static void on_read(struct sim_member *m, void *arg)
{
    struct attempt *a = arg;
    const enum err e = replica_wait_visible(m->replica, a->asked.want, WAIT_MS, on_visible, a);
    if (e != ERR_OK) {
        answer(a, e, NULL);
    }
}

/* -- sending ----------------------------------------------------------------------------------- */

static struct sim_member *choose(bool leader)
{
    struct sim_member *m = &sim.member[all.hint];
    if (leader && m->up && sim_with_probability(700)) {
        return m;
    }
    for (unsigned i = 0; i < 20; i++) {
        m = &sim.member[sim_random_between(0, SIM_SLOTS - 1)];
        if (m->up) {
            return m;
        }
    }
    return NULL;
}

static sim_event_cb handler_of(enum kind kind)
{
    switch (kind) {
        case BARRIER: return on_barrier_asked;
        case READ: return on_read;
        case IDLE:
        case COMPARE:
        case CREATE:
        case UPDATE:
        case DESTROY:
        case CHANGE:
        case RESERVE:
        case RESOLVE:
        default: return on_proposal;
    }
}

static void deliver(struct attempt *a, struct sim_member *m, uint64_t delay)
{
    if (m != NULL && m->up) {
        sim_after(delay, 'q', m, handler_of(a->asked.kind), a);
    }
}

static void try(struct client *c)
{
    struct attempt *a = sim_alloc(sizeof(*a));
    c->serial++;
    *a = (struct attempt){ .client = c, .asked = *c };
    if (c->kind == CREATE) {
        a->object = ++all.objects;
        if (a->object >= SIM_OBJECTS - 1) {
            sim_violation("more objects than the simulator holds");
        }
    }
    if (c->kind < BARRIER && sim_strikes(FAULT_LATE_COPY, 120)) {
        a->copied = true;
        deliver(a, choose(false), sim_random_between(1, 15000) * SIM_MS);
    }
    const bool revokes = c->kind == UPDATE || c->kind == DESTROY || c->kind == CHANGE;
    a->forwarded = c->kind < BARRIER && sim_with_probability(300);
    deliver(a, choose(c->kind != READ && !a->forwarded), sim_random_between(100, 2000));
    sim_after((revokes ? REVOKE_MS : ATTEMPT_MS) * (uint64_t)SIM_MS, 'b', NULL, on_retry, a);
}

static void begin_read(struct client *c, uint64_t want)
{
    c->kind = READ;
    c->want = want;
    try(c);
}

static void begin(struct client *c)
{
    const uint64_t dice = sim_random_between(0, 99);
    const bool some = c->mine_count > 0;
    struct mine *x = some ? &c->mine[sim_random_between(0, c->mine_count - 1)] : NULL;
    if (all.closing) {
        return;
    }
    if (dice < 15) {
        c->login = ++all.logins;
        c->right = sim_with_probability(500);
        ask(c, RESERVE);
    } else if (dice < 25) {
        ask(c, BARRIER);
    } else if (dice < 32) {
        c->begun = sim.now;
        begin_read(c, c->seen);
    } else if (dice < 34) {
        c->right = sim_with_probability(300);
        ask(c, CHANGE);
    } else if (dice < 60 || !some) {
        ask(c, CREATE);
    } else {
        c->object = x->object;
        c->generation =
            x->generation +
            (sim_with_probability(100) ? 0 : 1); /* sometimes stale, which must be refused */
        ask(c, dice < 80 ? UPDATE : DESTROY);
    }
}

void sim_clients_start(void)
{
    for (unsigned i = 0; i < CLIENTS; i++) {
        all.client[i].number = i;
        sim_after(sim_random_between(1, 1500) * SIM_MS, 'b', NULL, on_begin, &all.client[i]);
    }
}

void sim_clients_close(void)
{
    all.closing = true;
}

bool sim_clients_idle(void)
{
    for (unsigned i = 0; i < CLIENTS; i++) {
        if (all.client[i].kind != IDLE) {
            return false;
        }
    }
    return true;
}

void sim_clients_late(char *text, size_t size)
{
    for (unsigned i = 0; i < CLIENTS; i++) {
        const struct client *c = &all.client[i];
        if (c->kind != IDLE) {
            (void)snprintf(text, size, "client %u, kind %d, request %u, since %.3f", i,
                           (int)c->kind, c->request, (double)c->begun / SIM_S);
        }
    }
}

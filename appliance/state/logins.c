/* SPDX-License-Identifier: Apache-2.0 */
/* The login queue: one list in arrival order, including the logins that hold a reservation. It
 * contains only logins in progress, so scanning it is cheap. Loop thread. */
#include "appliance/state/logins.h"
#include "appliance/limits.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct logins_client {
    struct logins_client *next;
    uint8_t spki_hash[X509_SPKI_HASH];
    unsigned turns;     /* this client's queued logins; it is freed at 0 */
    unsigned seen;      /* how many of them `choose` has passed so far */
    uint64_t last_turn; /* sequence number of this client's latest turn */
};

struct logins {
    struct logins_turn *first, **end;
    struct logins_client *clients;
    unsigned waiting;
    unsigned rounds[2]; /* the roles with a login in progress, indexed by `fast` */
    uint64_t turns;
};

enum err logins_open(struct logins **out)
{
    struct logins *l = calloc(1, sizeof *l);
    if (l == NULL) {
        return ERR_NOMEM;
    }
    l->end = &l->first;
    *out = l;
    return ERR_OK;
}

/* -- clients --------------------------------------------------------------------------- */

static struct logins_client *client_of(struct logins *l, const uint8_t spki_hash[X509_SPKI_HASH])
{
    struct logins_client *c = l->clients;
    while (c != NULL && memcmp(c->spki_hash, spki_hash, X509_SPKI_HASH) != 0) {
        c = c->next;
    }
    if (c == NULL) {
        c = calloc(1, sizeof *c);
        if (c != NULL) {
            memcpy(c->spki_hash, spki_hash, X509_SPKI_HASH);
            c->next = l->clients;
            l->clients = c;
        }
    }
    return c;
}

static void leave_client(struct logins *l, struct logins_client *c)
{
    struct logins_client **at = &l->clients;
    if (--c->turns > 0) {
        return;
    }
    while (*at != c) {
        at = &(*at)->next;
    }
    *at = c->next;
    free(c);
}

/* -- the queue -- */

static bool same(const struct logins_turn *a, const struct logins_turn *b)
{
    return a->role == b->role && memcmp(a->keyring_id, b->keyring_id, ID_SIZE) == 0;
}

static bool held(const struct logins *l, const struct logins_turn *t)
{
    for (const struct logins_turn *at = l->first; at != NULL; at = at->next) {
        if (at->holding && same(at, t)) {
            return true;
        }
    }
    return false;
}

static void take_out(struct logins *l, struct logins_turn *t)
{
    struct logins_turn **at = &l->first;
    while (*at != t) {
        assert(*at != NULL);
        at = &(*at)->next;
    }
    *at = t->next;
    if (l->end == &t->next) {
        l->end = at;
    }
    if (!t->holding) {
        l->waiting--;
    }
    t->next = NULL;
    leave_client(l, t->who);
}

static bool has_round(const struct logins *l, bool fast)
{
    return l->rounds[fast] < (fast ? LIMIT_LOGIN_FAST_ROUNDS : LIMIT_LOGIN_ROUNDS);
}

static bool may_start(const struct logins *l, const struct logins_turn *t)
{
    return has_round(l, t->fast) && !held(l, t);
}

/* Whether t may take over the reservation of `holder` or, if that is NULL, start a new round. */
static bool may_have(const struct logins *l,
                     const struct logins_turn *t,
                     const struct logins_turn *holder)
{
    return !t->holding && (holder != NULL ? t->joins && same(t, holder) : may_start(l, t));
}

/* Picks the next login fairly: every client's first comes before any client's second. Ties go to
 * the client that was served longest ago. */
static struct logins_turn *choose(struct logins *l, const struct logins_turn *holder)
{
    struct logins_turn *best = NULL;
    unsigned best_rank = 0; /* position of `best` among its client's logins */
    for (struct logins_client *c = l->clients; c != NULL; c = c->next) {
        c->seen = 0;
    }
    for (struct logins_turn *at = l->first; at != NULL; at = at->next) {
        const unsigned before = at->who->seen++;
        const bool sooner = best == NULL || before < best_rank ||
                            (before == best_rank && at->who->last_turn < best->who->last_turn);
        if (sooner && may_have(l, at, holder)) {
            best_rank = before;
            best = at;
        }
    }
    return best;
}

static void hold(struct logins *l, struct logins_turn *t)
{
    t->holding = true;
    t->who->last_turn = ++l->turns;
    l->waiting--;
}

/* Starts rounds up to the limit. Rescans the queue each time, because callbacks may change it. */
static void give_turns(struct logins *l)
{
    struct logins_turn *t = NULL;
    while (l->waiting > 0 && (t = choose(l, NULL)) != NULL) {
        hold(l, t);
        l->rounds[t->fast]++;
        t->cb(t->arg, ERR_OK);
    }
}

/* -- entering and leaving -- */

/* Makes space in a full queue by evicting the newest login of the client with the most. Returns
 * false if that client has at most one more than `who`. */
static bool make_space(struct logins *l, const struct logins_client *who)
{
    struct logins_turn *last = NULL;
    for (struct logins_turn *at = l->first; at != NULL; at = at->next) {
        if (!at->holding && (last == NULL || at->who->turns >= last->who->turns)) {
            last = at;
        }
    }
    if (last == NULL || last->who->turns <= who->turns + 1) {
        return false;
    }
    take_out(l, last);
    last->cb(last->arg, ERR_BUSY);
    return true;
}

enum err logins_enter(struct logins *l, struct logins_turn *t)
{
    struct logins_client *who = client_of(l, t->client);
    assert(t->cb != NULL);
    if (who == NULL) {
        return ERR_NOMEM;
    }
    who->turns++;
    if (!may_start(l, t) && l->waiting >= LIMIT_LOGIN_WAITING && !make_space(l, who)) {
        leave_client(l, who);
        return ERR_BUSY;
    }
    t->who = who;
    t->next = NULL;
    t->holding = false;
    *l->end = t;
    l->end = &t->next;
    l->waiting++;
    give_turns(l);
    return ERR_OK;
}

struct logins_turn *logins_next(struct logins *l, const struct logins_turn *t)
{
    assert(t->holding);
    struct logins_turn *next = choose(l, t);
    if (next != NULL) {
        next->fast = t->fast; /* a round stays what it was, even if the password has changed */
        hold(l, next);
    }
    return next;
}

void logins_leave(struct logins *l, struct logins_turn *t)
{
    assert(t->holding);
    take_out(l, t);
    t->holding = false;
    if (!held(l, t)) {
        l->rounds[t->fast]--;
    }
    give_turns(l);
}

static void fail_due(struct logins *l, uint64_t now_ms, enum err e)
{
    struct logins_turn *at = l->first;
    while (at != NULL) {
        struct logins_turn *next = at->next;
        if (!at->holding && now_ms >= at->deadline_ms) {
            take_out(l, at);
            at->cb(at->arg, e);
            next = l->first; /* the callback may have changed the list */
        }
        at = next;
    }
}

void logins_sweep(struct logins *l, uint64_t now_ms)
{
    fail_due(l, now_ms, ERR_TIMEOUT);
}

void logins_fail_waiting(struct logins *l, enum err e)
{
    fail_due(l, UINT64_MAX, e);
}

unsigned logins_waiting(const struct logins *l)
{
    return l->waiting;
}

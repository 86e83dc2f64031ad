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
    unsigned turns; /* in the list; with the last it goes */
    unsigned seen;  /* of them, in the walk under way */
    uint64_t had;   /* order of the last turn that it had */
};

struct logins {
    struct logins_turn *first, **end;
    struct logins_client *clients;
    unsigned waiting, rounds; /* rounds: roles that somebody holds */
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

void logins_close(struct logins *l)
{
    while (l != NULL && l->clients != NULL) {
        struct logins_client *c = l->clients;
        l->clients = c->next;
        free(c);
    }
    free(l);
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

/* -- the list --------------------------------------------------------------------------- */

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
    l->waiting -= t->holding ? 0 : 1;
    t->next = NULL;
    leave_client(l, t->who);
}

/* May have the next free turn, or where `of` is given the reservation that it holds. */
static bool may_have(const struct logins *l,
                     const struct logins_turn *t,
                     const struct logins_turn *of)
{
    return !t->holding && (of != NULL ? t->joins && same(t, of) : !held(l, t));
}

/* Each client's first turn comes before anybody's second, and so on; of equals, who has had
 * none for longest. */
static struct logins_turn *choose(struct logins *l, const struct logins_turn *of)
{
    struct logins_turn *best = NULL;
    unsigned least = 0; /* before the best one */
    for (struct logins_client *c = l->clients; c != NULL; c = c->next) {
        c->seen = 0;
    }
    for (struct logins_turn *at = l->first; at != NULL; at = at->next) {
        const unsigned before = at->who->seen++;
        const bool sooner =
            best == NULL || before < least || (before == least && at->who->had < best->who->had);
        if (sooner && may_have(l, at, of)) {
            least = before;
            best = at;
        }
    }
    return best;
}

static void hold(struct logins *l, struct logins_turn *t)
{
    t->holding = true;
    t->who->had = ++l->turns;
    l->waiting--;
}

/* The callbacks may change the list. */
static void give_turns(struct logins *l)
{
    struct logins_turn *t = NULL;
    while (l->waiting > 0 && l->rounds < LIMIT_LOGIN_ROUNDS && (t = choose(l, NULL)) != NULL) {
        hold(l, t);
        l->rounds++;
        t->cb(t->arg, ERR_OK);
    }
}

/* -- turns ------------------------------------------------------------------------------- */

/* The queue is full: the last one of the client that has the most in it goes, unless that is
 * who comes. */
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
    const bool waits = held(l, t) || l->rounds >= LIMIT_LOGIN_ROUNDS;
    if (waits && l->waiting >= LIMIT_LOGIN_WAITING && !make_space(l, who)) {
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
        hold(l, next);
    }
    return next;
}

void logins_leave(struct logins *l, struct logins_turn *t)
{
    assert(t->holding);
    take_out(l, t);
    t->holding = false;
    l->rounds -= held(l, t) ? 0 : 1;
    give_turns(l);
}

void logins_sweep(struct logins *l, uint64_t now_ms)
{
    struct logins_turn *at = l->first;
    while (at != NULL) {
        struct logins_turn *next = at->next;
        if (!at->holding && now_ms >= at->deadline_ms) {
            take_out(l, at);
            at->cb(at->arg, ERR_TIMEOUT);
            next = l->first; /* the callback may have changed the list */
        }
        at = next;
    }
}

unsigned logins_waiting(const struct logins *l)
{
    return l->waiting;
}

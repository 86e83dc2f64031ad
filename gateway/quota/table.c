/* SPDX-License-Identifier: Apache-2.0 */
/* An allowance is a token bucket that is kept as the time at which it is full again, so that no
 * timer refills it, and a full one needs no memory. */
#include "gateway/quota/table.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/random.h"

#define SECOND_NS UINT64_C(1000000000)

struct allowance {
    uint64_t full_ns, blocked_ns;
};

struct quota {
    struct quota_rule rule;
    uint64_t serial;  /* new with each change, which abandons the slots of its addresses */
    uint64_t cost_ns; /* the time that refills one request */
    struct allowance shared;
    uint64_t admitted, refused;
};

struct slot {
    uint64_t serial, address;
    struct allowance allowance;
};

struct quota_table {
    pthread_mutex_t lock;
    size_t size;
    atomic_bool in_use; /* unlike `size`, it stays set while the only quota is replaced */
    uint64_t serial;
    uint64_t multiplier; /* random, so that nobody can aim at another address's slots */
    struct quota *by_name[LIMIT_QUOTAS], *by_scope[LIMIT_QUOTAS];
    unsigned lengths[LIMIT_QUOTA_PATH + 2]; /* the number of path quotas by their prefix's length */
    struct slot slots[LIMIT_QUOTA_ADDRESSES];
};

enum err quota_table_open(struct quota_table **out)
{
    struct quota_table *t = calloc(1, sizeof(*t));
    REQUIRE(t != NULL, ERR_NOMEM);
    (void)pthread_mutex_init(&t->lock, NULL);
    random_fill(random_system(), &t->multiplier, sizeof(t->multiplier));
    t->multiplier |= 1;
    *out = t;
    return ERR_OK;
}

void quota_table_close(struct quota_table *t)
{
    for (size_t i = 0; i < t->size; i++) {
        free(t->by_name[i]);
    }
    (void)pthread_mutex_destroy(&t->lock);
    free(t);
}

bool quota_table_is_empty(const struct quota_table *t)
{
    return !t->in_use;
}

/* -- the two indexes -------------------------------------------------------------------- */

/* Returns the position of the first quota whose name is not below this one. */
static size_t name_position(const struct quota_table *t, const char *name)
{
    size_t low = 0;
    for (size_t high = t->size; low < high;) {
        const size_t middle = (low + high) / 2;
        if (strcmp(t->by_name[middle]->rule.name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct quota *named(const struct quota_table *t, const char *name)
{
    const size_t at = name_position(t, name);
    if (at == t->size || strcmp(t->by_name[at]->rule.name, name) != 0) {
        return NULL;
    }
    return t->by_name[at];
}

static int compare_scope(const struct quota *q, uint64_t role, const char *prefix)
{
    if (q->rule.role != role) {
        return q->rule.role < role ? -1 : 1;
    }
    return strcmp(q->rule.prefix, prefix);
}

/* Two gateways may accept quotas for the same requests at once. The stricter one comes first. */
static size_t scope_position(const struct quota_table *t,
                             uint64_t role,
                             const char *prefix,
                             uint64_t cost_ns)
{
    size_t low = 0;
    for (size_t high = t->size; low < high;) {
        const size_t middle = (low + high) / 2;
        const int order = compare_scope(t->by_scope[middle], role, prefix);
        if (order < 0 || (order == 0 && t->by_scope[middle]->cost_ns > cost_ns)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct quota *scoped(const struct quota_table *t, uint64_t role, const char *prefix)
{
    const size_t at = scope_position(t, role, prefix, UINT64_MAX);
    if (at == t->size || compare_scope(t->by_scope[at], role, prefix) != 0) {
        return NULL;
    }
    return t->by_scope[at];
}

static void insert_at(struct quota **index, size_t size, size_t at, struct quota *q)
{
    memmove(index + at + 1, index + at, (size - at) * sizeof(struct quota *));
    index[at] = q;
}

static void remove_from(struct quota **index, size_t size, const struct quota *q)
{
    size_t at = 0;
    while (index[at] != q) {
        at++;
    }
    memmove(index + at, index + at + 1, (size - at - 1) * sizeof(struct quota *));
}

static void detach(struct quota_table *t, const struct quota *q)
{
    remove_from(t->by_name, t->size, q);
    remove_from(t->by_scope, t->size, q);
    t->lengths[strlen(q->rule.prefix)] -= q->rule.role == 0;
    t->size--;
}

static enum err set(struct quota_table *t, const struct quota_rule *rule)
{
    struct quota *q = named(t, rule->name);
    if (q != NULL) {
        detach(t, q);
    } else {
        REQUIRE(t->size < LIMIT_QUOTAS, ERR_FULL);
        q = calloc(1, sizeof(*q));
        REQUIRE(q != NULL, ERR_NOMEM);
    }
    q->rule = *rule;
    q->serial = ++t->serial;
    q->cost_ns = (uint64_t)((double)(rule->interval_s * SECOND_NS) / rule->rate);
    q->shared = (struct allowance){ 0 };
    insert_at(t->by_name, t->size, name_position(t, rule->name), q);
    insert_at(t->by_scope, t->size, scope_position(t, rule->role, rule->prefix, q->cost_ns), q);
    t->lengths[strlen(rule->prefix)] += rule->role == 0;
    t->size++;
    t->in_use = true;
    return ERR_OK;
}

enum err quota_table_set(struct quota_table *t, const struct quota_rule *rule)
{
    (void)pthread_mutex_lock(&t->lock);
    const enum err e = set(t, rule);
    (void)pthread_mutex_unlock(&t->lock);
    return e;
}

void quota_table_remove(struct quota_table *t, const char *name)
{
    (void)pthread_mutex_lock(&t->lock);
    struct quota *q = named(t, name);
    if (q != NULL) {
        detach(t, q);
    }
    t->in_use = t->size > 0;
    (void)pthread_mutex_unlock(&t->lock);
    free(q);
}

enum err quota_table_check(struct quota_table *t,
                           const struct quota_rule *rule,
                           char other[LIMIT_QUOTA_NAME + 1])
{
    enum err e = ERR_OK;
    (void)pthread_mutex_lock(&t->lock);
    const struct quota *own = named(t, rule->name), *rival = scoped(t, rule->role, rule->prefix);
    if (rival != NULL && rival != own) {
        memcpy(other, rival->rule.name, sizeof(rival->rule.name));
        e = ERR_EXISTS;
    } else if (own == NULL && t->size == LIMIT_QUOTAS) {
        e = ERR_FULL;
    }
    (void)pthread_mutex_unlock(&t->lock);
    return e;
}

void quota_table_each(struct quota_table *t, quota_counters_cb cb, void *arg)
{
    (void)pthread_mutex_lock(&t->lock);
    for (size_t i = 0; i < t->size; i++) {
        cb(arg, t->by_name[i]->rule.name, t->by_name[i]->admitted, t->by_name[i]->refused);
    }
    (void)pthread_mutex_unlock(&t->lock);
}

/* -- requests --------------------------------------------------------------------------- */

static struct quota *quota_of(const struct quota_table *t, const struct quota_request *r)
{
    char prefix[LIMIT_QUOTA_PATH + 2];
    struct quota *q = NULL;
    if (r->role != 0) {
        q = scoped(t, r->role, "");
    }
    if (q != NULL || r->path == NULL) {
        return q;
    }
    const size_t size = strnlen(r->path, LIMIT_QUOTA_PATH + 1);
    memcpy(prefix, r->path, size);
    prefix[size] = '/';
    for (size_t end = size + 1 + (size <= LIMIT_QUOTA_PATH); q == NULL && end-- > 0;) {
        if (t->lengths[end] != 0) {
            prefix[end] = '\0';
            q = scoped(t, 0, prefix);
        }
    }
    return q;
}

/* Returns NULL if all slots of the address are in use. Evicting one would reset its limit. */
static struct allowance *allowance_of(struct quota_table *t,
                                      const struct quota *q,
                                      const struct quota_request *r)
{
    const uint64_t mixed = (r->address + q->serial * t->multiplier) * t->multiplier;
    const uint64_t first = ((mixed ^ mixed >> 32) * t->multiplier) >> 32;
    struct slot *unused = NULL;
    for (uint64_t i = first; i < first + LIMIT_QUOTA_WAYS; i++) {
        struct slot *s = &t->slots[i % LIMIT_QUOTA_ADDRESSES];
        if (s->serial == q->serial && s->address == r->address) {
            return &s->allowance;
        }
        if (unused == NULL && s->allowance.full_ns <= r->now_ns &&
            s->allowance.blocked_ns <= r->now_ns) {
            unused = s;
        }
    }
    if (unused == NULL) {
        return NULL;
    }
    *unused = (struct slot){ .serial = q->serial, .address = r->address };
    return &unused->allowance;
}

/* Returns the time until a request is admitted, or 0 if this one is. */
static uint64_t charge(const struct quota *q, struct allowance *a, const struct quota_request *r)
{
    const uint64_t interval_ns = q->rule.interval_s * SECOND_NS;
    const uint64_t burst_ns = interval_ns > q->cost_ns ? interval_ns - q->cost_ns : 0;
    const uint64_t owed_ns = a->full_ns > r->now_ns ? a->full_ns - r->now_ns : 0;
    const uint64_t short_ns = owed_ns > burst_ns ? owed_ns - burst_ns : 0;
    if (short_ns > 0 && q->rule.block_s > 0 && a->blocked_ns <= r->now_ns) {
        a->blocked_ns = r->now_ns + q->rule.block_s * SECOND_NS;
    }
    if (a->blocked_ns > r->now_ns + short_ns) {
        return a->blocked_ns - r->now_ns;
    }
    if (short_ns == 0 && !r->preview) {
        a->full_ns = r->now_ns + owed_ns + q->cost_ns;
    }
    return short_ns;
}

static void admit(struct quota_table *t,
                  struct quota *q,
                  const struct quota_request *r,
                  struct quota_verdict *out)
{
    struct allowance *a = &q->shared;
    if (q->rule.by_address) {
        a = allowance_of(t, q, r);
    }
    out->crowded = a == NULL;
    out->wait_s = (charge(q, a == NULL ? &q->shared : a, r) + SECOND_NS - 1) / SECOND_NS;
    if (out->wait_s > 0) {
        memcpy(out->name, q->rule.name, sizeof(out->name));
        q->refused++;
    } else if (!r->preview) {
        q->admitted++;
    }
}

void quota_table_admit(struct quota_table *t,
                       const struct quota_request *r,
                       struct quota_verdict *out)
{
    *out = (struct quota_verdict){ .wait_s = 0 };
    (void)pthread_mutex_lock(&t->lock);
    struct quota *q = quota_of(t, r);
    if (q != NULL) {
        admit(t, q, r, out);
    }
    (void)pthread_mutex_unlock(&t->lock);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Functions that let a test script and query a fake member. */
#include <unistd.h>

#include "tests/lib/fake/fake_cluster.h"

void fake_cluster_script(struct fake_cluster *c,
                         unsigned member,
                         unsigned type,
                         enum fake_fault fault,
                         enum err error,
                         unsigned times)
{
    (void)pthread_mutex_lock(&c->mutex);
    c->member[member].script[type] = (struct fake_script){ fault, error, times };
    (void)pthread_mutex_unlock(&c->mutex);
}

void fake_cluster_script_all(
    struct fake_cluster *c, unsigned type, enum fake_fault fault, enum err error, unsigned times)
{
    for (unsigned i = 0; i < c->count; i++) {
        fake_cluster_script(c, i, type, fault, error, times);
    }
}

void fake_cluster_script_first(struct fake_cluster *c, unsigned type, enum fake_fault fault)
{
    (void)pthread_mutex_lock(&c->mutex);
    c->first = (struct fake_first){ .type = type, .fault = fault, .member = FAKE_MEMBERS };
    (void)pthread_mutex_unlock(&c->mutex);
}

unsigned fake_cluster_first(struct fake_cluster *c)
{
    (void)pthread_mutex_lock(&c->mutex);
    const unsigned member = c->first.member;
    (void)pthread_mutex_unlock(&c->mutex);
    return member;
}

/* Sleeps for a millisecond. Returns false once the sleeps add up to ten seconds. */
static bool nap(unsigned *naps)
{
    (void)usleep(1000);
    return ++*naps < 10000;
}

bool fake_cluster_await(struct fake_cluster *c, unsigned member, unsigned type, unsigned answers)
{
    const unsigned *answered = &c->member[member].answered[type];
    unsigned naps = 0;
    while (__atomic_load_n(answered, __ATOMIC_ACQUIRE) < answers && nap(&naps)) {
    }
    return __atomic_load_n(answered, __ATOMIC_ACQUIRE) >= answers;
}

unsigned fake_cluster_seen(struct fake_cluster *c, unsigned member, unsigned type)
{
    (void)pthread_mutex_lock(&c->mutex);
    const unsigned seen = c->member[member].seen[type];
    (void)pthread_mutex_unlock(&c->mutex);
    return seen;
}

unsigned fake_cluster_seen_all(struct fake_cluster *c, unsigned type)
{
    unsigned sum = 0;
    for (unsigned i = 0; i < c->count; i++) {
        sum += fake_cluster_seen(c, i, type);
    }
    return sum;
}

bool fake_cluster_await_seen(struct fake_cluster *c, unsigned type)
{
    unsigned naps = 0;
    while (fake_cluster_seen_all(c, type) == 0 && nap(&naps)) {
    }
    return fake_cluster_seen_all(c, type) > 0;
}

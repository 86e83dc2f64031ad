/* SPDX-License-Identifier: Apache-2.0 */
/* What a test tells a fake member to do, and what it asks of it. */
#include <unistd.h>

#include "tests/lib/fake/fake_cluster.h"

void fake_cluster_script(struct fake_cluster *c, unsigned member, unsigned type, enum fake_fault fault, enum err error, unsigned times)
{
    (void)pthread_mutex_lock(&c->mutex);
    c->member[member].script[type] = (struct fake_script){ fault, error, times };
    (void)pthread_mutex_unlock(&c->mutex);
}

void fake_cluster_script_all(struct fake_cluster *c, unsigned type, enum fake_fault fault, enum err error, unsigned times)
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

bool fake_cluster_await(struct fake_cluster *c, unsigned member, unsigned type, unsigned answers)
{
    for (unsigned i = 0; i < 10000; i++) {
        if (__atomic_load_n(&c->member[member].answered[type], __ATOMIC_ACQUIRE) >= answers) {
            return true;
        }
        (void)usleep(1000);
    }
    return false;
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
    for (unsigned i = 0; i < 10000; i++) {
        if (fake_cluster_seen_all(c, type) > 0) {
            return true;
        }
        (void)usleep(1000);
    }
    return false;
}

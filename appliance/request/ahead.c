/* SPDX-License-Identifier: Apache-2.0 */
/* Counts, per client, the requests that wait for this member to catch up. Loop thread. */
#include "appliance/request/ahead.h"

#include <assert.h>
#include <stdlib.h>

#include "base/limits.h"

#define MAX_PER_CLIENT (LIMIT_INDEX_WAITERS / LIMIT_CLIENT_SHARE)
#define MAX_TOTAL (LIMIT_INDEX_WAITERS - MAX_PER_CLIENT)

struct ahead_client {
    struct ahead_client *next;
    uint64_t share;
    unsigned waiting; /* never 0: the entry is freed with its last wait */
};

static struct ahead_client **find(struct ahead *a, uint64_t share)
{
    struct ahead_client **at = &a->bucket[share / 2 % AHEAD_BUCKETS]; /* share ids are always odd */
    while (*at != NULL && (*at)->share != share) {
        at = &(*at)->next;
    }
    return at;
}

enum err ahead_begin(struct ahead *a, uint64_t share)
{
    struct ahead_client **at = find(a, share);
    if (a->waiting >= MAX_TOTAL || (*at != NULL && (*at)->waiting >= MAX_PER_CLIENT)) {
        return ERR_LAGGING;
    }
    if (*at == NULL) {
        *at = calloc(1, sizeof **at);
        if (*at == NULL) {
            return ERR_NOMEM;
        }
        (*at)->share = share;
    }
    (*at)->waiting++;
    a->waiting++;
    return ERR_OK;
}

void ahead_end(struct ahead *a, uint64_t share)
{
    struct ahead_client **at = find(a, share);
    struct ahead_client *c = *at;
    assert(c != NULL && a->waiting > 0);
    a->waiting--;
    if (--c->waiting == 0) {
        *at = c->next;
        free(c);
    }
}

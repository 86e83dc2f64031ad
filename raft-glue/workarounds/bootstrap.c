/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workaround for bootstrapping a log (B19). libraft writes the first configuration to
 * disk itself, followed by up to seven bytes of uninitialized heap. It is therefore given a zeroing
 * allocator for that call, and frees everything that it allocates before returning. */
#include "raft-glue/workarounds/bootstrap.h"

#include <stdlib.h>
#include <string.h>

static void *heap_malloc(void *data, size_t size)
{
    (void)data;
    return calloc(1, size);
}

static void *heap_calloc(void *data, size_t count, size_t size)
{
    (void)data;
    return calloc(count, size);
}

static void *heap_realloc(void *data, void *p, size_t size)
{
    (void)data;
    return realloc(p, size);
}

static void *heap_aligned_alloc(void *data, size_t alignment, size_t size)
{
    (void)data;
    void *p = aligned_alloc(alignment, size);
    if (p == NULL) {
        return NULL;
    }
    return memset(p, 0, size);
}

static void heap_free(void *data, void *p)
{
    (void)data;
    free(p);
}

static void heap_aligned_free(void *data, size_t alignment, void *p)
{
    (void)data;
    (void)alignment;
    free(p);
}

static int bootstrap(struct raft *raft, raft_id id, const char *address)
{
    struct raft_configuration c;
    raft_configuration_init(&c);
    int rc = raft_configuration_add(&c, id, address, RAFT_VOTER);
    if (rc == 0) {
        rc = raft_bootstrap(raft, &c);
    }
    raft_configuration_close(&c);
    return rc;
}

int bootstrap_alone(struct raft *raft, raft_id id, const char *address, bool clean)
{
    static struct raft_heap zeroed = {
        NULL,         heap_malloc,        heap_free,        heap_calloc,
        heap_realloc, heap_aligned_alloc, heap_aligned_free
    };
    if (!clean) {
        return bootstrap(raft, id, address);
    }
    raft_heap_set(&zeroed);
    const int rc = bootstrap(raft, id, address);
    raft_heap_set_default();
    return rc;
}

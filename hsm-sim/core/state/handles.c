/* SPDX-License-Identifier: Apache-2.0 */
/* The table of handles: an open-addressing hash table of pointers (linear probing with
 * backward-shift deletion) and a list ordered by last use. Key manager thread. */
#include "hsm-sim/core/state/handles.h"
#include "hsm-sim/limits.h"

#include <assert.h>
#include <stdlib.h>

#define SLOTS (2u * LIMIT_HANDLES)

_Static_assert((SLOTS & (SLOTS - 1)) == 0, "places are masked");

struct keymgr_handles {
    unsigned count;
    struct keymgr_handle *newest, *oldest;
    struct keymgr_handle *slot[SLOTS];
};

static unsigned hash_slot(uint64_t id)
{
    return (unsigned)(id & (SLOTS - 1));
}

static unsigned find_slot(const struct keymgr_handles *h, uint64_t id)
{
    unsigned at = hash_slot(id);
    while (h->slot[at] != NULL && h->slot[at]->id != id) {
        at = (at + 1) & (SLOTS - 1);
    }
    return at;
}

static void unlink_handle(struct keymgr_handles *h, struct keymgr_handle *x)
{
    *(x->newer != NULL ? &x->newer->older : &h->newest) = x->older;
    *(x->older != NULL ? &x->older->newer : &h->oldest) = x->newer;
    x->newer = NULL;
    x->older = NULL;
}

static void link_newest(struct keymgr_handles *h, struct keymgr_handle *x)
{
    x->older = h->newest;
    *(h->newest != NULL ? &h->newest->newer : &h->oldest) = x;
    h->newest = x;
}

enum err keymgr_handles_open(struct keymgr_handles **out)
{
    struct keymgr_handles *h = calloc(1, sizeof *h);
    if (h == NULL) {
        return ERR_NOMEM;
    }
    *out = h;
    return ERR_OK;
}

void keymgr_handles_clear(struct keymgr_handles *h)
{
    while (h->oldest != NULL) {
        keymgr_handles_drop(h, h->oldest);
    }
}

void keymgr_handles_close(struct keymgr_handles *h)
{
    if (h != NULL) {
        keymgr_handles_clear(h);
        free(h);
    }
}

enum err keymgr_handles_add(struct keymgr_handles *h,
                            const struct keymgr_handle *from,
                            uint64_t now_ms,
                            struct keymgr_handle **out)
{
    if (h->count >= LIMIT_HANDLES) {
        keymgr_handles_drop(h, h->oldest);
    }
    struct keymgr_handle *x = malloc(sizeof *x);
    if (x == NULL) {
        return ERR_NOMEM;
    }
    *x = *from;
    x->newer = NULL;
    x->older = NULL;
    x->used_ms = now_ms;
    do {
        enum err e = crypt_random(&x->id, sizeof x->id);
        if (e != ERR_OK) {
            bytes_wipe(x, sizeof *x);
            free(x);
            return e;
        }
    } while (x->id == 0 || h->slot[find_slot(h, x->id)] != NULL);
    h->slot[find_slot(h, x->id)] = x;
    link_newest(h, x);
    h->count++;
    *out = x;
    return ERR_OK;
}

struct keymgr_handle *keymgr_handles_find(struct keymgr_handles *h, uint64_t id, uint64_t now_ms)
{
    struct keymgr_handle *x = NULL;
    if (id != 0) {
        x = h->slot[find_slot(h, id)];
    }
    if (x != NULL) {
        unlink_handle(h, x);
        link_newest(h, x);
        if (!x->admin) {
            x->used_ms = now_ms;
        }
    }
    return x;
}

void keymgr_handles_drop(struct keymgr_handles *h, struct keymgr_handle *handle)
{
    unsigned hole = find_slot(h, handle->id);
    assert(h->slot[hole] == handle);
    h->slot[hole] = NULL;
    /* Shifts back the entries whose probe sequence passes through the hole. */
    for (unsigned at = (hole + 1) & (SLOTS - 1); h->slot[at] != NULL; at = (at + 1) & (SLOTS - 1)) {
        unsigned preferred = hash_slot(h->slot[at]->id);
        if (((at - preferred) & (SLOTS - 1)) >= ((at - hole) & (SLOTS - 1))) {
            h->slot[hole] = h->slot[at];
            h->slot[at] = NULL;
            hole = at;
        }
    }
    unlink_handle(h, handle);
    h->count--;
    secret_drop(&handle->channel);
    bytes_wipe(handle, sizeof *handle);
    free(handle);
}

static bool is_of_keyring(const struct keymgr_handle *x, const uint8_t keyring_id[ID_SIZE])
{
    return !x->admin && id_equal(x->ticket.keyring_id, keyring_id);
}

void keymgr_handles_end_epoch(struct keymgr_handles *h,
                              const uint8_t keyring_id[ID_SIZE],
                              uint64_t epoch)
{
    struct keymgr_handle *next = NULL;
    for (struct keymgr_handle *x = h->newest; x != NULL; x = next) {
        next = x->older;
        if (x->role != 0 && x->ticket.epoch < epoch && is_of_keyring(x, keyring_id)) {
            keymgr_handles_drop(h, x);
        }
    }
}

void keymgr_handles_end_roles(struct keymgr_handles *h,
                              const uint8_t keyring_id[ID_SIZE],
                              keymgr_handles_keep_cb keep,
                              const void *arg)
{
    struct keymgr_handle *next = NULL;
    for (struct keymgr_handle *x = h->newest; x != NULL; x = next) {
        next = x->older;
        if (x->role != 0 && is_of_keyring(x, keyring_id) && !keep(arg, x)) {
            keymgr_handles_drop(h, x);
        }
    }
}

void keymgr_handles_end_admin(struct keymgr_handles *h, uint32_t roles)
{
    struct keymgr_handle *next = NULL;
    for (struct keymgr_handle *x = h->newest; x != NULL; x = next) {
        next = x->older;
        if (x->admin && (roles & UINT32_C(1) << x->role) != 0) {
            keymgr_handles_drop(h, x);
        }
    }
}

void keymgr_handles_set_policies(struct keymgr_handles *h,
                                 const uint8_t keyring_id[ID_SIZE],
                                 uint64_t policies,
                                 uint32_t annex)
{
    for (struct keymgr_handle *x = h->newest; x != NULL; x = x->older) {
        if (is_of_keyring(x, keyring_id)) {
            x->policies = policies;
            x->annex = annex;
        }
    }
}

unsigned keymgr_handles_count(const struct keymgr_handles *h)
{
    return h->count;
}

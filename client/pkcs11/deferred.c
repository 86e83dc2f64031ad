/* SPDX-License-Identifier: Apache-2.0 */
/* A child may be unable to lock memory, so it inherits only a salted hash of each password. The
 * list has at most one entry per keyring, and outlives the slots, which a child's C_Initialize
 * frees. */
#include "client/pkcs11/deferred.h"

#include <stdlib.h>
#include <string.h>

#include "base/os/os.h"
#include "base/random.h"
#include "client/link/state.h"

struct accepted {
    uint8_t keyring_id[ID_SIZE], salt[ID_SIZE];
    unsigned role;
    struct client_rotation rotation;
    struct secret hash;
    struct accepted *next;
};

static struct accepted *all;

static struct accepted **find(const struct p11_slot *slot)
{
    struct accepted **link = &all;
    while (*link != NULL && !id_equal((*link)->keyring_id, slot->info.keyring_id)) {
        link = &(*link)->next;
    }
    return link;
}

static void drop(struct accepted **link)
{
    struct accepted *a = *link;
    if (a != NULL) {
        *link = a->next;
        secret_drop(&a->hash);
        free(a);
    }
}

static enum err hash_of(const struct accepted *a, struct bytes password, struct secret *out)
{
    const struct bytes chunks[] = { bytes_of(a->salt, ID_SIZE), password };
    TRY(secret_alloc(out, DIGEST_SIZE));
    digest_sha256(chunks, 2, out->data);
    return ERR_OK;
}

void p11_deferred_allow(const struct p11_slot *slot,
                        const struct client_credentials *with,
                        struct client_rotation rotation)
{
    drop(find(slot));
    struct accepted *a = calloc(1, sizeof(*a));
    if (a == NULL) {
        return;
    }
    memcpy(a->keyring_id, slot->info.keyring_id, ID_SIZE);
    random_fill(random_system(), a->salt, ID_SIZE);
    a->role = with->role;
    a->rotation = rotation;
    a->next = all;
    all = a;
    if (hash_of(a, with->password, &a->hash) != ERR_OK) {
        drop(&all);
    }
}

bool p11_deferred_recognize(const struct p11_slot *slot, struct client_credentials *with)
{
    SECRET_SCOPED hash = { 0 };
    const struct accepted *a = *find(slot);
    const bool same = p11_client()->config.relogin && a != NULL && a->role == with->role &&
                      hash_of(a, with->password, &hash) == ERR_OK &&
                      secret_equal(secret_bytes(&hash), secret_bytes(&a->hash));
    if (same) {
        with->rotation = a->rotation;
    }
    return same;
}

void p11_deferred_forget(struct p11_slot *slot)
{
    drop(find(slot));
    slot->deferred = false;
}

void p11_deferred_forked(void)
{
    for (const struct accepted *a = all; a != NULL; a = a->next) {
        (void)os_pages_lock(a->hash.data, a->hash.size);
    }
}

void p11_deferred_drop(void)
{
    while (all != NULL) {
        drop(&all);
    }
}

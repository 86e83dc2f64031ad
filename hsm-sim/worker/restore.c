/* SPDX-License-Identifier: Apache-2.0 */
/* Reseals an object out of a backup for its live keyring, or for a copy of that keyring. */
#include <time.h>

#include "hsm-sim/worker/internal.h"

/* In microseconds, because an object can leave and return several times in a second. */
uint64_t worker_later_generation(const struct worker *w, const struct session_keys *keys)
{
    struct timespec t = { 0 };
    const uint64_t core_s = worker_now_s(w, keys);
    (void)clock_gettime(CLOCK_REALTIME, &t);
    const uint64_t now_s = core_s > (uint64_t)t.tv_sec ? core_s : (uint64_t)t.tv_sec;
    return now_s * 1000000u + (uint64_t)t.tv_nsec / 1000u;
}

/* Keys leave their keyring only for the copy that the same login made (KEYRING_COPY), which has the
 * same policies and password. */
static enum err find_copy(const struct key_use *use, uint64_t handle, struct session_keys **out)
{
    TRY(worker_keys_get(use->worker, handle, out));
    TRY(worker_may_make(*out));
    const bool same_login = bytes_equal(bytes_of((*out)->session_info.family, ID_SIZE),
                                        bytes_of(use->keys->session_info.family, ID_SIZE));
    return same_login ? ERR_OK : ERR_REFUSED;
}

enum err worker_restore_object(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    struct blob_header *h = &use.opened.header;
    size_t size = 0;
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(RESTORE_OBJECT, blob)],
                     SEAL_A | SEAL_K));
    TRY(worker_may_make(use.keys));
    struct session_keys *target = use.keys;
    /* An application's session is no consent of the officer. */
    if (!bytes_all_zero(
            bytes_of(target->session_info.client_spki, sizeof target->session_info.client_spki)) ||
        (h->kind != BLOB_TOKEN && h->kind != BLOB_PUBLIC)) {
        return ERR_REFUSED;
    }
    TRY(r->number != 0 ? find_copy(&use, r->number, &target) : ERR_OK);
    const uint64_t now = worker_later_generation(w, use.keys);
    h->generation = h->generation > now ? h->generation : now;
    TRY(seal_again(&target->ring, &use.opened, a->at, a->left, &size));
    answer_add(a, size);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reseals a batch of stored objects under the primary SMK. Each keeps its generation, so caches
 * stay valid and an application's concurrent change is not refused. Clients have their session
 * objects resealed one by one. */

#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/reseal.h"
#include "proto/key/search.h"

/* The kind is authenticated when the blob is opened. */
bool worker_only_reseals(const struct core_request *r)
{
    struct blob_header h;
    return r->section[CORE_IN(SET_ATTRIBUTES, template)].size == 0 &&
           blob_parse(r->section[CORE_IN(SET_ATTRIBUTES, blob)], &h) == ERR_OK &&
           h.kind == BLOB_SESSION;
}

/* Writes the resealed blob, which keeps its size, followed by its search tags. */
static enum err reseal(struct worker *w,
                       const struct session_keys *keys,
                       struct bytes blob,
                       uint8_t *out)
{
    static const struct seal_source store;
    struct seal_opened o;
    size_t size = 0;
    TRY(seal_open(blob, &keys->ring, &store, SEAL_A | SEAL_K, w->plain.data, w->plain.size, &o));
    o.header.generation--; /* seal_again adds one */
    enum err e = seal_again(&keys->ring, &o, out, blob.size, &size);
    if (e == ERR_OK) {
        e = worker_tags_of(keys, bytes_of(out, blob.size), o.a, out + blob.size);
    }
    seal_opened_wipe(&o, w->plain.data, blob.size - BLOB_OVERHEAD);
    return e;
}

enum err worker_rollover_objects(struct worker *w, const struct core_request *r, struct answer *a)
{
    struct session_keys *keys = NULL;
    struct bytes rest = r->section[CORE_IN(ROLLOVER_OBJECTS, blobs)], blob;
    size_t used = 0;
    TRY(worker_keys_get(w, r->handle, &keys));
    if (!bytes_equal(r->section[CORE_IN(ROLLOVER_OBJECTS, smk_id)],
                     bytes_of(keys->session_info.smk_id, ID_SIZE))) {
        return ERR_LAGGING;
    }
    while (rest.size > 0) {
        TRY(blob_take(&rest, 0, &blob));
        if (blob.size + SEARCH_TAGS > a->left - used) {
            return ERR_TOO_LARGE;
        }
        const enum err e = worker_blob_error(reseal(w, keys, blob, a->at + used));
        /* a damaged object must not hold up the others */
        if (e != ERR_REFUSED) {
            TRY(e);
        }
        if (e == ERR_OK) {
            used += blob.size + SEARCH_TAGS;
        }
        if (e == ERR_OK) {
            a->reply->number++;
        }
    }
    answer_add(a, used);
    return ERR_OK;
}

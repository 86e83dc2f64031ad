/* SPDX-License-Identifier: Apache-2.0 */
/* Extracts objects into blobs that applications keep, inserts them, and uses a key straight from
 * its blob. The masking keys are cached with the login's other keys, and expire with them. */
#include <string.h>

#include "hsm-sim/core/worker/approval.h"
#include "hsm-sim/core/worker/container.h"
#include "proto/blob_offsets.h"
#include "proto/envelope.h"
#include "proto/key/way.h"

static const struct container_gate unmasking = { POLICY_PRIVATE_UNMASKING,
                                                 POLICY_SECRET_UNMASKING };

void worker_masking_drop(struct session_keys *keys)
{
    for (unsigned i = 0; i < MASKING_KEYS; i++) {
        container_key_drop(&keys->masking[i]);
    }
}

static enum err fetch(struct worker *w, struct session_keys *keys)
{
    const struct core_request q = { .command = CORE_MASKING_KEYS, .handle = keys->handle };
    struct core_reply reply;
    MASKING_SCOPED fetched = { 0 };
    worker_masking_drop(keys);
    enum err e = worker_ask(w, &q, &reply);
    if (e == ERR_OK) {
        e = masking_decode(reply.section[CORE_OUT(MASKING_KEYS, keys)], &fetched);
    }
    worker_scratch_wipe(w);
    for (unsigned i = 0; e == ERR_OK && i < fetched.count; i++) {
        e = container_key_open(fetched.key[i].id, fetched.key[i].key, &keys->masking[i]);
    }
    return e;
}

static const struct container_key *cached(const struct session_keys *keys, const uint8_t *id)
{
    for (unsigned i = 0; i < MASKING_KEYS; i++) {
        if (keys->masking[i].xaes != NULL && id_equal(keys->masking[i].id, id)) {
            return &keys->masking[i];
        }
    }
    return NULL;
}

/* Parses the blob and finds its masking key. *out is valid until the next worker_keys_get. */
static enum err find_key(struct worker *w,
                         struct session_keys *keys,
                         struct bytes blob,
                         struct container_header *h,
                         const struct container_key **out)
{
    TRY(worker_may_make(keys));
    TRY(container_parse(blob, h));
    if (h->purpose != CONTAINER_MASKED) {
        return ERR_BLOB_INVALID;
    }
    *out = cached(keys, h->key_id);
    if (*out == NULL) {
        TRY(fetch(w, keys));
        *out = cached(keys, h->key_id);
    }
    REQUIRE(*out != NULL, ERR_BLOB_FOREIGN);
    return ERR_OK;
}

/* Takes the stored key off the end of the blob, if the daemon has appended it, and reads its state.
 */
static enum err take_stored_state(struct worker *w,
                                  uint64_t handle,
                                  struct bytes *blob,
                                  struct restriction *out)
{
    const struct bytes stored = container_take_stored(blob);
    if (stored.size == 0) {
        return ERR_OK;
    }
    KEY_USE_SCOPED use = { 0 };
    TRY(key_use_open(&use, w, handle, stored, SEAL_A));
    REQUIRE(id_equal(use.opened.header.object_id, blob->data + BLOB_AT_OBJECT_ID),
            ERR_BLOB_INVALID);
    *out = restriction_of(use.opened.a);
    return ERR_OK;
}

enum err key_use_open_masked(struct key_use *u,
                             struct worker *w,
                             uint64_t handle,
                             struct bytes blob)
{
    struct container_header h;
    const struct container_key *key = NULL;
    struct bytes container = blob;
    struct restriction stored = { 0 };
    TRY(take_stored_state(w, handle, &container, &stored));
    TRY(worker_keys_get(w, handle, &u->keys));
    TRY(find_key(w, u->keys, container, &h, &key));
    u->worker = w;
    u->size = h.body_size;
    u->info = &u->opened.info;
    TRY(container_open(key, NULL, &h, container, w->plain.data));
    TRY(worker_container_key(bytes_of(w->plain.data, u->size), &u->opened));
    u->opened.header.kind = BLOB_OFFBOARD;
    WAY_ASSERT_INHERITS_ALL(BLOB);
    WAY_ASSERT(BLOB, LATER, INHERITED);
    if (container.size < blob.size) {
        BUF_SCOPED unused = { 0 }; /* a use reads the state from the key section */
        TRY(object_restrict(restriction_merge(restriction_of(u->opened.a), stored), &unused,
                            &u->opened.info));
    }
    TRY(worker_container_gate(w, u->keys, unmasking, u->info->class));
    if (!worker_approval_applies(u->keys)) {
        return ERR_OK;
    }
    return worker_approval_key(u, blob);
}

/* Opens the envelope with the blob's passwords, if there is one. *out points into w->material. */
static enum err open_passwords(const struct container_job *job,
                               unsigned purpose,
                               struct container_passwords *out)
{
    const struct core_request *r = job->request;
    const struct bytes envelope = r->section[CORE_IN(BLOB_INSERT, envelope)];
    uint8_t list[ENVELOPE_KEY_PURPOSE];
    size_t size = 0;
    if (envelope.size == 0) {
        return ERR_OK;
    }
    envelope_key_purpose(purpose, job->header.nonce, list);
    TRY(worker_envelope_open(job->w, r->handle, bytes_of(list, sizeof list),
                             r->section[CORE_IN(BLOB_INSERT, challenge)], envelope, &size));
    return container_passwords_decode(bytes_of(job->w->material.data, size), out);
}

enum err worker_blob_extract(struct worker *w, const struct core_request *r, struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    CONTAINER_JOB_SCOPED job = {
        .w = w, .request = r, .gate = GATE_MASKING, .header.purpose = CONTAINER_MASKED
    };
    struct container_passwords passwords = { 0 };
    struct session_keys *keys = NULL;
    TRY(worker_container_pack(&job, r->section[CORE_IN(BLOB_EXTRACT, blobs)]));
    TRY(worker_keys_get(w, r->handle, &keys));
    TRY(fetch(w, keys)); /* the cached key may be the one that a rollover is about to erase */
    if (keys->masking[0].xaes == NULL) {
        return ERR_MASKING_STATE;
    }
    TRY(open_passwords(&job, CONTAINER_PASSWORDS_SET, &passwords));
    return worker_container_seal(&job, &keys->masking[0], &passwords, bytes_of(NULL, 0), a);
}

enum err worker_blob_insert(struct worker *w, const struct core_request *r, struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    CONTAINER_JOB_SCOPED job = {
        .w = w, .request = r, .gate = unmasking, .key_only = r->number == CONTAINER_UNLOCK
    };
    struct bytes blob = r->section[CORE_IN(BLOB_INSERT, blob)];
    struct container_passwords passwords = { 0 };
    const struct container_key *key = NULL;
    struct key_use guess = { .worker = w };
    TRY(take_stored_state(w, r->handle, &blob, &job.stored_state));
    TRY(worker_keys_get(w, r->handle, &guess.keys));
    TRY(find_key(w, guess.keys, blob, &job.header, &key));
    if (job.header.shares > 0) {
        memcpy(guess.opened.header.object_id, job.header.object_id, ID_SIZE);
        TRY(worker_guess_may(&guess));
        TRY(open_passwords(&job, CONTAINER_PASSWORDS_OPEN, &passwords));
    }
    const enum err e = worker_container_unpack(&job, key, &passwords, blob, a);
    if (e != ERR_BLOB_PASSWORDS) {
        return e;
    }
    return worker_guess_failed(&guess, e);
}

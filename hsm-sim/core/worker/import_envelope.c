/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the envelope in which a client sends key material, into w->material. */
#include "base/crypt/digest.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/envelope.h"

/* Checks the reply's sizes, and that its context ends with this template's hash. */
static bool import_reply_fits(const struct core_reply *reply, const uint8_t hash[DIGEST_SIZE])
{
    struct bytes context = reply->section[CORE_OUT(IMPORT_KEY, context)];
    if (reply->section[CORE_OUT(IMPORT_KEY, key)].size != CRYPT_KEY ||
        context.size != ENVELOPE_IMPORT_CONTEXT) {
        return false;
    }
    return memory_equal(context.data + context.size - DIGEST_SIZE, hash, DIGEST_SIZE);
}

/* The envelope's key comes from the key manager; only the worker sees the material. */
enum err worker_envelope_open(struct worker *w,
                              uint64_t handle,
                              struct bytes template,
                              struct bytes challenge,
                              struct bytes envelope,
                              size_t *size)
{
    struct core_request ask = { .command = CORE_IMPORT_KEY, .handle = handle };
    struct core_reply reply;
    uint8_t hash[DIGEST_SIZE];
    enum err e;
    const size_t lead = hybrid_lead(envelope);
    if (challenge.size != ID_SIZE || envelope.size < ENVELOPE_IMPORT_OVERHEAD + lead ||
        envelope.size > ENVELOPE_IMPORT_MAX + lead) {
        return ERR_DATA_LENGTH;
    }
    digest_sha256(&template, 1, hash);
    ask.section[CORE_IN(IMPORT_KEY, share)] =
        lead != 0 ? bytes_of(envelope.data + HYBRID_MARK, HYBRID_SHARE)
                  : bytes_of(envelope.data, 32);
    ask.section[CORE_IN(IMPORT_KEY, challenge)] = challenge;
    ask.section[CORE_IN(IMPORT_KEY, template_hash)] = bytes_of(hash, sizeof hash);
    e = worker_ask(w, &ask, &reply);
    if (e == ERR_OK && !import_reply_fits(&reply, hash)) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        e = envelope_import_open(bytes_of(envelope.data + lead, envelope.size - lead),
                                 reply.section[CORE_OUT(IMPORT_KEY, key)].data,
                                 reply.section[CORE_OUT(IMPORT_KEY, context)].data,
                                 w->material.data, size);
    }
    worker_scratch_wipe(w);
    return worker_blob_error(e);
}

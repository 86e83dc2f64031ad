/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, replaces and clones a keyring's masking keys. Workers get them only from a record that
 * the core has seen, so nothing is sealed under a key that was not committed. Key manager thread.
 */
#include <string.h>

#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/masking/cloning.h"
#include "hsm-sim/core/state/annexes.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "proto/key/gate.h"
#include "sks/ca_rotation.h"
#include "sks/container.h"
#include "sks/masking.h"

static enum err load(struct keymgr_call *call, struct keymgr_handle **h, struct masking_keys *out)
{
    struct bytes section = { 0 };
    TRY(keymgr_session(call->k, call->request->handle, h));
    if (!(*h)->has_bk) {
        return ERR_LOGIN_REQUIRED;
    }
    TRY(keymgr_annex_of(call->k, *h, ANNEX_MASKING_KEY, &section));
    return masking_unwrap(section, (*h)->ticket.kk_id, (*h)->ticket.kk, out);
}

enum err keymgr_masking_keys(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_handle *h = NULL;
    MASKING_SCOPED keys = { 0 };
    TRY(load(call, &h, &keys));
    keymgr_out_put(out, keys.key, masking_bytes(&keys).size);
    return ERR_OK;
}

enum err keymgr_masking_status(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_handle *h = NULL;
    MASKING_SCOPED keys = { 0 };
    TRY(load(call, &h, &keys));
    uint8_t *at = keymgr_out_space(out, (size_t)keys.count * ID_SIZE);
    for (unsigned i = 0; i < keys.count; i++, at += ID_SIZE) {
        memcpy(at, keys.key[i].id, ID_SIZE);
    }
    return ERR_OK;
}

/* -- changes -- */

typedef enum err (*change_cb)(struct keymgr_call *call,
                              const struct keymgr_handle *h,
                              struct masking_keys *keys);

/* Returns the next record, or nothing if the keys stay as they are. */
static enum err edit(struct keymgr_call *call, change_cb change, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    RECORD_SCOPED r = { 0 };
    struct keymgr_handle *h = NULL;
    MASKING_SCOPED keys = { 0 };
    TRY(keymgr_session_record(call->k, q->handle, q->section[CORE_IN(MASKING_CREATE, record)], &r,
                              &h));
    TRY(load(call, &h, &keys));
    const unsigned before = keys.count;
    TRY(change(call, h, &keys));
    if (keys.count == before) {
        call->act->silent = true;
        return ERR_OK;
    }
    memcpy(call->act->record.object, keys.key[0].id, ID_SIZE);
    TRY(ca_exposure_note_masking(&call->k->state.cluster_record.annex, &r.annex, before,
                                 keys.count));
    TRY(masking_wrap(&keys, h->ticket.kk_id, h->ticket.kk, &r.annex));
    return keymgr_record_reply(call->k, &r, out);
}

/* Generates a masking key only if the policies allow extraction. Otherwise the previous key's blobs
 * could never be extracted again under the new one. */
static enum err generate(struct keymgr *k, const struct keymgr_handle *h, struct masking_keys *keys)
{
    TRY(keymgr_cloning_require(k, h, POLICY_PARTITION_VERSION));
    TRY(keymgr_cloning_require(k, h, gate_policy(GATE_MASKING, GATE_OTHER, h->policies)));
    keys->key[1] = keys->key[0];
    keys->count++;
    return crypt_random(&keys->key[0], sizeof keys->key[0]);
}

static enum err create(struct keymgr_call *call,
                       const struct keymgr_handle *h,
                       struct masking_keys *keys)
{
    if (keys->count != 0) {
        return ERR_OK;
    }
    return generate(call->k, h, keys);
}

static enum err start(struct keymgr_call *call,
                      const struct keymgr_handle *h,
                      struct masking_keys *keys)
{
    REQUIRE(keys->count == 1, ERR_MASKING_STATE);
    return generate(call->k, h, keys);
}

static enum err end(struct keymgr_call *call,
                    const struct keymgr_handle *h,
                    struct masking_keys *keys)
{
    (void)call;
    (void)h;
    if (keys->count != MASKING_KEYS) {
        return ERR_MASKING_STATE;
    }
    keys->count = 1;
    return ERR_OK;
}

enum err keymgr_masking_create(struct keymgr_call *call, struct keymgr_out *out)
{
    return edit(call, create, out);
}

enum err keymgr_masking_start(struct keymgr_call *call, struct keymgr_out *out)
{
    return edit(call, start, out);
}

enum err keymgr_masking_end(struct keymgr_call *call, struct keymgr_out *out)
{
    return edit(call, end, out);
}

/* -- cloning -- */

/* Requires both cloning policies, because the masking key opens private and secret keys. */
static enum err may_clone(struct keymgr *k, const struct keymgr_handle *h)
{
    TRY(keymgr_cloning_require(k, h, POLICY_PRIVATE_CLONING));
    return keymgr_cloning_require(k, h, POLICY_SECRET_CLONING);
}

/* A shared masking key also opens the target's blobs at the source, so check that direction too. */
static enum err check_reverse_transfer(uint64_t source, uint64_t target)
{
    const bool extracts =
        policy_on(target, POLICY_PRIVATE_MASKING) || policy_on(target, POLICY_SECRET_MASKING);
    const uint64_t from = target, to = source;
    if (extracts && policy_looser(from, to) != NULL) {
        return ERR_CLONE_LOOSER;
    }
    return ERR_OK;
}

enum err keymgr_masking_send(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_handle *h = NULL;
    MASKING_SCOPED keys = { 0 };
    DOMAIN_TRANSFER_SCOPED t = { 0 };
    CONTAINER_KEY_SCOPED key = { 0 };
    TRY(load(call, &h, &keys));
    TRY(may_clone(call->k, h));
    TRY(keymgr_cloning_send(call->k, h, call->request->section[CORE_IN(MASKING_SEND, offer)], &t));
    TRY(check_reverse_transfer(h->policies, domain_transfer_policies(&t)));
    if (keys.count == 0) {
        return ERR_MASKING_STATE;
    }
    memcpy(call->act->record.object, keys.key[0].id, ID_SIZE);
    const struct bytes body = masking_bytes(&keys);
    struct container_header header = { .purpose = CONTAINER_MASKING_KEYS,
                                       .count = keys.count,
                                       .body_size = (uint32_t)body.size };
    const size_t size = container_size(&header);
    const struct bytes front = domain_transfer_front(&t);
    uint8_t *at = keymgr_out_space(out, front.size + size);
    memcpy(at, front.data, front.size);
    TRY(container_key_open(t.domain_id, t.key, &key));
    return container_seal(&key, NULL, &header, body, at + front.size, size);
}

static bool same_key(const struct masking_key *a, const struct masking_key *b)
{
    return secret_equal(bytes_of(a, sizeof *a), bytes_of(b, sizeof *b));
}

/* The target follows the start of a rollover, but never loses a key or regains an erased one. */
static enum err receive(struct keymgr_call *call,
                        const struct keymgr_handle *h,
                        struct masking_keys *keys)
{
    MASKING_SCOPED sent = { 0 };
    DOMAIN_TRANSFER_SCOPED t = { 0 };
    CONTAINER_KEY_SCOPED key = { 0 };
    struct container_header header;
    struct bytes sealed;
    TRY(keymgr_cloning_require(call->k, h, POLICY_PARTITION_VERSION));
    TRY(may_clone(call->k, h));
    TRY(domain_transfer_parse(call->request->section[CORE_IN(MASKING_RECEIVE, transfer)],
                              CONTAINER_MASKING_KEYS, &t, &header, &sealed));
    if (header.count > MASKING_KEYS || header.body_size != header.count * sizeof sent.key[0]) {
        return ERR_BLOB_INVALID;
    }
    TRY(keymgr_cloning_receive(call->k, h, &t));
    TRY(container_key_open(t.domain_id, t.key, &key));
    TRY(container_open(&key, NULL, &header, sealed, (uint8_t *)sent.key));
    sent.count = header.count;
    if (keys->count == 0 || (keys->count < sent.count && same_key(&keys->key[0], &sent.key[1]))) {
        TRY(check_reverse_transfer(domain_transfer_policies(&t), h->policies));
        *keys = sent;
    }
    REQUIRE(same_key(&keys->key[0], &sent.key[0]), ERR_EXISTS);
    return ERR_OK;
}

enum err keymgr_masking_receive(struct keymgr_call *call, struct keymgr_out *out)
{
    return edit(call, receive, out);
}

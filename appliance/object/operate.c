/* SPDX-License-Identifier: Apache-2.0 */
/* Handles sign, verify, encrypt, decrypt, wrap and reveal. Each reads the key's blob and calls the
 * core once, without writing to the Raft log. Loop thread. */
#include <assert.h>

#include "appliance/object/transfer.h"
#include "appliance/object/ref.h"
#include "keyring/store/query.h"
#include "proto/inputs.h"
#include "proto/key/mechanism.h"
#include "proto/key/pqc.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

struct operation {
    unsigned command;
    bool verify;
};
static const struct operation operations[] = {
    [FRAME_SIGN] = { CORE_SIGN, false },
    [FRAME_VERIFY] = { CORE_VERIFY, true },
    [FRAME_ENCRYPT] = { CORE_ENCRYPT, false },
    [FRAME_DECRYPT] = { CORE_DECRYPT, false },
};

/* The state of a mixed request (proto/inputs.h). */
struct mixed {
    struct request_key key[LIMIT_INPUTS];
};

/* Counts each input by its own result, and returns the first error. A Secure Trusted Channel hides
 * the results, except for their numbers. */
static enum err note_inputs(struct request *r, const struct core_reply *core)
{
    const uint8_t failed = (uint8_t)(core->number >> INPUTS_FAILED_SHIFT);
    const struct mixed *mixed = r->state;
    struct input_results results;
    enum err first = ERR_OK;
    if (mixed == NULL) {
        request_note(r, ERR_OK, (uint8_t)core->number);
        if (failed == 0) {
            return ERR_OK;
        }
    }
    if (input_results_decode(core->section[CORE_RESULT], r->inputs, &results) != ERR_OK) {
        request_note(r, ERR_STC_PRIVATE, failed);
        return ERR_OK;
    }
    for (unsigned i = 0; i < results.count; i++) {
        const enum err e = results.of[i].error;
        if (mixed == NULL ? e == ERR_OK : input_is_declined(true, e)) {
            continue;
        }
        if (mixed != NULL) {
            r->key[0] = mixed->key[i];
            r->key_count = 1;
        }
        request_note(r, e, 1);
        if (first == ERR_OK) {
            first = e;
        }
    }
    return first;
}

static void on_result(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (!request_require(r, e)) {
        return;
    }
    if (r->inputs > 0) {
        const enum err first = note_inputs(r, core);
        if (first != ERR_OK) {
            reply.text = wire_text(appliance_advice(first));
        }
    }
    if (!operations[r->type].verify || r->inputs > 0) {
        reply.has_data = 1;
        reply.data = wire_data(core->section[CORE_RESULT]);
    }
    request_reply(r, &reply);
}

static void ask_core(struct request *r, struct bytes blob, struct bytes keys)
{
    const Ringkeep__Operate *m = r->message;
    struct core_request q = { .command = operations[r->type].command,
                              .handle = r->session.handle,
                              .mechanism = m->mechanism,
                              .number = r->inputs,
                              .section = { blob, { 0 }, wire_bytes(m->data) } };
    q.section[CORE_IN(VERIFY, parameter)] = wire_bytes(m->parameter);
    q.section[CORE_IN(VERIFY, signature)] = wire_bytes(m->signature);
    q.section[CORE_IN(VERIFY, authorization)] = wire_bytes(m->authorization);
    q.section[CORE_IN(VERIFY, continuation)] = wire_bytes(m->continuation);
    q.section[CORE_IN(VERIFY, inputs)] = wire_bytes(m->inputs);
    q.section[CORE_IN(VERIFY, keys)] = keys;
    request_core(r, &q, on_result);
}

/* The client learns why a key cannot be read when it sends that input singly. */
static enum err append_key(struct request *r, struct bytes id, struct buf *keys)
{
    OP_REF_SCOPED key = { 0 };
    r->key_count = 0;
    if (op_ref_stored(r, id, &key) != ERR_OK) {
        key.blob = bytes_of(NULL, 0);
    }
    return input_key_append(keys, &key.blob);
}

static enum err list_keys(struct request *r, struct bytes ids, struct buf *keys)
{
    struct mixed *mixed = r->state;
    REQUIRE(r->inputs > 0 && ids.size == r->inputs * (size_t)ID_SIZE && r->sealed.size == 0,
            ERR_MALFORMED);
    for (unsigned i = 0; i < r->inputs; i++) {
        const uint8_t *id = ids.data + i * (size_t)ID_SIZE;
        if (i > 0 && id_equal(id, id - ID_SIZE)) {
            TRY(input_key_append(keys, NULL));
        } else {
            TRY(append_key(r, bytes_of(id, ID_SIZE), keys));
        }
        mixed->key[i] = r->key[0];
    }
    return ERR_OK;
}

static void operate_mixed(struct request *r, struct bytes ids)
{
    BUF_SCOPED keys = { 0 };
    if (request_state(r, sizeof(struct mixed), NULL) != NULL &&
        request_require(r, list_keys(r, ids, &keys))) {
        ask_core(r, bytes_of(NULL, 0), buf_bytes(&keys));
    }
}

/* Extends the deadline for SLH-DSA, whose signatures can take over a second each and may queue. */
static void extend_deadline(struct request *r, uint64_t mechanism)
{
    if (r->type == FRAME_SIGN && (mechanism_needs(mechanism) & PQC_SLH_DSA) != 0) {
        task_extend(&r->task, LIMIT_CALL_MS);
    }
}

void op_operate(struct request *r)
{
    const Ringkeep__Operate *m = r->message;
    OP_REF_SCOPED key = { 0 };
    assert(r->type < sizeof operations / sizeof operations[0]);
    if (!transfer_key_is_ready(r, m->key)) {
        return;
    }
    enum err e = ERR_OK;
    if (m->data.len > mechanism_max_input(m->mechanism, r->type == FRAME_DECRYPT)) {
        e = ERR_TOO_LARGE;
    } else if (r->type <= FRAME_VERIFY && m->has_signature != operations[r->type].verify) {
        /* Only encrypt and decrypt skip this check: they reuse `signature` for multi-part data. */
        e = ERR_MALFORMED;
    }
    if (e == ERR_OK && !m->has_key_ids) {
        e = op_ref_open(r, m->key, &key);
    }
    if (!request_require(r, e)) {
        return;
    }
    extend_deadline(r, m->mechanism);
    if (m->has_key_ids) {
        operate_mixed(r, wire_bytes(m->key_ids));
    } else {
        ask_core(r, key.blob, bytes_of(NULL, 0));
    }
}

/* -- wrap, reveal ----------------------------------------------------------------------- */

/* Sends WRAP to the core with the keyring's record, which lists the trusted wrapping keys. */
static enum err ask_wrap(struct request *r, const Ringkeep__Wrap *m)
{
    OP_REF_SCOPED wrapping = { 0 };
    OP_REF_SCOPED key = { 0 };
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    TRY(op_ref_open(r, m->wrapping, &wrapping));
    r->counts_uses = r->counts_uses && wrapping.row != NULL;
    TRY(op_ref_open(r, m->key, &key));
    TRY(query_keyring(r->view, r->session.keyring_id, &keyring));
    struct core_request q = { .command = CORE_WRAP,
                              .handle = r->session.handle,
                              .mechanism = m->mechanism,
                              .section = { wrapping.blob, key.blob } };
    q.section[CORE_IN(WRAP, parameter)] = wire_bytes(m->parameter);
    q.section[CORE_IN(WRAP, authorization)] = wire_bytes(m->authorization);
    q.section[CORE_IN(WRAP, record)] = wire_bytes(keyring->record);
    request_core(r, &q, request_reply_data);
    return ERR_OK;
}

void op_wrap(struct request *r)
{
    const enum err e = ask_wrap(r, r->message);
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}

/* Reading a record, such as a named key's settings or a gateway's token, is no use of a key. */
static void on_revealed(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK && core->number != 0) {
        r->key_count = 0;
    }
    request_reply_data(r, e, core);
}

void op_reveal(struct request *r)
{
    const Ringkeep__Reveal *m = r->message;
    OP_REF_SCOPED key = { 0 };
    struct core_request q = { .command = CORE_REVEAL,
                              .handle = r->session.handle,
                              .number = m->type };
    enum err e = wire_copy(m->request_id, q.request_id, sizeof q.request_id);
    if (e == ERR_OK) {
        e = op_ref_open(r, m->key, &key);
    }
    if (!request_require(r, e)) {
        return;
    }
    q.section[CORE_IN(REVEAL, blob)] = key.blob;
    q.section[CORE_IN(REVEAL, authorization)] = wire_bytes(m->authorization);
    request_core(r, &q, on_revealed);
}

void op_attest(struct request *r)
{
    const Ringkeep__Attest *m = r->message;
    OP_REF_SCOPED key = { 0 };
    struct core_request q = { .command = CORE_ATTEST, .handle = r->session.handle };
    if (m->nonce.len > LIMIT_ATTESTATION_NONCE) {
        request_fail(r, ERR_TOO_LARGE);
        return;
    }
    if (!request_require(r, op_ref_open(r, m->key, &key))) {
        return;
    }
    q.section[CORE_IN(ATTEST, blob)] = key.blob;
    q.section[CORE_IN(ATTEST, nonce)] = wire_bytes(m->nonce);
    request_core(r, &q, request_reply_data);
}

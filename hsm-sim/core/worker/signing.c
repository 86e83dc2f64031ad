/* SPDX-License-Identifier: Apache-2.0 */
/* Describes signatures for the audit log, as docs/internals/audit-format.md specifies. */
#include "hsm-sim/core/worker/signing.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "proto/key/derived_from.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

_Static_assert(MECH_DIGEST_MAX == AUDIT_SIGNATURE_DIGEST, "a record holds any digest");
_Static_assert(LIMIT_INPUTS <= LIMIT_AUDIT_BATCH, "a combined request fits one report");

/* Raw decryption is signing. With PKCS#1 v1.5, a caller can blind a message until it is padded. */
enum err signing_check_use(const struct key_act *act)
{
    const bool is_raw = act->mechanism == CKM_RSA_X_509 || act->mechanism == CKM_RSA_PKCS;
    REQUIRE(!is_raw || act->op == MECH_SIGN || act->op == MECH_VERIFY, ERR_MECHANISM);
    return ERR_OK;
}

static struct bytes tail_of(struct bytes b, size_t size)
{
    return bytes_of(b.data + b.size - size, size);
}

static enum err hash_public_key(const struct key_use *u, uint8_t out[AUDIT_HASH])
{
    const struct key_info *k = u->info;
    const struct pqc_row *set = pqc_find(k->type, k->bits);
    uint8_t expanded[PQC_PUBLIC_MAX];
    struct bytes public;
    if (k->type == SEAL_KEY_RSA) {
        public = bytes_of(k->material.data, (k->bits + 7u) / 8u);
    } else if (set == NULL) {
        public = tail_of(k->material, seal_curve_public_size(k->bits));
    } else if (k->type == SEAL_KEY_SLH_DSA) {
        public = tail_of(k->material, set->public_size);
    } else {
        TRY(fastkey_pqc_public(u->worker->mech.pqc, set, k->material, expanded));
        public = bytes_of(expanded, set->public_size);
    }
    digest_sha256(&public, 1, out);
    return ERR_OK;
}

/* Returns the id of the base key if this is one or was derived from one, and otherwise nothing. */
static struct bytes base_of(const struct key_use *u)
{
    struct bytes id = { 0 };
    if (u->info->class == SEAL_CLASS_SECRET) {
        return bytes_of(u->opened.header.object_id, ID_SIZE);
    }
    if (signing_may_be_derived(u)) {
        (void)!template_get(u->opened.a, DERIVED_FROM_ATTRIBUTE, &id);
    }
    return id;
}

static enum err add_row(const struct key_use *u, const struct audit_signing *signing)
{
    struct audit_signings *rows = &u->worker->audit.signings;
    struct audit_use use;
    REQUIRE(rows->count < LIMIT_AUDIT_BATCH, ERR_TOO_LARGE);
    struct audit_signing_row *row = &rows->row[rows->count];
    row->signing = *signing;
    worker_uses_describe(u->worker->request, &u->keys->session_info, ERR_OK, &use);
    const struct bytes base = base_of(u);
    if (base.size == ID_SIZE) { /* a base key and all that it derives count as one key */
        digest_sha256(&base, 1, row->signing.public_key);
        bytes_copy(use.object, base);
    } else {
        TRY(hash_public_key(u, row->signing.public_key));
    }
    if (bytes_all_zero(bytes_of(use.object, ID_SIZE))) {
        memcpy(use.object, u->opened.header.object_id, ID_SIZE);
    }
    audit_use_encode(&use, row->use);
    rows->count++;
    return ERR_OK;
}

enum err signing_note(const struct key_use *u, enum signing_event event)
{
    return add_row(u, &(struct audit_signing){ .event = (uint8_t)event });
}

/* -- the digest: each function returns nothing if its input has another form -- */

static struct bytes inside_digest_info(struct bytes info)
{
    for (unsigned hash = HASH_NONE + 1; hash < HASH_COUNT; hash++) {
        const struct hash_row *h = hash_row(hash);
        if (info.size == h->prefix_size + h->size &&
            memory_equal(info.data, h->prefix, h->prefix_size)) {
            return tail_of(info, h->size);
        }
    }
    return bytes_of(NULL, 0);
}

/* The block is 00 01 FF..FF 00 and the content. As a number, it may lack its first byte. */
static struct bytes inside_padding(struct bytes block)
{
    size_t at = block.size > 0 && block.data[0] == 0 ? 1 : 0;
    if (at == block.size || block.data[at] != 1) {
        return bytes_of(NULL, 0);
    }
    do {
        at++;
    } while (at < block.size && block.data[at] == 0xff);
    if (at == block.size || block.data[at] != 0) {
        return bytes_of(NULL, 0);
    }
    return tail_of(block, block.size - at - 1);
}

static struct bytes callers_digest(uint64_t mechanism, struct bytes data)
{
    switch (mechanism) {
        case CKM_RSA_PKCS: return inside_digest_info(data);
        case CKM_RSA_X_509: return inside_digest_info(inside_padding(data));
        case CKM_ECDSA:
        case CKM_RSA_PKCS_PSS:
        case CKM_HASH_ML_DSA:
        case CKM_HASH_SLH_DSA:
        case CKM_ML_DSA_EXTERNAL_MU: return data;
        default: return bytes_of(NULL, 0);
    }
}

enum err signing_run(const struct key_use *u, const struct key_act *act, struct mech_call *call)
{
    struct audit_signing s = { .event = SIGNING_MADE };
    struct mech_call own = *call;
    own.job = NULL; /* a multi-buffer batch returns its signatures without passing here again */
    own.digest = s.digest;
    TRY(mech_run(&u->worker->mech, MECH_SIGN, &own));
    const struct bytes given = callers_digest(act->mechanism, call->data);
    if (act->row->hash != HASH_NONE) {
        s.digest_size = (uint8_t)hash_row(act->row->hash)->size;
    } else if (given.data != NULL && given.size > 0 && given.size <= sizeof s.digest) {
        s.digest_size = (uint8_t)given.size;
        bytes_copy(s.digest, given);
    } else {
        s.digest_size = DIGEST_SIZE;
        digest_sha256(&call->data, 1, s.digest);
    }
    memcpy(s.prefix, own.out, sizeof s.prefix);
    call->size = own.size;
    return add_row(u, &s);
}

/* -- reporting -- */

void worker_collect_signatures(struct worker *w, struct audit_signings *batch)
{
    w->audit.collector = batch;
}

struct core_request worker_signings_report(const struct audit_signings *rows)
{
    return (struct core_request){ .command = CORE_AUDIT_USES,
                                  .mechanism = AUDIT_REPORT_SIGNING,
                                  .section = {
                                      bytes_of(rows->row, rows->count * sizeof rows->row[0]) } };
}

static enum err report(struct worker *w, const struct audit_signings *rows)
{
    struct audit_signings *batch = w->audit.collector;
    if (batch != NULL && batch->count + rows->count <= LIMIT_AUDIT_BATCH) {
        memcpy(batch->row + batch->count, rows->row, rows->count * sizeof rows->row[0]);
        batch->count += rows->count;
        return ERR_OK;
    }
    const struct core_request q = worker_signings_report(rows);
    struct core_reply reply;
    return worker_ask(w, &q, &reply);
}

enum err signing_finish(struct worker *w, enum err e)
{
    if (e == ERR_OK) {
        e = report(w, &w->audit.signings);
    }
    w->audit.signings.count = 0;
    return e;
}

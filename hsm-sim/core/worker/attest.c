/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the claims of a key attestation from the sealed key, and has the key manager sign them.
 */
#include <string.h>

#include "hsm-sim/core/worker/internal.h"
#include "proto/key/attestation.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "sks/attributes.h"

#define ATTESTED_FLAGS (SEAL_LOCAL | SEAL_ALWAYS_SENSITIVE | SEAL_NEVER_EXTRACTABLE)

static enum err copy(const struct key_use *u, uint32_t type, struct buf *out)
{
    struct bytes value;
    if (template_get(u->opened.a, type, &value) != ERR_OK) {
        return ERR_OK;
    }
    return template_put(out, type, value);
}

/* Only the attributes of the key's own type are the core's. */
static enum err put_public_part(const struct key_use *u, struct buf *out)
{
    const struct key_info *key = u->info;
    if (key->class == SEAL_CLASS_SECRET) {
        return template_put_u64(out, CKA_VALUE_LEN, key->material.size);
    }
    if (pqc_is_type(key->type)) {
        uint8_t public[PQC_PUBLIC_MAX];
        const struct pqc_row *set = pqc_find(key->type, key->bits);
        TRY(fastkey_pqc_public(u->worker->mech.pqc, set, key->material, public));
        TRY(template_put_u64(out, CKA_PARAMETER_SET, key->bits));
        return template_put(out, CKA_VALUE, bytes_of(public, set->public_size));
    }
    if (key->type == SEAL_KEY_RSA) {
        TRY(copy(u, CKA_MODULUS, out));
        return copy(u, CKA_PUBLIC_EXPONENT, out);
    }
    TRY(copy(u, CKA_EC_PARAMS, out));
    return copy(u, CKA_EC_POINT, out);
}

static enum err put_attributes(const struct key_use *u, struct buf *out)
{
    static const uint32_t copied[] = { CKA_CLASS,
                                       CKA_KEY_TYPE,
                                       CKA_LABEL,
                                       CKA_ID,
                                       CKA_LOCAL,
                                       CKA_SENSITIVE,
                                       CKA_ALWAYS_SENSITIVE,
                                       CKA_EXTRACTABLE,
                                       CKA_NEVER_EXTRACTABLE,
                                       CKA_TRUSTED,
                                       CKA_RINGKEEP_ASSIGNED,
                                       CKA_RINGKEEP_MODULE };
    for (size_t i = 0; i < sizeof copied / sizeof copied[0]; i++) {
        TRY(copy(u, copied[i], out));
    }
    for (unsigned bit = 0; (1u << bit & SEAL_USAGE_ALL) != 0; bit++) {
        TRY(template_put_bool(out, attributes_usage_type(bit), (u->info->usage >> bit & 1u) != 0));
    }
    return put_public_part(u, out);
}

static enum err put_claims(struct worker *w, const struct core_request *r, struct buf *out)
{
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED attributes = { 0 };
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(ATTEST, blob)], SEAL_A | SEAL_K));
    REQUIRE(use.info->class == SEAL_CLASS_PRIVATE || use.info->class == SEAL_CLASS_SECRET,
            ERR_KEY_TYPE);
    REQUIRE((use.info->flags & ATTESTED_FLAGS) == ATTESTED_FLAGS, ERR_PROHIBITED);
    /* A session key can have the id and label of a stored key, and would pass for it. */
    REQUIRE(use.opened.header.kind == BLOB_TOKEN, ERR_PROHIBITED);
    TRY(put_attributes(&use, &attributes));
    struct attestation_claims c = { .policies = use.keys->session_info.policies,
                                    .nonce = r->section[CORE_IN(ATTEST, nonce)],
                                    .release = bytes_of_text(RINGKEEP_VERSION),
                                    .attributes = buf_bytes(&attributes) };
    memcpy(c.keyring_id, use.keys->session_info.keyring_id, ID_SIZE);
    memcpy(c.object_id, use.opened.header.object_id, ID_SIZE);
    return attestation_claims_append(out, &c);
}

enum err worker_attest(struct worker *w, const struct core_request *r, struct answer *a)
{
    BUF_SCOPED claims = { 0 };
    struct core_request q = { .command = CORE_ATTEST_SIGN, .handle = r->handle };
    struct core_reply reply;
    TRY(put_claims(w, r, &claims));
    q.section[CORE_IN(ATTEST_SIGN, claims)] = buf_bytes(&claims);
    TRY(worker_ask(w, &q, &reply));
    return answer_copy(a, reply.section[CORE_OUT(ATTEST_SIGN, attestation)]);
}

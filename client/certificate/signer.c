/* SPDX-License-Identifier: Apache-2.0 */
/* Maps key types to X.509 signature algorithms, and has the cluster sign a draft. */
#include "client/certificate/signer.h"

#include "base/crypt/signature.h"
#include "base/limits.h"
#include "client/base/text.h"
#include "proto/key/curve.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"

#define ALGORITHM_MAX 16u

/* A key type's signing mechanism and its DER AlgorithmIdentifier. For curves, `max_key_size` is the
 * largest private key that the row covers, in bytes. */
struct signature_algorithm {
    uint64_t key_type;
    size_t max_key_size;
    uint64_t mechanism;
    uint8_t size, der[ALGORITHM_MAX];
};
static const struct signature_algorithm algorithms[] = {
    { CKK_RSA,
      0,
      CKM_SHA256_RSA_PKCS,
      15,
      { 0x30, 13, 6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, 11, 5, 0 } },
    { CKK_EC, 32, CKM_ECDSA_SHA256, 12, { 0x30, 10, 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2 } },
    { CKK_EC, 48, CKM_ECDSA_SHA384, 12, { 0x30, 10, 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 3 } },
    { CKK_EC, 66, CKM_ECDSA_SHA512, 12, { 0x30, 10, 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 4 } },
    { CKK_EC_EDWARDS, 32, CKM_EDDSA, 7, { 0x30, 5, 6, 3, 0x2b, 0x65, 0x70 } },
    { CKK_EC_EDWARDS, 57, CKM_EDDSA, 7, { 0x30, 5, 6, 3, 0x2b, 0x65, 0x71 } },
};

static bool find_pqc_algorithm(uint64_t type, struct bytes list, struct signature_algorithm *out)
{
    uint64_t set = 0;
    const struct pqc_row *row = NULL;
    if (template_get_u64(list, CKA_PARAMETER_SET, &set) == ERR_OK) {
        row = pqc_find(type, set);
    }
    if (row == NULL || type == CKK_ML_KEM) {
        return false;
    }
    *out = (struct signature_algorithm){ type,
                                         0,
                                         type == CKK_ML_DSA ? CKM_ML_DSA : CKM_SLH_DSA,
                                         PQC_OID + 4,
                                         { 0x30, PQC_OID + 2, 6, PQC_OID } };
    memcpy(out->der + 4, row->oid, PQC_OID);
    return true;
}

static bool find_algorithm(struct bytes list, struct signature_algorithm *out)
{
    struct bytes params = { NULL, 0 };
    const uint64_t type = template_u64_or(list, CKA_KEY_TYPE, UINT64_MAX);
    const struct curve_row *curve = NULL;
    if (template_get(list, CKA_EC_PARAMS, &params) == ERR_OK) {
        curve = curve_of_params(params);
    }
    for (size_t i = 0; i < sizeof(algorithms) / sizeof(algorithms[0]); i++) {
        if (algorithms[i].key_type == type &&
            (curve == NULL || curve->private_size <= algorithms[i].max_key_size)) {
            *out = algorithms[i];
            return true;
        }
    }
    return find_pqc_algorithm(type, list, out);
}

void signer_drop(struct signer *g)
{
    buf_drop(&g->parameter);
    x509_draft_drop(&g->draft);
}

enum err signer_choose(struct signer *g, struct bytes attributes)
{
    struct signature_algorithm row;
    REQUIRE(find_algorithm(attributes, &row), ERR_KEY_TYPE);
    g->key_type = row.key_type;
    g->mechanism = row.mechanism;
    return buf_append(&g->draft.algorithm, bytes_of(row.der, row.size), ALGORITHM_MAX);
}

static enum err take_key(void *key, struct bytes der)
{
    return buf_append(key, der, LIMIT_TEMPLATE);
}

enum err signer_set_public(struct signer *g, const struct keyfile_public *key)
{
    BUF_SCOPED pem = { 0 };
    TRY(x509_keyfile_public_pem(key, &pem));
    return x509_each_block(buf_bytes(&pem), take_key, &g->draft.key);
}

static enum err with_cause(const struct signer *g, enum err e)
{
    if (e == ERR_DATA_INVALID) {
        client_text_set("%s", g->draft.why);
    }
    return e;
}

static enum err verify(struct signer *g, struct ringkeep_use use, struct bytes der)
{
    const enum err e = with_cause(g, x509_sign_verify(&g->draft, der));
    if (e != ERR_ALGORITHM || g->public_id == NULL) {
        return e;
    }
    use.operation = RINGKEEP_VERIFY;
    use.key = (struct ringkeep_key){ .object_id = g->public_id };
    size_t none = 0;
    return (enum err)ringkeep_operate_with(g->store.client, g->store.keyring_id, &use, NULL, &none);
}

enum err signer_sign(struct signer *g, struct buf *der)
{
    BUF_SCOPED raw = { 0 };
    uint8_t *at = NULL, ecdsa[ECDSA_DER_MAX];
    size_t size = LIMIT_SIGNATURE;
    struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                .key = g->key,
                                .mechanism = g->mechanism,
                                .parameter = g->parameter.data,
                                .parameter_size = g->parameter.size,
                                .data = g->draft.body.data,
                                .data_size = g->draft.body.size };
    if (use.data_size > LIMIT_DATA &&
        (g->key_type == CKK_EC_EDWARDS || g->key_type == CKK_SLH_DSA)) {
        client_text_set("this type of key signs at most 64 KiB, and the draft has %zu bytes; "
                        "remove expired entries, or split the list",
                        use.data_size);
        return ERR_DATA_INVALID;
    }
    TRY(with_cause(g, x509_sign_check_path(&g->draft)));
    TRY(buf_reserve(&raw, size, size, &at));
    TRY((enum err)ringkeep_operate_with(g->store.client, g->store.keyring_id, &use, at, &size));
    struct bytes signature = bytes_of(at, size);
    if (g->key_type == CKK_EC) {
        signature = bytes_of(ecdsa, ecdsa_to_der(signature, ecdsa));
    }
    REQUIRE(signature.size != 0, ERR_PROTOCOL);
    TRY(x509_sign_finish(&g->draft, signature, der));
    use.signature = at;
    use.signature_size = size;
    return verify(g, use, buf_bytes(der));
}

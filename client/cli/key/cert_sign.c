/* SPDX-License-Identifier: Apache-2.0 */
/* `cert sign` signs a certificate that OpenSSL drafted, so that a keyring can act as a CA even with
 * key types that OpenSSL cannot use through PKCS#11. `cert request` signs a certificate request. */
#include <string.h>

#include "base/crypt/signature.h"
#include "base/crypt/x509_request.h"
#include "base/crypt/x509_sign.h"
#include "client/cli/key/match.h"
#include "client/cli/key/owner.h"
#include "client/cli/key/version.h"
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
    uint64_t type = UINT64_MAX;
    (void)!template_get_u64(list, CKA_KEY_TYPE, &type);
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

static enum err sign_body(struct ringkeep_client *c,
                          const uint8_t *keyring_id,
                          const struct signature_algorithm *algorithm,
                          const struct ringkeep_key *key,
                          struct bytes body,
                          struct buf *out)
{
    uint8_t *at = NULL, der[ECDSA_DER_MAX];
    size_t size = LIMIT_SIGNATURE;
    const struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                      .key = *key,
                                      .mechanism = algorithm->mechanism,
                                      .data = body.data,
                                      .data_size = body.size };
    TRY(buf_reserve(out, size, size, &at));
    TRY((enum err)ringkeep_operate_with(c, keyring_id, &use, at, &size));
    out->size = size;
    if (algorithm->key_type != CKK_EC) {
        return ERR_OK;
    }
    size = ecdsa_to_der(buf_bytes(out), der);
    buf_clear(out);
    REQUIRE(size != 0, ERR_PROTOCOL);
    return buf_append(out, bytes_of(der, size), LIMIT_SIGNATURE);
}

static enum err output_pem(struct cli *s, const char *field, struct bytes pem)
{
    if (s->options.out != NULL) {
        TRY(cli_file_write(s, s->options.out, pem, 0644, true));
        client_use_ok(s);
    } else if (s->options.json) {
        output_json(s, json_pack("{sbss#}", "ok", 1, field, (const char *)pem.data, (int)pem.size));
    } else {
        (void)fwrite(pem.data, 1, pem.size, s->out);
    }
    return ERR_OK;
}

enum err cli_cert_sign(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_PRIVATE_KEY }, .produces = true };
    BUF_SCOPED file = { 0 };
    BUF_SCOPED draft = { 0 };
    BUF_SCOPED body = { 0 };
    BUF_SCOPED signature = { 0 };
    BUF_SCOPED pem = { 0 };
    uint8_t keyring_id[ID_SIZE];
    struct signature_algorithm algorithm;
    if (s->options.in == NULL) {
        return cli_error(s, ERR_USAGE,
                         "cert sign requires --in FILE, a draft certificate from OpenSSL");
    }
    TRY(cli_file_read(s, s->options.in, X509_SIGN_FILE, &file));
    TRY(key_use_keyring(s, &c, keyring_id));
    TRY(key_match_one(s, c, keyring_id, &m));
    if (!find_algorithm(buf_bytes(&m.attributes), &algorithm)) {
        return cli_error(s, ERR_KEY_TYPE,
                         "cert sign: the type of key '%s' cannot sign certificates",
                         s->argument[1]);
    }
    if (x509_sign_begin(buf_bytes(&file), bytes_of(algorithm.der, algorithm.size), &draft, &body) !=
        ERR_OK) {
        return cli_error(
            s, ERR_DATA_INVALID,
            "cert sign: %s is not a certificate; create a draft with 'openssl x509 -new'",
            s->options.in);
    }
    struct key_owned k = { .key = { .object_id = m.found[0] } };
    TRY(key_owner_authorize(s, c, keyring_id, &k));
    const enum err e = sign_body(c, keyring_id, &algorithm, &k.key, buf_bytes(&body), &signature);
    if (e != ERR_OK) {
        return client_use_fail(s, e, "cert sign");
    }
    key_owner_release(c, keyring_id, &k);
    TRY(x509_sign_end(buf_bytes(&draft), buf_bytes(&signature), &pem));
    return output_pem(s, "certificate", buf_bytes(&pem));
}

/* -- cert request ---------------------------------------------------------------------------- */

static enum err parse_names(struct cli *s, struct buf *subject, struct buf *alt_names)
{
    if (s->options.subject == NULL || x509_request_subject(s->options.subject, subject) != ERR_OK) {
        return cli_error(
            s, ERR_USAGE,
            "cert request requires a valid --subject, such as /C=DE/O=Example/CN=host; "
            "C has two letters and CN at most 64");
    }
    for (size_t i = 0; i < s->options.san_count; i++) {
        if (x509_request_alt_name(s->options.san[i], alt_names) != ERR_OK) {
            return cli_error(s, ERR_USAGE,
                             "invalid --san '%.200s'; give each name its own option, in ASCII, as "
                             "DNS:, IP:, email: or URI:",
                             s->options.san[i]);
        }
    }
    return ERR_OK;
}

/* Writes the public key as PEM. It comes from the private key's attributes, except for a
 * post-quantum key, which needs its public key object. */
static enum err public_of(struct cli *s,
                          struct ringkeep_client *c,
                          const uint8_t *keyring_id,
                          const struct key_match *m,
                          struct buf *pem)
{
    KEY_MATCH_SCOPED other = { .count = 0 };
    uint64_t set = 0;
    if (template_get_u64(buf_bytes(&m->attributes), CKA_PARAMETER_SET, &set) != ERR_OK) {
        return key_public_pem(buf_bytes(&m->attributes), pem);
    }
    if (!m->version.has_public) {
        return cli_error(s, ERR_NOTFOUND,
                         "cert request: '%s' needs exactly one public key with the same label; see "
                         "'ringkeep key list'",
                         m->name);
    }
    TRY(key_version_check_public(s, c, keyring_id, m));
    TRY(key_version_take(s, c, keyring_id, m->version.public_id, &other));
    return key_public_pem(buf_bytes(&other.attributes), pem);
}

enum err cli_cert_request(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_PRIVATE_KEY }, .produces = true };
    BUF_SCOPED subject = { 0 };
    BUF_SCOPED alt_names = { 0 };
    BUF_SCOPED body = { 0 };
    BUF_SCOPED signature = { 0 };
    BUF_SCOPED pem = { 0 };
    uint8_t keyring_id[ID_SIZE];
    struct signature_algorithm algorithm;
    TRY(parse_names(s, &subject, &alt_names));
    TRY(key_use_keyring(s, &c, keyring_id));
    TRY(key_version_match(s, c, keyring_id, &m));
    if (!find_algorithm(buf_bytes(&m.attributes), &algorithm)) {
        return cli_error(s, ERR_KEY_TYPE, "cert request: the type of key '%s' cannot sign", m.name);
    }
    TRY(public_of(s, c, keyring_id, &m, &pem));
    TRY(x509_request_body(buf_bytes(&subject), buf_bytes(&pem), buf_bytes(&alt_names), &body));
    struct key_owned k = { .key = { .object_id = m.found[0] } };
    TRY(key_owner_authorize(s, c, keyring_id, &k));
    const enum err e = sign_body(c, keyring_id, &algorithm, &k.key, buf_bytes(&body), &signature);
    if (e != ERR_OK) {
        return client_use_fail(s, e, "cert request");
    }
    key_owner_release(c, keyring_id, &k);
    buf_clear(&pem);
    TRY(x509_request_end(buf_bytes(&body), bytes_of(algorithm.der, algorithm.size),
                         buf_bytes(&signature), &pem));
    return output_pem(s, "request", buf_bytes(&pem));
}

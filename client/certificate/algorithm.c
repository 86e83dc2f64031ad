/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the hash and padding before signing. Trying them on the core instead would use up
 * approvals, and --draft could not show the result. */
#include <sys/param.h>

#include "base/crypt/x509_algorithm.h"
#include "client/base/text.h"
#include "client/certificate/signer.h"
#include "proto/key/mechanism_policy.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"

struct choice {
    struct signer *g;
    const struct signer_wish *wish;
    struct x509_demand demand;
    uint64_t policies;
};

static const char no_algorithm[] = "this type of key cannot sign certificates in that way";

static enum x509_scheme scheme_of(const struct mechanism_row *row)
{
    if (row->hash == HASH_NONE || (row->flags & CKF_SIGN) == 0) {
        return X509_SCHEME_OTHER;
    }
    if (row->key_type[0] == CKK_RSA) {
        return row->parameter == PARAMETER_pss ? X509_SCHEME_PSS : X509_SCHEME_PKCS1;
    }
    return row->key_type[0] == CKK_EC ? X509_SCHEME_ECDSA : X509_SCHEME_OTHER;
}

static const struct mechanism_row *mechanism_of(const struct x509_algorithm *a)
{
    size_t count = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    for (size_t i = 0; a->scheme != X509_SCHEME_OTHER && i < count; i++) {
        if (scheme_of(&rows[i]) == a->scheme && hash_row(rows[i].hash)->kind == a->hash) {
            return &rows[i];
        }
    }
    return NULL;
}

static bool key_allows(struct bytes attributes, uint64_t mechanism)
{
    struct bytes list = { NULL, 0 };
    (void)!template_get(attributes, CKA_ALLOWED_MECHANISMS, &list);
    for (size_t at = 0; at + sizeof mechanism <= list.size; at += sizeof mechanism) {
        if (get_u64(list.data + at) == mechanism) {
            return true;
        }
    }
    return list.size == 0;
}

static bool fits_salt(const struct choice *c, const struct x509_algorithm *a)
{
    struct bytes modulus = { NULL, 0 };
    const size_t hash_size = digest_kind_size(a->hash);
    (void)!template_get(c->wish->attributes, CKA_MODULUS, &modulus);
    return a->salt_size <= hash_size ||
           (policy_on(c->policies, POLICY_NON_FIPS) && a->salt_size < modulus.size &&
            a->salt_size + hash_size + 2 <= modulus.size);
}

/* Returns why the key cannot sign in this way, or NULL. */
static const char *obstacle(const struct choice *c, const struct x509_algorithm *a)
{
    BUF_SCOPED identifier = { 0 };
    const struct mechanism_row *row = mechanism_of(a);
    const struct x509_algorithm *only = &c->demand.parameters;
    if (row == NULL || row->key_type[0] != c->g->key_type ||
        x509_algorithm_encode(a, &identifier) != ERR_OK) {
        return no_algorithm;
    }
    if ((c->demand.needs_pss && a->scheme != X509_SCHEME_PSS) ||
        (c->demand.has_parameters &&
         (a->hash != only->hash || a->mgf != only->mgf || a->salt_size < only->salt_size))) {
        return "the key's RSA-PSS certificate demands another padding or hash";
    }
    if (!key_allows(c->wish->attributes, row->number)) {
        return "the mechanism is not in the key's CKA_ALLOWED_MECHANISMS";
    }
    if ((mechanism_policy_uses(row, c->policies) & CKF_SIGN) == 0 ||
        (a->scheme == X509_SCHEME_PSS && !fits_salt(c, a))) {
        return "the keyring's policy sha1_sign or non_fips forbids it";
    }
    return NULL;
}

/* Returns the algorithm with the usual parameters of PSS, or those that the certificate demands. */
static struct x509_algorithm complete(const struct choice *c,
                                      enum x509_scheme scheme,
                                      enum digest_kind hash)
{
    struct x509_algorithm a = { scheme, hash, hash, 0 };
    if (hash != DIGEST_KINDS) {
        a.salt_size = digest_kind_size(hash);
    }
    if (c->demand.has_parameters) {
        a.mgf = c->demand.parameters.mgf;
        a.salt_size = MAX(a.salt_size, c->demand.parameters.salt_size);
    }
    return a;
}

static enum err adopt(struct signer *g, const struct x509_algorithm *a)
{
    const struct mechanism_row *row = mechanism_of(a);
    REQUIRE(row != NULL, ERR_MECHANISM);
    g->mechanism = row->number;
    for (unsigned i = HASH_NONE + 1; a->scheme == X509_SCHEME_PSS && i < HASH_COUNT; i++) {
        if (hash_row(i)->kind == a->mgf) {
            const struct mechanism_pss pss = { hash_row(row->hash)->number[HASH_BY_DIGEST],
                                               hash_row(i)->number[HASH_BY_MGF], a->salt_size };
            TRY(mechanism_pss_append(&g->parameter, &pss));
        }
    }
    return x509_algorithm_encode(a, &g->draft.algorithm);
}

static enum err refuse(const struct signer_wish *wish, const char *why)
{
    if (wish->mechanism != NULL || wish->hash != NULL) {
        client_text_set("cannot sign with the chosen --hash or --mechanism: %s", why);
    } else {
        client_text_set("the key has no usable signature algorithm: %s", why);
    }
    return ERR_MECHANISM;
}

/* Takes the first hash that works with any padding. The source's hash comes first unless it is
 * weaker than the key's default, and so does the source's padding. */
static enum err search(const struct choice *c, const struct x509_algorithm *source)
{
    const struct mechanism_row *usual = mechanism_find(c->g->mechanism),
                               *chosen = c->wish->mechanism;
    enum x509_scheme schemes[] = { source->scheme, scheme_of(usual), X509_SCHEME_PSS };
    enum digest_kind hashes[] = { source->hash,
                                  hash_row(usual->hash)->kind,
                                  c->demand.parameters.hash,
                                  DIGEST_SHA512,
                                  DIGEST_SHA384,
                                  DIGEST_SHA256 };
    size_t scheme_count = sizeof schemes / sizeof schemes[0], hash_count = 1;
    const char *why = no_algorithm;
    if (chosen != NULL) {
        REQUIRE(scheme_of(chosen) != X509_SCHEME_OTHER, refuse(c->wish, no_algorithm));
        schemes[0] = scheme_of(chosen);
        scheme_count = 1;
        hashes[0] = hash_row(chosen->hash)->kind;
    } else if (c->wish->hash != NULL) {
        hashes[0] = c->wish->hash->kind;
    } else {
        hash_count = sizeof hashes / sizeof hashes[0];
        if (source->hash != DIGEST_KINDS &&
            digest_kind_size(source->hash) < hash_row(usual->hash)->size) {
            hashes[0] = DIGEST_KINDS;
        }
    }
    for (size_t h = 0; h < hash_count; h++) {
        for (size_t s = 0; s < scheme_count; s++) {
            const struct x509_algorithm a = complete(c, schemes[s], hashes[h]);
            const char *found = obstacle(c, &a);
            if (found == NULL) {
                return adopt(c->g, &a);
            }
            why = found == no_algorithm ? why : found;
        }
    }
    return refuse(c->wish, why);
}

enum err signer_adapt(struct signer *g, const struct signer_wish *wish)
{
    BUF_SCOPED identifier = { 0 };
    struct ringkeep_policies policies;
    struct choice c = { g, wish, x509_algorithm_demand(wish->certificate), 0 };
    if (g->key_type != CKK_RSA && g->key_type != CKK_EC) {
        REQUIRE(wish->hash == NULL &&
                    (wish->mechanism == NULL || wish->mechanism->number == g->mechanism),
                refuse(wish, "this type of key has only one algorithm"));
        return ERR_OK;
    }
    TRY((enum err)ringkeep_policies(g->store.client, g->store.keyring_id, &policies));
    for (unsigned i = 0; i < MIN(RINGKEEP_POLICIES, 8 * sizeof c.policies); i++) {
        c.policies |= (uint64_t)(policies.effective[i] != 0) << i;
    }
    const struct x509_algorithm source = x509_algorithm_of(wish->source, &identifier);
    if (wish->mechanism != NULL || wish->hash != NULL || obstacle(&c, &source) != NULL) {
        return search(&c, &source);
    }
    TRY(adopt(g, &source));
    buf_clear(&g->draft.algorithm); /* an algorithm can have several encodings */
    return buf_append(&g->draft.algorithm, buf_bytes(&identifier), X509_SIGN_FILE);
}

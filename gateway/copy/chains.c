/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the certificate chains that Vault shows for a key's versions. */
#include "base/crypt/x509_facts.h"
#include "base/crypt/x509_sign.h"
#include "client/certificate/version_chain.h"
#include "gateway/copy/internal.h"

static enum err read_leaf(void *facts, struct bytes der)
{
    TRY(x509_facts_read(der, facts));
    return ERR_CANCELLED; /* the issuers do not matter */
}

static int64_t end_of(struct bytes pem)
{
    X509_FACTS_SCOPED f = { 0 };
    if (x509_each_block(pem, read_leaf, &f) != ERR_CANCELLED) {
        return INT64_MAX; /* storing it reports the damage */
    }
    return f.ends_s;
}

static enum err require_in(void *chain, struct bytes der)
{
    BUF_SCOPED pem = { 0 };
    const struct buf *own = chain;
    TRY(x509_append_pem(X509_KIND_CERTIFICATE, der, &pem));
    REQUIRE(memmem(own->data, own->size, pem.data, pem.size - 1) != NULL, ERR_NOTFOUND);
    return ERR_OK;
}

static enum err copy_chain(struct copy *x,
                           const char *path,
                           const struct ringkeep_named_version *v,
                           struct bytes theirs,
                           bool *changed)
{
    const struct record_store s = { x->mount->client, x->mount->keyring_id };
    BUF_SCOPED own = { 0 };
    BUF_SCOPED key = { 0 };
    struct ringkeep_object o;
    TRY(record_find(&s, v->key_id, 0, &key, &o));
    TRY(version_chain_get(&(struct version_chains){ .store = s }, buf_bytes(&key), &own));
    if (own.size > 0 && x509_each_block(theirs, require_in, &own) == ERR_OK) {
        return ERR_OK;
    }
    if (own.size > 0 && end_of(buf_bytes(&own)) > end_of(theirs)) {
        copy_print("note", path, "version %u keeps its certificate, which outlasts Vault's",
                   v->version);
        return ERR_OK;
    }
    *changed = true;
    if (x->options->dry_run) {
        return ERR_OK;
    }
    return version_chain_set(&s, v, theirs);
}

enum err copy_chains(struct copy *x,
                     const char *name,
                     const char *path,
                     const struct named_import *theirs,
                     bool *changed)
{
    NAMED_SCOPED *key = NULL;
    TRY((enum err)ringkeep_named_get(x->mount->client, x->mount->keyring_id, name, 0, &key));
    for (uint32_t i = 0; i < theirs->count; i++) {
        const uint32_t number = theirs->settings.min_decryption_version + i;
        if (theirs->versions[i].chain.size > 0 && number >= key->settings.min_available_version &&
            number <= key->latest_version) {
            const struct ringkeep_named_version v =
                named_version((const struct named_key *)key, number);
            TRY(copy_chain(x, path, &v, buf_bytes(&theirs->versions[i].chain), changed));
        }
    }
    return ERR_OK;
}

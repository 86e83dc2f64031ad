/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between PEM text and the entry of a key's version. */
#include "client/certificate/version_chain.h"

#include <sys/param.h>

#include "base/crypt/x509_sign.h"
#include "base/limits.h"
#include "client/base/text.h"
#include "client/entry/entry.h"
#include "client/link/catalogue.h"
#include "client/link/internal.h"
#include "client/transaction.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define SINGLE_SEARCHES 32u /* so few versions do not repay a list of all certificates */

void version_chains_drop(struct version_chains *x)
{
    entry_index_drop(&x->names);
}

/* C applications often store a label with a terminating NUL. */
static struct bytes name_of(struct bytes attributes, uint32_t type)
{
    struct bytes name = template_value_or_empty(attributes, type);
    while (name.size > 1 && name.data[name.size - 1] == '\0') {
        name.size--;
    }
    return name;
}

static bool take_names(void *arg, const struct ringkeep_object *o)
{
    struct version_chains *x = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    x->surveyed = entry_index_add(&x->names, CKA_ID, name_of(list, CKA_ID), NULL) == ERR_OK &&
                  entry_index_add(&x->names, CKA_LABEL, name_of(list, CKA_LABEL), NULL) == ERR_OK;
    return x->surveyed;
}

enum err version_chains_prepare(struct version_chains *x, size_t versions)
{
    BUF_SCOPED list = { 0 };
    struct client_catalogue *found = NULL;
    if (versions <= SINGLE_SEARCHES) {
        return ERR_OK;
    }
    TRY(template_put_u64(&list, CKA_CLASS, CKO_CERTIFICATE));
    const struct ringkeep_filter filter = { .attributes = list.data,
                                            .attributes_size = list.size,
                                            .confirm = true };
    const int e = ringkeep_look_up(x->store.client, x->store.keyring_id, &filter, &found);
    REQUIRE(e == ERR_OK || e == ERR_UNSUPPORTED, (enum err)e); /* there may be too many */
    x->surveyed = e == ERR_OK;
    if (x->surveyed) {
        client_catalogue_each(found, take_names, x);
    }
    ringkeep_check_end(found);
    return ERR_OK;
}

enum err version_chain_get(const struct version_chains *x, struct bytes key, struct buf *pem)
{
    const struct entry_store entries = { .client = x->store.client,
                                         .keyring_id = x->store.keyring_id };
    ENTRY_CHAIN_SCOPED chain = { 0 };
    if (x->surveyed && entry_index_find(&x->names, CKA_ID, name_of(key, CKA_ID)) == NULL &&
        entry_index_find(&x->names, CKA_LABEL, name_of(key, CKA_LABEL)) == NULL) {
        return ERR_OK;
    }
    TRY(entry_chain_get(&entries, key, false, &chain));
    for (size_t i = 0; i < chain.count; i++) {
        TRY(x509_append_pem(X509_KIND_CERTIFICATE, buf_bytes(&chain.link[i].der), pem));
    }
    if (chain.count > 0) {
        pem->size--;
    }
    return ERR_OK;
}

static enum err count_certificate(void *count, struct bytes der)
{
    REQUIRE(++*(size_t *)count <= ENTRY_CHAIN && x509_kind_of(der) == X509_KIND_CERTIFICATE,
            ERR_DATA_INVALID);
    return ERR_OK;
}

static enum err replace(const struct record_store *s,
                        const struct ringkeep_named_version *v,
                        struct bytes pem,
                        struct buf *staged)
{
    const struct entry_store entries = { .client = s->client, .keyring_id = s->keyring_id };
    KEYFILE_SCOPED file = { .count = 0 };
    BUF_SCOPED key = { 0 };
    struct ringkeep_object o;
    size_t count = 0;
    if (x509_each_block(pem, count_certificate, &count) != ERR_OK || count == 0 ||
        x509_keyfile_read(pem, NULL, NULL, &file) != ERR_OK) {
        client_text_set("the chain must have 1 to %u certificates in PEM, and nothing else",
                        ENTRY_CHAIN);
        return ERR_DATA_INVALID;
    }
    TRY(record_find(s, v->key_id, 0, &key, &o));
    return entry_chain_replace(&entries, buf_bytes(&key), &file, staged);
}

enum err version_chain_set(const struct record_store *s,
                           const struct ringkeep_named_version *v,
                           struct bytes pem)
{
    return replace(s, v, pem, NULL);
}

enum err version_chain_import(const struct record_store *s,
                              const struct ringkeep_named *key,
                              const struct named_import *import)
{
    BUF_SCOPED ids = { 0 };
    struct buf *staged = transaction_is_staging(s) ? &ids : NULL;
    const uint32_t first = MAX(import->settings.min_available_version, 1);
    for (uint32_t i = 0; i < import->count; i++) {
        if (import->versions[i].chain.size > 0) {
            const struct ringkeep_named_version v =
                named_version((const struct named_key *)key, first + i);
            TRY(buf_append(&ids, bytes_of(v.key_id, ID_SIZE), LIMIT_COMMAND));
            TRY(replace(s, &v, buf_bytes(&import->versions[i].chain), staged));
        }
    }
    return ERR_OK;
}

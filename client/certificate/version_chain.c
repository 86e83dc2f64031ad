/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between PEM text and the entry of a key's version. */
#include "client/certificate/version_chain.h"

#include <sys/param.h>

#include "base/crypt/x509_sign.h"
#include "base/limits.h"
#include "client/base/text.h"
#include "client/entry/entry.h"
#include "client/transaction.h"

enum err version_chain_get(const struct record_store *s,
                           const struct ringkeep_named_version *v,
                           struct buf *pem)
{
    const struct entry_store entries = { .client = s->client, .keyring_id = s->keyring_id };
    ENTRY_CHAIN_SCOPED chain = { 0 };
    BUF_SCOPED key = { 0 };
    struct ringkeep_object o;
    TRY(record_find(s, v->key_id, 0, &key, &o));
    TRY(entry_chain_get(&entries, buf_bytes(&key), false, &chain));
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

/* SPDX-License-Identifier: Apache-2.0 */
/* The chains of a named key's versions, as PEM text in the manner of the transit API. Failures are
 * explained in ringkeep_last_text. Any thread. */
#ifndef RINGKEEP_CLIENT_CERTIFICATE_VERSION_CHAIN_H
#define RINGKEEP_CLIENT_CERTIFICATE_VERSION_CHAIN_H

#include "client/entry/index.h"
#include "client/named/import.h"

/* Knows which versions cannot have a chain, so that reading many needs no search for each. */
struct version_chains {
    struct record_store store;
    bool surveyed;
    struct entry_index names; /* the labels and ids of all certificates */
};
void version_chains_drop(struct version_chains *x);
#define VERSION_CHAINS_SCOPED __attribute__((cleanup(version_chains_drop))) struct version_chains
/* Prepares *x, which has only its store, for reading this many versions. */
enum err version_chains_prepare(struct version_chains *x, size_t versions) MUST_USE;
/* Appends the chain of the key with these attributes, leaf first and without a final newline, or
 * nothing if there is none. */
enum err version_chain_get(const struct version_chains *x,
                           struct bytes key,
                           struct buf *pem) MUST_USE;
/* ERR_DATA_INVALID unless the text has only certificates, one of them for this version. */
enum err version_chain_set(const struct record_store *s,
                           const struct ringkeep_named_version *v,
                           struct bytes pem) MUST_USE;
/* Stores the chains of the key that named_import has made from `import`. */
enum err version_chain_import(const struct record_store *s,
                              const struct ringkeep_named *key,
                              const struct named_import *import) MUST_USE;

#endif

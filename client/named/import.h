/* SPDX-License-Identifier: Apache-2.0 */
/* Named keys that come from Vault's transit engine, or have its special settings. */
#ifndef RINGKEEP_CLIENT_NAMED_IMPORT_H
#define RINGKEEP_CLIENT_NAMED_IMPORT_H

#include "client/named/key.h"

/* An RSA key of this name only unwraps. No transit path can spell the name. */
#define NAMED_WRAPPING_KEY "transit/wrapping-key"

struct named_material {
    struct buf key;     /* as for ringkeep_import, or wrapped */
    struct buf hmac;    /* generated if empty */
    struct buf chain;   /* PEM, for version_chain_import */
    uint64_t created_s; /* 0: now */
};
struct named_import {
    struct ringkeep_named_params params;
    struct ringkeep_named_settings settings; /* min_available_version, or 1, is the first version */
    unsigned traits;                         /* as in struct named_key */
    bool binds_context;                      /* only for named_import_version */
    bool binds_later;                        /* the caller must still use retired versions */
    struct named_material *versions;
    uint32_t count;
    const struct ringkeep_unwrapping *wrapping; /* NULL unless the keys are wrapped */
    /* Optional. It stores the chains in the key's transaction. Call it again afterwards, because
     * chains are left out of single writes, and if one is refused. */
    enum err (*store_chains)(const struct record_store *s,
                             const struct ringkeep_named *key,
                             const struct named_import *import);
};
/* Creates a key with all its versions, or none. ERR_EXISTS if a key has this name or label. */
enum err named_import(const struct record_store *s,
                      const char *name,
                      const struct named_import *import,
                      struct ringkeep_named **out) MUST_USE;
/* Adds import->versions[0], which is wrapped, as the next version of an imported key. */
enum err named_import_version(const struct record_store *s,
                              const char *name,
                              const struct named_import *import) MUST_USE;
/* Adds this version of `import`, with its HMAC secret, if it is the key's next. It keeps what a
 * concurrent or interrupted import stored under that number, so the caller must test the result. */
enum err named_import_next(const struct record_store *s,
                           const char *name,
                           const struct named_import *import,
                           uint32_t version) MUST_USE;
/* Like ringkeep_named_create. */
enum err named_create(const struct record_store *s,
                      const char *name,
                      const struct ringkeep_named_params *params,
                      unsigned traits) MUST_USE;

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* An entry is a key with its public key and its chain of certificates. The key, the public key and
 * the leaf share a CKA_ID. An issuer is stored once for all entries, and is found by its subject.
 *
 * A call makes its writes in one transaction (client/transaction.h). Each object is created under a
 * claim (client/claim.h), so concurrent callers store it once. If single writes were interrupted,
 * repeating the call adds the rest. All calls need a user's login, work on HA groups, and explain a
 * failure in ringkeep_last_text. Any thread. */
#ifndef RINGKEEP_CLIENT_ENTRY_ENTRY_H
#define RINGKEEP_CLIENT_ENTRY_ENTRY_H

#include "base/crypt/x509_keyfile.h"
#include "client/include/ringkeep.h"

#define ENTRY_CHAIN 16u /* certificates in a chain */

struct entry_store {
    struct ringkeep_client *client;
    const uint8_t *keyring_id;
    ringkeep_object_cb each; /* optional; receives the new objects once all are stored */
    void *arg;
    void (*note)(void *arg, const char *text); /* optional; receives lines for the user */
    void *note_arg;
};

/* A template without usages gets the core's defaults, which let an EC key sign and derive. This
 * turns DERIVE off in such a template if the keyring's `multipurpose` is off. */
enum err entry_fit_usages(const struct entry_store *s, struct buf *list) MUST_USE;

/* Returns ERR_EXISTS if the template's label or CKA_ID is taken, and ERR_UNREACHABLE if an HA group
 * cannot be searched whole for the label. Every call below that stores a key refuses these too. */
enum err entry_check_new_label(const struct entry_store *s, struct bytes list) MUST_USE;

enum err entry_generate(const struct entry_store *s,
                        const struct ringkeep_keygen_params *params) MUST_USE;
enum err entry_decapsulate(const struct entry_store *s,
                           const struct ringkeep_unwrapping *with) MUST_USE;
/* Stores a session object that was made from the template `list`. */
enum err entry_store_secret(const struct entry_store *s,
                            const struct ringkeep_key *secret,
                            struct bytes list) MUST_USE;
/* Unwraps a key and adds its public key. Also returns ERR_EXISTS if a key of its class has the
 * template's CKA_ID. `by` has the attributes of the stored unwrapping key. */
enum err entry_unwrap(const struct entry_store *s,
                      const struct ringkeep_unwrapping *with,
                      struct bytes by) MUST_USE;

struct entry_import {
    const struct keyfile *file;
    struct bytes names;     /* optional template: CKA_LABEL and CKA_ID of the first key or leaf */
    struct bytes file_name; /* the default label */
    uint64_t secret_type;   /* the key type of a KEYFILE_SECRET */
    bool replace;           /* then destroys the certificates that the file supersedes */
    bool is_sole;           /* the leaf also supersedes its key's root and cross-certificates */
    /* Starts a key's template. If it is NULL, only certificates are stored. */
    enum err (*begin_key)(void *arg, struct buf *list, uint64_t class, uint64_t type);
    void *arg;
    /* Optional, inside the caller's transaction: the ids of staged keys and certificates, which no
     * search finds. An import of certificates takes them into account, and appends its own. */
    struct buf *staged;
};
/* Stores a file's entries. ERR_EXISTS: a key is a duplicate; or `replace` is not set, and nothing
 * is new or a key other than a CA's would get a second certificate. ERR_DATA_INVALID: the names are
 * those of a key that no certificate of the file is for. */
enum err entry_import(const struct entry_store *s, const struct entry_import *im) MUST_USE;
/* Makes the file's certificates, in any order, the chain of the key with these attributes.
 * `staged` is as in struct entry_import. */
enum err entry_chain_replace(const struct entry_store *s,
                             struct bytes key,
                             const struct keyfile *file,
                             struct buf *staged) MUST_USE;

struct entry_chain {
    size_t count;
    struct {
        uint8_t object_id[ID_SIZE];
        struct buf der;
    } link[ENTRY_CHAIN]; /* the leaf comes first */
};
void entry_chain_drop(struct entry_chain *chain);
#define ENTRY_CHAIN_SCOPED __attribute__((cleanup(entry_chain_drop))) struct entry_chain
/* Reads the chain of the key or certificate with these attributes; it is empty if a key has no
 * certificate. The leaf has the key's public key, and each issuer has signed the link before it. Of
 * several candidates, the one that expires last is taken. Issuers cost a pass over all
 * certificates, which leaf_only avoids. */
enum err entry_chain_get(const struct entry_store *s,
                         struct bytes object,
                         bool leaf_only,
                         struct entry_chain *out) MUST_USE;

/* Whether these objects are one key pair and its certificates, judging by their public keys, and no
 * other key has one of their CKA_IDs. */
enum err entry_is_one(const struct entry_store *s, struct bytes ids, bool *out) MUST_USE;
/* Before keys are destroyed, deselects their certificates that have issued one that will remain. */
struct inventory;
enum err entry_spare_issuers(const struct entry_store *s, struct inventory *selected) MUST_USE;
/* If the object is a private key, warns of its certificates that have another label, and that its
 * label therefore does not select. Those in `selected`, which may be NULL, are not named. */
enum err entry_warn_of_other_labels(const struct entry_store *s,
                                    const uint8_t object_id[ID_SIZE],
                                    const struct inventory *selected) MUST_USE;

#endif

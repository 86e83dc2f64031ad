/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the claims to KMIP names (gateway/kmip/names.h).
 * `flags` are those of ringkeep_record_get. A login that cannot read records finds nothing. */
#ifndef RINGKEEP_CLIENT_NAMED_KMIP_NAMES_H
#define RINGKEEP_CLIENT_NAMED_KMIP_NAMES_H

#include "client/named/record.h"
#include "proto/stored/kmip_state.h"

#define NAMED_KMIP_HOLDERS 256u /* further ones are left out */
#define NAMED_KMIP_OWNER 72u    /* holds an application's name; a subject may be cut */

struct named_kmip_holder {
    uint8_t id[ID_SIZE];
    char owner[NAMED_KMIP_OWNER];
};
struct named_kmip_holders {
    size_t count;
    struct named_kmip_holder at[NAMED_KMIP_HOLDERS];
};

struct named_kmip_claim {
    enum stored_kind kind;
    char name[KMIP_STATE_CLAIM];
    uint64_t revision; /* 0 if there is no record */
    bool shared;
};
/* Returns ERR_NOTFOUND if there is no such object, or if it does not support the claim. */
typedef enum err (*named_kmip_holds_cb)(void *arg, const char *name, const uint8_t id[ID_SIZE]);
/* Reads the claim into x until `holds` accepts its object. ERR_NOTFOUND if it is free. Unlike the
 * functions below, it reports a login that cannot read records, and a damaged claim. */
enum err named_kmip_follow(const struct record_store *store,
                           struct named_kmip_claim *x,
                           unsigned flags,
                           named_kmip_holds_cb holds,
                           void *arg) MUST_USE;

/* The state of a revoked key can outlast it, so *exists tells whether the object does. */
enum err named_kmip_state(const struct record_store *store,
                          const uint8_t id[ID_SIZE],
                          unsigned flags,
                          struct buf *out,
                          bool *exists) MUST_USE;
/* Adds the objects that hold the name. Only for a shared name does it list the keyring's claims. */
enum err named_kmip_holders(const struct record_store *store,
                            enum stored_kind kind,
                            const char *name,
                            unsigned flags,
                            struct named_kmip_holders *out) MUST_USE;
/* Adds an object with the owner in its KMIP attributes, unless it is listed. */
void named_kmip_add(struct named_kmip_holders *h, const uint8_t id[ID_SIZE], struct bytes state);
/* Appends a string with the ids and their owners. */
enum err named_kmip_describe(const struct named_kmip_holders *h, struct buf *out) MUST_USE;
/* Marks an existing common claim as shared. */
enum err named_kmip_share(const struct record_store *store,
                          enum stored_kind kind,
                          const char *name) MUST_USE;

#endif

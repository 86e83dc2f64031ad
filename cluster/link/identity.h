/* SPDX-License-Identifier: Apache-2.0 */
/* What a member needs to fetch a new state without reading its store: its own identifiers, and its
 * peers' keys and addresses. They are kept in a checksummed file with two copies, store/identity
 * and raft/identity. A member thus survives the loss of either directory, and deleting both makes
 * it forget its cluster. The file grants nothing: peers decide by their own rows. Any thread. */
#ifndef RINGKEEP_CLUSTER_LINK_IDENTITY_H
#define RINGKEEP_CLUSTER_LINK_IDENTITY_H

#include "cluster/link/directory.h"
#include "cluster/link/local_state.h"

#define IDENTITY_FILE_MAX 32768u
#define IDENTITY_COPIES 2u

struct identity {
    uint64_t sequence; /* the copy with the higher one counts */
    uint64_t index;    /* the store had reached it when the rest was true */
    uint32_t format;   /* the highest that the release which wrote the file gives a store */
    struct local_state self;
    uint8_t spki_hash[X509_SPKI_HASH]; /* of tls/member.key */
    struct directory members;          /* the rows and the membership version only */
};

struct identity_dirs {
    const char *store, *raft; /* the directories of copy 0 and copy 1 */
};

enum identity_copy { IDENTITY_CURRENT, IDENTITY_OLDER, IDENTITY_MISSING, IDENTITY_DAMAGED };
/* Reads the newer intact copy, and reports the state of each unless `copies` is NULL. ERR_NOTFOUND:
 * neither is intact. ERR_IO. */
enum err identity_load(struct identity_dirs dirs,
                       struct identity *out,
                       enum identity_copy copies[IDENTITY_COPIES]) MUST_USE;
/* Durably writes both copies under the next sequence number. */
enum err identity_save(struct identity_dirs dirs, struct identity *id) MUST_USE;
enum err identity_forget(struct identity_dirs dirs) MUST_USE;
/* Whether the two are the same, apart from when they were written. */
bool identity_equal(const struct identity *a, const struct identity *b);

/* The file's format. `out` needs IDENTITY_FILE_MAX bytes; returns the size. ERR_CORRUPT. */
size_t identity_encode(const struct identity *id, uint8_t *out);
enum err identity_decode(struct bytes file, struct identity *out) MUST_USE;

#endif

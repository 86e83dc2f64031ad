/* SPDX-License-Identifier: Apache-2.0 */
/* The table of members, loaded from the store. A joiner whose own row has not arrived yet uses the
 * rows from its welcome message. The table holds no pointers and may be copied. Loop thread. */
#ifndef RINGKEEP_CLUSTER_LINK_DIRECTORY_H
#define RINGKEEP_CLUSTER_LINK_DIRECTORY_H

#include "base/limits.h"
#include "base/crypt/x509.h"
#include "keyring/store/store.h"

struct directory_row {
    uint8_t member_id[ID_SIZE];
    uint8_t spki_hash[X509_SPKI_HASH];
    uint8_t data_uuid[ID_SIZE];
    bool has_uuid, non_voting;
    bool introduced; /* not in the store yet (join/introduce.c) */
    uint64_t raft_id;
    uint32_t abilities; /* algorithms that its core supports (proto/key/pqc.h) */
    char name[LIMIT_NAME + 1];
    char client_address[LIMIT_ADDRESS], peer_address[LIMIT_ADDRESS], join_address[LIMIT_ADDRESS];
};

struct directory {
    struct directory_row row[LIMIT_MEMBERS];
    unsigned count;
    bool complete;    /* the store has our own row, so the fields below are valid */
    uint32_t version; /* cluster version: newer commands are not proposed */
    uint64_t membership_version;
    bool pair; /* in a two-member cluster, both vote */
};

/* MemberRow and MemberRowJoin have these fields in common. */
#define DIRECTORY_COPY(to, from)                                                                   \
    ((to)->member_id = (from)->member_id, (to)->raft_id = (from)->raft_id,                         \
     (to)->name = (from)->name, (to)->client_address = (from)->client_address,                     \
     (to)->peer_address = (from)->peer_address, (to)->join_address = (from)->join_address,         \
     (to)->spki_hash = (from)->spki_hash, (to)->data_uuid = (from)->data_uuid)

/* Copies a MemberRow into a zeroed row. Returns false if a field has the wrong size. */
bool directory_read(const void *member_row, struct directory_row *out) MUST_USE;
bool directory_read_join(const void *member_row_join, struct directory_row *out) MUST_USE;
/* Fills a MemberRowJoin, which borrows from the row. */
void directory_write_join(const struct directory_row *row, void *member_row_join);
/* Loads the table of members; from a damaged state, only the readable rows. Zeroes `out` first,
 * including padding, because directory_equal compares bytes. */
enum err directory_load(struct store *store,
                        const uint8_t self_id[ID_SIZE],
                        struct directory *out) MUST_USE;
bool directory_equal(const struct directory *a, const struct directory *b);
const struct directory_row *directory_by_member(const struct directory *d,
                                                const uint8_t member_id[ID_SIZE]);
const struct directory_row *directory_by_hash(const struct directory *d,
                                              const uint8_t spki_hash[X509_SPKI_HASH]);
const struct directory_row *directory_by_raft_id(const struct directory *d, uint64_t raft_id);

#endif

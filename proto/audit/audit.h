/* SPDX-License-Identifier: Apache-2.0 */
/* The text format of the audit log (docs/internals/audit-format.md). Each line is a record, and
 * each batch of records ends with a signed line, the seal. A Merkle tree covers all records, and a
 * verifier finds where a log was edited, truncated, reordered or forked. The core writes the log,
 * and anyone can verify it. Pure functions, except that a struct audit_check belongs to one
 * thread. */
#ifndef RINGKEEP_PROTO_AUDIT_AUDIT_H
#define RINGKEEP_PROTO_AUDIT_AUDIT_H

#include "base/bytes.h"
#include "base/limits.h"

#define AUDIT_HASH 32u
#define AUDIT_KEY_ID 8u /* bytes that identify the Auditor's encryption key */
#define AUDIT_SHORT 4u  /* bytes of each record's hash that its seal lists */

/* -- classes and results that the Auditor selects, as a bit mask ----------------------- */
enum audit_class {
#define CLASS(bit, name, word, text) AUDIT_##name = 1 << (bit),
#include "proto/table/audit_class.def"
#undef CLASS
};
#define AUDIT_CHOICES 0x3ffu /* mask of all classes and results */
/* The classes and results of a new core. Its cluster adds `first`, unless an Auditor selects
 * others. */
#define AUDIT_INITIAL                                                                              \
    ((unsigned)AUDIT_ACCESS | AUDIT_MANAGE | AUDIT_KEYMANAGE | AUDIT_EXTERNAL | AUDIT_LOGMANAGE |  \
     AUDIT_FAILURE | AUDIT_SUCCESS)
/* Flags in the mechanism field of CORE_AUDIT_ADMIT and CORE_AUDIT_OUTCOME. */
enum audit_command_flag {
    AUDIT_COMMAND_DRY_RUN = 1,
    AUDIT_COMMAND_COMMITTED = 2 /* the command changed the cluster, even if it then failed */
};
struct audit_class_row {
    unsigned bit;
    const char *name, *text;
};
const struct audit_class_row *audit_class_rows(size_t *count);
/* Convert between text such as "access,manage" and bits. ERR_USAGE: `bad` has the unknown name. */
enum err audit_choice_read(const char *text, unsigned *out, char bad[LIMIT_NAME]) MUST_USE;
#define AUDIT_CHOICE_TEXT 128u
void audit_choice_text(unsigned choice, char out[AUDIT_CHOICE_TEXT]);

/* -- the Merkle tree (RFC 9162, 2.1.1) -- */
/* The hashes of the complete subtrees that cover the leaves from `from` to `count`, left to right.
 * With from = 0 these are the peaks, which determine the root. Otherwise they cover the leaves
 * added since `from`. */
#define AUDIT_COUNT (UINT64_C(1) << 40) /* upper bound on a log's records */
#define AUDIT_PEAKS 40u
#define AUDIT_NODES 80u
struct audit_tree {
    uint64_t from, count;
    unsigned used;
    uint8_t level[AUDIT_NODES];
    uint8_t node[AUDIT_NODES][AUDIT_HASH];
};
void audit_leaf(struct bytes record, uint8_t out[AUDIT_HASH]);
void audit_tree_begin(struct audit_tree *t, uint64_t from);
/* Appends a subtree of 2^level leaves. ERR_MALFORMED: it does not fit at this position. */
enum err audit_tree_add(struct audit_tree *t, unsigned level, const uint8_t hash[AUDIT_HASH]);
/* Computes the root hash. The tree must start at leaf 0. */
void audit_tree_root(const struct audit_tree *t, uint8_t out[AUDIT_HASH]);
/* Rebuilds a tree of `count` leaves from its peaks. Returns ERR_MALFORMED if they do not match. */
enum err audit_tree_of_peaks(uint64_t count, struct bytes peaks, struct audit_tree *out) MUST_USE;
/* Extends the tree to `count` leaves with the nodes of a tree that starts where this one ends.
 * Returns ERR_MALFORMED if the number of nodes is wrong. */
enum err audit_tree_extend(struct audit_tree *t, uint64_t count, struct bytes nodes) MUST_USE;
/* Computes H(count, root), the audit head in a signed heartbeat. */
void audit_head_hash(uint64_t count, const uint8_t root[AUDIT_HASH], uint8_t out[AUDIT_HASH]);

/* -- seals --------------------------------------------------------------------------------- */
struct audit_seal {
    uint64_t number, count; /* the seal's number, and the log's records so far */
    char time[24];          /* UTC, such as 2026-12-21T10:15:02Z */
    uint8_t core[ID_SIZE], log[ID_SIZE];
    uint8_t root[AUDIT_HASH], next[32]; /* `next` is the key that signs the next seal */
    bool mark;           /* a mark has no records and lists the peaks; reading can start here */
    unsigned hash_count; /* number of record hashes, or of peaks in a mark */
    uint8_t short_hash[LIMIT_AUDIT_BATCH][AUDIT_SHORT];
    uint8_t peak[AUDIT_PEAKS][AUDIT_HASH];
    uint8_t by_core[64], by_chain[64];
};
/* audit_seal_body formats the line up to its first signature, and audit_seal_sign appends the
 * signatures. Both return the line's new size. */
size_t audit_seal_body(const struct audit_seal *s, char out[LIMIT_AUDIT_LINE]);
size_t audit_seal_sign(const uint8_t key[32],
                       const uint8_t chain[32],
                       char line[LIMIT_AUDIT_LINE],
                       size_t size);
/* Parses a seal line without verifying its signatures. Returns ERR_MALFORMED for bad syntax. */
enum err audit_seal_read(struct bytes line, struct audit_seal *out) MUST_USE;
/* Verify a seal's signature by the core's identity key, or by the key that the previous seal names.
 * Each covers the line up to that signature. An invalid one gives ERR_BAD_TAG. */
enum err audit_seal_by_core(struct bytes line,
                            const struct audit_seal *s,
                            const uint8_t id[32]) MUST_USE;
enum err audit_seal_by_chain(struct bytes line,
                             const struct audit_seal *s,
                             const uint8_t key[32]) MUST_USE;
void audit_time_text(uint64_t seconds, char out[24]);
/* Converts an ISO 8601 date, from a bare year to a time with a zone, to the log's time format.
 * Omitted parts take their earliest value. Returns ERR_USAGE for an invalid date. */
enum err audit_time_read(const char *text, char out[24]) MUST_USE;

/* An audit log head that the cluster's row retains after its member was removed or started two
 * newer logs. The strings are zero-padded, but not always NUL-terminated. */
struct audit_kept {
    uint8_t core[ID_SIZE], identity[32], log[ID_SIZE], root[AUDIT_HASH], count[8];
    char time[20], member[64];
};
_Static_assert(sizeof(struct audit_kept) == 188, "a stored format");

/* -- checking -------------------------------------------------------------------------------- */
/* Looks up a core's identity key. Returns false for an unknown core. */
typedef bool (*audit_identity_cb)(void *arg, const uint8_t core[ID_SIZE], uint8_t out[32]);
struct audit_check {
    audit_identity_cb identity;
    void *arg;
    bool begun;
    struct audit_tree tree;
    struct audit_seal last; /* the newest seal, and its line */
    uint8_t line[LIMIT_AUDIT_LINE];
    size_t line_size;
    uint64_t records, logs;                       /* totals so far */
    unsigned waiting;                             /* records read since the last seal */
    uint8_t hash[LIMIT_AUDIT_BATCH][AUDIT_SHORT]; /* short hashes of those records */
    bool proof; /* the input is one record with its inclusion path, not a log */
    uint8_t path_hash[AUDIT_HASH];
    uint64_t at;       /* the record at which verification failed, or 0 */
    char problem[256]; /* describes the failure, without a final period */
};
/* Without an identity callback, the cores' own signatures are not checked. */
void audit_check_begin(struct audit_check *c, audit_identity_cb identity, void *arg);
/* Verifies the next line, given without its newline. ERR_CORRUPT sets `at` and `problem`; do not
 * call it again after that. */
enum err audit_check_line(struct audit_check *c, struct bytes line) MUST_USE;
/* Call at the end of the input. Checks that every record is sealed, and that the core's identity
 * key signed the last seal. */
enum err audit_check_end(struct audit_check *c) MUST_USE;
/* Returns the record number of a line, or 0 if it is not a record. */
uint64_t audit_record_number(struct bytes line);

/* -- the status of a core's log, 96 bytes ---------------------------------------------- */
struct audit_status {
    uint32_t choice, full;   /* full: 1 if only logins and the log's own events are recorded */
    uint32_t blocks;         /* enum audit_blocks */
    uint64_t size, from, to; /* capacity in bytes, and the offsets of the retained text */
    uint64_t records, lost;
    uint8_t log[ID_SIZE];
    uint8_t key_id[AUDIT_KEY_ID]; /* the key that records are encrypted to, or zeros */
    uint64_t signed_to; /* the last record of the class "signature" since the core started, or 0 */
    uint32_t refuses_signatures; /* 1 if it is too full for the signature of a marked key */
};
/* Members report their classes to each other with this mark in the upper 16 bits. It is 0 without
 * encryption, and otherwise tells keys apart. */
#define AUDIT_KEY_MARK 0xffff0000u
static inline uint32_t audit_key_mark(const uint8_t key_id[AUDIT_KEY_ID])
{
    if (get_u64(key_id) == 0) {
        return 0;
    }
    return (get_u32(key_id) | 1u) << 16;
}
/* Set in audit_status.choice, and in the reported classes, if the core has the cluster's Auditor.
 */
#define AUDIT_CLUSTER_AUDITOR 0x8000u
/* What a full log currently refuses. The values are those of HSM policy 59. */
enum audit_blocks { AUDIT_BLOCKS_NOTHING, AUDIT_BLOCKS_CHANGES, AUDIT_BLOCKS_USE };
#define AUDIT_STATUS 96u
void audit_status_encode(const struct audit_status *s, uint8_t out[AUDIT_STATUS]);
enum err audit_status_decode(struct bytes b, struct audit_status *out) MUST_USE;

/* -- proofs ------------------------------------------------------------------------------------ */
/* An inclusion proof: the siblings on the path from a record to the root, each marked as left or
 * right. */
struct audit_path {
    struct audit_tree tree;
    unsigned at; /* index of the subtree that holds the record, once `found` is set */
    bool found;
    unsigned steps;
    uint8_t left[AUDIT_NODES], hash[AUDIT_NODES][AUDIT_HASH];
};
/* Appends a leaf. Set `wanted` for the record whose inclusion is to be proved. */
enum err audit_path_add(struct audit_path *p, const uint8_t leaf[AUDIT_HASH], bool wanted) MUST_USE;
/* Formats the path to the current root as {"path":["L..","R.."]}, and returns its length. */
size_t audit_path_text(const struct audit_path *p, char *out, size_t size);

/* A consistency proof (RFC 9162, 2.1.4): the tree of `to` records extends that of `from`. */
struct audit_consistency {
    uint64_t from, to;
    uint8_t from_root[AUDIT_HASH];
    unsigned count;
    uint8_t hash[AUDIT_PEAKS + 2][AUDIT_HASH];
};
/* Starts a proof from a nonempty tree. Add the later leaves to `path` with wanted = false. */
void audit_consistency_begin(const struct audit_tree *from,
                             struct audit_consistency *out,
                             struct audit_path *path);
/* Completes a proof that audit_consistency_begin started, up to the current tree in `path`. */
void audit_consistency_end(const struct audit_path *path, struct audit_consistency *proof);
bool audit_consistency_holds(const struct audit_consistency *p, const uint8_t to_root[AUDIT_HASH]);

#endif

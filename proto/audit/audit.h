/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log as text (docs/internals/audit-format.md): lines of records, each batch of them
 * closed by the line of a seal; a Merkle tree over the records; and a reader that finds where a log
 * was edited, cut, reordered or forked. The core writes it, everybody may check it. Pure but for
 * struct audit_check, which belongs to one thread. */
#ifndef RINGKEEP_PROTO_AUDIT_AUDIT_H
#define RINGKEEP_PROTO_AUDIT_AUDIT_H

#include "base/bytes.h"
#include "base/limits.h"

#define AUDIT_HASH 32u
#define AUDIT_SHORT 4u /* bytes of a record's hash that its seal names */

/* -- classes and results that the Auditor chooses, one word of bits ---------------------- */
enum audit_class {
#define CLASS(bit, name, word, text) AUDIT_##name = 1 << (bit),
#define ACT(command, class, role, owner, client, object, note, text)
#include "proto/table/audit.def"
#undef CLASS
#undef ACT
};
#define AUDIT_CHOICES 0x3ffu /* all of them */
/* What a core records before an Auditor has chosen. */
#define AUDIT_INITIAL                                                                              \
    ((unsigned)AUDIT_ACCESS | AUDIT_MANAGE | AUDIT_KEYMANAGE | AUDIT_EXTERNAL | AUDIT_LOGMANAGE |  \
     AUDIT_FAILURE | AUDIT_SUCCESS)
/* Of CORE_AUDIT_ADMIT and CORE_AUDIT_OUTCOME. */
enum audit_command_flag {
    AUDIT_COMMAND_DRY_RUN = 1,
    AUDIT_COMMAND_COMMITTED = 2 /* it changed the cluster, whatever its result */
};
struct audit_word {
    unsigned bit;
    const char *word, *text;
};
const struct audit_word *audit_words(size_t *count);
/* "access,manage" to bits and back. ERR_USAGE: *bad is the word that is none. */
enum err audit_choice_read(const char *text, unsigned *out, char bad[LIMIT_NAME]) MUST_USE;
#define AUDIT_CHOICE_TEXT 128u
void audit_choice_text(unsigned choice, char out[AUDIT_CHOICE_TEXT]);

/* -- the tree (RFC 9162, 2.1.1) ------------------------------------------------------------ */
/* Hashes of whole subtrees over the leaves from `from` to `count`, from left to right. With
 * from = 0 these are the peaks, from which the root follows; else what was added since. */
#define AUDIT_COUNT (UINT64_C(1) << 40) /* a log has fewer records */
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
/* A subtree of 2^level leaves. ERR_MALFORMED: it does not fit there. */
enum err audit_tree_add(struct audit_tree *t, unsigned level, const uint8_t hash[AUDIT_HASH]);
/* from must be 0. */
void audit_tree_root(const struct audit_tree *t, uint8_t out[AUDIT_HASH]);
/* The tree of `count` leaves with these peaks. ERR_MALFORMED. */
enum err audit_tree_of_peaks(uint64_t count, struct bytes peaks, struct audit_tree *out) MUST_USE;
/* Adds the subtrees that lead to `count`, as a tree from there has them. ERR_MALFORMED. */
enum err audit_tree_extend(struct audit_tree *t, uint64_t count, struct bytes nodes) MUST_USE;
/* H(count, root) of the beacon. */
void audit_head_hash(uint64_t count, const uint8_t root[AUDIT_HASH], uint8_t out[AUDIT_HASH]);

/* -- seals --------------------------------------------------------------------------------- */
struct audit_seal {
    uint64_t number, count; /* of records up to here */
    char time[24];          /* 2026-12-21T10:15:02Z */
    uint8_t core[ID_SIZE], log[ID_SIZE];
    uint8_t root[AUDIT_HASH], next[32]; /* next: the key that signs the seal after this one */
    bool mark;       /* it has no records and names the peaks: reading can begin here */
    unsigned shorts; /* of its records' hashes; of a mark, peaks */
    uint8_t short_hash[LIMIT_AUDIT_BATCH][AUDIT_SHORT];
    uint8_t peak[AUDIT_PEAKS][AUDIT_HASH];
    uint8_t by_core[64], by_chain[64];
};
/* The line up to the first signature, and each signature behind it. Returns the new size. */
size_t audit_seal_body(const struct audit_seal *s, char out[LIMIT_AUDIT_LINE]);
size_t audit_seal_sign(const uint8_t key[32],
                       const uint8_t chain[32],
                       char line[LIMIT_AUDIT_LINE],
                       size_t size);
/* ERR_MALFORMED. What the two signatures are over begins where the line begins. */
enum err audit_seal_read(struct bytes line, struct audit_seal *out) MUST_USE;
/* ERR_BAD_TAG. By the core's identity; by the key that the seal before names. */
enum err audit_seal_by_core(struct bytes line,
                            const struct audit_seal *s,
                            const uint8_t id[32]) MUST_USE;
enum err audit_seal_by_chain(struct bytes line,
                             const struct audit_seal *s,
                             const uint8_t key[32]) MUST_USE;
void audit_time_text(uint64_t seconds, char out[24]);
/* Reads an ISO 8601 date, from a year alone to a time with its zone, and writes its first second
 * in the form of the log. ERR_USAGE. */
enum err audit_time_read(const char *text, char out[24]) MUST_USE;

/* A head as the cluster's row stores it after its member was removed or began two more logs.
 * Texts are padded with zeros and need not end in one. */
struct audit_kept {
    uint8_t core[ID_SIZE], identity[32], log[ID_SIZE], root[AUDIT_HASH], count[8];
    char time[20], member[64];
};
_Static_assert(sizeof(struct audit_kept) == 188, "a stored format");

/* -- checking -------------------------------------------------------------------------------- */
/* The identity key of a core; false: nobody knows that core. */
typedef bool (*audit_identity_cb)(void *arg, const uint8_t core[ID_SIZE], uint8_t out[32]);
struct audit_check {
    audit_identity_cb identity;
    void *arg;
    bool begun;
    struct audit_tree tree;
    struct audit_seal last; /* the newest one, and its line */
    uint8_t line[LIMIT_AUDIT_LINE];
    size_t line_size;
    uint64_t records, logs;                       /* seen in all */
    unsigned waiting;                             /* records behind that seal */
    uint8_t hash[LIMIT_AUDIT_BATCH][AUDIT_SHORT]; /* theirs */
    bool proof; /* a record by itself, with its way up, instead of a log */
    uint8_t climbed[AUDIT_HASH];
    uint64_t at;    /* the record at which something is wrong; 0: none */
    char said[256]; /* what is wrong, a sentence without its end */
};
/* Without an identity callback, the cores' own signatures are not checked. */
void audit_check_begin(struct audit_check *c, audit_identity_cb identity, void *arg);
/* The next line, without its end. ERR_CORRUPT with `at` and `said`. Not to be called after that. */
enum err audit_check_line(struct audit_check *c, struct bytes line) MUST_USE;
/* All was read: nothing may be left without a seal, and the last seal must be the core's. */
enum err audit_check_end(struct audit_check *c) MUST_USE;
/* The number of a record's line; 0: it is none. */
uint64_t audit_record_number(struct bytes line);

/* -- what a core says of its log, 96 bytes ------------------------------------------------- */
struct audit_status {
    uint32_t choice, full;   /* full: 1, only logins and the log's own records go in */
    uint64_t size, from, to; /* bytes; the text from `from` to `to` is kept */
    uint64_t records, lost;
    uint8_t log[ID_SIZE];
};
#define AUDIT_STATUS 96u
void audit_status_encode(const struct audit_status *s, uint8_t out[AUDIT_STATUS]);
enum err audit_status_decode(struct bytes b, struct audit_status *out) MUST_USE;

/* -- proofs ------------------------------------------------------------------------------------ */
/* A record's way up to the root: its neighbours, each on its left or right side. */
struct audit_path {
    struct audit_tree tree;
    unsigned at; /* the subtree that holds the record; used: none yet */
    bool found;
    unsigned steps;
    uint8_t left[AUDIT_NODES], hash[AUDIT_NODES][AUDIT_HASH];
};
/* Adds a leaf; `wanted`: it is the record. */
enum err audit_path_add(struct audit_path *p, const uint8_t leaf[AUDIT_HASH], bool wanted) MUST_USE;
/* {"path":["L..","R.."]}, for the tree as it is now. */
size_t audit_path_text(const struct audit_path *p, char *out, size_t size);

/* A consistency proof (RFC 9162, 2.1.4): the tree of `to` records extends that of `from`. */
struct audit_consistency {
    uint64_t from, to;
    uint8_t from_root[AUDIT_HASH];
    unsigned count;
    uint8_t hash[AUDIT_PEAKS + 2][AUDIT_HASH];
};
/* Starts a proof at a tree that is not empty. Add the later leaves to `path`, none as wanted. */
void audit_consistency_begin(const struct audit_tree *from,
                             struct audit_consistency *out,
                             struct audit_path *path);
/* Completes a copy of what audit_consistency_begin wrote, for the larger tree that `path` has. */
void audit_consistency_end(const struct audit_path *path, struct audit_consistency *proof);
bool audit_consistency_holds(const struct audit_consistency *p, const uint8_t to_root[AUDIT_HASH]);

#endif

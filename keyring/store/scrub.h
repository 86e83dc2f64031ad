/* SPDX-License-Identifier: Apache-2.0 */
/* Scrubs a live store, because corruption on disk does not change the stored digest
 * (docs/internals/replication.md 22). A pass rereads every row, one chunk at a time, checks its
 * framing and recomputes the digest. No read transaction stays open between chunks, since that
 * would make the file grow. Instead, the writer adds its changes to already scrubbed rows to the
 * sum, so that the sum matches at the end. Everything runs on the writer's thread. */
#ifndef RINGKEEP_KEYRING_STORE_SCRUB_H
#define RINGKEEP_KEYRING_STORE_SCRUB_H

#include "keyring/store/store.h"

struct scrub_row {
    enum store_table table;
    uint8_t key[STORE_KEY_MAX];
    size_t key_size;
};

/* The progress and findings of one pass. */
struct scrub {
    bool in_progress; /* scrub_chunk resumes where it stopped */
    bool differs;     /* at the end: the rows do not match the stored digest */
    enum err error;   /* at the end: LMDB could not read some pages */
    uint64_t passes;  /* completed passes */
    uint64_t rows, bytes, damaged;
    struct scrub_row row[LIMIT_SCRUB_ROWS]; /* the first damaged rows that were found */
    struct scrub_row at;                    /* the last row that was read */
    /* Private to scrub.c. */
    bool begun; /* `at` is a row of the current table */
    uint8_t sum[DIGEST_SIZE];
    uint64_t local_sum; /* over the rows outside the digest (state_copy.h) */
    uint64_t present;   /* rows up to `at` that exist now */
};

/* Scrubs about `bytes` more, starting a new pass if none is in progress. `t` is the writer's open
 * transaction, or NULL. *out is always filled in, and holds the final result when *ended is set. */
void scrub_chunk(
    struct store *s, struct store_txn *t, size_t bytes, struct scrub *out, bool *ended);
/* Scrubs an unchanging view in one call. Any thread. */
void scrub_walk(const struct store_view *v, struct scrub *out);
/* Like scrub_walk, for a state that is about to leave the member. ERR_CORRUPT, which also counts as
 * a suspicion. Any thread. */
enum err scrub_check_view(const struct store_view *v) MUST_USE;
bool scrub_found_damage(const struct scrub *g);
/* Makes the next chunk start a new pass. */
void scrub_restart(struct store *s);

/* Scrubs the whole store before anything writes to it. If it is sound, all later reads are verified
 * (fingerprint.h), and return ERR_CORRUPT instead of a wrong result. Damage is reported in *out,
 * and is not an error. */
enum err scrub_first(struct store *s, struct scrub *out) MUST_USE;
/* Stops verifying the reads of a damaged state that nothing can replace. Any thread. */
void scrub_accept_damage(struct store *s);
/* Whether reads may be wrong, after scrub_accept_damage or damage in scrub_first. Any thread. */
bool scrub_reads_are_unchecked(struct store *s);
/* Counts the reads that have met damage. No input from a client can cause one. Any thread. */
unsigned scrub_suspicions(const struct store *s);

/* Formats a row's table and key, as in "objects 00ff..". */
void scrub_row_text(const struct scrub_row *r, char *text, size_t text_size);

#endif

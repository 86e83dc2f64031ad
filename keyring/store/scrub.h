/* SPDX-License-Identifier: Apache-2.0 */
/* The walk over a store that is in use, since a byte that changes on disk does not change the
 * kept digest (docs/internals/replication.md 22): every row is read again from its pages, a piece
 * at a time, its framing is looked at and the digest is made anew. No reader is held between
 * pieces, which would make the file grow: what is written behind the walk is added by the
 * writer, so that the sum fits at the end. Everything on the writer's thread. */
#ifndef RINGKEEP_KEYRING_STORE_SCRUB_H
#define RINGKEEP_KEYRING_STORE_SCRUB_H

#include "keyring/store/store.h"

struct scrub_row {
    enum store_table table;
    uint8_t key[STORE_KEY_MAX];
    size_t key_size;
};

/* One walk, as far as it has come. */
struct scrub {
    bool under_way; /* scrub_chunk goes on where it was */
    bool differs;   /* ended: the rows' digest is not the kept one */
    enum err error; /* ended: pages that LMDB cannot read */
    uint64_t walks; /* that have come to their end */
    uint64_t rows, bytes, damaged;
    struct scrub_row row[LIMIT_SCRUB_ROWS]; /* the first damaged ones */
    /* Own. */
    struct scrub_row at; /* the last row that was read */
    bool begun;          /* there is one in this table */
    uint8_t sum[DIGEST_SIZE];
};

/* Reads about `bytes` more; begins a walk where none is under way. `t` is the writer's
 * open transaction, or NULL. *ended: the walk is at its end, what it found stands in
 * *out, which is filled in any case. */
void scrub_chunk(
    struct store *s, struct store_txn *t, size_t bytes, struct scrub *out, bool *ended);
/* All of it at once, of a view that nobody changes. Any thread. */
void scrub_walk(const struct store_view *v, struct scrub *out);
/* A row that can be read says what it must say by itself: ERR_CORRUPT. Any thread. */
enum err scrub_check_row(enum store_table table, struct bytes key, struct bytes value) MUST_USE;
/* "objects 00ff..", in text. */
void scrub_row_text(const struct scrub_row *r, char *text, size_t text_size);

#endif

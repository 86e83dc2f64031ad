/* SPDX-License-Identifier: Apache-2.0 */
/* The member's copy of the replicated state, in LMDB (store/<n>/data.mdb, named
 * by store/CURRENT).
 *
 * Holds sealed blobs and records only: nothing here can open one. Written by apply.c alone,
 * inside one open transaction at a time (struct store_txn, on the applier's thread); read from
 * any thread through struct store_view, one LMDB read transaction whose index is read with the
 * data. The map is 1 TiB of address space and is never resized (docs/internals/replication.md 10).
 * Sync flags are LMDB's defaults. Only keyring/ includes <lmdb.h>. */
#ifndef RINGKEEP_KEYRING_STORE_STORE_H
#define RINGKEEP_KEYRING_STORE_STORE_H

#include "base/bytes.h"
#include "base/crypt/digest.h"
#include "base/limits.h"

struct store;
struct store_txn;  /* the writer's open transaction */
struct store_view; /* a reader's snapshot */

#define STORE_FORMAT 1u
/* The highest version of commands that this build knows (proto/table/command.proto). */
#ifndef COMMAND_VERSION /* tests build a next release */
#define COMMAND_VERSION 5u
#endif

/* Opens or makes the store under `dir` (a folder that exists). ERR_VERSION: a
 * newer format, or of a cluster whose version is above COMMAND_VERSION; ERR_CORRUPT:
 * unreadable. */
enum err store_open(const char *dir, struct store **out) MUST_USE;
const char *store_dir(const struct store *s); /* as it was opened */
void store_close(struct store *s);            /* no view or txn is open; NULL is fine */
/* Tests and the simulator: a small map, no sync, another W for the table of
 * outcomes (the same on every member). 0: as store_open. */
struct store_test {
    size_t map_size;
    uint64_t window;
    uint64_t mark_every; /* LIMIT_MARK_EVERY (the same on every member) */
    uint64_t changes;    /* LIMIT_CHANGES */
    uint32_t knows;      /* instead of COMMAND_VERSION */
    bool no_sync;
};
enum err store_open_test(const char *dir,
                         const struct store_test *test,
                         struct store **out) MUST_USE;
/* The n-th put or delete from now fails as a full map does (1: the next; 0: none). */
void store_test_fail(struct store *s, unsigned n);

/* COMMAND_VERSION of whoever opened it: what may be applied to it. Any thread. */
uint32_t store_knows(const struct store *s);

/* Bytes of the file that were ever used, and how many may be before a leader takes
 * no more commands that grow it (three quarters of the map). Any thread. */
size_t store_size(struct store *s, size_t *quota);

/* -- damage ----------------------------------------------------------------------- */
/* From now on, and after every start, this state is known to be damaged: it takes
 * the place of no other, and one that has come as far takes its place (store_adopt).
 * `why` is for people. The mark goes with the folder. */
enum err store_mark_damaged(struct store *s, uint64_t now_s, const char *why) MUST_USE;
bool store_is_damaged(struct store *s);
/* When the state was marked last (wall clock, s), also one that was replaced since;
 * 0: never. */
uint64_t store_damaged_s(struct store *s);

/* -- moving the state to another member: keyring/store/copy.c ---------------------------- */
#define STORE_DIR 512u
#define STORE_PATH (STORE_DIR + 64u)
/* A compact copy of the committed state in a file of the store's folder, made at
 * full speed by one reader, which is closed before it returns. ERR_FULL: the disk
 * has no room for it above LIMIT_DISK_FLOOR. Any thread. */
struct store_copy {
    char path[STORE_PATH];
    uint64_t index, size;
    uint8_t digest[DIGEST_SIZE]; /* of the state, as store_view_digest */
};
enum err store_copy_make(struct store *s, struct store_copy *out) MUST_USE;
void store_copy_drop(struct store_copy *c); /* removes the file */
/* A folder store/<n> of nobody's name for such a copy from elsewhere. The caller
 * fills the (empty) file at its path, then has it checked: synced, opened, walked
 * in full, digests compared. One thread at a time, any. */
struct store_staged;
enum err store_stage_begin(struct store *s, uint64_t size, struct store_staged **out) MUST_USE;
const char *store_stage_path(const struct store_staged *g);
enum err store_stage_check(struct store_staged *g, char *text, size_t text_size) MUST_USE;
uint64_t store_stage_index(const struct store_staged *g); /* once checked */
void store_stage_drop(struct store_staged *g);            /* NULL is fine */
/* The staged state, with this member's own local facts, becomes the store's; views
 * that are open go on with the old one. On the writer's thread with no transaction
 * open. Consumes *g. ERR_REFUSED: it is not ahead of what is here (of a damaged
 * state: not as far). A crash leaves the one or the other, whole. */
enum err store_adopt(struct store *s, struct store_staged **g) MUST_USE;
/* Tests: the process ends at this step (1..STORE_ADOPT_STEPS) of store_adopt. */
#define STORE_ADOPT_STEPS 5u
void store_test_crash(struct store *s, unsigned step);

/* -- writer: one thread -------------------------------------------------------- */
enum err store_begin(struct store *s, struct store_txn **out) MUST_USE;
enum err store_commit(struct store_txn **t) MUST_USE; /* consumes *t; durable afterwards */
void store_abort(struct store_txn **t);
/* Index of the last command applied in t (0: none). */
uint64_t store_txn_index(const struct store_txn *t);

/* -- readers --------------------------------------------------------------------- */
enum err store_view_open(struct store *s, struct store_view **out) MUST_USE;
void store_view_close(struct store_view *v);
#define STORE_VIEW_SCOPED __attribute__((cleanup(store_view_scope))) struct store_view
void store_view_scope(struct store_view **v);
uint64_t store_view_index(const struct store_view *v);
/* The last index that was applied from this member's own log: 0 where the state
 * came as a copy and nothing was applied since. The log may not end below it. */
uint64_t store_view_logged(const struct store_view *v);
uint64_t store_view_stamp(const struct store_view *v);
void store_view_digest(const struct store_view *v, uint8_t out[DIGEST_SIZE]);

/* The digest at the last multiples of LIMIT_MARK_EVERY that were passed, oldest first: what
 * members compare (docs/internals/replication.md 22). Returns how many. */
struct store_mark {
    uint64_t index;
    uint8_t digest[DIGEST_SIZE];
};
unsigned store_view_marks(const struct store_view *v, struct store_mark out[LIMIT_MARKS]);

/* The tables; tables.def describes their keys and values. */
enum store_table {
#define RECORDS(id, ...) STORE_##id,
#define RAW(id, ...) STORE_##id,
#include "keyring/store/tables.def"
    STORE_TABLES
};

/* Borrowed until the view (or the next write of the txn) ends. ERR_NOTFOUND. */
enum err store_get(const struct store_view *v,
                   enum store_table table,
                   struct bytes key,
                   struct bytes *out) MUST_USE;
/* First row with key >= from that begins with prefix. ERR_NOTFOUND. */
enum err store_seek(const struct store_view *v,
                    enum store_table table,
                    struct bytes prefix,
                    struct bytes from,
                    struct bytes *key,
                    struct bytes *value) MUST_USE;
/* All rows with key >= from that begin with prefix, in order; ERR_NOTFOUND at the
 * end. from may be empty: from the first. prefix and from are copied (at most
 * STORE_KEY_MAX). The cursor is closed before its view. A txn's cursor goes on
 * correctly when the row it stands on is deleted. */
#define STORE_KEY_MAX 64u
struct store_cursor;
#define STORE_CURSOR_SCOPED __attribute__((cleanup(store_cursor_scope))) struct store_cursor
void store_cursor_scope(struct store_cursor **c);
enum err store_cursor_open(const struct store_view *v,
                           enum store_table table,
                           struct bytes prefix,
                           struct bytes from,
                           struct store_cursor **out) MUST_USE;
enum err store_cursor_next(struct store_cursor *c, struct bytes *key, struct bytes *value) MUST_USE;
void store_cursor_close(struct store_cursor *c);
/* Rows in a table; O(1). */
uint64_t store_count(const struct store_view *v, enum store_table table);
const char *store_table_name(enum store_table table);

/* Writes inside apply. They keep the digest of the tables that tables.def marks for it. */
enum err store_txn_get(const struct store_txn *t,
                       enum store_table table,
                       struct bytes key,
                       struct bytes *out) MUST_USE;
enum err store_txn_put(struct store_txn *t,
                       enum store_table table,
                       struct bytes key,
                       struct bytes value) MUST_USE;
enum err store_txn_delete(struct store_txn *t, enum store_table table, struct bytes key) MUST_USE;
/* A view of the writer's own open transaction, for cursors in apply. */
const struct store_view *store_txn_view(const struct store_txn *t);
/* Index never goes back; the stamp becomes max(stamp_s, last), so 0 leaves it. For
 * raft's own entries (barriers), which no command carries, too. */
void store_txn_note_index(struct store_txn *t, uint64_t index, uint64_t stamp_s);
uint64_t store_txn_stamp(const struct store_txn *t);
/* The one way back: an officer has said that the clocks were wrong (keyring/apply/clock.c). */
void store_txn_turn_back(struct store_txn *t, uint64_t stamp_s);
/* Before command `next`: the digest of a multiple that it passes is kept. */
enum err store_txn_mark(struct store_txn *t, uint64_t next) MUST_USE;

/* Full walk: every object's keyring exists, counts agree, labels and handles are
 * one to one, the digest recomputed equals the kept one. ERR_CORRUPT with a
 * sentence in text. */
enum err store_check(struct store *s, char *text, size_t text_size) MUST_USE;

/* Member-local facts outside the digest (STORE_META), e.g. data uuid. Names of at
 * most 58 bytes. */
enum err store_local_get(const struct store_view *v, const char *name, struct bytes *out) MUST_USE;
enum err store_txn_local_put(struct store_txn *t, const char *name, struct bytes value) MUST_USE;

#endif

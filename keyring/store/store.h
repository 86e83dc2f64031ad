/* SPDX-License-Identifier: Apache-2.0 */
/* The member's copy of the replicated state, kept in LMDB (store/<n>/data.mdb, selected by
 * store/CURRENT).
 *
 * Blobs and records are stored sealed, and nothing here can open them. Only apply.c writes, in one
 * transaction at a time (struct store_txn, on the applier's thread). Any thread may read through a
 * struct store_view, an LMDB read transaction together with the log index that it reflects. The map
 * reserves up to 1 TiB of address space and is never resized (docs/internals/replication.md 10).
 * The sync flags are LMDB's defaults. Only keyring/ includes <lmdb.h>.
 *
 * query.c and the files of single subjects offer typed reads. Below them rows.c packs the rows of
 * tables.def, and cursor.c accesses LMDB. It updates the digest and the fingerprints with each
 * write, because LMDB has no checksums. With these, a read notices a damaged row, scrub.c finds
 * damage that nobody reads, and members compare their states (marks.c). copy.c replaces a damaged
 * or outdated store with another member's. */
#ifndef RINGKEEP_KEYRING_STORE_STORE_H
#define RINGKEEP_KEYRING_STORE_STORE_H

#include "base/bytes.h"
#include "base/crypt/digest.h"
#include "base/limits.h"

struct store;
struct store_txn;  /* the writer's open transaction */
struct store_view; /* a reader's snapshot */

/* The highest version of commands that this build knows (proto/table/command.proto). */
#ifndef COMMAND_VERSION /* tests override it to build a future release */
#define COMMAND_VERSION 11u
#endif

/* Opens or creates the store in the existing directory `dir`. ERR_VERSION: the format is newer, or
 * the cluster version is above COMMAND_VERSION. ERR_CORRUPT: the store is unreadable. */
enum err store_open(const char *dir, struct store **out) MUST_USE;
const char *store_dir(const struct store *s); /* the path given to store_open */
void store_close(struct store *s);            /* close all views and txns first; accepts NULL */
/* Options for tests and the simulator: a small map, no sync, or a different outcome window, which
 * must be the same on every member. A zero field keeps the default of store_open. */
struct store_test {
    size_t map_size;
    uint64_t window;
    uint64_t mark_every;  /* overrides LIMIT_MARK_EVERY; must match on all members */
    uint64_t changes;     /* overrides LIMIT_CHANGES */
    uint64_t tombstones;  /* overrides LIMIT_DESTROYED; must match on all members */
    uint32_t max_version; /* overrides COMMAND_VERSION */
    bool no_sync;
};
enum err store_open_test(const char *dir,
                         const struct store_test *test,
                         struct store **out) MUST_USE;

/* Returns the highest command version that may be applied to this store. Any thread. */
uint32_t store_max_version(const struct store *s);

/* Returns the file's high-water mark in bytes. *quota is the size above which a leader refuses
 * commands that grow the store: three quarters of the map. Any thread. */
size_t store_size(struct store *s, size_t *quota);

/* -- damage ----------------------------------------------------------------------- */
/* Durably marks the state as damaged. A damaged state never replaces another member's, and is
 * itself replaced by one that has reached the same index (store_adopt). `why` is human-readable.
 * The mark is removed with the directory. */
enum err store_mark_damaged(struct store *s, uint64_t now_s, const char *why) MUST_USE;
bool store_is_damaged(struct store *s);
/* Returns when a state was last marked as damaged (Unix seconds), even if it has been replaced
 * since, or 0 if never. */
uint64_t store_damaged_s(struct store *s);

/* -- state transfer: keyring/store/copy.c --------------------------------------------- */
#define STORE_DIR 512u
#define STORE_PATH (STORE_DIR + 64u)
/* Writes a compacted copy of the committed state to a file in the store's directory. It runs at
 * full speed in one read transaction, which ends before it returns. ERR_FULL: the copy would leave
 * less than LIMIT_DISK_FLOOR free. Any thread. */
struct store_copy {
    char path[STORE_PATH];
    uint64_t index, size;
    uint8_t digest[DIGEST_SIZE]; /* the copy's state digest */
};
enum err store_copy_make(struct store *s, struct store_copy *out) MUST_USE;
void store_copy_drop(struct store_copy *c); /* removes the file */
/* A staging directory store/<n>, not named by CURRENT, that receives another member's copy. The
 * caller fills the empty file at store_stage_path. store_stage_check then syncs and opens it, runs
 * the full check and compares the digests. Any thread, but one at a time. */
struct store_staged;
enum err store_stage_begin(struct store *s, uint64_t size, struct store_staged **out) MUST_USE;
const char *store_stage_path(const struct store_staged *g);
enum err store_stage_check(struct store_staged *g, char *text, size_t text_size) MUST_USE;
uint64_t store_stage_index(const struct store_staged *g); /* valid after store_stage_check */
void store_stage_drop(struct store_staged *g);            /* accepts NULL */
/* Replaces the store's state with the staged one, keeping this member's local values. Open views
 * continue on the old state. Call it on the writer's thread with no transaction open. Consumes *g.
 * ERR_REFUSED: the staged state is not ahead of the current one or, if that is damaged, is behind
 * it. A crash leaves one of the two states complete. */
enum err store_adopt(struct store *s, struct store_staged **g) MUST_USE;

/* -- writer: one thread -------------------------------------------------------- */
enum err store_begin(struct store *s, struct store_txn **out) MUST_USE;
enum err store_commit(struct store_txn **t) MUST_USE; /* consumes *t; durable afterwards */
void store_abort(struct store_txn **t);
/* Returns the index of the last command applied in t, or 0 if there is none. */
uint64_t store_txn_index(const struct store_txn *t);

/* -- readers --------------------------------------------------------------------- */
enum err store_view_open(struct store *s, struct store_view **out) MUST_USE;
void store_view_close(struct store_view *v);
#define STORE_VIEW_SCOPED __attribute__((cleanup(store_view_scope))) struct store_view
void store_view_scope(struct store_view **v);
uint64_t store_view_index(const struct store_view *v);
/* Returns the last index applied from this member's own log, which must not end below it. Returns 0
 * if the state came from a state transfer and nothing has been applied since. */
uint64_t store_view_logged(const struct store_view *v);
uint64_t store_view_stamp(const struct store_view *v);
void store_view_digest(const struct store_view *v, uint8_t out[DIGEST_SIZE]);

/* Fills in the digests at the most recent multiples of LIMIT_MARK_EVERY, oldest first, and returns
 * their number. Members compare these (docs/internals/replication.md 22). */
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

/* Reads a value, valid until the view closes or its transaction writes. May return ERR_NOTFOUND. */
enum err store_get(const struct store_view *v,
                   enum store_table table,
                   struct bytes key,
                   struct bytes *out) MUST_USE;
/* Finds the first row with key >= from that begins with prefix, or returns ERR_NOTFOUND. */
enum err store_seek(const struct store_view *v,
                    enum store_table table,
                    struct bytes prefix,
                    struct bytes from,
                    struct bytes *key,
                    struct bytes *value) MUST_USE;
/* Iterates in order over the rows with key >= from that begin with prefix, and returns ERR_NOTFOUND
 * at the end. An empty `from` starts at the first row. prefix and from are copied (at most
 * STORE_KEY_MAX bytes). Close the cursor before its view. In a write transaction, the current row
 * may safely be deleted. */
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
/* Returns the number of rows in a table, in constant time. */
uint64_t store_count(const struct store_view *v, enum store_table table);
const char *store_table_name(enum store_table table);

/* Row access for apply. Writes update the digest if tables.def includes the table in it. */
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
/* Records an applied index, which never decreases. The timestamp becomes max(stamp_s, previous), so
 * 0 leaves it unchanged. Also called for Raft's own entries (barriers), which carry no command. */
void store_txn_note_index(struct store_txn *t, uint64_t index, uint64_t stamp_s);
uint64_t store_txn_stamp(const struct store_txn *t);
/* The only way to lower the timestamp, used when an officer declares that the clocks were wrong
 * (keyring/apply/clock.c). */
void store_txn_rewind_stamp(struct store_txn *t, uint64_t stamp_s);
/* Call before command `next`: records the digest if the index passes a multiple of
 * LIMIT_MARK_EVERY. */
enum err store_txn_mark(struct store_txn *t, uint64_t next) MUST_USE;

/* The full check: every object's keyring exists, counts agree, labels and handles are one-to-one,
 * and the recomputed digest equals the stored one. On ERR_CORRUPT, `text` describes the problem. */
enum err store_check(struct store *s, char *text, size_t text_size) MUST_USE;

/* Member-local values outside the digest (STORE_META), such as the data uuid. Names have at most 58
 * bytes. */
enum err store_local_get(const struct store_view *v, const char *name, struct bytes *out) MUST_USE;
enum err store_txn_local_put(struct store_txn *t, const char *name, struct bytes value) MUST_USE;

#endif

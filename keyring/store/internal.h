/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the store's source files. It includes <lmdb.h>, so no other code may use it. */
#ifndef RINGKEEP_KEYRING_STORE_INTERNAL_H
#define RINGKEEP_KEYRING_STORE_INTERNAL_H

#include <lmdb.h>
#include <pthread.h>
#include <stdatomic.h>

#include "keyring/store/fingerprint_set.h"
#include "keyring/store/scrub.h"
#include "keyring/store/store.h"
#include "keyring/store/directory.h"

/* An open store/<n> directory. Its last user closes it. */
struct store_env {
    struct store *store; /* borrowed */
    MDB_env *env;
    MDB_dbi tables[STORE_TABLES];
    unsigned number;
    int lock_fd;               /* of lock.mdb; -1 in a read-only store, which has none */
    uint32_t lock_magic;       /* the start of that file, which LMDB writes only when it opens */
    bool damaged;              /* guarded by the store's lock */
    bool absent[STORE_TABLES]; /* missing in an older read-only store; treated as empty */
    uint64_t changes_since;    /* index from which STORE_CHANGES is complete */
    uint64_t copied;           /* index at which it was copied from a member; 0: never */
    unsigned refs;             /* reference count; guarded by the store's lock */
    struct fingerprint_set *_Atomic fingerprints; /* owned; NULL until the rows are verified */
    atomic_bool unchecked;                        /* see scrub_reads_are_unchecked */
};

struct store {
    pthread_mutex_t lock; /* guards env and the reference counts; held briefly */
    struct store_env *env;
    pthread_mutex_t switching; /* held during store_adopt; taken before `lock` */
    bool pinned;               /* see store_pin; guarded by `switching` */
    char dir[STORE_DIR];
    struct store_test options;
    uint64_t window; /* indexes whose outcomes are remembered */
    uint64_t mark_every;
    uint64_t tombstones;    /* capacity of each table of tombstones */
    uint64_t changes;       /* maximum rows per keyring in STORE_CHANGES */
    uint32_t max_version;   /* highest supported command version */
    struct scrub scrub;     /* used only on the writer's thread */
    atomic_uint suspicions; /* see scrub_suspicions */
    unsigned fail_in;       /* for tests: writes until an injected failure */
    unsigned crash_at;      /* for tests: the step at which store_adopt exits */
};

enum err store_file_view(struct store *s,
                         const char *path,
                         bool all,
                         struct store_view **out) MUST_USE;
enum err store_env_open(struct store *s, unsigned number, struct store_env **out) MUST_USE;
struct store_env *store_env_use(struct store *s); /* takes a reference to the current one */
void store_env_release(struct store_env *v);
/* Makes v the current environment. The store takes over the caller's reference. */
void store_env_publish(struct store *s, struct store_env *v);
/* Takes over the caller's reference to v, even on failure. */
enum err store_env_view(struct store_env *v, struct store_view **out) MUST_USE;
/* Runs store_check on a view. */
enum err store_check_view(const struct store_view *v, char *text, size_t text_size) MUST_USE;
extern const char store_copied_key[]; /* STORE_META key that holds store_env.copied */
enum err store_env_read_copied(struct store_env *v, MDB_txn *txn) MUST_USE;
/* Gives a new store its format number, or checks that of another. ERR_VERSION, ERR_CORRUPT. */
enum err store_env_check_format(const struct store_env *v, MDB_txn *txn, bool is_new) MUST_USE;

/* One LMDB transaction and the state row that was read in it. */
struct store_view {
    struct store *store; /* borrowed */
    struct store_env *env;
    MDB_txn *txn;
    MDB_cursor **cursors; /* the writer's cached cursors; NULL in a reader's view */
    uint64_t index, stamp;
    uint8_t digest[DIGEST_SIZE];
    uint64_t local_sum;                   /* the writer's; see state_copy.h */
    struct fingerprint_set *fingerprints; /* borrowed; NULL: reads are not verified */
    struct fingerprint state;             /* of index, stamp and digest when the view opened */
    bool has_keyring;                     /* a reader has seen that `keyring` exists (query.c) */
    uint8_t keyring[ID_SIZE];
};

struct store_txn {
    struct store_view view;
    /* A cursor at each table's last used row, or NULL. LMDB searches that page first, and frees the
     * cursors with the transaction. */
    MDB_cursor *cursors[STORE_TABLES];
    unsigned writes;  /* puts and deletes of replicated rows since store_begin */
    bool dirty;       /* the state row must be written */
    bool broken;      /* a put failed; only store_abort is allowed */
    struct buf *undo; /* the rows that were overwritten since the savepoint, if there is one */
};

/* Saves a row's present value in t->undo (savepoint.c). */
enum err store_savepoint_note(struct store_txn *t,
                              enum store_table table,
                              struct bytes key) MUST_USE;

/* Converts an LMDB return code to an enum err. */
enum err store_err(int code);
/* LMDB refuses empty keys, so the single row of STORE_CLUSTER is stored under one zero byte. */
MDB_val store_key_in(struct bytes key);
struct bytes store_key_stored(struct bytes key); /* the same, as bytes */
/* Counts a read that has met damage, so that a scrub starts, and returns ERR_CORRUPT. */
enum err store_suspect(struct store *s);
/* Adds or subtracts a row: in the digest if its table is replicated, otherwise in the local sum. */
void store_sums_change(uint8_t digest[DIGEST_SIZE],
                       uint64_t *local_sum,
                       bool added,
                       enum store_table table,
                       struct bytes key,
                       struct bytes value);
/* Notify the scrub (scrub.c). Call store_scrub_note when a row enters or leaves the state, and
 * scrub_restart when the state is replaced or a transaction is aborted. */
void store_scrub_note(
    struct store *s, bool added, enum store_table table, struct bytes key, struct bytes value);
/* Whether the table's rows are included in the state digest. */
bool store_table_replicated(enum store_table table);

/* Compares two keys in the order of the store. */
int store_compare_keys(struct bytes a, struct bytes b);

#endif

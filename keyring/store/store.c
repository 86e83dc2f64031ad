/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the store, and manages the writer's transaction and the readers' snapshots. directory.c
 * handles the directories, format.c the format number, cursor.c the rows, check.c the full check,
 * and copy.c the copies for state transfer.
 *
 * store_open and store_close run on the main thread; write transactions and store_adopt on the
 * applier's thread; views on any thread. The current LMDB environment is a reference-counted
 * pointer under a lock. Its last user closes it, so it is never closed under a reader
 * (docs/internals/replication.md 10). */
#include "keyring/store/internal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mutant.h"
#include "base/syserr.h"
#include "keyring/limits.h"
#include "keyring/store/fingerprint.h"
#include "keyring/store/query.h"
#include "keyring/store/scrub.h"
#include "keyring/store/state_copy.h"
#include "keyring/store/directory.h"
#include "keyring/store/pages.h"

#define READERS_MAX 1024u
#define LOCK_FILE_SIZE ((off_t)(READERS_MAX + 2) * 64) /* a cache line each, and the header */
/* A map takes at most one such share of the address space, which is fragmented. The current store
 * may be open together with its predecessor, a staged one and a backup's. */
#define ADDRESS_SHARES 8u
#define STATE_SIZE (8u + 8u + DIGEST_SIZE) /* applied index, timestamp, digest */

_Static_assert(sizeof(size_t) == 8, "the map takes up to 1 TiB of address space");

static const char state_key[] = "state";
static const char changes_key[] =
    "changes"; /* holds the applied index and store_env.changes_since */

/* -- opening ----------------------------------------------------------------------- */

enum err store_err(int code)
{
    static const struct {
        int code;
        enum err error;
    } codes[] = {
        { MDB_SUCCESS, ERR_OK },
        { MDB_NOTFOUND, ERR_NOTFOUND },
        { MDB_CORRUPTED, ERR_CORRUPT },
        { MDB_PAGE_NOTFOUND, ERR_CORRUPT },
        { MDB_INVALID, ERR_CORRUPT },
        { MDB_INCOMPATIBLE, ERR_CORRUPT },
        { MDB_CURSOR_FULL, ERR_CORRUPT },
        { MDB_PAGE_FULL, ERR_CORRUPT },
        { MDB_VERSION_MISMATCH, ERR_VERSION },
        { MDB_READERS_FULL, ERR_BUSY },
        { ENOMEM, ERR_NOMEM },
    };
    for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++) {
        if (codes[i].code == code) {
            return codes[i].error;
        }
    }
    /* A full map or disk is a local failure too. LMDB's own codes are negative. */
    if (code > 0) {
        return syserr_code(code, "access the store");
    }
    return syserr_code(0, "access the store: %s", mdb_strerror(code));
}

static enum err open_tables(struct store_env *v, MDB_txn *txn)
{
    for (unsigned i = 0; i < STORE_TABLES; i++) {
        TRY(store_err(mdb_dbi_open(txn, store_table_name(i), MDB_CREATE, &v->tables[i])));
    }
    return ERR_OK;
}

static bool has_state(const struct store_env *v, MDB_txn *txn)
{
    MDB_val key = store_key_in(bytes_of_text(state_key));
    MDB_val value;
    return mdb_get(txn, v->tables[STORE_META], &key, &value) != MDB_NOTFOUND;
}

static enum err write_changes(const struct store_env *v, MDB_txn *txn, uint64_t index)
{
    uint8_t row[16];
    put_u64(row, index);
    put_u64(row + 8, v->changes_since);
    MDB_val key = store_key_in(bytes_of_text(changes_key));
    MDB_val value = { sizeof(row), row };
    return store_err(mdb_put(txn, v->tables[STORE_META], &key, &value, 0));
}

/* Restarts the change history if a release that does not know this table may have written to the
 * store. */
static enum err open_changes(struct store_env *v, MDB_txn *txn)
{
    MDB_val state = store_key_in(bytes_of_text(state_key));
    MDB_val key = store_key_in(bytes_of_text(changes_key));
    MDB_val value;
    uint64_t index = 0;
    int code = mdb_get(txn, v->tables[STORE_META], &state, &value);
    if (code == MDB_SUCCESS && value.mv_size == STATE_SIZE) {
        index = get_u64(value.mv_data);
    }
    code = mdb_get(txn, v->tables[STORE_META], &key, &value);
    if (code == MDB_SUCCESS && value.mv_size == 16 && get_u64(value.mv_data) == index) {
        v->changes_since = get_u64((const uint8_t *)value.mv_data + 8);
        return ERR_OK;
    }
    v->changes_since = index;
    TRY(store_err(mdb_drop(txn, v->tables[STORE_CHANGES], 0)));
    return write_changes(v, txn, index);
}

enum err store_env_read_copied(struct store_env *v, MDB_txn *txn)
{
    MDB_val key = store_key_in(bytes_of_text(store_copied_key));
    MDB_val value;
    const enum err e = store_err(mdb_get(txn, v->tables[STORE_META], &key, &value));
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    if (value.mv_size != 8) {
        return ERR_CORRUPT;
    }
    v->copied = get_u64(value.mv_data);
    return ERR_OK;
}

static enum err open_first(struct store_env *v)
{
    MDB_txn *txn = NULL;
    TRY(store_err(mdb_txn_begin(v->env, NULL, 0, &txn)));
    enum err e = open_tables(v, txn);
    if (e == ERR_OK) {
        e = store_env_check_format(v, txn, !has_state(v, txn));
    }
    if (e == ERR_OK) {
        e = store_env_read_copied(v, txn);
    }
    if (e == ERR_OK) {
        e = state_copy_restore(v, txn);
    }
    if (e == ERR_OK) {
        e = open_changes(v, txn);
    }
    if (e != ERR_OK) {
        mdb_txn_abort(txn);
        REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
        return e;
    }
    return store_err(mdb_txn_commit(txn));
}

/* The kernel puts the initial stack, to which AT_RANDOM points, in the upper half of the address
 * space. Some arm64 kernels offer only 512 GiB. */
static size_t fitting_map_size(void)
{
    struct rlimit limit = { RLIM_INFINITY, RLIM_INFINITY };
    (void)getrlimit(RLIMIT_AS, &limit);
    size_t space = ADDRESS_SHARES * STORE_MAP_SIZE;
    while (space > limit.rlim_cur || space / 2 > getauxval(AT_RANDOM)) {
        space /= 2;
    }
    return space / ADDRESS_SHARES;
}

/* LMDB maps a sparse lock file, and a write to a hole raises SIGBUS on a full disk. This must
 * precede mdb_env_open, because closing the file releases the process's locks on it. */
static enum err allocate_lock_file(const struct store_env *v)
{
    char path[STORE_PATH];
    TRY(store_directory_path(v->store->dir, v->number, "lock.mdb", path));
    FD_SCOPED fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    struct stat st;
    if (fd < 0 || fstat(fd, &st) != 0 || st.st_blocks * S_BLKSIZE >= LOCK_FILE_SIZE) {
        return ERR_OK; /* LMDB reports a file that cannot be opened */
    }
    if (fallocate(fd, 0, 0, LOCK_FILE_SIZE) != 0 && syserr_is_full(errno)) {
        return syserr("allocate %s", path);
    }
    return ERR_OK;
}

/* The descriptor outlasts the environment, whose locks closing it would release. */
static enum err note_lock_file(struct store_env *v)
{
    char path[STORE_PATH];
    TRY(store_directory_path(v->store->dir, v->number, "lock.mdb", path));
    v->lock_fd = open(path, O_RDONLY | O_CLOEXEC);
    REQUIRE(v->lock_fd >= 0 && pread(v->lock_fd, &v->lock_magic, sizeof v->lock_magic, 0) >= 0,
            syserr("read %s", path));
    return ERR_OK;
}

static enum err open_env(struct store_env *v, const char *path, const struct store_test *test)
{
    int dead = 0;
    size_t map = test->map_size;
    if (map == 0) {
        map = fitting_map_size();
    }
    const unsigned flags = MDB_NOTLS | (test->no_sync ? MDB_NOSYNC : 0u);
    TRY(allocate_lock_file(v));
    TRY(store_err(mdb_env_create(&v->env)));
    TRY(store_err(mdb_env_set_mapsize(v->env, map)));
    TRY(store_err(mdb_env_set_maxreaders(v->env, READERS_MAX)));
    TRY(store_err(mdb_env_set_maxdbs(v->env, STORE_TABLES)));
    const int code = mdb_env_open(v->env, path, flags, 0600);
    if (code == ENOMEM) {
        return syserr_code(code, "reserve %zu MiB of address space for %s (check ulimit -v)",
                           map >> 20, path);
    }
    const enum err e = store_err(code);
    if (e == ERR_IO && code > 0) {
        return syserr_code(code, "open the store in %s", path);
    }
    TRY(e);
    assert(mdb_env_get_maxkeysize(v->env) >= (int)STORE_KEY_MAX);
    TRY(note_lock_file(v));
    TRY(store_err(mdb_reader_check(v->env, &dead)));
    return open_first(v);
}

/* Checks that the cluster version is not newer than this release. An unreadable row is damage,
 * which is detected and repaired elsewhere. */
static enum err check_version(struct store_env *v)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint32_t version = 0;
    v->refs++;
    enum err e = store_env_view(v, &view);
    if (e == ERR_OK) {
        e = query_version(view, &version);
    }
    (void)e;
    REQUIRE(version <= v->store->max_version, ERR_VERSION);
    return ERR_OK;
}

enum err store_env_open(struct store *s, unsigned number, struct store_env **out)
{
    char path[STORE_PATH];
    struct store_env *v = calloc(1, sizeof(*v));
    if (v == NULL) {
        return ERR_NOMEM;
    }
    v->store = s;
    v->number = number;
    v->lock_fd = -1;
    v->refs = 1;
    enum err e = store_directory_path(s->dir, number, NULL, path);
    v->damaged = store_directory_is_marked(s->dir, number);
    if (e == ERR_OK) {
        e = open_env(v, path, &s->options);
    }
    if (e == ERR_OK) {
        e = check_version(v);
    }
    if (e != ERR_OK) {
        store_env_release(v);
        return e;
    }
    *out = v;
    return ERR_OK;
}

void store_env_release(struct store_env *v)
{
    pthread_mutex_t *lock = &v->store->lock;
    (void)pthread_mutex_lock(lock);
    const bool last = --v->refs == 0;
    (void)pthread_mutex_unlock(lock);
    if (!last) {
        return;
    }
    if (v->env != NULL) {
        mdb_env_close(v->env);
    }
    file_close(&v->lock_fd);
    fingerprint_set_close(v->fingerprints);
    free(v);
}

struct store_env *store_env_use(struct store *s)
{
    (void)pthread_mutex_lock(&s->lock);
    struct store_env *v = s->env;
    v->refs++;
    (void)pthread_mutex_unlock(&s->lock);
    return v;
}

void store_env_publish(struct store *s, struct store_env *v)
{
    (void)pthread_mutex_lock(&s->lock);
    struct store_env *old = s->env;
    s->env = v;
    (void)pthread_mutex_unlock(&s->lock);
    if (old != NULL) {
        store_env_release(old);
    }
}

/* Opens the directory that CURRENT names, or else a new one, which CURRENT names only once it is
 * complete. */
static enum err open_current(struct store *s)
{
    bool named = false;
    unsigned number = 0;
    struct store_env *v = NULL;
    TRY(store_directory_begin(s->dir, &number, &named));
    TRY(store_env_open(s, number, &v));
    store_env_publish(s, v);
    if (!named) {
        STORE_VIEW_SCOPED *view = NULL;
        TRY(store_view_open(s, &view));
        if (store_view_index(view) != 0) {
            return ERR_CORRUPT; /* there is data, but CURRENT was removed */
        }
        TRY(store_directory_set_current(s->dir, number));
    }
    return store_directory_sweep(s->dir, number);
}

enum err store_open_test(const char *dir, const struct store_test *test, struct store **out)
{
    struct store *s = calloc(1, sizeof(*s));
    if (s == NULL) {
        return ERR_NOMEM;
    }
    (void)pthread_mutex_init(&s->lock, NULL);
    (void)pthread_mutex_init(&s->switching, NULL);
    s->options = *test;
    s->window = test->window != 0 ? test->window : LIMIT_OUTCOME_WINDOW;
    s->mark_every = test->mark_every != 0 ? test->mark_every : LIMIT_MARK_EVERY;
    s->changes = test->changes != 0 ? test->changes : LIMIT_CHANGES;
    s->tombstones = test->tombstones != 0 ? test->tombstones : LIMIT_DESTROYED;
    s->max_version = test->max_version != 0 ? test->max_version : COMMAND_VERSION;
    enum err e = strlen(dir) < STORE_DIR ? ERR_OK : ERR_TOO_LARGE;
    if (e == ERR_OK) {
        (void)snprintf(s->dir, sizeof(s->dir), "%s", dir);
        e = open_current(s);
    }
    if (e != ERR_OK) {
        store_close(s);
        return e;
    }
    *out = s;
    return ERR_OK;
}

enum err store_open(const char *dir, struct store **out)
{
    const struct store_test none = { 0 };
    return store_open_test(dir, &none, out);
}

void store_close(struct store *s)
{
    if (s == NULL) {
        return;
    }
    if (s->env != NULL) {
        assert(s->env->refs == 1);
        store_env_release(s->env);
    }
    (void)pthread_mutex_destroy(&s->lock);
    (void)pthread_mutex_destroy(&s->switching);
    free(s);
}

uint32_t store_max_version(const struct store *s)
{
    return s->max_version;
}

const char *store_dir(const struct store *s)
{
    return s->dir;
}

size_t store_size(struct store *s, size_t *quota)
{
    MDB_envinfo info;
    MDB_stat stat;
    struct store_env *v = store_env_use(s);
    (void)mdb_env_info(v->env, &info); /* both calls fail only for a NULL environment */
    (void)mdb_env_stat(v->env, &stat);
    store_env_release(v);
    *quota = info.me_mapsize / 4 * 3;
    return (info.me_last_pgno + 1) * stat.ms_psize;
}

enum err store_mark_damaged(struct store *s, uint64_t now_s, const char *why)
{
    struct store_env *v = store_env_use(s);
    enum err e = store_directory_note_damage(s->dir, now_s);
    if (e == ERR_OK) {
        e = store_directory_mark(s->dir, v->number, now_s, why);
    }
    (void)pthread_mutex_lock(&s->lock);
    v->damaged = true;
    (void)pthread_mutex_unlock(&s->lock);
    store_env_release(v);
    return e;
}

bool store_is_damaged(struct store *s)
{
    (void)pthread_mutex_lock(&s->lock);
    const bool damaged = s->env->damaged;
    (void)pthread_mutex_unlock(&s->lock);
    return damaged;
}

uint64_t store_damaged_s(struct store *s)
{
    return store_directory_marked_s(s->dir);
}

/* -- the state row --------------------------------------------------------------- */

/* Reads index, stamp and digest of the state that v->txn sees. */
static enum err read_state(struct store_view *v)
{
    MDB_val key = store_key_in(bytes_of_text(state_key));
    MDB_val value;
    const enum err e = store_err(mdb_get(v->txn, v->env->tables[STORE_META], &key, &value));
    if (e == ERR_NOTFOUND) {
        v->index = 0;
        v->stamp = 0;
        memset(v->digest, 0, sizeof(v->digest));
        return fingerprint_begin(v);
    }
    REQUIRE(e == ERR_OK && value.mv_size == STATE_SIZE, store_suspect(v->store));
    const uint8_t *at = value.mv_data;
    v->index = get_u64(at);
    v->stamp = get_u64(at + 8);
    memcpy(v->digest, at + 16, DIGEST_SIZE);
    return fingerprint_begin(v);
}

static enum err write_state(struct store_view *v)
{
    uint8_t state[STATE_SIZE];
    put_u64(state, v->index);
    put_u64(state + 8, v->stamp);
    memcpy(state + 16, v->digest, DIGEST_SIZE);
    MDB_val key = store_key_in(bytes_of_text(state_key));
    MDB_val value = { sizeof(state), state };
    TRY(store_err(mdb_put(v->txn, v->env->tables[STORE_META], &key, &value, 0)));
    TRY(state_copy_write(v));
    return fingerprint_commit(v);
}

/* -- the writer -------------------------------------------------------------------- */

/* LMDB numbers transactions from its lock file. If that is damaged, a commit could overwrite the
 * newest state. Opening the store again rebuilds the file. */
static enum err check_lock_file(const struct store_view *v)
{
    MDB_envinfo info;
    (void)mdb_env_info(v->env->env, &info); /* fails only for a NULL environment */
    REQUIRE(mdb_txn_id(v->txn) == info.me_last_txnid + 1, ERR_CORRUPT);
    return ERR_OK;
}

/* The lock file also lists the readers, whose pages a commit must spare. Each commit rewrites the
 * transaction number, so check_lock_file misses damage that falls into a transaction. */
static enum err check_lock_magic(const struct store_env *v)
{
    uint32_t magic = 0;
    REQUIRE(pread(v->lock_fd, &magic, sizeof magic, 0) >= 0, syserr("read the store's lock file"));
    REQUIRE(magic == v->lock_magic, ERR_CORRUPT);
    return ERR_OK;
}

/* A writer that fails ends the process. If damage is the cause, the next start must look for it. */
static enum err writer_result(const struct store *s, enum err e)
{
    if (e != ERR_CORRUPT && e != ERR_NOTFOUND) {
        return e;
    }
    store_directory_request_check(s->dir);
    return ERR_CORRUPT;
}

enum err store_begin(struct store *s, struct store_txn **out)
{
    struct store_txn *t = calloc(1, sizeof(*t));
    if (t == NULL) {
        return ERR_NOMEM;
    }
    t->view.store = s;
    t->view.cursors = t->cursors;
    t->view.env = store_env_use(s);
    enum err e = store_err(mdb_txn_begin(t->view.env->env, NULL, 0, &t->view.txn));
    if (e == ERR_OK) {
        e = check_lock_file(&t->view);
    }
    if (e == ERR_OK) {
        e = read_state(&t->view);
    }
    if (e == ERR_OK) {
        e = state_copy_begin(&t->view);
    }
    if (e != ERR_OK) {
        store_abort(&t);
        return writer_result(s, e);
    }
    *out = t;
    return ERR_OK;
}

enum err store_commit(struct store_txn **t)
{
    struct store_txn *txn = *t;
    assert(txn != NULL);
    const struct store *s = txn->view.store;
    const bool apart = mutant(index_apart) && txn->view.index % 3 == 0;
    enum err e = txn->broken && !mutant(local_failure) ? ERR_IO : ERR_OK;
    if (e == ERR_OK && txn->dirty && !apart) {
        e = write_state(&txn->view);
        if (e == ERR_OK) {
            e = write_changes(txn->view.env, txn->view.txn, txn->view.index);
        }
    }
    if (e == ERR_OK) {
        e = check_lock_magic(txn->view.env);
    }
    if (e != ERR_OK) {
        store_abort(t);
        return writer_result(s, e);
    }
    e = store_err(mdb_txn_commit(txn->view.txn)); /* frees the LMDB transaction even on failure */
    store_env_release(txn->view.env);
    free(txn);
    *t = NULL;
    return writer_result(s, e);
}

void store_abort(struct store_txn **t)
{
    if (*t == NULL) {
        return;
    }
    scrub_restart((*t)->view.store);
    if ((*t)->view.txn != NULL) {
        mdb_txn_abort((*t)->view.txn);
    }
    store_env_release((*t)->view.env);
    free(*t);
    *t = NULL;
}

uint64_t store_txn_index(const struct store_txn *t)
{
    return t->view.index;
}

uint64_t store_txn_stamp(const struct store_txn *t)
{
    return t->view.stamp;
}

const struct store_view *store_txn_view(const struct store_txn *t)
{
    return &t->view;
}

void store_txn_note_index(struct store_txn *t, uint64_t index, uint64_t stamp_s)
{
    assert(index >= t->view.index);
    t->dirty = t->dirty || index > t->view.index || stamp_s > t->view.stamp;
    t->view.index = index;
    if (stamp_s > t->view.stamp) {
        t->view.stamp = stamp_s;
    }
}

void store_txn_rewind_stamp(struct store_txn *t, uint64_t stamp_s)
{
    t->dirty = true;
    t->view.stamp = stamp_s;
}

/* -- readers ------------------------------------------------------------------------- */

enum err store_env_view(struct store_env *env, struct store_view **out)
{
    struct store_view *v = calloc(1, sizeof(*v));
    if (v == NULL) {
        store_env_release(env);
        return ERR_NOMEM;
    }
    v->store = env->store;
    v->env = env;
    enum err e = store_err(mdb_txn_begin(env->env, NULL, MDB_RDONLY, &v->txn));
    if (e == ERR_OK) {
        e = read_state(v);
    }
    if (e != ERR_OK) {
        store_view_close(v);
        REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
        return e;
    }
    *out = v;
    return ERR_OK;
}

enum err store_view_open(struct store *s, struct store_view **out)
{
    return store_env_view(store_env_use(s), out);
}

void store_view_close(struct store_view *v)
{
    if (v == NULL) {
        return;
    }
    if (v->txn != NULL) {
        mdb_txn_abort(v->txn);
    }
    store_env_release(v->env);
    free(v);
}

void store_view_scope(struct store_view **v)
{
    store_view_close(*v);
}

uint64_t store_view_index(const struct store_view *v)
{
    return v->index;
}

uint64_t store_view_logged(const struct store_view *v)
{
    if (v->index > v->env->copied || mutant(copy_is_log)) {
        return v->index;
    }
    return 0;
}

uint64_t store_view_stamp(const struct store_view *v)
{
    return v->stamp;
}

void store_view_digest(const struct store_view *v, uint8_t out[DIGEST_SIZE])
{
    memcpy(out, v->digest, DIGEST_SIZE);
}

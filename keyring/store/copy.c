/* SPDX-License-Identifier: Apache-2.0 */
/* Copies a store for state transfer, and replaces the local state with another member's copy.
 * Making and verifying a copy take time in proportion to the state's size, so they run on their own
 * threads. Adopting a copy is quick and runs on the writer's thread. */
#include "keyring/store/internal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/syserr.h"
#include "keyring/store/fingerprint.h"
#include "keyring/store/scrub.h"

const char store_copied_key[] = "local.copied";
static const char local_prefix[] = "local.";

struct store_staged {
    struct store *store;
    struct store_env *env; /* opened by store_stage_check */
    unsigned number;
    bool may_be_current; /* then only the next start can tell which directory to remove */
    uint64_t index;
    char path[STORE_PATH];
};

/* -- copying the local store -- */

/* Overwrites the file with an uncompacted copy of the store. */
static int copy_plain(struct store_env *v, int fd)
{
    if (ftruncate(fd, 0) != 0 || lseek(fd, 0, SEEK_SET) != 0) {
        return errno;
    }
    return mdb_env_copyfd2(v->env, fd, 0);
}

/* A compacting copy walks the entire tree, and LMDB refuses it if the page count does not add up.
 * Leaked pages are harmless, so a plain copy is made in that case. The target verifies the rows
 * (store_stage_check). */
static enum err write_copy(struct store_env *v, const char *path)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return syserr("create %s", path);
    }
    int code = mdb_env_copyfd2(v->env, fd, MDB_CP_COMPACT);
    if (code != MDB_SUCCESS && code != ENOSPC) {
        log_warn("copying the state with its free pages, because LMDB cannot compact it: %s",
                 mdb_strerror(code));
        code = copy_plain(v, fd);
    }
    enum err e = ERR_FULL;
    if (code != ENOSPC) {
        e = store_err(code);
    }
    REQUIRE(close(fd) == 0, syserr("write %s", path));
    return e;
}

/* Opens a file read-only, without creating a lock file. */
static enum err open_file(struct store_env *v, const char *path, bool all)
{
    MDB_txn *txn = NULL;
    TRY(store_err(mdb_env_create(&v->env)));
    /* LMDB raises this to the data's size. The default is the writer's map, which may not fit. */
    TRY(store_err(mdb_env_set_mapsize(v->env, 1)));
    TRY(store_err(mdb_env_set_maxdbs(v->env, STORE_TABLES)));
    TRY(store_err(mdb_env_open(v->env, path, MDB_NOSUBDIR | MDB_RDONLY | MDB_NOLOCK, 0600)));
    TRY(store_err(mdb_txn_begin(v->env, NULL, MDB_RDONLY, &txn)));
    int code = MDB_SUCCESS;
    for (unsigned i = STORE_META; code == MDB_SUCCESS && i < (all ? STORE_TABLES : STORE_META + 1);
         i++) {
        code = mdb_dbi_open(txn, store_table_name(i), 0, &v->tables[i]);
        v->absent[i] = code == MDB_NOTFOUND && i != STORE_META;
        if (v->absent[i]) {
            code = MDB_SUCCESS;
        }
    }
    if (code != MDB_SUCCESS) {
        mdb_txn_abort(txn);
        return store_err(code);
    }
    return store_err(mdb_txn_commit(txn));
}

enum err store_file_view(struct store *s, const char *path, bool all, struct store_view **out)
{
    struct store_env *v = calloc(1, sizeof(*v));
    if (v == NULL) {
        return ERR_NOMEM;
    }
    v->store = s;
    v->refs = 1;
    v->lock_fd = -1;
    const enum err e = open_file(v, path, all);
    if (e != ERR_OK) {
        store_env_release(v);
        return e;
    }
    return store_env_view(v, out);
}

/* Verifies the copy, and reads its index and digest. */
static enum err read_copy(struct store *s, struct store_copy *c)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct stat st;
    TRY(store_file_view(s, c->path, true, &view));
    TRY(scrub_check_view(view));
    c->index = store_view_index(view);
    store_view_digest(view, c->digest);
    if (stat(c->path, &st) != 0) {
        return syserr("access %s", c->path);
    }
    c->size = (uint64_t)st.st_size;
    return ERR_OK;
}

enum err store_copy_make(struct store *s, struct store_copy *out)
{
    static _Atomic unsigned counter;
    struct store_copy c = { .index = 0 };
    size_t quota = 0;
    TRY(store_directory_free_space(s->dir, store_size(s, &quota)));
    const int n =
        snprintf(c.path, sizeof(c.path), "%s/copy.%u", s->dir, atomic_fetch_add(&counter, 1u));
    if (n < 0 || n >= (int)sizeof(c.path)) {
        return syserr_code(ENAMETOOLONG, "use %s", s->dir);
    }
    struct store_env *v = store_env_use(s);
    enum err e = write_copy(v, c.path);
    store_env_release(v);
    if (e == ERR_OK) {
        e = read_copy(s, &c);
    }
    if (e != ERR_OK) {
        (void)unlink(c.path);
        if (e != ERR_CORRUPT) {
            return e;
        }
        return store_suspect(s);
    }
    *out = c;
    return ERR_OK;
}

void store_copy_drop(struct store_copy *c)
{
    if (c->path[0] != '\0') {
        (void)unlink(c->path);
        c->path[0] = '\0';
    }
}

/* -- staging another member's copy -- */

enum err store_stage_begin(struct store *s, uint64_t size, struct store_staged **out)
{
    TRY(store_directory_free_space(s->dir, size));
    struct store_staged *g = calloc(1, sizeof(*g));
    if (g == NULL) {
        return ERR_NOMEM;
    }
    struct store_env *current = store_env_use(s);
    g->store = s;
    g->number = current->number + 1;
    store_env_release(current);
    enum err e = store_directory_make(s->dir, g->number);
    if (e == ERR_OK) {
        e = store_directory_path(s->dir, g->number, "data.mdb", g->path);
    }
    if (e != ERR_OK) {
        free(g);
        return e;
    }
    *out = g;
    return ERR_OK;
}

const char *store_stage_path(const struct store_staged *g)
{
    return g->path;
}

uint64_t store_stage_index(const struct store_staged *g)
{
    return g->index;
}

void store_stage_drop(struct store_staged *g)
{
    if (g == NULL) {
        return;
    }
    if (g->env != NULL) {
        store_env_release(g->env);
    }
    if (!g->may_be_current) {
        store_directory_remove(g->store->dir, g->number);
    }
    free(g);
}

static enum err sync_file(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return syserr("open %s", path);
    }
    const int result = fsync(fd);
    (void)close(fd);
    REQUIRE(result == 0, syserr("sync %s", path));
    return ERR_OK;
}

enum err store_stage_check(struct store_staged *g, char *text, size_t text_size)
{
    STORE_VIEW_SCOPED *view = NULL;
    assert(g->env == NULL);
    (void)snprintf(text, text_size, "the copy cannot be opened as a store");
    TRY(sync_file(g->path));
    TRY(store_env_open(g->store, g->number, &g->env));
    (void)pthread_mutex_lock(&g->store->lock);
    g->env->refs++; /* this reference passes to the view */
    (void)pthread_mutex_unlock(&g->store->lock);
    TRY(store_env_view(g->env, &view));
    struct fingerprint_set *set = NULL;
    const enum err built = fingerprint_build(view, &set);
    atomic_store(&g->env->fingerprints, set); /* a store that fails the check is never read */
    TRY(store_check_view(view, text, text_size));
    TRY(built);
    g->index = store_view_index(view);
    return ERR_OK;
}

/* -- switching to the staged store -- */

static bool is_local(MDB_val key)
{
    return key.mv_size > strlen(local_prefix) &&
           memcmp(key.mv_data, local_prefix, strlen(local_prefix)) == 0;
}

/* Removes the source member's local values. */
static enum err drop_locals(MDB_cursor *cursor)
{
    MDB_val key, value;
    int code = mdb_cursor_get(cursor, &key, &value, MDB_FIRST);
    while (code == MDB_SUCCESS) {
        if (is_local(key)) {
            code = mdb_cursor_del(cursor, 0);
        } else {
            code = MDB_SUCCESS;
        }
        if (code == MDB_SUCCESS) {
            code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
        }
    }
    if (code == MDB_NOTFOUND) {
        return ERR_OK;
    }
    return store_err(code);
}

static enum err keep_locals(const struct store_view *own, MDB_txn *to, MDB_dbi meta)
{
    MDB_cursor *cursor = NULL;
    MDB_val key, value;
    TRY(store_err(mdb_cursor_open(own->txn, own->env->tables[STORE_META], &cursor)));
    int code = mdb_cursor_get(cursor, &key, &value, MDB_FIRST);
    while (code == MDB_SUCCESS) {
        if (is_local(key)) {
            code = mdb_put(to, meta, &key, &value, 0);
        }
        if (code == MDB_SUCCESS) {
            code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
        }
    }
    mdb_cursor_close(cursor);
    if (code == MDB_NOTFOUND) {
        return ERR_OK;
    }
    return store_err(code);
}

static enum err mark_copied(struct store_staged *g, MDB_txn *txn, MDB_dbi meta)
{
    uint8_t index[8];
    put_u64(index, g->index);
    MDB_val key = store_key_in(bytes_of_text(store_copied_key));
    MDB_val value = { sizeof(index), index };
    g->env->copied = g->index;
    return store_err(mdb_put(txn, meta, &key, &value, 0));
}

static enum err change_locals(struct store_staged *g, const struct store_view *own, MDB_txn *txn)
{
    const MDB_dbi meta = g->env->tables[STORE_META];
    MDB_cursor *cursor = NULL;
    TRY(store_err(mdb_cursor_open(txn, meta, &cursor)));
    const enum err e = drop_locals(cursor);
    mdb_cursor_close(cursor);
    TRY(e);
    TRY(keep_locals(own, txn, meta));
    return mark_copied(g, txn, meta);
}

/* Durably writes this member's local values into the staged store. */
static enum err write_locals(struct store_staged *g, const struct store_view *own)
{
    MDB_txn *txn = NULL;
    TRY(store_err(mdb_txn_begin(g->env->env, NULL, 0, &txn)));
    const enum err e = change_locals(g, own, txn);
    if (e != ERR_OK) {
        mdb_txn_abort(txn);
        return e;
    }
    TRY(store_err(mdb_txn_commit(txn)));
    return store_err(mdb_env_sync(g->env->env, 1));
}

static void crash_point(const struct store *s, unsigned step)
{
    if (s->crash_at == step) {
        _exit(99);
    }
}

/* The order matters: write the local values into the staged store, make its directory and CURRENT
 * durable, switch the pointer, and finally remove the old files, which readers keep open. */
static enum err switch_store(struct store *s, struct store_staged *g)
{
    STORE_VIEW_SCOPED *own = NULL;
    TRY(store_view_open(s, &own));
    const uint64_t min_index = store_is_damaged(s) ? own->index : own->index + 1;
    if (s->pinned || g->env == NULL || g->index < min_index) {
        return ERR_REFUSED;
    }
    const unsigned old = own->env->number;
    crash_point(s, 1);
    TRY(write_locals(g, own));
    crash_point(s, 2);
    g->may_be_current = true; /* the sync can fail after the rename */
    TRY(store_directory_set_current(s->dir, g->number));
    crash_point(s, 3);
    scrub_restart(s);
    store_env_publish(s, g->env);
    g->env = NULL;
    crash_point(s, 4);
    store_directory_remove(s->dir, old);
    crash_point(s, 5);
    return ERR_OK;
}

enum err store_adopt(struct store *s, struct store_staged **g)
{
    struct store_staged *staged = *g;
    *g = NULL;
    assert(staged->store == s);
    (void)pthread_mutex_lock(&s->switching);
    const enum err e = switch_store(s, staged);
    (void)pthread_mutex_unlock(&s->switching);
    if (e != ERR_OK) {
        store_stage_drop(staged);
        return e;
    }
    free(staged);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a store from its replacement, creates placeholders, and saves a store whose file was
 * deleted while it is open. */
#include "keyring/store/replace.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/file.h"
#include "keyring/store/internal.h"

/* Not a local value, so that the state that replaces the placeholder does not inherit it. */
static const char placeholder_key[] = "placeholder";

/* -- generations -- */

unsigned store_generation(struct store *s)
{
    struct store_env *v = store_env_use(s);
    const unsigned number = v->number;
    store_env_release(v);
    return number;
}

unsigned store_view_generation(const struct store_view *v)
{
    return v->env->number;
}

bool store_pin(struct store *s, unsigned generation)
{
    (void)pthread_mutex_lock(&s->switching);
    const bool current = store_generation(s) == generation;
    s->pinned = s->pinned || current;
    (void)pthread_mutex_unlock(&s->switching);
    return current;
}

/* -- placeholders -- */

static enum err put_index(struct store_txn *t, const char *name, uint64_t index)
{
    uint8_t bytes[8];
    put_u64(bytes, index);
    MDB_val key = store_key_in(bytes_of_text(name));
    MDB_val value = { sizeof bytes, bytes };
    return store_err(mdb_put(t->view.txn, t->view.env->tables[STORE_META], &key, &value, 0));
}

/* The state counts as copied, because the log need not reach its index. */
static enum err fill(struct store *s, uint64_t index)
{
    struct store_txn *t = NULL;
    TRY(store_begin(s, &t));
    enum err e = put_index(t, placeholder_key, index);
    if (e == ERR_OK) {
        e = put_index(t, store_copied_key, index);
    }
    if (e != ERR_OK) {
        store_abort(&t);
        return e;
    }
    t->view.env->copied = index;
    store_txn_note_index(t, index, 0);
    return store_commit(&t);
}

enum err store_placeholder_open(
    const char *dir, unsigned number, uint64_t index, uint64_t now_s, struct store **out)
{
    struct store *s = NULL;
    TRY(store_directory_make(dir, number));
    TRY(store_directory_mark(dir, number, now_s, "it waits for another member's state"));
    TRY(store_directory_set_current(dir, number));
    TRY(store_open(dir, &s));
    const enum err e = fill(s, index);
    if (e != ERR_OK) {
        store_close(s);
        return e;
    }
    *out = s;
    return ERR_OK;
}

bool store_view_is_placeholder(const struct store_view *v)
{
    struct bytes value;
    return store_get(v, STORE_META, bytes_of_text(placeholder_key), &value) == ERR_OK;
}

/* -- a deleted file -- */

static bool has_lost_name(const struct store_env *v)
{
    char path[STORE_PATH];
    struct stat opened, named;
    int fd = -1;
    if (mdb_env_get_fd(v->env, &fd) != MDB_SUCCESS || fstat(fd, &opened) != 0 ||
        store_directory_path(v->store->dir, v->number, "data.mdb", path) != ERR_OK) {
        return false;
    }
    if (stat(path, &named) != 0) {
        return errno == ENOENT;
    }
    return named.st_ino != opened.st_ino;
}

/* store_adopt removes a file only after it has switched to the next. */
bool store_is_unlinked(struct store *s)
{
    struct store_env *v = store_env_use(s);
    const bool lost = has_lost_name(v);
    struct store_env *now = store_env_use(s);
    const bool current = now == v;
    store_env_release(now);
    store_env_release(v);
    return lost && current;
}

static enum err write_copy(const struct store_env *v, unsigned number)
{
    char path[STORE_PATH];
    FILE_WRITER_SCOPED w = { .fd = -1 };
    TRY(store_directory_make(v->store->dir, number));
    TRY(store_directory_path(v->store->dir, number, "data.mdb", path));
    TRY(file_writer_open(&w, path, 0600, FILE_UNNAMED));
    TRY(store_err(mdb_env_copyfd2(v->env, w.fd, MDB_CP_COMPACT)));
    return file_writer_commit(&w);
}

/* The write transaction is never ended. It keeps the log from being compacted past the copy. */
enum err store_rescue(struct store *s)
{
    static struct store_txn *held;
    struct store_directories list;
    REQUIRE(!store_is_damaged(s), ERR_DAMAGED);
    TRY(store_begin(s, &held));
    TRY(file_make_directory(s->dir, 0700, NULL));
    TRY(store_directory_list(s->dir, &list));
    unsigned number = held->view.env->number + 1; /* a state transfer may be using this one */
    if (list.count > 0 && list.number[0] > number) {
        number = list.number[0];
    }
    store_directory_request_check(s->dir);
    TRY(write_copy(held->view.env, number + 1));
    return store_directory_set_current(s->dir, number + 1);
}

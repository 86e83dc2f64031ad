/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a stopped member's store read-only, scrubs it and runs the full consistency check. */
#include "keyring/store/scan.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "keyring/store/internal.h"

/* LMDB holds a lock on its lock file for as long as an environment is open. */
bool store_is_in_use(const char *dir, unsigned number)
{
    char path[STORE_PATH];
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
    if (store_directory_path(dir, number, "lock.mdb", path) != ERR_OK) {
        return false;
    }
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static enum err problem(struct store_pages *pages, const char *what)
{
    (void)snprintf(pages->problem, sizeof pages->problem, "%s", what);
    return ERR_CORRUPT;
}

static enum err check_pages(const char *path, bool full, struct store_pages *pages)
{
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    *pages = (struct store_pages){ 0 };
    REQUIRE(fd >= 0 || errno != ENOENT, problem(pages, "the file is missing"));
    REQUIRE(fd >= 0 || errno != EIO, problem(pages, "the disk cannot read the file"));
    REQUIRE(fd >= 0, syserr("open %s", path));
    REQUIRE(lseek(fd, 0, SEEK_END) != 0, problem(pages, "the file is empty"));
    return store_pages_check(fd, full, pages);
}

enum err store_open_offline(
    const char *dir, unsigned number, bool full, struct store_pages *pages, struct store **out)
{
    char path[STORE_PATH];
    struct store_view *view = NULL;
    TRY(store_directory_path(dir, number, "data.mdb", path));
    TRY(check_pages(path, full, pages));
    struct store *s = calloc(1, sizeof(*s));
    REQUIRE(s != NULL, ERR_NOMEM);
    (void)pthread_mutex_init(&s->lock, NULL);
    (void)pthread_mutex_init(&s->switching, NULL);
    const enum err e = store_file_view(s, path, true, &view);
    if (e != ERR_OK) {
        store_close(s);
        REQUIRE(e != ERR_NOTFOUND && e != ERR_CORRUPT, problem(pages, "its meta table is damaged"));
        return e;
    }
    s->env = view->env;
    s->env->refs++;
    s->env->number = number;
    s->env->damaged = store_directory_is_marked(dir, number);
    store_view_close(view);
    *out = s;
    return ERR_OK;
}

static enum err read_all(struct store *s, struct store_scan *out)
{
    STORE_VIEW_SCOPED *v = NULL;
    TRY(store_view_open(s, &v));
    out->index = store_view_index(v);
    if (store_env_read_copied(v->env, v->txn) == ERR_OK) {
        out->logged = store_view_logged(v);
    }
    store_view_digest(v, out->digest);
    out->objects = store_count(v, STORE_OBJECTS);
    out->keyrings = store_count(v, STORE_KEYRINGS);
    scrub_walk(v, &out->found);
    if (store_check_view(v, out->relations, sizeof(out->relations)) == ERR_OK) {
        out->relations[0] = '\0';
    }
    return ERR_OK;
}

enum err store_scan(const char *dir, struct store_scan *out)
{
    struct store *s = NULL;
    unsigned number = 0;
    *out = (struct store_scan){ 0 };
    TRY(store_directory_current(dir, &number));
    out->marked = store_directory_is_marked(dir, number);
    out->in_use = store_is_in_use(dir, number);
    if (out->in_use) {
        return ERR_OK;
    }
    TRY(store_open_offline(dir, number, true, &out->pages, &s));
    const enum err e = read_all(s, out);
    store_close(s);
    return e;
}

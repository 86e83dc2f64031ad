/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a stopped member's store read-only, scrubs it and runs the full consistency check. */
#include "keyring/store/scan.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "keyring/store/internal.h"

/* LMDB holds a lock on its lock file for as long as an environment is open. */
static bool is_in_use(const char *path)
{
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool known = fcntl(fd, F_GETLK, &lock) == 0;
    (void)close(fd);
    return known && lock.l_type != F_UNLCK;
}

static void read_all(const struct store_view *v, struct store_scan *out)
{
    out->index = store_view_index(v);
    store_view_digest(v, out->digest);
    out->objects = store_count(v, STORE_OBJECTS);
    out->keyrings = store_count(v, STORE_KEYRINGS);
    scrub_walk(v, &out->found);
    const enum err e = store_check_view(v, out->relations, sizeof(out->relations));
    if (e == ERR_OK) {
        out->relations[0] = '\0';
    }
}

static enum err read_file(struct store *s, const char *path, struct store_scan *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_file_view(s, path, true, &view));
    read_all(view, out);
    return ERR_OK;
}

enum err store_scan(const char *dir, struct store_scan *out)
{
    char path[STORE_PATH], lock[STORE_PATH];
    unsigned number = 0;
    *out = (struct store_scan){ 0 };
    TRY(store_directory_current(dir, &number));
    TRY(store_directory_path(dir, number, "data.mdb", path));
    TRY(store_directory_path(dir, number, "lock.mdb", lock));
    out->marked = store_directory_is_marked(dir, number);
    out->in_use = is_in_use(lock);
    if (out->in_use) {
        return ERR_OK;
    }
    struct store *s = calloc(1, sizeof(*s));
    if (s == NULL) {
        return ERR_NOMEM;
    }
    (void)pthread_mutex_init(&s->lock, NULL);
    const enum err e = read_file(s, path, out);
    (void)pthread_mutex_destroy(&s->lock);
    free(s);
    return e == ERR_NOTFOUND ? ERR_CORRUPT : e;
}

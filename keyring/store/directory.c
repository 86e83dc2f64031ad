/* SPDX-License-Identifier: Apache-2.0 */
/* Creates, selects, marks and removes a store's numbered directories. Stateless; called by the
 * store's owner. */
#include "keyring/store/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/disk_space.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/parse.h"
#include "base/syserr.h"

#define FIRST_NUMBER 1u
#define COPY_PREFIX "copy."
#define SET_ASIDE_PREFIX "damaged."

static enum err path_of(char *out, const char *dir, const char *name)
{
    const int n = snprintf(out, STORE_PATH, "%s/%s", dir, name);
    REQUIRE(n > 0 && n < (int)STORE_PATH, syserr_code(ENAMETOOLONG, "use %s", dir));
    return ERR_OK;
}

enum err store_directory_path(const char *dir, unsigned number, const char *name, char *out)
{
    char text[64];
    const bool set_aside = number >= STORE_SET_ASIDE_FIRST;
    (void)snprintf(text, sizeof(text), "%s%u%s%s", set_aside ? SET_ASIDE_PREFIX : "",
                   set_aside ? number - STORE_SET_ASIDE_FIRST + 1 : number, name != NULL ? "/" : "",
                   name != NULL ? name : "");
    return path_of(out, dir, text);
}

static bool has_file(const char *dir, const char *name)
{
    char path[STORE_PATH];
    return path_of(path, dir, name) == ERR_OK && access(path, F_OK) == 0;
}

static void remove_file(const char *dir, const char *name)
{
    char path[STORE_PATH];
    if (path_of(path, dir, name) == ERR_OK) {
        (void)unlink(path);
    }
}

/* -- CURRENT ------------------------------------------------------------------------ */

static bool parse_number(const char *text, const char *tail, unsigned *out)
{
    char *end = NULL;
    errno = 0;
    const unsigned long number = decimal_prefix(text, &end);
    if (errno != 0 || text[0] < '1' || text[0] > '9' || number > INT_MAX ||
        strcmp(end, tail) != 0) {
        return false;
    }
    *out = (unsigned)number;
    return true;
}

enum err store_directory_current(const char *dir, unsigned *out)
{
    char path[STORE_PATH];
    char text[16] = { 0 };
    TRY(path_of(path, dir, "CURRENT"));
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        if (errno == ENOENT) {
            return ERR_NOTFOUND;
        }
        return syserr("open %s", path);
    }
    const ssize_t n = read(fd, text, sizeof(text) - 1);
    (void)close(fd);
    if (n < 0) {
        return syserr("read %s", path);
    }
    REQUIRE(parse_number(text, "\n", out), ERR_CORRUPT);
    return ERR_OK;
}

static enum err write_durably(const char *path, const char *text)
{
    FD_SCOPED fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const bool ok = fd >= 0 && file_write(fd, bytes_of_text(text)) == ERR_OK && fsync(fd) == 0;
    REQUIRE(ok, syserr("write %s", path));
    return ERR_OK;
}

/* A crash leaves either the old or the new CURRENT intact. */
enum err store_directory_set_current(const char *dir, unsigned number)
{
    char path[STORE_PATH], directory[STORE_PATH];
    char text[16];
    TRY(store_directory_path(dir, number, NULL, directory));
    TRY(file_sync_directory(directory));
    TRY(path_of(path, dir, "CURRENT"));
    (void)snprintf(text, sizeof(text), "%u\n", number);
    return file_replace(path, bytes_of_text(text), 0600);
}

/* -- damage --------------------------------------------------------------------------- */

#define MARK_NAME "DAMAGED"       /* in the numbered directory, and removed with it */
#define MARKED_NAME "LAST_DAMAGE" /* in the parent directory, so it outlives the state */
#define CHECK_NAME "SUSPECT"

enum err store_directory_note_damage(const char *dir, uint64_t now_s)
{
    char path[STORE_PATH], text[32];
    TRY(path_of(path, dir, MARKED_NAME));
    (void)snprintf(text, sizeof(text), "%llu\n", (unsigned long long)now_s);
    return file_replace(path, bytes_of_text(text), 0600);
}

enum err store_directory_mark(const char *dir, unsigned number, uint64_t now_s, const char *why)
{
    char path[STORE_PATH], text[256];
    TRY(store_directory_path(dir, number, MARK_NAME, path));
    (void)snprintf(text, sizeof(text), "%llu %s\n", (unsigned long long)now_s, why);
    TRY(write_durably(path, text));
    return file_sync_name(path);
}

enum err store_directory_unmark(const char *dir, unsigned number)
{
    char path[STORE_PATH];
    TRY(store_directory_path(dir, number, MARK_NAME, path));
    REQUIRE(unlink(path) == 0, syserr("remove %s", path));
    return file_sync_name(path);
}

bool store_directory_is_marked(const char *dir, unsigned number)
{
    char path[STORE_PATH];
    struct stat st;
    return store_directory_path(dir, number, MARK_NAME, path) == ERR_OK && stat(path, &st) == 0;
}

uint64_t store_directory_marked_s(const char *dir)
{
    char path[STORE_PATH], text[32] = { 0 };
    if (path_of(path, dir, MARKED_NAME) != ERR_OK) {
        return 0;
    }
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }
    const ssize_t n = read(fd, text, sizeof(text) - 1);
    (void)close(fd);
    if (n > 0) {
        return decimal_prefix(text, NULL);
    }
    return 0;
}

void store_directory_forget_damage(const char *dir)
{
    remove_file(dir, MARKED_NAME);
}

/* The file is not synced: if a power failure loses it, the damage asks again. */
void store_directory_request_check(const char *dir)
{
    FD_SCOPED at = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    FD_SCOPED fd = openat(at, CHECK_NAME, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    (void)fd;
}

bool store_directory_check_is_requested(const char *dir)
{
    return has_file(dir, CHECK_NAME);
}

void store_directory_checked(const char *dir)
{
    remove_file(dir, CHECK_NAME);
}

/* -- opening and creating -- */

static enum err add_number(struct store_directories *list, unsigned number)
{
    REQUIRE(list->count < STORE_DIRECTORIES, ERR_TOO_LARGE);
    unsigned at = list->count++;
    for (; at > 0 && list->number[at - 1] < number; at--) {
        list->number[at] = list->number[at - 1];
    }
    list->number[at] = number;
    return ERR_OK;
}

enum err store_directory_list(const char *dir, struct store_directories *out)
{
    DIR *d = opendir(dir);
    const struct dirent *entry = NULL;
    enum err e = ERR_OK;
    *out = (struct store_directories){ 0 };
    if (d == NULL) {
        REQUIRE(errno == ENOENT, syserr("read the directory %s", dir));
        return ERR_OK;
    }
    while (e == ERR_OK && (entry = readdir(d)) != NULL) {
        char path[STORE_PATH];
        struct stat st;
        unsigned number = 0;
        if (parse_number(entry->d_name, "", &number) &&
            store_directory_path(dir, number, "data.mdb", path) == ERR_OK &&
            (stat(path, &st) == 0 || (errno != ENOENT && errno != ENOTDIR))) {
            e = add_number(out, number);
        }
    }
    (void)closedir(d);
    return e;
}

/* The original layout kept its file directly in dir. The file is linked, named in CURRENT and only
 * then unlinked, so that it is found again after a crash. Sets *out if there was one. */
static enum err move_first_layout(const char *dir, bool *out)
{
    char old[STORE_PATH], moved[STORE_PATH], lock[STORE_PATH];
    struct stat st;
    TRY(path_of(old, dir, "data.mdb"));
    TRY(path_of(lock, dir, "lock.mdb"));
    TRY(store_directory_path(dir, FIRST_NUMBER, "data.mdb", moved));
    *out = stat(old, &st) == 0;
    if (!*out) {
        REQUIRE(errno == ENOENT, syserr("access %s", old));
        return ERR_OK;
    }
    TRY(store_directory_make(dir, FIRST_NUMBER));
    if (link(old, moved) != 0) {
        return syserr("link %s to %s", old, moved);
    }
    TRY(store_directory_set_current(dir, FIRST_NUMBER));
    (void)unlink(lock);
    REQUIRE(unlink(old) == 0, syserr("remove %s", old));
    return ERR_OK;
}

enum err store_directory_begin(const char *dir, unsigned *number, bool *named)
{
    char path[STORE_PATH];
    const enum err found = store_directory_current(dir, number);
    *named = found == ERR_OK;
    if (found != ERR_NOTFOUND) {
        return found;
    }
    struct store_directories list;
    TRY(store_directory_list(dir, &list));
    REQUIRE(list.count == 0 || list.number[0] == FIRST_NUMBER, ERR_CORRUPT);
    *number = FIRST_NUMBER;
    TRY(move_first_layout(dir, named));
    if (*named) {
        return ERR_OK;
    }
    TRY(store_directory_path(dir, FIRST_NUMBER, NULL, path));
    return file_make_directory(path, 0700, NULL);
}

enum err store_directory_make(const char *dir, unsigned number)
{
    char path[STORE_PATH];
    TRY(store_directory_path(dir, number, NULL, path));
    store_directory_remove(dir, number);
    bool created = false;
    TRY(file_make_directory(path, 0700, &created));
    REQUIRE(created, syserr_code(EEXIST, "create %s", path));
    return ERR_OK;
}

/* -- removal --------------------------------------------------------------------------- */

void store_directory_remove(const char *dir, unsigned number)
{
    static const char *const names[] = { "data.mdb", "lock.mdb", MARK_NAME };
    char path[STORE_PATH];
    if (store_directory_path(dir, number, NULL, path) != ERR_OK) {
        return;
    }
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        remove_file(path, names[i]);
    }
    (void)rmdir(path);
}

static enum err renumber(const char *dir, unsigned number, unsigned new_number)
{
    char from[STORE_PATH], to[STORE_PATH];
    TRY(store_directory_path(dir, number, NULL, from));
    TRY(store_directory_path(dir, new_number, NULL, to));
    REQUIRE(rename(from, to) == 0, syserr("rename %s to %s", from, to));
    return file_sync_directory(dir);
}

enum err store_directory_set_aside(const char *dir, unsigned number)
{
    char first[STORE_PATH];
    TRY(store_directory_path(dir, STORE_SET_ASIDE_FIRST, NULL, first));
    if (access(first, F_OK) != 0) {
        return renumber(dir, number, STORE_SET_ASIDE_FIRST);
    }
    store_directory_remove(dir, STORE_SET_ASIDE_LAST);
    return renumber(dir, number, STORE_SET_ASIDE_LAST);
}

/* The others go first, because a start removes every store beside a placeholder. */
enum err store_directory_put_back(const char *dir, unsigned set_aside)
{
    TRY(store_directory_clear(dir));
    TRY(renumber(dir, set_aside, FIRST_NUMBER));
    return store_directory_set_current(dir, FIRST_NUMBER);
}

bool store_directory_put_back_is_requested(const char *dir)
{
    return has_file(dir, STORE_PUT_BACK_NAME);
}

void store_directory_drop_put_back_request(const char *dir)
{
    remove_file(dir, STORE_PUT_BACK_NAME);
}

void store_directory_drop_set_aside(const char *dir)
{
    store_directory_remove(dir, STORE_SET_ASIDE_FIRST);
    store_directory_remove(dir, STORE_SET_ASIDE_LAST);
}

static bool is_copy(const char *name)
{
    const size_t prefix = strlen(COPY_PREFIX);
    return strncmp(name, COPY_PREFIX, prefix) == 0 && name[prefix] != '\0' &&
           name[prefix + strspn(name + prefix, "0123456789")] == '\0';
}

static void sweep_one(const char *dir, const char *name, unsigned keep)
{
    unsigned number = 0;
    if (is_copy(name)) {
        remove_file(dir, name);
    } else if (parse_number(name, "", &number) && number != keep) {
        store_directory_remove(dir, number);
    }
}

enum err store_directory_sweep(const char *dir, unsigned keep)
{
    DIR *d = opendir(dir);
    const struct dirent *entry = NULL;
    if (d == NULL) {
        return syserr("read the directory %s", dir);
    }
    while ((entry = readdir(d)) != NULL) {
        sweep_one(dir, entry->d_name, keep);
    }
    (void)closedir(d);
    return ERR_OK;
}

enum err store_directory_clear(const char *dir)
{
    char path[STORE_PATH];
    TRY(store_directory_sweep(dir, 0)); /* no directory has number 0 */
    TRY(path_of(path, dir, "CURRENT"));
    REQUIRE(unlink(path) == 0 || errno == ENOENT, syserr("remove %s", path));
    return file_sync_directory(dir);
}

enum err store_directory_free_space(const char *dir, uint64_t size)
{
    struct disk_space disk;
    if (!disk_space_of(dir, &disk)) {
        return syserr("read the free space of %s", dir);
    }
    const uint64_t have = disk.full ? 0 : disk.available;
    REQUIRE(have >= LIMIT_DISK_FLOOR && have - LIMIT_DISK_FLOOR >= size, ERR_FULL);
    return ERR_OK;
}

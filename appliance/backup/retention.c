/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes old scheduled backups and abandoned temporary files. Other clusters and members may share
 * the directory, so ownership and locks are checked first. Any thread. */
#include "appliance/backup/internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "appliance/task/core_port.h"
#include "base/file.h"
#include "base/log.h"

/* -- scheduled backups ----------------------------------------------------------------------- */

struct candidates {
    const struct settings *s;
    const struct backup_owner *owner;
    const char *newest;
    struct backup_file *file;
    size_t count;
};

static bool collect(void *arg, struct backup_file *f)
{
    struct candidates *c = arg;
    if (backup_is_scheduled(f, c->owner) && strcmp(f->name, c->newest) != 0 &&
        backup_file_verify(c->s, f)) {
        c->file[c->count++] = *f;
    }
    return c->count < LIMIT_BACKUPS_ROTATED;
}

/* Sorts by descending log index. Equal indexes mean equal contents; the later name comes first. */
static int highest_index_first(const void *left, const void *right)
{
    const struct backup_file *a = left, *b = right;
    if (a->head.index != b->head.index) {
        if (a->head.index <= b->head.index) {
            return 1;
        }
        return -1;
    }
    return strcmp(b->name, a->name);
}

/* Whether this is the newest backup of a replaced recovery key whose shares may be the only ones
 * that anybody has. If a job keeps replacing the key, those are the oldest keys. */
static bool is_last_of_its_key(const struct candidates *c, size_t i, uint64_t proved_key)
{
    uint64_t key = c->file[i].head.recovery_version;
    size_t older_keys = 0;
    if (key < proved_key || (i > 0 && c->file[i - 1].head.recovery_version == key)) {
        return false;
    }
    for (; i < c->count; i++) {
        const uint64_t next = c->file[i].head.recovery_version;
        if (next != key && next >= proved_key) {
            older_keys++;
        }
        key = next;
    }
    return older_keys < LIMIT_BACKUP_OLD_KEYS;
}

void backup_rotate(const struct settings *s,
                   uint64_t kept,
                   uint64_t proved_key,
                   const struct backup_owner *owner,
                   const struct backup_head *made)
{
    char newest[BACKUP_NAME], path[BACKUP_PATH];
    struct candidates c = { .s = s, .owner = owner, .newest = newest };
    backup_scheduled_name(made, owner, newest);
    c.file = calloc(LIMIT_BACKUPS_ROTATED, sizeof *c.file);
    if (c.file == NULL) {
        return;
    }
    backup_each(s, collect, &c);
    qsort(c.file, c.count, sizeof *c.file, highest_index_first);
    size_t keep = kept > 0 ? (size_t)kept - 1 : 0; /* besides the new one */
    if (keep == 0 && c.count > 0 && c.file[0].head.index > made->index) {
        keep = 1; /* this member is behind another one that shares the directory */
    }
    bool confirmed = !backup_is_unconfirmed(made); /* always keep one majority-confirmed backup */
    for (size_t i = 0; i < c.count; i++) {
        const bool first_confirmed = !confirmed && !backup_is_unconfirmed(&c.file[i].head);
        confirmed = confirmed || first_confirmed;
        if (i < keep || first_confirmed) {
            continue;
        }
        if (c.file[i].head.recovery_version != made->recovery_version &&
            is_last_of_its_key(&c, i, proved_key)) {
            log_info("backup: retention keeps %s until a drill has proved the new recovery key",
                     c.file[i].name);
            continue;
        }
        backup_path(s, c.file[i].name, path);
        if (unlink(path) == 0) {
            log_info("backup: retention deleted %s", c.file[i].name);
        } else if (errno != ENOENT) {
            log_warn("backup: retention cannot delete %s: %s", path, strerror(errno));
        }
    }
    free(c.file);
}

/* -- temporary files ------------------------------------------------------------------------- */

#define UPLOAD_IDLE_S 3600 /* an upload has no lock, so only its age shows that it is abandoned */

/* Locks an open file, if locks are supported, and checks that the path still names it. */
static bool claim(int fd, const char *path)
{
    struct stat opened, named;
    return (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) && fstat(fd, &opened) == 0 &&
           lstat(path, &named) == 0 && opened.st_ino == named.st_ino;
}

int backup_part_open(const struct settings *s, const struct backup_head *h, char path[BACKUP_PATH])
{
    char own[BACKUP_NAME], hex[2 * ID_SIZE + 1];
    (void)snprintf(own, sizeof own, BACKUP_PART ".%s",
                   hex_from(bytes_of(h->backup_id, ID_SIZE), hex));
    const char *const names[] = { BACKUP_PART, own }; /* another daemon may be using the first */
    for (size_t i = 0; i < 2; i++) {
        backup_path(s, names[i], path);
        const int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0 && errno != EEXIST) {
            return -1;
        }
        if (fd >= 0 && claim(fd, path)) {
            return fd;
        }
        file_close(&fd);
    }
    errno = EEXIST;
    return -1;
}

void backup_upload_path(struct backups *b, char out[BACKUP_PATH])
{
    char hex[2 * ID_SIZE + 1];
    if (b->upload[0] == '\0') {
        (void)snprintf(b->upload, sizeof b->upload, BACKUP_UPLOAD ".%s",
                       hex_from(bytes_of(core_port_status(b->a->port)->core_id, ID_SIZE), hex));
    }
    backup_path(b->a->settings, b->upload, out);
}

/* Whether the name is `stem`, with or without an id after it. */
static bool is_part(const char *name, const char *stem)
{
    const size_t size = strlen(stem);
    return strncmp(name, stem, size) == 0 &&
           (name[size] == '\0' ||
            (name[size] == '.' && strlen(name) == size + 1 + (size_t)2 * ID_SIZE));
}

static int is_temporary(const struct dirent *entry)
{
    const char *name = entry->d_name;
    if (backup_is_migration(name) || is_part(name, BACKUP_UPLOAD) || is_part(name, BACKUP_PART)) {
        return 1;
    }
    return 0;
}

/* Deletes a temporary file, unless a daemon may be using it or another cluster exported it. */
static void sweep_file(const char *path, const char *name, const struct backup_owner *owner)
{
    uint8_t bytes[BACKUP_HEAD];
    struct backup_head head;
    if (is_part(name, BACKUP_UPLOAD)) {
        struct stat st;
        if (lstat(path, &st) == 0 && st.st_mtime + UPLOAD_IDLE_S < time(NULL)) {
            (void)unlink(path);
        }
        return;
    }
    FD_SCOPED fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0 || !claim(fd, path)) {
        return;
    }
    const bool foreign = backup_is_migration(name) &&
                         read(fd, bytes, sizeof bytes) == (ssize_t)sizeof bytes &&
                         backup_head_parse(bytes_of(bytes, sizeof bytes), &head) == ERR_OK &&
                         !backup_is_own(&head, owner);
    if (!foreign) {
        (void)unlink(path);
    }
}

void backup_sweep(const struct settings *s, const struct backup_owner *owner, uint64_t older_s)
{
    struct dirent **found = NULL;
    const int n = scandir(s->backup_directory, &found, is_temporary, alphasort);
    const time_t now = time(NULL);
    for (int i = 0; i < n; i++) {
        char path[BACKUP_PATH], name[BACKUP_NAME];
        struct stat st;
        (void)snprintf(name, sizeof name, "%.63s", found[i]->d_name);
        backup_path(s, name, path);
        if (older_s == 0 || (stat(path, &st) == 0 && st.st_mtime + (time_t)older_s < now)) {
            sweep_file(path, name, owner);
        }
        free(found[i]);
    }
    free(found);
}

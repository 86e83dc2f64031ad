/* SPDX-License-Identifier: Apache-2.0 */
/* The backup directory: names, listing, and what status reports about it. Names begin with the
 * date, which may be wrong; retention.c does not rely on it. Any thread. */
#include "appliance/backup/internal.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "base/disk_space.h"
#include "base/file.h"
#include "base/location.h"
#include "base/parse.h"
#include "base/utc.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#define ENDING ".rkbackup"
#define MIGRATION_ENDING ".rkkeyring"
#define DRILL "drill"

static bool ends_in(const char *name, const char *with)
{
    const size_t size = strlen(name), ending = strlen(with);
    return size > ending && size < BACKUP_NAME && name[0] != '.' &&
           strspn(name, "0123456789abcdefghijklmnopqrstuvwxyz-.") == size &&
           strcmp(name + size - ending, with) == 0;
}

bool backup_is_name(const char *name)
{
    return ends_in(name, ENDING);
}

bool backup_is_migration(const char *name)
{
    return ends_in(name, MIGRATION_ENDING);
}

void backup_path(const struct settings *s, const char *name, char out[BACKUP_PATH])
{
    (void)snprintf(out, BACKUP_PATH, "%s/%s", s->backup_directory, name);
}

static void make_name(const struct backup_head *h, const char *tag, char out[BACKUP_NAME])
{
    char when[20] = "", hex[9];
    (void)utc_format(h->time, "%Y%m%d-%H%M%S", when, sizeof when);
    (void)snprintf(out, BACKUP_NAME, "%.19s-%.8s%.19s%s", when,
                   hex_from(bytes_of(h->backup_id, 4), hex), tag,
                   h->migration ? MIGRATION_ENDING : ENDING);
}

void backup_name_of(const struct backup_head *h, char out[BACKUP_NAME])
{
    make_name(h, "", out);
}

/* -- file ownership -- */

void backup_owner_read(const struct appliance *a, struct backup_owner *out)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    *out = (struct backup_owner){ .known = false };
    if (query_cluster_now(a->store, &row) == ERR_OK && row->cluster_id.len == ID_SIZE &&
        row->recovery_epoch.len == ID_SIZE) {
        out->known = true;
        memcpy(out->cluster_id, row->cluster_id.data, ID_SIZE);
        memcpy(out->recovery_epoch, row->recovery_epoch.data, ID_SIZE);
    }
}

bool backup_is_own(const struct backup_head *h, const struct backup_owner *owner)
{
    return owner->known && memcmp(h->cluster_id, owner->cluster_id, ID_SIZE) == 0;
}

void backup_scheduled_name(const struct backup_head *h,
                           const struct backup_owner *owner,
                           char out[BACKUP_NAME])
{
    char tag[20], hex[9];
    (void)snprintf(tag, sizeof tag, BACKUP_SCHEDULED "%.8s",
                   hex_from(bytes_of(owner->recovery_epoch, 4), hex));
    make_name(h, tag, out);
}

bool backup_is_scheduled(const struct backup_file *f, const struct backup_owner *owner)
{
    char name[BACKUP_NAME];
    backup_scheduled_name(&f->head, owner, name);
    return backup_is_own(&f->head, owner) && strcmp(name, f->name) == 0;
}

/* -- listing --------------------------------------------------------------------------------- */

static int newest_first(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*b)->d_name, (*a)->d_name);
}

static int is_ours(const struct dirent *entry)
{
    return backup_is_name(entry->d_name) ? 1 : 0;
}

/* Returns the open file, or -1 if it does not begin like a backup. */
static int open_head(const struct settings *s, struct backup_file *f)
{
    char path[BACKUP_PATH];
    uint8_t head[BACKUP_HEAD];
    backup_path(s, f->name, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd >= 0 && read(fd, head, sizeof head) == (ssize_t)sizeof head &&
        backup_head_parse(bytes_of(head, sizeof head), &f->head) == ERR_OK) {
        return fd;
    }
    file_close(&fd);
    return -1;
}

bool backup_file_verify(const struct settings *s, struct backup_file *f)
{
    uint8_t end[BACKUP_END];
    struct stat st;
    FD_SCOPED fd = open_head(s, f);
    const bool good = fd >= 0 && fstat(fd, &st) == 0 && backup_read_end(fd, end) == ERR_OK &&
                      backup_end_verify(&f->head, bytes_of(end, sizeof end), &f->end) == ERR_OK;
    f->size = good ? (uint64_t)st.st_size : 0;
    return good;
}

void backup_each(const struct settings *s,
                 bool (*visit)(void *arg, struct backup_file *f),
                 void *arg)
{
    struct dirent **found = NULL;
    const int n = scandir(s->backup_directory, &found, is_ours, newest_first);
    bool more = true;
    for (int i = 0; i < n; i++) {
        struct backup_file f = { .size = 0 };
        (void)snprintf(f.name, sizeof f.name, "%.63s", found[i]->d_name);
        free(found[i]);
        int fd = -1;
        if (more) {
            fd = open_head(s, &f);
        }
        if (fd >= 0) {
            (void)close(fd);
            more = visit(arg, &f);
        }
    }
    free(found);
}

struct listing {
    const struct settings *s;
    struct backup_file *files;
    size_t count;
};

static bool add_to_list(void *arg, struct backup_file *f)
{
    struct listing *l = arg;
    if (backup_file_verify(l->s, f)) {
        l->files[l->count++] = *f;
    }
    return l->count < LIMIT_BACKUPS;
}

size_t backup_list(const struct settings *s, struct backup_file **out)
{
    struct listing l = { .s = s, .files = calloc(LIMIT_BACKUPS, sizeof *l.files) };
    if (l.files != NULL) {
        backup_each(s, add_to_list, &l);
    }
    *out = l.files;
    return l.count;
}

enum err backup_free_space(
    const char *path, uint64_t size, uint64_t floor, char *text, size_t text_size)
{
    struct disk_space disk;
    if (!disk_space_of(path, &disk)) {
        (void)snprintf(text, text_size,
                       "%s: the directory does not exist, or the daemon cannot access it", path);
        return ERR_REFUSED;
    }
    if (disk.available < floor + size) {
        (void)snprintf(text, text_size,
                       "the disk of %s has %llu MiB free, and %llu are needed: free up space", path,
                       (unsigned long long)(disk.available >> 20),
                       (unsigned long long)((floor + size) >> 20) + 1);
        return ERR_FULL;
    }
    return ERR_OK;
}

/* -- data for status and metrics -- */

/* Builds the path of this cluster's drill result. Earlier releases shared one file, named DRILL. */
static void drill_path(const struct settings *s,
                       const struct backup_owner *owner,
                       char out[BACKUP_PATH])
{
    char name[BACKUP_NAME], hex[2 * ID_SIZE + 1];
    (void)snprintf(name, sizeof name, DRILL "-%s",
                   hex_from(bytes_of(owner->cluster_id, ID_SIZE), hex));
    backup_path(s, name, out);
}

enum err backup_drill_write(const struct appliance *a, const struct backups_known *drill)
{
    char path[BACKUP_PATH], text[96];
    struct backup_owner owner;
    backup_owner_read(a, &owner);
    drill_path(a->settings, &owner, path);
    (void)snprintf(text, sizeof text, "%llu %d\n%llu %llu\n", (unsigned long long)drill->drill_s,
                   drill->drill_succeeded ? 1 : 0, (unsigned long long)drill->drill_opened,
                   (unsigned long long)drill->drill_objects);
    REQUIRE(file_replace(path, bytes_of_text(text), 0600) == ERR_OK, ERR_REFUSED);
    return ERR_OK;
}

static bool read_drill(const char *path, struct backups_known *out)
{
    char line[64] = "";
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        return false;
    }
    char *rest = fgets(line, sizeof line, f);
    if (rest == NULL) {
        out->drill_s = 0;
    } else {
        out->drill_s = decimal_prefix(line, &rest);
    }
    out->drill_succeeded = rest != NULL && strcmp(rest, " 1\n") == 0;
    rest = fgets(line, sizeof line, f);
    if (rest == NULL) {
        out->drill_opened = 0;
    } else {
        out->drill_opened = decimal_prefix(line, &rest);
    }
    if (rest == NULL) {
        out->drill_objects = 0;
    } else {
        out->drill_objects = decimal_prefix(rest, NULL);
    }
    (void)fclose(f);
    return true;
}

struct survey {
    const struct settings *s;
    struct backup_owner owner;
    uint64_t now_s;
    bool shared; /* the directory also holds another cluster's backups */
    struct backups_known *known;
};

/* Checks the signature only of a file that would change the result. */
static bool note_backup(void *arg, struct backup_file *f)
{
    struct survey *v = arg;
    struct backups_known *k = v->known;
    const uint64_t at = f->head.time;
    if (!backup_is_own(&f->head, &v->owner)) {
        v->shared = true;
    } else if (at > v->now_s + LIMIT_BACKUP_SKEW_S) {
        k->future_dated = k->future_dated || backup_file_verify(v->s, f);
    } else {
        const bool scheduled = at > k->scheduled_s && backup_is_scheduled(f, &v->owner);
        if ((scheduled || at > k->last_s) && backup_file_verify(v->s, f)) {
            if (at > k->last_s) {
                k->last_s = at;
            }
            if (scheduled) {
                k->scheduled_s = at;
            }
        }
    }
    return true;
}

void backups_scan(const struct appliance *a, struct backups_known *out)
{
    char path[BACKUP_PATH];
    struct survey v = { .s = a->settings, .now_s = clock_wall_s(a->clock), .known = out };
    *out = (struct backups_known){ .location = location_judge(v.s->backup_directory, v.s->store) };
    backup_owner_read(a, &v.owner);
    backup_each(v.s, note_backup, &v);
    drill_path(v.s, &v.owner, path);
    if (!read_drill(path, out) && !v.shared) {
        backup_path(v.s, DRILL, path);
        (void)read_drill(path, out);
    }
}

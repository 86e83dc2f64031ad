/* SPDX-License-Identifier: Apache-2.0 */
/* A probe reads for at most SLICE_MS. Further probes follow by themselves until the file is read,
 * so that a large backup delays neither the checklist nor other work in the directory. */
#include "appliance/backup/probe.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/backup/internal.h"
#include "base/file.h"
#include "base/random.h"

#define SLICE_MS 200u
#define TRUSTED_MS 3600000u /* for this long, a large file that is unchanged is not read again */

struct backup_probe {
    struct backup_probed last;
    /* The directory thread owns the rest while last.running_ms is set. */
    struct backup_probed next;
    int fd;
    struct backup_reader *reader; /* of a file that is being read, or NULL */
    struct stat file;             /* the one that was read last */
    uint64_t trusted_until_ms;    /* of the result for that file */
    enum backup_newest result;
};

/* -- the newest backup -- */

struct search {
    const struct settings *s;
    struct backup_owner owner;
    uint64_t now_s, best_s;
    bool found;
    struct backup_file file;
    struct stat st;
};

static bool is_later(struct timespec one, struct timespec other)
{
    return one.tv_sec != other.tv_sec ? one.tv_sec > other.tv_sec : one.tv_nsec > other.tv_nsec;
}

/* A backup that is dated in the future comes last. Within a second, the file's time decides. */
static bool keep_newest(void *arg, struct backup_file *f)
{
    struct search *v = arg;
    char path[BACKUP_PATH];
    struct stat st;
    const uint64_t at_s = f->head.time <= v->now_s + LIMIT_BACKUP_SKEW_S ? f->head.time : 0;
    backup_path(v->s, f->name, path);
    if (!backup_is_own(&f->head, &v->owner) || at_s < v->best_s || stat(path, &st) != 0) {
        return true;
    }
    if (!v->found || at_s > v->best_s || is_later(st.st_mtim, v->st.st_mtim)) {
        v->found = true;
        v->best_s = at_s;
        v->file = *f;
        v->st = st;
    }
    return true;
}

static bool is_unchanged(const struct stat *one, const struct stat *other)
{
    return one->st_dev == other->st_dev && one->st_ino == other->st_ino &&
           one->st_size == other->st_size && !is_later(one->st_ctim, other->st_ctim);
}

static void end_reading(struct backup_probe *p, enum backup_newest result)
{
    backup_reader_close(p->reader);
    p->reader = NULL;
    file_close(&p->fd);
    p->fd = -1;
    p->result = result;
}

static void begin_reading(struct backup_probe *p, struct search *v)
{
    char path[BACKUP_PATH];
    const char *why = NULL;
    end_reading(p, NEWEST_BEING_READ);
    p->file = v->st;
    p->trusted_until_ms = 0;
    backup_path(v->s, v->file.name, path);
    p->fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (p->fd < 0 || !backup_file_verify(v->s, &v->file) ||
        backup_reader_open(p->fd, &p->reader, &why) != ERR_OK) {
        end_reading(p, access(path, F_OK) == 0 ? NEWEST_DAMAGED : NEWEST_NONE);
    }
}

static void read_slice(const struct backups *b, struct backup_probe *p)
{
    const uint64_t until_ms = clock_mono_ms(b->a->clock) + SLICE_MS;
    while (p->reader != NULL) {
        struct bytes sealed;
        const char *why = NULL;
        bool last = false;
        const enum err e = backup_reader_next(p->reader, &sealed, &last, &why);
        if (e != ERR_OK) {
            end_reading(p, e == ERR_NOTFOUND ? NEWEST_INTACT : NEWEST_DAMAGED);
        } else if (clock_mono_ms(b->a->clock) >= until_ms) {
            p->trusted_until_ms = until_ms + TRUSTED_MS;
            return;
        }
    }
}

/* -- writing -- */

/* A file that a crash leaves behind is swept like that of a backup. */
static int try_writing(const struct backups *b)
{
    char path[BACKUP_PATH], name[BACKUP_NAME], hex[2 * ID_SIZE + 1];
    uint8_t id[ID_SIZE];
    random_fill(random_system(), id, sizeof id);
    (void)snprintf(name, sizeof name, BACKUP_PART ".%s", hex_from(bytes_of(id, sizeof id), hex));
    backup_path(b->a->settings, name, path);
    FD_SCOPED fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno;
    }
    (void)unlink(path);
    return 0;
}

/* -- the probe -- */

static void run_probe(void *arg)
{
    const struct backups *b = arg;
    struct backup_probe *p = b->probe;
    struct search v = { .s = b->a->settings, .now_s = clock_wall_s(b->a->clock) };
    char text[128];
    backup_owner_read(b->a, &v.owner);
    backup_each(v.s, keep_newest, &v);
    const bool known = p->reader != NULL || clock_mono_ms(b->a->clock) < p->trusted_until_ms;
    if (!v.found) {
        end_reading(p, NEWEST_NONE);
        p->trusted_until_ms = 0;
    } else if (!known || !is_unchanged(&v.st, &p->file)) {
        begin_reading(p, &v);
    }
    read_slice(b, p);
    p->next = (struct backup_probed){ .newest = p->result,
                                      .made_s = v.file.head.time,
                                      .recovery_version = v.file.head.recovery_version };
    (void)snprintf(p->next.name, sizeof p->next.name, "%s", v.file.name);
    p->next.space = backup_free_space(v.s->backup_directory, (uint64_t)v.st.st_size,
                                      v.s->disk_floor, text, sizeof text);
    if (backups_every_h(b->a, b) != 0) {
        p->next.write_errno = try_writing(b);
    }
}

static void on_probed(void *arg)
{
    struct backups *b = arg;
    struct backup_probe *p = b->probe;
    p->next.began_ms = p->last.running_ms;
    p->last = p->next;
    if (p->last.newest == NEWEST_NONE && b->known.last_s != 0 && !b->scanning && !b->busy) {
        p->last.newest = NEWEST_GONE;
    }
    if (p->reader != NULL) {
        backups_probe(b);
    }
}

void backups_probe(struct backups *b)
{
    if (b != NULL && b->probe->last.running_ms == 0 &&
        backup_directory_post(b, run_probe, on_probed, b) == ERR_OK) {
        b->probe->last.running_ms = clock_mono_ms(b->a->clock);
    }
}

struct backup_probed backups_probed(const struct backups *b)
{
    return b != NULL ? b->probe->last : (struct backup_probed){ .began_ms = 0 };
}

enum err backup_probe_open(struct backups *b)
{
    b->probe = calloc(1, sizeof *b->probe);
    REQUIRE(b->probe != NULL, ERR_NOMEM);
    b->probe->fd = -1;
    return ERR_OK;
}

void backup_probe_close(struct backups *b)
{
    if (b->probe != NULL) {
        end_reading(b->probe, NEWEST_NONE);
        free(b->probe);
    }
}

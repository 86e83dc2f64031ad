/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the oldest exported audit file with the receipt. */
#include "appliance/audit/export/receipt.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "appliance/audit/export/export.h"
#include "base/file.h"
#include "base/parse.h"

#define RECEIPT_MAX ((size_t)1024 * 1024)
#define IF_DAMAGED                                                                                 \
    "; if the archive does not verify, see 'Damaged files' in docs/operations/audit.md"
#define BY_HAND ": archive it, and remove it yourself"

/* Returns false, so that a check can end with it. */
__attribute__((format(printf, 2, 3))) static bool refuse(struct export_choice *c,
                                                         const char *format,
                                                         ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(c->obstacle, sizeof c->obstacle, format, arguments);
    va_end(arguments);
    return false;
}

/* -- the files -- */

struct entry {
    char path[EXPORT_PATH];
    uint64_t begins, ends, written_s;
};

static const char *name_of(const struct entry *e)
{
    return strrchr(e->path, '/') + 1;
}

/* Fills `out` with the files that have content, in the order of their names. */
static void list_entries(const char *directory, struct buf *out)
{
    char **names = NULL;
    size_t count = 0;
    enum err listed = audit_export_list(directory, &names, &count);
    for (size_t i = 0; i < count; i++) {
        struct entry e = { .begins = decimal_prefix(strrchr(names[i], '-') + 1, NULL) };
        struct stat st;
        (void)snprintf(e.path, sizeof e.path, "%s/%s", directory, names[i]);
        if (listed == ERR_OK && lstat(e.path, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > 0) {
            e.ends = e.begins + (uint64_t)st.st_size;
            e.written_s = (uint64_t)st.st_mtime;
            listed = buf_append(out, bytes_of(&e, sizeof e), count * sizeof e);
        }
        free(names[i]);
    }
    free(names);
    if (listed != ERR_OK) {
        buf_clear(out);
    }
}

/* The date in a name may be wrong, so a file that another one continues counts as older. */
static size_t find_oldest(const struct entry *all, size_t count)
{
    size_t oldest = 0;
    for (size_t i = 0; i < count; i++) {
        if (all[i].ends == all[oldest].begins && all[i].begins < all[oldest].begins) {
            oldest = i;
            i = 0;
        }
    }
    return oldest;
}

static size_t find_next(const struct entry *all, size_t count, size_t oldest)
{
    for (size_t i = 0; i < count; i++) {
        if (i != oldest && all[i].begins == all[oldest].ends) {
            return i;
        }
    }
    return oldest == 0 ? 1 : 0;
}

static bool starts_with_mark(const struct entry *e)
{
    uint8_t start[LIMIT_AUDIT_LINE];
    struct audit_seal seal;
    FD_SCOPED fd = open(e->path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    ssize_t size = -1;
    if (fd >= 0) {
        size = read(fd, start, sizeof start);
    }
    const uint8_t *end = NULL;
    if (size > 0) {
        end = memchr(start, '\n', (size_t)size);
    }
    return end != NULL &&
           audit_seal_read(bytes_of(start, (size_t)(end - start)), &seal) == ERR_OK && seal.mark;
}

/* -- a file's records -- */

struct contents {
    struct audit_deletion *records;
    char sealed[AUDIT_RETENTION_LOGS][24]; /* the time of each log's last seal with records */
};

/* Returns false if the file has too many logs. The first line must be a mark. */
static bool take_line(struct contents *c, struct bytes line)
{
    struct audit_deletion *d = c->records;
    struct audit_seal seal;
    uint64_t last = audit_record_number(line);
    if (last == 0 && audit_seal_read(line, &seal) == ERR_OK) {
        if (d->count == 0 || !id_equal(d->range[d->count - 1].log, seal.log)) {
            if (d->count == AUDIT_RETENTION_LOGS) {
                return false;
            }
            const uint64_t before = seal.mark ? seal.count : 0;
            d->range[d->count] = (struct audit_range){ .first = before + 1, .last = before };
            memcpy(d->range[d->count++].log, seal.log, ID_SIZE);
        }
        if (!seal.mark) {
            memcpy(c->sealed[d->count - 1], seal.time, sizeof seal.time);
        }
        last = seal.count;
    }
    if (d->count > 0 && last > d->range[d->count - 1].last) {
        d->range[d->count - 1].last = last;
    }
    return d->count > 0;
}

/* A line that damage has made too long is read in parts, which are neither records nor seals. */
static bool read_contents(const struct entry *e, struct contents *out)
{
    char line[LIMIT_AUDIT_LINE + 1];
    FILE *in = fopen(e->path, "re");
    if (in == NULL) {
        return false;
    }
    bool good = true;
    while (good && fgets(line, sizeof line, in) != NULL) {
        good = take_line(out, bytes_of(line, strcspn(line, "\n")));
    }
    good = good && ferror(in) == 0;
    (void)fclose(in);
    return good;
}

/* -- the receipt -- */

/* A log that was rolled back repeats record numbers, but it seals them later. */
static bool covers(json_t *logs, const struct audit_range *r, const char *sealed)
{
    char id[2 * ID_SIZE + 1];
    (void)hex_from(bytes_of(r->log, ID_SIZE), id);
    for (size_t i = 0; i < json_array_size(logs); i++) {
        const char *log = NULL, *time = NULL;
        json_int_t first = 0, last = 0;
        if (json_unpack(json_array_get(logs, i), "{ss sI sI ss}", "log", &log, "first", &first,
                        "last", &last, "sealed", &time) == 0 &&
            strcmp(log, id) == 0 && first > 0 && last > 0 && (uint64_t)first <= r->first &&
            (uint64_t)last >= r->last && strcmp(time, sealed) >= 0) {
            return true;
        }
    }
    return false;
}

static bool is_within(const char *path, const char *directory)
{
    char real[PATH_MAX];
    if (realpath(directory, real) == NULL) {
        return true;
    }
    const size_t size = strlen(real);
    return strncmp(path, real, size) == 0 && (path[size] == '\0' || path[size] == '/');
}

static bool check_receipt(struct export_choice *c, json_t *receipt, const struct contents *file)
{
    const char *input = json_string_value(json_object_get(receipt, "input"));
    if (!json_is_true(json_object_get(receipt, "ok")) || input == NULL ||
        is_within(input, c->directory)) {
        return refuse(c, "save the output of 'ringkeep --json audit verify --in ARCHIVE', for a "
                         "copy outside the audit directory, there as " EXPORT_RECEIPT IF_DAMAGED);
    }
    for (unsigned i = 0; i < file->records->count; i++) {
        const struct audit_range *r = &file->records->range[i];
        if (r->last >= r->first && !covers(json_object_get(receipt, "logs"), r, file->sealed[i])) {
            return refuse(c,
                          EXPORT_RECEIPT " does not cover records %llu to %llu: archive them, and "
                                         "renew it" IF_DAMAGED,
                          (unsigned long long)r->first, (unsigned long long)r->last);
        }
    }
    return true;
}

static json_t *load_receipt(const char *directory)
{
    char path[EXPORT_PATH];
    BUF_SCOPED text = { 0 };
    (void)snprintf(path, sizeof path, "%s/" EXPORT_RECEIPT, directory);
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || buf_read(&text, fd, RECEIPT_MAX) != ERR_OK || text.size == 0) {
        return NULL;
    }
    return json_loadb((const char *)text.data, text.size, 0, NULL);
}

static bool may_delete(struct export_choice *c, const struct entry *file, const struct entry *next)
{
    struct contents contents = { .records = &c->deletion };
    if (!starts_with_mark(next)) {
        return refuse(c, "%.64s is followed by a file that cannot be verified alone" BY_HAND,
                      name_of(file));
    }
    if (!starts_with_mark(file) || !read_contents(file, &contents)) {
        return refuse(c, "cannot tell which records %.64s holds" BY_HAND, name_of(file));
    }
    json_t *receipt = load_receipt(c->directory);
    const bool covered = check_receipt(c, receipt, &contents);
    json_decref(receipt);
    return covered;
}

void export_choose_deletion(struct export_choice *c)
{
    BUF_SCOPED list = { 0 };
    c->path[0] = c->obstacle[0] = '\0';
    c->deletion.count = 0;
    list_entries(c->directory, &list);
    const struct entry *all = (const void *)list.data;
    const size_t count = list.size / sizeof *all;
    if (count < 2) {
        return;
    }
    const size_t oldest = find_oldest(all, count);
    const struct entry *file = &all[oldest];
    if (file->written_s < c->before_s && strcmp(file->path, c->current) != 0 &&
        may_delete(c, file, &all[find_next(all, count, oldest)])) {
        memcpy(c->path, file->path, sizeof c->path);
    }
}

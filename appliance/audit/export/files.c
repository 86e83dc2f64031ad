/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, creates, resumes and appends to the files of the exported audit log (files.h). */
#include "appliance/audit/export/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/audit/export/export.h"
#include "base/file.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "base/text.h"
#include "base/utc.h"

#define ENDING ".log"
#define FLAGS (O_RDWR | O_APPEND | O_NOFOLLOW | O_CLOEXEC)
#define NAME_ATTEMPTS 60u

static bool is_export(const char *name)
{
    int size = 0; /* length of the date and offset prefix that name_file writes */
    (void)sscanf(name, "%*[0-9]T%*[0-9]Z-%*[0-9]%n", &size);
    return size > 0 && strcmp(name + size, ENDING) == 0;
}

enum err audit_export_list(const char *directory, char ***names, size_t *count)
{
    DIR *dir = opendir(directory);
    struct dirent *entry;
    char **list = NULL;
    size_t n = 0;
    if (dir == NULL) {
        return ERR_NOTFOUND;
    }
    while ((entry = readdir(dir)) !=
           NULL) { // NOLINT(concurrency-mt-unsafe): only this thread uses dir
        char **more = is_export(entry->d_name) ? realloc(list, (n + 1) * sizeof *list) : NULL;
        if (more != NULL) {
            list = more;
            list[n] = strdup(entry->d_name);
            if (list[n] != NULL) {
                n++;
            }
        }
    }
    (void)closedir(dir);
    if (n > 1) {
        qsort(list, n, sizeof *list, text_order);
    }
    *names = list;
    *count = n;
    return ERR_OK;
}

static void free_list(char **names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(names[i]);
    }
    free(names);
}

void export_file_close(struct export_file *f)
{
    file_close(&f->fd);
    f->fd = -1;
}

bool export_file_is_intact(const struct export_file *f)
{
    struct stat opened, named;
    return f->fd >= 0 && fstat(f->fd, &opened) == 0 && lstat(f->path, &named) == 0 &&
           opened.st_dev == named.st_dev && opened.st_ino == named.st_ino &&
           (uint64_t)opened.st_size == f->size;
}

/* -- new files -------------------------------------------------------------------------------- */

/* Builds the path from the time and the log offset, such as 20261221T101502Z-000000123456.log. */
static void name_file(struct export_file *f, const char *directory, uint64_t time_s)
{
    char date[32] = "";
    (void)utc_format(time_s, "%Y%m%dT%H%M%SZ", date, sizeof date);
    (void)snprintf(f->path, sizeof f->path, "%s/%s-%012llu" ENDING, directory, date,
                   (unsigned long long)f->begins);
}

/* A set-group-ID directory names the group that reads the logs, such as rsyslog's. rsyslog opens a
 * file once, when it appears, so the file needs its mode before its name. */
static enum err create_empty(const char *path, const char *directory)
{
    struct stat st;
    const bool is_shared = stat(directory, &st) == 0 && (st.st_mode & S_ISGID) != 0;
    return file_save(path, bytes_of(NULL, 0), is_shared ? 0640 : 0600,
                     FILE_EXCLUSIVE | FILE_UNNAMED);
}

enum err export_file_create(struct export_file *f,
                            const char *directory,
                            uint64_t begins,
                            uint64_t now_s)
{
    if (f->begins == begins && f->size == 0 && export_file_is_intact(f)) {
        return ERR_OK; /* the open file is empty and already starts at this offset */
    }
    export_file_close(f);
    *f = (struct export_file){ .fd = -1, .begins = begins, .began_s = now_s };
    (void)!file_make_directory(directory, 0750, NULL);
    /* If the name is taken, the file is named after a later second. */
    for (unsigned i = 0; i < NAME_ATTEMPTS && f->fd < 0 && (i == 0 || errno == EEXIST); i++) {
        name_file(f, directory, now_s + i);
        if (create_empty(f->path, directory) == ERR_OK) {
            f->fd = open(f->path, FLAGS);
        }
    }
    if (f->fd < 0) {
        return syserr("create %s", f->path);
    }
    return ERR_OK;
}

/* -- resuming --------------------------------------------------------------------------------- */

/* Whether the last seal near the end of the file belongs to this log. */
static bool ends_in_log(const struct export_file *f, const uint8_t log[ID_SIZE])
{
    uint8_t tail[4 * LIMIT_AUDIT_LINE];
    const size_t size = f->size < sizeof tail ? (size_t)f->size : sizeof tail;
    struct audit_seal seal;
    bool same = false;
    if (pread(f->fd, tail, size, (off_t)(f->size - size)) != (ssize_t)size) {
        return false;
    }
    const uint8_t *line = tail, *end = NULL;
    while ((end = memchr(line, '\n', (size_t)(tail + size - line))) != NULL) {
        if (audit_seal_read(bytes_of(line, (size_t)(end - line)), &seal) == ERR_OK) {
            same = memcmp(seal.log, log, ID_SIZE) == 0;
        }
        line = end + 1;
    }
    return same;
}

enum match {
    MATCH_NONE,
    MATCH_OFFSETS, /* only the offsets fit; the file may predate a zeroization */
    MATCH_LOG      /* same log id; the file may be ahead if the core was rolled back */
};

/* Opens f if it may continue the core's log. Ignores the date in its name, which may be wrong. */
static enum match open_match(struct export_file *f, const struct audit_status *core)
{
    struct stat st;
    f->begins = decimal_prefix(strrchr(f->path, '-') + 1, NULL);
    if (lstat(f->path, &st) != 0 || !S_ISREG(st.st_mode)) {
        return MATCH_NONE;
    }
    f->size = (uint64_t)st.st_size;
    f->began_s = (uint64_t)st.st_mtime;
    const uint64_t end = f->begins + f->size;
    if (end < f->begins || end < core->from || (f->size == 0 && end != core->from)) {
        return MATCH_NONE;
    }
    f->fd = open(f->path, FLAGS);
    if (f->fd < 0) {
        return MATCH_NONE;
    }
    if (f->size == 0 || ends_in_log(f, core->log)) {
        return MATCH_LOG;
    }
    if (end <= core->to) {
        return MATCH_OFFSETS;
    }
    return MATCH_NONE;
}

enum err export_file_resume(struct export_file *f,
                            const char *directory,
                            const struct audit_status *core)
{
    char **names = NULL;
    size_t count = 0;
    enum match best = MATCH_NONE;
    export_file_close(f);
    TRY(audit_export_list(directory, &names, &count));
    for (size_t i = 0; i < count; i++) {
        struct export_file other = { .fd = -1 };
        (void)snprintf(other.path, sizeof other.path, "%s/%s", directory, names[i]);
        const enum match m = open_match(&other, core);
        const bool further = other.begins + other.size >= f->begins + f->size;
        if (m != MATCH_NONE && (m > best || (m == best && further))) {
            export_file_close(f);
            *f = other;
            best = m;
        } else {
            export_file_close(&other);
        }
    }
    free_list(names, count);
    if (best == MATCH_NONE || f->begins + f->size > core->to) {
        export_file_close(f);
        return ERR_NOTFOUND;
    }
    return ERR_OK;
}

/* -- writing ---------------------------------------------------------------------------------- */

static enum err compare(const struct export_file *f, uint64_t at, struct bytes text)
{
    uint8_t chunk[LIMIT_AUDIT_LINE];
    for (size_t done = 0; done < text.size;) {
        size_t size;
        if (text.size - done < sizeof chunk) {
            size = text.size - done;
        } else {
            size = sizeof chunk;
        }
        if (pread(f->fd, chunk, size, (off_t)(at + done)) != (ssize_t)size ||
            memcmp(chunk, text.data + done, size) != 0) {
            return ERR_CORRUPT;
        }
        done += size;
    }
    return ERR_OK;
}

enum err export_file_write(struct export_file *f, uint64_t offset, struct bytes text)
{
    const uint64_t present = f->begins + f->size - offset;
    size_t done = present < text.size ? (size_t)present : text.size;
    if (!export_file_is_intact(f)) {
        return ERR_NOTFOUND;
    }
    TRY(compare(f, offset - f->begins, bytes_of(text.data, done)));
    while (done < text.size) {
        const ssize_t n = write(f->fd, text.data + done, text.size - done);
        if (n < 0 && errno != EINTR) {
            return ERR_IO;
        }
        if (n > 0) {
            done += (size_t)n;
        }
        if (n > 0) {
            f->size += (uint64_t)n;
        }
    }
    if (fdatasync(f->fd) != 0) {
        return ERR_IO;
    }
    REQUIRE(export_file_is_intact(f), ERR_NOTFOUND);
    return ERR_OK;
}

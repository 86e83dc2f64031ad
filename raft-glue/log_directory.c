/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and reads the files of a Raft log. Files are read rather than mapped, since a bad sector
 * would end the process with SIGBUS. */
#include "raft-glue/log_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/minimum.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "raft-glue/limits.h"

/* No entry fills a chunk, so a chunk of zeros holds none. */
#define CHUNK (2 * (size_t)LIMIT_COMMAND)

enum err log_path(char out[PATH_MAX], const char *dir, const char *name)
{
    REQUIRE(snprintf(out, PATH_MAX, "%s/%s", dir, name) < PATH_MAX, ERR_TOO_LARGE);
    return ERR_OK;
}

bool log_has(const char *dir, const char *name)
{
    char path[PATH_MAX];
    return log_path(path, dir, name) == ERR_OK && access(path, F_OK) == 0;
}

/* -- listing -- */

/* Matches a name with a pattern in which '#' stands for a decimal number. */
static bool matches(const char *pattern, const char *name, uint64_t number[3])
{
    for (unsigned found = 0; *pattern != '\0'; pattern++) {
        char *stop = NULL;
        if (*pattern == '#' && *name >= '0' && *name <= '9') {
            number[found++] = decimal_prefix(name, &stop);
            name = stop;
        } else if (*pattern == '#' || *pattern != *name++) {
            return false;
        }
    }
    return *name == '\0';
}

static bool classify(const char *name, struct log_file *out)
{
    static const char *const patterns[] = { [LOG_CLOSED] = "#-#",
                                            [LOG_OPEN] = "open-#",
                                            [LOG_SNAPSHOT_META] = "snapshot-#-#-#.meta",
                                            [LOG_SNAPSHOT] = "snapshot-#-#-#" };
    const size_t length = strlen(name);
    for (unsigned kind = 0; kind <= LOG_SNAPSHOT && length < LOG_FILE_NAME; kind++) {
        *out = (struct log_file){ .kind = (enum log_file_kind)kind };
        if (matches(patterns[kind], name, out->number)) {
            memcpy(out->name, name, length);
            return true;
        }
    }
    return false;
}

static int by_age(const void *a, const void *b)
{
    const struct log_file *x = a, *y = b;
    int order = (x->kind > y->kind) - (x->kind < y->kind);
    for (unsigned i = 0; i < 3 && order == 0; i++) {
        order = (x->number[i] > y->number[i]) - (x->number[i] < y->number[i]);
    }
    return order;
}

static enum err collect(DIR *d, struct log_files *out)
{
    struct log_file file;
    out->file = malloc(LIMIT_LOG_FILES * sizeof file);
    REQUIRE(out->file != NULL, ERR_NOMEM);
    for (const struct dirent *entry = readdir(d); entry != NULL; entry = readdir(d)) {
        if (!classify(entry->d_name, &file)) {
            continue;
        }
        REQUIRE(out->count < LIMIT_LOG_FILES, ERR_TOO_LARGE);
        out->file[out->count++] = file;
    }
    qsort(out->file, out->count, sizeof file, by_age);
    return ERR_OK;
}

enum err log_files_list(const char *dir, struct log_files *out)
{
    *out = (struct log_files){ 0 };
    DIR *d = opendir(dir);
    if (d == NULL) {
        return syserr("read the directory %s", dir);
    }
    const enum err e = collect(d, out);
    (void)closedir(d);
    return e;
}

void log_files_free(struct log_files *files)
{
    free(files->file);
}

/* -- reading -- */

/* File systems report a failed checksum or a bad structure with these, too. */
static enum err failure(const char *path)
{
    if (errno == ENOENT) {
        return ERR_NOTFOUND;
    }
    const bool damaged = errno == EIO || errno == EBADMSG || errno == EUCLEAN;
    if (damaged) {
        return ERR_CORRUPT;
    }
    return syserr("read %s", path);
}

static enum err read_chunks(int fd, size_t size, bool skip_unused, struct log_content *out)
{
    size_t got = CHUNK;
    bool unused = false;
    while (out->size < size && got > 0 && !unused) {
        TRY(file_read(fd, out->data + out->size, minimum(size - out->size, CHUNK), &got));
        unused = skip_unused && bytes_all_zero(bytes_of(out->data + out->size, got));
        out->size += got;
    }
    return ERR_OK;
}

enum err log_content_read(const char *dir,
                          const char *name,
                          bool skip_unused,
                          struct log_content *out)
{
    char path[PATH_MAX];
    struct stat st;
    *out = (struct log_content){ 0 };
    TRY(log_path(path, dir, name));
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        return failure(path);
    }
    REQUIRE(S_ISREG(st.st_mode) && (uint64_t)st.st_size <= LIMIT_LOG_BYTES, ERR_CORRUPT);
    /* With malloc, each thread of the pool that has ever scrubbed would keep a segment's size. */
    out->capacity = (size_t)st.st_size + 1;
    void *pages =
        mmap(NULL, out->capacity, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    REQUIRE(pages != MAP_FAILED, ERR_NOMEM);
    out->data = pages;
    if (skip_unused) {
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    }
    if (read_chunks(fd, (size_t)st.st_size, skip_unused, out) != ERR_OK) {
        return failure(path);
    }
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    return ERR_OK;
}

void log_content_free(struct log_content *content)
{
    if (content->data != NULL) {
        (void)munmap(content->data, content->capacity);
    }
}

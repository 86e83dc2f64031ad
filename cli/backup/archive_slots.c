/* SPDX-License-Identifier: Apache-2.0 */
/* Stores, reads and lists the partition archives in a Backup HSM's directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/backup/smk.h"
#include "client/base/limits.h"

#define LIST_MAX (LIMIT_ARCHIVES * sizeof(struct archive_slot))

static enum err mark_if_damaged(int fd, struct archive_head *head)
{
    BUF_SCOPED file = { 0 };
    struct bytes transfers;
    enum err e = ERR_IO;
    if (lseek(fd, 0, SEEK_SET) == 0) {
        e = buf_read(&file, fd, LIMIT_ARCHIVE);
    }
    if (e != ERR_OK || archive_read(buf_bytes(&file), head, &transfers) != ERR_OK) {
        memset(head->magic, 0, sizeof head->magic);
        memset(head->objects, 0, sizeof head->objects);
    }
    if (e == ERR_NOMEM) {
        return e;
    }
    return ERR_OK;
}

static enum err add(
    struct cli *s, const char *directory, const char *name, bool verify, struct buf *out)
{
    struct archive_slot slot = { 0 };
    char path[PATH_MAX];
    if (!smk_slots_is_name(name) || out->size >= LIST_MAX) {
        return ERR_OK;
    }
    TRY(smk_slots_path(s, directory, name, path));
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0 || read(fd, &slot.head, sizeof slot.head) < 0 ||
        memcmp(slot.head.magic, ARCHIVE_MAGIC, sizeof slot.head.magic) != 0) {
        return ERR_OK;
    }
    if (verify) {
        TRY(mark_if_damaged(fd, &slot.head));
    }
    memcpy(slot.name, name, strnlen(name, sizeof slot.name));
    return buf_append(out, bytes_of(&slot, sizeof slot), LIST_MAX);
}

static enum err list(struct cli *s, const char *directory, bool verify, struct buf *out)
{
    struct dirent **found = NULL;
    const int n = scandir(directory, &found, NULL, alphasort);
    enum err e = ERR_OK;
    if (n < 0) {
        e = cli_error(s, ERR_USAGE, "%s: %s", directory, strerror(errno));
    }
    for (int i = 0; i < n; i++) {
        if (e == ERR_OK) {
            e = add(s, directory, found[i]->d_name, verify, out);
        }
        free(found[i]);
    }
    free(found);
    return e;
}

enum err archive_slots_check(struct cli *s,
                             struct bytes file,
                             struct archive_head *head,
                             struct bytes *transfers)
{
    const enum err e = archive_read(file, head, transfers);
    REQUIRE(e == ERR_OK,
            cli_error(s, ERR_DATA_INVALID, "the file is %s; nothing was changed",
                      e == ERR_MALFORMED ? "not a partition archive" : "damaged or incomplete"));
    return e;
}

enum err archive_slots_do(
    struct cli *s, const char *action, const char *directory, const char *name, struct buf *data)
{
    BUF_SCOPED all = { 0 };
    char path[PATH_MAX];
    struct archive_head head;
    struct bytes transfers;
    if (strcmp(action, ARCHIVE_LIST) == 0) {
        return list(s, directory, true, data);
    }
    TRY(smk_slots_path(s, directory, name, path));
    if (strcmp(action, ARCHIVE_GET) == 0) {
        TRY(cli_file_read(s, path, LIMIT_ARCHIVE, data));
        return archive_slots_check(s, buf_bytes(data), &head, &transfers);
    }
    TRY(archive_slots_check(s, buf_bytes(data), &head, &transfers));
    TRY(list(s, directory, false, &all));
    if (access(path, F_OK) == 0) {
        return cli_error(s, ERR_EXISTS, "%s already exists: choose another slot name", path);
    }
    if (all.size >= LIST_MAX) {
        return cli_error(s, ERR_FULL, "%s has %u archives: remove an old one's file first",
                         directory, LIMIT_ARCHIVES);
    }
    return cli_file_write(s, path, buf_bytes(data), 0600, false);
}

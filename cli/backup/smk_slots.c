/* SPDX-License-Identifier: Apache-2.0 */
/* Stores, reads, lists and deletes the slot files in a simulated Backup HSM's directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "cli/backup/smk.h"
#include "cli/loss.h"
#include "client/base/limits.h"

#define LIST_MAX ((size_t)LIMIT_SMK_SLOTS * SMK_SLOT)

bool smk_slots_is_name(const char *name)
{
    static const char good[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    const size_t size = strlen(name);
    return size > 0 && size <= LIMIT_SMK_NAME && strspn(name, good) == size && name[0] != '.' &&
           name[0] != '-';
}

enum err smk_slots_path(struct cli *s, const char *directory, const char *name, char out[PATH_MAX])
{
    if (!smk_slots_is_name(name)) {
        return cli_error(
            s, ERR_USAGE,
            "'%.64s' is not a valid slot name: use at most %u letters, digits, '.', '_' and '-'",
            name, LIMIT_SMK_NAME);
    }
    const int n = snprintf(out, PATH_MAX, "%s/%s", directory, name);
    REQUIRE(n > 0 && n < PATH_MAX, cli_error(s, ERR_USAGE, "the path is too long"));
    return ERR_OK;
}

/* -- one slot ----------------------------------------------------------------------------- */

enum err smk_slots_check_free(struct cli *s, const char *directory, const char *name)
{
    BUF_SCOPED all = { 0 };
    char path[PATH_MAX];
    TRY(smk_slots_path(s, directory, name, path));
    TRY(smk_slots_list(s, directory, &all));
    if (access(path, F_OK) == 0) {
        return cli_error(
            s, ERR_EXISTS,
            "%s already exists: choose another name, or delete it first (ringkeep smk delete)",
            path);
    }
    if (all.size >= LIST_MAX) {
        return cli_error(s, ERR_FULL, "%s has %u backups: delete one first (ringkeep smk delete)",
                         directory, LIMIT_SMK_SLOTS);
    }
    REQUIRE(access(directory, W_OK) == 0,
            cli_error(s, ERR_USAGE, "%s: %s", directory, strerror(errno)));
    return ERR_OK;
}

static enum err check(struct cli *s, const char *what, struct bytes file)
{
    struct smk_backup h;
    enum err e = ERR_CRYPTO;
    if (crypt_init() == ERR_OK) {
        e = smk_backup_read(file, &h);
    }
    REQUIRE(e == ERR_OK,
            cli_error(s, ERR_DATA_INVALID, "%s %s", what,
                      e == ERR_BAD_TAG       ? "was modified after it was created"
                      : e == ERR_UNSUPPORTED ? "has the format of another release"
                                             : "is not an SMK backup, or is truncated"));
    return e;
}

enum err smk_slots_put(struct cli *s, const char *directory, const char *name, struct bytes file)
{
    char path[PATH_MAX];
    TRY(check(s, "the uploaded file", file));
    TRY(smk_slots_check_free(s, directory, name));
    TRY(smk_slots_path(s, directory, name, path));
    return cli_file_write(s, path, file, 0600, false);
}

enum err smk_slots_get(struct cli *s, const char *directory, const char *name, struct buf *out)
{
    char path[PATH_MAX];
    TRY(smk_slots_path(s, directory, name, path));
    TRY(cli_file_read(s, path, SMK_BACKUP + 1, out));
    return check(s, path, buf_bytes(out));
}

static bool read_slot(const uint8_t *slot, struct smk_backup *out)
{
    return smk_backup_read(bytes_of(slot + LIMIT_SMK_NAME, SMK_BACKUP), out) == ERR_OK;
}

static void look_for_copies(const struct buf *all, const uint8_t *slot, struct loss *l)
{
    struct smk_backup own, other;
    if (crypt_init() != ERR_OK || !read_slot(slot, &own)) {
        return;
    }
    for (const uint8_t *at = all->data; at < all->data + all->size; at += SMK_SLOT) {
        if (at != slot && read_slot(at, &other) && memcmp(own.smk_id, other.smk_id, ID_SIZE) == 0) {
            return;
        }
    }
    loss_add_sign(l, "the directory has no other backup of this SMK of cluster '%s'", own.cluster);
}

/* Deletes only slot files, nothing else in the directory. */
enum err smk_slots_delete(struct cli *s, const char *directory, const char *name)
{
    BUF_SCOPED all = { 0 };
    char path[PATH_MAX];
    /* Two deletions at once would each rely on the other's file. */
    FD_SCOPED lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    REQUIRE(lock < 0 || flock(lock, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK,
            cli_error(s, ERR_BUSY, "another command is deleting in %s: try again", directory));
    TRY(smk_slots_path(s, directory, name, path));
    TRY(smk_slots_list(s, directory, &all));
    for (size_t at = 0; at < all.size; at += SMK_SLOT) {
        if (strncmp((const char *)all.data + at, name, LIMIT_SMK_NAME) == 0) {
            struct loss loss = { .name = name, .given = s->argument[0] };
            enum err e = ERR_OK;
            REQUIRE(!s->options.dry_run || access(directory, W_OK) == 0,
                    cli_error(s, ERR_REFUSED, "%s: %s", path, strerror(errno)));
            look_for_copies(&all, all.data + at, &loss);
            if (!loss_proceeds(s, &loss, &e, "delete the SMK backup %s", path)) {
                return e;
            }
            if (unlink(path) != 0) {
                return cli_error(s, ERR_REFUSED, "%s: %s", path, strerror(errno));
            }
            return output_values(s, "{}");
        }
    }
    return cli_error(s, ERR_NOTFOUND, "%s is not an SMK backup: see ringkeep smk list %s", path,
                     SHELL_WORD(directory, "DIRECTORY"));
}

/* -- listing -- */

static enum err add(const char *directory, const char *name, struct buf *out)
{
    static const uint8_t zeros[LIMIT_SMK_NAME] = { 0 };
    uint8_t file[SMK_BACKUP + 1] = { 0 };
    char path[PATH_MAX];
    const int n = snprintf(path, sizeof(path), "%s/%s", directory, name);
    int fd = -1;
    if (n > 0 && n < PATH_MAX) {
        fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    }
    ssize_t size = -1;
    if (fd >= 0) {
        size = read(fd, file, sizeof(file));
    }
    file_close(&fd);
    if (size != (ssize_t)SMK_BACKUP || memcmp(file, "RK", 2) != 0 || out->size >= LIST_MAX) {
        return ERR_OK;
    }
    TRY(buf_append(out, bytes_of_text(name), LIST_MAX));
    TRY(buf_append(out, bytes_of(zeros, LIMIT_SMK_NAME - strlen(name)), LIST_MAX));
    return buf_append(out, bytes_of(file, SMK_BACKUP), LIST_MAX);
}

static int is_slot(const struct dirent *entry)
{
    return smk_slots_is_name(entry->d_name) ? 1 : 0;
}

enum err smk_slots_list(struct cli *s, const char *directory, struct buf *out)
{
    struct dirent **found = NULL;
    const int n = scandir(directory, &found, is_slot, alphasort);
    enum err e = ERR_OK;
    if (n < 0) {
        e = cli_error(s, ERR_USAGE, "%s: %s", directory, strerror(errno));
    }
    for (int i = 0; i < n; i++) {
        if (e == ERR_OK) {
            e = add(directory, found[i]->d_name, out);
        }
        free(found[i]);
    }
    free(found);
    return e;
}

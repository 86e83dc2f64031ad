/* SPDX-License-Identifier: Apache-2.0 */
/* A simulated Backup HSM: a directory with one file per slot, either local or on a remote host
 * where sshd restricts access to this use. It only stores what cores have sealed. */
#ifndef RINGKEEP_CLI_BACKUP_SMK_H
#define RINGKEEP_CLI_BACKUP_SMK_H

#include <limits.h>

#include "cli/internal.h"
#include "client/base/limits.h"
#include "proto/backup/archive.h"
#include "proto/backup/smk.h"

/* -- the directory (smk_slots.c) ---------------------------------------------------------- */
/* A valid slot name has 1 to LIMIT_SMK_NAME letters, digits, '.', '_' and '-', and does not start
 * with '.' or '-'. */
bool smk_slots_is_name(const char *name);
enum err smk_slots_path(struct cli *s,
                        const char *directory,
                        const char *name,
                        char out[PATH_MAX]) MUST_USE;
/* Checks that the directory exists, the slot is unused, and another slot fits. */
enum err smk_slots_check_free(struct cli *s, const char *directory, const char *name) MUST_USE;
/* Validates an SMK backup and stores it. Never overwrites a slot. */
enum err smk_slots_put(struct cli *s,
                       const char *directory,
                       const char *name,
                       struct bytes file) MUST_USE;
enum err smk_slots_get(struct cli *s,
                       const char *directory,
                       const char *name,
                       struct buf *out) MUST_USE;
enum err smk_slots_delete(struct cli *s, const char *directory, const char *name) MUST_USE;
/* Lists one record per slot: the zero-padded name, then the file. Other files are skipped. */
#define SMK_SLOT (LIMIT_SMK_NAME + SMK_BACKUP)
enum err smk_slots_list(struct cli *s, const char *directory, struct buf *out) MUST_USE;

/* -- partition archives (archive_slots.c) -- */
#define ARCHIVE_PUT "p-put"
#define ARCHIVE_GET "p-get"
#define ARCHIVE_LIST "p-list"
struct archive_slot {
    uint8_t name[LIMIT_SMK_NAME];
    struct archive_head head; /* magic and object count are zero if the archive is damaged */
};
/* Runs one of the ARCHIVE_ actions. `data` is the file to store, or receives the file or an array
 * of struct archive_slot. */
enum err archive_slots_do(struct cli *s,
                          const char *action,
                          const char *directory,
                          const char *name,
                          struct buf *data) MUST_USE;
/* Parses an archive with archive_read, and reports a failure to the user. */
enum err archive_slots_check(struct cli *s,
                             struct bytes file,
                             struct archive_head *head,
                             struct bytes *transfers) MUST_USE;

/* -- local or remote (smk_location.c) ----------------------------------------------------- */
/* "DIRECTORY/SLOT" or "USER@HOST:SLOT". For a list, the slot is omitted. */
struct smk_location {
    char host[256]; /* empty for a local directory */
    char directory[PATH_MAX], name[LIMIT_SMK_NAME + 1];
};
enum err smk_location_parse(struct cli *s,
                            const char *text,
                            bool list,
                            struct smk_location *out) MUST_USE;
enum err smk_location_check_free(struct cli *s, const struct smk_location *p) MUST_USE;
enum err smk_location_put(struct cli *s, const struct smk_location *p, struct bytes file) MUST_USE;
enum err smk_location_get(struct cli *s, const struct smk_location *p, struct buf *out) MUST_USE;
enum err smk_location_list(struct cli *s, const struct smk_location *p, struct buf *out) MUST_USE;
enum err smk_location_archive(struct cli *s,
                              const struct smk_location *p,
                              const char *action,
                              struct buf *data) MUST_USE;

#endif

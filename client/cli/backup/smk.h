/* SPDX-License-Identifier: Apache-2.0 */
/* A simulated Backup HSM: a folder whose files are its slots, here or at another place that sshd
 * lets nobody use for anything else. It stores what cores have sealed, and uses none of it. */
#ifndef RINGKEEP_CLIENT_CLI_BACKUP_SMK_H
#define RINGKEEP_CLIENT_CLI_BACKUP_SMK_H

#include <limits.h>

#include "client/cli/internal.h"
#include "proto/backup/smk.h"

/* -- the folder (smk_slots.c) -------------------------------------------------------------------
 */
/* Letters, digits, '.', '_' and '-', at most LIMIT_SMK_NAME of them, the first no '.' or '-'. */
bool smk_slots_is_name(const char *name);
/* There is a folder, the slot is free, and there is room for one more. */
enum err smk_slots_free(struct cli *s, const char *directory, const char *name) MUST_USE;
/* Only a whole file of a core goes in, and never over another one. */
enum err smk_slots_put(struct cli *s,
                       const char *directory,
                       const char *name,
                       struct bytes file) MUST_USE;
enum err smk_slots_get(struct cli *s,
                       const char *directory,
                       const char *name,
                       struct buf *out) MUST_USE;
enum err smk_slots_delete(struct cli *s, const char *directory, const char *name) MUST_USE;
/* A record for each: the name, zeros behind it, and the file. Others in the folder are left out. */
#define SMK_SLOT (LIMIT_SMK_NAME + SMK_BACKUP)
enum err smk_slots_list(struct cli *s, const char *directory, struct buf *out) MUST_USE;

/* -- here or elsewhere (smk_location.c)
 * --------------------------------------------------------------- */
/* "FOLDER/SLOT" or "USER@HOST:SLOT"; where a list is wanted without a slot. */
struct smk_location {
    char host[256]; /* empty: here */
    char directory[PATH_MAX], name[LIMIT_SMK_NAME + 1];
};
enum err smk_location_parse(struct cli *s,
                            const char *text,
                            bool list,
                            struct smk_location *out) MUST_USE;
enum err smk_location_free(struct cli *s, const struct smk_location *p) MUST_USE;
enum err smk_location_put(struct cli *s, const struct smk_location *p, struct bytes file) MUST_USE;
enum err smk_location_get(struct cli *s, const struct smk_location *p, struct buf *out) MUST_USE;
enum err smk_location_list(struct cli *s, const struct smk_location *p, struct buf *out) MUST_USE;

#endif

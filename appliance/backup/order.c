/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether the backup directory holds a newer backup than the one to restore. Within one
 * recovery epoch the log index decides. A restore starts a new log, and epochs are random ids, so
 * only dates can order backups of different epochs. Any thread. */
#include "appliance/backup/order.h"
#include "appliance/limits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EPOCH_DIGITS 8u

/* The recovery epoch is encrypted in the file; only a scheduled backup's name shows it. */
static const char *epoch_in(const char *name)
{
    const char *tag = strstr(name, BACKUP_SCHEDULED);
    if (tag == NULL) {
        return NULL;
    }
    return tag + strlen(BACKUP_SCHEDULED);
}

static bool has_usable_date(const struct backup_head *h, uint64_t now_s)
{
    return !backup_is_unconfirmed(h) && h->time <= now_s + LIMIT_BACKUP_SKEW_S;
}

/* Whether f holds a later state than `than`, whose recovery epoch is `epoch` (NULL if unknown). */
static bool is_newer(const struct backup_file *f,
                     const struct backup_head *than,
                     const char *epoch,
                     uint64_t now_s)
{
    const char *its_epoch = epoch_in(f->name);
    const bool known = epoch != NULL && its_epoch != NULL;
    /* A core never serves two logs: a restore requires a new identity. */
    const bool same_log = memcmp(f->head.core_id, than->core_id, ID_SIZE) == 0 ||
                          (known && strncmp(epoch, its_epoch, EPOCH_DIGITS) == 0);
    if (!same_log && has_usable_date(&f->head, now_s) && has_usable_date(than, now_s)) {
        return f->head.time > than->time;
    }
    return (same_log || !known) && f->head.index > than->index;
}

void backup_find_newer(const struct settings *s,
                       const struct backup_head *than,
                       uint64_t now_s,
                       char out[BACKUP_NAME])
{
    struct backup_file *files = NULL;
    const char *epoch = NULL;
    const size_t count = backup_list(s, &files);
    for (size_t i = 0; i < count && epoch == NULL; i++) {
        if (memcmp(files[i].head.backup_id, than->backup_id, ID_SIZE) == 0) {
            epoch = epoch_in(files[i].name);
        }
    }
    out[0] = '\0';
    for (size_t i = 0; i < count && out[0] == '\0'; i++) {
        if (memcmp(files[i].head.cluster_id, than->cluster_id, ID_SIZE) == 0 &&
            is_newer(&files[i], than, epoch, now_s)) {
            (void)snprintf(out, BACKUP_NAME, "%s", files[i].name);
        }
    }
    free(files);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* What a member finds out about its own backup directory. Only `status --production` has it tried
 * again, so the results may be old in other answers. */
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "appliance/backup/overview.h"
#include "appliance/backup/probe.h"
#include "appliance/health/checklist/internal.h"
#include "base/shell_word.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

static bool hangs(const struct appliance *a, const struct backup_probed *p)
{
    return p->running_ms != 0 && clock_mono_ms(a->clock) >= p->running_ms + CHECKLIST_PROBE_MS;
}

uint64_t examine_backups_again(const struct appliance *a)
{
    const struct backup_probed p = backups_probed(a->backups);
    if (a->backups == NULL || hangs(a, &p)) {
        return 0; /* the remarks say so */
    }
    backups_probe(a->backups);
    return MIN(clock_mono_ms(a->clock) - p.began_ms, CHECKLIST_WAIT_MS); /* nobody waits longer */
}

/* Returns false if the result is unknown. */
static bool read_probe(const struct appliance *a, struct remark *r, struct backup_probed *out)
{
    *out = backups_probed(a->backups);
    r->unknown = hangs(a, out);
    if (r->unknown) {
        CHECK_APPEND(r->examined, "the backup directory did not respond");
    }
    return !r->unknown;
}

static bool has_file(const struct backup_probed *p)
{
    return p->newest == NEWEST_INTACT || p->newest == NEWEST_BEING_READ;
}

/* A member without a backup neither passes nor states a problem. */
void examine_backup(struct checklist *c, struct remark *r)
{
    struct backup_probed p;
    if (!read_probe(c->task.a, r, &p)) {
        return;
    }
    r->passes = has_file(&p);
    if (p.newest == NEWEST_DAMAGED) {
        CHECK_APPEND(r->problem, "the newest backup, %s, is damaged", p.name);
    } else if (p.newest == NEWEST_GONE) {
        CHECK_APPEND(r->problem, "the backups have disappeared from their directory");
    }
    if (p.newest == NEWEST_BEING_READ) {
        CHECK_APPEND(r->examined,
                     "verified the newest backup's signature, and is still reading it");
    } else if (p.newest == NEWEST_NONE || p.newest == NEWEST_GONE) {
        CHECK_APPEND(r->examined, "found no file to read, so looked only at the cluster's record");
    }
}

/* The key's row in the membership list has its version (proto/backup/backup.h). */
static bool is_current_key(const struct appliance *a, uint64_t version)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    struct blob_membership_row row;
    uint8_t id[ID_SIZE];
    memset(id, 0xfe, ID_SIZE / 2);
    put_u64(id + ID_SIZE / 2, __builtin_bswap64(version)); /* big-endian */
    return query_cluster_now(a->store, &cluster) != ERR_OK ||
           blob_membership_find(wire_bytes(cluster->membership), bytes_of(id, sizeof id), &row);
}

/* Nothing is known about the key of a later backup that no member has kept. */
void examine_recovery_key(struct checklist *c, struct remark *r)
{
    const struct appliance *a = c->task.a;
    const struct backup_probed p = backups_probed(a->backups);
    struct backups_overview o;
    if (hangs(a, &p) || !has_file(&p)) {
        CHECK_APPEND(r->examined, "found no backup to compare, so looked only at the key's record");
        return;
    }
    r->passes = is_current_key(a, p.recovery_version);
    if (r->passes) {
        return;
    }
    backups_overview(a, &o);
    if (o.known && p.made_s >= o.newest_s) {
        CHECK_APPEND(r->problem, "the recovery key was replaced, and does not open the backups");
        CHECK_APPEND(r->fix, "ringkeep backup create");
    }
}

static void fix_directory(const struct appliance *a, struct remark *r, const char *command)
{
    char word[sizeof r->fix / 2];
    const bool fits =
        a->settings->backup_directory[0] == '/' &&
        shell_word_format(a->settings->backup_directory, SHELL_QUOTES_IF_NEEDED, word, sizeof word);
    CHECK_APPEND(r->fix, "%s %s", command, fits ? word : "BACKUP_DIRECTORY");
}

void examine_backup_schedule(struct checklist *c, struct remark *r)
{
    const struct appliance *a = c->task.a;
    const char *failure = backups_schedule_failure(a->backups);
    struct backup_probed p;
    if (backups_every_h(a, a->backups) == 0) {
        CHECK_APPEND(r->examined, "found no schedule to try");
        r->passes = true;
    } else if (!read_probe(a, r, &p)) {
        return;
    } else if (p.write_errno != 0 || p.space != ERR_OK) {
        CHECK_APPEND(r->problem, "the next backup cannot be written to its directory (%s)",
                     strerror(p.write_errno != 0 ? p.write_errno : ENOSPC));
        const bool is_denied = p.write_errno == EACCES || p.write_errno == ENOENT;
        fix_directory(a, r, is_denied ? "install -d -o ringkeep -g ringkeep -m 700" : "df -h");
    } else if (failure != NULL) {
        CHECK_APPEND(r->problem, "the last scheduled backup failed (%.200s)", failure);
        CHECK_APPEND(r->fix, "ringkeep status");
    } else {
        r->passes = true;
    }
}

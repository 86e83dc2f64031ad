/* SPDX-License-Identifier: Apache-2.0 */
/* A restored cluster cannot know what changed after its backup. `status` says so until the PO
 * confirms a review with `status --accept restore`. Loop thread. */
#include "appliance/backup/review.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/request.h"
#include "appliance/command/step.h"
#include "base/utc.h"
#include "keyring/store/backups.h"
#include "keyring/store/query.h"
#include "proto/role.h"

#include <command.pb-c.h>

#define ITEM "restore"
#define TIME_TEXT 32u
#define MARGIN_S 60u /* the state is read before a backup is dated, and members' clocks differ */

/* Formats the time from which changes may be lost. Returns false if no review is due. */
static bool read_since(const struct admin_request *r, char out[TIME_TEXT])
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (query_cluster_now(r->a->store, &row) != ERR_OK || row->restoring) {
        return false;
    }
    const uint64_t backup_s = backups_of(row)->unreviewed_s;
    return backup_s != 0 &&
           utc_format(backup_s > MARGIN_S ? backup_s - MARGIN_S : 0, UTC_RFC3339, out, TIME_TEXT);
}

void backup_review_put_status(struct admin_request *r)
{
    char since[TIME_TEXT];
    if (read_since(r, since)) {
        admin_text(r, "unreviewed_since", since);
    }
}

void backup_review_put_next(struct admin_request *r)
{
    char since[TIME_TEXT], after[TIME_TEXT + sizeof "after="];
    if (!read_since(r, since)) {
        return;
    }
    (void)snprintf(after, sizeof after, "after=%s", since);
    admin_step(r,
               ADVICE("review-restore", NULL,
                      RINGKEEP("audit", "search", "--in", "LOGS", "class=manage", after)),
               "a restore has undone all changes after its backup, so removed clients and "
               "accounts, old passwords, disabled keys and revoked gateway tokens may work again; "
               "to find those changes in the lost members' logs, ");
    admin_step(r, ADVICE("accept-restore", NULL, RINGKEEP("status", "--accept", ITEM)),
               "repeat the changes that the restore has undone, and then ");
}

static void confirm(struct admin_request *r)
{
    Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
    note.has_unreviewed_s = 1;
    admin_propose(r, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note, "saving the review",
                  admin_done_when_visible);
}

static bool names_item(const char *list)
{
    do {
        const size_t size = strcspn(list, ",");
        if (bytes_equal(bytes_of(list, size), bytes_of_text(ITEM))) {
            return true;
        }
        list += size;
    } while (*list++ == ',');
    return false;
}

bool backup_review_accepts(struct admin_request *r)
{
    const char *list = admin_argument(r, "checks");
    if (list == NULL || !names_item(list)) {
        return false;
    }
    if (strcmp(list, ITEM) == 0) {
        admin_act(r, "po", ROLE_PO, confirm);
    } else {
        admin_fail(r, ERR_USAGE,
                   "confirm the review of a restore without other names: ringkeep status "
                   "--accept " ITEM);
    }
    return true;
}

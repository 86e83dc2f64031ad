/* SPDX-License-Identifier: Apache-2.0 */
/* Describes what ends with a member, from its last note. Any thread. */
#include "appliance/backup/overview.h"

#include <stdio.h>
#include <sys/param.h>

#include "command.pb-c.h"
#include "keyring/store/backups.h"
#include "keyring/store/query.h"

#define AUDIT_FILES "its audit files, unless they were forwarded or exported"

struct comparison {
    const uint8_t *member_id;
    Ringkeep__MemberBackups leaving, others; /* others: the maximum of each field */
};

static enum err add_member(void *arg, struct bytes key, const Ringkeep__MemberRow *row)
{
    struct comparison *c = arg;
    const Ringkeep__MemberBackups *m = backups_of_member(row);
    if (bytes_equal(key, bytes_of(c->member_id, ID_SIZE))) {
        c->leaving = *m;
        return ERR_OK;
    }
    c->others.every_h = MAX(c->others.every_h, m->every_h);
    c->others.newest_s = MAX(c->others.newest_s, m->newest_s);
    c->others.unseals = c->others.unseals || m->unseals;
    return ERR_OK;
}

static const char *schedule_text(const struct comparison *c)
{
    if (c->leaving.every_h == 0) {
        return "";
    }
    if (c->others.every_h != 0) {
        return "its own backup schedule; ";
    }
    return "the only backup schedule, so backups stop until you run 'ringkeep backup schedule 24 "
           "14 --all-members'; ";
}

static const char *files_text(const struct comparison *c)
{
    if (c->leaving.newest_s == 0) {
        return "";
    }
    if (c->others.newest_s == 0) {
        return "its backup files, while no other member has any; ";
    }
    if (c->others.newest_s < c->leaving.newest_s) {
        return "its backup files, which are newer than those of the other members; ";
    }
    return "its backup files; ";
}

static const char *unsealing_text(const struct comparison *c)
{
    if (!c->leaving.unseals || c->others.unseals) {
        return "";
    }
    return "automatic unsealing after a power failure, which no other member is set up for; ";
}

void backups_loss(const struct appliance *a,
                  const uint8_t member_id[ID_SIZE],
                  char out[BACKUPS_LOSS])
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct comparison c = { .member_id = member_id };
    if (store_view_open(a->store, &view) != ERR_OK || query_cluster(view, &row) != ERR_OK ||
        query_each_member(view, bytes_of(NULL, 0), add_member, &c) != ERR_OK) {
        (void)snprintf(
            out, BACKUPS_LOSS,
            "any backup schedule, backup files and automatic unsealing that it has; " AUDIT_FILES);
        return;
    }
    c.others.every_h = MAX(c.others.every_h, backups_interval_h(backups_of(row)));
    (void)snprintf(out, BACKUPS_LOSS, "%s%s%s" AUDIT_FILES, schedule_text(&c), files_text(&c),
                   unsealing_text(&c));
}

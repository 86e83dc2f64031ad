/* SPDX-License-Identifier: Apache-2.0 */
/* Reports an SMK rollover's phase and progress, the members it waits for, and the next steps. */
#include "appliance/admin/rollover_status.h"

#include <stdio.h>
#include <string.h>

#include "appliance/admin/ca_status.h"
#include "appliance/command/handlers.h"
#include "appliance/backup/backup.h"
#include "appliance/command/step.h"
#include "appliance/rollover/rollover.h"
#include "appliance/task/core_port.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "base/clock.h"
#include "keyring/store/deleted.h"
#include "proto/state.h"
#include "proto/wire.h"

#define NAMES (LIMIT_ROLLOVER_NAMES * (LIMIT_NAME + 2u) + 8u)
#define TEXT (NAMES + 320u)

struct names {
    unsigned count;
    char text[NAMES];
};

struct report {
    struct admin_request *r;
    const struct store_view *view;
    const Ringkeep__ClusterRow *cluster;
    const Ringkeep__RolloverRow *state;
    struct rollover_progress progress;
    struct names keyrings;
    bool lists;
};

static void add_name(struct names *n, const char *name)
{
    const size_t at = strlen(n->text);
    if (n->count++ <= LIMIT_ROLLOVER_NAMES) {
        (void)snprintf(n->text + at, sizeof n->text - at, "%s%.64s", at > 0 ? ", " : "",
                       n->count > LIMIT_ROLLOVER_NAMES ? "..." : name);
    }
}

static enum state_rollover phase_of(const struct report *x)
{
    if (x->state->phase == ROLLOVER_IDLE) {
        if (x->state->aborted) {
            return STATE_ROLLOVER_ABORTED;
        }
        if (x->state->has_previous) {
            return STATE_ROLLOVER_ENDED;
        }
        return STATE_ROLLOVER_NONE;
    }
    if (x->state->phase == ROLLOVER_DISTRIBUTE) {
        return STATE_ROLLOVER_DISTRIBUTING;
    }
    if (x->progress.records_left > 0) {
        return STATE_ROLLOVER_RESEALING;
    }
    return STATE_ROLLOVER_READY;
}

static enum err put_keyring(void *arg, struct bytes key, const Ringkeep__KeyringRow *k)
{
    struct report *x = arg;
    if (!rollover_keyring_waits(x->cluster, k)) {
        return ERR_OK;
    }
    const Ringkeep__KeyringCensus *census = rollover_census(x->cluster, k);
    const bool counted = census != NULL && !census->has_cursor;
    const bool needs_login = counted && rollover_left(census) > census->public_left;
    const bool deleted = rows_exist(x->view, STORE_KEYRINGS, key) != ERR_OK;
    if (needs_login) {
        add_name(&x->keyrings, k->label);
    }
    if (x->lists && admin_row_count(x->r) < ADMIN_ROWS) {
        admin_row_begin(x->r);
        admin_text(x->r, "label", k->label);
        admin_text(x->r, "record",
                   rollover_is_current(x->cluster, wire_bytes(k->record)) ? "resealed" : "waiting");
        admin_number(x->r, "objects_left", counted ? rollover_left(census) : deleted_and_live(k));
        admin_text(x->r, "needs",
                   !needs_login ? "nothing"
                   : deleted    ? "undelete or destroy"
                                : "a login");
        admin_row_end(x->r);
    }
    return ERR_OK;
}

static void put_next_members(const struct report *x)
{
    struct cluster_member members[LIMIT_MEMBERS];
    struct names awaited = { 0 }, full = { 0 };
    const unsigned count = cluster_members(x->r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if (rollover_awaits(x->state, members[i].member_id)) {
            add_name(&awaited, members[i].name);
        }
        if (members[i].space == CLUSTER_SPACE_SHORT) {
            add_name(&full, members[i].name);
        }
    }
    if (awaited.count > 0) {
        admin_step(x->r, ADVICE("confirm-smk", awaited.text, RINGKEEP("smk", "rollover", "abort")),
                   "the new SMK is not yet confirmed by %s. That takes seconds; if a member is "
                   "down or sealed, bring it back, or ",
                   awaited.text);
    }
    if (full.count > 0 && (x->state->phase != ROLLOVER_IDLE || x->progress.waiting > 0)) {
        admin_step(
            x->r, ADVICE("free-disk", full.text, NULL),
            "the disk of %s is full: free up space, and the SMK rollover continues by itself",
            full.text);
    } else if (x->progress.error != ERR_OK) {
        admin_step(x->r, ADVICE("rollover-retries", NULL, NULL),
                   "a step of the SMK rollover failed and is being repeated: %s",
                   err_text(x->progress.error));
    }
}

static void put_next_backups(const struct report *x)
{
    const uint64_t smk_backup_s = backups_smk_time(x->cluster);
    if (x->state->has_previous && x->cluster->has_recovery && !x->state->backed_up) {
        admin_step(x->r, ADVICE("back-up-new-smk", NULL, RINGKEEP("backup", "create")),
                   "no backup holds the new SMK, and earlier ones still hold the old one; ");
    }
    if (smk_backup_s != 0 && smk_backup_s < x->state->switched_s) {
        admin_step(
            x->r, ADVICE("renew-smk-backup", NULL, RINGKEEP("smk", "backup", "DIRECTORY/SLOT")),
            "the SMK backup is from before the rollover and no longer opens this cluster's data; ");
    }
}

static void put_next(const struct report *x)
{
    const struct appliance *a = x->r->a;
    const Ringkeep__RolloverRow *s = x->state;
    if (s->has_previous && appliance_state(a) == CORE_AUTHORIZED &&
        memcmp(core_port_status(a->port)->smk_id, rollover_smk(x->cluster), ID_SIZE) != 0) {
        admin_step(x->r, ADVICE("fetch-smk", NULL, NULL),
                   "this member's core does not use the current SMK yet, so it serves no clients: "
                   "keep an unsealed member reachable until it has fetched the key. If that takes "
                   "over a minute, remove this member and join it again; if no member has the key, "
                   "restore a backup (docs/operations/disaster-recovery.md)");
    }
    if (s->phase != ROLLOVER_IDLE && (s->flags & ROLLOVER_FOR_CAUSE) != 0) {
        admin_step(x->r, ADVICE("reactivate-roles", NULL, NULL),
                   "a rollover for cause ends all logins and activations: activate each quorum "
                   "role again with 'ringkeep role activate'");
    }
    put_next_members(x);
    if (s->phase == ROLLOVER_RESEAL && x->progress.records_left == 0) {
        admin_step(x->r, ADVICE("end-rollover", NULL, RINGKEEP("smk", "rollover", "end")),
                   "the cores no longer need the previous SMK; to erase it, ");
    }
    if (x->keyrings.count > 0) {
        admin_step(
            x->r,
            ADVICE_NAMING("reseal-keyrings", x->keyrings.text, RINGKEEP("key", "list", "KEYRING")),
            "keyrings with private objects under an older SMK (%u): %s. They keep "
            "working, and a login reseals them, such as: ringkeep key list KEYRING",
            x->keyrings.count, x->keyrings.text);
    }
    if (s->phase == ROLLOVER_IDLE && s->every_s != 0 && clock_wall_s(a->clock) > s->due_s) {
        admin_step(x->r, ADVICE_NAMING("rollover-due", NULL, RINGKEEP("member", "list")),
                   "a scheduled SMK rollover is due, and starts once every member is unsealed: see "
                   "ringkeep member list");
    }
    put_next_backups(x);
}

static void put_schedule(const struct report *x)
{
    const uint64_t now = clock_wall_s(x->r->a->clock);
    const unsigned s = x->state->every_s, unit = s % DAY_S == 0 ? DAY_S : s % 3600 == 0 ? 3600 : 60;
    char text[32];
    (void)snprintf(text, sizeof text, "every %u%c", s / unit,
                   unit == DAY_S ? 'd'
                   : unit == 60  ? 'm'
                                 : 'h');
    admin_text(x->r, "schedule", s != 0 ? text : "off");
    if (s != 0) {
        admin_number(x->r, "due_in_s", x->state->due_s > now ? x->state->due_s - now : 0);
    }
}

static void put_details(const struct report *x)
{
    const struct rollover_progress *p = &x->progress;
    admin_text(x->r, "phase", state_rollover_text(phase_of(x)));
    admin_hex(x->r, "smk_id", bytes_of(rollover_smk(x->cluster), ID_SIZE));
    admin_number(x->r, "smk_age_days", rollover_smk_age_s(x->r->a, x->cluster) / DAY_S);
    put_schedule(x);
    if (!x->state->has_previous || x->state->phase == ROLLOVER_DISTRIBUTE) {
        return;
    }
    const uint64_t all = p->objects + p->keyrings, left = p->objects_left + p->records_left;
    admin_number(x->r, "percent", all == 0 ? 100 : 100 * (all - left) / all);
    admin_number(x->r, "records_left", p->records_left);
    admin_number(x->r, "objects_left", p->objects_left);
    admin_number(x->r, "keyrings_waiting", p->waiting);
    if (p->seconds_left != 0) {
        admin_number(x->r, "seconds_left", p->seconds_left);
    }
}

/* Between rollovers, `status` of a large cluster uses the last periodic count. */
static enum err read_progress(struct report *x)
{
    x->progress = rollover_recent(x->r->a);
    if (!x->lists && x->state->phase == ROLLOVER_IDLE &&
        x->progress.keyrings > LIMIT_ROLLOVER_SURVEY) {
        x->keyrings.count = (unsigned)x->progress.waiting;
        (void)snprintf(x->keyrings.text, sizeof x->keyrings.text,
                       "see ringkeep smk rollover status");
        return ERR_OK;
    }
    TRY(rollover_progress(x->r->a, x->view, x->cluster, &x->progress));
    if (x->progress.waiting > 0) {
        return rollover_each_keyring(x->view, put_keyring, x);
    }
    return ERR_OK;
}

static enum err put(struct admin_request *r, bool lists)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    char text[96];
    TRY(store_view_open(r->a->store, &view));
    TRY(query_cluster(view, &c));
    struct report x = {
        .r = r, .view = view, .cluster = c, .state = rollover_of(c), .lists = lists
    };
    TRY(read_progress(&x));
    if (lists) {
        put_details(&x);
        admin_ca_put_next(r);
    } else {
        const unsigned long long days = rollover_smk_age_s(r->a, c) / DAY_S;
        (void)snprintf(text, sizeof text, "%llu %s old; rollover: %s", days,
                       days == 1 ? "day" : "days", state_rollover_text(phase_of(&x)));
        admin_text(r, "smk", text);
        admin_note(r, "Master key:", "%s", text);
    }
    put_next(&x);
    return ERR_OK;
}

void admin_rollover_put(struct admin_request *r)
{
    (void)!put(r, false); /* other parts of `status` report store errors */
}

void admin_rollover_report(struct admin_request *r)
{
    admin_finish(r, put(r, true));
}

void admin_rollover_status(struct admin_request *r)
{
    admin_read_barrier(r, admin_rollover_report);
}

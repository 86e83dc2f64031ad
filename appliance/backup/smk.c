/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `smk backup` and `smk restore`, which copy only the master key to and from a Backup HSM.
 * A restore applies when this member still has its data but no core has the SMK. The restored core
 * becomes the cluster's only member, and all others must join again. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "appliance/backup/backup.h"
#include "appliance/periodic/periodic.h"
#include "appliance/task/core_port.h"
#include "keyring/store/query.h"
#include "proto/backup/smk.h"
#include "proto/state.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* -- smk backup ------------------------------------------------------------------------------ */

static void drop_file(void *state)
{
    buf_drop(state);
}

/* Replies with the file. The core gets the new membership list at once, so that clients that log in
 * from now on learn to trust the backup's successor key. */
static void give_file(struct admin_request *r)
{
    periodic_run(r->a->periodic);
    admin_data(r, "file", buf_bytes(r->state));
    admin_done(r);
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, give_file);
}

/* Commits the membership list with the backup's successor key before releasing the file. */
static void on_file(struct admin_request *r, const struct core_reply *core)
{
    Ringkeep__MembershipPut put = RINGKEEP__MEMBERSHIP_PUT__INIT;
    if (buf_append(r->state, core->section[CORE_OUT(SMK_BACKUP, file)], SMK_BACKUP) != ERR_OK) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    put.membership = wire_data(core->section[CORE_OUT(SMK_BACKUP, membership)]);
    put.version = core->number;
    admin_propose(r, RINGKEEP__COMMAND__OP_MEMBERSHIP_PUT, &put, "saving the new membership list",
                  on_committed);
}

static void make_file(struct admin_request *r)
{
    const char *label = admin_argument(r, "label");
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!admin_view(r, &view, &row)) {
        return;
    }
    const struct core_request q = {
        .command = CORE_SMK_BACKUP,
        .handle = r->handle,
        .section = { wire_bytes(row->membership), wire_bytes(row->cluster_record),
                     bytes_of_text(row->label), bytes_of_text(label != NULL ? label : row->label) }
    };
    admin_core(r, &q, "exporting the SMK to a Backup HSM", on_file);
}

void admin_smk_backup(struct admin_request *r)
{
    const char *label = admin_argument(r, "label");
    if (label != NULL && !smk_backup_is_label(bytes_of_text(label))) {
        admin_fail(r, ERR_USAGE, "a label must have 1 to 32 bytes and no control characters");
    } else if (admin_state(r, sizeof(struct buf), drop_file) != NULL) {
        admin_act(r, "po", ROLE_PO, make_file);
    }
}

/* -- preconditions of a restore -- */

static enum err find_own(void *arg, struct bytes key, const Ringkeep__MemberRow *m)
{
    uint64_t *raft_id = arg;
    (void)key;
    if (m->raft_id == *raft_id) {
        *raft_id = 0;
    }
    return ERR_OK;
}

bool backups_smk_is_lost(const struct appliance *a)
{
    STORE_VIEW_SCOPED *view = NULL;
    Ringkeep__MemberRow own = RINGKEEP__MEMBER_ROW__INIT;
    const uint8_t none[ID_SIZE] = { 0 };
    cluster_self_row(a->cluster, none, &own);
    uint64_t raft_id = own.raft_id;
    return cluster_is_member(a->cluster) && appliance_state(a) < CORE_MEMBER &&
           store_view_open(a->store, &view) == ERR_OK &&
           query_each_member(view, bytes_of(NULL, 0), find_own, &raft_id) == ERR_OK && raft_id == 0;
}

/* Returns why the other members prevent a restore, or NULL. A running member would be cut off or
 * still has the SMK, and lost members leave no quorum until `cluster recover`. */
static const char *check_other_members(const struct appliance *a, char out[256])
{
    static struct cluster_member members[LIMIT_MEMBERS]; /* static is safe: loop thread only */
    const unsigned count = cluster_members(a->cluster, members, LIMIT_MEMBERS);
    bool leads = false;
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        leads = leads || (m->self && m->leader);
        if (!m->self && m->alive) {
            (void)snprintf(out, 256,
                           m->authorized ? "%s still has the SMK: remove this member there "
                                           "(ringkeep member delete), and join it again"
                                         : "%s is running: stop all members, run ringkeep cluster "
                                           "recover on the one to keep, and restore there",
                           m->name);
            return out;
        }
    }
    if (leads || count < 2) {
        return NULL;
    }
    return "no other member responds, and this one alone has no quorum: if the others are "
           "lost, stop this one and run ringkeep cluster recover first";
}

/* Returns why this file cannot be restored here, or NULL. These checks need no password. */
static const char *check_file(const struct appliance *a,
                              const Ringkeep__ClusterRow *row,
                              struct bytes file)
{
    static const struct {
        enum err error;
        const char *text;
    } reasons[] = {
        { ERR_UNSUPPORTED, "the file has the format of another release" },
        { ERR_BAD_TAG, "the file was modified after it was created" },
        { ERR_MALFORMED, "the file is not an SMK backup, or it is truncated" },
    };
    struct smk_backup backup;
    struct blob_membership_header h;
    const enum err e = smk_backup_read(file, &backup);
    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
        if (e == reasons[i].error) {
            return reasons[i].text;
        }
    }
    if (!bytes_equal(wire_bytes(row->cluster_id), bytes_of(backup.cluster_id, ID_SIZE))) {
        return "the file belongs to a different cluster than this member's data";
    }
    if (blob_membership_parse(wire_bytes(row->membership), &h) != ERR_OK ||
        !bytes_equal(bytes_of(h.smk_id, ID_SIZE), bytes_of(backup.smk_id, ID_SIZE))) {
        return "this member's data is encrypted under a different SMK than the one in the file: "
               "use an SMK backup from after the last rollover, or restore a full backup";
    }
    if (backups_smk_is_lost(a)) {
        return NULL;
    }
    return "this member was removed from the cluster, so its data cannot be used";
}

/* -- smk restore -------------------------------------------------------------------------- */

struct restoring {
    uint64_t run;
    uint8_t member_id[ID_SIZE];
};

static void restored(struct admin_request *r)
{
    const bool unsealed = appliance_state(r->a) == CORE_AUTHORIZED;
    admin_text(r, "state",
               state_member_text(unsealed ? STATE_MEMBER_AUTHORIZED : STATE_MEMBER_SEALED));
    admin_text(r, "next",
               "applications must log in again; run ringkeep client trust on a client "
               "if it has not logged in since the backup was created. Join the other members again "
               "with empty directories: ringkeep member invite");
    periodic_run(r->a->periodic);
    admin_done(r);
}

/* The restore voids all earlier tickets, so a recovery's pending ticket key renewal is done. */
static void on_member(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    if (core_port_holds(r->a->port) && cluster_renewed(r->a->cluster) == ERR_OK) {
        core_port_hold(r->a->port, false);
    }
    admin_refresh(r, restored);
}

static void take_keys(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_RESTORE,
                                    .number = ((struct restoring *)r->state)->run };
    admin_core(r, &q, "importing the SMK", on_member);
}

static void on_data_ready(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, take_keys);
}

/* Commits the membership before the core takes the SMK, so an interrupted restore can be
 * repeated. */
static void on_open(struct admin_request *r, const struct core_reply *core)
{
    struct restoring *x = r->state;
    Ringkeep__SmkRestored put = RINGKEEP__SMK_RESTORED__INIT;
    Ringkeep__MemberRow member = RINGKEEP__MEMBER_ROW__INIT;
    struct blob_membership_header h;
    if (blob_membership_parse(core->section[CORE_OUT(SMK_OPEN, membership)], &h) != ERR_OK) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    x->run = core->number;
    memcpy(x->member_id, core_port_status(r->a->port)->core_id, ID_SIZE);
    cluster_self_row(r->a->cluster, x->member_id, &member);
    put.membership = wire_data(core->section[CORE_OUT(SMK_OPEN, membership)]);
    put.version = h.version;
    put.member = &member;
    put.successors = wire_data(core->section[CORE_OUT(SMK_OPEN, successors)]);
    admin_propose(r, RINGKEEP__COMMAND__OP_SMK_RESTORED, &put, "saving the recovered cluster",
                  on_data_ready);
}

static void open_file(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    uint8_t spki[32];
    struct core_request q = { .command = CORE_SMK_OPEN, .handle = r->handle };
    if (!admin_view(r, &view, &row)) {
        return;
    }
    enum err e = admin_envelope(r, "domain", &q.section[CORE_IN(SMK_OPEN, domain_challenge)],
                                &q.section[CORE_IN(SMK_OPEN, domain_envelope)]);
    if (e == ERR_OK) {
        e = admin_envelope(r, "co", &q.section[CORE_IN(SMK_OPEN, co_challenge)],
                           &q.section[CORE_IN(SMK_OPEN, co_envelope)]);
    }
    if (e == ERR_OK) {
        e = admin_find_own_spki(r, spki);
    }
    if (e != ERR_OK || !admin_argument_data(r, "file", &q.section[CORE_IN(SMK_OPEN, file)])) {
        admin_fail(r, e != ERR_OK ? e : ERR_USAGE,
                   e == ERR_USAGE ? "a password envelope is missing" : NULL);
        return;
    }
    q.section[CORE_IN(SMK_OPEN, spki_hash)] = bytes_of(spki, sizeof spki);
    q.section[CORE_IN(SMK_OPEN, membership)] = wire_bytes(row->membership);
    q.section[CORE_IN(SMK_OPEN, cluster_record)] = wire_bytes(row->cluster_record);
    admin_core(r, &q, "opening the SMK backup", on_open);
}

static void check_restore(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct bytes file = { NULL, 0 };
    char text[256];
    if (r->a->restoring) {
        admin_fail(r, ERR_WRONG_STATE,
                   "a full restore, which includes the SMK, is in progress on this member");
        return;
    }
    if (appliance_state(r->a) >= CORE_MEMBER) {
        admin_fail(r, ERR_WRONG_STATE,
                   "this core already has its SMK: if it is sealed, run ringkeep cluster unseal");
        return;
    }
    if (!cluster_is_member(r->a->cluster)) {
        admin_fail(r, ERR_WRONG_STATE,
                   "this member has no data for the SMK to decrypt: to restore an entire cluster, "
                   "use ringkeep backup restore");
        return;
    }
    if (!admin_view(r, &view, &row)) {
        return;
    }
    (void)admin_argument_data(r, "file", &file);
    const char *obstacle = check_file(r->a, row, file);
    if (obstacle == NULL) {
        obstacle = check_other_members(r->a, text);
    }
    if (obstacle != NULL) {
        admin_fail(r, ERR_REFUSED, obstacle);
        return;
    }
    admin_act(r, "so", ROLE_HSM_SO, open_file);
}

void admin_smk_restore(struct admin_request *r)
{
    if (admin_state(r, sizeof(struct restoring), NULL) != NULL) {
        admin_refresh(r, check_restore);
    }
}

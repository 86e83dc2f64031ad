/* SPDX-License-Identifier: Apache-2.0 */
/* Starts, schedules, aborts and ends SMK rollovers. Everything in between runs by itself
 * (appliance/rollover/rollover.h). Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/backup/backup.h"
#include "appliance/command/handlers.h"
#include "appliance/admin/rollover_status.h"
#include "appliance/command/preview.h"
#include "appliance/rollover/rollover.h"
#include "appliance/state/sessions.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct order {
    struct sessions *sessions;
    uint8_t co_handle[8];
    admin_cb act;
    uint32_t flags, every_s;
    size_t absent;
    uint8_t without[LIMIT_MEMBERS][ID_SIZE];
};

static void drop_order(void *state)
{
    const struct order *o = state;
    if (get_u64(o->co_handle) != 0) {
        sessions_close_handle(o->sessions, get_u64(o->co_handle));
    }
}

static struct order *new_order(struct admin_request *r, admin_cb act)
{
    struct order *o = admin_state(r, sizeof *o, drop_order);
    if (o != NULL) {
        o->sessions = r->a->sessions;
        o->act = act;
    }
    return o;
}

static void on_co(struct admin_request *r)
{
    struct order *o = r->state;
    const uint64_t po = get_u64(o->co_handle);
    put_u64(o->co_handle, r->handle);
    r->handle = po;
    admin_quorum(r, o->act);
}

/* A request holds only one core handle, so park the PO's in co_handle; on_co swaps the two. */
static void on_po(struct admin_request *r)
{
    struct order *o = r->state;
    put_u64(o->co_handle, r->handle);
    r->handle = 0;
    admin_login(r, "co", ROLE_CO, on_co);
}

/* -- after a commit --------------------------------------------------------------------------- */

static void on_followed(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    rollover_wake(r->a);
    admin_rollover_report(r);
}

/* Updates this member's core before replying, so that success means it stored or erased the key. */
static void follow(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    if (admin_view(r, &view, &c)) {
        const struct core_request q = rollover_seen_request(c);
        admin_core(r, &q, "the change is committed, but telling this member's core", on_followed);
    }
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, follow);
}

/* -- start ------------------------------------------------------------------------------------ */

static void on_drafted(struct admin_request *r, const struct core_reply *core)
{
    const struct order *o = r->state;
    Ringkeep__SmkBegin m = RINGKEEP__SMK_BEGIN__INIT;
    uint8_t self[ID_SIZE];
    cluster_member_id(r->a->cluster, self);
    m.generation = (uint32_t)core->number;
    m.member_id = wire_array(self, ID_SIZE);
    m.cluster_record = wire_data(core->section[CORE_OUT(ROLLOVER_START, cluster_record)]);
    m.without = wire_data(bytes_of(o->without, o->absent * ID_SIZE));
    m.flags = o->flags;
    admin_propose(r, RINGKEEP__COMMAND__OP_SMK_BEGIN, &m, "starting the rollover", on_committed);
}

static void draft(struct admin_request *r, const struct core_reply *core)
{
    const struct order *o = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    (void)core;
    if (!admin_view(r, &view, &c)) {
        return;
    }
    if (rollover_of(c)->phase != ROLLOVER_IDLE) {
        admin_fail(r, ERR_ROLLOVER, err_text(ERR_ROLLOVER));
        return;
    }
    const struct core_request q = { .command = CORE_ROLLOVER_START,
                                    .handle = r->handle,
                                    .number = rollover_of(c)->generation,
                                    .mechanism = o->flags | o->absent << ROLLOVER_ABSENT_SHIFT,
                                    .section = { bytes_of(o->co_handle, sizeof o->co_handle),
                                                 wire_bytes(c->cluster_record) } };
    admin_core(r, &q, "generating the next SMK", on_drafted);
}

/* Counts the entries of a comma-separated list that equal `name`, or all if `name` is NULL. */
static size_t count_name(const char *list, const char *name)
{
    size_t count = 0;
    while (list != NULL && *list != '\0') {
        const size_t size = strcspn(list, ",");
        if (name == NULL || bytes_equal(bytes_of(list, size), bytes_of_text(name))) {
            count++;
        }
        list += size + (list[size] == ',' ? 1 : 0);
    }
    return count;
}

static enum err choose_members(struct admin_request *r,
                               struct order *o,
                               char text[LIMIT_ERROR_TEXT])
{
    struct cluster_member members[LIMIT_MEMBERS];
    const struct cluster_member *down = NULL;
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    const char *without = admin_argument(r, "without");
    for (const struct cluster_member *m = members; m < members + count; m++) {
        if (!m->self && count_name(without, m->name) > 0) {
            memcpy(o->without[o->absent++], m->member_id, ID_SIZE);
        } else if (!m->self && !(m->alive && m->authorized)) {
            down = m;
        }
    }
    if (o->absent != count_name(without, NULL) || (o->absent > 0 && 2 * o->absent >= count)) {
        (void)snprintf(text, LIMIT_ERROR_TEXT,
                       "--without takes the names of other members, separated by commas, and fewer "
                       "than half of all: see ringkeep member list");
        return ERR_USAGE;
    }
    if (down != NULL) {
        const bool may_omit = 2 * (o->absent + 1) < count;
        (void)snprintf(text, LIMIT_ERROR_TEXT,
                       "member %s is %s, so it cannot receive the new SMK; nothing was changed. "
                       "Bring it back or %s it%s%s",
                       down->name, down->alive ? "sealed" : "not responding",
                       down->alive ? "remove" : "delete",
                       may_omit ? ", or let it catch up later with --without " : "",
                       may_omit ? down->name : "");
        return ERR_WRONG_STATE;
    }
    return ERR_OK;
}

/* Updates the core first, because the previous rollover may have just ended at another member. */
static void start(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    char text[LIMIT_ERROR_TEXT];
    const enum err e = choose_members(r, r->state, text);
    if (e != ERR_OK) {
        admin_fail(r, e, text);
    } else if (admin_view(r, &view, &c)) {
        const struct core_request q = rollover_seen_request(c);
        admin_core(r, &q, "reading the core's state", draft);
    }
}

void admin_rollover_start(struct admin_request *r)
{
    struct order *o = new_order(r, start);
    if (o != NULL) {
        o->flags = admin_argument(r, "for_cause") != NULL ? ROLLOVER_FOR_CAUSE : 0;
        admin_login(r, "po", ROLE_PO, on_po);
    }
}

/* -- schedule --------------------------------------------------------------------------------- */

static void on_scheduled(struct admin_request *r, const struct core_reply *core)
{
    const struct order *o = r->state;
    const struct bytes record = core->section[CORE_OUT(ROLLOVER_SCHEDULE, cluster_record)];
    Ringkeep__ClusterRecordPut m = RINGKEEP__CLUSTER_RECORD_PUT__INIT;
    struct blob_record_header h;
    if (blob_record_parse(record, BLOB_CLUSTER_RECORD, &h) != ERR_OK) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    m.record = wire_data(record);
    m.version = h.version;
    m.has_rollover_every_s = 1;
    m.rollover_every_s = o->every_s;
    admin_propose(r, RINGKEEP__COMMAND__OP_CLUSTER_RECORD_PUT, &m, "saving the schedule",
                  on_committed);
}

static void schedule(struct admin_request *r)
{
    const struct order *o = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    if (admin_view(r, &view, &c)) {
        const struct core_request q = { .command = CORE_ROLLOVER_SCHEDULE,
                                        .handle = r->handle,
                                        .number = o->every_s,
                                        .section = { bytes_of(o->co_handle, sizeof o->co_handle),
                                                     wire_bytes(c->cluster_record) } };
        admin_core(r, &q, "setting the schedule", on_scheduled);
    }
}

void admin_rollover_schedule(struct admin_request *r)
{
    const char *text = admin_argument(r, "interval");
    uint64_t every_s = 0;
    if (text != NULL) {
        every_s = admin_find_duration_s(text, LIMIT_ROLLOVER_EVERY_S);
    }
    if (every_s == 0 && (text == NULL || strcmp(text, "off") != 0)) {
        admin_fail(r, ERR_USAGE, "give an interval of at most 3650d, such as 90d or 12h, or off");
        return;
    }
    struct order *o = new_order(r, schedule);
    if (o != NULL) {
        o->every_s = (uint32_t)every_s;
        admin_login(r, "po", ROLE_PO, on_po);
    }
}

/* -- abort, end ------------------------------------------------------------------------------- */

static enum err check_resealed(void *cluster, struct bytes key, const Ringkeep__KeyringRow *k)
{
    (void)key;
    REQUIRE(rollover_is_current(cluster, wire_bytes(k->record)), ERR_SMK_NEEDED);
    return ERR_OK;
}

/* Predicts the outcome of apply_smk_end. */
static enum err may_finish(const struct store_view *view, Ringkeep__ClusterRow *c, bool aborts)
{
    const bool switched = rollover_of(c)->phase == ROLLOVER_RESEAL;
    if (rollover_of(c)->phase == ROLLOVER_IDLE) {
        return ERR_NO_ROLLOVER;
    }
    if (aborts) {
        REQUIRE(!switched, ERR_SMK_SWITCHED);
        return ERR_OK;
    }
    REQUIRE(switched && !c->restoring, ERR_SMK_NEEDED);
    return rollover_each_keyring(view, check_resealed, c);
}

/* A full backup holds its own SMK, but an SMK backup is useless once the data is resealed. */
static bool end_proceeds(struct admin_request *r, const Ringkeep__ClusterRow *c, bool is_ready)
{
    const uint64_t smk_backup_s = backups_smk_time(c);
    struct admin_loss loss = { .kind = "cluster", .name = c->label };
    if (is_ready && smk_backup_s != 0 && smk_backup_s < rollover_of(c)->switched_s &&
        !rollover_of(c)->backed_up) {
        loss.signs = "no backup holds the new SMK, and an earlier SMK backup does not open the "
                     "resealed keys; run 'ringkeep backup create' or 'ringkeep smk backup'";
    }
    return admin_loss_proceeds(r, &loss);
}

static void finish(struct admin_request *r, bool aborts)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    Ringkeep__SmkEnd m = RINGKEEP__SMK_END__INIT;
    if (admin_view(r, &view, &c) &&
        (aborts || end_proceeds(r, c, may_finish(view, c, false) == ERR_OK))) {
        m.generation = rollover_of(c)->generation;
        m.abort = aborts;
        admin_propose(r, RINGKEEP__COMMAND__OP_SMK_END, &m,
                      m.abort ? "aborting the rollover" : "ending the rollover", on_committed);
    }
}

static void propose_abort(struct admin_request *r)
{
    finish(r, true);
}

static void propose_end(struct admin_request *r)
{
    finish(r, false);
}

void admin_rollover_abort(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, propose_abort);
}

void admin_rollover_end(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, propose_end);
}

/* -- dry runs --------------------------------------------------------------------------------- */

void admin_rollover_start_preview(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    struct order o = { 0 };
    char text[LIMIT_ERROR_TEXT];
    const enum err e = choose_members(r, &o, text);
    if (e != ERR_OK) {
        admin_fail(r, e, text);
    } else if (admin_view(r, &view, &c) &&
               admin_require(r, rollover_of(c)->phase == ROLLOVER_IDLE ? ERR_OK : ERR_ROLLOVER)) {
        admin_preview(
            r, "replace the SMK and reseal every keyring%s",
            admin_argument(r, "for_cause") != NULL ? ", and end all logins and activations" : "");
    }
}

static void preview_finish(struct admin_request *r, bool aborts, const char *effect)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    if (admin_view(r, &view, &c) && admin_require(r, may_finish(view, c, aborts)) &&
        (aborts || end_proceeds(r, c, true))) {
        admin_preview(r, "%s", effect);
    }
}

void admin_rollover_abort_preview(struct admin_request *r)
{
    preview_finish(r, true, "discard the new SMK, which seals nothing yet");
}

void admin_rollover_end_preview(struct admin_request *r)
{
    preview_finish(r, false, "erase the previous SMK from every core");
}

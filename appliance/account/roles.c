/* SPDX-License-Identifier: Apache-2.0 */
/* Administrative commands for the roles of this core (state, passwords, zeroize), of the cluster
 * partition and of keyrings. The HSM SO can log in only at the admin listener, because wrong
 * passwords for that role can destroy the core's keys. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/backup/backup.h"
#include "appliance/command/step.h"
#include "appliance/health/service/service.h"
#include "appliance/state/attempts.h"
#include "keyring/store/query.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* -- status of the core's roles -- */

static const char *state_of(bool locked, uint64_t wait_s, bool must_change)
{
    if (locked) {
        return "locked";
    }
    if (wait_s > 0) {
        return "waits";
    }
    if (must_change) {
        return "must change its password";
    }
    return "ready";
}

static const char *role_state(const struct core_role *r)
{
    if ((r->flags & CORE_ROLE_EXISTS) == 0) {
        return "not made";
    }
    return state_of((r->flags & CORE_ROLE_LOCKED) != 0, r->wait_s,
                    (r->flags & CORE_ROLE_MUST_CHANGE) != 0);
}

static const char *role_warning(const struct core_role *r)
{
    const bool destroys = (r->flags & CORE_ROLE_DESTROYS) != 0;
    if (r->role == ROLE_HSM_SO && destroys) {
        return "the last wrong password zeroizes this core";
    }
    if (r->role == ROLE_PO && destroys) {
        return "the last wrong password zeroizes the cluster partition of this core";
    }
    if (r->role == ROLE_CO && (r->flags & CORE_ROLE_RESETTABLE) == 0) {
        return "it cannot be reset: HSM policy 15 (so_reset) was off when the cluster was created";
    }
    return "";
}

static void on_hsm_roles(struct admin_request *r, const struct core_reply *core)
{
    const struct bytes rows = core->section[CORE_OUT(ROLE_STATUS, roles)];
    for (size_t at = 0; at + CORE_ROLE_SIZE <= rows.size; at += CORE_ROLE_SIZE) {
        struct core_role role;
        if (core_role_decode(bytes_of(rows.data + at, CORE_ROLE_SIZE), &role) != ERR_OK) {
            admin_fail(r, ERR_PROTOCOL, NULL);
            return;
        }
        const bool exists = (role.flags & CORE_ROLE_EXISTS) != 0;
        if (exists && role.role == ROLE_PO && (role.flags & CORE_ROLE_RESETTABLE) != 0) {
            admin_text(r, "po_reset", "yes"); /* otherwise scripts get the table alone */
        }
        admin_row_begin(r);
        admin_text(r, "role", role_name(role.role));
        admin_text(r, "state", role_state(&role));
        admin_number(r, "tries_left",
                     exists && role.failures < role.max_failures
                         ? (uint64_t)(role.max_failures - role.failures)
                         : 0);
        admin_number(r, "wait_s", role.wait_s);
        admin_text(r, "note", exists ? role_warning(&role) : "");
        admin_row_end(r);
    }
    admin_done(r);
}

void admin_hsm_roles(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_ROLE_STATUS };
    admin_core(r, &q, "querying the core", on_hsm_roles);
}

/* -- status of a keyring's roles -- */

static void put_role_status(struct admin_request *r, const struct roles_status *fact)
{
    admin_row_begin(r);
    admin_text(r, "role", role_name(fact->role));
    admin_text(r, "state", state_of(fact->locked, fact->wait_s, fact->must_change));
    admin_text(r, "must_change", fact->must_change ? "yes" : "no");
    admin_number(r, "tries_left", fact->tries_left);
    admin_number(r, "wait_s", fact->wait_s);
    admin_text(r, "reset_by",
               !fact->resettable         ? ""
               : fact->role == ROLE_KRCO ? role_name(ROLE_KRSO)
                                         : role_name(ROLE_KRCO));
    admin_row_end(r);
}

static enum err put_keyring_roles(struct admin_request *r,
                                  const uint8_t id[ID_SIZE],
                                  struct bytes rows)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct roles_status fact[ROLE_COUNT];
    size_t count = 0;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    TRY(store_view_open(r->a->store, &view));
    TRY(query_keyring(view, id, &row));
    TRY(roles_info(view, row, rows, clock_wall_s(r->a->clock), fact, &count));
    for (size_t i = 0; i < count; i++) {
        put_role_status(r, &fact[i]);
    }
    return ERR_OK;
}

static void on_keyring_roles(struct admin_request *r, const struct core_reply *core)
{
    const uint8_t *id = r->state;
    const unsigned mode = (unsigned)(core->number & 0xffu);
    admin_hex(r, "keyring", bytes_of(id, ID_SIZE));
    admin_text(r, "identity", mode == KEYMGR_IDENTITY_SINGLE ? "single" : "dual");
    admin_text(r, "full_counter", (core->number & KEYMGR_ROLES_DELAY) != 0 ? "delays" : "locks");
    admin_finish(r, put_keyring_roles(r, id, core->section[CORE_OUT(KEYRING_ROLES, roles)]));
}

static void show_roles(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    uint8_t *id = admin_state(r, ID_SIZE, NULL);
    if (id == NULL) {
        return;
    }
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, id)) {
        return;
    }
    if (!admin_require(r, query_keyring(view, id, &row))) {
        return;
    }
    const struct core_request q = { .command = CORE_KEYRING_ROLES,
                                    .section = { wire_bytes(row->record) } };
    admin_core(r, &q, "querying the core", on_keyring_roles);
}

void admin_keyring_roles(struct admin_request *r)
{
    admin_read_barrier(r, show_roles);
}

/* -- passwords of the core and the cluster ------------------------------------------------ */

static void changed(struct admin_request *r)
{
    admin_text(r, "password", "changed");
    admin_done(r);
}

static void on_changed(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    if (r->handler->run == admin_co_reset || r->role == ROLE_CO) {
        admin_refresh(r, changed); /* the core's status has a new stamp */
    } else {
        changed(r);
    }
}

/* Loads the committed cluster record into this core now. Other cores load it as it reaches them. */
static void load_record_into_core(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!admin_view(r, &view, &row)) {
        return;
    }
    const struct core_request q = { .command = CORE_CLUSTER_RECORD_SEEN,
                                    .section = { wire_bytes(row->cluster_record) } };
    admin_core(r, &q, "loading the new record into the core", on_changed);
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, load_record_into_core);
}

static void on_record(struct admin_request *r, const struct core_reply *core)
{
    Ringkeep__ClusterRecordPut m = RINGKEEP__CLUSTER_RECORD_PUT__INIT;
    struct blob_record_header h;
    if (blob_record_parse(core->section[CORE_OUT(ROLE_PASSWORD, cluster_record)],
                          BLOB_CLUSTER_RECORD, &h) != ERR_OK) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    m.record = wire_data(core->section[CORE_OUT(ROLE_PASSWORD, cluster_record)]);
    m.version = h.version;
    m.has_new_password = m.new_password = 1;
    admin_propose(r, RINGKEEP__COMMAND__OP_CLUSTER_RECORD_PUT, &m, "saving the new cluster record",
                  on_committed);
}

static bool take_envelope(struct admin_request *r, const char *purpose, struct core_request *q)
{
    if (admin_envelope(r, purpose, &q->section[CORE_IN(ROLE_PASSWORD, challenge)],
                       &q->section[CORE_IN(ROLE_PASSWORD, envelope)]) == ERR_OK) {
        return true;
    }
    admin_fail(r, ERR_USAGE, "the password envelope is missing or has the wrong size");
    return false;
}

/* The passwords of the PO, the CO and the cluster's Auditor are in the cluster record, so they also
 * need a replicated command. The others change in this core only. */
static void change_password(struct admin_request *r, const char *purpose, unsigned role_and_flags)
{
    const unsigned role = role_and_flags & ~KEYMGR_ALL_MEMBERS;
    const bool replicated = role >= ROLE_PO || role != role_and_flags;
    struct core_request q = { .command = CORE_ROLE_PASSWORD, .number = role_and_flags };
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (admin_argument(r, "sessions") != NULL) {
        if (strcmp(admin_argument(r, "sessions"), "end") != 0) {
            admin_fail(r, ERR_USAGE,
                       "sessions must be 'end', or omitted to keep the sessions open");
            return;
        }
        q.number |= KEYMGR_END_SESSIONS;
    }
    r->role = role;
    if (!take_envelope(r, purpose, &q) || (replicated && !admin_cluster_record(r, &q, &row))) {
        return;
    }
    admin_core(r, &q, "changing the password", replicated ? on_record : on_changed);
}

void admin_hsm_password(struct admin_request *r)
{
    change_password(r, "so", ROLE_HSM_SO);
}

static void change_cluster_auditor(struct admin_request *r)
{
    admin_text(
        r, "next",
        "every member with the cluster's Auditor takes the new password. Update your secrets "
        "file and take a backup, because an earlier one restores the old password");
    change_password(r, "auditor", ROLE_AUDITOR | KEYMGR_ALL_MEMBERS);
}

static void on_auditor_scope(struct admin_request *r, const struct core_reply *core)
{
    if ((core->number & KEYMGR_ALL_MEMBERS) == 0) {
        change_password(r, "auditor", ROLE_AUDITOR);
    } else if (admin_require(r, appliance_state_check(r->a, CORE_AUTHORIZED))) {
        admin_quorum(r, change_cluster_auditor);
    }
}

void admin_auditor_password(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_ROLE_STATUS };
    admin_core(r, &q, "querying the core", on_auditor_scope);
}

static void change_po(struct admin_request *r)
{
    change_password(r, "po", ROLE_PO);
}

static void change_co(struct admin_request *r)
{
    change_password(r, "co", ROLE_CO);
}

void admin_po_password(struct admin_request *r)
{
    admin_quorum(r, change_po);
}

void admin_co_password(struct admin_request *r)
{
    admin_quorum(r, change_co);
}

static void reset_co(struct admin_request *r)
{
    struct core_request q = { .command = CORE_ROLE_RESET, .handle = r->handle };
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!take_envelope(r, "co", &q) || !admin_cluster_record(r, &q, &row)) {
        return;
    }
    admin_core(r, &q, "resetting the password", on_record);
}

void admin_co_reset(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, reset_co);
}

/* -- the auditor ------------------------------------------------------------------------------ */

static void on_log_status(struct admin_request *r, const struct core_reply *core)
{
    if (core->section[CORE_OUT(LOG_STATUS, refusals)].size != 8 ||
        core->section[CORE_OUT(LOG_STATUS, since)].size != 8) {
        admin_fail(r, ERR_PROTOCOL, NULL);
        return;
    }
    admin_number(r, "records", core->number);
    admin_number(r, "refusals", get_u64(core->section[CORE_OUT(LOG_STATUS, refusals)].data));
    admin_number(r, "since", get_u64(core->section[CORE_OUT(LOG_STATUS, since)].data));
    admin_done(r);
}

static void ask_log_status(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_LOG_STATUS, .handle = r->handle };
    admin_core(r, &q, "querying the core", on_log_status);
}

void admin_auditor_status(struct admin_request *r)
{
    admin_login(r, "auditor", ROLE_AUDITOR, ask_log_status);
}

/* -- zeroize ------------------------------------------------------------------------------ */

#define ERASURE_NOTICE_MS 300u /* a member sends its changed status within 100 ms */
#define FATE_SIZE 256u

struct erasure {
    struct cluster *cluster;
    unsigned how;
};

static void zeroized(struct admin_request *r)
{
    (void)service_check(r->a); /* records the erasure, even if the member is stopped right away */
    admin_text(r, "core", "zeroized: all keys and roles of this core are erased");
    admin_step(r, TODO("init", NULL, RINGKEEP("init", "LABEL")), "%s", "");
    admin_done(r);
}

static void on_zeroized(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    r->handle = 0; /* zeroization has already closed the login */
    admin_refresh(r, zeroized);
}

static bool erasure_proceeds(struct admin_request *r, char fate[FATE_SIZE])
{
    backups_smk_loss_warning(r->a, fate, FATE_SIZE);
    return admin_loss_proceeds(
        r, &(struct admin_loss){ .kind = "member", .name = r->a->settings->name, .signs = fate });
}

static void zeroize(struct admin_request *r)
{
    const struct erasure *x = r->state;
    char fate[FATE_SIZE];
    const char *confirmation = admin_argument(r, "word");
    struct core_request q = { .command = CORE_ZEROIZE, .handle = r->handle, .number = x->how };
    q.section[CORE_IN(ZEROIZE, confirmation)] =
        confirmation == NULL ? bytes_of(NULL, 0) : bytes_of_text(confirmation);
    if (erasure_proceeds(r, fate)) {
        admin_core(r, &q, x->how == KEYMGR_FACTORY_RESET ? "the factory reset" : "zeroize",
                   on_zeroized);
    }
}

static void drop_erasure(void *state)
{
    cluster_note_erasure(((struct erasure *)state)->cluster, false);
}

/* Tells the other members first, and then looks at them again. A script that erases all cores, one
 * after another or at once, would otherwise have each rely on the others. */
static void announce_erasure(struct admin_request *r, unsigned how)
{
    char fate[FATE_SIZE];
    if (!erasure_proceeds(r, fate)) {
        return;
    }
    struct erasure *x = admin_state(r, sizeof *x, drop_erasure);
    if (x != NULL) {
        *x = (struct erasure){ r->a->cluster, how };
        cluster_note_erasure(x->cluster, true);
        admin_later(r, ERASURE_NOTICE_MS, zeroize);
    }
}

static void zeroize_logged_in(struct admin_request *r)
{
    announce_erasure(r, KEYMGR_ZEROIZE);
}

static void factory_logged_in(struct admin_request *r)
{
    announce_erasure(r, KEYMGR_FACTORY_RESET);
}

static void begin_zeroize(struct admin_request *r,
                          const char *confirmation,
                          const char *advice,
                          admin_cb next)
{
    const char *given = admin_argument(r, "word");
    char fate[FATE_SIZE], text[2 * FATE_SIZE];
    if (given == NULL || strcmp(given, confirmation) != 0) {
        backups_smk_loss_warning(r->a, fate, sizeof fate);
        (void)snprintf(text, sizeof text, "%s%s%s", fate, fate[0] != '\0' ? "; " : "", advice);
        admin_fail(r, ERR_CONFIRM, text);
        return;
    }
    admin_login(r, "so", ROLE_HSM_SO, next);
}

void admin_hsm_zeroize(struct admin_request *r)
{
    begin_zeroize(r, KEYMGR_ZEROIZE_CONFIRM,
                  "this destroys the SMK, the roles and the identity of this core; its policies "
                  "are kept. To confirm, add the argument: zeroize",
                  zeroize_logged_in);
}

void admin_hsm_factory_reset(struct admin_request *r)
{
    begin_zeroize(r, KEYMGR_FACTORY_CONFIRM,
                  "this destroys the SMK, the roles, the identity and the policies of this core. "
                  "To confirm, add the argument: factory-reset",
                  factory_logged_in);
}

static void preview_erasure(struct admin_request *r, const char *what)
{
    char fate[FATE_SIZE];
    if (erasure_proceeds(r, fate)) {
        admin_preview(r, "erase %s of this core%s%s", what, fate[0] == '\0' ? "" : ". ", fate);
    }
}

void admin_hsm_zeroize_preview(struct admin_request *r)
{
    preview_erasure(r, "the SMK, the roles and the identity");
}

void admin_hsm_factory_reset_preview(struct admin_request *r)
{
    preview_erasure(r, "the SMK, the roles, the identity and the policies");
}

/* -- clock -------------------------------------------------------------------------------- */

static void on_clock(struct admin_request *r, const struct core_reply *core)
{
    admin_number(r, "back_s", core->number);
    admin_text(r, "clock", "the core now uses this host's current time");
    admin_done(r);
}

static void accept_clock(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_CLOCK_ACCEPT, .handle = r->handle };
    admin_core(r, &q, "setting the core's time", on_clock);
}

void admin_hsm_clock(struct admin_request *r)
{
    admin_login(r, "so", ROLE_HSM_SO, accept_clock);
}

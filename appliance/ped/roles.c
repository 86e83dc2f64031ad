/* SPDX-License-Identifier: Apache-2.0 */
/* Shows and changes how a role authenticates. The core decides; the daemon supplies and commits the
 * role's record. Loop thread. */
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/record_edit.h"
#include "keyring/store/deleted.h"
#include "proto/ped/quorum.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct target {
    unsigned role;
    enum ped_action action;
    uint8_t keyring_id[ID_SIZE];
    struct core_request request;
    admin_core_cb done;
};

/* Creates the request's state from its `role`. On error, fails the request and returns NULL. */
static struct target *begin(struct admin_request *r)
{
    const unsigned role = ped_role_find(admin_argument(r, "role"));
    if (role == ROLE_COUNT || (role >= ROLE_KRSO) != (admin_argument(r, "keyring") != NULL)) {
        admin_fail(r, ERR_USAGE,
                   "give the role so, auditor, po or co, or a keyring with the role krso, krco, "
                   "lco or cu");
        return NULL;
    }
    struct target *t = admin_state(r, sizeof *t, NULL);
    if (t != NULL) {
        t->role = role;
    }
    return t;
}

/* Loads the keyring if the role belongs to one. On error, fails the request and returns false. */
static bool find_keyring(struct admin_request *r, Ringkeep__KeyringRow **row)
{
    struct target *t = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    if (t->role < ROLE_KRSO) {
        return true;
    }
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, t->keyring_id)) {
        return false;
    }
    return admin_require(r, query_keyring(view, t->keyring_id, row));
}

static void finish_with_holders(struct admin_request *r, struct bytes encoded)
{
    struct ped_quorum q = { 0 };
    uint8_t digest[DIGEST_SIZE];
    if (ped_quorum_decode(encoded, &q) == ERR_OK) {
        ped_quorum_digest(&q, digest);
        admin_number(r, "need", q.need);
        admin_hex(r, "quorum_id", bytes_of(digest, ID_SIZE));
        admin_data(r, "quorum", encoded);
    }
    for (unsigned i = 0; i < q.count; i++) {
        admin_row_begin(r);
        admin_text(r, "holder", q.holder[i].name);
        admin_hex(r, "key", bytes_of(q.holder[i].key, ID_SIZE));
    }
    admin_done(r);
}

/* -- ped holders -- */

static void on_holders(struct admin_request *r, const struct core_reply *core)
{
    static const char *const states[] = { "password", "quorum", "activated", "logged in" };
    const struct target *t = r->state;
    admin_text(r, "authentication", states[core->number % 4]);
    if (t->role >= ROLE_KRSO) {
        admin_hex(r, "keyring", bytes_of(t->keyring_id, ID_SIZE));
    }
    finish_with_holders(r, core->section[CORE_OUT(PED_HOLDERS, quorum)]);
}

static void read_holders(struct admin_request *r)
{
    const struct target *t = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    struct core_request q = { .command = CORE_PED_HOLDERS, .number = t->role };
    const bool of_cluster = t->role == ROLE_PO || t->role == ROLE_CO;
    if (of_cluster ? !admin_view(r, &view, &cluster) : !find_keyring(r, &keyring)) {
        return;
    }
    if (cluster != NULL) {
        q.section[CORE_IN(PED_HOLDERS, record)] = wire_bytes(cluster->cluster_record);
    } else if (keyring != NULL) {
        q.section[CORE_IN(PED_HOLDERS, record)] = wire_bytes(keyring->record);
    }
    admin_core(r, &q, "reading the role", t->done);
}

/* Runs `next` after the barrier, or at once for the HSM SO, Auditor and domain, which are local. */
static void after_barrier(struct admin_request *r,
                          void (*barrier)(struct admin_request *, admin_cb),
                          admin_cb next)
{
    const struct target *t = r->state;
    if (t->role < ROLE_PO) {
        next(r);
    } else if (cluster_is_member(r->a->cluster)) {
        barrier(r, next);
    } else {
        admin_fail(r, ERR_WRONG_STATE,
                   "this role exists only in a cluster: create or join one first");
    }
}

static void ask_holders(struct admin_request *r, admin_core_cb done)
{
    struct target *t = begin(r);
    if (t != NULL) {
        t->done = done;
        after_barrier(r, admin_read_barrier, read_holders);
    }
}

void admin_ped_holders(struct admin_request *r)
{
    ask_holders(r, on_holders);
}

static void preview_removal(struct admin_request *r, const struct core_reply *core)
{
    struct ped_quorum q = { 0 };
    if (ped_quorum_decode(core->section[CORE_OUT(PED_HOLDERS, quorum)], &q) != ERR_OK) {
        admin_fail(r, ERR_PED_NOT_ENROLLED, NULL);
        return;
    }
    admin_preview(r, "replace the key holders of role %s (%u of %u) with a password",
                  admin_argument(r, "role"), (unsigned)q.need, (unsigned)q.count);
}

void admin_ped_remove_preview(struct admin_request *r)
{
    ask_holders(r, preview_removal);
}

static void preview_deactivation(struct admin_request *r, const struct core_reply *core)
{
    struct ped_quorum q = { 0 };
    if (ped_quorum_decode(core->section[CORE_OUT(PED_HOLDERS, quorum)], &q) != ERR_OK) {
        admin_fail(r, ERR_PED_NOT_ENROLLED, NULL);
        return;
    }
    admin_preview(
        r, "end the activation of role %s, if it has one, and with it all sessions of the keyring",
        admin_argument(r, "role"));
}

void admin_role_deactivate_preview(struct admin_request *r)
{
    ask_holders(r, preview_deactivation);
}

/* -- changing how a role authenticates -- */

static void send_change(struct admin_request *r)
{
    const struct target *t = r->state;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    struct core_request q = t->request;
    if (!find_keyring(r, &keyring)) {
        return;
    }
    if (keyring != NULL) {
        if (keyring->has_kk_id && deleted_and_live(keyring) == 0) {
            q.number |= KEYMGR_EMPTY;
        }
        q.section[CORE_IN(PED_CHANGE, label)] = bytes_of_text(keyring->label);
        if (keyring->one_counter && t->role == ROLE_KRSO) {
            r->unlocks = ROLE_KRCO;
        } else {
            r->unlocks = t->role;
        }
    } else {
        r->role = t->role; /* for the warning after a wrong password */
    }
    if (t->role >= ROLE_PO) {
        admin_record_edit(r, keyring != NULL ? t->keyring_id : NULL, &q, NULL, t->done);
    } else {
        admin_core(r, &q, NULL, t->done);
    }
}

static void change(struct admin_request *r,
                   enum ped_action action,
                   struct bytes plan,
                   admin_core_cb done)
{
    struct target *t = begin(r);
    if (t == NULL) {
        return;
    }
    struct core_request *q = &t->request;
    *q =
        (struct core_request){ .command = CORE_PED_CHANGE, .mechanism = action, .number = t->role };
    q->section[CORE_IN(PED_CHANGE, plan)] = plan;
    t->action = action;
    t->done = done;
    if (admin_envelope(r, "password", &q->section[CORE_IN(PED_CHANGE, challenge)],
                       &q->section[CORE_IN(PED_CHANGE, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "the password envelope is missing or has the wrong size");
        return;
    }
    after_barrier(r, admin_quorum, send_change);
}

static void on_enrolled(struct admin_request *r, const struct core_reply *core)
{
    const struct target *t = r->state;
    if (t->role >= ROLE_KRSO) {
        admin_text(
            r, "next",
            "the keyring's sessions and any activation of this role have ended: applications can "
            "log in after 'ringkeep role activate', and a KRSO after 'ringkeep ped login'");
    }
    admin_data(r, "tag", core->section[CORE_OUT(PED_CHANGE, tag)]);
    finish_with_holders(r, core->section[CORE_OUT(PED_CHANGE, quorum)]);
}

void admin_ped_enroll(struct admin_request *r)
{
    struct bytes plan;
    if (!admin_argument_data(r, "plan", &plan)) {
        admin_fail(r, ERR_USAGE,
                   "the holders are missing: make the request with ringkeep seal ped enroll");
        return;
    }
    change(r, PED_ENROLL, plan, on_enrolled);
}

static void on_changed(struct admin_request *r, const struct core_reply *core)
{
    static const char *const states[] = { [0] = "quorum",
                                          [PED_ENROLL] = "quorum",
                                          [PED_REMOVE] = "password",
                                          [PED_ACTIVATE] = "activated",
                                          [PED_LOGIN] = "logged in" };
    const struct target *t = r->state;
    (void)core;
    admin_text(r, "authentication", states[t->action]);
    admin_done(r);
}

void admin_ped_remove(struct admin_request *r)
{
    change(r, PED_REMOVE, bytes_of(NULL, 0), on_changed);
}

void admin_ped_login(struct admin_request *r)
{
    change(r, PED_LOGIN, bytes_of(NULL, 0), on_changed);
}

void admin_role_activate(struct admin_request *r)
{
    change(r, PED_ACTIVATE, bytes_of(NULL, 0), on_changed);
}

/* -- deactivation, which needs no login -- */

static void deactivate(struct admin_request *r)
{
    const struct target *t = r->state;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    const struct core_request q = { .command = CORE_PED_DEACTIVATE, .number = t->role };
    if (find_keyring(r, &keyring)) {
        admin_record_edit(r, t->keyring_id, &q, "deactivating the role", on_changed);
    }
}

void admin_role_deactivate(struct admin_request *r)
{
    if (begin(r) != NULL) {
        admin_quorum(r, deactivate);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the keyring of `backup restore --keyring` in the file. Its state in the cluster decides how
 * it is restored: entirely, by undeleting it, as single keys, or as a copy. */
#include "appliance/backup/restore.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/keyring/keyring.h"
#include "appliance/state/sessions.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"
#include "proto/rollover.h"

/* -- choosing the keyring -- */

/* How well a keyring matches the name, worst first. The backup's labels win, except with --key. */
enum rank { RANK_NONE, RANK_RENAMED, RANK_DELETED, RANK_LABEL, RANK_EXACT };

enum err restore_keyring_find_live(struct restore *x)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(x->b->a->store, &view));
    x->name_is_live =
        admin_find_is_keyring(view, admin_argument(x->request, "keyring"), x->live_id);
    return ERR_OK;
}

static bool is_named_live(const struct restore *x, const Ringkeep__KeyringRow *k)
{
    return x->name_is_live && bytes_equal(wire_bytes(k->keyring_id), bytes_of(x->live_id, ID_SIZE));
}

static enum rank rank_of(const struct restore *x, const Ringkeep__KeyringRow *k, bool deleted)
{
    const char *name = admin_argument(x->request, "keyring");
    uint8_t id[ID_SIZE];
    if (name == NULL || k->keyring_id.len != ID_SIZE) {
        return RANK_NONE;
    }
    const bool by_id = strlen(name) == 2 * (size_t)ID_SIZE && hex_to(name, id, ID_SIZE) == ERR_OK &&
                       memcmp(k->keyring_id.data, id, ID_SIZE) == 0;
    if (by_id || (is_named_live(x, k) && admin_argument(x->request, "keys") != NULL)) {
        return RANK_EXACT;
    }
    if (strcmp(name, k->label) == 0) {
        return deleted ? RANK_DELETED : RANK_LABEL;
    }
    if (is_named_live(x, k)) {
        return RANK_RENAMED;
    }
    return RANK_NONE;
}

enum err restore_keyring_choose(struct restore *x, const struct backup_row *row)
{
    ROW_SCOPED Ringkeep__SoftDeletedRow *soft_deleted = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *k = NULL;
    if (row->table == EXPORT_SOFT_DELETED) {
        TRY(rows_unpack(STORE_SOFT_DELETED, row->value, &soft_deleted));
        k = soft_deleted->keyring;
        soft_deleted->keyring = NULL;
    } else if (row->table == EXPORT_KEYRING) {
        TRY(rows_unpack(STORE_KEYRINGS, row->value, &k));
    }
    unsigned rank = RANK_NONE;
    if (k != NULL) {
        rank = rank_of(x, k, soft_deleted != NULL);
    }
    if (rank > x->rank) {
        rows_drop(x->keyring);
        x->keyring = k;
        k = NULL;
        x->rank = rank;
        x->rivals = 0;
    } else if (rank == x->rank && rank != RANK_NONE) {
        char hex[2 * ID_SIZE + 1], other[2 * ID_SIZE + 1];
        x->rivals++;
        (void)snprintf(x->text, sizeof x->text,
                       "several deleted keyrings in the backup have this label: give --keyring the "
                       "id of one, such as %s or %s",
                       hex_from(wire_bytes(x->keyring->keyring_id), hex),
                       hex_from(wire_bytes(k->keyring_id), other));
    }
    return ERR_OK;
}

static const char *label_of(const struct restore *x)
{
    const char *label = admin_argument(x->request, "label");
    if (label != NULL) {
        return label;
    }
    return x->keyring->label;
}

/* -- a keyring that was destroyed -------------------------------------------------------------- */

static void on_record(struct admin_request *r, const struct core_reply *core)
{
    struct restore *x = restore_of(r);
    admin_text(r, "warning",
               "the keyring has the passwords, roles and policies of the backup: old passwords "
               "work again and removed roles are back. Review them: ringkeep keyring roles. "
               "Restore any later key versions before you rotate");
    enum err e = restore_take_record(x, core->section[CORE_OUT(KEYRING_RESTORE, record)]);
    if (e == ERR_OK) {
        e = restore_feed(x, label_of(x));
    }
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
    }
}

static void restore_record(struct restore *x)
{
    const struct core_request q = { .command = CORE_KEYRING_RESTORE,
                                    .handle = x->request->handle,
                                    .section = { wire_bytes(x->keyring->record) } };
    admin_core(x->request, &q, "restoring the keyring's record", on_record);
}

/* -- a keyring in its grace period ------------------------------------------------------------- */

static void undeleted(struct admin_request *r)
{
    struct restore *x = restore_of(r);
    (void)snprintf(x->text, sizeof x->text,
                   "keyring %s was recovered from its grace period as it was when deleted, with "
                   "its clients; to get the state of the backup, run ringkeep keyring delete with "
                   "'delete' and then with 'destroy', and restore again",
                   label_of(x));
    restore_detach_request(x);
    restore_end(x, ERR_OK, NULL);
}

static void on_undeleted(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, undeleted);
}

/* Undeletes the keyring instead of restoring it, because that state is newer than any backup. */
static void undelete(struct restore *x)
{
    Ringkeep__KeyringReturn m = RINGKEEP__KEYRING_RETURN__INIT;
    if (admin_argument(x->request, "with_destroyed") != NULL) {
        restore_fail(x, ERR_EXISTS,
                     "the keyring is in its grace period: run ringkeep keyring undelete, then "
                     "this command again to add its destroyed keys");
        return;
    }
    m.keyring_id = x->keyring->keyring_id;
    m.label = wire_text(label_of(x));
    admin_propose(x->request, RINGKEEP__COMMAND__OP_KEYRING_RETURN, &m, "undeleting the keyring",
                  on_undeleted);
}

/* -- a live keyring ---------------------------------------------------------------------------- */

static void on_shares(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    restore_consent_begin(restore_of(r));
}

/* Has the core open the backup's record, since the live one may lack key shares for older SMKs. */
static void open_shares(struct restore *x)
{
    const struct core_request q = { .command = CORE_ROLLOVER_BACKUP,
                                    .handle = x->request->handle,
                                    .section = { wire_bytes(x->keyring->record) } };
    admin_core(x->request, &q, "opening the keyring's record in the backup", on_shares);
}

static enum err refuse(struct restore *x, enum err e, const char *text)
{
    (void)snprintf(x->text, sizeof x->text, "%s", text);
    return e;
}

/* Whether the keyring's key changed since the backup: by C_InitToken, or a new password while
 * empty. */
static bool has_other_key(const Ringkeep__KeyringRow *old, const Ringkeep__KeyringRow *live)
{
    return old->has_kk_id && live->has_kk_id && !bytes_all_zero(wire_bytes(old->kk_id)) &&
           !bytes_equal(wire_bytes(old->kk_id), wire_bytes(live->kk_id));
}

static enum err check_live(struct restore *x, const Ringkeep__KeyringRow *live)
{
    struct admin_request *r = x->request;
    struct bytes challenge, envelope;
    char hex[2 * ID_SIZE + 1];
    const bool copy = admin_argument(r, "label") != NULL;
    if (!copy && admin_argument(r, "keys") == NULL && admin_argument(r, "with_destroyed") == NULL) {
        return refuse(x, ERR_EXISTS,
                      "the keyring already exists: restore its destroyed keys with --key or "
                      "--with-destroyed, or restore a copy with --label");
    }
    if (!is_named_live(x, live)) {
        (void)snprintf(x->text, sizeof x->text,
                       "this keyring of the backup is now labeled %s: select it with --keyring %s",
                       live->label, hex_from(wire_bytes(live->keyring_id), hex));
        return ERR_EXISTS;
    }
    if (has_other_key(x->keyring, live)) {
        return refuse(
            x, ERR_REFUSED,
            "the keyring was reinitialized, or its password changed while it was empty, so it "
            "cannot open the backup's keys: destroy it, then restore the entire keyring");
    }
    if (admin_envelope(r, "password", &challenge, &envelope) != ERR_OK) {
        return refuse(x, ERR_EXISTS,
                      "the keyring already exists, so its KRCO must consent: give the KRCO "
                      "password with --pin-file");
    }
    x->kind = copy ? RESTORE_COPY : RESTORE_KEYS;
    return ERR_OK;
}

/* -- the decision ------------------------------------------------------------------------------ */

static enum err take_names(struct restore *x, const char *names)
{
    unsigned count = 1;
    for (const char *at = names; *at != '\0'; at++) {
        if (*at == '\n') {
            count++;
        }
    }
    if (count > LIMIT_RESTORE_NAMES || admin_argument(x->request, "label") != NULL) {
        return refuse(x, ERR_USAGE, "--key names at most 64 keys, and cannot be used with --label");
    }
    x->plan.names = strdup(names);
    REQUIRE(x->plan.names != NULL, ERR_NOMEM);
    return ERR_OK;
}

static enum err check_label(struct restore *x, const struct store_view *view)
{
    const char *label = label_of(x);
    if (!admin_keyring_is_label(label)) {
        return refuse(x, ERR_USAGE, "--label takes 1 to 32 bytes without control characters");
    }
    const enum err e = rows_exist(view, STORE_LABELS, bytes_of_text(label));
    if (e == ERR_OK) {
        return refuse(x, ERR_EXISTS,
                      "another keyring has this label: choose an unused one with --label");
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* Checks the request against the cluster, and sets *next to the step that restores the keyring. */
static enum err decide(struct restore *x, void (**next)(struct restore *x))
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *live = NULL;
    const char *names = admin_argument(x->request, "keys");
    if (names != NULL) {
        TRY(take_names(x, names));
    }
    TRY(store_view_open(x->b->a->store, &view));
    enum err e = query_keyring(view, x->keyring->keyring_id.data, &live);
    if (e == ERR_OK) {
        *next = open_shares;
        if (admin_argument(x->request, "label") != NULL) {
            TRY(check_label(x, view));
        }
        return check_live(x, live);
    }
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (names != NULL) {
        return refuse(x, ERR_NOTFOUND,
                      "--key adds keys to a live keyring, but this keyring was deleted: restore it "
                      "without --key first");
    }
    e = rows_exist(view, STORE_SOFT_DELETED, wire_bytes(x->keyring->keyring_id));
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    *next = e == ERR_OK ? undelete : restore_record;
    return check_label(x, view);
}

static void authorized(struct admin_request *r)
{
    struct restore *x = restore_of(r);
    void (*next)(struct restore * x) = restore_record;
    const enum err e = decide(x, &next);
    if (e != ERR_OK) {
        restore_fail(x, e, NULL);
        return;
    }
    next(x);
}

void restore_keyring_begin(struct restore *x)
{
    struct admin_request *r = x->request;
    if (x->keyring == NULL) {
        admin_fail(r, ERR_NOTFOUND, "the backup has no keyring with this label or id");
        return;
    }
    if (x->rivals > 0) {
        restore_fail(x, ERR_USAGE, NULL);
        return;
    }
    x->text[0] = '\0';
    sessions_close_handle(r->a->sessions, r->handle); /* ends the HSM SO's login */
    r->handle = 0;
    admin_act(r, "co", ROLE_CO, authorized);
}

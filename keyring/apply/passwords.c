/* SPDX-License-Identifier: Apache-2.0 */
/* Records which password each client uses (keyring/store/passwords.h). */
#include "keyring/apply/internal.h"

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "keyring/store/passwords.h"
#include "proto/version.h"

static enum err note_one(struct apply *a,
                         const Ringkeep__KeyringRow *keyring,
                         uint32_t role,
                         const Ringkeep__LoginNote *note)
{
    ROW_SCOPED Ringkeep__AssignmentRow *old = NULL;
    Ringkeep__LastLogin last = RINGKEEP__LAST_LOGIN__INIT, *logins[BLOB_ROLES + 1];
    const struct rows_key key =
        rows_key_pair(wire_bytes(note->client), wire_bytes(keyring->keyring_id));
    TRY(rows_get_assignment(a->v, rows_key_bytes(&key), &old));
    REQUIRE(old->n_logins <= BLOB_ROLES, ERR_CORRUPT);
    Ringkeep__AssignmentRow row = *old;
    row.logins = logins;
    row.n_logins = 0;
    for (size_t i = 0; i < old->n_logins; i++) {
        Ringkeep__LastLogin *l = old->logins[i];
        if (note->mark == 0 &&
            query_counter_role(keyring, l->role) == query_counter_role(keyring, role)) {
            l->mark = 0;
        }
        if (note->mark == 0 || l->role != role) {
            logins[row.n_logins++] = l;
        }
    }
    if (note->mark != 0) {
        last.role = role;
        last.mark = note->mark;
        last.rotation = note->rotation;
        logins[row.n_logins++] = &last;
    }
    return rows_put(a->t, STORE_ASSIGNMENTS, rows_key_bytes(&key), &row);
}

enum err apply_login_notes(struct apply *a,
                           const Ringkeep__KeyringRow *keyring,
                           const Ringkeep__LoginResolve *resolve)
{
    REQUIRE(resolve->n_notes <= LIMIT_LOGIN_NOTES, ERR_MALFORMED);
    for (size_t i = 0; i < resolve->n_notes; i++) {
        REQUIRE(apply_sized(resolve->notes[i]->client, APPLY_SPKI), ERR_MALFORMED);
    }
    for (size_t i = 0; i < resolve->n_notes; i++) {
        const enum err e = note_one(a, keyring, resolve->role, resolve->notes[i]);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e); /* the client may be unassigned by now */
    }
    return ERR_OK;
}

enum err apply_old_logins_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const struct bytes member = wire_bytes(c->old_logins_put->member_id);
    const struct bytes list = wire_bytes(c->old_logins_put->logins);
    const size_t each = sizeof(struct old_login);
    REQUIRE(member.size == ID_SIZE && list.size % each == 0 && list.size / each <= LIMIT_OLD_LOGINS,
            ERR_MALFORMED);
    for (size_t at = each; at < list.size; at += each) {
        REQUIRE(old_login_order(list.data + at - each, list.data + at) < 0, ERR_MALFORMED);
    }
    TRY(rows_exist(a->v, STORE_MEMBERS, member));
    if (list.size == 0) {
        return apply_row_forget(a, STORE_OLD_LOGINS, member);
    }
    return store_txn_put(a->t, STORE_OLD_LOGINS, member, list);
}

enum err apply_passwords_readable(const struct apply *a, struct bytes record)
{
    struct blob_record_header h;
    const uint64_t version = a->cluster->cluster_version;
    if (blob_record_parse(record, BLOB_RECORD, &h) != ERR_OK) {
        return ERR_OK;
    }
    REQUIRE(!blob_rotations_exist(&h.rotations) || version >= COMMAND_WITH_ROTATION, ERR_MALFORMED);
    REQUIRE(h.fast == 0 || version >= COMMAND_WITH_FAST_ROWS, ERR_MALFORMED);
    return ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the rotations in a keyring's record, the clients' last logins and the members' old ones. */
#include "keyring/store/passwords.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "proto/role.h"
#include "proto/wire.h"

int old_login_order(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct old_login));
}

/* A weaker role has a higher number. */
unsigned passwords_weakest_role(const Ringkeep__AssignmentRow *row)
{
    unsigned weakest = row->role;
    for (size_t i = 0; i < row->n_logins; i++) {
        if (row->logins[i]->role > weakest) {
            weakest = row->logins[i]->role;
        }
    }
    return weakest;
}

static enum entitlement entitlement_of(const Ringkeep__AssignmentRow *row,
                                       unsigned role,
                                       bool has_logged_in)
{
    const unsigned weakest = passwords_weakest_role(row);
    if (role == weakest || (weakest == 0 && role == ROLE_CU)) {
        return ENTITLED_YES;
    }
    if (weakest == 0 || role == row->role || (has_logged_in && role > row->role)) {
        return ENTITLED_UNCLEAR;
    }
    return role < weakest ? ENTITLED_TO_WEAKER : ENTITLED_TO_STRONGER;
}

enum err passwords_last_login(const struct store_view *v,
                              struct bytes keyring_id,
                              const uint8_t client[DIGEST_SIZE],
                              unsigned role,
                              struct last_login *out)
{
    ROW_SCOPED Ringkeep__AssignmentRow *row = NULL;
    const struct rows_key key = rows_key_pair(bytes_of(client, DIGEST_SIZE), keyring_id);
    *out = (struct last_login){ .found = false };
    TRY(rows_get_assignment(v, rows_key_bytes(&key), &row));
    out->any_role = row->n_logins > 0;
    for (size_t i = 0; i < row->n_logins; i++) {
        if (row->logins[i]->role == role) {
            out->found = true;
            out->mark = row->logins[i]->mark;
            out->rotation = row->logins[i]->rotation;
        }
    }
    out->recorded_role = row->role;
    out->entitled = entitlement_of(row, role, out->found);
    return ERR_OK;
}

struct blob_rotations passwords_rotations(const Ringkeep__KeyringRow *k)
{
    struct blob_record_header h;
    if (blob_record_parse(wire_bytes(k->record), BLOB_RECORD, &h) != ERR_OK) {
        return (struct blob_rotations){ 0 };
    }
    return h.rotations;
}

uint32_t passwords_old_roles(const Ringkeep__KeyringRow *k)
{
    return (uint32_t)passwords_rotations(k).old << ROLE_KRSO & ROLES_USERS;
}

const char *passwords_roles_text(uint32_t roles, char out[PASSWORDS_ROLES_TEXT])
{
    out[0] = '\0';
    for (unsigned role = ROLE_KRSO; role <= ROLE_CU; role++) {
        const size_t used = strlen(out);
        if ((roles >> role & 1) != 0) {
            (void)snprintf(out + used, PASSWORDS_ROLES_TEXT - used, "%s%s", used > 0 ? ", " : "",
                           role_name(role));
        }
    }
    return out;
}

static enum err search_members(const struct store_view *v,
                               const struct old_login *wanted,
                               enum old_use *use)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes member, list;
    enum err e =
        store_cursor_open(v, STORE_OLD_LOGINS, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &member, &list)) == ERR_OK) {
        const size_t count = list.size / sizeof *wanted;
        if (bsearch(wanted, list.data, count, sizeof *wanted, old_login_order) != NULL) {
            *use = OLD_USE_OPEN_LOGIN;
        } else if (*use == OLD_USE_NONE && count == LIMIT_OLD_LOGINS &&
                   old_login_order(wanted, list.data + list.size - sizeof *wanted) > 0) {
            *use = OLD_USE_UNKNOWN;
        }
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    return ERR_OK;
}

enum err passwords_old_use(const struct store_view *v,
                           const Ringkeep__KeyringRow *k,
                           const uint8_t client[DIGEST_SIZE],
                           unsigned role,
                           enum old_use *out)
{
    struct last_login last;
    struct old_login wanted = { .role = (uint8_t)role };
    *out = OLD_USE_NONE;
    if (role < ROLE_KRCO || role > ROLE_CU || (passwords_old_roles(k) >> role & 1) == 0) {
        return ERR_OK;
    }
    const enum err e = passwords_last_login(v, wire_bytes(k->keyring_id), client, role, &last);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    const uint16_t current = passwords_rotations(k).count[role - ROLE_KRSO];
    const bool may_hold = last.entitled == ENTITLED_YES || last.entitled == ENTITLED_UNCLEAR;
    if (may_hold && !last.any_role) {
        *out = OLD_USE_UNKNOWN;
    } else if (may_hold && last.found && last.rotation != current) {
        *out = OLD_USE_LAST_LOGIN;
    }
    TRY(wire_copy(k->keyring_id, wanted.keyring_id, ID_SIZE));
    memcpy(wanted.client, client, DIGEST_SIZE);
    put_u16(wanted.rotation, (uint16_t)(current - 1));
    return search_members(v, &wanted, out);
}

const char *passwords_old_use_text(enum old_use use)
{
    static const char *const texts[] = { [OLD_USE_NONE] = "",
                                         [OLD_USE_UNKNOWN] = "unknown",
                                         [OLD_USE_LAST_LOGIN] = "last login",
                                         [OLD_USE_OPEN_LOGIN] = "open login" };
    return texts[use];
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Each search reads the index of client names once, which lists no revoked client. */
#include "appliance/admin/app_users.h"

#include <stdio.h>

#include "base/crypt/x509.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct search {
    const struct store_view *view;
    const Ringkeep__KeyringRow *keyring;
    const char *application;
    unsigned role;
    enum entitlement entitled; /* for `shares` */
    struct last_login last;    /* of the client under test, for `role` */
    uint32_t roles;            /* for `uses_old` */
    enum err (*test)(const struct search *x, const char *name, struct bytes key, bool *out);
};

static enum err collect(struct search x, const uint8_t id[ID_SIZE], struct app_users *out)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    const struct bytes all = bytes_of(NULL, 0);
    struct bytes stored, key;
    size_t used = 0, omitted = 0;
    *out = (struct app_users){ .text = "" };
    TRY(query_keyring(x.view, id, &keyring));
    x.keyring = keyring;
    enum err e = store_cursor_open(x.view, STORE_NAMES, all, all, &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &stored, &key)) == ERR_OK) {
        char name[LIMIT_NAME + 1];
        bool listed = false;
        if (key.size != X509_SPKI_HASH || query_assigned(x.view, key.data, id) != ERR_OK) {
            continue;
        }
        (void)snprintf(name, sizeof name, "%.*s", (int)stored.size, (const char *)stored.data);
        TRY(passwords_last_login(x.view, bytes_of(id, ID_SIZE), key.data, x.role, &x.last));
        TRY(x.test(&x, name, key, &listed));
        out->has_doubtful |= listed && x.last.entitled != ENTITLED_YES;
        if (listed && used + strlen(name) < LIMIT_APP_NAMES) {
            used += (size_t)snprintf(out->text + used, sizeof out->text - used, "%s%s",
                                     used > 0 ? ", " : "", name);
        } else if (listed) {
            omitted++;
        }
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    if (omitted > 0) {
        (void)snprintf(out->text + used, sizeof out->text - used,
                       " and %zu more of the keyring's clients", omitted);
    }
    return ERR_OK;
}

/* Whether this client is the previous key of another, whose hash is written to `out`. */
static bool has_successor(const struct search *x,
                          const char *name,
                          struct bytes key,
                          uint8_t out[X509_SPKI_HASH])
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    char stem[LIMIT_NAME + 1];
    const char *suffix = strrchr(name, '.');
    if (suffix == NULL || strcmp(suffix, QUERY_PREVIOUS_SUFFIX) != 0) {
        return false;
    }
    (void)snprintf(stem, sizeof stem, "%.*s", (int)(suffix - name), name);
    return query_client_by_name(x->view, stem, out) == ERR_OK &&
           query_client(x->view, out, &row) == ERR_OK &&
           bytes_equal(wire_bytes(row->previous), key);
}

static enum err shares(const struct search *x, const char *name, struct bytes key, bool *out)
{
    uint8_t successor[X509_SPKI_HASH];
    *out = x->last.entitled == x->entitled && strcmp(name, x->application) != 0 &&
           !has_successor(x, name, key, successor);
    return ERR_OK;
}

enum err app_users_sharing(const struct store_view *view,
                           const uint8_t keyring_id[ID_SIZE],
                           const char *application,
                           unsigned role,
                           enum entitlement entitled,
                           struct app_users *out)
{
    return collect((struct search){ .view = view,
                                    .application = application,
                                    .role = role,
                                    .entitled = entitled,
                                    .test = shares },
                   keyring_id, out);
}

/* A previous key never logs in with the new password, so its successor's login counts for it. */
static enum err uses_old(const struct search *x, const char *name, struct bytes key, bool *out)
{
    uint8_t successor[X509_SPKI_HASH];
    for (unsigned role = ROLE_KRCO; role <= ROLE_CU; role++) {
        enum old_use own = OLD_USE_NONE, later = OLD_USE_UNKNOWN;
        if ((x->roles & passwords_old_roles(x->keyring) & (UINT32_C(1) << role)) == 0) {
            continue;
        }
        TRY(passwords_old_use(x->view, x->keyring, key.data, role, &own));
        if (own == OLD_USE_LAST_LOGIN && has_successor(x, name, key, successor)) {
            TRY(passwords_old_use(x->view, x->keyring, successor, role, &later));
        }
        const bool stays = own == OLD_USE_LAST_LOGIN && later != OLD_USE_NONE;
        *out = *out || own == OLD_USE_OPEN_LOGIN || stays;
    }
    return ERR_OK;
}

enum err app_users_of_old(const struct store_view *view,
                          const uint8_t keyring_id[ID_SIZE],
                          unsigned role,
                          struct app_users *out)
{
    return collect(
        (struct search){
            .view = view, .role = role, .roles = UINT32_C(1) << role, .test = uses_old },
        keyring_id, out);
}

/* -- `app show` -- */

struct showing {
    struct admin_request *r;
    const struct store_view *view;
};

/* Returns ERR_NOTFOUND to end the walk. */
static enum err put_old_password(void *arg, struct bytes key, const Ringkeep__AssignmentRow *row)
{
    const struct showing *x = arg;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    struct app_users users;
    char names[PASSWORDS_ROLES_TEXT], text[LIMIT_LABEL + sizeof names + 32];
    const uint8_t *id = key.data + X509_SPKI_HASH;
    (void)row;
    if (query_keyring(x->view, id, &keyring) != ERR_OK || passwords_old_roles(keyring) == 0) {
        return ERR_OK;
    }
    const uint32_t roles = passwords_old_roles(keyring);
    TRY(collect((struct search){ .view = x->view, .roles = roles, .test = uses_old }, id, &users));
    (void)snprintf(text, sizeof text, "still works for %s on keyring %s",
                   passwords_roles_text(roles, names), keyring->label);
    admin_text(x->r, "old_password", text);
    admin_text(x->r, "old_password_users", users.text);
    admin_text(x->r, "warning",
               "an idle process may hold the old password without being listed; "
               "before you end it, restart every process that is older than the rotation");
    return ERR_NOTFOUND;
}

enum err app_users_put_rotation(struct admin_request *r,
                                const struct store_view *view,
                                struct bytes key,
                                const struct Ringkeep__ClientRow *client)
{
    if (query_previous_works(view, client)) {
        admin_hex(r, "old_key", wire_bytes(client->previous));
    }
    return query_each_assignment(view, key, put_old_password, &(struct showing){ r, view });
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and shows clients, applications and their keyrings. There can
 * be LIMIT_CLIENTS clients, so each loop iteration reads only one chunk of them. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/admin/expiry.h"
#include "appliance/admin/app_users.h"
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/console/identity.h"
#include "appliance/health/checklist/checklist.h"
#include "appliance/keyring/keyring.h"
#include "base/clock.h"
#include "base/crypt/x509.h"
#include "base/parse.h"
#include "base/utc.h"
#include "keyring/store/deleted_space.h"
#include "keyring/store/watched.h"

#include <command.pb-c.h>

#include "proto/status.h"
#include "proto/wire.h"

#define CHUNK 256u

/* The cursor and filters of a client listing. */
struct walk {
    uint8_t next[X509_SPKI_HASH]; /* SPKI hash at which the scan resumes */
    bool of_keyring, applications;
    bool only_gateways, no_gateways;
    uint8_t keyring_id[ID_SIZE];
    int64_t within_s; /* only certificates that expire within this time; 0 for all */
};

/* -- one client ---------------------------------------------------------------------------- */

/* Adds the name of the client's affinity group, which is empty if the group was deleted. */
static void put_affinity(struct admin_request *r,
                         const struct store_view *view,
                         const Ringkeep__ClientRow *row)
{
    ROW_SCOPED Ringkeep__AffinityRow *group = NULL;
    const bool exists = row->has_affinity && query_affinity(view, row->affinity, &group) == ERR_OK;
    admin_text(r, "affinity", exists ? group->name : "");
}

static void put_expiry(struct admin_request *r, int64_t left_s)
{
    char text[16] = "";
    (void)utc_format((uint64_t)((int64_t)clock_wall_s(r->a->clock) + left_s), "%Y-%m-%d", text,
                     sizeof text);
    admin_text(r, "certificate_ends", text);
}

static void put_role(struct admin_request *r, unsigned role)
{
    admin_text(r, "role", role != 0 ? role_name(role) : "");
}

static void put_client(struct admin_request *r,
                       const struct store_view *view,
                       struct bytes key,
                       const Ringkeep__ClientRow *row)
{
    admin_text(r, "name", row->name);
    admin_hex(r, "client", key);
    admin_text(r, "state",
               state_client_text(row->revoked ? STATE_CLIENT_REVOKED : STATE_CLIENT_REGISTERED));
    put_affinity(r, view, row);
}

static int64_t remaining_s(const struct admin_request *r, const Ringkeep__ClientRow *row)
{
    int64_t left_s = 0;
    const uint64_t now_s = clock_wall_s(r->a->clock);
    if (x509_cert_peek_remaining_s(wire_bytes(row->cert), now_s, &left_s) == ERR_OK) {
        return left_s;
    }
    return 0;
}

static bool is_shown(struct admin_request *r,
                     const struct store_view *view,
                     struct bytes key,
                     const Ringkeep__ClientRow *row,
                     int64_t *left_s)
{
    const struct walk *w = r->state;
    if (w->of_keyring && query_assigned(view, key.data, w->keyring_id) != ERR_OK) {
        return false;
    }
    *left_s = remaining_s(r, row);
    return w->within_s == 0 || (!row->revoked && *left_s < w->within_s);
}

/* Adds a row for the client if it matches the filters. Returns ERR_NOTFOUND if the reply is
 * full. */
static enum err take_client(struct admin_request *r,
                            const struct store_view *view,
                            struct bytes key,
                            const Ringkeep__ClientRow *row)
{
    const struct walk *w = r->state;
    struct last_login last;
    bool stop = false;
    int64_t left_s = 0;
    if (!is_shown(r, view, key, row, &left_s) || !admin_find_page(r, key, &stop)) {
        REQUIRE(!stop, ERR_NOTFOUND);
        return ERR_OK;
    }
    admin_row_begin(r);
    put_client(r, view, key, row);
    put_expiry(r, left_s);
    if (w->of_keyring) {
        TRY(passwords_last_login(view, bytes_of(w->keyring_id, ID_SIZE), key.data, ROLE_CU, &last));
        put_role(r, last.recorded_role);
    }
    admin_row_end(r);
    return ERR_OK;
}

/* -- one application -- */

struct summary {
    const struct store_view *view;
    char text[LIMIT_LABEL + sizeof STATUS_MORE_KEYRINGS];
};

/* Stops at the second keyring, because a client can have thousands. */
static enum err summarize(void *arg, struct bytes key, const Ringkeep__AssignmentRow *row)
{
    struct summary *s = arg;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    const size_t used = strlen(s->text);
    (void)row;
    const enum err e = query_keyring(s->view, key.data + X509_SPKI_HASH, &keyring);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    (void)snprintf(s->text + used, sizeof s->text - used, "%s",
                   used == 0 ? keyring->label : STATUS_MORE_KEYRINGS);
    REQUIRE(used == 0, ERR_NOTFOUND);
    return ERR_OK;
}

/* Any client may have the name of a console's client, so only the key decides. */
static bool is_own_console(const struct appliance *a,
                           const struct store_view *view,
                           struct bytes key,
                           const char *name)
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    uint8_t hash[X509_SPKI_HASH];
    return strncmp(name, CONSOLE_CLIENT_PREFIX, strlen(CONSOLE_CLIENT_PREFIX)) == 0 &&
           console_identity_row(a, view, hash, &row) == ERR_OK &&
           bytes_equal(key, bytes_of(hash, sizeof hash));
}

static enum err take_application(struct admin_request *r,
                                 const struct store_view *view,
                                 struct bytes key,
                                 const Ringkeep__ClientRow *row)
{
    struct summary keyrings = { .view = view };
    bool stop = false;
    const struct walk *w = r->state;
    const bool is_gateway = watched_is_gateway(view, key.data, row) == ERR_OK;
    if ((is_gateway ? w->no_gateways : w->only_gateways) ||
        is_own_console(r->a, view, key, row->name)) {
        return ERR_OK;
    }
    TRY(query_each_assignment(view, key, summarize, &keyrings));
    if (keyrings.text[0] == '\0' || !admin_find_page(r, key, &stop)) {
        REQUIRE(!stop, ERR_NOTFOUND);
        return ERR_OK;
    }
    admin_row_begin(r);
    admin_text(r, "name", row->name);
    admin_text(r, "keyrings", keyrings.text);
    put_expiry(r, remaining_s(r, row));
    admin_hex(r, "client", key);
    if (is_gateway) {
        admin_text(r, "presence", checklist_gateway_presence(r->a, row->name));
    }
    admin_row_end(r);
    return ERR_OK;
}

/* -- all clients -- */

/* Lists the next CHUNK clients. Returns ERR_NOTFOUND at the end, or if the reply is full. */
static enum err take_chunk(struct admin_request *r, const struct store_view *view)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct walk *w = r->state;
    struct bytes key, value;
    TRY(store_cursor_open(view, STORE_CLIENTS, bytes_of(NULL, 0), bytes_of(w->next, sizeof w->next),
                          &cursor));
    for (unsigned i = 0; i <= CHUNK; i++) {
        ROW_SCOPED Ringkeep__ClientRow *row = NULL;
        TRY(store_cursor_next(cursor, &key, &value));
        if (i == CHUNK) {
            memcpy(w->next, key.data, sizeof w->next);
            break;
        }
        TRY(rows_unpack(STORE_CLIENTS, value, &row));
        if (w->applications) {
            TRY(take_application(r, view, key, row));
        } else {
            TRY(take_client(r, view, key, row));
        }
    }
    return ERR_OK;
}

static void continue_walk(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!admin_view(r, &view, NULL)) {
        return;
    }
    const enum err e = take_chunk(r, view);
    if (e == ERR_OK) {
        admin_later(r, 0, continue_walk);
    } else if (e == ERR_NOTFOUND) {
        admin_done(r);
    } else {
        admin_fail(r, e, NULL);
    }
}

/* Starts the scan at the `after` argument, the last row of the previous page. */
static void begin_walk(struct admin_request *r)
{
    struct walk *w = r->state;
    const char *after = admin_argument(r, "after");
    if (after != NULL && strlen(after) == 2 * sizeof w->next &&
        hex_to(after, w->next, sizeof w->next) != ERR_OK) {
        memset(w->next, 0, sizeof w->next);
    }
    continue_walk(r);
}

void admin_client_list(struct admin_request *r)
{
    const char *text = admin_argument(r, "ending");
    unsigned long days = 0;
    if (text != NULL) {
        days = decimal_or(text, 36500, 0);
    }
    struct walk *w = admin_state(r, sizeof *w, NULL);
    if (w == NULL) {
        return;
    }
    if (text != NULL && days == 0) {
        admin_fail(r, ERR_USAGE, "ending must be a number of days, such as 30");
        return;
    }
    w->within_s = (int64_t)days * DAY_S;
    admin_read_barrier(r, begin_walk);
}

void admin_app_list(struct admin_request *r)
{
    const char *kind = admin_argument(r, "kind");
    if (kind != NULL && strcmp(kind, "kmip") == 0) {
        admin_expiry_prepare(r, admin_expiry_list_kmip);
        return;
    }
    struct walk *w = admin_state(r, sizeof *w, NULL);
    if (w == NULL) {
        return;
    }
    w->applications = true;
    w->only_gateways = kind != NULL && strcmp(kind, "gateway") == 0;
    w->no_gateways = kind != NULL && strcmp(kind, "client") == 0;
    if (kind != NULL && !w->only_gateways && !w->no_gateways) {
        admin_fail(r, ERR_USAGE, "kind must be client, gateway or kmip");
        return;
    }
    admin_read_barrier(r, begin_walk);
}

static void list_of_keyring(struct admin_request *r)
{
    struct walk *w = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, w->keyring_id)) {
        return;
    }
    begin_walk(r);
}

void admin_keyring_clients(struct admin_request *r)
{
    struct walk *w = admin_state(r, sizeof *w, NULL);
    if (w != NULL) {
        w->of_keyring = true;
        admin_read_barrier(r, list_of_keyring);
    }
}

static void show_keyring(struct admin_request *r)
{
    struct walk *w = admin_state(r, sizeof *w, NULL);
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct deleted_space space;
    if (w != NULL && admin_view(r, &view, NULL) && admin_find_keyring(r, view, w->keyring_id) &&
        admin_require(r, query_keyring(view, w->keyring_id, &row)) &&
        admin_require(r, deleted_space_get(view, bytes_of(w->keyring_id, ID_SIZE), &space))) {
        (void)admin_put_keyring(r, view, bytes_of(w->keyring_id, ID_SIZE), row, NULL);
        admin_number(r, "objects_in_grace", row->deleted_count);
        admin_number(r, "objects_dropped", space.dropped);
        w->of_keyring = true;
        begin_walk(r);
    }
}

void admin_keyring_show(struct admin_request *r)
{
    admin_read_barrier(r, show_keyring);
}

/* -- a client's keyrings ------------------------------------------------------------------ */

struct listing {
    struct admin_request *r;
    const struct store_view *view;
    bool counts_objects, with_certificates;
};

static enum err take_assignment(void *arg, struct bytes key, const Ringkeep__AssignmentRow *row)
{
    const struct listing *l = arg;
    const struct bytes id = bytes_of(key.data + X509_SPKI_HASH, ID_SIZE);
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    bool stop = false;
    if (!admin_find_page(l->r, id, &stop)) {
        REQUIRE(!stop, ERR_NOTFOUND);
        return ERR_OK;
    }
    REQUIRE(!l->with_certificates || !admin_expiry_is_full(l->r), ERR_NOTFOUND);
    const enum err e = query_keyring(l->view, id.data, &keyring);
    /* a deleted keyring keeps its assignments */
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    admin_row_begin(l->r);
    admin_text(l->r, "label", keyring->label);
    admin_hex(l->r, "keyring", id);
    admin_number(l->r, "slot", row->slot);
    if (l->counts_objects) {
        admin_number(l->r, "objects", keyring->object_count);
    }
    if (l->with_certificates) {
        put_role(l->r, row->role);
        admin_expiry_put(l->r, id.data);
    }
    admin_row_end(l->r);
    return ERR_OK;
}

static void list_keyrings(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t spki_hash[X509_SPKI_HASH];
    if (!admin_view(r, &view, NULL) || !admin_find_client(r, view, spki_hash)) {
        return;
    }
    struct listing l = { r, view, false, false };
    const enum err e =
        query_each_assignment(view, bytes_of(spki_hash, sizeof spki_hash), take_assignment, &l);
    admin_finish(r, e);
}

void admin_client_keyrings(struct admin_request *r)
{
    admin_read_barrier(r, list_keyrings);
}

static void show(struct admin_request *r, bool as_application)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    uint8_t spki_hash[X509_SPKI_HASH];
    if (!admin_view(r, &view, NULL) || !admin_find_client(r, view, spki_hash) ||
        !admin_require(r, query_client(view, spki_hash, &row))) {
        return;
    }
    const struct bytes key = bytes_of(spki_hash, sizeof spki_hash);
    struct listing l = { r, view, true, as_application };
    put_client(r, view, key, row);
    put_expiry(r, remaining_s(r, row));
    if (as_application && !admin_require(r, app_users_put_rotation(r, view, key, row))) {
        return;
    }
    admin_finish(r, query_each_assignment(view, key, take_assignment, &l));
}

static void show_application(struct admin_request *r)
{
    show(r, true);
}

void admin_app_show(struct admin_request *r)
{
    admin_expiry_prepare(r, show_application);
}

static void show_client(struct admin_request *r)
{
    show(r, false);
}

void admin_client_show(struct admin_request *r)
{
    admin_read_barrier(r, show_client);
}

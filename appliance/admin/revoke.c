/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `client revoke` and `keyring unassign`. Each member refuses the client once it has
 * applied the revocation. The reply lists those members, and says how long the others may keep
 * serving the client (docs/internals/replication.md 14). Loop thread.
 *
 * Every command that revokes a client waits 3 s for the confirmations, or 8 s for a member that
 * is alive and has space. */
#include "appliance/admin/revoke.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "base/utc.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define POLL_MS 100u
#define CONFIRM_MS 3000u      /* members report their applied index once a second */
#define CONFIRM_SLOW_MS 8000u /* for a member that reports, and has space for the revocation */

struct revocation {
    uint8_t spki_hash[X509_SPKI_HASH];
    const struct store_view *view; /* valid only inside read_client */
    bool again;                    /* the client was already revoked */
    uint32_t max_stale_h;          /* the highest staleness limit of its keyrings */
    struct revocation_wait wait;
    uint64_t done_s; /* wall time at which the revocation was acknowledged */
};

/* -- how long a partitioned member could keep serving the client -- */

/* Reads a keyring's staleness limit in hours, or 0 if it is destroyed. A soft-deleted keyring
 * counts, because a partitioned member may have missed the deletion too. */
static enum err hours_of(const struct store_view *view, struct bytes keyring_id, uint32_t *out)
{
    struct query_uses uses;
    ROW_SCOPED Ringkeep__SoftDeletedRow *soft_deleted = NULL;
    enum err e = query_uses(view, keyring_id.data, &uses);
    *out = e == ERR_OK ? uses.max_stale_h : 0;
    if (e == ERR_NOTFOUND) {
        e = rows_get_soft_deleted(view, keyring_id, &soft_deleted);
    }
    if (e == ERR_OK && soft_deleted != NULL) {
        if (soft_deleted->keyring->has_max_stale) {
            *out = soft_deleted->keyring->max_stale;
        } else {
            *out = LIMIT_MAX_STALE_H;
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err take_keyring(void *arg, struct bytes key, const Ringkeep__AssignmentRow *assignment)
{
    struct revocation *v = arg;
    uint32_t hours = 0;
    (void)assignment;
    TRY(hours_of(v->view, bytes_of(key.data + X509_SPKI_HASH, ID_SIZE), &hours));
    if (hours > v->max_stale_h) {
        v->max_stale_h = hours;
    }
    return ERR_OK;
}

static enum err read_client(struct revocation *v, const struct store_view *view)
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    TRY(query_client(view, v->spki_hash, &row));
    v->again = row->revoked != 0;
    v->view = view;
    const struct bytes mine = bytes_of(v->spki_hash, X509_SPKI_HASH);
    const enum err e = query_each_assignment(view, mine, take_keyring, v);
    v->view = NULL;
    return e;
}

/* -- the members' confirmations -- */

void revocation_wait_begin(struct admin_request *r, struct revocation_wait *w, uint64_t index)
{
    *w = (struct revocation_wait){ index, clock_mono_ms(r->a->clock) };
}

static bool waits_for(struct admin_request *r,
                      const struct revocation_wait *w,
                      const struct cluster_member *members,
                      unsigned count,
                      admin_cb again)
{
    char names[LIMIT_MEMBERS * (LIMIT_NAME + 2)] = "";
    const uint64_t waited_ms = clock_mono_ms(r->a->clock) - w->begun_ms;
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        const size_t used = strlen(names);
        if (m->applied_index >= w->index) {
            continue;
        }
        if (waited_ms <
            (m->alive && m->space != CLUSTER_SPACE_SHORT ? CONFIRM_SLOW_MS : CONFIRM_MS)) {
            admin_later(r, POLL_MS, again);
            return true;
        }
        (void)snprintf(names + used, sizeof names - used, "%s%s", used > 0 ? ", " : "", m->name);
    }
    if (names[0] != '\0') {
        admin_text(r, "unconfirmed", names);
    }
    return false;
}

bool revocation_waits(struct admin_request *r, const struct revocation_wait *w, admin_cb again)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    return waits_for(r, w, members, count, again);
}

/* -- the reply -------------------------------------------------------------------------------- */

static void put_end(struct admin_request *r, const struct revocation *v)
{
    char text[64] = "when the first revocation said";
    if (!v->again && v->max_stale_h == LIMIT_STALE_FOR_EVER) {
        (void)snprintf(text, sizeof text, "never by itself (max_stale 255)");
    } else if (!v->again) {
        (void)utc_format(v->done_s + (uint64_t)v->max_stale_h * 3600u,
                         "%Y-%m-%dT%H:%M:%SZ at the latest", text, sizeof text);
    }
    admin_text(r, "stops", text);
}

static void answer(struct admin_request *r, const struct cluster_member *members, unsigned count)
{
    const struct revocation *v = r->state;
    unsigned confirmed = 0;
    for (unsigned i = 0; i < count; i++) {
        const bool has_it = members[i].applied_index >= v->wait.index;
        if (has_it) {
            confirmed++;
        }
        admin_row_begin(r);
        admin_text(r, "member", members[i].name);
        admin_text(r, "revocation", has_it ? "confirmed" : "not confirmed");
        if (has_it) {
            admin_text(r, "stops", "has stopped");
        } else {
            put_end(r, v);
        }
        admin_row_end(r);
    }
    admin_hex(r, "client", bytes_of(v->spki_hash, X509_SPKI_HASH));
    admin_number(r, "confirmed", confirmed);
    admin_number(r, "members", count);
    if (confirmed < count) {
        admin_text(r, "next",
                   "find out why the other members have not confirmed, or remove them: see "
                   "ringkeep status");
    }
    admin_done(r);
}

static void await_confirmations(struct admin_request *r)
{
    const struct revocation *v = r->state;
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    if (!waits_for(r, &v->wait, members, count, await_confirmations)) {
        answer(r, members, count);
    }
}

/* -- the revocation -- */

static void on_revoked(struct admin_request *r, const struct outcome *outcome)
{
    struct revocation *v = r->state;
    revocation_wait_begin(r, &v->wait, outcome->index);
    v->done_s = clock_wall_s(r->a->clock);
    admin_visible(r, outcome->index, await_confirmations);
}

static void propose(struct admin_request *r)
{
    Ringkeep__ClientRevoke m = RINGKEEP__CLIENT_REVOKE__INIT;
    STORE_VIEW_SCOPED *view = NULL;
    struct revocation *v = admin_state(r, sizeof *v, NULL);
    if (v == NULL || !admin_view(r, &view, NULL) || !admin_find_client(r, view, v->spki_hash) ||
        !admin_require(r, read_client(v, view))) {
        return;
    }
    m.spki_hash = wire_array(v->spki_hash, X509_SPKI_HASH);
    admin_propose(r, RINGKEEP__COMMAND__OP_CLIENT_REVOKE, &m, "saving the revocation", on_revoked);
}

void admin_client_revoke(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, propose);
}

/* -- `app remove` is a revocation that says what it leaves -- */

void admin_app_remove(struct admin_request *r)
{
    admin_text(r, "kept",
               "its keyrings, with their keys and passwords; see ringkeep help keyring delete");
    admin_client_revoke(r);
}

void admin_app_remove_preview(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t spki_hash[X509_SPKI_HASH];
    if (admin_view(r, &view, NULL) && admin_find_client(r, view, spki_hash)) {
        admin_preview(r, "revoke client %s permanently, and keep its keyrings and keys",
                      admin_argument(r, "client"));
    }
}

/* -- `keyring unassign` revokes the access to one keyring -- */

struct pair {
    uint8_t keyring_id[ID_SIZE], spki_hash[X509_SPKI_HASH];
    struct revocation_wait wait;
};

/* Resolves the keyring and client, or returns NULL. Runs after a barrier, so it sees new ones. */
static struct pair *find_pair(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct pair *p = admin_state(r, sizeof *p, NULL);
    if (p != NULL && admin_view(r, &view, NULL) && admin_find_keyring(r, view, p->keyring_id) &&
        admin_find_client(r, view, p->spki_hash)) {
        return p;
    }
    return NULL;
}

static void pair_done(struct admin_request *r)
{
    const struct pair *p = r->state;
    if (revocation_waits(r, &p->wait, pair_done)) {
        return;
    }
    admin_hex(r, "keyring", bytes_of(p->keyring_id, ID_SIZE));
    admin_hex(r, "client", bytes_of(p->spki_hash, X509_SPKI_HASH));
    admin_done(r);
}

static void on_pair(struct admin_request *r, const struct outcome *outcome)
{
    struct pair *p = r->state;
    revocation_wait_begin(r, &p->wait, outcome->index);
    admin_visible(r, outcome->index, pair_done);
}

static void unassign(struct admin_request *r)
{
    Ringkeep__Unassign m = RINGKEEP__UNASSIGN__INIT;
    const struct pair *p = find_pair(r);
    if (p != NULL) {
        m.keyring_id = wire_array(p->keyring_id, ID_SIZE);
        m.spki_hash = wire_array(p->spki_hash, X509_SPKI_HASH);
        admin_propose(r, RINGKEEP__COMMAND__OP_UNASSIGN, &m, "removing the assignment", on_pair);
    }
}

void admin_keyring_unassign(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, unassign);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `affinity create`, `rename`, `delete`, `add`, `remove`, `list` and `client affinity`.
 * Affinity groups decide cluster-wide which members serve which clients, so each change is a
 * replicated command that requires the PO's password. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "keyring/store/query.h"
#include "keyring/store/rows.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* Resolves the `group` argument to its id. On error, fails the request and returns false. */
static bool find_group(struct admin_request *r, uint64_t *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    const char *name = admin_argument(r, "group");
    if (name == NULL || name[0] == '\0') {
        admin_fail(r, ERR_USAGE, "give the name of the affinity group: see ringkeep affinity list");
        return false;
    }
    if (!admin_view(r, &view, NULL)) {
        return false;
    }
    return admin_find_affinity(r, view, name, out);
}

static bool is_name(struct admin_request *r, const char *name)
{
    if (name != NULL && name[0] != '\0' && strlen(name) <= LIMIT_NAME) {
        return true;
    }
    admin_fail(r, ERR_USAGE, "the name must have 1 to 64 characters");
    return false;
}

/* -- the commands --------------------------------------------------------------------- */

static void create(struct admin_request *r)
{
    Ringkeep__AffinityPut m = RINGKEEP__AFFINITY_PUT__INIT;
    if (is_name(r, admin_argument(r, "group"))) {
        m.name = wire_text(admin_argument(r, "group"));
        admin_propose(r, RINGKEEP__COMMAND__OP_AFFINITY_PUT, &m, "saving the affinity group",
                      admin_done_when_visible);
    }
}

static void rename_group(struct admin_request *r)
{
    Ringkeep__AffinityRename m = RINGKEEP__AFFINITY_RENAME__INIT;
    if (is_name(r, admin_argument(r, "name")) && find_group(r, &m.affinity)) {
        m.name = wire_text(admin_argument(r, "name"));
        admin_propose(r, RINGKEEP__COMMAND__OP_AFFINITY_RENAME, &m, "saving the affinity group",
                      admin_done_when_visible);
    }
}

static void delete_group(struct admin_request *r)
{
    Ringkeep__AffinityDelete m = RINGKEEP__AFFINITY_DELETE__INIT;
    if (find_group(r, &m.affinity)) {
        admin_propose(r, RINGKEEP__COMMAND__OP_AFFINITY_DELETE, &m, "saving the affinity group",
                      admin_done_when_visible);
    }
}

static void add(struct admin_request *r)
{
    Ringkeep__AffinityAdd m = RINGKEEP__AFFINITY_ADD__INIT;
    struct cluster_member member;
    const char *standby = admin_argument(r, "standby");
    if (standby != NULL && strcmp(standby, "standby") != 0) {
        admin_fail(r, ERR_USAGE, "only 'standby' may follow the member name");
        return;
    }
    if (find_group(r, &m.affinity) && admin_find_member(r, &member)) {
        m.member_id = wire_array(member.member_id, ID_SIZE);
        m.standby = standby != NULL;
        admin_propose(r, RINGKEEP__COMMAND__OP_AFFINITY_ADD, &m, "saving the affinity group",
                      admin_done_when_visible);
    }
}

static void remove_member(struct admin_request *r)
{
    Ringkeep__AffinityRemove m = RINGKEEP__AFFINITY_REMOVE__INIT;
    struct cluster_member member;
    if (find_group(r, &m.affinity) && admin_find_member(r, &member)) {
        m.member_id = wire_array(member.member_id, ID_SIZE);
        admin_propose(r, RINGKEEP__COMMAND__OP_AFFINITY_REMOVE, &m, "saving the affinity group",
                      admin_done_when_visible);
    }
}

static void set_client_affinity(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    Ringkeep__ClientAffinity m = RINGKEEP__CLIENT_AFFINITY__INIT;
    uint8_t spki_hash[32];
    if (!admin_view(r, &view, NULL)) {
        return;
    }
    if (admin_find_client(r, view, spki_hash) &&
        admin_find_affinity(r, view, admin_argument(r, "group"), &m.affinity)) {
        m.spki_hash = wire_array(spki_hash, sizeof spki_hash);
        admin_propose(r, RINGKEEP__COMMAND__OP_CLIENT_AFFINITY, &m, "saving the client's affinity",
                      admin_done_when_visible);
    }
}

/* -- handlers, which require the PO's password and a quorum -- */

#define COMMAND(name, act)                                                                         \
    void admin_##name(struct admin_request *r)                                                     \
    {                                                                                              \
        admin_act(r, "po", ROLE_PO, act);                                                          \
    }

COMMAND(affinity_create, create)
COMMAND(affinity_rename, rename_group)
COMMAND(affinity_delete, delete_group)
COMMAND(affinity_add, add)
COMMAND(affinity_remove, remove_member)
COMMAND(client_affinity, set_client_affinity)

/* -- dry runs ------------------------------------------------------------------------------ */

void admin_affinity_delete_preview(struct admin_request *r)
{
    uint64_t affinity = 0;
    if (find_group(r, &affinity)) {
        admin_preview(r, "delete affinity group %s; its clients would prefer no member",
                      admin_argument(r, "group"));
    }
}

void admin_affinity_remove_preview(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AffinityRow *group = NULL;
    struct cluster_member member;
    uint64_t affinity = 0;
    if (!find_group(r, &affinity) || !admin_find_member(r, &member) ||
        !admin_view(r, &view, NULL)) {
        return;
    }
    const enum err e = query_affinity(view, affinity, &group);
    for (size_t i = 0; e == ERR_OK && i < group->n_members; i++) {
        const struct bytes id = wire_bytes(group->members[i]->member_id);
        if (bytes_equal(id, bytes_of(member.member_id, ID_SIZE))) {
            admin_preview(r, "remove member %s from affinity group %s", member.name, group->name);
            return;
        }
    }
    admin_fail(r, e == ERR_OK ? ERR_NOTFOUND : e, NULL);
}

/* -- list --------------------------------------------------------------------------------- */

#define CHUNK 512u /* clients counted per loop iteration */

/* The client count of each group, gathered in one pass over all clients. */
struct counting {
    uint64_t affinity[LIMIT_AFFINITY_GROUPS], clients[LIMIT_AFFINITY_GROUPS];
    unsigned groups;
    uint8_t next[32]; /* SPKI hash at which the scan resumes */
};

struct listing {
    struct admin_request *r;
    const struct store_view *view;
};

static enum err note_group(void *arg, struct bytes key, const Ringkeep__AffinityRow *group)
{
    struct counting *c = arg;
    (void)group;
    if (c->groups < LIMIT_AFFINITY_GROUPS) {
        c->affinity[c->groups++] = rows_get_be64(key.data);
    }
    return ERR_OK;
}

static uint64_t *count_of(struct counting *c, uint64_t affinity)
{
    for (unsigned i = 0; i < c->groups; i++) {
        if (c->affinity[i] == affinity) {
            return &c->clients[i];
        }
    }
    return NULL;
}

/* Counts the next CHUNK clients. Returns ERR_NOTFOUND at the end of the table. */
static enum err count_chunk(struct counting *c, const struct store_view *view)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    TRY(store_cursor_open(view, STORE_CLIENTS, bytes_of(NULL, 0), bytes_of(c->next, sizeof c->next),
                          &cursor));
    for (unsigned i = 0; i <= CHUNK; i++) {
        ROW_SCOPED Ringkeep__ClientRow *row = NULL;
        TRY(store_cursor_next(cursor, &key, &value));
        if (i == CHUNK) {
            memcpy(c->next, key.data, sizeof c->next);
            break;
        }
        TRY(rows_unpack(STORE_CLIENTS, value, &row));
        uint64_t *count = NULL;
        if (row->has_affinity && !row->revoked) {
            count = count_of(c, row->affinity);
        }
        if (count != NULL) {
            ++*count;
        }
    }
    return ERR_OK;
}

/* Adds the group's members to the reply, as in "m1 m2 m3(standby)". */
static void put_members(struct listing *l, const Ringkeep__AffinityRow *group)
{
    char text[LIMIT_MEMBERS * (LIMIT_NAME + 12)] = "";
    size_t at = 0;
    for (size_t i = 0; i < group->n_members && at < sizeof text; i++) {
        const Ringkeep__AffinityMember *m = group->members[i];
        ROW_SCOPED Ringkeep__MemberRow *member = NULL;
        if (m->member_id.len != ID_SIZE ||
            query_member(l->view, m->member_id.data, &member) != ERR_OK) {
            continue;
        }
        const int n = snprintf(text + at, sizeof text - at, "%s%s%s", at > 0 ? " " : "",
                               member->name, m->standby ? "(standby)" : "");
        if (n > 0) {
            at += (size_t)n;
        }
    }
    admin_text(l->r, "members", text);
}

static enum err take_group(void *arg, struct bytes key, const Ringkeep__AffinityRow *group)
{
    struct listing *l = arg;
    const uint64_t *clients = count_of(l->r->state, rows_get_be64(key.data));
    admin_row_begin(l->r);
    admin_text(l->r, "group", group->name);
    put_members(l, group);
    admin_number(l->r, "clients", clients == NULL ? 0 : *clients);
    admin_row_end(l->r);
    return ERR_OK;
}

static void list_groups(struct admin_request *r, const struct store_view *view)
{
    struct listing l = { .r = r, .view = view };
    admin_finish(r, query_each_affinity(view, bytes_of(NULL, 0), take_group, &l));
}

static void count_clients(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    enum err e = store_view_open(r->a->store, &view);
    if (e == ERR_OK) {
        e = count_chunk(r->state, view);
    }
    if (e == ERR_OK) {
        admin_later(r, 0, count_clients);
    } else if (e == ERR_NOTFOUND) {
        list_groups(r, view);
    } else {
        admin_fail(r, e, NULL);
    }
}

static void begin_list(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct counting *c = admin_state(r, sizeof *c, NULL);
    if (c != NULL && admin_view(r, &view, NULL) &&
        admin_require(r, query_each_affinity(view, bytes_of(NULL, 0), note_group, c))) {
        count_clients(r);
    }
}

void admin_affinity_list(struct admin_request *r)
{
    admin_read_barrier(r, begin_list);
}

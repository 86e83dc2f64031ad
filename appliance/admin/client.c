/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `client register`, and `app add`, which also assigns a keyring. Loop thread. */
#include "appliance/admin/client.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/periodic/certificate.h"
#include "appliance/task/membership.h"
#include "base/crypt/x509.h"
#include "keyring/store/ca.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define SPKI_MAX 1024u

static void drop_registration(void *state)
{
    struct registration *g = state;
    admin_keyring_login_drop(state);
    buf_drop(&g->spki);
    buf_drop(&g->certificate);
    buf_drop(&g->login_key);
    buf_drop(&g->identities);
}

/* -- the registration file's content ---------------------------------------------------- */

struct member_list {
    struct admin_request *r;
    char addresses[LIMIT_MEMBERS * LIMIT_ADDRESS];
};

static enum err put_member(void *arg, struct bytes key, const Ringkeep__MemberRow *row)
{
    struct member_list *l = arg;
    const size_t at = strlen(l->addresses);
    (void)key;
    (void)snprintf(l->addresses + at, sizeof l->addresses - at, "%s%s", at > 0 ? " " : "",
                   row->client_address);
    admin_row_begin(l->r);
    admin_text(l->r, "name", row->name);
    admin_text(l->r, "address", row->client_address);
    admin_row_end(l->r);
    return ERR_OK;
}

/* Reads the store, because the list of cluster_members may still be empty in a new cluster. */
static enum err put_members(struct admin_request *r, const struct store_view *view)
{
    struct member_list l = { .r = r };
    TRY(query_each_member(view, bytes_of(NULL, 0), put_member, &l));
    admin_text(r, "members", l.addresses);
    return ERR_OK;
}

static void registered(struct admin_request *r)
{
    const struct registration *g = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    BUF_SCOPED ca = { 0 };
    if (!admin_view(r, &view, &row)) {
        return;
    }
    if (certificate_ca(r->a, wire_bytes(row->ca_cert), &ca) != ERR_OK) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    admin_data(r, "certificate", buf_bytes(&g->certificate));
    admin_data(r, "ca", buf_bytes(&ca));
    admin_data(r, "cluster_id", wire_bytes(row->cluster_id));
    admin_data(r, "login_key", buf_bytes(&g->login_key));
    admin_data(r, "identities", buf_bytes(&g->identities));
    admin_hex(r, "client", bytes_of(g->spki_hash, X509_SPKI_HASH));
    admin_finish(r, put_members(r, view));
}

static void await_revocation(struct admin_request *r)
{
    const struct registration *g = r->state;
    const bool revokes = g->succeeds && !g->keeps_previous;
    if (!revokes || !revocation_waits(r, &g->revoked, await_revocation)) {
        registered(r);
    }
}

static void on_saved(struct admin_request *r, const struct outcome *outcome)
{
    struct registration *g = r->state;
    revocation_wait_begin(r, &g->revoked, outcome->index);
    admin_visible(r, outcome->index, await_revocation);
}

/* A replacement counts as the new client's first login, so that the neighbors that have lost the
 * password cannot delay it. Resolving an attempt that was never reserved stores only the note. */
static void on_put(struct admin_request *r, const struct outcome *outcome)
{
    const struct registration *g = r->state;
    const struct admin_keyring_login *l = &g->login;
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    Ringkeep__LoginNote note = RINGKEEP__LOGIN_NOTE__INIT, *notes = &note;
    static const uint8_t no_attempt[ID_SIZE];
    if (l->new_mark == 0) {
        on_saved(r, outcome);
        return;
    }
    note.client = wire_array(g->spki_hash, X509_SPKI_HASH);
    note.mark = l->new_mark;
    note.rotation = l->record.header.rotations.count[l->target - ROLE_KRSO];
    m.keyring_id = wire_array(l->keyring_id, ID_SIZE);
    m.role = l->target;
    m.attempt_id = wire_array(no_attempt, ID_SIZE);
    m.has_not_compared = m.not_compared = true;
    m.n_notes = 1;
    m.notes = &notes;
    admin_propose(r, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m, "saving the registration", on_saved);
}

static void assign(struct admin_request *r, const struct outcome *outcome)
{
    const struct registration *g = r->state;
    Ringkeep__Assign m = RINGKEEP__ASSIGN__INIT;
    (void)outcome;
    m.keyring_id = wire_array(g->login.keyring_id, ID_SIZE);
    m.spki_hash = wire_array(g->spki_hash, X509_SPKI_HASH);
    m.has_role = g->role != 0;
    m.role = g->role;
    admin_propose(r, RINGKEEP__COMMAND__OP_ASSIGN, &m, "saving the assignment", on_put);
}

static void on_login_key(struct admin_request *r, const struct core_reply *core)
{
    struct registration *g = r->state;
    if (core->section[CORE_OUT(CHALLENGE, login_key)].size == 0 ||
        core->section[CORE_OUT(CHALLENGE, identities)].size == 0) {
        admin_fail(r, ERR_SEALED, NULL);
        return;
    }
    if (buf_append(&g->login_key, core->section[CORE_OUT(CHALLENGE, login_key)], LIMIT_BLOB) !=
            ERR_OK ||
        buf_append(&g->identities, core->section[CORE_OUT(CHALLENGE, identities)], LIMIT_BLOB) !=
            ERR_OK) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    g->issued(r);
}

void registration_save(struct admin_request *r)
{
    struct registration *g = r->state;
    Ringkeep__ClientPut m = RINGKEEP__CLIENT_PUT__INIT;
    m.has_keeps_previous = g->succeeds;
    m.keeps_previous = g->keeps_previous;
    m.spki_hash = wire_array(g->spki_hash, X509_SPKI_HASH);
    m.name = wire_text(admin_argument(r, "name"));
    m.cert = wire_data(buf_bytes(&g->certificate));
    m.has_affinity = admin_argument(r, "affinity") != NULL;
    m.affinity = g->affinity;
    m.has_ca_generation = g->ca_generation != 0;
    m.ca_generation = g->ca_generation;
    if (!admin_is_root(r->who)) {
        m.creator = wire_text(r->who->account);
    }
    admin_propose(r, RINGKEEP__COMMAND__OP_CLIENT_PUT, &m, "saving the registration",
                  g->assigns ? assign : on_put);
}

static void ask_login_key(struct admin_request *r, admin_core_cb cb)
{
    const struct core_request q = {
        .command = CORE_CHALLENGE
    }; /* also returns login key and identities */
    admin_core(r, &q, "reading the login key", cb);
}

static void on_membership_updated(void *arg, enum err e, const struct core_reply *core)
{
    (void)e;
    (void)core;
    ask_login_key(arg, on_login_key);
}

static void on_first_login_key(struct admin_request *r, const struct core_reply *core)
{
    if (!task_update_membership(&r->task, core, on_membership_updated)) {
        on_login_key(r, core);
    }
}

static void on_issued(struct admin_request *r, const struct core_reply *core)
{
    struct registration *g = r->state;
    if (buf_append(&g->certificate, core->section[CORE_OUT(ISSUE, certificate)], LIMIT_BLOB) !=
        ERR_OK) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    ask_login_key(r, on_first_login_key);
}

void registration_issue(struct admin_request *r)
{
    struct registration *g = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!admin_view(r, &view, &row)) {
        return;
    }
    if (!admin_find_affinity(r, view, admin_argument(r, "affinity"), &g->affinity)) {
        return;
    }
    g->ca_generation = ca_of(row)->generation;
    const struct core_request q = { .command = CORE_ISSUE,
                                    .handle = r->handle,
                                    .number = KEYMGR_SYS_CLIENT,
                                    .section = { wire_bytes(row->ca_blob), wire_bytes(row->ca_cert),
                                                 buf_bytes(&g->spki),
                                                 bytes_of_text(admin_argument(r, "name")) } };
    admin_core(r, &q, "issuing the certificate", on_issued);
}

void registration_set_role(struct admin_request *r, unsigned role)
{
    struct registration *g = r->state;
    if (role != 0) {
        g->assigns = true;
        g->role = role;
    }
}

static void issue_for_keyring(struct admin_request *r)
{
    struct registration *g = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    const char *keyring = admin_argument(r, "keyring");
    unsigned role = 0;
    if (!admin_find_app_role(r, &role) || !admin_view(r, &view, NULL)) {
        return;
    }
    if (!admin_find_is_keyring(view, keyring != NULL ? keyring : admin_argument(r, "name"),
                               g->login.keyring_id)) {
        admin_fail(r, ERR_NOTFOUND,
                   "the application's keyring does not exist: first run ringkeep keyring create");
        return;
    }
    g->assigns = query_assigned(view, g->spki_hash, g->login.keyring_id) != ERR_OK;
    registration_set_role(r, role);
    admin_later(r, 0, registration_issue);
}

/* Reads the `spki` argument, which is DER in binary or hex, and computes its hash. */
static enum err take_spki(const struct admin_request *r, struct registration *g)
{
    struct bytes der;
    uint8_t binary[SPKI_MAX];
    const char *text = admin_argument(r, "spki");
    if (!admin_argument_data(r, "spki", &der)) {
        const size_t size = text == NULL ? 0 : strlen(text) / 2;
        if (size == 0 || size > sizeof binary || hex_to(text, binary, size) != ERR_OK) {
            return ERR_USAGE;
        }
        der = bytes_of(binary, size);
    }
    if (der.size == 0 || der.size > SPKI_MAX) {
        return ERR_USAGE;
    }
    x509_spki_hash(der, g->spki_hash);
    return buf_append(&g->spki, der, SPKI_MAX);
}

void registration_begin(struct admin_request *r, bool needs_key, admin_cb act)
{
    const char *name = admin_argument(r, "name");
    struct registration *g = admin_state(r, sizeof *g, drop_registration);
    if (g == NULL) {
        return;
    }
    if (name == NULL || name[0] == '\0' || strlen(name) > LIMIT_NAME) {
        admin_fail(r, ERR_USAGE, "the name must have 1 to 64 characters");
        return;
    }
    struct bytes der;
    const bool has_key = admin_argument(r, "spki") != NULL || admin_argument_data(r, "spki", &der);
    if ((needs_key || has_key) && take_spki(r, g) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "give the client's public key (SubjectPublicKeyInfo, DER)");
        return;
    }
    g->issued = registration_save;
    if (r->dry_run) {
        act(r);
        return;
    }
    admin_act(r, "po", ROLE_PO, act);
}

void admin_client_register(struct admin_request *r)
{
    registration_begin(r, true, registration_issue);
}

void admin_app_add(struct admin_request *r)
{
    registration_begin(r, true, issue_for_keyring);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of those who use the cluster: accounts and applications. */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "appliance/health/checklist/internal.h"
#include "appliance/periodic/periodic.h"
#include "appliance/periodic/stored_certs.h"
#include "base/shell_word.h"
#include "keyring/store/passwords.h"
#include "proto/account.h"
#include "proto/role.h"

#include <command.pb-c.h>

#define CHUNK 4096u /* assignments that are read before clients are served again */

/* -- accounts -- */

struct account_search {
    uint64_t now_s;
    bool found;
    char without_credential[LIMIT_ACCOUNT + 1];
};

static enum err note_account(void *arg, struct bytes name, const Ringkeep__AccountRow *row)
{
    struct account_search *s = arg;
    const enum account_role role = account_role_find(row->role);
    if (role != ACCOUNT_ADMIN && role != ACCOUNT_OPERATOR) {
        return ERR_OK;
    }
    for (size_t i = 0; i < row->n_keys; i++) {
        s->found = s->found || row->keys[i]->end_s == 0 || row->keys[i]->end_s > s->now_s;
    }
    (void)snprintf(s->without_credential, sizeof s->without_credential, "%.*s", (int)name.size,
                   (const char *)name.data);
    return ERR_OK;
}

void judge_accounts(const struct evidence *e, struct verdict *v)
{
    struct account_search s = { .now_s = clock_wall_s(e->a->clock) };
    v->incomplete = query_each_account(e->view, bytes_of(NULL, 0), note_account, &s) != ERR_OK;
    v->found = !s.found && !v->incomplete;
    if (v->found && s.without_credential[0] != '\0') {
        verdict_problem(v, "the account %s has no key and no valid token", s.without_credential);
        verdict_fix_word(v, "ringkeep account add-token ", s.without_credential);
    }
}

void judge_certificates(const struct evidence *e, struct verdict *v)
{
    const struct expiry_found *f = NULL;
    if (e->a->periodic != NULL) {
        f = periodic_expiry(e->a->periodic);
    }
    v->incomplete = f == NULL || !f->complete;
    if (f != NULL && f->clients > 0) {
        verdict_problem(v,
                        "client certificates expire within %u days (%u in all), first that of %s",
                        LIMIT_EXPIRING_DAYS, f->clients, f->first);
    }
    const struct kmip_expiry k = stored_certs_kmip(e->a->stored_certs);
    if (k.count > 0 && !v->found) {
        v->where = FIX_THERE;
        CHECK_APPEND(v->fix_on, "a gateway's machine");
        verdict_fix(v, "ringkeep app rotate %s --kmip", SHELL_WORD(k.first, "NAME"));
    }
    if (k.count > 0) {
        const char *separator = v->found ? "; " : "";
        verdict_problem(v,
                        "%scertificates of KMIP applications expire within %u days (%u in all), "
                        "first that of %s",
                        separator, LIMIT_EXPIRING_DAYS, k.count, k.first);
    }
}

/* -- assignments -- */

enum client_kind { CLIENT_APPLICATION, CLIENT_GATEWAY, CLIENT_IGNORED };

struct chunk {
    struct client_scan *scan;
    const struct store_view *view;
    unsigned rows;
    uint8_t client[DIGEST_SIZE]; /* of the last row; a client's assignments are adjacent */
    char name[LIMIT_NAME + 1];
    enum client_kind kind;
};

/* The cluster cannot see what program a client is, so it goes by the names that the manual and the
 * setup commands use. NAME.old is the previous key of NAME. */
static enum client_kind kind_of(const Ringkeep__ClientRow *client)
{
    static const char *const ignored[] = { "manager*", "*-officer", "gateway-*.old" };
    for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++) {
        if (client->revoked || fnmatch(ignored[i], client->name, 0) == 0) {
            return CLIENT_IGNORED;
        }
    }
    if (gateway_is_name(client->name)) {
        return CLIENT_GATEWAY;
    }
    return CLIENT_APPLICATION;
}

static enum err read_client(struct chunk *c, const uint8_t id[DIGEST_SIZE])
{
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    const enum err e = query_client(c->view, id, &client);
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT); /* which would end the scan as if it were complete */
    TRY(e);
    memcpy(c->client, id, sizeof c->client);
    (void)snprintf(c->name, sizeof c->name, "%s", client->name);
    c->kind = kind_of(client);
    if (c->kind == CLIENT_GATEWAY) {
        gateway_scan_client(&c->scan->gateways, id, client, c->scan->now_s);
    }
    return ERR_OK;
}

static enum err note_application(const struct chunk *c, const uint8_t *keyring_id, unsigned role)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    struct client_scan *s = c->scan;
    if (role > ROLE_KRCO || s->officers++ > 0) {
        return ERR_OK;
    }
    TRY(query_keyring(c->view, keyring_id, &keyring));
    (void)snprintf(s->first_client, sizeof s->first_client, "%s", c->name);
    (void)snprintf(s->first_keyring, sizeof s->first_keyring, "%s", keyring->label);
    s->first_is_unclear = role == 0;
    return ERR_OK;
}

static enum err note_assignment(void *arg, struct bytes key, const Ringkeep__AssignmentRow *row)
{
    struct chunk *c = arg;
    REQUIRE(key.size == DIGEST_SIZE + ID_SIZE, ERR_CORRUPT);
    const uint8_t *keyring_id = key.data + DIGEST_SIZE;
    if (++c->rows > CHUNK) {
        c->scan->next = rows_key_pair(key, bytes_of(NULL, 0));
        return ERR_NOTFOUND;
    }
    if (c->rows == 1 || memcmp(c->client, key.data, DIGEST_SIZE) != 0) {
        TRY(read_client(c, key.data));
    }
    if (c->kind == CLIENT_IGNORED ||
        rows_exist(c->view, STORE_KEYRINGS, bytes_of(keyring_id, ID_SIZE)) == ERR_NOTFOUND) {
        return ERR_OK;
    }
    if (c->kind == CLIENT_GATEWAY) {
        gateway_scan_keyring(&c->scan->gateways, c->client, keyring_id);
        return ERR_OK;
    }
    if (row->role != 0) {
        return note_application(c, keyring_id, row->role);
    }
    return note_application(c, keyring_id, passwords_weakest_role(row));
}

enum err client_scan_step(struct client_scan *s, const struct store_view *v, bool *ended)
{
    struct chunk c = { .scan = s, .view = v };
    const struct rows_key from = s->next;
    TRY(query_each_assignment_from(v, bytes_of(NULL, 0), rows_key_bytes(&from), note_assignment,
                                   &c));
    *ended = c.rows <= CHUNK;
    return ERR_OK;
}

void judge_app_roles(const struct evidence *e, struct verdict *v)
{
    const struct client_scan *s = e->clients;
    if (s->officers == 0) {
        return;
    }
    verdict_problem(v, "the client %s %s the officer of keyring %s, who can destroy keys",
                    s->first_client, s->first_is_unclear ? "may be" : "is", s->first_keyring);
    if (s->officers > 1) {
        verdict_problem(v, " (%u such assignments in all)", s->officers);
    }
    verdict_problem(v, ": give its application a new client, remove the old one with 'ringkeep "
                       "app remove', and change the officer's password (an officer's own client "
                       "needs a name that begins with manager)");
    verdict_fix_word(v, "ringkeep app add NAME --keyring ", s->first_keyring);
    verdict_fix(v, " --officer-file FILE");
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `ca rotate status`. Records are sealed, so the core examines each for exposed secrets. */
#include "appliance/ca/survey.h"

#include <stdio.h>

#include "appliance/command/handlers.h"
#include "appliance/task/membership.h"
#include "base/crypt/digest.h"
#include "keyring/store/rollover.h"
#include "proto/history.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

static void drop_order(void *state)
{
    struct ca_order *o = state;
    rows_scope(&o->cluster);
    o->cluster = NULL;
    buf_drop(&o->keyrings);
}

struct ca_order *ca_order_read(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct ca_order *o;
    if (r->state != NULL) {
        o = r->state;
    } else {
        o = admin_state(r, sizeof *o, drop_order);
    }
    if (o == NULL) {
        return NULL;
    }
    drop_order(o);
    if (admin_view(r, &view, &o->cluster)) {
        return o;
    }
    return NULL;
}

static void put_row(struct admin_request *r, const char *name, const char *what, const char *how)
{
    admin_row_begin(r);
    admin_text(r, "name", name);
    admin_text(r, "replace", what);
    admin_text(r, "with", how);
    admin_row_end(r);
}

static enum err add_client(void *arg, struct bytes key, const Ringkeep__ClientRow *client)
{
    struct admin_request *r = arg;
    struct ca_order *o = r->state;
    (void)key;
    if (admin_ca_client_waits(o->cluster, client) && o->clients++ < LIMIT_CA_ROWS && o->lists) {
        put_row(r, client->name, "client certificate",
                ca_of(o->cluster)->phase == CA_OVERLAP ? "client renew, or client trust"
                                                       : "client trust");
    }
    return ERR_OK;
}

static void add_secret(struct admin_request *r, const char *what, const char *how)
{
    struct ca_order *o = r->state;
    if (o->secrets++ < LIMIT_CA_ROWS && o->lists) {
        put_row(r, o->name, what, o->deleted ? "keyring undelete first, or destroy it" : how);
    }
}

static void add_secrets(struct admin_request *r, const struct core_reply *core)
{
    const struct bytes labels = core->section[CORE_OUT(CA_EXPOSED, domains)];
    char what[LIMIT_LABEL + 32], how[48];
    for (unsigned role = ROLE_PO; role <= ROLE_CU; role++) {
        if ((core->number >> role & 1) != 0) {
            (void)snprintf(what, sizeof what, "%s password", role_name(role));
            (void)snprintf(how, sizeof how, "keyring password --role %s", role_name(role));
            add_secret(r, what, role <= ROLE_CO ? what : how);
        }
    }
    for (size_t at = 0; at + LIMIT_LABEL <= labels.size; at += LIMIT_LABEL) {
        (void)snprintf(what, sizeof what, "domain %.*s", (int)LIMIT_LABEL,
                       (const char *)labels.data + at);
        add_secret(r, what, "domain remove, new, add");
    }
    if ((core->number & CA_EXPOSED_MASKING_KEY) != 0) {
        add_secret(r, "masking key", "keyring rollover start, end");
    }
}

/* Loads the next queued keyring that still exists. Leaves k->row NULL if none remains. */
static enum err next_keyring(struct admin_request *r, struct rollover_keyring *k)
{
    struct ca_order *o = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->a->store, &view));
    while (k->row == NULL && o->keyrings.size > 0) {
        o->keyrings.size -= ID_SIZE;
        const enum err e =
            rollover_keyring_get(view, bytes_of(o->keyrings.data + o->keyrings.size, ID_SIZE), k);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    return ERR_OK;
}

static void on_exposed(struct admin_request *r, const struct core_reply *core)
{
    struct ca_order *o = r->state;
    ROLLOVER_KEYRING_SCOPED k = { 0 };
    struct core_request q = { .command = CORE_CA_EXPOSED };
    add_secrets(r, core);
    const enum err e = next_keyring(r, &k);
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
    } else if (k.row == NULL) {
        o->done(r);
    } else {
        (void)snprintf(o->name, sizeof o->name, "%s", k.row->label);
        o->deleted = k.deleted != NULL;
        q.section[CORE_IN(CA_EXPOSED, record)] = wire_bytes(k.row->record);
        admin_core(r, &q, "listing a keyring's exposed secrets", on_exposed);
    }
}

static enum err add_keyring(void *arg, struct bytes key, const Ringkeep__KeyringRow *k)
{
    (void)k;
    return buf_append(arg, key, (size_t)2 * LIMIT_KEYRINGS * ID_SIZE);
}

static enum err read_store(struct admin_request *r, struct ca_order *o)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->a->store, &view));
    TRY(query_each_client(view, bytes_of(NULL, 0), add_client, r));
    return rollover_each_keyring(view, add_keyring, &o->keyrings);
}

void ca_survey(struct admin_request *r, bool lists, admin_cb done)
{
    struct ca_order *o = ca_order_read(r);
    if (o == NULL) {
        return;
    }
    *o = (struct ca_order){
        .cluster = o->cluster, .done = done, .lists = lists, .name = "(cluster)"
    };
    const struct core_request q = { .command = CORE_CA_EXPOSED,
                                    .section = { wire_bytes(o->cluster->cluster_record) } };
    const enum err e = read_store(r, o);
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
    } else if (ca_of(o->cluster)->phase == CA_FOR_CAUSE) {
        admin_core(r, &q, "listing the exposed secrets", on_exposed);
    } else {
        done(r);
    }
}

static void put_summary(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    const struct ca_order *o = r->state;
    const Ringkeep__CaRow *ca = ca_of(o->cluster);
    const struct bytes der = ca_certificate(o->cluster, 0);
    const char *idle = ca->generation == 0 ? "none" : "ended";
    const char *open = ca->phase == CA_OVERLAP ? "overlap" : "for cause";
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&der, 1, hash);
    admin_text(r, "phase", ca->phase == CA_IDLE ? idle : open);
    admin_hex(r, "ca_fingerprint", bytes_of(hash, sizeof hash));
    if (e == ERR_OK &&
        history_fingerprint(der, core->section[CORE_OUT(CHALLENGE, login_key)],
                            core->section[CORE_OUT(CHALLENGE, identities)], hash) == ERR_OK) {
        admin_hex(r, "trust_fingerprint", bytes_of(hash, sizeof hash));
    }
    admin_number(r, "clients_waiting", o->clients);
    if (ca->phase == CA_FOR_CAUSE) {
        admin_number(r, "secrets_waiting", o->secrets);
    } else if (ca->phase == CA_OVERLAP) {
        admin_number(r, "may_end_in_s", admin_ca_overlap_left_s(r->a, o->cluster));
    }
    if (o->clients > LIMIT_CA_ROWS || o->secrets > LIMIT_CA_ROWS) {
        admin_text(r, "next", "the list is truncated: run this again when these are replaced");
    }
    admin_ca_put_next(r);
    admin_done(r);
}

static const struct core_request identities = { .command = CORE_CHALLENGE };

static void on_membership_updated(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    (void)e;
    (void)core;
    task_core(&r->task, &identities, put_summary);
}

static void on_identities(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    if (e != ERR_OK || !task_update_membership(&r->task, core, on_membership_updated)) {
        put_summary(r, e, core);
    }
}

static void ask_identities(struct admin_request *r)
{
    task_core(&r->task, &identities, on_identities);
}

void ca_report(struct admin_request *r)
{
    ca_survey(r, true, ask_identities);
}

void admin_ca_status(struct admin_request *r)
{
    admin_read_barrier(r, ca_report);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* A certificate of a retired CA is good for one thing: a hello, which returns a new certificate for
 * the same registered key. */
#include "appliance/request/ca.h"

#include "base/crypt/x509_chain.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "appliance/task/wire.h"

#define MINOR_OF_CA 4u

struct rows {
    Ringkeep__ClusterRow *cluster;
    Ringkeep__ClientRow *client;
    request_ca_cb answer;
};

static void drop_rows(void *state)
{
    struct rows *x = state;
    rows_scope(&x->cluster);
    rows_scope(&x->client);
}

static enum err read_rows(const struct request *r, struct rows *x)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->a->store, &view));
    TRY(query_cluster(view, &x->cluster));
    return query_client(view, r->client->spki_hash, &x->client);
}

/* NULL: the request has ended. */
static struct rows *open_rows(struct request *r)
{
    struct rows *x = request_state(r, sizeof *x, drop_rows);
    const enum err e = x != NULL ? read_rows(r, x) : ERR_OK;
    if (e != ERR_OK) {
        request_fail(r, e);
        return NULL;
    }
    return x;
}

enum err request_ca_admit(struct client *c, const struct store_view *view)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    BUF_SCOPED der = { 0 };
    const enum err e = query_cluster(view, &row);
    if (e != ERR_OK || row->ca == NULL) {
        return e == ERR_NOTFOUND ? ERR_OK : e;
    }
    TRY(server_peer_certificate(c->conn, &der));
    if (x509_cert_signed_by(buf_bytes(&der), ca_certificate(row, 0))) {
        c->ca_generation = row->ca->generation;
    } else {
        c->ca_retired = row->ca->phase != CA_OVERLAP ||
                        !x509_cert_signed_by(buf_bytes(&der), ca_certificate(row, 1));
    }
    return ERR_OK;
}

struct core_request request_ca_renewal(const Ringkeep__ClusterRow *cluster,
                                       const Ringkeep__ClientRow *client)
{
    struct core_request q = { .command = CORE_ISSUE,
                              .number = KEYMGR_SYS_CLIENT,
                              .section = { wire_bytes(cluster->ca_blob),
                                           wire_bytes(cluster->ca_cert) } };
    q.section[CORE_IN(ISSUE, certificate)] = wire_bytes(client->cert);
    if (cluster->ca != NULL) {
        q.section[CORE_IN(ISSUE, issuer)] = ca_issuer(cluster, wire_bytes(client->cert));
    }
    return q;
}

static void tell(struct request *r, struct bytes certificate)
{
    const struct rows *x = r->state;
    Ringkeep__CaNews news = RINGKEEP__CA_NEWS__INIT;
    news.ca = x->cluster->ca_cert;
    news.link = ca_of(x->cluster)->link;
    news.certificate = wire_data(certificate);
    news.installed = x->client->ca_generation == ca_of(x->cluster)->generation;
    news.retired = r->client->ca_retired;
    x->answer(r, &news);
}

/* During an overlap, a failure only postpones the renewal. */
static void on_issued(struct request *r, enum err e, const struct core_reply *core)
{
    if (e != ERR_OK && r->client->ca_retired) {
        request_fail(r, e);
        return;
    }
    tell(r, e == ERR_OK ? core->section[CORE_OUT(ISSUE, certificate)] : bytes_of(NULL, 0));
}

void request_ca_hello(struct request *r, request_ca_cb answer)
{
    if (r->client->minor < MINOR_OF_CA || (r->a->ca_stage == 0 && !r->client->ca_retired)) {
        answer(r, NULL);
        return;
    }
    struct rows *x = open_rows(r);
    if (x == NULL) {
        return;
    }
    x->answer = answer;
    if (r->a->ca_stage != ca_stage(x->cluster) && !r->client->ca_retired) {
        answer(r, NULL); /* this listener may not accept the new certificate yet */
    } else if (r->client->ca_generation == ca_of(x->cluster)->generation) {
        tell(r, bytes_of(NULL, 0));
    } else {
        const struct core_request q = request_ca_renewal(x->cluster, x->client);
        request_core(r, &q, on_issued);
    }
}

static void on_recorded(struct request *r, enum err e, const struct outcome *outcome)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    (void)outcome;
    if (e != ERR_OK) {
        request_fail(r, e);
        return;
    }
    request_reply(r, &reply);
}

void request_ca_installed(struct request *r, struct bytes certificate)
{
    Ringkeep__ClientPut m = RINGKEEP__CLIENT_PUT__INIT;
    const struct rows *x = open_rows(r);
    if (x == NULL) {
        return;
    }
    m.has_ca_generation = 1;
    m.ca_generation = ca_of(x->cluster)->generation;
    m.spki_hash = wire_array(r->client->spki_hash, X509_SPKI_HASH);
    m.name = x->client->name;
    m.cert = wire_data(certificate);
    if (!x509_cert_signed_by(certificate, ca_certificate(x->cluster, 0)) ||
        !x509_cert_same_key(certificate, wire_bytes(x->client->cert))) {
        request_fail(r, ERR_REFUSED);
    } else if (x->client->ca_generation == m.ca_generation) {
        on_recorded(r, ERR_OK, NULL);
    } else {
        request_propose(r, NULL, RINGKEEP__COMMAND__OP_CLIENT_PUT, &m, on_recorded);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Moves clients to a new CA. A certificate from a retired CA permits only a hello, which returns a
 * new certificate for the same registered key. */
#include "appliance/request/ca.h"

#include "appliance/task/membership.h"
#include "base/clock.h"
#include "base/crypt/x509_chain.h"
#include "proto/envelope.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

struct rows {
    Ringkeep__ClusterRow *cluster;
    Ringkeep__ClientRow *client;
    request_ca_cb answer;
    bool has_news, membership_updated;
    struct buf certificate;
};

static void drop_rows(void *state)
{
    struct rows *x = state;
    rows_scope(&x->cluster);
    rows_scope(&x->client);
    buf_drop(&x->certificate);
}

static enum err read_rows(const struct request *r, struct rows *x)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->a->store, &view));
    TRY(query_cluster(view, &x->cluster));
    return query_client(view, r->client->spki_hash, &x->client);
}

/* Loads the cluster and client rows as the request's state. On error, fails it and returns NULL. */
static struct rows *open_rows(struct request *r)
{
    struct rows *x = request_state(r, sizeof *x, drop_rows);
    enum err e = ERR_OK;
    if (x != NULL) {
        e = read_rows(r, x);
    }
    if (!request_require(r, e)) {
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
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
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

void request_ca_renew(struct request *r,
                      const Ringkeep__ClusterRow *cluster,
                      const Ringkeep__ClientRow *client,
                      request_core_cb done)
{
    BUF_SCOPED presented = { 0 };
    struct bytes old = wire_bytes(client->cert);
    /* The listed certificate may be that of an abandoned copy of the client's directory. */
    if (!x509_cert_is_current(old, clock_wall_s(r->a->clock)) && server_live(r->client->conn) &&
        server_peer_certificate(r->client->conn, &presented) == ERR_OK) {
        old = buf_bytes(&presented);
    }
    struct core_request q = { .command = CORE_ISSUE,
                              .number = KEYMGR_SYS_CLIENT,
                              .section = { wire_bytes(cluster->ca_blob),
                                           wire_bytes(cluster->ca_cert) } };
    q.section[CORE_IN(ISSUE, certificate)] = old;
    if (cluster->ca != NULL) {
        q.section[CORE_IN(ISSUE, issuer)] = ca_issuer(cluster, old);
    }
    request_core(r, &q, done);
}

static bool is_installed(const struct rows *x)
{
    return x->client->ca_generation == ca_of(x->cluster)->generation;
}

static void send_answer(struct request *r, Ringkeep__Lineage *trust)
{
    const struct rows *x = r->state;
    Ringkeep__CaNews news = RINGKEEP__CA_NEWS__INIT;
    news.ca = x->cluster->ca_cert;
    news.link = ca_of(x->cluster)->link;
    news.certificate = wire_data(buf_bytes(&x->certificate));
    news.installed = is_installed(x);
    news.retired = r->client->ca_retired;
    x->answer(r, x->has_news ? &news : NULL, trust);
}

static enum err add_login_key(void *arg, struct bytes key, const Ringkeep__MemberRow *member)
{
    (void)key;
    return buf_append(arg, wire_bytes(member->login_key),
                      (size_t)LIMIT_MEMBERS * ENVELOPE_LOGIN_KEY);
}

static enum err read_login_keys(const struct request *r, struct buf *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->a->store, &view));
    return query_each_member(view, bytes_of(NULL, 0), add_login_key, out);
}

static void on_membership_updated(void *arg, enum err e, const struct core_reply *core);

static void on_identities(struct request *r, enum err e, const struct core_reply *core)
{
    const struct rows *x = r->state;
    Ringkeep__Lineage trust = RINGKEEP__LINEAGE__INIT;
    BUF_SCOPED login_keys = { 0 };
    if (e != ERR_OK || core->section[CORE_OUT(CHALLENGE, login_key)].size == 0 ||
        read_login_keys(r, &login_keys) != ERR_OK) {
        send_answer(r, NULL);
        return;
    }
    if (!x->membership_updated && task_update_membership(&r->task, core, on_membership_updated)) {
        return;
    }
    trust.ca = x->cluster->ca_cert;
    trust.login_key = wire_data(core->section[CORE_OUT(CHALLENGE, login_key)]);
    trust.identities = wire_data(core->section[CORE_OUT(CHALLENGE, identities)]);
    trust.history = x->cluster->history;
    trust.successors = x->cluster->successors;
    trust.login_keys = wire_data(buf_bytes(&login_keys));
    send_answer(r, &trust);
}

static void answer_with_trust(struct request *r)
{
    static const struct core_request q = { .command = CORE_CHALLENGE };
    const struct rows *x = r->state;
    const Ringkeep__Hello *hello = r->message;
    const bool rotating =
        x->has_news && (!is_installed(x) || ca_of(x->cluster)->phase == CA_OVERLAP);
    if (hello->trust || rotating) {
        request_core(r, &q, on_identities);
    } else {
        send_answer(r, NULL);
    }
}

static void on_membership_updated(void *arg, enum err e, const struct core_reply *core)
{
    struct request *r = arg;
    struct rows *x = r->state;
    (void)e;
    (void)core;
    x->membership_updated = true;
    answer_with_trust(r);
}

/* During an overlap, a failure only postpones the renewal. */
static void on_issued(struct request *r, enum err e, const struct core_reply *core)
{
    struct rows *x = r->state;
    if (e == ERR_OK) {
        e = buf_append(&x->certificate, core->section[CORE_OUT(ISSUE, certificate)], LIMIT_BLOB);
    }
    if (e != ERR_OK && r->client->ca_retired) {
        request_fail(r, e);
        return;
    }
    answer_with_trust(r);
}

void request_ca_hello(struct request *r, request_ca_cb answer)
{
    const Ringkeep__Hello *hello = r->message;
    const bool rotated = r->a->ca_stage != 0 || r->client->ca_retired;
    if (!rotated && !hello->trust) {
        answer(r, NULL, NULL);
        return;
    }
    struct rows *x = open_rows(r);
    if (x == NULL) {
        return;
    }
    x->answer = answer;
    /* A listener that is behind the store may not accept the new certificate yet. */
    x->has_news = rotated && (r->a->ca_stage == ca_stage(x->cluster) || r->client->ca_retired);
    if (!x->has_news || r->client->ca_generation == ca_of(x->cluster)->generation) {
        answer_with_trust(r);
    } else {
        request_ca_renew(r, x->cluster, x->client, on_issued);
    }
}

static void on_recorded(struct request *r, enum err e, const struct outcome *outcome)
{
    (void)outcome;
    request_reply_empty(r, e, NULL);
}

/* Whether the current CA has issued the certificate for this client's key. */
static bool is_own(const struct rows *x, struct bytes certificate)
{
    return x509_cert_signed_by(certificate, ca_certificate(x->cluster, 0)) &&
           x509_cert_same_key(certificate, wire_bytes(x->client->cert));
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
    if (certificate.size == 0 && ca_of(x->cluster)->phase == CA_OVERLAP) {
        m.ca_generation--; /* an empty certificate retracts the client's earlier confirmation */
        certificate = wire_bytes(x->client->cert);
    }
    m.spki_hash = wire_array(r->client->spki_hash, X509_SPKI_HASH);
    m.name = x->client->name;
    m.cert = wire_data(certificate);
    if (!is_own(x, certificate)) {
        request_fail(r, ERR_REFUSED);
    } else if (x->client->ca_generation == m.ca_generation) {
        on_recorded(r, ERR_OK, NULL);
    } else {
        request_propose(r, NULL, RINGKEEP__COMMAND__OP_CLIENT_PUT, &m, on_recorded);
    }
}

/* Copies of a client's directory can hold different certificates. The one that ends first is
 * listed, so that its alert fires. A later one replaces it only near its end: the copy may have
 * been updated, and otherwise reports again. */
static bool replaces_listed(struct bytes stuck, struct bytes listed, uint64_t now_s)
{
    const int64_t near_s = 2 * DAY_S * LIMIT_EXPIRING_DAYS;
    int64_t stuck_s = 0, listed_s = 0;
    return x509_cert_peek_remaining_s(stuck, now_s, &stuck_s) == ERR_OK &&
           x509_cert_peek_remaining_s(listed, now_s, &listed_s) == ERR_OK &&
           (stuck_s < listed_s || (listed_s < near_s && stuck_s >= near_s));
}

void request_ca_stuck(struct request *r, struct bytes certificate)
{
    Ringkeep__ClientPut m = RINGKEEP__CLIENT_PUT__INIT;
    const struct rows *x = open_rows(r);
    if (x == NULL) {
        return;
    }
    m.spki_hash = wire_array(r->client->spki_hash, X509_SPKI_HASH);
    m.name = x->client->name;
    m.cert = wire_data(certificate);
    if (!replaces_listed(certificate, wire_bytes(x->client->cert), clock_wall_s(r->a->clock))) {
        on_recorded(r, ERR_OK, NULL);
    } else if (!is_own(x, certificate)) {
        request_fail(r, ERR_REFUSED);
    } else {
        request_propose(r, NULL, RINGKEEP__COMMAND__OP_CLIENT_PUT, &m, on_recorded);
    }
}

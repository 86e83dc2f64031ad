/* SPDX-License-Identifier: Apache-2.0 */
/* Processes that share a directory take turns through a lock on the key file. One renews, and the
 * others load its certificate (client/link/trust.h). */
#include "client/link/renewal.h"

#include <errno.h>
#include <fcntl.h>

#include "base/clock.h"
#include "base/crypt/x509_chain.h"
#include "base/file.h"
#include "base/os/os.h"
#include "base/syserr.h"
#include "client.pb-c.h"
#include "client/base/owned_file.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/link/virtual.h"
#include "proto/wire.h"

void client_renewal_tick(struct client_renewal *n, uint64_t now_s)
{
    if (now_s < n->checked_s || now_s - n->checked_s >= LIMIT_RENEW_CHECK_S) {
        n->checked_s = now_s;
        n->check_due = true;
    }
}

/* A short-lived certificate is due at half its life, but at most daily. */
static bool is_due(struct bytes der, uint64_t now_s)
{
    int64_t age_s = 0, left_s = 0;
    return x509_cert_since_s(der, now_s, &age_s) == ERR_OK && age_s >= DAY_S &&
           x509_cert_peek_remaining_s(der, now_s, &left_s) == ERR_OK &&
           (age_s >= LIMIT_RENEW_AGE_DAYS * DAY_S || age_s >= left_s);
}

enum err client_renewal_probe(const struct ringkeep_client *c)
{
    BUF_SCOPED own = { 0 };
    TRY(client_trust_read_own(c, &own));
    return owned_file_save(c->config.certificate, buf_bytes(&own), 0644, OWNED_TRIAL);
}

static enum err install(const struct ringkeep_client *c, struct bytes fresh)
{
    BUF_SCOPED own = { 0 }, ca = { 0 };
    TRY(x509_cert_read(c->config.ca, &ca));
    TRY(client_trust_read_own(c, &own));
    REQUIRE(x509_cert_signed_by(fresh, buf_bytes(&ca)) &&
                x509_cert_same_key(fresh, buf_bytes(&own)),
            ERR_IDENTITY);
    return owned_file_certificate(c->config.certificate, fresh);
}

static enum err renew(struct ringkeep_client *c, uint64_t now_s)
{
    BUF_SCOPED own = { 0 };
    Ringkeep__Renew m = RINGKEEP__RENEW__INIT;
    struct client_request r = { .type = FRAME_RENEW, .message = &m, .timeout_ms = LIMIT_RENEW_MS };
    TRY(client_trust_read_own(c, &own));
    if (!is_due(buf_bytes(&own), now_s)) {
        return ERR_OK;
    }
    TRY(client_renewal_probe(c));
    GROUP_TIMEOUT(0);
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK) {
        e = install(c, wire_bytes(r.reply->data));
    }
    message_drop(&r.arena);
    return e;
}

static enum err renew_in_turn(struct ringkeep_client *c, uint64_t now_s)
{
    FD_SCOPED lock = open(c->config.key, O_RDONLY | O_CLOEXEC);
    REQUIRE(lock >= 0, syserr("open %s", c->config.key));
    /* On a file system without locks, two renewals do no harm. */
    if (!os_file_try_lock(lock) && errno == EAGAIN) {
        return ERR_OK;
    }
    const enum err e = renew(c, now_s);
    os_file_unlock(lock); /* a child that was forked meanwhile shares the descriptor */
    return e;
}

static void report_stuck(struct ringkeep_client *c)
{
    Ringkeep__Renew m = RINGKEEP__RENEW__INIT;
    struct client_conn *best = NULL;
    m.has_stuck = 1;
    m.stuck = wire_data(buf_bytes(&c->trust.certificate));
    for (struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        if (conn->ready && !conn->broken && !conn->retired &&
            (best == NULL || conn->heard_ms > best->heard_ms)) {
            best = conn;
        }
    }
    if (best != NULL && client_mux_send_detached(c, best, FRAME_RENEW, &m, NULL) == ERR_OK) {
        client_mux_flush(c);
    }
}

void client_renewal_check(struct ringkeep_client *c)
{
    const uint64_t now_s = c->renewal.checked_s + (uint64_t)c->renewal.skew_s;
    c->renewal.check_due = false;
    if (c->read_only) {
        return;
    }
    bool stuck = client_trust_reload(c) != ERR_OK || owned_file_access(c->config.certificate) != 0;
    if (!stuck && is_due(buf_bytes(&c->trust.certificate), now_s)) {
        client_unlock(c);
        const enum err e = renew_in_turn(c, now_s);
        client_debug("renewing %s: %s", c->config.certificate,
                     e == ERR_OK ? "done" : syserr_text(e));
        client_text_clear(); /* the caller's own request has succeeded */
        client_lock(c);
        stuck = client_trust_reload(c) != ERR_OK || e != ERR_OK;
    }
    if (stuck) {
        report_stuck(c);
    }
    syserr_clear();
}

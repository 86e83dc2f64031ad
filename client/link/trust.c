/* SPDX-License-Identifier: Apache-2.0 */
/* A new CA is accepted only with a link from the first one in ca.crt, which no daemon can obtain
 * without the PO. ca.crt is written first, so the files work together after a crash. */
#include "client/link/trust.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/crypt/x509_chain.h"
#include "base/file.h"
#include "base/os/os.h"
#include "base/syserr.h"
#include "client.pb-c.h"
#include "client/base/owned_file.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/link/lineage.h"

static uint64_t stamp(const struct client_config *f)
{
    return os_file_stamp(f->ca) + os_file_stamp(f->certificate);
}

void client_trust_init(struct ringkeep_client *c)
{
    c->trust.stamp = stamp(&c->config);
}

void client_trust_drop(struct client_trust *t)
{
    tls_context_close(t->current);
    tls_context_close(t->next);
    buf_drop(&t->certificate);
}

enum err client_trust_copy(struct ringkeep_client *c, const struct ringkeep_client *from)
{
    const struct client_trust *t = &from->trust;
    const struct tls_context *newest = t->next != NULL ? t->next : t->current;
    c->trust.stamp = t->stamp;
    memcpy(c->spki_hash, from->spki_hash, sizeof c->spki_hash);
    TRY(buf_append(&c->trust.certificate, buf_bytes(&t->certificate), t->certificate.size));
    return tls_context_share(newest != NULL ? newest : from->tls, &c->tls);
}

enum err client_trust_read_own(const struct ringkeep_client *c, struct buf *der)
{
    uint8_t hash[X509_SPKI_HASH];
    TRY(x509_cert_read(c->config.certificate, der));
    TRY(x509_cert_spki_hash(buf_bytes(der), hash));
    REQUIRE(memcmp(hash, c->spki_hash, sizeof hash) == 0, ERR_IDENTITY);
    return ERR_OK;
}

enum err client_trust_reload(struct ringkeep_client *c)
{
    const struct tls_options options = { .trust = TLS_TRUST_CA,
                                         .cert_path = c->config.certificate,
                                         .key_path = c->config.key,
                                         .ca_path = c->config.ca,
                                         .resumption = true };
    const uint64_t now = stamp(&c->config);
    struct tls_context *context = NULL;
    BUF_SCOPED own = { 0 };
    if (now == c->trust.stamp) {
        return ERR_OK;
    }
    TRY(client_trust_read_own(c, &own));
    TRY(tls_context_open(&options, &context));
    tls_context_close(c->trust.next);
    c->trust.next = context;
    c->trust.stamp = now;
    const struct buf old = c->trust.certificate;
    c->trust.certificate = own;
    own = old;
    return ERR_OK;
}

struct tls_context *client_trust_context(struct ringkeep_client *c)
{
    struct client_trust *t = &c->trust;
    (void)client_trust_reload(c); /* on failure, the previous context stays in use */
    bool swaps = t->next != NULL;
    for (unsigned i = 0; i < CLIENT_MEMBERS; i++) {
        swaps = swaps && !c->mux.dialing[i];
    }
    if (swaps) {
        tls_context_close(t->current);
        t->current = t->next;
        t->next = NULL;
        t->swaps++;
    }
    if (t->current != NULL) {
        return t->current;
    }
    return c->tls;
}

void client_trust_advise(const struct client_trust *t)
{
    char last[128];
    if (t->other_ca) {
        (void)snprintf(last, sizeof last, "%.127s", client_text_get());
        client_text_set(
            "%s; a member has an unknown CA: if it was replaced, run ringkeep client trust", last);
    }
}

/* Closes the file before it returns, because Windows cannot replace an open file. */
static bool file_holds(const char *path, struct bytes content)
{
    BUF_SCOPED old = { 0 };
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && buf_read(&old, fd, content.size + 1) == ERR_OK &&
           bytes_equal(buf_bytes(&old), content);
}

/* Writes ca.crt, unless it already holds just these certificates. */
static enum err write_ca(const char *path, const struct bytes *der, size_t count)
{
    BUF_SCOPED pem = { 0 };
    for (size_t i = 0; i < count; i++) {
        TRY(x509_cert_pem(der[i], &pem));
    }
    if (file_holds(path, buf_bytes(&pem))) {
        return ERR_OK;
    }
    return owned_file_save(path, buf_bytes(&pem), 0644, 0);
}

static enum err store_ca(const struct client_config *f, const Ringkeep__CaNews *news)
{
    BUF_SCOPED first = { 0 };
    TRY(x509_cert_read(f->ca, &first));
    const struct bytes both[] = { wire_bytes(news->ca), buf_bytes(&first) };
    if (bytes_equal(both[0], both[1])) {
        if (news->link.len == 0 && write_ca(f->ca, both, 1) != ERR_OK) {
            client_debug("%s: cannot remove the previous CA", f->ca);
        }
        return ERR_OK;
    }
    REQUIRE(x509_cert_links(wire_bytes(news->link), both[1], both[0]), ERR_IDENTITY);
    return write_ca(f->ca, both, 2);
}

/* Saves the new CA and client certificate. A lock on the key file excludes other processes. */
static enum err store(const struct client_config *f, const Ringkeep__CaNews *news, struct buf *own)
{
    const struct bytes ca = wire_bytes(news->ca), fresh = wire_bytes(news->certificate);
    FD_SCOPED lock = open(f->key, O_RDONLY | O_CLOEXEC);
    if (lock < 0 || !os_file_try_lock(lock)) {
        return syserr("lock %s", f->key);
    }
    TRY(store_ca(f, news));
    TRY(x509_cert_read(f->certificate, own));
    if ((news->installed && fresh.size == 0) || x509_cert_signed_by(buf_bytes(own), ca)) {
        return ERR_OK;
    }
    if (!x509_cert_signed_by(fresh, ca) || !x509_cert_same_key(fresh, buf_bytes(own))) {
        return ERR_IDENTITY;
    }
    TRY(owned_file_certificate(f->certificate, fresh));
    return x509_cert_read(f->certificate, own);
}

/* Each core goes on using the old ticket key for LIMIT_CA_SPREAD_S by its own clock, which may be
 * slow. During the overlap, tickets are therefore renewed at doubling intervals. */
uint64_t client_trust_refresh_at(const struct client_trust *t, uint64_t got_ms)
{
    if (t->overlap_ms == 0) {
        return got_ms + CLIENT_REFRESH_MS;
    }
    const uint64_t interval_ms = MAX(got_ms - t->overlap_ms, UINT64_C(1000) * LIMIT_CA_SPREAD_S);
    return got_ms + MIN(interval_ms, CLIENT_REFRESH_MS);
}

/* Schedules an early refresh of all tickets, for when the cores use the new ticket key. */
static void begin_overlap(struct ringkeep_client *c)
{
    c->trust.overlap_ms = MAX(clock_boot_ms(clock_system()), 1);
    const uint64_t at_ms = client_trust_refresh_at(&c->trust, c->trust.overlap_ms);
    for (struct client_keyring *k = c->keyrings; k != NULL; k = k->next) {
        if (k->login.refresh_at_ms >= at_ms) {
            k->login.refresh_at_ms = at_ms;
        }
    }
}

/* Tells the cluster whether this client has the new CA and can accept the next login key. Until
 * then, the cluster lists the client as waiting. */
static enum err report(struct ringkeep_client *c,
                       struct client_conn *conn,
                       const Ringkeep__Reply *hello,
                       struct bytes certificate)
{
    Ringkeep__Renew m = RINGKEEP__RENEW__INIT;
    const bool installed = hello->ca->installed;
    const bool ready =
        hello->trust != NULL ? client_lineage_holds(c, hello, !installed) : installed;
    m.has_installed = 1;
    m.installed = wire_array(certificate.data, ready ? certificate.size : 0);
    if (ready == installed) {
        return ERR_OK;
    }
    return client_mux_send_detached(c, conn, FRAME_RENEW, &m, NULL);
}

enum err client_trust_follow(struct ringkeep_client *c,
                             struct client_conn *conn,
                             const Ringkeep__Reply *hello)
{
    const Ringkeep__CaNews *news = hello->ca;
    BUF_SCOPED own = { 0 };
    if (news->link.len == 0) {
        c->trust.overlap_ms = 0;
    } else if (c->trust.overlap_ms == 0) {
        begin_overlap(c);
    }
    c->trust.rotated = true;
    enum err e = store(&c->config, news, &own);
    if (e == ERR_OK) {
        e = client_trust_reload(c);
    }
    if (e != ERR_OK) {
        client_debug("cannot follow the rotation of the CA: %s", syserr_text(e));
    }
    if (news->retired) {
        (void)snprintf(conn->why, sizeof conn->why,
                       "this client's certificate is from a retired CA; as the owner of its "
                       "directory, run: ringkeep client trust FINGERPRINT");
        /* if renewed, reconnecting will work */
        if (e == ERR_OK) {
            return ERR_UNREACHABLE;
        }
        return ERR_IDENTITY;
    }
    if (e != ERR_OK) {
        return ERR_OK;
    }
    return report(c, conn, hello, buf_bytes(&own));
}

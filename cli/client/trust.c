/* SPDX-License-Identifier: Apache-2.0 */
/* `client trust`: installs the CA with a given fingerprint, and a client certificate from that CA.
 * A trust fingerprint also installs the login key and the member list. The CA's fingerprint does
 * not suffice for these, because a removed member may have the CA's key. The members are not
 * authenticated yet, so they are sent nothing but a hello. */
#include <string.h>

#include "base/crypt/digest.h"
#include "base/crypt/x509_chain.h"
#include "base/syserr.h"
#include "client.pb-c.h"
#include "client/base/owned_file.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "cli/internal.h"
#include "client/link/lineage.h"
#include "client/link/pins.h"

/* Parses a SHA-256 fingerprint in hex, also with the colons and capitals that `openssl x509
 * -fingerprint` prints. */
static enum err parse_fingerprint(const char *text, uint8_t out[DIGEST_SIZE])
{
    char digits[2 * DIGEST_SIZE + 1] = "";
    size_t count = 0;
    for (; *text != '\0' && count < sizeof digits - 1; text++) {
        if (*text != ':') {
            digits[count++] = (char)(*text >= 'A' && *text <= 'F' ? *text - 'A' + 'a' : *text);
        }
    }
    REQUIRE(*text == '\0' && count == sizeof digits - 1, ERR_USAGE);
    return hex_to(digits, out, DIGEST_SIZE);
}

static enum err ask(const struct client_config *f,
                    const char *address,
                    struct message_arena **arena,
                    Ringkeep__Reply **reply)
{
    const struct tls_options options = { .trust = TLS_TRUST_PINNED,
                                         .cert_path = f->certificate,
                                         .key_path = f->key };
    const uint64_t deadline_ms = client_now_ms() + LIMIT_REQUEST_MS;
    Ringkeep__Hello hello = RINGKEEP__HELLO__INIT;
    struct tls_context *tls = NULL;
    struct client_conn *conn = NULL;
    hello.major = PROTOCOL_MAJOR;
    hello.minor = PROTOCOL_MINOR;
    hello.has_trust = hello.trust = 1;
    TRY(tls_context_open(&options, &tls));
    enum err e = client_conn_open(tls, address, deadline_ms, &conn, NULL);
    if (e == ERR_OK) {
        e = client_conn_exchange(conn, FRAME_HELLO, &hello, deadline_ms, arena, reply);
    }
    client_conn_close(conn, true);
    tls_context_close(tls);
    TRY(e);
    return err_from_wire((*reply)->error);
}

static enum err install_ca(const struct client_config *f, const Ringkeep__CaNews *news)
{
    BUF_SCOPED own = { 0 };
    TRY(x509_cert_read(f->certificate, &own));
    const struct bytes ca = wire_bytes(news->ca);
    struct bytes fresh;
    if (news->certificate.len > 0) {
        fresh = wire_bytes(news->certificate);
    } else {
        fresh = buf_bytes(&own);
    }
    if (!x509_cert_signed_by(fresh, ca) || !x509_cert_same_key(fresh, buf_bytes(&own))) {
        return ERR_REFUSED;
    }
    TRY(owned_file_certificate(f->ca, ca));
    return owned_file_certificate(f->certificate, fresh);
}

/* Replaces the pinned login key and members, even if the old pins have higher versions, which an
 * impostor may have set. The pinned suite is preserved. */
static enum err install_pins(const struct client_config *f, const Ringkeep__Lineage *trust)
{
    struct envelope_pinned old, pins;
    uint8_t content[CLIENT_PINS_MAX];
    const enum err e = client_pins_load(f->state, &old);
    if (e != ERR_OK) {
        client_text_set("%s is missing, damaged or unprotected: register this client again",
                        f->state);
        REQUIRE(e == ERR_IO, ERR_CONFIG);
        return e;
    }
    TRY(client_pins_first(wire_bytes(trust->login_key), wire_bytes(trust->identities), &pins));
    pins.suite = old.suite;
    return owned_file_save(f->state, bytes_of(content, client_pins_encode(&pins, content)), 0600,
                           OWNED_KEEP_READERS);
}

struct trust_update {
    uint8_t fingerprint[DIGEST_SIZE];
    bool wrote_ca, wrote_pins;
    bool stranded; /* the client still cannot accept the login key */
};

/* Fetches the CA and the pins from one member, and installs what the fingerprint covers. Returns
 * ERR_REFUSED if the fingerprint differs, or if there is no certificate from that CA for this
 * client's key. */
static enum err install(const struct client_config *f, const char *address, struct trust_update *o)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    uint8_t hash[DIGEST_SIZE];
    TRY(ask(f, address, &arena, &reply));
    const Ringkeep__Lineage *t = reply->trust;
    if (reply->ca == NULL && t == NULL) {
        return ERR_REFUSED;
    }
    const struct bytes ca = wire_bytes(reply->ca != NULL ? reply->ca->ca : t->ca);
    o->wrote_ca = reply->ca != NULL;
    o->wrote_pins = t != NULL &&
                    history_fingerprint(ca, wire_bytes(t->login_key), wire_bytes(t->identities),
                                        hash) == ERR_OK &&
                    memcmp(hash, o->fingerprint, sizeof hash) == 0;
    digest_sha256(&ca, 1, hash);
    if (!o->wrote_pins && (!o->wrote_ca || memcmp(hash, o->fingerprint, sizeof hash) != 0)) {
        return ERR_REFUSED;
    }
    if (o->wrote_ca) {
        TRY(install_ca(f, reply->ca));
    }
    if (!o->wrote_pins) {
        return ERR_OK;
    }
    return install_pins(f, t);
}

/* Reports the installed certificate over a verified connection, so that the CA rotation stops
 * waiting for this client. */
static enum err confirm(struct client_call *call, void *arg)
{
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    Ringkeep__Renew m = RINGKEEP__RENEW__INIT;
    BUF_SCOPED own = { 0 };
    struct trust_update *o = arg;
    TRY(client_lineage_check(call, &o->stranded));
    if (o->stranded) {
        return ERR_OK;
    }
    TRY(x509_cert_read(call->client->config.certificate, &own));
    m.has_installed = 1;
    m.installed = wire_array(own.data, own.size);
    return client_call_exchange(call, FRAME_RENEW, &m, &arena, &reply);
}

static enum err finish(struct cli *s, struct ringkeep_client *c, struct trust_update *o)
{
    struct client_request r = { .attempt = confirm, .arg = o };
    TRY(cli_checked_as(s, client_call_run(c, &r),
                       "the new CA is installed, but telling the cluster"));
    if (o->stranded) {
        return cli_error(
            s, ERR_IDENTITY,
            "the CA is installed, but too few known members can sign the login key: %s",
            o->wrote_pins ? "start or delete the members that are down, and repeat this"
                          : CLIENT_TRUST_ADVICE);
    }
    if (o->wrote_ca) {
        output_text(s, "written  %s\nwritten  %s\n", c->config.ca, c->config.certificate);
    }
    if (o->wrote_pins) {
        output_text(s, "written  %s\n", c->config.state);
    }
    return output_values(s, "{}");
}

static enum err explain(struct cli *s, enum err e)
{
    if (e == ERR_IO) {
        return cli_error(s, e, "%s: run this as the owner of the client's directory",
                         syserr_text(e));
    }
    if (e == ERR_REFUSED) {
        return cli_error(
            s, e,
            "no member offers this fingerprint, and nothing was changed: "
            "check it with your administrator (trust_fingerprint in ringkeep ca rotate status)");
    }
    if (e == ERR_TLS || e == ERR_IDENTITY) {
        return cli_error(s, e,
                         "the members refuse this client's certificate as revoked, expired or too "
                         "old: register this client again");
    }
    return client_use_fail(s, e, "fetching the new CA");
}

enum err cli_client_trust(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct trust_update o = { 0 };
    enum err kept = ERR_UNREACHABLE;
    if (parse_fingerprint(s->argument[0], o.fingerprint) != ERR_OK) {
        return cli_error(s, ERR_USAGE,
                         "give the trust_fingerprint: the 64 hexadecimal digits that ringkeep ca "
                         "rotate status shows on a member");
    }
    TRY(client_use_open(s, &c));
    for (struct ringkeep_client *at = c; at != NULL; at = at->more) {
        for (const struct client_member *m = at->members; m < at->members + at->member_end; m++) {
            enum err e = kept;
            if (m->used) {
                e = install(&at->config, m->address, &o);
            }
            if (e == ERR_OK) {
                return finish(s, at, &o);
            }
            if (e == ERR_IO || e == ERR_CONFIG) {
                return explain(s, e);
            }
            if (e != ERR_UNREACHABLE && e != ERR_TIMEOUT) {
                kept = e;
            }
        }
    }
    return explain(s, kept);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* TLS 1.3 in memory. A connection holds its own reference to the context's SSL_CTX, so
 * the context may be closed first.
 *
 * A failure is permanent: every later call on the connection returns ERR_TLS, and only the pending
 * alert may still be sent. */
#include "base/crypt/tls.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/clock.h"
#include "base/crypt/fresh.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"
#include "base/crypt/tls_identity.h"
#include "base/crypt/tls_pipe.h"
#include "base/limits.h"

#define CIPHERSUITES "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256"
/* ML-KEM with X25519, if the library supports it. A client sends key shares for both groups, so
 * that a member without ML-KEM can answer at once. A server requests the hybrid group if both sides
 * support it. */
#define GROUPS_HYBRID "*X25519MLKEM768/*X25519:P-256"
#define GROUPS "X25519:P-256"
/* Limit on unread input: two frames of the largest kind. */
#define MAX_UNREAD_INPUT ((size_t)2 * LIMIT_FRAME_PEER)

struct tls_context {
    SSL_CTX *ssl_ctx; /* owned */
    bool resumable;
    bool issues_tickets; /* set for a server with resumption enabled */
    uint64_t keyed_ms;
};

struct tls_conn {
    SSL *ssl;             /* owned, owns both BIOs */
    struct tls_pipe from; /* input from the network */
    struct tls_pipe to;   /* output for the network */
    SSL_SESSION *session; /* owned; the newest session ticket received */
    bool resumable;       /* if set, check_dates rechecks the peer's certificate */
    bool checked;         /* the handshake is done, and so are our own checks */
    bool broken;
    enum tls_fault fault;
    char reason[160];
};

/* Accepts any certificate. CertificateVerify still proves that the peer holds the key, and the
 * connection's owner compares that key with its pins. */
static int accept_any(X509_STORE_CTX *store, void *arg)
{
    (void)arg;
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

/* Requires the leaf to name its purpose (TLS client or server), since OpenSSL accepts one that
 * names none. A start date in the future is accepted: our CA never postdates, so it only shows that
 * the issuer's clock or ours was wrong. Expiry is enforced. */
static int check_purpose(int good, X509_STORE_CTX *store)
{
    if (good != 1 && X509_STORE_CTX_get_error(store) == X509_V_ERR_CERT_NOT_YET_VALID) {
        X509_STORE_CTX_set_error(store, X509_V_OK);
        return 1;
    }
    if (good != 1 || X509_STORE_CTX_get_error_depth(store) != 0) {
        return good;
    }
    X509 *cert = X509_STORE_CTX_get_current_cert(store);
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    assert(cert != NULL && ssl != NULL);
    const uint32_t wanted = SSL_is_server(ssl) ? XKU_SSL_CLIENT : XKU_SSL_SERVER;
    const bool named = (X509_get_extension_flags(cert) & EXFLAG_XKUSAGE) != 0;
    if (!named || (X509_get_extended_key_usage(cert) & wanted) == 0) {
        X509_STORE_CTX_set_error(store, X509_V_ERR_INVALID_PURPOSE);
        return 0;
    }
    return 1;
}

/* Accepts a chain that reaches a CA of the file whose own issuer is missing there. That is only the
 * second attempt: OpenSSL ends a partial chain at its first trusted certificate, and would ignore
 * the constraints and dates of a root that the file does have. */
static int verify_site(X509_STORE_CTX *full, void *arg)
{
    (void)arg;
    if (X509_verify_cert(full) == 1) {
        return 1;
    }
    if (X509_STORE_CTX_get_error(full) != X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT) {
        return 0;
    }
    X509_STORE_CTX *partial = X509_STORE_CTX_new_ex(crypt_ossl_library(), NULL);
    bool good = partial != NULL &&
                X509_STORE_CTX_init(partial, X509_STORE_CTX_get0_store(full),
                                    X509_STORE_CTX_get0_cert(full),
                                    X509_STORE_CTX_get0_untrusted(full)) == 1 &&
                X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(partial),
                                       X509_STORE_CTX_get0_param(full)) == 1;
    if (good) {
        X509_STORE_CTX_set_flags(partial, X509_V_FLAG_PARTIAL_CHAIN);
        good = X509_verify_cert(partial) == 1;
        X509_STORE_CTX_set_error(full, X509_STORE_CTX_get_error(partial));
    }
    X509_STORE_CTX_free(partial);
    return good;
}

static bool set_groups(SSL_CTX *ctx, bool classical)
{
    return (!classical && SSL_CTX_set1_groups_list(ctx, GROUPS_HYBRID) == 1) ||
           SSL_CTX_set1_groups_list(ctx, GROUPS) == 1;
}

static bool set_protocol(SSL_CTX *ctx, bool classical)
{
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_CLEANSE_PLAINTEXT);
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_default_passwd_cb(ctx, crypt_ossl_no_password);
    return SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) == 1 &&
           SSL_CTX_set_max_proto_version(ctx, TLS1_3_VERSION) == 1 &&
           SSL_CTX_set_ciphersuites(ctx, CIPHERSUITES) == 1 && set_groups(ctx, classical) &&
           SSL_CTX_set_num_tickets(ctx, 0) == 1 && SSL_CTX_set_max_early_data(ctx, 0) == 1;
}

/* Stores a session ticket that the client received, until tls_conn_session collects it. */
static int on_session(SSL *ssl, SSL_SESSION *session)
{
    struct tls_conn *c = SSL_get_app_data(ssl);
    /* Keep a copy: OpenSSL invalidates the session of a connection that ends without close_notify,
     * as happens when a member dies. */
    if (c != NULL) {
        SSL_SESSION_free(c->session);
        c->session = SSL_SESSION_dup(session);
    }
    return 0;
}

static enum err set_resumption(SSL_CTX *ctx, const struct tls_options *o)
{
    static const unsigned char context[] = "ringkeep";
    if (!o->resumption) {
        (void)SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
        return ERR_OK;
    }
    (void)SSL_CTX_set_timeout(ctx, LIMIT_RESUME_S);
    if (o->server) {
        REQUIRE(SSL_CTX_set_num_tickets(ctx, 1) == 1 &&
                    SSL_CTX_set_session_id_context(ctx, context, sizeof(context) - 1) == 1,
                ERR_CRYPTO);
        return ERR_OK;
    }
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(ctx, on_session);
    return ERR_OK;
}

static enum err set_trust(SSL_CTX *ctx, const struct tls_options *o)
{
    const int require_certificate = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    switch (o->trust) {
        case TLS_TRUST_PINNED:
            SSL_CTX_set_cert_verify_callback(ctx, accept_any, NULL);
            SSL_CTX_set_verify(ctx, require_certificate, NULL);
            return ERR_OK;
        case TLS_TRUST_CA:
            assert(o->ca_path != NULL);
            SSL_CTX_set_verify(ctx, require_certificate, o->any_purpose ? NULL : check_purpose);
            if (o->any_purpose && !o->needs_root) {
                SSL_CTX_set_cert_verify_callback(ctx, verify_site, NULL);
            }
            if (!o->any_purpose) {
                /* Every peer has the cluster's CA, which issues directly. OpenSSL would look it up
                 * and send it in each handshake, for the peer to parse. */
                SSL_CTX_set_mode(ctx, SSL_MODE_NO_AUTO_CHAIN);
            }
            REQUIRE(SSL_CTX_load_verify_file(ctx, o->ca_path) == 1, ERR_CONFIG);
            return ERR_OK;
        case TLS_TRUST_NONE:
            /* Request a certificate, so that a peer that has one presents it. */
            SSL_CTX_set_cert_verify_callback(ctx, accept_any, NULL);
            SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
            return ERR_OK;
        case TLS_TRUST_ANONYMOUS: REQUIRE(o->server, ERR_CONFIG); return ERR_OK;
        default: abort();
    }
}

static enum err set_identity(SSL_CTX *ctx, const struct tls_options *o)
{
    assert((o->cert_path == NULL) == (o->key_path == NULL));
    if (o->cert_path == NULL) {
        REQUIRE(!o->server, ERR_CONFIG);
        return ERR_OK;
    }
    if (SSL_CTX_use_certificate_chain_file(ctx, o->cert_path) != 1 ||
        SSL_CTX_use_PrivateKey_file(ctx, o->key_path, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(ctx) != 1) {
        return ERR_CONFIG;
    }
    return ERR_OK;
}

static enum err set_up(SSL_CTX *ctx, const struct tls_options *o)
{
    if (!set_protocol(ctx, o->classical)) {
        return ERR_CRYPTO;
    }
    /* In TLS 1.2 the groups also limit the curves of certificates. */
    if (o->tls12 && (SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) != 1 ||
                     SSL_CTX_set_cipher_list(ctx, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1 ||
                     (SSL_CTX_set1_groups_list(ctx, GROUPS_HYBRID ":P-384:P-521") != 1 &&
                      SSL_CTX_set1_groups_list(ctx, GROUPS ":P-384:P-521") != 1))) {
        return ERR_CRYPTO;
    }
    TRY(set_resumption(ctx, o));
    TRY(set_trust(ctx, o));
    return set_identity(ctx, o);
}

enum err tls_context_open(const struct tls_options *options, struct tls_context **out)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const SSL_METHOD *method;
    if (options->server) {
        method = TLS_server_method();
    } else {
        method = TLS_client_method();
    }
    struct tls_context *c = calloc(1, sizeof(*c));
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->ssl_ctx = SSL_CTX_new_ex(crypt_ossl_library(), NULL, method);
    enum err e = ERR_CRYPTO;
    if (c->ssl_ctx != NULL) {
        e = set_up(c->ssl_ctx, options);
    }
    if (e != ERR_OK) {
        tls_context_close(c);
        return e;
    }
    c->resumable = options->resumption;
    c->issues_tickets = options->server && options->resumption;
    c->keyed_ms = clock_mono_ms(clock_system());
    *out = c;
    return ERR_OK;
}

enum err tls_context_share(const struct tls_context *c, struct tls_context **out)
{
    struct tls_context *copy = malloc(sizeof(*copy));
    if (copy == NULL || SSL_CTX_up_ref(c->ssl_ctx) != 1) {
        free(copy);
        return ERR_NOMEM;
    }
    *copy = *c;
    *out = copy;
    return ERR_OK;
}

struct evp_pkey_st *tls_context_key(const struct tls_context *c)
{
    return SSL_CTX_get0_privatekey(c->ssl_ctx);
}

void tls_context_close(struct tls_context *c)
{
    if (c != NULL) {
        CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
        SSL_CTX_free(c->ssl_ctx);
        free(c);
    }
}

static enum err connect_bios(struct tls_conn *c)
{
    BIO *from = tls_pipe_bio(&c->from);
    BIO *to = tls_pipe_bio(&c->to);
    if (from == NULL || to == NULL) {
        BIO_free(from);
        BIO_free(to);
        return ERR_NOMEM;
    }
    SSL_set_bio(c->ssl, from, to);
    return ERR_OK;
}

/* Rotates the server's ticket key every hour, which invalidates older tickets. */
static void renew_key(struct tls_context *context)
{
    uint8_t key[80]; /* key name, HMAC key and AES key */
    const uint64_t now = clock_mono_ms(clock_system());
    if (!context->issues_tickets || now - context->keyed_ms < (uint64_t)LIMIT_RESUME_S * 1000u) {
        return;
    }
    if (crypt_random(key, sizeof(key)) == ERR_OK &&
        SSL_CTX_set_tlsext_ticket_keys(context->ssl_ctx, key, sizeof(key)) == 1) {
        context->keyed_ms = now;
    }
    bytes_wipe(key, sizeof(key));
}

static enum err open_conn(SSL_CTX *ctx, bool resumable, struct tls_conn **out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(crypt_stir(crypt_ossl_library(), CRYPT_FOR_KEYS));
    struct tls_conn *c = calloc(1, sizeof(*c));
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->ssl = SSL_new(ctx);
    enum err e = ERR_NOMEM;
    if (c->ssl != NULL) {
        e = connect_bios(c);
    }
    if (e != ERR_OK) {
        tls_conn_close(c);
        return e;
    }
    if (SSL_CTX_get_ssl_method(ctx) == TLS_server_method()) {
        SSL_set_accept_state(c->ssl);
    } else {
        SSL_set_connect_state(c->ssl);
    }
    (void)SSL_set_app_data(c->ssl, c);
    c->resumable = resumable;
    *out = c;
    return ERR_OK;
}

enum err tls_conn_open(struct tls_context *context, struct tls_conn **out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    renew_key(context);
    return open_conn(context->ssl_ctx, context->resumable, out);
}

enum err tls_conn_restart(struct tls_conn **c)
{
    struct tls_conn *fresh = NULL;
    TRY(open_conn(SSL_get_SSL_CTX((*c)->ssl), (*c)->resumable, &fresh));
    tls_conn_close(*c);
    *c = fresh;
    return ERR_OK;
}

void tls_conn_close(struct tls_conn *c)
{
    if (c != NULL) {
        CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
        SSL_free(c->ssl);
        buf_drop(&c->from.data);
        buf_drop(&c->to.data);
        SSL_SESSION_free(c->session);
        free(c);
    }
}

/* -- session resumption ---------------------------------------------------------------- */

void tls_conn_resume(struct tls_conn *c, const struct tls_session *s)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    if (s != NULL) {
        (void)SSL_set_session(c->ssl, (SSL_SESSION *)(uintptr_t)s);
    }
}

struct tls_session *tls_conn_session(struct tls_conn *c)
{
    SSL_SESSION *session = c->session;
    c->session = NULL;
    return (struct tls_session *)session;
}

void tls_session_drop(struct tls_session *s)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    SSL_SESSION_free((SSL_SESSION *)s);
}

bool tls_conn_resumed(struct tls_conn *c)
{
    return SSL_session_reused(c->ssl) == 1;
}

/* -- the key exchange ------------------------------------------------------------------- */

/* Groups are identified by their IANA numbers, because OpenSSL releases spell the names
 * differently. */
static const struct {
    unsigned number;
    const char *library, *name;
} groups[] = {
    { 4588, "X25519MLKEM768", "X25519MLKEM768" },
    { 29, "x25519", "X25519" },
    { 23, "secp256r1", "P-256" },
};

unsigned tls_group(struct tls_conn *c)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const char *name = NULL;
    if (SSL_is_init_finished(c->ssl) == 1) {
        name = SSL_group_to_name(c->ssl, (int)SSL_get_negotiated_group(c->ssl));
    }
    for (size_t i = 0; name != NULL && i < sizeof(groups) / sizeof(groups[0]); i++) {
        if (strcasecmp(name, groups[i].library) == 0) {
            return groups[i].number;
        }
    }
    return 0;
}

const char *tls_group_name(unsigned number)
{
    for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++) {
        if (groups[i].number == number) {
            return groups[i].name;
        }
    }
    return "unknown";
}

static enum tls_fault fault_of(long verdict, unsigned long error)
{
    switch (verdict) {
        case X509_V_ERR_CERT_NOT_YET_VALID: return TLS_FAULT_EARLY;
        case X509_V_ERR_CERT_HAS_EXPIRED: return TLS_FAULT_EXPIRED;
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT: return TLS_FAULT_NO_ROOT;
        case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
        case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
        case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
        case X509_V_ERR_CERT_SIGNATURE_FAILURE: return TLS_FAULT_OTHER_CA;
        default: break;
    }
    switch (ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0) {
        case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED: return TLS_FAULT_EXPIRED;
        case SSL_R_TLSV1_ALERT_UNKNOWN_CA: return TLS_FAULT_UNTRUSTED;
        case SSL_R_WRONG_VERSION_NUMBER: return TLS_FAULT_NOT_TLS;
        default: return TLS_FAULT_OTHER;
    }
}

enum tls_fault tls_fault(const struct tls_conn *c)
{
    return c == NULL ? TLS_FAULT_OTHER : c->fault;
}

static enum err fail_connection(struct tls_conn *c, const char *why)
{
    const long verdict = SSL_get_verify_result(c->ssl);
    const char *text = ERR_reason_error_string(ERR_peek_last_error());
    const char *second = "";
    if (verdict != X509_V_OK) {
        second = X509_verify_cert_error_string(verdict);
    }
    (void)snprintf(c->reason, sizeof(c->reason), "%s: %s%s%s", why,
                   text == NULL ? "no reason given" : text, *second == '\0' ? "" : ": ", second);
    c->fault = fault_of(verdict, ERR_peek_last_error());
    c->broken = true;
    return ERR_TLS;
}

static enum err check_usable(const struct tls_conn *c)
{
    REQUIRE(!c->broken, ERR_TLS);
    return ERR_OK;
}

enum err tls_feed(struct tls_conn *c, struct bytes cipher)
{
    TRY(check_usable(c));
    const size_t waiting = tls_pipe_bytes(&c->from).size;
    if (cipher.size > MAX_UNREAD_INPUT || waiting > MAX_UNREAD_INPUT - cipher.size) {
        return ERR_FULL;
    }
    if (tls_pipe_append(&c->from, cipher) != ERR_OK) {
        CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
        return fail_connection(c, "feed");
    }
    return ERR_OK;
}

/* Rejects an expired peer certificate, which OpenSSL does not verify again on resumption. */
static enum err check_dates(struct tls_conn *c)
{
    X509 *cert = SSL_get0_peer_certificate(c->ssl);
    if (!c->resumable || cert == NULL) {
        return ERR_OK;
    }
    if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(cert), time(NULL)) <= 0) {
        SSL_set_verify_result(c->ssl, X509_V_ERR_CERT_HAS_EXPIRED);
        return fail_connection(c, "resumption");
    }
    return ERR_OK;
}

enum err tls_handshake(struct tls_conn *c, bool *done)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(check_usable(c));
    const int rc = SSL_do_handshake(c->ssl);
    if (rc != 1 && SSL_get_error(c->ssl, rc) != SSL_ERROR_WANT_READ) {
        return fail_connection(c, "handshake");
    }
    if (rc == 1 && !c->checked) {
        c->checked = true;
        TRY(check_dates(c));
    }
    *done = rc == 1;
    return ERR_OK;
}

enum err tls_read(struct tls_conn *c, void *out, size_t size, size_t *got, bool *closed)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    size_t n = 0;
    assert(size > 0);
    TRY(check_usable(c));
    if (SSL_is_init_finished(c->ssl) != 1) {
        return ERR_WRONG_STATE;
    }
    const int rc = SSL_read_ex(c->ssl, out, size, &n);
    int why = SSL_ERROR_NONE;
    if (rc != 1) {
        why = SSL_get_error(c->ssl, rc);
    }
    if (why != SSL_ERROR_NONE && why != SSL_ERROR_WANT_READ && why != SSL_ERROR_ZERO_RETURN) {
        return fail_connection(c, "read");
    }
    *got = n;
    *closed = why == SSL_ERROR_ZERO_RETURN;
    return ERR_OK;
}

bool tls_has_buffered_input(const struct tls_conn *c)
{
    return tls_pipe_bytes(&c->from).size > 0 || SSL_has_pending(c->ssl) == 1;
}

enum err tls_write(struct tls_conn *c, struct bytes data)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    size_t n = 0;
    TRY(check_usable(c));
    if (SSL_is_init_finished(c->ssl) != 1) {
        return ERR_WRONG_STATE;
    }
    if (data.size == 0) {
        return ERR_OK;
    }
    /* The output pipe accepts all of the data or fails, so a write is never partial. */
    if (SSL_write_ex(c->ssl, data.data, data.size, &n) != 1 || n != data.size) {
        return fail_connection(c, "write");
    }
    return ERR_OK;
}

struct bytes tls_pending(struct tls_conn *c)
{
    return tls_pipe_bytes(&c->to);
}

void tls_sent(struct tls_conn *c, size_t size)
{
    tls_pipe_consume(&c->to, size);
}

/* OpenSSL releases its own buffers after each record (SSL_MODE_RELEASE_BUFFERS). SSL_free_buffers
 * is unsafe with that mode: in OpenSSL 3.5 it wipes a buffer that is already gone. */
void tls_trim(struct tls_conn *c)
{
    tls_pipe_trim(&c->from);
    tls_pipe_trim(&c->to);
}

void tls_shutdown(struct tls_conn *c)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    if (check_usable(c) == ERR_OK && SSL_is_init_finished(c->ssl) == 1) {
        (void)SSL_shutdown(c->ssl);
    }
}

enum err tls_peer_spki_hash(struct tls_conn *c, uint8_t out[X509_SPKI_HASH])
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    DER_SCOPED *der = NULL;
    TRY(check_usable(c));
    if (SSL_is_init_finished(c->ssl) != 1) {
        return ERR_WRONG_STATE;
    }
    X509 *cert = SSL_get0_peer_certificate(c->ssl);
    if (cert == NULL) {
        return ERR_IDENTITY;
    }
    const int size = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &der);
    if (size <= 0) {
        return ERR_CRYPTO;
    }
    x509_spki_hash(bytes_of(der, (size_t)size), out);
    return ERR_OK;
}

bool tls_peer_is_current(struct tls_conn *c, uint64_t now_s)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const X509 *cert = NULL;
    if (c->checked) {
        cert = SSL_get0_peer_certificate(c->ssl);
    }
    return cert != NULL && ASN1_TIME_cmp_time_t(X509_get0_notAfter(cert), (time_t)now_s) >= 0;
}

static enum err append_certificate(const X509 *cert, struct buf *out)
{
    DER_SCOPED *der = NULL;
    const int size = i2d_X509(cert, &der);
    REQUIRE(size > 0, ERR_CRYPTO);
    return buf_append(out, bytes_of(der, (size_t)size), MAX_UNREAD_INPUT);
}

enum err tls_peer_certificate(struct tls_conn *c, struct buf *der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const X509 *cert = NULL;
    if (c->checked) {
        cert = SSL_get0_peer_certificate(c->ssl);
    }
    REQUIRE(cert != NULL, ERR_IDENTITY);
    return append_certificate(cert, der);
}

enum err tls_peer_chain(struct tls_conn *c, struct buf *der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    TRY(tls_peer_certificate(c, der));
    const STACK_OF(X509) *others = SSL_get_peer_cert_chain(c->ssl);
    for (int i = 0; i < sk_X509_num(others); i++) {
        TRY(append_certificate(sk_X509_value(others, i), der));
    }
    return ERR_OK;
}

const char *tls_reason(struct tls_conn *c)
{
    if (c->reason[0] == '\0') {
        return "no failure";
    }
    return c->reason;
}

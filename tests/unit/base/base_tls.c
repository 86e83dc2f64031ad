/* SPDX-License-Identifier: Apache-2.0 */
/* Tests TLS between two in-memory endpoints, with pinned keys and with a CA, including the
 * handshakes that must fail. The test creates its own CA with OpenSSL. */
#include <criterion/criterion.h>

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/crypt/tls.h"

static char directory[] = "/tmp/base_tls.XXXXXX";

struct pair {
    struct tls_context *client_context, *server_context;
    struct tls_conn *client, *server;
};

/* Returns a path in the test directory. The last eight results stay valid. */
static const char *in_directory(const char *name)
{
    static char paths[8][64];
    static unsigned next;
    char *path = paths[next++ % 8];
    (void)snprintf(path, 64, "%s/%s", directory, name);
    return path;
}

static void save(const char *name, EVP_PKEY *key, X509 *cert)
{
    char file_name[32];
    (void)snprintf(file_name, sizeof(file_name), "%s.key", name);
    FILE *file = fopen(in_directory(file_name), "we");
    cr_assert_not_null(file);
    cr_assert_eq(PEM_write_PKCS8PrivateKey(file, key, NULL, NULL, 0, NULL, NULL), 1);
    (void)fclose(file);
    (void)snprintf(file_name, sizeof(file_name), "%s.crt", name);
    file = fopen(in_directory(file_name), "we");
    cr_assert_not_null(file);
    cr_assert_eq(PEM_write_X509(file, cert), 1);
    (void)fclose(file);
}

static void add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    cr_assert_not_null(extension);
    cr_assert_eq(X509_add_ext(cert, extension, -1), 1);
    X509_EXTENSION_free(extension);
}

static long starts_in_days = -30;

/* Writes NAME.crt and NAME.key. A NULL `ca` creates a CA, and a NULL `usage` omits the EKU. */
static void issue(const char *name, const char *ca, const char *usage, long days)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    EVP_PKEY *ca_key = key;
    X509 *cert = X509_new();
    X509 *ca_cert = cert;
    char file_name[32];
    if (ca != NULL) {
        (void)snprintf(file_name, sizeof(file_name), "%s.key", ca);
        FILE *file = fopen(in_directory(file_name), "re");
        ca_key = PEM_read_PrivateKey(file, NULL, NULL, NULL);
        (void)fclose(file);
        (void)snprintf(file_name, sizeof(file_name), "%s.crt", ca);
        file = fopen(in_directory(file_name), "re");
        ca_cert = PEM_read_X509(file, NULL, NULL, NULL);
        (void)fclose(file);
    }
    X509_set_version(cert, 2);
    ASN1_INTEGER_set(X509_get_serialNumber(cert), 1 + (long)strlen(name));
    X509_NAME_add_entry_by_NID(X509_get_subject_name(cert), NID_commonName, MBSTRING_UTF8,
                               (const unsigned char *)name, -1, -1, 0);
    X509_set_issuer_name(cert, X509_get_subject_name(ca_cert));
    X509_gmtime_adj(X509_getm_notBefore(cert), 86400 * starts_in_days);
    X509_gmtime_adj(X509_getm_notAfter(cert), 86400 * days);
    X509_set_pubkey(cert, key);
    add_extension(cert, ca_cert, NID_basic_constraints,
                  ca == NULL ? "critical,CA:TRUE" : "critical,CA:FALSE");
    if (usage != NULL) {
        add_extension(cert, ca_cert, NID_ext_key_usage, usage);
    }
    cr_assert_gt(X509_sign(cert, ca_key, EVP_sha256()), 0);
    save(name, key, cert);
    if (ca != NULL) {
        EVP_PKEY_free(ca_key);
        X509_free(ca_cert);
    }
    EVP_PKEY_free(key);
    X509_free(cert);
}

static void make_directory(void)
{
    cr_assert_not_null(mkdtemp(directory));
    issue("ca", NULL, NULL, 10);
    issue("other-ca", NULL, NULL, 10);
    issue("server", "ca", "serverAuth", 10);
    issue("client", "ca", "clientAuth", 10);
}

static void remove_directory(void)
{
    static const char *const names[] = { "ca", "other-ca", "server", "client", "a", "b" };
    char file_name[32];
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        (void)snprintf(file_name, sizeof(file_name), "%s.key", names[i]);
        (void)unlink(in_directory(file_name));
        (void)snprintf(file_name, sizeof(file_name), "%s.crt", names[i]);
        (void)unlink(in_directory(file_name));
    }
    (void)rmdir(directory);
}

TestSuite(tls, .init = make_directory, .fini = remove_directory, .timeout = 20);

/* `ca` and `identity` are base names of files in the test directory, or NULL for none. */
static struct tls_context *open_context(bool server,
                                        enum tls_trust trust,
                                        const char *ca,
                                        const char *identity)
{
    char key[32], cert[32], root[32];
    struct tls_context *out = NULL;
    (void)snprintf(key, sizeof(key), "%s.key", identity == NULL ? "" : identity);
    (void)snprintf(cert, sizeof(cert), "%s.crt", identity == NULL ? "" : identity);
    (void)snprintf(root, sizeof(root), "%s.crt", ca == NULL ? "" : ca);
    const struct tls_options options = { .server = server,
                                         .trust = trust,
                                         .cert_path = identity == NULL ? NULL : in_directory(cert),
                                         .key_path = identity == NULL ? NULL : in_directory(key),
                                         .ca_path = ca == NULL ? NULL : in_directory(root) };
    cr_assert_eq(tls_context_open(&options, &out), ERR_OK);
    return out;
}

static void open_pair(struct pair *p, struct tls_context *client, struct tls_context *server)
{
    *p = (struct pair){ .client_context = client, .server_context = server };
    cr_assert_eq(tls_conn_open(client, &p->client), ERR_OK);
    cr_assert_eq(tls_conn_open(server, &p->server), ERR_OK);
}

static void close_pair(struct pair *p)
{
    tls_context_close(p->client_context); /* connections may outlive their context */
    tls_context_close(p->server_context);
    tls_conn_close(p->client);
    tls_conn_close(p->server);
    tls_conn_close(NULL);
    tls_context_close(NULL);
}

/* Delivers all pending output of `from` to `to`, in odd-sized chunks. */
static void deliver(struct tls_conn *from, struct tls_conn *to)
{
    for (;;) {
        struct bytes some = tls_pending(from);
        if (some.size == 0) {
            return;
        }
        some.size = some.size > 1009 ? 1009 : some.size;
        const enum err e = tls_feed(to, some);
        cr_assert(e == ERR_OK || e == ERR_TLS);
        tls_sent(from, some.size);
    }
}

/* Runs the handshake and returns the first error of either side. Each side reads afterwards, so
 * that the server's refusal reaches the client. */
static enum err run_handshake(struct pair *p)
{
    bool client_done = false, server_done = false, closed = false;
    enum err client = ERR_OK, server = ERR_OK;
    size_t got = 0;
    char byte;
    for (int i = 0; i < 10 && client == ERR_OK && server == ERR_OK; i++) {
        client = client_done ? tls_read(p->client, &byte, 1, &got, &closed)
                             : tls_handshake(p->client, &client_done);
        deliver(p->client, p->server);
        server = server_done ? tls_read(p->server, &byte, 1, &got, &closed)
                             : tls_handshake(p->server, &server_done);
        deliver(p->server, p->client);
    }
    cr_expect(client != ERR_OK || server != ERR_OK || (client_done && server_done));
    return client != ERR_OK ? client : server;
}

static void expect_text(struct tls_conn *c, const char *text)
{
    char out[64];
    size_t got = 0;
    bool closed = false;
    cr_assert_eq(tls_read(c, out, sizeof(out), &got, &closed), ERR_OK);
    cr_expect(bytes_equal(bytes_of(out, got), bytes_of_text(text)));
    cr_expect_not(closed);
}

static void expect_peer(struct tls_conn *c, const char *name)
{
    char file_name[32];
    uint8_t expected[X509_SPKI_HASH], seen[X509_SPKI_HASH];
    BUF_SCOPED spki = { 0 };
    (void)snprintf(file_name, sizeof(file_name), "%s.key", name);
    cr_assert_eq(x509_key_spki(in_directory(file_name), &spki, expected), ERR_OK);
    cr_assert_eq(tls_peer_spki_hash(c, seen), ERR_OK);
    cr_expect_eq(memcmp(expected, seen, X509_SPKI_HASH), 0);
}

static void make_identities(void)
{
    cr_assert_eq(x509_make_identity(in_directory("a.key"), in_directory("a.crt"), "a"), ERR_OK);
    cr_assert_eq(x509_make_identity(in_directory("b.key"), in_directory("b.crt"), "b"), ERR_OK);
}

static void open_pinned(struct pair *p)
{
    make_identities();
    open_pair(p, open_context(false, TLS_TRUST_PINNED, NULL, "a"),
              open_context(true, TLS_TRUST_PINNED, NULL, "b"));
}

Test(tls, pinned_peers_see_each_others_key_and_talk, .timeout = 20)
{
    struct pair p;
    uint8_t hash[X509_SPKI_HASH];
    char byte;
    size_t got = 1;
    bool closed = false;
    open_pinned(&p);
    cr_expect_eq(tls_peer_spki_hash(p.client, hash), ERR_WRONG_STATE);
    cr_expect_eq(tls_write(p.client, bytes_of_text("early")), ERR_WRONG_STATE);
    cr_expect_eq(tls_read(p.client, &byte, 1, &got, &closed), ERR_WRONG_STATE);
    cr_assert_eq(run_handshake(&p), ERR_OK, "%s", tls_reason(p.client));
    expect_peer(p.client, "b");
    expect_peer(p.server, "a");
    cr_assert_eq(tls_write(p.client, bytes_of_text("hello")), ERR_OK);
    cr_assert_eq(tls_write(p.client, bytes_of(NULL, 0)), ERR_OK);
    deliver(p.client, p.server);
    expect_text(p.server, "hello");
    expect_text(p.server, "");
    cr_assert_eq(tls_write(p.server, bytes_of_text("good day")), ERR_OK);
    deliver(p.server, p.client);
    expect_text(p.client, "good day");
    tls_shutdown(p.client);
    deliver(p.client, p.server);
    cr_assert_eq(tls_read(p.server, &byte, 1, &got, &closed), ERR_OK);
    cr_expect(closed);
    cr_expect_eq(got, 0);
    cr_expect_eq(ERR_peek_error(), 0, "nothing is left in the thread's queue");
    close_pair(&p);
}

Test(tls, a_frame_of_maximum_size_is_transferred, .timeout = 20)
{
    struct pair p;
    size_t sum = 0, got = 0;
    bool closed = false;
    uint8_t *data = calloc(1, LIMIT_FRAME_PEER);
    cr_assert_not_null(data);
    data[LIMIT_FRAME_PEER - 1] = 0x42;
    open_pinned(&p);
    cr_assert_eq(run_handshake(&p), ERR_OK);
    cr_assert_eq(tls_write(p.server, bytes_of(data, LIMIT_FRAME_PEER)), ERR_OK);
    deliver(p.server, p.client);
    memset(data, 0xff, LIMIT_FRAME_PEER);
    do {
        cr_assert_eq(tls_read(p.client, data + sum, LIMIT_FRAME_PEER - sum + 0, &got, &closed),
                     ERR_OK);
        sum += got;
    } while (got > 0 && sum < LIMIT_FRAME_PEER);
    cr_expect_eq(sum, LIMIT_FRAME_PEER);
    cr_expect_eq(data[LIMIT_FRAME_PEER - 1], 0x42);
    cr_expect_eq(data[0], 0);
    free(data);
    close_pair(&p);
}

Test(tls, a_connection_may_be_trimmed_after_any_number_of_complete_records, .timeout = 20)
{
    struct pair p;
    open_pinned(&p);
    cr_assert_eq(run_handshake(&p), ERR_OK);
    for (unsigned records = 0; records < 100; records++) {
        for (unsigned i = 0; i < records; i++) {
            cr_assert_eq(tls_write(p.client, bytes_of_text("request")), ERR_OK);
            deliver(p.client, p.server);
            expect_text(p.server, "request");
        }
        tls_trim(p.server);
        tls_trim(p.client);
    }
    close_pair(&p);
}

Test(tls, a_busy_connection_may_be_trimmed_anywhere_in_a_record, .timeout = 20)
{
    struct pair p;
    open_pinned(&p);
    cr_assert_eq(run_handshake(&p), ERR_OK);
    for (size_t cut = 0; cut < 27; cut++) { /* header 5, text 5, type 1, tag 16 */
        for (unsigned i = 0; i < 100; i++) {
            cr_assert_eq(tls_write(p.client, bytes_of_text("busy")), ERR_OK);
            deliver(p.client, p.server);
            expect_text(p.server, "busy");
        }
        cr_assert_eq(tls_write(p.client, bytes_of_text("split")), ERR_OK);
        cr_assert_eq(tls_feed(p.server, bytes_of(tls_pending(p.client).data, cut)), ERR_OK);
        tls_sent(p.client, cut);
        expect_text(p.server, "");
        tls_trim(p.server);
        tls_trim(p.client);
        deliver(p.client, p.server);
        expect_text(p.server, "split");
    }
    close_pair(&p);
}

Test(tls, unread_input_is_limited, .timeout = 20)
{
    struct pair p;
    enum err e = ERR_OK;
    static const uint8_t junk[65536];
    size_t fed = 0;
    open_pinned(&p);
    while (e == ERR_OK && fed < 64u * LIMIT_FRAME_PEER) {
        e = tls_feed(p.server, bytes_of(junk, sizeof(junk)));
        fed += sizeof(junk);
    }
    cr_expect_eq(e, ERR_FULL);
    close_pair(&p);
}

Test(tls, a_flipped_byte_breaks_the_connection_for_good, .timeout = 20)
{
    struct pair p;
    uint8_t copy[256];
    char byte;
    size_t got = 0;
    bool closed = false;
    open_pinned(&p);
    cr_assert_eq(run_handshake(&p), ERR_OK);
    cr_assert_eq(tls_write(p.client, bytes_of_text("hello")), ERR_OK);
    const struct bytes some = tls_pending(p.client);
    cr_assert_leq(some.size, sizeof(copy));
    memcpy(copy, some.data, some.size);
    copy[some.size - 3] ^= 1;
    cr_assert_eq(tls_feed(p.server, bytes_of(copy, some.size)), ERR_OK);
    cr_expect_eq(tls_read(p.server, &byte, 1, &got, &closed), ERR_TLS);
    cr_expect_eq(strncmp(tls_reason(p.server), "read: ", 6), 0, "%s", tls_reason(p.server));
    cr_expect_eq(tls_read(p.server, &byte, 1, &got, &closed), ERR_TLS);
    cr_expect_eq(tls_write(p.server, bytes_of_text("x")), ERR_TLS);
    deliver(p.server, p.client);
    cr_expect_eq(tls_read(p.client, &byte, 1, &got, &closed), ERR_TLS, "the alert arrives");
    close_pair(&p);
}

Test(tls, pinned_refuses_a_peer_without_certificate, .timeout = 20)
{
    struct pair p;
    make_identities();
    open_pair(&p, open_context(false, TLS_TRUST_PINNED, NULL, NULL),
              open_context(true, TLS_TRUST_PINNED, NULL, "b"));
    cr_expect_eq(run_handshake(&p), ERR_TLS);
    cr_expect_not_null(strstr(tls_reason(p.server), "certificate"), "%s", tls_reason(p.server));
    close_pair(&p);
}

Test(tls, trust_none_makes_the_client_certificate_optional, .timeout = 20)
{
    struct pair p;
    uint8_t hash[X509_SPKI_HASH];
    make_identities();
    open_pair(&p, open_context(false, TLS_TRUST_PINNED, NULL, NULL),
              open_context(true, TLS_TRUST_NONE, NULL, "b"));
    cr_expect_eq(run_handshake(&p), ERR_OK);
    expect_peer(p.client, "b");
    cr_expect_eq(tls_peer_spki_hash(p.server, hash), ERR_IDENTITY);
    close_pair(&p);
    open_pair(&p, open_context(false, TLS_TRUST_NONE, NULL, "a"),
              open_context(true, TLS_TRUST_NONE, NULL, "b"));
    cr_expect_eq(run_handshake(&p), ERR_OK);
    expect_peer(p.server, "a");
    close_pair(&p);
}

Test(tls, certificates_from_one_ca_authenticate_both_sides, .timeout = 20)
{
    struct pair p;
    open_pair(&p, open_context(false, TLS_TRUST_CA, "ca", "client"),
              open_context(true, TLS_TRUST_CA, "ca", "server"));
    cr_assert_eq(run_handshake(&p), ERR_OK, "%s / %s", tls_reason(p.client), tls_reason(p.server));
    expect_peer(p.client, "server");
    expect_peer(p.server, "client");
    close_pair(&p);
}

static void expect_refusal(const char *client_ca,
                           const char *client,
                           const char *server_ca,
                           const char *server)
{
    struct pair p;
    open_pair(&p, open_context(false, TLS_TRUST_CA, client_ca, client),
              open_context(true, TLS_TRUST_CA, server_ca, server));
    cr_expect_eq(run_handshake(&p), ERR_TLS, "%s %s %s %s", client_ca, client, server_ca, server);
    close_pair(&p);
}

Test(tls, another_ca_is_refused_by_either_side, .timeout = 20)
{
    expect_refusal("other-ca", "client", "ca", "server");
    expect_refusal("ca", "client", "other-ca", "server");
    expect_refusal("ca", NULL, "ca", "server");
    make_identities();
    expect_refusal("ca", "a", "ca", "server");
    expect_refusal("ca", "client", "ca", "b");
}

Test(tls, the_extended_key_usage_must_match_the_tls_role, .timeout = 20)
{
    issue("a", "ca", NULL, 10);
    expect_refusal("ca", "server", "ca", "server");
    expect_refusal("ca", "client", "ca", "client");
    expect_refusal("ca", "a", "ca", "server");
    expect_refusal("ca", "client", "ca", "a");
    issue("a", "ca", "serverAuth,clientAuth", 10);
    struct pair p;
    open_pair(&p, open_context(false, TLS_TRUST_CA, "ca", "a"),
              open_context(true, TLS_TRUST_CA, "ca", "a"));
    cr_expect_eq(run_handshake(&p), ERR_OK);
    close_pair(&p);
}

Test(tls, an_expired_certificate_is_refused, .timeout = 20)
{
    issue("a", "ca", "clientAuth", -1);
    expect_refusal("ca", "a", "ca", "server");
}

Test(tls, not_yet_valid_certificates_are_accepted, .timeout = 20)
{
    struct pair p;
    starts_in_days = 30;
    issue("ca", NULL, NULL, 40);
    issue("client", "ca", "clientAuth", 40);
    issue("server", "ca", "serverAuth", 40);
    open_pair(&p, open_context(false, TLS_TRUST_CA, "ca", "client"),
              open_context(true, TLS_TRUST_CA, "ca", "server"));
    cr_expect_eq(run_handshake(&p), ERR_OK, "%s / %s", tls_reason(p.client), tls_reason(p.server));
    close_pair(&p);
    expect_refusal("ca", "server", "ca", "server"); /* the other checks still apply */
    expect_refusal("other-ca", "client", "ca", "server");
}

Test(tls, missing_or_mismatched_credentials_are_a_configuration_error, .timeout = 20)
{
    struct tls_context *out = NULL;
    struct tls_options o = { .server = true, .trust = TLS_TRUST_PINNED };
    cr_expect_eq(tls_context_open(&o, &out), ERR_CONFIG, "a server without identity");
    o.cert_path = in_directory("server.crt");
    o.key_path = in_directory("client.key");
    cr_expect_eq(tls_context_open(&o, &out), ERR_CONFIG, "a key of another certificate");
    o.key_path = in_directory("server.key");
    o.trust = TLS_TRUST_CA;
    o.ca_path = in_directory("nothing");
    cr_expect_eq(tls_context_open(&o, &out), ERR_CONFIG);
    cr_expect_null(out);
    cr_expect_eq(ERR_peek_error(), 0);
}

/* -- the key exchange -------------------------------------------------------------------- */

static struct tls_context *open_grouped(bool server, bool classical)
{
    struct tls_context *out = NULL;
    char key[160], cert[160];
    (void)snprintf(key, sizeof(key), "%s", in_directory("a.key"));
    (void)snprintf(cert, sizeof(cert), "%s", in_directory("a.crt"));
    const struct tls_options o = { .server = server,
                                   .trust = TLS_TRUST_PINNED,
                                   .cert_path = cert,
                                   .key_path = key,
                                   .classical = classical };
    cr_assert_eq(tls_context_open(&o, &out), ERR_OK);
    return out;
}

Test(tls, ml_kem_is_in_the_key_exchange_where_both_sides_have_it, .timeout = 20)
{
    const bool library = OPENSSL_version_major() > 3 || OPENSSL_version_minor() >= 5;
    make_identities();
    for (unsigned lacks = 0; lacks < 4; lacks++) { /* lacks ML-KEM: bit 0 client, bit 1 server */
        struct pair p;
        const char *expected = library && lacks == 0 ? "X25519MLKEM768" : "X25519";
        open_pair(&p, open_grouped(false, (lacks & 1) != 0), open_grouped(true, (lacks & 2) != 0));
        cr_expect_eq(tls_group(p.client), 0, "there is none yet");
        cr_assert_eq(run_handshake(&p), ERR_OK, "%s / %s", tls_reason(p.client),
                     tls_reason(p.server));
        cr_expect_str_eq(tls_group_name(tls_group(p.client)), expected, "lacks: %u", lacks);
        cr_expect_str_eq(tls_group_name(tls_group(p.server)), expected, "lacks: %u", lacks);
        close_pair(&p);
    }
    cr_expect_str_eq(tls_group_name(0), "unknown");
}

/* -- resumption ------------------------------------------------------------------------ */

static struct tls_context *open_resuming(bool server, const char *identity)
{
    char key[32], cert[32], key_path[160], cert_path[160];
    struct tls_context *out = NULL;
    (void)snprintf(key, sizeof(key), "%s.key", identity);
    (void)snprintf(cert, sizeof(cert), "%s.crt", identity);
    (void)snprintf(key_path, sizeof(key_path), "%s", in_directory(key));
    (void)snprintf(cert_path, sizeof(cert_path), "%s", in_directory(cert));
    const struct tls_options options = { .server = server,
                                         .trust = TLS_TRUST_CA,
                                         .cert_path = cert_path,
                                         .key_path = key_path,
                                         .ca_path = in_directory("ca.crt"),
                                         .resumption = true };
    cr_assert_eq(tls_context_open(&options, &out), ERR_OK);
    return out;
}

/* Connects with the session `with`, checks whether it was resumed, and returns the new session. */
static struct tls_session *connect_once(struct tls_context *client,
                                        struct tls_context *server,
                                        struct tls_session *with,
                                        bool resumed)
{
    struct pair p = { 0 };
    cr_assert_eq(tls_conn_open(client, &p.client), ERR_OK);
    cr_assert_eq(tls_conn_open(server, &p.server), ERR_OK);
    tls_conn_resume(p.client, with);
    cr_assert_eq(run_handshake(&p), ERR_OK, "%s", tls_reason(p.client));
    cr_expect_eq(tls_conn_resumed(p.client), resumed);
    expect_peer(p.client, "server"); /* the peer's key is known after resumption too */
    expect_peer(p.server, "client");
    struct tls_session *next = tls_conn_session(p.client);
    cr_expect_null(tls_conn_session(p.client), "it is given once");
    tls_conn_close(p.client);
    tls_conn_close(p.server);
    tls_session_drop(with);
    return next;
}

Test(tls, a_resumed_session_still_identifies_both_peers, .timeout = 20)
{
    struct tls_context *client = open_resuming(false, "client"),
                       *server = open_resuming(true, "server");
    struct tls_context *restarted = open_resuming(true, "server"),
                       *silent = open_context(true, TLS_TRUST_CA, "ca", "server");
    struct tls_session *s = connect_once(client, server, NULL, false);
    cr_assert_not_null(s);
    s = connect_once(client, server, s, true);
    cr_assert_not_null(s);
    s = connect_once(client, restarted, s, false); /* a restart changes the ticket key */
    cr_assert_not_null(s);
    s = connect_once(client, silent, s, false);
    cr_expect_null(s, "a server that does not want it gives none");
    tls_context_close(client);
    tls_context_close(server);
    tls_context_close(restarted);
    tls_context_close(silent);
}

Test(tls, the_root_that_both_sides_have_is_not_sent)
{
    struct pair p;
    BUF_SCOPED leaf = { 0 }, chain = { 0 };
    open_pair(&p, open_context(false, TLS_TRUST_CA, "ca", "client"),
              open_context(true, TLS_TRUST_CA, "ca", "server"));
    cr_assert_eq(run_handshake(&p), ERR_OK);
    cr_assert_eq(tls_peer_certificate(p.server, &leaf), ERR_OK);
    cr_assert_eq(tls_peer_chain(p.server, &chain), ERR_OK);
    cr_expect_eq(chain.size, leaf.size);
    close_pair(&p);
}

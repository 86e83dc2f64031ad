/* SPDX-License-Identifier: Apache-2.0 */
/* TLS 1.3 on memory buffers, without sockets or an event loop. The owner feeds in what it received
 * and sends what is pending, so the same code serves libuv listeners, Raft links and the blocking
 * client. Only one thread may use a connection at a time.
 *
 * There are two kinds of trust. With pinning, any certificate is accepted if the peer proves
 * possession of its key, and the owner checks the SPKI hash after the handshake. With a CA, the
 * chain must end at one CA file, and the owner may also check the hash. Early data and
 * renegotiation are disabled, and so are older TLS versions unless tls12 is set.
 *
 * The key exchange is X25519 with ML-KEM-768 if both libraries support it (OpenSSL 3.5), and
 * otherwise X25519 or P-256.
 *
 * Sessions are resumed if both sides enable it, always with a fresh key exchange. A resumed session
 * restores the peer's certificate, and its dates are checked again. The owner checks the hash after
 * every handshake, so resumption cannot admit a revoked key. A server's resumption key is per
 * process and expires after LIMIT_RESUME_S. */
#ifndef RINGKEEP_BASE_CRYPT_TLS_H
#define RINGKEEP_BASE_CRYPT_TLS_H

#include "base/bytes.h"
#include "base/crypt/x509.h"

struct tls_context;
struct tls_conn;
struct tls_session; /* a client's state for resumption */

enum tls_trust {
    TLS_TRUST_PINNED,   /* peer needs a certificate; the caller checks its key hash */
    TLS_TRUST_CA,       /* peer's chain must end at ca_path and match its purpose */
    TLS_TRUST_NONE,     /* peer needs no certificate (server side of the join listener) */
    TLS_TRUST_ANONYMOUS /* the server requests no client certificate */
};

struct tls_options {
    bool server;
    enum tls_trust trust;
    const char *cert_path, *key_path; /* NULL for a client without identity */
    const char *ca_path;              /* TLS_TRUST_CA only */
    bool resumption;
    bool classical; /* behave like a library without ML-KEM */
    /* TLS_TRUST_CA with a site's CA: certificates need not name a purpose, and the CA need not be
     * a root. */
    bool any_purpose;
    bool needs_root; /* with any_purpose: the chain must still end at a root */
    bool tls12;      /* also TLS 1.2 with ECDHE and AEAD, for other vendors' clients */
};

enum err tls_context_open(const struct tls_options *options, struct tls_context **out) MUST_USE;
/* Returns another reference to a client's context. Each is closed on its own. */
enum err tls_context_share(const struct tls_context *c, struct tls_context **out) MUST_USE;
void tls_context_close(struct tls_context *c);

enum err tls_conn_open(struct tls_context *context, struct tls_conn **out) MUST_USE;
/* Replaces *c with a new connection of the same context. On failure *c is unchanged. */
enum err tls_conn_restart(struct tls_conn **c) MUST_USE;
void tls_conn_close(struct tls_conn *c); /* accepts NULL; never writes to a socket */

/* Client only, before the handshake: offers a session for resumption. The caller still owns s. A
 * server that does not know the session performs a full handshake. */
void tls_conn_resume(struct tls_conn *c, const struct tls_session *s);
/* Takes the newest session that the server issued, or returns NULL. The caller owns it. Sessions
 * arrive after the handshake, during reads. */
struct tls_session *tls_conn_session(struct tls_conn *c);
void tls_session_drop(struct tls_session *s); /* accepts NULL */
bool tls_conn_resumed(struct tls_conn *c);

/* Supplies ciphertext received from the network. */
enum err tls_feed(struct tls_conn *c, struct bytes cipher) MUST_USE;
/* Advances the handshake and sets *done when it is complete. ERR_TLS: the connection failed. */
enum err tls_handshake(struct tls_conn *c, bool *done) MUST_USE;
/* Decrypts up to `size` bytes. *got is 0 if more input is needed. A fatal alert returns ERR_TLS,
 * and an orderly shutdown sets *closed. */
enum err tls_read(struct tls_conn *c, void *out, size_t size, size_t *got, bool *closed) MUST_USE;
/* Whether a partial record is buffered. Call it after tls_read has returned no more data. */
bool tls_has_buffered_input(const struct tls_conn *c);
/* Encrypts all of data into the pending output. */
enum err tls_write(struct tls_conn *c, struct bytes data) MUST_USE;
/* Returns the ciphertext to send, valid until the next call on c. Call tls_sent afterward. */
struct bytes tls_pending(struct tls_conn *c);
void tls_sent(struct tls_conn *c, size_t size);
/* Frees empty buffers, which otherwise keep their largest size. Listeners call it periodically. */
void tls_trim(struct tls_conn *c);
/* Queues close_notify. */
void tls_shutdown(struct tls_conn *c);

/* Hashes the peer's public key after the handshake. ERR_IDENTITY if it sent no certificate. */
enum err tls_peer_spki_hash(struct tls_conn *c, uint8_t out[X509_SPKI_HASH]) MUST_USE;
/* Whether the peer presented a certificate that has not expired. */
bool tls_peer_is_current(struct tls_conn *c, uint64_t now_s);
/* Appends the peer's leaf certificate in DER. Returns ERR_IDENTITY if the peer sent none. */
enum err tls_peer_certificate(struct tls_conn *c, struct buf *der) MUST_USE;
/* Server only. Appends the peer's certificates in DER, leaf first, or returns ERR_IDENTITY if it
 * sent none. They are unverified unless the trust mode is TLS_TRUST_CA. */
enum err tls_peer_chain(struct tls_conn *c, struct buf *der) MUST_USE;
/* Returns the IANA number of the key exchange group, or 0 if none is negotiated yet. */
unsigned tls_group(struct tls_conn *c);
const char *tls_group_name(unsigned number); /* "unknown" for 0 and others that we never offer */
/* Returns the reason for the last failure, for logs. The string is static or owned by c. */
const char *tls_reason(struct tls_conn *c);
/* The kind of that failure, for programs. c may be NULL. */
enum tls_fault {
    TLS_FAULT_OTHER,
    TLS_FAULT_EARLY,     /* the peer's certificate is not yet valid */
    TLS_FAULT_EXPIRED,   /* its certificate has expired, or it says so of ours */
    TLS_FAULT_OTHER_CA,  /* none of our CAs has signed its certificate */
    TLS_FAULT_NO_ROOT,   /* one of them has, but that CA's own issuer is missing */
    TLS_FAULT_UNTRUSTED, /* it does not know our CA */
    TLS_FAULT_NOT_TLS,
};
enum tls_fault tls_fault(const struct tls_conn *c);

#endif

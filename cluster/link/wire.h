/* SPDX-License-Identifier: Apache-2.0 */
/* A blocking TLS connection for a dedicated thread. State transfer uses it to keep bulk data off
 * the event loop. Every wait ends after LIMIT_TRANSFER_MS without progress (ERR_TIMEOUT), or soon
 * after *stop is set (ERR_CANCELLED). ERR_UNREACHABLE: the peer is gone. */
#ifndef RINGKEEP_CLUSTER_LINK_WIRE_H
#define RINGKEEP_CLUSTER_LINK_WIRE_H

#include <stdatomic.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/crypt/tls.h"
#include "cluster/link/lookup.h"
#include "proto/frame.h"

struct wire;
/* Returns the same host with the next port number, or ERR_CONFIG. */
enum err wire_next_port(const char *address, char out[LIMIT_ADDRESS]) MUST_USE;
/* Resolves "host:port". On failure, out->error names the cause. */
enum err wire_resolve(const char *address,
                      const _Atomic bool *stop,
                      struct lookup_result *out) MUST_USE;
/* Opens a TCP connection within LIMIT_CONNECT_MS. The caller closes *fd. */
enum err wire_connect(const struct sockaddr_storage *at,
                      const _Atomic bool *stop,
                      int *fd) MUST_USE;
/* Opens a non-blocking listening socket at a numeric address. */
enum err wire_listen(const char *address, int *fd) MUST_USE;
/* Performs the TLS handshake on a connected socket within LIMIT_HANDSHAKE_MS, and stores the peer's
 * key hash in `peer`. Takes ownership of the socket even on failure. */
enum err wire_open(int fd,
                   struct tls_context *tls,
                   const _Atomic bool *stop,
                   uint8_t peer[X509_SPKI_HASH],
                   struct wire **out) MUST_USE;
void wire_close(struct wire *w);                                        /* accepts NULL */
enum err wire_send(struct wire *w, struct bytes data) MUST_USE;         /* sends all bytes */
enum err wire_receive(struct wire *w, void *out, size_t size) MUST_USE; /* exactly `size` bytes */
/* Lets the next receive wait up to `ms` for its first byte. */
void wire_set_next_timeout(struct wire *w, unsigned ms);
/* Receives one frame of at most LIMIT_FRAME_UNAUTHENTICATED bytes, valid until the next one. */
enum err wire_receive_frame(struct wire *w, struct frame *out) MUST_USE;
enum err wire_send_frame(struct wire *w, unsigned type, const void *message) MUST_USE;

#endif

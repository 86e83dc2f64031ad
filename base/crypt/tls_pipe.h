/* SPDX-License-Identifier: Apache-2.0 */
/* A queue of ciphertext between libssl and a socket. Unlike OpenSSL's memory BIO, it does not zero
 * the space that it is about to fill, and its owner consumes bytes without copying them. */
#ifndef RINGKEEP_BASE_CRYPT_TLS_PIPE_H
#define RINGKEEP_BASE_CRYPT_TLS_PIPE_H

#include "base/bytes.h"

/* A zero-initialized struct is an empty pipe. */
struct tls_pipe {
    struct buf data;
    size_t consumed;
};

/* Creates a BIO that reads and writes p, which must outlive it. Returns NULL if out of memory. */
struct bio_st *tls_pipe_bio(struct tls_pipe *p);
enum err tls_pipe_append(struct tls_pipe *p, struct bytes more) MUST_USE;
/* Returns the queued bytes, which stay valid until the next append. */
struct bytes tls_pipe_bytes(const struct tls_pipe *p);
void tls_pipe_consume(struct tls_pipe *p, size_t size);
/* Frees the memory if the pipe is empty. */
void tls_pipe_trim(struct tls_pipe *p);

#endif

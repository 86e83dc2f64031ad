/* SPDX-License-Identifier: Apache-2.0 */
/* Implements a BIO on a byte queue. The owner of the connection limits the queue's size. */
#include "base/crypt/tls_pipe.h"

#include <assert.h>
#include <pthread.h>
#include <string.h>

#include <openssl/bio.h>

static pthread_once_t once = PTHREAD_ONCE_INIT;
static BIO_METHOD *method; /* kept until the process exits */

struct bytes tls_pipe_bytes(const struct tls_pipe *p)
{
    const size_t size = p->data.size - p->consumed;
    return bytes_of(size > 0 ? p->data.data + p->consumed : NULL, size);
}

void tls_pipe_consume(struct tls_pipe *p, size_t size)
{
    assert(size <= p->data.size - p->consumed);
    p->consumed += size;
    if (p->consumed == p->data.size) {
        p->consumed = 0;
        buf_clear(&p->data);
    }
}

enum err tls_pipe_append(struct tls_pipe *p, struct bytes more)
{
    if (p->consumed > p->data.size / 2) { /* compact rarely, to amortize the copying */
        buf_consume(&p->data, p->consumed);
        p->consumed = 0;
    }
    return buf_append(&p->data, more, SIZE_MAX);
}

void tls_pipe_trim(struct tls_pipe *p)
{
    if (p->data.size == 0) {
        buf_drop(&p->data);
    }
}

static int on_write(BIO *bio, const char *data, size_t size, size_t *written)
{
    const bool appended = tls_pipe_append(BIO_get_data(bio), bytes_of(data, size)) == ERR_OK;
    *written = appended ? size : 0;
    return appended ? 1 : 0;
}

static int on_read(BIO *bio, char *out, size_t size, size_t *got)
{
    struct tls_pipe *p = BIO_get_data(bio);
    const struct bytes queued = tls_pipe_bytes(p);
    *got = queued.size < size ? queued.size : size;
    if (queued.size == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    BIO_clear_retry_flags(bio);
    memcpy(out, queued.data, *got);
    tls_pipe_consume(p, *got);
    return 1;
}

static long on_control(BIO *bio, int command, long number, void *argument)
{
    (void)bio, (void)number, (void)argument;
    return command == BIO_CTRL_FLUSH ? 1 : 0;
}

static void create_method(void)
{
    method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "ringkeep");
    if (method != NULL) {
        (void)BIO_meth_set_write_ex(method, on_write);
        (void)BIO_meth_set_read_ex(method, on_read);
        (void)BIO_meth_set_ctrl(method, on_control);
    }
}

struct bio_st *tls_pipe_bio(struct tls_pipe *p)
{
    (void)pthread_once(&once, create_method);
    BIO *bio = NULL;
    if (method != NULL) {
        bio = BIO_new(method);
    }
    if (bio != NULL) {
        BIO_set_data(bio, p);
        BIO_set_init(bio, 1);
    }
    return bio;
}

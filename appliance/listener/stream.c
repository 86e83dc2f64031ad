/* SPDX-License-Identifier: Apache-2.0 */
/* I/O of one connection. Input passes through TLS, if any, and is assembled into frames. Replies
 * are buffered until the loop iteration ends and sent in one TLS write. An invalid frame closes
 * only its own connection. Loop thread. */
#include "appliance/listener/internal.h"

#include "appliance/limits.h"

#define MAX_RETAINED_OUTPUT ((size_t)262144) /* larger output buffers are freed right after use */
/* Limit on one write: a full send queue, with ample margin for TLS overhead. */
#define SENDING_LIMIT ((size_t)2 * (size_t)LIMIT_SEND_QUEUE)

/* Logs invalid input and closes the connection. */
static void refuse(struct server_conn *c, enum err e)
{
    server_log(c->server, "connection closed after invalid input", e);
    server_end(c);
}

/* Dispatches complete frames until the client's quota for this loop iteration is used up. */
static enum err take_frames(struct server_conn *c)
{
    struct frame frame;
    enum err e = ERR_OK;
    while (!c->ending && !c->closing && (e = frames_next(&c->in, &frame)) == ERR_OK) {
        if (!server_quota_take(c)) {
            frames_undo(&c->in);
            server_defer_input(c);
            break;
        }
        c->partial_ms = 0;
        c->server->o.handlers.on_frame(c->server->o.handlers.arg, c, &frame);
    }
    if (c->server->o.on_frames_end != NULL) {
        c->server->o.on_frames_end(c);
    }
    if (e == ERR_NOTFOUND) {
        e = ERR_OK;
    }
    if (e != ERR_OK || c->closing) {
        frames_drop(&c->in);
        return e;
    }
    return frames_compact(&c->in);
}

static enum err take_plain(struct server_conn *c, struct bytes chunk)
{
    TRY(frames_borrow(&c->in, chunk));
    return take_frames(c);
}

/* Decrypts consecutive records into one buffer, so that frames which span them need no copy. */
static enum err decrypt(struct server_conn *c, size_t *size, bool *closed)
{
    size_t got = 1;
    *size = 0;
    while (got > 0 && !*closed && *size < SERVER_CLEAR && tls_has_buffered_input(c->tls)) {
        TRY(tls_read(c->tls, c->server->clear + *size, SERVER_CLEAR - *size, &got, closed));
        *size += got;
    }
    return ERR_OK;
}

static enum err take_clear(struct server_conn *c)
{
    uint8_t *clear = c->server->clear;
    bool closed = false;
    size_t got = 1;
    while (got > 0 && !closed && !c->closing && !c->ending && tls_has_buffered_input(c->tls)) {
        enum err e = decrypt(c, &got, &closed);
        if (e == ERR_OK && got > 0) {
            e = take_plain(c, bytes_of(clear, got));
        }
        bytes_wipe(clear, got);
        TRY(e);
    }
    if (closed) {
        server_drop(c);
    }
    return ERR_OK;
}

static enum err advance_tls(struct server_conn *c)
{
    if (!c->ready) {
        bool done = false;
        if (!server_handshake_take(c->server)) {
            server_defer_input(c);
            return ERR_OK;
        }
        const enum err e = tls_handshake(c->tls, &done);
        server_stream_dirty(c); /* send the handshake response, or the alert on failure */
        TRY(e);
        if (!done) {
            return ERR_OK;
        }
        server_became_ready(c);
    }
    if (c->closing) {
        return ERR_OK;
    }
    return take_clear(c);
}

static enum err take_cipher(struct server_conn *c, struct bytes chunk)
{
    TRY(tls_feed(c->tls, chunk));
    return advance_tls(c);
}

/* Records when a partial frame began to arrive, so that server_sweep can time it out. */
static void track_partial_frame(struct server_conn *c)
{
    if (c->is_later ||
        (frames_rest(&c->in).size == 0 && (c->tls == NULL || !tls_has_buffered_input(c->tls)))) {
        c->partial_ms = 0;
    } else if (c->partial_ms == 0) {
        c->partial_ms = clock_mono_ms(c->server->o.clock);
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct server_conn *c = handle->data;
    (void)suggested;
    *out = uv_buf_init((char *)c->server->chunk, SERVER_CHUNK);
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct server_conn *c = stream->data;
    if (got < 0) {
        server_drop(c);
        return;
    }
    if (got == 0 || c->ending || c->closing) {
        return;
    }
    const struct bytes chunk = bytes_of(buf->base, (size_t)got);
    enum err e;
    if (c->tls != NULL) {
        e = take_cipher(c, chunk);
    } else {
        e = take_plain(c, chunk);
    }
    if (c->tls == NULL) {
        bytes_wipe(buf->base, (size_t)got);
    }
    if (e != ERR_OK && !c->closing) {
        refuse(c, e);
    }
    track_partial_frame(c);
}

void server_stream_resume(struct server_conn *c)
{
    const enum err e = c->ready ? take_frames(c) : advance_tls(c);
    if (e != ERR_OK && !c->closing) {
        refuse(c, e);
    }
    track_partial_frame(c);
    if (!c->is_later && !c->closing) {
        server_stream_start(c);
    }
}

void server_stream_start(struct server_conn *c)
{
    c->io.handle.data = c;
    if (uv_read_start(&c->io.stream, on_alloc, on_read) != 0) {
        server_drop(c);
    }
}

void server_stream_dirty(struct server_conn *c)
{
    if (!c->is_dirty && !c->closing) {
        c->is_dirty = true;
        c->dirty_next = c->server->dirty;
        c->server->dirty = c;
    }
}

/* -- output -- */

static void on_written(uv_write_t *write, int status)
{
    struct server_conn *c = write->data;
    c->writing = false;
    buf_drop(&c->sending);
    if (status != 0) {
        server_drop(c);
    }
    server_stream_flush(c);
    server_release(c);
}

void server_stream_trim(struct server_conn *c)
{
    if (c->out.size == 0) {
        buf_drop(&c->out);
    }
    if (c->tls != NULL) {
        tls_trim(c->tls);
    }
}

static void empty_out(struct server_conn *c)
{
    if (c->out.capacity > MAX_RETAINED_OUTPUT) {
        buf_drop(&c->out);
        return;
    }
    bytes_wipe(c->out.data, c->out.size);
    buf_clear(&c->out);
}

/* Sets *pending to the bytes to write, first encrypting the queued replies if TLS is in use. */
static enum err prepare_output(struct server_conn *c, struct bytes *pending)
{
    if (c->tls == NULL) {
        *pending = buf_bytes(&c->out);
        return ERR_OK;
    }
    if (c->out.size > 0) {
        TRY(tls_write(c->tls, buf_bytes(&c->out)));
        empty_out(c);
    }
    if (c->ending && !c->shut) {
        c->shut = true;
        tls_shutdown(c->tls);
    }
    *pending = tls_pending(c->tls);
    return ERR_OK;
}

static void sent(struct server_conn *c, size_t size)
{
    if (c->tls != NULL) {
        tls_sent(c->tls, size);
    } else {
        buf_drop(&c->out);
    }
}

/* Writes as much as the socket accepts now, and sends the rest asynchronously from c->sending. */
static enum err push(struct server_conn *c, struct bytes pending)
{
    uv_buf_t chunk = uv_buf_init((char *)(uintptr_t)pending.data, (unsigned)pending.size);
    int done = uv_try_write(&c->io.stream, &chunk, 1);
    if (done == UV_EAGAIN) {
        done = 0;
    }
    if (done < 0) {
        return ERR_IO;
    }
    const struct bytes rest = bytes_of(pending.data + done, pending.size - (size_t)done);
    if (rest.size > 0) {
        TRY(buf_append(&c->sending, rest, SENDING_LIMIT));
    }
    sent(c, pending.size);
    if (c->sending.size == 0) {
        return ERR_OK;
    }
    chunk = uv_buf_init((char *)c->sending.data, (unsigned)c->sending.size);
    c->write.data = c;
    if (uv_write(&c->write, &c->io.stream, &chunk, 1, on_written) != 0) {
        return ERR_IO;
    }
    c->writing = true;
    c->sending_ms = clock_mono_ms(c->server->o.clock);
    server_hold(c);
    return ERR_OK;
}

void server_stream_flush(struct server_conn *c)
{
    struct bytes pending = { 0 };
    if (c->closing || c->writing) {
        return;
    }
    enum err e = prepare_output(c, &pending);
    if (e == ERR_OK && pending.size > 0) {
        c->active_ms = clock_mono_ms(c->server->o.clock);
        e = push(c, pending);
    }
    if (e != ERR_OK || (c->ending && !c->writing)) {
        server_drop(c);
    }
}

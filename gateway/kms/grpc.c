/* SPDX-License-Identifier: Apache-2.0 */
/* Maps HTTP/2 streams to calls. A message has a prefix: a compression flag and a big-endian u32
 * size. The status follows in trailers, or is the entire response if the call failed. */
#include "gateway/kms/grpc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include <nghttp2/nghttp2.h>

#include "base/clock.h"
#include "gateway/limits.h"

#define PREFIX 5u
#define TYPE "application/grpc"

enum stage { RECEIVING, HANDED_OVER, REPLIED };

struct call {
    struct grpc_call base; /* must be the first member */
    LIST_ENTRY(call) link;
    struct net_stream *stream; /* NULL once the call is abandoned */
    int32_t id;
    enum stage stage;
    bool posts, typed;
    uint64_t end_ms; /* deadline for receiving the request */
    struct buf data; /* the request, then the response */
};

struct connection {
    nghttp2_session *session;
    LIST_HEAD(, call) calls;
    bool busy; /* inside nghttp2's callbacks; flush must wait */
};

static void free_call(struct call *k)
{
    buf_drop(&k->data);
    free(k);
}

static void detach(struct call *k)
{
    LIST_REMOVE(k, link);
    k->stream = NULL;
    k->base.abandoned = true;
    if (k->stage != HANDED_OVER) {
        free_call(k);
    }
}

/* -- responses ----------------------------------------------------------------------------- */

static void flush(struct net_stream *stream)
{
    struct connection *c = net_state(stream);
    const uint64_t now_ms = clock_mono_ms(clock_system());
    uint64_t end_ms = now_ms + LIMIT_KMS_IDLE_MS;
    const uint8_t *data = NULL;
    ssize_t size = 0;
    c->busy = false;
    while ((size = nghttp2_session_mem_send(c->session, &data)) > 0) {
        net_send(stream, bytes_of(data, (size_t)size), bytes_of(NULL, 0));
    }
    if (size < 0 || !nghttp2_session_want_read(c->session)) {
        net_finish(stream);
        return;
    }
    for (const struct call *k = LIST_FIRST(&c->calls); k != NULL; k = LIST_NEXT(k, link)) {
        if (k->stage == RECEIVING && k->end_ms < end_ms) {
            end_ms = k->end_ms;
        }
    }
    net_deadline(stream, end_ms > now_ms ? end_ms - now_ms : 1);
}

static nghttp2_nv field(const char *name, const char *value)
{
    return (nghttp2_nv){ (uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                         strlen(value), NGHTTP2_NV_FLAG_NONE };
}

static ssize_t read_response(nghttp2_session *session,
                             int32_t id,
                             uint8_t *out,
                             size_t size,
                             uint32_t *flags,
                             nghttp2_data_source *source,
                             void *arg)
{
    struct buf *data = source->ptr;
    const nghttp2_nv status = field("grpc-status", "0");
    (void)arg;
    if (size >= data->size) {
        size = data->size;
    }
    memcpy(out, data->data, size);
    buf_consume(data, size);
    if (data->size == 0) {
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        if (nghttp2_submit_trailer(session, id, &status, 1) != 0) {
            return NGHTTP2_ERR_CALLBACK_FAILURE;
        }
    }
    return (ssize_t)size;
}

static bool submit_message(nghttp2_session *session, struct call *k, struct bytes message)
{
    _Static_assert(LIMIT_KMS_MESSAGE <= 65536, "the size has two significant bytes");
    const uint8_t prefix[PREFIX] = { [3] = (uint8_t)(message.size >> 8), (uint8_t)message.size };
    const nghttp2_nv head[] = { field(":status", "200"), field("content-type", TYPE) };
    const nghttp2_data_provider body = { { .ptr = &k->data }, read_response };
    buf_clear(&k->data);
    return buf_append(&k->data, bytes_of(prefix, PREFIX), LIMIT_KMS_MESSAGE) == ERR_OK &&
           buf_append(&k->data, message, LIMIT_KMS_MESSAGE) == ERR_OK &&
           nghttp2_submit_response(session, k->id, head, 2, &body) == 0;
}

static bool submit_error(nghttp2_session *session,
                         const struct call *k,
                         unsigned status,
                         struct bytes why)
{
    char number[12], text[1024] = "";
    (void)snprintf(number, sizeof number, "%u", status);
    for (size_t i = 0, used = 0; i < why.size && used + 4 < sizeof text; i++) {
        const bool plain = why.data[i] >= ' ' && why.data[i] <= '~' && why.data[i] != '%';
        used += (size_t)snprintf(text + used, 4, plain ? "%c" : "%%%02X", why.data[i]);
    }
    const nghttp2_nv head[] = { field(":status", k->typed ? "200" : "415"),
                                field("content-type", TYPE), field("grpc-status", number),
                                field("grpc-message", text) };
    return nghttp2_submit_response(session, k->id, head, 4, NULL) == 0;
}

static void submit(struct call *k, enum grpc_status status, struct bytes data)
{
    const struct connection *c = net_state(k->stream);
    k->stage = REPLIED;
    if (status == GRPC_OK ? !submit_message(c->session, k, data)
                          : !submit_error(c->session, k, status, data)) {
        net_close(k->stream);
    }
}

void grpc_reply(struct grpc_call *call, enum grpc_status status, struct bytes data)
{
    struct call *k = (void *)call;
    if (k->stream == NULL) {
        free_call(k);
        return;
    }
    const struct connection *c = net_state(k->stream);
    submit(k, status, data);
    if (!c->busy) {
        flush(k->stream);
    }
}

/* -- requests ------------------------------------------------------------------------------ */

static struct call *receiving(nghttp2_session *session, int32_t id)
{
    struct call *k = nghttp2_session_get_stream_user_data(session, id);
    if (k != NULL && k->stage == RECEIVING) {
        return k;
    }
    return NULL;
}

static int on_begin(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    struct connection *c = net_state(arg);
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) {
        return 0;
    }
    struct call *k = calloc(1, sizeof *k);
    if (k == NULL) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    k->stream = arg;
    k->id = frame->hd.stream_id;
    k->end_ms = clock_mono_ms(clock_system()) + LIMIT_HTTP_MS;
    LIST_INSERT_HEAD(&c->calls, k, link);
    return nghttp2_session_set_stream_user_data(session, k->id, k);
}

/* nghttp2 NUL-terminates header names and values. */
static int on_header(nghttp2_session *session,
                     const nghttp2_frame *frame,
                     const uint8_t *name,
                     size_t name_size,
                     const uint8_t *value,
                     size_t size,
                     uint8_t flags,
                     void *arg)
{
    struct call *k = receiving(session, frame->hd.stream_id);
    const char *key = (const char *)name, *text = (const char *)value;
    (void)name_size, (void)flags, (void)arg;
    if (k == NULL) {
        return 0;
    }
    if (strcmp(key, ":path") == 0 && size < sizeof k->base.path) {
        memcpy(k->base.path, text, size + 1);
    } else if (strcmp(key, ":method") == 0) {
        k->posts = strcmp(text, "POST") == 0;
    } else if (strcmp(key, "content-type") == 0) {
        k->typed = strcmp(text, TYPE) == 0 || strcmp(text, TYPE "+proto") == 0;
    }
    return 0;
}

static int on_chunk(nghttp2_session *session,
                    uint8_t flags,
                    int32_t id,
                    const uint8_t *data,
                    size_t size,
                    void *arg)
{
    struct call *k = receiving(session, id);
    (void)flags, (void)arg;
    if (k != NULL && buf_append(&k->data, bytes_of(data, size), LIMIT_KMS_MESSAGE) != ERR_OK) {
        submit(k, GRPC_RESOURCE_EXHAUSTED, bytes_of_text("the request exceeds the size limit"));
    }
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    const struct grpc_service *service = net_arg(arg);
    struct call *k = receiving(session, frame->hd.stream_id);
    if (k == NULL || (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) ||
        (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) {
        return 0;
    }
    if (!k->posts || !k->typed || k->data.size < PREFIX ||
        __builtin_bswap32(get_u32(k->data.data + 1)) != k->data.size - PREFIX) {
        submit(k, GRPC_INVALID_ARGUMENT, bytes_of_text("the request must POST one gRPC message"));
    } else if (k->data.data[0] != 0) {
        submit(k, GRPC_UNIMPLEMENTED, bytes_of_text("compression is not supported"));
    } else {
        k->stage = HANDED_OVER;
        k->base.message = bytes_of(k->data.data + PREFIX, k->data.size - PREFIX);
        service->call(service->arg, &k->base);
    }
    return 0;
}

static int on_end(nghttp2_session *session, int32_t id, uint32_t code, void *arg)
{
    struct call *k = nghttp2_session_get_stream_user_data(session, id);
    (void)code, (void)arg;
    if (k != NULL) {
        detach(k);
    }
    return 0;
}

/* -- connections --------------------------------------------------------------------------- */

static bool open_session(struct net_stream *stream, nghttp2_session **out)
{
    const nghttp2_settings_entry max_streams = { NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
                                                 LIMIT_KMS_CALLS };
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_session *session = NULL;
    if (nghttp2_session_callbacks_new(&callbacks) != 0) {
        return false;
    }
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_chunk);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_end);
    if (nghttp2_session_server_new(&session, callbacks, stream) == 0) {
        *out = session;
    } else {
        *out = NULL;
    }
    nghttp2_session_callbacks_del(callbacks);
    return *out != NULL && nghttp2_submit_settings(*out, NGHTTP2_FLAG_NONE, &max_streams, 1) == 0;
}

static size_t on_data(struct net_stream *stream, struct bytes data)
{
    struct connection *c = net_state(stream);
    c->busy = true;
    if ((c->session == NULL && !open_session(stream, &c->session)) ||
        nghttp2_session_mem_recv(c->session, data.data, data.size) < 0) {
        net_close(stream);
    } else {
        flush(stream);
    }
    return data.size;
}

static void on_late(struct net_stream *stream)
{
    struct connection *c = net_state(stream);
    const uint64_t now_ms = clock_mono_ms(clock_system());
    bool any = false;
    for (struct call *k = LIST_FIRST(&c->calls); k != NULL; k = LIST_NEXT(k, link)) {
        if (k->stage == RECEIVING && k->end_ms <= now_ms) {
            submit(k, GRPC_DEADLINE_EXCEEDED, bytes_of_text("the request arrived too slowly"));
            any = true;
        }
    }
    if (any) {
        flush(stream);
    }
}

static void on_closed(struct net_stream *stream)
{
    struct connection *c = net_state(stream);
    struct call *next = NULL;
    nghttp2_session_del(c->session);
    for (struct call *k = LIST_FIRST(&c->calls); k != NULL; k = next) {
        next = LIST_NEXT(k, link);
        detach(k);
    }
}

enum err grpc_open(uv_loop_t *loop, int fd, struct grpc_service *service, struct net_listener **out)
{
    const struct net_options o = { .fd = fd,
                                   .connections = LIMIT_KMS_CONNECTIONS,
                                   .first_ms = LIMIT_HTTP_MS,
                                   .state_size = sizeof(struct connection),
                                   .arg = service,
                                   .data = on_data,
                                   .timed_out = on_late,
                                   .closed = on_closed };
    return net_listener_open(loop, &o, out);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Collects a request's head and body from llhttp, which runs in its strict mode. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"
#include "http/limits.h"
#include "http/message.h"

#define INITIAL_HEAD_CAPACITY 512u
#define FRAMING 6u       /* worst-case wire bytes per body byte, with one-byte chunks */
#define TAB_SEARCH 4096u /* bytes at a time, since a large body may follow the head */
#define TOO_LARGE "the body exceeds the request size limit"
#define NO_MEMORY "too many large requests are in progress: retry shortly"

void http_reject(struct http_message *m, unsigned status, const char *why)
{
    if (m->status == 0) {
        m->status = status;
        m->why = why;
    }
}

/* -- the body ------------------------------------------------------------------------------ */

static void set_charge(struct http_message *m, size_t size)
{
    m->budget->used = m->budget->used - m->charged + size;
    m->budget->of_share[m->share] = m->budget->of_share[m->share] - m->charged + size;
    if (m->r.account != NULL) {
        *m->r.account = *m->r.account - m->charged + size;
    }
    m->charged = size;
}

static void drop_body(struct http_message *m)
{
    if (m->r.body != NULL) {
        bytes_wipe(m->r.body, m->r.body_size);
        free(m->r.body);
    }
}

static bool reserve(struct http_message *m, size_t capacity)
{
    const struct http_budget *b = m->budget;
    size_t more = 0;
    if (capacity > LIMIT_HTTP_SMALL) {
        more = capacity * (1 + b->body_copies) - m->charged;
    }
    const bool fits = more == 0 || (b->used + more + b->reserved <= b->limit &&
                                    b->of_share[m->share] + more <= b->limit / 2);
    m->r.over_budget = !fits;
    if (fits && m->r.account != NULL && *m->r.account + more > b->limit / 2) {
        m->r.over_budget = true;
        http_reject(m, 503, "this caller has too many large requests in progress: retry shortly");
        return false;
    }
    uint8_t *body = NULL;
    if (fits) {
        body = malloc(capacity + 1);
    }
    if (body == NULL) {
        http_reject(m, 503, NO_MEMORY);
        return false;
    }
    if (m->r.body != NULL) {
        memcpy(body, m->r.body, m->r.body_size);
    }
    drop_body(m);
    set_charge(m, m->charged + more);
    m->r.body = body;
    m->capacity = capacity;
    return true;
}

void http_admit_body(struct http_message *m)
{
    if (m->parser.content_length > m->r.body_limit) {
        http_reject(m, 413, TOO_LARGE);
    } else {
        (void)reserve(m, (size_t)m->parser.content_length);
    }
}

static int on_chunk(llhttp_t *p)
{
    struct http_message *m = p->data;
    if (p->content_length > m->r.body_limit - m->r.body_size) {
        http_reject(m, 413, TOO_LARGE);
        return -1;
    }
    const size_t need = m->r.body_size + (size_t)p->content_length;
    size_t twice;
    if (m->capacity < m->r.body_limit / 2) {
        twice = m->capacity * 2;
    } else {
        twice = m->r.body_limit;
    }
    if (need <= m->capacity || reserve(m, need > twice ? need : twice)) {
        return 0;
    }
    return -1;
}

static int on_body(llhttp_t *p, const char *at, size_t size)
{
    struct http_message *m = p->data;
    if (size > m->capacity - m->r.body_size) {
        return -1;
    }
    memcpy(m->r.body + m->r.body_size, at, size);
    m->r.body_size += size;
    return 0;
}

static int on_complete(llhttp_t *p)
{
    struct http_message *m = p->data;
    m->r.body[m->r.body_size] = '\0';
    m->stage = HTTP_COMPLETE;
    return HPE_PAUSED;
}

void http_message_drop(struct http_message *m)
{
    drop_body(m);
    set_charge(m, 0);
    buf_drop(&m->head);
}

/* -- the head ------------------------------------------------------------------------------ */

static void reject_head(struct http_message *m)
{
    if (m->fields == 0) {
        http_reject(m, 414, "the URL exceeds the size limit");
    } else {
        http_reject(m, 431, "the request's headers exceed the size limit");
    }
}

/* Trailers are dropped, so that they cannot pass for headers. */
static int on_text(llhttp_t *p, const char *at, size_t size)
{
    struct http_message *m = p->data;
    if (m->stage == HTTP_IN_HEAD &&
        buf_append(&m->head, bytes_of(at, size), LIMIT_HTTP_HEAD) != ERR_OK) {
        reject_head(m);
        return -1;
    }
    return 0;
}

static int on_text_end(llhttp_t *p)
{
    struct http_message *m = p->data;
    while (m->head.size > 0 && text_is_blank((char)m->head.data[m->head.size - 1])) {
        m->head.size--;
    }
    if (on_text(p, "", 1) != 0) {
        return -1;
    }
    if (m->fields == 0) {
        m->fields = m->head.size;
    }
    return 0;
}

static int on_name_end(llhttp_t *p)
{
    struct http_message *m = p->data;
    if (on_text_end(p) != 0) {
        return -1;
    }
    const char *before =
        m->stage == HTTP_IN_HEAD ? memrchr(m->head.data, '\0', m->head.size - 1) : NULL;
    m->in_framing = before != NULL && (strcasecmp(before + 1, "content-length") == 0 ||
                                       strcasecmp(before + 1, "transfer-encoding") == 0);
    return 0;
}

static int on_head(llhttp_t *p)
{
    struct http_message *m = p->data;
    p->upgrade = 0; /* a server may ignore Upgrade (RFC 9110, 7.8) */
    m->stage = HTTP_IN_BODY;
    m->has_body = p->content_length > 0 || (p->flags & F_CHUNKED) != 0;
    m->r.may_be_large = p->content_length > LIMIT_HTTP_SMALL || (p->flags & F_CHUNKED) != 0;
    m->keeps_alive = llhttp_should_keep_alive(p) != 0 && (p->flags & F_CONNECTION_CLOSE) == 0;
    http_check_head(m);
    return HPE_PAUSED;
}

static const llhttp_settings_t callbacks = {
    .on_url = on_text,
    .on_url_complete = on_text_end,
    .on_header_field = on_text,
    .on_header_field_complete = on_name_end,
    .on_header_value = on_text,
    .on_header_value_complete = on_text_end,
    .on_headers_complete = on_head,
    .on_chunk_header = on_chunk,
    .on_body = on_body,
    .on_message_complete = on_complete,
};

/* llhttp has a fixed list of methods, without LIST. A request's framing does not depend on its
 * method, so we read the method and llhttp always sees PUT. */
static void begin_head(struct http_message *m)
{
    static const char *const names[] = {
        [HTTP_METHOD_GET] = "GET",       [HTTP_METHOD_HEAD] = "HEAD",
        [HTTP_METHOD_POST] = "POST",     [HTTP_METHOD_PUT] = "PUT",
        [HTTP_METHOD_DELETE] = "DELETE", [HTTP_METHOD_OPTIONS] = "OPTIONS",
        [HTTP_METHOD_LIST] = "LIST",
    };
    uint8_t *at = NULL;
    for (unsigned i = HTTP_METHOD_GET; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(m->method, names[i]) == 0) {
            m->r.method = (enum http_method)i;
        }
    }
    m->stage = HTTP_IN_HEAD;
    llhttp_init(&m->parser, HTTP_REQUEST, &callbacks);
    m->parser.data = m;
    (void)llhttp_execute(&m->parser, "PUT ", 4);
    if (buf_reserve(&m->head, INITIAL_HEAD_CAPACITY, LIMIT_HTTP_HEAD, &at) != ERR_OK) {
        http_reject(m, 503, NO_MEMORY);
    }
}

static size_t parse_method(struct http_message *m, struct bytes data)
{
    size_t used = 0;
    while (used < data.size && m->stage == HTTP_IN_METHOD && m->status == 0) {
        const uint8_t c = data.data[used++];
        if (c == ' ' && m->parsed > 0) {
            begin_head(m);
        } else if (m->parsed + 1 < sizeof m->method && ((c >= 'A' && c <= 'Z') || c == '-')) {
            m->method[m->parsed++] = (char)c;
        } else {
            http_reject(m, 400, "the request does not begin with an HTTP method");
        }
    }
    return used;
}

static const char *cause(llhttp_errno_t e)
{
    if (e == HPE_UNEXPECTED_CONTENT_LENGTH || e == HPE_INVALID_CONTENT_LENGTH ||
        e == HPE_INVALID_TRANSFER_ENCODING) {
        return "send either one decimal Content-Length or Transfer-Encoding: chunked";
    }
    if (e == HPE_INVALID_CHUNK_SIZE) {
        return "malformed chunk size";
    }
    return "malformed HTTP/1.1 request";
}

/* Blanks around a value include tabs (RFC 9110, 5.5), but llhttp 9.2 takes only spaces around the
 * two values that it interprets. It therefore gets a space for each such tab. */
static llhttp_errno_t execute(struct http_message *m, const char *text, size_t size, size_t *used)
{
    llhttp_errno_t e = HPE_OK;
    *used = 0;
    do { /* also without input, which lets a paused parser complete its message */
        const char *part = text + *used;
        size_t count = size - *used;
        if (m->stage == HTTP_IN_HEAD && count > 0 && part[0] == '\t') {
            part = m->in_framing ? " " : part;
            count = 1;
        } else if (m->stage == HTTP_IN_HEAD && count > 0) {
            count = count < TAB_SEARCH ? count : TAB_SEARCH;
            const char *tab = memchr(part, '\t', count);
            count = tab != NULL ? (size_t)(tab - part) : count;
        }
        e = llhttp_execute(&m->parser, part, count);
        *used += e == HPE_PAUSED ? (size_t)(llhttp_get_error_pos(&m->parser) - part) : count;
    } while (e == HPE_OK && *used < size);
    return e;
}

size_t http_parse(struct http_message *m, struct bytes data)
{
    const size_t method = parse_method(m, data);
    if (m->stage == HTTP_IN_METHOD || m->status != 0) {
        return method;
    }
    const char *text = (const char *)data.data + method;
    size_t used = 0;
    const llhttp_errno_t e = execute(m, text, data.size - method, &used);
    if (e == HPE_PAUSED) {
        llhttp_resume(&m->parser);
    } else if (e != HPE_OK) {
        http_reject(m, 400, cause(e));
    }
    /* Count every parsed byte, to also limit discarded blanks, chunk extensions and trailers. */
    m->parsed += used;
    if (m->parsed > LIMIT_HTTP_HEAD + FRAMING * m->r.body_size) {
        reject_head(m);
    }
    return method + used;
}

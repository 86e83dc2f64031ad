/* SPDX-License-Identifier: Apache-2.0 */
/* Interprets a request's head: its target, headers, query and cookies. */
#include <string.h>
#include <strings.h>

#include "http/message.h"
#include "base/text.h"

#define HOST_CHARACTERS                                                                            \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~%!$&'()*+;=:[]"

const char *http_header_next(const struct http_request *r, const char *name, const char *previous)
{
    const struct http_message *m = (const void *)r;
    if (m->stage < HTTP_IN_BODY) {
        return NULL;
    }
    const char *head = (const char *)m->head.data, *end = head + m->head.size;
    const size_t wanted = strlen(name);
    const char *at;
    if (previous == NULL) {
        at = head + m->fields;
    } else {
        at = previous + strlen(previous) + 1;
    }
    while (at < end) {
        const size_t size = strlen(at);
        const char *value = at + size + 1;
        if (value >= end) {
            break;
        }
        if (size == wanted && strcasecmp(at, name) == 0) {
            return value;
        }
        at = value + strlen(value) + 1;
    }
    return NULL;
}

const char *http_header(const struct http_request *r, const char *name)
{
    return http_header_next(r, name, NULL);
}

/* Percent-decodes text into out, which may be the same buffer. Each + becomes `plus`. */
static enum err decode(const char *text, size_t size, char plus, char *out, size_t out_size)
{
    size_t used = 0;
    for (size_t i = 0; i < size; i++) {
        uint8_t c = (uint8_t)(text[i] == '+' ? plus : text[i]);
        if (c == '%') {
            if (size - i < 3) {
                return ERR_MALFORMED;
            }
            const char digits[] = { text[i + 1], text[i + 2], '\0' };
            if (hex_to(digits, &c, 1) != ERR_OK || c == 0) {
                return ERR_MALFORMED;
            }
            i += 2;
        }
        if (used + 1 >= out_size) {
            return ERR_TOO_LARGE;
        }
        out[used++] = (char)c;
    }
    out[used] = '\0';
    return ERR_OK;
}

enum err http_query_next(const char **at, char *out, size_t size)
{
    const char *text = *at + strspn(*at, "&");
    const size_t length = strcspn(text, "&");
    *at = text + length;
    REQUIRE(length != 0, ERR_NOTFOUND);
    return decode(text, length, ' ', out, size);
}

bool http_query(const struct http_request *r, const char *name, char *out, size_t size)
{
    const size_t length = strlen(name);
    for (const char *at = r->query; *at != '\0'; at += strcspn(at, "&")) {
        at += strspn(at, "&");
        if (strcspn(at, "=&") == length && strncmp(at, name, length) == 0) {
            at += length + (at[length] == '=' ? 1 : 0);
            return decode(at, strcspn(at, "&"), ' ', out, size) == ERR_OK;
        }
    }
    return false;
}

bool http_cookie(const struct http_request *r, const char *name, char *out, size_t size)
{
    const size_t length = strlen(name);
    const char *line = NULL, *value = "";
    unsigned count = 0;
    while ((line = http_header_next(r, "cookie", line)) != NULL) {
        for (const char *at = line; *at != '\0'; at += strcspn(at, ";")) {
            at += strspn(at, "; \t");
            if (strncmp(at, name, length) == 0 && at[length] == '=') {
                value = at + length + 1;
                count++;
            }
        }
    }
    const size_t used = strcspn(value, ";");
    if (count != 1 || used >= size) {
        return false;
    }
    memcpy(out, value, used);
    out[used] = '\0';
    return true;
}

/* Accepts the origin form, the absolute form, and * for OPTIONS (RFC 9112, 3.2). */
static bool take_target(struct http_message *m)
{
    char *path = (char *)m->head.data, *query = strchr(path, '?');
    if (strchr(path, '#') != NULL) {
        return false;
    }
    if (query != NULL) {
        *query = '\0';
        m->r.query = query + 1;
    }
    if (strncasecmp(path, "http://", 7) == 0 || strncasecmp(path, "https://", 8) == 0) {
        path = strchr(path + strcspn(path, "/") + 2, '/');
        if (path == NULL) {
            m->r.path = "/";
            return true;
        }
    }
    const size_t size = strlen(path);
    const bool any = m->r.method == HTTP_METHOD_OPTIONS && strcmp(path, "*") == 0;
    if ((path[0] != '/' && !any) || decode(path, size, '+', path, size + 1) != ERR_OK) {
        return false;
    }
    if (text_has_control(bytes_of_text(path))) {
        return false;
    }
    m->r.path = path;
    return true;
}

/* Returns a header's value, and rejects duplicates because a proxy might use the other copy. */
static const char *unique_header(struct http_message *m, const char *name, const char *why)
{
    const char *value = http_header(&m->r, name);
    if (value != NULL && http_header_next(&m->r, name, value) != NULL) {
        http_reject(m, 400, why);
    }
    return value;
}

void http_check_head(struct http_message *m)
{
    static const char one_host[] = "the request must have one valid Host header";
    static const char chunked[] = "the only Transfer-Encoding is chunked, once, in HTTP/1.1";
    const bool is_http_1_0 = m->parser.http_minor == 0;
    if (m->parser.http_major != 1) {
        http_reject(m, 505, "only HTTP/1.0 and HTTP/1.1 are supported");
    }
    if (m->fields == 0 || !take_target(m)) {
        http_reject(m, 400, "malformed URL");
    }
    const char *host = unique_header(m, "host", one_host);
    if (host == NULL ? !is_http_1_0 : host[strspn(host, HOST_CHARACTERS)] != '\0') {
        http_reject(m, 400, one_host);
    }
    const char *coding = unique_header(m, "transfer-encoding", chunked);
    if (coding != NULL &&
        (is_http_1_0 || (m->parser.flags & (F_CHUNKED | F_CONTENT_LENGTH)) != F_CHUNKED)) {
        http_reject(m, 400, chunked);
    } else if (coding != NULL && strcasecmp(coding, "chunked") != 0) {
        http_reject(m, 501, chunked);
    }
    (void)unique_header(m, "authorization", "the request has two Authorization headers");
    const char *expect = NULL;
    if (!is_http_1_0) {
        expect = http_header(&m->r, "expect");
    }
    m->expects_continue = expect != NULL && expect[0] != '\0';
    if (m->expects_continue && strcasecmp(expect, "100-continue") != 0) {
        http_reject(m, 417, "the only supported Expect is 100-continue");
    }
}

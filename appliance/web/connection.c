/* SPDX-License-Identifier: Apache-2.0 */
/* Serves HTTP with libwebsockets. A connection has LIMIT_WEB_MS for a request and its response,
 * plus LIMIT_REST_MS while the member processes the request.
 *
 * Every response closes its connection. If a second request with a body is pipelined behind the
 * first, the library mistakes its head for the body and loops forever, and it does not report which
 * requests were pipelined. */
#include "appliance/web/connection.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "appliance/listener/server.h"
#include "base/clock.h"
#include "base/crypt/x509.h"
#include "base/log.h"

#define AUTHORIZATION 600u
#define TYPE "application/json"
#define SPKI 2048u /* of an RSA key of 8192 bits and some */

void talk_address(int fd, uint8_t out[16])
{
    struct sockaddr_storage from = { 0 };
    socklen_t size = sizeof from;
    if (getpeername(fd, (struct sockaddr *)&from, &size) != 0) {
        from.ss_family = AF_UNSPEC;
    }
    server_address(&from, out);
}

bool talk_waits(const struct web_listener *d)
{
    bool waits = false;
    for (size_t i = 0; i < LIMIT_REST_CALLS; i++) {
        waits = waits || d->wait[i].call != NULL;
    }
    return waits;
}

/* What the connection waits for is read no more, which closes it. */
void talk_leave(struct place *p)
{
    if (p->wait != NULL) {
        p->wait->p = NULL;
        (void)shutdown(rest_call_fd(p->wait->call), SHUT_RDWR);
    }
    web_text_release(p->answer.text);
    buf_drop(&p->body);
    *p = (struct place){ 0 };
}

/* The library closes in order, for which the other side has time; this ends it now. */
static int hang_up(const struct place *p)
{
    (void)shutdown(p->fd, SHUT_RDWR);
    return -1;
}

/* -- answers ------------------------------------------------------------------------------- */

/* The library closes once all is sent. */
static int finish(struct place *p)
{
    web_text_release(p->answer.text);
    buf_drop(&p->body);
    p->answer = (struct web_answer){ 0 };
    return -1;
}

static int send_more(struct web_listener *d, struct lws *wsi, struct place *p)
{
    const struct buf *text = &p->answer.text->data;
    const size_t left = text->size - p->sent;
    const size_t size = left < TALK_CHUNK ? left : TALK_CHUNK;
    if (size > 0) {
        memcpy(d->chunk + LWS_PRE, text->data + p->sent, size);
    }
    const enum lws_write_protocol how = size == left ? LWS_WRITE_HTTP_FINAL : LWS_WRITE_HTTP;
    if (lws_write(wsi, d->chunk + LWS_PRE, size, how) < (int)size) {
        return -1;
    }
    p->sent += size;
    if (size == left) {
        return finish(p);
    }
    (void)lws_callback_on_writable(wsi);
    return 0;
}

/* Of every answer: that it is the last, and what a browser may do with it, which is little. */
static const struct {
    const char *name, *value;
} rules[] = {
    { "cache-control:", "no-store" },
    { "connection:", "close" },
    { "content-security-policy:",
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
      "base-uri 'none'; form-action 'none'; frame-ancestors 'none'" },
    { "cross-origin-resource-policy:", "same-origin" },
    { "referrer-policy:", "no-referrer" },
    { "x-content-type-options:", "nosniff" },
    { "www-authenticate:", "Bearer" }, /* the last one: of 401 alone */
};
#define RULES (sizeof rules / sizeof rules[0])

static bool send_head(struct web_listener *d, struct lws *wsi, const struct web_answer *a)
{
    uint8_t *begin = d->chunk + LWS_PRE, *at = begin, *end = d->chunk + sizeof d->chunk;
    bool good =
        lws_add_http_common_headers(wsi, a->status, a->type, a->text->data.size, &at, end) == 0;
    for (size_t i = 0; good && i < (a->status == 401 ? RULES : RULES - 1); i++) {
        good = lws_add_http_header_by_name(wsi, (const uint8_t *)rules[i].name,
                                           (const uint8_t *)rules[i].value,
                                           (int)strlen(rules[i].value), &at, end) == 0;
    }
    return good && lws_finalize_write_http_header(wsi, begin, &at, end) == 0;
}

/* Begins with p->answer. */
static int send_answer(struct web_listener *d, struct lws *wsi, struct place *p)
{
    p->begun = true;
    if (!send_head(d, wsi, &p->answer)) {
        return -1;
    }
    return p->bare ? finish(p) : send_more(d, wsi, p);
}

static int on_writable(struct web_listener *d, struct lws *wsi, struct place *p)
{
    if (p->answer.text == NULL) {
        return 0;
    }
    return p->begun ? send_more(d, wsi, p) : send_answer(d, wsi, p);
}

/* Takes the text over. */
static bool keep_answer(struct place *p, struct rest_answer *a)
{
    struct web_text *text = web_text_new();
    if (text == NULL) {
        buf_drop(&a->text);
        return false;
    }
    text->data = a->text;
    p->answer = (struct web_answer){ a->status, a->type, text };
    return true;
}

/* -- the member's answer, which takes its time ------------------------------------------------- */

static struct talk_wait *free_wait(struct web_listener *d)
{
    for (size_t i = 0; i < LIMIT_REST_CALLS; i++) {
        if (d->wait[i].call == NULL) {
            return &d->wait[i];
        }
    }
    return NULL;
}

/* The library watches a descriptor of its own. */
static bool await(struct web_listener *d, struct lws *wsi, struct place *p, struct rest_call *call)
{
    struct talk_wait *wait = free_wait(d);
    const int fd = wait == NULL ? -1 : fcntl(rest_call_fd(call), F_DUPFD_CLOEXEC, 0);
    if (fd < 0) {
        rest_call_close(call);
        return false;
    }
    *wait = (struct talk_wait){ call, p, wsi };
    const lws_adopt_desc_t how = { .vh = d->host[p->site],
                                   .type = LWS_ADOPT_RAW_FILE_DESC,
                                   .fd = { .filefd = fd },
                                   .vh_prot_name = "answer",
                                   .opaque = wait };
    if (lws_adopt_descriptor_vhost_via_info(&how) == NULL) {
        if (wait->call != NULL) {
            rest_call_close(wait->call);
            *wait = (struct talk_wait){ 0 };
        }
        return false;
    }
    p->wait = wait;
    lws_set_timeout(wsi, NO_PENDING_TIMEOUT, 0);
    lws_set_timer_usecs(wsi, (lws_usec_t)LIMIT_REST_MS * 1000);
    return true;
}

static int hear(struct talk_wait *wait)
{
    struct rest_answer a = { 0 };
    struct place *p = wait->p;
    if (p == NULL) {
        return -1;
    }
    if (!rest_call_hear(wait->call, &a)) {
        return 0;
    }
    p->wait = NULL;
    wait->p = NULL;
    if (keep_answer(p, &a)) {
        lws_set_timer_usecs(wait->wsi, (lws_usec_t)LIMIT_WEB_MS * 1000);
        (void)lws_callback_on_writable(wait->wsi);
    } else {
        (void)hang_up(p);
    }
    return -1;
}

int talk_on_answer(
    struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in, size_t size)
{
    struct talk_wait *wait = lws_get_opaque_user_data(wsi);
    (void)user, (void)in, (void)size;
    if (wait == NULL || wait->call == NULL) {
        return 0;
    }
    if (reason == LWS_CALLBACK_RAW_RX_FILE) {
        return hear(wait);
    }
    if (reason == LWS_CALLBACK_RAW_CLOSE_FILE) {
        if (wait->p != NULL) { /* closed from elsewhere: there will be no answer */
            wait->p->wait = NULL;
            (void)hang_up(wait->p);
        }
        rest_call_close(wait->call);
        *wait = (struct talk_wait){ 0 };
    }
    return 0;
}

/* -- requests ----------------------------------------------------------------------------- */

static int ask(struct web_listener *d, struct lws *wsi, struct place *p)
{
    struct rest_answer a = { 0 };
    p->asks = false;
    struct rest_call *call = rest_ask(d->w->rest, &p->visit, &p->body, &a);
    buf_drop(&p->body);
    if (call != NULL) {
        return await(d, wsi, p, call) ? 0 : -1;
    }
    return keep_answer(p, &a) ? send_answer(d, wsi, p) : -1;
}

/* The key that its certificate proved, if it has one whose time is not over. */
static bool take_spki(const struct web_listener *d, struct lws *wsi, uint8_t hash[X509_SPKI_HASH])
{
    union {
        union lws_tls_cert_info_results info;
        uint8_t room[sizeof(union lws_tls_cert_info_results) + SPKI];
    } x = { .room = { 0 } };
    if (lws_tls_peer_cert_info(wsi, LWS_TLS_CERT_INFO_VALIDITY_TO, &x.info, 0) != 0 ||
        (uint64_t)x.info.time < clock_wall_s(d->w->a->clock) ||
        lws_tls_peer_cert_info(wsi, LWS_TLS_CERT_INFO_OPAQUE_PUBLIC_KEY, &x.info, SPKI) != 0) {
        return false;
    }
    x509_spki_hash(bytes_of(x.info.ns.name, (size_t)x.info.ns.len), hash);
    return true;
}

/* "name=value" with a zero behind each, as the library has decoded them. */
static bool take_query(struct lws *wsi, struct buf *out)
{
    char one[LIMIT_WEB_HEAD];
    int n = 0;
    for (int i = 0;
         (n = lws_hdr_copy_fragment(wsi, one, sizeof one, WSI_TOKEN_HTTP_URI_ARGS, i)) > 0; i++) {
        if (buf_append(out, bytes_of(one, (size_t)n), LIMIT_WEB_HEAD) != ERR_OK ||
            buf_append(out, bytes_of("", 1), LIMIT_WEB_HEAD) != ERR_OK) {
            return false;
        }
    }
    return true;
}

struct head {
    int method;
    bool reads, has_body;
    uint64_t body_size;
    const char *path;
    char authorization[AUTHORIZATION], type[64], length[24];
};

static void copy_header(struct lws *wsi, enum lws_token_indexes token, char *out, size_t size)
{
    if (lws_hdr_copy(wsi, out, (int)size, token) < 0) {
        out[0] = '\0';
    }
}

static void take_head(struct lws *wsi, const char *path, struct head *h)
{
    char *uri = NULL;
    int uri_size = 0;
    h->path = path;
    h->method = lws_http_get_uri_and_method(wsi, &uri, &uri_size);
    h->reads = h->method == LWSHUMETH_GET || h->method == LWSHUMETH_HEAD;
    copy_header(wsi, WSI_TOKEN_HTTP_AUTHORIZATION, h->authorization, sizeof h->authorization);
    copy_header(wsi, WSI_TOKEN_HTTP_CONTENT_TYPE, h->type, sizeof h->type);
    copy_header(wsi, WSI_TOKEN_HTTP_CONTENT_LENGTH, h->length, sizeof h->length);
    h->has_body = lws_hdr_total_length(wsi, WSI_TOKEN_HTTP_CONTENT_LENGTH) > 0 ||
                  lws_hdr_total_length(wsi, WSI_TOKEN_HTTP_TRANSFER_ENCODING) > 0;
    h->body_size = strtoull(h->length, NULL, 10);
}

static int answer_page(
    struct web_listener *d, struct lws *wsi, struct place *p, const struct head *h, bool known)
{
    const struct web_request q = {
        .reads = h->reads, .path = h->path, .authorization = h->authorization, .known = known
    };
    const enum err e = web_answer(d->w, &q, &p->answer);
    if (e != ERR_OK) {
        log_warn("monitoring: cannot build the response: %s", err_text(e));
        return -1;
    }
    return send_answer(d, wsi, p);
}

static int refuse_body(
    struct web_listener *d, struct lws *wsi, struct place *p, unsigned status, const char *text)
{
    struct rest_answer a = { 0 };
    rest_refuse(ERR_TOO_LARGE, text, &a);
    a.status = status;
    return keep_answer(p, &a) ? send_answer(d, wsi, p) : -1;
}

/* Its body is to come, unless it has none. */
static int take_request(struct web_listener *d,
                        struct lws *wsi,
                        struct place *p,
                        const struct head *h)
{
    if (h->reads) {
        return take_query(wsi, &p->body) ? ask(d, wsi, p) : -1;
    }
    if (h->length[0] == '\0' && h->has_body) {
        return refuse_body(
            d, wsi, p, 411,
            "the body must have a Content-Length; chunked encoding is not supported");
    }
    if (h->body_size > LIMIT_REST_BODY) {
        return refuse_body(d, wsi, p, 413, "the body exceeds the request size limit");
    }
    p->asks = true;
    return h->body_size == 0 ? ask(d, wsi, p) : 0;
}

/* Once its body has come, unread, since who still sends would lose an answer. */
static int refuse(struct web_listener *d,
                  struct lws *wsi,
                  struct place *p,
                  const struct head *h,
                  struct rest_answer *a)
{
    const bool comes = !h->reads && h->body_size > 0 && h->body_size <= LIMIT_REST_BODY;
    if (!keep_answer(p, a)) {
        return -1;
    }
    return comes ? 0 : send_answer(d, wsi, p);
}

static int on_rest(struct web_listener *d, struct lws *wsi, struct place *p, const struct head *h)
{
    uint8_t spki[X509_SPKI_HASH];
    struct rest_answer a = { 0 };
    struct rest_head r = { .gets = h->reads,
                           .posts = h->method == LWSHUMETH_POST,
                           .json = strncasecmp(h->type, TYPE, sizeof TYPE - 1) == 0,
                           .query = lws_hdr_total_length(wsi, WSI_TOKEN_HTTP_URI_ARGS) > 0,
                           .path = h->path,
                           .authorization = h->authorization,
                           .spki = take_spki(d, wsi, spki) ? spki : NULL };
    talk_address(p->fd, r.address);
    if (web_has(h->path)) {
        if (web_is_open(h->path) || rest_who(d->w->rest, &r, &p->visit.who, &a)) {
            return answer_page(d, wsi, p, h, true);
        }
    } else if (rest_meet(d->w->rest, &r, &p->visit, &a)) {
        return take_request(d, wsi, p, h);
    }
    return refuse(d, wsi, p, h, &a);
}

static int on_request(struct web_listener *d, struct lws *wsi, struct place *p, const char *path)
{
    struct head h = { 0 };
    if (p->heard) {
        return -1;
    }
    p->heard = true;
    take_head(wsi, path, &h);
    p->bare = h.method == LWSHUMETH_HEAD;
    const int out =
        p->site == WEB_REST ? on_rest(d, wsi, p, &h) : answer_page(d, wsi, p, &h, false);
    bytes_wipe(&h, sizeof h);
    return out;
}

static int on_body(struct place *p, const void *data, size_t size)
{
    if (!p->asks) {
        return 0; /* refused already */
    }
    return buf_append(&p->body, bytes_of(data, size), LIMIT_REST_BODY) == ERR_OK ? 0 : -1;
}

static int on_whole_body(struct web_listener *d, struct lws *wsi, struct place *p)
{
    if (p->asks) {
        return ask(d, wsi, p);
    }
    return p->answer.text != NULL && !p->begun ? send_answer(d, wsi, p) : 0;
}

/* The library asks again once OpenSSL has judged a client's certificate: `good` is its word. For
 * REST an account names the key, whoever has signed the certificate. */
static int on_certificate(const struct place *p, size_t good)
{
    return p != NULL && (good == 1 || p->site == WEB_REST) ? 0 : 1;
}

/* The library tells the first protocol of the end of every descriptor, also of listeners and of
 * answers that are waited for, which have other data. */
static struct place *place_of(struct web_listener *d, struct lws *wsi)
{
    if (d == NULL) {
        return NULL;
    }
    const uintptr_t at = (uintptr_t)lws_get_opaque_user_data(wsi), first = (uintptr_t)d->place;
    return at >= first && at < first + sizeof d->place ? lws_get_opaque_user_data(wsi) : NULL;
}

int talk_on_http(
    struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in, size_t size)
{
    struct web_listener *d = lws_context_user(lws_get_context(wsi));
    struct place *p = place_of(d, wsi);
    if (reason == LWS_CALLBACK_OPENSSL_LOAD_EXTRA_SERVER_VERIFY_CERTS) {
        /* The library would take the certificates of another site for a name that a client says. */
        SSL_CTX_set_tlsext_servername_callback((SSL_CTX *)user, NULL);
        return 0;
    }
    if (reason == LWS_CALLBACK_OPENSSL_PERFORM_CLIENT_CERT_VERIFICATION) {
        return on_certificate(p, size);
    }
    if (p == NULL) {
        return 0; /* the library's own */
    }
    switch ((int)reason) {
        case LWS_CALLBACK_HTTP: return on_request(d, wsi, p, in);
        case LWS_CALLBACK_HTTP_BODY: return on_body(p, in, size);
        case LWS_CALLBACK_HTTP_BODY_COMPLETION: return on_whole_body(d, wsi, p);
        case LWS_CALLBACK_HTTP_WRITEABLE: return on_writable(d, wsi, p);
        case LWS_CALLBACK_TIMER: return hang_up(p);
        case LWS_CALLBACK_HTTP_CONFIRM_UPGRADE: return -1; /* to other protocols */
        case LWS_CALLBACK_WSI_DESTROY: talk_leave(p); return 0;
        default: return 0;
    }
}

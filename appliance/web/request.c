/* SPDX-License-Identifier: Apache-2.0 */
/* Routes HTTP requests to the monitoring pages and to REST, and waits for the member's replies. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "appliance/limits.h"
#include "appliance/monitoring/agent.h"
#include "appliance/rest/rest.h"
#include "appliance/state/scrapes.h"
#include "appliance/web/internal.h"
#include "base/clock.h"
#include "base/log.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#define JSON "application/json"
#define CHALLENGE "www-authenticate: Bearer\r\n"
#define PATH 256u

/* A request that waits for the admin listener. REST's quotas limit their number. */
struct web_wait {
    LIST_ENTRY(web_wait) link;
    uv_poll_t poll;
    struct rest_call *call;
    struct http_request *request;
    uint64_t end_ms;
};

/* Sends a REST response and frees its body. */
static void send_rest(struct http_request *r, struct rest_answer *a)
{
    const char *headers = a->status == 401 ? CHALLENGE : a->headers;
    http_reply(r, &(struct http_response){ .status = a->status,
                                           .type = a->type,
                                           .headers = headers,
                                           .body = buf_bytes(&a->text) });
    buf_drop(&a->text);
}

void web_refuse(void *arg, struct http_request *r, unsigned status, const char *why)
{
    struct rest_answer a = { 0 };
    enum err e = ERR_MALFORMED;
    (void)arg;
    if (status == 413 || status == 414 || status == 431) {
        e = ERR_TOO_LARGE;
    } else if (status == 408 || status == 504) {
        e = ERR_TIMEOUT;
    } else if (status == 503) {
        e = ERR_BUSY;
    }
    rest_refuse(e, why, &a);
    a.status = status;
    send_rest(r, &a);
}

/* -- waiting for the member ------------------------------------------------------------------ */

static void on_wait_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void end_wait(struct web_wait *wait)
{
    LIST_REMOVE(wait, link);
    uv_close((uv_handle_t *)&wait->poll, on_wait_closed);
    rest_call_close(wait->call);
}

static void reply_timeout(struct http_request *r)
{
    web_refuse(NULL, r, 504,
               "the member has not responded: check whether the request took effect before you "
               "repeat it");
}

static void on_reply(uv_poll_t *poll, int status, int events)
{
    struct web_wait *wait = poll->data;
    struct rest_answer a = { 0 };
    (void)events;
    if (rest_call_read(wait->call, &a)) {
        send_rest(wait->request, &a);
        end_wait(wait);
    } else if (status < 0) {
        (void)uv_poll_start(poll, UV_READABLE, on_reply); /* keep reading until a read fails */
    }
}

void web_expire(struct web *w, uint64_t now_ms)
{
    struct web_wait *next = NULL;
    web_probe_expire(w, now_ms);
    console_expire(w->console, now_ms);
    for (struct web_wait *wait = LIST_FIRST(&w->waits); wait != NULL; wait = next) {
        next = LIST_NEXT(wait, link);
        if (wait->end_ms <= now_ms) {
            reply_timeout(wait->request);
            end_wait(wait);
        }
    }
}

static void await(struct web *w, struct http_request *r, struct rest_call *call)
{
    struct web_wait *wait = calloc(1, sizeof *wait);
    if (wait == NULL || uv_poll_init(&w->loop, &wait->poll, rest_call_fd(call)) != 0) {
        free(wait);
        rest_call_close(call);
        reply_timeout(r);
        return;
    }
    wait->poll.data = wait;
    wait->call = call;
    wait->request = r;
    wait->end_ms = clock_mono_ms(w->a->clock) + LIMIT_REST_MS;
    LIST_INSERT_HEAD(&w->waits, wait, link);
    (void)uv_poll_start(&wait->poll, UV_READABLE, on_reply);
}

/* -- routing ------------------------------------------------------------------------------- */

static bool reads(const struct http_request *r)
{
    return r->method == HTTP_METHOD_GET || r->method == HTTP_METHOD_HEAD;
}

static const char *header(const struct http_request *r, const char *name)
{
    const char *value = http_header(r, name);
    return value == NULL ? "" : value;
}

/* Collapses repeated slashes, which scripts produce when they join a base URL and a path.
 * Truncation is safe, because no route is as long as the buffer. */
static void merge_slashes(const char *path, char out[PATH])
{
    size_t used = 0;
    for (; *path != '\0' && used < PATH - 1; path++) {
        if (path[0] != '/' || path[1] != '/') {
            out[used++] = *path;
        }
    }
    out[used] = '\0';
}

/* Tells the checklist about a request for the metrics, unless it shows nothing about monitoring. */
static void note_scrape(const struct web *w, const struct http_request *r, unsigned status)
{
    char from[INET6_ADDRSTRLEN] = "";
    const bool refused = status == 403 || (status == 401 && header(r, "authorization")[0] != '\0');
    if (r->method == HTTP_METHOD_GET && (status == 200 || refused) &&
        strcmp(header(r, "user-agent"), MONITORING_IDLE_AGENT) != 0) {
        rest_address_text(r->address, from);
        scrapes_note(from, !refused, clock_mono_ms(w->a->clock));
    }
}

static void send_page(struct web *w, struct http_request *r, const char *path, bool authenticated)
{
    /* HAProxy checks health with OPTIONS unless told otherwise. */
    const bool options = r->method == HTTP_METHOD_OPTIONS && web_is_open(path);
    const char *allow = REST_ALLOW_GET;
    if (web_is_open(path)) {
        allow = "allow: GET, HEAD, OPTIONS\r\n";
    }
    const struct web_request q = { reads(r) || options, path, header(r, "authorization"),
                                   authenticated };
    struct web_answer a = { 0 };
    const enum err e = web_answer(w, &q, &a);
    if (e != ERR_OK) {
        log_warn("monitoring: cannot build the response: %s", err_text(e));
        http_reply(r, &(struct http_response){ .status = 500 });
        return;
    }
    if (!web_is_open(path)) {
        note_scrape(w, r, a.status);
    }
    const char *headers = a.status == 401 ? CHALLENGE : NULL;
    if (options || a.status == 405) {
        headers = allow;
    }
    http_reply(r, &(struct http_response){ .status = a.status,
                                           .type = a.type,
                                           .headers = headers,
                                           .body = buf_bytes(&a.text->data) });
    web_text_release(a.text);
}

/* Returns true if the peer's certificate is currently valid. This is checked for each request,
 * because a connection can outlast its certificate. */
static bool has_certificate(const struct web *w, const struct http_request *r)
{
    return http_tls(r) != NULL && tls_peer_is_current(http_tls(r), clock_wall_s(w->a->clock));
}

/* A certificate of the cluster's CA outlives its client. */
static bool is_revoked(const struct web *w, const struct http_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    uint8_t spki[X509_SPKI_HASH];
    if (http_tls(r) == NULL || tls_peer_spki_hash(http_tls(r), spki) != ERR_OK) {
        return false;
    }
    return store_view_open(w->a->store, &view) != ERR_OK ||
           (query_client(view, spki, &client) == ERR_OK && client->revoked);
}

static void forbid(const struct web *w, struct http_request *r, const char *path, const char *why)
{
    if (web_has(path) && !web_is_open(path)) {
        note_scrape(w, r, 403);
    }
    http_reply(r, &(struct http_response){
                      .status = 403, .type = "text/plain", .body = bytes_of_text(why) });
}

void web_on_monitoring(void *arg, struct http_request *r)
{
    struct web *w = ((struct web_endpoint *)arg)->w;
    char path[PATH];
    merge_slashes(r->path, path);
    if (w->a->settings->monitoring_clients[0] != '\0' && !has_certificate(w, r)) {
        forbid(w, r, path, "the certificate has expired\n");
    } else if (web_is_open(path)) {
        send_page(w, r, path, false);
    } else if (!web_probe_passes(w, r)) {
        return;
    } else if (is_revoked(w, r)) {
        forbid(w, r, path, "the client of this certificate is revoked\n");
    } else {
        send_page(w, r, path, rest_is_account_token(w->a, header(r, "authorization")));
    }
}

/* The result points into `path` and `spki`. */
static struct rest_head head_of(const struct web *w,
                                const struct http_request *r,
                                char path[PATH],
                                uint8_t spki[X509_SPKI_HASH])
{
    merge_slashes(r->path, path);
    const bool proved = has_certificate(w, r) && tls_peer_spki_hash(http_tls(r), spki) == ERR_OK;
    struct rest_head h = { .gets = reads(r),
                           .posts = r->method == HTTP_METHOD_POST,
                           .json =
                               strncasecmp(header(r, "content-type"), JSON, sizeof JSON - 1) == 0,
                           .query = r->query[0] != '\0',
                           .path = path,
                           .authorization = header(r, "authorization"),
                           .spki = proved ? spki : NULL };
    memcpy(h.address, r->address, sizeof h.address);
    return h;
}

/* Routes and authenticates a request. Returns false if it has been answered. */
static bool admit(struct web *w, struct http_request *r, const struct rest_head *h)
{
    struct rest_visit *visit = r->user;
    struct rest_answer a = { 0 };
    if (web_has(h->path) &&
        (web_is_open(h->path) || rest_authenticate(w->rest, h, &visit->who, &a))) {
        send_page(w, r, h->path, true);
        return false;
    }
    if (web_has(h->path)) {
        note_scrape(w, r, a.status);
    }
    if (web_has(h->path) || !rest_route_head(w->rest, h, visit, &a)) {
        send_rest(r, &a);
        return false;
    }
    return true;
}

/* Handles the headers of a REST or console request. Requests that are refused or need no body are
 * answered here, so that their bodies are never buffered. */
void web_on_rest_head(void *arg, struct http_request *r)
{
    struct web *w = ((struct web_endpoint *)arg)->w;
    struct rest_visit *visit = r->user;
    uint8_t spki[X509_SPKI_HASH];
    char path[PATH];
    struct rest_head h = head_of(w, r, path, spki);
    struct admin_who session;
    if (!web_is_open(path) && !web_probe_passes(w, r)) {
        return;
    }
    if (!web_is_open(path) &&
        !console_route_head(w->console, r, ((struct web_endpoint *)arg)->site == WEB_CONSOLE, &h,
                            &session)) {
        return;
    }
    if (w->strangers == NULL || web_is_open(path) || !rest_is_stranger(w->rest, &h)) {
        (void)admit(w, r, &h);
        return;
    }
    visit->stranger = true;
    if (r->may_be_large) {
        http_hold(r);
        strangers_hold(w->strangers, r);
    }
}

/* Decodes a query string into a sequence of NUL-terminated "name=value" strings. */
static enum err decode_query(const char *query, struct buf *out)
{
    char one[LIMIT_HTTP_HEAD];
    enum err e = ERR_OK;
    while ((e = http_query_next(&query, one, sizeof one)) == ERR_OK) {
        TRY(buf_append(out, bytes_of(one, strlen(one) + 1), LIMIT_HTTP_HEAD));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

void web_on_rest(void *arg, struct http_request *r)
{
    struct web *w = ((struct web_endpoint *)arg)->w;
    struct rest_answer a = { 0 };
    struct rest_call *call = NULL;
    BUF_SCOPED text = { 0 };
    if (((const struct rest_visit *)r->user)->stranger ||
        (w->strangers != NULL && console_seeks_account(r))) {
        strangers_hold(w->strangers, r);
        return;
    }
    if (((const struct rest_visit *)r->user)->route != NULL) {
        console_request(w->console, r);
        return;
    }
    enum err e;
    if (reads(r)) {
        e = decode_query(r->query, &text);
    } else {
        e = buf_append(&text, bytes_of(r->body, r->body_size), LIMIT_REST_BODY);
    }
    if (e == ERR_OK) {
        call = rest_call_start(w->rest, r->user, &text, &a);
    } else {
        rest_refuse(e, e == ERR_MALFORMED ? "malformed percent-encoding in the URL" : NULL, &a);
    }
    if (call != NULL) {
        await(w, r, call);
    } else {
        send_rest(r, &a);
    }
}

void web_on_stranger(void *arg, struct http_request *r, bool outdated)
{
    struct web *w = arg;
    struct rest_answer a = { 0 };
    uint8_t spki[X509_SPKI_HASH];
    char path[PATH];
    const struct rest_head h = head_of(w, r, path, spki);
    if (outdated) {
        rest_refuse(ERR_BEHIND, NULL, &a);
        send_rest(r, &a);
        return;
    }
    if (((const struct rest_visit *)r->user)->route != NULL) {
        console_request(w->console, r);
        return;
    }
    if (!admit(w, r, &h)) {
        return;
    }
    ((struct rest_visit *)r->user)->stranger = false;
    if (r->may_be_large) {
        http_proceed(r);
    } else {
        web_on_rest(&w->endpoint[WEB_REST], r);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks parsed HTTP requests for the monitoring pages and builds their responses. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "appliance/limits.h"
#include "appliance/web/internal.h"
#include "base/file.h"
#include "base/stall.h"
#include "base/syserr.h"
#include "base/text.h"

#define TEXT "text/plain; charset=utf-8"
#define METRICS "text/plain; version=0.0.4; charset=utf-8"
#define BEARER "Bearer "
#define MAX_TOKEN_SIZE 512u
#define TOKEN_FILE ((size_t)4 * MAX_TOKEN_SIZE)

static struct web_text *web_text_hold(struct web_text *t)
{
    t->references++;
    return t;
}

void web_text_release(struct web_text *t)
{
    if (t != NULL && --t->references == 0) {
        buf_drop(&t->data);
        free(t);
    }
}

struct web_text *web_text_new(void)
{
    struct web_text *t = calloc(1, sizeof *t);
    if (t == NULL) {
        return NULL;
    }
    return web_text_hold(t);
}

static enum err answer_text(struct web_answer *out, unsigned status, const char *text)
{
    struct web_text *t = web_text_new();
    if (t == NULL) {
        return ERR_NOMEM;
    }
    enum err e = buf_append(&t->data, bytes_of_text(text), LIMIT_METRICS);
    if (e == ERR_OK) {
        e = buf_append(&t->data, bytes_of_text("\n"), LIMIT_METRICS);
    }
    if (e != ERR_OK) {
        web_text_release(t);
        return e;
    }
    *out = (struct web_answer){ status, TEXT, t };
    return ERR_OK;
}

/* -- authentication -- */

enum err web_token(const struct settings *s, struct secret *out)
{
    BUF_SCOPED text = { 0 };
    const char *why = "";
    struct stat st;
    FD_SCOPED fd = open(s->monitoring_token, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || fstat(fd, &st) != 0) {
        return syserr("open %s", s->monitoring_token);
    }
    if (!S_ISREG(st.st_mode) || !file_is_private(&st)) {
        return ERR_CONFIG;
    }
    enum err e = buf_read(&text, fd, TOKEN_FILE);
    if (e == ERR_IO) {
        e = syserr("read %s", s->monitoring_token);
    }
    TRY(e);
    TRY(text_clean(&text, TOKEN_FILE, &why));
    while (text.size > 0 && strchr("\r\n \t", text.data[text.size - 1]) != NULL) {
        text.size--;
    }
    if (text.size == 0 || text.size > MAX_TOKEN_SIZE) {
        return ERR_CONFIG;
    }
    return secret_copy(out, buf_bytes(&text));
}

/* Checks the bearer token, if one is configured. The file is read each time, so that changing the
 * token needs no restart. */
static bool may_read(const struct settings *s, const char *authorization)
{
    SECRET_SCOPED token = { 0 };
    if (s->monitoring_token[0] == '\0') {
        return true;
    }
    return strncasecmp(authorization, BEARER, sizeof BEARER - 1) == 0 &&
           web_token(s, &token) == ERR_OK &&
           secret_equal(bytes_of_text(authorization + sizeof BEARER - 1), secret_bytes(&token));
}

/* -- the pages -------------------------------------------------------------------------------- */

static enum err answer_live(struct web *w, struct web_answer *out)
{
    char text[96];
    monitoring_last_report(w->monitoring, &w->reported);
    const uint64_t since_ms = clock_mono_ms(w->a->clock) - w->reported.reported_ms;
    if (w->reported.reported_ms == 0 || since_ms <= LIMIT_LIVE_MS) {
        return answer_text(out, 200, "live");
    }
    (void)snprintf(text, sizeof text, "the daemon's event loop has been stalled for %llu seconds",
                   (unsigned long long)since_ms / 1000);
    return answer_text(out, 503, text);
}

static enum err answer_ready(struct web *w, struct web_answer *out)
{
    /* A loop that is blocked on the disk cannot report that itself. */
    monitoring_last_report(w->monitoring, &w->reported);
    if (stall_now() != STALL_NONE &&
        clock_mono_ms(w->a->clock) - w->reported.reported_ms >= LIMIT_DISK_LATE_MS) {
        return answer_text(out, 503, WEB_STALLED);
    }
    TRY(answer_live(w, out));
    if (out->status != 200) {
        return ERR_OK;
    }
    web_text_release(out->text);
    const struct monitoring_reported *t = &w->reported;
    if (t->reported_ms == 0) {
        return answer_text(out, 503, "the daemon is starting");
    }
    if (t->unready[0] == '\0') {
        return answer_text(out, 200, "ready");
    }
    return answer_text(out, 503, t->unready);
}

static enum err answer_metrics(struct web *w, struct web_answer *out)
{
    const uint64_t now_ms = clock_mono_ms(w->a->clock);
    if (w->metrics == NULL || now_ms - w->metrics_ms >= LIMIT_METRICS_MS) {
        struct web_text *t = web_text_new();
        if (t == NULL) {
            return ERR_NOMEM;
        }
        const enum err e = web_scrape(w, &t->data);
        if (e != ERR_OK) {
            web_text_release(t);
            REQUIRE(e == ERR_TIMEOUT, e);
            return answer_text(out, 503, WEB_STALLED);
        }
        web_text_release(w->metrics);
        w->metrics = t;
        w->metrics_ms = now_ms;
    }
    *out = (struct web_answer){ 200, METRICS, web_text_hold(w->metrics) };
    return ERR_OK;
}

/* The monitoring pages. An `open` page needs no token, because load balancers and supervisors do
 * not send one. */
static const struct {
    const char *path;
    bool open;
    enum err (*answer)(struct web *w, struct web_answer *out);
} pages[] = {
    { "/live", true, answer_live },
    { "/ready", true, answer_ready },
    { "/metrics", false, answer_metrics },
};

static size_t find(const char *path)
{
    size_t i = 0;
    while (i < sizeof pages / sizeof pages[0] && strcmp(path, pages[i].path) != 0) {
        i++;
    }
    return i;
}

bool web_has(const char *path)
{
    return find(path) < sizeof pages / sizeof pages[0];
}

bool web_is_open(const char *path)
{
    return web_has(path) && pages[find(path)].open;
}

enum err web_answer(struct web *w, const struct web_request *q, struct web_answer *out)
{
    const size_t i = find(q->path);
    if (!web_has(q->path)) {
        return answer_text(out, 404, "not found; the paths are /live, /ready and /metrics");
    }
    if (!q->reads) {
        return answer_text(out, 405, "only GET and HEAD are allowed");
    }
    if (!pages[i].open && !q->authenticated && !may_read(w->a->settings, q->authorization)) {
        return answer_text(out, 401,
                           "authentication required: send the header Authorization: Bearer TOKEN");
    }
    return pages[i].answer(w, out);
}

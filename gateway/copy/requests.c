/* SPDX-License-Identifier: Apache-2.0 */
/* Makes API requests to both sides: to Vault over HTTP, and to the gateway's handlers directly. */
#include <ctype.h>
#include <unistd.h>

#include "gateway/copy/internal.h"
#include "http/fetch.h"

static json_t *url_of(const char *base, const char *path, const char *query)
{
    char escaped[3 * COPY_PATH] = "";
    for (size_t size = 0; *path != '\0' && size + sizeof "%00" <= sizeof escaped; path++) {
        if (isalnum((unsigned char)*path) || strchr("/-_.", *path) != NULL) {
            escaped[size++] = *path;
        } else {
            size += (size_t)snprintf(escaped + size, sizeof "%00", "%%%02X", (unsigned char)*path);
        }
    }
    const int size = (int)strlen(base) - (base[strlen(base) - 1] == '/');
    return json_sprintf("%.*s" API_PREFIX "%s%s", size, base, escaped, query);
}

/* The system's CAs vouch for anybody's server, so only those of --ca-file count. libcurl checks the
 * certificate before it sends the token. */
static const char *redirect_refusal(const struct fetch *f, unsigned count)
{
    if (!bytes_start_with(bytes_of_text(f->location), "https://")) {
        return "the token follows only to HTTPS; give the active server's address";
    }
    if (f->ca_pem[0] == '\0') {
        return "give the CA of both servers with --ca-file, or the active server's address";
    }
    if (count == LIMIT_COPY_REDIRECTS) {
        return "the redirects do not end; give the active server's address";
    }
    return NULL;
}

/* Follows a standby to the active server, whose URL is left in `target`. */
static json_t *fetch_from_active(struct copy *x, struct fetch *f, char target[LIMIT_FETCH_URL + 1])
{
    const char *given = f->url;
    json_t *answer = fetch_json(f);
    target[0] = '\0';
    for (unsigned count = 0; f->status == 307; count++) {
        const char *refusal = redirect_refusal(f, count);
        memcpy(target, f->location, sizeof f->location);
        if (refusal != NULL) {
            (void)snprintf(f->problem, sizeof f->problem, "%s", refusal);
            break;
        }
        if (!x->redirected) {
            copy_print("note", x->options->url, "it redirects to %s", target);
        }
        x->redirected = true;
        f->url = target;
        json_decref(answer);
        answer = fetch_json(f);
    }
    f->url = given;
    return answer;
}

/* Returns how many seconds this outcome is worth waiting out. Until an election, a standby
 * redirects to a server that has stopped. */
static unsigned timeout_for(const struct fetch *f, const json_t *answer, const char *target)
{
    if (f->status == 429) {
        return LIMIT_COPY_THROTTLED_S;
    }
    if (f->status == 503 &&
        strstr(text_at(json_object_get(answer, "errors"), 0), "is sealed") != NULL) {
        return LIMIT_COPY_SEALED_S;
    }
    const bool vacant = target[0] != '\0' && fetch_unconnected(f);
    return vacant || f->status == 412 || f->status == 503 ? LIMIT_COPY_STANDBY_S : 0;
}

/* Requests share the wait, so that one outage is not waited for again by each item. */
static json_t *fetch_with_retries(struct copy *x,
                                  struct fetch *f,
                                  const char *path,
                                  char target[LIMIT_FETCH_URL + 1])
{
    json_t *answer = fetch_from_active(x, f, target);
    for (; x->waited_s < timeout_for(f, answer, target); x->waited_s++) {
        if (x->waited_s == 0) {
            copy_print("note", path, "waiting for Vault%s: %s",
                       f->status == 429 ? "'s rate limit" : "", f->problem);
        }
        (void)sleep(1);
        json_decref(answer);
        answer = fetch_from_active(x, f, target);
    }
    if (f->status == 0 || f->status == 412 || f->status == 429 || f->status > 500) {
        x->outages[SIDE_VAULT]++;
    } else {
        x->outages[SIDE_VAULT] = x->waited_s = 0;
    }
    return answer;
}

static enum err send_to_vault(
    struct copy *x, struct fetch f, const char *path, const char *query, json_t **out)
{
    char full[COPY_PATH], target[LIMIT_FETCH_URL + 1];
    json_auto_t *url =
        url_of(x->options->url, copy_path(full, "%s%s", x->options->prefix, path), query);
    json_auto_t *answer = NULL;
    if (copy_has_stopped(x)) {
        return COPY_REFUSE(x, "not tried");
    }
    f.url = text_or_empty(url);
    f.bearer = (const char *)x->options->token.data;
    f.ca_pem = x->options->ca.size == 0 ? "" : (const char *)x->options->ca.data;
    f.limit = LIMIT_COPY_ANSWER;
    f.any_status = true;
    answer = fetch_with_retries(x, &f, path, target);
    json_t *data = json_object_get(answer, "data");
    if (f.status / 100 == 2 && out == NULL) {
        return ERR_OK;
    }
    if (out != NULL && json_is_object(data) &&
        (f.status / 100 == 2 || is_set(data, "batch_results"))) {
        *out = json_incref(data);
        return ERR_OK;
    }
    copy_explain(x, "Vault's %s%s%.200s: %s %.300s", full,
                 target[0] == '\0' ? "" : ", redirected to ", target,
                 f.status / 100 == 2 ? "the response has no data" : f.problem,
                 text_at(json_object_get(answer, "errors"), 0));
    if (f.status == 403 && strcmp(full, "sys/mounts") == 0) {
        copy_explain(x, "%s; a token of a namespace needs --namespace", x->why);
    }
    REQUIRE(f.status != 404 || answer == NULL, ERR_NOTFOUND);
    return ERR_REFUSED;
}

enum err vault_call(struct copy *x, const char *path, const json_t *body, json_t **out)
{
    return send_to_vault(x, (struct fetch){ .body = body }, path, "", out);
}

enum err vault_delete(struct copy *x, const char *path)
{
    return send_to_vault(x, (struct fetch){ .method = "DELETE" }, path, "", NULL);
}

enum err vault_list(struct copy *x, const char *path, json_t **names)
{
    json_auto_t *data = NULL;
    const enum err e = send_to_vault(x, (struct fetch){ .body = NULL }, path, "?list=true", &data);
    if (e == ERR_NOTFOUND) { /* the list is empty */
        return ERR_OK;
    }
    TRY(e);
    *names = json_incref(json_object_get(data, "keys"));
    if (json_object_size(data) > 0 && !json_is_array(*names)) {
        return COPY_REFUSE(x, "Vault's %s: the response is not a list", path);
    }
    return ERR_OK;
}

static enum err handle(struct call *c, const struct transit_key *key)
{
    TRY(route_find(c));
    if (c->request->body_size > LIMIT_GATEWAY_SMALL_BODY) {
        return call_fail(c, 413, "it is larger than %u bytes", LIMIT_GATEWAY_SMALL_BODY);
    }
    TRY(route_resolve(c));
    if (key != NULL) {
        return transit_use_now(c, key);
    }
    return c->route->handler(c);
}

enum err local_call(struct copy *x, struct local_request request, json_t **out)
{
    char path[COPY_PATH];
    struct writer text = { 0 };
    json_auto_t *body = json_object();
    REQUIRE(request.body == NULL || json_object_update(body, request.body) == 0, ERR_NOMEM);
    writer_json(&text, json_incref(body));
    struct http_request r = { .method = request.body == NULL ? HTTP_METHOD_GET : HTTP_METHOD_PUT,
                              .path = copy_path(path, API_PREFIX "%s", request.path),
                              .query = "",
                              .body = text.text.data,
                              .body_size = text.text.size };
    struct token root = { .root = true };
    struct call c = { .api = &x->api,
                      .request = &r,
                      .token = &root,
                      .capabilities = ACL_ALL,
                      .body = body,
                      .replaces = true,
                      .dry_run = request.dry_run };
    const enum err e = handle(&c, request.key);
    json_auto_t *answer = json_loadb((const char *)c.out.text.data, c.out.text.size, 0, NULL);
    json_decref(x->warnings);
    x->warnings = c.warnings;
    json_decref(c.method);
    buf_drop(&c.out.text);
    buf_drop(&text.text);
    if (c.status == 404 && request.body == NULL) {
        return ERR_OK;
    }
    if (c.status >= 400) {
        return COPY_REFUSE(x, "%s", text_at(json_object_get(answer, "errors"), 0));
    }
    TRY(e);
    if (out != NULL) {
        *out = json_incref(json_object_get(answer, "data"));
        REQUIRE(*out != NULL, ERR_NOMEM);
    }
    return ERR_OK;
}

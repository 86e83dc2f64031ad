/* SPDX-License-Identifier: Apache-2.0 */
/* Writes responses and errors in Vault's format, and finishes calls. */
#include "gateway/api/call.h"

#include <stdarg.h>

#include "base/text.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/named/transit_name.h"
#include "gateway/api/json_values.h"
#include "base/log.h"
#include "gateway/auth/auth.h"
#include "gateway/limits.h"

static void restart(struct call *c, unsigned status)
{
    c->status = status;
    c->enveloped = false;
    c->out.failed = false;
    buf_clear(&c->out.text);
}

enum err call_fail(struct call *c, unsigned status, const char *format, ...)
{
    char text[768];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    restart(c, status);
    writer_text(&c->out, "{\"errors\":[");
    writer_string(&c->out, text);
    writer_text(&c->out, "]}\n");
    return ERR_REFUSED;
}

static void add_warning(struct call *c, json_t *text)
{
    if (c->warnings == NULL) {
        c->warnings = json_array();
    }
    if (!list_has(c->warnings, text_or_empty(text))) {
        (void)json_array_append(c->warnings, text);
    }
}

void call_warn(struct call *c, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_auto_t *text = json_vsprintf(format, arguments);
    va_end(arguments);
    c->warns_in_body = true;
    add_warning(c, text);
}

void call_remark(struct call *c, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_auto_t *text = json_vsprintf(format, arguments);
    va_end(arguments);
    add_warning(c, text);
}

enum err call_not_found(struct call *c)
{
    restart(c, 404);
    writer_text(&c->out, "{\"errors\":[]}\n");
    return ERR_REFUSED;
}

bool route_is_allowed(const struct route *route, unsigned capabilities)
{
    const unsigned sufficient =
        route->capability | ((route->flags & ROUTE_CREATES) != 0 ? ACL_CREATE : 0);
    if ((capabilities & ACL_DENY) != 0 ||
        ((route->flags & ROUTE_SUDO) != 0 && (capabilities & ACL_SUDO) == 0)) {
        return false;
    }
    return (capabilities & sufficient) != 0 || (route->flags & ROUTE_ANY_TOKEN) != 0;
}

unsigned call_status_of(enum err e)
{
    if (e == ERR_BUSY || e == ERR_THROTTLED) {
        return 429;
    }
    if (e == ERR_ROLE) {
        return 403;
    }
    const bool transient = e == ERR_CONFLICT || e == ERR_WORKER_DIED || e == ERR_NOT_EVERYWHERE ||
                           e == ERR_LOG_FULL || e == ERR_INCARNATION || e == ERR_IDENTITY;
    if (err_class_of(e) == ERR_CLASS_CALLER && !transient) {
        return 400;
    }
    return 503;
}

void call_conclude(struct call *c, enum err e, const char *detail)
{
    if (e == ERR_OK || c->status >= 400) {
        return;
    }
    if (e == ERR_ROLE) {
        (void)call_fail(c, 403,
                        "permission denied: the gateway's role in the keyring may not do this");
    } else if (e == ERR_BUSY && c->waiter.crowded_out) {
        (void)call_fail(c, 429, "%s", gateway_limit_text(GATEWAY_WAITING));
    } else if (e == ERR_UNREACHABLE && detail[0] != '\0' && client_text_states_cause(e)) {
        (void)call_fail(c, call_status_of(e), "%s", detail);
    } else {
        (void)call_fail(c, call_status_of(e), "%s%s%s", err_text(e), detail[0] == '\0' ? "" : ": ",
                        detail);
    }
}

enum err call_check_fields(struct call *c)
{
    const struct fields *f = &c->fields;
    if (f->problem == NULL) {
        return ERR_OK;
    }
    return call_fail(c, f->problem == fields_no_memory ? 503 : 400, "%s %s", f->subject,
                     f->problem);
}

static void begin_envelope(struct call *c)
{
    restart(c, 200);
    c->enveloped = true;
    writer_text(&c->out, "{\"request_id\":\"");
    writer_text(&c->out, c->id);
    writer_text(&c->out, "\",\"lease_id\":\"\",\"renewable\":false,\"lease_duration\":0,");
}

void call_begin_data(struct call *c)
{
    begin_envelope(c);
    writer_text(&c->out, "\"wrap_info\":null,\"data\":");
}

static void write_warnings(struct call *c)
{
    if (c->warnings == NULL) {
        writer_text(&c->out, ",\"warnings\":null");
    } else {
        writer_text(&c->out, ",\"warnings\":");
        writer_json(&c->out, json_incref(c->warnings));
    }
}

void call_end_data(struct call *c)
{
    write_warnings(c);
    writer_text(&c->out, ",\"auth\":null}\n");
}

enum err call_flat_data(struct call *c, json_t *data)
{
    TRY(call_data(c, data));
    json_auto_t *all = json_loadb((const char *)c->out.text.data, c->out.text.size, 0, NULL);
    REQUIRE(json_object_update_missing(all, json_object_get(all, "data")) == 0, ERR_NOMEM);
    restart(c, 200);
    writer_json(&c->out, json_incref(all));
    return ERR_OK;
}

enum err call_data(struct call *c, json_t *data)
{
    call_begin_data(c);
    writer_json(&c->out, data);
    call_end_data(c);
    return ERR_OK;
}

enum err call_auth(struct call *c, json_t *auth)
{
    call_begin_data(c);
    writer_text(&c->out, "null");
    write_warnings(c);
    writer_text(&c->out, ",\"auth\":");
    writer_json(&c->out, auth);
    writer_text(&c->out, "}\n");
    return ERR_OK;
}

enum err call_wrap_info(struct call *c, json_t *info)
{
    begin_envelope(c);
    writer_text(&c->out, "\"data\":null,\"wrap_info\":");
    writer_json(&c->out, info);
    call_end_data(c);
    REQUIRE(!c->out.failed, ERR_NOMEM);
    return ERR_OK;
}

bool call_must_wrap(const struct call *c)
{
    return c->wrap_ttl_s != 0 && c->status != 0 && (c->status == 200 || c->enveloped);
}

bool call_collect_name(void *names, const struct ringkeep_record *record)
{
    return !named_is_transit_name(record->name) ||
           json_array_append_new(names, json_string(record->name)) == 0;
}

enum err call_list(struct call *c, const json_t *names)
{
    char after[RINGKEEP_NAME_MAX + 16], text[FIELD_WORD];
    uint32_t limit = 0;
    size_t count = 0;
    const bool continues = http_query(c->request, "after", after, sizeof(after));
    if (!http_query(c->request, "limit", text, sizeof(text)) || !number_parse(text, &limit) ||
        limit == 0) {
        limit = c->page_limit == 0 ? UINT32_MAX : c->page_limit;
    }
    const char **sorted = calloc(json_array_size(names) + 1, sizeof(*sorted));
    if (sorted == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = text_at(names, i);
        if (!continues || strcmp(name, after) > 0) {
            sorted[count++] = name;
        }
    }
    qsort(sorted, count, sizeof(*sorted), text_order);
    call_begin_data(c);
    for (size_t i = 0; i < count && i < limit; i++) {
        writer_text(&c->out, i == 0 ? "{\"keys\":[" : ",");
        writer_string(&c->out, sorted[i]);
    }
    writer_text(&c->out, "]}");
    call_end_data(c);
    free(sorted);
    if (count != 0) {
        return ERR_OK;
    }
    return call_not_found(c);
}

static size_t *account_of(const struct call *c)
{
    return &c->api->charged[c->waiter.share % LIMIT_GATEWAY_CONNECTIONS];
}

enum err call_fail_memory(struct call *c)
{
    const uint64_t mib = c->api->gateway->config->transit.memory_mib;
    return call_fail(c, 503, "%s", gateway_limit_reached(GATEWAY_MEMORY, mib));
}

enum err call_charge(struct call *c, size_t size)
{
    /* The first charge adds the body to the share. The HTTP server has budgeted for a large one. */
    const size_t body = c->charged == 0 ? c->request->body_size : 0;
    if (c->charged + body + size > c->api->share_limit) {
        return call_fail(c, 413,
                         "the batch needs more than a token's %zu MiB: split it, or raise the "
                         "gateway's [transit] memory_mib",
                         c->api->share_limit >> 20);
    }
    if (*account_of(c) + body + size > c->api->share_limit) {
        return call_fail(c, 429, "%s",
                         gateway_limit_reached(GATEWAY_CALLER_MEMORY, c->api->share_limit >> 20));
    }
    if (!http_charge(c->request, size + (body <= LIMIT_HTTP_SMALL ? body : 0))) {
        return call_fail_memory(c);
    }
    size += body;
    *account_of(c) += size;
    c->charged += size;
    return ERR_OK;
}

/* What is written before the policies have decided is the token's counter, and no key. */
static void run_job(void *arg)
{
    struct call *c = arg;
    (void)client_call_take_written();
    c->work(c->arg);
    const enum client_written written = client_call_take_written();
    if (c->capabilities != 0) {
        c->changed = c->changed || written == CLIENT_WROTE;
        c->may_have_changed = c->may_have_changed || written == CLIENT_MAY_HAVE_WRITTEN;
    }
}

static void on_job(void *arg)
{
    const struct call *c = arg;
    c->done(c->arg);
}

enum err call_post(struct call *c,
                   struct gateway_pool *pool,
                   executor_work_cb work,
                   executor_done_cb done,
                   void *arg)
{
    c->work = work;
    c->done = done;
    c->arg = arg;
    const enum err e = gateway_pool_post(pool, c->waiter.share, run_job, on_job, c);
    if (e == ERR_BUSY) {
        return call_fail(c, 429, "%s", gateway_limit_text(GATEWAY_WAITING));
    }
    return e;
}

static void log_call(const struct call *c)
{
    char peer[NET_ADDRESS_TEXT];
    const struct access_entry entry = {
        .protocol = "transit",
        .operation = c->route == NULL ? "unknown" : c->route->operation,
        .request_id = c->id,
        .peer = net_address_text(c->request->address, peer),
        .accessor = c->token == NULL ? NULL : c->token->accessor,
        .name = c->token == NULL ? c->subject_name : c->token->name,
        .mount = c->mount == NULL ? c->login_path : c->mount->config->name,
        .key = c->route == NULL ? NULL : c->argument[0],
        .subject = c->subject,
        .status = c->status,
        .failed = c->status >= 400,
        .items = c->items,
        .measures = c->measures,
    };
    access_log_add(c->api->gateway->log, &entry);
}

static void log_warnings(struct call *c)
{
    for (size_t i = 0; i < json_array_size(c->warnings); i++) {
        log_warn("request %s: %s", c->id, text_at(c->warnings, i));
    }
    (void)snprintf(c->headers, sizeof(c->headers), "X-Ringkeep-Warning: %.36s\r\n", c->id);
}

/* Below a mount, the first name that a path must have is a key's. */
static bool names_key(const struct call *c)
{
    return c->argument[0][0] != '\0' && strchr(c->route->pattern, '+') != NULL;
}

static void report_caller(struct call *c)
{
    const struct token *t = c->token;
    const struct caller who = { c->mount, t->accessor, t->name, t->role, t->share, true };
    struct caller_event event = { .key_name = c->argument[0],
                                  .operation = c->route->operation,
                                  .request_id = c->id };
    if (c->changed || c->may_have_changed) {
        event.kind = c->changed ? STATEMENT_CHANGED : STATEMENT_MAY_HAVE_CHANGED;
        caller_report(&who, &event, &c->receipt);
    }
    const bool fails = !c->enveloped && (c->status == 400 || c->status == 403 || c->status == 429);
    if (c->key_refused || (fails && !c->key_missing && names_key(c))) {
        event.kind = STATEMENT_REFUSED;
        event.status = fails ? c->status : 400;
        caller_report(&who, &event, &c->receipt);
    }
    if (c->key_used || ((c->route->flags & ROUTE_USES_KEY) != 0 && c->status == 200)) {
        event.kind = STATEMENT_USED;
        event.status = 0;
        event.object = c->key_used ? c->key_id : NULL;
        caller_report(&who, &event, &c->receipt);
    }
}

static void await_statement(void *arg)
{
    const struct call *c = arg;
    caller_await(c->mount, c->receipt);
}

static void finish_again(void *arg)
{
    call_finish(arg);
}

void call_finish(struct call *c)
{
    if (!c->reported && c->mount != NULL && c->token != NULL && c->route != NULL) {
        c->reported = true;
        report_caller(c);
        if (c->receipt.serial != 0 &&
            gateway_pool_post(c->api->gateway->stating, c->token->share, await_statement,
                              finish_again, c) == ERR_OK) {
            return;
        }
    }
    if (call_must_wrap(c)) {
        if (gateway_pool_post(c->api->gateway->work, c->waiter.share, c->api->wrap, finish_again,
                              c) == ERR_OK) {
            return;
        }
        (void)call_fail(c, 429, "cannot wrap the response: %s",
                        gateway_limit_text(GATEWAY_WAITING));
    }
    if (c->status == 0 && c->warns_in_body) {
        (void)call_data(c, json_null());
    }
    if (c->out.failed || !http_reserve(c->request, c->out.text.size)) {
        if (c->request->over_budget) {
            (void)call_fail_memory(c);
        } else {
            (void)call_fail(c, 503, "there is not enough memory for the response");
        }
    }
    if (c->status == 0) {
        c->status = 204;
    }
    if (c->status == 204 && c->warnings != NULL) {
        log_warnings(c);
    }
    if (c->route == NULL || (c->route->flags & ROUTE_PROBE) == 0) {
        log_call(c);
    }
    http_reply(c->request, &(struct http_response){ .status = c->status,
                                                    .type = "application/json",
                                                    .headers = c->headers,
                                                    .body = buf_bytes(&c->out.text),
                                                    .retry_after_s = c->retry_after_s });
    call_free(c);
}

void call_free(struct call *c)
{
    *account_of(c) -= c->charged;
    c->api->gateway->active--;
    cached_release((struct cached *)c->token);
    json_decref(c->body);
    json_decref(c->counted);
    json_decref(c->method);
    json_decref(c->warnings);
    buf_drop(&c->certificates);
    buf_drop(&c->out.text);
    free(c);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Authenticates REST requests and checks them before their bodies are read. */
#include <arpa/inet.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "appliance/rest/internal.h"
#include "appliance/state/accounts.h"
#include "base/crypt/digest.h"
#include "base/log.h"
#include "proto/openapi.h"

#define BEARER "Bearer "

/* Wipes jansson's memory before freeing it, because JSON values hold access tokens and tickets. */
static void wiping_free(void *p)
{
    if (p != NULL) {
        bytes_wipe(p, malloc_usable_size(p));
        free(p);
    }
}

enum err rest_open(struct appliance *a, struct rest **out)
{
    struct rest *r = calloc(1, sizeof *r);
    if (r == NULL) {
        return ERR_NOMEM;
    }
    json_set_alloc_funcs(malloc, wiping_free);
    r->a = a;
    *out = r;
    return ERR_OK;
}

void rest_close(struct rest *r)
{
    free(r);
}

/* -- authentication -- */

void rest_address_text(const uint8_t address[16], char out[INET6_ADDRSTRLEN])
{
    struct in6_addr aligned;
    memcpy(&aligned, address, sizeof aligned);
    const bool mapped = IN6_IS_ADDR_V4MAPPED(&aligned);
    (void)inet_ntop(mapped ? AF_INET : AF_INET6, mapped ? address + 12 : address, out,
                    INET6_ADDRSTRLEN);
}

void rest_anonymous(const uint8_t address[16], struct admin_who *who)
{
    char from[INET6_ADDRSTRLEN] = "";
    *who = (struct admin_who){ .kind = ADMIN_HTTPS };
    rest_address_text(address, from);
    (void)snprintf(who->origin, sizeof who->origin, "https %s", from);
    memcpy(who->address, address, sizeof who->address);
}

/* Identifies the account by console session, bearer token or client certificate, in that order. */
static enum err find_account(const struct appliance *a,
                             const struct rest_head *h,
                             struct admin_who *who)
{
    STORE_VIEW_SCOPED *view = NULL;
    const uint64_t now_s = clock_wall_s(a->clock);
    const bool token = strncasecmp(h->authorization, BEARER, sizeof BEARER - 1) == 0;
    if (h->session != NULL) {
        *who = *h->session;
        return ERR_OK;
    }
    if (!token && h->spki == NULL) {
        return ERR_LOGIN_REQUIRED;
    }
    TRY(store_view_open(a->store, &view));
    who->has_key = true;
    if (!token) {
        memcpy(who->key, h->spki, sizeof who->key);
        return accounts_by_key(view, ACCOUNT_CERTIFICATE, h->spki, now_s, who->account);
    }
    const struct bytes text = bytes_of_text(h->authorization + sizeof BEARER - 1);
    digest_sha256(&text, 1, who->key);
    return accounts_by_key(view, ACCOUNT_TOKEN, who->key, now_s, who->account);
}

bool rest_is_account_token(const struct appliance *a, const char *authorization)
{
    struct admin_who who = { 0 };
    return find_account(a, &(struct rest_head){ .authorization = authorization }, &who) == ERR_OK;
}

bool rest_is_stranger(struct rest *r, const struct rest_head *h)
{
    struct admin_who who = { 0 };
    return find_account(r->a, h, &who) == ERR_NOTFOUND;
}

void rest_log_refusal(struct rest *r, const char *from, enum err e)
{
    const uint64_t second = clock_mono_ms(r->a->clock) / 1000;
    if (r->log_s != second) {
        r->log_s = second;
        r->log_lines = 0;
    }
    if (r->log_lines++ < LIMIT_REFUSALS_LOGGED) {
        log_security("rest", from, "request without a valid account", err_name(e));
    }
}

bool rest_authenticate(struct rest *r,
                       const struct rest_head *h,
                       struct admin_who *who,
                       struct rest_answer *out)
{
    rest_anonymous(h->address, who);
    enum err e = find_account(r->a, h, who);
    if (e == ERR_LOGIN_REQUIRED) {
        rest_refuse(e,
                    "authentication required: send the header 'Authorization: Bearer TOKEN' with "
                    "an account's token, or a client certificate registered to an account",
                    out);
        return false;
    }
    if (e == ERR_NOTFOUND) {
        rest_log_refusal(r, who->origin, ERR_IDENTITY);
        rest_refuse(ERR_IDENTITY,
                    "the token or certificate belongs to no account, or has expired: see 'ringkeep "
                    "account keys'",
                    out);
        return false;
    }
    if (e == ERR_OK) {
        e = quota_take(&r->quotas, who->account, clock_mono_ms(r->a->clock));
    }
    if (e != ERR_OK) {
        rest_refuse(e, e == ERR_BUSY ? "too many requests from this account: wait a second" : NULL,
                    out);
        if (e == ERR_BUSY) {
            out->status = 429;
        }
        return false;
    }
    return true;
}

/* -- routing -- */

static bool refuse(unsigned status, enum err e, const char *text, struct rest_answer *out)
{
    rest_refuse(e, text, out);
    out->status = status;
    return false;
}

static bool refuse_method(bool gets, struct rest_answer *out)
{
    (void)refuse(405, ERR_UNSUPPORTED, gets ? "this path takes GET" : "this path takes POST", out);
    out->headers = gets ? REST_ALLOW_GET : "allow: POST\r\n";
    return false;
}

bool rest_route_head(struct rest *r,
                     const struct rest_head *h,
                     struct rest_visit *v,
                     struct rest_answer *out)
{
    static const char root[] = OPENAPI_ROOT "/";
    if (h->gets && strcmp(h->path, "/api/openapi.json") == 0) {
        reply_json(200, openapi_document(), out);
        return false;
    }
    if (strncmp(h->path, root, sizeof root - 1) != 0 ||
        !answer_find(h->path + sizeof root - 1, '/', &v->command)) {
        return refuse(404, ERR_NOTFOUND, "no such path: see /api/openapi.json", out);
    }
    if (v->command.read_only ? !h->gets : !h->posts) {
        return refuse_method(v->command.read_only, out);
    }
    if (h->posts && h->query) {
        return refuse(400, ERR_USAGE, "a POST takes its arguments in the body, not in the URL",
                      out);
    }
    /* Prevents CSRF: another site can make a browser send other types without a preflight. */
    if (h->posts && !h->json) {
        return refuse(415, ERR_UNSUPPORTED,
                      "the body must be JSON, with the header 'Content-Type: application/json'",
                      out);
    }
    return rest_authenticate(r, h, &v->who, out);
}

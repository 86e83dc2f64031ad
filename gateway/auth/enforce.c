/* SPDX-License-Identifier: Apache-2.0 */
/* Applies a rule's constraints to a request. As in Vault, the parameters of a write are in its
 * body, those of a read are in its query, and lists and deletions have none. */
#include "gateway/auth/auth.h"
#include "gateway/auth/constraints.h"

static const char *check_query(const struct call *c)
{
    struct writer w = { 0 };
    const char *at = c->request->query, *why = "the query cannot be read";
    writer_text(&w, "{");
    for (at += strspn(at, "&"); *at != '\0' && !w.failed; at += strspn(at, "&")) {
        char name[FIELD_WORD], value[ACL_PATH] = "";
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(at, "=&"), at);
        w.failed = !http_query(c->request, name, value, sizeof(value));
        writer_text(&w, w.text.size > 1 ? "," : " ");
        writer_string(&w, name);
        writer_text(&w, ":");
        writer_string(&w, w.failed ? "" : value);
        at += strcspn(at, "&");
    }
    writer_text(&w, "}");
    if (!w.failed) {
        why = constraints_check_parameters(c->constraints, buf_bytes(&w.text));
    }
    buf_drop(&w.text);
    return why;
}

static enum err refuse_if(struct call *c, const char *why)
{
    if (why == NULL) {
        return ERR_OK;
    }
    return call_fail(c, 403, "permission denied by the policy for %s: %s",
                     c->request->path + strlen(API_PREFIX), why);
}

enum err enforce_constraints(struct call *c)
{
    const struct http_request *r = c->request;
    const struct bytes body = bytes_of(r->body, r->body_size);
    const bool lists = c->route->capability == ACL_LIST;
    const bool reads = r->method == HTTP_METHOD_GET || r->method == HTTP_METHOD_HEAD;
    TRY(refuse_if(c, constraints_unsupported(c->constraints, lists)));
    TRY(refuse_if(c, constraints_check_wrapping(c->constraints, c->wrap_ttl_s)));
    if (lists) {
        char text[FIELD_WORD];
        const char *asked = http_query(r, "limit", text, sizeof(text)) ? text : NULL;
        return refuse_if(c, constraints_check_page(c->constraints, asked, &c->page_limit));
    }
    if (reads) {
        TRY(refuse_if(c, check_query(c)));
    }
    if (r->method == HTTP_METHOD_DELETE || (reads && body.size == 0)) {
        return ERR_OK;
    }
    if (!fields_parse(body, NULL, &c->fields)) {
        return call_check_fields(c);
    }
    return refuse_if(c, constraints_check_parameters(c->constraints, body));
}

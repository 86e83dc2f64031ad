/* SPDX-License-Identifier: Apache-2.0 */
/* Decides the leases and maximum lifetimes of tokens, as Vault does. */
#include "gateway/auth/lifetime.h"

#include "gateway/auth/auth.h"
#include "gateway/limits.h"

static uint64_t given_or(uint64_t given_s, uint64_t otherwise_s)
{
    return given_s != 0 ? given_s : otherwise_s;
}

uint64_t lifetime_shorter(uint64_t a_s, uint64_t b_s)
{
    if (a_s == 0 || (b_s != 0 && b_s < a_s)) {
        return b_s;
    }
    return a_s;
}

static uint64_t tuned(const json_t *method, const char *name)
{
    return number_of(json_object_get(method, "config"), name);
}

uint64_t lifetime_maximum(const json_t *method)
{
    return given_or(tuned(method, "max_lease_ttl"), LIMIT_GATEWAY_TOKEN_MAX_S);
}

const char *lifetime_refusal(const json_t *record, enum creator by)
{
    const bool no_expiry = flag_of(record, "no_expiry"),
               periodic = number_of(record, "period") != 0;
    if (by == CREATOR_PLAIN && (no_expiry || periodic || flag_of(record, "no_parent"))) {
        return "period, no_parent and no_expiry require root or sudo";
    }
    if (no_expiry && (periodic || number_of(record, "ttl") != 0)) {
        return "no_expiry excludes ttl and period";
    }
    return NULL;
}

enum err lifetime_choose(json_t *record, const json_t *method, enum creator by)
{
    const uint64_t wanted = number_of(record, "ttl");
    uint64_t max_ttl = lifetime_maximum(method);
    if (flag_of(record, "no_expiry")) {
        return ERR_OK;
    }
    const bool exempt = by == CREATOR_ROOT && tuned(method, "max_lease_ttl") == 0;
    if (exempt && wanted > max_ttl) {
        max_ttl = wanted;
    }
    if (!exempt && number_of(record, "period") > max_ttl) {
        TRY(set_number(record, "period", max_ttl));
    }
    TRY(set_number(
        record, "ttl",
        given_or(wanted, given_or(tuned(method, "default_lease_ttl"), LIMIT_GATEWAY_TOKEN_MAX_S))));
    return set_number(record, "max_ttl", max_ttl);
}

enum err lifetime_follow_role(json_t *record,
                              const json_t *role,
                              const json_t *method,
                              uint64_t *lease_s)
{
    uint64_t max_ttl =
        lifetime_shorter(number_of(role, "token_max_ttl"), tuned(method, "max_lease_ttl"));
    /* Up to 0.5.0, a role could exceed the default maximum. Tokens from then keep their lifetime.
     */
    if (number_of(record, "created") == 0 || flag_of(record, "capped")) {
        TRY(set_value(record, "capped", json_true()));
        max_ttl = lifetime_shorter(max_ttl, lifetime_maximum(method));
    }
    uint64_t period = number_of(role, "token_period");
    if (period != 0) {
        period = lifetime_shorter(period, max_ttl);
    }
    *lease_s = given_or(number_of(role, "token_ttl"),
                        given_or(tuned(method, "default_lease_ttl"), LIMIT_GATEWAY_TOKEN_S));
    TRY(set_number(record, "max_ttl", given_or(max_ttl, LIMIT_GATEWAY_TOKEN_MAX_S)));
    TRY(set_number(record, "period", period));
    return set_number(record, "explicit_max_ttl",
                      lifetime_shorter(number_of(record, "explicit_max_ttl"),
                                       number_of(role, "token_explicit_max_ttl")));
}

enum err lifetime_begin(json_t *record, uint64_t now_s)
{
    uint64_t lease = number_of(record, "ttl");
    TRY(set_number(record, "created", now_s));
    TRY(lifetime_extend(record, now_s, &lease));
    TRY(set_number(record, "ttl", lease));
    const bool renewable = lease != 0 && json_object_get(record, "renewable") != json_false();
    return set_value(record, "renewable", json_boolean(renewable));
}

enum err lifetime_extend(json_t *record, uint64_t now_s, uint64_t *lease_s)
{
    const uint64_t period = number_of(record, "period"), ttl = given_or(period, *lease_s);
    uint64_t max_ttl = number_of(record, "explicit_max_ttl"), expires = 0;
    if (period == 0) { /* only an explicit maximum ends a periodic token */
        max_ttl = lifetime_shorter(max_ttl, number_of(record, "max_ttl"));
    }
    if (ttl != 0) {
        expires = now_s + ttl;
    }
    if (max_ttl != 0) {
        expires = lifetime_shorter(expires, number_of(record, "created") + max_ttl);
    }
    *lease_s = expires > now_s ? expires - now_s : 0;
    return set_number(record, "expires", expires);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the leases and maximum lifetimes of the gateway's tokens. */
#include <criterion/criterion.h>

#include "gateway/auth/lifetime.h"
#include "gateway/limits.h"
#include "tests/lib/json_text.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define START 1800000000u
#define LONGEST LIMIT_GATEWAY_TOKEN_MAX_S

TestSuite(gateway_lifetime, .timeout = 60);

static json_t *created(const char *request, enum creator by)
{
    json_t *token = json_text(request);
    cr_assert_null(lifetime_refusal(token, by), "%s", request);
    cr_assert_eq(lifetime_choose(token, NULL, by), ERR_OK);
    cr_assert_eq(lifetime_begin(token, START), ERR_OK);
    return token;
}

/* Returns the default lease. */
static uint64_t follow(json_t *token, const char *role_text, const char *tuning)
{
    json_auto_t *role = json_text(role_text);
    json_auto_t *method = json_pack("{so}", "config", json_text(tuning));
    uint64_t lease = 0;
    cr_assert_eq(lifetime_follow_role(token, role, method, &lease), ERR_OK);
    return lease;
}

static json_t *logged_in(const char *role, const char *tuning)
{
    json_t *token = json_object();
    const uint64_t lease = follow(token, role, tuning);
    cr_assert_eq(json_object_set_new(token, "ttl", json_integer((json_int_t)lease)), 0);
    cr_assert_eq(lifetime_begin(token, START), ERR_OK);
    return token;
}

/* Returns the granted lease. */
static uint64_t renew(json_t *token, uint64_t age_s, uint64_t lease_s)
{
    cr_assert_eq(lifetime_extend(token, START + age_s, &lease_s), ERR_OK);
    cr_expect(lease_s == 0 || number_of(token, "expires") == START + age_s + lease_s);
    return lease_s;
}

Test(gateway_lifetime, a_created_token_gets_its_request_within_the_maximum)
{
    static const struct {
        const char *request;
        enum creator by;
        uint64_t lease_s;
    } rows[] = {
        { "{}", CREATOR_PLAIN, LONGEST },
        { "{}", CREATOR_ROOT, LONGEST },
        { "{'ttl': 60}", CREATOR_PLAIN, 60 },
        { "{'ttl': 99999999}", CREATOR_PLAIN, LONGEST },
        { "{'ttl': 99999999}", CREATOR_ROOT, 99999999 },
        { "{'ttl': 60, 'explicit_max_ttl': 20}", CREATOR_ROOT, 20 },
        { "{'ttl': 99999999, 'explicit_max_ttl': 88888888}", CREATOR_PLAIN, LONGEST },
        { "{'ttl': 99999999}", CREATOR_SUDO, LONGEST },
        { "{'period': 99999999}", CREATOR_SUDO, LONGEST },
        { "{'ttl': 60, 'period': 30}", CREATOR_ROOT, 30 },
        { "{'no_expiry': true, 'explicit_max_ttl': 20}", CREATOR_ROOT, 20 },
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        json_auto_t *token = created(rows[i].request, rows[i].by);
        cr_expect_eq(number_of(token, "ttl"), rows[i].lease_s, "row %zu", i);
        cr_expect_eq(number_of(token, "expires"), START + rows[i].lease_s, "row %zu", i);
    }
}

Test(gateway_lifetime, only_root_or_sudo_creates_a_token_that_can_outlive_the_limits)
{
    static const char *const requests[] = { "{'no_expiry': true}", "{'period': 1}",
                                            "{'no_parent': true}" };
    for (size_t i = 0; i < COUNT(requests); i++) {
        json_auto_t *request = json_text(requests[i]);
        cr_expect_not_null(lifetime_refusal(request, CREATOR_PLAIN), "%s", requests[i]);
        cr_expect_null(lifetime_refusal(request, CREATOR_ROOT), "%s", requests[i]);
    }
}

Test(gateway_lifetime, a_token_without_expiry_has_no_lease)
{
    json_auto_t *with_ttl = json_text("{'no_expiry': true, 'ttl': 1}");
    json_auto_t *with_period = json_text("{'no_expiry': true, 'period': 1}");
    json_auto_t *token = created("{'no_expiry': true, 'renewable': true}", CREATOR_ROOT);
    cr_expect_not_null(lifetime_refusal(with_ttl, CREATOR_ROOT));
    cr_expect_not_null(lifetime_refusal(with_period, CREATOR_ROOT));
    cr_expect_eq(number_of(token, "expires"), 0);
    cr_expect_not(flag_of(token, "renewable"));
}

Test(gateway_lifetime, a_token_is_renewable_unless_its_creator_declines)
{
    json_auto_t *plain = created("{'ttl': 60}", CREATOR_PLAIN);
    json_auto_t *fixed = created("{'ttl': 60, 'renewable': false}", CREATOR_PLAIN);
    cr_expect(flag_of(plain, "renewable"));
    cr_expect_not(flag_of(fixed, "renewable"));
}

Test(gateway_lifetime, a_login_gets_the_lease_of_its_role_or_method_within_both_maximums)
{
    static const struct {
        const char *role, *tuning;
        uint64_t lease_s;
    } rows[] = {
        { "{}", "{}", LIMIT_GATEWAY_TOKEN_S },
        { "{}", "{'default_lease_ttl': 70}", 70 },
        { "{'token_ttl': 90}", "{'default_lease_ttl': 70}", 90 },
        { "{'token_ttl': 90, 'token_max_ttl': 50}", "{'max_lease_ttl': 60}", 50 },
        { "{'token_ttl': 90, 'token_max_ttl': 60}", "{'max_lease_ttl': 50}", 50 },
        { "{'token_ttl': 90, 'token_explicit_max_ttl': 40}", "{}", 40 },
        { "{'token_ttl': 99999999}", "{}", LONGEST },
        { "{'token_ttl': 99999999, 'token_max_ttl': 99999999}", "{}", LONGEST },
        { "{'token_period': 99999999}", "{}", LONGEST },
        { "{'token_ttl': 99999999}", "{'max_lease_ttl': 88888888}", 88888888 },
        { "{'token_ttl': 90, 'token_period': 30}", "{}", 30 },
        { "{'token_period': 90, 'token_max_ttl': 50}", "{}", 50 },
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        json_auto_t *token = logged_in(rows[i].role, rows[i].tuning);
        cr_expect_eq(number_of(token, "expires"), START + rows[i].lease_s, "row %zu", i);
    }
}

Test(gateway_lifetime, renewals_end_at_the_maximum_which_counts_from_the_creation)
{
    json_auto_t *token = logged_in("{'token_ttl': 60, 'token_max_ttl': 100}", "{}");
    cr_expect_eq(renew(token, 10, 5), 5);
    cr_expect_eq(renew(token, 12, 60), 60);
    cr_expect_eq(renew(token, 70, 60), 30);
    cr_expect_eq(renew(token, 99, 60), 1);
    cr_expect_eq(renew(token, 100, 60), 0);
    cr_expect_eq(renew(token, 101, 60), 0);
    cr_expect_eq(number_of(token, "expires"), START + 100);
}

Test(gateway_lifetime, only_an_explicit_maximum_ends_a_periodic_token)
{
    json_auto_t *endless = logged_in("{'token_period': 30, 'token_max_ttl': 100}", "{}");
    json_auto_t *bounded = logged_in("{'token_period': 30, 'token_explicit_max_ttl': 100}", "{}");
    cr_expect_eq(renew(endless, (uint64_t)2 * LONGEST, 9999), 30);
    cr_expect_eq(renew(bounded, 90, 9999), 10);
    cr_expect_eq(renew(bounded, 100, 9999), 0);
}

Test(gateway_lifetime, a_renewal_follows_the_changed_role)
{
    json_auto_t *token = logged_in("{'token_period': 30}", "{}");
    cr_expect_eq(renew(token, 20, follow(token, "{'token_ttl': 70}", "{}")), 70);
    cr_expect_eq(renew(token, 40, follow(token, "{'token_max_ttl': 50}", "{}")), 10);
    cr_expect_eq(renew(token, 45, follow(token, "{'token_max_ttl': 500}", "{}")), 455);
    cr_expect_eq(renew(token, 60, follow(token, "{}", "{'max_lease_ttl': 50}")), 0);
}

Test(gateway_lifetime, a_role_can_lower_an_explicit_maximum_but_never_raise_it)
{
    json_auto_t *token = logged_in("{'token_explicit_max_ttl': 100}", "{}");
    cr_expect_eq(renew(token, 10, follow(token, "{'token_explicit_max_ttl': 900}", "{}")), 90);
    cr_expect_eq(renew(token, 10, follow(token, "{}", "{}")), 90);
    cr_expect_eq(renew(token, 10, follow(token, "{'token_explicit_max_ttl': 50}", "{}")), 40);
}

Test(gateway_lifetime, only_a_token_of_an_older_release_is_renewed_beyond_the_default_maximum)
{
    const char *role = "{'token_ttl': 9000000, 'token_max_ttl': 9000000}";
    json_auto_t *older = json_text("{'created': 1800000000, 'max_ttl': 9000000}");
    json_auto_t *newer = logged_in(role, "{}");
    cr_expect_eq(renew(older, 10, follow(older, role, "{}")), 9000000 - 10);
    cr_expect_eq(renew(newer, 10, follow(newer, role, "{}")), LONGEST - 10);
}

Test(gateway_lifetime, an_ancestor_without_expiry_does_not_lift_a_limit)
{
    cr_expect_eq(lifetime_shorter(0, 0), 0);
    cr_expect_eq(lifetime_shorter(5, 0), 5);
    cr_expect_eq(lifetime_shorter(0, 5), 5);
    cr_expect_eq(lifetime_shorter(7, 5), 5);
    cr_expect_eq(lifetime_shorter(5, 7), 5);
}

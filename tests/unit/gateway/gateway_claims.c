/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which claims a JWT or Kubernetes role accepts. http_jwt tests signatures and times. */
#include <criterion/criterion.h>

#include "gateway/auth/claims.h"
#include "tests/lib/json_text.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ACCEPTED "(accepted)"

TestSuite(gateway_claims, .timeout = 60);

struct row {
    const char *claims, *refused;
};
typedef const char *judge(const json_t *role, const json_t *claims);

static void expect_rows(judge *mismatch,
                        const char *role_text,
                        const struct row *rows,
                        size_t count)
{
    json_auto_t *role = json_text(role_text);
    for (size_t i = 0; i < count; i++) {
        json_auto_t *claims = json_text(rows[i].claims);
        const char *refused = mismatch(role, claims);
        cr_expect_str_eq(refused == NULL ? ACCEPTED : refused, rows[i].refused, "%s for %s",
                         rows[i].claims, role_text);
    }
}

static void expect_equal(json_t *given, const char *text)
{
    json_auto_t *expected = json_text(text);
    cr_expect(json_equal(given, expected), "%s", text);
    json_decref(given);
}

Test(gateway_claims, one_audience_must_equal_one_of_the_role_even_with_globs)
{
    static const struct row rows[] = {
        { "{'aud': 'vault'}", ACCEPTED },
        { "{'aud': ['other', 'vault']}", ACCEPTED },
        { "{'aud': 'ci-*'}", ACCEPTED },
        { "{'aud': 'ci-1'}", "aud" },
        { "{'aud': 'Vault'}", "aud" },
        { "{'aud': 'vault2'}", "aud" },
        { "{'aud': []}", "aud" },
        { "{'aud': null}", "aud" },
        { "{}", "aud" },
    };
    expect_rows(claims_mismatch,
                "{'bound_audiences': ['vault', 'ci-*'], 'bound_claims_type': 'glob'}", rows,
                COUNT(rows));
}

Test(gateway_claims, a_role_without_audiences_refuses_a_jwt_for_another_service)
{
    static const struct row rows[] = {
        { "{'sub': 'alice'}", ACCEPTED },
        { "{'sub': 'alice', 'aud': 'other'}", "aud" },
        { "{'sub': 'alice2'}", "sub" },
        { "{'sub': ['alice']}", "sub" },
        { "{}", "sub" },
    };
    expect_rows(claims_mismatch, "{'bound_subject': 'alice'}", rows, COUNT(rows));
    expect_rows(claims_mismatch, "{'bound_subject': 'alice', 'bound_audiences': []}", rows,
                COUNT(rows));
}

Test(gateway_claims, every_bound_claim_must_match_in_value_and_type)
{
    static const struct row rows[] = {
        { "{'group': 'ops', 'level': 3, 'mfa': true}", ACCEPTED },
        { "{'group': ['x', 'dev'], 'level': [2, 3], 'mfa': true}", ACCEPTED },
        { "{'group': ['x'], 'level': 3, 'mfa': true}", "group" },
        { "{'group': [], 'level': 3, 'mfa': true}", "group" },
        { "{'group': 'ops', 'level': '3', 'mfa': true}", "level" },
        { "{'group': 'ops', 'level': 3, 'mfa': 'true'}", "mfa" },
        { "{'group': 'ops', 'level': 3}", "mfa" },
    };
    expect_rows(claims_mismatch,
                "{'bound_claims': {'group': ['ops', 'dev'], 'level': 3, 'mfa': true}}", rows,
                COUNT(rows));
}

Test(gateway_claims, a_star_is_a_wildcard_only_in_a_role_that_asks_for_globs)
{
    static const struct row globs[] = {
        { "{'ref': 'heads/main'}", ACCEPTED },
        { "{'ref': 'tags/heads/main'}", "ref" },
        { "{'ref': '*'}", "ref" },
        { "{'ref': 7}", "ref" },
        { "{}", "ref" },
    };
    static const struct row strings[] = { { "{'ref': 'heads/main'}", "ref" },
                                          { "{'ref': 'heads/*'}", ACCEPTED } };
    expect_rows(claims_mismatch,
                "{'bound_claims': {'ref': 'heads/*'}, 'bound_claims_type': 'glob'}", globs,
                COUNT(globs));
    expect_rows(claims_mismatch, "{'bound_claims': {'ref': 'heads/*'}}", strings, COUNT(strings));
}

Test(gateway_claims, a_path_reaches_only_a_nested_claim)
{
    static const struct row rows[] = {
        { "{'org': {'team': 'pki'}}", ACCEPTED }, { "{'org': {'teams': 'pki'}}", "/org/team" },
        { "{'/org/team': 'pki'}", "/org/team" },  { "{'org': 'pki'}", "/org/team" },
        { "{'team': 'pki'}", "/org/team" },
    };
    expect_rows(claims_mismatch, "{'bound_claims': {'/org/team': 'pki'}}", rows, COUNT(rows));
}

Test(gateway_claims, only_mapped_strings_become_metadata)
{
    json_auto_t *role = json_text(
        "{'claim_mappings': {'mail': 'email', '/org/team': 'team', 'level': 'l', 'none': 'n'}}");
    json_auto_t *claims =
        json_text("{'mail': 'a@b', 'org': {'team': 'pki'}, 'level': 3, 'x': 'y'}");
    expect_equal(claims_map(role, claims), "{'email': 'a@b', 'team': 'pki'}");
}

Test(gateway_claims, a_pointer_has_escapes_and_list_indexes)
{
    static const char *const rows[][2] = { { "/a~1b/0", "x" }, { "/a~1b/1/~01", "y" },
                                           { "/a~1b/2", "" },  { "/a~1b/-", "" },
                                           { "/a~1b/", "" },   { "/a/b/0", "" },
                                           { "/0/~", "z" },    { "/0/~0", "z" } };
    json_auto_t *claims = json_text("{'a/b': ['x', {'~1': 'y', '/': 'n'}], '0': {'~': 'z'}}");
    for (size_t i = 0; i < COUNT(rows); i++) {
        cr_expect_str_eq(text_or_empty(claims_at(claims, rows[i][0])), rows[i][1], "%s",
                         rows[i][0]);
    }
}

Test(gateway_claims, a_service_account_must_match_in_namespace_and_name)
{
    static const struct row rows[] = {
        { "{'aud': ['vault'], 'sub': 'system:serviceaccount:shop-eu:web'}", ACCEPTED },
        { "{'aud': ['api'], 'sub': 'system:serviceaccount:shop-eu:web'}", "aud" },
        { "{'sub': 'system:serviceaccount:shop-eu:web'}", "aud" },
        { "{'aud': 'vault', 'sub': 'system:serviceaccount:other:web'}", "sub" },
        { "{'aud': 'vault', 'sub': 'system:serviceaccount:shop-eu:web2'}", "sub" },
        { "{'aud': 'vault', 'sub': 'system:serviceaccount:shop-eu:x:web'}", "sub" },
        { "{'aud': 'vault', 'sub': 'system:serviceaccount:shop-eu'}", "sub" },
        { "{'aud': 'vault', 'sub': 'system:node:shop-eu:web'}", "sub" },
        { "{'aud': 'vault'}", "sub" },
    };
    expect_rows(claims_account_mismatch,
                "{'audience': 'vault', 'bound_service_account_namespaces': ['shop-*'],"
                " 'bound_service_account_names': ['db', 'web']}",
                rows, COUNT(rows));
}

Test(gateway_claims, both_kinds_of_kubernetes_token_describe_their_account)
{
    json_auto_t *projected = json_text("{'sub': 'system:serviceaccount:shop:web',"
                                       " 'kubernetes.io': {'serviceaccount': {'uid': 'u1'}}}");
    json_auto_t *secret = json_text("{'sub': 'system:serviceaccount:shop:web',"
                                    " 'kubernetes.io/serviceaccount/service-account.uid': 'u2',"
                                    " 'kubernetes.io/serviceaccount/secret.name': 's'}");
    expect_equal(claims_account(projected),
                 "{'service_account_namespace': 'shop', 'service_account_name': 'web',"
                 " 'service_account_uid': 'u1', 'service_account_secret_name': ''}");
    expect_equal(claims_account(secret),
                 "{'service_account_namespace': 'shop', 'service_account_name': 'web',"
                 " 'service_account_uid': 'u2', 'service_account_secret_name': 's'}");
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the gateway parses policies, and which rule decides a request. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "gateway/auth/acl.h"
#include "gateway/auth/constraints.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct acl acl;

static void clear(void)
{
    acl_drop(&acl);
}

TestSuite(gateway_acl, .fini = clear, .timeout = 60);

static void add(const char *policy)
{
    struct acl_error error;
    cr_assert_eq(acl_add(&acl, policy, &error), ERR_OK, "%s: %s", policy, error.why);
}

static void add_rule(const char *pattern, const char *capability)
{
    char policy[256];
    (void)snprintf(policy, sizeof policy, "path \"%s\" { capabilities = [\"%s\"] }", pattern,
                   capability);
    add(policy);
}

static unsigned granted(const char *path)
{
    return acl_capabilities(&acl, path, false);
}

Test(gateway_acl, a_policy_without_rules_grants_nothing)
{
    add("");
    add("# path \"*\" { capabilities = [\"read\"] }\n/* path \"*\" { capabilities = [\"read\"] } "
        "*/");
    cr_expect_eq(granted("transit/keys/a"), 0);
    cr_expect_eq(acl_capabilities(&acl, "", true), 0);
}

Test(gateway_acl, each_capability_grants_only_itself)
{
    static const struct {
        const char *name;
        unsigned bit;
    } rows[] = {
        { "create", ACL_CREATE }, { "read", ACL_READ }, { "update", ACL_UPDATE },
        { "delete", ACL_DELETE }, { "list", ACL_LIST }, { "patch", ACL_PATCH },
        { "sudo", ACL_SUDO },     { "deny", ACL_DENY },
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        add_rule(rows[i].name, rows[i].name);
        cr_expect_eq(granted(rows[i].name), rows[i].bit, "%s", rows[i].name);
    }
}

Test(gateway_acl, a_pattern_matches_only_the_paths_that_it_describes)
{
    static const struct {
        const char *pattern, *path;
        bool matches;
    } rows[] = {
        { "a/b", "a/b", true },     { "/a/b", "a/b", true },       { "a/b", "a/bc", false },
        { "a/b", "a/b/c", false },  { "a/b", "a", false },         { "a/b", "x/a/b", false },
        { "a/b", "a/B", false },    { "a/b", "", false },          { "a/b*", "a/b", true },
        { "a/b*", "a/bc/d", true }, { "a/*", "a", false },         { "a/*", "ab/c", false },
        { "a/+/c", "a/b/c", true }, { "a/+/c", "a/b/b/c", false }, { "a/+/c", "a/c", false },
        { "a/+", "a/b/c", false },  { "+/+/c*", "a/b/cd", true },
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        clear();
        add_rule(rows[i].pattern, "read");
        cr_expect_eq(granted(rows[i].path), rows[i].matches ? ACL_READ : 0, "%s on %s",
                     rows[i].pattern, rows[i].path);
    }
}

Test(gateway_acl, the_more_specific_pattern_decides_alone_in_either_order)
{
    static const char *const ascending[] = { "*",        "+/b/c/d",  "a/+/+/*", "a/+/c/*",
                                             "a/+/c/d*", "a/+/+/d",  "a/+/c/+", "a/+/c/d",
                                             "a/b/*",    "a/b/c/d*", "a/b/c/d" };
    for (size_t i = 0; i < COUNT(ascending); i++) {
        for (size_t j = 0; j < COUNT(ascending); j++) {
            clear();
            add_rule(ascending[i], "read");
            add_rule(ascending[j], "update");
            const unsigned expected = (i >= j ? ACL_READ : 0u) | (j >= i ? ACL_UPDATE : 0u);
            cr_expect_eq(granted("a/b/c/d"), expected, "%s, then %s", ascending[i], ascending[j]);
        }
    }
}

Test(gateway_acl, deny_overrides_earlier_and_later_grants_of_its_pattern)
{
    add_rule("keys/*", "read");
    add_rule("keys/ca", "update");
    add_rule("keys/ca", "deny");
    add_rule("keys/ca", "sudo");
    cr_expect_eq(granted("keys/ca"), ACL_DENY);
    cr_expect_eq(granted("keys/web"), ACL_READ);
}

Test(gateway_acl, the_denials_of_a_policy_grant_nothing)
{
    struct acl_error error;
    add_rule("keys/*", "read");
    cr_assert_eq(acl_add_denials(&acl,
                                 "path \"keys/ca\" { capabilities = [\"read\", \"deny\"] }"
                                 "path \"keys/web\" { capabilities = [\"update\"] }"
                                 "path \"sys/*\" { capabilities = [\"sudo\"] }",
                                 &error),
                 ERR_OK);
    cr_expect_eq(granted("keys/ca"), ACL_DENY);
    cr_expect_eq(granted("keys/web"), ACL_READ);
    cr_expect_eq(granted("sys/policy"), 0);
}

Test(gateway_acl, a_more_specific_grant_overrides_a_wider_denial)
{
    add_rule("keys/*", "deny");
    add_rule("keys/web", "read");
    cr_expect_eq(granted("keys/web"), ACL_READ);
    cr_expect_eq(granted("keys/web2"), ACL_DENY);
}

Test(gateway_acl, a_list_of_an_overlong_path_gets_no_capability)
{
    char path[2048] = "";
    memset(path, 'a', sizeof path - 1);
    add_rule("*", "list");
    cr_expect_eq(acl_capabilities(&acl, path, true), 0);
}

Test(gateway_acl, a_list_matches_with_or_without_the_final_slash)
{
    static const char *const patterns[] = { "keys", "keys/", "keys/*" };
    for (size_t i = 0; i < COUNT(patterns); i++) {
        clear();
        add_rule(patterns[i], "list");
        cr_expect_eq(acl_capabilities(&acl, "keys", true), ACL_LIST);
        cr_expect_eq(acl_capabilities(&acl, "keys/", true), ACL_LIST);
        cr_expect_eq(acl_capabilities(&acl, "keys2", true), 0);
    }
}

Test(gateway_acl, json_and_hcl_grant_the_same)
{
    add("{\"path\": {\"json/*\": {\"capabilities\": [\"read\", \"list\"]}}}");
    add("\xef\xbb\xbfpath \"hcl/*\" { // note\r\n capabilities = [\"read\", \"list\",]\r\n}");
    cr_expect_eq(granted("json/a"), ACL_READ | ACL_LIST);
    cr_expect_eq(granted("hcl/a"), ACL_READ | ACL_LIST);
}

static enum err judge(const char *policy, const char *mount, struct acl_error *error)
{
    json_auto_t *mounts = json_pack("[s]", mount);
    json_auto_t *warnings = json_array();
    const enum err e = acl_judge(policy, mounts, warnings, error);
    cr_expect(e != ERR_OK || json_array_size(warnings) == 1, "%s", policy);
    return e;
}

static void expect_refused(const char *policy)
{
    struct acl_error error;
    cr_expect_eq(judge(policy, "a", &error), ERR_MALFORMED, "%s", policy);
    cr_expect_not_null(error.why);
    clear();
}

Test(gateway_acl, a_restriction_that_would_not_be_enforced_is_refused)
{
    expect_refused("path \"a\" { capabilities = [\"read\"] denied_parameters = {\"b\" = 1} }");
    expect_refused("{\"path\": {\"a\": {\"capabilities\": [\"read\"], \"max_uses\": 1}}}");
    expect_refused("path \"a/{{identity.entity.id}}\" { capabilities = [\"deny\"] }");
    expect_refused("path \"a/*/b\" { capabilities = [\"deny\"] }");
    expect_refused("path \"a\" { capabilities = [\"denied\"] }");
    expect_refused("{\"path\": {\"a\": {\"capabilities\": [7]}}}");
}

static const json_t *constraints_at(const char *path)
{
    return acl_decide(&acl, path, false).constraints;
}

Test(gateway_acl, an_unsupported_rule_is_accepted_elsewhere_and_closes_a_later_mount)
{
    static const char *const policies[] = {
        "path \"team/a/keys/{{ identity.entity.name }}\" { capabilities = [\"read\"] }",
        "path \"team/+/keys/*\" { mfa_methods = [\"otp\"] }",
        "path \"te*\" { control_group = { factor \"f\" { identity { approvals = 1 } } } }",
        "path \"team/*\" { list_scan_response_keys_filter_path = <<-E\n{{ .key }}\n  E\r\n}",
    };
    for (size_t i = 0; i < COUNT(policies); i++) {
        struct acl_error error;
        cr_expect_eq(judge(policies[i], "transit", &error), ERR_OK, "%s", error.why);
        cr_expect_eq(judge(policies[i], "team/a", &error), ERR_MALFORMED);
        clear();
        add_rule("*", "update");
        add(policies[i]);
        cr_expect(granted("team/a/keys/k") == ACL_DENY ||
                  constraints_unsupported(constraints_at("team/a/keys/k"), true) != NULL);
        cr_expect_eq(granted("transit/keys/k"), ACL_UPDATE);
    }
}

static bool admits(const char *body)
{
    return constraints_check_parameters(constraints_at("a"), bytes_of_text(body)) == NULL;
}

Test(gateway_acl, parameter_constraints_of_one_pattern_are_united)
{
    add("path \"a\" { allowed_parameters { Type = [\"rsa-*\", \"*96\", \"*dsa*\"] } }");
    add_rule("a", "update");
    cr_expect(admits("") && admits("{ }") && admits("{\"type\": \"rsa-2048\"}"));
    cr_expect(admits("{\"type\": \"gcm96\"}") && admits("{\"type\": \"ecdsa-p256\"}"));
    cr_expect_not(admits("{\"type\": \"hmac\"}") || admits("{\"b\": null}"));
    cr_expect_not(admits("{\"type\": \"96\", \"t\\u0079pe\": \"hmac\"}"));
    add("{\"path\": {\"a\": {\"allowed_parameters\": [{\"type\": [\"hmac\"], \"*\": []}]}}}");
    cr_expect(admits("{\"type\": \"hmac\", \"b\": true}"));
    cr_expect_not(admits("{\"type\": \"ed25519\"}"));
    add("path \"a\" { denied_parameters = { b = [true], c = [] } required_parameters = [\"b\"] }");
    cr_expect(admits("\xef\xbb\xbf {\"b\": false}"));
    cr_expect_not(admits("{\"b\": true}") || admits("{\"b\": false, \"C\": 0}"));
    cr_expect_not(admits("null") || admits("{\"B\": false}") || admits("{\"b\": 1e999}"));
}

Test(gateway_acl, an_expired_rule_is_absent)
{
    for (acl.now_s = 3599; acl.now_s <= 3600; acl.now_s++) {
        clear();
        add_rule("*", "read");
        add("path \"a\" { policy = \"deny\" expiration = \"1970-01-01T02:00:00+01:00\" }");
        cr_expect_eq(granted("a"), acl.now_s == 3600 ? ACL_READ : ACL_DENY);
    }
}

Test(gateway_acl, every_spelling_of_a_rule_grants_the_same)
{
    static const char *const policies[] = {
        "\"path\" \"a/b\" { \"capabilities\" = [\"read\", \"list\"] }",
        "name = \"n\"\npath \"a/b\" { comment = \"\\\"c\\\"\"\n policy = \"read\" }",
        "path = { \"a/b\" = { capabilities = [\"read\", \"list\", \"scan\"] } }",
        "{\"name\": 1, \"path\": {\"a\\/\\u0062\": {\"policy\": \"read\"}}}",
        "{\"path\": [{\"x\": {}}, {\"a/b\": [{\"capabilities\": [\"read\", \"list\"]}]}]}",
        "{\"path\": {\"a/b\": {\"policy\": \"read\"}}, \"path\": {\"x\": {}},}",
    };
    for (size_t i = 0; i < COUNT(policies); i++) {
        clear();
        add(policies[i]);
        cr_expect_eq(granted("a/b"), ACL_READ | ACL_LIST, "%s", policies[i]);
    }
}

Test(gateway_acl, an_error_names_its_line)
{
    static const char *const policies[] = {
        "# c\npath \"a\" {\n capabilities = [\"reed\"]\n}",
        "/*\r\n*/ path \"a\" {\r\n capabilities = [\"read\" \"list\"]\r\n}",
        "\r\rpath \"a*b\" {\r}",
        "\npath \"a\" {\n capabilities = [\"read\"]\n\n",
        "{\"path\": {\n\"a\": {\n\"min_wrapping_ttl\": -1\n}}}",
    };
    for (size_t i = 0; i < COUNT(policies); i++) {
        struct acl_error error;
        cr_expect_eq(judge(policies[i], "a", &error), ERR_MALFORMED);
        cr_expect_eq(error.line, 3, "%s: line %u", policies[i], error.line);
    }
}

Test(gateway_acl, a_truncated_rule_is_refused)
{
    char policy[] = "path \"a\" { capabilities = [\"read\", \"deny\"] }";
    for (size_t size = strlen(policy) - 1; size > 0; size--) {
        policy[size] = '\0';
        expect_refused(policy);
    }
}

Test(gateway_acl, a_glob_must_match_the_entire_text)
{
    cr_expect(glob_matches("*.example", bytes_of_text("a.example.example")));
    cr_expect(glob_matches("a*b**", bytes_of_text("ab")));
    cr_expect_not(glob_matches("*.example", bytes_of_text("a.example.test")));
    cr_expect_not(glob_matches("web", bytes_of_text("we")));
    cr_expect_not(glob_matches("", bytes_of_text("a")));
    cr_expect_not(glob_matches("*.example", bytes_of("a\0.example", 10)));
}

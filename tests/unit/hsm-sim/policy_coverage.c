/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that every enforced policy is named by a test, and that docs/reference/policies.md matches
 * every row of proto/table/policy.def. Run it from the top of the source tree. */
#include <criterion/criterion.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/policy.h"
#include "tests/lib/unit_source.h"

TestSuite(policy_coverage, .timeout = 60);

#define HSM POLICY_OF_HSM
#define KEYRING POLICY_OF_KEYRING

/* Maps each enforced policy to its test. A unit test must contain "policy SCOPE number" or
 * POLICY_NAME. */
static const struct {
    enum policy_scope scope;
    unsigned number;
    const char *test;
} covered[] = {
    { HSM, 7, "keymgr_policies" },
    { HSM, 50, "module_registry" },
    { HSM, 61, "tests/console/limits.py" },
    { HSM, 62, "keyring_log" },
    { HSM, 63, "keyring_log" },
    { HSM, 12, "keymgr_policies" },
    { HSM, 15, "keymgr_roles" },
    { HSM, 16, "keymgr_policies" },
    { HSM, 21, "keymgr_roles" },
    { HSM, 33, "keymgr_policies" },
    { HSM, 40, "tests/e2e/sks/sks_tamper_long.sh" },
    { HSM, 46, "tests/e2e/sks/sks_tamper.sh" },
    { HSM, 48, "tests/e2e/sks/sks_tamper_long.sh" },
    { HSM, 43, "hsm_multibuf_worker" },
    { HSM, 57, "keymgr_policies" },
    { HSM, 58, "keymgr_roles" },
    { KEYRING, 58, "hsm_multibuf_worker" },
    { HSM, 59, "keymgr_audit" },
    { HSM, 60, "keymgr_audit" },
    { KEYRING, 0, "keymgr_migration" },
    { KEYRING, 4, "keymgr_migration" },
    { HSM, 1, "keymgr_ped" },
    { HSM, 25, "keymgr_ped" },
    { HSM, 37, "keymgr_ped" },
    { HSM, 6, "keymgr_masking" },
    { HSM, 22, "keymgr_masking" },
    { HSM, 30, "keymgr_masking" },
    { KEYRING, 3, "keymgr_masking" },
    { KEYRING, 7, "keymgr_masking" },
    { KEYRING, 31, "keymgr_masking" },
    { KEYRING, 32, "keymgr_masking" },
    { KEYRING, 44, "keymgr_masking" },
    { KEYRING, 1, "hsm_policies" },
    { KEYRING, 2, "hsm_policies" },
    { KEYRING, 5, "hsm_policies" },
    { KEYRING, 6, "hsm_policies" },
    { KEYRING, 9, "hsm_policies" },
    { KEYRING, 10, "hsm_policies" },
    { KEYRING, 11, "hsm_policies" },
    { KEYRING, 15, "keymgr_roles" },
    { KEYRING, 17, "hsm_policies" },
    { KEYRING, 18, "hsm_policies" },
    { KEYRING, 20, "keymgr_policies" },
    { KEYRING, 21, "keymgr_policies" },
    { KEYRING, 22, "keymgr_policies" },
    { KEYRING, 23, "keymgr_policies" },
    { KEYRING, 25, "keymgr_roles" },
    { KEYRING, 26, "keymgr_roles" },
    { KEYRING, 28, "hsm_policies" },
    { KEYRING, 29, "hsm_policies" },
    { KEYRING, 33, "hsm_policies" },
    { KEYRING, 39, "hsm_policies" },
    { KEYRING, 40, "hsm_policies" },
    { KEYRING, 41, "keymgr_policies" },
    { KEYRING, 43, "hsm_policies" },
    { KEYRING, 47, "hsm_policies" },
    { KEYRING, 48, "hsm_policies" },
    { KEYRING, 49, "hsm_policies" },
    { KEYRING, 50, "keymgr_roles" },
    { KEYRING, 51, "keymgr_roles" },
    { KEYRING, 52, "appliance_policies" },
    { KEYRING, 53, "appliance_policies" },
    { KEYRING, 54, "kat_ec" },
    { KEYRING, 55, "hsm_policies" },
    { KEYRING, 60, "hsm_policies" },
    { KEYRING, 61, "hsm_policies" },
    { KEYRING, 56, "keymgr_login" },
    { KEYRING, 57, "keymgr_purpose" },
    { KEYRING, 59, "appliance_deleted" },
    { KEYRING, 62, "keyring_soft_delete" },
    { KEYRING, 63, "appliance_uses" },
    { KEYRING, 37, "proto_stc" },
};
#define COVERED (sizeof covered / sizeof covered[0])

static char *read_all(const char *path)
{
    static char text[262144];
    FILE *f = fopen(path, "r");
    cr_assert_not_null(f, "%s: run from the top of the tree", path);
    const size_t size = fread(text, 1, sizeof text - 1, f);
    (void)fclose(f);
    text[size] = '\0';
    return text;
}

/* Returns whether `text` contains `name`, not followed by another identifier character. */
static bool names(const char *text, const char *name)
{
    const size_t size = strlen(name);
    for (const char *at = strstr(text, name); at != NULL; at = strstr(at + 1, name)) {
        if (at[size] != '_' && isalnum((unsigned char)at[size]) == 0) {
            return true;
        }
    }
    return false;
}

static const char *test_of(const struct policy_row *row)
{
    for (size_t i = 0; i < COVERED; i++) {
        if (covered[i].scope == row->scope && covered[i].number == row->number) {
            return covered[i].test;
        }
    }
    return NULL;
}

Test(policy_coverage, every_enforced_policy_has_a_test)
{
    size_t count = 0;
    const struct policy_row *rows = policy_rows(&count);
    for (size_t i = 0; i < count; i++) {
        const struct policy_row *row = &rows[i];
        const char *test = test_of(row);
        char path[64], marker[64], name[64];
        cr_expect_eq(row->supported, test != NULL, "policy %u, %s", row->number, row->name);
        if (test == NULL) {
            continue;
        }
        if (strchr(test, '/') != NULL) { /* a script must set the policy */
            (void)snprintf(marker, sizeof marker, "--policy %u=", row->number);
            cr_expect_not_null(strstr(read_all(test), marker), "%s lacks %s", test, marker);
            continue;
        }
        unit_source(test, path, sizeof path);
        (void)snprintf(marker, sizeof marker, "policy %s %u", row->scope == HSM ? "HSM" : "KEYRING",
                       row->number);
        (void)snprintf(name, sizeof name, "POLICY_%s", row->name);
        const char *text = read_all(path);
        cr_expect(names(text, marker) || names(text, name), "%s says nothing of %s", path, name);
    }
}

/* The generator of the page parses policy.def itself, so compare its result with the compiled
 * table, whose defaults come from policy_first. tests/lint/policy_page.py checks the rest. */
Test(policy_coverage, the_reference_has_every_policy_with_its_default)
{
    size_t count = 0, lines = 0;
    const struct policy_row *rows = policy_rows(&count);
    const char *text = read_all("docs/reference/policies.md");
    for (size_t i = 0; i < count; i++) {
        const struct policy_row *row = &rows[i];
        char line[256], range[32] = "";
        if (row->min != row->max) {
            (void)snprintf(range, sizeof range, "%u..%u|", row->min, row->max);
        }
        (void)snprintf(line, sizeof line, "\n|%u|`%s`|%u|%s", row->number,
                       row->scope == HSM ? row->name + 4 : row->name, policy_first(row), range);
        cr_expect_not_null(strcasestr(text, line),
                           "run tests/lint/policy_page.py --write; missing: %s", line);
    }
    for (const char *at = strstr(text, "\n|"); at != NULL; at = strstr(at + 1, "\n|")) {
        lines += isdigit((unsigned char)at[2]) != 0 ? 1 : 0;
    }
    cr_expect_eq(lines, count, "docs/reference/policies.md has rows that policy.def lacks");
}

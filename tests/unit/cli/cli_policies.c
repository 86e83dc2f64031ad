/* SPDX-License-Identifier: Apache-2.0 */
/* Tests policies on the command line: options, templates and the export format. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/policy/text.h"

TestSuite(cli_policies, .timeout = 60);

static char stderr_text[4096];

/* Parses the NULL-terminated --policy arguments `given`, with `values` as the --value argument. */
static enum err parse(enum policy_scope scope,
                      const char *const *given,
                      const char *values,
                      struct policy_changes *out)
{
    FILE *err = tmpfile();
    struct cli s = { .out = stdout, .err = err };
    s.options.value = values;
    for (; given[s.options.policy_count] != NULL; s.options.policy_count++) {
        s.options.policy[s.options.policy_count] = given[s.options.policy_count];
    }
    const enum err e = policy_text_options(&s, scope, out);
    rewind(err);
    stderr_text[fread(stderr_text, 1, sizeof(stderr_text) - 1, err)] = '\0';
    (void)fclose(err);
    return e;
}

Test(cli_policies, all_forms_of_the_policy_option_give_the_same_changes)
{
    static const char *const ways[][4] = { { "33=0", "37=1", "40=1", NULL },
                                           { "33=0,37=1,40=1", NULL },
                                           { "33,37,40", NULL },
                                           { "40=1", "33,37", NULL } };
    static const char *const values[] = { NULL, NULL, "0,1,1", "0,1" };
    for (unsigned i = 0; i < 4; i++) {
        struct policy_changes c;
        cr_assert_eq(parse(POLICY_OF_KEYRING, ways[i], values[i], &c), ERR_OK, "way %u: %s", i,
                     stderr_text);
        cr_assert_eq(c.count, 3);
        cr_expect(c.row[0].number == 33 && c.row[0].value == 0);
        cr_expect(c.row[1].number == 37 && c.row[1].value == 1);
        cr_expect(c.row[2].number == 40 && c.row[2].value == 1);
    }
}

Test(cli_policies, a_policy_can_be_given_by_name_within_its_scope)
{
    static const char *const names[] = { "raw_rsa=1", NULL }, *const so[] = { "so_reset=1", NULL };
    struct policy_changes c;
    cr_assert_eq(parse(POLICY_OF_KEYRING, names, NULL, &c), ERR_OK);
    cr_expect_eq(c.row[0].number, 18);
    cr_assert_eq(parse(POLICY_OF_HSM, so, NULL, &c), ERR_OK);
    cr_expect_eq(c.row[0].number, 15);
    cr_expect_eq(parse(POLICY_OF_KEYRING, so, NULL, &c), ERR_USAGE, "a name of the other scope");
}

Test(cli_policies, invalid_policy_options_get_specific_messages)
{
    static const struct {
        const char *given[3], *values, *words;
    } bad[] = {
        { { NULL }, NULL, "no policy given" },
        { { "33" }, NULL, "no value" },
        { { "33=" }, NULL, "not a number" },
        { { "33=-1" }, NULL, "not a number" },
        { { "33=99999999999" }, NULL, "not a number" },
        { { "64=1" }, NULL, "not a policy" },
        { { "noise=1" }, NULL, "not a policy" },
        { { "33=1", "33=0" }, NULL, "twice" },
        { { "33" }, "1,2", "more values" },
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct policy_changes c;
        cr_expect_eq(parse(POLICY_OF_KEYRING, bad[i].given, bad[i].values, &c), ERR_USAGE,
                     "row %zu", i);
        cr_expect_not_null(strstr(stderr_text, bad[i].words), "row %zu: %s", i, stderr_text);
    }
}

static enum err read_template(const char *text, enum policy_scope scope, struct policy_changes *out)
{
    char path[] = "/tmp/cli_policies.XXXXXX";
    FILE *err = tmpfile();
    struct cli s = { .out = stdout, .err = err };
    const int fd = mkstemp(path);
    cr_assert_geq(fd, 0);
    cr_assert_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    (void)close(fd);
    const enum err e = policy_text_template(&s, path, scope, out);
    (void)unlink(path);
    rewind(err);
    stderr_text[fread(stderr_text, 1, sizeof(stderr_text) - 1, err)] = '\0';
    (void)fclose(err);
    return e;
}

static bool has(const struct policy_changes *c, unsigned number, uint32_t value)
{
    for (unsigned i = 0; i < c->count; i++) {
        if (c->row[i].number == number) {
            return c->row[i].value == value;
        }
    }
    return false;
}

Test(cli_policies, exported_policies_read_back_as_a_template)
{
    struct policy_set hsm, keyring;
    struct policy_changes c;
    BUF_SCOPED text = { 0 };
    policy_set_initial(POLICY_OF_HSM, &hsm);
    policy_set_initial(POLICY_OF_KEYRING, &keyring);
    hsm.value[POLICY_HSM_KEYRINGS] = 7;
    keyring.value[POLICY_RAW_RSA] = 1;
    cr_assert_eq(policy_text_export(&hsm, &keyring, &text), ERR_OK);
    cr_assert_eq(buf_append(&text, bytes_of("", 1), 65536), ERR_OK);
    cr_expect_not_null(strstr((char *)text.data, "\n33 = 7  # keyrings\n"));
    cr_assert_eq(read_template((char *)text.data, POLICY_OF_HSM, &c), ERR_OK, "%s", stderr_text);
    cr_expect(has(&c, POLICY_HSM_KEYRINGS, 7));
    cr_expect(has(&c, POLICY_HSM_NON_FIPS, 1), "initial values too");
    cr_assert_eq(read_template((char *)text.data, POLICY_OF_KEYRING, &c), ERR_OK, "%s",
                 stderr_text);
    cr_expect(has(&c, POLICY_RAW_RSA, 1));
    cr_expect_not(has(&c, POLICY_NO_BLINDING, 0), "what cannot be set is left out");
}

Test(cli_policies, every_invalid_template_line_is_reported)
{
    struct policy_changes c;
    const char *text = "# all wrong but one\n"
                       "[hsm]\n"
                       "33 = 0\n"
                       "56 = 1  # own curves\n"
                       "16 = 1\n"
                       "[keyring]\n"
                       "raw_rsa = 2\n"
                       "noise = 1\n"
                       "18\n"
                       "[other]\n";
    static const char *const lines[] = { ":3: 33 = 0: the allowed range is 1..35000",
                                         ":4: 56 = 1: not supported",
                                         ":7: raw_rsa = 2: the allowed range is 0..1",
                                         ":8: ",
                                         ":9: ",
                                         ":10: [other]",
                                         "6 lines are invalid" };
    cr_expect_eq(read_template(text, POLICY_OF_HSM, &c), ERR_POLICY);
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        cr_expect_not_null(strstr(stderr_text, lines[i]), "%s is missing in: %s", lines[i],
                           stderr_text);
    }
    cr_expect_eq(read_template("33 = 1\n", POLICY_OF_HSM, &c), ERR_POLICY, "before any section");
    cr_expect_eq(read_template("[hsm]\n33 = 1\n33 = 2\n", POLICY_OF_HSM, &c), ERR_POLICY, "twice");
    cr_expect_eq(read_template("[hsm]\n33 = 1\n", POLICY_OF_HSM, &c), ERR_OK);
}

Test(cli_policies, a_template_saved_on_windows_is_accepted)
{
    struct policy_changes c;
    cr_assert_eq(read_template("\xef\xbb\xbf[Keyring]\r\nRaw_RSA = \"1\"\r\n33\xc2\xa0= 0",
                               POLICY_OF_KEYRING, &c),
                 ERR_OK, "%s", stderr_text);
    cr_expect_eq(c.count, 2);
    cr_expect(has(&c, POLICY_RAW_RSA, 1));
}

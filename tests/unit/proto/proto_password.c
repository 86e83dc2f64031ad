/* SPDX-License-Identifier: Apache-2.0 */
/* Tests password text as files and applications supply it. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/password.h"

TestSuite(proto_password, .timeout = 60);

#define GIVEN(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

Test(proto_password, normalization_strips_line_endings_and_boms_and_decodes_utf16)
{
    static const struct {
        struct bytes given;
        const char *text;
    } rows[] = {
        { GIVEN("secret word"), "secret word" },
        { GIVEN("secret\n"), "secret" },
        { GIVEN("secret\r\n"), "secret" },
        { GIVEN("secret\r\n\r\n"), "secret" },
        { GIVEN("\xef\xbb\xbfsecret\r\n"), "secret" },
        { GIVEN("secret "), "secret " },
        { GIVEN("\xff\xfes\0e\0c\0\r\0\n\0"), "sec" },
        { GIVEN("\xfe\xff\0s\0\xe4\0\n"), "s\xc3\xa4" },
        { GIVEN("\xff\xfe\x3d\xd8\x00\xde\x0a\x00"), "\xf0\x9f\x98\x80" },
        { GIVEN("\xff\xfe\x3d\xd8s\0"), "" },
        { GIVEN("\xff\xfes\0e"), "" },
        { GIVEN("\r\n"), "" },
        { GIVEN(""), "" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint8_t out[LIMIT_PASSWORD];
        const size_t size = password_text(rows[i].given, out);
        cr_expect_eq(size, strlen(rows[i].text), "row %zu: %zu", i, size);
        cr_expect_eq(memcmp(out, rows[i].text, size), 0, "row %zu", i);
    }
}

Test(proto_password, normalizing_an_overlong_password_yields_nothing)
{
    uint8_t given[2 * LIMIT_PASSWORD + 4], out[LIMIT_PASSWORD];
    memset(given, 'x', sizeof given);
    cr_expect_eq(password_text(bytes_of(given, LIMIT_PASSWORD), out), LIMIT_PASSWORD);
    cr_expect_eq(password_text(bytes_of(given, LIMIT_PASSWORD + 1), out), 0);
    memcpy(given, "\xff\xfe", 2);
    cr_expect_eq(password_text(bytes_of(given, 2 + 2 * 85), out), 3 * 85, "each is three bytes");
    cr_expect_eq(password_text(bytes_of(given, 2 + 2 * 86), out), 0);
}

Test(proto_password, a_new_password_must_not_contain_invisible_characters)
{
    static const struct bytes bad[] = {
        GIVEN("sec\ret"),
        GIVEN("sec\tret"),
        GIVEN("\x1bsecret"),
        GIVEN("secret\x7f"),
        GIVEN("sec\xc2\x85ret"),
        GIVEN("sec\xe2\x80\x8bret"),
        GIVEN("sec\xef\xbb\xbfret"),
        GIVEN("sec\0ret"),
    };
    static const struct bytes good[] = { GIVEN("secret word"), GIVEN("gr\xc3\xbc\xc3\x9f"),
                                         GIVEN("\xe2\x82\xac\xf0\x9f\x98\x80"), GIVEN("\xff\xc2") };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        cr_expect_eq(password_check(bad[i]), ERR_REFUSED, "%zu", i);
    }
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        cr_expect_eq(password_check(good[i]), ERR_OK, "%zu", i);
    }
}

static void expect_forms(struct bytes given, unsigned count, const struct bytes *form)
{
    PASSWORD_FORMS_SCOPED f;
    password_forms(given, &f);
    cr_assert_eq(f.count, count);
    for (unsigned i = 0; i < count; i++) {
        cr_expect(bytes_equal(f.form[i], form[i]), "form %u", i);
    }
}

Test(proto_password, candidate_forms_are_the_normalized_raw_and_legacy_passwords)
{
    static const struct bytes plain[] = { GIVEN("secret") };
    static const struct bytes line[] = { GIVEN("secret"), GIVEN("secret\n") };
    static const struct bytes both[] = { GIVEN("secret"), GIVEN("secret\r\n"), GIVEN("secret\r") };
    expect_forms(plain[0], 1, plain);
    expect_forms(line[1], 2, line);
    expect_forms(both[1], 3, both);
    expect_forms(bytes_of("", 0), 0, NULL);
}

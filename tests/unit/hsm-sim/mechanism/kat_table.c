/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that every mechanism has known-answer tests, that docs/reference/mechanisms.md matches the
 * table, and that lookup by number finds the right row. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/pkcs11/p11.h"
#include "hsm-sim/core/mechanism/mechanism.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/unit_source.h"

TestSuite(kat_table, .timeout = 30);

static const struct known {
    uint64_t mechanism;
    const char *source, *suite, *test;
} known[] = {
#define KNOWN(mechanism, source, suite, test) { mechanism, #source, #suite, #test },
#include "tests/vectors/known_answers.def"
#undef KNOWN
};
#define COUNT (sizeof known / sizeof known[0])

/* Returns a file's text, which the caller frees. `path` is relative to the repository root. */
static char *text_of(const char *path)
{
    FILE *f = fopen(path, "r");
    char *text = calloc(1, 1 << 20);
    cr_assert(f != NULL && text != NULL, "%s", path);
    cr_assert_lt(fread(text, 1, (1 << 20) - 1, f), (1 << 20) - 1);
    (void)fclose(f);
    return text;
}

Test(kat_table, every_mechanism_has_a_known_answer_test)
{
    size_t count = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    for (size_t i = 0; i < count; i++) {
        unsigned found = 0;
        for (size_t k = 0; k < COUNT; k++) {
            found += known[k].mechanism == rows[i].number;
        }
        cr_expect_gt(found, 0, "%s has no known answer", rows[i].name);
    }
}

Test(kat_table, every_digest_has_a_known_answer_test)
{
    unsigned rows = 0;
    for (size_t k = 0; k < COUNT; k++) {
        enum digest_kind kind;
        rows += p11_mechanism_digest(known[k].mechanism, &kind);
    }
    cr_expect_eq(rows, DIGEST_KINDS);
}

Test(kat_table, every_test_listed_in_known_answers_def_exists)
{
    for (size_t k = 0; k < COUNT; k++) {
        char path[128], line[128];
        unit_source(known[k].suite, path, sizeof path);
        (void)snprintf(line, sizeof line, "\nTest(%s, %s)", known[k].suite, known[k].test);
        char *text = text_of(path);
        cr_expect_not_null(strstr(text, line), "%s", line + 1);
        free(text);
        enum digest_kind kind;
        cr_expect(mechanism_find(known[k].mechanism) != NULL ||
                      p11_mechanism_digest(known[k].mechanism, &kind),
                  "row %zu: no such mechanism", k);
    }
}

Test(kat_table, lookup_by_mechanism_number_finds_the_right_row)
{
    size_t count = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    for (size_t i = 0; i < count; i++) {
        const struct mech_row *row = mech_find(rows[i].number);
        cr_expect_eq(mechanism_find(rows[i].number), &rows[i]);
        cr_expect_eq(row == NULL, rows[i].needed != 0, "%s: keys are made, or used", rows[i].name);
        cr_expect(row == NULL || row->number == rows[i].number, "%s", rows[i].name);
    }
    cr_expect_null(mechanism_find(CKM_RSA_PKCS | UINT64_C(1) << 32));
}

/* A wrapping key's sealed mechanism list is built in table order (hsm-sim/core/object/bounds.c). */
Test(kat_table, wrapping_mechanisms_are_listed_in_ascending_order)
{
    size_t count = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    uint64_t last[2] = { 0 }; /* the previous RSA and AES mechanism numbers */
    for (size_t i = 0; i < count; i++) {
        uint64_t *before = &last[rows[i].key_type[0] == CKK_RSA ? 0 : 1];
        if ((rows[i].flags & CKF_WRAP) != 0) {
            cr_expect_gt(rows[i].number, *before, "%s", rows[i].name);
            *before = rows[i].number;
        }
    }
    cr_expect(last[0] != 0 && last[1] != 0);
}

/* -- FIPS ------------------------------------------------------------------------------------- */

Test(kat_table, fips_approved_operations_are_a_subset_of_the_supported_ones)
{
    size_t count = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    for (size_t i = 0; i < count; i++) {
        cr_expect_eq(rows[i].approved & ~rows[i].flags, 0, "%s", rows[i].name);
    }
}

Test(kat_table, fips_approval_depends_on_operation_curve_and_key_size)
{
    static const struct {
        uint64_t mechanism;
        uint32_t flag;
        unsigned type, bits;
        bool want;
    } rows[] = {
        { CKM_RSA_PKCS, CKF_SIGN, SEAL_KEY_RSA, 2048, true },
        { CKM_RSA_PKCS, CKF_DECRYPT, SEAL_KEY_RSA, 2048, false },
        { CKM_RSA_PKCS, CKF_ENCRYPT, SEAL_KEY_RSA, 2048, false },
        { CKM_RSA_PKCS, CKF_VERIFY, SEAL_KEY_RSA, 1024, false },
        { CKM_RSA_X_509, CKF_SIGN, SEAL_KEY_RSA, 4096, false },
        { CKM_RSA_PKCS_OAEP, CKF_DECRYPT, SEAL_KEY_RSA, 2048, true },
        { CKM_SHA1_RSA_PKCS, CKF_VERIFY, SEAL_KEY_RSA, 2048, true },
        { CKM_ECDSA_SHA256, CKF_SIGN, SEAL_KEY_EC, SEAL_CURVE_P256, true },
        { CKM_ECDSA_SHA256, CKF_SIGN, SEAL_KEY_EC, SEAL_CURVE_SECP256K1, false },
        { CKM_ECDSA_SHA256, CKF_VERIFY, SEAL_KEY_EC, SEAL_CURVE_BRAINPOOL512, false },
        { CKM_ECDH1_DERIVE, CKF_DERIVE, SEAL_KEY_EC, SEAL_CURVE_P521, true },
        { CKM_ECDH1_DERIVE, CKF_DERIVE, SEAL_KEY_MONTGOMERY, SEAL_CURVE_X25519, false },
        { CKM_EDDSA, CKF_SIGN, SEAL_KEY_EDWARDS, SEAL_CURVE_ED448, true },
        { CKM_AES_GCM, CKF_ENCRYPT, SEAL_KEY_AES, 128, true },
        { CKM_AES_KEY_WRAP, CKF_WRAP, SEAL_KEY_AES, 256, true },
        { CKM_AES_KEY_WRAP, CKF_ENCRYPT, SEAL_KEY_AES, 256, false },
        { CKM_SHA256_HMAC, CKF_SIGN, SEAL_KEY_GENERIC, 128, true },
        { CKM_SHA256_HMAC, CKF_SIGN, SEAL_KEY_GENERIC, 64, false },
        { 0x80000001, CKF_SIGN, SEAL_KEY_RSA, 2048, false },
    };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        cr_expect_eq(mech_approved(rows[i].mechanism, rows[i].flag, rows[i].type, rows[i].bits),
                     rows[i].want, "row %u", i);
    }
}

/* the reference page */

static const struct {
    uint32_t flag;
    const char *name;
} flag_names[] = {
    { CKF_SIGN, "sign" },
    { CKF_VERIFY, "verify" },
    { CKF_ENCRYPT, "encrypt" },
    { CKF_DECRYPT, "decrypt" },
    { CKF_WRAP, "wrap" },
    { CKF_UNWRAP, "unwrap" },
    { CKF_DERIVE, "derive" },
    { CKF_ENCAPSULATE, "encapsulate" },
    { CKF_DECAPSULATE, "decapsulate" },
    { CKF_GENERATE, "generate" },
    { CKF_GENERATE_KEY_PAIR, "generate pair" },
};

static void flags_text(uint32_t flags, char *out, size_t size)
{
    out[0] = '\0';
    for (unsigned i = 0; i < sizeof flag_names / sizeof flag_names[0]; i++) {
        if ((flags & flag_names[i].flag) != 0) {
            (void)snprintf(out + strlen(out), size - strlen(out), "%s%s",
                           out[0] == '\0' ? "" : ", ", flag_names[i].name);
        }
    }
}

static void sources_text(uint64_t mechanism, char *out, size_t size)
{
    out[0] = '\0';
    for (size_t k = 0; k < COUNT; k++) {
        if (known[k].mechanism == mechanism && strstr(out, known[k].source) == NULL) {
            (void)snprintf(out + strlen(out), size - strlen(out), "%s%s",
                           out[0] == '\0' ? "" : ", ", known[k].source);
        }
    }
}

/* Mechanisms with the same columns share a row of the page: "|NAME, NAME|columns". */
static bool has_row(const char *text, const char *name, const char *columns)
{
    for (const char *at = strstr(text, name); at != NULL; at = strstr(at + 1, name)) {
        const char *next = at + strlen(name), *rest = next + strcspn(next, "|\n");
        if ((*next == ',' || *next == '|') && strncmp(rest, columns, strlen(columns)) == 0) {
            return true;
        }
    }
    return false;
}

Test(kat_table, the_mechanisms_page_matches_the_mechanism_table)
{
    size_t count = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    char *text = text_of("docs/reference/mechanisms.md");
    for (size_t i = 0; i < count; i++) {
        char flags[128], fips[128], sources[64], columns[512];
        flags_text(rows[i].flags, flags, sizeof flags);
        flags_text(rows[i].approved, fips, sizeof fips);
        sources_text(rows[i].number, sources, sizeof sources);
        (void)snprintf(columns, sizeof columns, "|%llu to %llu|%s|%s|%s|\n",
                       (unsigned long long)rows[i].minimum, (unsigned long long)rows[i].maximum,
                       flags,
                       fips[0] == '\0'                     ? "nothing"
                       : rows[i].approved == rows[i].flags ? "all"
                                                           : fips,
                       sources);
        cr_expect(has_row(text, rows[i].name, columns),
                  "docs/reference/mechanisms.md lacks the row |%s%s", rows[i].name, columns);
    }
    free(text);
}

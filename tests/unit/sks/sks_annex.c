/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a record's annex: editing, and known answers from tests/vectors/annex.py. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/approval.h"
#include "sks/record.h"

static const uint8_t zeros[LIMIT_ANNEX];
static const struct smk_opener opener = { .count = 1 };
static struct record r = {
    .kind = BLOB_CLUSTER_RECORD, .version = 1, .epoch = 1, .state = RECORD_ACTIVE
};
static uint8_t sealed[LIMIT_RECORD];
static size_t size;

Test(sks_annex, records_with_an_annex_match_the_known_answers, .timeout = 60)
{
    static const struct {
        enum err error;
        const char *hex;
    } cases[] = {
#define CASE(error, hex) { ERR_##error, hex },
#include "tests/vectors/annex.def"
    };
    const struct approval_rule rule = { .target.operation = APPROVAL_INVITE,
                                        .need = 1,
                                        .count = 1,
                                        .life_s = 3600,
                                        .version = 7,
                                        .approver = { { { 9 }, "alice" } } };
    uint8_t encoded[LIMIT_APPROVAL_RULE];
    char hex[1024];
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(annex_put(&r.annex, ANNEX_APPROVAL,
                           bytes_of(encoded, approval_rule_encode(&rule, encoded))),
                 ERR_OK);
    cr_assert_eq(annex_put(&r.annex, ANNEX_DOMAINS, bytes_of_text("first")), ERR_OK);
    cr_assert_eq(record_seal_with(&r, &opener, zeros, sealed, &size), ERR_OK);
    cr_assert_str_eq(hex_from(bytes_of(sealed, size), hex), cases[0].hex);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        size = strlen(cases[i].hex) / 2;
        cr_assert_eq(hex_to(cases[i].hex, sealed, size), ERR_OK);
        cr_expect_eq(record_open(bytes_of(sealed, size), BLOB_CLUSTER_RECORD, zeros, &opener, &r),
                     cases[i].error, "case %zu", i);
    }
}

Test(sks_annex, a_full_annex_keeps_its_sections_and_an_empty_one_is_format_1, .timeout = 60)
{
    const size_t rest = LIMIT_ANNEX - LIMIT_ANNEX_SECTION - 2 * ANNEX_HEAD;
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(annex_put(&r.annex, ANNEX_STC, bytes_of(zeros, LIMIT_ANNEX_SECTION + 1)),
                 ERR_FULL);
    cr_assert_eq(annex_put(&r.annex, ANNEX_STC, bytes_of(zeros, LIMIT_ANNEX_SECTION)), ERR_OK);
    cr_assert_eq(annex_put(&r.annex, ANNEX_DOMAINS, bytes_of(zeros, rest)), ERR_OK);
    cr_assert_eq(annex_put(&r.annex, ANNEX_DOMAINS, bytes_of(zeros, rest + 1)), ERR_FULL);
    cr_assert_eq(record_seal(&r, &opener, sealed, &size), ERR_OK);
    cr_assert_eq(record_open(bytes_of(sealed, size), BLOB_CLUSTER_RECORD, zeros, &opener, &r),
                 ERR_OK);
    cr_assert_eq(annex_get(&r.annex, ANNEX_DOMAINS).size, rest);
    annex_remove(&r.annex, ANNEX_DOMAINS);
    cr_assert_eq(annex_types(&r.annex), ANNEX_BIT(ANNEX_STC));
    annex_remove(&r.annex, ANNEX_STC);
    cr_assert_eq(record_seal(&r, &opener, sealed, &size), ERR_OK);
    cr_assert_eq(sealed[2], BLOB_FORMAT);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that the two vocabularies of proto/table/key_type.def name the same types. */
#include <criterion/criterion.h>

#include "cli/key/type.h"
#include "proto/key/key_type.h"

Test(key_types, both_names_of_a_row_lead_to_it)
{
    size_t count = 0;
    const struct key_type_row *rows = key_type_rows(&count);
    for (const struct key_type_row *t = rows; t < rows + count; t++) {
        struct key_shape shape;
        cr_assert(key_type_parse(t->plain_name, &shape), "%s", t->plain_name);
        cr_expect_eq(shape.size, t->size, "%s", t->plain_name);
        cr_expect_eq(key_type_find(shape.key_type, shape.size), t, "%s", t->plain_name);
        cr_expect_eq(key_type_named(t->name), t, "%s", t->name);
        cr_expect_not_null(key_family_find(t->key_type), "%s", t->name);
    }
    cr_expect_not_null(key_type_named(KEY_TYPE_DEFAULT_NAMED));
}

Test(key_types, uses_follow_from_the_family)
{
    const struct key_type_row *rsa = key_type_named("rsa-2048"), *hmac = key_type_named("hmac");
    const struct key_type_row *ec = key_type_named("ed25519"),
                              *aes = key_type_named("aes128-gcm96");
    cr_expect(key_type_is_pair(rsa) && key_type_encrypts(rsa));
    cr_expect(key_type_is_pair(ec) && !key_type_encrypts(ec));
    cr_expect(!key_type_is_pair(aes) && key_type_encrypts(aes));
    cr_expect(!key_type_is_pair(hmac) && !key_type_encrypts(hmac));
}

Test(key_types, a_plain_type_may_have_no_named_form)
{
    struct key_shape shape;
    cr_assert(key_type_parse("rsa:8192", &shape));
    cr_expect_null(key_type_find(shape.key_type, shape.size));
    cr_assert(key_type_parse("HMAC-512", &shape));
    cr_expect_str_eq(key_type_find(shape.key_type, shape.size)->name, "hmac");
    cr_expect_not(key_type_parse("des:56", &shape));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the error table: texts, names, classes, and decoding of error numbers from the wire. */
#include <criterion/criterion.h>

#include "base/err.h"

Test(err, every_number_has_a_name_and_a_text, .timeout = 20)
{
    static const unsigned numbers[] = {
#define X(number, name, class_name, failover, text) number,
        ERR_TABLE(X)
#undef X
    };
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        const enum err e = (enum err)numbers[i];
        cr_assert_lt(numbers[i], ERR_COUNT);
        cr_expect_str_neq(err_name(e), "UNKNOWN");
        cr_expect_str_neq(err_text(e), "unknown error");
        cr_expect_eq(err_from_wire(numbers[i]), e);
    }
}

Test(err, an_unassigned_number_decodes_as_a_protocol_error, .timeout = 20)
{
    cr_expect_eq(err_from_wire(ERR_COUNT - 1), ERR_PROTOCOL);
    cr_expect_str_eq(err_name((enum err)(ERR_COUNT - 1)), "UNKNOWN");
}

Test(err, an_out_of_range_number_decodes_as_a_protocol_error, .timeout = 20)
{
    cr_expect_eq(err_from_wire(ERR_COUNT), ERR_PROTOCOL);
    cr_expect_eq(err_from_wire(0xffffffffu), ERR_PROTOCOL);
    cr_expect_str_eq(err_text((enum err)4711), "unknown error");
    cr_expect_str_eq(err_name((enum err)4711), "UNKNOWN");
    cr_expect_eq(err_class_of((enum err)4711), ERR_CLASS_CALLER);
}

/* The security log relies on err_is_refusal to select the errors that it records. */
Test(err, denials_count_as_refusals_and_other_failures_do_not, .timeout = 20)
{
    static const enum err refusals[] = { ERR_REFUSED,       ERR_WRAPPED_KEY,   ERR_THROTTLED,
                                         ERR_NOT_WRAPPABLE, ERR_UNEXTRACTABLE, ERR_KEY_SIZE,
                                         ERR_PROHIBITED,    ERR_KEY_AUTH,      ERR_MECHANISM,
                                         ERR_ATTRIBUTE,     ERR_LOGIN_REQUIRED };
    static const enum err other[] = { ERR_OK,     ERR_SIGNATURE_INVALID, ERR_BUSY,
                                      ERR_SEALED, ERR_NO_QUORUM,         ERR_CORRUPT };
    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        cr_expect(err_is_refusal(refusals[i]), "%s", err_name(refusals[i]));
    }
    for (size_t i = 0; i < sizeof other / sizeof other[0]; i++) {
        cr_expect_not(err_is_refusal(other[i]), "%s", err_name(other[i]));
    }
}

Test(err, error_numbers_and_classes_are_stable, .timeout = 20)
{
    cr_expect_eq(ERR_OK, 0);
    cr_expect_eq(ERR_WRONG_STATE, 53);
    cr_expect_eq(ERR_INCARNATION, 60);
    cr_expect_str_eq(err_name(ERR_NOTFOUND), "NOTFOUND");
    cr_expect_eq(err_class_of(ERR_CORRUPT), ERR_CLASS_FATAL);
    cr_expect_eq(err_class_of(ERR_NOT_LEADER), ERR_CLASS_RETRY);
    cr_expect_eq(err_class_of(ERR_TICKET_EXPIRED), ERR_CLASS_LOGIN);
}

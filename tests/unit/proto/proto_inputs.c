/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the format of a combined request's inputs and results. */
#include <criterion/criterion.h>

#include "proto/inputs.h"

static struct input in[LIMIT_INPUTS];
static struct input_results results;
static uint8_t list[2 * LIMIT_INPUT_BYTES];

TestSuite(proto_inputs, .timeout = 60);

Test(proto_inputs, inputs_have_a_fixed_format_and_an_exact_size)
{
    static const char wire[] = "\1\0\2\0\3\0pddsss\0\0\0\0\0\0";
    const size_t size = sizeof wire - 1;
    const struct input first = { bytes_of_text("p"), bytes_of_text("dd"), bytes_of_text("sss") };
    input_encode(&first, list);
    cr_assert_arr_eq(list, wire, size);
    cr_assert_eq(inputs_decode(bytes_of(list, size), 2, in), ERR_OK);
    cr_expect(bytes_equal(in[0].parameter, first.parameter) &&
              bytes_equal(in[0].data, first.data) && bytes_equal(in[0].signature, first.signature));
    cr_expect_eq(input_size(&in[1]), INPUT_HEAD);
    for (size_t n = 0; n <= size + INPUT_HEAD; n++) {
        cr_expect_eq(inputs_decode(bytes_of(list, n), 2, in), n == size ? ERR_OK : ERR_MALFORMED);
    }
}

Test(proto_inputs, inputs_are_limited_in_count_and_size)
{
    for (size_t n = 0; n <= LIMIT_INPUTS + 1; n++) {
        cr_expect_eq(inputs_decode(bytes_of(list, n * INPUT_HEAD), n, in),
                     n > 0 && n <= LIMIT_INPUTS ? ERR_OK : ERR_MALFORMED);
    }
    cr_expect_eq(inputs_decode(bytes_of(list, INPUT_HEAD), (UINT64_C(1) << 32) + 1, in),
                 ERR_MALFORMED);
    put_u16(list + 2, LIMIT_INPUT_BYTES - INPUT_HEAD);
    cr_expect_eq(inputs_decode(bytes_of(list, LIMIT_INPUT_BYTES), 1, in), ERR_OK);
    put_u16(list, 1);
    cr_expect_eq(inputs_decode(bytes_of(list, LIMIT_INPUT_BYTES + 1), 1, in), ERR_MALFORMED);
}

Test(proto_inputs, results_have_a_fixed_format_and_may_be_a_prefix)
{
    static const uint8_t wire[] = { 9, 0, 0, 2, 0, 'o', 'k', ERR_POLICY, 0, 8,
                                    0, 7, 0, 0, 0, 0,   0,   0,          0 };
    const struct input_result good = { .data = bytes_of_text("ok") },
                              bad = { .error = ERR_POLICY, .denial = 7 };
    list[0] = 9;
    bytes_copy(list + 1 + INPUT_RESULT_HEAD, good.data);
    const size_t one = 1 + input_result_encode(&good, list + 1);
    cr_assert_eq(one + input_result_encode(&bad, list + one), sizeof wire);
    cr_assert_arr_eq(list, wire, sizeof wire);
    cr_assert_eq(input_results_decode(bytes_of(wire, sizeof wire), 3, &results), ERR_OK);
    cr_expect(results.count == 2 && results.limit == 9);
    cr_expect(results.of[0].error == ERR_OK && bytes_equal(results.of[0].data, good.data));
    cr_expect(results.of[1].error == ERR_POLICY && results.of[1].denial == 7 &&
              results.of[1].data.size == 0);
    for (size_t n = 0; n <= sizeof wire + INPUT_RESULT_HEAD; n++) {
        cr_expect_eq(input_results_decode(bytes_of(list, n), 2, &results),
                     n == one || n == sizeof wire ? ERR_OK : ERR_PROTOCOL, "%zu bytes", n);
    }
}

Test(proto_inputs, invalid_results_are_refused)
{
    const struct bytes one = bytes_of(list, 1 + INPUT_RESULT_HEAD);
    const struct bytes too_many = bytes_of(list, 1 + (LIMIT_INPUTS + 1) * INPUT_RESULT_HEAD);
    cr_expect_eq(input_results_decode(one, 1, &results), ERR_PROTOCOL, "a limit of zero");
    list[0] = 1;
    cr_expect_eq(input_results_decode(one, 1, &results), ERR_OK);
    cr_expect_eq(input_results_decode(too_many, LIMIT_INPUTS + 1, &results), ERR_PROTOCOL);
    put_u16(list + 1, ERR_POLICY);
    cr_expect_eq(input_results_decode(one, 1, &results), ERR_PROTOCOL,
                 "an error without its denial");
}

Test(proto_inputs, the_space_holds_the_ciphertexts_of_any_request)
{
    bool fits = true;
    for (unsigned count = 1; count <= LIMIT_INPUTS; count++) {
        const size_t added = 1 + count * (LIMIT_DATA_ADDED + INPUT_RESULT_HEAD - INPUT_HEAD);
        for (size_t size = 0; size <= LIMIT_INPUTS_BYTES; size++) {
            fits = fits && size + added <= input_results_space(size, count);
        }
    }
    cr_expect(fits);
}

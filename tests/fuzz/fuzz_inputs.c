/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the parsers of a combined request's inputs, keys and results. The first byte is the count.
 * Whatever a parser accepts must keep its limits and account for every byte. */
#include "proto/inputs.h"
#include "tests/fuzz/fuzz.h"

static void check_inputs(struct bytes list, unsigned count)
{
    struct input in[LIMIT_INPUTS];
    struct fuzz_input rest = fuzz_open(list.data, list.size);
    uint8_t again[LIMIT_INPUT_BYTES];
    if (inputs_decode(list, count, in) != ERR_OK) {
        return;
    }
    fuzz_must(count > 0 && count <= LIMIT_INPUTS, "the count is within its limit");
    for (unsigned i = 0; i < count; i++) {
        const size_t size = input_size(&in[i]);
        fuzz_must(size <= sizeof again, "an input is within its limit");
        input_encode(&in[i], again);
        fuzz_must(bytes_equal(bytes_of(again, size), fuzz_bytes(&rest, size)),
                  "an input has one encoding");
    }
    fuzz_must(rest.left == 0, "nothing follows the inputs");
}

static void check_keys(struct bytes list, unsigned count)
{
    struct bytes key[LIMIT_INPUTS];
    size_t at = 0;
    if (input_keys_decode(list, count, key) != ERR_OK) {
        return;
    }
    for (unsigned i = 0; i < count; i++) {
        const bool repeats = get_u16(list.data + at) == INPUT_SAME_KEY;
        at += INPUT_KEY_HEAD;
        if (repeats) {
            fuzz_must(i > 0 && key[i].data == key[i - 1].data && key[i].size == key[i - 1].size,
                      "a repeated key is the one before it");
        } else {
            fuzz_must(key[i].size == 0 || key[i].data == list.data + at, "a key follows its size");
            at += key[i].size;
        }
    }
    fuzz_must(at == list.size, "the keys fill the list");
}

static void check_results(struct bytes list, unsigned count)
{
    struct input_results results;
    size_t at = 1;
    if (input_results_decode(list, count, &results) != ERR_OK) {
        return;
    }
    fuzz_must(results.count > 0 && results.count <= count && results.limit > 0,
              "the results answer a prefix of the inputs");
    for (unsigned i = 0; i < results.count; i++) {
        const struct input_result *r = &results.of[i];
        at += INPUT_RESULT_HEAD;
        if (r->error == ERR_OK) {
            fuzz_must(r->data.size == 0 || r->data.data == list.data + at, "data follows its head");
            at += r->data.size;
        } else {
            fuzz_must(r->error < ERR_COUNT && r->data.size == 0, "a known error, without data");
            at += INPUT_DENIAL;
        }
    }
    fuzz_must(at == list.size, "the results fill the list");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    const unsigned count = fuzz_u8(&in);
    const struct bytes list = fuzz_rest(&in);
    check_inputs(list, count);
    check_keys(list, count);
    check_results(list, count);
    return 0;
}

static void seed_lists(uint8_t count, const char *inputs_name, const char *results_name)
{
    const struct input in = { bytes_of_text("iv"), bytes_of_text("data"), bytes_of_text("mac") };
    uint8_t inputs[LIMIT_INPUT_BYTES] = { count }, results[LIMIT_INPUT_BYTES] = { count, count };
    size_t size = 2;
    for (unsigned i = 0; i < count; i++) {
        const struct input_result r = { i % 2 == 0 ? ERR_OK : ERR_POLICY, in.data, i };
        input_encode(&in, inputs + 1 + i * input_size(&in));
        size += input_result_encode(&r, results + size);
    }
    fuzz_seed(inputs_name, bytes_of(inputs, 1 + count * input_size(&in)));
    fuzz_seed(results_name, bytes_of(results, size));
}

void fuzz_seeds(void)
{
    static const uint8_t keys[] = { 3, 2, 0, 'i', 'd', 0xff, 0xff, 0, 0 };
    fuzz_seed("three-keys", bytes_of(keys, sizeof keys));
    seed_lists(2, "two-inputs", "two-results");
    seed_lists(LIMIT_INPUTS, "most-inputs", "most-results");
}

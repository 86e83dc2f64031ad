/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the byte reader and the parsers of numbers, durations and settings. */
#include <errno.h>
#include <stdlib.h>

#include "base/codec.h"
#include "base/parse.h"
#include "tests/fuzz/fuzz.h"

void fuzz_seeds(void)
{
    fuzz_seed("number", bytes_of_text("18446744073709551615"));
    fuzz_seed("duration", bytes_of_text("90d"));
    fuzz_seed("setting", bytes_of_text("key = value"));
    fuzz_seed("fields", bytes_of("\0\1\0\0\0a\1\0\0\0\1b\2abc\0", 17));
}

static void check_reader(struct bytes input)
{
    struct byte_reader r = reader_of(input);
    char label[5];
    while (!r.bad) {
        switch (read_u8(&r) % 5) {
            case 0: fuzz_must(read_string(&r, 16).size <= 16, "a string is bounded"); break;
            case 1: (void)bytes_all_zero(read_be_string(&r)); break;
            case 2: read_label(&r, label, sizeof label - 1); break;
            case 3: read_zeros(&r, 2); break;
            default: (void)read_u64(&r); break;
        }
        fuzz_must(r.left <= input.size && (size_t)(r.at - input.data) == input.size - r.left,
                  "the reader stays in its input");
    }
    fuzz_must(read_u8(&r) == 0 && !reader_done(&r), "an error is sticky");
}

static void check_text(char *text)
{
    uint64_t n = 0, seconds = 0;
    char *key = NULL, *value = NULL;
    errno = 0;
    const uint64_t expected = strtoull(text, NULL, 10);
    const bool valid = errno == 0 && text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
    fuzz_must(decimal_parse(text, UINT64_MAX, &n) == valid && (!valid || n == expected),
              "decimals agree with strtoull");
    fuzz_must(decimal_or(text, 7, 0) <= 7 && decimal_lenient_or(text, 7, 0) <= 7,
              "a number is bounded");
    const bool is_duration = duration_parse(text, &seconds);
    if (duration_parse_simple(text, "smhd", &n) && n <= UINT32_MAX) {
        fuzz_must(is_duration && n == seconds, "both duration syntaxes agree");
    }
    fuzz_must(!setting_split(text, &key, &value) || strchr(key, '=') == NULL,
              "a key has no equals sign");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[128] = "";
    memcpy(text, data, size < sizeof text ? size : sizeof text - 1);
    check_reader(bytes_of(data, size));
    check_text(text);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the search for the signed parts of certificates and similar structures. */
#include "base/crypt/x509_signed.h"
#include "tests/fuzz/fuzz.h"

static bool is_within(struct bytes part, struct bytes all)
{
    return part.size == 0 ||
           (part.data >= all.data && part.data + part.size <= all.data + all.size);
}

static enum err on_found(void *arg, const struct x509_signed *found)
{
    const struct bytes *input = arg;
    fuzz_must(found->kind != NULL && is_within(found->body, *input) &&
                  is_within(found->signature, *input) && is_within(found->serial, found->body),
              "every part lies within the input");
    return ERR_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    const enum err e = x509_signed_each(input, on_found, &input);
    fuzz_must(e == ERR_OK || e == ERR_MALFORMED, "only the encoding can be refused");
    return 0;
}

void fuzz_seeds(void)
{
    static const uint8_t nested[] = { 0x30, 22, 4,    20, 0x30, 18, 0x30, 10, 2, 2, 0, 0x80,
                                      0x30, 0,  0x30, 0,  0x30, 0,  0x30, 0,  3, 2, 0, 1 };
    fuzz_seed("container", bytes_of(nested, sizeof nested));
    fuzz_seed("certificate", bytes_of(nested + 4, sizeof nested - 4));
}

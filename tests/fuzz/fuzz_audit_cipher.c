/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the reader of encrypted audit records, and checks that encryption can be undone. */
#include <string.h>

#include "base/text.h"
#include "proto/audit/cipher.h"
#include "tests/fuzz/fuzz.h"

static const uint8_t private_key[32] = { 1, 2, 3 };

static bool encrypt_copy(struct bytes record, char line[LIMIT_AUDIT_LINE], size_t *size)
{
    static struct audit_cipher writer;
    uint8_t public_key[32];
    fuzz_must(crypt_init() == ERR_OK && x25519_public(private_key, public_key) == ERR_OK, "a key");
    if (record.size == 0 || record.size >= LIMIT_AUDIT_LINE) {
        return false;
    }
    memcpy(line, record.data, record.size);
    *size = record.size;
    return audit_encrypt(&writer, public_key, line, size) == ERR_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct audit_cipher reader;
    const struct bytes input = bytes_of(data, size);
    char line[LIMIT_AUDIT_LINE];
    uint8_t plain[AUDIT_PLAIN];
    size_t line_size = 0, plain_size = 0;
    if (encrypt_copy(input, line, &line_size) && !text_has_control(input) &&
        data[size - 1] != ' ') {
        fuzz_must(audit_decrypt(&reader, private_key, bytes_of(line, line_size), plain,
                                &plain_size) == ERR_OK &&
                      bytes_equal(input, bytes_of(plain, plain_size)),
                  "a record comes back");
    }
    if (audit_decrypt(&reader, private_key, input, plain, &plain_size) == ERR_OK) {
        fuzz_must(audit_record_number(bytes_of(plain, plain_size)) == audit_record_number(input),
                  "a record keeps its number");
    }
    return 0;
}

void fuzz_seeds(void)
{
    const struct bytes record =
        bytes_of_text("{\"n\":1,\"time\":\"2026-12-21T10:15:02Z\",\"what\":\"x\"}");
    char line[LIMIT_AUDIT_LINE];
    size_t size = 0;
    fuzz_must(encrypt_copy(record, line, &size), "an encrypted record");
    fuzz_seed("plain", record);
    fuzz_seed("encrypted", bytes_of(line, size));
}

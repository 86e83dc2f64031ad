/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes quorums, requests, credentials and the PED files. */
#include <string.h>

#include "proto/ped/key_file.h"
#include "tests/fuzz/fuzz.h"
#include "tests/vectors/ped.inc"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes in = bytes_of(data, size);
    static struct ped_request request;
    struct ped_key_file key;
    BUF_SCOPED text = { 0 };
    BUF_SCOPED content = { 0 };
    fuzz_must(crypt_init() == ERR_OK, "OpenSSL starts");
    if (ped_quorum_decode(in, &request.quorum) == ERR_OK) {
        fuzz_must(bytes_equal(ped_quorum_bytes(&request.quorum), in), "a quorum has one encoding");
    }
    if (ped_request_decode(in, &request) != ERR_MALFORMED) {
        fuzz_must(strpbrk(request.text, "\r\033") == NULL, "a request cannot control the terminal");
    }
    if (ped_key_decode(in, &key) == ERR_OK) {
        fuzz_must(ped_key_locator(&key).size <= sizeof key.locator, "the locator fits");
    }
    fuzz_must(!ped_is_credential(in) || size >= PED_CREDENTIAL_TEXT, "a credential is complete");
    if (buf_append(&text, in, LIMIT_PED_FILE) == ERR_OK &&
        buf_append(&text, bytes_of("", 1), LIMIT_PED_FILE) == ERR_OK &&
        ped_file_decode(PED_KIND_KEY, (const char *)text.data, &content) == ERR_OK) {
        fuzz_must(content.size < size / 2, "a file holds no more than its digits");
    }
    return 0;
}

void fuzz_seeds(void)
{
    uint8_t request[sizeof KNOWN_REQUEST / 2], key[sizeof KNOWN_KEY_FILE / 2];
    const struct ped_quorum q = { PED_FORMAT, 3, 1, 1, .holder = { { .name = "a" } } };
    fuzz_must(hex_to(KNOWN_REQUEST, request, sizeof request) == ERR_OK &&
                  hex_to(KNOWN_KEY_FILE, key, sizeof key) == ERR_OK,
              "the vectors are hex");
    fuzz_seed("request", bytes_of(request, sizeof request));
    fuzz_seed("key", bytes_of(key, sizeof key - 4));
    fuzz_seed("quorum", ped_quorum_bytes(&q));
    fuzz_seed("file", bytes_of_text(PED_KIND_KEY "\n" KNOWN_KEY_FILE));
}

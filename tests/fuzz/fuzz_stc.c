/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the Secure Trusted Channel's parsers. The input is also sealed under a valid key, as a
 * hostile client or core could, so that the parsers behind the tag see it. */
#include <string.h>

#include "hsm-sim/core/stc/gate.h"
#include "hsm-sim/core/state/stc_identities.h"
#include "tests/fuzz/fuzz.h"

static const uint8_t zeros[128];

static void open_sealed(struct aead *a, struct bytes in)
{
    static uint8_t text[LIMIT_FRAME_CLIENT];
    struct stc_request request;
    struct stc_reply reply;
    struct stc_object object;
    BUF_SCOPED again = { 0 };
    memset(text, 0, AEAD_NONCE);
    memcpy(text + AEAD_NONCE, in.data, in.size);
    fuzz_must(aead_seal(a, zeros, bytes_of(zeros, STC_HEAD), text + AEAD_NONCE, in.size) == ERR_OK,
              "sealing works");
    const size_t size = AEAD_NONCE + in.size + CRYPT_TAG;
    if (stc_reply_open(a, &(struct stc_head){ 0 }, text, size, &reply) == ERR_OK) {
        fuzz_must(stc_reply_size(&reply) == size, "sections fill a reply");
    }
    fuzz_must(stc_object_open(a, zeros, text, size, &object) != ERR_OK, "a reply is no object");
    memcpy(text + STC_HEAD, in.data, in.size);
    fuzz_must(aead_seal(a, zeros, bytes_of(NULL, 0), text + STC_HEAD, in.size) == ERR_OK,
              "sealing works");
    if (stc_request_open(a, text, STC_HEAD + in.size + CRYPT_TAG, &request) == ERR_OK) {
        fuzz_must(stc_request_seal(a, &request, &again) == ERR_OK &&
                      memcmp(again.data + again.size - CRYPT_TAG, text + STC_HEAD + in.size,
                             CRYPT_TAG) == 0,
                  "a request has one encoding");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct aead *a;
    static struct record record;
    const struct bytes in = bytes_of(data, size);
    struct stc_handshake h = { .suite = STC_X25519 };
    struct stc_keys keys;
    struct bytes share;
    if (size == 0 || size > LIMIT_DATA) {
        return 0;
    }
    fuzz_must(a != NULL || (aead_open(&a) == ERR_OK && aead_key(a, zeros) == ERR_OK), "a key");
    (void)!stc_accept_check(&h, in, &keys);
    fuzz_must(stc_hello_check(&h, bytes_of_text("ticket"), zeros, in, &share) != ERR_OK,
              "no key has the hash zero");
    open_sealed(a, in);
    if (annex_put(&record.annex, ANNEX_STC, in) == ERR_OK &&
        stc_identities_set(&record, zeros, bytes_of(NULL, 0)) == ERR_OK) {
        fuzz_must(!stc_identities_allow(&record, ROLE_KRCO, zeros), "a revoked key is gone");
    }
    return 0;
}

void fuzz_seeds(void)
{
    static const uint8_t hello[71] = { STC_X25519, 32, 0, 9 },
                         identity[1 + STC_IDENTITY_SIZE] = { 1 };
    fuzz_seed("request", bytes_of(zeros, 66));
    fuzz_seed("reply", bytes_of(zeros, 44));
    fuzz_seed("hello", bytes_of(hello, sizeof hello));
    fuzz_seed("accept", bytes_of(hello + 1, 66));
    fuzz_seed("identity", bytes_of(identity, sizeof identity));
}

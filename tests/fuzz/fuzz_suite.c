/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the suite offer, and the envelopes and key boxes of suite 2. */
#include "proto/envelope.h"
#include "proto/suite.h"
#include "sks/migration.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[ENVELOPE_PIN_CONTEXT] = { 9 };
    static struct migration_box box;
    const struct hybrid_private own = { key, key };
    const struct bytes in = bytes_of(data, size);
    struct suite_offer offer;
    struct envelope_pin pin;
    fuzz_must(hybrid_lead(in) <= size, "the lead is inside the message");
    fuzz_must(suite_offer_read_signed(in, key, &offer) != ERR_OK, "nobody signed this offer");
    fuzz_must(suite_offer_read_tagged(in, key, key, &offer) != ERR_OK, "nobody tagged this offer");
    fuzz_must(envelope_pin_open_as(in, own, key, &pin) != ERR_OK, "nobody sealed this envelope");
    fuzz_must(migration_box_open(in, own, in, &box) != ERR_OK, "nobody sealed this box");
    return 0;
}

void fuzz_seeds(void)
{
    uint8_t seed[LIMIT_PIN_ENVELOPE] = { SUITE_HYBRID, [LIMIT_KEM_CIPHERTEXT] = 9 };
    fuzz_seed("offer", bytes_of(seed, LIMIT_KEM_OFFER));
    hybrid_mark(seed);
    fuzz_seed("envelope", bytes_of(seed, sizeof seed));
}

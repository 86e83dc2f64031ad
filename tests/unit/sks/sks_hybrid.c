/* SPDX-License-Identifier: Apache-2.0 */
/* Tests suite 2 (X25519 with ML-KEM) against the known answers of tests/lib/hybrid.py. Without
 * ML-KEM, it must fail closed. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/crypt/key_box.h"
#include "proto/stc/handshake.h"
#include "proto/suite.h"
#include "sks/clone.h"
#include "sks/domain.h"
#include "tests/lib/classical_envelope.h"
#include "tests/lib/vectors.h"

#define OK(call) cr_assert_eq(call, ERR_OK)

static const uint8_t zeros[ENVELOPE_IMPORT_CONTEXT];
static struct vectors v;
static struct hybrid_private own;

static struct bytes known(const char *name)
{
    return vectors_hex(&v, name);
}

static void begin(void)
{
    static const char *const last[] = { "tagged", NULL };
    OK(crypt_init());
    v.path = "tests/vectors/hybrid.txt";
    v.file = fopen(v.path, "r");
    cr_assert(v.file != NULL && vectors_next(&v, last));
    own = (struct hybrid_private){ known("private").data, known("seed").data };
}

TestSuite(hybrid, .init = begin, .timeout = 60);

/* Checks the result of a call that needs ML-KEM, and returns whether the test can go on. */
static bool gives(enum err got, enum err expected)
{
    cr_assert_eq(got, hybrid_available() ? expected : ERR_SUITE);
    return hybrid_available();
}

Test(hybrid, envelopes_and_boxes_match_the_known_answers)
{
    struct envelope_pin pin;
    uint8_t key[CRYPT_KEY], out[LIMIT_KEM_PUBLIC];
    size_t size = 0;
    const struct bytes import = known("import"), text = bytes_of_text("a secret");
    if (!gives(hybrid_kem_public(own.seed, out), ERR_OK)) {
        return;
    }
    cr_assert(bytes_equal(bytes_of(out, sizeof out), known("kem")));
    OK(envelope_pin_open_as(known("pin"), own, zeros, &pin));
    cr_assert(bytes_equal(bytes_of(pin.pin, pin.pin_size), text));
    OK(key_box_open(&(struct hybrid_use){ .label = "backup" }, own, text, known("box"), out));
    cr_assert(bytes_equal(bytes_of(out, text.size), text));
    cr_assert_eq(hybrid_lead(import), LIMIT_KEM_LEAD);
    OK(envelope_import_key_as(import.data + HYBRID_MARK, own, zeros, key));
    OK(envelope_import_open(bytes_of(import.data + LIMIT_KEM_LEAD, import.size - LIMIT_KEM_LEAD),
                            key, zeros, out, &size));
    cr_assert(bytes_equal(bytes_of(out, size), text));
}

Test(hybrid, stc_and_cloning_match_the_known_answers)
{
    struct stc_handshake h = { .suite = STC_HYBRID };
    struct stc_keys keys;
    const struct domains d = { .count = 1 };
    struct domain_transfer t = { 0 };
    struct domain_offer offer;
    memcpy(h.seed, own.x25519, 32);
    memcpy(h.seed + 32, own.seed, HYBRID_SEED);
    memcpy(&t, known("transfer").data, sizeof t.lead + sizeof t.head);
    if (gives(stc_accept_check(&h, known("accept"), &keys), ERR_OK)) {
        OK(domain_receive(&d, own, &t, &offer));
        cr_assert(bytes_equal(bytes_of(t.key, sizeof t.key), known("transferkey")));
    }
}

Test(hybrid, the_smk_handshake_matches_the_known_answer_and_cannot_be_downgraded)
{
    struct clone_donor d = {
        .run = { .step = CLONE_BEGUN, .params = { .purpose = CLONE_PEER_UNSEAL, .hybrid = true } }
    };
    memcpy(d.run.ephemeral, own.x25519, 32);
    memcpy(d.run.kem_seed, own.seed, HYBRID_SEED);
    memcpy(d.run.kem_pub, known("kem").data, LIMIT_KEM_PUBLIC);
    OK(ed25519_public(own.x25519, d.run.params.joiner_id_pub));
    struct clone_donor stripped = d;
    cr_assert_eq(clone_donor_check_m2(&stripped, bytes_of(known("m2").data, CLONE_M2), zeros, NULL),
                 ERR_MALFORMED);
    (void)gives(clone_donor_check_m2(&d, known("m2"), zeros, NULL), ERR_OK);
}

Test(hybrid, neither_the_x25519_key_nor_the_ml_kem_key_decrypts_alone)
{
    const struct hybrid_private halves[] = { { own.x25519, zeros }, { zeros, own.seed } };
    struct envelope_pin pin;
    uint8_t out[8];
    for (size_t i = 0; i < 2; i++) {
        (void)gives(envelope_pin_open_as(known("pin"), halves[i], zeros, &pin), ERR_BAD_TAG);
        (void)gives(key_box_open(&(struct hybrid_use){ .label = "backup" }, halves[i],
                                 bytes_of_text("a secret"), known("box"), out),
                    ERR_BAD_TAG);
    }
    const struct bytes stripped = bytes_of(known("pin").data + LIMIT_KEM_CIPHERTEXT, ENVELOPE_PIN);
    cr_assert_eq(envelope_pin_open(stripped, own.x25519, zeros, &pin), ERR_BAD_TAG);
}

Test(hybrid, an_altered_or_replayed_suite_offer_is_refused)
{
    struct suite_offer with_signature, with_tag, o;
    uint8_t id[32], lk[32];
    OK(ed25519_public(own.x25519, id));
    OK(x25519_public(own.x25519, lk));
    OK(suite_offer_read_signed(known("signed"), id, &with_signature));
    OK(suite_offer_read_tagged(known("tagged"), lk, zeros, &with_tag));
    cr_assert_eq(suite_offer_read_tagged(known("tagged"), lk, own.seed, &o), ERR_BAD_TAG, "replay");
    for (size_t i = 0; i < sizeof o; i += 48) {
        struct suite_offer a = with_signature, b = with_tag;
        ((uint8_t *)&a)[i] ^= 1;
        ((uint8_t *)&b)[i] ^= 1;
        cr_assert_eq(suite_offer_read_signed(bytes_of(&a, sizeof a), id, &o), ERR_BAD_TAG);
        cr_assert_eq(suite_offer_read_tagged(bytes_of(&b, sizeof b), lk, zeros, &o), ERR_BAD_TAG);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests multi-part operations that move between cores in a sealed continuation
 * (sks/continuation.h), and digests of keys (keyring policy 9). */
#include <criterion/criterion.h>
#include <openssl/evp.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "base/random.h"
#include "hsm-sim/core/mechanism/mechanism.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"
#include "tests/lib/fixture/worker.h"

/* Two workers that share a login, standing in for two members. */
static struct worker_fixture fixture[2];
static struct buf blob[2], a[2]; /* blobs and attributes: [0] public key, [1] private key */
static const struct bytes none;

static void begin(void)
{
    worker_fixture_open(&fixture[0]);
    worker_fixture_open(&fixture[1]);
}
static void end(void)
{
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_close(&fixture[0]);
    worker_fixture_close(&fixture[1]);
}
TestSuite(hsm_parts, .init = begin, .fini = end, .timeout = 120);

struct parts {
    uint8_t b[CONTINUATION_SIZE];
    size_t size;
};

static enum err ask(unsigned member,
                    uint64_t handle,
                    unsigned operation,
                    uint64_t mechanism,
                    const struct buf *key,
                    struct bytes data,
                    struct parts *p)
{
    struct worker_fixture *k = &fixture[member];
    worker_fixture_request(k, CORE_PART, handle);
    k->request.mechanism = mechanism;
    k->request.number = operation;
    if (p->size == 0) {
        k->request.section[0] = buf_bytes(key);
    }
    k->request.section[1] = data;
    k->request.section[2] = bytes_of(p->b, p->size);
    TRY(worker_fixture_answer(k));
    cr_assert_eq(k->reply.section[0].size, sizeof p->b);
    memcpy(p->b, k->reply.section[0].data, sizeof p->b);
    p->size = sizeof p->b;
    return ERR_OK;
}

static enum err add(unsigned member,
                    unsigned operation,
                    uint64_t mechanism,
                    const struct buf *key,
                    struct bytes data,
                    struct parts *p)
{
    return ask(member, FIXTURE_USER, operation, mechanism, key, data, p);
}

/* Sends the final part. CORE_SIGN stores the result in `signature`, and CORE_VERIFY checks it. */
static enum err finish_as(uint64_t handle,
                          unsigned member,
                          unsigned command,
                          uint64_t mechanism,
                          const struct buf *key,
                          struct bytes parameter,
                          struct bytes data,
                          const struct parts *p,
                          struct buf *signature)
{
    struct worker_fixture *k = &fixture[member];
    worker_fixture_request(k, command, handle);
    k->request.mechanism = mechanism;
    k->request.section[0] = buf_bytes(key);
    k->request.section[1] = parameter;
    k->request.section[2] = data;
    k->request.section[3] = command == CORE_VERIFY ? buf_bytes(signature) : none;
    k->request.section[5] = bytes_of(p->b, p->size);
    TRY(worker_fixture_answer(k));
    if (command == CORE_SIGN) {
        buf_drop(signature);
        *signature = worker_fixture_take(k, 0);
    }
    return ERR_OK;
}

static enum err finish(unsigned member,
                       unsigned command,
                       uint64_t mechanism,
                       const struct buf *key,
                       struct bytes parameter,
                       struct bytes data,
                       const struct parts *p,
                       struct buf *signature)
{
    return finish_as(FIXTURE_USER, member, command, mechanism, key, parameter, data, p, signature);
}

static const size_t cuts[] = { 0, 1, 63, 64, 65, 111, 112, 127, 128, 129, 300 };
#define CUTS (sizeof cuts / sizeof cuts[0])
static uint8_t text[1024];

static void fill_text(void)
{
    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = (uint8_t)(i * 7 + i / 256);
    }
}

/* Signs in parts that alternate between the members, then verifies in one part and in several. */
static void round_trip(uint64_t mechanism, struct bytes parameter)
{
    BUF_SCOPED signature = { 0 };
    struct parts p = { .size = 0 };
    size_t at = 0;
    for (unsigned i = 0; i < CUTS && at + cuts[i] <= 900; at += cuts[i], i++) {
        cr_assert_eq(
            add(i % 2, CONTINUATION_SIGN, mechanism, &blob[1], bytes_of(text + at, cuts[i]), &p),
            ERR_OK);
    }
    cr_assert_eq(finish(1, CORE_SIGN, mechanism, &blob[1], parameter, bytes_of(text + at, 20), &p,
                        &signature),
                 ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture[0], CORE_VERIFY, mechanism, &blob[0], parameter,
                                        bytes_of(text, at + 20), buf_bytes(&signature)),
                 ERR_OK);
    p.size = 0;
    cr_assert_eq(add(1, CONTINUATION_VERIFY, mechanism, &blob[0], bytes_of(text, 129), &p), ERR_OK);
    cr_assert_eq(add(0, CONTINUATION_VERIFY, mechanism, NULL, bytes_of(text + 129, at - 129), &p),
                 ERR_OK);
    cr_expect_eq(finish(1, CORE_VERIFY, mechanism, &blob[0], parameter, bytes_of(text + at, 20), &p,
                        &signature),
                 ERR_OK);
    cr_expect_eq(finish(1, CORE_VERIFY, mechanism, &blob[0], parameter, bytes_of(text + at, 19), &p,
                        &signature),
                 ERR_SIGNATURE_INVALID);
}

Test(hsm_parts, a_multi_part_rsa_signature_continues_at_another_member)
{
    BUF_SCOPED pss = { 0 };
    fill_text();
    worker_fixture_rsa_pair(&fixture[0], blob, a);
    round_trip(CKM_SHA224_RSA_PKCS, none);
    round_trip(CKM_SHA256_RSA_PKCS, none);
    round_trip(CKM_SHA384_RSA_PKCS, none);
    round_trip(CKM_SHA512_RSA_PKCS, none);
    const struct mechanism_pss wire = { CKM_SHA256, CKG_MGF1_SHA256, 32 };
    cr_assert_eq(mechanism_pss_append(&pss, &wire), ERR_OK);
    round_trip(CKM_SHA256_RSA_PKCS_PSS, buf_bytes(&pss));
}

Test(hsm_parts, a_multi_part_ecdsa_signature_continues_at_another_member)
{
    fill_text();
    worker_fixture_ec_pair(&fixture[0], SEAL_CURVE_P256, blob, a);
    round_trip(CKM_ECDSA_SHA224, none);
    round_trip(CKM_ECDSA_SHA256, none);
    round_trip(CKM_ECDSA_SHA384, none);
    round_trip(CKM_ECDSA_SHA512, none);
}

/* -- digests ------------------------------------------------------------------------ */

static enum err digest(unsigned member,
                       uint64_t mechanism,
                       struct bytes data,
                       const struct buf *key,
                       bool ends,
                       struct parts *p,
                       struct buf *out)
{
    struct worker_fixture *k = &fixture[member];
    worker_fixture_request(k, CORE_DIGEST, FIXTURE_USER);
    k->request.mechanism = mechanism;
    k->request.number = ends ? WORKER_DIGEST_END : WORKER_DIGEST_ON;
    k->request.section[0] = data;
    k->request.section[1] = key != NULL ? buf_bytes(key) : none;
    k->request.section[2] = bytes_of(p->b, p->size);
    TRY(worker_fixture_answer(k));
    if (ends) {
        buf_drop(out);
        *out = worker_fixture_take(k, 0);
        return ERR_OK;
    }
    cr_assert_eq(k->reply.section[0].size, sizeof p->b);
    memcpy(p->b, k->reply.section[0].data, sizeof p->b);
    p->size = sizeof p->b;
    return ERR_OK;
}

static const struct {
    uint64_t mechanism;
    const char *name;
} hashes[] = {
#define DIGEST(name, md, ...) { CKM_##name, md },
#define BARE_DIGEST(...)
#include "base/crypt/digest.def"
};
#define HASHES (sizeof hashes / sizeof hashes[0])
#define RESUMABLE_HASHES 5u /* the first five hashes (SHA-1, SHA-2) support continuations */

static bool is_digest(const struct buf *got, unsigned hash, struct bytes message)
{
    uint8_t wanted[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    EVP_MD *md = EVP_MD_fetch(NULL, hashes[hash].name, NULL);
    cr_assert_eq(EVP_Digest(message.data, message.size, wanted, &size, md, NULL), 1);
    EVP_MD_free(md);
    return bytes_equal(buf_bytes(got), bytes_of(wanted, size));
}

Test(hsm_parts, multi_part_digests_match_openssl_at_every_split)
{
    fill_text();
    for (unsigned h = 0; h < RESUMABLE_HASHES; h++) {
        BUF_SCOPED out = { 0 };
        for (size_t first = 0; first <= 260; first++) {
            struct parts p = { .size = 0 };
            cr_assert_eq(
                digest(0, hashes[h].mechanism, bytes_of(text, first), NULL, false, &p, NULL),
                ERR_OK);
            cr_assert_eq(digest(1, hashes[h].mechanism, bytes_of(text + first, 300 - first), NULL,
                                true, &p, &out),
                         ERR_OK);
            cr_assert(is_digest(&out, h, bytes_of(text, 300)), "%s at %zu", hashes[h].name, first);
        }
    }
}

/* Seals a generic secret key of 40 known bytes, which are returned in `material`. */
static struct buf known_key(uint32_t usage, uint32_t flags, uint8_t material[40])
{
    struct key_info info = { .class = SEAL_CLASS_SECRET,
                             .type = SEAL_KEY_GENERIC,
                             .bits = 320,
                             .usage = usage,
                             .flags = flags | SEAL_SENSITIVE };
    memset(material, 0xee, 40);
    info.material = bytes_of(material, 40);
    return worker_fixture_seal(&fixture[0], &info);
}

Test(hsm_parts, a_key_s_value_is_digested_where_policy_9_allows)
{
    uint8_t material[40], message[140];
    BUF_SCOPED key = known_key(SEAL_SIGN, 0, material);
    BUF_SCOPED out = { 0 };
    fill_text();
    memcpy(message, text, 50);
    memcpy(message + 50, material, 40);
    memcpy(message + 90, text + 50, 50);
    for (unsigned h = 0; h < HASHES; h++) {
        struct parts p = { .size = 0 };
        cr_expect_eq(digest(0, hashes[h].mechanism, bytes_of(text, 50), &key, true, &p, &out),
                     ERR_POLICY);
    }
    worker_fixture_policy(&fixture[0], POLICY_DIGEST_KEY, 1);
    for (unsigned h = 0; h < HASHES; h++) {
        struct parts p = { .size = 0 };
        cr_assert_eq(digest(0, hashes[h].mechanism, bytes_of(text, 50), &key, true, &p, &out),
                     ERR_OK);
        cr_expect(is_digest(&out, h, bytes_of(message, 90)), "%s", hashes[h].name);
        if (h >= RESUMABLE_HASHES) {
            cr_expect_eq(digest(0, hashes[h].mechanism, bytes_of(text, 50), &key, false, &p, NULL),
                         ERR_MECHANISM);
            continue;
        }
        cr_assert_eq(digest(0, hashes[h].mechanism, bytes_of(text, 50), &key, false, &p, NULL),
                     ERR_OK);
        cr_assert_eq(digest(1, hashes[h].mechanism, bytes_of(text + 50, 50), NULL, true, &p, &out),
                     ERR_OK);
        cr_expect(is_digest(&out, h, bytes_of(message, 140)), "%s", hashes[h].name);
    }
}

/* The hash state buffers an incomplete block of key bytes, so the continuation must be
 * encrypted. */
Test(hsm_parts, no_byte_of_a_key_is_seen_in_a_continuation)
{
    uint8_t material[40], pattern[8];
    BUF_SCOPED key = known_key(SEAL_SIGN, 0, material);
    struct parts p = { .size = 0 };
    worker_fixture_policy(&fixture[0], POLICY_DIGEST_KEY, 1);
    memset(pattern, 0xee, sizeof pattern);
    cr_assert_eq(digest(0, CKM_SHA256, none, &key, false, &p, NULL), ERR_OK);
    for (size_t i = 0; i + sizeof pattern <= p.size; i++) {
        cr_expect(memcmp(p.b + i, pattern, sizeof pattern) != 0, "at %zu", i);
    }
}

Test(hsm_parts, keys_that_wrap_and_private_keys_are_indigestible)
{
    uint8_t material[40];
    struct key_info kek = { .class = SEAL_CLASS_SECRET,
                            .type = SEAL_KEY_AES,
                            .bits = 256,
                            .usage = SEAL_WRAP,
                            .flags = SEAL_SENSITIVE };
    struct parts p = { .size = 0 };
    BUF_SCOPED out = { 0 };
    BUF_SCOPED good = known_key(SEAL_SIGN, 0, material);
    kek.material = bytes_of(material, 32);
    BUF_SCOPED wraps = worker_fixture_seal(&fixture[0], &kek);
    worker_fixture_ec_pair(&fixture[0], SEAL_CURVE_P256, blob, a);
    worker_fixture_policy(&fixture[0], POLICY_DIGEST_KEY, 1);
    cr_expect_eq(digest(0, CKM_SHA256, none, &wraps, true, &p, &out), ERR_KEY_INDIGESTIBLE);
    cr_expect_eq(digest(0, CKM_SHA256, none, &blob[0], true, &p, &out), ERR_KEY_INDIGESTIBLE);
    cr_expect_eq(digest(0, CKM_SHA256, none, &blob[1], true, &p, &out), ERR_KEY_INDIGESTIBLE);
    cr_expect_eq(digest(0, CKM_SHA256, none, &good, true, &p, &out), ERR_OK);
}

Test(hsm_parts, digesting_a_key_obeys_its_allowed_mechanisms)
{
    uint8_t material[40] = { 1 };
    struct key_info info = { .class = SEAL_CLASS_SECRET,
                             .type = SEAL_KEY_GENERIC,
                             .bits = 320,
                             .usage = SEAL_SIGN,
                             .flags = SEAL_SENSITIVE,
                             .mech_count = 1,
                             .mech = { CKM_SHA256 } };
    struct parts p = { .size = 0 };
    BUF_SCOPED out = { 0 };
    info.material = bytes_of(material, 40);
    BUF_SCOPED key = worker_fixture_seal(&fixture[0], &info);
    worker_fixture_policy(&fixture[0], POLICY_DIGEST_KEY, 1);
    cr_expect_eq(digest(0, CKM_SHA384, none, &key, true, &p, &out), ERR_MECHANISM);
    cr_expect_eq(digest(0, CKM_SHA256, none, &key, true, &p, &out), ERR_OK);
}

/* -- attacks ------------------------------------------------------------------------ */

static void begun(struct parts *p)
{
    fill_text();
    worker_fixture_rsa_pair(&fixture[0], blob, a);
    cr_assert_eq(add(0, CONTINUATION_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], bytes_of(text, 100), p),
                 ERR_OK);
}

Test(hsm_parts, a_changed_or_cut_continuation_is_refused)
{
    struct parts p = { .size = 0 };
    BUF_SCOPED signature = { 0 };
    begun(&p);
    for (size_t bit = 0; bit < 8 * p.size; bit++) {
        struct parts bad = p;
        bad.b[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_expect_eq(add(0, CONTINUATION_SIGN, CKM_SHA256_RSA_PKCS, NULL, none, &bad),
                     ERR_CONTINUATION, "bit %zu", bit);
        bad = p;
        bad.b[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_expect_eq(
            finish(0, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, none, &bad, &signature),
            ERR_CONTINUATION, "bit %zu", bit);
    }
    for (size_t n = 1; n < p.size; n++) {
        struct parts bad = p;
        bad.size = n;
        cr_expect_eq(
            finish(0, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, none, &bad, &signature),
            ERR_CONTINUATION, "length %zu", n);
    }
    cr_expect_eq(finish(1, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, none, &p, &signature),
                 ERR_OK);
}

Test(hsm_parts, a_continuation_fits_no_other_key_mechanism_operation_or_login)
{
    struct buf other[2] = { { 0 }, { 0 } }, more[2] = { { 0 }, { 0 } };
    struct parts p = { .size = 0 }, copy;
    BUF_SCOPED signature = { 0 };
    begun(&p);
    worker_fixture_rsa_pair(&fixture[0], other, more);
    cr_expect_eq(finish(0, CORE_SIGN, CKM_SHA256_RSA_PKCS, &other[1], none, none, &p, &signature),
                 ERR_CONTINUATION, "another key");
    cr_expect_eq(finish(0, CORE_SIGN, CKM_SHA224_RSA_PKCS, &blob[1], none, none, &p, &signature),
                 ERR_CONTINUATION, "another hash");
    cr_expect_eq(
        finish(0, CORE_SIGN, CKM_SHA256_RSA_PKCS_PSS, &blob[1], none, none, &p, &signature),
        ERR_CONTINUATION, "another mechanism of that hash");
    copy = p;
    cr_expect_eq(add(0, CONTINUATION_VERIFY, CKM_SHA256_RSA_PKCS, NULL, none, &copy),
                 ERR_CONTINUATION, "another operation");
    cr_expect_eq(
        ask(0, FIXTURE_OTHER_LOGIN, CONTINUATION_SIGN, CKM_SHA256_RSA_PKCS, NULL, none, &copy),
        ERR_CONTINUATION, "another login");
    cr_expect_eq(
        ask(0, FIXTURE_CRYPTO_USER, CONTINUATION_SIGN, CKM_SHA256_RSA_PKCS, NULL, none, &copy),
        ERR_CONTINUATION, "another role");
    cr_expect_eq(ask(0, FIXTURE_PUBLIC, CONTINUATION_SIGN, CKM_SHA256_RSA_PKCS, NULL, none, &copy),
                 ERR_CONTINUATION, "no login");
    cr_expect_eq(digest(0, CKM_SHA256, none, NULL, true, &copy, &signature), ERR_CONTINUATION,
                 "a digest");
    cr_expect_eq(finish_as(FIXTURE_OTHER_LOGIN, 0, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none,
                           none, &p, &signature),
                 ERR_CONTINUATION, "another login");
    fixture[1].epoch = 1;
    cr_expect_eq(finish(1, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, none, &p, &signature),
                 ERR_CONTINUATION, "another epoch");
    cr_expect_eq(finish(0, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, none, &p, &signature),
                 ERR_OK);
    worker_fixture_drop(other, 2);
    worker_fixture_drop(more, 2);
}

/* A digest's continuation must not be usable for signing. With policy 29 off, the core signs only
 * data that it hashed for that signature. */
Test(hsm_parts, a_digest_continuation_cannot_be_used_for_signing)
{
    struct parts p = { .size = 0 };
    BUF_SCOPED signature = { 0 };
    fill_text();
    worker_fixture_rsa_pair(&fixture[0], blob, a);
    cr_assert_eq(digest(0, CKM_SHA256, bytes_of(text, 64), NULL, false, &p, NULL), ERR_OK);
    cr_expect_eq(finish(0, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, none, &p, &signature),
                 ERR_CONTINUATION);
    cr_expect_eq(add(0, CONTINUATION_SIGN, CKM_SHA256_RSA_PKCS, NULL, none, &p), ERR_CONTINUATION);
}

Test(hsm_parts, policy_29_off_allows_multi_part_but_not_prehashed_signing)
{
    struct parts p = { .size = 0 };
    BUF_SCOPED signature = { 0 };
    begun(&p);
    worker_fixture_policy(&fixture[0], POLICY_SIGN_UNCONFIRMED, 0);
    cr_expect_eq(finish(0, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, none, &p, &signature),
                 ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture[0], CORE_SIGN, CKM_RSA_PKCS, &blob[1], none,
                                        bytes_of(text, 32), none),
                 ERR_POLICY);
}

/* Reusing a continuation is harmless, because the login could sign both messages anyway. */
Test(hsm_parts, a_reused_continuation_gives_two_valid_signatures)
{
    struct parts p = { .size = 0 };
    BUF_SCOPED one = { 0 };
    BUF_SCOPED two = { 0 };
    begun(&p);
    cr_assert_eq(finish(0, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, bytes_of(text + 100, 1),
                        &p, &one),
                 ERR_OK);
    cr_assert_eq(finish(1, CORE_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, bytes_of(text + 100, 2),
                        &p, &two),
                 ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture[0], CORE_VERIFY, CKM_SHA256_RSA_PKCS, &blob[0],
                                        none, bytes_of(text, 101), buf_bytes(&one)),
                 ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture[0], CORE_VERIFY, CKM_SHA256_RSA_PKCS, &blob[0],
                                        none, bytes_of(text, 102), buf_bytes(&two)),
                 ERR_OK);
}

/* Only the final part requires and consumes the key's authorization. */
Test(hsm_parts, always_authenticate_is_enforced_at_the_final_part)
{
    struct key_info info = { .class = SEAL_CLASS_SECRET };
    struct parts p = { .size = 0 };
    BUF_SCOPED out = { 0 };
    uint8_t material[40] = { 3 };
    info.type = SEAL_KEY_GENERIC;
    info.bits = 320;
    info.usage = SEAL_SIGN;
    info.flags = SEAL_SENSITIVE | SEAL_ALWAYS_AUTHENTICATE;
    info.material = bytes_of(material, 40);
    BUF_SCOPED key = worker_fixture_seal(&fixture[0], &info);
    worker_fixture_policy(&fixture[0], POLICY_DIGEST_KEY, 1);
    cr_expect_eq(digest(0, CKM_SHA256, none, &key, true, &p, &out), ERR_KEY_AUTH);
    fill_text();
    BUF_SCOPED private_list = { 0 };
    BUF_SCOPED public_list = { 0 };
    cr_assert_eq(template_put_bool(&private_list, CKA_ALWAYS_AUTHENTICATE, true), ERR_OK);
    cr_assert_eq(template_put(&public_list, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)),
                 ERR_OK);
    cr_assert_eq(
        worker_fixture_pair(&fixture[0], CKM_EC_KEY_PAIR_GEN, &public_list, &private_list, blob, a),
        ERR_OK);
    cr_assert_eq(add(0, CONTINUATION_SIGN, CKM_ECDSA_SHA256, &blob[1], bytes_of(text, 9), &p),
                 ERR_OK);
    cr_expect_eq(finish(0, CORE_SIGN, CKM_ECDSA_SHA256, &blob[1], none, none, &p, &out),
                 ERR_KEY_AUTH);
}

/* The first part already gets the errors that the final part would. */
Test(hsm_parts, a_forbidden_multi_part_signature_fails_at_its_first_part)
{
    struct parts p = { .size = 0 };
    BUF_SCOPED hmac = { 0 };
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED size = { 0 };
    worker_fixture_ec_pair(&fixture[0], SEAL_CURVE_P256, blob, a);
    cr_assert_eq(template_put_u64(&size, CKA_VALUE_LEN, 32), ERR_OK);
    cr_assert_eq(
        worker_fixture_generate(&fixture[0], CKM_GENERIC_SECRET_KEY_GEN, &size, &hmac, &attributes),
        ERR_OK);
    cr_expect_eq(add(0, CONTINUATION_SIGN, CKM_ECDSA_SHA256, &blob[0], none, &p), ERR_KEY_TYPE,
                 "a public key signs nothing");
    cr_expect_eq(add(0, CONTINUATION_SIGN, CKM_SHA256_RSA_PKCS, &blob[1], none, &p), ERR_KEY_TYPE);
    cr_expect_eq(add(0, CONTINUATION_SIGN, CKM_ECDSA_SHA1, &blob[1], none, &p), ERR_POLICY,
                 "policy 55 is off");
    cr_expect_eq(add(0, CONTINUATION_SIGN, CKM_ECDSA, &blob[1], none, &p), ERR_MECHANISM);
    cr_expect_eq(add(0, CONTINUATION_SIGN, CKM_ECDSA_SHA3_256, &blob[1], none, &p), ERR_MECHANISM);
    cr_expect_eq(add(0, CONTINUATION_SIGN, CKM_SHA3_256_HMAC, &hmac, none, &p), ERR_MECHANISM);
    cr_expect_eq(add(0, 3, CKM_ECDSA_SHA256, &blob[1], none, &p), ERR_USAGE);
    cr_expect_eq(ask(0, FIXTURE_PUBLIC, CONTINUATION_SIGN, CKM_ECDSA_SHA256, &blob[1], none, &p),
                 ERR_LOGIN_REQUIRED);
    cr_expect_eq(
        ask(0, FIXTURE_SECURITY_OFFICER, CONTINUATION_SIGN, CKM_ECDSA_SHA256, &blob[1], none, &p),
        ERR_REFUSED);
    cr_expect_eq(ask(0, FIXTURE_PUBLIC, CONTINUATION_VERIFY, CKM_ECDSA_SHA256, &blob[0], none, &p),
                 ERR_OK, "anybody verifies");
}

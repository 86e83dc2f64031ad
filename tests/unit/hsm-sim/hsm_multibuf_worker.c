/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that batched requests get the same results as individual ones, whatever else is in the
 * batch, and that a worker always handles its oldest request next. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <string.h>

#include "hsm-sim/core/audit/uses.h"
#include "hsm-sim/core/worker/gather.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/fixture/multibuf.h"
#include "tests/lib/fixture/worker.h"
#include "tests/lib/ring_hooks.h"

static struct worker_fixture fixture;
static struct multibuf *multibuf;
static struct buf rsa[2], ec[2], other[2], a[6];
static const struct bytes none;
static const uint8_t digest[32] = { 3 };

static void begin(void)
{
    worker_fixture_open(&fixture);
    multibuf = multibuf_fixture_open();
    if (multibuf == NULL) {
        cr_skip("no crypto-mb here, or not for this processor");
    }
    worker_use_multibuf(fixture.worker, multibuf);
    worker_fixture_rsa_pair(&fixture, rsa, a);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, ec, a + 2);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P384, other, a + 4);
}
static void end(void)
{
    worker_fixture_drop(rsa, 2);
    worker_fixture_drop(ec, 2);
    worker_fixture_drop(other, 2);
    worker_fixture_drop(a, 6);
    worker_fixture_close(&fixture);
    multibuf_close(multibuf);
}
TestSuite(hsm_multibuf_worker, .init = begin, .fini = end, .timeout = 120);

/* -- eight requests ------------------------------------------------------------------------ */

static struct core_reply reply[MULTIBUF_WIDTH];
static uint8_t out[MULTIBUF_WIDTH][4096];
static unsigned batched;

static void answer_all(const struct core_request *r, unsigned count)
{
    bool waits[MULTIBUF_WIDTH];
    batched = 0;
    for (unsigned i = 0; i < count; i++) {
        worker_multibuf_begin(fixture.worker, i, &r[i]);
        worker_answer(fixture.worker, &r[i], out[i], sizeof out[i], &reply[i]);
        waits[i] = worker_multibuf_waits(fixture.worker);
        batched += waits[i] ? 1 : 0;
    }
    worker_multibuf_compute(fixture.worker);
    for (unsigned i = 0; i < count; i++) {
        worker_multibuf_resume(fixture.worker, i);
        if (waits[i]) {
            worker_answer(fixture.worker, &r[i], out[i], sizeof out[i], &reply[i]);
        }
        worker_multibuf_end(fixture.worker);
    }
}

static struct core_request request(unsigned command,
                                   uint64_t mechanism,
                                   const struct buf *blob,
                                   struct bytes data)
{
    struct core_request r = { .command = command, .mechanism = mechanism, .handle = FIXTURE_USER };
    r.section[0] = buf_bytes(blob);
    r.section[2] = data;
    return r;
}

static bool verifies(uint64_t mechanism,
                     const struct buf *blob,
                     struct bytes parameter,
                     struct bytes signature)
{
    struct core_request r = request(CORE_VERIFY, mechanism, blob, bytes_of(digest, 32));
    struct core_reply result;
    r.section[1] = parameter;
    r.section[3] = signature;
    worker_answer(fixture.worker, &r, fixture.out, sizeof fixture.out, &result);
    return result.error == ERR_OK;
}

/* crypto-mb gives a wrong secret for the peer key p - 17, and accepts the low-order point p - 1. */
Test(hsm_multibuf_worker, x25519_is_not_batched)
{
    static const uint8_t material[64] = { 8 };
    const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_MONTGOMERY,
                                  .bits = SEAL_CURVE_X25519,
                                  .material = bytes_of(material, sizeof material) };
    const struct multibuf_request questions[] = {
        { .op = MULTIBUF_AGREE, .key = &key, .input = bytes_of(digest, 32) },
        { .op = MULTIBUF_PAIR, .key = &key },
    };
    for (unsigned i = 0; i < 2; i++) {
        multibuf_job_begin(multibuf_job_at(multibuf, 0));
        cr_expect_eq(multibuf_job_run(multibuf_job_at(multibuf, 0), &questions[i], out[0]),
                     ERR_NOTFOUND);
        multibuf_job_end(multibuf_job_at(multibuf, 0));
    }
}

Test(hsm_multibuf_worker, an_invalid_request_does_not_affect_the_rest_of_its_batch)
{
    static uint8_t junk[400] = { 1 };
    struct core_request r[MULTIBUF_WIDTH];
    struct core_reply alone[MULTIBUF_WIDTH];
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        r[i] = request(CORE_SIGN, CKM_ECDSA, &ec[1], bytes_of(digest, 32));
    }
    r[1].section[0] = bytes_of(junk, sizeof junk); /* not a sealed key */
    r[2].section[0] = buf_bytes(&ec[0]);           /* a public key */
    r[3].section[2] = none;                        /* nothing to sign */
    r[4].handle = 99;                              /* no login */
    r[5].section[1] = bytes_of(digest, 4);         /* an unexpected parameter */
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        worker_answer(fixture.worker, &r[i], out[i], sizeof out[i], &alone[i]);
    }
    answer_all(r, MULTIBUF_WIDTH);
    cr_expect_eq(batched, 3);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        const bool bad = i > 0 && i < 6;
        cr_expect_eq(reply[i].error, alone[i].error, "%u: %s, alone %s", i,
                     err_name(reply[i].error), err_name(alone[i].error));
        cr_expect_eq(reply[i].error != ERR_OK, bad);
        cr_expect_eq(reply[i].section[0].size, bad ? 0 : 64);
        cr_expect(bad || verifies(CKM_ECDSA, &ec[1], none, reply[i].section[0]));
    }
}

/* Each curve and modulus size forms its own batch. A request that is the only one of its kind is
 * computed individually. */
Test(hsm_multibuf_worker, requests_for_different_curves_and_rsa_may_be_mixed)
{
    struct core_request r[MULTIBUF_WIDTH];
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        r[i] = request(CORE_SIGN, CKM_ECDSA, i % 2 == 0 ? &ec[1] : &other[1], bytes_of(digest, 32));
    }
    r[7] = request(CORE_SIGN, CKM_SHA256_RSA_PKCS, &rsa[1], bytes_of(digest, 32));
    answer_all(r, MULTIBUF_WIDTH);
    cr_expect_eq(batched, MULTIBUF_WIDTH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        const struct buf *key = i == 7 ? &rsa[0] : i % 2 == 0 ? &ec[0] : &other[0];
        cr_expect_eq(reply[i].error, ERR_OK);
        cr_expect(verifies(r[i].mechanism, key, none, reply[i].section[0]), "%u", i);
    }
}

/* A batched request runs twice, so PSS generates two salts. The result must use the signed one. */
Test(hsm_multibuf_worker, rsa_signs_and_verifies)
{
    struct core_request r[MULTIBUF_WIDTH];
    const struct mechanism_pss wire = { CKM_SHA256, CKG_MGF1_SHA256, 32 };
    BUF_SCOPED pss = { 0 };
    struct buf signature[MULTIBUF_WIDTH] = { { 0 } };
    cr_assert_eq(mechanism_pss_append(&pss, &wire), ERR_OK);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        r[i] = request(CORE_SIGN, i % 2 == 0 ? CKM_SHA256_RSA_PKCS : CKM_SHA256_RSA_PKCS_PSS,
                       &rsa[1], bytes_of(digest, 32));
        r[i].section[1] = i % 2 == 0 ? none : buf_bytes(&pss);
    }
    answer_all(r, MULTIBUF_WIDTH);
    cr_expect_eq(batched, MULTIBUF_WIDTH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        cr_assert_eq(reply[i].error, ERR_OK);
        cr_assert_eq(buf_append(&signature[i], reply[i].section[0], 256), ERR_OK);
        r[i].command = CORE_VERIFY;
        r[i].section[0] = buf_bytes(&rsa[i / 4]);
        r[i].section[3] = buf_bytes(&signature[i]);
        cr_expect(verifies(r[i].mechanism, &rsa[0], r[i].section[1], buf_bytes(&signature[i])));
    }
    signature[2].data[100] ^= 1;
    signature[3].data[100] ^= 1;
    answer_all(r, MULTIBUF_WIDTH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        cr_expect_eq(reply[i].error, i == 2 || i == 3 ? ERR_SIGNATURE_INVALID : ERR_OK, "%u", i);
    }
    worker_fixture_drop(signature, MULTIBUF_WIDTH);
}

/* Tries each padding with a valid, a corrupt and a short ciphertext, and one larger than the
 * modulus. */
Test(hsm_multibuf_worker, batched_rsa_decryption_matches_individual_decryption)
{
    static uint8_t cipher[MULTIBUF_WIDTH][256];
    struct core_request r[MULTIBUF_WIDTH];
    struct core_reply alone;
    const struct mechanism_oaep wire = { CKM_SHA256, CKG_MGF1_SHA256, none };
    BUF_SCOPED oaep = { 0 };
    cr_assert_eq(mechanism_oaep_append(&oaep, &wire), ERR_OK);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        r[i] = request(CORE_DECRYPT, i % 2 == 0 ? CKM_RSA_PKCS : CKM_RSA_PKCS_OAEP, &rsa[1],
                       bytes_of(cipher[i], i / 2 == 2 ? 255 : 256));
        r[i].section[1] = i % 2 == 0 ? none : buf_bytes(&oaep);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, r[i].mechanism, &rsa[0],
                                            r[i].section[1], bytes_of(digest, 32), none),
                     ERR_OK);
        memcpy(cipher[i], fixture.reply.section[0].data, 256);
        cipher[i][100] ^= i / 2 == 1;
        memset(cipher[i], 0xff, i / 2 == 3 ? 256 : 0);
    }
    answer_all(r, MULTIBUF_WIDTH);
    cr_expect_eq(batched, 4);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        worker_answer(fixture.worker, &r[i], fixture.out, sizeof fixture.out, &alone);
        cr_expect_eq(reply[i].error, alone.error, "%u", i);
        cr_expect_eq(reply[i].error == ERR_OK, i < 3, "%u", i);
        cr_expect(bytes_equal(reply[i].section[0], alone.section[0]), "%u", i);
        cr_expect_eq(bytes_equal(reply[i].section[0], bytes_of(digest, 32)), i < 2, "%u", i);
    }
}

/* Batching needs both policy HSM 43 and policy KEYRING 58. With either off, only one key is in
 * plaintext at a time. */
Test(hsm_multibuf_worker, an_hsm_or_keyring_policy_disables_batching)
{
    static const struct {
        uint32_t core, keyring;
        unsigned noted;
    } rows[] = { { 1, 1, MULTIBUF_WIDTH }, { 0, 1, 0 }, { 1, 0, 0 } };
    struct core_request r[MULTIBUF_WIDTH];
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        r[i] = request(CORE_SIGN, CKM_ECDSA, &ec[1], bytes_of(digest, 32));
    }
    for (unsigned row = 0; row < 3; row++) {
        fixture.hsm_policy.value[POLICY_HSM_LOW_LEVEL_MATH] = rows[row].core;
        worker_fixture_policy(&fixture, POLICY_SHARED_BATCHES, rows[row].keyring);
        answer_all(r, MULTIBUF_WIDTH);
        cr_expect_eq(batched, rows[row].noted, "row %u", row);
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            cr_expect_eq(reply[i].error, ERR_OK);
            cr_expect(verifies(CKM_ECDSA, &ec[0], none, reply[i].section[0]));
        }
    }
}

Test(hsm_multibuf_worker, key_pairs_generated_in_a_batch_can_sign)
{
    BUF_SCOPED public = { 0 };
    struct core_request r[MULTIBUF_WIDTH];
    cr_assert_eq(template_put(&public, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P384)),
                 ERR_OK);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        r[i] =
            request(CORE_GENERATE_PAIR, CKM_EC_KEY_PAIR_GEN, &public, worker_fixture_id(&fixture));
        r[i].section[3] = worker_fixture_id(&fixture);
        r[i].number = BLOB_TOKEN;
    }
    answer_all(r, MULTIBUF_WIDTH);
    cr_expect_eq(batched, MULTIBUF_WIDTH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        BUF_SCOPED blob = { 0 };
        cr_assert_eq(reply[i].error, ERR_OK);
        cr_assert_eq(buf_append(&blob, reply[i].section[1], LIMIT_BLOB), ERR_OK);
        struct core_request sign = request(CORE_SIGN, CKM_ECDSA, &blob, bytes_of(digest, 32));
        worker_answer(fixture.worker, &sign, out[i], sizeof out[i], &reply[i]);
        cr_expect(reply[i].error == ERR_OK &&
                  verifies(CKM_ECDSA, &blob, none, reply[i].section[0]));
    }
}

Test(hsm_multibuf_worker, new_pairs_share_one_audit_report_and_fail_with_it)
{
    BUF_SCOPED public = { 0 };
    struct core_request r[MULTIBUF_WIDTH];
    struct blob_header h;
    fixture.audit = AUDIT_KEYMANAGE | AUDIT_SUCCESS;
    worker_fixture_policy(&fixture, POLICY_SHARED_BATCHES, 1);
    cr_assert_eq(template_put(&public, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P256)),
                 ERR_OK);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        r[i] =
            request(CORE_GENERATE_PAIR, CKM_EC_KEY_PAIR_GEN, &public, worker_fixture_id(&fixture));
        r[i].section[3] = worker_fixture_id(&fixture);
        r[i].number = BLOB_TOKEN;
    }
    answer_all(r, MULTIBUF_WIDTH);
    cr_expect(fixture.audit_reports == 1 && fixture.audit_rows == MULTIBUF_WIDTH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        cr_assert_eq(blob_parse(reply[i].section[1], &h), ERR_OK);
        cr_expect(bytes_equal(bytes_of(h.object_id, ID_SIZE),
                              r[i].section[CORE_IN(GENERATE_PAIR, private_id)]));
    }
    fixture.audit_error = ERR_AUDIT_FULL;
    answer_all(r, MULTIBUF_WIDTH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        cr_expect(reply[i].error == ERR_AUDIT_FULL &&
                  core_reply_size(&reply[i]) == CORE_REPLY_HEAD);
    }
    worker_answer(fixture.worker, &r[0], out[0], sizeof out[0], &reply[0]);
    cr_expect_eq(reply[0].error, ERR_AUDIT_FULL, "a single request is not deferred");
}

Test(hsm_multibuf_worker, new_secret_keys_share_one_audit_report_and_fail_with_it)
{
    BUF_SCOPED template = { 0 };
    struct core_request r[MULTIBUF_WIDTH];
    uint8_t id[MULTIBUF_WIDTH][ID_SIZE] = { 0 };
    struct blob_header h;
    fixture.audit = AUDIT_KEYMANAGE | AUDIT_SUCCESS;
    worker_fixture_policy(&fixture, POLICY_SHARED_BATCHES, 1);
    cr_assert_eq(template_put_u64(&template, CKA_VALUE_LEN, 32), ERR_OK);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        id[i][0] = (uint8_t)(i + 1);
        r[i] = request(CORE_GENERATE_KEY, i == 3 ? CKM_ECDSA : CKM_AES_KEY_GEN, &template, none);
        r[i].section[CORE_IN(GENERATE_KEY, object_id)] = bytes_of(id[i], ID_SIZE);
        r[i].number = BLOB_TOKEN;
    }
    answer_all(r, MULTIBUF_WIDTH);
    cr_expect(fixture.audit_reports == 1 && fixture.audit_rows == MULTIBUF_WIDTH - 1);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        cr_assert_eq(reply[i].error, i == 3 ? ERR_MECHANISM : ERR_OK);
        cr_expect(i == 3 ||
                  (blob_parse(reply[i].section[0], &h) == ERR_OK && id_equal(h.object_id, id[i])));
    }
    fixture.audit_error = ERR_AUDIT_FULL;
    answer_all(r, 3);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect(reply[i].error == ERR_AUDIT_FULL &&
                  core_reply_size(&reply[i]) == CORE_REPLY_HEAD);
    }
}

/* Computes an HMAC with a derived key, so that keys can be compared without reading them. */
static void mac_of(struct bytes blob, uint8_t mac[32])
{
    struct core_request r = { .command = CORE_SIGN,
                              .mechanism = CKM_SHA256_HMAC,
                              .handle = FIXTURE_USER };
    struct core_reply result;
    r.section[0] = blob;
    r.section[2] = bytes_of(digest, 32);
    worker_answer(fixture.worker, &r, fixture.out, sizeof fixture.out, &result);
    cr_assert_eq(result.error, ERR_OK, "%s", err_name(result.error));
    memcpy(mac, result.section[0].data, 32);
}

Test(hsm_multibuf_worker, batched_derivation_matches_individual_derivation)
{
    BUF_SCOPED template = { 0 };
    BUF_SCOPED parameter = { 0 };
    FIXTURE_MADE_SCOPED alone = { { 0 }, { 0 } };
    struct core_request r[MULTIBUF_WIDTH];
    struct bytes point;
    uint8_t mac[2][32];
    cr_assert_eq(template_put_bool(&template, CKA_SIGN, true), ERR_OK);
    cr_assert_eq(template_get(buf_bytes(&a[2]), CKA_EC_POINT, &point), ERR_OK);
    const struct mechanism_ecdh wire = { .kdf = CKD_SHA256_KDF, .point = point };
    cr_assert_eq(mechanism_ecdh_append(&parameter, &wire), ERR_OK);
    cr_assert_eq(worker_fixture_derive(&fixture, CKM_ECDH1_DERIVE, &ec[1], buf_bytes(&parameter),
                                       &template, BLOB_SESSION, &alone),
                 ERR_OK);
    mac_of(buf_bytes(&alone.blob), mac[0]);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        r[i] =
            request(CORE_DERIVE, CKM_ECDH1_DERIVE, &ec[1], i == 3 ? none : buf_bytes(&parameter));
        r[i].section[1] = buf_bytes(&template);
        r[i].section[3] = worker_fixture_id(&fixture);
        r[i].number = BLOB_SESSION;
    }
    answer_all(r, MULTIBUF_WIDTH);
    cr_expect_eq(batched, MULTIBUF_WIDTH - 1);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        cr_assert_eq(reply[i].error, i == 3 ? ERR_MECHANISM_PARAM : ERR_OK, "%s",
                     err_name(reply[i].error));
        if (i != 3) {
            mac_of(reply[i].section[0], mac[1]);
            cr_expect(bytes_equal(bytes_of(mac[0], 32), bytes_of(mac[1], 32)));
        }
    }
}

/* -- request order -- */

static void submit(struct ring *listener, const struct core_request *r)
{
    uint8_t bytes[4096];
    unsigned slot = 0;
    core_request_encode(r, bytes);
    cr_assert_eq(ring_submit(listener, bytes_of(bytes, core_request_size(r)), &slot), ERR_OK);
}

/* Checks the batches that gather_next returns. Each letter is a request: equal letters can share a
 * batch, except x, which is never batched. */
static void expect_turns(struct gather *g, struct ring *worker, const char *const *turns)
{
    for (; *turns != NULL; turns++) {
        struct held *held[MULTIBUF_WIDTH];
        cr_assert_eq(gather_fill(g, worker), ERR_OK);
        const unsigned count = gather_next(g, held);
        char got[MULTIBUF_WIDTH + 1] = { 0 };
        for (unsigned i = 0; i < count; i++) {
            got[i] = (char)held[i]->request.request_id[0];
        }
        cr_expect_str_eq(got, *turns);
        gather_done(held, count);
    }
}

Test(hsm_multibuf_worker, the_oldest_request_runs_next_with_others_of_its_kind)
{
    static const char asked[] = "abxaababaaaaaaaaxb";
    static const char *const together[] = { "aaaaaaaa", "bbbb", "x", "aaaa", "x", NULL };
    static const char *const alone[] = { "a", "b", "x", "a", NULL };
    int fds[3], mine[3];
    struct ring *listener = NULL, *worker = NULL;
    struct gather *g = NULL;
    cr_assert_eq(ring_create(fds), ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        mine[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 3);
    }
    cr_assert_eq(ring_attach(fds, true, &worker), ERR_OK);
    ring_worker_start(worker);
    cr_assert_eq(ring_attach(mine, false, &listener), ERR_OK);
    cr_assert_eq(gather_open(&g), ERR_OK);
    for (unsigned turn = 0; turn < 2; turn++) {
        for (const char *at = asked; *at != 0; at++) {
            struct core_request r =
                request(*at == 'x' ? CORE_ATTRIBUTES : CORE_SIGN,
                        *at == 'a' ? CKM_ECDSA : CKM_SHA256_RSA_PKCS, &ec[1], none);
            r.request_id[0] = (uint8_t)*at;
            submit(listener, &r);
        }
        gather_ahead(g, turn == 0 ? GATHER_MAX : 1);
        expect_turns(g, worker, turn == 0 ? together : alone);
    }
    gather_close(g);
    ring_detach(listener);
    ring_detach(worker);
}

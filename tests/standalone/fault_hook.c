/* SPDX-License-Identifier: Apache-2.0 */
/* Injects faults into signatures (attacks 44, 45). The core's test hook corrupts a result before it
 * is verified: no byte may be returned, the key is set aside, and other keys keep working. Also
 * flips one bit of an RSA key's d, p, q, dP, dQ or qInv at the time of use. Linked with the core's
 * hook objects.
 *
 *   fault_hook [RUNS]    RUNS faults of each kind for RSA (default 500) */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hsm-sim/core/fastkey/fastkey.h"
#include "hsm-sim/core/mechanism/selftest_key.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/policy.h"
#include "tests/lib/fixture/multibuf.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static const struct bytes none;
static int failed;

static void report(bool good, const char *name)
{
    printf("%s %s\n", good ? "ok" : "not ok", name);
    failed |= !good;
}

/* Reseals a blob's key under a new object id, because a fault disables the object that it hit. */
static struct buf reseal_with_new_id(const struct buf *blob)
{
    static uint8_t plain[LIMIT_BLOB];
    struct seal_opened opened;
    const struct seal_source source = { .now = fixture.wall_s };
    struct buf out = { 0 };
    if (seal_open(buf_bytes(blob), &fixture.ring, &source, SEAL_K, plain, sizeof plain, &opened) ==
        ERR_OK) {
        out = worker_fixture_seal(&fixture, &opened.info);
    }
    return out;
}

static bool has_no_output(void)
{
    return fixture.reply.section[0].size == 0 && bytes_all_zero(bytes_of(fixture.out, 512));
}

static enum err sign(const struct buf *blob, uint64_t mechanism, struct bytes p)
{
    memset(fixture.out, 0, 1024);
    return worker_fixture_operate(&fixture, CORE_SIGN, mechanism, blob, p, bytes_of_text("message"),
                                  none);
}

/* Injects a fault into each of `runs` copies of a key. Each must keep failing; the original
 * signs. */
static void faults(
    const char *name, const struct buf *blob, uint64_t mechanism, struct bytes p, unsigned runs)
{
    bool good = true;
    for (unsigned i = 0; i < runs && good; i++) {
        BUF_SCOPED key = reseal_with_new_id(blob);
        fastkey_fault_plant(1);
        good = sign(&key, mechanism, p) == ERR_FAULT && has_no_output();
        good = good && sign(&key, mechanism, p) == ERR_FAULT && has_no_output();
    }
    good = good && sign(blob, mechanism, p) == ERR_OK && fixture.reply.section[0].size > 0;
    report(good, name);
}

/* Injects one fault into a batch of eight signatures. Only that one may fail, and disables the
 * key. */
static bool one_of_eight(const struct buf *key, uint64_t mechanism)
{
    struct core_request r = { .command = CORE_SIGN,
                              .mechanism = mechanism,
                              .handle = FIXTURE_USER };
    struct core_reply reply;
    unsigned faulty = 0, good = 0;
    r.section[0] = buf_bytes(key);
    r.section[2] = bytes_of_text("message");
    fastkey_fault_plant(1);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        worker_multibuf_begin(fixture.worker, i, &r);
        worker_answer(fixture.worker, &r, fixture.out, sizeof fixture.out, &reply);
        if (!worker_multibuf_waits(fixture.worker)) {
            return false;
        }
    }
    worker_multibuf_compute(fixture.worker);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        memset(fixture.out, 0, 1024);
        worker_multibuf_resume(fixture.worker, i);
        worker_answer(fixture.worker, &r, fixture.out, sizeof fixture.out, &fixture.reply);
        worker_multibuf_end(fixture.worker);
        faulty += fixture.reply.error == ERR_FAULT && has_no_output() ? 1 : 0;
        good += fixture.reply.error == ERR_OK && fixture.reply.section[0].size > 0 ? 1 : 0;
    }
    return faulty == 1 && good == MULTIBUF_WIDTH - 1 && sign(key, mechanism, none) == ERR_FAULT;
}

static void faults_in_multibuf(const char *name,
                               const struct buf *blob,
                               uint64_t mechanism,
                               unsigned runs)
{
    struct multibuf *multibuf = multibuf_fixture_open();
    bool good = true;
    if (multibuf == NULL) {
        printf("skip %s: no crypto-mb here, or not for this processor\n", name);
        return;
    }
    worker_use_multibuf(fixture.worker, multibuf);
    for (unsigned i = 0; i < runs && good; i++) {
        BUF_SCOPED key = reseal_with_new_id(blob);
        good = one_of_eight(&key, mechanism);
    }
    worker_use_multibuf(fixture.worker, NULL);
    multibuf_close(multibuf);
    report(good, name);
}

/* A faulty raw decryption would also reveal a prime, so the batch must discard it for
 * recomputation. */
static void decryption_faults(const char *name, unsigned runs)
{
    static const uint8_t cipher[256] = { 1, 2, 3 };
    const struct key_info key = { .class = SEAL_CLASS_PRIVATE,
                                  .type = SEAL_KEY_RSA,
                                  .bits = 2048,
                                  .material = { selftest_rsa, sizeof selftest_rsa } };
    const struct multibuf_request q = { .op = MULTIBUF_DECRYPT,
                                        .key = &key,
                                        .input = { cipher, sizeof cipher } };
    struct multibuf *multibuf = multibuf_fixture_open();
    bool good = true;
    if (multibuf == NULL) {
        printf("skip %s: no crypto-mb here, or not for this processor\n", name);
        return;
    }
    for (unsigned run = 0; run < runs; run++) {
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            multibuf_job_begin(multibuf_job_at(multibuf, i));
            good &= multibuf_job_run(multibuf_job_at(multibuf, i), &q, NULL) == ERR_BUSY;
        }
        fastkey_fault_plant(1);
        multibuf_compute(multibuf);
        for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
            uint8_t out[256] = { 0 };
            const enum err e = multibuf_job_run(multibuf_job_at(multibuf, i), &q, out);
            good &= i > 0 ? e == ERR_OK : e == ERR_NOTFOUND && bytes_all_zero(bytes_of(out, 256));
            multibuf_job_end(multibuf_job_at(multibuf, i));
        }
    }
    multibuf_close(multibuf);
    report(good, name);
}

/* Two signatures of one message under different public halves reveal an Ed25519 key. Signing twice
 * and comparing would miss this fault, because both results are equally wrong. */
static void broken_ed25519_pairs(void)
{
    const struct fastkey_ed_message message = { .data = bytes_of_text("message") };
    struct fastkey_ecx *f = NULL;
    uint8_t pair[64], out[64];
    const struct bytes key = { pair, sizeof pair };
    size_t size = 0;
    bool good = fastkey_ecx_open(&f) == ERR_OK &&
                fastkey_ecx_generate(f, SEAL_CURVE_ED25519, pair) == ERR_OK &&
                fastkey_ecx_sign(f, SEAL_CURVE_ED25519, key, &message, out, &size) == ERR_OK;
    for (unsigned bit = 0; bit < 8 * sizeof pair && good; bit++) {
        pair[bit / 8] ^= (uint8_t)(1u << bit % 8);
        good = fastkey_ecx_sign(f, SEAL_CURVE_ED25519, key, &message, out, &size) == ERR_FAULT &&
               bytes_all_zero(bytes_of(out, sizeof out));
        pair[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    fastkey_ecx_close(f);
    report(good, "no_faulty_ed25519_signature_of_a_corrupted_pair_comes_out");
}

enum { RSA_PUBLIC = 256 + 8, RSA_ALL = RSA_PUBLIC + 256 + 5 * 128 };

/* With one key bit flipped, signing must fail or be correct (OpenSSL may not use that
 * component). */
static bool broken_key_signs_rightly(const struct key_info *info,
                                     unsigned at,
                                     const struct buf *public)
{
    static uint8_t broken[RSA_ALL];
    struct key_info changed = *info;
    memcpy(broken, info->material.data, RSA_ALL);
    broken[at] ^= (uint8_t)(1u << at % 8);
    changed.material = bytes_of(broken, RSA_ALL);
    BUF_SCOPED key = worker_fixture_seal(&fixture, &changed);
    if (sign(&key, CKM_SHA256_RSA_PKCS, none) != ERR_OK) {
        return has_no_output();
    }
    BUF_SCOPED signature = worker_fixture_take(&fixture, 0);
    return worker_fixture_operate(&fixture, CORE_VERIFY, CKM_SHA256_RSA_PKCS, public, none,
                                  bytes_of_text("message"), buf_bytes(&signature)) == ERR_OK;
}

static void broken_keys(const struct buf blob[2], unsigned runs)
{
    static uint8_t plain[LIMIT_BLOB];
    struct seal_opened opened;
    const struct seal_source source = { .now = fixture.wall_s };
    bool good = seal_open(buf_bytes(&blob[1]), &fixture.ring, &source, SEAL_K, plain, sizeof plain,
                          &opened) == ERR_OK &&
                opened.info.material.size == RSA_ALL;
    for (unsigned i = 0; i < runs && good; i++) {
        const unsigned at =
            RSA_PUBLIC + i * 7919u % (RSA_ALL - RSA_PUBLIC); /* scatters over all private bytes */
        good = broken_key_signs_rightly(&opened.info, at, &blob[0]);
    }
    report(good, "no_faulty_signature_of_a_broken_rsa_key_comes_out");
}

/* Injects faults into post-quantum signatures, which are hedged because no parameter is given. */
static void pqc_faults(
    const char *name, uint64_t generator, uint64_t set, uint64_t mechanism, unsigned runs)
{
    struct buf blob[2] = { { 0 } }, a[2] = { { 0 } };
    BUF_SCOPED t = { 0 };
    if (template_put_u64(&t, CKA_PARAMETER_SET, set) != ERR_OK ||
        worker_fixture_pair(&fixture, generator, &t, NULL, blob, a) != ERR_OK) {
        printf("skip %s: this OpenSSL is older than 3.5\n", name);
        return;
    }
    faults(name, &blob[1], mechanism, none, runs);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

int main(int argc, char **argv)
{
    const unsigned runs = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 500;
    struct buf blob[2] = { { 0 } }, a[2] = { { 0 } };
    BUF_SCOPED pss = { 0 };
    const struct mechanism_pss wire = { CKM_SHA256, CKG_MGF1_SHA256, 32 };
    (void)!freopen("/dev/null", "w", stderr); /* each fault writes a line to the security log */
    worker_fixture_open(&fixture);
    fixture.keyring_policy.value[POLICY_CHECK_ECDSA] = 1;
    if (mechanism_pss_append(&pss, &wire) != ERR_OK) {
        return 1;
    }
    worker_fixture_rsa_pair(&fixture, blob, a);
    faults("no_faulty_rsa_signature_comes_out", &blob[1], CKM_SHA256_RSA_PKCS, none, runs);
    faults("no_faulty_pss_signature_comes_out", &blob[1], CKM_SHA256_RSA_PKCS_PSS, buf_bytes(&pss),
           runs);
    faults_in_multibuf("no_faulty_rsa_signature_comes_out_of_a_batch", &blob[1],
                       CKM_SHA256_RSA_PKCS, runs);
    decryption_faults("no_faulty_rsa_decryption_comes_out_of_a_batch", runs);
    broken_keys(blob, runs);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_ED25519, blob, a);
    faults("no_faulty_ed25519_signature_comes_out", &blob[1], CKM_EDDSA, none, 4000);
    broken_ed25519_pairs();
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_ED448, blob, a);
    faults("no_faulty_ed448_signature_comes_out", &blob[1], CKM_EDDSA, none, 1000);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    faults("no_faulty_ecdsa_signature_comes_out_where_the_policy_checks", &blob[1],
           CKM_ECDSA_SHA256, none, 4000);
    faults_in_multibuf("no_faulty_ecdsa_signature_comes_out_of_a_batch_where_the_policy_checks",
                       &blob[1], CKM_ECDSA_SHA256, 1000);
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    pqc_faults("no_faulty_ml_dsa_signature_comes_out", CKM_ML_DSA_KEY_PAIR_GEN, CKP_ML_DSA_65,
               CKM_ML_DSA, 1000);
    pqc_faults("no_faulty_slh_dsa_signature_comes_out", CKM_SLH_DSA_KEY_PAIR_GEN,
               CKP_SLH_DSA_SHA2_128F, CKM_SLH_DSA, 30);
    worker_fixture_close(&fixture);
    return failed;
}

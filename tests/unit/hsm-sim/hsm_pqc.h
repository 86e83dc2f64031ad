/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers for the ML-KEM, ML-DSA and SLH-DSA tests: a worker fixture, key import and key
 * generation. Include it only once per test program. */
#ifndef RINGKEEP_TESTS_UNIT_HSM_SIM_HSM_PQC_H
#define RINGKEEP_TESTS_UNIT_HSM_SIM_HSM_PQC_H

#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/worker/internal.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static const struct bytes none;

static void begin(void)
{
    worker_fixture_open(&fixture);
}
static void end(void)
{
    worker_fixture_close(&fixture);
}

#define NEEDS_OPENSSL_3_5                                                                          \
    if (fastkey_pqc_abilities(fixture.worker->mech.pqc) != PQC_ALL) {                              \
        cr_skip("this OpenSSL has no ML-KEM, ML-DSA and SLH-DSA: it is older than 3.5");           \
    }

static struct buf template_of(uint64_t class, uint64_t type, uint64_t set)
{
    struct buf t = { 0 };
    cr_assert_eq(template_put_u64(&t, CKA_CLASS, class), ERR_OK);
    cr_assert_eq(template_put_u64(&t, CKA_KEY_TYPE, type), ERR_OK);
    cr_assert_eq(template_put_u64(&t, CKA_PARAMETER_SET, set), ERR_OK);
    return t;
}

static inline enum err import(const struct buf *t, struct bytes material, struct buf *blob)
{
    static const uint8_t challenge[16] = { 7 };
    BUF_SCOPED envelope =
        worker_fixture_envelope(&fixture, buf_bytes(t), bytes_of(challenge, 16), material);
    worker_fixture_request(&fixture, CORE_IMPORT, FIXTURE_USER);
    fixture.request.number = BLOB_TOKEN;
    fixture.request.section[0] = buf_bytes(t);
    fixture.request.section[1] = bytes_of(challenge, 16);
    fixture.request.section[2] = buf_bytes(&envelope);
    fixture.request.section[3] = worker_fixture_id(&fixture);
    const enum err e = worker_fixture_answer(&fixture);
    if (e == ERR_OK) {
        *blob = worker_fixture_take(&fixture, 0);
    }
    return e;
}

/* Generates a key pair with the row's parameter set. Index 0 is the public key, 1 the private
 * key. */
static inline enum err pair(const struct pqc_row *row, struct buf blob[2], struct buf a[2])
{
    static const struct {
        uint16_t type;
        uint64_t mechanism;
    } generators[] = { { CKK_ML_KEM, CKM_ML_KEM_KEY_PAIR_GEN },
                       { CKK_ML_DSA, CKM_ML_DSA_KEY_PAIR_GEN },
                       { CKK_SLH_DSA, CKM_SLH_DSA_KEY_PAIR_GEN } };
    BUF_SCOPED public = { 0 };
    BUF_SCOPED private = { 0 };
    cr_assert_eq(template_put_u64(&public, CKA_PARAMETER_SET, row->number), ERR_OK);
    cr_assert_eq(template_put_bool(&private, CKA_EXTRACTABLE, true), ERR_OK);
    return worker_fixture_pair(&fixture, generators[row->key_type - CKK_ML_KEM].mechanism, &public,
                               &private, blob, a);
}

static inline struct buf signing(uint64_t hedge, struct bytes context)
{
    struct buf out = { 0 };
    const struct mechanism_signing p = { .hedge = hedge, .context = context };
    cr_assert_eq(mechanism_signing_append(&out, &p), ERR_OK);
    return out;
}

#endif

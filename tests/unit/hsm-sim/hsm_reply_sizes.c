/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the largest derived keys and EC pairs fit the ring slot that the daemon chooses. */
#include <criterion/criterion.h>

#include "hsm-sim/driver/core_costs.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;

static void begin(void)
{
    worker_fixture_open(&fixture);
}
static void end(void)
{
    worker_fixture_close(&fixture);
}
TestSuite(hsm_reply_sizes, .init = begin, .fini = end, .timeout = 60);

/* Adds `count` allowed mechanisms. They enlarge a reply the most, because the blob's key section
 * repeats them. */
static void allow(struct buf *template, size_t count)
{
    uint8_t list[8 * SEAL_MECHANISMS];
    for (size_t i = 0; i < count; i++) {
        put_u64(list + 8 * i, i);
    }
    cr_assert_eq(template_put(template, CKA_ALLOWED_MECHANISMS, bytes_of(list, 8 * count)), ERR_OK);
}

static void expect_fit(bool small)
{
    const size_t bound =
        core_costs_reply_size(core_command_find(fixture.request.command), &fixture.request);
    cr_assert_leq(core_reply_size(&fixture.reply), bound, "%zu of %zu",
                  core_reply_size(&fixture.reply), bound);
    cr_assert(!small || bound <= LIMIT_RING_SMALL);
}

Test(hsm_reply_sizes, an_ec_pair_fits_the_estimated_reply_size)
{
    BUF_SCOPED t = { 0 };
    cr_assert_eq(template_put(&t, CKA_EC_PARAMS, worker_fixture_curve(SEAL_CURVE_P521)), ERR_OK);
    cr_assert_eq(template_put_bool(&t, CKA_PRIVATE, true), ERR_OK);
    for (size_t count = 1; count <= SEAL_MECHANISMS; count++) {
        struct buf blob[2] = { { 0 } }, a[2] = { { 0 } };
        allow(&t, count);
        cr_assert_eq(worker_fixture_pair(&fixture, CKM_EC_KEY_PAIR_GEN, &t, NULL, blob, a), ERR_OK);
        expect_fit(count == 1);
        worker_fixture_drop(blob, 2);
        worker_fixture_drop(a, 2);
    }
}

Test(hsm_reply_sizes, a_derived_key_fits_the_estimated_reply_size)
{
    BUF_SCOPED t = { 0 };
    BUF_SCOPED parameter = { 0 };
    struct buf blob[2] = { { 0 } }, a[2] = { { 0 } };
    struct mechanism_ecdh wire = { .kdf = CKD_SHA256_KDF };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    cr_assert_eq(template_get(buf_bytes(&a[0]), CKA_EC_POINT, &wire.point), ERR_OK);
    cr_assert_eq(mechanism_ecdh_append(&parameter, &wire), ERR_OK);
    cr_assert_eq(template_put_u64(&t, CKA_VALUE_LEN, 512), ERR_OK);
    for (size_t count = 1; count <= SEAL_MECHANISMS; count++) {
        FIXTURE_MADE_SCOPED made = { { 0 }, { 0 } };
        allow(&t, count);
        cr_assert_eq(worker_fixture_derive(&fixture, CKM_ECDH1_DERIVE, &blob[1],
                                           buf_bytes(&parameter), &t, BLOB_TOKEN, &made),
                     ERR_OK);
        expect_fit(count == 1);
    }
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
}

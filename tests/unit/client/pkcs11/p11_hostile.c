/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the module against one scripted member: calls that need no request, and malicious replies
 * (tests/attacks, row 78) such as results of the wrong length, malformed attribute
 * lists and invalid messages. The module must return CKR_DEVICE_ERROR and never write past the
 * caller's buffer. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/frame.h"
#include "tests/lib/fake/p11_fake.h"

TestSuite(p11_hostile, .timeout = 60);

#define GUARD 0xc7

static struct p11_fake p;

/* Signs `data_size` bytes. The fake member's signature is one byte longer than the data. */
static CK_RV sign(CK_ULONG data_size, CK_BYTE out[128], CK_ULONG capacity)
{
    CK_BYTE data[128] = { 0 };
    CK_MECHANISM m = { CKM_ECDSA, NULL, 0 };
    memset(out, GUARD, 128);
    const CK_RV rv = p.f->C_SignInit(p.session, &m, 1);
    return rv != CKR_OK ? rv : p.f->C_Sign(p.session, data, data_size, out, &capacity);
}

static bool untouched(const CK_BYTE *out, size_t from)
{
    for (size_t i = from; i < 128; i++) {
        if (out[i] != GUARD) {
            return false;
        }
    }
    return true;
}

Test(p11_hostile, a_signature_of_the_wrong_length_is_a_device_error)
{
    CK_BYTE out[128];
    p11_fake_open(&p, bytes_of(NULL, 0), 3);
    cr_expect_eq(sign(63, out, 64), CKR_OK, "64 bytes are right");
    cr_expect(untouched(out, 64));
    cr_expect_eq(sign(100, out, 128), CKR_DEVICE_ERROR, "101 bytes");
    cr_expect(untouched(out, 0));
    cr_expect_eq(sign(64, out, 128), CKR_DEVICE_ERROR, "65 bytes");
    cr_expect(untouched(out, 0));
    cr_expect_eq(sign(10, out, 128), CKR_DEVICE_ERROR, "11 bytes");
    cr_expect(untouched(out, 0));
    p11_fake_close(&p);
}

Test(p11_hostile, a_malformed_reply_is_a_device_error_and_leaves_the_buffer_untouched)
{
    static const enum fake_fault faults[] = { FAKE_GARBAGE,    FAKE_NOISE,    FAKE_WRONG_ID,
                                              FAKE_WRONG_TYPE, FAKE_TOO_LONG, FAKE_TRUNCATED,
                                              FAKE_BARE };
    CK_BYTE out[128];
    p11_fake_open(&p, bytes_of(NULL, 0), 3);
    ringkeep_set_call_ms(p11_client(), 2000);
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        fake_cluster_script(&p.cluster, 0, FRAME_SIGN, faults[i], ERR_OK, 0);
        cr_expect_eq(sign(63, out, 64), CKR_DEVICE_ERROR, "fault %u", (unsigned)faults[i]);
        cr_expect(untouched(out, 0), "fault %u", (unsigned)faults[i]);
    }
    fake_cluster_script(&p.cluster, 0, FRAME_SIGN, FAKE_NONE, ERR_OK, 0);
    cr_expect_eq(sign(63, out, 64), CKR_OK, "and goes on");
    p11_fake_close(&p);
}

Test(p11_hostile, an_object_with_a_malformed_attribute_list_is_unusable)
{
    static const uint8_t malformed[] = { 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 3, 1, 2, 3, 4 };
    CK_BYTE out[16];
    CK_OBJECT_HANDLE found[2];
    CK_ULONG n = 0;
    p11_fake_open(&p, bytes_of(malformed, sizeof(malformed)), 3);
    CK_ATTRIBUTE a = { CKA_CLASS, out, sizeof(out) };
    cr_expect_eq(p.f->C_FindObjectsInit(p.session, NULL, 0), CKR_OK);
    cr_expect_eq(p.f->C_FindObjects(p.session, found, 2, &n), CKR_OK);
    cr_expect_eq(n, 2, "never more handles than asked for");
    cr_expect_eq(p.f->C_FindObjectsFinal(p.session), CKR_OK);
    cr_expect_eq(p.f->C_GetAttributeValue(p.session, 1, &a, 1), CKR_ATTRIBUTE_TYPE_INVALID);
    cr_expect_eq(a.ulValueLen, CK_UNAVAILABLE_INFORMATION);
    CK_MECHANISM m = { CKM_ECDSA, NULL, 0 };
    cr_expect_neq(p.f->C_SignInit(p.session, &m, 1), CKR_OK);
    p11_fake_close(&p);
}

static unsigned request_count(void)
{
    unsigned sum = 0;
    for (unsigned type = 0; type < FAKE_TYPES; type++) {
        sum += fake_cluster_seen(&p.cluster, 0, type);
    }
    return sum;
}

/* The module handles sessions, digests, length queries and short buffers without the cluster. */
Test(p11_hostile, local_calls_send_no_request)
{
    CK_ULONG count = 1;
    CK_BYTE data[32] = { 0 }, out[64];
    CK_SESSION_INFO info;
    CK_MECHANISM_INFO mechanism;
    CK_MECHANISM ec = { CKM_ECDSA, NULL, 0 }, sha = { CKM_SHA256, NULL, 0 };
    p11_fake_open(&p, bytes_of(NULL, 0), 3);
    CK_ATTRIBUTE a = { CKA_KEY_TYPE, out, sizeof(out) };
    cr_assert_eq(p.f->C_GetAttributeValue(p.session, 1, &a, 1), CKR_OK);
    cr_assert_eq(p.f->C_GetSlotList(CK_TRUE, &p.slot, &count), CKR_OK);
    cr_assert_eq(p.f->C_GetMechanismInfo(p.slot, CKM_ECDSA, &mechanism),
                 CKR_OK); /* caches the mechanisms that policies allow */
    const unsigned before = request_count();
    for (unsigned i = 0; i < 10000; i++) {
        CK_SESSION_HANDLE s = 0;
        cr_assert_eq(p.f->C_OpenSession(p.slot, CKF_SERIAL_SESSION, NULL, NULL, &s), CKR_OK);
        cr_assert_eq(p.f->C_GetSessionInfo(s, &info), CKR_OK);
        if (i % 2 == 0) {
            cr_assert_eq(p.f->C_CloseSession(s), CKR_OK);
        }
    }
    cr_expect_eq(p.f->C_GetMechanismInfo(p.slot, CKM_ECDSA, &mechanism), CKR_OK);
    a.ulValueLen = sizeof(out);
    cr_expect_eq(p.f->C_GetAttributeValue(p.session, 1, &a, 1), CKR_OK);
    cr_expect_eq(p.f->C_DigestInit(p.session, &sha), CKR_OK);
    cr_expect_eq(p.f->C_Digest(p.session, data, 32, out, &(CK_ULONG){ 32 }), CKR_OK);
    cr_expect_eq(p.f->C_SignInit(p.session, &ec, 1), CKR_OK);
    count = 0;
    cr_expect_eq(p.f->C_Sign(p.session, data, 32, NULL, &count), CKR_OK);
    cr_expect_eq(count, 64);
    count = 63;
    cr_expect_eq(p.f->C_Sign(p.session, data, 32, out, &count), CKR_BUFFER_TOO_SMALL);
    cr_expect_eq(count, 64);
    cr_expect_eq(request_count(), before, "%u requests", request_count() - before);
    p11_fake_close(&p);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Compares CMAC, CCM, XTS and segmented GCM in several requests with the same data in one, and
 * tests which continuations the core refuses. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"
#include "tests/lib/fixture/worker.h"

#define OK(e) cr_assert_eq(e, ERR_OK)
#define RESULT fixture.reply.section[0]
#define STATE CONTINUATION_SIZE

static struct worker_fixture fixture;
static const struct bytes none;
static uint8_t text[4096], single_part[4200], states[LIMIT_STREAM_SEGMENTS][STATE];
static struct buf key, parameter;
static uint64_t mechanism;

/* Selects the mechanism `with` and a key whose value depends on `which`. All keys share one object
 * id. */
static void use_key(uint64_t with, size_t size, size_t which)
{
    const bool xts = with == CKM_AES_XTS;
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = xts ? SEAL_KEY_AES_XTS : SEAL_KEY_AES,
                                   .bits = (uint16_t)(8 * size),
                                   .usage = SEAL_ENCRYPT | SEAL_DECRYPT | SEAL_SIGN | SEAL_VERIFY,
                                   .material = bytes_of(text + which, size) };
    buf_drop(&key);
    fixture.next_id = 0;
    key = worker_fixture_seal(&fixture, &info);
    mechanism = with;
}

static void use_iv(size_t iv, size_t aad, unsigned tag)
{
    const struct mechanism_gcm p = { 8 * tag, bytes_of(text, iv), bytes_of(text, aad) };
    buf_clear(&parameter);
    OK(mechanism_gcm_append(&parameter, &p));
}

static void begin(void)
{
    worker_fixture_open(&fixture);
    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = (uint8_t)(i * 7 + i / 256 + 1);
    }
}
static void end(void)
{
    buf_drop(&key);
    buf_drop(&parameter);
    worker_fixture_close(&fixture);
}
TestSuite(hsm_streams, .init = begin, .fini = end, .timeout = 120);

static enum err ask(unsigned command,
                    struct bytes data,
                    struct bytes stream_info,
                    const uint8_t *state)
{
    worker_fixture_request(&fixture, command, FIXTURE_USER);
    struct bytes *section = fixture.request.section;
    fixture.request.mechanism = mechanism;
    section[CORE_IN(ENCRYPT, blob)] = buf_bytes(&key);
    section[CORE_IN(ENCRYPT, parameter)] = state == NULL ? buf_bytes(&parameter) : none;
    section[CORE_IN(ENCRYPT, data)] = data;
    section[CORE_IN(ENCRYPT, stream)] = stream_info;
    section[CORE_IN(ENCRYPT, continuation)] = bytes_of(state, state == NULL ? 0 : STATE);
    return worker_fixture_answer(&fixture);
}

static void at_once(unsigned command, size_t size)
{
    OK(ask(command, bytes_of(text, size), none, NULL));
    memcpy(single_part, RESULT.data, RESULT.size);
}

static void extend(uint8_t digest[DIGEST_SIZE], const uint8_t *data, size_t size)
{
    digest_sha256((struct bytes[]){ { digest, DIGEST_SIZE }, { data, size } }, 2, digest);
}

static enum err cmac_part(size_t at, size_t size, bool first)
{
    worker_fixture_request(&fixture, CORE_PART, FIXTURE_USER);
    fixture.request.mechanism = mechanism;
    fixture.request.number = CONTINUATION_SIGN;
    fixture.request.section[CORE_IN(PART, blob)] = buf_bytes(&key);
    fixture.request.section[CORE_IN(PART, data)] = bytes_of(text + at, size);
    fixture.request.section[CORE_IN(PART, continuation)] = bytes_of(states, first ? 0 : STATE);
    TRY(worker_fixture_answer(&fixture));
    memcpy(states, RESULT.data, STATE);
    return ERR_OK;
}

Test(hsm_streams, multi_part_cmac_matches_single_part_cmac)
{
    static const size_t sizes[] = { 0, 1, 15, 16, 17, 31, 32, 47, 48, 1100 };
    for (size_t i = 0; i < 500; i++) {
        const size_t a = sizes[i % 10], b = sizes[i / 10 % 10], c = sizes[i / 100];
        use_key(CKM_AES_CMAC, 16 + i % 3 * 8, 0);
        at_once(CORE_SIGN, a + b + c);
        OK(cmac_part(0, a, true));
        OK(cmac_part(a, b, false));
        OK(ask(CORE_SIGN, bytes_of(text + a + b, c), none, states[0]));
        cr_assert(bytes_equal(RESULT, bytes_of(single_part, 16)), "%zu, %zu, %zu", a, b, c);
    }
    cr_expect_eq(ask(CORE_VERIFY, none, bytes_of(single_part, 16), states[0]), ERR_CONTINUATION);
}

Test(hsm_streams, a_continuation_is_bound_to_the_key_value)
{
    const uint8_t total[8] = { 64 };
    use_key(CKM_AES_CMAC, 32, 0);
    OK(cmac_part(0, 32, true));
    use_key(CKM_AES_CMAC, 32, 1);
    cr_expect_eq(cmac_part(0, 32, false), ERR_CONTINUATION);
    cr_expect_eq(ask(CORE_SIGN, none, none, states[0]), ERR_CONTINUATION);
    use_iv(12, 0, 16);
    for (unsigned i = 0; i < 2; i++) {
        use_key(i == 0 ? CKM_AES_GCM : CKM_AES_CCM, 32, 0);
        OK(ask(CORE_DECRYPT, bytes_of(text, 16), bytes_of(total, 8), NULL));
        memcpy(states, RESULT.data, STATE);
        use_key(mechanism, 32, 1);
        cr_expect_eq(ask(CORE_DECRYPT, bytes_of(text, 16), none, states[0]), ERR_CONTINUATION);
        use_key(mechanism, 32, 0);
        OK(ask(CORE_DECRYPT, bytes_of(text, 16), none, states[0]));
    }
}

Test(hsm_streams, chunked_ccm_matches_single_part_ccm)
{
    static const size_t aads[] = { 0, 1, 14, 15, 30, 1300 };
    for (unsigned i = 0; i < 7 * 6 * 5; i++) {
        const unsigned tag = 8 + i % 5 * 2, cut = 16 + i % 4 * 400, rest = 1 + i;
        uint8_t stream_info[40] = { 0 };
        use_key(CKM_AES_CCM, 16 + i / 70 * 8, 0);
        use_iv(7 + i % 7, aads[i % 6], tag);
        at_once(CORE_ENCRYPT, cut + rest);
        put_u64(stream_info, cut + rest);
        extend(stream_info + 8, text, cut);
        extend(stream_info + 8, text + cut, rest);
        OK(ask(CORE_ENCRYPT, bytes_of(text, cut), bytes_of(stream_info, 40), NULL));
        cr_assert_arr_eq(RESULT.data + STATE, single_part, cut);
        memcpy(states, RESULT.data, STATE);
        OK(ask(CORE_ENCRYPT, bytes_of(text + cut, rest), none, states[0]));
        cr_assert(bytes_equal(RESULT, bytes_of(single_part + cut, rest + tag)), "row %u", i);
        OK(ask(CORE_DECRYPT, bytes_of(single_part, cut), bytes_of(stream_info, 8), NULL));
        cr_assert_arr_neq(RESULT.data + STATE, text, cut);
        memcpy(states, RESULT.data, STATE);
        const struct bytes last = bytes_of(single_part + cut, rest);
        cr_assert_eq(ask(CORE_DECRYPT, last, bytes_of(text, tag), states[0]), ERR_DATA_INVALID);
        OK(ask(CORE_DECRYPT, last, bytes_of(single_part + cut + rest, tag), states[0]));
    }
    const uint8_t too_long[8] = { 0, 0, 1 };
    use_iv(13, 0, 16);
    cr_expect_eq(ask(CORE_DECRYPT, bytes_of(text, 16), bytes_of(too_long, 8), NULL),
                 ERR_DATA_LENGTH);
}

Test(hsm_streams, xts_from_an_offset_matches_single_part_xts)
{
    static const uint64_t wrong[] = { 1, LIMIT_DATA_XTS, UINT64_MAX - 15 };
    uint8_t offset[8];
    OK(buf_append(&parameter, bytes_of(text, 16), 16));
    for (size_t i = 0; i < 200; i++) {
        const unsigned command = i % 3 == 0 ? CORE_DECRYPT : CORE_ENCRYPT;
        use_key(CKM_AES_XTS, 32 + i % 2 * 32, i);
        at_once(command, 16 * i + 16 + i);
        put_u64(offset, 16 * i);
        OK(ask(command, bytes_of(text + 16 * i, 16 + i), bytes_of(offset, 8), NULL));
        cr_assert(bytes_equal(RESULT, bytes_of(single_part + 16 * i, 16 + i)), "row %zu", i);
    }
    for (size_t i = 0; i < 3; i++) {
        put_u64(offset, wrong[i]);
        cr_expect_eq(ask(CORE_ENCRYPT, bytes_of(text, 16), bytes_of(offset, 8), NULL),
                     ERR_DATA_LENGTH);
    }
    cr_expect_eq(ask(CORE_ENCRYPT, bytes_of(text, 16), bytes_of(offset, 7), NULL), ERR_USAGE);
}

/* -- segments -- */

static enum err split(unsigned command, uint64_t total, uint64_t each, struct bytes digest)
{
    uint8_t stream_info[16];
    put_u64(stream_info, total);
    put_u64(stream_info + 8, each);
    TRY(ask(command, digest, bytes_of(stream_info, 16), NULL));
    memcpy(states, RESULT.data, RESULT.size);
    return ERR_OK;
}

static void feed(unsigned command, size_t segment, const uint8_t *data, size_t size)
{
    OK(ask(command, bytes_of(data, size), none, states[segment]));
    memcpy(states[segment], RESULT.data, STATE);
}

static enum err join(unsigned command, size_t count, struct bytes tag)
{
    return ask(command, bytes_of(states[1], (count - 1) * STATE), tag, states[0]);
}

Test(hsm_streams, segmented_gcm_matches_single_part_gcm)
{
    for (size_t i = 0; i < 60; i++) {
        const size_t each = 16 + i % 11 * 48, count = 2 + i % 7, last = 1 + i * 5 % each;
        const size_t total = (count - 1) * each + last;
        use_key(CKM_AES_GCM, 16 + i % 3 * 8, i);
        use_iv(i % 2 == 0 ? 12 : i, i % 5 * 8, 16);
        at_once(CORE_ENCRYPT, total);
        OK(split(CORE_ENCRYPT, total, each, none));
        for (size_t k = count, size = last; k-- > 0; size = each) {
            feed(CORE_ENCRYPT, k, text + k * each, size);
            cr_assert_arr_eq(RESULT.data + STATE, single_part + k * each, size);
        }
        OK(join(CORE_ENCRYPT, count, none));
        cr_assert(bytes_equal(RESULT, bytes_of(single_part + total, 16)), "row %zu", i);
        OK(split(CORE_DECRYPT, total, each, none));
        for (size_t k = count, size = last; k-- > 0; size = each) {
            feed(CORE_DECRYPT, k, single_part + k * each, size);
        }
        cr_assert_arr_neq(RESULT.data + STATE, text, each);
        cr_assert_eq(join(CORE_DECRYPT, count, none), ERR_DATA_LENGTH);
        cr_assert_eq(join(CORE_DECRYPT, count, bytes_of(text, 16)), ERR_DATA_INVALID);
        OK(join(CORE_DECRYPT, count, bytes_of(single_part + total, 16)));
    }
}

Test(hsm_streams, joining_gcm_segments_requires_all_finished_segments_of_one_message)
{
    static const uint64_t sizes[] = { 0, 16, 100, 208, UINT64_C(1) << 63 };
    uint8_t wrong[4]
                 [STATE]; /* states of: another message, an unfinished segment, segments 0 and 2 */
    use_key(CKM_AES_GCM, 32, 0);
    use_iv(12, 0, 16);
    for (size_t i = 0; i < 5; i++) {
        cr_expect_eq(split(CORE_ENCRYPT, 192, sizes[i], none), ERR_DATA_LENGTH);
    }
    for (size_t i = 0; i < 2; i++) {
        OK(split(CORE_ENCRYPT, 192, 64, none));
        feed(CORE_ENCRYPT, 1, text, i == 0 ? 64 : 32);
        memcpy(wrong[i], states[1], STATE);
    }
    cr_expect_eq(ask(CORE_ENCRYPT, bytes_of(text, 48), none, states[1]), ERR_DATA_LENGTH);
    for (size_t i = 0; i < 3; i++) {
        feed(CORE_ENCRYPT, i, text, i == 1 ? 32 : 64);
    }
    OK(join(CORE_ENCRYPT, 3, none));
    cr_expect_eq(join(CORE_ENCRYPT, 2, none), ERR_CONTINUATION);
    cr_expect_eq(join(CORE_DECRYPT, 3, bytes_of(text, 16)), ERR_CONTINUATION);
    cr_expect_eq(ask(CORE_ENCRYPT, none, none, states[2]), ERR_CONTINUATION);
    worker_fixture_policy(&fixture, POLICY_CORE_GCM_IV, 1);
    cr_expect_eq(join(CORE_ENCRYPT, 3, none), ERR_POLICY);
    cr_expect_eq(split(CORE_ENCRYPT, 192, 64, none), ERR_POLICY);
    memcpy(wrong[2], states[0], STATE);
    memcpy(wrong[3], states[2], STATE);
    for (size_t i = 0; i < 4; i++) {
        memcpy(states[1], wrong[i], STATE);
        cr_expect_eq(join(CORE_ENCRYPT, 3, none), ERR_CONTINUATION, "row %zu", i);
    }
}

Test(hsm_streams, an_iv_of_the_core_gets_a_tag_only_for_the_declared_data)
{
    uint8_t digest[DIGEST_SIZE] = { 0 }, second[DIGEST_SIZE] = { 0 };
    worker_fixture_policy(&fixture, POLICY_CORE_GCM_IV, 1);
    use_key(CKM_AES_GCM, 32, 0);
    use_iv(0, 0, 16);
    extend(digest, text, 32);
    extend(second, text, 32);
    extend(digest, second, sizeof second);
    cr_expect_eq(split(CORE_ENCRYPT, 64, 32, none), ERR_USAGE);
    for (size_t i = 0; i < 3; i++) {
        OK(split(CORE_ENCRYPT, 64, 32, bytes_of(digest, sizeof digest)));
        feed(CORE_ENCRYPT, 0, text + i % 2, 32);
        feed(CORE_ENCRYPT, 1, text + i / 2, 32);
        cr_expect_eq(join(CORE_ENCRYPT, 2, none), i == 0 ? ERR_OK : ERR_CONTINUATION);
    }
}

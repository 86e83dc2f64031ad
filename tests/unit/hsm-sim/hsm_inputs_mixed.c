/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that each input of a mixed request runs with its own key, or is declined. The fixture's
 * clock stands still, so the machine's load never shortens a reply. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/worker/internal.h"
#include "proto/blob_offsets.h"
#include "proto/inputs.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/annex.h"
#include "tests/lib/fixture/multibuf.h"
#include "tests/lib/fixture/worker.h"

#define COUNT (2 * MULTIBUF_WIDTH + 3u) /* two full batches and a short one */

static struct worker_fixture k;
static struct multibuf *multibuf;
static struct buf key[COUNT], odd, keys;
static const struct buf *key_of[COUNT];
static uint8_t text[COUNT][32];
static struct core_request request;
static struct input_results results;
static const struct bytes none;

static void begin(void)
{
    worker_fixture_open(&k);
    k.audit = AUDIT_USAGE | AUDIT_SUCCESS | AUDIT_FAILURE;
    for (unsigned i = 0; i < COUNT; i++) {
        memset(text[i], (int)i + 1, sizeof text[i]);
        key_of[i] = &key[i];
    }
}

static void end(void)
{
    worker_fixture_drop(key, COUNT);
    buf_drop(&odd);
    buf_drop(&keys);
    worker_fixture_close(&k);
    multibuf_close(multibuf);
}
TestSuite(hsm_inputs_mixed, .init = begin, .fini = end, .timeout = 120);

/* Returns a new private key with these flags added, and without these usages. */
static struct buf ec_key(unsigned curve, uint32_t flags, uint32_t usage)
{
    static uint8_t plain[LIMIT_BLOB];
    const struct seal_source source = { .now = k.wall_s };
    struct buf pair[2] = { 0 }, attributes[2] = { 0 };
    struct seal_opened opened;
    worker_fixture_ec_pair(&k, curve, pair, attributes);
    cr_assert_eq(
        seal_open(buf_bytes(&pair[1]), &k.ring, &source, SEAL_K, plain, sizeof plain, &opened),
        ERR_OK);
    worker_fixture_drop(pair, 2);
    worker_fixture_drop(attributes, 2);
    opened.info.flags |= flags;
    opened.info.usage &= ~usage;
    return worker_fixture_seal(&k, &opened.info);
}

static void make_ec_keys(void)
{
    for (unsigned i = 0; i < COUNT; i++) {
        key[i] = ec_key(SEAL_CURVE_P256, 0, 0);
    }
}

static void prepare(uint64_t mechanism)
{
    static uint8_t list[LIMIT_INPUTS_BYTES];
    size_t size = 0;
    buf_clear(&keys);
    for (unsigned i = 0; i < COUNT; i++) {
        const struct input in = { .data = bytes_of(text[i], sizeof text[i]) };
        const struct bytes blob = buf_bytes(key_of[i]);
        const bool repeats = i > 0 && key_of[i] == key_of[i - 1];
        input_encode(&in, list + size);
        size += input_size(&in);
        cr_assert_eq(input_key_append(&keys, repeats ? NULL : &blob), ERR_OK);
    }
    request = (struct core_request){
        .command = CORE_SIGN, .handle = FIXTURE_USER, .mechanism = mechanism, .number = COUNT
    };
    request.section[CORE_IN(SIGN, inputs)] = bytes_of(list, size);
    request.section[CORE_IN(SIGN, keys)] = buf_bytes(&keys);
}

static enum err answer(void)
{
    static uint8_t out[LIMIT_RING_LARGE - CORE_REPLY_HEAD];
    struct core_reply reply;
    memset(out, 0, sizeof out);
    k.worker->audit.uses->count = 0;
    worker_answer(k.worker, &request, out, sizeof out, &reply);
    const struct bytes list = reply.section[CORE_RESULT];
    cr_assert(bytes_all_zero(bytes_of(out + list.size, sizeof out - list.size)), "output remains");
    cr_assert(bytes_all_zero(bytes_of(k.worker->plain.data, k.worker->plain.size)),
              "a key remains");
    TRY(reply.error);
    cr_assert_eq(input_results_decode(list, COUNT, &results), ERR_OK);
    cr_assert_eq(results.count, COUNT);
    return ERR_OK;
}

/* Counts the audited uses of a key, or of all keys, with this result. */
static unsigned audited(const struct buf *blob, enum err result)
{
    const struct audit_uses *uses = k.worker->audit.uses;
    unsigned times = 0;
    for (const struct audit_use *use = uses->row; use < uses->row + uses->count; use++) {
        if (use->result == result &&
            (blob == NULL || id_equal(use->object, blob->data + BLOB_AT_OBJECT_ID))) {
            times += use->times;
        }
    }
    return times;
}

static enum err verify(uint64_t mechanism, unsigned input, const struct buf *blob)
{
    return worker_fixture_operate(&k, CORE_VERIFY, mechanism, blob, none,
                                  bytes_of(text[input], sizeof text[input]),
                                  results.of[input].data);
}

/* Puts the key `odd` at each position after the first, and expects `wanted` only there. */
static void expect_everywhere(enum err wanted)
{
    for (unsigned at = 1; at < COUNT; at++) {
        key_of[at] = &odd;
        prepare(CKM_ECDSA);
        cr_assert_eq(answer(), ERR_OK);
        cr_assert_eq(results.of[at].error, wanted, "%s", err_name(results.of[at].error));
        cr_assert_eq(audited(NULL, ERR_OK), COUNT - 1);
        cr_assert_eq(audited(NULL, wanted), wanted != ERR_TOO_LARGE);
        cr_assert(wanted == ERR_TOO_LARGE || audited(&odd, wanted) == 1);
        for (unsigned i = 0; i < COUNT; i++) {
            cr_assert(i == at || (audited(&key[i], ERR_OK) == 1 && !results.of[i].error));
        }
        for (unsigned i = 0; i < COUNT; i++) {
            cr_assert(i == at || verify(CKM_ECDSA, i, &key[i]) == ERR_OK, "input %u", i);
        }
        key_of[at] = &key[at];
    }
    buf_drop(&odd);
}

static void an_odd_key_affects_only_its_input(void)
{
    make_ec_keys();
    expect_everywhere(ERR_TOO_LARGE); /* a missing key */
    odd = ec_key(SEAL_CURVE_P256, 0, 0);
    odd.data[odd.size - 1] ^= 1;
    expect_everywhere(ERR_TOO_LARGE);
    odd = ec_key(SEAL_CURVE_P384, 0, 0);
    expect_everywhere(ERR_TOO_LARGE);
    odd = ec_key(SEAL_CURVE_P256, SEAL_RECORDED, 0);
    expect_everywhere(ERR_TOO_LARGE);
    odd = ec_key(SEAL_CURVE_P256, SEAL_MODULE, 0);
    expect_everywhere(ERR_TOO_LARGE);
    odd = ec_key(SEAL_CURVE_P256, 0, SEAL_SIGN);
    expect_everywhere(ERR_TOO_LARGE);
    odd = ec_key(SEAL_CURVE_P256, SEAL_DISABLED, 0);
    expect_everywhere(ERR_KEY_DISABLED);
    odd = ec_key(SEAL_CURVE_P256, SEAL_ALWAYS_AUTHENTICATE, 0);
    expect_everywhere(ERR_KEY_AUTH);
}

Test(hsm_inputs_mixed, an_odd_key_affects_only_its_input)
{
    an_odd_key_affects_only_its_input();
}

Test(hsm_inputs_mixed, an_odd_key_affects_only_its_input_in_batches)
{
    multibuf = multibuf_fixture_open();
    if (multibuf == NULL) {
        cr_skip("no crypto-mb here, or not for this processor");
    }
    worker_use_multibuf(k.worker, multibuf);
    an_odd_key_affects_only_its_input();
}

Test(hsm_inputs_mixed, secret_keys_may_differ_in_size_and_repeat)
{
    for (unsigned i = 0; i < COUNT; i++) {
        const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                       .type = SEAL_KEY_GENERIC,
                                       .bits = (uint16_t)(8 * (sizeof text[i] - i % 2)),
                                       .usage = SEAL_SIGN | SEAL_VERIFY,
                                       .material = bytes_of(text[i], sizeof text[i] - i % 2) };
        key[i] = worker_fixture_seal(&k, &info);
        key_of[i] = &key[i / 3];
    }
    prepare(CKM_SHA256_HMAC);
    cr_assert_eq(answer(), ERR_OK);
    cr_assert_eq(audited(&key[1], ERR_OK), 3);
    for (unsigned i = 0; i < COUNT; i++) {
        cr_assert_eq(verify(CKM_SHA256_HMAC, i, key_of[i]), ERR_OK);
        cr_assert_eq(verify(CKM_SHA256_HMAC, i, key_of[i] + 1), ERR_SIGNATURE_INVALID);
    }
}

Test(hsm_inputs_mixed, a_keyring_with_an_approval_rule_signs_nothing)
{
    make_ec_keys();
    prepare(CKM_ECDSA);
    worker_keys_known(k.worker, FIXTURE_USER)->session_info.annex |= ANNEX_BIT(ANNEX_APPROVAL);
    cr_assert_eq(answer(), ERR_OK);
    for (unsigned i = 0; i < COUNT; i++) {
        cr_assert_eq(results.of[i].error, ERR_TOO_LARGE);
    }
    cr_assert_eq(k.worker->audit.uses->count, 0);
}

Test(hsm_inputs_mixed, a_refused_request_is_declined_without_a_record)
{
    make_ec_keys();
    prepare(CKM_ECDSA);
    request.handle = FIXTURE_SECURITY_OFFICER;
    cr_assert_eq(answer(), ERR_TOO_LARGE);
    cr_assert_eq(k.worker->audit.uses->count, 0);
}

Test(hsm_inputs_mixed, a_malformed_list_of_keys_runs_nothing)
{
    make_ec_keys();
    prepare(CKM_ECDSA);
    request.section[CORE_IN(SIGN, keys)].size--;
    cr_assert_neq(answer(), ERR_OK);
    prepare(CKM_ECDSA);
    request.section[CORE_IN(SIGN, blob)] = buf_bytes(&key[0]);
    cr_assert_neq(answer(), ERR_OK);
    prepare(CKM_ECDSA);
    put_u16(keys.data, INPUT_SAME_KEY);
    cr_assert_neq(answer(), ERR_OK);
    cr_assert_eq(audited(NULL, ERR_OK), 0);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a worker refuses blobs that were tampered with in the store. Each is written to a
 * real LMDB and read back as the daemon would read it. */
#include <criterion/criterion.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "command.pb-c.h"
#include "proto/frame.h"
#include "tests/lib/keyring_fixture.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static struct keyring_fixture store;
static struct buf blob[2], a[2];
static const uint8_t row_key[2 * ID_SIZE] = { 2, [ID_SIZE] = 7 }; /* keyring || object */
static const struct bytes none;

static void begin(void)
{
    worker_fixture_open(&fixture);
    fixture_keyring(&store, 0);
    fixture_commit(&store); /* the open transaction would block put() */
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
}

static void end(void)
{
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    fixture_close(&store);
    worker_fixture_close(&fixture);
}
TestSuite(store_blobs, .init = begin, .fini = end, .timeout = 120);

static void put(struct bytes changed)
{
    Ringkeep__ObjectRow row = RINGKEEP__OBJECT_ROW__INIT;
    BUF_SCOPED packed = { 0 };
    struct store_txn *t = NULL;
    /* Casting away const is safe, because packing only reads the data. */
    row.blob = (ProtobufCBinaryData){ changed.size, (uint8_t *)(uintptr_t)changed.data };
    row.handle = 1;
    cr_assert_eq(message_pack(&packed, &row, LIMIT_COMMAND), ERR_OK);
    cr_assert_eq(store_begin(store.store, &t), ERR_OK);
    cr_assert_eq(
        store_txn_put(t, STORE_OBJECTS, bytes_of(row_key, sizeof(row_key)), buf_bytes(&packed)),
        ERR_OK);
    cr_assert_eq(store_commit(&t), ERR_OK);
}

static enum err use(unsigned command)
{
    struct bytes value = { 0 };
    struct store_view *view = fixture_view(&store);
    cr_assert_eq(store_get(view, STORE_OBJECTS, bytes_of(row_key, sizeof(row_key)), &value),
                 ERR_OK);
    Ringkeep__ObjectRow *row = ringkeep__object_row__unpack(NULL, value.size, value.data);
    cr_assert_not_null(row);
    const struct buf stored = { row->blob.data, row->blob.len, row->blob.len };
    worker_fixture_request(&fixture, command, FIXTURE_USER);
    fixture.request.mechanism = command == CORE_SIGN ? CKM_ECDSA_SHA256 : 0;
    fixture.request.section[0] = buf_bytes(&stored);
    fixture.request.section[2] = command == CORE_SIGN ? bytes_of_text("x") : none;
    const enum err e = worker_fixture_answer(&fixture);
    ringkeep__object_row__free_unpacked(row, NULL);
    store_view_close(view);
    return e;
}

Test(store_blobs, an_untouched_blob_works)
{
    put(buf_bytes(&blob[1]));
    cr_expect_eq(use(CORE_SIGN), ERR_OK);
    cr_expect_eq(use(CORE_ATTRIBUTES), ERR_OK);
}

/* Only CORE_ATTRIBUTES opens the attribute section, so only it detects a flip there. Signing
 * detects a flip anywhere else. */
Test(store_blobs, a_stored_blob_with_any_flipped_bit_is_refused)
{
    const size_t a_begin = 128;
    const size_t a_end = a_begin + a[1].size + 16;
    for (size_t bit = 0; bit < blob[1].size * 8; bit++) {
        const bool in_a = bit / 8 >= a_begin && bit / 8 < a_end;
        blob[1].data[bit / 8] ^= (uint8_t)(1u << (bit % 8));
        put(buf_bytes(&blob[1]));
        cr_expect_neq(use(in_a ? CORE_ATTRIBUTES : CORE_SIGN), ERR_OK, "bit %zu", bit);
        blob[1].data[bit / 8] ^= (uint8_t)(1u << (bit % 8));
    }
}

Test(store_blobs, a_stored_blob_truncated_at_any_length_is_refused)
{
    for (size_t size = 0; size < blob[1].size; size++) {
        put(bytes_of(blob[1].data, size));
        cr_expect_neq(use(CORE_SIGN), ERR_OK, "size %zu", size);
        cr_expect_neq(use(CORE_ATTRIBUTES), ERR_OK, "size %zu", size);
    }
}

Test(store_blobs, a_blob_spliced_from_the_sections_of_two_blobs_is_refused)
{
    struct buf other[2] = { { 0 } }, other_a[2] = { { 0 } };
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, other, other_a);
    cr_assert_eq(other[1].size, blob[1].size);
    const size_t k_at = 128 + a[1].size + 16;
    memcpy(blob[1].data + 128, other[1].data + 128, k_at - 128);
    put(buf_bytes(&blob[1]));
    cr_expect_neq(use(CORE_ATTRIBUTES), ERR_OK);
    memcpy(other[1].data + k_at, blob[1].data + k_at, blob[1].size - k_at);
    put(buf_bytes(&other[1]));
    cr_expect_neq(use(CORE_SIGN), ERR_OK);
    worker_fixture_drop(other, 2);
    worker_fixture_drop(other_a, 2);
}

/* With its own keyring id, the blob does not belong to this login. With this keyring's id patched
 * in, it fails authentication. */
Test(store_blobs, a_blob_of_another_keyring_is_refused)
{
    static const uint8_t theirs[ID_SIZE] = { 99 };
    const struct seal_ring ours = fixture.ring;
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = 256,
                                   .material = bytes_of("0123456789abcdef0123456789abcdef", 32) };
    memcpy(fixture.ring.owner_id, theirs, ID_SIZE);
    struct buf foreign = worker_fixture_seal(&fixture, &info);
    fixture.ring = ours;
    put(buf_bytes(&foreign));
    cr_expect_neq(use(CORE_ATTRIBUTES), ERR_OK);
    memcpy(foreign.data + 24, ours.owner_id, ID_SIZE);
    put(buf_bytes(&foreign));
    cr_expect_neq(use(CORE_ATTRIBUTES), ERR_OK);
    worker_fixture_drop(&foreign, 1);
}

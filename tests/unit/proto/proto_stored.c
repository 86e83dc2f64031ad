/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how named records are told from other objects, and merges all pairs of small key states. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "proto/key/key_type.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/merge.h"

#define CANDIDATES (3u * 3 * 3 * 4 * 4 * 2 * 2)

static uint32_t digit(unsigned *n, unsigned base)
{
    const unsigned value = *n % base;
    *n /= base;
    return value;
}

/* Fills `k` with the n-th combination of settings. Returns false if that is not a valid state. */
static bool candidate(unsigned n, struct key_state *k)
{
    static const uint64_t times[3];
    *k = (struct key_state){ .latest = 1 + digit(&n, 3) };
    k->oldest = 1 + digit(&n, 3);
    k->min_decryption = 1 + digit(&n, 3);
    k->min_encryption = digit(&n, 4);
    k->min_available = digit(&n, 4);
    k->configured = digit(&n, 2);
    k->flags = digit(&n, 2) * KEY_DELETION_ALLOWED;
    k->created = bytes_of(times, sizeof times[0] * (k->latest + 1 - k->oldest));
    return key_state_problem(k) == NULL && k->oldest <= MAX(k->min_available, 1);
}

static bool merged(const struct key_state *own,
                   const struct key_state *incoming,
                   enum stored_operation operation,
                   struct buf *value,
                   struct key_state *out)
{
    return key_state_merge(own, incoming, operation, value) == ERR_OK &&
           key_state_decode(buf_bytes(value), out) == ERR_OK;
}

static bool merges_correctly(const struct key_state *a,
                             const struct key_state *b,
                             enum stored_operation operation)
{
    BUF_SCOPED once = { 0 };
    BUF_SCOPED twice = { 0 };
    BUF_SCOPED reverse = { 0 };
    struct key_state k, other;
    if (!merged(a, b, operation, &once, &k) || !merged(&k, b, operation, &twice, &other) ||
        !bytes_equal(buf_bytes(&once), buf_bytes(&twice)) ||
        k.latest != MAX(a->latest, b->latest) || k.oldest > a->oldest) {
        return false;
    }
    if (operation == STORED_SYNCHRONIZE) {
        return merged(b, a, operation, &reverse, &other) && k.flags == other.flags &&
               k.min_decryption == other.min_decryption &&
               k.min_encryption == other.min_encryption && k.min_available == other.min_available;
    }
    const struct key_state *settings = operation == STORED_CLONE ? b : a;
    return k.min_available <= MAX(b->min_available, 1) && k.min_available <= a->min_available &&
           k.flags == settings->flags && k.min_decryption <= settings->min_decryption;
}

Test(stored, the_mark_of_a_key_from_vault_fits_every_type_and_survives_every_merge)
{
    size_t count = 0;
    const struct key_type_row *types = key_type_rows(&count);
    for (size_t i = 0; i < count; i++) {
        for (unsigned operation = STORED_RESTORE; operation < STORED_OPERATIONS; operation++) {
            BUF_SCOPED value = { 0 };
            struct key_state k, result;
            cr_assert(candidate(0, &k));
            k.flags = KEY_FROM_VAULT;
            (void)snprintf(k.type, sizeof k.type, "%s", types[i].name);
            cr_assert(merged(&k, &k, operation, &value, &result));
            cr_expect_eq(result.flags, KEY_FROM_VAULT);
            cr_expect_str_eq(result.type, types[i].name);
            /* the flags and the type, as release 0.5.0 reads them */
            cr_expect_eq(get_u16(value.data + 2), 0);
            cr_expect_str_eq((const char *)value.data + 96, types[i].name);
        }
    }
}

Test(stored, the_binding_of_the_context_arrives_with_its_versions)
{
    static const uint64_t times[3];
    const struct key_state before = { .flags = KEY_ENCRYPTS | KEY_FROM_VAULT,
                                      .latest = 1,
                                      .oldest = 1,
                                      .min_decryption = 1,
                                      .created = bytes_of(times, sizeof times[0]) };
    struct key_state bound = before, result;
    bound.latest = 3;
    bound.context_since = 2;
    bound.created = bytes_of(times, sizeof times);
    for (unsigned n = 0; n < 2 * STORED_OPERATIONS; n++) {
        BUF_SCOPED value = { 0 };
        cr_assert(
            merged(n % 2 ? &before : &bound, n % 2 ? &bound : &before, n / 2, &value, &result));
        cr_expect_eq(result.context_since, 2);
        cr_expect_eq(result.flags, before.flags);
        cr_expect_eq(get_u16(value.data), 2, "release 1.0.0 must refuse the format");
    }
    key_state_narrow(&bound, 1, 2);
    cr_expect_eq(bound.context_since, 2);
    key_state_narrow(&bound, 1, 1);
    cr_expect_eq(bound.context_since, 0);
}

Test(stored, a_new_key_that_binds_the_context_does_not_encrypt_for_the_last_release)
{
    for (unsigned flags = 0; flags <= KEY_ENCRYPTS; flags += KEY_ENCRYPTS) {
        BUF_SCOPED value = { 0 };
        struct key_state k, result;
        cr_assert(candidate(0, &k));
        k.flags = flags;
        k.context_since = 1;
        cr_assert(merged(&k, &k, STORED_CLONE, &value, &result));
        cr_expect(result.flags == flags && result.context_since == 1);
        /* the format, the flags and the zeros, as release 1.0.0 reads them */
        cr_expect(get_u16(value.data) == 1 && get_u16(value.data + 2) == 0);
        cr_expect(value.data[115] == 0 && get_u32(value.data + 124) == 0);
        put_u32(value.data + 124, 2);
        cr_expect_eq(key_state_decode(buf_bytes(&value), &result), ERR_BAD_CONTENT);
    }
}

Test(stored, a_key_state_merge_is_valid_idempotent_and_loses_no_version)
{
    struct key_state a, b;
    unsigned merges = 0;
    for (unsigned n = 0; n < CANDIDATES * CANDIDATES; n++) {
        if (!candidate(n / CANDIDATES, &a) || !candidate(n % CANDIDATES, &b)) {
            continue;
        }
        for (unsigned operation = STORED_RESTORE; operation < STORED_OPERATIONS;
             operation++, merges++) {
            if (!merges_correctly(&a, &b, operation)) {
                cr_assert_fail("pair %u, operation %u", n, operation);
            }
        }
    }
    cr_expect_gt(merges, 10000);
}

Test(stored, different_instances_and_distant_versions_do_not_merge)
{
    BUF_SCOPED out = { 0 };
    struct key_state a, b;
    cr_assert(candidate(0, &a) && candidate(0, &b));
    a.latest = a.oldest = a.min_available = a.min_decryption = a.min_encryption =
        KEY_VERSIONS_MAX + 1;
    cr_expect_eq(key_state_merge(&a, &b, STORED_RESTORE, &out), ERR_FULL);
    b.instance[0] = 1;
    cr_expect_eq(key_state_merge(&a, &b, STORED_RESTORE, &out), ERR_CONFLICT);
}

Test(stored, a_named_record_needs_the_derived_id_and_must_be_a_private_data_object)
{
    BUF_SCOPED a = { 0 };
    uint8_t id[ID_SIZE], other[ID_SIZE] = { 1 };
    stored_record_id(bytes_of_text("key"), bytes_of_text("orders"), id);
    cr_assert_eq(template_put(&a, CKA_LABEL, bytes_of_text("ringkeep/key")), ERR_OK);
    cr_assert_eq(template_put(&a, CKA_APPLICATION, bytes_of_text("orders")), ERR_OK);
    cr_assert_eq(template_put_u64(&a, CKA_CLASS, CKO_DATA), ERR_OK);
    cr_expect_eq(stored_kind_of(id, buf_bytes(&a), NULL), STORED_DATA);
    cr_assert_eq(template_put_bool(&a, CKA_PRIVATE, true), ERR_OK);
    cr_expect_eq(stored_kind_of(id, buf_bytes(&a), NULL), STORED_KEY_STATE);
    cr_expect_eq(stored_kind_of(other, buf_bytes(&a), NULL), STORED_DATA);
    cr_assert_eq(template_put_u64(&a, CKA_CLASS, CKO_SECRET_KEY), ERR_OK);
    cr_expect_eq(stored_kind_of(id, buf_bytes(&a), NULL), STORED_KEY);
}

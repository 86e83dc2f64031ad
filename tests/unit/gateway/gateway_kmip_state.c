/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the states of a KMIP key, the transitions between them, and what each state allows. */
#include <criterion/criterion.h>

#include "gateway/kmip/state.h"
#include "gateway/kmip/use.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define CREATED 1700000000u
#define NOW 1800000000u

enum { UNSPECIFIED = 1, KEY_COMPROMISE, CA_COMPROMISE, SUPERSEDED = 5 };

static struct kmip_call call;
static struct kmip_object key;

static void drop_key(void)
{
    kmip_object_drop(&key);
}

/* An AES key that was created through KMIP, and is Pre-Active. */
static void new_key(void)
{
    drop_key();
    call = (struct kmip_call){ .now_s = NOW, .current = call.outcomes };
    key = (struct kmip_object){ .class = CKO_SECRET_KEY, .revision = 1 };
    kmip_set_number(&key.list, ATTR_TYPE, KMIP_SYMMETRIC);
    kmip_set_number(&key.list, ATTR_USAGE, KMIP_ENCRYPTS | KMIP_DECRYPTS);
    kmip_set_number(&key.list, ATTR_CREATED, CREATED);
}

TestSuite(gateway_kmip_state, .init = new_key, .fini = drop_key, .timeout = 60);

/* Computes the state, as loading the key does. */
static uint64_t state(void)
{
    kmip_update_state(&key, call.now_s);
    return kmip_number(&key.list, ATTR_STATE);
}

static enum kmip_reason reason_of(enum err e)
{
    return e == ERR_OK ? KMIP_SUCCESS : call.current->reason;
}

static enum kmip_reason activate(void)
{
    (void)state();
    return reason_of(kmip_make_active(&call, &key));
}

static enum kmip_reason revoke_for(uint64_t code, uint64_t since_s)
{
    TTLV_SCOPED request = { 0 };
    const size_t begin = ttlv_begin(&request, TAG_REVOCATION_REASON);
    ttlv_put_number(&request, TAG_REVOCATION_CODE, code);
    ttlv_end(&request, begin);
    if (since_s != 0) {
        ttlv_put_number(&request, TAG_COMPROMISE_OCCURRENCE, since_s);
    }
    call.in = (struct ttlv){ .type = TTLV_STRUCTURE, .value = buf_bytes(&request.buf) };
    (void)state();
    return reason_of(kmip_make_revoked(&call, &key));
}

static bool allows(unsigned usage)
{
    (void)state();
    return kmip_may_use(&call, &key, usage) == ERR_OK;
}

static enum kmip_reason change(enum kmip_kind kind)
{
    const struct kmip_attribute a = kmip_attribute_make(kind, (struct bytes){ 0 });
    struct kmip_attribute old;
    return reason_of(kmip_find_changeable(&call, &key.list, &a, &old));
}

static void new_key_in(unsigned wanted)
{
    new_key();
    if (wanted != KMIP_PRE_ACTIVE) {
        cr_assert_eq(activate(), KMIP_SUCCESS);
    }
    if (wanted == KMIP_DEACTIVATED) {
        cr_assert_eq(revoke_for(SUPERSEDED, 0), KMIP_SUCCESS);
    }
    if (wanted == KMIP_COMPROMISED) {
        cr_assert_eq(revoke_for(KEY_COMPROMISE, 0), KMIP_SUCCESS);
    }
    cr_assert_eq(state(), wanted);
}

Test(gateway_kmip_state, each_state_allows_only_its_operations)
{
    static const struct {
        unsigned state;
        bool encrypts, decrypts, is_destroyed, is_activated;
    } rows[] = {
        { KMIP_PRE_ACTIVE, false, false, true, true },
        { KMIP_ACTIVE, true, true, false, false },
        { KMIP_DEACTIVATED, false, true, true, false },
        { KMIP_COMPROMISED, false, true, true, false },
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        new_key_in(rows[i].state);
        cr_expect_eq(allows(KMIP_ENCRYPTS), rows[i].encrypts, "row %zu", i);
        cr_expect_eq(allows(KMIP_DECRYPTS), rows[i].decrypts, "row %zu", i);
        cr_expect_eq(kmip_may_destroy(&call, &key) == ERR_OK, rows[i].is_destroyed, "row %zu", i);
        cr_expect_eq(activate(), rows[i].is_activated ? KMIP_SUCCESS : KMIP_DENIED, "row %zu", i);
        cr_expect_eq(state(), rows[i].is_activated ? KMIP_ACTIVE : rows[i].state, "row %zu", i);
    }
}

Test(gateway_kmip_state, a_revocation_works_in_every_state_and_never_undoes_a_compromise)
{
    for (unsigned from = KMIP_PRE_ACTIVE; from <= KMIP_COMPROMISED; from++) {
        for (unsigned code = UNSPECIFIED; code <= SUPERSEDED; code++) {
            const bool compromised =
                from == KMIP_COMPROMISED || code == KEY_COMPROMISE || code == CA_COMPROMISE;
            new_key_in(from);
            cr_expect_eq(revoke_for(code, 0), KMIP_SUCCESS);
            cr_expect_eq(state(), compromised ? KMIP_COMPROMISED : KMIP_DEACTIVATED,
                         "state %u, reason %u", from, code);
        }
    }
}

Test(gateway_kmip_state, a_revocation_without_a_reason_changes_nothing)
{
    new_key_in(KMIP_ACTIVE);
    cr_expect_eq(revoke_for(0, 0), KMIP_INVALID_FIELD);
    cr_expect_eq(state(), KMIP_ACTIVE);
}

Test(gateway_kmip_state, the_first_report_dates_a_compromise)
{
    cr_assert_eq(revoke_for(KEY_COMPROMISE, NOW - 50), KMIP_SUCCESS);
    call.now_s++;
    cr_assert_eq(revoke_for(CA_COMPROMISE, NOW - 10), KMIP_SUCCESS);
    cr_expect_eq(kmip_number(&key.list, ATTR_COMPROMISE), NOW);
    cr_expect_eq(kmip_number(&key.list, ATTR_OCCURRENCE), NOW - 50);
    new_key_in(KMIP_COMPROMISED);
    cr_expect_eq(kmip_number(&key.list, ATTR_OCCURRENCE), CREATED);
}

Test(gateway_kmip_state, dates_take_effect_at_their_second)
{
    static const struct {
        unsigned state;
        bool encrypts, decrypts;
    } seconds[] = {
        { KMIP_PRE_ACTIVE, false, false }, { KMIP_ACTIVE, true, false },
        { KMIP_ACTIVE, true, true },       { KMIP_ACTIVE, false, true },
        { KMIP_DEACTIVATED, false, true },
    };
    kmip_set_number(&key.list, ATTR_ACTIVATION, NOW + 1);
    kmip_set_number(&key.list, ATTR_PROCESS_START, NOW + 2);
    kmip_set_number(&key.list, ATTR_PROTECT_STOP, NOW + 3);
    kmip_set_number(&key.list, ATTR_DEACTIVATION, NOW + 4);
    for (size_t i = 0; i < COUNT(seconds); i++) {
        call.now_s = NOW + i;
        cr_expect_eq(state(), seconds[i].state, "second %zu", i);
        cr_expect_eq(allows(KMIP_ENCRYPTS), seconds[i].encrypts, "second %zu", i);
        cr_expect_eq(allows(KMIP_DECRYPTS), seconds[i].decrypts, "second %zu", i);
    }
}

Test(gateway_kmip_state, a_gateway_whose_clock_is_behind_sees_activations_and_revocations)
{
    for (unsigned wanted = KMIP_ACTIVE; wanted <= KMIP_COMPROMISED; wanted++) {
        new_key_in(wanted);
        kmip_set_number(&key.list, ATTR_CHANGED, NOW);
        call.now_s = NOW - 100;
        cr_expect_eq(state(), wanted);
    }
}

Test(gateway_kmip_state, no_attribute_change_reverses_a_state)
{
    kmip_set_number(&key.list, ATTR_ACTIVATION, NOW);
    kmip_set_number(&key.list, ATTR_DEACTIVATION, NOW + 1);
    cr_expect_eq(change(ATTR_ACTIVATION), KMIP_DENIED);
    cr_expect_eq(change(ATTR_DEACTIVATION), KMIP_SUCCESS);
    cr_expect_eq(change(ATTR_PROTECT_STOP), KMIP_NOT_FOUND);
    call.now_s++;
    cr_expect_eq(change(ATTR_DEACTIVATION), KMIP_DENIED);
    new_key_in(KMIP_COMPROMISED);
    call.now_s = NOW - 100;
    cr_expect_eq(change(ATTR_STATE), KMIP_DENIED);
    cr_expect_eq(change(ATTR_COMPROMISE), KMIP_DENIED);
    cr_expect_eq(change(ATTR_REVOCATION), KMIP_DENIED);
}

Test(gateway_kmip_state, a_version_of_a_named_key_follows_its_minimum_versions)
{
    key.revision = 0;
    key.versioned = true;
    cr_expect_eq(state(), KMIP_ACTIVE);
    key.below_encryption = true;
    cr_expect_eq(state(), KMIP_DEACTIVATED);
    cr_expect_not(allows(KMIP_ENCRYPTS));
    cr_expect(allows(KMIP_DECRYPTS));
    key.below_decryption = true;
    cr_expect_not(allows(KMIP_DECRYPTS));
    cr_expect_eq(reason_of(kmip_may_destroy(&call, &key)), KMIP_DENIED);
}

Test(gateway_kmip_state, an_active_key_is_limited_by_its_mask_and_its_type)
{
    new_key_in(KMIP_ACTIVE);
    kmip_set_number(&key.list, ATTR_USAGE, KMIP_DECRYPTS | KMIP_SIGNS);
    cr_expect(allows(KMIP_DECRYPTS));
    cr_expect_not(allows(KMIP_ENCRYPTS));
    cr_expect_not(allows(KMIP_SIGNS));
    kmip_unset(&key.list, ATTR_USAGE);
    cr_expect_not(allows(KMIP_DECRYPTS));
}

Test(gateway_kmip_state, only_an_active_key_is_suspended_by_its_sealed_state)
{
    key.guards = RESTRICTION_DISABLED;
    cr_assert_eq(state(), KMIP_PRE_ACTIVE);
    cr_assert(!kmip_is_suspended(&key));
    cr_assert_eq(activate(), KMIP_SUCCESS);
    cr_assert_eq(state(), KMIP_ACTIVE);
    cr_assert(kmip_is_suspended(&key));
    cr_assert_eq(ttlv_number(kmip_suspended_state().value), KMIP_DEACTIVATED);
    cr_assert_neq(kmip_may_destroy(&call, &key), ERR_OK);
    key.guards = RESTRICTION_PROTECTED;
    cr_assert(!kmip_is_suspended(&key));
    key.guards = RESTRICTION_DECRYPT_ONLY;
    cr_assert(kmip_is_suspended(&key));
    cr_assert_eq(revoke_for(KEY_COMPROMISE, 0), KMIP_SUCCESS);
    cr_assert_eq(state(), KMIP_COMPROMISED);
    cr_assert(!kmip_is_suspended(&key));
}

/* Whether the key's attributes may replace the record `before`, which then holds them. */
static bool follows(struct ttlv_writer *before)
{
    TTLV_SCOPED after = { 0 };
    ttlv_put(&after, 0x540001, TTLV_STRUCTURE, buf_bytes(&key.list.buf));
    const bool allowed = kmip_state_may_follow(buf_bytes(&before->buf), buf_bytes(&after.buf));
    buf_clear(&before->buf);
    ttlv_put(before, 0x540001, TTLV_STRUCTURE, buf_bytes(&key.list.buf));
    return allowed;
}

Test(gateway_kmip_state, a_protected_record_changes_only_as_kmip_would_change_it)
{
    static const enum kmip_kind kept[] = { ATTR_COMPROMISE, ATTR_REVOCATION, ATTR_OWNER, ATTR_USAGE,
                                           ATTR_TYPE };
    TTLV_SCOPED record = { 0 };
    kmip_set(&key.list, ATTR_OWNER, bytes_of_text("CN=one"));
    cr_assert(follows(&record));
    cr_assert(!kmip_state_may_follow(buf_bytes(&record.buf), bytes_of_text("garbage")));
    cr_assert_eq(activate(), KMIP_SUCCESS);
    kmip_set(&key.list, ATTR_OWNER, bytes_of_text("CN=two"));
    cr_assert(follows(&record));
    cr_assert_eq(revoke_for(SUPERSEDED, 0), KMIP_SUCCESS);
    cr_assert(follows(&record));
    cr_assert_eq(revoke_for(KEY_COMPROMISE, 0), KMIP_SUCCESS);
    cr_assert(follows(&record));
    for (size_t i = 0; i < COUNT(kept); i++) {
        kmip_unset(&key.list, kept[i]);
        cr_assert(!follows(&record), "attribute %zu", i);
    }
}

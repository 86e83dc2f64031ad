/* SPDX-License-Identifier: Apache-2.0 */
/* Tests policies in a core: who may set them, what a destructive change requires and destroys, and
 * where each applies. policy_coverage reads the "policy SCOPE number" lines. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/state/policy.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_policies, .timeout = 120);

#define FIRST "first-password"
#define OWN "password-of-owner"

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint64_t krso, krco; /* login handles */
};

/* Encodes policy changes that are written as NUMBER=VALUE pairs, such as "7=0 15=1". */
static struct bytes changes_of(const char *text, uint8_t out[LIMIT_POLICY_CHANGES])
{
    struct policy_changes c = { 0 };
    while (*text != '\0') {
        char *end = NULL;
        const unsigned long number = strtoul(text, &end, 10);
        const unsigned long value = strtoul(end + 1, &end, 10);
        cr_assert_eq(policy_change_add(&c, (unsigned)number, (uint32_t)value), ERR_OK);
        text = *end == ' ' ? end + 1 : end;
    }
    return bytes_of(out, policy_change_encode(&c, out));
}

static uint64_t log_in(struct world *w, unsigned role)
{
    uint8_t ticket[264];
    uint64_t handle = 0;
    cr_assert_eq(fixture_login(&w->c, &w->kr, role, OWN, ticket), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w->c, &w->kr, ticket, fixture_spki, &handle), ERR_OK);
    return handle;
}

static void open_world(struct world *w)
{
    fixture_must_found(&w->c);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_SINGLE, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, OWN, 0), ERR_OK);
    w->krso = log_in(w, 5);
    w->krco = log_in(w, 6);
}

static void ask_core(struct fixture *c,
                     const char *changes,
                     unsigned flags,
                     struct fixture_reply *r)
{
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    uint64_t so = 0;
    cr_assert_eq(fixture_login_core(c, 1, FIXTURE_SO, &so), ERR_OK);
    const struct bytes s[] = { changes_of(changes, encoded) };
    fixture_ask(c, CORE_POLICY_CORE, so, flags, s, 1, r);
}

static enum err set_core(struct fixture *c, const char *changes)
{
    struct fixture_reply r;
    ask_core(c, changes, 0, &r);
    return r.error;
}

static void ask_keyring(
    struct world *w, uint64_t handle, const char *changes, unsigned flags, struct fixture_reply *r)
{
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    const struct bytes s[] = { bytes_of(w->kr.record, w->kr.size), changes_of(changes, encoded) };
    fixture_ask(&w->c, CORE_POLICY_KEYRING, handle, flags, s, 2, r);
}

/* Makes a destructive change, as the daemon does for a keyring without objects. */
static void loosen_empty(struct world *w, struct fixture_reply *r)
{
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    const struct core_request q = {
        .command = CORE_POLICY_KEYRING,
        .handle = w->krso,
        .mechanism = CORE_EMPTY,
        .section = { bytes_of(w->kr.record, w->kr.size), changes_of("18=1", encoded) },
    };
    fixture_ask_request(&w->c, &q, r);
    cr_assert_eq(r->error, ERR_OK);
}

static void take_record(struct world *w, const struct fixture_reply *r)
{
    w->kr.size = r->section[2].size;
    memcpy(w->kr.record, r->section[2].data, w->kr.size);
}

static void show_record(struct world *w)
{
    struct fixture_reply r;
    const struct bytes s[] = { bytes_of(w->kr.record, w->kr.size) };
    fixture_ask(&w->c, CORE_RECORD_SEEN, 0, 0, s, 1, &r);
    cr_assert_eq(r.error, ERR_OK);
}

/* Sets keyring policies as the KRSO, and commits the new record on success. */
static enum err set_keyring(struct world *w, const char *changes)
{
    struct fixture_reply r;
    ask_keyring(w, w->krso, changes, 0, &r);
    if (r.error == ERR_OK) {
        take_record(w, &r);
        show_record(w);
    }
    return r.error;
}

static struct policy_set values_of(struct world *w, unsigned section)
{
    struct fixture_reply r;
    struct policy_set set;
    const struct bytes s[] = { bytes_of(w->kr.record, w->kr.size) };
    fixture_ask(&w->c, CORE_POLICIES, 0, 0, s, w->kr.size > 0 ? 1 : 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_assert_eq(policy_change_decode_set(r.section[section], &set), ERR_OK);
    return set;
}

static bool bit_of(struct world *w, uint64_t handle, enum policy policy)
{
    struct keymgr_keys keys;
    cr_assert_eq(fixture_keys(&w->c, handle, &keys), ERR_OK);
    return policy_on(keys.policies, policy);
}

static uint64_t version_of(const struct world *w)
{
    return get_u64(w->kr.record + 40);
}

/* -- HSM policies -- */

Test(keymgr_policies, only_the_hsm_so_sets_hsm_policies_and_can_set_several_at_once)
{
    struct world w = { 0 };
    struct fixture_reply r;
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    uint64_t co = 0;
    fixture_must_found(&w.c);
    cr_expect_eq(set_core(&w.c, "16=0 21=0 33=7"), ERR_OK);
    const struct policy_set after = values_of(&w, 0);
    cr_expect_eq(after.value[16], 0);
    cr_expect_eq(after.value[21], 0);
    cr_expect_eq(after.value[33], 7);
    cr_assert_eq(fixture_login_core(&w.c, 4, FIXTURE_CO, &co), ERR_OK);
    const struct bytes s[] = { changes_of("33=8", encoded) };
    fixture_ask(&w.c, CORE_POLICY_CORE, co, 0, s, 1, &r);
    cr_expect_eq(r.error, ERR_ROLE);
    fixture_ask(&w.c, CORE_POLICY_CORE, 0, 0, s, 1, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED);
    cr_expect_eq(values_of(&w, 0).value[33], 7);
    fixture_drop(&w.c);
}

Test(keymgr_policies, one_invalid_change_rejects_the_batch_and_a_dry_run_identifies_it)
{
    struct world w = { 0 };
    struct policy_verdicts v;
    struct fixture_reply r;
    fixture_init(&w.c);
    fixture_must_initialise(&w.c);
    cr_expect_eq(set_core(&w.c, "33=9 39=1"), ERR_POLICY, "39 is not supported");
    cr_expect_eq(values_of(&w, 0).value[33], LIMIT_KEYRINGS, "nothing of it was done");
    ask_core(&w.c, "3=1 33=0 39=1 57=0", CORE_DRY_RUN, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_assert_eq(policy_change_decode_verdicts(r.section[0], &v), ERR_OK);
    cr_assert_eq(v.count, 4);
    cr_expect_eq(v.row[0].error, ERR_NOTFOUND);
    cr_expect_eq(v.row[1].error, ERR_REFUSED, "out of range");
    cr_expect_eq(v.row[2].error, ERR_UNSUPPORTED);
    cr_expect_eq(v.row[3].error, ERR_REFUSED, "policy HSM 57: the host's clock is not left");
    fixture_drop(&w.c);
}

Test(keymgr_policies, a_member_refuses_a_destructive_hsm_policy_change)
{
    struct world w;
    open_world(&w);
    cr_expect_eq(set_core(&w.c, "15=1"), ERR_POLICY);
    fixture_status(&w.c);
    cr_expect_eq(w.c.status.state, (unsigned)CORE_AUTHORIZED);
    cr_expect_eq(values_of(&w, 0).value[15], 0);
    fixture_drop(&w.c);
}

Test(keymgr_policies, a_destructive_change_succeeds_before_the_core_has_keys)
{
    struct world w = { 0 };
    fixture_init(&w.c);
    fixture_must_initialise(&w.c);
    cr_expect_eq(set_core(&w.c, "12=0 15=1"), ERR_OK);
    fixture_status(&w.c);
    cr_expect_eq(w.c.status.state, (unsigned)CORE_INITIALISED);
    cr_expect_eq(values_of(&w, 0).value[15], 1);
    fixture_drop(&w.c);
}

static struct keymgr_keys keys_of_login(struct world *w)
{
    struct keymgr_keys keys;
    uint64_t handle = 0;
    cr_assert_eq(fixture_handle(&w->c, &w->kr, 6, OWN, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w->c, handle, &keys), ERR_OK);
    return keys;
}

Test(keymgr_policies, a_repeated_login_keeps_its_family_only_where_relogin_is_allowed)
{
    static const char *const policies[] = { "22=1", "22=1", "22=0", "40=1" };
    struct world w = { 0 };
    struct keymgr_keys other = { 0 };
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    fixture_must_found(&w.c);
    for (unsigned i = 0; i < 4; i++) {
        cr_assert_eq(
            keymgr_fixture_keyring(&w.c, 0, FIRST, changes_of(policies[i], encoded), 0, &w.kr),
            ERR_OK);
        cr_assert_eq(fixture_password(&w.c, &w.kr, 6, FIRST, OWN, 0), ERR_OK);
        const struct keymgr_keys first = keys_of_login(&w), second = keys_of_login(&w);
        cr_expect_eq(id_equal(first.family, second.family), i < 2, "%s", policies[i]);
        cr_expect(!id_equal(first.family, other.family), "two keyrings share a family");
        other = first;
    }
    fixture_drop(&w.c);
}

Test(keymgr_policies, a_policy_template_is_applied_at_core_initialization)
{
    struct world w = { 0 };
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    struct fixture_envelope e;
    struct fixture_reply r;
    fixture_init(&w.c);
    fixture_status(&w.c);
    uint8_t core_id[16];
    memcpy(core_id, w.c.status.core_id, 16);
    const struct fixture_pin p = {
        .command = 3, .role = 1, .kr_id = core_id, .new_pin = FIXTURE_SO
    };
    fixture_seal(&w.c, &p, &e);
    struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593), bytes_of("a", 1),
                         changes_of("12=0 39=1", encoded) };
    fixture_ask(&w.c, CORE_INIT, 0, 0, s, 4, &r);
    cr_expect_eq(r.error, ERR_POLICY, "39 is not supported");
    fixture_seal(&w.c, &p, &e);
    s[3] = changes_of("12=0 33=5", encoded);
    fixture_ask(&w.c, CORE_INIT, 0, 0, s, 4, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_expect_eq(values_of(&w, 0).value[12], 0);
    cr_expect_eq(values_of(&w, 0).value[33], 5);
    fixture_drop(&w.c);
}

/* If the digest changed, `status` would report differing policies during a rolling upgrade. */
Test(keymgr_policies, the_defaults_have_the_digest_of_release_0_3_0)
{
    const uint64_t released = UINT64_C(0xded9e38e2cba8365);
    struct fixture c;
    fixture_must_found(&c);
    cr_expect_eq(keymgr_policies_hash(c.keymgr), released);
    cr_assert_eq(set_core(&c, "61=0"), ERR_OK);
    cr_expect_neq(keymgr_policies_hash(c.keymgr), released);
    fixture_drop(&c);
}

/* policy HSM 33 */
Test(keymgr_policies, hsm_policy_33_limits_the_number_of_keyrings)
{
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    fixture_must_found(&c);
    cr_assert_eq(set_core(&c, "33=2"), ERR_OK);
    cr_expect_eq(keymgr_fixture_keyring(&c, 0, FIRST, bytes_of(NULL, 0), 1, &kr), ERR_OK);
    cr_expect_eq(keymgr_fixture_keyring(&c, 0, FIRST, bytes_of(NULL, 0), 2, &kr), ERR_POLICY);
    cr_assert_eq(set_core(&c, "33=3"), ERR_OK);
    cr_expect_eq(keymgr_fixture_keyring(&c, 0, FIRST, bytes_of(NULL, 0), 2, &kr), ERR_OK);
    fixture_drop(&c);
}

static enum err join(struct fixture *d, struct fixture *j)
{
    struct fixture_invite v;
    struct fixture_run r;
    fixture_must_invite(d, 3600, &v);
    const enum err e = fixture_join_begin(d, j, &v, FIXTURE_DOMAIN, &r);
    return e != ERR_OK ? e : fixture_m1(d, CLONE_JOIN, &v, bytes_of(NULL, 0), &r);
}

/* policy HSM 7, policy HSM 16 */
Test(keymgr_policies, a_join_needs_hsm_policies_7_and_16_on_both_donor_and_joiner)
{
    static const char *const off[] = { "7=0", "16=0" };
    static const char *const on[] = { "7=1", "16=1" };
    struct fixture d, j;
    fixture_must_found(&d);
    fixture_init(&j);
    fixture_must_initialise(&j);
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(set_core(&j, off[i]), ERR_OK);
        cr_expect_eq(join(&d, &j), ERR_POLICY, "the joiner's %s", off[i]);
        cr_assert_eq(set_core(&j, on[i]), ERR_OK);
        cr_expect_eq(join(&d, &j), ERR_OK);
    }
    cr_assert_eq(set_core(&d, "16=0"), ERR_OK);
    cr_expect_eq(join(&d, &j), ERR_POLICY, "the donor's");
    cr_assert_eq(set_core(&d, "16=1 7=0"), ERR_OK);
    cr_expect_eq(join(&d, &j), ERR_POLICY, "the donor's");
    fixture_drop(&d);
    fixture_drop(&j);
}

Test(keymgr_policies, a_member_that_may_not_clone_does_not_peer_unseal)
{
    struct fixture d, j;
    struct fixture_run r;
    fixture_must_found(&d);
    fixture_init(&j);
    fixture_must_initialise(&j);
    fixture_must_join(&d, &j);
    cr_assert_eq(set_core(&j, "16=0"), ERR_OK);
    cr_assert_eq(fixture_restart(&j), ERR_OK);
    cr_expect_eq(fixture_peer_unseal_begin(&j, &r), ERR_POLICY);
    cr_assert_eq(set_core(&j, "16=1"), ERR_OK);
    cr_expect_eq(fixture_peer_unseal_begin(&j, &r), ERR_OK);
    fixture_drop(&d);
    fixture_drop(&j);
}

/* -- keyring policies -- */

Test(keymgr_policies, a_keyring_policy_change_reaches_open_sessions_once_committed)
{
    struct world w;
    open_world(&w);
    const uint64_t before = version_of(&w);
    cr_expect(bit_of(&w, w.krco, POLICY_KEY_MANAGEMENT));
    cr_expect_not(bit_of(&w, w.krco, POLICY_RAW_RSA));
    struct fixture_reply r;
    ask_keyring(&w, w.krso, "28=0", 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_expect(bit_of(&w, w.krco, POLICY_KEY_MANAGEMENT), "not yet committed");
    take_record(&w, &r);
    cr_expect_eq(version_of(&w), before + 1);
    show_record(&w);
    cr_expect_not(bit_of(&w, w.krco, POLICY_KEY_MANAGEMENT));
    cr_expect_eq(values_of(&w, 1).value[28], 0);
    fixture_drop(&w.c);
}

Test(keymgr_policies, setting_a_keyring_policy_needs_its_krso_and_its_current_record)
{
    struct world w;
    struct fixture_reply r;
    struct keymgr_fixture_keyring own;
    open_world(&w);
    ask_keyring(&w, w.krco, "28=0", 0, &r);
    cr_expect_eq(r.error, ERR_ROLE);
    ask_keyring(&w, 0, "28=0", 0, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED);
    own = w.kr;
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &w.kr);
    ask_keyring(&w, w.krso, "28=0", 0, &r);
    cr_expect_eq(r.error, ERR_REFUSED, "a record of another keyring");
    w.kr = own;
    cr_expect_eq(set_keyring(&w, "28=0"), ERR_OK);
    w.kr = own;
    ask_keyring(&w, w.krso, "28=0", 0, &r);
    cr_expect_eq(r.error, ERR_REFUSED, "yesterday's record");
    fixture_drop(&w.c);
}

Test(keymgr_policies, a_destructive_change_replaces_the_keyring_key_and_ends_sessions)
{
    struct world w;
    struct fixture_reply r;
    struct keymgr_keys before, after;
    uint8_t ticket[264];
    uint64_t handle = 0;
    open_world(&w);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, ticket), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, w.krco, &before), ERR_OK);
    cr_expect_eq(set_keyring(&w, "18=1"), ERR_POLICY, "the keyring may have objects");
    loosen_empty(&w, &r);
    cr_expect_eq(r.number, CORE_DESTROYS | CORE_DELAYS | LIMIT_MAX_FAIL << 8 |
                               LIMIT_MAX_STALE_H << 24 | (uint64_t)(LIMIT_GRACE_DAYS + 1) << 32);
    take_record(&w, &r);
    show_record(&w);
    cr_expect_eq(fixture_keys(&w.c, w.krco, &after), ERR_LOGIN_REQUIRED, "open handles end");
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, ticket), ERR_PIN_MUST_CHANGE);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, "password-after", 0), ERR_OK);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, "password-after", ticket), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, ticket, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &after), ERR_OK);
    cr_expect_neq(memcmp(before.bk, after.bk, 32), 0, "another KK");
    cr_expect(policy_on(after.policies, POLICY_RAW_RSA));
    fixture_drop(&w.c);
}

/* Creates a keyring with a separate KRSO and KRCO. `reset` lets the KRSO reset the KRCO. */
static void open_dual(struct world *w, bool reset)
{
    fixture_must_found(&w->c);
    keymgr_test_policy(w->c.keymgr, POLICY_HSM_SO_RESET, reset ? 1 : 0);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_DUAL, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 5, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w->c, &w->kr, 5, OWN, &w->krso), ERR_OK);
    cr_assert_eq(fixture_role_set(&w->c, &w->kr, w->krso, 6, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w->c, &w->kr, 6, OWN, &w->krco), ERR_OK);
    show_record(w);
}

static void destroy(struct world *w)
{
    struct fixture_reply r;
    loosen_empty(w, &r);
    take_record(w, &r);
    show_record(w);
}

Test(keymgr_policies, after_a_destructive_change_a_separate_krco_generates_the_new_key)
{
    struct world w;
    struct keymgr_keys before, after;
    uint8_t ticket[264];
    open_dual(&w, false);
    cr_assert_eq(fixture_keys(&w.c, w.krco, &before), ERR_OK);
    destroy(&w);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 5, OWN, ticket), ERR_OK, "the KRSO held no wrap");
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, ticket), ERR_PIN_MUST_CHANGE);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, "password-after", 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, "password-after", &w.krco), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, w.krco, &after), ERR_OK);
    cr_expect_eq(after.has_bk, 1);
    cr_expect_neq(memcmp(before.bk, after.bk, 32), 0);
    fixture_drop(&w.c);
}

Test(keymgr_policies, after_a_destructive_change_a_krso_with_reset_rights_keeps_them)
{
    struct world w;
    struct keymgr_keys before, after;
    struct core_role role;
    uint8_t ticket[264];
    open_dual(&w, true);
    cr_assert_eq(fixture_keys(&w.c, w.krco, &before), ERR_OK);
    destroy(&w);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, ticket), ERR_NOTFOUND, "the KRCO is gone");
    cr_expect_eq(fixture_login(&w.c, &w.kr, 5, OWN, ticket), ERR_PIN_MUST_CHANGE);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 5, OWN, "krso-after", 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 5, "krso-after", &w.krso), ERR_OK);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.krso, 6, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, FIRST, "krco-after", 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, "krco-after", &w.krco), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, w.krco, &after), ERR_OK);
    cr_expect_eq(after.has_bk, 1);
    cr_expect_neq(memcmp(before.bk, after.bk, 32), 0);
    cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &role), ERR_OK);
    cr_expect_neq(role.flags & CORE_ROLE_RESETTABLE, 0);
    fixture_drop(&w.c);
}

Test(keymgr_policies, tightening_keyring_policies_is_not_destructive)
{
    struct world w;
    open_world(&w);
    cr_expect_eq(set_keyring(&w, "10=0 11=0 17=0 28=0 29=0 33=0 43=0"), ERR_OK);
    cr_expect_not(bit_of(&w, w.krco, POLICY_RSA_PKCS));
    cr_expect_eq(set_keyring(&w, "17=1"), ERR_OK, "17 is destructive in no direction");
    cr_expect(bit_of(&w, w.krco, POLICY_NON_LOCAL_SIGN));
    fixture_drop(&w.c);
}

/* policy HSM 12 */
Test(keymgr_policies, a_stricter_hsm_policy_overrides_the_keyring_policy)
{
    struct world w = { 0 };
    struct policy_verdicts v;
    struct fixture_reply r;
    open_world(&w); /* creates the keyring while non-FIPS mechanisms are allowed */
    cr_expect(bit_of(&w, w.krco, POLICY_NON_FIPS));
    keymgr_test_policy(w.c.keymgr, POLICY_HSM_NON_FIPS, 0);
    cr_expect_not(bit_of(&w, w.krco, POLICY_NON_FIPS), "43 is on, the core's 12 is off");
    cr_expect_eq(values_of(&w, 1).value[43], 1);
    cr_expect_eq(values_of(&w, 2).value[43], 0);
    ask_keyring(&w, w.krso, "43=1", CORE_DRY_RUN, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_assert_eq(policy_change_decode_verdicts(r.section[0], &v), ERR_OK);
    cr_expect_eq(v.row[0].error, ERR_REFUSED);
    cr_expect_eq(set_keyring(&w, "43=1"), ERR_POLICY);
    cr_expect_eq(set_keyring(&w, "43=0"), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_policies, a_new_keyring_cannot_be_less_strict_than_the_hsm_policies)
{
    struct world w = { 0 };
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    fixture_init(&w.c);
    fixture_must_initialise(&w.c);
    cr_assert_eq(set_core(&w.c, "12=0"), ERR_OK);
    fixture_must_create(&w.c);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &w.kr);
    cr_expect_eq(values_of(&w, 1).value[43], 0, "in the record, so at every member");
    cr_expect_eq(keymgr_fixture_keyring(&w.c, 0, FIRST, changes_of("43=1", encoded), 0, &w.kr),
                 ERR_POLICY);
    cr_expect_eq(keymgr_fixture_keyring(&w.c, 0, FIRST, changes_of("43=0", encoded), 0, &w.kr),
                 ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_policies, a_policy_template_is_applied_at_keyring_creation)
{
    struct world w = { 0 };
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    fixture_must_found(&w.c);
    cr_expect_eq(keymgr_fixture_keyring(&w.c, 0, FIRST, changes_of("1=1 16=1", encoded), 0, &w.kr),
                 ERR_POLICY);
    cr_assert_eq(
        keymgr_fixture_keyring(&w.c, 0, FIRST, changes_of("1=1 20=4 25=12", encoded), 0, &w.kr),
        ERR_OK);
    const struct policy_set set = values_of(&w, 1);
    cr_expect_eq(set.value[1], 1);
    cr_expect_eq(set.value[POLICY_DELAY_LOCKOUT], 1);
    cr_expect_eq(set.value[20], 4);
    cr_expect_eq(set.value[25], 12);
    fixture_drop(&w.c);
}

/* A record that lacks the policy has it off, so keyrings of older releases still lock out. */
Test(keymgr_policies, delay_lockout_is_off_if_the_template_disables_it_or_a_record_omits_it)
{
    struct world w;
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    struct policy_set set;
    open_world(&w);
    cr_assert_eq(keymgr_fixture_keyring(&w.c, 0, FIRST, changes_of("50=0", encoded), 0, &w.kr),
                 ERR_OK);
    set = values_of(&w, 1);
    cr_expect_eq(set.value[POLICY_DELAY_LOCKOUT], 0);
    policy_set_initial(POLICY_OF_KEYRING, &set); /* the values for policies that a record omits */
    cr_expect_eq(set.value[POLICY_DELAY_LOCKOUT], 0);
    fixture_drop(&w.c);
}

Test(keymgr_policies, the_minimum_password_length_cannot_exceed_the_maximum)
{
    struct world w;
    open_world(&w);
    cr_expect_eq(set_keyring(&w, "25=40 26=39"), ERR_POLICY);
    cr_expect_eq(set_keyring(&w, "25=40 26=40"), ERR_OK);
    cr_expect_eq(set_keyring(&w, "26=30"), ERR_POLICY);
    fixture_drop(&w.c);
}

/* policy KEYRING 20 */
Test(keymgr_policies, policy_20_locks_after_fewer_wrong_passwords)
{
    struct world w;
    uint8_t ticket[264];
    open_world(&w);
    cr_assert_eq(set_keyring(&w, "20=2 50=0"), ERR_OK);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "wrong-password", ticket), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "wrong-password", ticket), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, ticket), ERR_PIN_LOCKED);
    cr_assert_eq(set_keyring(&w, "20=10"), ERR_OK);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "wrong-password", ticket), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "wrong-password", ticket), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, ticket), ERR_OK);
    fixture_drop(&w.c);
}

/* policy KEYRING 22 */
Test(keymgr_policies, without_policy_22_a_ticket_does_not_renew)
{
    struct world w;
    struct fixture_reply r;
    open_world(&w);
    fixture_ask(&w.c, CORE_REFRESH, w.krco, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    cr_assert_eq(set_keyring(&w, "22=0"), ERR_OK);
    fixture_ask(&w.c, CORE_REFRESH, w.krco, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_POLICY);
    fixture_drop(&w.c);
}

/* policy KEYRING 23 */
Test(keymgr_policies, without_policy_23_a_core_restart_invalidates_tickets)
{
    struct world w;
    uint8_t ticket[264];
    uint64_t handle = 0;
    for (unsigned on = 0; on <= 1; on++) {
        open_world(&w);
        cr_assert_eq(set_keyring(&w, on == 1 ? "23=1" : "23=0"), ERR_OK);
        cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, ticket), ERR_OK);
        cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, ticket, fixture_spki, &handle), ERR_OK);
        w.c.wall_s += 60;
        cr_assert_eq(fixture_restart(&w.c), ERR_OK);
        cr_assert_eq(fixture_login_core(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
        cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, ticket, fixture_spki, &handle),
                     on == 1 ? ERR_OK : ERR_TICKET_EXPIRED);
        cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, ticket), ERR_OK);
        cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, ticket, fixture_spki, &handle), ERR_OK);
        fixture_drop(&w.c);
    }
}

/* policy KEYRING 21, policy KEYRING 41, policy HSM 57: values outside the range are refused. */
Test(keymgr_policies, policies_for_fixed_behavior_refuse_other_values)
{
    struct world w;
    open_world(&w);
    cr_expect_eq(set_core(&w.c, "57=0"), ERR_POLICY);
    cr_expect_eq(set_core(&w.c, "57=1"), ERR_OK);
    cr_expect_eq(set_keyring(&w, "21=0"), ERR_POLICY);
    cr_expect_eq(set_keyring(&w, "41=2"), ERR_POLICY);
    cr_expect_eq(set_keyring(&w, "21=1 41=1"), ERR_OK);
    fixture_drop(&w.c);
}

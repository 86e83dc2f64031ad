/* SPDX-License-Identifier: Apache-2.0 */
/* Tests when a keyring's key is replaced. Someone who knew an earlier password of an empty keyring,
 * and kept its record, cannot open any key created later. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/worker/worker.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/policy.h"
#include "proto/key/template.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_keyring_key, .timeout = 120);

#define FIRST "first-password"
#define OWN "password-of-owner"
#define NEXT "another-password"

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
};

static void open_core(struct world *w)
{
    fixture_must_found(&w->c);
}

/* Creates a cluster and an empty keyring whose owner has changed the first password. */
static void open_world(struct world *w)
{
    open_core(w);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_SINGLE, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, OWN, 0), ERR_OK);
}

static struct keymgr_keys keys_of(struct world *w, unsigned role, const char *pin)
{
    struct keymgr_keys keys;
    uint64_t handle = 0;
    cr_assert_eq(fixture_handle(&w->c, &w->kr, role, pin, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w->c, handle, &keys), ERR_OK);
    return keys;
}

static bool same_key(const struct keymgr_keys *a, const struct keymgr_keys *b)
{
    const bool same = memcmp(a->bk, b->bk, sizeof a->bk) == 0;
    cr_expect_eq(memcmp(a->kk_id, b->kk_id, ID_SIZE) == 0, same);
    return same;
}

/* Changes the KRCO's password, and returns whether the keyring key stayed the same. */
static bool change_keeps(struct world *w, const char *old, const char *fresh, unsigned flags)
{
    const struct keymgr_keys before = keys_of(w, 6, old);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, old, fresh, flags), ERR_OK);
    const struct keymgr_keys after = keys_of(w, 6, fresh);
    return same_key(&before, &after);
}

Test(keymgr_keyring_key, a_password_change_replaces_the_keyring_key_only_if_the_keyring_is_empty)
{
    struct world w;
    open_world(&w);
    cr_expect_not(change_keeps(&w, OWN, NEXT, KEYMGR_EMPTY));
    cr_expect_not(change_keeps(&w, NEXT, OWN, KEYMGR_EMPTY | KEYMGR_END_SESSIONS));
    cr_expect(change_keeps(&w, OWN, NEXT, 0));
    cr_expect(change_keeps(&w, NEXT, OWN, KEYMGR_END_SESSIONS));
    fixture_drop(&w.c);
}

Test(keymgr_keyring_key, replacing_the_keyring_key_ends_earlier_logins)
{
    struct world w;
    struct keymgr_keys keys;
    uint8_t before[264], after[264];
    uint64_t handle = 0, other = 0;
    open_world(&w);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, before), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, before, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, NEXT, KEYMGR_EMPTY), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &keys), ERR_OK,
                 "until the record is seen, hence stored");
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, before, fixture_spki, &other),
                 ERR_TICKET_EXPIRED);
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_LOGIN_REQUIRED);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, NEXT, after), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, after, fixture_spki, &other), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_keyring_key, the_keyring_key_is_kept_while_another_role_has_a_password_for_it)
{
    struct world w;
    uint64_t krco = 0;
    open_world(&w);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, OWN, &krco), ERR_OK);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, krco, 8, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 8, FIRST, "password-of-user", KEYMGR_EMPTY), ERR_OK);
    cr_expect(change_keeps(&w, OWN, NEXT, KEYMGR_EMPTY));
    const struct keymgr_keys user = keys_of(&w, 8, "password-of-user");
    const struct keymgr_keys owner = keys_of(&w, 6, NEXT);
    cr_expect(same_key(&user, &owner));
    fixture_drop(&w.c);
}

/* With masking allowed, clients may hold keys of a keyring that looks empty. */
Test(keymgr_keyring_key, the_keyring_key_is_kept_if_a_policy_allows_masking)
{
    static const enum policy policies[] = { POLICY_PRIVATE_MASKING, POLICY_SECRET_MASKING };
    for (size_t i = 0; i < 2; i++) {
        struct world w;
        open_world(&w);
        fixture_must_policy(&w.c, &w.kr, policies[i], 1);
        cr_expect(change_keeps(&w, OWN, NEXT, KEYMGR_EMPTY));
        fixture_drop(&w.c);
    }
}

/* With HSM policy 21 off, the first password is usable, so whoever set it had the keyring key. */
Test(keymgr_keyring_key, changing_a_usable_first_password_replaces_the_keyring_key)
{
    struct world w;
    open_core(&w);
    keymgr_test_policy(w.c.keymgr, POLICY_HSM_FORCE_CHANGE, 0);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &w.kr);
    cr_expect_not(change_keeps(&w, FIRST, OWN, KEYMGR_EMPTY));
    fixture_drop(&w.c);
}

/* -- C_InitToken ------------------------------------------------------------------------ */

/* The key must be replaced even in a keyring whose KRSO can reset the KRCO. */
Test(keymgr_keyring_key, reinitializing_a_token_replaces_the_keyring_key)
{
    struct world w;
    struct core_role krco;
    uint64_t krso = 0;
    open_core(&w);
    keymgr_test_policy(w.c.keymgr, POLICY_HSM_SO_RESET, 1);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_DUAL, FIRST, &w.kr);
    fixture_must_policy(&w.c, &w.kr, POLICY_TOKEN_FUNCTIONS, 1);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 5, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 5, OWN, &krso), ERR_OK);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, krso, 6, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, FIRST, OWN, 0), ERR_OK);
    const struct keymgr_keys before = keys_of(&w, 6, OWN);
    cr_expect_eq(fixture_init_token(&w.c, &w.kr, krso, NEXT), ERR_PIN_INCORRECT);
    cr_assert_eq(fixture_init_token(&w.c, &w.kr, krso, OWN), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 5, OWN, &krso), ERR_OK, "the KRSO's password stays");
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, krso, 6, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, FIRST, OWN, KEYMGR_EMPTY), ERR_OK);
    const struct keymgr_keys after = keys_of(&w, 6, OWN);
    cr_expect_not(same_key(&before, &after));
    cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &krco), ERR_OK);
    cr_expect_neq(krco.flags & CORE_ROLE_RESETTABLE, 0);
    fixture_drop(&w.c);
}

/* -- replay of an old keyring record -- */

static enum err ask_worker(struct fixture *c,
                           const struct core_request *q,
                           uint8_t *out,
                           struct bytes *made)
{
    struct worker *worker = NULL;
    struct core_reply reply;
    const struct keymgr_link link = { fixture_link, c };
    cr_assert_eq(worker_open(&c->clock, &link, &worker), ERR_OK);
    worker_answer(worker, q, out, LIMIT_RING_LARGE, &reply);
    worker_close(worker);
    *made = reply.section[0];
    return reply.error;
}

/* A newly joined core knows no minimum record version, so it accepts an old record with its old
 * password. The keyring key in that record must not open a key that was created later. */
Test(keymgr_keyring_key, a_saved_record_with_its_password_opens_no_later_key_on_a_fresh_core)
{
    static uint8_t made[LIMIT_RING_LARGE], shown[LIMIT_RING_LARGE];
    struct world w;
    struct fixture fresh;
    struct keymgr_fixture_keyring saved;
    struct bytes blob, attributes;
    uint8_t ticket[264];
    uint64_t handle = 0;
    BUF_SCOPED template = { 0 };
    open_world(&w);
    saved = w.kr;
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, NEXT, KEYMGR_EMPTY), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, NEXT, &handle), ERR_OK);
    cr_assert_eq(template_put_u64(&template, CKA_VALUE_LEN, 32), ERR_OK);
    struct core_request q = { .command = CORE_GENERATE_KEY,
                              .handle = handle,
                              .number = BLOB_TOKEN };
    q.mechanism = CKM_AES_KEY_GEN;
    q.section[0] = buf_bytes(&template);
    q.section[1] = bytes_of(fixture_ts, ID_SIZE);
    cr_assert_eq(ask_worker(&w.c, &q, made, &blob), ERR_OK);
    fixture_init(&fresh);
    fixture_must_initialise(&fresh);
    fixture_must_join(&w.c, &fresh);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, NEXT, ticket), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&fresh, &saved, ticket, fixture_spki, &handle),
                 ERR_TICKET_LATE, "a member that is behind sends the client on");
    cr_assert_eq(fixture_handle(&fresh, &saved, 6, OWN, &handle), ERR_OK,
                 "no newer record was seen");
    q = (struct core_request){ .command = CORE_ATTRIBUTES, .handle = handle, .section = { blob } };
    cr_expect_eq(ask_worker(&fresh, &q, shown, &attributes), ERR_REFUSED);
    cr_assert_eq(fixture_handle(&fresh, &w.kr, 6, NEXT, &handle), ERR_OK);
    q.handle = handle;
    cr_expect_eq(ask_worker(&fresh, &q, shown, &attributes), ERR_OK);
    fixture_drop(&fresh);
    fixture_drop(&w.c);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the bounded record of the logins that destroyed keys. */
#include <criterion/criterion.h>

#include "keyring/store/destroyers.h"
#include "tests/lib/keyring_fixture.h"

static struct keyring_fixture f;
static uint8_t keyring[ID_SIZE];

static void put(unsigned key, uint8_t login)
{
    struct copy_destroyer d = { .family = { login } };
    put_u32(d.fingerprint, key);
    cr_assert_eq(destroyers_put(f.txn, bytes_of(keyring, ID_SIZE), &d), ERR_OK);
}

static unsigned login_of(unsigned key)
{
    struct copy_destroyer d = { 0 };
    put_u32(d.fingerprint, key);
    const enum err e =
        destroyers_find(store_txn_view(f.txn), bytes_of(keyring, ID_SIZE), d.fingerprint, &d);
    cr_assert(e == ERR_OK || e == ERR_NOTFOUND);
    return d.family[0];
}

Test(keyring_destroyers, the_latest_destructions_are_kept_until_a_reset)
{
    fixture_keyring(&f, 0);
    sample_id(keyring, 'K', 1);
    put(0, 1);
    put(1, 1);
    put(0, 2);
    for (unsigned key = 2; key <= LIMIT_DESTROYERS; key++) {
        put(key, 3);
    }
    cr_expect_eq(login_of(0), 2, "a key's second destruction outlasts its first");
    cr_expect_eq(login_of(1), 0);
    put(LIMIT_DESTROYERS + 1, 3);
    cr_expect_eq(login_of(0), 0);
    cr_expect_eq(login_of(2), 3);
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_DESTROYERS), DESTROYERS_ROWS);
    sample_keyring_reset(&f.command, &f.sample, 1, "one", 3, 2);
    cr_expect_eq(fixture_apply(&f), ERR_OK);
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_DESTROYERS), 0);
    fixture_close(&f);
}

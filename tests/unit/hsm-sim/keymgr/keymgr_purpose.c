/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a password entered for one purpose authorizes no other, whatever the daemon claims.
 * A password that names no purpose authorizes nothing. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/envelope_purpose.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_purpose, .timeout = 120);

#define FIRST "first-password"
#define PIN "password-of-role"
#define KEY "key-0123456789ab" /* an object's id */
#define OTHER_KEY "key-ba9876543210"

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint64_t so, co; /* login handles */
};

static void open_world(struct world *w)
{
    struct fixture *c = &w->c;
    memset(w, 0, sizeof *w);
    fixture_must_found(c);
    fixture_must_keyring(c, KEYMGR_IDENTITY_DUAL, FIRST, &w->kr);
    fixture_must_policy(c, &w->kr, POLICY_TOKEN_FUNCTIONS, 1);
    cr_assert_eq(fixture_password(c, &w->kr, ROLE_KRSO, FIRST, PIN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(c, &w->kr, ROLE_KRSO, PIN, &w->so), ERR_OK);
    cr_assert_eq(fixture_role_set(c, &w->kr, w->so, ROLE_KRCO, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(c, &w->kr, ROLE_KRCO, FIRST, PIN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(c, &w->kr, ROLE_KRCO, PIN, &w->co), ERR_OK);
    cr_assert_eq(fixture_handle(c, &w->kr, ROLE_KRSO, PIN, &w->so), ERR_OK);
}

/* Seals the password for `purpose` like a client, then sends it with `command` like a daemon. */
static enum err ask(struct world *w, unsigned purpose, const char *key, unsigned command)
{
    const bool token = command == CORE_KEYRING_INIT_TOKEN;
    const unsigned role = token ? ROLE_KRSO : ROLE_KRCO;
    const struct fixture_pin p = { .by_lk = true,
                                   .command = purpose,
                                   .role = role,
                                   .kr_id = w->kr.id,
                                   .client_spki = fixture_spki,
                                   .pin = PIN,
                                   .new_pin = key,
                                   .ts = fixture_ts };
    const uint64_t handle = token ? w->so : command == CORE_CONTEXT ? w->co : 0;
    struct fixture_envelope e;
    struct fixture_reply r;
    uint8_t start[8];
    fixture_seal(&w->c, &p, &e);
    put_u64(start, w->c.boot_ms - 10);
    const struct bytes s[] = {
        bytes_of(e.challenge, 16),  bytes_of(e.envelope, 593), bytes_of(w->kr.record, w->kr.size),
        bytes_of(fixture_spki, 32), bytes_of(w->kr.id, 16),    bytes_of(start, 8),
        bytes_of_text(KEY),
    };
    fixture_ask(&w->c, command, handle, token ? 0 : role, s,
                token                     ? 3
                : command == CORE_CONTEXT ? 7
                                          : 6,
                &r);
    return r.error;
}

Test(keymgr_purpose, a_password_sealed_for_one_purpose_is_refused_for_the_others)
{
    static const struct {
        unsigned purpose, command;
        const char *key;
    } good[] = { { ENVELOPE_ENTER, CORE_LOGIN, NULL },
                 { ENVELOPE_USE, CORE_CONTEXT, KEY },
                 { ENVELOPE_INIT_TOKEN, CORE_KEYRING_INIT_TOKEN, NULL } };
    struct world w;
    open_world(&w);
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned n = 0; n < 3; n++) {
            const unsigned before = w.c.scrypts;
            if (i != n) {
                cr_expect_eq(ask(&w, good[i].purpose, good[i].key, good[n].command), ERR_REFUSED);
                cr_expect_eq(w.c.scrypts, before, "nothing is compared or counted");
            }
        }
    }
    cr_expect_eq(ask(&w, ENVELOPE_USE, OTHER_KEY, CORE_CONTEXT), ERR_REFUSED, "of another key");
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_eq(ask(&w, good[i].purpose, good[i].key, good[i].command), ERR_OK, "%u", i);
    }
    fixture_drop(&w.c);
}

Test(keymgr_purpose, a_password_without_a_purpose_is_refused_whatever_policy_57_says)
{
    struct world w;
    open_world(&w);
    for (uint32_t value = 0; value <= 2; value++) {
        fixture_must_policy(&w.c, &w.kr, POLICY_UNNAMED_PASSWORDS, value);
        const unsigned before = w.c.scrypts;
        cr_expect_eq(ask(&w, ENVELOPE_LOGIN, NULL, CORE_LOGIN), ERR_REFUSED);
        cr_expect_eq(ask(&w, ENVELOPE_LOGIN, NULL, CORE_CONTEXT), ERR_REFUSED);
        cr_expect_eq(ask(&w, ENVELOPE_LOGIN, NULL, CORE_KEYRING_INIT_TOKEN), ERR_REFUSED);
        cr_expect_eq(w.c.scrypts, before, "nothing is compared or counted");
        cr_expect_eq(ask(&w, ENVELOPE_ENTER, NULL, CORE_LOGIN), ERR_OK);
        cr_expect_eq(ask(&w, ENVELOPE_USE, KEY, CORE_CONTEXT), ERR_OK);
    }
    cr_expect_eq(ask(&w, ENVELOPE_INIT_TOKEN, NULL, CORE_KEYRING_INIT_TOKEN), ERR_OK);
    fixture_drop(&w.c);
}

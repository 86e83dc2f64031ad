/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a client that uses the replies to invalid data as an oracle is delayed, regardless of
 * other clients' activity. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/internal.h"

TestSuite(hsm_guesses, .timeout = 60);

static uint64_t mono(void *impl)
{
    return *(const uint64_t *)impl * UINT64_C(1000000);
}

static void set_login(struct key_use *u, uint8_t keyring, unsigned login)
{
    memset(u->keys->session_info.keyring_id, keyring, ID_SIZE);
    memset(u->keys->session_info.family, keyring, ID_SIZE);
    put_u32(u->keys->session_info.family, login);
}

Test(hsm_guesses, failures_in_another_keyring_do_not_reset_the_guess_count)
{
    static struct worker w;
    static struct session_keys keys;
    static uint64_t now_ms = 1000;
    static const struct clock clock = { .mono_ns = mono, .impl = &now_ms };
    struct key_use u = { .worker = &w, .keys = &keys };
    w.clock = &clock;
    set_login(&u, 1, 1);
    for (unsigned i = 1; i < LIMIT_GUESSES; i++) {
        cr_expect_eq(worker_guess_failed(&u, ERR_DATA_INVALID), ERR_DATA_INVALID);
        cr_expect_eq(worker_guess_may(&u), ERR_OK);
    }
    for (unsigned i = 0; i < 4 * WORKER_GUESSERS; i++) {
        set_login(&u, 2, i);
        now_ms++;
        cr_expect_eq(worker_guess_may(&u), ERR_OK);
        (void)!worker_guess_failed(&u, ERR_DATA_INVALID);
    }
    set_login(&u, 1, 1);
    (void)!worker_guess_failed(&u, ERR_DATA_INVALID);
    cr_expect_eq(worker_guess_may(&u), ERR_THROTTLED);
}

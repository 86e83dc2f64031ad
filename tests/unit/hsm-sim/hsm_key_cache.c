/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the bounds and the order of a worker's table of logins. */
#include <criterion/criterion.h>

#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/key_cache.h"

#define NOW_MS 1000000u

static struct key_cache *cache;

static void begin(void)
{
    cr_assert_eq(key_cache_open(&cache), ERR_OK);
    for (uint64_t handle = 1; handle <= LIMIT_KEY_CACHE; handle++) {
        struct session_keys *k = key_cache_add(cache, handle);
        cr_assert_not_null(k);
        k->checked_ms = NOW_MS;
    }
}

static void end(void)
{
    key_cache_close(cache);
}
TestSuite(hsm_key_cache, .init = begin, .fini = end, .timeout = 60);

static unsigned count(void)
{
    unsigned found = 0;
    for (uint64_t handle = 0; handle <= LIMIT_KEY_CACHE + 1; handle++) {
        const struct session_keys *k = key_cache_find(cache, handle);
        cr_assert(k == NULL || (handle != 0 && k->handle == handle));
        found += k != NULL;
    }
    return found;
}

Test(hsm_key_cache, a_full_table_replaces_the_least_recently_used_login)
{
    key_cache_touch(cache, key_cache_find(cache, 1));
    cr_assert_eq(key_cache_add(cache, LIMIT_KEY_CACHE + 1)->checked_ms, 0);
    cr_expect_not_null(key_cache_find(cache, 1));
    cr_expect_null(key_cache_find(cache, 2));
    cr_expect_eq(count(), LIMIT_KEY_CACHE);
}

Test(hsm_key_cache, a_removed_login_is_wiped_and_its_entry_is_used_first)
{
    struct session_keys *k = key_cache_find(cache, 7);
    key_cache_remove(cache, k);
    cr_expect(bytes_all_zero(bytes_of(k, sizeof *k)));
    cr_expect_eq(count(), LIMIT_KEY_CACHE - 1);
    cr_expect_eq(key_cache_add(cache, LIMIT_KEY_CACHE + 1), k);
    cr_expect_eq(count(), LIMIT_KEY_CACHE);
}

Test(hsm_key_cache, only_a_few_idle_logins_stay)
{
    key_cache_trim(cache, NOW_MS + LIMIT_KEY_CHECK_MS);
    cr_expect_eq(count(), LIMIT_KEY_CACHE);
    key_cache_trim(cache, NOW_MS + 2 * LIMIT_KEY_CHECK_MS);
    cr_expect_eq(count(), LIMIT_KEY_CACHE_IDLE);
    cr_expect_not_null(key_cache_find(cache, LIMIT_KEY_CACHE));
}

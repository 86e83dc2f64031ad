/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what the KMIP index keeps of an object. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "gateway/kmip/state.h"
#include "gateway/kmip/summary.h"

static struct kmip_object key, shown;
static struct kmip_summary *summary;
static struct kmip_bloom bloom;

static void new_key(void)
{
    key.revision = 1;
    kmip_set(&key.list, ATTR_ID, bytes_of_text("42"));
    kmip_set(&key.list, ATTR_GROUP, bytes_of_text("mysql"));
}

static void drop_key(void)
{
    kmip_object_drop(&key);
    kmip_object_drop(&shown);
    free(summary);
}

TestSuite(gateway_kmip_summary, .init = new_key, .fini = drop_key, .timeout = 60);

static struct kmip_query query(enum kmip_kind kind, struct bytes value)
{
    TTLV_SCOPED filters = { 0 };
    kmip_set(&filters, kind, value);
    return kmip_query_of(buf_bytes(&filters.buf));
}

Test(gateway_kmip_summary, a_large_attribute_displaces_no_other)
{
    static const uint8_t large[LIMIT_KMIP_SUMMARY];
    kmip_set(&key.list, ATTR_COMMENT, bytes_of(large, sizeof large));
    kmip_set(&key.list, ATTR_OWNER, bytes_of_text("CN=db"));
    cr_assert_eq(kmip_summary_make(&key, &bloom, &summary), ERR_OK);
    const struct kmip_query group = query(ATTR_GROUP, bytes_of_text("mysql")),
                            comment = query(ATTR_COMMENT, bytes_of(large, sizeof large)),
                            other = query(ATTR_COMMENT, bytes_of_text("other"));
    cr_expect(kmip_query_may_match(&group, &bloom) && kmip_summary_answers(summary, &group));
    cr_expect(kmip_query_may_match(&comment, &bloom) && !kmip_summary_answers(summary, &comment));
    cr_expect(!kmip_query_may_match(&other, &bloom));
    cr_assert_eq(kmip_summary_expand(summary, &group, 0, &shown), ERR_OK);
    cr_expect_str_eq(shown.uid, "42");
    cr_expect(kmip_is_user(&shown, "CN=db"));
    cr_expect(bytes_equal(kmip_value(&shown.list, ATTR_GROUP).value, bytes_of_text("mysql")));
}

Test(gateway_kmip_summary, a_search_by_state_sees_a_long_revocation_without_loading)
{
    static const uint8_t reason[LIMIT_KMIP_SUMMARY];
    kmip_set(&key.list, ATTR_REVOCATION, bytes_of(reason, sizeof reason));
    kmip_set_number(&key.list, ATTR_CREATED, 7);
    cr_assert_eq(kmip_summary_make(&key, &bloom, &summary), ERR_OK);
    const struct kmip_query state = query(ATTR_STATE, kmip_suspended_state().value.value),
                            revocation = query(ATTR_REVOCATION, bytes_of(reason, 8));
    cr_expect(kmip_summary_answers(summary, &state) && !kmip_summary_answers(summary, &revocation));
    cr_assert_eq(kmip_summary_expand(summary, &state, 9, &shown), ERR_OK);
    cr_expect_eq(kmip_state_at(buf_bytes(&shown.list.buf), 9), KMIP_DEACTIVATED);
    cr_expect_eq(kmip_number(&shown.list, ATTR_CREATED), 7);
}

Test(gateway_kmip_summary, the_state_follows_the_dates_in_any_order)
{
    static const uint64_t dates[] = { UINT64_MAX, 0, 100, 200 };
    const struct kmip_query all = kmip_query_of(bytes_of(NULL, 0));
    for (size_t pair = 0; pair < 16; pair++) {
        kmip_set_number(&key.list, ATTR_ACTIVATION, dates[pair / 4]);
        kmip_set_number(&key.list, ATTR_DEACTIVATION, dates[pair % 4]);
        free(summary);
        cr_assert_eq(kmip_summary_make(&key, &bloom, &summary), ERR_OK);
        for (uint64_t now_s = 50; now_s <= 250; now_s += 50) {
            kmip_update_state(&key, now_s);
            const struct kmip_query state =
                query(ATTR_STATE, kmip_value(&key.list, ATTR_STATE).value);
            cr_assert_eq(kmip_summary_expand(summary, &all, now_s, &shown), ERR_OK);
            cr_expect_eq(kmip_number(&shown.list, ATTR_STATE), kmip_number(&key.list, ATTR_STATE));
            cr_expect(kmip_query_may_match(&state, &bloom));
        }
    }
}

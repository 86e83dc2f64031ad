/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the HSM policies in an invite token, and older tokens that carry none. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/invite_policies.h"

/* An invite token that is complete but for the policies. */
#define OLD_TOKEN                                                                                  \
    "rk1-aaaqeayeaudaocajbifqydiob4ibceqtcqkrmfyydenbwha5dypsaijcemsckjrhfausukzmfuxc"             \
    "6mbrgiztinjwg44dsor3hq6t4p2aifbegrcfizduqskkjnge2tspaehdcmrxfyyc4mboge5dcnzzgu"

Test(invite_policies, a_token_without_policies_is_refused)
{
    struct envelope_token t;
    cr_expect_eq(envelope_token_decode(OLD_TOKEN, &t), ERR_TOKEN);
}

Test(invite_policies, policies_round_trip_in_a_token_and_truncated_tokens_are_refused)
{
    struct envelope_token t = { .count = 1, .address = { "127.0.0.1:1795" } }, back;
    struct policy_set core, got;
    char text[ENVELOPE_TOKEN_TEXT];
    policy_set_initial(POLICY_OF_HSM, &core);
    for (unsigned changed = 0; changed <= 1; changed++) {
        core.value[POLICY_HSM_SO_RESET] = changed;
        core.value[POLICY_HSM_KEYRINGS] -= changed;
        invite_policies_put(&t, &core);
        cr_assert_eq(envelope_token_encode(&t, text), ERR_OK);
        cr_assert_eq(envelope_token_decode(text, &back), ERR_OK);
        cr_assert(invite_policies_get(&back, &got));
        cr_expect_arr_eq(&got, &core, sizeof core);
        for (size_t size = strlen(text); size-- > 0;) {
            text[size] = '\0';
            cr_expect_eq(envelope_token_decode(text, &back), ERR_TOKEN, "cut at %zu", size);
        }
    }
}

Test(invite_policies, only_destructive_policies_must_match)
{
    struct policy_set own, cluster;
    char text[INVITE_POLICIES_TEXT];
    policy_set_initial(POLICY_OF_HSM, &own);
    cluster = own;
    cr_expect_not(invite_policies_compare(&own, &cluster, text));
    cr_expect_str_eq(text, "");
    cluster.value[POLICY_HSM_KEYRINGS] = 10;
    cr_expect_not(invite_policies_compare(&own, &cluster, text));
    cr_expect_str_eq(text, "33=10");
    own.value[POLICY_HSM_SO_RESET] = 1;
    cr_expect(invite_policies_compare(&own, &cluster, text));
    cr_expect_str_eq(text, "15=0,33=10");
}

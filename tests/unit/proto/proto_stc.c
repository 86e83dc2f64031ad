/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the Secure Trusted Channel's formats against known answers, and its tables. */
#include <criterion/criterion.h>
#include <string.h>

#include "appliance/client_listener/table.h"
#include "base/crypt/scoped.h"
#include "base/crypt/x509.h"
#include "client/stc/known.h"
#include "client/stc/plan.h"
#include "hsm-sim/core/stc/gate.h"
#include "hsm-sim/core/state/stc_identities.h"
#include "proto/policy.h"
#include "tests/lib/core_commands.h"
#include "tests/vectors/stc.inc"

TestSuite(proto_stc, .timeout = 60);

static void expect_known(struct bytes got, const char *known)
{
    char hex[1024];
    cr_assert_lt(2 * got.size, sizeof hex);
    cr_expect_str_eq(hex_from(got, hex), known);
}

static struct stc_handshake side(int seed)
{
    struct stc_handshake h = { .suite = STC_X25519 };
    memset(h.seed, seed, sizeof h.seed);
    memset(h.ts, 3, sizeof h.ts);
    return h;
}

Test(proto_stc, the_handshake_matches_the_known_answers_and_rejects_modified_bytes)
{
    struct stc_handshake client = side(1), core = side(2);
    const struct stc_handshake identity = side(4);
    const struct bytes ticket = bytes_of_text("ticket");
    PKEY_SCOPED *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, identity.seed, 32);
    BUF_SCOPED spki = { 0 }, hello = { 0 }, answer = { 0 };
    struct stc_keys keys[2];
    struct bytes share;
    uint8_t hash[32];
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(tls_identity_spki(key, &spki), ERR_OK);
    x509_spki_hash(buf_bytes(&spki), hash);
    cr_assert_eq(stc_hello_make(&client, ticket, buf_bytes(&spki), key, &hello), ERR_OK);
    expect_known(buf_bytes(&hello), known_hello);
    for (size_t i = 0; i < hello.size; i++) {
        cr_expect_neq(stc_hello_check(&core, ticket, hash, bytes_of(hello.data, i), &share),
                      ERR_OK);
        hello.data[i] ^= 1;
        cr_expect_neq(stc_hello_check(&core, ticket, hash, buf_bytes(&hello), &share), ERR_OK);
        hello.data[i] ^= 1;
    }
    cr_expect_eq(stc_hello_check(&core, bytes_of_text("other"), hash, buf_bytes(&hello), &share),
                 ERR_BAD_TAG);
    cr_expect_eq(stc_hello_check(&core, ticket, identity.ts, buf_bytes(&hello), &share),
                 ERR_IDENTITY);
    cr_assert_eq(stc_hello_check(&core, ticket, hash, buf_bytes(&hello), &share), ERR_OK);
    cr_assert_eq(stc_accept_make(&core, share, &answer, &keys[0]), ERR_OK);
    expect_known(buf_bytes(&answer), known_accept);
    for (size_t i = 0; i < answer.size; i++) {
        answer.data[i] ^= 1;
        cr_expect_neq(stc_accept_check(&client, buf_bytes(&answer), &keys[1]), ERR_OK);
        answer.data[i] ^= 1;
    }
    cr_assert_eq(stc_accept_check(&client, buf_bytes(&answer), &keys[1]), ERR_OK);
    expect_known(bytes_of(&keys[0], sizeof keys[0]), known_keys);
    expect_known(bytes_of(&keys[1], sizeof keys[1]), known_keys);
}

Test(proto_stc, messages_match_the_known_answers_and_modified_requests_are_rejected)
{
    static const uint8_t object[STC_OBJECT_SIZE] = "0123456789abcdef";
    const struct stc_request request = {
        .head = { CORE_SIGN, 3, 7 },
        .mechanism = 0x1041,
        .number = 9,
        .shown = 0x81,
        .objects = 1,
        .in = { { STC_OBJECT, STC_RECORD },
                { bytes_of(object, sizeof object), { 0 }, bytes_of_text("data") } }
    };
    struct stc_reply reply = { .number = 5, .out.value = { bytes_of_text("signature") } };
    const struct stc_object o = { 2, true, bytes_of_text("attributes") };
    struct stc_request opened;
    struct aead *a = NULL;
    BUF_SCOPED sealed = { 0 };
    uint8_t keys[64], out[256] = { 0 };
    cr_assert_eq(hex_to(known_keys, keys, sizeof keys), ERR_OK);
    cr_assert_eq(aead_open(&a), ERR_OK);
    cr_assert_eq(aead_key(a, keys + 32), ERR_OK);
    cr_assert_eq(stc_object_seal(a, object, &o, out), ERR_OK);
    expect_known(bytes_of(out, o.attributes.size + STC_OBJECT_OVERHEAD), known_object);
    cr_assert_eq(stc_reply_seal(a, &request.head, &reply, out), ERR_OK);
    expect_known(bytes_of(out, stc_reply_size(&reply)), known_reply);
    cr_assert_eq(aead_key(a, keys), ERR_OK);
    cr_assert_eq(stc_request_seal(a, &request, &sealed), ERR_OK);
    expect_known(buf_bytes(&sealed), known_request);
    for (size_t i = 0; i <= sealed.size; i++) {
        memcpy(out, sealed.data, sealed.size);
        out[i] ^= 1;
        cr_assert_eq(stc_request_open(a, out, sealed.size, &opened),
                     i < sealed.size ? ERR_BAD_TAG : ERR_OK);
    }
    cr_expect(bytes_equal(opened.in.value[2], request.in.value[2]));
    aead_close(a);
}

Test(proto_stc, the_replay_window_accepts_a_slow_request_but_no_duplicate)
{
    struct stc_window w = { 0 };
    cr_expect(stc_window_take(&w, 1, 1000000));
    cr_expect(stc_window_take(&w, 0, 1));
    cr_expect_not(stc_window_take(&w, 0, 1));
    cr_expect_not(stc_window_take(&w, 1, 999999));
    cr_expect_not(stc_window_take(&w, STC_SLOTS, 1));
}

Test(proto_stc, every_session_request_has_a_row_in_the_stc_request_table)
{
    for (unsigned type = 1; type < FRAME_ADMIN; type++) {
        const struct op_row *row = dispatch_find(type);
        if (row != NULL && row->roles != ROLES_ANYONE && type != FRAME_REFRESH &&
            type != FRAME_CLOSE) {
            cr_expect_not_null(stc_row_of(type), "client/stc/requests.c lacks %s",
                               frame_name(type));
        }
    }
}

Test(proto_stc, an_stc_session_gets_no_data_outside_its_channel)
{
    static const uint8_t client[32] = { 1 };
    const struct stc_session secure = { true, 0, ROLE_KRCO, client },
                             plain = { false, 0, ROLE_KRCO, client };
    const struct stc_session forced = { false, UINT64_C(1) << POLICY_FORCE_STC, ROLE_KRCO, client };
    size_t count = 0;
    const struct core_command_row *rows = core_command_rows(&count);
    for (size_t i = 0; i < count; i++) {
        const struct core_request r = { .command = rows[i].command };
        cr_expect_eq(stc_gate(&plain, &r), ERR_OK);
        if (rows[i].leaves >= CORE_LEAVES_SIGNATURE) {
            cr_expect_eq(stc_gate(&secure, &r), ERR_STC_REQUIRED, "%s", rows[i].name);
            cr_expect_eq(stc_gate(&forced, &r), ERR_POLICY, "%s", rows[i].name);
        }
    }
    cr_expect_eq(stc_gate(&forced, &(struct core_request){ .command = CORE_ATTRIBUTES }),
                 ERR_POLICY);
}

Test(proto_stc, the_number_of_stc_client_identities_is_limited)
{
    static struct record r;
    uint8_t client[32] = { 0 };
    for (client[0] = 1; client[0] <= LIMIT_STC_IDENTITIES + 1; client[0]++) {
        const bool fits = client[0] <= LIMIT_STC_IDENTITIES;
        cr_expect_eq(stc_identities_set(&r, client, bytes_of(client, 1)), fits ? ERR_OK : ERR_FULL);
        cr_expect_eq(stc_identities_allow(&r, ROLE_CU, client), fits);
    }
}

Test(proto_stc, known_object_generations_and_handles_survive_table_growth)
{
    struct stc_known k = { 0 };
    uint8_t id[ID_SIZE] = { 0 };
    for (uint64_t n = 1; n <= 1000; n++) {
        put_u64(id, n);
        cr_assert_eq(stc_known_add(&k, id, n, n, false), ERR_OK);
    }
    put_u64(id, 7);
    cr_expect_eq(stc_known_add(&k, id, 8, 7, false), ERR_STC_CHANNEL);
    cr_expect_eq(stc_known_add(&k, id, 7, 1, false), ERR_OK);
    cr_expect_eq(stc_known_generation(&k, id), 7);
    stc_known_drop(&k);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how a key's sealed state merges, and that no request sheds it. */
#include <criterion/criterion.h>
#include <p11-kit/pkcs11.h>

#include "hsm-sim/core/worker/restrict.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"
#include "tests/lib/fixture/worker.h"

#define IS(call, expected)                                                                         \
    do {                                                                                           \
        const enum err got = (call);                                                               \
        cr_assert_eq(got, expected, "%s", err_name(got));                                          \
    } while (0)

static struct worker_fixture k;
static struct buf key;
static const struct bytes none;

/* Sends a request whose first section is the key, and whose third is 16 fresh bytes. */
static enum err work(unsigned command, uint64_t number, struct bytes second)
{
    worker_fixture_request(&k, command, FIXTURE_USER);
    k.request.mechanism = CKM_SHA256_HMAC;
    k.request.number = number;
    k.request.section[0] = buf_bytes(&key);
    k.request.section[1] = second;
    if (command == CORE_SIGN || command == CORE_COPY) {
        k.request.section[2] = worker_fixture_id(&k);
    }
    return worker_fixture_answer(&k);
}

static void keep_key(void)
{
    buf_clear(&key);
    IS(buf_append(&key, k.reply.section[0], LIMIT_BLOB), ERR_OK);
}

static enum err try_change(struct restriction_change wanted)
{
    static uint8_t encoded[RESTRICTION_CHANGE_SIZE];
    const enum err e = work(CORE_RESTRICT, 0, restriction_change_encode(&wanted, encoded));
    if (e == ERR_OK) {
        keep_key();
    }
    return e;
}

static void change(uint32_t parts, struct restriction state)
{
    IS(try_change((struct restriction_change){ .parts = parts, .state = state }), ERR_OK);
}

static void set_up(void)
{
    BUF_SCOPED list = { 0 };
    worker_fixture_open(&k);
    IS(template_put_u64(&list, CKA_VALUE_LEN, 32), ERR_OK);
    worker_fixture_request(&k, CORE_GENERATE_KEY, FIXTURE_USER);
    k.request.mechanism = CKM_GENERIC_SECRET_KEY_GEN;
    k.request.number = BLOB_TOKEN;
    k.request.section[0] = buf_bytes(&list);
    k.request.section[1] = worker_fixture_id(&k);
    IS(worker_fixture_answer(&k), ERR_OK);
    keep_key();
}

static void tear_down(void)
{
    buf_drop(&key);
    worker_fixture_close(&k);
}

TestSuite(hsm_restrictions, .init = set_up, .fini = tear_down);

Test(hsm_restrictions, the_newer_state_wins_and_in_a_tie_the_stricter)
{
    enum { P = RESTRICTION_PROTECTED, O = RESTRICTION_DECRYPT_ONLY, D = RESTRICTION_DISABLED };
    static const struct restriction rows[][3] = {
        { { D | P, 1, 1, 0, 0, 0, 0 }, { 0, 2, 2, 0, 0, 0, 0 }, { 0, 2, 2, 0, 0, 0, 0 } },
        { { O | P, 2, 2, 0, 0, 0, 0 }, { 0, 2, 2, 0, 0, 0, 0 }, { O | P, 2, 2, 0, 0, 0, 0 } },
        { { O, 2, 0, 0, 0, 0, 0 }, { D, 2, 0, 0, 0, 0, 0 }, { D, 2, 0, 0, 0, 0, 0 } },
        { { D, 1, 0, 0, 0, 0, 0 }, { P, 0, 9, 0, 0, 0, 0 }, { D | P, 1, 9, 0, 0, 0, 0 } },
        { { RESTRICTION_RECORDED, 0, 0, 1, 0, 0, 0 },
          { D, 9, 9, 0, 0, 0, 0 },
          { D | RESTRICTION_RECORDED, 9, 9, 1, 0, 0, 0 } },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        cr_expect(restriction_equal(restriction_merge(rows[i][0], rows[i][1]), rows[i][2]));
        cr_expect(restriction_equal(restriction_merge(rows[i][1], rows[i][0]), rows[i][2]));
    }
}

Test(hsm_restrictions, only_a_newer_change_by_the_krco_enables_a_key)
{
    change(RESTRICTION_USE, (struct restriction){ .flags = RESTRICTION_DISABLED });
    change(0, (struct restriction){ .use_counter = 1 });
    k.request.section[0] = buf_bytes(&key);
    k.request.handle = FIXTURE_LIMITED;
    IS(worker_fixture_answer(&k), ERR_ROLE);
    IS(work(CORE_SIGN, 0, none), ERR_KEY_DISABLED);
    IS(work(CORE_PART, CONTINUATION_SIGN, none), ERR_KEY_DISABLED);
    change(RESTRICTION_USE, (struct restriction){ .flags = 0 });
    IS(work(CORE_SIGN, 0, none), ERR_OK);
}

Test(hsm_restrictions, lifting_one_part_lifts_no_other)
{
    const struct restriction_change version = { .parts = RESTRICTION_USE,
                                                .scope = RESTRICTION_OF_VERSION };
    struct restriction_change disable = version;
    disable.state.flags = RESTRICTION_DISABLED;
    IS(try_change(disable), ERR_OK);
    change(RESTRICTION_RETIRED, (struct restriction){ .flags = RESTRICTION_BELOW_ENCRYPTION });
    IS(try_change((struct restriction_change){ .parts = RESTRICTION_USE }), ERR_PROHIBITED);
    IS(try_change(
           (struct restriction_change){ .parts = RESTRICTION_USE, .scope = RESTRICTION_OF_KEY }),
       ERR_OK);
    change(RESTRICTION_RETIRED, (struct restriction){ .flags = 0 });
    IS(work(CORE_SIGN, 0, none), ERR_KEY_DISABLED);
    IS(try_change(version), ERR_OK);
    IS(work(CORE_SIGN, 0, none), ERR_OK);
    change(RESTRICTION_DEACTIVATED, (struct restriction){ .flags = RESTRICTION_DEACTIVATED });
    change(RESTRICTION_DEACTIVATED | RESTRICTION_USE, (struct restriction){ .flags = 0 });
    IS(work(CORE_SIGN, 0, none), ERR_KEY_DISABLED);
}

Test(hsm_restrictions, a_denied_version_goes_only_by_its_settings_and_its_copy_is_ordinary)
{
    change(RESTRICTION_RULES,
           (struct restriction){ .flags = RESTRICTION_DENIED | RESTRICTION_BELOW_ENCRYPTION });
    IS(work(CORE_DESTROY_CHECK, 0, none), ERR_PROHIBITED);
    IS(work(CORE_DESTROY_CHECK, CORE_DESTROY_REPLACES, none), ERR_PROHIBITED);
    IS(work(CORE_DESTROY_CHECK, CORE_DESTROY_BY_SETTINGS, none), ERR_OK);
    IS(work(CORE_COPY, BLOB_TOKEN, none), ERR_OK);
    keep_key();
    IS(work(CORE_DESTROY_CHECK, 0, none), ERR_OK);
    IS(work(CORE_SIGN, 0, none), ERR_KEY_DISABLED);
    change(RESTRICTION_USE, (struct restriction){ .flags = 0 });
    IS(work(CORE_SIGN, 0, none), ERR_OK);
}

Test(hsm_restrictions, no_template_sheds_the_state)
{
    BUF_SCOPED list = { 0 };
    change(RESTRICTION_GUARDS,
           (struct restriction){ .flags = RESTRICTION_DECRYPT_ONLY | RESTRICTION_PROTECTED });
    IS(restriction_put(&list,
                       (struct restriction){ 0, UINT64_MAX, UINT64_MAX, UINT64_MAX, 0, 0, 0 }),
       ERR_OK);
    IS(work(CORE_SET_ATTRIBUTES, 0, buf_bytes(&list)), ERR_ATTRIBUTE_READ_ONLY);
    IS(work(CORE_COPY, BLOB_TOKEN, buf_bytes(&list)), ERR_OK);
    keep_key();
    IS(work(CORE_SIGN, 0, none), ERR_KEY_DISABLED);
    IS(work(CORE_DESTROY_CHECK, 0, none), ERR_KEY_PROTECTED);
    IS(work(CORE_DESTROY_CHECK, CORE_DESTROY_REPLACES, none), ERR_KEY_PROTECTED);
}

Test(hsm_restrictions, a_protected_key_is_not_bound_to_a_module)
{
    BUF_SCOPED list = { 0 };
    IS(template_put(&list, CKA_RINGKEEP_MODULE, bytes_of_text("pay")), ERR_OK);
    change(RESTRICTION_PROTECTED, (struct restriction){ .flags = RESTRICTION_PROTECTED });
    IS(work(CORE_SET_ATTRIBUTES, 0, buf_bytes(&list)), ERR_KEY_PROTECTED);
}

Test(hsm_restrictions, the_mark_in_the_header_is_authenticated)
{
    change(RESTRICTION_PROTECTED, (struct restriction){ .flags = RESTRICTION_PROTECTED });
    cr_assert_eq(blob_mark(buf_bytes(&key)), BLOB_PROTECTED);
    IS(work(CORE_SIGN, 0, none), ERR_OK);
    key.data[BLOB_HEADER - 1] = BLOB_UNMARKED;
    IS(work(CORE_SIGN, 0, none), ERR_REFUSED);
}

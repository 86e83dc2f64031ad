/* SPDX-License-Identifier: Apache-2.0 */
/* Tests encoding and decoding of the messages between daemon, worker and key manager, and the table
 * of core operations. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/core.h"
#include "tests/lib/core_commands.h"

#define TIMEOUT .timeout = 60

static uint8_t frame[LIMIT_RING_LARGE];

static size_t sample(void)
{
    struct core_request r = { .command = CORE_SIGN, .handle = 7, .mechanism = 0x1041, .number = 9 };
    memset(r.request_id, 5, sizeof r.request_id);
    r.origin = (struct core_origin){ 77, { [15] = 1 }, "alice" };
    r.section[0] = bytes_of_text("blob");
    r.section[2] = bytes_of_text("data");
    core_request_encode(&r, frame);
    return core_request_size(&r);
}

static size_t sample_reply(void)
{
    struct core_reply r = { .error = ERR_KEY_USAGE, .number = 77 };
    r.section[0] = bytes_of_text("signature");
    r.section[1] = bytes_of_text("more");
    core_reply_encode(&r, frame);
    return core_reply_size(&r);
}

Test(hsm_wire, a_request_round_trips, TIMEOUT)
{
    struct core_request r;
    size_t size = sample();
    cr_assert_eq(core_request_decode(bytes_of(frame, size), &r), ERR_OK);
    cr_expect_eq(r.command, CORE_SIGN);
    cr_expect_eq(r.handle, 7);
    cr_expect_eq(r.mechanism, 0x1041);
    cr_expect_eq(r.number, 9);
    cr_expect_eq(r.request_id[15], 5);
    cr_expect_eq(r.origin.operation, 77);
    cr_expect_eq(r.origin.address[15], 1);
    cr_expect_str_eq((const char *)r.origin.account, "alice");
    cr_expect(bytes_equal(r.section[0], bytes_of_text("blob")));
    cr_expect_eq(r.section[1].size, 0);
    cr_expect(bytes_equal(r.section[2], bytes_of_text("data")));
}

Test(hsm_wire, a_request_of_the_wrong_length_is_a_protocol_error, TIMEOUT)
{
    struct core_request r;
    size_t size = sample();
    for (size_t n = 0; n <= size + 64; n++) {
        enum err e = core_request_decode(bytes_of(frame, n), &r);
        cr_expect_eq(e, n == size ? ERR_OK : ERR_PROTOCOL, "length %zu", n);
    }
}

/* Sets each section size in the header to values that contradict the frame's length. */
Test(hsm_wire, every_section_size_is_validated, TIMEOUT)
{
    static const uint32_t wrong[] = { 1, 5, 0x7fffffff, 0x80000000, 0xffffffff, 0xfffffff0 };
    struct core_request r;
    for (unsigned word = 0; word < CORE_SECTIONS; word++) {
        for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
            size_t size = sample();
            put_u32(frame + 64 + 4 * word, wrong[i]);
            cr_expect_eq(core_request_decode(bytes_of(frame, size), &r), ERR_PROTOCOL);
        }
    }
}

Test(hsm_wire, nonzero_reserved_bytes_are_refused, TIMEOUT)
{
    static const unsigned zero[] = { 2, 3, 56, 63 };
    struct core_request r;
    for (unsigned i = 0; i < sizeof zero / sizeof zero[0]; i++) {
        size_t size = sample();
        frame[zero[i]] = 1;
        cr_expect_eq(core_request_decode(bytes_of(frame, size), &r), ERR_PROTOCOL, "byte %u",
                     zero[i]);
    }
}

Test(hsm_wire, an_unknown_operation_is_a_protocol_error, TIMEOUT)
{
    struct core_request r;
    for (unsigned command = 0; command <= UINT16_MAX; command++) {
        size_t size = sample();
        put_u16(frame, (uint16_t)command);
        bool known = core_command_find(command) != NULL;
        enum err e = core_request_decode(bytes_of(frame, size), &r);
        cr_expect(known ? e == ERR_OK || e == ERR_TOO_LARGE : e == ERR_PROTOCOL, "verb %u",
                  command);
    }
}

Test(hsm_wire, too_large_a_section_is_an_error_reply, TIMEOUT)
{
    static uint8_t big[LIMIT_RING_LARGE - CORE_REQUEST_HEAD];
    size_t count = 0;
    const struct core_command_row *rows = core_command_rows(&count);
    for (size_t i = 0; i < count; i++) {
        for (unsigned s = 0; s < CORE_SECTIONS; s++) {
            struct core_request r = { .command = rows[i].command }, back;
            r.section[s] = bytes_of(big, rows[i].limit[s]);
            core_request_encode(&r, frame);
            cr_expect_eq(core_request_decode(bytes_of(frame, core_request_size(&r)), &back),
                         ERR_OK);
            r.section[s].size++;
            if (r.section[s].size > sizeof big) {
                continue;
            }
            core_request_encode(&r, frame);
            cr_expect_eq(core_request_decode(bytes_of(frame, core_request_size(&r)), &back),
                         ERR_TOO_LARGE);
        }
    }
}

Test(hsm_wire, a_reply_round_trips_and_malformed_replies_are_refused, TIMEOUT)
{
    struct core_reply r;
    size_t size = sample_reply();
    cr_assert_eq(core_reply_decode(bytes_of(frame, size), &r), ERR_OK);
    cr_expect_eq(r.error, ERR_KEY_USAGE);
    cr_expect_eq(r.number, 77);
    cr_expect(bytes_equal(r.section[1], bytes_of_text("more")));
    for (size_t n = 0; n <= size + 64; n++) {
        cr_expect_eq(core_reply_decode(bytes_of(frame, n), &r), n == size ? ERR_OK : ERR_PROTOCOL);
    }
    for (unsigned at = 16; at < CORE_REPLY_HEAD; at++) {
        size = sample_reply();
        frame[at] ^= 0x80;
        cr_expect_eq(core_reply_decode(bytes_of(frame, size), &r), ERR_PROTOCOL, "byte %u", at);
    }
}

Test(hsm_wire, encoding_only_the_header_matches_the_full_encoding, TIMEOUT)
{
    uint8_t head[CORE_REPLY_HEAD];
    struct core_reply r = { .error = ERR_OK, .number = 3 };
    r.section[0] = bytes_of_text("abc");
    core_reply_encode(&r, frame);
    core_reply_encode_head(&r, head);
    cr_expect(bytes_equal(bytes_of(head, sizeof head), bytes_of(frame, sizeof head)));
}

/* Only internal operations may return keys, so that no plaintext key leaves the core. */
Test(hsm_wire, operation_numbers_are_unique_and_only_internal_operations_return_keys, TIMEOUT)
{
    size_t count = 0;
    const struct core_command_row *rows = core_command_rows(&count);
    cr_expect_geq(count, 40);
    for (size_t i = 0; i < count; i++) {
        cr_expect_eq(core_command_find(rows[i].command), &rows[i]);
        if (rows[i].leaves == CORE_LEAVES_KEYS) {
            cr_expect_eq(rows[i].runs, CORE_RUNS_INTERNAL, "%s", rows[i].name);
        }
    }
    cr_expect_null(core_command_find(0));
    size_t found = 0;
    for (unsigned n = 0; n <= CORE_COMMAND_NUMBERS; n++) {
        found += core_command_find(n) != NULL;
    }
    cr_expect_eq(found, count, "an unused number finds an operation");
}

Test(hsm_wire, the_core_status_round_trips, TIMEOUT)
{
    uint8_t bytes[CORE_STATUS_SIZE];
    struct core_status s = { .state = CORE_AUTHORIZED,
                             .membership_version = 4,
                             .lk_version = 5,
                             .handles = 6 },
                       back;
    s.wall_s = 7;
    s.scrypt_waiting = 8;
    s.isolated = 1;
    s.id_pub[31] = 9;
    s.smk_id[0] = 10;
    core_status_encode(&s, bytes);
    cr_assert_eq(core_status_decode(bytes_of(bytes, sizeof bytes), &back), ERR_OK);
    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): each field, whatever it is called */
    cr_expect_eq(memcmp(&s, &back, sizeof s), 0);
    bytes[255] = 1;
    cr_expect_eq(core_status_decode(bytes_of(bytes, sizeof bytes), &back), ERR_PROTOCOL);
    cr_expect_eq(core_status_decode(bytes_of(bytes, 255), &back), ERR_PROTOCOL);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests REST without a network: translation of bodies and queries to admin requests and back,
 * invalid input, HTTP status codes, and per-account limits. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/limits.h"
#include "appliance/rest/form.h"
#include "appliance/rest/internal.h"
#include "proto/answer_json.h"
#include "proto/frame.h"

#include <admin.pb-c.h>

static struct answer_command command(const char *words)
{
    struct answer_command v;
    cr_assert(answer_find(words, ' ', &v), "%s", words);
    return v;
}

static enum err fill(const char *words,
                     struct bytes text,
                     struct buf *frame,
                     char error[FORM_PROBLEM_SIZE])
{
    BUF_SCOPED body = { 0 };
    const struct answer_command v = command(words);
    cr_assert_eq(buf_append(&body, text, 65536), ERR_OK);
    buf_clear(frame);
    return form_frame(&v, 1, &body, frame, error);
}

/* Parses a frame in the same way as the admin listener. */
static const Ringkeep__AdminRequest *read_frame(const struct buf *frame,
                                                struct message_arena **arena)
{
    struct frame f;
    size_t used = 0;
    void *message = NULL;
    cr_assert_eq(frame_parse(buf_bytes(frame), LIMIT_FRAME_ADMIN, &f, &used), ERR_OK);
    cr_assert_eq(used, frame->size);
    cr_assert_eq(f.type, FRAME_ADMIN);
    cr_assert_eq(message_unpack(&ringkeep__admin_request__descriptor, f.payload, arena, &message),
                 ERR_OK);
    return message;
}

static const struct {
    const char *command, *body;
} valid_bodies[] = {
    { "cluster inherit", "{}" },
    { "member remove", "{\"member\": \"m2\", \"for_cause\": true}" },
    { "keyring assign",
      "{\"keyring\": \"Z\\u00fcrich \\\"1\\\"\", \"client\": \"web\", \"logins\": [{\"purpose\": "
      "\"po\", "
      "\"challenge\": \"000102030405060708090a0b0c0d0e0f\", \"envelope\": \"ff00\"}]}" },
    { "keyring create", "{\"label\": \"a\", \"keyring_id\": \"000102030405060708090a0b0c0d0e0f\", "
                        "\"policies\": {\"9\": 1, \"52\": 2}}" },
    { "keyring batch", "{\"keyring\": [{\"label\": \"a\", \"id\": \"0001\"}, {\"label\": \"b\", "
                       "\"id\": \"0203\"}], \"identity\": \"dual\"}" },
    { "policy set", "{\"changes\": {\"33\": 10}, \"dry_run\": true}" },
};

/* REST must turn the JSON that `ringkeep seal` prints back into the same request. */
Test(rest, a_json_body_round_trips_through_an_admin_request, .timeout = 60)
{
    for (size_t i = 0; i < sizeof valid_bodies / sizeof valid_bodies[0]; i++) {
        BUF_SCOPED frame = { 0 };
        MESSAGE_SCOPED *arena = NULL;
        char error[FORM_PROBLEM_SIZE];
        cr_assert_eq(
            fill(valid_bodies[i].command, bytes_of_text(valid_bodies[i].body), &frame, error),
            ERR_OK, "%s", error);
        const Ringkeep__AdminRequest *m = read_frame(&frame, &arena);
        cr_expect_str_eq(m->command, valid_bodies[i].command);
        json_t *given = json_loads(valid_bodies[i].body, 0, NULL), *back = answer_json_request(m);
        char *text = json_dumps(back, 0);
        cr_expect(json_equal(given, back) == 1, "%s: %s", valid_bodies[i].body, text);
        free(text);
        json_decref(given);
        json_decref(back);
    }
}

Test(rest, a_query_becomes_a_request, .timeout = 60)
{
    static const char query[] = "keyring=pay=ments\0after=12";
    BUF_SCOPED frame = { 0 };
    MESSAGE_SCOPED *arena = NULL;
    char error[FORM_PROBLEM_SIZE];
    cr_assert_eq(fill("objects", bytes_of(query, sizeof query), &frame, error), ERR_OK, "%s",
                 error);
    const Ringkeep__AdminRequest *m = read_frame(&frame, &arena);
    cr_assert_eq(m->n_arguments, 2);
    cr_expect_str_eq(m->arguments[0]->text, "pay=ments");
    cr_expect_str_eq(m->arguments[1]->name, "after");
    cr_expect_str_eq(m->arguments[1]->text, "12");
}

Test(rest, utf8_and_utf16_bodies_with_a_byte_order_mark_are_accepted, .timeout = 60)
{
    static const char marked[] = "\xef\xbb\xbf{\"member\":\r\n\"m2\"}\r\n";
    static const char wide[] = "\xff\xfe{\0\"\0m\0e\0m\0b\0e\0r\0\"\0:\0\"\0m\0002\0\"\0}\0";
    const struct bytes bodies[] = { bytes_of(marked, sizeof marked - 1),
                                    bytes_of(wide, sizeof wide - 1) };
    for (size_t i = 0; i < 2; i++) {
        BUF_SCOPED frame = { 0 };
        MESSAGE_SCOPED *arena = NULL;
        char error[FORM_PROBLEM_SIZE];
        cr_assert_eq(fill("member promote", bodies[i], &frame, error), ERR_OK, "%zu: %s", i, error);
        cr_expect_str_eq(read_frame(&frame, &arena)->arguments[0]->text, "m2");
    }
}

Test(rest, an_invalid_body_gets_a_specific_error_message, .timeout = 60)
{
    static const struct {
        const char *command, *body, *message;
    } rows[] = {
        { "member remove", "{\"member\": ", "the body is not valid JSON: " },
        { "member remove", "[]", "the body must be a JSON object" },
        { "member remove", "{\"member\": \"a\", \"member\": \"b\"}", "duplicate" },
        { "member remove", "{}", "'member remove' needs 'member'" },
        { "member remove", "{\"name\": \"m2\"}",
          "does not take 'name'; it takes member, for_cause" },
        { "member remove", "{\"member\": 2}", "'member' must be a string" },
        { "member remove", "{\"member\": \"m2\", \"for_cause\": \"yes\"}",
          "'for_cause' must be true or false" },
        { "member remove", "{\"member\": \"m2\", \"logins\": {}}", "'logins' must be a list" },
        { "member remove", "{\"member\": \"m2\", \"logins\": [{}]}",
          "needs purpose, challenge and envelope" },
        { "member remove",
          "{\"member\": \"m2\", \"logins\": [{\"purpose\": \"po\", \"challenge\": \"0\"}]}",
          "'challenge' must be a string of hexadecimal digits" },
        { "cluster inherit", "{\"logins\": []}", "does not take 'logins'; it takes nothing" },
        { "keyring create", "{\"label\": \"a\", \"keyring_id\": \"xy\"}",
          "'keyring_id' must be a string of hexadecimal digits" },
        { "policy set", "{\"changes\": {\"strict\": 1}}",
          "must be an object that maps policy numbers" },
        { "policy set", "{\"changes\": {\"33\": -1}}", "policy 33 in 'changes' must be a number" },
        { "keyring batch", "{\"keyring\": []}", "must be a list of objects with label and id" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        BUF_SCOPED frame = { 0 };
        char error[FORM_PROBLEM_SIZE];
        cr_expect_neq(fill(rows[i].command, bytes_of_text(rows[i].body), &frame, error), ERR_OK);
        cr_expect_not_null(strstr(error, rows[i].message), "%s: %s", rows[i].body, error);
    }
}

Test(rest, every_error_maps_to_4xx_or_5xx_and_retryable_errors_to_5xx, .timeout = 60)
{
    for (unsigned n = 1; n < ERR_COUNT; n++) {
        const enum err e = err_from_wire(n);
        const unsigned status = reply_status(e);
        cr_expect(status >= 400 && status < 600, "%s: %u", err_name(e), status);
        cr_expect(err_class_of(e) != ERR_CLASS_RETRY || status >= 500, "%s: %u", err_name(e),
                  status);
    }
    cr_expect_eq(reply_status(ERR_OK), 200);
}

Test(rest, request_rate_and_concurrency_are_limited_per_account, .timeout = 60)
{
    static struct quotas s;
    struct quota *mine[LIMIT_REST_CALLS_OF_ONE + 1], *other = NULL;
    for (unsigned i = 0; i < LIMIT_REST_BURST; i++) {
        cr_assert_eq(quota_take(&s, "ann", 1000), ERR_OK);
    }
    cr_expect_eq(quota_take(&s, "ann", 1000), ERR_BUSY);
    cr_expect_eq(quota_take(&s, "bob", 1000), ERR_OK);
    for (unsigned i = 0; i < LIMIT_REST_PER_S; i++) {
        cr_assert_eq(quota_take(&s, "ann", 2000), ERR_OK);
    }
    cr_expect_eq(quota_take(&s, "ann", 2000), ERR_BUSY);
    for (unsigned i = 0; i < LIMIT_REST_CALLS_OF_ONE; i++) {
        cr_assert_eq(quota_begin(&s, "ann", &mine[i]), ERR_OK);
    }
    cr_expect_eq(quota_begin(&s, "ann", &mine[LIMIT_REST_CALLS_OF_ONE]), ERR_BUSY);
    cr_assert_eq(quota_begin(&s, "bob", &other), ERR_OK);
    quota_end(&s, mine[0]);
    cr_expect_eq(quota_begin(&s, "ann", &mine[0]), ERR_OK);
}

Test(rest, busy_accounts_leave_calls_for_the_others)
{
    static struct quotas s;
    static const char *const busy[] = { "a", "b", "c", "d" };
    struct quota *of = NULL;
    unsigned calls = 0;
    for (unsigned i = 0; i < 4 * LIMIT_REST_CALLS_OF_ONE; i++) {
        calls += quota_begin(&s, busy[i % 4], &of) == ERR_OK ? 1 : 0;
    }
    cr_expect_eq(calls, LIMIT_REST_CALLS - LIMIT_REST_CALLS_KEPT);
    cr_expect_eq(quota_begin(&s, "e", &of), ERR_OK);
}

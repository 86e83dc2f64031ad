/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how key uses get from a worker into the audit log: they are counted and reported once per
 * second, and a first use is logged once across all workers. Also tests what is recorded for a
 * worker that exited. */
#include <criterion/criterion.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/core/audit/uses.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/worker.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "proto/version.h"
#include "sks/blob.h"
#include "sks/continuation.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_uses, .timeout = 120);

#define PIN "password-of-owner"
#define MAC_KEY 32u

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    struct worker *worker[2];
    uint64_t handle, ns;
    uint8_t blob[2][4096];
    size_t size[2];
    uint8_t out[LIMIT_RING_LARGE];
};
static struct world w;

static void choose(unsigned choice)
{
    struct fixture_envelope e;
    struct fixture_reply r;
    uint64_t auditor = 0;
    const struct fixture_pin p = {
        .command = 3, .role = 2, .kr_id = w.c.status.core_id, .new_pin = PIN
    };
    fixture_seal(&w.c, &p, &e);
    const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
    fixture_ask(&w.c, CORE_AUDITOR_INIT, 0, 0, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_assert_eq(fixture_login_core(&w.c, ROLE_AUDITOR, PIN, &auditor), ERR_OK);
    fixture_ask(&w.c, CORE_AUDIT_CHOOSE, auditor, choice, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
}

static enum err ask(unsigned worker, const struct core_request *q, struct core_reply *reply)
{
    worker_answer(w.worker[worker], q, w.out, sizeof w.out, reply);
    return reply->error;
}

/* Generates an HMAC key in w.blob[which % 2]. Every byte of its id is which + 1. */
static enum err generate(unsigned which, unsigned kind)
{
    BUF_SCOPED t = { 0 };
    uint8_t id[ID_SIZE], number[8], yes = 1;
    struct core_reply reply;
    struct core_request q = { .command = CORE_GENERATE_KEY, .handle = w.handle, .number = kind };
    memset(id, (int)which + 1, sizeof id);
    put_u64(number, CKO_SECRET_KEY);
    cr_assert_eq(template_put(&t, CKA_CLASS, bytes_of(number, 8)), ERR_OK);
    put_u64(number, CKK_GENERIC_SECRET);
    cr_assert_eq(template_put(&t, CKA_KEY_TYPE, bytes_of(number, 8)), ERR_OK);
    cr_assert_eq(template_put(&t, CKA_SIGN, bytes_of(&yes, 1)), ERR_OK);
    put_u64(number, MAC_KEY);
    cr_assert_eq(template_put(&t, CKA_VALUE_LEN, bytes_of(number, 8)), ERR_OK);
    q.mechanism = CKM_GENERIC_SECRET_KEY_GEN;
    q.section[0] = buf_bytes(&t);
    q.section[1] = bytes_of(id, sizeof id);
    TRY(ask(0, &q, &reply));
    w.size[which % 2] = reply.section[0].size;
    memcpy(w.blob[which % 2], reply.section[0].data, reply.section[0].size);
    return ERR_OK;
}

static void make_key(unsigned which)
{
    cr_assert_eq(generate(which, BLOB_TOKEN), ERR_OK);
}

static void sign(unsigned worker, unsigned key, unsigned times)
{
    struct core_reply reply;
    const struct core_request q = {
        .command = CORE_SIGN,
        .handle = w.handle,
        .mechanism = CKM_SHA256_HMAC,
        .origin = { .operation = 77 },
        .section = { bytes_of(w.blob[key], w.size[key]), { 0 }, bytes_of_text("data") }
    };
    for (unsigned i = 0; i < times; i++) {
        cr_assert_eq(ask(worker, &q, &reply), ERR_OK, "%s", err_name(reply.error));
    }
}

static void open_world(unsigned choice)
{
    memset(&w, 0, sizeof w);
    fixture_must_found(&w.c);
    choose(choice);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, "first-password", &w.kr);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, "first-password", PIN, 0), ERR_OK);
    fixture_must_policy(&w.c, &w.kr, POLICY_DIGEST_KEY, 1);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, PIN, &w.handle), ERR_OK);
    const struct keymgr_link link = { fixture_link, &w.c };
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(worker_open(&w.c.clock, &link, &w.worker[i]), ERR_OK);
    }
    make_key(0);
    make_key(1);
}

/* Advances time, so that the workers report their key uses and the key manager logs them. */
static void wait_a_second(void)
{
    w.ns += UINT64_C(2000000) * LIMIT_AUDIT_MS;
    for (unsigned i = 0; i < 2; i++) {
        if (w.worker[i] != NULL) {
            worker_tick(w.worker[i], w.ns);
        }
    }
    w.c.boot_ms += 2 * LIMIT_AUDIT_MS;
    keymgr_tick(w.c.keymgr);
}

static unsigned count(const char *words)
{
    return fixture_audited(&w.c, words);
}

static void close_world(void)
{
    worker_close(w.worker[0]);
    worker_close(w.worker[1]);
    fixture_drop(&w.c);
}

#define BOTH ((unsigned)AUDIT_SUCCESS | AUDIT_FAILURE)

Test(keymgr_uses, key_uses_are_logged_once_per_second_with_their_count)
{
    open_world(AUDIT_USAGE | BOTH);
    sign(0, 0, 5);
    sign(0, 1, 2);
    cr_expect_eq(count("\"what\":\"signed\""), 0, "within the second");
    wait_a_second();
    cr_expect_eq(count("\"what\":\"signed\""), 2);
    cr_expect_eq(count("\"times\":5,\"op\":\"000000000000004d\""), 1);
    cr_expect_eq(
        count(
            "\"object\":\"02020202020202020202020202020202\",\"mechanism\":\"0x251\",\"times\":2"),
        1);
    close_world();
}

Test(keymgr_uses, the_first_use_of_a_key_is_logged_once_across_all_workers)
{
    open_world(AUDIT_FIRST | BOTH);
    sign(0, 0, 5);
    sign(1, 0, 5);
    wait_a_second();
    sign(1, 0, 1);
    sign(1, 1, 1);
    wait_a_second();
    cr_expect_eq(count("\"class\":\"first\",\"what\":\"signed\""), 2, "one for each key");
    close_world();
}

#define FIRST_SIGNED "\"class\":\"first\",\"what\":\"signed\""
#define LEFT_OUT "first uses left out"

Test(keymgr_uses, all_session_keys_of_a_client_have_one_first_use)
{
    open_world(AUDIT_FIRST | BOTH);
    for (unsigned i = 2; i < 10; i++) {
        cr_assert_eq(generate(i, BLOB_SESSION), ERR_OK);
        sign(0, i % 2, 1);
    }
    wait_a_second();
    cr_expect_eq(count(FIRST_SIGNED), 1);
    close_world();
}

/* Reports, as a worker does, that a client has used the keys numbered from..to-1. */
static void report_firsts(uint8_t client, unsigned from, unsigned to)
{
    uint8_t row[AUDIT_USE] = { 0 }, out[256];
    struct audit_use use = {
        .command = CORE_SIGN, .role = ROLE_KRCO, .first = AUDIT_USE_FIRST, .times = 1
    };
    const struct core_request q = { .command = CORE_AUDIT_USES,
                                    .number = 99,
                                    .section = { bytes_of(row, sizeof row) } };
    struct core_reply reply;
    use.client[0] = client;
    for (unsigned i = from; i < to; i++) {
        put_u32(use.object, i + 1);
        audit_use_encode(&use, row);
        cr_assert_eq(fixture_link(&w.c, &q, true, out, sizeof out, &reply), ERR_OK);
        cr_assert_eq(reply.error, ERR_OK);
    }
    wait_a_second();
}

static struct audit_status log_status(void)
{
    struct fixture_reply r;
    struct audit_status s;
    fixture_ask(&w.c, CORE_AUDIT_STATUS, 0, 0, NULL, 0, &r);
    cr_assert_eq(audit_status_decode(bytes_of(r.section[0].data, r.section[0].size), &s), ERR_OK);
    return s;
}

static void export_log(void)
{
    struct fixture_reply r;
    fixture_ask(&w.c, CORE_AUDIT_RELEASE, 0, log_status().to, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
}

Test(keymgr_uses, first_uses_stop_at_their_share_of_the_log_and_the_rest_is_counted)
{
    open_world(AUDIT_FIRST | BOTH);
    for (unsigned hour = 0; hour < 10; hour++) {
        report_firsts(1, 10000 * hour, 10000 * (hour + 1));
        w.c.boot_ms += LIMIT_AUDIT_FIRSTS_MS;
        wait_a_second();
    }
    const struct audit_status s = log_status();
    cr_expect_lt(s.to - s.from, s.size / LIMIT_AUDIT_FIRSTS_SHARE + 2 * LIMIT_AUDIT_LINE);
    cr_expect_gt(count(LEFT_OUT), 0);
    sign(0, 0, 1);
    make_key(1);
    wait_a_second();
    export_log();
    wait_a_second();
    cr_expect_gt(count(LEFT_OUT), 0, "the counts have waited for space");
    close_world();
}

Test(keymgr_uses, a_client_with_many_keys_does_not_hide_the_first_uses_of_another)
{
    open_world(AUDIT_FIRST | BOTH);
    for (unsigned i = 0; i < LIMIT_AUDIT_FIRSTS / 2; i += 64) {
        report_firsts(1, i, i + 64);
        cr_assert_eq(count(LEFT_OUT), 0);
        export_log();
    }
    report_firsts(1, 0, LIMIT_AUDIT_FIRSTS / 2 + 7);
    cr_expect_eq(count(FIRST_SIGNED), 0);
    cr_expect_eq(count("\"times\":7"), 1);
    report_firsts(2, 0, 3);
    cr_expect_eq(count(FIRST_SIGNED), 3);
    w.c.boot_ms += LIMIT_AUDIT_FIRSTS_MS;
    wait_a_second();
    report_firsts(1, 0, LIMIT_AUDIT_FIRSTS / 2 + 7);
    cr_expect_eq(count(FIRST_SIGNED), 3 + 7, "they are recorded at their next use");
    close_world();
}

/* Returns how many of a full request's statements were recorded. */
static unsigned state(struct statement s, enum err expected)
{
    static struct statement all[STATEMENTS];
    static struct fixture_reply r;
    const struct bytes sections[] = { { 0 }, bytes_of(all, sizeof all), bytes_of_text("gateway") };
    const unsigned before = count("stated: ");
    for (unsigned i = 0; i < STATEMENTS; i++) {
        all[i] = s;
    }
    fixture_ask(&w.c, CORE_AUDIT_NOTE, w.handle, 0, sections, 3, &r);
    cr_assert_eq(r.error, expected);
    return count("stated: ") - before;
}

Test(keymgr_uses, the_longest_statements_stop_at_their_share_and_leave_space_for_the_rest)
{
    struct statement s;
    open_world(AUDIT_FIRST | AUDIT_KEYMANAGE | AUDIT_SUCCESS);
    memset(&s, '"', sizeof s);
    cr_expect_eq(state(s, ERR_MALFORMED), 0);
    put_u64(s.at_s, 1);
    s.kind = STATEMENT_REFUSED;
    cr_expect_eq(state(s, ERR_OK), 0, "failures are not selected");
    s.kind = STATEMENT_USED;
    cr_expect_gt(state(s, ERR_OK), 0);
    for (unsigned i = 0; state(s, ERR_OK) > 0; i++) {
        cr_assert_lt(i, LIMIT_AUDIT_CALLERS / STATEMENTS);
    }
    sign(0, 0, 1);
    wait_a_second();
    cr_expect_eq(count("callers left out"), 1);
    cr_expect_eq(count("\"what\":\"signed\""), 1);
    s.kind = STATEMENT_CHANGED;
    cr_expect_eq(state(s, ERR_OK), STATEMENTS);
    close_world();
}

static bool records_firsts_at(unsigned version)
{
    struct fixture_reply r;
    const struct bytes membership = bytes_of(w.c.membership, w.c.membership_size);
    fixture_ask(&w.c, CORE_MEMBERSHIP_SEEN, 0, version, &membership, 1, &r);
    cr_assert_eq(r.error, ERR_OK);
    return (log_status().choice & AUDIT_FIRST) != 0;
}

Test(keymgr_uses, the_cluster_version_adds_first_uses_once_and_not_to_a_choice)
{
    fixture_must_found(&w.c);
    cr_expect_not(records_firsts_at(COMMAND_WITH_FIRST_USES - 1));
    cr_expect(records_firsts_at(COMMAND_WITH_FIRST_USES));
    choose(AUDIT_INITIAL);
    cr_assert_eq(fixture_restart(&w.c), ERR_OK);
    cr_assert_eq(fixture_login_core(&w.c, ROLE_CO, FIXTURE_CO, &w.handle), ERR_OK);
    cr_expect_not(records_firsts_at(COMMAND_WITH_FIRST_USES));
    fixture_drop(&w.c);
    fixture_must_found(&w.c);
    choose(AUDIT_INITIAL & ~(unsigned)AUDIT_LOGMANAGE); /* as `audit classes` gives them */
    cr_expect_not(records_firsts_at(COMMAND_WITH_FIRST_USES));
    fixture_drop(&w.c);
}

Test(keymgr_uses, a_worker_reports_a_key_generation_before_it_replies)
{
    open_world(AUDIT_KEYMANAGE | BOTH);
    w.c.boot_ms += 2 * LIMIT_AUDIT_MS;
    keymgr_tick(w.c.keymgr);
    cr_expect_eq(count("\"what\":\"key made\",\"result\":\"OK\",\"role\":\"krco\""), 2,
                 "the worker was not asked again");
    close_world();
}

Test(keymgr_uses, session_keys_share_records_and_token_keys_do_not)
{
    struct core_reply reply;
    open_world(AUDIT_KEYMANAGE | BOTH);
    wait_a_second();
    for (unsigned i = 0; i < 200; i++) {
        cr_assert_eq(generate(2 * i, BLOB_SESSION), ERR_OK);
        const struct core_request q = { .command = CORE_DESTROY_CHECK,
                                        .handle = w.handle,
                                        .section = { bytes_of(w.blob[0], w.size[0]) } };
        cr_assert_eq(ask(1, &q, &reply), ERR_OK);
    }
    wait_a_second();
    cr_expect_eq(count("\"what\":\"key made\""), 3, "two token keys, and all session keys");
    cr_expect_eq(count("\"what\":\"key destroyed\""), 1);
    cr_expect_eq(count("\"times\":200,\"note\":\"session key\""), 2);
    close_world();
}

Test(keymgr_uses, events_of_unselected_audit_classes_are_not_logged)
{
    open_world(AUDIT_ACCESS | BOTH);
    sign(0, 0, 3);
    wait_a_second();
    cr_expect_eq(count("signed"), 0);
    cr_expect_eq(count("key made"), 0);
    close_world();
}

Test(keymgr_uses, a_worker_that_exits_with_unreported_uses_causes_a_gap_record)
{
    open_world(AUDIT_USAGE | BOTH);
    sign(0, 0, 1);
    sign(1, 0, 1);
    worker_close(w.worker[0]); /* as in a crash, its pending uses are lost */
    w.worker[0] = NULL;
    for (unsigned i = 0; i < 12; i++) {
        wait_a_second();
    }
    cr_expect_eq(count("a worker ended: uses of its last second may be missing"), 1,
                 "the other one ended none");
    close_world();
}

Test(keymgr_uses, a_flood_of_refusals_is_merged_into_few_records)
{
    struct audit_uses u = { 0 };
    struct audit_use use = { .command = CORE_SIGN, .result = ERR_REFUSED, .times = 1 };
    unsigned all = 0, full = 0;
    for (unsigned i = 0; i < 100000; i++) {
        put_u32(use.object, i);
        full += audit_uses_add(&u, &use) == ERR_OK ? 0 : 1;
    }
    cr_expect_eq(full, 0);
    for (unsigned i = 0; i < u.count; i++) {
        all += u.row[i].times;
    }
    cr_expect_eq(all, 100000, "each is counted");
    cr_expect_leq(u.count, LIMIT_AUDIT_BATCH / 2 + 1);
}

static enum err digest(struct bytes key, enum worker_digest step)
{
    struct core_reply reply;
    const struct core_request q = { .command = CORE_DIGEST,
                                    .handle = w.handle,
                                    .mechanism = CKM_SHA256,
                                    .number = step,
                                    .section = { bytes_of_text("data"), key } };
    return ask(0, &q, &reply);
}

Test(keymgr_uses, a_digest_is_recorded_only_if_it_includes_a_key)
{
    open_world(AUDIT_USAGE | BOTH);
    cr_assert_eq(digest(bytes_of(w.blob[0], w.size[0]), WORKER_DIGEST_ON), ERR_OK);
    cr_assert_eq(digest(bytes_of(w.blob[1], w.size[1]), WORKER_DIGEST_END), ERR_OK);
    cr_assert_eq(digest(bytes_of(NULL, 0), WORKER_DIGEST_END), ERR_OK);
    wait_a_second();
    cr_expect_eq(count("\"class\":\"usage\",\"what\":\"key digested\",\"result\":\"OK\""), 2);
    cr_expect_eq(count("0101\",\"mechanism\":\"0x250\""), 1);
    cr_expect_eq(count("0202\",\"mechanism\":\"0x250\""), 1);
    close_world();
}

Test(keymgr_uses, a_part_of_a_signature_is_recorded_only_if_it_is_refused)
{
    struct core_reply reply;
    open_world(AUDIT_USAGE | BOTH);
    struct core_request q = { .command = CORE_PART,
                              .handle = w.handle,
                              .mechanism = CKM_SHA256_HMAC,
                              .number = CONTINUATION_SIGN,
                              .section = { bytes_of(w.blob[0], w.size[0]),
                                           bytes_of_text("data") } };
    cr_assert_eq(ask(0, &q, &reply), ERR_OK);
    q.mechanism = CKM_ECDSA_SHA256;
    cr_assert_eq(ask(0, &q, &reply), ERR_KEY_TYPE);
    wait_a_second();
    cr_expect_eq(count("multi-part"), 1);
    cr_expect_eq(count("multi-part signature or verification\",\"result\":\"KEY_TYPE\""), 1);
    close_world();
}

Test(keymgr_uses, opening_a_keyring_of_a_backup_is_recorded)
{
    struct fixture_reply r;
    uint64_t co = 0;
    open_world(AUDIT_ACCESS | AUDIT_MANAGE | BOTH);
    const struct bytes record = bytes_of(w.kr.record, w.kr.size);
    cr_assert_eq(fixture_login_core(&w.c, ROLE_CO, FIXTURE_CO, &co), ERR_OK);
    fixture_ask(&w.c, CORE_ROLLOVER_BACKUP, 0, 0, &record, 1, &r);
    fixture_ask(&w.c, CORE_ROLLOVER_BACKUP, co, 0, &record, 1, &r);
    cr_expect_eq(count("backup opened\",\"result\":\"OK\",\"role\":\"co\""), 1);
    cr_expect_eq(count("\"class\":\"access\",\"what\":\"ROLLOVER_BACKUP\""), 1,
                 "a refusal keeps its released class and text");
    close_world();
}

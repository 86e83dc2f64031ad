/* SPDX-License-Identifier: Apache-2.0 */
/* Tests SMK rollover: known answers, and the rules that cores enforce against any daemon. */
#include <criterion/criterion.h>
#include <string.h>
#include <unistd.h>

#include "hsm-sim/core/worker/worker.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "sks/smk/rollover.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/vectors/rollover.inc"

TestSuite(keymgr_rollover, .timeout = 120);

static struct fixture a, b;
static struct fixture_reply started, switched, r;
static struct buf ca;
static uint8_t confirmations[2][ROLLOVER_CONFIRMATION];

static enum err ask(struct fixture *c, const struct core_request *q, struct fixture_reply *out)
{
    struct core_reply reply = { 0 };
    cr_assert_eq(fixture_link(c, q, false, out->data, sizeof out->data, &reply), ERR_OK);
    memcpy(out->section, reply.section, sizeof out->section);
    out->number = reply.number;
    return reply.error;
}

static enum err as_officers(unsigned command, uint64_t number, struct fixture_reply *out)
{
    uint8_t second[8] = { 0 };
    uint64_t co = 0;
    struct core_request q = { .command = command,
                              .number = number,
                              .section = { bytes_of(second, 8) } };
    cr_assert_eq(fixture_login_core(&a, ROLE_PO, FIXTURE_PO, &q.handle), ERR_OK);
    cr_assert_eq(fixture_login_core(&a, ROLE_CO, FIXTURE_CO, &co), ERR_OK);
    put_u64(second, q.handle);
    cr_expect_neq(ask(&a, &q, out), ERR_OK, "the PO alone");
    put_u64(second, co);
    return ask(&a, &q, out);
}

/* Reports the cluster's rollover phase to the core, saves any confirmation that it signs, and
 * returns the core's own phase. */
static uint64_t see(struct fixture *c, uint64_t generation, enum rollover_phase phase)
{
    const struct core_request q = { .command = CORE_ROLLOVER_SEEN,
                                    .number = generation,
                                    .mechanism = phase,
                                    .section = { bytes_of(blob_smk_id(started.section[0]), ID_SIZE),
                                                 bytes_of(a.membership, a.membership_size),
                                                 started.section[0] } };
    cr_assert_eq(ask(c, &q, &r), ERR_OK);
    if (r.section[1].size == ROLLOVER_CONFIRMATION) {
        memcpy(confirmations[c == &b], r.section[1].data, ROLLOVER_CONFIRMATION);
    }
    return r.number;
}

static enum err make_switch(void)
{
    const struct core_request q = { .command = CORE_ROLLOVER_SWITCH,
                                    .section = { bytes_of(confirmations, sizeof confirmations),
                                                 bytes_of(a.membership, a.membership_size),
                                                 started.section[0], buf_bytes(&ca) } };
    TRY(ask(&a, &q, &switched));
    memcpy(a.membership, switched.section[0].data, a.membership_size);
    a.record_size = started.section[0].size;
    memcpy(a.record, started.section[0].data, a.record_size);
    return ERR_OK;
}

static struct worker *worker;

static enum err work(const struct core_request *q, struct buf *result)
{
    static uint8_t out[LIMIT_RING_LARGE];
    struct core_reply reply;
    a.boot_ms += LIMIT_KEY_CHECK_MS;
    worker_answer(worker, q, out, sizeof out, &reply);
    return reply.error == ERR_OK && result != NULL
               ? buf_append(result, reply.section[0], LIMIT_BLOB)
               : reply.error;
}

static void found(void)
{
    const struct keymgr_link link = { fixture_link, &a };
    const struct core_request q = { .command = CORE_CA_CREATE,
                                    .section = { bytes_of_text("test") } };
    fixture_must_found(&a);
    cr_assert_eq(worker_open(&a.clock, &link, &worker), ERR_OK);
    cr_assert_eq(work(&q, &ca), ERR_OK);
}

static void start(void)
{
    cr_assert_eq(as_officers(CORE_ROLLOVER_START, 0, &started), ERR_OK);
    cr_assert_eq(see(&a, 1, ROLLOVER_DISTRIBUTE), ROLLOVER_DISTRIBUTE);
}

static enum err reseal(struct keymgr_fixture_keyring *kr)
{
    const struct core_request q = { .command = CORE_ROLLOVER_RECORD,
                                    .section = { bytes_of(kr->record, kr->size) } };
    TRY(ask(&a, &q, &r));
    kr->size = r.section[0].size;
    memcpy(kr->record, r.section[0].data, kr->size);
    return ERR_OK;
}

Test(keymgr_rollover, smk_rollover_matches_the_known_answers)
{
    struct smk_set s = {
        .count = 2, .generation = 0x01020304, .pending = true, .absent = 1, .lk_version = 5
    };
    uint8_t n[10][32], out[SMK_SET_SEALED];
    char hex[2 * sizeof out + 1];
    for (int i = 0; i < 10; i++) {
        memset(n[i], i, 32);
    }
    memcpy(s.primary, n[1], 32);
    memcpy(s.rollover, n[2], 32);
    memcpy(s.tk, n[3], 32);
    memcpy(s.lk_private, n[4], 32);
    cr_assert_eq(smk_set_seal_with(&s, n[5], n[7], n[9], out), ERR_OK);
    cr_expect_str_eq(hex_from(bytes_of(out, sizeof out), hex), KNOWN_SEALED_SET);
    cr_assert_eq(smk_next_cuk(n[2], n[5], n[7], out), ERR_OK);
    cr_expect_str_eq(hex_from(bytes_of(out, CRYPT_KEY), hex), KNOWN_NEXT_CUK);
    cr_assert_eq(smk_confirmation_sign(&s, n[7], n[8], n[6], out), ERR_OK);
    cr_expect_str_eq(hex_from(bytes_of(out, ROLLOVER_CONFIRMATION), hex), KNOWN_CONFIRMATION);
}

Test(keymgr_rollover, the_smk_switch_needs_every_confirmation_and_cannot_be_undone)
{
    uint8_t of_a[128], of_b[128];
    found();
    fixture_init(&b);
    fixture_must_initialise(&b);
    fixture_must_join(&a, &b);
    fixture_signed_heartbeat(&a, of_a);
    fixture_signed_heartbeat(&b, of_b);
    start();
    cr_expect_eq(see(&a, 1, ROLLOVER_RESEAL), ROLLOVER_DISTRIBUTE, "a daemon's claim is no switch");
    cr_expect_eq(see(&a, 0, ROLLOVER_IDLE), ROLLOVER_DISTRIBUTE, "an old store takes no key away");
    cr_assert_eq(fixture_restart(&a), ERR_OK);
    cr_assert_eq(fixture_peer_unseal(&b, &a, bytes_of(of_a, 128)), ERR_OK);
    cr_expect_eq(see(&a, 1, ROLLOVER_DISTRIBUTE), ROLLOVER_DISTRIBUTE, "nor does a peer");
    cr_expect_eq(make_switch(), ERR_NOT_EVERYWHERE);
    cr_assert_eq(fixture_peer_unseal(&a, &b, bytes_of(of_b, 128)), ERR_OK);
    cr_assert_eq(see(&b, 1, ROLLOVER_DISTRIBUTE), ROLLOVER_DISTRIBUTE);
    confirmations[1][40] ^= 1;
    cr_expect_eq(make_switch(), ERR_NOT_EVERYWHERE);
    confirmations[1][40] ^= 1;
    cr_assert_eq(make_switch(), ERR_OK);
    cr_assert_eq(see(&a, 1, ROLLOVER_RESEAL), ROLLOVER_RESEAL);
    fixture_ask(&a, CORE_MEMBERSHIP_SEEN, 0, 0, &(struct bytes){ b.membership, b.membership_size },
                1, &r);
    cr_expect_eq(r.error, ERR_REFUSED, "the previous SMK names no members");
    cr_assert_eq(fixture_restart(&a), ERR_OK);
    cr_expect_eq(fixture_peer_unseal(&b, &a, bytes_of(of_a, 128)), ERR_REFUSED);
}

Test(keymgr_rollover, finishing_a_rollover_overwrites_both_state_slots)
{
    static uint8_t slot[2][65536];
    uint64_t handle = 0;
    found();
    start();
    cr_assert_eq(make_switch(), ERR_OK);
    cr_assert_eq(see(&a, 1, ROLLOVER_IDLE), ROLLOVER_IDLE);
    const ssize_t size[] = { pread(a.fd[0], slot[0], sizeof slot[0], 0),
                             pread(a.fd[1], slot[1], sizeof slot[1], 0) };
    for (unsigned i = 0; i < 2; i++) {
        cr_assert(ftruncate(a.fd[0], 0) == 0 && ftruncate(a.fd[1], 0) == 0);
        cr_assert_eq(pwrite(a.fd[i], slot[i], (size_t)size[i], 0), size[i]);
        cr_assert_eq(fixture_restart(&a), ERR_OK);
        cr_assert_eq(fixture_login_core(&a, ROLE_CO, FIXTURE_CO, &handle), ERR_OK);
        cr_expect_eq(see(&a, 1, ROLLOVER_RESEAL), ROLLOVER_IDLE);
    }
}

Test(keymgr_rollover, resealing_refuses_stale_records_and_session_keys_last_twelve_hours)
{
    static struct keymgr_fixture_keyring kr, old, sibling;
    BUF_SCOPED size = { 0 };
    BUF_SCOPED key = { 0 };
    BUF_SCOPED resealed = { 0 };
    struct core_request q = { .command = CORE_GENERATE_KEY,
                              .mechanism = CKM_AES_KEY_GEN,
                              .number = BLOB_SESSION };
    found();
    fixture_must_keyring(&a, KEYMGR_IDENTITY_SINGLE, "first-password", &kr);
    old = sibling = kr;
    cr_assert_eq(fixture_password(&a, &sibling, ROLE_KRCO, "first-password", "not-committed", 0),
                 ERR_OK);
    cr_assert_eq(fixture_password(&a, &kr, ROLE_KRCO, "first-password", "own-password", 0), ERR_OK);
    cr_assert_eq(fixture_handle(&a, &kr, ROLE_KRCO, "own-password", &q.handle), ERR_OK);
    cr_assert_eq(template_put_u64(&size, CKA_VALUE_LEN, 32), ERR_OK);
    q.section[0] = buf_bytes(&size);
    q.section[1] = bytes_of_text("sixteen bytes...");
    cr_assert_eq(work(&q, &key), ERR_OK);
    const struct core_request use = { .command = CORE_OPEN_CHECK,
                                      .handle = q.handle,
                                      .section = { buf_bytes(&key) } };
    start();
    cr_assert_eq(make_switch(), ERR_OK);
    cr_assert_eq(see(&a, 1, ROLLOVER_RESEAL), ROLLOVER_RESEAL);
    cr_expect_eq(reseal(&old), ERR_REFUSED);
    cr_expect_eq(reseal(&sibling), ERR_REFUSED);
    cr_assert_eq(reseal(&kr), ERR_OK);
    cr_assert_eq(see(&a, 1, ROLLOVER_IDLE), ROLLOVER_IDLE);
    a.wall_s += SMK_SHARE_S - 60;
    fixture_ask(&a, CORE_REFRESH, q.handle, 0, NULL, 0, &r);
    cr_expect_eq(work(&use, NULL), ERR_OK);
    struct core_request again = use;
    again.command = CORE_SET_ATTRIBUTES;
    cr_assert_eq(work(&again, &resealed), ERR_OK);
    cr_expect(reseal(&kr) == ERR_OK && r.section[1].size == 0);
    a.wall_s += 120;
    cr_expect_eq(work(&use, NULL), ERR_NOTFOUND);
    cr_expect_eq(work(&again, NULL), ERR_NOTFOUND, "a lapsed key does not return");
    again.section[0] = buf_bytes(&resealed);
    cr_expect_eq(work(&again, NULL), ERR_OK);
    cr_expect(reseal(&kr) == ERR_OK && r.section[1].size == ID_SIZE);
}

Test(keymgr_rollover, the_daemon_can_start_a_rollover_only_when_the_schedule_is_due)
{
    struct core_request q = { .command = CORE_ROLLOVER_START, .mechanism = ROLLOVER_SCHEDULED };
    found();
    cr_expect_eq(ask(&a, &q, &r), ERR_REFUSED);
    cr_assert_eq(as_officers(CORE_ROLLOVER_SCHEDULE, 60, &started), ERR_OK);
    q.section[CORE_IN(ROLLOVER_START, cluster_record)] = started.section[0];
    a.wall_s += 59;
    cr_expect_eq(ask(&a, &q, &r), ERR_REFUSED);
    a.wall_s += 1;
    cr_expect_eq(ask(&a, &q, &r), ERR_OK);
    q.mechanism |= ROLLOVER_FOR_CAUSE;
    cr_expect_eq(ask(&a, &q, &r), ERR_REFUSED);
}

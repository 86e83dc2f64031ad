/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what an unseal key does, what it outlasts, and what it never allows. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/tamper/tamper.h"
#include "hsm-sim/core/worker/worker.h"
#include "proto/unseal_key.h"
#include "sks/smk/rollover.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_unseal_key, .timeout = 120);

#define FIRST "the first unseal key of 32 bytes"
#define SECOND "another unseal key with 32 bytes"
#define THIRD "the third unseal key of 32 bytes"

static struct fixture a, b;
static struct fixture_reply r;

static struct fixture_envelope seal(struct fixture *c, const char *key, const uint8_t *ts)
{
    struct fixture_envelope e;
    const struct fixture_pin p = {
        .command = ENVELOPE_UNSEAL, .kr_id = c->status.core_id, .pin = key, .ts = ts
    };
    fixture_seal(c, &p, &e);
    return e;
}

static enum err present(struct fixture *c,
                        unsigned command,
                        uint64_t handle,
                        uint64_t number,
                        struct fixture_envelope e)
{
    const struct bytes s[] = { bytes_of(e.challenge, sizeof e.challenge),
                               bytes_of(e.envelope, sizeof e.envelope) };
    fixture_ask(c, command, handle, number, s, 2, &r);
    fixture_status(c);
    return r.error;
}

static uint64_t login(struct fixture *c, unsigned role, const char *password)
{
    uint64_t handle = 0;
    cr_assert_eq(fixture_login_core(c, role, password, &handle), ERR_OK);
    return handle;
}

static enum err set_as(struct fixture *c, uint64_t handle, const char *key)
{
    return present(c, CORE_UNSEAL_KEY_SET, handle, 0, seal(c, key, fixture_ts));
}

static void set(struct fixture *c, const char *key)
{
    cr_assert_eq(set_as(c, login(c, ROLE_CO, FIXTURE_CO), key), ERR_OK);
}

static enum err use(struct fixture *c, const char *key)
{
    return present(c, CORE_UNSEAL_KEY_USE, 0, 1, seal(c, key, NULL));
}

/* Restarts the core, and checks that the key's result decides whether it is unsealed. */
static enum err unseal(struct fixture *c, const char *key)
{
    cr_assert_eq(fixture_restart(c), ERR_OK);
    const enum err e = use(c, key);
    cr_expect_eq(c->status.state == CORE_AUTHORIZED, e == ERR_OK);
    cr_expect_eq(c->status.unsealed_by_key, e == ERR_OK);
    return e;
}

static void found(void)
{
    fixture_must_found(&a);
    set(&a, FIRST);
    cr_assert_eq(use(&a, FIRST), ERR_OK);
}

static void join(void)
{
    fixture_init(&b);
    fixture_must_initialise(&b);
    fixture_must_join(&a, &b);
    cr_assert_eq(fixture_membership_seen(&b, &a), ERR_OK);
}

static bool lists(const struct fixture *c, unsigned at, const char *key)
{
    uint8_t id[UNSEAL_KEY_ID] = { 0 };
    if (key != NULL) {
        cr_assert_eq(unseal_key_derive_id((const uint8_t *)key, c->status.core_id, id), ERR_OK);
    }
    return memcmp(c->status.unseal_key[at], id, sizeof id) == 0;
}

Test(keymgr_unseal_key, a_key_unseals_and_each_step_is_audited)
{
    fixture_must_found(&a);
    cr_expect_eq(use(&a, FIRST), ERR_NOTFOUND);
    set(&a, FIRST);
    cr_expect(lists(&a, 0, FIRST) && lists(&a, 1, NULL) && a.status.unseal_key_due == 1);
    cr_expect_eq(use(&a, FIRST), ERR_OK);
    cr_expect(a.status.unseal_key_due == 0 && a.status.unsealed_by_key == 0);
    cr_assert_eq(fixture_restart(&a), ERR_OK);
    cr_expect_eq(present(&a, CORE_UNSEAL_KEY_USE, 0, 0, seal(&a, FIRST, NULL)), ERR_SEALED);
    cr_expect_eq(use(&a, "too short"), ERR_PIN_LENGTH);
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
    fixture_ask(&a, CORE_UNSEAL_KEY_REMOVE, 0, 0, NULL, 0, &r);
    cr_expect_eq(fixture_audited(&a, "unseal key set"), 1);
    cr_expect_eq(fixture_audited(&a, "unseal key proved"), 1);
    cr_expect_eq(fixture_audited(&a, "unseal key used"), 3, "one use and two refusals");
    cr_expect_eq(fixture_audited(&a, "unseal key removed"), 1);
}

Test(keymgr_unseal_key, the_proved_key_works_until_the_next_is_first_used)
{
    found();
    set(&a, SECOND);
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
    cr_expect(lists(&a, 0, FIRST) && lists(&a, 1, SECOND) && a.status.unseal_key_due == 2);
    set(&a, THIRD);
    cr_expect_eq(unseal(&a, SECOND), ERR_WRONG_KEY);
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
    cr_expect_eq(unseal(&a, THIRD), ERR_OK);
    cr_expect(lists(&a, 0, THIRD) && lists(&a, 1, NULL));
    set(&a, THIRD);
    cr_expect(lists(&a, 0, THIRD) && lists(&a, 1, NULL) && a.status.unseal_key_due == 0);
}

Test(keymgr_unseal_key, a_key_outlasts_a_new_co_password_and_a_new_ticket_key)
{
    uint64_t handle = 0;
    found();
    cr_assert_eq(fixture_own_password(&a, ROLE_CO, FIXTURE_CO, "a-new-password", 0), ERR_OK);
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
    cr_assert_eq(fixture_renew(&a, ROLE_CO, "a-new-password", &handle), ERR_OK);
    cr_expect_eq(a.status.unsealed_by_key, 1);
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
}

/* -- rollover -- */

static void must(struct core_request q, struct fixture_reply *out)
{
    fixture_ask_request(&a, &q, out);
    cr_assert_eq(out->error, ERR_OK, "%u: %s", q.command, err_name(out->error));
}

static void make_ca(struct buf *out)
{
    static uint8_t space[LIMIT_RING_LARGE];
    const struct keymgr_link link = { fixture_link, &a };
    const struct core_request q = { .command = CORE_CA_CREATE,
                                    .section = { bytes_of_text("test") } };
    struct worker *worker = NULL;
    struct core_reply reply;
    cr_assert_eq(worker_open(&a.clock, &link, &worker), ERR_OK);
    worker_answer(worker, &q, space, sizeof space, &reply);
    cr_assert_eq(reply.error, ERR_OK);
    cr_assert_eq(buf_append(out, reply.section[0], LIMIT_BLOB), ERR_OK);
    worker_close(worker);
}

/* Replaces the SMK and CUK at `a`, while `absent` other members are down. */
static void roll_over(unsigned absent, struct bytes ca)
{
    static struct fixture_reply started, confirmed, switched;
    uint8_t co[8];
    put_u64(co, login(&a, ROLE_CO, FIXTURE_CO));
    must((struct core_request){ .command = CORE_ROLLOVER_START,
                                .handle = login(&a, ROLE_PO, FIXTURE_PO),
                                .mechanism = absent << ROLLOVER_ABSENT_SHIFT,
                                .section = { bytes_of(co, sizeof co) } },
         &started);
    const struct bytes record = started.section[0];
    const struct bytes list = bytes_of(a.membership, a.membership_size);
    struct core_request seen = { .command = CORE_ROLLOVER_SEEN,
                                 .number = 1,
                                 .mechanism = ROLLOVER_DISTRIBUTE,
                                 .section = { bytes_of(blob_smk_id(record), ID_SIZE), list,
                                              record } };
    must(seen, &confirmed);
    must((struct core_request){ .command = CORE_ROLLOVER_SWITCH,
                                .section = { confirmed.section[1], list, record, ca } },
         &switched);
    memcpy(a.membership, switched.section[0].data, a.membership_size);
    a.record_size = record.size;
    memcpy(a.record, record.data, record.size);
    seen.mechanism = ROLLOVER_IDLE;
    must(seen, &r);
    fixture_status(&a);
}

Test(keymgr_unseal_key, both_slots_follow_a_rollover)
{
    BUF_SCOPED ca = { 0 };
    found();
    make_ca(&ca);
    set(&a, SECOND);
    roll_over(0, buf_bytes(&ca));
    cr_expect_eq(a.status.unseal_key_due, 3);
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
    cr_expect_eq(a.status.unseal_key_due, 2, "the use has replaced the box");
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
    cr_expect_eq(unseal(&a, SECOND), ERR_OK);
}

/* The sealed core has neither its key nor the earlier CUK when the new one arrives. */
Test(keymgr_unseal_key, a_key_works_after_a_peer_has_brought_a_missed_rollover)
{
    BUF_SCOPED ca = { 0 };
    uint8_t heartbeat[128];
    fixture_must_found(&a);
    make_ca(&ca);
    join();
    set(&b, FIRST);
    fixture_signed_heartbeat(&b, heartbeat);
    roll_over(1, buf_bytes(&ca));
    cr_expect_eq(unseal(&b, FIRST), ERR_OK);
    cr_expect_arr_neq(b.status.smk_id, a.status.smk_id, ID_SIZE);
    cr_assert_eq(fixture_restart(&b), ERR_OK);
    cr_assert_eq(fixture_peer_unseal(&a, &b, bytes_of(heartbeat, sizeof heartbeat)), ERR_OK);
    cr_expect_eq(unseal(&b, FIRST), ERR_OK);
    cr_expect_arr_eq(b.status.smk_id, a.status.smk_id, ID_SIZE);
}

/* -- attacks -- */

Test(keymgr_unseal_key, row_180_a_key_yields_no_login)
{
    struct core_role co;
    uint64_t handle = 0;
    found();
    cr_assert_eq(fixture_login_core(&a, ROLE_CO, "a wrong password", &handle), ERR_PIN_INCORRECT);
    cr_expect_eq(unseal(&a, SECOND), ERR_WRONG_KEY);
    cr_assert_eq(unseal(&a, FIRST), ERR_OK);
    cr_expect(r.number == 0 && a.status.handles == 0);
    cr_expect_eq(present(&a, CORE_LOGIN_CORE, 0, ROLE_CO, seal(&a, FIRST, NULL)), ERR_REFUSED);
    cr_expect_eq(set_as(&a, 0, SECOND), ERR_LOGIN_REQUIRED);
    fixture_own_role(&a, ROLE_CO, &co);
    cr_expect_eq(co.failures, 1, "no use counts or clears a failure");
    cr_expect_eq(fixture_login_core(&a, ROLE_CO, FIRST, &handle), ERR_PIN_INCORRECT);
}

Test(keymgr_unseal_key, row_181_a_key_works_on_no_other_core)
{
    found();
    join();
    cr_expect_eq(unseal(&b, FIRST), ERR_NOTFOUND);
    set(&b, SECOND);
    cr_expect_eq(unseal(&b, FIRST), ERR_WRONG_KEY);
    /* Not even with the slot itself, and that slot's id for this core. */
    struct keymgr_state *s = &b.keymgr->state;
    keymgr_section_set(s, KEYMGR_SECTION_UNSEAL_KEYS,
                       keymgr_section_get(&a.keymgr->state, KEYMGR_SECTION_UNSEAL_KEYS));
    cr_assert_eq(
        unseal_key_derive_id((const uint8_t *)FIRST, s->core_id, s->sections.of_UNSEAL_KEYS + 2),
        ERR_OK);
    cr_expect_eq(use(&b, FIRST), ERR_WRONG_KEY);
    cr_expect(lists(&b, 0, FIRST) && b.status.state == CORE_MEMBER);
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
}

Test(keymgr_unseal_key, row_182_a_key_is_useless_after_its_replacement_or_removal)
{
    found();
    set(&a, SECOND);
    cr_assert_eq(use(&a, SECOND), ERR_OK);
    set(&a, THIRD);
    cr_expect_eq(unseal(&a, FIRST), ERR_WRONG_KEY);
    fixture_ask(&a, CORE_UNSEAL_KEY_REMOVE, 0, 0, NULL, 0, &r);
    cr_expect(r.error == ERR_OK && r.number == 2, "a sealed core removes both");
    cr_expect_eq(unseal(&a, SECOND), ERR_NOTFOUND);
    cr_expect_eq(unseal(&a, THIRD), ERR_NOTFOUND);
    (void)login(&a, ROLE_CO, FIXTURE_CO);
}

Test(keymgr_unseal_key, row_182_a_key_ends_with_its_member_or_its_core)
{
    found();
    join();
    set(&b, SECOND);
    must((struct core_request){ .command = CORE_MEMBER_REMOVE,
                                .handle = login(&a, ROLE_PO, FIXTURE_PO),
                                .section = { bytes_of(b.status.core_id, ID_SIZE),
                                             bytes_of(a.membership, a.membership_size) } },
         &r);
    a.membership_size = r.section[0].size;
    memcpy(a.membership, r.section[0].data, a.membership_size);
    cr_assert_eq(unseal(&b, SECOND), ERR_OK);
    cr_assert_eq(fixture_membership_seen(&b, &a), ERR_OK);
    cr_expect_eq(unseal(&b, SECOND), ERR_NOTFOUND);
    must((struct core_request){ .command = CORE_ZEROIZE,
                                .handle = login(&a, ROLE_HSM_SO, FIXTURE_SO),
                                .section = { bytes_of_text(KEYMGR_ZEROIZE_CONFIRM) } },
         &r);
    fixture_must_initialise(&a);
    cr_expect_eq(unseal(&a, FIRST), ERR_NOTFOUND);
}

Test(keymgr_unseal_key, row_183_a_use_cannot_be_replayed)
{
    found();
    struct fixture_envelope e = seal(&a, FIRST, NULL);
    cr_assert_eq(present(&a, CORE_UNSEAL_KEY_USE, 0, 1, e), ERR_OK);
    cr_expect_eq(present(&a, CORE_UNSEAL_KEY_USE, 0, 1, e), ERR_REFUSED);
    cr_assert_eq(fixture_restart(&a), ERR_OK);
    cr_expect_eq(present(&a, CORE_UNSEAL_KEY_USE, 0, 1, e), ERR_REFUSED);
    fixture_challenge(&a, e.challenge);
    cr_expect_eq(present(&a, CORE_UNSEAL_KEY_USE, 0, 1, e), ERR_REFUSED);
    cr_expect_eq(a.status.state, CORE_MEMBER);
    cr_expect_eq(use(&a, FIRST), ERR_OK);
}

Test(keymgr_unseal_key, row_184_a_key_does_not_lift_a_tamper_event)
{
    struct control event = { .op = CONTROL_TAMPER, .time_s = 7 };
    found();
    tamper_answer(a.keymgr, &event);
    cr_expect_eq(use(&a, FIRST), ERR_TAMPERED);
    cr_expect_eq(unseal(&a, FIRST), ERR_TAMPERED);
    cr_expect_eq(a.status.tampered, 1);
    must((struct core_request){ .command = CORE_TAMPER_CLEAR,
                                .handle = login(&a, ROLE_HSM_SO, FIXTURE_SO) },
         &r);
    cr_expect_eq(unseal(&a, FIRST), ERR_OK);
}

Test(keymgr_unseal_key, only_an_unsealing_by_key_can_be_undone)
{
    found();
    fixture_ask(&a, CORE_UNSEAL_KEY_UNDO, 0, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_WRONG_STATE);
    cr_assert_eq(unseal(&a, FIRST), ERR_OK);
    (void)login(&a, ROLE_PO, FIXTURE_PO);
    must((struct core_request){ .command = CORE_UNSEAL_KEY_UNDO }, &r);
    fixture_status(&a);
    cr_expect(a.status.state == CORE_MEMBER && a.status.handles == 0);
}

Test(keymgr_unseal_key, row_185_only_the_co_in_person_chooses_the_key)
{
    static const uint8_t account[LIMIT_ACCOUNT] = "alice";
    static struct fixture_reply token;
    struct fixture_envelope secret;
    fixture_must_found(&a);
    const uint64_t co = login(&a, ROLE_CO, FIXTURE_CO);
    cr_expect_eq(present(&a, CORE_UNSEAL_KEY_SET, co, 0, seal(&a, FIRST, fixture_other_ts)),
                 ERR_REFUSED, "a daemon's own key, with the CO's handle");
    fixture_seal(&a,
                 &(struct fixture_pin){ .command = ENVELOPE_SET,
                                        .kr_id = a.status.core_id,
                                        .new_pin = FIRST,
                                        .ts = fixture_ts },
                 &secret);
    cr_expect_eq(present(&a, CORE_UNSEAL_KEY_SET, co, 0, secret), ERR_REFUSED,
                 "a cloning secret of the same login");
    cr_expect_neq(set_as(&a, login(&a, ROLE_PO, FIXTURE_PO), FIRST), ERR_OK);
    must((struct core_request){ .command = CORE_DELEGATE,
                                .handle = co,
                                .number = 600,
                                .section = { bytes_of(account, sizeof account) } },
         &token);
    must(
        (struct core_request){ .command = CORE_DELEGATION_LOGIN,
                               .number = ROLE_CO,
                               .section = { token.section[0], bytes_of(account, sizeof account) } },
        &r);
    cr_expect_eq(set_as(&a, r.number, FIRST), ERR_ROLE);
    cr_expect(lists(&a, 0, NULL));
    cr_expect_eq(set_as(&a, co, FIRST), ERR_OK);
}

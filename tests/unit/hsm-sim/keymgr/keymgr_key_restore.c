/* SPDX-License-Identifier: Apache-2.0 */
/* The core reseals an object out of a backup only for the KRCO's login at the admin socket, and
 * into another keyring only if the same login made that keyring as a copy. */
#include <criterion/criterion.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/core/worker/worker.h"
#include "proto/envelope_purpose.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_key_restore, .timeout = 120);

#define FIRST "first-password"
#define PIN "password-of-role"

static const uint8_t admin_socket[32];

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr, copy;
    struct worker *worker;
    uint64_t co, application; /* login handles: the CO, and the KRCO through a client */
    uint64_t source, target;  /* login handles that the last log_in opened */
    struct buf key, answer;
};

static enum err work(struct world *w, const struct core_request *q)
{
    static uint8_t out[LIMIT_RING_LARGE];
    struct core_reply reply;
    worker_answer(w->worker, q, out, sizeof out, &reply);
    if (reply.error == ERR_OK) {
        buf_clear(&w->answer);
        cr_assert_eq(buf_append(&w->answer, reply.section[0], LIMIT_BLOB), ERR_OK);
    }
    return reply.error;
}

static void open_world(struct world *w, unsigned identity)
{
    BUF_SCOPED template = { 0 };
    uint64_t krso = 0;
    memset(w, 0, sizeof *w);
    fixture_must_found(&w->c);
    fixture_must_keyring(&w->c, identity, FIRST, &w->kr);
    if (identity != KEYMGR_IDENTITY_SINGLE) {
        cr_assert_eq(fixture_password(&w->c, &w->kr, ROLE_KRSO, FIRST, PIN, 0), ERR_OK);
        cr_assert_eq(fixture_handle(&w->c, &w->kr, ROLE_KRSO, PIN, &krso), ERR_OK);
        cr_assert_eq(fixture_role_set(&w->c, &w->kr, krso, ROLE_KRCO, FIRST, 0), ERR_OK);
    }
    cr_assert_eq(fixture_password(&w->c, &w->kr, ROLE_KRCO, FIRST, PIN, 0), ERR_OK);
    fixture_must_policy(&w->c, &w->kr, POLICY_TICKET_HOURS, 3);
    cr_assert_eq(fixture_handle(&w->c, &w->kr, ROLE_KRCO, PIN, &w->application), ERR_OK);
    cr_assert_eq(fixture_login_core(&w->c, ROLE_CO, FIXTURE_CO, &w->co), ERR_OK);
    const struct keymgr_link link = { fixture_link, &w->c };
    cr_assert_eq(worker_open(&w->c.clock, &link, &w->worker), ERR_OK);
    cr_assert_eq(template_put_u64(&template, CKA_VALUE_LEN, 32), ERR_OK);
    const struct core_request q = {
        .command = CORE_GENERATE_KEY,
        .handle = w->application,
        .mechanism = CKM_AES_KEY_GEN,
        .number = BLOB_TOKEN,
        .section = { buf_bytes(&template), bytes_of_text("sixteen bytes...") },
    };
    cr_assert_eq(work(w, &q), ERR_OK);
    cr_assert_eq(buf_append(&w->key, buf_bytes(&w->answer), LIMIT_BLOB), ERR_OK);
}

static void close_world(struct world *w)
{
    buf_drop(&w->key);
    buf_drop(&w->answer);
    worker_close(w->worker);
    fixture_drop(&w->c);
}

/* Logs the KRCO in with CORE_LOGIN or CORE_KEYRING_COPY. Sets w->source, and w->target for a
 * copy. */
static enum err log_in(struct world *w, unsigned command, const char *pin, const uint8_t spki[32])
{
    static struct fixture_reply r;
    struct fixture_envelope e;
    uint8_t start[8], count[8] = { 1 };
    const struct fixture_pin p = { .by_lk = true,
                                   .command = ENVELOPE_ENTER,
                                   .role = ROLE_KRCO,
                                   .kr_id = w->kr.id,
                                   .client_spki = spki,
                                   .pin = pin };
    fixture_seal(&w->c, &p, &e);
    put_u64(start, w->c.boot_ms);
    const struct bytes s[] = {
        bytes_of(e.challenge, 16), bytes_of(e.envelope, 593), bytes_of(w->kr.record, w->kr.size),
        bytes_of(spki, 32),        bytes_of(e.challenge, 16), bytes_of(start, 8),
        bytes_of(count, 8),
    };
    const bool copy = command == CORE_KEYRING_COPY;
    fixture_ask(&w->c, command, copy ? w->co : 0, ROLE_KRCO, s, copy ? 7 : 6, &r);
    TRY(r.error);
    cr_assert_eq(keymgr_fixture_open(&w->c, &w->kr, r.section[0].data, spki, &w->source), ERR_OK);
    if (copy) {
        struct blob_record_header h;
        cr_assert_eq(blob_record_parse(r.section[1], BLOB_RECORD, &h), ERR_OK);
        memcpy(w->copy.id, h.owner_id, ID_SIZE);
        memcpy(w->copy.record, r.section[1].data, r.section[1].size);
        w->copy.size = r.section[1].size;
        cr_assert_eq(keymgr_fixture_open(&w->c, &w->copy, r.section[3].data, spki, &w->target),
                     ERR_OK);
    }
    return ERR_OK;
}

static enum err restore(struct world *w, uint64_t handle, uint64_t target)
{
    const struct core_request q = { .command = CORE_RESTORE_OBJECT,
                                    .handle = handle,
                                    .number = target,
                                    .section = { buf_bytes(&w->key) } };
    return work(w, &q);
}

Test(keymgr_key_restore, restoring_a_key_requires_the_krco_at_the_admin_socket)
{
    static struct world w;
    struct blob_header before, after;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_expect_eq(restore(&w, w.application, 0), ERR_REFUSED);
    for (unsigned command = CORE_RESTORE_INSPECT; command <= CORE_RESTORE_CONFLICT; command++) {
        const struct core_request q = { .command = command,
                                        .handle = w.application,
                                        .section = { buf_bytes(&w.key) } };
        cr_expect_eq(work(&w, &q), ERR_REFUSED);
    }
    cr_expect_neq(restore(&w, w.co, 0), ERR_OK);
    cr_expect_eq(log_in(&w, CORE_KEYRING_COPY, PIN, fixture_spki), ERR_REFUSED);
    cr_expect_eq(log_in(&w, CORE_KEYRING_COPY, FIRST, admin_socket), ERR_PIN_INCORRECT);
    cr_assert_eq(log_in(&w, CORE_LOGIN, PIN, admin_socket), ERR_OK);
    cr_assert_eq(restore(&w, w.source, 0), ERR_OK);
    cr_assert_eq(blob_parse(buf_bytes(&w.key), &before), ERR_OK);
    cr_assert_eq(blob_parse(buf_bytes(&w.answer), &after), ERR_OK);
    cr_expect_arr_eq(after.object_id, before.object_id, ID_SIZE);
    cr_expect_gt(after.generation, w.c.wall_s);
    close_world(&w);
}

Test(keymgr_key_restore, a_key_is_restored_only_into_the_keyring_copy_made_by_the_same_login)
{
    static struct world w;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_assert_eq(log_in(&w, CORE_KEYRING_COPY, PIN, admin_socket), ERR_OK);
    const uint64_t other = w.target;
    cr_assert_eq(log_in(&w, CORE_KEYRING_COPY, PIN, admin_socket), ERR_OK);
    cr_expect_eq(restore(&w, w.source, other), ERR_REFUSED);
    cr_assert_eq(restore(&w, w.source, w.target), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.copy, ROLE_KRCO, PIN, &handle), ERR_OK);
    struct core_request q = { .command = CORE_OPEN_CHECK,
                              .handle = w.application,
                              .section = { buf_bytes(&w.answer) } };
    cr_expect_eq(work(&w, &q), ERR_REFUSED, "the original does not open it");
    q.handle = handle;
    cr_expect_eq(work(&w, &q), ERR_OK);
    cr_expect_eq(fixture_handle(&w.c, &w.copy, ROLE_KRSO, PIN, &handle), ERR_OK);
    close_world(&w);
}

Test(keymgr_key_restore, a_keyring_copy_keeps_the_policies_and_locks_a_separate_krso)
{
    static struct world w;
    struct keymgr_keys keys;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_DUAL);
    cr_assert_eq(log_in(&w, CORE_KEYRING_COPY, PIN, admin_socket), ERR_OK);
    cr_expect_eq(fixture_handle(&w.c, &w.copy, ROLE_KRSO, PIN, &handle), ERR_PIN_LOCKED);
    cr_assert_eq(fixture_handle(&w.c, &w.copy, ROLE_KRCO, PIN, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &keys), ERR_OK);
    cr_expect_eq(keys.expires, keys.now_s + UINT64_C(3) * 3600);
    close_world(&w);
}

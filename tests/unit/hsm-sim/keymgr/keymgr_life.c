/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a core's lifecycle: initialization, cluster creation, restart and authorization; state
 * slots that are corrupted, truncated or missing their MTK; and logins of the core's own roles. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hsm-sim/limits.h"
#include "tests/lib/core_commands.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_life, .timeout = 120);

static size_t size_of(int fd)
{
    struct stat st;
    cr_assert_eq(fstat(fd, &st), 0);
    return (size_t)st.st_size;
}

Test(keymgr_life, the_core_identity_survives_restart_and_initialization)
{
    struct fixture c;
    uint8_t id[32];
    fixture_init(&c);
    cr_expect_eq(c.status.state, (unsigned)CORE_UNINITIALISED);
    memcpy(id, c.status.id_pub, 32);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_arr_eq(id, c.status.id_pub, 32);
    fixture_must_initialise(&c);
    fixture_status(&c);
    cr_expect_eq(c.status.state, (unsigned)CORE_INITIALISED);
    cr_expect_arr_eq(id, c.status.id_pub, 32);
    fixture_drop(&c);
}

Test(keymgr_life, init_twice_is_refused)
{
    struct fixture c;
    struct fixture_reply r;
    struct fixture_envelope e;
    fixture_init(&c);
    fixture_must_initialise(&c);
    const struct fixture_pin p = {
        .command = 3, .role = 1, .kr_id = c.status.core_id, .new_pin = "another-one"
    };
    fixture_seal(&c, &p, &e);
    const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
    fixture_ask(&c, CORE_INIT, 0, 0, s, 2, &r);
    cr_expect_eq(r.error, ERR_EXISTS);
    fixture_drop(&c);
}

Test(keymgr_life, an_operation_in_the_wrong_core_state_fails_with_a_specific_error)
{
    struct fixture c;
    struct fixture_reply r;
    fixture_init(&c);
    fixture_ask(&c, CORE_SIGNED_HEARTBEAT, 0, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_UNINITIALISED);
    fixture_must_initialise(&c);
    fixture_ask(&c, CORE_SIGNED_HEARTBEAT, 0, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_WRONG_STATE);
    fixture_must_create(&c);
    fixture_ask(&c, CORE_SIGNED_HEARTBEAT, 0, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    fixture_ask(&c, CORE_SIGNED_HEARTBEAT, 0, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_SEALED);
    fixture_drop(&c);
}

Test(keymgr_life, every_keymgr_command_has_a_handler)
{
    struct fixture c;
    size_t count = 0;
    const struct core_command_row *row = core_command_rows(&count);
    fixture_init(&c);
    for (size_t i = 0; i < count; i++) {
        struct fixture_reply r;
        if (row[i].runs != CORE_RUNS_WORKER) {
            fixture_ask(&c, row[i].command, 0, 0, NULL, 0, &r);
            cr_expect_neq(r.error, ERR_UNSUPPORTED, "%s", row[i].name);
        }
    }
    fixture_drop(&c);
}

static void count_error(void *arg, const struct core_reply *reply)
{
    *(enum err *)arg = reply->error;
}

Test(keymgr_life, the_daemon_cannot_call_internal_operations)
{
    struct fixture c;
    enum err e = ERR_OK;
    fixture_must_found(&c);
    const struct core_request q = { .command = CORE_SYS_KEY, .number = KEYMGR_SYS_SERVER };
    keymgr_answer(c.keymgr, &q, false, count_error, &e);
    cr_expect_eq(e, ERR_UNSUPPORTED);
    keymgr_answer(c.keymgr, &q, true, count_error, &e);
    cr_expect_eq(e, ERR_OK);
    fixture_drop(&c);
}

Test(keymgr_life, a_restarted_core_is_sealed_until_the_co_logs_in)
{
    struct fixture c;
    uint64_t handle = 0;
    uint8_t smk[16];
    fixture_must_found(&c);
    cr_expect_eq(c.status.state, (unsigned)CORE_AUTHORIZED);
    memcpy(smk, c.status.smk_id, 16);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(c.status.state, (unsigned)CORE_MEMBER);
    cr_expect_eq(fixture_login_core(&c, 4, "wrong-password", &handle), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login_core(&c, 3, FIXTURE_PO, &handle), ERR_OK);
    fixture_status(&c);
    cr_expect_eq(c.status.state, (unsigned)CORE_MEMBER);
    cr_expect_eq(fixture_login_core(&c, 4, FIXTURE_CO, &handle), ERR_OK);
    fixture_status(&c);
    cr_expect_eq(c.status.state, (unsigned)CORE_AUTHORIZED);
    cr_expect_arr_eq(smk, c.status.smk_id, 16);
    fixture_drop(&c);
}

Test(keymgr_life, failed_co_logins_survive_restarts_and_cause_a_delay)
{
    struct fixture c;
    uint64_t handle = 0;
    fixture_must_found(&c);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(fixture_login_core(&c, 4, "wrong-password", &handle), ERR_PIN_INCORRECT);
        cr_assert_eq(fixture_restart(&c), ERR_OK);
    }
    cr_expect_eq(fixture_login_core(&c, 4, FIXTURE_CO, &handle), ERR_PIN_WAIT);
    fixture_status(&c);
    cr_expect_eq(c.status.state, (unsigned)CORE_MEMBER);
    c.wall_s += LIMIT_DELAY_FIRST_S;
    cr_expect_eq(fixture_login_core(&c, 4, FIXTURE_CO, &handle), ERR_OK);
    fixture_drop(&c);
}

Test(keymgr_life, a_successful_login_resets_the_failure_count)
{
    struct fixture c;
    uint64_t handle = 0;
    fixture_must_found(&c);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_eq(fixture_login_core(&c, 1, "wrong-password", &handle), ERR_PIN_INCORRECT);
        cr_expect_eq(fixture_login_core(&c, 1, "wrong-password", &handle), ERR_PIN_INCORRECT);
        cr_expect_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_OK);
    }
    fixture_drop(&c);
}

Test(keymgr_life, with_luna_lockout_three_wrong_hsm_so_passwords_zeroize_the_core)
{
    struct fixture c;
    uint64_t handle = 0;
    uint8_t id[16];
    fixture_must_found(&c);
    keymgr_test_policy(c.keymgr, POLICY_HSM_LUNA_LOCKOUT, 1);
    memcpy(id, c.status.core_id, 16);
    for (unsigned i = 0; i < 3; i++) {
        static const char *const guesses[] = { "first-guess", "second-guess", "third-guess" };
        cr_expect_eq(fixture_login_core(&c, 1, guesses[i], &handle), ERR_PIN_INCORRECT);
    }
    fixture_status(&c);
    cr_expect_eq(c.status.state, (unsigned)CORE_UNINITIALISED);
    cr_expect_arr_neq(id, c.status.core_id, 16);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(c.status.state, (unsigned)CORE_UNINITIALISED);
    /* Zeroization must have overwritten both state slots. */
    cr_assert_eq(ftruncate(c.fd[0], 0), 0);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_arr_neq(id, c.status.core_id, 16);
    fixture_drop(&c);
}

Test(keymgr_life, an_envelope_bound_to_the_wrong_id_is_not_counted_as_a_failed_login)
{
    struct fixture c;
    struct fixture_envelope e;
    struct fixture_reply r;
    uint64_t handle = 0;
    fixture_must_found(&c);
    for (unsigned i = 0; i < 20; i++) {
        const struct fixture_pin p = {
            .command = 1, .role = 1, .kr_id = c.status.cluster_id, .pin = "wrong-password"
        };
        fixture_seal(&c, &p, &e);
        const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
        fixture_ask(&c, CORE_LOGIN_CORE, 0, 1, s, 2, &r);
        cr_expect_eq(r.error, ERR_REFUSED);
    }
    cr_expect_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_OK);
    fixture_drop(&c);
}

Test(keymgr_life, a_challenge_is_single_use_and_expires_after_a_minute)
{
    struct fixture c;
    struct fixture_envelope e;
    struct fixture_reply r;
    fixture_must_found(&c);
    const struct fixture_pin p = {
        .command = 1, .role = 1, .kr_id = c.status.core_id, .pin = FIXTURE_SO
    };
    fixture_seal(&c, &p, &e);
    const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
    fixture_ask(&c, CORE_LOGIN_CORE, 0, 1, s, 2, &r);
    cr_expect_eq(r.error, ERR_OK);
    fixture_ask(&c, CORE_LOGIN_CORE, 0, 1, s, 2, &r);
    cr_expect_eq(r.error, ERR_REFUSED);
    fixture_seal(&c, &p, &e);
    c.boot_ms += 60001;
    fixture_ask(&c, CORE_LOGIN_CORE, 0, 1, s, 2, &r);
    cr_expect_eq(r.error, ERR_REFUSED);
    fixture_drop(&c);
}

Test(keymgr_life, a_full_challenge_table_evicts_the_oldest_challenge)
{
    struct fixture c;
    struct fixture_envelope first, last;
    struct fixture_reply r;
    fixture_must_found(&c);
    const struct fixture_pin p = {
        .command = 1, .role = 1, .kr_id = c.status.core_id, .pin = FIXTURE_SO
    };
    fixture_seal(&c, &p, &first);
    c.boot_ms++;
    for (unsigned i = 0; i < 2 * LIMIT_CHALLENGES; i++) {
        fixture_ask(&c, CORE_CHALLENGE, 0, 0, NULL, 0, &r);
        cr_assert_eq(r.error, ERR_OK);
    }
    c.boot_ms++;
    fixture_seal(&c, &p, &last);
    const struct bytes s[] = { bytes_of(last.challenge, 16), bytes_of(last.envelope, 593) };
    fixture_ask(&c, CORE_LOGIN_CORE, 0, 1, s, 2, &r);
    cr_expect_eq(r.error, ERR_OK);
    const struct bytes old[] = { bytes_of(first.challenge, 16), bytes_of(first.envelope, 593) };
    fixture_ask(&c, CORE_LOGIN_CORE, 0, 1, old, 2, &r);
    cr_expect_eq(r.error, ERR_REFUSED, "the oldest made room");
    fixture_drop(&c);
}

Test(keymgr_life, a_daemon_cannot_keep_an_officers_login_alive_by_using_it)
{
    struct fixture c;
    struct fixture_reply r;
    uint64_t handle = 0;
    fixture_must_found(&c);
    cr_assert_eq(fixture_login_core(&c, 3, FIXTURE_PO, &handle), ERR_OK);
    c.boot_ms += 9 * 60 * 1000;
    c.wall_s += 9 * 60;
    fixture_ask(&c, CORE_INVITE_CREATE, handle, 60, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    c.boot_ms += 60 * 1000 + 1;
    fixture_ask(&c, CORE_INVITE_CREATE, handle, 60, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED);
    fixture_drop(&c);
}

Test(keymgr_life, the_co_cannot_create_an_invite)
{
    struct fixture c;
    struct fixture_reply r;
    uint64_t handle = 0;
    fixture_must_found(&c);
    cr_assert_eq(fixture_login_core(&c, 4, FIXTURE_CO, &handle), ERR_OK);
    fixture_ask(&c, CORE_INVITE_CREATE, handle, 60, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_ROLE);
    fixture_drop(&c);
}

Test(keymgr_life, signing_a_client_certificate_requires_a_po_login)
{
    struct fixture c;
    struct fixture_reply r;
    uint64_t po = 0, co = 0;
    fixture_must_found(&c);
    fixture_ask(&c, CORE_SYS_KEY, 0, KEYMGR_SYS_CLIENT, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED, "a daemon alone");
    cr_assert_eq(fixture_login_core(&c, 4, FIXTURE_CO, &co), ERR_OK);
    fixture_ask(&c, CORE_SYS_KEY, co, KEYMGR_SYS_CLIENT, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_REFUSED, "another role");
    cr_assert_eq(fixture_login_core(&c, 3, FIXTURE_PO, &po), ERR_OK);
    fixture_ask(&c, CORE_SYS_KEY, po, KEYMGR_SYS_CLIENT, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    cr_expect_eq(r.section[0].size, 32u);
    fixture_ask(&c, CORE_CLOSE, po, 0, NULL, 0, &r);
    fixture_ask(&c, CORE_SYS_KEY, po, KEYMGR_SYS_CLIENT, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED, "after its logout");
    fixture_ask(&c, CORE_SYS_KEY, 0, KEYMGR_SYS_SERVER, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK, "a member renews its own certificate");
    fixture_ask(&c, CORE_SYS_KEY, po, KEYMGR_SYS_CA + 1, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_MALFORMED);
    fixture_drop(&c);
}

Test(keymgr_life, a_new_password_not_bound_to_the_current_login_is_refused)
{
    struct fixture c;
    struct fixture_envelope e;
    struct fixture_reply r;
    uint64_t handle = 0;
    uint8_t id[16] = { 1 };
    fixture_must_found(&c);
    cr_assert_eq(fixture_login_core(&c, 4, FIXTURE_CO, &handle), ERR_OK);
    const struct fixture_pin p = {
        .by_lk = true, .command = 3, .role = 6, .kr_id = id, .new_pin = "first-password"
    };
    fixture_seal(&c, &p, &e);
    static const uint8_t none[8];
    const struct bytes s[] = { bytes_of(id, 16), bytes_of(e.challenge, 16),
                               bytes_of(e.envelope, 593), bytes_of(NULL, 0), bytes_of(none, 8) };
    fixture_ask(&c, CORE_KEYRING_CREATE, handle, 0, s, 5, &r);
    cr_expect_eq(r.error, ERR_REFUSED);
    fixture_drop(&c);
}

/* -- state slots -- */

/* A copy of both state slots, used to undo each corruption. */
struct image {
    uint8_t *data[2];
    size_t size[2];
};

static void save(const struct fixture *c, struct image *out)
{
    for (unsigned i = 0; i < 2; i++) {
        out->size[i] = size_of(c->fd[i]);
        out->data[i] = malloc(out->size[i] + 1);
        cr_assert_eq(pread(c->fd[i], out->data[i], out->size[i], 0), (ssize_t)out->size[i]);
    }
}

static void put_back(const struct fixture *c, const struct image *image)
{
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(ftruncate(c->fd[i], 0), 0);
        cr_assert_eq(pwrite(c->fd[i], image->data[i], image->size[i], 0), (ssize_t)image->size[i]);
    }
}

static void drop_image(struct image *image)
{
    free(image->data[0]);
    free(image->data[1]);
}

static void flip(int fd, size_t at, unsigned bit)
{
    uint8_t byte = 0;
    cr_assert_eq(pread(fd, &byte, 1, (off_t)at), 1);
    byte ^= (uint8_t)(1u << bit);
    cr_assert_eq(pwrite(fd, &byte, 1, (off_t)at), 1);
}

Test(keymgr_life, a_bit_flip_in_both_state_slots_is_reported_as_corruption)
{
    struct fixture c;
    struct image image;
    fixture_must_found(&c);
    save(&c, &image);
    const size_t min_size = image.size[0] < image.size[1] ? image.size[0] : image.size[1];
    for (size_t at = 0; at < min_size; at += at < 96 ? 1 : 37) {
        flip(c.fd[0], at, (unsigned)(at % 8));
        flip(c.fd[1], at, (unsigned)((at + 3) % 8));
        cr_expect_eq(fixture_restart(&c), ERR_CORRUPT, "byte %zu", at);
        put_back(&c, &image);
    }
    cr_expect_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(c.status.state, (unsigned)CORE_MEMBER);
    drop_image(&image);
    fixture_drop(&c);
}

Test(keymgr_life, the_core_starts_if_only_one_state_slot_is_torn)
{
    struct fixture c;
    struct image image;
    fixture_must_found(&c);
    save(&c, &image);
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(ftruncate(c.fd[i], (off_t)image.size[i] / 2), 0);
        cr_expect_eq(fixture_restart(&c), ERR_OK);
        put_back(&c, &image);
    }
    drop_image(&image);
    fixture_drop(&c);
}

Test(keymgr_life, truncated_state_slots_are_refused)
{
    struct fixture c;
    struct image image;
    static const size_t left[] = { 1, 63, 64, 79, 80, 81 };
    fixture_must_found(&c);
    save(&c, &image);
    for (unsigned i = 0; i < sizeof left / sizeof left[0]; i++) {
        cr_assert_eq(ftruncate(c.fd[0], (off_t)left[i]), 0);
        cr_assert_eq(ftruncate(c.fd[1], 0), 0);
        cr_expect_eq(fixture_restart(&c), ERR_CORRUPT, "%zu bytes", left[i]);
        put_back(&c, &image);
    }
    cr_assert_eq(ftruncate(c.fd[0], (off_t)image.size[0] - 1), 0);
    cr_assert_eq(ftruncate(c.fd[1], (off_t)image.size[1] + 1), 0);
    cr_expect_eq(fixture_restart(&c), ERR_CORRUPT);
    drop_image(&image);
    fixture_drop(&c);
}

Test(keymgr_life, swapped_state_slots_are_refused)
{
    struct fixture c;
    fixture_must_found(&c);
    const int first = c.fd[0];
    c.fd[0] = c.fd[1];
    c.fd[1] = first;
    cr_expect_eq(fixture_restart(&c), ERR_CORRUPT);
    fixture_drop(&c);
}

Test(keymgr_life, the_core_state_does_not_open_with_a_wrong_mtk)
{
    struct fixture c;
    fixture_must_found(&c);
    c.mtk[31] ^= 1;
    cr_expect_eq(fixture_restart(&c), ERR_CORRUPT);
    c.mtk[31] ^= 1;
    cr_expect_eq(fixture_restart(&c), ERR_OK);
    fixture_drop(&c);
}

Test(keymgr_life, a_failed_state_write_disables_the_key_manager)
{
    struct fixture c;
    uint64_t handle = 0;
    fixture_must_found(&c);
    const int good = dup(c.fd[0]);
    const int other = dup(c.fd[1]);
    close(c.fd[0]);
    close(c.fd[1]);
    cr_expect_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_IO);
    cr_expect(keymgr_broken(c.keymgr));
    cr_assert_eq(dup2(good, c.fd[0]), c.fd[0]);
    cr_assert_eq(dup2(other, c.fd[1]), c.fd[1]);
    struct fixture_reply r;
    fixture_ask(&c, CORE_CHALLENGE, 0, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_IO);
    close(good);
    close(other);
    fixture_drop(&c);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the core's part of keyring migration: who may import the keyring, that it can be imported
 * only once, and that the same password opens the same keys in the target cluster. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/state/time.h"
#include "proto/backup/backup.h"
#include "proto/backup/migration.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_migration, .timeout = 120);

#define PIN "keyring-password"
#define WEEK ((uint64_t)LIMIT_MIGRATION_S)
static const uint8_t rows_key[32] = "the daemon's key for the rows...";

struct migration {
    struct fixture fixture[2], *source, *target;
    struct keymgr_fixture_keyring kr;
    uint8_t request[MIGRATION_REQUEST], front[LIMIT_BACKUP_FRONT], end[BACKUP_END];
    size_t front_size;
};

static void ask_request(struct fixture *c, uint8_t out[MIGRATION_REQUEST])
{
    const struct bytes label = bytes_of_text("there");
    struct fixture_reply r;
    fixture_ask(c, CORE_MIGRATION_REQUEST, 0, 0, &label, 1, &r);
    cr_assert_eq(r.error, ERR_OK, "%s", err_name(r.error));
    cr_assert_eq(r.section[0].size, MIGRATION_REQUEST);
    memcpy(out, r.section[0].data, MIGRATION_REQUEST);
}

static uint64_t login_co(struct fixture *c)
{
    uint64_t co = 0;
    cr_assert_eq(fixture_login_core(c, 4, FIXTURE_CO, &co), ERR_OK);
    return co;
}

/* Seals the keyring for `request`. The CO's proof covers `confirmed`, which may differ from it. */
static enum err seal_as(struct migration *h,
                        uint64_t handle,
                        struct bytes request,
                        struct bytes confirmed)
{
    uint8_t proof[MIGRATION_PROOF];
    struct fixture_reply r;
    cr_assert_eq(migration_proof(fixture_ts, confirmed, proof), ERR_OK);
    const struct bytes s[] = { request, bytes_of(proof, sizeof proof),
                               bytes_of(h->kr.record, h->kr.size), bytes_of(rows_key, 32),
                               bytes_of_text("here") };
    fixture_ask(h->source, CORE_MIGRATION_SEAL, handle, 77, s, 5, &r);
    if (r.error == ERR_OK) {
        memcpy(h->front, r.section[0].data, r.section[0].size);
        h->front_size = r.section[0].size;
    }
    return r.error;
}

static enum err seal(struct migration *h)
{
    const struct bytes request = bytes_of(h->request, MIGRATION_REQUEST);
    return seal_as(h, login_co(h->source), request, request);
}

/* Signs the trailer of a migration file that has no rows. */
static void sign(struct migration *h)
{
    struct backup_head head;
    struct fixture_reply r;
    cr_assert_eq(backup_head_parse(bytes_of(h->front, h->front_size), &head), ERR_OK);
    cr_expect(head.migration && head.index == 77);
    memset(h->end, 0, sizeof h->end);
    const struct bytes s[] = { bytes_of(head.backup_id, 16), bytes_of(h->end, BACKUP_END_FIELDS) };
    fixture_ask(h->source, CORE_BACKUP_SIGN, 0, 0, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
    memcpy(h->end + BACKUP_END_FIELDS, r.section[0].data, r.section[0].size);
}

static void begin(struct migration *h)
{
    h->source = &h->fixture[0];
    h->target = &h->fixture[1];
    fixture_must_found(h->source);
    fixture_must_found(h->target);
    fixture_must_keyring(h->source, KEYMGR_IDENTITY_SINGLE, "first-password", &h->kr);
    cr_assert_eq(fixture_password(h->source, &h->kr, 6, "first-password", PIN, KEYMGR_EMPTY),
                 ERR_OK);
    fixture_must_policy(h->source, &h->kr, POLICY_PRIVATE_CLONING, 1);
    fixture_must_policy(h->source, &h->kr, POLICY_SECRET_CLONING, 1);
    ask_request(h->target, h->request);
}

static void finish(struct migration *h)
{
    fixture_drop(&h->fixture[0]);
    fixture_drop(&h->fixture[1]);
}
#define MIGRATION_SCOPED __attribute__((cleanup(finish))) struct migration

static enum err open_at(struct fixture *c, const struct migration *h, uint64_t *run)
{
    uint8_t proof[MIGRATION_PROOF];
    struct fixture_reply r;
    cr_assert_eq(migration_proof(fixture_ts, bytes_of(h->end, BACKUP_END), proof), ERR_OK);
    const struct bytes s[] = { bytes_of(h->front, h->front_size), bytes_of(h->end, BACKUP_END),
                               bytes_of(proof, sizeof proof) };
    fixture_ask(c, CORE_MIGRATION_OPEN, login_co(c), 0, s, 3, &r);
    if (r.error == ERR_OK) {
        cr_expect(bytes_equal(r.section[0], bytes_of(rows_key, 32)));
        *run = r.number;
    }
    return r.error;
}

static enum err take(struct fixture *c, uint64_t run, struct keymgr_fixture_keyring *out)
{
    struct fixture_reply r;
    fixture_ask(c, CORE_MIGRATION_TAKE, 0, run, NULL, 0, &r);
    if (r.error == ERR_OK) {
        memcpy(out->record, r.section[0].data, r.section[0].size);
        out->size = r.section[0].size;
    }
    return r.error;
}

static void move(struct migration *h, struct keymgr_fixture_keyring *out)
{
    uint64_t run = 0;
    cr_assert_eq(seal(h), ERR_OK);
    sign(h);
    cr_assert_eq(open_at(h->target, h, &run), ERR_OK);
    memcpy(out->id, h->kr.id, 16);
    cr_assert_eq(take(h->target, run, out), ERR_OK);
}

/* Fetches a session's keys as a worker does. Returns the size of `previous`, which receives the
 * keys derived from earlier SMKs. */
static size_t ask_keys(struct fixture *c,
                       uint64_t handle,
                       struct keymgr_keys *keys,
                       uint8_t previous[4 * KEYMGR_PREVIOUS_KEYS])
{
    static uint8_t scratch[LIMIT_KEYMGR_FRAME];
    const struct core_request q = { .command = CORE_KEYS, .handle = handle };
    struct core_reply r = { 0 };
    cr_assert_eq(fixture_link(c, &q, true, scratch, sizeof scratch, &r), ERR_OK);
    cr_assert_eq(r.error, ERR_OK);
    cr_assert_eq(keymgr_keys_decode(r.section[0], keys), ERR_OK);
    cr_assert_leq(r.section[1].size, 4 * KEYMGR_PREVIOUS_KEYS);
    if (r.section[1].size > 0) {
        memcpy(previous, r.section[1].data, r.section[1].size);
    }
    return r.section[1].size;
}

Test(keymgr_migration, the_same_password_opens_the_same_keys_in_the_target_cluster)
{
    MIGRATION_SCOPED h = { .front_size = 0 };
    struct keymgr_fixture_keyring moved;
    struct keymgr_keys before, after;
    struct blob_record_header old, new;
    uint8_t previous[4 * KEYMGR_PREVIOUS_KEYS];
    uint64_t handle = 0;
    begin(&h);
    cr_assert_eq(fixture_handle(h.source, &h.kr, 6, PIN, &handle), ERR_OK);
    cr_expect_eq(ask_keys(h.source, handle, &before, previous), 0u);
    move(&h, &moved);
    cr_assert_eq(blob_record_parse(bytes_of(h.kr.record, h.kr.size), BLOB_RECORD, &old), ERR_OK);
    cr_assert_eq(blob_record_parse(bytes_of(moved.record, moved.size), BLOB_RECORD, &new), ERR_OK);
    cr_expect(new.version >= h.target->wall_s &&new.epoch >= h.target->wall_s &&new.version >
              old.version);
    cr_expect_eq(fixture_handle(h.target, &moved, 6, "another-password", &handle),
                 ERR_PIN_INCORRECT);
    cr_assert_eq(fixture_handle(h.target, &moved, 6, PIN, &handle), ERR_OK);
    cr_assert_eq(ask_keys(h.target, handle, &after, previous), KEYMGR_PREVIOUS_KEYS);
    cr_expect_arr_eq(after.kk_id, before.kk_id, 16);
    cr_expect_arr_neq(after.bk, before.bk, 32);
    cr_expect_arr_eq(previous, before.smk_id, 16);
    cr_expect_arr_eq(previous + 24, before.pub, 32);
    cr_expect_arr_eq(previous + 56, before.bk, 32, "what lies under the old SMK opens");
}

Test(keymgr_migration, a_migration_file_imports_only_once_even_after_a_restart)
{
    MIGRATION_SCOPED h = { .front_size = 0 };
    struct keymgr_fixture_keyring moved;
    uint64_t run = 0;
    begin(&h);
    cr_assert_eq(seal(&h), ERR_OK);
    sign(&h);
    cr_assert_eq(open_at(h.target, &h, &run), ERR_OK);
    cr_assert_eq(open_at(h.target, &h, &run), ERR_OK, "opening does not consume the file");
    cr_expect_eq(take(h.target, run + 1, &moved), ERR_NOTFOUND);
    cr_expect_eq(take(h.target, run, &moved), ERR_OK);
    cr_expect_eq(take(h.target, run, &moved), ERR_NOTFOUND);
    cr_expect_eq(open_at(h.target, &h, &run), ERR_EXISTS);
    cr_assert_eq(fixture_restart(h.target), ERR_OK);
    uint64_t co = 0;
    cr_assert_eq(fixture_login_core(h.target, 4, FIXTURE_CO, &co), ERR_OK);
    cr_expect_eq(open_at(h.target, &h, &run), ERR_EXISTS);
}

Test(keymgr_migration, a_file_opens_only_unmodified_unexpired_and_at_the_requesting_core)
{
    MIGRATION_SCOPED h = { .front_size = 0 };
    uint64_t run = 0;
    begin(&h);
    cr_assert_eq(seal(&h), ERR_OK);
    sign(&h);
    cr_expect_eq(open_at(h.source, &h, &run), ERR_WRONG_KEY);
    for (size_t i = 0; i < h.front_size; i += i < 200 || i + 80 > h.front_size ? 1 : 37) {
        h.front[i] ^= 0x40;
        cr_expect_neq(open_at(h.target, &h, &run), ERR_OK, "byte %zu", i);
        h.front[i] ^= 0x40;
    }
    const size_t size = h.front_size;
    for (h.front_size = 0; h.front_size < size; h.front_size += 61) {
        cr_expect_neq(open_at(h.target, &h, &run), ERR_OK, "%zu bytes", h.front_size);
    }
    h.front_size = size;
    h.end[3] ^= 1;
    cr_expect_eq(open_at(h.target, &h, &run), ERR_BAD_TAG);
    h.end[3] ^= 1;
    h.target->wall_s += WEEK - 60;
    cr_expect_eq(open_at(h.target, &h, &run), ERR_OK);
    h.target->wall_s += 60;
    cr_expect_eq(open_at(h.target, &h, &run), ERR_TICKET_EXPIRED);
}

Test(keymgr_migration, export_needs_an_intact_current_foreign_request_confirmed_by_the_co)
{
    MIGRATION_SCOPED h = { .front_size = 0 };
    uint8_t other[MIGRATION_REQUEST];
    const struct bytes request = bytes_of(h.request, MIGRATION_REQUEST),
                       own = bytes_of(other, MIGRATION_REQUEST);
    begin(&h);
    ask_request(h.source, other);
    cr_expect_eq(seal_as(&h, login_co(h.source), own, own), ERR_EXISTS);
    cr_expect_eq(seal_as(&h, login_co(h.source), request, own), ERR_REFUSED,
                 "the daemon put another one in its place");
    uint64_t po = 0;
    cr_assert_eq(fixture_login_core(h.source, 3, FIXTURE_PO, &po), ERR_OK);
    cr_expect_eq(seal_as(&h, po, request, request), ERR_ROLE);
    cr_expect_eq(seal_as(&h, 0, request, request), ERR_LOGIN_REQUIRED);
    for (size_t i = 0; i < MIGRATION_REQUEST; i++) {
        h.request[i] ^= 1;
        cr_expect_neq(seal(&h), ERR_OK, "byte %zu", i);
        h.request[i] ^= 1;
    }
    cr_expect_eq(
        seal_as(&h, login_co(h.source), bytes_of(h.request, 100), bytes_of(h.request, 100)),
        ERR_MALFORMED);
    h.target->wall_s += KEYMGR_CLOCK_BACK_S + 60;
    ask_request(h.target, h.request);
    cr_expect_eq(seal(&h), ERR_CLOCK);
    h.source->wall_s += KEYMGR_CLOCK_BACK_S + 60;
    cr_expect_eq(seal(&h), ERR_OK);
    h.source->wall_s += WEEK;
    cr_expect_eq(seal(&h), ERR_TICKET_EXPIRED);
}

Test(keymgr_migration, export_requires_both_cloning_policies)
{
    static const unsigned numbers[] = { POLICY_PRIVATE_CLONING, POLICY_SECRET_CLONING };
    MIGRATION_SCOPED h = { .front_size = 0 };
    begin(&h);
    for (unsigned i = 0; i < 2; i++) {
        fixture_must_policy(h.source, &h.kr, numbers[i], 0);
        cr_expect_eq(seal(&h), ERR_POLICY);
        fixture_must_policy(h.source, &h.kr, numbers[i], 1);
        cr_expect_eq(seal(&h), ERR_OK);
    }
}

/* After the round trip, the first blob key is current again, and the second remains available. */
Test(keymgr_migration, a_keyring_can_migrate_back_to_its_original_cluster)
{
    MIGRATION_SCOPED h = { .front_size = 0 };
    struct keymgr_fixture_keyring moved, back;
    struct keymgr_keys first, there, again;
    uint8_t previous[4 * KEYMGR_PREVIOUS_KEYS];
    uint64_t handle = 0;
    begin(&h);
    cr_assert_eq(fixture_handle(h.source, &h.kr, 6, PIN, &handle), ERR_OK);
    (void)ask_keys(h.source, handle, &first, previous);
    move(&h, &moved);
    cr_assert_eq(fixture_handle(h.target, &moved, 6, PIN, &handle), ERR_OK);
    (void)ask_keys(h.target, handle, &there, previous);
    h.source = &h.fixture[1];
    h.target = &h.fixture[0];
    h.kr = moved;
    ask_request(h.target, h.request);
    h.source->wall_s += 10;
    h.target->wall_s += 10;
    move(&h, &back);
    cr_assert_eq(fixture_handle(h.target, &back, 6, PIN, &handle), ERR_OK);
    cr_assert_eq(ask_keys(h.target, handle, &again, previous), KEYMGR_PREVIOUS_KEYS);
    cr_expect_arr_eq(again.bk, first.bk, 32);
    cr_expect_arr_eq(previous + 56, there.bk, 32);
}

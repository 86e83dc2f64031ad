/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the core's part of backups: splitting the recovery key into shares, sealing to that key,
 * and restoring into a core that was never in the cluster. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/backup/backup.h"
#include "proto/backup/share.h"
#include "sks/recovery.h"
#include "tests/lib/classical_envelope.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_recovery, .timeout = 120);

#define NEEDED 2u
#define HOLDERS 3u
static const uint8_t rows_key[32] = "the daemon's key for the rows...", own_spki[32] = { 5 };

/* Everything needed to restore a lost cluster: a backup and the recovery key's shares. */
struct saved {
    uint8_t share_manifest[LIMIT_BACKUP_SHARE_MANIFEST], front[LIMIT_BACKUP_FRONT], end[BACKUP_END];
    size_t share_manifest_size, front_size;
    uint8_t share[HOLDERS][BACKUP_SHARE_SENT];
};

static void make_key(struct fixture *c, struct saved *b)
{
    static const uint8_t holders[HOLDERS][LIMIT_LABEL] = { "alice", "bob", "carol" };
    const struct bytes s[] = { bytes_of(c->membership, c->membership_size),
                               bytes_of(holders, sizeof holders) };
    struct fixture_reply r;
    uint64_t po = 0;
    static const uint8_t no_id[ID_SIZE];
    cr_assert_eq(fixture_login_core(c, 3, FIXTURE_PO, &po), ERR_OK);
    fixture_ask(c, CORE_RECOVERY_KEY, po, NEEDED, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK, "%s", err_name(r.error));
    memcpy(c->membership, r.section[0].data, r.section[0].size);
    c->membership_size = r.section[0].size;
    memcpy(b->share_manifest, r.section[1].data, r.section[1].size);
    b->share_manifest_size = r.section[1].size;
    cr_assert_eq(r.section[2].size, sizeof b->share + ENVELOPE_REVEAL_OVERHEAD);
    cr_assert_eq(envelope_reveal_open(r.section[2], fixture_ts, no_id, b->share[0]), ERR_OK);
    cr_assert_eq(fixture_membership_seen(c, c), ERR_OK);
}

static enum err begin(struct fixture *c, struct saved *b)
{
    const struct bytes s[] = { bytes_of(c->membership, c->membership_size),
                               bytes_of(c->record, c->record_size),
                               bytes_of(b->share_manifest, b->share_manifest_size),
                               bytes_of(rows_key, 32), bytes_of_text("cluster") };
    struct fixture_reply r;
    fixture_ask(c, CORE_BACKUP_BEGIN, 0, 77, s, 5, &r);
    if (r.error == ERR_OK) {
        memcpy(b->front, r.section[0].data, r.section[0].size);
        b->front_size = r.section[0].size;
    }
    return r.error;
}

/* Creates and signs a backup that has no rows. */
static void make_backup(struct fixture *c, struct saved *b)
{
    struct backup_head head;
    struct fixture_reply r;
    cr_assert_eq(begin(c, b), ERR_OK);
    cr_assert_eq(backup_head_parse(bytes_of(b->front, b->front_size), &head), ERR_OK);
    cr_expect_eq(head.index, 77u);
    memset(b->end, 0, sizeof b->end);
    const struct bytes s[] = { bytes_of(head.backup_id, 16), bytes_of(b->end, BACKUP_END_FIELDS) };
    fixture_ask(c, CORE_BACKUP_SIGN, 0, 0, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
    memcpy(b->end + BACKUP_END_FIELDS, r.section[0].data, r.section[0].size);
}

static void found(struct fixture *c, struct saved *b)
{
    fixture_must_found(c);
    make_key(c, b);
    make_backup(c, b);
}

/* -- restore -- */

static void seal_shares(struct fixture *c, struct bytes shares, struct fixture_envelope *out)
{
    struct envelope_context context = { .role = 0 };
    struct envelope_pin pin = { .command = ENVELOPE_SET, .new_pin_size = (uint8_t)shares.size };
    uint8_t bound[ENVELOPE_PIN_CONTEXT];
    fixture_challenge(c, out->challenge);
    fixture_status(c);
    memcpy(pin.new_pin, shares.data, shares.size);
    memcpy(pin.ts, fixture_ts, sizeof pin.ts);
    memcpy(context.cluster_id, c->status.cluster_id, 16);
    memcpy(context.challenge, out->challenge, 16);
    memcpy(context.kr_id, c->status.core_id, 16);
    envelope_pin_context(&context, bound);
    cr_assert_eq(envelope_pin_seal(c->status.ak_pub, bound, &pin, out->envelope), ERR_OK);
}

static void ask_open(struct fixture *c,
                     const struct saved *b,
                     unsigned first,
                     uint64_t number,
                     struct fixture_reply *r)
{
    struct fixture_envelope e;
    uint64_t so = 0;
    cr_assert_eq(fixture_login_core(c, 1, FIXTURE_SO, &so), ERR_OK);
    seal_shares(c, bytes_of(b->share[first], (size_t)NEEDED * BACKUP_SHARE_SENT), &e);
    const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593),
                               bytes_of(b->front, b->front_size), bytes_of(b->end, BACKUP_END),
                               bytes_of(own_spki, 32) };
    fixture_ask(c, CORE_RESTORE_OPEN, so, number, s, 5, r);
}

static void fresh_core(struct fixture *c)
{
    fixture_init(c);
    fixture_must_initialise(c);
}

static enum err try_open(struct fixture *c, const struct saved *b)
{
    struct fixture_reply r;
    ask_open(c, b, 0, 0, &r);
    return r.error;
}

Test(keymgr_recovery, two_of_three_shares_and_a_backup_restore_the_cluster_on_a_new_core)
{
    struct fixture old, c;
    struct saved b;
    struct keymgr_fixture_keyring demo;
    struct fixture_reply r;
    uint64_t handle = 0;
    found(&old, &b);
    fixture_must_keyring(&old, KEYMGR_IDENTITY_SINGLE, "a-password", &demo);
    fresh_core(&c);
    ask_open(&c, &b, 1, 0, &r);
    cr_assert_eq(r.error, ERR_OK, "%s", err_name(r.error));
    cr_expect_arr_eq(r.section[0].data, rows_key, 32);
    memcpy(c.membership, r.section[2].data, r.section[2].size);
    c.membership_size = r.section[2].size;
    memcpy(c.record, r.section[3].data, r.section[3].size);
    c.record_size = r.section[3].size;
    fixture_status(&c);
    cr_expect_eq(c.status.state, CORE_INITIALISED, "opening changes nothing");
    const uint64_t run = r.number;
    fixture_ask(&c, CORE_RESTORE, 0, run + 1, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_NOTFOUND);
    fixture_ask(&c, CORE_RESTORE, 0, run, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    fixture_status(&c);
    cr_expect_eq(c.status.state, CORE_AUTHORIZED);
    cr_expect_eq(fixture_login_core(&c, 3, FIXTURE_PO, &handle), ERR_OK);
    cr_expect_eq(fixture_login_core(&c, 4, FIXTURE_CO, &handle), ERR_OK);
    uint8_t ticket[264];
    cr_expect_eq(fixture_login(&c, &demo, 6, "a-password", ticket), ERR_PIN_MUST_CHANGE,
                 "its keyrings know their passwords");
    cr_expect_eq(try_open(&c, &b), ERR_WRONG_STATE, "a core that is in a cluster keeps it");
    fixture_drop(&c);
    fixture_drop(&old);
}

Test(keymgr_recovery, a_wrong_share_is_named_and_nothing_changes)
{
    struct fixture old, c;
    struct saved b;
    struct fixture_reply r;
    found(&old, &b);
    fresh_core(&c);
    b.share[1][7] ^= 1;
    ask_open(&c, &b, 0, 0, &r);
    cr_expect_eq(r.error, ERR_PIN_INCORRECT);
    cr_expect_eq(r.number, 2u, "bob's");
    b.share[1][7] ^= 1;
    memcpy(b.share[1], b.share[0], BACKUP_SHARE_SENT);
    cr_expect_neq(try_open(&c, &b), ERR_OK, "one share twice");
    fixture_status(&c);
    cr_expect_eq(c.status.state, CORE_INITIALISED);
    fixture_drop(&c);
    fixture_drop(&old);
}

Test(keymgr_recovery, a_backup_with_a_modified_header_or_trailer_is_refused)
{
    struct fixture old, c;
    struct saved b;
    found(&old, &b);
    fresh_core(&c);
    for (size_t i = 0; i < b.front_size; i += 37) {
        b.front[i] ^= 1;
        cr_expect_neq(try_open(&c, &b), ERR_OK, "byte %zu", i);
        b.front[i] ^= 1;
    }
    b.end[20] ^= 1;
    cr_expect_neq(try_open(&c, &b), ERR_OK, "another end");
    b.end[20] ^= 1;
    cr_expect_eq(try_open(&c, &b), ERR_OK);
    fixture_drop(&c);
    fixture_drop(&old);
}

/* A compromised daemon must not be able to choose the key that backups are sealed to. */
Test(keymgr_recovery, backups_are_sealed_only_to_the_current_recovery_key)
{
    struct fixture c;
    struct saved first = { .share_manifest_size = 0 }, second;
    uint8_t older[LIMIT_MEMBERSHIP];
    fixture_must_found(&c);
    cr_expect_neq(begin(&c, &first), ERR_OK, "there is none");
    make_key(&c, &first);
    const size_t older_size = c.membership_size;
    memcpy(older, c.membership, older_size);
    make_key(&c, &second);
    cr_expect_eq(begin(&c, &first), ERR_REFUSED, "the previous key's share manifest");
    cr_expect_eq(begin(&c, &second), ERR_OK);
    memcpy(c.membership, older, older_size);
    c.membership_size = older_size;
    cr_expect_neq(begin(&c, &first), ERR_OK, "the previous membership list");
    fixture_drop(&c);
}

/* -- resetting the PO -- */

#define NEW_PO "po-from-the-shares"
struct reset {
    struct fixture_envelope password, shares;
};

static enum err commit(struct fixture *c, const struct fixture_reply *r)
{
    TRY(r->error);
    c->record_size = r->section[0].size;
    memcpy(c->record, r->section[0].data, c->record_size);
    return fixture_record_seen(c);
}

static enum err allow_reset(struct fixture *c, uint64_t handle, bool on)
{
    const struct bytes s[] = { bytes_of(c->record, c->record_size),
                               bytes_of(c->membership, c->membership_size) };
    struct fixture_reply r;
    fixture_ask(c, CORE_PO_RESET_ALLOW, handle, on, s, 2, &r);
    return commit(c, &r);
}

static void seal_reset(struct fixture *c,
                       const struct saved *b,
                       const uint8_t *ts,
                       struct reset *out)
{
    seal_shares(c, bytes_of(b->share, (size_t)NEEDED * BACKUP_SHARE_SENT), &out->shares);
    const struct fixture_pin p = { .command = ENVELOPE_SET,
                                   .role = 3,
                                   .kr_id = c->status.cluster_id,
                                   .new_pin = NEW_PO,
                                   .ts = ts };
    fixture_seal(c, &p, &out->password);
}

/* `store` supplies the cluster record and the membership list. */
static enum err send_reset(struct fixture *c, const struct fixture *store, const struct reset *x)
{
    const struct bytes s[] = { bytes_of(store->record, store->record_size),
                               bytes_of(store->membership, store->membership_size),
                               bytes_of(NULL, 0),
                               bytes_of(x->password.challenge, 16),
                               bytes_of(x->password.envelope, 593),
                               bytes_of(x->shares.challenge, 16),
                               bytes_of(x->shares.envelope, 593) };
    struct fixture_reply r;
    fixture_ask(c, CORE_PO_RESET, 0, 0, s, 7, &r);
    return commit(c, &r);
}

Test(keymgr_recovery, shares_reset_the_po_once_and_only_to_the_password_sent_with_them)
{
    static const uint8_t other_ts[ENVELOPE_TS] = { 9 };
    struct fixture c;
    struct saved b;
    struct reset x;
    struct core_role co;
    uint64_t po = 0;
    found(&c, &b);
    cr_assert_eq(fixture_login_core(&c, 3, FIXTURE_PO, &po), ERR_OK);
    seal_reset(&c, &b, fixture_ts, &x);
    cr_expect_eq(send_reset(&c, &c, &x), ERR_POLICY);
    cr_assert_eq(allow_reset(&c, po, true), ERR_OK);
    cr_expect_eq(send_reset(&c, &c, &x), ERR_REFUSED, "the refusal spent the request");
    seal_reset(&c, &b, other_ts, &x);
    cr_expect_eq(send_reset(&c, &c, &x), ERR_REFUSED);
    seal_reset(&c, &b, fixture_ts, &x);
    cr_expect_eq(send_reset(&c, &c, &x), ERR_OK);
    cr_expect_eq(send_reset(&c, &c, &x), ERR_REFUSED);
    cr_expect_neq(allow_reset(&c, po, false), ERR_OK, "the earlier login has ended");
    cr_expect_eq(fixture_login_core(&c, 3, NEW_PO, &po), ERR_OK);
    fixture_own_role(&c, 4, &co);
    cr_expect_eq(co.flags & CORE_ROLE_RESETTABLE, 0, "the PO gains no power over the CO");
    fixture_drop(&c);
}

Test(keymgr_recovery, an_outdated_store_revives_neither_old_shares_nor_a_withdrawn_permission)
{
    struct fixture c;
    struct saved old, current;
    struct reset x;
    uint64_t po = 0;
    found(&c, &old);
    cr_assert_eq(fixture_login_core(&c, 3, FIXTURE_PO, &po), ERR_OK);
    cr_assert_eq(allow_reset(&c, po, true), ERR_OK);
    struct fixture outdated = c;
    make_key(&c, &current);
    seal_reset(&c, &old, fixture_ts, &x);
    cr_expect_eq(send_reset(&c, &outdated, &x), ERR_REFUSED);
    outdated = c;
    cr_assert_eq(allow_reset(&c, po, false), ERR_OK);
    seal_reset(&c, &current, fixture_ts, &x);
    cr_expect_eq(send_reset(&c, &outdated, &x), ERR_POLICY);
    fixture_drop(&c);
}

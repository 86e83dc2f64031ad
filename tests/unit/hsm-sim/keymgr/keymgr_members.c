/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that removed members and revoked items stay out. Each version of the membership list and
 * of a record has exactly one content, and a cluster survives any number of member replacements. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "hsm-sim/core/state/state.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_members, .timeout = 120);

#define FIRST "first-password"
#define OLD "old-password"
#define NEXT "next-password"
#define OTHER "other-password"

static const struct bytes none = { NULL, 0 };

static void must_join(struct fixture *d, struct fixture *j)
{
    fixture_init(j);
    fixture_must_initialise(j);
    fixture_must_join(d, j);
}

/* Has `d` seal the next membership list, without member `id`, into `out`. Does not commit it. */
static enum err removal_with(struct fixture *d,
                             const uint8_t id[16],
                             uint64_t number,
                             struct fixture *out)
{
    struct fixture_reply r;
    uint64_t po = 0;
    const struct bytes s[] = { bytes_of(id, 16), bytes_of(d->membership, d->membership_size) };
    cr_assert_eq(fixture_login_core(d, 3, FIXTURE_PO, &po), ERR_OK);
    fixture_ask(d, CORE_MEMBER_REMOVE, po, number, s, 2, &r);
    if (r.error == ERR_OK) {
        memcpy(out->membership, r.section[0].data, r.section[0].size);
        out->membership_size = r.section[0].size;
    }
    return r.error;
}

static enum err removal(struct fixture *d, const uint8_t id[16], struct fixture *out)
{
    return removal_with(d, id, 0, out);
}

static void must_remove(struct fixture *d, const uint8_t id[16])
{
    cr_assert_eq(removal(d, id, d), ERR_OK);
    cr_assert_eq(fixture_membership_seen(d, d), ERR_OK);
}

static enum err peer_unseal(struct fixture *d, struct fixture *j)
{
    uint8_t signed_heartbeat[128];
    fixture_signed_heartbeat(j, signed_heartbeat);
    cr_assert_eq(fixture_restart(j), ERR_OK);
    return fixture_peer_unseal(d, j, bytes_of(signed_heartbeat, 128));
}

/* -- conflicting contents for one version -- */

Test(keymgr_members, a_conflicting_membership_list_cannot_readmit_a_removed_member)
{
    struct fixture d, thief, third;
    struct fixture uncommitted = { 0 };
    uint64_t co = 0;
    fixture_must_found(&d);
    must_join(&d, &thief);
    must_join(&d, &third);
    /* The core seals two successors of the same version, but only the second is committed. */
    cr_assert_eq(removal(&d, third.status.core_id, &uncommitted), ERR_OK);
    must_remove(&d, thief.status.core_id);
    cr_expect_eq(fixture_membership_seen(&d, &uncommitted), ERR_REFUSED,
                 "the thief is active in it");
    memcpy(d.membership, uncommitted.membership, uncommitted.membership_size);
    d.membership_size = uncommitted.membership_size;
    cr_expect_eq(peer_unseal(&d, &thief), ERR_REFUSED);
    cr_assert_eq(fixture_restart(&d), ERR_OK);
    cr_assert_eq(fixture_login_core(&d, 4, FIXTURE_CO, &co), ERR_OK);
    cr_expect_eq(fixture_membership_seen(&d, &uncommitted), ERR_REFUSED, "nor after a restart");
    fixture_drop(&third);
    fixture_drop(&thief);
    fixture_drop(&d);
}

Test(keymgr_members, peer_unseal_refuses_a_conflicting_membership_list_of_the_same_version)
{
    struct fixture d, j, third;
    struct fixture uncommitted = { 0 };
    fixture_must_found(&d);
    must_join(&d, &j);
    must_join(&d, &third);
    cr_assert_eq(fixture_membership_seen(&j, &d), ERR_OK);
    struct fixture at_j = j;
    cr_assert_eq(removal(&d, third.status.core_id, &uncommitted), ERR_OK);
    cr_assert_eq(removal(&j, third.status.core_id, &at_j), ERR_OK);
    cr_expect_eq(fixture_membership_seen(&j, &at_j), ERR_OK);
    cr_expect_eq(fixture_membership_seen(&j, &uncommitted), ERR_OK,
                 "the same members, sealed by another core");
    /* Give the donor a different list with the same version. */
    struct smk_opener opener;
    struct membership other = { 0 };
    keymgr_test_opener(d.keymgr, SMK_MEMBERSHIP, &opener);
    cr_assert_eq(membership_open(bytes_of(uncommitted.membership, uncommitted.membership_size),
                                 d.status.cluster_id, &opener, &other),
                 ERR_OK);
    other.peer_unseal_window_s++;
    cr_assert_eq(membership_seal(&other, &opener, d.membership, &d.membership_size), ERR_OK);
    cr_assert_eq(fixture_membership_seen(&d, &d), ERR_OK);
    cr_expect_eq(peer_unseal(&d, &j), ERR_REFUSED);
    fixture_status(&j);
    cr_expect_eq(j.status.state, (unsigned)CORE_MEMBER);
    fixture_drop(&third);
    fixture_drop(&j);
    fixture_drop(&d);
}

static enum err show(struct fixture *c, const struct keymgr_fixture_keyring *kr)
{
    struct fixture_reply r;
    const struct bytes s[] = { bytes_of(kr->record, kr->size) };
    fixture_ask(c, CORE_RECORD_SEEN, 0, 0, s, 1, &r);
    return r.error;
}

Test(keymgr_members, a_conflicting_keyring_record_of_the_same_version_is_refused)
{
    struct fixture c;
    struct keymgr_fixture_keyring kr, uncommitted;
    uint8_t ticket[264];
    uint64_t co = 0, handle = 0;
    fixture_must_found(&c);
    fixture_must_keyring(&c, KEYMGR_IDENTITY_SINGLE, FIRST, &kr);
    cr_assert_eq(fixture_password(&c, &kr, 6, FIRST, OLD, 0), ERR_OK);
    uncommitted = kr;
    cr_assert_eq(fixture_password(&c, &uncommitted, 6, OLD, OTHER, 0), ERR_OK);
    cr_assert_eq(fixture_password(&c, &kr, 6, OLD, NEXT, 0), ERR_OK);
    cr_assert_eq(fixture_login(&c, &kr, 6, NEXT, ticket), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        uint8_t refused[264];
        const unsigned before = c.scrypts;
        cr_expect_eq(fixture_login(&c, &uncommitted, 6, OTHER, refused), ERR_REFUSED);
        cr_expect_eq(c.scrypts, before, "before anything is compared");
        cr_expect_eq(keymgr_fixture_open(&c, &uncommitted, ticket, fixture_spki, &handle),
                     ERR_REFUSED);
        cr_expect_eq(show(&c, &uncommitted), ERR_REFUSED);
        cr_expect_eq(keymgr_fixture_open(&c, &kr, ticket, fixture_spki, &handle), ERR_OK);
        cr_assert_eq(fixture_restart(&c), ERR_OK);
        cr_assert_eq(fixture_login_core(&c, 4, FIXTURE_CO, &co), ERR_OK);
    }
    fixture_drop(&c);
}

Test(keymgr_members, a_conflicting_cluster_record_of_the_same_version_is_refused)
{
    struct fixture c;
    struct fixture_reply reply;
    struct record r = { 0 };
    struct smk_opener opener;
    uint8_t other[LIMIT_RECORD];
    size_t size = 0;
    fixture_must_found(&c);
    keymgr_test_opener(c.keymgr, SMK_CLUSTER_RECORD, &opener);
    cr_assert_eq(record_open(bytes_of(c.record, c.record_size), BLOB_CLUSTER_RECORD,
                             c.status.cluster_id, &opener, &r),
                 ERR_OK);
    cr_assert_eq(record_seal(&r, &opener, other, &size), ERR_OK);
    const struct bytes s[] = { bytes_of(other, size) };
    fixture_ask(&c, CORE_CLUSTER_RECORD_SEEN, 0, 0, s, 1, &reply);
    cr_expect_eq(reply.error, ERR_OK, "the same content, resealed");
    record_row_find(&r, RECORD_PO)->salt[0] ^= 1;
    cr_assert_eq(record_seal(&r, &opener, other, &size), ERR_OK);
    fixture_ask(&c, CORE_CLUSTER_RECORD_SEEN, 0, 0, s, 1, &reply);
    cr_expect_eq(reply.error, ERR_REFUSED);
    fixture_drop(&c);
}

/* -- removal for cause -- */

/* Runs a peer unseal without restarting `j`. This is how an authorized core fetches newer keys. */
static enum err peer_unseal_running(struct fixture *d, struct fixture *j)
{
    uint8_t signed_heartbeat[128];
    fixture_signed_heartbeat(j, signed_heartbeat);
    return fixture_peer_unseal(d, j, bytes_of(signed_heartbeat, 128));
}

Test(keymgr_members, an_uncommitted_second_removal_does_not_cancel_the_login_key_renewal)
{
    struct fixture d, first, second;
    struct fixture uncommitted = { 0 };
    fixture_must_found(&d);
    must_join(&d, &first);
    must_join(&d, &second);
    const uint64_t version = d.status.lk_version;
    cr_assert_eq(removal_with(&d, first.status.core_id, KEYMGR_RENEW, &d), ERR_OK);
    /* The first removal is committed below. The second is sealed before that, and never is. */
    cr_assert_eq(removal_with(&d, second.status.core_id, KEYMGR_RENEW, &uncommitted), ERR_OK);
    cr_assert_eq(fixture_membership_seen(&d, &d), ERR_OK);
    fixture_status(&d);
    cr_expect_gt(d.status.lk_version, version);
    fixture_drop(&second);
    fixture_drop(&first);
    fixture_drop(&d);
}

Test(keymgr_members, login_key_versions_follow_the_membership_list_and_not_the_clock)
{
    struct fixture d, first, second;
    fixture_must_found(&d);
    cr_expect_eq(d.status.lk_version, 1);
    must_join(&d, &first);
    must_join(&d, &second);
    cr_assert_eq(removal_with(&d, first.status.core_id, KEYMGR_RENEW, &d), ERR_OK);
    cr_assert_eq(fixture_membership_seen(&d, &d), ERR_OK);
    fixture_status(&d);
    const uint64_t version = d.status.lk_version;
    cr_expect_eq(version / LIMIT_MEMBERSHIP_ROWS, d.status.membership_version);
    cr_assert_eq(removal_with(&d, second.status.core_id, KEYMGR_RENEW, &d), ERR_OK);
    cr_assert_eq(fixture_membership_seen(&d, &d), ERR_OK);
    fixture_status(&d);
    cr_expect_eq(d.status.lk_version / LIMIT_MEMBERSHIP_ROWS, version / LIMIT_MEMBERSHIP_ROWS + 1);
    fixture_drop(&second);
    fixture_drop(&first);
    fixture_drop(&d);
}

Test(keymgr_members, removal_for_cause_renews_the_login_key_for_remaining_members_only)
{
    struct fixture d, j, thief;
    struct keymgr_fixture_keyring kr;
    uint8_t before[264], after[264];
    uint64_t handle = 0, co = 0;
    fixture_must_found(&d);
    must_join(&d, &j);
    must_join(&d, &thief);
    cr_assert_eq(fixture_membership_seen(&j, &d), ERR_OK);
    fixture_must_keyring(&d, KEYMGR_IDENTITY_SINGLE, FIRST, &kr);
    cr_assert_eq(fixture_password(&d, &kr, 6, FIRST, OLD, 0), ERR_OK);
    cr_assert_eq(fixture_login(&j, &kr, 6, OLD, before), ERR_OK);
    const uint64_t version = d.status.lk_version;
    cr_assert_eq(removal_with(&d, thief.status.core_id, KEYMGR_RENEW, &d), ERR_OK);
    fixture_status(&d);
    cr_expect_eq(d.status.lk_version, version,
                 "not before the removal holds: it would get them, too");
    cr_assert_eq(fixture_restart(&d), ERR_OK);
    cr_assert_eq(fixture_login_core(&d, 4, FIXTURE_CO, &co), ERR_OK);
    cr_assert_eq(fixture_membership_seen(&d, &d), ERR_OK);
    fixture_status(&d);
    cr_expect_gt(d.status.lk_version, version, "also where the core was stopped in between");
    cr_expect_eq(keymgr_fixture_open(&d, &kr, before, fixture_spki, &handle), ERR_TICKET_EXPIRED);
    cr_assert_eq(fixture_membership_seen(&j, &d), ERR_OK);
    cr_assert_eq(peer_unseal_running(&d, &j), ERR_OK);
    fixture_status(&j);
    cr_expect_eq(j.status.lk_version, d.status.lk_version);
    cr_assert_eq(fixture_login(&j, &kr, 6, OLD, after), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&d, &kr, after, fixture_spki, &handle), ERR_OK,
                 "one key in all cores again");
    cr_expect_eq(peer_unseal_running(&d, &thief), ERR_REFUSED);
    cr_expect_eq(peer_unseal_running(&thief, &j), ERR_REFUSED,
                 "nor does anybody take its old ones");
    fixture_drop(&thief);
    fixture_drop(&j);
    fixture_drop(&d);
}

static enum err send_login(struct fixture *c,
                           const struct keymgr_fixture_keyring *kr,
                           const struct fixture_envelope *e)
{
    struct fixture_reply r;
    uint8_t start[8];
    put_u64(start, c->boot_ms - 10);
    const struct bytes s[] = { bytes_of(e->challenge, 16),     bytes_of(e->envelope, 593),
                               bytes_of(kr->record, kr->size), bytes_of(fixture_spki, 32),
                               bytes_of(kr->id, 16),           bytes_of(start, 8) };
    fixture_ask(c, CORE_LOGIN, 0, 6, s, 6, &r);
    return r.error;
}

Test(keymgr_members, a_login_that_crosses_a_removal_for_cause_can_be_retried_at_every_core)
{
    struct fixture core[2], thief;
    struct keymgr_fixture_keyring kr;
    struct fixture_envelope early[2];
    uint8_t ticket[264];
    fixture_must_found(&core[0]);
    must_join(&core[0], &core[1]);
    must_join(&core[0], &thief);
    fixture_must_keyring(&core[0], KEYMGR_IDENTITY_SINGLE, FIRST, &kr);
    cr_assert_eq(fixture_password(&core[0], &kr, 6, FIRST, OLD, 0), ERR_OK);
    const struct fixture_pin pin = { true, ENVELOPE_ENTER, 6,         kr.id, fixture_spki,
                                     OLD,  NULL,           fixture_ts };
    cr_assert_eq(removal_with(&core[0], thief.status.core_id, KEYMGR_RENEW, &core[0]), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        fixture_seal(&core[i], &pin, &early[i]);
        cr_assert_eq(fixture_membership_seen(&core[i], &core[0]), ERR_OK);
    }
    cr_assert_eq(peer_unseal_running(&core[0], &core[1]), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        cr_expect_eq(send_login(&core[i], &kr, &early[i]), ERR_LAGGING, "core %u", i);
        cr_expect_eq(fixture_login(&core[i], &kr, 6, OLD, ticket), ERR_OK);
        fixture_drop(&core[i]);
    }
    fixture_drop(&thief);
}

/* -- many member replacements -- */

#define REPLACEMENTS 100u

static enum err ask_to_join(struct fixture *d, struct fixture *j)
{
    struct fixture_invite v;
    struct fixture_run r;
    fixture_must_invite(d, 60, &v);
    const enum err e = fixture_join_begin(d, j, &v, FIXTURE_DOMAIN, &r);
    return e != ERR_OK ? e : fixture_m1(d, CLONE_JOIN, &v, none, &r);
}

Test(keymgr_members, after_100_member_replacements_no_removed_member_can_rejoin)
{
    static struct fixture gone[REPLACEMENTS];
    struct fixture d, away;
    fixture_must_found(&d);
    keymgr_test_policy(d.keymgr, POLICY_HSM_AUDIT_FULL, 0); /* the audit log is not drained */
    must_join(&d, &away);
    must_remove(&d, away.status.core_id); /* `away` is not told of its removal */
    for (unsigned i = 0; i < REPLACEMENTS; i++) {
        must_join(&d, &gone[i]);
        must_remove(&d, gone[i].status.core_id);
        cr_assert_eq(fixture_membership_seen(&gone[i], &d), ERR_OK);
    }
    for (unsigned i = 0; i < REPLACEMENTS; i++) {
        cr_expect_eq(ask_to_join(&d, &gone[i]), ERR_REFUSED, "member %u", i);
        fixture_drop(&gone[i]);
    }
    cr_expect_eq(peer_unseal(&d, &away), ERR_REFUSED);
    fixture_drop(&away);
    fixture_drop(&d);
}

Test(keymgr_members, a_removed_member_erases_its_keys_even_after_its_row_was_dropped)
{
    struct fixture d, away, j;
    fixture_must_found(&d);
    must_join(&d, &away);
    must_remove(&d, away.status.core_id);
    for (unsigned i = 0; i < 40; i++) {
        must_join(&d, &j);
        must_remove(&d, j.status.core_id);
        fixture_drop(&j);
    }
    cr_assert_eq(fixture_membership_seen(&away, &d), ERR_OK);
    fixture_status(&away);
    cr_expect_eq(away.status.state, (unsigned)CORE_INITIALISED);
    fixture_drop(&away);
    fixture_drop(&d);
}

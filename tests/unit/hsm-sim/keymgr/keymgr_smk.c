/* SPDX-License-Identifier: Apache-2.0 */
/* Tests SMK backups: what a core exports to a Backup HSM, and restoring it into a core that lost
 * the SMK. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/backup/smk.h"
#include "sks/smk/box.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_smk, .timeout = 120);

static const uint8_t own_spki[32] = { 5 };

/* Creates an SMK backup, and commits the resulting membership list as the cluster would. */
static enum err backup(struct fixture *c, const char *label, uint8_t file[SMK_BACKUP])
{
    struct fixture_reply r;
    uint64_t po = 0;
    const struct bytes s[] = { bytes_of(c->membership, c->membership_size),
                               bytes_of(c->record, c->record_size), bytes_of_text("cluster"),
                               bytes_of_text(label) };
    cr_assert_eq(fixture_login_core(c, 3, FIXTURE_PO, &po), ERR_OK);
    fixture_ask(c, CORE_SMK_BACKUP, po, 0, s, 4, &r);
    if (r.error == ERR_OK) {
        memcpy(c->membership, r.section[0].data, r.section[0].size);
        c->membership_size = r.section[0].size;
        cr_assert_eq(r.section[1].size, SMK_BACKUP);
        memcpy(file, r.section[1].data, SMK_BACKUP);
        cr_assert_eq(fixture_membership_seen(c, c), ERR_OK);
    }
    return r.error;
}

/* The backup file and the secrets that an operator supplies to restore an SMK. */
struct restore_input {
    const uint8_t *file;
    size_t size;
    const char *domain, *co;
};

static void ask_open(struct fixture *c,
                     const struct fixture *old,
                     const struct restore_input *b,
                     struct fixture_reply *r)
{
    struct fixture_envelope domain, co;
    uint64_t so = 0;
    cr_assert_eq(fixture_login_core(c, 1, FIXTURE_SO, &so), ERR_OK);
    fixture_status(c);
    const struct fixture_pin secret = {
        .command = ENVELOPE_SET, .kr_id = c->status.core_id, .new_pin = b->domain, .ts = fixture_ts
    };
    const struct fixture_pin officer = { .command = ENVELOPE_LOGIN, .role = 4, .pin = b->co };
    fixture_seal(c, &secret, &domain);
    fixture_seal(c, &officer, &co);
    const struct bytes s[] = { bytes_of(domain.challenge, 16),
                               bytes_of(domain.envelope, 593),
                               bytes_of(co.challenge, 16),
                               bytes_of(co.envelope, 593),
                               bytes_of(b->file, b->size),
                               bytes_of(own_spki, 32),
                               bytes_of(old->membership, old->membership_size),
                               bytes_of(old->record, old->record_size) };
    fixture_ask(c, CORE_SMK_OPEN, so, 0, s, 8, r);
}

static enum err open_it(struct fixture *c, const struct fixture *old, const uint8_t *file)
{
    struct fixture_reply r;
    const struct restore_input b = { file, SMK_BACKUP, FIXTURE_DOMAIN, FIXTURE_CO };
    ask_open(c, old, &b, &r);
    return r.error;
}

static void fresh_core(struct fixture *c)
{
    fixture_init(c);
    fixture_must_initialise(c);
}

Test(keymgr_smk, a_new_core_restores_the_smk_and_takes_over_the_cluster_data)
{
    struct fixture old, c;
    struct keymgr_fixture_keyring demo;
    struct fixture_reply r;
    uint8_t file[SMK_BACKUP], ticket[264];
    uint64_t handle = 0;
    struct smk_backup header;
    fixture_must_found(&old);
    fixture_must_keyring(&old, KEYMGR_IDENTITY_SINGLE, "a-password", &demo);
    cr_assert_eq(backup(&old, "safe", file), ERR_OK);
    cr_assert_eq(smk_backup_read(bytes_of(file, sizeof file), &header), ERR_OK);
    cr_expect_str_eq(header.label, "safe");
    cr_expect_str_eq(header.cluster, "cluster");
    fresh_core(&c);
    const struct restore_input b = { file, sizeof file, FIXTURE_DOMAIN, FIXTURE_CO };
    ask_open(&c, &old, &b, &r);
    cr_assert_eq(r.error, ERR_OK, "%s", err_name(r.error));
    fixture_status(&c);
    cr_expect_eq(c.status.state, CORE_INITIALISED, "opening changes nothing");
    memcpy(c.membership, r.section[0].data, r.section[0].size);
    c.membership_size = r.section[0].size;
    fixture_ask(&c, CORE_RESTORE, 0, r.number, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    fixture_status(&c);
    cr_expect_eq(c.status.state, CORE_AUTHORIZED);
    memcpy(c.record, old.record, old.record_size);
    c.record_size = old.record_size;
    cr_expect_eq(fixture_login_core(&c, 3, FIXTURE_PO, &handle), ERR_OK);
    cr_expect_eq(fixture_login(&c, &demo, 6, "a-password", ticket), ERR_PIN_MUST_CHANGE,
                 "its keyrings know their passwords");
    cr_expect_eq(fixture_membership_seen(&old, &c), ERR_OK);
    fixture_status(&old);
    cr_expect_eq(old.status.state, CORE_INITIALISED, "the members of before are out");
    cr_expect_eq(open_it(&c, &old, file), ERR_WRONG_STATE, "a core that has an SMK keeps it");
    fixture_drop(&c);
    fixture_drop(&old);
}

/* Simulates a power loss after the new membership list was stored but before the core restored. */
Test(keymgr_smk, an_interrupted_smk_restore_can_be_repeated)
{
    struct fixture old, c, other;
    struct fixture_reply r;
    uint8_t file[SMK_BACKUP];
    fixture_must_found(&old);
    cr_assert_eq(backup(&old, "safe", file), ERR_OK);
    fresh_core(&c);
    fresh_core(&other);
    const struct restore_input b = { file, sizeof file, FIXTURE_DOMAIN, FIXTURE_CO };
    ask_open(&c, &old, &b, &r);
    cr_assert_eq(r.error, ERR_OK);
    const uint64_t first = r.number;
    memcpy(old.membership, r.section[0].data, r.section[0].size);
    old.membership_size = r.section[0].size;
    ask_open(&c, &old, &b, &r);
    cr_assert_eq(r.error, ERR_OK, "%s", err_name(r.error));
    const uint64_t second = r.number;
    fixture_ask(&c, CORE_RESTORE, 0, first, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_NOTFOUND, "the one before is over");
    fixture_ask(&c, CORE_RESTORE, 0, second, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    cr_expect_eq(open_it(&other, &old, file), ERR_OK, "nor is the cluster lost with this core");
    fixture_drop(&other);
    fixture_drop(&c);
    fixture_drop(&old);
}

/* A client that pinned the old members accepts the new one, because the backup's key signs the
 * successor list. */
Test(keymgr_smk, clients_learn_the_restored_core_from_a_signed_successor_list)
{
    struct fixture old, c;
    struct fixture_reply r;
    uint8_t file[SMK_BACKUP];
    struct envelope_pinned pinned = { .lk_version = 0 };
    struct smk_backup header;
    fixture_must_found(&old);
    cr_assert_eq(backup(&old, "safe", file), ERR_OK);
    cr_assert_eq(smk_backup_read(bytes_of(file, sizeof file), &header), ERR_OK);
    fixture_ask(&old, CORE_CHALLENGE, 0, 0, NULL, 0, &r);
    cr_assert_eq(envelope_identities_decode(r.section[2], &pinned.identities), ERR_OK);
    cr_expect_eq(pinned.identities.count, 2u);
    fresh_core(&c);
    const struct restore_input b = { file, sizeof file, FIXTURE_DOMAIN, FIXTURE_CO };
    ask_open(&c, &old, &b, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_expect_eq(envelope_successors_take(&pinned, header.cluster_id, r.section[1]), ERR_OK);
    cr_expect_neq(envelope_identities_find(&pinned.identities, c.status.core_id), NULL);
    cr_expect_eq(envelope_identities_find(&pinned.identities, old.status.core_id), NULL);
    fixture_drop(&c);
    fixture_drop(&old);
}

Test(keymgr_smk, a_wrong_domain_secret_password_or_file_size_each_has_its_own_error)
{
    struct fixture old, c;
    struct fixture_reply r;
    uint8_t file[SMK_BACKUP];
    fixture_must_found(&old);
    cr_assert_eq(backup(&old, "safe", file), ERR_OK);
    fresh_core(&c);
    const struct {
        struct restore_input brought;
        enum err error;
    } rows[] = {
        { { file, SMK_BACKUP, "another-domain-secret", FIXTURE_CO }, ERR_KEY_AUTH },
        { { file, SMK_BACKUP, FIXTURE_DOMAIN, "another-password" }, ERR_PIN_INCORRECT },
        { { file, SMK_BACKUP - 1, FIXTURE_DOMAIN, FIXTURE_CO }, ERR_MALFORMED },
        { { file, 0, FIXTURE_DOMAIN, FIXTURE_CO }, ERR_MALFORMED },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ask_open(&c, &old, &rows[i].brought, &r);
        cr_expect_eq(r.error, rows[i].error, "row %zu: %s", i, err_name(r.error));
        fixture_ask(&c, CORE_RESTORE, 0, 0, NULL, 0, &r);
        cr_expect_eq(r.error, ERR_NOTFOUND);
    }
    fixture_status(&c);
    cr_expect_eq(c.status.state, CORE_INITIALISED);
    cr_expect_eq(open_it(&c, &old, file), ERR_OK);
    fixture_drop(&c);
    fixture_drop(&old);
}

Test(keymgr_smk, a_modified_smk_backup_is_refused)
{
    struct fixture old, c;
    uint8_t file[SMK_BACKUP];
    fixture_must_found(&old);
    cr_assert_eq(backup(&old, "safe", file), ERR_OK);
    fresh_core(&c);
    for (size_t i = 0; i < sizeof file; i += 7) {
        file[i] ^= 1;
        cr_expect_neq(open_it(&c, &old, file), ERR_OK, "byte %zu", i);
        file[i] ^= 1;
    }
    fixture_drop(&c);
    fixture_drop(&old);
}

Test(keymgr_smk, an_smk_backup_is_refused_with_the_data_of_another_cluster)
{
    struct fixture old, other, c;
    uint8_t file[SMK_BACKUP], theirs[SMK_BACKUP];
    fixture_must_found(&old);
    fixture_must_found(&other);
    cr_assert_eq(backup(&old, "safe", file), ERR_OK);
    cr_assert_eq(backup(&other, "safe", theirs), ERR_OK);
    fresh_core(&c);
    cr_expect_eq(open_it(&c, &old, theirs), ERR_WRONG_KEY);
    cr_expect_eq(open_it(&c, &other, file), ERR_WRONG_KEY);
    /* Combine the right membership list with the other cluster's record. */
    memcpy(other.membership, old.membership, old.membership_size);
    other.membership_size = old.membership_size;
    cr_expect_eq(open_it(&c, &other, file), ERR_WRONG_KEY);
    fixture_drop(&c);
    fixture_drop(&other);
    fixture_drop(&old);
}

/* The backup predates the removal, but the supplied membership list records it. */
Test(keymgr_smk, a_removed_core_cannot_return_by_restoring_an_smk_backup)
{
    struct fixture m1, m2;
    struct fixture_reply r;
    uint8_t file[SMK_BACKUP], id[16];
    uint64_t po = 0;
    fixture_must_found(&m1);
    fresh_core(&m2);
    fixture_must_join(&m1, &m2);
    cr_assert_eq(backup(&m1, "safe", file), ERR_OK);
    fixture_status(&m2);
    memcpy(id, m2.status.core_id, 16);
    const struct bytes s[] = { bytes_of(id, 16), bytes_of(m1.membership, m1.membership_size) };
    cr_assert_eq(fixture_login_core(&m1, 3, FIXTURE_PO, &po), ERR_OK);
    fixture_ask(&m1, CORE_MEMBER_REMOVE, po, 0, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
    memcpy(m1.membership, r.section[0].data, r.section[0].size);
    m1.membership_size = r.section[0].size;
    cr_expect_eq(fixture_membership_seen(&m2, &m1), ERR_OK);
    cr_expect_eq(open_it(&m2, &m1, file), ERR_EXISTS);
    fixture_drop(&m2);
    fixture_drop(&m1);
}

Test(keymgr_smk, a_new_smk_backup_replaces_the_previous_one_but_not_the_recovery_key)
{
    static const uint8_t holders[2][LIMIT_LABEL] = { "alice", "bob" };
    struct fixture c;
    struct fixture_reply r;
    struct membership membership;
    uint8_t first[SMK_BACKUP], second[SMK_BACKUP];
    uint64_t po = 0;
    fixture_must_found(&c);
    cr_assert_eq(backup(&c, "one", first), ERR_OK);
    cr_assert_eq(fixture_login_core(&c, 3, FIXTURE_PO, &po), ERR_OK);
    const struct bytes s[] = { bytes_of(c.membership, c.membership_size),
                               bytes_of(holders, sizeof holders) };
    fixture_ask(&c, CORE_RECOVERY_KEY, po, 2, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
    memcpy(c.membership, r.section[0].data, r.section[0].size);
    c.membership_size = r.section[0].size;
    cr_assert_eq(backup(&c, "two", second), ERR_OK);
    struct blob_membership_header h;
    cr_assert_eq(blob_membership_parse(bytes_of(c.membership, c.membership_size), &h), ERR_OK);
    cr_expect_eq(h.count, 3u, "a member, the recovery key, the heir of the newest file");
    membership.count = 0;
    for (unsigned i = 0; i < h.count; i++) {
        blob_membership_row(bytes_of(c.membership, c.membership_size), i,
                            &membership.row[membership.count++]);
    }
    const struct blob_membership_row *key = membership_recovery(&membership);
    cr_assert_neq(key, NULL);
    cr_expect_neq(key->member_id[8], 0xff);
    cr_expect_eq(backup(&c, "a\tb", first), ERR_MALFORMED);
    fixture_drop(&c);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the log refuses a key that any member's core could not use, even while that member is
 * down (docs/internals/replication.md 26). */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/store/command.h"
#include "proto/key/pqc.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define DO(what, ...) sample_##what(&f.command, &f.sample, ##__VA_ARGS__)
#define EXPECT_APPLY(e) cr_expect_eq(fixture_apply(&f), (e), "%s", err_name(f.last.error))

static enum err report_abilities(struct keyring_fixture *f, unsigned member, uint32_t abilities)
{
    Ringkeep__MemberAbilities m = RINGKEEP__MEMBER_ABILITIES__INIT;
    uint8_t id[ID_SIZE];
    uint32_t version = 0;
    sample_id(id, 'M', member);
    m.member_id.data = id;
    m.member_id.len = ID_SIZE;
    m.abilities = abilities;
    buf_clear(&f->command);
    cr_assert_eq(
        command_build(&f->command, &f->sample.origin, RINGKEEP__COMMAND__OP_MEMBER_ABILITIES, &m),
        ERR_OK);
    cr_assert_eq(command_stamp(&f->command, f->sample.stamp_s, &version), ERR_OK);
    cr_expect_eq(version, 3);
    return fixture_apply(f);
}

static unsigned common(struct keyring_fixture *f)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    unsigned all = 0;
    cr_assert_eq(query_abilities(v, &all), ERR_OK);
    return all;
}

static void needs_ml_dsa(void *op)
{
    Ringkeep__ObjectsCreate *create = op;
    create->has_needs = 1;
    create->needs = PQC_ML_DSA;
}

static enum err create(struct keyring_fixture *f, unsigned object)
{
    f->sample.edit = needs_ml_dsa;
    sample_objects_create(&f->command, &f->sample, 1, object, 1);
    return fixture_apply(f);
}

Test(abilities, a_post_quantum_key_is_created_only_if_every_member_supports_it, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    cr_expect_eq(common(&f), 0);
    cr_expect_eq(create(&f, 50), ERR_ABILITY);
    DO(objects_create, 1, 50, 1);
    EXPECT_APPLY(ERR_OK); /* a key that needs no ability is unaffected */
    cr_expect_eq(report_abilities(&f, 1, PQC_ALL), ERR_OK);
    cr_expect_eq(report_abilities(&f, 2, PQC_ALL), ERR_OK);
    cr_expect_eq(create(&f, 51), ERR_ABILITY, "member 3 has never said it");
    cr_expect_eq(report_abilities(&f, 3, PQC_ML_KEM), ERR_OK);
    cr_expect_eq(create(&f, 51), ERR_ABILITY);
    cr_expect_eq(common(&f), PQC_ML_KEM);
    cr_expect_eq(report_abilities(&f, 3, PQC_ML_DSA | PQC_ML_KEM), ERR_OK);
    cr_expect_eq(create(&f, 51), ERR_OK);
    cr_expect_eq(report_abilities(&f, 2, 0), ERR_OK);
    cr_expect_eq(create(&f, 52), ERR_ABILITY, "its OpenSSL is an older one again");
    cr_expect_eq(report_abilities(&f, 9, PQC_ALL), ERR_NOTFOUND);
}

Test(abilities, abilities_survive_a_member_update_and_a_restart, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    for (unsigned i = 1; i <= 3; i++) {
        cr_assert_eq(report_abilities(&f, i, PQC_ALL), ERR_OK);
    }
    DO(member_put, 2);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(common(&f), PQC_ALL);
    cr_assert_eq(report_abilities(&f, 3, 0), ERR_OK);
    cr_expect_eq(common(&f), 0);
    fixture_commit(&f);
    fixture_reopen(&f);
    cr_expect_eq(common(&f), 0);
}

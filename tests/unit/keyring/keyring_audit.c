/* SPDX-License-Identifier: Apache-2.0 */
/* Tests audit log heads in the replicated state. A head that does not extend the previous one is
 * refused. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "keyring/store/command.h"
#include "proto/audit/audit.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define HEAD(text, from, to) sample_audit_head(&f.command, &f.sample, 1, text, from, to)
#define EXPECT_APPLY(e) cr_expect_eq(fixture_apply(&f), (e), "%s", err_name(f.last.error))

static uint64_t count_of(struct keyring_fixture *f, bool ended)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    ROW_SCOPED Ringkeep__MemberRow *m = NULL;
    struct audit_seal seal;
    uint8_t id[ID_SIZE];
    sample_id(id, 'M', 1);
    cr_assert_eq(query_member(v, id, &m), ERR_OK);
    const ProtobufCBinaryData line = ended ? m->audit_ended : m->audit_seal;
    cr_assert_eq(audit_seal_read(bytes_of(line.data, line.len), &seal), ERR_OK);
    return seal.count;
}

Test(heads, an_audit_head_must_extend_the_previous_one_or_start_a_new_log, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    HEAD("log", 0, 5);
    EXPECT_APPLY(ERR_OK);
    HEAD("log", 5, 9);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(count_of(&f, false), 9);
    HEAD("log", 5, 9);
    EXPECT_APPLY(ERR_REFUSED); /* a repeat, which extends an outdated head */
    HEAD("log", 9, 9);
    EXPECT_APPLY(ERR_OK);
    HEAD("log", 0, 7);
    EXPECT_APPLY(ERR_REFUSED); /* a shorter log, as after a disk rollback */
    HEAD("lie", 9, 12);
    EXPECT_APPLY(ERR_REFUSED); /* the same log id with different earlier records */
    cr_expect_eq(count_of(&f, false), 9);
    HEAD("anew", 0, 2);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(count_of(&f, false), 2);
    cr_expect_eq(count_of(&f, true), 9, "the head of the log before stays");
}

Test(heads, a_first_audit_head_must_come_from_a_member_and_start_at_zero, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    sample_audit_head(&f.command, &f.sample, 9, "log", 0, 5);
    EXPECT_APPLY(ERR_NOTFOUND);
    HEAD("log", 1, 5);
    EXPECT_APPLY(ERR_REFUSED);
}

/* Returns how many heads the cluster's row keeps, and the one at this index. */
static size_t kept(struct keyring_fixture *f, size_t index, struct audit_kept *out)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    cr_assert_eq(query_cluster(v, &row), ERR_OK);
    const size_t count = row->audit_kept.len / sizeof *out;
    if (index < count) {
        memcpy(out, row->audit_kept.data + index * sizeof *out, sizeof *out);
    }
    return count;
}

static void raise_to_5(struct keyring_fixture *f)
{
    sample_cluster_raise(&f->command, &f->sample, 5, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(heads, the_audit_head_of_a_removed_member_is_kept_from_version_5, .timeout = 60)
{
    for (unsigned raised = 0; raised < 2; raised++) {
        F;
        struct audit_kept head;
        uint8_t id[ID_SIZE];
        fixture_keyring(&f, 0);
        if (raised == 1) {
            raise_to_5(&f);
        }
        sample_audit_head(&f.command, &f.sample, 3, "log", 0, 5);
        EXPECT_APPLY(ERR_OK);
        sample_membership_put(&f.command, &f.sample, 2, 3, 4, 0);
        EXPECT_APPLY(ERR_OK);
        cr_assert_eq(kept(&f, 0, &head), raised);
        sample_id(id, 'M', 3);
        cr_expect(raised == 0 || (get_u64(head.count) == 5 && memcmp(head.core, id, ID_SIZE) == 0));
    }
}

Test(heads, kept_audit_heads_evict_only_older_heads_of_the_same_member, .timeout = 60)
{
    F;
    struct audit_kept head;
    char name[8];
    fixture_keyring(&f, 0);
    raise_to_5(&f);
    sample_audit_head(&f.command, &f.sample, 3, "log", 0, 50);
    EXPECT_APPLY(ERR_OK);
    sample_membership_put(&f.command, &f.sample, 2, 3, 4, 0);
    EXPECT_APPLY(ERR_OK);
    for (unsigned i = 1; i <= LIMIT_AUDIT_KEPT_CORE + 4; i++) {
        (void)snprintf(name, sizeof name, "%c", 'A' + i);
        HEAD(name, 0, i);
        EXPECT_APPLY(ERR_OK);
    }
    cr_expect_eq(kept(&f, 0, &head), 1 + LIMIT_AUDIT_KEPT_CORE);
    cr_expect_eq(get_u64(head.count), 50);
    (void)kept(&f, 1, &head);
    cr_expect_eq(get_u64(head.count), 3, "the member's row has the last two, and two are gone");
}

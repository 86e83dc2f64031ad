/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the synchronization of an HA group of three keyrings in memory. */
#include "tests/lib/fake/ha_keyrings.h"

#include <criterion/criterion.h>

enum { A = 1, B = 2, C = 4, ALL = 7 }; /* sets of members */

static struct ringkeep_client root;
static struct ha_definition definition;
static struct ha_group group;
static struct ringkeep_ha_sync report;
static uint32_t last_refused;

static void on_refused(void *arg,
                       const char *name,
                       const struct ringkeep_object *o,
                       const char *why)
{
    (void)arg;
    cr_expect(name[0] != '\0' && why[0] != '\0');
    last_refused = get_u32(o->object_id);
}

static void use_secret(const char *text)
{
    secret_drop(&definition.secret);
    cr_assert_eq(secret_copy(&definition.secret, bytes_of_text(text)), ERR_OK);
}

static void set_up(void)
{
    use_secret("the secret of this group");
    group.root = &root;
    group.definition = &definition;
    group.count = FAKE_KEYRINGS;
    group.all = ALL;
    group.role = RINGKEEP_ROLE_KRCO;
    for (unsigned i = 0; i < FAKE_KEYRINGS; i++) {
        keyrings[i].id[0] = (uint8_t)i;
        group.member[i].id = keyrings[i].id;
        group.member[i].bit = 1u << i;
        group.member[i].name[0] = (char)('A' + i);
    }
    report.on_refused = on_refused;
}

TestSuite(ha_sync, .init = set_up, .timeout = 60);

static struct ha_member *member(unsigned bit)
{
    return &group.member[__builtin_ctz(bit)];
}

static struct fake_keyring *keyring(unsigned bit)
{
    return &keyrings[*member(bit)->id];
}

static const uint8_t *id_of(uint32_t key)
{
    static uint8_t id[ID_SIZE];
    put_u32(id, key);
    return id;
}

static struct fake_object *copy_at(unsigned bit, uint32_t key)
{
    return fake_find(member(bit)->id, id_of(key));
}

static void create(unsigned members, uint32_t key)
{
    HA_EACH (&group, m) {
        if ((members & m->bit) != 0) {
            struct buf *list = &fake_store(m->id, id_of(key))->attributes;
            cr_assert_eq(template_put(list, CKA_LABEL, bytes_of_text("old")), ERR_OK);
        }
    }
}

static void destroy(unsigned bit, uint32_t key)
{
    cr_assert_eq(fake_destroy(NULL, member(bit)->id, id_of(key)), ERR_OK);
    cr_assert_eq(ha_tombstone_put(&group, member(bit), id_of(key)), ERR_OK);
}

static void mark_behind(unsigned at, unsigned behind)
{
    cr_assert_eq(ha_markers_put(&group, member(at), behind), ERR_OK);
}

static unsigned holders(uint32_t key)
{
    unsigned set = 0;
    HA_EACH (&group, m) {
        set |= copy_at(m->bit, key) != NULL ? m->bit : 0;
    }
    return set;
}

static bool count_record(void *count, const struct ringkeep_record *record)
{
    (void)record;
    ++*(unsigned *)count;
    return true;
}

static unsigned tombstones(unsigned bit)
{
    unsigned count = 0;
    cr_assert_eq(fake_record_list(NULL, member(bit)->id, HA_TOMBSTONES, 0, count_record, &count),
                 ERR_OK);
    return count;
}

static void synchronize(void)
{
    cr_assert_eq(ha_synchronize(&group, &report), ERR_OK);
}

Test(ha_sync, every_member_receives_every_key_and_a_second_run_changes_nothing)
{
    create(A, 1);
    create(B | C, 2);
    mark_behind(A, B | C);
    mark_behind(B, A);
    synchronize();
    cr_expect_eq(holders(1) & holders(2), ALL);
    cr_expect_eq(report.copied, 3);
    cr_expect_eq(ha_behind(&group), 0);
    synchronize();
    cr_expect_eq(report.copied + report.changed + report.destroyed + report.refused, 0);
}

Test(ha_sync, a_refused_key_is_named_and_the_rest_of_several_batches_is_copied)
{
    for (uint32_t key = 0; key < FAKE_MANY + 2; key++) {
        create(A | B, key);
    }
    copy_at(A, 77)->refusal = copy_at(B, 77)->refusal = ERR_POLICY;
    synchronize();
    cr_expect_eq(report.copied, FAKE_MANY + 1);
    cr_expect_eq(keyring(C)->count, FAKE_MANY + 2, "the copies and a checkpoint");
    cr_expect_eq(report.refused, 1);
    cr_expect_eq(last_refused, 77);
}

Test(ha_sync, a_tombstone_destroys_every_copy_and_reaches_every_member)
{
    create(A | C, 1);
    create(ALL, 2);
    destroy(C, 1);
    synchronize();
    cr_expect_eq(holders(1), 0);
    cr_expect_eq(holders(2), ALL);
    cr_expect(report.destroyed == 1 && report.copied == 0);
    cr_expect(tombstones(A) == 1 && tombstones(B) == 1);
}

Test(ha_sync, a_tombstone_under_another_secret_neither_destroys_nor_revives_a_key)
{
    create(A | B, 1);
    destroy(A, 1);
    use_secret("the secret of another group");
    synchronize();
    cr_expect_eq(holders(1), B);
    cr_expect_eq(last_refused, 1);
}

static void destroy_first_key(void)
{
    destroy(A, 1);
}

Test(ha_sync, a_key_that_is_destroyed_while_it_is_copied_stays_destroyed)
{
    create(A, 1);
    keyring(B)->before_clone = destroy_first_key;
    synchronize();
    cr_expect_eq(holders(1), 0);
    cr_expect_eq(report.refused, 0);
}

static void destroy_first_key_ahead_of_its_clone(void)
{
    destroy(A, 1);
    cr_assert_eq(ha_tombstone_put(&group, member(B), id_of(1)), ERR_OK);
}

Test(ha_sync, a_clone_that_arrives_after_the_tombstone_is_not_mistaken_for_a_restore)
{
    create(A, 1);
    keyring(B)->before_clone = destroy_first_key_ahead_of_its_clone;
    synchronize();
    cr_expect(holders(1) == 0 && report.refused == 0);
}

Test(ha_sync, a_key_that_was_brought_back_is_kept_and_serves_once_every_member_has_it)
{
    create(ALL, 1);
    destroy(A, 1);
    synchronize();
    create(B, 1);
    for (unsigned prune = 0; prune < 2; prune++) {
        report.prune = prune == 1;
        synchronize();
        cr_expect(holders(1) == B && report.refused == 1 && tombstones(B) == 1);
    }
    create(A | C, 1);
    synchronize();
    cr_expect(holders(1) == ALL && report.refused == 0 && ha_behind(&group) == 0);
}

Test(ha_sync, without_a_tombstone_beside_it_a_restored_key_is_kept_and_an_older_clone_is_not)
{
    create(A | C, 1);
    copy_at(C, 1)->generation = clock_wall_s(clock_system()) * 1000000u;
    destroy(A, 1);
    create(B, 1);
    copy_at(B, 1)->generation = (clock_wall_s(clock_system()) + 1) * 1000000u;
    for (unsigned run = 0; run < 3; run++) {
        report.prune = run == 1;
        keyring(A)->outage = run == 2 ? ERR_UNREACHABLE : ERR_OK; /* C's tombstone is a copy */
        synchronize();
        cr_expect(holders(1) == B && report.refused == 1 && tombstones(B) == 0);
    }
}

Test(ha_sync, a_tombstone_without_a_time_destroys_a_clone)
{
    create(B, 1);
    copy_at(B, 1)->generation = clock_wall_s(clock_system()) * 1000000u;
    cr_assert_eq(store_tombstone(&group, member(A), id_of(1), bytes_of("", 0)), ERR_OK);
    synchronize();
    cr_expect_eq(holders(1), 0);
}

Test(ha_sync, a_key_that_is_older_than_the_tombstone_beside_it_is_destroyed)
{
    create(ALL, 1);
    destroy(A, 1);
    cr_assert_eq(ha_tombstone_put(&group, member(B), id_of(1)), ERR_OK);
    synchronize();
    cr_expect_eq(holders(1), 0);
}

Test(ha_sync, tombstones_are_pruned_only_after_every_member_has_destroyed_the_key)
{
    create(ALL, 1);
    destroy(A, 1);
    mark_behind(A, C);
    report.prune = true;
    keyring(C)->outage = ERR_UNREACHABLE;
    synchronize();
    cr_expect(report.absent == 1 && holders(1) == C && tombstones(A) == 1);
    cr_expect_eq(member(B)->ahead_of, C);

    keyring(C)->outage = ERR_OK;
    copy_at(C, 1)->refusal = ERR_POLICY;
    synchronize();
    cr_expect(report.refused == 1 && holders(1) == C && tombstones(A) == 1);
    cr_expect_null(ha_choose(&group, A | B, HA_CURRENT),
                   "a member with a destroyed key must not serve");

    copy_at(C, 1)->refusal = ERR_OK;
    synchronize();
    cr_expect_eq(holders(1), 0);
    cr_expect_eq(tombstones(A) + tombstones(B) + tombstones(C), 0);
    cr_expect_eq(ha_choose(&group, A | B, HA_CURRENT), member(C));
}

static void expect_winner(uint32_t type, bool strict)
{
    create(ALL, type);
    HA_EACH (&group, m) {
        cr_assert_eq(template_put_bool(&copy_at(m->bit, type)->attributes, type,
                                       m->bit == B ? strict : !strict),
                     ERR_OK);
    }
    mark_behind(A, B);
    synchronize();
    HA_EACH (&group, m) {
        bool value = !strict;
        cr_assert_eq(template_get_bool(buf_bytes(&copy_at(m->bit, type)->attributes), type, &value),
                     ERR_OK);
        cr_expect_eq(value, strict, "attribute %#x at %s", type, m->name);
    }
}

Test(ha_sync, the_stricter_permission_wins_even_from_a_member_that_is_behind)
{
    static const uint32_t permissions[] = { CKA_SIGN,     CKA_VERIFY,      CKA_ENCRYPT,
                                            CKA_DECRYPT,  CKA_WRAP,        CKA_UNWRAP,
                                            CKA_DERIVE,   CKA_DECAPSULATE, CKA_EXTRACTABLE,
                                            CKA_COPYABLE, CKA_MODIFIABLE,  CKA_DESTROYABLE };
    for (size_t i = 0; i < sizeof permissions / sizeof permissions[0]; i++) {
        expect_winner(permissions[i], false);
    }
    expect_winner(CKA_SENSITIVE, true);
    expect_winner(CKA_WRAP_WITH_TRUSTED, true);
}

Test(ha_sync, a_new_label_reaches_the_members_that_missed_it)
{
    const struct bytes label = bytes_of_text("new");
    create(A | C, 1);
    cr_assert_eq(template_put(&copy_at(C, 1)->attributes, CKA_LABEL, label), ERR_OK);
    mark_behind(C, A | B);
    synchronize();
    cr_assert_eq(holders(1), ALL);
    HA_EACH (&group, m) {
        cr_expect(bytes_equal(
            template_value_or_empty(buf_bytes(&copy_at(m->bit, 1)->attributes), CKA_LABEL), label));
    }
}

static void miss_a_write(void)
{
    create(A | C, 2);
    mark_behind(A, B);
}

Test(ha_sync, a_member_that_misses_a_write_during_the_run_stays_behind)
{
    create(A | C, 1);
    mark_behind(A, B);
    keyring(B)->before_clone = miss_a_write;
    synchronize();
    cr_expect_eq(ha_behind(&group), B);
    synchronize();
    cr_expect(holders(2) == ALL && ha_behind(&group) == 0);
}

static void fail_second_member(void)
{
    keyring(B)->outage = ERR_UNREACHABLE;
}

Test(ha_sync, an_outage_during_the_run_is_an_error_that_names_the_member)
{
    create(A | C, 1);
    mark_behind(A, B);
    keyring(B)->before_clone = fail_second_member;
    cr_expect_eq(ha_synchronize(&group, &report), ERR_UNREACHABLE);
    cr_expect_not_null(strstr(client_text_get(), "group member B"));
    cr_expect_eq(ha_behind(&group), B);
}

Test(ha_sync, only_the_krco_may_synchronize)
{
    create(A, 1);
    group.role = 0;
    cr_expect_eq(ha_synchronize(&group, &report), ERR_LOGIN_REQUIRED);
    group.role = RINGKEEP_ROLE_CU;
    cr_expect_eq(ha_synchronize(&group, &report), ERR_ROLE);
    cr_expect_eq(holders(1), A);
}

/* -- without markers -- */

static unsigned compare(enum ha_depth depth)
{
    fake_reads = 0;
    cr_assert_eq(ha_check(&group, ALL, LIMIT_CONNECT_MS, depth), ERR_OK);
    return ha_behind(&group);
}

static void restart_client(void)
{
    ha_baseline_drop(&group.baseline);
    group.baseline = (struct ha_baseline){ 0 };
}

static void create_many(void)
{
    for (uint32_t key = 0; key < 1000; key++) {
        create(ALL, key);
    }
    cr_assert_eq(compare(HA_EXACT), 0);
    cr_assert_geq(fake_reads, 3000);
    restart_client();
}

Test(ha_sync, a_new_process_reads_only_what_changed_since_the_checkpoint)
{
    create_many();
    cr_expect_eq(compare(HA_EXACT), 0);
    cr_expect_lt(fake_reads, 10);
    cr_assert_eq(fake_destroy(NULL, member(B)->id, id_of(7)), ERR_OK);
    restart_client();
    cr_expect_eq(compare(HA_EXACT), B);
    synchronize();
    cr_expect(holders(7) == ALL && ha_behind(&group) == 0);
    cr_expect_lt(fake_reads, 20);
}

Test(ha_sync, a_checkpoint_carries_the_differences)
{
    create(ALL, 2000);
    destroy(B, 2000);
    group.baseline.reads = LIMIT_HA_CHECKPOINT_READS;
    cr_expect_eq(compare(HA_ROUTINE), A | C);
    restart_client();
    cr_expect_eq(compare(HA_ROUTINE), A | C);
    cr_expect_eq(fake_reads, FAKE_KEYRINGS, "only the checkpoints are new");
    cr_expect_eq(ha_difference_of(&group, id_of(2000)).avoid, A | C);
}

Test(ha_sync, a_checkpoint_is_void_after_a_restore_or_under_another_secret)
{
    create_many();
    copy_at(A, 7)->revision = 0;
    keyring(A)->history_start = ++fake_revision;
    cr_expect_eq(compare(HA_ROUTINE), A);
    copy_at(B, 7)->revision = 0;
    restart_client();
    use_secret("the secret of another group");
    cr_expect_eq(compare(HA_ROUTINE), A | B);
}

Test(ha_sync, a_marker_without_a_difference_excludes_no_member)
{
    create(ALL, 1);
    mark_behind(A, B);
    cr_expect_eq(compare(HA_ROUTINE), 0);
    keyring(A)->outage = ERR_UNREACHABLE;
    cr_expect_eq(compare(HA_ROUTINE), B, "nothing refutes the marker of an absent member");
}

Test(ha_sync, a_crash_during_a_destruction_leaves_the_key_everywhere_or_nowhere)
{
    for (uint32_t key = 1; key <= 2; key++) {
        create(ALL, key);
        struct ha_destruction d = { .group = &group, .at = member(A), .object_id = id_of(key) };
        cr_assert_eq(ha_destruction_begin(&d), ERR_OK);
    }
    cr_assert_eq(fake_destroy(NULL, member(A)->id, id_of(2)), ERR_OK);
    synchronize();
    cr_expect_eq(holders(1), ALL);
    cr_expect_eq(holders(2), 0);
}

Test(ha_sync, a_refused_destruction_leaves_no_tombstone)
{
    create(ALL, 1);
    struct ha_destruction d = { .group = &group, .at = member(A), .object_id = id_of(1) };
    cr_assert_eq(ha_destruction_begin(&d), ERR_OK);
    cr_expect_eq(tombstones(A), 1);
    cr_assert_eq(ha_destruction_end(&d, ERR_APPROVAL), ERR_OK);
    cr_expect_eq(tombstones(A), 0);
}

static void change(unsigned bit, uint32_t type, const char *value, uint64_t time_us)
{
    cr_assert_eq(template_put(&copy_at(bit, 1)->attributes, type, bytes_of_text(value)), ERR_OK);
    cr_assert_eq(change_times_put(&copy_at(bit, 1)->attributes, type, time_us), ERR_OK);
}

Test(ha_sync, the_last_change_of_each_attribute_wins)
{
    create(ALL, 1);
    change(A, CKA_LABEL, "earlier", 10);
    change(B, CKA_ID, "id", 5);
    change(C, CKA_LABEL, "later", 20);
    mark_behind(A, B | C);
    synchronize();
    HA_EACH (&group, m) {
        const struct bytes list = buf_bytes(&copy_at(m->bit, 1)->attributes);
        cr_expect(bytes_equal(template_value_or_empty(list, CKA_LABEL), bytes_of_text("later")));
        cr_expect(bytes_equal(template_value_or_empty(list, CKA_ID), bytes_of_text("id")));
    }
}

/* C has another key under the id of the one that A destroys. */
static void destroy_one_of_two_keys(unsigned members)
{
    create(members, 1);
    HA_EACH_OF (&group, members, m) {
        cr_assert_eq(template_put_u64(&copy_at(m->bit, 1)->attributes, CKA_CLASS, CKO_SECRET_KEY),
                     ERR_OK);
    }
    change(C, CKA_CHECK_VALUE, "xyz", 0);
    struct ha_destruction d = { .group = &group, .at = member(A), .object_id = id_of(1) };
    cr_assert_eq(ha_destruction_begin(&d), ERR_OK);
    destroy(A, 1);
    synchronize();
    cr_expect(holders(1) == C && report.refused == 1);
}

Test(ha_sync, a_tombstone_and_its_copies_spare_a_different_key_with_the_same_id)
{
    destroy_one_of_two_keys(ALL);
    cr_expect_eq(tombstones(B), 1);
    keyring(A)->outage = ERR_UNREACHABLE;
    synchronize();
    cr_expect_eq(holders(1), C);
}

Test(ha_sync, the_tombstone_of_an_absent_member_destroys_no_key)
{
    destroy_one_of_two_keys(A | C);
    cr_expect_eq(tombstones(B), 0);
    keyring(A)->outage = ERR_UNREACHABLE;
    synchronize();
    cr_expect_eq(holders(1), C);
}

/* -- destructions that only a cluster has recorded -- */

#define SOME_TIME_US UINT64_C(1700000000000000)

static void destroy_unaware(unsigned bit, uint32_t key, uint64_t at_us)
{
    copy_at(bit, key)->destruction =
        (struct destruction){ .number = fake_revision + 1, .at_us = at_us };
    cr_assert_eq(fake_destroy(NULL, member(bit)->id, id_of(key)), ERR_OK);
}

static void bring_back(unsigned bit, uint32_t key, uint64_t at_us)
{
    create(bit, key);
    copy_at(bit, key)->generation = at_us;
}

Test(ha_sync, an_unrecorded_destruction_gets_a_tombstone_and_spreads)
{
    create(ALL, 1);
    destroy_unaware(B, 1, SOME_TIME_US);
    cr_expect_eq(compare(HA_ROUTINE), A | C);
    cr_expect_eq(ha_difference_of(&group, id_of(1)).avoid, A | C);
    keyring(C)->outage = ERR_UNREACHABLE;
    synchronize();
    cr_expect(holders(1) == C && tombstones(A) == 1 && tombstones(B) == 1);
    keyring(C)->outage = ERR_OK;
    keyring(B)->outage = ERR_UNREACHABLE;
    synchronize();
    cr_expect_eq(holders(1), 0);
}

Test(ha_sync, a_member_is_asked_once_for_a_batch_of_missing_objects)
{
    for (uint32_t key = 0; key < 2 * DESTRUCTIONS_ASKED + 1; key++) {
        create(A, key);
    }
    create(A | B, 1000);
    destroy_unaware(B, 1000, SOME_TIME_US);
    cr_expect_eq(compare(HA_EXACT), ALL);
    cr_expect_eq(fake_queries, 3 + 1 + 1, "three batches at B, one at C, and the holder");
    synchronize();
    cr_expect(holders(1000) == 0 && holders(0) == ALL && holders(2 * DESTRUCTIONS_ASKED) == ALL);
}

Test(ha_sync, a_checkpoint_that_shows_a_destroyed_key_as_missing_does_not_revive_it)
{
    create(ALL, 1);
    struct fake_object *o = copy_at(B, 1);
    cr_assert_eq(fake_destroy(NULL, member(B)->id, id_of(1)), ERR_OK);
    group.baseline.reads = LIMIT_HA_CHECKPOINT_READS;
    cr_assert_eq(compare(HA_ROUTINE), B);
    o->destruction = (struct destruction){ .number = 1, .at_us = SOME_TIME_US };
    restart_client();
    synchronize();
    cr_expect_eq(holders(1), 0);
}

Test(ha_sync, a_destruction_before_joining_or_pruning_does_not_count)
{
    create(A | B, 1);
    destroy_unaware(B, 1, SOME_TIME_US);
    cr_assert_eq(ha_since_join(member(B)), ERR_OK);
    synchronize();
    cr_expect_eq(holders(1), ALL);

    create(ALL, 2);
    destroy_unaware(B, 2, SOME_TIME_US);
    synchronize();
    report.prune = true;
    synchronize();
    cr_assert(holders(2) == 0 && tombstones(B) == 0);
    create(A, 2);
    synchronize();
    cr_expect_eq(holders(2), ALL);
}

Test(ha_sync, the_later_of_a_destruction_and_a_return_wins)
{
    for (uint32_t key = 1; key <= 2; key++) {
        create(A | B, key);
        destroy_unaware(A, key, SOME_TIME_US);
        bring_back(A, key, SOME_TIME_US + 2);
    }
    destroy_unaware(B, 1, SOME_TIME_US + 1);
    destroy_unaware(B, 2, SOME_TIME_US + 3);
    synchronize();
    cr_expect(holders(1) == ALL && holders(2) == 0 && report.refused == 0);
}

Test(ha_sync, a_return_withdraws_the_tombstones_once_all_members_are_present)
{
    create(ALL, 1);
    destroy_unaware(A, 1, SOME_TIME_US);
    synchronize();
    bring_back(A, 1, SOME_TIME_US + 1);
    keyring(C)->outage = ERR_UNREACHABLE;
    synchronize();
    cr_expect(holders(1) == A && report.refused == 1);
    keyring(C)->outage = ERR_OK;
    synchronize();
    cr_expect(holders(1) == ALL && tombstones(A) + tombstones(B) + tombstones(C) == 0);
}

static struct ringkeep_record entry = { "application", "entry", 0 };

static void write_entry(unsigned bit, char value)
{
    cr_assert_eq(ha_record_read(member(bit), &entry, 0, NULL), ERR_OK);
    cr_assert_eq(fake_record_put(NULL, member(bit)->id, &entry, &value, 1), ERR_OK);
}

/* Synchronizes, and returns the record's value at each member as one character, or '-' if
 * absent. */
static const char *synchronized_entries(void)
{
    static char values[FAKE_KEYRINGS + 1];
    synchronize();
    HA_EACH (&group, m) {
        const struct fake_object *o = fake_find(m->id, fake_record_id(&entry));
        values[ha_index(m)] = (char)(o != NULL ? o->value.data[0] : '-');
    }
    return values;
}

Test(ha_sync, a_record_is_copied_replaced_deleted_and_created_again)
{
    uint8_t id[ID_SIZE];
    memcpy(id, fake_record_id(&entry), ID_SIZE);
    write_entry(B, '1');
    cr_expect_str_eq(synchronized_entries(), "111");
    write_entry(C, '2');
    cr_expect_str_eq(synchronized_entries(), "112", "without an order, both values are kept");
    cr_expect_eq(report.refused, 1);
    mark_behind(C, A | B);
    cr_expect_str_eq(synchronized_entries(), "222");
    cr_assert_eq(ha_tombstone_put(&group, member(A), id), ERR_OK);
    cr_assert_eq(fake_destroy(NULL, member(A)->id, id), ERR_OK);
    cr_expect_str_eq(synchronized_entries(), "---");
    write_entry(B, '3');
    cr_expect_str_eq(synchronized_entries(), "333");
}

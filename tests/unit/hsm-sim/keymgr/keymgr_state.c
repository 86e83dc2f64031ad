/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the encoding of a core's state: a round trip, truncation at every length and corruption of
 * every byte. Also tests the limits on invites and floors (per-keyring minimum record versions). */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <fcntl.h>

#include "base/crypt/digest.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/state.h"

TestSuite(keymgr_state, .timeout = 120);

static struct record_row make_row(unsigned role)
{
    struct record_row row = {
        .role = (uint8_t)role, .flags = RECORD_NO_WRAP, .log_n = 15, .max_fail = 3, .changed_at = 7
    };
    memset(row.salt, (int)role, sizeof row.salt);
    return row;
}

static void drop_state(struct keymgr_state *s)
{
    keymgr_floors_clear(&s->floors);
    free(s);
}

static bool same_floors(const struct keymgr_state *a, const struct keymgr_state *b)
{
    bool same = a->floors.count == b->floors.count;
    for (unsigned i = 0; same && i < a->floors.count; i++) {
        const struct keymgr_floor *f = keymgr_floors_at(&a->floors, i);
        const struct keymgr_floor *g = keymgr_floors_find(&b->floors, f->keyring_id);
        same = g != NULL && memory_equal(f, g, offsetof(struct keymgr_floor, annex));
    }
    return same;
}

/* Builds a member's state with the given numbers of floors and invites. The caller drops it. */
static struct keymgr_state *make_state(unsigned floors, unsigned invites)
{
    struct keymgr_state *s = calloc(1, sizeof *s);
    struct membership membership = { .version = 9, .peer_unseal_window_s = 60 };
    struct blob_membership_row member = { .state = BLOB_MEMBERSHIP_ACTIVE, .suite = 1 };
    struct smk_opener opener = { .count = 1 };
    static const uint8_t nonce[CRYPT_NONCE];
    uint8_t id[ID_SIZE];
    cr_assert_not_null(s);
    s->state = CORE_MEMBER;
    memset(s->core_id, 1, ID_SIZE);
    memset(s->cluster_id, 2, ID_SIZE);
    s->so = make_row(RECORD_HSM_SO);
    s->auditor = make_row(RECORD_AUDITOR);
    s->wait_until[RECORD_AUDITOR] = 77;
    policy_set_initial(POLICY_OF_HSM, &s->policy);
    s->policy.value[POLICY_HSM_SO_RESET] = 1;
    s->failures[RECORD_CO] = 4;
    s->cluster_record =
        (struct record){ .kind = BLOB_CLUSTER_RECORD, .version = 3, .epoch = 1, .state = 2 };
    memcpy(s->cluster_record.owner_id, s->cluster_id, ID_SIZE);
    s->cluster_record.policy_count = 1;
    s->cluster_record.policy[0] = (struct record_policy){ 21, 1 };
    s->cluster_record.row_count = 1;
    s->cluster_record.row[0] = make_row(RECORD_CO);
    memset(member.member_id, 1, ID_SIZE);
    memset(member.id_pub, 3, sizeof member.id_pub);
    memset(opener.key[0].key, 4, CRYPT_KEY);
    memcpy(membership.cluster_id, s->cluster_id, ID_SIZE);
    cr_assert_eq(smk_id(opener.key[0].key, opener.key[0].smk_id), ERR_OK);
    cr_assert_eq(membership_put(&membership, &member), ERR_OK);
    cr_assert_eq(
        membership_seal_with(&membership, &opener, nonce, s->membership, &s->membership_size),
        ERR_OK);
    for (unsigned i = 0; i < floors; i++) {
        memset(id, 0, sizeof id);
        put_u32(id, i + 1);
        struct keymgr_floor *f = keymgr_floor_use(s, id);
        f->version = i;
        memset(f->digest, (int)(i % 250), sizeof f->digest);
        memset(f->salt, (int)(i % 249), sizeof f->salt);
        f->failures[1] = (uint8_t)(i % 10);
    }
    for (unsigned i = 0; i < invites; i++) {
        memset(id, 0, sizeof id);
        put_u32(id, i + 1);
        struct keymgr_invite *v = keymgr_invite_use(s, id, 1000 + i, 10);
        cr_assert_not_null(v);
        v->spent = 1;
    }
    return s;
}

static void round_trip(unsigned floors, unsigned invites)
{
    struct keymgr_state *s = make_state(floors, invites);
    struct keymgr_state *back = calloc(1, sizeof *back);
    SECRET_SCOPED body = { 0 };
    cr_assert_eq(keymgr_state_encode(s, &body), ERR_OK);
    cr_assert_eq(keymgr_state_decode(secret_bytes(&body), back), ERR_OK);
    cr_expect_eq(back->floors.count, floors);
    cr_expect(same_floors(s, back));
    cr_expect_arr_eq(s->invite, back->invite, sizeof s->invite);
    cr_expect_arr_eq(s->membership, back->membership, sizeof s->membership);
    cr_expect_arr_eq(s->failures, back->failures, sizeof s->failures);
    cr_expect_eq(back->cluster_record.version, 3u);
    cr_expect_eq(back->cluster_record.policy[0].value, 1u);
    cr_expect_arr_eq(back->cluster_record.row[0].salt, s->cluster_record.row[0].salt, 32);
    drop_state(s);
    drop_state(back);
}

Test(keymgr_state, the_core_state_survives_an_encoding_round_trip)
{
    round_trip(0, 0);
    round_trip(3, 2);
    round_trip(LIMIT_KEYRING_FLOORS, KEYMGR_INVITES);
}

/* Rewrites the body of a member without sections in KEYMGR_FORM_1. */
static void to_form_1(const struct keymgr_state *s, unsigned invites, struct buf *out)
{
    enum { INVITE = 26, FLOOR = 140, OLD_FLOOR = 76 };
    SECRET_SCOPED body = { 0 };
    cr_assert_eq(keymgr_state_encode(s, &body), ERR_OK);
    put_u32(body.data, KEYMGR_FORM_1);
    const size_t floors = body.size - (size_t)s->floors.count * FLOOR;
    const size_t lists = floors - 4 - (size_t)invites * INVITE - 4;
    cr_assert_eq(buf_append(out, bytes_of(body.data, lists - ID_SIZE), body.size), ERR_OK);
    cr_assert_eq(buf_append(out, bytes_of(body.data + lists, floors - lists), body.size), ERR_OK);
    for (size_t at = floors; at < body.size; at += FLOOR) {
        cr_assert_eq(buf_append(out, bytes_of(body.data + at, OLD_FLOOR), body.size), ERR_OK);
    }
}

/* `released` is the SHA-256 of the encoding that release 0.1.0 writes for this state. */
Test(keymgr_state, a_state_of_the_first_form_is_converted_with_its_failed_logins)
{
    static const char released[] =
        "2b6eeaa6758e0986a840004de465c4b3d110182964071a22cb91888176f98f87";
    struct keymgr_state *s = make_state(3, 2);
    struct keymgr_state *back = calloc(1, sizeof *back);
    BUF_SCOPED body = { 0 };
    SECRET_SCOPED again = { 0 };
    uint8_t hash[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    memset(keymgr_floors_at(&s->floors, 0)->digest, 9, DIGEST_SIZE);
    to_form_1(s, 2, &body);
    const struct bytes written = buf_bytes(&body);
    digest_sha256(&written, 1, hash);
    cr_expect_str_eq(hex_from(bytes_of(hash, sizeof hash), hex), released);
    cr_assert_eq(keymgr_state_decode(written, back), ERR_OK);
    cr_expect_not(keymgr_state_has_log(back));
    cr_assert_eq(keymgr_state_encode(back, &again), ERR_OK);
    cr_expect_eq(get_u32(again.data), KEYMGR_FORM_2);
    cr_assert_eq(keymgr_state_decode(secret_bytes(&again), back), ERR_OK);
    cr_expect(bytes_all_zero(bytes_of(keymgr_floors_at(&back->floors, 0)->digest, DIGEST_SIZE)));
    cr_expect_eq(keymgr_floors_at(&back->floors, 1)->version, 1u);
    cr_expect_eq(keymgr_floors_at(&back->floors, 2)->failures[1], 2);
    cr_expect_arr_eq(back->failures, s->failures, sizeof s->failures);
    cr_expect_arr_eq(back->wait_until, s->wait_until, sizeof s->wait_until);
    drop_state(s);
    drop_state(back);
}

Test(keymgr_state, optional_sections_change_the_state_format_only_while_they_exist)
{
    static const uint8_t tail[] = { 1, 0, 0, 0, 1, 3, 0, 0, 0, 'l', 'i', 'd' };
    struct keymgr_state *s = make_state(1, 1);
    SECRET_SCOPED before = { 0 };
    SECRET_SCOPED with = { 0 };
    SECRET_SCOPED after = { 0 };
    cr_assert_eq(keymgr_state_encode(s, &before), ERR_OK);
    keymgr_section_set(s, KEYMGR_SECTION_TAMPER, bytes_of_text("lid"));
    cr_assert_eq(keymgr_state_encode(s, &with), ERR_OK);
    cr_expect_eq(get_u32(with.data), KEYMGR_FORM_SECTIONS);
    cr_assert_eq(with.size, before.size + sizeof tail);
    cr_expect_arr_eq(with.data + before.size, tail, sizeof tail);
    for (size_t at = before.size; at < with.size - 3; at++) {
        cr_expect_eq(keymgr_state_decode(bytes_of(with.data, at), s), ERR_CORRUPT);
        with.data[at] ^= 0x80;
        cr_expect_eq(keymgr_state_decode(secret_bytes(&with), s), ERR_CORRUPT);
        with.data[at] ^= 0x80;
    }
    cr_assert_eq(keymgr_state_decode(secret_bytes(&with), s), ERR_OK);
    keymgr_sections_leave(s);
    cr_expect(bytes_equal(keymgr_section_get(s, KEYMGR_SECTION_TAMPER), bytes_of_text("lid")));
    keymgr_section_set(s, KEYMGR_SECTION_TAMPER, bytes_of(NULL, 0));
    cr_assert_eq(keymgr_state_encode(s, &after), ERR_OK);
    cr_expect(bytes_equal(secret_bytes(&before), secret_bytes(&after)));
    drop_state(s);
}

Test(keymgr_state, a_truncated_or_extended_state_is_refused)
{
    struct keymgr_state *s = make_state(2, 2);
    struct keymgr_state *back = calloc(1, sizeof *back);
    SECRET_SCOPED body = { 0 };
    cr_assert_eq(keymgr_state_encode(s, &body), ERR_OK);
    for (size_t size = 0; size < body.size; size++) {
        /* Use a short copy, so that a sanitizer can detect reads past its end. */
        uint8_t *cut = malloc(size + 1);
        memcpy(cut, body.data, size);
        keymgr_floors_clear(&back->floors);
        memset(back, 0, sizeof *back);
        cr_expect_eq(keymgr_state_decode(bytes_of(cut, size), back), ERR_CORRUPT, "%zu bytes",
                     size);
        free(cut);
    }
    uint8_t *more = calloc(1, body.size + 1);
    memcpy(more, body.data, body.size);
    cr_expect_eq(keymgr_state_decode(bytes_of(more, body.size + 1), back), ERR_CORRUPT);
    free(more);
    drop_state(s);
    drop_state(back);
}

Test(keymgr_state, decoding_a_corrupted_state_stays_within_bounds)
{
    struct keymgr_state *s = make_state(2, 2);
    struct keymgr_state *back = calloc(1, sizeof *back);
    SECRET_SCOPED body = { 0 };
    static const uint8_t wild[] = { 0x01, 0x80, 0xff };
    cr_assert_eq(keymgr_state_encode(s, &body), ERR_OK);
    for (size_t at = 0; at < body.size; at++) {
        for (unsigned i = 0; i < sizeof wild; i++) {
            body.data[at] ^= wild[i];
            keymgr_floors_clear(&back->floors);
            memset(back, 0, sizeof *back);
            const enum err e = keymgr_state_decode(secret_bytes(&body), back);
            cr_expect(e == ERR_OK || e == ERR_CORRUPT);
            body.data[at] ^= wild[i];
        }
    }
    drop_state(s);
    drop_state(back);
}

Test(keymgr_state, a_full_floor_table_evicts_the_oldest_idle_keyring_without_failures)
{
    struct keymgr_state *s = make_state(LIMIT_KEYRING_FLOORS, 0);
    uint8_t id[ID_SIZE] = { 1 };
    struct keymgr_floor *first = keymgr_floor_find(s, id);
    cr_assert_not_null(first);
    first->in_flight[0] = 1;
    memset(id, 0xaa, sizeof id);
    cr_assert_not_null(keymgr_floor_use(s, id));
    put_u32(memset(id, 0, sizeof id), 1);
    cr_expect_eq(keymgr_floor_find(s, id), first, "a comparison is under way");
    put_u32(id, 2);
    cr_expect_not_null(keymgr_floor_find(s, id), "its wrong passwords stay counted");
    put_u32(id, 11);
    cr_expect_null(keymgr_floor_find(s, id), "the oldest idle one without any went");
    drop_state(s);
}

Test(keymgr_state, spent_invites_are_kept_until_they_expire)
{
    struct keymgr_state *s = make_state(0, KEYMGR_INVITES);
    uint8_t id[ID_SIZE] = { 0, 0, 0xbb };
    cr_expect_null(keymgr_invite_use(s, id, 5000, 999), "full, none expired");
    cr_assert_not_null(keymgr_invite_use(s, id, 5000, 1000));
    cr_expect_not_null(keymgr_invite_find(s, id));
    put_u32(memset(id, 0, sizeof id), 1);
    cr_expect_null(keymgr_invite_find(s, id), "it had expired");
    drop_state(s);
}

static struct keymgr_floor *use_floor(struct keymgr_state *s, unsigned number)
{
    uint8_t id[ID_SIZE] = { 0 };
    put_u32(id, number);
    return keymgr_floor_use(s, id);
}

/* -- the journal -- */

enum { LARGE = 300, SECTOR = 512, SEALED = SMK_SLOT_OVERHEAD + KEYMGR_ENTRY };

static struct keymgr_slots begin_journal(struct keymgr_state *s)
{
    struct keymgr_slots slots = { .fd = { memfd_create("0", MFD_ALLOW_SEALING),
                                          memfd_create("1", MFD_ALLOW_SEALING) } };
    cr_assert_eq(keymgr_slots_store(&slots, s), ERR_OK);
    cr_assert_eq(slots.sequence, 2, "both slots are written before a journal begins");
    return slots;
}

static void fail_login(struct keymgr_slots *slots, struct keymgr_state *s, unsigned keyring)
{
    struct keymgr_floor *f = use_floor(s, keyring);
    f->failures[0]++;
    f->wait_until[0] = ++s->latest_s;
    cr_assert_eq(keymgr_slots_append(slots, s, f), ERR_OK);
}

static struct keymgr_state *load(struct keymgr_slots slots)
{
    struct keymgr_state *s = calloc(1, sizeof *s);
    cr_assert_eq(keymgr_slots_load(&slots, s), ERR_OK);
    return s;
}

static void expect_stored(const struct keymgr_slots *slots, const struct keymgr_state *s)
{
    struct keymgr_state *back = load(*slots);
    cr_expect(same_floors(s, back));
    cr_expect_arr_eq(back->failures, s->failures, sizeof s->failures);
    cr_expect_arr_eq(back->wait_until, s->wait_until, sizeof s->wait_until);
    cr_expect_eq(back->latest_s, s->latest_s);
    drop_state(back);
}

Test(keymgr_state, every_count_survives_a_restart_across_several_journals)
{
    struct keymgr_state *s = make_state(LARGE, 1);
    struct keymgr_slots slots = begin_journal(s);
    for (unsigned i = 0; i < 100; i++) {
        fail_login(&slots, s, 1 + i * 7); /* known keyrings, then new ones */
        expect_stored(&slots, s);
        s->failures[RECORD_PO]++;
        s->wait_until[RECORD_PO]++;
        cr_assert_eq(keymgr_slots_append(&slots, s, NULL), ERR_OK);
        expect_stored(&slots, s);
    }
    cr_expect_eq(slots.sequence, 6);
    drop_state(s);
}

Test(keymgr_state, a_count_writes_one_sector_with_the_most_keyrings)
{
    struct keymgr_state *s = make_state(LIMIT_KEYRINGS, 0);
    struct keymgr_slots slots = begin_journal(s);
    fail_login(&slots, s, 1);
    const off_t before = lseek(slots.fd[0], 0, SEEK_END);
    fail_login(&slots, s, LIMIT_KEYRINGS);
    cr_expect_eq(lseek(slots.fd[0], 0, SEEK_END) - before, SECTOR);
    cr_expect_eq(slots.sequence, 2);
    expect_stored(&slots, s);
    drop_state(s);
}

Test(keymgr_state, an_entry_that_both_files_have_lost_loses_only_itself)
{
    struct keymgr_state *s = make_state(LARGE, 0);
    struct keymgr_slots slots = begin_journal(s);
    for (unsigned keyring = 1; keyring <= 4; keyring++) {
        fail_login(&slots, s, keyring);
    }
    const off_t end = lseek(slots.fd[0], 0, SEEK_END);
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(pwrite(slots.fd[i], "damaged!", 8, end - SECTOR - SECTOR - 40), 8);
        cr_assert_eq(ftruncate(slots.fd[i], end - 1), 0);
    }
    cr_assert_eq(keymgr_slots_load(&slots, s), ERR_OK);
    cr_expect_eq(slots.damaged, 3);
    for (unsigned i = 0; i < 4; i++) {
        cr_expect_eq(keymgr_floors_at(&s->floors, i)->failures[0], i % 2 == 0);
    }
    fail_login(&slots, s, 5);
    expect_stored(&slots, s);
    drop_state(s);
}

Test(keymgr_state, damage_to_one_journal_or_its_slot_loses_no_count)
{
    static const uint8_t page[4096];
    for (unsigned trial = 0; trial < 8; trial++) {
        struct keymgr_state *s = make_state(LARGE, 0);
        struct keymgr_slots slots = begin_journal(s);
        const int fd = slots.fd[trial % 2];
        for (unsigned keyring = 1; keyring <= 20; keyring++) {
            fail_login(&slots, s, keyring);
        }
        const off_t end = lseek(fd, 0, SEEK_END);
        const off_t at[] = { 0, end - 9000, end - 20 };
        if (trial / 2 < 3) {
            cr_assert_gt(pwrite(fd, page, trial / 2 == 2 ? 8 : sizeof page, at[trial / 2]), 0);
        } else {
            cr_assert_eq(ftruncate(fd, end - (off_t)5 * SECTOR), 0);
        }
        expect_stored(&slots, s);
        keymgr_slots_scrub(&slots);
        cr_expect_eq(slots.damaged, 1u << trial % 2, "running, trial %u", trial);
        cr_assert_eq(keymgr_slots_load(&slots, s), ERR_OK);
        cr_expect_eq(slots.damaged, 1u << trial % 2, "stopped, trial %u", trial);
        drop_state(s);
    }
}

Test(keymgr_state, a_crash_between_the_two_journals_is_no_damage)
{
    struct keymgr_state *s = make_state(LARGE, 0);
    struct keymgr_slots slots = begin_journal(s);
    fail_login(&slots, s, 1);
    const off_t end = lseek(slots.fd[1], 0, SEEK_END);
    fail_login(&slots, s, 2);
    cr_assert_eq(ftruncate(slots.fd[1], end), 0);
    expect_stored(&slots, s);
    cr_assert_eq(keymgr_slots_load(&slots, s), ERR_OK);
    cr_expect(slots.damaged == 0 && !slots.mirrored);
    drop_state(s);
}

Test(keymgr_state, an_entry_from_another_position_or_journal_is_ignored)
{
    uint8_t entry[SEALED];
    struct keymgr_state *s = make_state(LARGE, 0);
    struct keymgr_slots slots = begin_journal(s);
    fail_login(&slots, s, 1);
    const off_t first = lseek(slots.fd[0], 0, SEEK_END) - SEALED;
    cr_assert_eq(pread(slots.fd[0], entry, SEALED, first), SEALED);
    fail_login(&slots, s, 1);
    cr_assert_eq(pwrite(slots.fd[0], entry, SEALED, first + SECTOR + SECTOR), SEALED);
    expect_stored(&slots, s);
    cr_assert_eq(keymgr_slots_store(&slots, s), ERR_OK);
    cr_assert_eq(keymgr_slots_store(&slots, s), ERR_OK);
    cr_assert_eq(pwrite(slots.fd[0], entry, SEALED, first), SEALED); /* a crash before ftruncate */
    expect_stored(&slots, s);
    drop_state(s);
}

Test(keymgr_state, a_torn_slot_leaves_the_other_with_its_journal)
{
    struct keymgr_state *s = make_state(LARGE, 0);
    struct keymgr_slots slots = begin_journal(s);
    fail_login(&slots, s, 1);
    cr_assert_eq(keymgr_slots_store(&slots, s), ERR_OK);
    cr_assert_eq(ftruncate(slots.fd[1], SMK_SLOT_LARGE), 0);
    expect_stored(&slots, s);
    drop_state(s);
}

Test(keymgr_state, logins_are_counted_when_the_files_cannot_grow)
{
    struct keymgr_state *s = make_state(LARGE, 0);
    struct keymgr_slots slots = begin_journal(s);
    cr_assert_eq(fcntl(slots.fd[0], F_ADD_SEALS, F_SEAL_GROW), 0);
    cr_assert_eq(fcntl(slots.fd[1], F_ADD_SEALS, F_SEAL_GROW), 0);
    fail_login(&slots, s, 1);
    fail_login(&slots, s, 2);
    expect_stored(&slots, s);
    drop_state(s);
}

Test(keymgr_state, refusals_take_the_place_of_expired_invites_only)
{
    struct keymgr_state *s = make_state(0, KEYMGR_INVITES), *back = calloc(1, sizeof *back);
    SECRET_SCOPED body = { 0 };
    cr_assert_not_null(back);
    s->latest_s = 1000;
    for (unsigned i = 0; i < KEYMGR_INVITES; i++) {
        s->invite[i].expiry = i < 2 ? 999 : 1001;
    }
    s->so_refusals.count = 3;
    for (unsigned i = 0; i < 3; i++) {
        memset(s->so_refusals.tag[i], 0xa0 + (int)i, ID_SIZE);
    }
    cr_assert_eq(keymgr_state_encode(s, &body), ERR_OK);
    cr_expect_eq(get_u32(body.data), KEYMGR_FORM_2, "notes need no section");
    cr_assert_eq(keymgr_state_decode(secret_bytes(&body), back), ERR_OK);
    for (unsigned i = 2; i < KEYMGR_INVITES; i++) {
        cr_expect_not_null(keymgr_invite_find(back, s->invite[i].invite_id));
    }
    cr_expect_eq(back->so_refusals.count, 2);
    cr_expect_arr_eq(back->so_refusals.tag, s->so_refusals.tag, (size_t)2 * ID_SIZE);
    cr_expect_null(keymgr_invite_find(back, s->so_refusals.tag[0]));
    drop_state(s);
    drop_state(back);
}

Test(keymgr_state, a_delayed_hsm_so_is_stored_with_a_count_at_which_release_1_0_0_erases_nothing)
{
    struct keymgr_state *s = make_state(0, 0), *back = calloc(1, sizeof *back);
    uint8_t entry[KEYMGR_ENTRY];
    SECRET_SCOPED body = { 0 };
    cr_assert_not_null(back);
    s->policy.value[POLICY_HSM_LUNA_LOCKOUT] = 0;
    s->failures[RECORD_HSM_SO] = 5;
    s->wait_until[RECORD_HSM_SO] = 0; /* as after `hsm clock` */
    keymgr_entry_encode(s, NULL, 0, entry);
    cr_expect_eq(entry[8], LIMIT_MAX_FAIL_SO - 1);
    cr_assert_eq(keymgr_state_encode(s, &body), ERR_OK);
    cr_assert_eq(keymgr_state_decode(secret_bytes(&body), back), ERR_OK);
    cr_expect_geq(back->failures[RECORD_HSM_SO], 5);
    drop_state(s);
    drop_state(back);
}

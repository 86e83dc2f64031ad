/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the membership list and the signed heartbeat. */
#include "sks_vectors.h"

#include "sks/membership/membership.h"

static struct smk_opener opener;

static void setup(void)
{
    struct smk_set s = { 0 };
    cr_assert_eq(smk_set_decode(vector_hex(vector_section("keys"), "smk_set_plain"), &s), ERR_OK);
    cr_assert_eq(smk_opener_make(&s, SMK_MEMBERSHIP, vector_key("cluster_id"), &opener), ERR_OK);
}

TestSuite(sks_membership, .init = setup, .timeout = 60);

static enum err open_ours(struct bytes sealed, struct membership *r)
{
    return membership_open(sealed, vector_key("cluster_id"), &opener, r);
}

Test(sks_membership, known_membership_lists_open_and_seal_to_the_same_bytes)
{
    json_t *c = vector_section("roster");
    const struct bytes one = vector_hex(c, "one_member"), two = vector_hex(c, "two_members");
    struct membership r = { 0 };
    struct blob_membership_row joiner;
    uint8_t out[LIMIT_MEMBERSHIP], row[BLOB_MEMBERSHIP_ROW];
    size_t size = 0;
    cr_assert_eq(open_ours(one, &r), ERR_OK);
    cr_expect_eq(r.version, vector_number(c, "version"));
    cr_expect_eq(r.peer_unseal_window_s, vector_number(c, "inherit_window"));
    cr_assert_eq(
        membership_seal_with(&r, &opener, vector_fixed(c, "nonce", CRYPT_NONCE), out, &size),
        ERR_OK);
    cr_expect(vector_same(one, out, size));
    blob_membership_row_write(&r.row[0], row);
    cr_expect(vector_same(vector_hex(c, "row_donor"), row, sizeof(row)));
    cr_expect(vector_same(vector_hex(c, "ID_donor_pub"), r.row[0].id_pub, 32));
    blob_membership_row(two, 1, &joiner);
    blob_membership_row_write(&joiner, row);
    cr_expect(vector_same(vector_hex(c, "row_joiner"), row, sizeof(row)));
    cr_assert_eq(membership_put(&r, &joiner), ERR_OK);
    r.version = vector_number(c, "two_members_version");
    const uint8_t *nonce = vector_fixed(c, "two_members_nonce", CRYPT_NONCE);
    cr_assert_eq(membership_seal_with(&r, &opener, nonce, out, &size), ERR_OK);
    cr_expect(vector_same(two, out, size));
    cr_assert_eq(membership_seal(&r, &opener, out, &size), ERR_OK);
    cr_expect_eq(open_ours(bytes_of(out, size), &r), ERR_OK);
}

Test(sks_membership, every_negative_membership_vector_gives_its_expected_result)
{
    json_t *c = NULL;
    size_t i = 0;
    json_array_foreach(vector_section("roster_negative"), i, c)
    {
        struct membership r = { 0 };
        EXPECT_VERDICT(c, open_ours(vector_hex(c, "roster"), &r));
    }
}

Test(sks_membership, every_flipped_bit_and_every_truncation_is_refused)
{
    const struct bytes sealed = vector_hex(vector_section("roster"), "two_members");
    struct membership r = { 0 };
    uint8_t copy[LIMIT_MEMBERSHIP];
    memcpy(copy, sealed.data, sealed.size);
    for (size_t bit = 0; bit < sealed.size * 8; bit++) {
        copy[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_expect_neq(open_ours(bytes_of(copy, sealed.size), &r), ERR_OK, "bit %zu", bit);
        copy[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    for (size_t size = 0; size < sealed.size; size++) {
        cr_expect_eq(open_ours(bytes_of(copy, size), &r), ERR_MALFORMED);
    }
}

Test(sks_membership, a_membership_list_holds_up_to_32_sorted_rows)
{
    struct membership r = { .version = 1 }, back;
    struct envelope_identities ids;
    uint8_t out[LIMIT_MEMBERSHIP];
    size_t size = 0;
    memcpy(r.cluster_id, vector_key("cluster_id"), ID_SIZE);
    cr_expect_eq(membership_seal(&r, &opener, out, &size), ERR_BAD_CONTENT);
    for (unsigned i = 0; i < LIMIT_MEMBERSHIP_ROWS; i++) {
        struct blob_membership_row row = { .state = i % 2 == 0 ? BLOB_MEMBERSHIP_ACTIVE
                                                               : BLOB_MEMBERSHIP_REMOVED,
                                           .suite = 1 };
        row.member_id[0] = (uint8_t)(i * 37u + 1u);
        cr_assert_eq(membership_put(&r, &row), ERR_OK);
        cr_assert_eq(membership_put(&r, &row), ERR_OK); /* replaces the row */
    }
    struct blob_membership_row late = { .member_id = { 0 }, .state = BLOB_MEMBERSHIP_ACTIVE };
    cr_expect_eq(membership_put(&r, &late), ERR_FULL);
    cr_assert_eq(membership_seal(&r, &opener, out, &size), ERR_OK);
    cr_expect_eq(size, LIMIT_MEMBERSHIP);
    cr_assert_eq(open_ours(bytes_of(out, size), &back), ERR_OK);
    late.member_id[0] = 38; /* the id of the removed member with i == 1 */
    cr_expect_not_null(membership_find(&back, late.member_id));
    cr_expect_null(membership_find_active(&back, late.member_id));
    cr_assert_eq(membership_identities(&back, &ids), ERR_OK);
    cr_expect_eq(ids.count, LIMIT_MEMBERSHIP_ROWS / 2);
    for (unsigned i = 0; i < back.count; i++) {
        back.row[i].state = BLOB_MEMBERSHIP_REMOVED;
    }
    cr_expect_eq(membership_identities(&back, &ids), ERR_NOTFOUND);
}

static void put_row(struct membership *r, uint8_t id, enum blob_membership_state state)
{
    struct blob_membership_row row = { .state = (uint8_t)state, .suite = 1 };
    memset(row.member_id, id, ID_SIZE);
    cr_assert_eq(membership_put(r, &row), ERR_OK);
}

Test(sks_membership, a_full_list_compacts_removed_members_into_a_tombstone_row)
{
    /* SHA-256("ringkeep/1/removed" || id)[0:8] of the ids 01.. and 02.. */
    static const uint8_t marks[16] = { 0xec, 0xc4, 0x4d, 0x2a, 0xe3, 0x39, 0x02, 0xa9,
                                       0x4e, 0x40, 0x50, 0x06, 0x09, 0x70, 0x00, 0x60 };
    static const uint8_t first_tombstone[ID_SIZE] = { 255, 255, 255, 255, 255, 255, 255, 255,
                                                      0,   0,   0,   0,   0,   0,   0,   1 };
    struct membership r = { .version = 1 };
    uint8_t id[ID_SIZE];
    for (unsigned i = 1; i <= LIMIT_MEMBERSHIP_ROWS; i++) {
        put_row(&r, (uint8_t)i, i < 4 ? BLOB_MEMBERSHIP_REMOVED : BLOB_MEMBERSHIP_ACTIVE);
    }
    cr_expect(membership_has_space(&r));
    cr_assert_eq(membership_make_space(&r), ERR_OK);
    cr_assert_eq(r.count, LIMIT_MEMBERSHIP_ROWS - 1);
    const struct blob_membership_row *tombstone = &r.row[r.count - 1];
    cr_expect_arr_eq(tombstone->member_id, first_tombstone, ID_SIZE);
    cr_expect_arr_eq(tombstone->id_pub, marks, sizeof marks);
    cr_expect(membership_knows(&r, memset(id, 2, sizeof id)));
    cr_expect_null(membership_find(&r, id));
    cr_expect_not_null(membership_find(&r, memset(id, 3, sizeof id)), "no more goes than must");
    cr_expect_not(membership_knows(&r, memset(id, 99, sizeof id)));
}

Test(sks_membership, removed_members_never_prevent_adding_a_member)
{
    struct membership r = { .version = 1 };
    for (unsigned i = 1; i < LIMIT_MEMBERSHIP_ROWS; i++) {
        put_row(&r, (uint8_t)i, BLOB_MEMBERSHIP_ACTIVE);
    }
    for (unsigned i = 32; i < 200; i++) {
        cr_assert_eq(membership_make_space(&r), ERR_OK, "member %u", i);
        put_row(&r, (uint8_t)i, BLOB_MEMBERSHIP_ACTIVE);
        cr_expect_not(membership_has_space(&r));
        cr_expect_eq(membership_make_space(&r), ERR_FULL);
        put_row(&r, (uint8_t)i, BLOB_MEMBERSHIP_REMOVED);
    }
}

Test(sks_membership, a_heartbeat_is_checked_for_its_signature_and_age)
{
    json_t *c = vector_section("beacon"), *r = vector_section("roster");
    const struct bytes known = vector_hex(c, "beacon");
    const uint8_t *cluster = vector_key("cluster_id"), *id = vector_fixed(r, "ID_donor_pub", 32);
    struct membership_signed_heartbeat b = { .time = vector_number(c, "time"),
                                             .membership_version =
                                                 vector_number(c, "roster_version") };
    struct membership_signed_heartbeat back;
    uint8_t out[MEMBERSHIP_SIGNED_HEARTBEAT];
    memcpy(b.member_id, vector_key("donor_id"), ID_SIZE);
    memcpy(b.audit_head, vector_fixed(c, "audit_head", 32), 32);
    cr_assert_eq(
        membership_signed_heartbeat_sign(&b, cluster, vector_fixed(r, "ID_donor_priv", 32), out),
        ERR_OK);
    cr_expect(vector_same(known, out, sizeof(out)));
    cr_assert_eq(membership_signed_heartbeat_verify(known, cluster, id, &back), ERR_OK);
    cr_expect(back.time == b.time && back.membership_version == b.membership_version);
    cr_expect_eq(membership_signed_heartbeat_verify(known, vector_key("domain_id"), id, &back),
                 ERR_BAD_TAG);
    cr_expect_eq(membership_signed_heartbeat_verify(bytes_of(known.data, 127), cluster, id, &back),
                 ERR_MALFORMED);
    for (size_t bit = 0; bit < sizeof(out) * 8; bit++) {
        out[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_expect_eq(
            membership_signed_heartbeat_verify(bytes_of(out, sizeof(out)), cluster, id, &back),
            ERR_BAD_TAG);
        out[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    cr_expect_eq(membership_signed_heartbeat_fresh(1000, 7200, 8200), ERR_OK);
    cr_expect_eq(membership_signed_heartbeat_fresh(1000, 7200, 8201), ERR_REFUSED);
    cr_expect_eq(membership_signed_heartbeat_fresh(1300, 7200, 1000), ERR_OK);
    cr_expect_eq(membership_signed_heartbeat_fresh(1301, 7200, 1000), ERR_REFUSED);
    cr_expect_eq(membership_signed_heartbeat_fresh(0, 7200, b.time), ERR_REFUSED);
}

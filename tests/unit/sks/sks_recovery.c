/* SPDX-License-Identifier: Apache-2.0 */
/* Tests shares, their text form and the recovery key's row (docs/internals/formats.md 10). The
 * known answers come from tests/lib/backup.py, an independent implementation. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "proto/backup/share.h"
#include "proto/envelope_purpose.h"
#include "sks/recovery.h"

TestSuite(sks_recovery, .timeout = 60);

static const uint8_t cluster[ID_SIZE] = "cluster of tests", smk[ID_SIZE] = "id of that SMK.";

static void begin(void)
{
    cr_assert_eq(crypt_init(), ERR_OK);
}

Test(sks_recovery, any_m_of_n_shares_give_the_secret_and_fewer_do_not, .init = begin)
{
    uint8_t secret[32], back[32];
    struct shamir_share all[LIMIT_SHARES], some[LIMIT_SHARES];
    for (unsigned needed = 1; needed <= 5; needed++) {
        cr_assert_eq(crypt_random(secret, sizeof secret), ERR_OK);
        cr_assert_eq(shamir_split(secret, needed, 5, all), ERR_OK);
        for (unsigned set = 1; set < 32; set++) {
            unsigned n = 0;
            for (unsigned i = 0; i < 5; i++) {
                if ((set >> i & 1u) != 0) {
                    some[n++] = all[i];
                }
            }
            cr_assert_eq(shamir_join(some, n, back), ERR_OK);
            const bool same = memcmp(secret, back, sizeof back) == 0;
            cr_expect(n >= needed || !same, "%u of %u shares tell the secret", n, needed);
            cr_expect(n != needed || same, "%u shares do not suffice", n);
        }
    }
    some[0] = all[1];
    some[1] = all[1];
    cr_expect_eq(shamir_join(some, 2, back), ERR_MALFORMED, "one share twice");
    some[0].x = 0;
    cr_expect_eq(shamir_join(some, 1, back), ERR_MALFORMED, "a share that is the secret");
}

/* The secret's bytes are 0..31, and the polynomial is s + 0x53 x + 0xca x^2 over GF(256). The test
 * checks bytes 0 and 31 for x = 1, 2, 3. */
Test(sks_recovery, shares_have_known_values, .init = begin)
{
    uint8_t secret[32], randomness[2][32];
    struct shamir_share s[3];
    for (unsigned i = 0; i < 32; i++) {
        secret[i] = (uint8_t)i;
    }
    memset(randomness[0], 0x53, 32);
    memset(randomness[1], 0xca, 32);
    shamir_split_with(secret, (const uint8_t(*)[SHAMIR_SECRET])randomness, 3, 3, s);
    static const uint8_t first[3] = { 0x99, 0xa3, 0x3a }, last[3] = { 0x86, 0xbc, 0x25 };
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_eq(s[i].y[0], first[i], "share %u: %02x", i + 1, s[i].y[0]);
        cr_expect_eq(s[i].y[31], last[i], "share %u: %02x", i + 1, s[i].y[31]);
    }
}

Test(sks_recovery, the_recovery_key_depends_on_the_smk_id, .init = begin)
{
    static const uint8_t secret[32] = "a secret that shares make whole";
    struct recovery_key a, b;
    cr_assert_eq(recovery_key_make(secret, cluster, smk, &a), ERR_OK);
    cr_assert_eq(recovery_key_make(secret, cluster, cluster, &b), ERR_OK);
    cr_expect_arr_neq(a.ak_pub, b.ak_pub, 32);
    cr_expect_arr_neq(a.id_pub, b.id_pub, 32);
}

/* -- shares as text -- */

static struct backup_share a_share(void)
{
    struct backup_share s = { .x = 2, .needed = 3, .tag = { 1, 2, 3, 4 } };
    memset(s.y, 0xa5, sizeof s.y);
    return s;
}

Test(sks_recovery, share_text_may_have_comments_capitals_and_line_breaks, .init = begin)
{
    const struct backup_share s = a_share();
    struct backup_share back;
    char text[BACKUP_SHARE_TEXT],
        loose[1024] = "# Share of bob, keep it well\r\n \t# lines aside\r\n";
    backup_share_write(&s, text);
    size_t at = strlen(loose);
    for (const char *c = text; *c != '\0'; c++) {
        loose[at++] = (char)(*c == '-' ? ((c - text) % 36 == 35 ? '\n' : ' ') : *c - 'a' + 'A');
    }
    (void)snprintf(loose + at, sizeof loose - at, " .\r\n");
    cr_assert_eq(backup_share_read(text, &back), ERR_OK);
    cr_expect(back.x == 2 && back.needed == 3 && !back.pin);
    cr_expect_arr_eq(back.y, s.y, 32);
    cr_assert_eq(backup_share_read(loose, &back), ERR_OK);
    cr_expect_arr_eq(back.y, s.y, 32);
}

/* Replaces each letter with another that is valid there, so only the checksum can detect it. */
Test(sks_recovery, any_mistyped_letter_in_a_share_is_detected, .init = begin)
{
    const struct backup_share s = a_share();
    struct backup_share back;
    char text[BACKUP_SHARE_TEXT], wrong[BACKUP_SHARE_TEXT];
    backup_share_write(&s, text);
    for (size_t i = 0; text[i] != '\0'; i++) {
        memcpy(wrong, text, sizeof wrong);
        if (text[i] != '-') {
            const char *others = strchr("aiou", text[i]) != NULL ? "ai" : "bd";
            wrong[i] = others[text[i] == others[0] ? 1 : 0];
            cr_expect_eq(backup_share_read(wrong, &back), ERR_DATA_INVALID, "at %zu", i);
        }
    }
    text[40] = '\0';
    cr_expect_eq(backup_share_read(text, &back), ERR_MALFORMED, "some words only");
    cr_expect_eq(backup_share_read("", &back), ERR_MALFORMED);
}

Test(sks_recovery, a_pin_protected_share_is_recovered_only_with_the_right_pin, .init = begin)
{
    const struct backup_share plain = a_share();
    struct backup_share s = plain;
    cr_assert_eq(backup_share_toggle_pin(&s, bytes_of_text("1234")), ERR_OK);
    cr_expect(s.pin);
    cr_expect_arr_neq(s.y, plain.y, 32);
    struct backup_share wrong = s;
    cr_assert_eq(backup_share_toggle_pin(&wrong, bytes_of_text("1235")), ERR_OK);
    cr_expect_arr_neq(wrong.y, plain.y, 32);
    cr_assert_eq(backup_share_toggle_pin(&s, bytes_of_text("1234")), ERR_OK);
    cr_expect_arr_eq(s.y, plain.y, 32);
}

/* the recovery key's row in the membership list */

static void put_member(struct membership *r, uint8_t id, unsigned state)
{
    struct blob_membership_row row = { .state = (uint8_t)state, .suite = BLOB_SUITE };
    memset(row.member_id, id, ID_SIZE);
    cr_assert_eq(membership_put(r, &row), ERR_OK);
}

Test(sks_recovery, the_membership_list_keeps_one_recovery_key_and_never_evicts_it, .init = begin)
{
    struct membership r = { .version = 7 };
    struct envelope_identities i;
    struct recovery_key key = { .ak_pub = { 1 }, .id_pub = { 2 } };
    const uint8_t hash[32] = { 3 };
    for (uint8_t id = 1; id <= LIMIT_MEMBERSHIP_ROWS; id++) {
        put_member(&r, id, id == 1 ? BLOB_MEMBERSHIP_REMOVED : BLOB_MEMBERSHIP_ACTIVE);
    }
    cr_assert_eq(membership_put_recovery(&r, &key, hash), ERR_OK);
    cr_expect_eq(r.version, 8u);
    cr_expect_not(membership_has_space(&r), "31 members and the key");
    key.ak_pub[0] = 9;
    cr_assert_eq(membership_put_recovery(&r, &key, hash), ERR_OK);
    cr_assert_not_null(membership_recovery(&r));
    cr_expect_eq(membership_recovery(&r)->ak_pub[0], 9, "the newer one alone");
    cr_assert_eq(membership_identities(&r, &i), ERR_OK);
    cr_expect_eq(i.count, LIMIT_MEMBERSHIP_ROWS);
    r.row[0].state = BLOB_MEMBERSHIP_REMOVED;
    cr_assert_eq(membership_make_space(&r), ERR_OK);
    cr_expect_not_null(membership_recovery(&r), "a removed member goes instead");
}

/* -- clients after a restore
 * ------------------------------------------------------------------------ */

Test(sks_recovery, a_successor_list_must_be_newer_and_signed_by_the_recovery_key, .init = begin)
{
    static const uint8_t secret[32] = "a secret that shares make whole";
    struct recovery_key key;
    struct envelope_pinned pinned = { .identities = { .membership_version = 5, .count = 2 } };
    struct envelope_identities next = { .membership_version = 6, .count = 1 };
    uint8_t successors[ENVELOPE_IDENTITIES_MAX + 64];
    cr_assert_eq(recovery_key_make(secret, cluster, smk, &key), ERR_OK);
    memset(pinned.identities.row[0].member_id, 1, ID_SIZE);
    memset(pinned.identities.row[1].member_id, 0xfe, ID_SIZE);
    memcpy(pinned.identities.row[1].id_pub, key.id_pub, 32);
    memset(next.row[0].member_id, 2, ID_SIZE);
    const size_t size = envelope_identities_encode(&next, successors);
    cr_assert_eq(
        envelope_identities_sign(bytes_of(successors, size), cluster, secret, successors + size),
        ERR_OK);
    cr_expect_eq(envelope_successors_take(&pinned, cluster, bytes_of(successors, size + 64)),
                 ERR_REFUSED);
    cr_assert_eq(envelope_identities_sign(bytes_of(successors, size), cluster, key.id_private,
                                          successors + size),
                 ERR_OK);
    struct envelope_pinned newer = pinned;
    newer.identities.membership_version = 6;
    cr_expect_eq(envelope_successors_take(&newer, cluster, bytes_of(successors, size + 64)),
                 ERR_REFUSED, "not newer");
    cr_expect_eq(envelope_successors_take(&pinned, cluster, bytes_of(successors, size + 64)),
                 ERR_OK);
    cr_expect_eq(pinned.identities.row[0].member_id[0], 2);
}

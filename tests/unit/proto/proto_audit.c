/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the audit log's Merkle tree and consistency proofs against an independent, recursive
 * implementation of RFC 9162. Also tests the parsing of dates and audit classes. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "proto/audit/audit.h"

TestSuite(proto_audit, .timeout = 60);

#define LEAVES 70u

static void leaf_of(unsigned i, uint8_t out[AUDIT_HASH])
{
    char text[16];
    (void)snprintf(text, sizeof text, "leaf %u", i);
    audit_leaf(bytes_of_text(text), out);
}

/* Computes the Merkle tree hash of leaves [a, b), as RFC 9162 defines it. */
static void tree_hash(unsigned a, unsigned b, uint8_t out[AUDIT_HASH])
{
    uint8_t both[1 + 2 * AUDIT_HASH] = { 1 };
    unsigned k = 1;
    if (b - a == 1) {
        leaf_of(a, out);
        return;
    }
    while (2 * k < b - a) {
        k *= 2;
    }
    tree_hash(a, a + k, both + 1);
    tree_hash(a + k, b, both + 1 + AUDIT_HASH);
    const struct bytes chunk = bytes_of(both, sizeof both);
    digest_sha256(&chunk, 1, out);
}

static void fill(struct audit_tree *t, unsigned from, unsigned to)
{
    uint8_t leaf[AUDIT_HASH];
    audit_tree_begin(t, from);
    for (unsigned i = from; i < to; i++) {
        leaf_of(i, leaf);
        cr_assert_eq(audit_tree_add(t, 0, leaf), ERR_OK);
    }
}

Test(proto_audit, the_merkle_root_matches_rfc9162)
{
    struct audit_tree t;
    uint8_t root[AUDIT_HASH], known[AUDIT_HASH];
    char hex[2 * AUDIT_HASH + 1];
    fill(&t, 0, 0);
    audit_tree_root(&t, root);
    cr_expect_str_eq(hex_from(bytes_of(root, sizeof root), hex),
                     "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    for (unsigned n = 1; n < LEAVES; n++) {
        fill(&t, 0, n);
        audit_tree_root(&t, root);
        tree_hash(0, n, known);
        cr_expect_arr_eq(root, known, sizeof root, "%u leaves", n);
    }
}

Test(proto_audit, extending_a_tree_by_subtree_hashes_gives_the_root_of_all_leaves)
{
    for (unsigned m = 0; m < LEAVES; m += 3) {
        for (unsigned n = m; n < LEAVES; n += 5) {
            struct audit_tree older, added, complete;
            uint8_t a[AUDIT_HASH], b[AUDIT_HASH];
            fill(&older, 0, m);
            fill(&added, m, n);
            fill(&complete, 0, n);
            const struct bytes nodes = bytes_of(added.node, (size_t)added.used * AUDIT_HASH);
            cr_assert_eq(audit_tree_extend(&older, n, nodes), ERR_OK, "%u to %u", m, n);
            audit_tree_root(&older, a);
            audit_tree_root(&complete, b);
            cr_expect_arr_eq(a, b, sizeof a, "%u to %u", m, n);
        }
    }
}

/* Computes SUBPROOF(m, D[a:b], complete), as RFC 9162 defines it. */
static void subproof(
    unsigned m, unsigned a, unsigned b, bool complete, struct audit_consistency *out)
{
    unsigned k = 1;
    if (m == b - a) {
        if (!complete) {
            tree_hash(a, b, out->hash[out->count++]);
        }
        return;
    }
    while (2 * k < b - a) {
        k *= 2;
    }
    if (m <= k) {
        subproof(m, a, a + k, complete, out);
        tree_hash(a + k, b, out->hash[out->count++]);
    } else {
        subproof(m - k, a + k, b, false, out);
        tree_hash(a, a + k, out->hash[out->count++]);
    }
}

static void expect_only_this_proof(struct audit_consistency p, uint8_t root[AUDIT_HASH])
{
    cr_assert(audit_consistency_holds(&p, root));
    for (unsigned i = 0; i < p.count + 2; i++) {
        uint8_t *hash = i < p.count ? p.hash[i] : i == p.count ? p.from_root : root;
        hash[0] ^= 1;
        cr_assert_not(audit_consistency_holds(&p, root));
        hash[0] ^= 1;
    }
    p.count++;
    cr_assert_not(audit_consistency_holds(&p, root));
    p.count -= 2;
    cr_assert_not(audit_consistency_holds(&p, root));
}

Test(proto_audit, consistency_proofs_match_rfc9162_and_altered_ones_fail)
{
    for (unsigned m = 1; m < 35; m++) {
        struct audit_tree older;
        struct audit_consistency begun;
        struct audit_path path;
        uint8_t hash[AUDIT_HASH];
        fill(&older, 0, m);
        audit_consistency_begin(&older, &begun, &path);
        for (unsigned n = m + 1; n <= 35; n++) {
            struct audit_consistency made = begun, known = { .count = 0 };
            leaf_of(n - 1, hash);
            cr_assert_eq(audit_path_add(&path, hash, false), ERR_OK);
            audit_consistency_end(&path, &made);
            subproof(m, 0, n, true, &known);
            cr_assert_eq(made.count, known.count, "%u to %u", m, n);
            cr_assert_arr_eq(made.hash, known.hash, (size_t)known.count * AUDIT_HASH);
            tree_hash(0, n, hash);
            expect_only_this_proof(made, hash);
        }
    }
}

Test(proto_audit, valid_dates_are_normalized_to_utc_and_invalid_ones_are_refused)
{
    static const char *const good[][2] = {
        { "2026", "2026-01-01T00:00:00Z" },
        { "2026-12", "2026-12-01T00:00:00Z" },
        { "2028-02-29", "2028-02-29T00:00:00Z" },
        { "2026-12-01T10", "2026-12-01T10:00:00Z" },
        { "2026-12-01 10:15", "2026-12-01T10:15:00Z" },
        { "2026-12-01t10:15:02.5z", "2026-12-01T10:15:02Z" },
        { "2026-12-01T00:30:00+01:00", "2026-11-30T23:30:00Z" },
        { "2026-12-01T10:00-0530", "2026-12-01T15:30:00Z" },
        { "1900", "1970-01-01T00:00:00Z" },
        { "9999-12-31T23:59:59-01", "9999-12-31T23:59:59Z" },
    };
    static const char *const bad[] = { "",
                                       "yesterday",
                                       "26-12-01",
                                       "01.12.2026",
                                       "2026-1-1",
                                       "2026-13",
                                       "2026-02-29",
                                       "2026-12-00",
                                       "20261201",
                                       "2026-12-01T24",
                                       "2026-12-01T10:60",
                                       "2026-12-01T",
                                       "2026-12-01T10+25",
                                       "2026-12-01T10:15 CET",
                                       "1796000000" };
    char out[24];
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        cr_assert_eq(audit_time_read(good[i][0], out), ERR_OK, "%s", good[i][0]);
        cr_expect_str_eq(out, good[i][1]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        cr_expect_eq(audit_time_read(bad[i], out), ERR_USAGE, "%s", bad[i]);
    }
}

Test(proto_audit, a_tree_has_one_peak_per_set_bit_of_its_leaf_count)
{
    struct audit_tree t, back;
    fill(&t, 0, 13);
    const struct bytes peaks = bytes_of(t.node, (size_t)t.used * AUDIT_HASH);
    cr_expect_eq(t.used, 3);
    cr_assert_eq(audit_tree_of_peaks(13, peaks, &back), ERR_OK);
    cr_expect_arr_eq(t.node, back.node, (size_t)t.used * AUDIT_HASH);
    cr_expect_eq(audit_tree_of_peaks(12, peaks, &back), ERR_MALFORMED);
    cr_expect_eq(audit_tree_of_peaks(15, peaks, &back), ERR_MALFORMED);
    cr_expect_eq(audit_tree_of_peaks(AUDIT_COUNT, peaks, &back), ERR_MALFORMED);
}

Test(proto_audit, audit_class_names_are_parsed_and_printed)
{
    unsigned choice = 0;
    char bad[LIMIT_NAME], text[AUDIT_CHOICE_TEXT];
    cr_assert_eq(audit_choice_read("Manage, first,SUCCESS", &choice, bad), ERR_OK);
    cr_expect_eq(choice, (unsigned)(AUDIT_MANAGE | AUDIT_FIRST | AUDIT_SUCCESS));
    audit_choice_text(choice, text);
    cr_expect_str_eq(text, "manage,first,success");
    cr_assert_eq(audit_choice_read("all", &choice, bad), ERR_OK);
    cr_expect_eq(choice, AUDIT_CHOICES & ~(unsigned)AUDIT_HOLD);
    cr_assert_eq(audit_choice_read("none", &choice, bad), ERR_OK);
    cr_expect_eq(choice, 0);
    cr_expect_eq(audit_choice_read("manage,uses", &choice, bad), ERR_USAGE);
    cr_expect_str_eq(bad, "uses");
    audit_choice_text(AUDIT_CHOICES, text);
    cr_expect_eq(strlen(text) < sizeof text, true);
}

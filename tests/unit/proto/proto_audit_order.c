/* SPDX-License-Identifier: Apache-2.0 */
/* Tests audit logs whose lines arrive in any order: intact logs verify, and damaged ones never
 * do. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "proto/audit/order.h"

TestSuite(audit_order, .timeout = 60);

#define FILES 3u
#define PER_FILE 6u /* lines: a mark, two records and their seal, one record and its seal */
#define LINES (FILES * PER_FILE)
#define RECORDS (FILES * 3u)

static const uint8_t key[32] = { 5 };
/* The logs of two cores. Their records are identical, and only their seals differ. */
static char logs[2][LINES][LIMIT_AUDIT_LINE];

static void write_seal(struct audit_seal *s, const struct audit_tree *t, bool mark, char *line)
{
    s->count = t->count;
    s->mark = mark;
    if (mark) {
        s->hash_count = t->used;
        memcpy(s->peak, t->node, (size_t)t->used * AUDIT_HASH);
    }
    audit_tree_root(t, s->root);
    cr_assert_gt(audit_seal_sign(key, key, line, audit_seal_body(s, line)), 0);
    s->number++;
    s->hash_count = 0;
}

static void write_logs(void)
{
    cr_assert_eq(crypt_init(), ERR_OK);
    for (uint8_t k = 0; k < 2; k++) {
        struct audit_seal s = { .time = "2026-12-21T10:15:02Z", .core = { k }, .log = { k } };
        struct audit_tree t;
        uint8_t leaf[AUDIT_HASH];
        audit_tree_begin(&t, 0);
        cr_assert_eq(ed25519_public(key, s.next), ERR_OK);
        for (unsigned i = 0; i < LINES; i++) {
            const char kind = "mrrsrs"[i % PER_FILE];
            if (kind != 'r') {
                write_seal(&s, &t, kind == 'm', logs[k][i]);
                continue;
            }
            (void)snprintf(logs[k][i], LIMIT_AUDIT_LINE, "{\"n\":%u,\"what\":\"x\"}",
                           (unsigned)t.count + 1);
            audit_leaf(bytes_of_text(logs[k][i]), leaf);
            memcpy(s.short_hash[s.hash_count++], leaf, AUDIT_SHORT);
            cr_assert_eq(audit_tree_add(&t, 0, leaf), ERR_OK);
        }
    }
}

static bool identity(void *arg, const uint8_t core[ID_SIZE], uint8_t out[32])
{
    (void)arg, (void)core;
    return ed25519_public(key, out) == ERR_OK;
}

static enum err ignore(void *arg, const struct audit_check *run, struct bytes line)
{
    (void)arg, (void)run, (void)line;
    return ERR_OK;
}

struct input {
    const char *line[4 * LINES];
    unsigned count;
    bool relayed;
    struct audit_order_result result;
    uint64_t records;
};

static void add(struct input *in, unsigned log, unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        in->line[in->count++] = logs[log][i];
    }
}

static void shuffle(struct input *in, unsigned seed)
{
    for (unsigned i = in->count - 1; i > 0; i--) {
        const unsigned k = (unsigned)rand_r(&seed) % (i + 1);
        const char *line = in->line[i];
        in->line[i] = in->line[k];
        in->line[k] = line;
    }
}

static enum err verify(struct input *in)
{
    struct audit_order *o = NULL;
    enum err e = audit_order_open(identity, ignore, NULL, &o);
    for (unsigned i = 0; i < in->count && e == ERR_OK; i++) {
        e = audit_order_line(o, bytes_of_text(in->line[i]), in->relayed);
    }
    e = e == ERR_OK ? audit_order_end(o) : e;
    in->result = *audit_order_result(o);
    for (size_t i = 0; i < in->result.spans; i++) {
        in->records += in->result.span[i].count - in->result.span[i].before;
    }
    audit_order_close(o);
    return e;
}

Test(audit_order, files_of_two_logs_verify_in_any_order, .init = write_logs)
{
    static const unsigned orders[][FILES] = { { 0, 1, 2 }, { 0, 2, 1 }, { 1, 0, 2 },
                                              { 1, 2, 0 }, { 2, 0, 1 }, { 2, 1, 0 } };
    for (unsigned k = 0; k < 6; k++) {
        struct input in = { .count = 0 };
        for (unsigned f = 0; f < FILES; f++) {
            add(&in, 0, orders[k][f] * PER_FILE, (orders[k][f] + 1) * PER_FILE);
            add(&in, 1, orders[5 - k][f] * PER_FILE, (orders[5 - k][f] + 1) * PER_FILE);
        }
        cr_expect_eq(verify(&in), ERR_OK, "order %u: %s", k, in.result.problem);
        cr_expect_eq(in.result.spans, 2);
        cr_expect_eq(in.records, 2 * RECORDS);
    }
}

Test(audit_order, relayed_lines_may_be_shuffled_and_repeated, .init = write_logs)
{
    for (unsigned seed = 0; seed < 40; seed++) {
        struct input in = { .relayed = true };
        add(&in, 0, 0, LINES);
        if (seed % 2 == 0) {
            add(&in, 1, 0, LINES);
        } else {
            add(&in, 0, 2, 11);
        }
        shuffle(&in, seed);
        cr_expect_eq(verify(&in), ERR_OK, "seed %u: %s", seed, in.result.problem);
        cr_expect_eq(in.records, seed % 2 == 0 ? 2 * RECORDS : RECORDS);
        cr_expect_eq(in.result.repeated, seed % 2 == 0 ? 0 : 9);
    }
}

Test(audit_order, any_missing_line_is_found_in_any_order, .init = write_logs)
{
    for (unsigned gone = 0; gone < LINES; gone++) {
        for (unsigned seed = 0; seed < 3; seed++) {
            struct input in = { .relayed = seed > 0 };
            add(&in, 0, 0, gone);
            add(&in, 0, gone + 1, LINES);
            if (seed > 0) {
                shuffle(&in, seed + gone);
            }
            cr_expect_eq(verify(&in), ERR_CORRUPT, "line %u, seed %u", gone, seed);
            const uint64_t n = audit_record_number(bytes_of_text(logs[0][gone]));
            cr_expect(n == 0 || in.result.at == n, "record %u: %s", (unsigned)n, in.result.problem);
        }
    }
}

Test(audit_order, a_missing_file_is_damage_unless_it_is_the_first, .init = write_logs)
{
    struct input gap = { .count = 0 }, tail = { .count = 0 };
    add(&gap, 0, 2 * PER_FILE, LINES);
    add(&gap, 0, 0, PER_FILE);
    cr_expect_eq(verify(&gap), ERR_CORRUPT);
    cr_expect_eq(gap.result.at, 4, "%s", gap.result.problem);
    add(&tail, 0, PER_FILE, LINES);
    cr_expect_eq(verify(&tail), ERR_OK);
    cr_expect_eq(tail.records, 6);
}

Test(audit_order, edited_swapped_and_inserted_records_are_identified, .init = write_logs)
{
    static const char edited[] = "{\"n\":4,\"what\":\"y\"}";
    static const char *const messages[] = { "record 4 was edited", "record 5 was moved",
                                            "record 4 appears twice", "record 4 has no seal",
                                            "record 4 has no seal" };
    for (unsigned k = 0; k < 5; k++) {
        struct input in = { .count = 0 };
        add(&in, 0, 0, LINES);
        if (k == 0) {
            in.line[7] = edited;
        } else if (k == 1) {
            in.line[7] = logs[0][8];
            in.line[8] = logs[0][7];
        } else if (k < 4) {
            in.count = 8;
            in.line[in.count++] = k == 2 ? logs[0][7] : edited;
            add(&in, 0, 8, LINES);
        } else { /* the edit is in a second copy of the log */
            add(&in, 0, 0, LINES);
            in.line[LINES + 7] = edited;
        }
        cr_expect_eq(verify(&in), ERR_CORRUPT, "case %u", k);
        cr_expect_not_null(strstr(in.result.problem, messages[k]), "case %u: %s", k,
                           in.result.problem);
    }
}

Test(audit_order, different_seals_with_the_same_number_are_reported, .init = write_logs)
{
    struct input in = { .count = 0 };
    struct audit_seal s;
    char other[LIMIT_AUDIT_LINE];
    cr_assert_eq(audit_seal_read(bytes_of_text(logs[0][5]), &s), ERR_OK);
    s.root[0] ^= 1;
    cr_assert_gt(audit_seal_sign(key, key, other, audit_seal_body(&s, other)), 0);
    add(&in, 0, 0, LINES);
    in.line[in.count++] = other;
    cr_expect_eq(verify(&in), ERR_CORRUPT);
    cr_expect_not_null(strstr(in.result.problem, "two different seals 2"), "%s", in.result.problem);
}

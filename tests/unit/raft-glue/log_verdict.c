/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what a starting member concludes from its log, its term and vote, and the copy of them, and
 * which ends of a segment a crash can explain. */
#include <criterion/criterion.h>

#include <raft.h>

#include "raft-glue/log_segment.h"
#include "raft-glue/log_verdict.h"

enum { SELF = 7, OTHER = 9 };

static struct log_facts facts;
static struct rollback_row self;
static struct log_witnesses witnesses;

/* The member has voted for OTHER in term 5, and stored entry 40. */
static void sound(void)
{
    facts = (struct log_facts){ .end = { 5, 40 },
                                .vote = { { LOG_VOTE_READ, 9, { 5, OTHER } },
                                          { LOG_VOTE_READ, 8, { 5, 0 } } } };
    self =
        (struct rollback_row){ .raft_id = SELF, .highest = { 1, 5, OTHER, { 5, 38 }, { 0, 0 } } };
    witnesses = (struct log_witnesses){ &self, 39, 39, false, 3 };
}

TestSuite(log_verdict, .init = sound, .timeout = 60);

static struct log_verdict judge(void)
{
    struct log_verdict v;
    log_verdict(&facts, &witnesses, &v);
    return v;
}

static bool finds_nothing(void)
{
    const struct log_verdict v = judge();
    return !v.log_lost && !v.rejoins && v.vote == LOG_VOTE_SOUND;
}

Test(log_verdict, what_a_crash_or_an_earlier_release_leaves_is_sound)
{
    cr_expect(finds_nothing());
    self.highest.vote = 0;
    cr_expect(finds_nothing(), "the vote was not copied yet");
    self.highest = (struct rollback_claim){ .term = 2, .stored = { 2, 10 } };
    cr_expect(finds_nothing(), "the copy is several writes behind");
    facts = (struct log_facts){ 0 };
    witnesses = (struct log_witnesses){ 0 };
    cr_expect(finds_nothing(), "a member that has just joined");
}

Test(log_verdict, no_flipped_bit_changes_the_term_or_the_vote)
{
    for (unsigned i = 0; i < 2 * 3 * 64; i++) {
        sound();
        struct log_vote_file *file = &facts.vote[i % 2];
        uint64_t *const fields[] = { &file->version, &file->value.term, &file->value.vote };
        *fields[i / 2 % 3] ^= (uint64_t)1 << i / 6;
        const struct log_verdict v = judge();
        cr_assert(v.value.term == 5 && v.value.vote == OTHER, "case %u", i);
        cr_assert_not(v.log_lost);
    }
}

Test(log_verdict, a_missing_vote_is_restored_only_from_a_current_copy)
{
    facts.vote[0].state = LOG_VOTE_MALFORMED;
    cr_expect_eq(judge().vote, LOG_VOTE_RESTORED);
    cr_expect_not(judge().rejoins);
    self.highest.term = 4;
    cr_expect_eq(judge().vote, LOG_VOTE_LOST);
    cr_expect_eq(judge().value.term, 5, "the log's last term");
    witnesses.self = NULL;
    cr_expect(judge().rejoins);
}

Test(log_verdict, a_huge_term_is_not_believed_without_a_copy)
{
    witnesses.self = NULL;
    facts.vote[0].value.term = 5 + ((uint64_t)1 << 20);
    cr_expect_eq(judge().value.term, 5);
    cr_expect(judge().rejoins);
}

Test(log_verdict, a_log_that_ends_below_the_store_or_the_copy_is_lost)
{
    facts.end.index = 38;
    cr_expect(judge().log_lost && judge().rejoins);
    witnesses.store_damaged = true;
    cr_expect(judge().log_lost && judge().rejoins, "damaged rows do not excuse a short log");
    witnesses.store_damaged = false;
    witnesses.store_logged = 0; /* its store came from another member */
    cr_expect(finds_nothing());
    facts.end.index = 37;
    cr_expect(judge().log_lost);
    facts = (struct log_facts){ 0 };
    witnesses = (struct log_witnesses){ .store_damaged = true };
    cr_expect(judge().log_lost, "the store and the directory are both gone");
}

Test(log_verdict, a_restart_continues_a_repair_by_either_of_its_records)
{
    facts.end.index = 3;
    facts.repairing = true;
    cr_expect(judge().rejoins && !judge().log_lost);
    facts.repairing = false;
    self.quarantined = true;
    self.until = (struct rollback_point){ 6, 41 };
    cr_expect(judge().rejoins && !judge().log_lost);
}

/* -- the end of an open segment -- */

enum { SECTOR = 512, DATA = 1000, BATCH = LOG_BATCH_OVERHEAD + DATA, LAST = 8 + 2 * BATCH };
static uint8_t segment[16 * SECTOR];

static void write_three_batches(void)
{
    uint8_t data[DATA] = { 0 };
    const struct log_entry entry = { 1, RAFT_CHANGE, bytes_of(data, sizeof data) };
    struct byte_writer w = writer_of(segment, sizeof segment);
    memset(data, 0x5a, sizeof data);
    memset(segment, 0, sizeof segment);
    write_u64(&w, LOG_FORMAT);
    for (unsigned i = 0; i < 3; i++) {
        log_batch_write(&w, &entry);
    }
}

static void count_entry(void *arg, const struct log_entry *entry)
{
    *(unsigned *)arg += entry != NULL ? 1 : 0;
}

static enum log_end end_of(size_t size)
{
    struct log_segment s;
    unsigned entries = 0;
    log_segment_read(bytes_of(segment, size), true, count_entry, &entries, &s);
    return s.end;
}

Test(log_verdict, unwritten_sectors_in_any_order_are_a_torn_write)
{
    const size_t sectors = (LAST + BATCH) / SECTOR + 1;
    for (unsigned unwritten = 1; unwritten < 1u << sectors; unwritten++) {
        write_three_batches();
        for (size_t i = 0; i < sectors; i++) {
            if ((unwritten >> i & 1) != 0) {
                memset(segment + i * SECTOR, 0, SECTOR);
            }
        }
        cr_assert_neq(end_of(sizeof segment), LOG_END_DAMAGED, "sectors %x", unwritten);
    }
}

Test(log_verdict, a_flipped_bit_or_a_shortened_file_is_not_a_torn_write)
{
    unsigned salvaged = 0;
    write_three_batches();
    cr_expect_eq(end_of(sizeof segment), LOG_END_CLEAN);
    cr_expect_eq(end_of(LAST + BATCH), LOG_END_CLEAN, "libraft cuts a file before it renames it");
    cr_expect_eq(end_of(5 * SECTOR), LOG_END_DAMAGED);
    for (size_t at = 0; at < LAST + BATCH; at++) {
        const bool in_last_header = at >= LAST && at < LAST + LOG_BATCH_OVERHEAD;
        segment[at] ^= 2;
        const enum log_end end = end_of(sizeof segment);
        cr_assert(end == LOG_END_DAMAGED || (in_last_header && end == LOG_END_TORN), "byte %zu",
                  at);
        segment[at] ^= 2;
    }
    segment[8 + BATCH] ^= 2;
    log_segment_salvage(bytes_of(segment, sizeof segment), count_entry, &salvaged);
    cr_expect_eq(salvaged, 2);
}

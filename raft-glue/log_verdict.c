/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a member's log, term and vote with what its store and raft/past say that it had.
 *
 * Each term and vote goes to raft/past after libraft's own file, and before any message reveals it.
 * That copy is therefore all that the member has promised. Release 0.5.0 writes it a second later,
 * so libraft's files may be ahead of it by any number of writes. */
#include "raft-glue/log_verdict.h"

#include <stdio.h>
#include <sys/param.h>

#include "base/mutant.h"
#include "raft-glue/limits.h"

/* -- term and vote -- */

static bool is_earlier(struct log_vote a, struct log_vote b)
{
    return a.term < b.term || (a.term == b.term && a.vote == 0 && b.vote != 0);
}

/* The two files in the order of their versions. A file that was not read holds term 0. */
struct votes {
    struct log_vote older, newer;
    struct log_vote lowest; /* of the files that were read */
    bool well_formed;
};

static struct votes read_votes(const struct log_vote_file file[2])
{
    static const struct log_vote_file none = { .state = LOG_VOTE_ABSENT };
    const struct log_vote_file *odd;
    if (file[0].state == LOG_VOTE_READ) {
        odd = &file[0];
    } else {
        odd = &none;
    }
    const struct log_vote_file *even;
    if (file[1].state == LOG_VOTE_READ) {
        even = &file[1];
    } else {
        even = &none;
    }
    const struct log_vote_file *newer = odd->version > even->version ? odd : even;
    const struct log_vote_file *older = newer == odd ? even : odd;
    struct votes v = { .older = older->value, .newer = newer->value, .lowest = newer->value };
    if (older != &none && is_earlier(v.older, v.newer)) {
        v.lowest = v.older;
    }
    const bool alternate = odd->version % 2 == 1 && newer->version - older->version == 1;
    v.well_formed = file[0].state != LOG_VOTE_MALFORMED && file[1].state != LOG_VOTE_MALFORMED &&
                    (newer == &none || alternate) && !is_earlier(v.newer, v.older);
    return v;
}

/* Returns what is wrong with libraft's term and vote, or NULL. `copy` is zero if there is none. */
static const char *fault_of(const struct votes *v, struct log_vote copy, uint64_t log_term)
{
    const uint64_t before = MAX(MAX(v->older.term, copy.term), log_term);
    if (v->newer.term > before + LIMIT_TERM_STEP ||
        (log_term != 0 && v->newer.term > log_term + LIMIT_TERM_JUMP)) {
        return "the term is implausibly high";
    }
    if (!v->well_formed) {
        return "a file is missing, malformed or out of sequence";
    }
    if (v->newer.term < log_term || is_earlier(v->newer, copy)) {
        return "the term or vote is older than this member's last";
    }
    const bool other_vote =
        v->newer.term == copy.term && copy.vote != 0 && v->newer.vote != copy.vote;
    const bool skips_copy = is_earlier(v->older, copy) && is_earlier(copy, v->newer);
    if (other_vote || skips_copy) {
        return "the term or vote differs from its checksummed copy";
    }
    return NULL;
}

static void judge_vote(const struct log_facts *facts,
                       const struct log_witnesses *w,
                       struct log_verdict *out)
{
    const struct votes v = read_votes(facts->vote);
    struct log_vote copy = { 0, 0 };
    if (w->self != NULL) {
        copy = (struct log_vote){ w->self->highest.term, w->self->highest.vote };
    }
    const char *fault = fault_of(&v, copy, facts->end.term);
    if (fault == NULL || mutant(vote_believed)) {
        out->value = v.newer;
        return;
    }
    (void)snprintf(out->vote_cause, sizeof out->vote_cause, "metadata1, metadata2: %s", fault);
    const bool is_current =
        copy.term != 0 && copy.term >= facts->end.term && !is_earlier(copy, v.lowest);
    /* A disk that returns old data may have lost more than it shows, so the others are asked if
     * they can answer. In a quarantine the copy is ahead anyway: it holds what they reported. */
    const bool went_back = v.well_formed && is_earlier(v.newer, copy) && w->members > 2 &&
                           w->self != NULL && !w->self->quarantined;
    out->vote = is_current && !went_back ? LOG_VOTE_RESTORED : LOG_VOTE_LOST;
    out->value = copy;
    if (copy.term < facts->end.term) {
        out->value = (struct log_vote){ facts->end.term, 0 };
    }
}

/* -- the log -- */

/* Whether the member is still in a repair that an earlier process began. Its log is then expected
 * to be short. */
static bool is_repairing(const struct log_facts *facts, const struct rollback_row *self)
{
    if (mutant(repair_forgotten)) {
        return false;
    }
    return facts->repairing ||
           (self != NULL && self->quarantined && rollback_before(facts->end, self->until));
}

static bool ends_below_copy(const struct log_facts *facts, const struct rollback_row *self)
{
    if (self == NULL) {
        return false;
    }
    struct rollback_claim now = self->highest;
    now.stored = facts->end;
    return rollback_lost_state(&self->highest, &now);
}

/* Finds a loss that leaves well-formed files. Writes it to `cause`. */
static void find_loss(const struct log_facts *facts, const struct log_witnesses *w, char *cause)
{
    const unsigned long long end = facts->end.index;
    const bool is_empty =
        end == 0 && facts->vote[0].state != LOG_VOTE_READ && facts->vote[1].state != LOG_VOTE_READ;
    if (is_empty && (w->store_index != 0 || w->store_damaged)) {
        (void)snprintf(cause, LOG_CAUSE, "the log is missing");
    } else if (end < w->store_logged) {
        (void)snprintf(cause, LOG_CAUSE,
                       "the log ends at %llu but the store has applied %llu: the log lost entries",
                       end, (unsigned long long)w->store_logged);
    } else if (ends_below_copy(facts, w->self)) {
        (void)snprintf(cause, LOG_CAUSE,
                       "the log ends at %llu but once reached %llu: the log lost entries", end,
                       (unsigned long long)w->self->highest.stored.index);
    }
}

void log_verdict(const struct log_facts *facts,
                 const struct log_witnesses *witnesses,
                 struct log_verdict *out)
{
    const bool repairing = is_repairing(facts, witnesses->self);
    *out = (struct log_verdict){ .vote = LOG_VOTE_SOUND };
    judge_vote(facts, witnesses, out);
    (void)snprintf(out->log_cause, sizeof out->log_cause, "%s", facts->damage);
    if (facts->damage[0] == '\0' && !repairing && !mutant(log_end)) {
        find_loss(facts, witnesses, out->log_cause);
    }
    out->log_lost = out->log_cause[0] != '\0';
    out->rejoins = repairing || out->log_lost || out->vote == LOG_VOTE_LOST;
}

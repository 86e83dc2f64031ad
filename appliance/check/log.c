/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a stopped member's Raft log, term, vote and snapshots. */
#include <errno.h>
#include <unistd.h>

#include "appliance/check/report.h"
#include "base/syserr.h"
#include "cluster/link/past.h"
#include "cluster/store_verdict.h"
#include "raft-glue/log_check.h"

#define REPLACE                                                                                    \
    "start the member: it replaces its log from the others; if no majority of them is left, or "   \
    "it is the only member, run ringkeep cluster recover with its configuration file"

static void print_log(struct check_report *r, const struct log_check *c)
{
    const char *remedy = c->facts.damage[0] != '\0' ? REPLACE : CHECK_START;
    check_number(r, "term", c->term);
    check_number(r, "snapshots", c->snapshots);
    check_number(r, "snapshot", c->snapshot);
    check_number(r, "segments", c->segments);
    check_number(r, "log_first", c->first);
    check_number(r, "log_last", c->last);
    check_number(r, "log_entries", c->entries);
    for (unsigned i = 0; i < c->problems && i < LIMIT_CHECK_PROBLEMS; i++) {
        check_damage(r, remedy, "raft: %s: %s", c->problem[i].file, c->problem[i].what);
    }
    if (c->problems > LIMIT_CHECK_PROBLEMS) {
        check_damage(r, remedy, "raft: %u problems in total", c->problems);
    }
}

/* Reports what the next start would find by comparing the files with each other. */
static void print_verdict(struct check_report *r,
                          const struct log_facts *facts,
                          const struct log_witnesses *witnesses,
                          const struct cluster_past *past)
{
    struct log_verdict v;
    log_verdict(facts, witnesses, &v);
    if (v.log_lost && facts->damage[0] == '\0') {
        check_damage(r, REPLACE, "raft: %s", v.log_cause);
    }
    if (v.vote != LOG_VOTE_SOUND) {
        check_damage(r, v.vote == LOG_VOTE_LOST ? REPLACE : CHECK_START, "raft: %s", v.vote_cause);
    }
    if (v.rejoins && !v.log_lost && v.vote != LOG_VOTE_LOST) {
        check_damage(r, REPLACE, "raft: the repair of the log has not finished");
    }
    if (past->fault != NULL) {
        check_damage(r, CHECK_START, "raft: past: %s", past->fault);
    } else if (!past->exists && v.value.term != 0 && !v.rejoins) {
        check_damage(r, CHECK_START, "raft: past: the file is missing");
    }
}

void check_log(struct check_report *r, const struct settings *s, const struct store_verdict *v)
{
    static struct log_check c;
    struct cluster_past past;
    struct log_check_options options = { 0 };
    struct log_witnesses witnesses = { 0 };
    if (v->member && access(s->raft, F_OK) != 0 && errno == ENOENT) {
        check_damage(r, REPLACE, "raft: the log is missing");
        return;
    }
    if (v->member) {
        witnesses.store_index = v->id.index;
        witnesses.store_damaged = v->action != STORE_USE;
        witnesses.store_logged = r->store_logged;
    }
    cluster_read_past(s->raft, &past);
    if (past.self.raft_id != 0) {
        options.cluster_id = past.cluster_id;
        witnesses.self = &past.self;
    }
    const enum err e = log_check_with(s->raft, &options, &c);
    if (e != ERR_OK) {
        check_problem(r, CHECK_ABSENT, "raft: %s", syserr_text(e));
        return;
    }
    print_log(r, &c);
    print_verdict(r, &c.facts, &witnesses, &past);
}

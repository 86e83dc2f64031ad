/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a stopped member's Raft log, term, vote and snapshots. */
#include "appliance/check/report.h"
#include "base/syserr.h"
#include "raft-glue/log_check.h"

#define REMEDY "remove this member and join it again under a new id"

void check_log(struct check_report *r, const struct settings *s)
{
    static struct log_check c;
    if (log_check(s->raft, &c) != ERR_OK) {
        check_problem(r, CHECK_ABSENT, "raft: %s", syserr_text(ERR_IO));
        return;
    }
    check_number(r, "term", c.term);
    check_number(r, "snapshots", c.snapshots);
    check_number(r, "snapshot", c.snapshot);
    check_number(r, "segments", c.segments);
    check_number(r, "log_first", c.first);
    check_number(r, "log_last", c.last);
    check_number(r, "log_entries", c.entries);
    for (unsigned i = 0; i < c.problems && i < LIMIT_CHECK_PROBLEMS; i++) {
        check_damage(r, REMEDY, "raft: %s: %s", c.problem[i].file, c.problem[i].what);
    }
    if (c.problems > LIMIT_CHECK_PROBLEMS) {
        check_damage(r, REMEDY, "raft: %u problems in total", c.problems);
    }
}

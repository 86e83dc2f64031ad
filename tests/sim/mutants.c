/* SPDX-License-Identifier: Apache-2.0 */
/* Injected bugs: which one is enabled, which libraft workaround each disables, and the search for
 * all of them. */
#include "tests/sim/mutants.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/sim_run.h"

enum mutant mutant_on;

static const struct {
    const char *name;
    uint64_t seeds;
    const char *with, *text;
} mutants[] = {
    { "none", 0, "", "" },
#define X(name, seeds, with, text) { #name, seeds, with, text },
#include "tests/sim/mutants.def"
#undef X
};

/* The libraft workarounds that each mutant disables, at most LIST_MAX. */
enum { LIST_MAX = 3 };
static const struct {
    enum mutant mutant;
    unsigned count;
    enum workaround workarounds[LIST_MAX];
} without[] = {
    { MUTANT_own_barrier, 2, { WORKAROUND_OWN_BARRIER, WORKAROUND_EARLY_ACK } },
    { MUTANT_early_ack, 1, { WORKAROUND_EARLY_ACK } },
    { MUTANT_clamp_ack, 1, { WORKAROUND_CLAMP_ACK } },
    { MUTANT_stale_ack, 1, { WORKAROUND_STALE_ACK } },
    { MUTANT_two_votes, 2, { WORKAROUND_DOUBLE_VOTE, WORKAROUND_VOTE_ONCE } },
    { MUTANT_log_end, 1, { WORKAROUND_LOG_END } },
    { MUTANT_payload_index,
      3,
      { WORKAROUND_INDEX_LOAD, WORKAROUND_INDEX_RECV, WORKAROUND_INDEX_APPLY } },
    { MUTANT_append_error, 1, { WORKAROUND_APPEND_ERROR } },
    { MUTANT_disk_stall, 1, { WORKAROUND_DISK_STALL } },
    { MUTANT_order_in_flight, 1, { WORKAROUND_TIMEOUT_NOW } },
    { MUTANT_installing, 1, { WORKAROUND_INSTALLING } },
    { MUTANT_tail_in_flight, 1, { WORKAROUND_TAIL_IN_FLIGHT } },
    { MUTANT_install_error, 1, { WORKAROUND_INSTALL_ERROR } },
    { MUTANT_fetch_first, 1, { WORKAROUND_FETCH_FIRST } },
    { MUTANT_uncommitted_change, 1, { WORKAROUND_UNCOMMITTED_CHANGE } },
    { MUTANT_log_start, 1, { WORKAROUND_LOG_START } },
    { MUTANT_reference, 1, { WORKAROUND_REFERENCE } },
    { MUTANT_barrier_index, 1, { WORKAROUND_STAMP } },
    { MUTANT_standby_votes, 1, { WORKAROUND_STANDBY_VOTES } },
    { MUTANT_report_term, 1, { WORKAROUND_REPORT_TERM } },
    { MUTANT_alone, 1, { WORKAROUND_ALONE } },
    { MUTANT_stale_commit, 2, { WORKAROUND_COMMIT_BOUND, WORKAROUND_PART_COMMIT } },
    { MUTANT_not_durable, 1, { WORKAROUND_DURABLE } },
    { MUTANT_quarantine, 3, { WORKAROUND_BACK_VOTE, WORKAROUND_BACK_COUNT, WORKAROUND_REJOIN } },
    { MUTANT_back_vote, 2, { WORKAROUND_BACK_VOTE, WORKAROUND_REJOIN } },
    { MUTANT_back_count, 1, { WORKAROUND_BACK_COUNT } },
    { MUTANT_back_term, 1, { WORKAROUND_BACK_TERM } },
    { MUTANT_back_match, 1, { WORKAROUND_BACK_MATCH } },
    { MUTANT_rejoin, 1, { WORKAROUND_REJOIN } },
};

bool mutant_takes_out(unsigned workaround)
{
    for (size_t i = 0; mutant_on != MUTANT_none && i < sizeof(without) / sizeof(without[0]); i++) {
        for (unsigned k = 0; without[i].mutant == mutant_on && k < without[i].count; k++) {
            if ((unsigned)without[i].workarounds[k] == workaround) {
                return true;
            }
        }
    }
    return false;
}

uint64_t mutant_clock(void)
{
    return sim.cur != NULL ? clock_wall_s(&sim.cur->clock) : 0;
}

uint64_t mutant_turn_ms(void)
{
    return sim.cur->turn_ms;
}

bool mutant_leads(void)
{
    return mutant_on == MUTANT_leader_exempt && sim_raft(sim.cur)->state == RAFT_LEADER;
}

bool mutant_seen(uint64_t index)
{
    return mutant_on == MUTANT_no_wait_again && sim.cur->committed >= index;
}

void mutants_mix(enum mutant m, struct sim_plan *plan)
{
    uint64_t never = 0;
    plan->with |= sim_faults(mutants[m].with, &never);
    plan->only &= ~never;
}

const char *mutants_name(enum mutant m)
{
    return mutants[m].name;
}

enum mutant mutants_find(const char *name)
{
    for (int m = MUTANT_none; m < MUTANT_COUNT; m++) {
        if (strcmp(mutants[m].name, name) == 0) {
            return (enum mutant)m;
        }
    }
    (void)fprintf(stderr, "error: there is no mutant %s; ringkeep-sim --list shows them\n", name);
    exit(2);
}

/* -- searching for mutants -- */

/* Runs seeds in growing blocks, so that an easily caught mutant costs little. Returns the position
 * of the first failing seed, or 0 if none fails. */
static uint64_t hunt(const struct sim_plan *plan, enum mutant m, uint64_t seeds, char verdict[240])
{
    uint64_t tried = 0;
    while (tried < seeds) {
        struct sim_totals t;
        struct sim_plan block = *plan;
        block.mutant = m;
        mutants_mix(m, &block);
        block.stop = block.quiet = true;
        block.first = plan->first + tried;
        block.count = tried == 0 ? 50 : tried;
        block.count = block.count < seeds - tried ? block.count : seeds - tried;
        sim_run_plan(&block, &t);
        if (t.failed > 0) {
            memcpy(verdict, t.verdict, 240);
            return t.first_failed - plan->first + 1;
        }
        tried += block.count;
    }
    return 0;
}

/* Checks that the simulator catches each mutant. `brief` skips those that need many seeds. */
int mutants_run(const struct sim_plan *plan, bool brief)
{
    enum { BRIEF = 200, MIN_CAUGHT = 25 };
    unsigned tried = 0, caught = 0, unit = 0;
    for (int m = MUTANT_none + 1; m < MUTANT_COUNT; m++) {
        char verdict[240] = "";
        if (brief && (mutants[m].seeds == 0 || mutants[m].seeds > BRIEF)) {
            continue;
        }
        tried++;
        const uint64_t seeds =
            mutants[m].seeds != 0 ? hunt(plan, (enum mutant)m, mutants[m].seeds, verdict) : 0;
        caught += seeds != 0 ? 1u : 0u;
        unit += mutants[m].seeds == 0 ? 1u : 0u;
        if (seeds != 0) {
            (void)printf("ok mutant %s: seed %llu: %s\n", mutants[m].name,
                         (unsigned long long)seeds, verdict);
        } else if (mutants[m].seeds == 0) {
            (void)printf("mutant %s: by its unit tests (make workarounds): %s\n", mutants[m].name,
                         mutants[m].text);
        } else {
            (void)printf("not ok mutant %s: not caught by %llu seeds: %s\n", mutants[m].name,
                         (unsigned long long)mutants[m].seeds, mutants[m].text);
        }
        (void)fflush(stdout);
    }
    (void)printf("%u mutants, %u caught by the oracles of the simulator, %u by a unit test only\n",
                 tried, caught, unit);
    return caught + unit == tried && unit * 3 <= tried && (brief || caught >= MIN_CAUGHT) ? 0 : 1;
}

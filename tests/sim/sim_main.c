/* SPDX-License-Identifier: Apache-2.0 */
/* Runs each seed in its own process, on several processors. Prints each failure and how to
 * reproduce it, then the injected faults and how often each libraft workaround was triggered. */
#include "tests/sim/sim.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/sim/mutants.h"
#include "tests/sim/sim_run.h"

enum { JOBS_MAX = 64 };

static const char usage[] =
    "usage: ringkeep-sim [--seeds=N] [--first=S] [--jobs=N] [--members=3|5] [--mutant=NAME]\n"
    "       ringkeep-sim --seed=S [--members=3|5] [--mutant=NAME] [--trace]   one seed again\n"
    "       --with=FAULT,..: in every seed; --only=FAULT,..: no others\n"
    "       ringkeep-sim --mutants [--short] [--jobs=N]                       every seeded bug\n"
    "       ringkeep-sim --list                                              faults and mutants\n";

struct settings {
    struct sim_plan plan;
    bool one, mutants, brief, list;
};

static bool take(const char *argument, const char *name, const char **value)
{
    const size_t size = strlen(name);
    if (strncmp(argument, name, size) != 0 || argument[size] != '=') {
        return false;
    }
    *value = argument + size + 1;
    return true;
}

static uint64_t number(const char *text)
{
    char *end = NULL;
    errno = 0;
    const unsigned long long n = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0') {
        (void)fprintf(stderr, "error: %s is not a number\n%s", text, usage);
        exit(2);
    }
    return n;
}

static void parse(int count, char **arguments, struct settings *s)
{
    for (int i = 1; i < count; i++) {
        const char *a = arguments[i];
        const char *v = NULL;
        if (take(a, "--seeds", &v)) {
            s->plan.count = number(v);
        } else if (take(a, "--first", &v)) {
            s->plan.first = number(v);
        } else if (take(a, "--seed", &v)) {
            s->one = true;
            s->plan.first = number(v);
        } else if (take(a, "--jobs", &v)) {
            s->plan.jobs = (unsigned)number(v);
        } else if (take(a, "--members", &v)) {
            s->plan.members = (unsigned)number(v);
        } else if (take(a, "--mutant", &v)) {
            s->plan.mutant = mutants_find(v);
            mutants_mix(s->plan.mutant, &s->plan);
        } else if (take(a, "--with", &v)) {
            s->plan.with = sim_faults(v, NULL);
        } else if (take(a, "--only", &v)) {
            s->plan.only = sim_faults(v, NULL);
        } else if (strcmp(a, "--trace") == 0) {
            s->plan.verbose = true;
        } else if (strcmp(a, "--mutants") == 0) {
            s->mutants = true;
        } else if (strcmp(a, "--short") == 0) {
            s->brief = true;
        } else if (strcmp(a, "--list") == 0) {
            s->list = true;
        } else {
            (void)fprintf(stderr, "error: %s\n%s", a, usage);
            exit(2);
        }
    }
}

int main(int count, char **arguments)
{
    struct settings s = {
        .plan = { .first = 1, .count = 1000, .mutant = MUTANT_none, .only = UINT64_MAX }
    };
    s.plan.jobs = (unsigned)sysconf(_SC_NPROCESSORS_ONLN);
    parse(count, arguments, &s);
    if (s.plan.jobs == 0 || s.plan.jobs > JOBS_MAX ||
        (s.plan.members != 0 && s.plan.members != 3 && s.plan.members != 5)) {
        (void)fprintf(stderr, "error: --jobs is 1 to %d, --members 3 or 5\n", JOBS_MAX);
        return 2;
    }
    if (s.list) {
        sim_list();
        return 0;
    }
    if (s.mutants) {
        return mutants_run(&s.plan, s.brief);
    }
    if (s.one) {
        return sim_replay(&s.plan);
    }
    return sim_many(&s.plan);
}

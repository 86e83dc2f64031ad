/* SPDX-License-Identifier: Apache-2.0 */
/* Runs many seeds; see sim_run.h. One worker per processor forks a process for each seed and waits
 * for it. Results return through shared memory. */
#include "tests/sim/sim_run.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/crypt/digest.h"
#include "raft-glue/limits.h"

enum { SEED_S = 60, SHOWN = 8 };

struct shared {
    volatile bool stop;
    struct sim_result result; /* result of the running seed */
    struct sim_totals totals;
};

static const char *const fault_names[] = {
#define X(name, permille, text) #name,
#include "tests/sim/faults.def"
#undef X
};
static const char *const fault_texts[] = {
#define X(name, permille, text) text,
#include "tests/sim/faults.def"
#undef X
};
static const char *const workaround_names[] = {
#define X(name, fault, text, tests) fault " " #name,
#include "raft-glue/workarounds/workarounds.def"
#undef X
};

/* -- one seed, in the child ----------------------------------------------------------- */

static unsigned members_of(const struct sim_plan *plan, uint64_t seed)
{
    if (plan->members != 0) {
        return plan->members;
    }
    return seed % 3 == 0 ? 5 : 3;
}

static void on_signal(int number)
{
    const char *what = number == SIGALRM   ? "a seed takes for ever"
                       : number == SIGABRT ? "abort in production code"
                                           : "memory fault";
    /* NOLINTNEXTLINE(bugprone-signal-handler): the process is at its end, whatever it was in */
    (void)snprintf(sim.result->verdict, sizeof(sim.result->verdict), "%s (signal %d) at %.6f", what,
                   number, (double)sim.now / SIM_S);
    sim.result->failed = true;
    sim.result->trace = sim.trace;
    _exit(1);
}

static void silence(void)
{
    const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (null >= 0) {
        (void)dup2(null, STDERR_FILENO);
    }
}

static _Noreturn void run_seed(const struct sim_plan *plan,
                               uint64_t seed,
                               struct sim_result *result)
{
    static const int numbers[] = { SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL, SIGALRM };
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        (void)signal(numbers[i], on_signal);
    }
    sim.verbose = plan->verbose;
    if (!plan->verbose) {
        silence();
    } else {
        (void)setvbuf(stdout, NULL, _IOLBF, 0);
    }
    (void)alarm(SEED_S);
    /* Opening a store (2 MiB) or a replica allocates large zeroed blocks that stay mostly
     * untouched, and mmap provides those for free. Setting the threshold keeps glibc from raising
     * it. */
    (void)mallopt(M_MMAP_THRESHOLD, 128 << 10);
    mutant_on = plan->mutant;
    sim_heap_init();
    sim_seed(seed, members_of(plan, seed), plan->with, plan->only, result);
    (void)fflush(stdout);
    _exit(0);
}

static int remove_entry(const char *path, const struct stat *st, int flag, struct FTW *at)
{
    (void)st;
    (void)flag;
    (void)at;
    return remove(path);
}

static void make_dir(void)
{
    const bool shm = access("/dev/shm", W_OK) == 0;
    (void)snprintf(sim.dir, sizeof(sim.dir), "%s/ringkeep-sim-XXXXXX", shm ? "/dev/shm" : "/tmp");
    if (mkdtemp(sim.dir) == NULL) {
        (void)fprintf(stderr, "error: %s: %s\n", sim.dir, strerror(errno));
        exit(1);
    }
}

static void remove_dir(void)
{
    (void)nftw(sim.dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

/* Runs one seed in a child and waits. */
static void try_seed(const struct sim_plan *plan, uint64_t seed, struct sim_result *result)
{
    int status = 0;
    memset(result, 0, sizeof(*result));
    make_dir();
    (void)fflush(stdout);
    const pid_t child = fork();
    if (child == 0) {
        run_seed(plan, seed, result);
    }
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    if (!result->failed && !result->finished) {
        result->failed = true;
        (void)snprintf(result->verdict, sizeof(result->verdict), "the process ended with status %d",
                       status);
    }
    remove_dir();
}

/* -- workers -------------------------------------------------------------------------------- */

static void add(struct sim_totals *t, uint64_t seed, const struct sim_result *r)
{
    t->seeds++;
    if (r->failed) {
        t->failed++;
        if (t->first_failed == 0 || seed < t->first_failed) {
            t->first_failed = seed;
            memcpy(t->verdict, r->verdict, sizeof(t->verdict));
        }
    }
    t->sum.events += r->events;
    t->sum.acks += r->acks;
    t->sum.uses += r->uses;
    t->sum.leaders += r->leaders;
    t->sum.commands += r->commands;
    t->sum.fatals += r->fatals;
    t->sum.virtual_us += r->virtual_us;
    for (unsigned i = 0; i < FAULT_COUNT; i++) {
        t->sum.faults[i] += r->faults[i];
    }
    for (unsigned i = 0; i < WORKAROUND_COUNT; i++) {
        t->sum.workarounds[i] += r->workarounds[i];
    }
}

/* Prints `name` and the faults in `mask`, separated by commas, unless the mask is 0 or `all`. */
static void print_faults(const char *name, uint64_t mask, uint64_t all)
{
    if (mask == 0 || mask == all) {
        return;
    }
    for (unsigned i = 0; i < FAULT_COUNT; i++) {
        if ((mask >> i & 1u) != 0) {
            (void)printf("%s%s", name, fault_names[i]);
            name = ",";
        }
    }
}

static void show_failure(const struct sim_plan *plan, uint64_t seed, const struct sim_result *r)
{
    (void)printf("seed %llu: %s\n  again: make sim SEED=%llu", (unsigned long long)seed, r->verdict,
                 (unsigned long long)seed);
    if (plan->members != 0) {
        (void)printf(" MEMBERS=%u", plan->members);
    }
    if (plan->mutant != MUTANT_none) {
        (void)printf(" MUTANT=%s", mutants_name(plan->mutant));
    }
    print_faults(" WITH=", plan->mutant == MUTANT_none ? plan->with : 0, UINT64_MAX);
    print_faults(" ONLY=", plan->only, UINT64_MAX);
    (void)printf("\n");
    (void)fflush(stdout);
}

static void work(const struct sim_plan *plan, unsigned which, struct shared *all)
{
    struct shared *own = &all[which];
    for (uint64_t i = which; i < plan->count && !all[0].stop; i += plan->jobs) {
        try_seed(plan, plan->first + i, &own->result);
        add(&own->totals, plan->first + i, &own->result);
        if (own->result.failed && !plan->quiet && own->totals.failed <= SHOWN) {
            show_failure(plan, plan->first + i, &own->result);
        }
        if (own->result.failed && plan->stop) {
            all[0].stop = true;
        }
    }
}

static void merge(struct sim_totals *out, const struct sim_totals *t)
{
    const bool first =
        t->first_failed != 0 && (out->first_failed == 0 || t->first_failed < out->first_failed);
    if (first) {
        out->first_failed = t->first_failed;
        memcpy(out->verdict, t->verdict, sizeof(out->verdict));
    }
    struct sim_result r = t->sum;
    r.failed = false;
    add(out, 0, &r);
    out->seeds += t->seeds - 1;
    out->failed += t->failed;
}

static double seconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Waits for the workers, and prints progress every five seconds. */
static void wait_for(const struct sim_plan *plan, const struct shared *all, unsigned left)
{
    const double begun = seconds();
    double shown = begun;
    while (left > 0) {
        const pid_t p = waitpid(-1, NULL, WNOHANG);
        if (p > 0) {
            left--;
            continue;
        }
        (void)usleep(20000);
        if (!plan->quiet && seconds() - shown >= 5) {
            uint64_t done = 0, failed = 0;
            for (unsigned i = 0; i < plan->jobs; i++) {
                done += all[i].totals.seeds;
                failed += all[i].totals.failed;
            }
            shown = seconds();
            (void)printf("%llu of %llu seeds, %llu failed, %.0f s\n", (unsigned long long)done,
                         (unsigned long long)plan->count, (unsigned long long)failed,
                         shown - begun);
            (void)fflush(stdout);
        }
    }
}

void sim_run_plan(const struct sim_plan *plan, struct sim_totals *out)
{
    uint8_t digest[DIGEST_SIZE];
    digest_sha256(NULL, 0, digest); /* initializes OpenSSL once, before the forks */
    const size_t size = plan->jobs * sizeof(struct shared);
    struct shared *all =
        mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert(all != MAP_FAILED);
    (void)fflush(stdout);
    for (unsigned i = 0; i < plan->jobs; i++) {
        const pid_t p = fork();
        if (p == 0) {
            work(plan, i, all);
            (void)fflush(stdout);
            _exit(0);
        }
        assert(p > 0);
    }
    wait_for(plan, all, plan->jobs);
    memset(out, 0, sizeof(*out));
    for (unsigned i = 0; i < plan->jobs; i++) {
        merge(out, &all[i].totals);
    }
    (void)munmap(all, size);
}

/* -- reports -------------------------------------------------------------------------------------
 */

static void print_mix(const struct sim_totals *t)
{
    (void)printf("\nfaults injected\n");
    for (unsigned i = 0; i < FAULT_COUNT; i++) {
        (void)printf("  %-14s %9llu  %s\n", fault_names[i], (unsigned long long)t->sum.faults[i],
                     fault_texts[i]);
    }
    (void)printf("fences that acted\n");
    for (unsigned i = 0; i < WORKAROUND_COUNT; i++) {
        (void)printf("  %-20s %9llu\n", workaround_names[i],
                     (unsigned long long)t->sum.workarounds[i]);
    }
}

int sim_many(const struct sim_plan *plan)
{
    struct sim_totals t;
    const double begun = seconds();
    sim_run_plan(plan, &t);
    const double took = seconds() - begun;
    print_mix(&t);
    (void)printf("%llu events, %llu elections, %llu commands committed, %llu acknowledged, %llu "
                 "uses of keys, %llu members ended themselves\n",
                 (unsigned long long)t.sum.events, (unsigned long long)t.sum.leaders,
                 (unsigned long long)t.sum.commands, (unsigned long long)t.sum.acks,
                 (unsigned long long)t.sum.uses, (unsigned long long)t.sum.fatals);
    (void)printf("%llu seeds, %llu failed; %.0f events a seed, %.0f s, %.0f seeds an hour\n",
                 (unsigned long long)t.seeds, (unsigned long long)t.failed,
                 (double)t.sum.events / (double)(t.seeds > 0 ? t.seeds : 1), took,
                 (double)t.seeds / took * 3600);
    return t.failed == 0 && t.seeds > 0 ? 0 : 1;
}

int sim_replay(const struct sim_plan *plan)
{
    struct sim_result *r =
        mmap(NULL, sizeof(*r) * 2, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct sim_plan again = *plan;
    assert(r != MAP_FAILED);
    again.verbose = false;
    try_seed(plan, plan->first, &r[0]);
    try_seed(&again, plan->first, &r[1]);
    (void)printf("seed %llu, %u members", (unsigned long long)plan->first, r[0].members);
    print_faults(", mix ", r[0].mix, 0);
    (void)printf("\ntrace %016llx and %016llx, %llu events, %llu acknowledged: %s\n",
                 (unsigned long long)r[0].trace, (unsigned long long)r[1].trace,
                 (unsigned long long)r[0].events, (unsigned long long)r[0].acks,
                 r[0].failed ? r[0].verdict : "nothing violated");
    if (r[0].trace != r[1].trace || r[0].events != r[1].events) {
        (void)printf("error: the second run was another one\n");
        return 3;
    }
    return r[0].failed ? 1 : 0;
}

uint64_t sim_faults(const char *names, uint64_t *without)
{
    uint64_t mask = 0;
    while (*names != '\0') {
        const bool minus = *names == '-' && without != NULL;
        names += minus ? 1 : 0;
        const size_t size = strcspn(names, ",");
        unsigned i = 0;
        while (i < FAULT_COUNT &&
               (strlen(fault_names[i]) != size || strncmp(fault_names[i], names, size) != 0)) {
            i++;
        }
        if (i == FAULT_COUNT) {
            (void)fprintf(stderr, "error: no fault is called %.*s; --list shows them\n", (int)size,
                          names);
            exit(2);
        }
        *(minus ? without : &mask) |= (uint64_t)1 << i;
        names += size + (names[size] == ',' ? 1 : 0);
    }
    return mask;
}

void sim_list(void)
{
    for (unsigned i = 0; i < FAULT_COUNT; i++) {
        (void)printf("fault  %-14s %s\n", fault_names[i], fault_texts[i]);
    }
    for (int m = MUTANT_none + 1; m < MUTANT_COUNT; m++) {
        (void)printf("mutant %s\n", mutants_name((enum mutant)m));
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates a cluster in one thread under virtual time. The production replica, libraft
 * workarounds, applier and store run on a simulated disk, network, clock and executor.
 *
 * There is one world, `sim`, built in a new process for each seed, so nothing needs freeing and a
 * crash inside libraft is just another finding. All randomness comes from the seed, and times are
 * microseconds of virtual time. Events run one at a time. Each belongs to one run of one member (or
 * to none), and is dropped when that run ends. A crash leaves libraft by longjmp, and that run's
 * memory is never used again.
 *
 * - Each seed enables a subset of faults.def, which finds more than all at once.
 * - A crash abandons the member's memory, keeps some pending writes, and undoes up to four store
 *   commits.
 * - sim_model.c reinterprets the history independently. After each event, sim_oracle.c checks
 *   for one leader per term, immutable committed entries, and equal digests at equal indexes.
 * - In a strict keyring, no use requested after an acknowledged destroy may succeed. This check
 *   knows nothing of leases or terms.
 * - Disks roll back only where docs/internals/replication.md 12 applies: a member that remembers
 *   is met first.
 * - Each start goes through the product's verdict on the log (sim_damage.c). No damage may lose an
 *   acknowledged write, and the cluster may wait only if no majority is sound.
 *
 * Seeds change meaning with the simulator, so keep findings as unit tests. The simulator does
 * not cover libraft's loader and disk writes, TLS, threads, listeners, power failure under LMDB,
 * multi-part operations or maximum staleness. `tests/standalone/provoke_*.c` damage real files
 * instead.
 *
 * The linker supplies all seams: it replaces libuv's timers (sim_member.c), wraps
 * `apply_command` to compare outcomes, and links recompiled files with seeded bugs. Such a bug
 * is `mutant(name)` (base/mutant.h), constant false in the product. tests/sim/mutants.def gives
 * the faults and number of seeds that must find it; 0 means unit tests only. */
#ifndef RINGKEEP_TESTS_SIM_SIM_H
#define RINGKEEP_TESTS_SIM_SIM_H

#include <raft.h>
#include <setjmp.h>
#include <uv.h>

#include "raft-glue/internal.h"
#include "raft-glue/log_verdict.h"
#include "raft-glue/workarounds/manifest.h"

enum {
    SIM_SLOTS = 7,       /* maximum number of members at one time */
    SIM_INDEXES = 16384, /* maximum number of log entries in a run */
    SIM_TERMS = 8192,
    SIM_OBJECTS = 16384, /* one per attempt: eight clients that are refused for 48 s need 11,200 */
    SIM_REQUESTS = 8192,
    SIM_JOBS = 64,
    SIM_IMAGES = 4,  /* store commits that a crash may revert to */
    SIM_WINDOW = 64, /* log entries for which a request's outcome is remembered */
    SIM_MAX_FAIL = 3,
    SIM_ROLE = 6,
    SIM_FIRST_KEY = 1, /* number of the keyring's initial key */
    SIM_ELECTION_MS = 600,
    SIM_HEARTBEAT_MS = 100,
    SIM_MS = 1000, /* one millisecond of virtual time */
    SIM_S = 1000000
};

enum sim_fault {
#define X(name, permille, text) FAULT_##name,
#include "tests/sim/faults.def"
#undef X
    FAULT_COUNT
};

/* A seed's result, in memory shared with the parent process. */
struct sim_result {
    bool failed, finished;
    char verdict[240];
    uint64_t trace, events, acks, uses, leaders, commands, virtual_us;
    uint64_t faults[FAULT_COUNT];
    uint64_t workarounds[WORKAROUND_COUNT];
    uint64_t fatals;
    unsigned members;
    uint64_t mix; /* bit mask of the faults that this seed may inject */
};

/* -- disk (sim_disk.c) ----------------------------------------------------------- */

struct sim_entry {
    uint64_t term;
    unsigned short type;
    size_t size;
    uint8_t *data;
};

struct sim_snapshot {
    uint64_t index, term, conf_index; /* index is 0 if there is no snapshot */
    unsigned servers;
    struct {
        uint64_t id;
        char address[16];
        int role;
    } server[SIM_SLOTS + 4];
    uint8_t data[MANIFEST_SIZE];
};

struct sim_disk {
    uint64_t term, vote, first, last; /* entries first..last are durable */
    struct log_vote_file votes[2];    /* the two files from which a start reads term and vote */
    bool repairing;                   /* raft/repairing exists */
    struct sim_snapshot snapshot;
    struct sim_entry entries[SIM_INDEXES];
    struct sim_write *writes, **writes_end; /* queue of writes that are not durable yet */
    bool busy;
    bool corrupt; /* a closed segment has a bad CRC, so loading fails */
    bool failed;  /* a write failed, so no later one was started */
    uint64_t full_until, stall_until;
};

/* -- members (sim_member.c) -------------------------------------------------------- */

struct sim_job {
    executor_work_cb work;
    executor_done_cb done;
    void *arg;
};

struct sim_image { /* the store's file as of a commit */
    uint64_t index;
    size_t size, capacity;
    uint8_t *data;
};

/* The contents of a member's rollback detection file, raft/past (sim_rollback.c). */
struct sim_rollback_file {
    uint64_t number; /* sequence number, so that a late write cannot undo a newer one */
    size_t size;
    uint8_t data[ROLLBACK_ENCODED];
};

struct sim_rollback_state {
    struct sim_rollback_file kept;
    uint64_t wrote;             /* sequence number of the last write */
    bool going;                 /* it is down, and its disk is rolled back before it starts */
    bool back;                  /* it was rolled back and lost `lost` */
    bool unreported;            /* no member that knows of the loss has met it yet */
    struct rollback_claim lost; /* its state before the rollback; run and cut are 0 */
};

struct sim_clock {
    int64_t rate_ppm;
    uint64_t since, mono_us; /* the clock read mono_us at virtual time `since` */
    uint64_t frozen_until;
    uint64_t jumped_us; /* total jumps, which do not affect the boot clock */
    int64_t wall_offset_s;
};

struct sim_member {
    unsigned slot;
    unsigned number; /* its number in the membership list; never reused */
    uint64_t raft_id;
    unsigned recovery_epoch; /* the recovery epoch that it belongs to */
    char address[16], dir[96];
    unsigned life;  /* run number; also counts runs under former ids */
    uint32_t knows; /* highest command version of the release that it starts with next */
    bool exists;    /* has a data directory */
    bool up;        /* is running */
    bool refused;   /* refuses to start and must be replaced */
    bool harmed;    /* its disk was damaged, and the repair has not finished */
    bool going;     /* its deletion from the membership list was proposed */
    bool leaving;   /* removed from Raft, and about to be switched off */
    uint64_t paused_until;
    uint64_t turn_ms; /* its boot clock at the start of the loop iteration */
    struct sim_disk disk;
    struct sim_clock time;
    struct sim_image images[SIM_IMAGES];
    unsigned image_count, image_have; /* images taken in total, and still in the ring */
    unsigned directory;               /* number of the store directory that the images are of */
    struct sim_rollback_state rollback;

    /* State of the current run. */
    struct replica *replica;
    struct store *store;
    uv_loop_t loop;
    struct executor executor;
    struct clock clock;
    struct random_source random;
    struct replica_io io;
    struct raft_transfer transfer; /* never freed, because libraft keeps using it (B8) */
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    struct sim_job jobs[SIM_JOBS];
    unsigned job_first, job_count;
    bool job_running, abandoning;
    uint64_t completed_at; /* time of the last completion, to keep them in order */
    uint64_t committed;    /* the store's index on disk */
    uint64_t copied;       /* index of the last state fetched from another member */

    /* State of the oracles. */
    uint64_t seen_applied, seen_visible, seen_index, led_term;

    /* The heap that libraft uses. */
    uint8_t *arena;
    size_t arena_top;
    void *arena_free[40];
};

struct sim {
    uint64_t seed, now, trace, random;
    unsigned members; /* voters at the beginning */
    unsigned numbers; /* members ever created */
    unsigned strict;  /* policy 52 of the keyring: enum policy_strict */
    uint64_t mix;
    unsigned threshold, trailing; /* libraft's snapshot settings */
    unsigned haste;               /* divides the nemesis's pauses between faults */
    unsigned recovery_epoch;      /* the recovery epoch that clients know */
    bool scripted;                /* a script controls the faults instead of the nemesis */
    bool quiet;                   /* no faults yet: the cluster is being set up */
    bool healed;                  /* no more faults */
    bool verbose;
    struct sim_member member[SIM_SLOTS];
    struct sim_member *cur; /* the member whose code is running */
    jmp_buf step;           /* aborts the event when its member dies */
    jmp_buf *job;
    uint64_t last_arrival[SIM_SLOTS][SIM_SLOTS];
    bool cut[SIM_SLOTS][SIM_SLOTS]; /* partitioned links, indexed by sender and receiver */
    struct sim_result *result;
    char dir[64];
};
extern struct sim sim;

/* -- world (sim_world.c) -------------------------------------------------------------- */

uint64_t sim_random_between(uint64_t low,
                            uint64_t high); /* random number; both bounds are inclusive */
bool sim_with_probability(unsigned permille);
/* Decides randomly whether to inject this fault now. Always false if the fault is not in the seed's
 * mix, or while quiet or healed. */
bool sim_strikes(enum sim_fault fault, unsigned permille);
void sim_count(enum sim_fault fault);
void *sim_alloc(size_t size); /* returns zeroed memory, which is never freed */
/* Schedules an event after `delay` of virtual time. If m is NULL, it belongs to no member. `kind`
 * is a letter for the trace. */
typedef void (*sim_event_cb)(struct sim_member *m, void *arg);
void sim_after(uint64_t delay, char kind, struct sim_member *m, sim_event_cb run, void *arg);
/* Runs events until virtual time `end`, or until the optional `done` returns true. */
void sim_run(uint64_t end, bool (*done)(void));
_Noreturn void sim_violation(const char *format, ...) __attribute__((format(printf, 1, 2)));
void sim_trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
void sim_heap_init(void);
void sim_heap_reset(struct sim_member *m);
/* Calls production code as member m from outside m's events. Returns false if m died during the
 * call. */
bool sim_enter(struct sim_member *m, void (*call)(struct sim_member *m, void *arg), void *arg);

/* -- members -------------------------------------------------------------------------- */

void sim_member_boot(struct sim_member *m);
/* Kills m and schedules its restart. Does not return if m is the member whose code is running. */
void sim_member_crash(struct sim_member *m);
_Noreturn void sim_member_die(void *arg, const char *reason);
void sim_member_create(struct sim_member *m, unsigned slot); /* with an empty disk */
struct sim_member *sim_member_leader(void); /* the leader of the highest term, or NULL */
struct sim_member *sim_member_of(uint64_t raft_id);
uint64_t sim_mono_us(const struct sim_member *m);
void sim_member_show(struct sim_member *m); /* writes m's Raft state to the trace */
void sim_member_account(void); /* sums the workaround counters of the running members */
/* These copy the store's current file, and replace it while m is down. */
void sim_store_read(struct sim_member *m, struct sim_image *out);
void sim_store_write(struct sim_member *m, const struct sim_image *i);
void sim_store_empty(
    struct sim_member *m); /* replaces the store with an empty one while m is down */
uint64_t sim_boot_us(const struct sim_member *m);
void sim_clock_jump(struct sim_member *m, uint64_t us);
void sim_clock_freeze(struct sim_member *m, uint64_t until);
static inline struct raft *sim_raft(struct sim_member *m)
{
    return &m->replica->raft;
}

/* -- disk and network ------------------------------------------------------------------ */

void sim_io_open(struct sim_member *m, struct raft_io *io);
void sim_disk_crash(struct sim_member *m);
/* May truncate or corrupt the log of a crashed member, which must detect this at its next start. */
void sim_disk_harm(struct sim_member *m);
void sim_disk_vote(struct sim_disk *d, uint64_t term, uint64_t vote); /* writes the older file */
void sim_disk_alone(struct sim_member *m); /* appends a configuration with m as the only voter */
struct rollback_point sim_disk_end(const struct sim_disk *d); /* term and index of the last entry */
void sim_disk_begin(struct sim_member *m);                    /* writes the cluster's initial log */
struct sim_entry *sim_disk_copy(const struct raft_entry *entries, unsigned n);
void sim_death_point(void); /* may crash the current member (FAULT_POINT) */
/* sim_snapshot.c */
void sim_snapshot_of(struct sim_snapshot *out, const struct raft_configuration *c);
void sim_configuration_of(const struct sim_snapshot *s, struct raft_configuration *out);
int sim_snapshot_put(struct raft_io *io,
                     unsigned trailing,
                     struct raft_io_snapshot_put *req,
                     const struct raft_snapshot *snapshot,
                     raft_io_snapshot_put_cb cb);
int sim_snapshot_get(struct raft_io *io,
                     struct raft_io_snapshot_get *req,
                     raft_io_snapshot_get_cb cb);
struct raft_snapshot *sim_snapshot_load(
    const struct sim_snapshot *s); /* allocates on libraft's heap */
void sim_snapshot_fetch(void *arg, uint64_t source, const struct replica_manifest *m);
/* Queues the installation of a snapshot behind the disk's pending writes. */
void sim_disk_install(struct sim_member *m,
                      const struct sim_snapshot *s,
                      struct raft_io_snapshot_put *req,
                      raft_io_snapshot_put_cb cb);
uint64_t sim_disk_time(struct sim_member *m); /* chooses the duration of a write */
/* Returns the minimum store index that m's snapshot on disk requires, or 0 without a snapshot. */
uint64_t sim_snapshot_needs(const struct sim_member *m);
int sim_net_send(struct raft_io *io,
                 struct raft_io_send *req,
                 const struct raft_message *m,
                 raft_io_send_cb cb);
void sim_net_died(const struct sim_member *m); /* tells m's peers that its connections closed */

/* Messages other than Raft's (sim_cluster.c): their delay; whether two members are partitioned; and
 * whether an arriving message waits for the partition to end or is lost. */
uint64_t sim_net_delay(void);
bool sim_net_is_cut(const struct sim_member *from, const struct sim_member *to);
bool sim_net_waits(const struct sim_member *from,
                   struct sim_member *to,
                   sim_event_cb run,
                   void *arg);

/* -- peer protocols (sim_cluster.c), key uses (sim_use.c) -- */

struct cluster *sim_cluster(const struct sim_member *m);
void sim_cluster_boot(struct sim_member *m);
void sim_cluster_tick(struct sim_member *m);
/* Returns true if m's store lists `other` as a member. */
bool sim_cluster_knows(const struct sim_member *m, const struct sim_member *other);
/* Returns true if both know each other and share a recovery epoch. Otherwise no messages pass. */
bool sim_cluster_admits(struct sim_member *from, struct sim_member *to);
/* Callbacks for replica_options. */
void sim_cluster_ask_term(void *arg, uint64_t raft_id, uint64_t round);
void sim_cluster_applied(void *arg, uint64_t index);

void sim_use_boot(struct sim_member *m);
/* Records that the revoking command at `index` has now been acknowledged to a client. */
void sim_use_acknowledged(uint64_t index);

/* -- clients, model, oracles, nemesis ----------------------------------------------------- */

void sim_clients_start(void);
void sim_clients_close(void); /* lets pending requests finish and starts no more */
bool sim_clients_idle(void);
void sim_clients_late(char *text, size_t size); /* describes the clients that are not idle */
unsigned sim_number(const uint8_t id[ID_SIZE]); /* inverse of sample_id */
void sim_model_begin(void);
/* Applies the next command of the canonical history to the model. */
void sim_model_apply(uint64_t index, struct bytes command);
/* Compares a member's outcome with the model. */
void sim_model_check(struct sim_member *m,
                     uint64_t index,
                     const struct outcome *got,
                     uint64_t stamp);
/* Checks the outcome that a client received against the model. */
void sim_model_acknowledged(unsigned request, const struct outcome *got);
/* Records that the proposer of `object` was told that it was never proposed. */
void sim_model_forbid(unsigned object);
uint64_t sim_model_version(uint64_t index);          /* the keyring's version after that command */
bool sim_model_has(unsigned object, uint64_t index); /* whether the object exists at index */
void sim_model_final(struct sim_member *m);

void sim_oracle_step(struct sim_member *m);   /* checks the invariants after each event of m */
void sim_oracle_commit(struct sim_member *m); /* checks m's store after each commit */
void sim_oracle_reported(uint64_t index);     /* records that a client was told of this index */
uint64_t sim_oracle_floor(void);              /* the highest index reported to a client */
uint64_t sim_oracle_command(uint64_t index);  /* the last command at or below index */
bool sim_oracle_converged(void);
void sim_oracle_final(void);

/* sim_rollback.c: disk rollback, in seeds that have this fault. */
bool sim_rollback_on(void);
void sim_rollback_keep(void *arg,
                       struct bytes rollback,
                       bool now); /* the replica's callback that stores rollback data */
bool sim_rollback_is_intact(const struct sim_member *m); /* not in quarantine */
void sim_rollback_hurt(struct sim_member *v);
/* Makes a minority of followers stop storing entries for a while, so that commits depend on v. */
void sim_rollback_hold_back(const struct sim_member *v, uint64_t ms);
uint64_t sim_rollback_away_ms(const struct sim_member *m); /* additional downtime */
void sim_rollback_return(struct sim_member *m); /* applies a pending rollback before m starts */
/* Returns true if the two have exchanged hellos; otherwise starts the exchange. */
bool sim_rollback_met(const struct sim_member *from, const struct sim_member *to);
void sim_rollback_boot(struct sim_member *m);
void sim_rollback_create(struct sim_member *m);
void sim_rollback_start(void);
void sim_rollback_heal(void);

/* sim_damage.c: damage that a member detects and repairs. */
bool sim_damage_on(void);
void sim_damage_hurt(struct sim_member *v);
void sim_damage_create(struct sim_member *m);
void sim_damage_return(struct sim_member *m); /* applies pending damage before m starts */
/* Judges and repairs m's disk, with its store open. Returns replica_options.rejoins. */
bool sim_damage_examine(struct sim_member *m);
void sim_damage_tick(struct sim_member *m);
bool sim_damage_excuses(void); /* whether the cluster may wait, since no majority is sound */
bool sim_damage_is_repaired(const struct sim_member *m);

/* Whether this seed runs SMK rollovers (sim_rollover.c). Its members start on the newest
 * release. */
static inline bool sim_rolls_over(void)
{
    return (sim.mix >> FAULT_ROLLOVER & 1u) != 0;
}
void sim_rollover_start(void);

/* sim_update.c: a rolling upgrade, in seeds that have one. */
void sim_update_start(void);
bool sim_update_is_done(void);
uint32_t sim_update_release(void);                     /* the command version of a new member */
void sim_update_missed(void *arg, const char *reason); /* replica_options.stay_down */
void sim_recover_start(void);                          /* sim_recover.c */

void sim_nemesis_start(void);
void sim_nemesis_divide(uint64_t side); /* partitions the slots in this bit mask from the rest */
/* Deletes a lost member from the membership list, as an operator would. */
void sim_nemesis_forget(struct sim_member *leader, uint64_t raft_id);
void sim_nemesis_heal(void);
void sim_nemesis_elected(struct sim_member *m);
/* Returns true if a majority of every configuration in use stays intact without m's disk. */
bool sim_nemesis_may_lose(const struct sim_member *m);

/* Runs one seed in this process. A violation ends the process. */
void sim_seed(uint64_t seed,
              unsigned members,
              uint64_t with, /* faults that are always enabled */
              uint64_t only, /* faults that may be enabled */
              struct sim_result *result);

#endif

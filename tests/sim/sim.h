/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates a cluster in one thread under virtual time. The production replica, libraft
 * workarounds, applier and store run on a simulated disk, network, clock and executor
 * (docs/internals/testing.md).
 *
 * There is one world, `sim`, built in a new process for each seed, so nothing needs freeing and a
 * crash inside libraft is just another finding. All randomness comes from the seed, and times are
 * microseconds of virtual time. Events run one at a time. Each belongs to one run of one member (or
 * to none), and is dropped when that run ends. A crash leaves libraft by longjmp, and that run's
 * memory is never used again. */
#ifndef RINGKEEP_TESTS_SIM_SIM_H
#define RINGKEEP_TESTS_SIM_SIM_H

#include <raft.h>
#include <setjmp.h>
#include <uv.h>

#include "raft-glue/internal.h"
#include "raft-glue/workarounds/manifest.h"

enum {
    SIM_SLOTS = 7,       /* members at one time */
    SIM_INDEXES = 16384, /* entries of the whole history */
    SIM_TERMS = 8192,
    SIM_OBJECTS = 8192,
    SIM_REQUESTS = 8192,
    SIM_JOBS = 64,
    SIM_IMAGES = 4,  /* commits of the store that a crash may go back to */
    SIM_WINDOW = 64, /* W of the table of outcomes */
    SIM_MAX_FAIL = 3,
    SIM_ROLE = 6,
    SIM_FIRST_KEY = 1, /* of the keyring */
    SIM_ELECTION_MS = 600,
    SIM_HEARTBEAT_MS = 100,
    SIM_MS = 1000, /* of virtual time */
    SIM_S = 1000000
};

enum sim_fault {
#define X(name, permille, text) FAULT_##name,
#include "tests/sim/faults.def"
#undef X
    FAULT_COUNT
};

/* What a seed reports; in memory shared with the process that started it. */
struct sim_result {
    bool failed, finished;
    char verdict[240];
    uint64_t trace, events, acks, uses, leaders, commands, virtual_us;
    uint64_t faults[FAULT_COUNT];
    uint64_t workarounds[WORKAROUND_COUNT];
    uint64_t fatals;
    unsigned members;
    uint64_t mix; /* bits: faults that this seed may use */
};

/* -- disk (sim_disk.c) ----------------------------------------------------------- */

struct sim_entry {
    uint64_t term;
    unsigned short type;
    size_t size;
    uint8_t *data;
};

struct sim_snapshot {
    uint64_t index, term, conf_index; /* index 0: none */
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
    struct sim_snapshot snapshot;
    struct sim_entry entries[SIM_INDEXES];
    struct sim_write *writes, **writes_end; /* in order, not durable yet */
    bool busy;
    bool corrupt; /* a bad CRC in a closed segment: it does not load */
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
    size_t size, room;
    uint8_t *data;
};

/* What a member's raft/past holds (sim_rollback.c). */
struct sim_rollback_file {
    uint64_t number; /* sequence number, so that a late write cannot undo a newer one */
    size_t size;
    uint8_t data[ROLLBACK_ENCODED];
};

struct sim_rollback_state {
    struct sim_rollback_file kept;
    uint64_t wrote;             /* last number */
    bool going;                 /* it is down, and its disk is rolled back before it starts */
    bool back;                  /* it was rolled back and lost `lost` */
    bool unreported;            /* no member that knows of the loss has met it yet */
    struct rollback_claim lost; /* run and cut: 0 */
};

struct sim_clock {
    int64_t rate_ppm;
    uint64_t since, mono_us; /* mono_us was shown at `since` */
    uint64_t frozen_until;
    uint64_t jumped_us; /* total jumps, which do not affect the boot clock */
    int64_t wall_offset_s;
};

struct sim_member {
    unsigned slot;
    unsigned number; /* in the membership list; never reused */
    uint64_t raft_id;
    unsigned recovery_epoch; /* of the cluster that it is a member of */
    char address[16], dir[96];
    unsigned life;  /* run number; also counts runs under former ids */
    uint32_t knows; /* highest command version of the release that it starts with next */
    bool exists;    /* has a data directory */
    bool up;        /* is running */
    bool refused;   /* refuses to start and must be replaced */
    bool harmed;    /* its disk was damaged: may refuse */
    bool going;     /* its row is being deleted */
    bool leaving;   /* removed: to be switched off */
    uint64_t paused_until;
    uint64_t turn_ms; /* its boot clock when the loop's turn began */
    struct sim_disk disk;
    struct sim_clock time;
    struct sim_image images[SIM_IMAGES];
    unsigned image_count, image_have; /* total taken; still available in the ring */
    unsigned directory;               /* of the store: images are of this one */
    struct sim_rollback_state rollback;

    /* State of the current run. */
    struct replica *replica;
    struct store *store;
    uv_loop_t loop;
    struct executor executor;
    struct clock clock;
    struct random_source random;
    struct replica_io io;
    struct raft_transfer transfer; /* never freed: B8 */
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    struct sim_job jobs[SIM_JOBS];
    unsigned job_first, job_count;
    bool job_running, abandoning;
    uint64_t completed_at; /* completions keep their order */
    uint64_t committed;    /* the store's index on disk */
    uint64_t copied;       /* as far as it came from another member */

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
    unsigned threshold, trailing; /* of snapshots */
    unsigned haste;               /* pace of the nemesis */
    unsigned recovery_epoch;      /* that clients know */
    bool scripted;                /* a script controls the faults instead of the nemesis */
    bool quiet;                   /* while it is being built */
    bool healed;                  /* no more faults */
    bool verbose;
    struct sim_member member[SIM_SLOTS];
    struct sim_member *cur; /* the member whose code is running */
    jmp_buf step;           /* aborts the event when its member dies */
    jmp_buf *job;
    uint64_t last_arrival[SIM_SLOTS][SIM_SLOTS];
    bool cut[SIM_SLOTS][SIM_SLOTS]; /* from, to */
    struct sim_result *result;
    char dir[64];
};
extern struct sim sim;

/* -- world (sim_world.c) -------------------------------------------------------------- */

uint64_t sim_generate(uint64_t low, uint64_t high); /* both included */
bool sim_randomness(unsigned permille);
/* Decides randomly whether to inject this fault now. Always false if the fault is not in the seed's
 * mix, or while quiet or healed. */
bool sim_strikes(enum sim_fault fault, unsigned permille);
void sim_count(enum sim_fault fault);
void *sim_alloc(size_t size); /* zeroed; until the end of the seed */
/* Schedules an event after `delay` of virtual time. If m is NULL, it belongs to no member. `kind`
 * is a letter for the trace. */
typedef void (*sim_event_cb)(struct sim_member *m, void *arg);
void sim_after(uint64_t delay, char kind, struct sim_member *m, sim_event_cb run, void *arg);
/* Runs events up to `end`, or until `done` says so. */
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
/* Never returns into the code of m when m is the current member. */
void sim_member_crash(struct sim_member *m);
_Noreturn void sim_member_die(void *arg, const char *reason);
void sim_member_create(struct sim_member *m, unsigned slot); /* with an empty disk */
struct sim_member *sim_member_leader(void);                  /* of the highest term; NULL */
struct sim_member *sim_member_of(uint64_t raft_id);
uint64_t sim_mono_us(const struct sim_member *m);
void sim_member_show(struct sim_member *m); /* in the trace: what it waits for */
void sim_member_account(void); /* sums the workaround counters of the running members */
/* These copy the store's current file, and replace it while m is down. */
void sim_store_read(struct sim_member *m, struct sim_image *out);
void sim_store_write(struct sim_member *m, const struct sim_image *i);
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
/* Damage that a member finds at its next start. */
void sim_disk_harm(struct sim_member *m);
void sim_disk_alone(struct sim_member *m); /* m as the only voter, at the log's end */
struct rollback_point sim_disk_end(const struct sim_disk *d); /* its last entry */
void sim_disk_begin(struct sim_member *m); /* the log that a cluster begins with */
struct sim_entry *sim_disk_copy(const struct raft_entry *entries, unsigned n);
void sim_death_point(void); /* the process may die here */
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
struct raft_snapshot *sim_snapshot_load(const struct sim_snapshot *s); /* raft's heap */
void sim_snapshot_fetch(void *arg, uint64_t source, const struct replica_manifest *m);
/* Puts an install into the order of the disk's writes. */
void sim_disk_install(struct sim_member *m,
                      const struct sim_snapshot *s,
                      struct raft_io_snapshot_put *req,
                      raft_io_snapshot_put_cb cb);
uint64_t sim_disk_time(struct sim_member *m); /* that a write takes */
/* The store's index that the snapshot on disk needs. */
uint64_t sim_snapshot_needs(const struct sim_member *m);
int sim_net_send(struct raft_io *io,
                 struct raft_io_send *req,
                 const struct raft_message *m,
                 raft_io_send_cb cb);
void sim_net_died(const struct sim_member *m); /* the others see its connections end */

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
/* replica_options' events. */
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
/* A command of the canonical history, in order. */
void sim_model_apply(uint64_t index, struct bytes command);
/* Compares a member's outcome with the model. */
void sim_model_check(struct sim_member *m,
                     uint64_t index,
                     const struct outcome *got,
                     uint64_t stamp);
/* Records the outcome that a client received. */
void sim_model_acknowledged(unsigned request, const struct outcome *got);
/* Records that the proposer of `object` was told that it was never proposed. */
void sim_model_forbid(unsigned object);
uint64_t sim_model_version(uint64_t index);          /* of the keyring, after that command */
bool sim_model_has(unsigned object, uint64_t index); /* an object, in a store at index */
void sim_model_final(struct sim_member *m);

void sim_oracle_step(struct sim_member *m);   /* after each event of m */
void sim_oracle_commit(struct sim_member *m); /* after each commit of its store */
void sim_oracle_reported(uint64_t index);     /* a client was told of this index */
uint64_t sim_oracle_floor(void);              /* the highest index reported to a client */
uint64_t sim_oracle_command(uint64_t index);  /* the last command at or below index */
bool sim_oracle_converged(void);
void sim_oracle_final(void);

/* sim_rollback.c: disk rollback, in seeds that have this fault. */
bool sim_rollback_on(void);
void sim_rollback_keep(void *arg,
                       struct bytes rollback,
                       bool now); /* the replica's callback that stores rollback data */
bool sim_rollback_is_whole(const struct sim_member *m); /* not in quarantine */
void sim_rollback_hurt(struct sim_member *v);
uint64_t sim_rollback_away_ms(const struct sim_member *m); /* additional downtime */
void sim_rollback_return(struct sim_member *m);            /* before its next start */
/* Returns true if the two have exchanged hellos; otherwise starts the exchange. */
bool sim_rollback_met(const struct sim_member *from, const struct sim_member *to);
void sim_rollback_boot(struct sim_member *m);
void sim_rollback_create(struct sim_member *m);
void sim_rollback_start(void);
void sim_rollback_heal(void);

/* sim_rollover.c. Its members run the newest release from the start. */
static inline bool sim_rolls_over(void)
{
    return (sim.mix >> FAULT_ROLLOVER & 1u) != 0;
}
void sim_rollover_start(void);

/* sim_update.c: a rolling upgrade, in seeds that have one. */
void sim_update_start(void);
bool sim_update_is_through(void);
uint32_t sim_update_release(void);                     /* of a new machine */
void sim_update_missed(void *arg, const char *reason); /* replica_options.stay_down */
void sim_recover_start(void);                          /* sim_recover.c */

void sim_nemesis_start(void);
void sim_nemesis_divide(uint64_t side); /* slots of one side as bits */
/* The operator deletes the row of a member that is lost. */
void sim_nemesis_forget(struct sim_member *leader, uint64_t raft_id);
void sim_nemesis_heal(void);
void sim_nemesis_elected(struct sim_member *m);
/* Returns true if a majority of every configuration in use stays intact without m's disk. */
bool sim_nemesis_may_lose(const struct sim_member *m);

/* One seed, in this process. Returns normally only when nothing was violated. */
void sim_seed(uint64_t seed,
              unsigned members,
              uint64_t with, /* faults that are always in its mix */
              uint64_t only, /* faults that may be in it */
              struct sim_result *result);

#endif

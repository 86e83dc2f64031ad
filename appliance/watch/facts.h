/* SPDX-License-Identifier: Apache-2.0 */
/* All that metrics are made from, as of a moment. The loop thread tells what only it may look at,
 * once a second; who asks adds the rest by itself (look.c), so that an answer costs the loop
 * nothing. */
#ifndef RINGKEEP_APPLIANCE_WATCH_FACTS_H
#define RINGKEEP_APPLIANCE_WATCH_FACTS_H

#include "appliance/task/appliance.h"

#define WATCH_REASON 96u

/* Told by the loop thread: tell.c. */
struct watch_told {
    uint64_t told_ms;           /* monotonic; 0: nothing yet */
    char unready[WATCH_REASON]; /* why this member serves no clients; empty: it does */
    bool authorized, answering; /* the core */
    struct core_status core;
    struct core_rings_stats rings;
    unsigned connections, sessions, logins_waiting;
    size_t catalogue;
    bool is_member, damaged, in_doubt;
    uint64_t stale_s;
    struct replica_status raft;
    struct cluster_member member[LIMIT_MEMBERS];
    unsigned members;
    struct scrub scrub;
    bool audited; /* the audit log is known */
    int audit_percent;
    uint64_t audit_records, audit_lost;
    double backup_missing, backup_failing; /* NAN: no recovery key; no schedule */
};

/* Looked at by who asks: look.c. */
struct watch_seen {
    uint64_t logins_refused;
    uint64_t keyrings, objects, clients;
    uint64_t deleted;       /* keyrings that can be taken back */
    uint64_t locked;        /* keyrings with a role that takes no password now */
    uint64_t clock_ahead_s; /* the cluster's time before this machine's */
    uint64_t store_size, store_limit, disk_free;
    double server_left_s, ca_left_s; /* certificates; NAN: there is none */
    uint64_t ending;                 /* clients whose certificate ends within LIMIT_ENDING_DAYS */
    double cpu_s;
    uint64_t memory, files, files_limit;
    double backup_s, drill_s, drill_well, drill_opened; /* NAN: there was none */
};

struct watch_facts {
    struct watch_told told;
    struct watch_seen seen;
};

/* Why this member serves no clients now, for people; NULL: it does. Loop thread. */
const char *watch_unready(const struct appliance *a);
/* Loop thread. */
void watch_tell(const struct appliance *a, struct watch_told *out);

/* -- of members, as this one sees them -- */
bool watch_is_silent(const struct cluster_member *m);
/* This member's own row; NULL: there is none yet. */
const struct cluster_member *watch_self(const struct watch_told *t);
unsigned watch_silent(const struct watch_told *t);
unsigned watch_voters(const struct watch_told *t);
/* Voters that may still fail before writes stop; below 0: they have. */
int watch_spare(const struct watch_told *t);

#endif

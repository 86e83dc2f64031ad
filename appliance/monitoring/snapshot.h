/* SPDX-License-Identifier: Apache-2.0 */
/* The snapshot from which metrics are generated. The loop thread publishes its private state once a
 * second. The scraping thread collects the rest (collect.c), so a scrape costs the loop nothing. */
#ifndef RINGKEEP_APPLIANCE_MONITORING_SNAPSHOT_H
#define RINGKEEP_APPLIANCE_MONITORING_SNAPSHOT_H

#include "appliance/task/appliance.h"

#define MONITORING_REASON 96u

/* Published by the loop thread: publish.c. */
struct monitoring_reported {
    uint64_t reported_ms;                 /* monotonic time; 0 before the first report */
    char unready[MONITORING_REASON];      /* why this member is not serving, or empty */
    bool authorized, answering, tampered; /* the core's state */
    bool restarting;                      /* a process of this member keeps restarting */
    struct core_status core;
    struct core_rings_stats rings;
    unsigned connections, sessions, logins_waiting;
    size_t catalogue;
    bool is_member, damaged, in_divergence;
    uint64_t stale_s;
    struct replica_status raft;
    struct cluster_member member[LIMIT_MEMBERS];
    unsigned members;
    struct scrub scrub;
    bool audited; /* the audit fields below are valid */
    int audit_percent;
    bool audit_encrypted;
    uint64_t audit_records;
    double smk_age_s, smk_phase, smk_keyrings, smk_objects;
    double backup_missing, backup_failing; /* NAN without a recovery key / a schedule */
    double backup_stopped;
    size_t stored_ending; /* see stored_certs_ending */
    size_t kmip_ending;   /* see stored_certs_kmip */
    unsigned lapses;      /* see checklist_lapses */
};

/* Collected by the scraping thread: collect.c. */
struct monitoring_seen {
    uint64_t logins_refused;
    uint64_t keyrings, objects, clients;
    uint64_t in_grace, dropped; /* deleted objects */
    uint64_t deleted;           /* soft-deleted keyrings */
    uint64_t locked;            /* keyrings with a role that refuses logins */
    uint64_t clock_ahead_s;     /* cluster time minus this machine's time */
    uint64_t store_size, store_limit, disk_free;
    double server_left_s, ca_left_s; /* time until the certificate expires; NAN if missing */
    uint64_t ending;                 /* client certificates expiring within LIMIT_EXPIRING_DAYS */
    double repair_s;                 /* time since the last repair; INFINITY without one */
    double cpu_s;
    uint64_t memory, files, files_limit;
    double backup_s, drill_s, drill_succeeded, drill_opened; /* NAN if never run */
};

struct monitoring_snapshot {
    struct monitoring_reported reported;
    struct monitoring_seen seen;
};

/* Describes why this member is not serving clients, or returns NULL if it is. Loop thread. */
const char *monitoring_unready(const struct appliance *a);
/* Gathers the metrics that only the loop thread may read. */
void monitoring_report(const struct appliance *a, struct monitoring_reported *out);

/* -- cluster members, as seen from this member -- */
bool monitoring_is_silent(const struct cluster_member *m);
/* Returns this member's own entry, or NULL if it is not listed yet. */
const struct cluster_member *monitoring_self(const struct monitoring_reported *t);
unsigned monitoring_silent(const struct monitoring_reported *t);
unsigned monitoring_others_restarting(const struct monitoring_reported *t);
unsigned monitoring_voters(const struct monitoring_reported *t);
/* How many more voters may fail before writes stop. Negative if they have stopped. */
int monitoring_spare(const struct monitoring_reported *t);

#endif

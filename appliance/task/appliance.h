/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's modules, as its handlers see them. All belong to the loop thread. ringkeepd_main.c
 * (or a test) owns the pointers, and handlers borrow them. No field holds a secret: passwords,
 * imported keys and ticket secrets pass through sealed to a core. */
#ifndef RINGKEEP_APPLIANCE_TASK_APPLIANCE_H
#define RINGKEEP_APPLIANCE_TASK_APPLIANCE_H

#include <uv.h>

#include "base/clock.h"
#include "appliance/task/rates.h"
#include "base/limits.h"
#include "base/random.h"
#include "cluster/cluster.h"
#include "hsm-sim/driver/core_client.h"
#include "keyring/store/store.h"

#include "appliance/task/capacity.h"
#include "appliance/task/poison.h"
#include "appliance/task/settings.h"

struct core_port;
struct sessions;
struct catalogue;
struct logins;
struct kept_reservation;
struct open_transaction;
struct client_listener;
struct admin_listener;
struct periodic;
struct audit_export;
struct audit_heads;
struct resealer;
struct rollover;
struct service;
struct stored_certs;
struct counts;
struct uses;
struct use_reports;
struct web;
struct console_sessions;
struct backups;
struct checklist;

#define APPLIANCE_RUN 8u
struct Ringkeep__AuditQuery;
struct Ringkeep__PurgeSpan;
struct appliance {
    uv_loop_t *loop;
    const struct clock *clock;
    const struct random_source *random;
    const struct settings *settings;
    const struct core *core;
    struct core_rings *rings; /* for statistics; NULL in tests */
    struct core_port *port;
    struct store *store;
    struct cluster *cluster;
    struct sessions *sessions;
    struct catalogue *catalogue;
    struct logins *logins;
    struct kept_reservation *reservations; /* a list (appliance/state/reservations.h) */
    struct open_transaction *transactions; /* a list (appliance/state/transactions.h) */
    unsigned attempts; /* requests and reservations that an orderly stop waits for */
    struct stopping {  /* see appliance/state/stopping.h */
        bool begun;
        uint64_t begun_ms, reserved_ms; /* reserved_ms: another member last had a reservation */
    } stopping;
    struct poison poison;
    struct capacity capacity;
    struct client_listener *clients; /* NULL until opened */
    struct admin_listener *admins;
    /* Packs a BackupHolder for a PurgeSpan (appliance/backup/holders.c). NULL without backups. */
    enum err (*serve_holders)(struct appliance *a,
                              const struct Ringkeep__PurgeSpan *q,
                              struct buf *out);
    /* relayed_serve while that listener is open, or NULL. */
    enum err (*serve_relayed)(struct appliance *a,
                              const struct Ringkeep__AuditQuery *q,
                              struct buf *answer);
    struct periodic *periodic;         /* NULL in most tests */
    struct audit_export *audit;        /* owned by the periodic tasks; NULL in most tests */
    struct audit_heads *heads;         /* owned by the periodic tasks */
    struct resealer *resealer;         /* owned by the periodic tasks */
    struct rollover *rollover;         /* owned by the periodic tasks */
    struct service *service;           /* owned by the periodic tasks */
    struct stored_certs *stored_certs; /* owned by the periodic tasks */
    /* The ca_stage that the TLS files reflect. It is added to the map epoch, so that connected
     * clients repeat their hello. */
    uint64_t ca_stage;
    /* Called at each search, to start indexing that keyring at once. NULL without a resealer. */
    void (*wake_resealer)(struct resealer *s,
                          const struct store_view *v,
                          const uint8_t *keyring_id);
    /* Whether all records of named keys are indexed by their version 1. If not, it starts on that.
     * `record_id` is any one of them. NULL without a resealer. */
    bool (*index_names)(struct resealer *s,
                        const struct store_view *v,
                        const uint8_t *keyring_id,
                        const uint8_t *record_id);
    struct counts *counts; /* NULL if monitoring is off */
    struct rates rates;
    struct uses *uses;                 /* NULL in most tests */
    struct use_reports *use_reports;   /* NULL in most tests */
    struct web *web;                   /* NULL in most tests */
    struct backups *backups;           /* NULL in most tests */
    struct checklist *checklist;       /* NULL in most tests */
    struct console_sessions *browsers; /* NULL if the web console is off */
    /* cluster_override_address and cluster_fetch_keys. Both are NULL in tests with simulated
     * members. */
    enum err (*find_at)(struct cluster *c, uint64_t raft_id, const char *peer_address);
    void (*fetch_keys)(struct cluster *c, uint64_t raft_id);
    /* A restore of the whole cluster is unfinished, so this member serves nobody. */
    bool restoring;
    /* The disk has stalled and another member serves, so logins and writes are refused. */
    bool redirects;
    uint64_t currency_changes; /* odd while this member is not current (request/current.h) */
    char reload_error[512]; /* why the last reload of the configuration failed; "" if it did not */
    /* Exits so that the daemon is restarted. NULL in tests. */
    void (*restart)(void *arg, const char *reason);
    uint8_t run[APPLIANCE_RUN]; /* identifies this process; prefixes its login attempt ids */
};

/* Returns this member's state: the core's, but lower if the core is down or during a restore. */
enum core_state appliance_state(const struct appliance *a);
/* Whether the cluster version is too low to serve. The member then counts as sealed. */
bool appliance_is_below_floor(const struct appliance *a);
/* Returns ERR_OK if this member has reached the `required` state, or else an error that says why
 * not, such as ERR_SEALED. */
enum err appliance_state_check(const struct appliance *a, enum core_state required) MUST_USE;
/* Calls cb once after delay_ms of loop time, unless this returns ERR_NOMEM. */
enum err appliance_later(struct appliance *a,
                         unsigned delay_ms,
                         void (*cb)(void *arg),
                         void *arg) MUST_USE;
/* Advice for the user about an error, or NULL if the error's text is enough. */
const char *appliance_advice(enum err e);

#endif

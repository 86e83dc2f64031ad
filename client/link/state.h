/* SPDX-License-Identifier: Apache-2.0 */
/* The state of one ringkeep_client. Private to client/.
 *
 * `mutex` guards all fields below it. It is never held while waiting, so that a fork handler can
 * take it (client/fork.c). Unless a header says otherwise, all of client/link requires it, except
 * single-thread connections and client/base/text.h. */
#ifndef RINGKEEP_CLIENT_LINK_STATE_H
#define RINGKEEP_CLIENT_LINK_STATE_H

#include <pthread.h>

#include "client/base/budget.h"
#include "client/link/catalogue.h"
#include "client/config.h"
#include "client/link/current.h"
#include "client/link/mux.h"
#include "client/link/relogin.h"
#include "client/link/renewal.h"
#include "client/link/trust.h"
#include "client/include/ringkeep.h"
#include "client/stc/known.h"
#include "proto/envelope.h"

#define CLIENT_MEMBERS 64u /* table entries, for mapped and configured members */
#define CLIENT_TICKET 512u /* maximum ticket size in bytes; a ticket has 264 */
/* Half of the minimum ticket lifetime. A keyring can set a longer one (policy 56). */
#define CLIENT_REFRESH_MS (500u * (uint64_t)LIMIT_TICKET_S)

_Static_assert(CLIENT_MEMBERS == 2 * LIMIT_MEMBERS, "twice what a map can name");
_Static_assert(CLIENT_MEMBERS <= 64, "a set of members is one u64");

struct client_member {
    bool used;                   /* this entry holds a member */
    bool seed;                   /* listed in the configuration file */
    bool mapped;                 /* listed in the newest map */
    bool was_mapped, remembered; /* listed in any map so far; saved by an earlier run */
    bool authorized;
    bool balanced; /* several members answer at this address */
    char address[LIMIT_ADDRESS];
    char advertised[LIMIT_ADDRESS]; /* address in the map; empty if unknown */
    struct client_host host;        /* addresses from the last name lookup */
    bool looked_up;                 /* by client_pool_resolve_all */
    char name[LIMIT_NAME + 1];      /* empty if unknown */
    uint8_t member_id[ID_SIZE];     /* zero if unknown */
    bool preferred;                 /* in the client's affinity group, or it has no group */
    bool standby;                   /* serves only if the rest of its group is down */
    uint64_t tie_breaker; /* lowest wins a tie, so applications start at different members */
    unsigned outstanding;
    uint64_t weight, rank; /* load multiplier and priority class (client/link/pool.c) */
    unsigned together;     /* outstanding calls that count as one unit of load */
    unsigned failures;     /* consecutive connection failures; nonzero means down */
    unsigned timeouts;     /* consecutive handshakes that timed out, as under overload */
    uint64_t failed_at_ms, backoff_until_ms;
    uint64_t behind_until_ms; /* it was not current, and is avoided until then */
    uint64_t map_reported,
        map_taken; /* this member's map epochs: newest reported, and last fetched */
    uint64_t requests, latency_us, latency_at_ms; /* measured only on hedgeable requests */
};

/* A login to one keyring. Its serial is 0 until a core has accepted it. */
struct client_login {
    uint64_t serial;
    uint64_t got_ms;        /* clock_boot_ms when the ticket arrived */
    uint64_t refresh_at_ms; /* when to renew the ticket */
    unsigned role;
    struct buf ticket; /* empty once a core has refused it */
    uint8_t ts[ENVELOPE_TS];
    struct client_login_view { /* the keyring's state, as the login's reply gave it; or zero */
        uint64_t index, changed, record;
    } view;
    struct buf scope; /* as the newest session reported it (proto/agent.h); may be empty */
    struct stc_known known;
    struct client_relogin relogin;
    struct client_held *held; /* key authorizations, the most recently used first */
    unsigned held_count;
    struct client_reseals *reseals; /* session keys after an SMK rollover, or NULL */
    struct client_agent *agent;     /* the link to the host's agent, or NULL */
};

struct client_keyring {
    uint8_t id[ID_SIZE];
    struct client_login login;
    struct client_catalogue *catalogue; /* cached objects (one reference), or NULL */
    struct client_keyring *next;
};

/* The keyrings assigned to this client, as last reported by the cluster. */
struct client_batch;
struct client_slots {
    struct ringkeep_slot *slot;
    size_t count;
    bool unconfirmed;        /* an earlier process got this list */
    uint64_t quiet_until_ms; /* the cluster did not answer: omit optional requests until then */
    uint64_t patient_from;   /* value of client_current.replies from which a listing waits long */
};

struct ringkeep_client {
    struct client_config config; /* the fields above `mutex` are set when the client opens */
    struct tls_context *tls;
    uint8_t spki_hash[X509_SPKI_HASH];
    struct ringkeep_client *next_open; /* list of open clients (client/fork.c) */
    struct ringkeep_client *more;      /* client of the next configured cluster (client/route.c) */
    struct virtual_slots *groups;      /* HA groups, or NULL; only on the first cluster's client */
    bool in_group;                     /* the private client of a group member */
    bool supervised;                   /* see client_supervise */
    bool read_only;                    /* neither renews its certificate nor saves its slots */
    bool have_first_pins;
    struct envelope_pinned first_pins; /* for a process that can no longer read login.state */
    unsigned index_of_cluster;
    bool debugs; /* caches client_debugs, which is too slow to call per request */

    _Atomic uint64_t rules_since_s; /* 0 until the cluster is known to have reached them */

    pthread_mutex_t mutex;
    uint64_t now_ms, now_us; /* the time as last read under the lock */
    uint64_t boot_ahead_ms;  /* offset of CLOCK_BOOTTIME from now_ms, refreshed every second */
    uint64_t boot_check_ms;  /* time of the next refresh */
    struct client_mux mux;
    struct client_trust trust;
    struct client_renewal renewal;
    uint64_t call_ms;
    struct client_member members[CLIENT_MEMBERS];
    unsigned member_end; /* entries from here on are free */
    bool have_map;
    uint64_t rated_ms;
    unsigned down_count;
    bool members_changed;          /* the saved member addresses are out of date */
    char affinity[LIMIT_NAME + 1]; /* the client's affinity group, or empty */
    bool map_is_new;               /* its names have yet to be resolved */
    bool spare_wanted;             /* open a spare connection to a second member */
    struct client_budget budget;
    struct client_current current;
    uint64_t map_ask_at_ms;
    uint64_t served_ms;     /* the last successful call */
    uint64_t lookups_at_ms; /* no optional name lookup before then */
    bool resolves_ahead;    /* from the first login on, new names are resolved before their use */
    unsigned hurried;       /* calls that cannot wait for a full name lookup */
    bool have_recovery_epoch, epoch_has_login;
    uint8_t recovery_epoch[ID_SIZE];
    bool have_recovered;
    uint8_t recovered[ID_SIZE]; /* see client/link/recovered.h */
    uint64_t index;             /* highest log index seen in this recovery epoch */
    unsigned writes;
    uint8_t id_start[2]; /* prefix shared by the ids of recent writes */
    struct buf spki;     /* the client's public key, loaded at the first STC handshake */
    bool have_pins;
    struct envelope_pinned pins;
    struct client_slots slots;
    struct client_batch *batches; /* cached for reuse (client/batch.c) */
    struct client_keyring *keyrings;
    bool has_held, has_reseals; /* some login may have these, so requests are searched */
    uint64_t next_serial;
    struct ringkeep_counters counters;
};

static inline void client_lock(struct ringkeep_client *c)
{
    (void)pthread_mutex_lock(&c->mutex);
}
/* Releases the lock, then wakes the threads that were notified. */
static inline void client_unlock(struct ringkeep_client *c)
{
    if (c->mux.wakeups.count == 0) {
        (void)pthread_mutex_unlock(&c->mutex);
        return;
    }
    const struct client_wakeups wakeups = c->mux.wakeups;
    c->mux.wakeups.count = 0;
    (void)pthread_mutex_unlock(&c->mutex);
    client_wakeups_signal(&wakeups);
}
void client_update_clock(struct ringkeep_client *c);

/* -- keyrings; call with the lock held ------------------------------------------ */
/* Finds a keyring's state, or adds it if `create` is set. Returns NULL if missing or on failure. */
struct client_keyring *client_keyring_find(struct ringkeep_client *c,
                                           const uint8_t id[ID_SIZE],
                                           bool create);
void client_login_forget(struct client_login *l);
/* Forgets the index and catalogues after the recovery epoch changed. */
void client_reset_epoch(struct ringkeep_client *c);
/* Closes the remaining connections and frees the client. */
void client_state_free(struct ringkeep_client *c);

/* -- fork ----------------------------------------------------------------------- */
void client_fork_init(void); /* call before opening a client, which already uses OpenSSL */
void client_fork_watch(struct ringkeep_client *c);
void client_fork_unwatch(struct ringkeep_client *c);

#endif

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
#include "client/link/mux.h"
#include "client/link/trust.h"
#include "client/ringkeep.h"
#include "client/stc/known.h"
#include "proto/envelope.h"

#define CLIENT_MEMBERS 64u /* of the map and of the file */
#define CLIENT_TICKET 512u /* bytes; a ticket has 264 */
/* Half of the minimum ticket lifetime. A keyring can set a longer one (policy 56). */
#define CLIENT_REFRESH_MS (500u * (uint64_t)LIMIT_TICKET_S)

_Static_assert(CLIENT_MEMBERS == 2 * LIMIT_MEMBERS, "twice what a map can name");
_Static_assert(CLIENT_MEMBERS <= 64, "a set of members is one u64");

struct client_member {
    bool used;                   /* this entry holds a member */
    bool seed;                   /* of the configuration file */
    bool mapped;                 /* of the newest map */
    bool was_mapped, remembered; /* of one before; of an earlier run */
    bool authorized;
    bool balanced; /* several members answer at this address */
    char address[LIMIT_ADDRESS];
    char advertised[LIMIT_ADDRESS]; /* by the member last seen here; "": not known yet */
    struct client_host host;        /* as last resolved */
    char name[LIMIT_NAME + 1];      /* "": not known yet */
    uint8_t member_id[ID_SIZE];     /* zero: not known yet */
    bool preferred;                 /* of the client's affinity group, or there is none */
    bool standby;                   /* serves when no other does */
    uint64_t tie_breaker; /* lowest wins a tie, so applications start at different members */
    unsigned outstanding;
    uint64_t weight, rank; /* of one of those; of the member without them (client/link/pool.c) */
    unsigned together;     /* so many of those weigh as one */
    unsigned failures;     /* in a row, of the connection; above 0: down */
    uint64_t failed_at_ms, aside_until_ms;
    uint64_t map_reported,
        map_taken; /* epochs, which each member counts by itself: its newest; of its last map */
    uint64_t requests, latency_us, latency_at_ms; /* of what is the same at every member */
};

/* A login to one keyring. serial 0: none. */
struct client_login {
    uint64_t serial;
    uint64_t got_ms;        /* clock_boot_ms when the ticket came */
    uint64_t refresh_at_ms; /* of the ticket */
    unsigned role;
    struct buf ticket;
    uint8_t ts[ENVELOPE_TS];
    struct stc_known known;
};

struct client_keyring {
    uint8_t id[ID_SIZE];
    struct client_login login;
    struct client_catalogue *catalogue; /* a reference, or NULL */
    struct client_keyring *next;
};

/* Keyrings that the cluster assigned to this client, as last told. */
struct client_batch;
struct client_slots {
    struct ringkeep_slot *slot;
    size_t count;
};

struct ringkeep_client {
    struct client_config config; /* constant after open, as the next ones */
    struct tls_context *tls;
    uint8_t spki_hash[X509_SPKI_HASH];
    struct ringkeep_client *next_open; /* client/fork.c */
    struct ringkeep_client *more;      /* of the file's next cluster (client/route.c) */
    struct virtual_slots *groups;      /* of the first cluster's client; NULL: no HA groups */
    bool in_group;                     /* the private client of a group member */
    unsigned index_of_cluster;
    bool debugs; /* client_debugs, which takes too long for each request */

    pthread_mutex_t mutex;
    uint64_t now_ms, now_us; /* the time as last read under the lock */
    uint64_t boot_ahead_ms;  /* lead of CLOCK_BOOTTIME, refreshed once a second */
    uint64_t boot_check_ms;  /* time of the next refresh */
    struct client_mux mux;
    struct client_trust trust;
    uint64_t call_ms;
    struct client_member members[CLIENT_MEMBERS];
    unsigned member_end; /* entries from here on are free */
    bool have_map;
    uint64_t rated_ms;
    unsigned down_count;
    bool members_changed;          /* the file for the next start is old */
    char affinity[LIMIT_NAME + 1]; /* the client's group, "": none */
    bool spare_wanted;             /* a second member is to be connected to */
    struct client_budget budget;
    uint64_t map_ask_at_ms;
    uint64_t lookups_at_ms; /* no optional name lookup before then */
    bool have_recovery_epoch, epoch_has_login;
    uint8_t recovery_epoch[ID_SIZE];
    uint64_t index; /* highest seen in this recovery epoch */
    unsigned writes;
    uint8_t id_start[2]; /* of the ids of its latest writes */
    struct buf spki;     /* of its key, from the first STC handshake on */
    bool have_pins;
    struct envelope_pinned pins;
    struct client_slots slots;    /* as last told */
    struct client_batch *batches; /* client/batch.c: kept for the next ones */
    struct client_keyring *keyrings;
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
    client_wakeups_ring(&wakeups);
}
void client_check_clock(struct ringkeep_client *c);

/* -- keyrings; call with the lock held ------------------------------------------ */
/* NULL: none, and with make: no memory. */
struct client_keyring *client_keyring_find(struct ringkeep_client *c,
                                           const uint8_t id[ID_SIZE],
                                           bool make);
void client_login_forget(struct client_login *l);
/* Forgets the index and catalogues after the recovery epoch changed. */
void client_cut_history(struct ringkeep_client *c);
/* Everything but sockets; the client is gone after it. */
void client_state_free(struct ringkeep_client *c);

/* -- fork ----------------------------------------------------------------------- */
void client_fork_init(void); /* before a client is opened: that calls OpenSSL already */
void client_fork_watch(struct ringkeep_client *c);
void client_fork_unwatch(struct ringkeep_client *c);

#endif

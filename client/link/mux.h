/* SPDX-License-Identifier: Apache-2.0 */
/* Multiplexes the requests of all threads over a few connections, which are shared once their hello
 * has completed. There is no I/O thread: one waiting thread reads for all, and hands that job over
 * when its own reply arrives.
 *
 * All functions require the client's lock. Times are milliseconds of the monotonic clock. */
#ifndef RINGKEEP_CLIENT_LINK_MUX_H
#define RINGKEEP_CLIENT_LINK_MUX_H

#include "client/base/wakeup.h"
#include "client/link/combine.h"
#include "client/link/conn.h"

struct ringkeep_client;

#define CLIENT_CONNS 8u          /* maximum shared connections per member */
#define CLIENT_CONN_FULL 16u     /* blocking calls on a connection before another is opened */
#define CLIENT_CONN_REQUESTS 48u /* maximum calls on one connection */
#define CLIENT_WAITS ERR_COUNT   /* not an error: still pending, so retry when notified */

/* A waiting call. It is notified once, however many events arrive. */
struct client_waiter {
    struct client_sleeper *sleeper; /* the thread or queue that advances the call */
    bool notified;
    bool starved; /* lacks a connection or session, so any change may help */
    struct client_waiter *next;
};

/* A thread that waits for one call, or a queue with many. */
struct client_sleeper {
    bool woken;
    bool starved;                                   /* one of its calls is starved */
    struct client_waiter *notified, **notified_end; /* notified calls, oldest first */
    unsigned calls;                                 /* a queue's pending calls */
    bool follows;                                   /* a leader will wake it, so it must not read */
    struct client_wakeup *wakeup;                   /* where it sleeps while another thread reads */
    int event; /* notifier's flag to raise while it waits elsewhere, or -1 */
    struct client_sleeper *next;
};

struct client_mux {
    os_poller poller;                /* watches all connections */
    uint64_t resumed;                /* connections that resumed a TLS session */
    bool reading;                    /* a thread is reading, so nothing may be freed */
    bool needs_sweep;                /* a connection is opening or closing */
    unsigned unsent;                 /* requests queued but not yet written */
    unsigned holding;                /* threads that delay those requests to batch them */
    struct client_sleeper *sleepers; /* threads waiting for the reading thread */
    struct client_wakeup_set wakeup_set;
    struct client_wakeups wakeups; /* wakeups to send after the lock is released */
    struct client_conn *all;       /* all connections, including those still opening */
    bool dialing[64];              /* by member: a thread is resolving and dialing */
    struct client_resume {         /* by member: the newest TLS session with that address */
        char address[LIMIT_ADDRESS];
        struct tls_session *session;
        uint64_t trust; /* client_trust.swaps; resuming would restore replaced certificates */
    } resume[64];
    struct client_combine_row combine[CLIENT_COMBINE_ROWS];
    uint64_t singly_until_ms; /* no calls are combined until then, after a worker's crash */
};

enum err client_mux_init(struct ringkeep_client *c) MUST_USE;
void client_mux_drop(struct ringkeep_client *c); /* closes all remaining connections */

/* -- connections ------------------------------------------------------------------------ */
/* Takes a connection with capacity for one more call. It may still be connecting: check `ready` and
 * `broken`. Threads get the least loaded one; `packed` calls, which are sent together, get the most
 * loaded one. CLIENT_WAITS: all are full. */
enum err client_mux_take(struct ringkeep_client *c,
                         unsigned member,
                         bool packed,
                         struct client_conn **out) MUST_USE;
bool client_mux_has_space(const struct client_conn *conn);
/* Takes a connection that is still opening, and dials if there is none. May return NULL. */
struct client_conn *client_mux_take_new(struct ringkeep_client *c, unsigned member);
/* Takes this connection, unless it is full or closing. */
bool client_mux_take_this(struct client_conn *conn);
void client_mux_release(struct ringkeep_client *c, struct client_conn *conn);
/* Opens a connection if there is none, or probes a member that is down. It does not block: the
 * reading thread advances it and reports the result to client_pool. */
void client_mux_probe(struct ringkeep_client *c, unsigned member);
/* Closes a connection after a protocol violation, failing all requests on it. */
void client_mux_break(struct ringkeep_client *c, struct client_conn *conn, enum err e);
/* Stops new calls on a member's connections, which close when their calls finish. */
void client_mux_retire(struct ringkeep_client *c, unsigned member);
/* Closes the retired connections that no call uses, or has the reading thread do so. */
void client_mux_sweep(struct ringkeep_client *c);
void client_mux_notify_changed(
    struct ringkeep_client *c); /* wakes calls that lack a connection or session */

/* -- requests --------------------------------------------------------------------------- */
/* Queues a request, which the next client_mux_wait or client_mux_flush sends. Returns
 * ERR_UNREACHABLE if the connection is broken, or ERR_TOO_LARGE. */
enum err client_mux_send(struct ringkeep_client *c,
                         struct client_conn *conn,
                         unsigned type,
                         const void *message,
                         struct client_slot *slot) MUST_USE;
/* Queues a request that no call waits for. `late` handles the reply; NULL discards it. */
enum err client_mux_send_detached(struct ringkeep_client *c,
                                  struct client_conn *conn,
                                  unsigned type,
                                  const void *message,
                                  const struct client_late *late) MUST_USE;
/* Removes a request that is still queued, and completes its slot without a reply. */
void client_mux_withdraw(struct client_slot *slot);
/* Abandons a request and resets its slot. */
void client_mux_forget(struct ringkeep_client *c,
                       struct client_slot *slot,
                       const struct client_late *late);
void client_mux_flush(struct ringkeep_client *c);
/* Sends queued requests, then waits for replies until the sleeper is woken or until_ms passes.
 * Releases the lock meanwhile. */
void client_mux_wait(struct ringkeep_client *c, struct client_sleeper *s, uint64_t until_ms);
/* Directs the sleeper's wakeups to a notifier's flag, and raises it at once if one is pending. */
void client_sleeper_leave(struct client_sleeper *s, int event);
/* Has the waiter's call advanced. Its sleeper is woken unless it is `running`. */
void client_waiter_notify(struct ringkeep_client *c,
                          struct client_waiter *w,
                          const struct client_sleeper *running);
/* Clears the waiter's notification, before its call is advanced. */
void client_waiter_acknowledge(struct client_waiter *w);
void client_waiter_set_starved(struct client_waiter *w);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Requests of all threads on few connections. A connection that has said hello is shared:
 * each call puts its request on it and is told of its own answer. There is no thread for it:
 * of those that wait, one reads for all, and hands that on when its own answer is there.
 *
 * All of it wants the client's lock. Times: milliseconds of the monotonic clock. */
#ifndef RINGKEEP_CLIENT_LINK_MUX_H
#define RINGKEEP_CLIENT_LINK_MUX_H

#include "client/base/wakeup.h"
#include "client/link/conn.h"

struct ringkeep_client;

#define CLIENT_CONNS 8u          /* shared connections a member, at most */
#define CLIENT_CONN_FULL 16u     /* calls of threads on one before another is made */
#define CLIENT_CONN_REQUESTS 48u /* and never more than these */
#define CLIENT_WAITS ERR_COUNT /* no error: what is wanted is not there yet, look again when told  \
                                */

/* A call that waits. It is told once, however much has come. */
struct client_waiter {
    struct client_sleeper *sleeper; /* who goes on with it */
    bool reported;
    bool short_of; /* a connection, or its session: any change may help */
    struct client_waiter *next;
};

/* A thread that waits for one call, or a queue with many. */
struct client_sleeper {
    bool woken;
    bool short_of;                                  /* one of its calls is */
    struct client_waiter *reported, **reported_end; /* the calls that were, the first one first */
    bool one_by_one;                                /* it is a queue, woken for each answer */
    struct client_wakeup *wakeup; /* while another thread reads for it: it sleeps there */
    int event;                    /* where it is elsewhere: an eventfd that is written, or -1 */
    struct client_sleeper *next;
};

struct client_mux {
    int epoll;                       /* looks for what the connections wait for */
    uint64_t resumed;                /* connections that went on with a TLS session */
    bool reading;                    /* a thread is at it, and nothing is freed */
    bool unread;                     /* a connection has what was read and not handed out, */
    bool odd;                        /* or is in the making or at its end */
    unsigned unsent;                 /* requests that were asked and not written */
    struct client_sleeper *sleepers; /* those who wait for the one that reads */
    struct client_wakeup_set wakeup_set;
    struct client_wakeups wakeups; /* of those to wake once the lock is free */
    struct client_conn *all;       /* and those that are being made */
    bool dialing[64];              /* by member: a thread looks its host up */
    struct client_resume {         /* by member: the newest TLS session with that address */
        char address[LIMIT_ADDRESS];
        struct tls_session *session;
    } resume[64];
};

enum err client_mux_init(struct ringkeep_client *c) MUST_USE;
void client_mux_drop(struct ringkeep_client *c); /* closes what is left */

/* -- connections ------------------------------------------------------------------------ */
/* One with room for one more call; it may still be in the making: `ready` and `broken` say so.
 * Threads get the one with the fewest calls; `packed`, calls that leave together, the one with
 * the most. CLIENT_WAITS: none has room now. */
enum err client_mux_take(struct ringkeep_client *c,
                         unsigned member,
                         bool packed,
                         struct client_conn **out) MUST_USE;
void client_mux_give(struct ringkeep_client *c, struct client_conn *conn);
/* Makes a connection where there is none; asks a member that is down whether it is there.
 * Waits for nothing: whoever reads brings it on. client_pool is told how it ends. */
void client_mux_probe(struct ringkeep_client *c, unsigned member);
/* Its member broke a rule: ends it, with the requests of others on it. */
void client_mux_break(struct ringkeep_client *c, struct client_conn *conn, enum err e);
/* A member's connections take no more calls and end with those under way; those with a
 * session of the keyring only, where one is named. CLIENT_MEMBERS: of all. */
void client_mux_retire(struct ringkeep_client *c, unsigned member, const uint8_t *keyring_id);
void client_mux_notify_changed(
    struct ringkeep_client *c); /* to those who are short of one, or of its session */

/* -- requests --------------------------------------------------------------------------- */
/* Leaves with the next client_mux_wait or client_mux_flush. ERR_UNREACHABLE: the connection is
 * broken. ERR_TOO_LARGE. */
enum err client_mux_send(struct ringkeep_client *c,
                         struct client_conn *conn,
                         unsigned type,
                         const void *message,
                         struct client_slot *slot) MUST_USE;
/* The same for what nobody waits for. late: whose the answer is; NULL: it is dropped. */
enum err client_mux_report(struct ringkeep_client *c,
                           struct client_conn *conn,
                           unsigned type,
                           const void *message,
                           const struct client_late *late) MUST_USE;
/* Whoever asked goes on without the answer; the slot is as at first. */
void client_mux_forget(struct ringkeep_client *c,
                       struct client_slot *slot,
                       const struct client_late *late);
void client_mux_flush(struct ringkeep_client *c);
/* Sends, then reads once at least, until the sleeper is woken or until_ms; lets the lock go
 * meanwhile. */
void client_mux_wait(struct ringkeep_client *c, struct client_sleeper *s, uint64_t until_ms);
/* From here on it is woken by the eventfd, at once where something came already. */
void client_sleeper_leave(struct client_sleeper *s, int event);
/* It has been told, and looks. */
void client_waiter_check(struct client_waiter *w);
void client_waiter_short_of(struct client_waiter *w);

#endif

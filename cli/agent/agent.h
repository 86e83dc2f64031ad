/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep agent`, which carries the calls of a host's processes (proto/agent.h).
 *
 * One thread runs the loop (loop.c): it takes requests from the peers' cells (peers.c), and submits
 * them to the queue of their scope (scopes.c). A second thread has tickets checked (checker.c),
 * because that blocks. A peer has one request at a time, which bounds every list here, and gives
 * each process the same share. Times are from the boot clock, so a lease also ends in suspension.
 */
#ifndef RINGKEEP_CLI_AGENT_AGENT_H
#define RINGKEEP_CLI_AGENT_AGENT_H

#include <pthread.h>

#include "client/base/limits.h"
#include "client/link/agent.h"

#define AGENT_PEERS 1024u
#define AGENT_PEERS_PER_PROCESS 16u /* it has one for each keyring */
#define AGENT_SCOPES 32u

/* One connection, and so one login of one process. */
struct agent_peer {
    struct agent *agent;
    struct agent_cell *cell;
    int socket;
    pid_t pid;      /* 0 in another namespace */
    uint32_t taken; /* the number of its last request */
    bool busy;      /* that request is in a list or a queue, so the peer must stay */
    bool gone;      /* it has hung up, or broken the protocol */
    struct agent_scope *scope;
    uint64_t lease_until_us;
    uint32_t pulse;
    uint64_t pulse_us; /* when that last changed */
    struct agent_request request;
    struct secret copy; /* what `request` points into */
    size_t copied;
    uint64_t asked_us;
    struct agent_peer *next;
};

struct agent_list {
    struct agent_peer *first, *last;
    unsigned count;
};
void agent_list_put(struct agent_list *l, struct agent_peer *p);
struct agent_peer *agent_list_take(struct agent_list *l); /* NULL if it is empty */

/* A client that is logged in with the newest ticket of one scope. */
struct agent_scope {
    uint8_t digest[AGENT_SCOPE], keyring_id[ID_SIZE];
    struct ringkeep_client *client;
    struct ringkeep_queue *queue;
    int fd;
    unsigned users; /* peers; under the checker's lock */
    /* The loop's fields */
    bool listed, ready;
    bool ended; /* the cluster has refused the ticket */
    struct agent_position position;
    struct agent_list waiting;
    uint64_t sent_us;
};

struct agent_checker {
    pthread_t thread;
    int done_fd; /* an eventfd that announces `done` */
    /* The thread's fields */
    const char *config;
    struct ringkeep_client *cluster[LIMIT_CLUSTERS];
    uint64_t stamp; /* of the files that those were read from */
    /* The lock guards the remaining fields. */
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool stopping;
    struct agent_list asked, done;
    struct agent_scope *scope[AGENT_SCOPES];
};

struct agent {
    int listener, signals, poller, board_fd;
    struct agent_board *board;
    struct agent_checker checker;
    struct agent_peer *peer[AGENT_PEERS];
    unsigned peer_count, peer_limit;
    struct agent_scope *scope[AGENT_SCOPES]; /* those of the checker's that the loop has seen */
    unsigned scope_count;
    struct agent_list answered; /* not yet woken */
    uint64_t now_us, tick_at_us, active_us;
    unsigned callers; /* the mean number of processes within a call, times AGENT_CALLER */
    uint64_t carried;
    bool stopping;
};
#define AGENT_CALLER 64u
uint64_t agent_now_us(void);

/* -- loop.c -- */
/* Serves until a signal arrives. ERR_NOTFOUND: the socket at `path` was removed or replaced. */
enum err agent_run(struct agent *a, const char *path) MUST_USE;

/* -- peers.c -- */
enum err agent_board_open(struct agent *a) MUST_USE;
void agent_peers_accept(struct agent *a);
/* Reads the sockets that the poller reports. */
void agent_peers_listen(const struct agent *a);
/* Starts the peer's next request, if it has one. */
bool agent_peer_take(struct agent_peer *p);
/* Writes the answer, or only a verdict. The process sees it after agent_peers_wake. */
void agent_peer_answer(struct agent_peer *p, const struct agent_answer *answer);
void agent_peer_verdict(struct agent_peer *p, enum agent_verdict verdict);
void agent_peers_wake(struct agent *a);
/* Hangs up. agent_peers_sweep later frees the peer, and also ends the leases that are over. */
void agent_peer_drop(struct agent_peer *p);
void agent_peers_sweep(struct agent *a);

/* -- scopes.c -- */
/* Takes a peer back from the checker. */
void agent_scope_join(struct agent_peer *p);
void agent_scope_leave(struct agent_peer *p);
void agent_scope_carry(struct agent_peer *p);
/* Sends the calls that have waited enough, and takes the replies if `ready` is set. */
void agent_scope_run(struct agent *a, struct agent_scope *s);
/* Lowers *until_us to when the scope must run again. Returns true if it will then look for further
 * calls soon enough that nobody needs to wake it. */
bool agent_scope_plan(const struct agent *a, const struct agent_scope *s, uint64_t *until_us);
void agent_scope_cancel(struct agent_scope *s);

/* -- checker.c -- */
/* Reads the client's files, and starts the thread. ERR_CONFIG sets *why. */
enum err agent_checker_start(struct agent_checker *k,
                             const char *config,
                             const char **why) MUST_USE;
/* The peer belongs to the checker until agent_checker_next returns it. If its ticket was accepted,
 * it then has a `scope`. */
void agent_checker_ask(struct agent_checker *k, struct agent_peer *p);
struct agent_peer *agent_checker_next(struct agent_checker *k);
/* Returns true if that was the last user, whose caller must close the scope. */
bool agent_checker_release(struct agent_checker *k, struct agent_scope *s);
void agent_scope_close(struct agent_scope *s);
/* Whether the scope's login lasts. Also gives the newest state that its client has seen. */
bool agent_scope_state(const struct agent_scope *s, struct agent_position *out);
/* Ends the thread. The peers that were still waiting come back without a scope. */
void agent_checker_stop(struct agent_checker *k);

#endif

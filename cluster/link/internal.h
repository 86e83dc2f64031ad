/* SPDX-License-Identifier: Apache-2.0 */
/* A member from inside: what all rooms of cluster/ share, and its links to the others. Each room
 * above has an internal.h of its own, with its state and what its files do. All of it on the
 * cluster's loop; callers with a loop of their own come through cluster/outside.h.
 *
 * Lifetimes: everything that something else may still call back into (a link, a question to the
 * core, a proposal) holds the cluster; cluster_stop ends what can be ended and the rest finds
 * `stopped`. Once a replica was opened the cluster is not freed at all, since libraft keeps calling
 * its transport (B16 in docs/internals/libraft-workarounds.md): the process exits next. */
#ifndef RINGKEEP_CLUSTER_LINK_INTERNAL_H
#define RINGKEEP_CLUSTER_LINK_INTERNAL_H

#include <sys/queue.h>
#include <uv.h>

#include "cluster/link/directory.h"
#include "cluster/link/local_state.h"
#include "cluster/link/link.h"
#include "cluster/link/types.h"

#define CLUSTER_TICK_MS 100u
#define CLUSTER_PATH 512u
#define CLUSTER_TEXT 256u
#define CLUSTER_ALIVE_MS 3000u /* since the last status of a member */

/* -- hello: greet.c ----------------------------------------------------------------- */

/* The connecting side's hello: sent once TLS is up, then the other side's own hello
 * and its reply. Only then is the link used. */
struct greeting {
    struct cluster *c;
    struct directory_row expected;
    bool raft_stream;
    bool heard;     /* the other side's hello */
    uint32_t knows; /* the highest command version of its binary */
};
void greet_begin(struct greeting *g, struct link *l);
/* True: the link is up. Where something was wrong it is closed, as by greet_begin. */
bool greet_frame(struct greeting *g, struct link *l, const struct frame *f) MUST_USE;
/* The accepting side: checks the hello of the holder of `expected`'s key and answers it, in either
 * case. ERR_*: `why`, of LINK_WHY bytes, says what was wrong. */
enum err greet_answer(struct cluster *c,
                      struct link *l,
                      const struct frame *f,
                      const struct directory_row *expected,
                      bool *raft_stream,
                      char *why) MUST_USE;

/* Ringkeep__PeerHello: who it says it is, without clock and past; our own. */
enum err greet_check(struct cluster *c,
                     const void *hello,
                     const struct directory_row *row,
                     char *why) MUST_USE;
void greet_fill(struct cluster *c, bool raft_stream, void *hello);

/* -- what members are known to have had: rollback_sync.c, rollback_sync_file.c
 * -------------------------- */

struct peer;
/* Ringkeep__PeerHello and Ringkeep__PeerStatus; what is put into one lives until the next
 * call. */
void rollback_sync_fill_hello(struct cluster *c, uint64_t to_raft_id, void *hello);
void rollback_sync_fill_status(struct cluster *c, void *status);
void rollback_sync_hello(struct cluster *c, const struct directory_row *from, const void *hello);
void rollback_sync_status(struct cluster *c, struct peer *from, const void *status);
enum replica_rollback rollback_sync_rollback(struct cluster *c, uint64_t raft_id, uint64_t *until);

/* Two slots in one file: the newer that is whole counts. */
#define ROLLBACK_SYNC_SLOT 4096u
struct rollback_sync {
    char path[CLUSTER_PATH + 16];
    uint64_t sequence; /* of the newest slot */
    uv_mutex_t mutex;  /* of the file and `written` */
    uint64_t written;  /* the highest sequence of this process that is on disk */
    bool has_mutex, writing;
    size_t waiting; /* bytes in `next` that are not on their way yet */
    uint8_t next[ROLLBACK_ENCODED], kept[ROLLBACK_ENCODED];
    size_t kept_size; /* as it was found */
};
/* What an earlier process of this member kept, borrowed; of c->self, in c->raft_dir; empty where
 * there is none. */
struct bytes rollback_sync_load(struct cluster *c);
/* replica_options.keep_past. */
void rollback_sync_keep(void *cluster, struct bytes rollback, bool now);
void rollback_sync_tick(struct cluster *c);

/* -- links to the other members: peer.c ---------------------------------------------- */

struct call;
struct peer_group {
    uint64_t raft_id;
    unsigned group; /* of TLS */
};
struct peer {
    struct cluster *c;
    struct directory_row row;
    struct greeting greeting;
    struct link *link; /* ours to it; NULL: none */
    bool up, gone;
    bool unresolved; /* the last dial failed at its name, and that was logged */
    uint64_t retry_at_ms;
    unsigned backoff_ms;
    struct call *first, **end;
    unsigned calls;
    uint64_t next_request;
    /* What it last said of itself (PeerStatus). */
    bool heard, authorized, differs;
    uint64_t stale_s;
    uint64_t heard_ms, applied_index, last_index;
    uint8_t digest[DIGEST_SIZE];
    bool damaged;                             /* its state is being replaced */
    struct store_mark marks[LIMIT_MARKS + 1]; /* and its present index */
    unsigned mark_count;
    uint64_t policies;
    uint32_t audit_classes;
    struct peer_group links[LIMIT_MEMBERS]; /* its own, to the others */
    unsigned link_count;
    enum cluster_space space;
    enum replica_rollback rollback; /* as it says itself */
    uint64_t rollback_until;
    uint64_t wall_s;   /* its clock when it was heard */
    unsigned incoming; /* its connections at our door */
};

/* reply: Ringkeep__PeerReply, NULL where e is not ERR_OK. ERR_UNKNOWN_OUTCOME: it
 * was sent and nothing came back. */
typedef void (*peer_reply_cb)(void *arg, enum err e, const void *reply);
/* ERR_UNREACHABLE, ERR_BUSY: was not sent, cb is not called. */
enum err peer_call(struct cluster *c,
                   uint64_t raft_id,
                   unsigned type,
                   const void *message,
                   unsigned timeout_ms,
                   peer_reply_cb cb,
                   void *arg) MUST_USE;
bool peer_is_up(struct cluster *c, uint64_t raft_id);
bool peer_is_alive(const struct peer *p); /* said something a moment ago; NULL: no */
/* The highest command version that a member's binary knows, this one's too; 0: it is away. */
uint32_t peer_knows(struct cluster *c, uint64_t raft_id);
struct peer *peer_find(struct cluster *c, uint64_t raft_id);
void peer_send_all(struct cluster *c, unsigned type, const void *message); /* no reply wanted */
void peer_sync(struct cluster *c); /* the directory changed */
void peer_tick(struct cluster *c, uint64_t now_ms);
void peer_stop(struct cluster *c);

/* -- raft's streams: stream.c --------------------------------------------------------- */

struct streams {
    struct cluster *c;
    struct replica_transport transport;
    replica_accepted_cb accepted;
    void *accepted_arg;
    LIST_HEAD(stream_list, stream) all;
    unsigned count;
};
void stream_init(struct streams *s, struct cluster *c);
/* The door's link becomes a stream towards raft; the link is taken over. */
void stream_accept(struct streams *s, struct link *l, const struct directory_row *from);
void stream_sync(struct streams *s);
void stream_stop(struct streams *s);

/* -- a connection that came in at a door: internal.c ------------------------------------------ */

struct guest {
    struct cluster *c;
    struct listener *listener;
    LIST_ENTRY(guest) listed;
    struct link *link; /* NULL once closed */
    struct directory_row row;
    bool known; /* peer door: its key is a member's; then also by its hello */
    bool greeted;
    unsigned holds, served;
    struct donor *donor; /* of join/: its handshake */
};
void guest_hold(struct guest *g);
void guest_release(struct guest *g);

/* -- the whole: internal.c ------------------------------------------------------------------- */

enum cluster_phase { CLUSTER_IDLE, CLUSTER_CREATING, CLUSTER_JOINING, CLUSTER_MEMBER };

/* What happens here and concerns rooms above. cluster.c fills it in. */
struct cluster_events {
    void (*on_rows)(struct cluster *c, struct directory *rows); /* read anew: to be taken */
    void (*on_linked)(struct cluster *c);                       /* to one more member */
    uv_timer_cb on_tick; /* every CLUSTER_TICK_MS; the timer's data is the cluster */
    void (*on_unused)(struct cluster *c); /* nobody holds it: to be freed */
};

struct cluster {
    struct cluster_options o; /* strings point into the fields below */
    const struct cluster_events *events;
    char name[LIMIT_NAME + 1];
    char client_address[LIMIT_ADDRESS], peer_address[LIMIT_ADDRESS], join_address[LIMIT_ADDRESS];
    char peer_bind[LIMIT_ADDRESS], join_bind[LIMIT_ADDRESS];
    char raft_dir[CLUSTER_PATH], tls_dir[CLUSTER_PATH];
    struct tls_context *tls_peer_server, *tls_peer_client, *tls_join_server, *tls_join_client;
    uint8_t spki_hash[X509_SPKI_HASH];
    struct local_state self; /* raft id and data uuid are always set, the rest with a cluster */
    enum cluster_phase phase;
    bool has_facts, started, stopped, stale;
    bool erased; /* its core gave up what it had of the cluster: nobody listens to it any more */
    uint64_t visible_index, listed_index; /* of the store; of `directory`, at least */
    struct directory directory;
    struct peer *peers[LIMIT_MEMBERS];
    unsigned peer_count;
    struct streams streams;
    struct rollback_sync rollback_sync;
    struct replica *replica;
    uv_timer_t tick;
    unsigned holds;
    /* What the rooms above have of it; each knows its own and those below. */
    struct log_state *log;
    struct health_state *health;
    struct transfer_state *transfer;
    struct join_state *join;
    struct listeners *listeners;
    struct outside *outside; /* callers on a loop of their own; NULL: none */
};

void cluster_hold(struct cluster *c);
void cluster_release(struct cluster *c);
uint64_t cluster_now_ms(const struct cluster *c);
void cluster_tick_now(struct cluster *c); /* and from then on at its pace */
/* A timer that holds the cluster until it is closed. */
void cluster_timer_open(struct cluster *c, uv_timer_t *timer);
void cluster_timer_close(uv_timer_t *timer);
/* Reads the members anew where the store moved. */
void cluster_refresh(struct cluster *c);
void cluster_raft_status(const struct cluster *c, struct replica_status *out); /* zero: none yet */
/* Fills a MemberRow of this member; strings are borrowed. */
void cluster_describe(const struct cluster *c, const uint8_t member_id[ID_SIZE], void *member_row);
void cluster_link_options(struct cluster *c,
                          struct tls_context *tls,
                          const struct link_handlers *h,
                          void *arg,
                          struct link_options *out);
/* Answers a request of this type. A link that does not take it is closed. */
void cluster_reply(struct link *l, unsigned type, uint64_t request, const void *message);
/* The same with a reply of error and sentence; text may be NULL. */
void cluster_answer(struct link *l, unsigned type, uint64_t request, enum err e, const char *text);
#define CLUSTER_HEX (2u * ID_SIZE + 1u)
const char *cluster_hex(const uint8_t id[ID_SIZE], char out[CLUSTER_HEX]);

#endif

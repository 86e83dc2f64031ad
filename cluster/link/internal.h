/* SPDX-License-Identifier: Apache-2.0 */
/* The state that all modules of cluster/ share, and this member's links to its peers. Each higher
 * module declares its own state in its own internal.h. Everything runs on the cluster's loop;
 * callers on another loop go through cluster/consensus_thread.h.
 *
 * Lifetimes: anything that may still receive a callback (a link, a core request, a proposal) holds
 * a reference to the cluster. cluster_stop cancels what it can, and the rest sees `stopped`. Once a
 * replica has been opened the cluster is never freed, because libraft keeps calling its transport
 * (B16 in raft-glue/workarounds/workarounds.def); the process exits next. */
#ifndef RINGKEEP_CLUSTER_LINK_INTERNAL_H
#define RINGKEEP_CLUSTER_LINK_INTERNAL_H

#include <sys/queue.h>
#include <uv.h>

#include "cluster/link/directory.h"
#include "cluster/link/local_state.h"
#include "cluster/link/link.h"
#include "cluster/link/observed.h"
#include "cluster/link/probe.h"
#include "cluster/link/types.h"

#define CLUSTER_TICK_MS 100u
#define CLUSTER_PATH 512u
#define CLUSTER_TEXT 256u
#define CLUSTER_ALIVE_MS 3000u /* a member counts as alive this long after its last status */

/* -- hello: greet.c ----------------------------------------------------------------- */

/* The connecting side's greeting. It sends its hello once TLS is up, then receives the peer's hello
 * and reply. Only then is the link used. */
struct greeting {
    struct cluster *c;
    struct directory_row expected;
    bool raft_stream;
    bool introduces;      /* the hello carries the cluster's `introduction` */
    bool hello_received;  /* the peer's hello has arrived */
    uint32_t max_version; /* the highest command version that the peer supports */
};
void greet_begin(struct greeting *g, struct link *l);
/* Returns true when the link is up. Like greet_begin, closes the link on any error. */
bool greet_frame(struct greeting *g, struct link *l, const struct frame *f) MUST_USE;
/* The accepting side: checks the hello from the holder of `expected`'s key, and replies whether or
 * not it is valid. On error, `why` (LINK_WHY bytes) holds the reason. */
enum err greet_answer(struct cluster *c,
                      struct link *l,
                      const struct frame *f,
                      const struct directory_row *expected,
                      bool *raft_stream,
                      char *why) MUST_USE;

/* greet_check verifies the identity and the release in a Ringkeep__PeerHello, ignoring its clock
 * and rollback detection data. greet_fill builds our own hello. */
enum err greet_check(struct cluster *c,
                     const void *hello,
                     const struct directory_row *row,
                     char *why) MUST_USE;
void greet_fill(struct cluster *c, bool raft_stream, void *hello);
/* Whether the peer runs, and is refused for its release. False for NULL. */
struct peer;
bool greet_is_too_old(const struct peer *p);

/* -- rollback detection: rollback_sync.c, rollback_sync_file.c -- */

/* These take a Ringkeep__PeerHello or Ringkeep__PeerStatus. Filled-in data is valid until the next
 * call. */
void rollback_sync_fill_hello(struct cluster *c, uint64_t to_raft_id, void *hello);
void rollback_sync_fill_status(struct cluster *c, void *status);
void rollback_sync_hello(struct cluster *c, const struct directory_row *from, const void *hello);
void rollback_sync_status(struct cluster *c, struct peer *from, const void *status);
enum replica_rollback rollback_sync_quarantine(struct cluster *c,
                                               uint64_t raft_id,
                                               uint64_t *until);

/* The rollback detection file has two slots of this size. The newer intact one is used. */
#define ROLLBACK_SYNC_SLOT 4096u
struct rollback_sync {
    char path[CLUSTER_PATH + 16];
    uint64_t sequence; /* sequence number of the newest slot */
    uv_mutex_t mutex;  /* guards the file and `written` */
    uint64_t written;  /* the highest sequence number that this process has written */
    bool has_mutex, writing;
    size_t waiting;                 /* bytes in `kept` not yet being written */
    uint8_t kept[ROLLBACK_ENCODED]; /* the data that was last loaded or saved */
    size_t kept_size;
};
/* Returns the data that an earlier process saved for c->self in c->raft_dir, or empty if there is
 * none. The result is borrowed. */
struct bytes rollback_sync_load(struct cluster *c);
/* Implements replica_options.keep_rollback: saves the rollback detection data. */
void rollback_sync_save(void *cluster, struct bytes rollback, bool now);
void rollback_sync_tick(struct cluster *c);
/* Reads the file again, and describes its damage or returns NULL. A missing file counts if it is
 * `expected`. Call rollback_sync_load first. Any thread. */
const char *rollback_sync_fault(struct cluster *c, bool expected);
/* Replaces a damaged file with one that holds its last intact data. */
void rollback_sync_rewrite(struct cluster *c);

/* -- links to the other members: peer.c ---------------------------------------------- */

struct call;
struct peer_group {
    uint64_t raft_id;
    unsigned group; /* TLS key exchange group */
};
/* Requests to replace a store, by their numbers; 0 is none (health/turns.c). */
struct peer_turn {
    uint64_t request, offer;    /* its own request, and ours if it has answered that */
    uint64_t checking, checked; /* its request when our current and our last check began */
};
struct peer {
    struct cluster *c;
    struct directory_row row;
    struct greeting greeting;
    struct link *link; /* our outgoing link, or NULL */
    bool up, gone;
    bool unresolved; /* the last dial failed to resolve the name; already logged */
    uint64_t retry_at_ms;
    unsigned backoff_ms;
    unsigned unanswered_hellos;
    uint64_t too_old_ms; /* when its hello was last refused for its release, or 0 */
    bool lacks_us;       /* it answered our last hello by asking for an introduction */
    bool disowns_us;     /* since our last link, it has said that a newer list lacks our key */
    char hello_address[LIMIT_ADDRESS]; /* from its hello; may be newer than its row */
    struct call *first, **end;
    unsigned calls;
    uint64_t next_request;
    /* The peer's last PeerStatus. */
    bool heard, authorized, differs;
    uint64_t stale_s, repaired_s;
    uint64_t heard_ms, applied_index, last_index;
    uint8_t digest[DIGEST_SIZE];
    enum cluster_store store;
    struct peer_turn turn;
    bool damaged;                             /* its state cannot be used */
    struct store_mark marks[LIMIT_MARKS + 1]; /* digests, including the current one */
    unsigned mark_count;
    uint64_t policies;
    uint32_t audit_classes, audit_blocks, restarting, service;
    struct peer_group links[LIMIT_MEMBERS]; /* its links to the other members */
    unsigned link_count;
    enum cluster_space space;
    enum replica_rollback rollback; /* its quarantine status, as it reports it */
    uint64_t rollback_until;
    uint64_t wall_s;   /* its wall clock in that status */
    unsigned incoming; /* its connections to our listener */
    /* Evidence of who reaches whom. A time of 0 means never. */
    uint64_t run;         /* the process to which all its connections belong; 0 if unknown */
    uint64_t answered_ms; /* its last frame on our link */
    uint64_t arrived_ms;  /* its last hello or status at our listener */
    bool absent;          /* our last dial produced no link */
    struct probe peer_port, transfer_port;
    struct peer_paths paths;
    struct duplicates duplicates;
};

/* reply: a Ringkeep__PeerReply, or NULL unless e is ERR_OK. ERR_UNKNOWN_OUTCOME: the request was
 * sent but no reply arrived. */
typedef void (*peer_reply_cb)(void *arg, enum err e, const void *reply);
/* Sends a request to a member. On an error, such as ERR_UNREACHABLE or ERR_BUSY, the request was
 * not sent and cb is not called. */
enum err peer_call(struct cluster *c,
                   uint64_t raft_id,
                   unsigned type,
                   const void *message,
                   unsigned timeout_ms,
                   peer_reply_cb cb,
                   void *arg) MUST_USE;
bool peer_is_up(struct cluster *c, uint64_t raft_id);
bool peer_is_alive(const struct peer *p);       /* sent a status recently; false for NULL */
uint64_t peer_contact_ms(const struct peer *p); /* the later of answered_ms and arrived_ms */
bool peer_has_link(const struct peer *from, uint64_t raft_id); /* by its last status */
/* The highest command version that a member (possibly this one) supports; 0 if it is
 * unreachable. */
uint32_t peer_max_version(struct cluster *c, uint64_t raft_id);
struct peer *peer_find(struct cluster *c, uint64_t raft_id);
void peer_send_all(struct cluster *c, unsigned type, const void *message); /* no reply wanted */
void peer_sync(struct cluster *c); /* call after the directory has changed */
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
/* Takes over an accepted link and turns it into a stream to Raft. */
void stream_accept(struct streams *s, struct link *l, const struct directory_row *from);
void stream_sync(struct streams *s);
/* Ends the established streams to and from a member. */
void stream_drop(struct streams *s, uint64_t raft_id);
void stream_stop(struct streams *s);

/* -- an accepted connection: internal.c -- */

struct guest {
    struct cluster *c;
    struct listener *listener;
    LIST_ENTRY(guest) listed;
    struct link *link; /* NULL once closed */
    struct directory_row row;
    bool known; /* peer listener: its key, and later its hello, identify a member */
    bool greeted;
    unsigned holds, served;
    struct donor *donor; /* our side of its clone handshake (join/) */
};
void guest_hold(struct guest *g);
void guest_release(struct guest *g);

/* -- the cluster object: internal.c -- */

enum cluster_phase { CLUSTER_IDLE, CLUSTER_CREATING, CLUSTER_JOINING, CLUSTER_MEMBER };

/* Callbacks into the higher modules. cluster.c sets them. */
struct cluster_events {
    void (*on_rows)(struct cluster *c, struct directory *rows); /* members were reloaded */
    void (*on_linked)(struct cluster *c);                       /* a link to a member came up */
    /* Decides on a valid Ringkeep__PeerHello before it has any effect. `accepted` is its link, or
     * NULL if this member dialed. */
    enum err (*on_hello)(struct cluster *c,
                         const void *hello,
                         const struct link *accepted,
                         char *why);
    void (*on_replaced)(struct peer *p); /* another process now speaks for the member */
    void (*on_status)(struct cluster *c, struct peer *p, const struct frame *f); /* as a reply */
    uv_timer_cb on_tick; /* every CLUSTER_TICK_MS; the timer's data is the cluster */
    void (*on_unused)(struct cluster *c); /* last reference gone: free it */
};

struct cluster {
    struct cluster_options o; /* strings point into the fields below */
    const struct cluster_events *events;
    _Atomic uint64_t keys_from; /* Raft id given to cluster_fetch_keys, or 0; any thread */
    _Atomic unsigned erasures;  /* those that cluster_note_erasure has pending; any thread */
    char name[LIMIT_NAME + 1];
    char client_address[LIMIT_ADDRESS], peer_address[LIMIT_ADDRESS], join_address[LIMIT_ADDRESS];
    char peer_bind[LIMIT_ADDRESS], join_bind[LIMIT_ADDRESS];
    char raft_dir[CLUSTER_PATH], tls_dir[CLUSTER_PATH];
    struct tls_context *tls_peer_server, *tls_peer_client, *tls_join_server, *tls_join_client;
    uint8_t spki_hash[X509_SPKI_HASH];
    struct local_state self; /* Raft id and data uuid always set; the rest once in a cluster */
    enum cluster_phase phase;
    bool has_local_state, started, stopped, stale;
    bool erased;         /* its core erased the cluster's secrets; peers ignore it */
    bool may_be_copy;    /* it dials no peer until it has checked its recorded address */
    uint64_t refused_ms; /* when a peer last refused this process as a duplicate, or 0 */
    uint64_t visible_index,
        listed_index; /* the store's index: now, and when `directory` was read */
    struct directory directory;
    struct buf introduction; /* our packed PeerIntroduction, once a peer has asked for it */
    struct peer *peers[LIMIT_MEMBERS];
    unsigned peer_count;
    struct streams streams;
    struct rollback_sync rollback_sync;
    struct replica *replica;
    uv_timer_t tick;
    unsigned holds;
    /* State of the higher modules. Each uses only its own and those below it. */
    struct log_state *log;
    struct health_state *health;
    struct transfer_state *transfer;
    struct join_state *join;
    struct listeners *listeners;
    struct outside *outside; /* serves callers on another loop; may be NULL */
};

void cluster_hold(struct cluster *c);
void cluster_release(struct cluster *c);
uint64_t cluster_now_ms(const struct cluster *c);
/* Whether less than `ms` has passed since then_ms, which is 0 for never. */
bool cluster_is_recent(const struct cluster *c, uint64_t then_ms, unsigned ms);
void cluster_tick_now(struct cluster *c); /* then resumes the normal interval */
/* Initializes a timer, which holds a reference to the cluster until it is closed. */
void cluster_timer_open(struct cluster *c, uv_timer_t *timer);
void cluster_timer_close(uv_timer_t *timer);
/* Reloads the members if the store has advanced. */
void cluster_refresh(struct cluster *c);
void cluster_raft_status(const struct cluster *c, struct replica_status *out);
/* Fills a MemberRow of this member; strings are borrowed. */
void cluster_describe(const struct cluster *c, const uint8_t member_id[ID_SIZE], void *member_row);
void cluster_link_options(struct cluster *c,
                          struct tls_context *tls,
                          const struct link_handlers *h,
                          void *arg,
                          struct link_options *out);
/* Replies to a request of this type. Closes the link if the reply cannot be queued. */
void cluster_reply(struct link *l, unsigned type, uint64_t request, const void *message);
/* Like cluster_reply, with an error code and a message. `text` may be NULL. */
void cluster_answer(struct link *l, unsigned type, uint64_t request, enum err e, const char *text);
#define CLUSTER_HEX (2u * ID_SIZE + 1u)
const char *cluster_hex(const uint8_t id[ID_SIZE], char out[CLUSTER_HEX]);

#endif

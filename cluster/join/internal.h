/* SPDX-License-Identifier: Apache-2.0 */
/* The ways in which a machine becomes a member and its core obtains the SMK: creating the cluster,
 * joining it, unsealing from a peer after a restart, or recovering alone from a lost majority. Loop
 * thread. */
#ifndef RINGKEEP_CLUSTER_JOIN_INTERNAL_H
#define RINGKEEP_CLUSTER_JOIN_INTERNAL_H

#include "cluster/link/identity.h"
#include "cluster/transfer/internal.h"
#include "raft-glue/log_check.h"

/* -- starting Raft: start.c -- */

/* Returns ERR_EXISTS if a log or local state exists, since a new member must start empty. */
enum err start_is_fresh(struct cluster *c) MUST_USE;
/* Calls replica_open and replica_start, and bootstraps Raft if `first`. If `save`, stores the local
 * state and `seeds` between the two calls. */
enum err start_replica(struct cluster *c,
                       bool first,
                       bool save,
                       struct bytes seeds,
                       char *text,
                       size_t text_size) MUST_USE;

/* -- checking the log first: start_log.c -- */

struct log_examination {
    struct rollback past;
    struct log_check check;
    struct log_verdict verdict;
};
/* Changes nothing. Uses only c's store, identity and raft_dir. */
enum err start_log_examine(struct cluster *c,
                           const struct directory *members,
                           struct log_examination *out) MUST_USE;
/* Leaves a log that libraft can load, and sets *rejoins for replica_options. ERR_CORRUPT: only an
 * operator can help, as `text` explains. */
enum err start_log_repair(struct cluster *c, bool *rejoins, char *text, size_t text_size) MUST_USE;

/* -- cloning the SMK: donor.c, clone_joiner.c -- */

/* The donor's side of one handshake, on a link from a joiner or a member. */
struct donor;
enum err donor_open(struct cluster *c,
                    struct link *l,
                    const struct directory_row *member,
                    struct donor **out) MUST_USE;
/* Handles a CLONE_* frame. Always replies on the link. */
void donor_frame(struct donor *d, const struct frame *f);
/* Call when the link has closed. Proposals already made continue. */
void donor_close(struct donor *d);

/* The joiner's side: relays messages M1 to M4 between a transport and our core. */
struct joiner;
struct joiner_options {
    struct cluster *c;
    /* Sends a CLONE_* message. The owner passes the answer to joiner_reply. */
    enum err (*send)(void *arg, unsigned type, const void *message);
    /* The core has the SMK and M4 was sent. The owner handles the answer to M4. */
    void (*succeeded)(void *arg);
    /* Called instead of `succeeded`. `spent` means that the donor may have used up the invite. */
    void (*failed)(void *arg, enum err e, const char *text, bool spent);
    void *arg;
};
enum err joiner_open(const struct joiner_options *o, struct joiner **out) MUST_USE;
enum err joiner_begin(struct joiner *t, const void *clone_begin) MUST_USE;
/* Processes the donor's answer. If e is ERR_OK, `reply` is a Ringkeep__PeerReply. */
void joiner_reply(struct joiner *t, enum err e, const void *reply);
void joiner_close(struct joiner *t); /* no more callbacks; NULL is fine */

/* -- create.c, join.c, peer_unseal.c ----------------------------------------------------------- */

enum err create_begin(struct cluster *c,
                      const uint8_t member_id[ID_SIZE],
                      const void *cluster_init,
                      cluster_done_cb cb,
                      void *arg) MUST_USE;

struct join; /* our own join in progress */
enum err join_begin(struct cluster *c,
                    const struct cluster_joining *joining,
                    cluster_done_cb cb,
                    void *arg) MUST_USE;
void join_tick(struct cluster *c, uint64_t now_ms);
void join_stop(struct cluster *c);

struct peer_unseal {
    bool busy, refused;
    struct joiner *joiner;
    uint64_t next_ms, donor_raft_id;
    unsigned next_peer; /* next peer to try as the donor */
};
void peer_unseal_tick(struct cluster *c, uint64_t now_ms);
void peer_unseal_later(struct cluster *c); /* delays the first attempt */
void peer_unseal_now(void *cluster);
void peer_unseal_stop(struct cluster *c);

/* -- members that joined while another was away: introduce.c -- */

struct introductions {
    bool signing;
    uint64_t sign_ms, verify_ms; /* the earliest times of the next signature and verification */
    struct introduced {
        struct buf proof; /* a packed PeerIntroduction; empty in a free slot */
        uint64_t version; /* of our membership list, when the proof was verified */
        struct directory_row row;
    } member[LIMIT_MEMBERS];
};
void introduce_tick(struct cluster *c, uint64_t now_ms); /* prepares our own introduction */
/* Judges the first frame from an unknown key, and on success adds its member to the directory.
 * ERR_LAGGING: the sender should introduce itself. ERR_NOTFOUND: its list is older than ours. */
enum err introduce_hello(struct cluster *c,
                         const uint8_t spki_hash[X509_SPKI_HASH],
                         const struct frame *f) MUST_USE;
/* Appends the introduced members that the store still lacks. */
void introduce_add_rows(struct cluster *c, struct directory *rows);
void introduce_stop(struct cluster *c);

/* -- after a majority was lost: recover.c, renew.c ----------------------------------------- */

struct recovery {
    bool pending, busy;
    uint64_t next_ms;
    uint8_t from[ID_SIZE]; /* the recovery epoch in the store */
};
void recover_start(struct cluster *c); /* call after loading the local state */
void recover_tick(struct cluster *c, uint64_t now_ms);
/* Reads the recovery epoch from the replicated state, not from this member's local state. */
enum err recover_stored_epoch(struct store *store, uint8_t out[ID_SIZE]) MUST_USE;

/* Durably records that the member must renew its ticket key in this recovery epoch. */
enum err renew_mark(struct identity_dirs dirs, const uint8_t recovery_epoch[ID_SIZE]) MUST_USE;
bool renew_is_due(struct identity_dirs dirs, const uint8_t recovery_epoch[ID_SIZE]);
/* Whether a recovery has run that this epoch predates. */
bool renew_names_other_epoch(struct identity_dirs dirs, const uint8_t recovery_epoch[ID_SIZE]);
enum err renew_done(struct identity_dirs dirs) MUST_USE;

struct join_state {
    struct join *join;     /* our own join in progress, or NULL */
    _Atomic bool donating; /* we are the donor of a join in progress */
    _Atomic uint64_t paused_until_ms;
    struct peer_unseal peer_unseal;
    struct recovery recovery;
    struct introductions introductions;
};

#endif

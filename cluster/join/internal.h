/* SPDX-License-Identifier: Apache-2.0 */
/* How a machine becomes a member, and its core gets the SMK: by making the cluster, by joining it,
 * from another member after a restart, or alone after a majority was lost. Loop thread. */
#ifndef RINGKEEP_CLUSTER_JOIN_INTERNAL_H
#define RINGKEEP_CLUSTER_JOIN_INTERNAL_H

#include "cluster/transfer/internal.h"

/* -- raft begins: start.c ------------------------------------------------------------------- */

/* ERR_EXISTS: a log or facts are there; only an empty directory becomes a member. */
enum err start_is_fresh(struct cluster *c) MUST_USE;
/* replica_open and replica_start; with `first` bootstrapped. Facts are saved with
 * seeds in between. */
enum err start_replica(struct cluster *c,
                       bool first,
                       bool save,
                       struct bytes seeds,
                       char *text,
                       size_t text_size) MUST_USE;

/* -- the SMK's way: donor.c, clone_joiner.c -------------------------------------------------------
 */

/* Donor's side of one handshake, at a link of a joiner or member. */
struct donor;
enum err donor_open(struct cluster *c,
                    struct link *l,
                    const struct directory_row *member,
                    struct donor **out) MUST_USE;
/* A CLONE_* frame: always answered on the link. */
void donor_frame(struct donor *d, const struct frame *f);
/* The link is gone. What was promised to the log goes on. */
void donor_close(struct donor *d);

/* Joiner's side: M1 to M4 between a transport and our core. */
struct joiner;
struct joiner_options {
    struct cluster *c;
    /* Sends a CLONE_* message; the answer comes by joiner_reply. */
    enum err (*send)(void *arg, unsigned type, const void *message);
    /* The core has the SMK and M4 left: its answer is the owner's. */
    void (*given)(void *arg);
    /* Instead of given. spent: the donor was asked for M3. */
    void (*failed)(void *arg, enum err e, const char *text, bool spent);
    void *arg;
};
enum err joiner_open(const struct joiner_options *o, struct joiner **out) MUST_USE;
enum err joiner_begin(struct joiner *t, const void *clone_begin) MUST_USE;
/* reply: Ringkeep__PeerReply where e is ERR_OK. */
void joiner_reply(struct joiner *t, enum err e, const void *reply);
void joiner_close(struct joiner *t); /* no more callbacks; NULL is fine */

/* -- create.c, join.c, peer_unseal.c ----------------------------------------------------------- */

enum err create_begin(struct cluster *c,
                      const uint8_t member_id[ID_SIZE],
                      const void *cluster_init,
                      cluster_done_cb cb,
                      void *arg) MUST_USE;

struct join; /* one joining under way, ours */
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
    unsigned turn; /* whom to ask next */
};
void peer_unseal_tick(struct cluster *c, uint64_t now_ms);
void peer_unseal_later(struct cluster *c); /* at the beginning: not at once */
void peer_unseal_now(void *cluster);
void peer_unseal_stop(struct cluster *c);

/* -- after a majority was lost: recover.c, renew.c ----------------------------------------- */

struct recovery {
    bool pending, busy;
    uint64_t next_ms;
    uint8_t from[ID_SIZE]; /* the store's incarnation */
};
void recover_start(struct cluster *c); /* once the facts are there */
void recover_tick(struct cluster *c, uint64_t now_ms);
/* As the store has it, not this member's facts. */
enum err recover_recovery_epoch(struct store *store, uint8_t out[ID_SIZE]) MUST_USE;

/* Durable: the member of this incarnation must renew its ticket key. */
enum err renew_mark(const char *raft_dir, const uint8_t recovery_epoch[ID_SIZE]) MUST_USE;
bool renew_is_due(const char *raft_dir, const uint8_t recovery_epoch[ID_SIZE]);
enum err renew_done(const char *raft_dir) MUST_USE;

struct join_state {
    struct join *join; /* NULL: none under way */
    bool donating;     /* a join is under way at our door */
    struct peer_unseal peer_unseal;
    struct recovery recovery;
};

#endif

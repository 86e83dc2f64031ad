/* SPDX-License-Identifier: Apache-2.0 */
/* A fake cluster for client tests. Members are threads behind real TLS on loopback, with a scripted
 * fault per request type. The fake core opens envelopes with proto/envelope. There is no Raft and
 * no disk, only one shared state under one lock. */
#ifndef RINGKEEP_TESTS_LIB_FAKE_FAKE_CLUSTER_H
#define RINGKEEP_TESTS_LIB_FAKE_FAKE_CLUSTER_H

#include <pthread.h>

#include "proto/envelope_purpose.h"
#include "proto/frame.h"

#define FAKE_MEMBERS 4u
#define FAKE_TYPES 64u
#define FAKE_OBJECTS 200u
#define FAKE_PAGE 16u

/* What a member does with a request of one type. */
enum fake_fault {
    FAKE_NONE,
    FAKE_ERROR,    /* answers `error` and does nothing */
    FAKE_CLOSE,    /* closes the connection without replying */
    FAKE_DO_CLOSE, /* executes, then closes the connection */
    FAKE_DO_ERROR, /* executes, then replies with `error` */
    FAKE_SILENT,   /* never answers */
    FAKE_GARBAGE,  /* sends a frame with an invalid payload */
    FAKE_NOISE,    /* sends bytes that are not a frame */
    FAKE_WRONG_ID, /* replies with another request's id */
    FAKE_WRONG_TYPE,
    FAKE_TOO_LONG,  /* announces a frame of four gigabytes */
    FAKE_TRUNCATED, /* sends half a reply, then closes */
    FAKE_TWICE,     /* replies twice */
    FAKE_BARE,      /* executes, then sends an empty success reply */
    FAKE_TAMPER,    /* executes, but corrupts the login reply */
    FAKE_SLOW       /* answers after 300 ms */
};

struct fake_script {
    enum fake_fault fault;
    enum err error;
    unsigned times; /* how often the fault applies, or 0 for always */
};
/* A fault for one request of a type, at whichever member receives it first. */
struct fake_first {
    unsigned type;
    enum fake_fault fault;
    unsigned member; /* the member that received it, or FAKE_MEMBERS */
};

struct fake_cluster;
struct Ringkeep__Reply;
struct fake_member {
    struct fake_cluster *cluster;
    unsigned number;
    uint8_t member_id[ID_SIZE], id_private[32], id_pub[32];
    char address[LIMIT_ADDRESS];
    int listener;
    pthread_t thread;
    bool up, stop;
    int fds[64]; /* open connections; unused slots are -1 */
    /* The fields below are guarded by the cluster's mutex. */
    struct fake_script script[FAKE_TYPES];
    unsigned minor; /* the protocol version that it reports */
    unsigned seen[FAKE_TYPES], answered[FAKE_TYPES], connections, open;
};

struct fake_object {
    uint8_t object_id[ID_SIZE];
    uint64_t handle;
    bool is_private;
};

struct fake_cluster {
    char directory[64]; /* holds the certificates, ringkeep.conf and login.state */
    pthread_mutex_t mutex;
    unsigned count;
    struct fake_member member[FAKE_MEMBERS];
    struct tls_context *tls;
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE], keyring_id[ID_SIZE], client_spki[32];
    uint8_t lk_private[32], lk_pub[32];
    uint64_t lk_version, membership_version, map_epoch, index, changed_index;
    unsigned in_map; /* the member map lists the first in_map members */
    struct fake_first first;
    char password[64];
    uint8_t ticket[264];
    bool ticket_good;
    bool signs_nothing; /* challenges lack the signature of the membership list */
    bool only_tickets;  /* logins fail to open their session */
    bool key_again;     /* a password change invalidates earlier logins */
    unsigned logins;
    unsigned purpose; /* the command in the last password envelope */
    uint64_t next_session;
    struct fake_object object[FAKE_OBJECTS];
    unsigned object_count;
    struct bytes attributes; /* if not empty, returned for every object; not owned */
    /* Optional hook that modifies a reply before it is sent; the reply is the last frame in
     * `out`. */
    void (*twist)(const struct frame *request, struct buf *out);
    enum err (*other)(unsigned type,
                      struct Ringkeep__Reply *reply); /* optional: handles other request types */
    /* The id and base index of each write request, in order of arrival. */
    uint8_t request_id[64][ID_SIZE];
    uint64_t base_index[64];
    unsigned request_count; /* write requests received, including retries */
    unsigned write_count;   /* write requests executed */
    uint8_t done_id[64][ID_SIZE], done_object[64][ID_SIZE];
};

/* Starts `count` members; the client's configuration names the first `seeds`. */
void fake_cluster_open(struct fake_cluster *c, unsigned count, unsigned seeds);
void fake_cluster_close(struct fake_cluster *c);
/* Writes NAME.key and NAME.crt, signed by the CA named `ca`, or self-signed if that is NULL. */
void fake_cluster_issue(struct fake_cluster *c,
                        const char *name,
                        const char *ca,
                        const char *usage);
void fake_cluster_stop(struct fake_cluster *c, unsigned member); /* like kill -9 */
/* Simulates a pulled cable: incoming data is dropped unacknowledged, and no close is signaled. */
void fake_cluster_cut(struct fake_cluster *c, unsigned member);
void fake_cluster_start(struct fake_cluster *c, unsigned member); /* at its old address */
void fake_cluster_script(struct fake_cluster *c,
                         unsigned member,
                         unsigned type,
                         enum fake_fault fault,
                         enum err error,
                         unsigned times);
void fake_cluster_script_all(
    struct fake_cluster *c, unsigned type, enum fake_fault fault, enum err error, unsigned times);
void fake_cluster_script_first(struct fake_cluster *c, unsigned type, enum fake_fault fault);
unsigned fake_cluster_first(struct fake_cluster *c);
unsigned fake_cluster_seen(struct fake_cluster *c, unsigned member, unsigned type);
unsigned fake_cluster_seen_all(struct fake_cluster *c, unsigned type);
/* Waits until any member has read a request of this type; returns false after ten seconds. A member
 * may read a request after the call has already completed at another member. */
bool fake_cluster_await_seen(struct fake_cluster *c, unsigned type);
/* Waits until the member has sent this many replies of the type; returns false after ten
 * seconds. */
bool fake_cluster_await(struct fake_cluster *c, unsigned member, unsigned type, unsigned answers);
const char *fake_cluster_path(struct fake_cluster *c, const char *name);
/* Writes the client's pins, trusting the first `members` members and the current login key. */
void fake_cluster_pin(struct fake_cluster *c, unsigned members);
void fake_cluster_rotate(struct fake_cluster *c); /* replaces the login key */

#endif

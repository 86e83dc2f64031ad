/* SPDX-License-Identifier: Apache-2.0 */
/* What daemon, worker and keeper say to each other: a fixed head and up to eight
 * sections. One encoder and one decoder for the ring and for the keeper's frames.
 *
 * Request head, 144 bytes, little-endian:
 *    0 u16 verb   2 u16 zero   4 u32 total size   8 u64 handle   16 u64 mechanism
 *   24 u64 number 32 request id 16   48 u64 operation   56 u64 zero   64 u32 size[8]
 *   96 address 16   112 account 32 (48, 96 and 112: struct core_origin)
 * Reply head, 64 bytes:
 *    0 u32 error  4 u32 total size   8 u64 number   16 u64 zero   24 u32 size[8]  56 u64 zero
 * Sections follow in order without padding.
 *
 * Worker and keeper have a SEQPACKET socket, where one packet is one frame of at most
 * LIMIT_KEYMGR_FRAME: u64 sequence, u32 flags, the request. The keeper answers with the same
 * 12 bytes and the reply. */
#ifndef RINGKEEP_PROTO_CORE_H
#define RINGKEEP_PROTO_CORE_H

#include "base/bytes.h"
#include "base/limits.h"
#include "proto/role.h"

#define CORE_SECTIONS 8u
#define CORE_REQUEST_HEAD 144u
#define CORE_REPLY_HEAD 64u
#define CORE_FRAME_HEAD 12u
#define CORE_FRAME_INTERNAL 1u /* flag: the worker asks for itself */

enum core_command {
#define COMMAND(number, name, runs, handler, state, roles, leaves, sections) CORE_##name = (number),
#include "proto/table/core.def"
#undef COMMAND
};
#define CORE_COMMAND_NUMBERS 192u /* all are below */

/* States of a core. */
enum core_state {
    CORE_UNINITIALISED = 0,
    CORE_INITIALISED = 1,
    CORE_MEMBER = 2,
    CORE_AUTHORIZED = 3
};
/* MEMBER: belongs to a cluster, SMK sealed. Verbs whose row says INITIALISED work from
 * CORE_INITIALISED on. */

/* POLICY_CORE, POLICY_KEYRING: judge, change nothing. */
#define CORE_DRY_RUN 1u
/* In the number of what makes or changes a record's policies: what the daemon acts on.
 * From bit 8 on: how many wrong passwords before a lock (8 bits); from bit 16 on: policy 52;
 * from bit 24 on: policy 53; from bit 32 on: policy 62 and 1. */
#define CORE_DESTROYS 1u
#define CORE_DELAYS 2u      /* a full counter delays instead of locking */
#define CORE_COUNTS_USES 4u /* policy 63 */
static inline uint32_t core_max_fail(uint64_t number)
{
    return (uint32_t)(number >> 8 & 0xff);
}
static inline uint32_t core_strict(uint64_t number)
{
    return (uint32_t)(number >> 16 & 0xff);
}
/* 0: not said. */
static inline uint32_t core_max_stale(uint64_t number)
{
    return (uint32_t)(number >> 24 & 0xff);
}
static inline uint32_t core_grace_days(uint64_t number)
{
    const uint32_t said = (uint32_t)(number >> 32 & 0xff);
    return said == 0 ? LIMIT_GRACE_DAYS : said - 1;
}
/* -- numbers of requests -- */
/* KEYRING_CREATE's number: fixed for the keyring's life. In a record of dual identity
 * whose KRSO may hold a wrap of KK, since HSM policy 15 was on, it is the third. */
enum keymgr_identity {
    KEYMGR_IDENTITY_SINGLE = 0,
    KEYMGR_IDENTITY_DUAL = 1,
    KEYMGR_IDENTITY_DUAL_RESET = 2
};
/* In the number that KEYRING_ROLES answers: identity mode (8 bits), this, and from bit 16
 * and 24 on the least and the greatest length of a password (policies 25, 26). */
#define KEYMGR_ROLES_DELAY 0x100u
static inline uint32_t core_pin_min(uint64_t number)
{
    return (uint32_t)(number >> 16 & 0xff);
}
static inline uint32_t core_pin_max(uint64_t number)
{
    return (uint32_t)(number >> 24 & 0xff);
}
/* ZEROIZE's number, and the word that confirms it. The first keeps the core's policies. */
enum keymgr_zeroize { KEYMGR_ZEROIZE = 0, KEYMGR_FACTORY_RESET = 1 };
#define KEYMGR_ZEROIZE_CONFIRM "zeroize"
#define KEYMGR_FACTORY_CONFIRM "factory-reset"
/* PASSWORD's number may carry this beside the role: raises the epoch, so that
 * tickets of before end. */
#define KEYMGR_END_SESSIONS 0x100u
/* PASSWORD's number may carry this: the keyring holds no object, as the daemon sees it. */
#define KEYMGR_EMPTY 0x400u
/* In the number that PASSWORD answers: the KRCO has chosen a password; the keyring got another
 * key, so that every login to it is over. */
#define CORE_ACTIVE 1u
#define CORE_KEY_RENEW 2u
/* LOGIN_CORE's number may carry this beside the role CO: a new TK is on disk, and every handle
 * and ticket of before has ended, before the core serves or answers (after a recovery:
 * docs/internals/replication.md 9). */
#define KEYMGR_RENEW 0x200u

/* RESTORE_OPEN's number: the key of the rows alone is wanted. */
#define KEYMGR_ROWS_ONLY 1u

/* DIGEST's number. */
enum worker_digest { WORKER_DIGEST_ON = 0, WORKER_DIGEST_END = 1 };
/* SYS_KEY's number: what the cluster's CA key is wanted for. The first two are
 * ISSUE's. Who asks for a client certificate is a PO: a daemon alone makes no client. */
enum keymgr_sys { KEYMGR_SYS_CLIENT = 0, KEYMGR_SYS_SERVER = 1, KEYMGR_SYS_CA = 2 };
/* GRANT's number: what an authorization is for. */
enum keymgr_grant {
    KEYMGR_GRANT_KEY = 1,       /* the key's own data were right; for LIMIT_GRANT_S */
    KEYMGR_GRANT_KEY_ONCE = 2,  /* the same, for one use */
    KEYMGR_GRANT_LOGIN_ONCE = 3 /* the login's password was right once more, for one use */
};
/* KEY_TRY's number. */
enum keymgr_try { KEYMGR_TRY_BEGIN = 0, KEYMGR_TRY_RIGHT = 1, KEYMGR_TRY_WRONG = 2 };

/* CLONE_M1's number: why the SMK shall be given. A push is begun by no daemon. */
enum clone_purpose { CLONE_JOIN = 1, CLONE_PEER_UNSEAL = 2, CLONE_PUSH = 3 };
/* The joiner's request, from JOIN_BEGIN or PEER_UNSEAL_BEGIN, is in clear: the donor's daemon
 * compares it with the link that brought it. Where its parts begin. */
enum clone_request_at {
    CLONE_REQUEST_CLUSTER = 0,
    CLONE_REQUEST_INVITE = 16, /* zero unless join */
    CLONE_REQUEST_JOINER = 32,
    CLONE_REQUEST_ID = 48,    /* public keys of the joiner's core: Ed25519, */
    CLONE_REQUEST_AK = 80,    /* X25519 */
    CLONE_REQUEST_SPKI = 112, /* of its daemon, the hash */
    CLONE_REQUEST_SUITE = 144
};
#define CLONE_REQUEST 145u

/* On whose behalf, as the daemon says: for the core's records, never for a decision. */
struct core_origin {
    uint64_t operation;  /* the number by which client, daemon and core log it; 0: none */
    uint8_t address[16]; /* IPv6, of IPv4 ::ffff:a.b.c.d; zero: this machine */
    uint8_t account[LIMIT_ACCOUNT]; /* an administrator's, zeros behind; zero: a program, or the
                                       member itself */
};
struct core_request {
    unsigned command;
    uint64_t handle, mechanism, number;
    uint8_t request_id[16];
    struct core_origin origin;
    struct bytes section[CORE_SECTIONS]; /* borrowed */
    uint64_t share; /* whose share of the core it takes (base/fair_queue.h); does not travel */
};
struct core_reply {
    enum err error;
    uint64_t number;
    struct bytes section[CORE_SECTIONS]; /* borrowed */
};

/* Section 0 of a STATUS reply; fixed layout, little-endian, 256 bytes. */
struct core_status {
    uint32_t state, mtk_in_state; /* 1: the MTK lies in the core's own directory */
    uint8_t core_id[16], cluster_id[16], id_pub[32], ak_pub[32], smk_id[16];
    uint64_t membership_version, lk_version, handles, wall_s, scrypt_waiting;
    uint32_t isolated;      /* 1: runs under an uid of its own */
    uint32_t locked;        /* 1: memory is locked */
    uint64_t policies;      /* a number of its policies, to compare; never 0 */
    uint32_t unhealthy;     /* 1: the self-test failed, nothing but STATUS is answered */
    uint64_t clock_ahead_s; /* of the host's clock, where it refuses logins for that; else 0 */
};
#define CORE_STATUS_SIZE 256u
void core_status_encode(const struct core_status *s, uint8_t out[CORE_STATUS_SIZE]);
enum err core_status_decode(struct bytes b, struct core_status *out) MUST_USE;

/* One role as ROLE_STATUS and KEYRING_ROLES show it, 16 bytes:
 * u8 role, u8 flags, u8 failures, u8 most, u32 zero, u64 wait_s. */
enum core_role_flag {
    CORE_ROLE_EXISTS = 1,
    CORE_ROLE_MUST_CHANGE = 2,
    CORE_ROLE_LOCKED = 4,     /* no try is taken, until a newer record or for ever */
    CORE_ROLE_RESETTABLE = 8, /* the role above it can set a new password */
    CORE_ROLE_DESTROYS = 16   /* the failure that fills the counter destroys */
};
struct core_role {
    uint8_t role, flags;
    uint8_t failures, most; /* counted by this core */
    uint64_t wait_s;        /* until this core takes the next try */
};
#define CORE_ROLE_SIZE 16u
void core_role_encode(const struct core_role *r, uint8_t out[CORE_ROLE_SIZE]);
enum err core_role_decode(struct bytes b, struct core_role *out) MUST_USE;

/* What KEYS answers: the worker's view of one handle. 256 bytes, fixed. */
struct keymgr_keys {
    uint8_t keyring_id[16], smk_id[16], kk_id[16], family[16];
    uint8_t bk[32], pub[32]; /* bk zero in a public session */
    uint8_t ck[32];          /* of multi-part operations (sks/continuation.h) */
    uint32_t role;           /* 5..8; 0 public session */
    uint32_t has_bk;
    uint64_t expires;        /* Unix s */
    uint64_t now_s;          /* the core's time, which only goes forward */
    uint8_t client_spki[32]; /* whose login it is; zero: a public session */
    uint32_t audit;          /* what of its uses is recorded (proto/audit/audit.h) */
    uint64_t policies; /* policy_bits: the keyring's as of the newest record seen, bounded by the
                          core's */
};
#define KEYMGR_KEYS_SIZE 256u
/* Behind them, for each other SMK that objects of the keyring lie under: its id 16, u64 time since
 * when it is not this cluster's, pub 32, bk 32 (zero in a public session). */
#define KEYMGR_PREVIOUS_KEYS 88u
void keymgr_keys_encode(const struct keymgr_keys *k, uint8_t out[KEYMGR_KEYS_SIZE]);
enum err keymgr_keys_decode(struct bytes b, struct keymgr_keys *out) MUST_USE;

/* Total encoded size. */
size_t core_request_size(const struct core_request *r);
size_t core_reply_size(const struct core_reply *r);
/* out has room for that size. */
void core_request_encode(const struct core_request *r, uint8_t *out);
void core_reply_encode(const struct core_reply *r, uint8_t *out);
/* The head alone, where the sections lie behind it already. */
void core_reply_encode_head(const struct core_reply *r, uint8_t out[CORE_REPLY_HEAD]);
/* Checks head, zero fields, sizes against the verb's row: ERR_PROTOCOL when the
 * frame itself is broken (the daemon's fault, ends the worker), ERR_TOO_LARGE
 * when a section passes its row's bound (an error reply). Sections point into b. */
enum err core_request_decode(struct bytes b, struct core_request *out) MUST_USE;
enum err core_reply_decode(struct bytes b, struct core_reply *out) MUST_USE;

/* The row of a verb; NULL for no such verb. */
enum core_runs { CORE_RUNS_KEYMGR, CORE_RUNS_WORKER, CORE_RUNS_INTERNAL };
enum core_leaves {
    CORE_LEAVES_NOTHING,
    CORE_LEAVES_BLOB,
    CORE_LEAVES_INVITE,
    CORE_LEAVES_HANDSHAKE,
    CORE_LEAVES_TICKET,
    CORE_LEAVES_KEYS,
    CORE_LEAVES_ATTRIBUTES,
    CORE_LEAVES_SIGNATURE,
    CORE_LEAVES_CIPHERTEXT,
    CORE_LEAVES_PLAINTEXT_OF_CLIENT,
    CORE_LEAVES_RANDOM,
    CORE_LEAVES_REVEALED,
    CORE_LEAVES_CONTINUATION,
    CORE_LEAVES_RECORDS
};
struct core_command_row {
    unsigned command;
    const char *name;
    enum core_runs runs;
    enum core_state state;
    uint32_t roles; /* ROLES_ANYONE, or a set of proto/role.h */
    enum core_leaves leaves;
    uint32_t limit[CORE_SECTIONS];
};
const struct core_command_row *core_command_find(unsigned command);
/* Of a row with roles: may a session of this one ask? ERR_LOGIN_REQUIRED, ERR_ROLE. */
static inline enum err core_command_may(const struct core_command_row *row, unsigned role)
{
    if ((row->roles & UINT32_C(1) << role) != 0) {
        return ERR_OK;
    }
    return role == ROLE_PUBLIC ? ERR_LOGIN_REQUIRED : ERR_ROLE;
}
/* No section is larger than its row allows. */
bool core_command_fits(const struct core_command_row *row, const struct core_request *r);
/* Before a daemon's side sends it: ERR_USAGE where the verb is none or not a daemon's,
 * ERR_TOO_LARGE where a section or the whole passes its bound. */
enum err core_request_check(const struct core_request *r,
                            const struct core_command_row **row) MUST_USE;
const struct core_command_row *core_command_rows(size_t *count);

#endif

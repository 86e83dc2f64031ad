/* SPDX-License-Identifier: Apache-2.0 */
/* The messages between daemon, worker and key manager: a fixed header and up to eight sections. The
 * ring and the key manager's socket share one encoder and one decoder.
 *
 * Request header, 144 bytes, little-endian:
 *    0 u16 command  2 u16 zero   4 u32 total size   8 u64 handle   16 u64 mechanism
 *   24 u64 number  32 request id 16   48 u64 operation   56 u64 sealed 64 u32 size[8]
 *   96 address 16  112 account 32 (48, 96 and 112: struct core_origin)
 * Reply header, 64 bytes:
 *    0 u32 error  4 u32 total size   8 u64 number   16 u64 zero   24 u32 size[8]  56 u64 sealed
 * The sections follow in order, without padding, and then the `sealed` bytes of a Secure Trusted
 * Channel (proto/stc/message.h).
 *
 * Each worker has a SEQPACKET socket to the key manager. One packet is one frame of at most
 * LIMIT_KEYMGR_FRAME: u64 sequence, u32 flags, the request. The key manager answers with the same
 * 12 bytes and the reply. */
#ifndef RINGKEEP_PROTO_CORE_H
#define RINGKEEP_PROTO_CORE_H

#include "base/bytes.h"
#include "base/limits.h"
#include "proto/role.h"

#define CORE_SECTIONS 8u
#define CORE_DESTROY_REPLACES 1u    /* DESTROY_CHECK's number if the object is being replaced */
#define CORE_DESTROY_BY_SETTINGS 2u /* or if the caller has checked the named key's settings */
/* In the number of a reply with unpacked objects, beside their abilities: one has SEAL_LIMITED. */
#define CORE_NEEDS_KEY_RULES 0x80000000u
#define CORE_REQUEST_HEAD 144u
#define CORE_REPLY_HEAD 64u
#define CORE_FRAME_HEAD 12u
#define CORE_FRAME_INTERNAL 1u /* the request comes from the worker itself or through STC */

enum core_command {
#define COMMAND(number, name, ...) CORE_##name = (number),
#include "proto/table/core.def"
#undef COMMAND
};
#define CORE_COMMAND_NUMBERS 384u /* greater than every operation number */

/* The index of a named section in a request or reply, as in CORE_IN(SIGN, authorization). The
 * structs below exist only to provide these offsets. The name no_section yields CORE_SECTIONS,
 * which tables use to mean "none". */
#define CORE_IN(command, name) offsetof(struct core_in_##command, name)
#define CORE_OUT(command, name) offsetof(struct core_out_##command, name)
/* The reply section of any operation that has just one. */
#define CORE_RESULT 0u
#define IN(name, size) char name;
#define OUT(name) char name;
#define NONE char none;
#define COMMAND(number, name, runs, handler, state, roles, leaves, repeats, stc, request, reply)   \
    struct core_in_##name {                                                                        \
        union {                                                                                    \
            struct {                                                                               \
                request                                                                            \
            };                                                                                     \
            char all_sections[CORE_SECTIONS];                                                      \
        };                                                                                         \
        char no_section;                                                                           \
    };                                                                                             \
    struct core_out_##name {                                                                       \
        reply                                                                                      \
    };
#include "proto/table/core.def"
#undef COMMAND
#undef IN
#undef OUT
#undef NONE

enum core_state {
    CORE_UNINITIALISED = 0,
    CORE_INITIALISED = 1,
    CORE_MEMBER = 2,
    CORE_AUTHORIZED = 3
};
/* CORE_MEMBER: the core belongs to a cluster, but its SMK is sealed. Operations whose row says
 * INITIALISED work in CORE_INITIALISED and all later states. */

/* For POLICY_CORE and POLICY_KEYRING: evaluate the changes without applying them. */
#define CORE_DRY_RUN 1u
/* POLICIES and POLICY_KEYRING get what only the store knows in `mechanism`: the grace period that
 * applies if the record has none (bits 0..7), and this flag if the keyring has no object. */
#define CORE_EMPTY 0x100u
/* Operations that create or change a record's policies return, in `number`, the values that the
 * daemon enforces:
 *   bits 0..7    the flags below
 *   bits 8..15   wrong passwords before a lockout
 *   bits 16..23  strict mode (policy 52)
 *   bits 24..31  maximum staleness (policy 53)
 *   bits 32..39  grace period (policy 62), plus 1
 *   bits 40..47  grace period of objects (policy 59) */
#define CORE_DESTROYS 1u
#define CORE_DELAYS 2u      /* too many failed logins delay a role instead of locking it */
#define CORE_COUNTS_USES 4u /* count key uses (policy 63) */
static inline uint32_t core_max_fail(uint64_t number)
{
    return (uint32_t)(number >> 8 & 0xff);
}
static inline uint32_t core_strict(uint64_t number)
{
    return (uint32_t)(number >> 16 & 0xff);
}
/* Returns the maximum staleness in hours (policy 53), or 0 if the reply does not specify it. */
static inline uint32_t core_max_stale(uint64_t number)
{
    return (uint32_t)(number >> 24 & 0xff);
}
static inline uint32_t core_key_grace_days(uint64_t number)
{
    return (uint32_t)(number >> 40 & 0xff);
}
static inline uint32_t core_grace_days(uint64_t number)
{
    const uint32_t encoded = (uint32_t)(number >> 32 & 0xff);
    if (encoded == 0) {
        return LIMIT_GRACE_DAYS;
    }
    return encoded - 1;
}
/* -- values of `number` in requests and replies -- */
/* A keyring's identity mode, passed as KEYRING_CREATE's number and fixed from then on. With SINGLE,
 * the KRSO and KRCO share a password. DUAL_RESET also lets the KRSO's password wrap the keyring
 * key, because HSM policy 15 (the SO can reset passwords) was on. */
enum keymgr_identity {
    KEYMGR_IDENTITY_SINGLE = 0,
    KEYMGR_IDENTITY_DUAL = 1,
    KEYMGR_IDENTITY_DUAL_RESET = 2
};
/* The number that KEYRING_ROLES returns holds the identity mode (8 bits), this flag, and the
 * minimum and maximum password length (policies 25, 26) at bits 16 and 24. */
#define KEYMGR_ROLES_DELAY 0x100u
static inline uint32_t core_pin_min(uint64_t number)
{
    return (uint32_t)(number >> 16 & 0xff);
}
static inline uint32_t core_pin_max(uint64_t number)
{
    return (uint32_t)(number >> 24 & 0xff);
}
/* ZEROIZE's number, and the texts that confirm it. KEYMGR_ZEROIZE keeps the core's policies. */
enum keymgr_zeroize { KEYMGR_ZEROIZE = 0, KEYMGR_FACTORY_RESET = 1 };
#define KEYMGR_ZEROIZE_CONFIRM "zeroize"
#define KEYMGR_FACTORY_CONFIRM "factory-reset"
/* A flag beside the role in PASSWORD's number: raise the epoch, which voids existing tickets. */
#define KEYMGR_END_SESSIONS 0x100u
/* A flag in PASSWORD's number: according to the daemon, the keyring holds no objects. */
#define KEYMGR_EMPTY 0x400u
/* A flag in the number of each operation that core_sets_password names: the cluster can store a
 * fast row (COMMAND_WITH_FAST_ROWS). The password's form decides whether it gets one. */
#define KEYMGR_FAST_ROWS 0x4000u
static inline bool core_sets_password(unsigned command)
{
    return command == CORE_KEYRING_CREATE || command == CORE_KEYRING_ROLE_SET ||
           command == CORE_PASSWORD || command == CORE_PASSWORD_ROTATE;
}
/* Flags in the number that PASSWORD returns. CORE_ACTIVE: the KRCO has chosen a password.
 * CORE_KEY_RENEW: the keyring got a new key, which ends all logins to it. */
#define CORE_ACTIVE 1u
#define CORE_KEY_RENEW 2u
/* A flag in the number that LOGIN returns: the client may repeat this login without its user. */
#define CORE_MAY_RELOGIN 0x10000u
/* In the number of a request that checks a keyring password (docs/internals/replication.md 28).
 * KEYMGR_OTHERS_FAILED: an exempt client's login must not clear the failures. KEYMGR_ONLY_EXEMPT:
 * the cluster delays every other client. The upper half holds the mark of the password with which
 * the client last logged in, or 0. */
#define KEYMGR_OTHERS_FAILED 0x800u
#define KEYMGR_ONLY_EXEMPT 0x1000u
#define KEYMGR_MARK_SHIFT 32u
#define KEYMGR_EXEMPTION                                                                           \
    (KEYMGR_OTHERS_FAILED | KEYMGR_ONLY_EXEMPT | UINT64_MAX << KEYMGR_MARK_SHIFT)
/* In the number of its reply: this correct password clears no failures. */
#define CORE_KEEPS_FAILURES 4u
/* The section `password` of that reply: the password's u32 mark, and its u16 rotation. */
#define CORE_PASSWORD_SIZE 6u
/* PASSWORD_ROTATE's mechanism. */
enum core_rotation { CORE_ROTATION_BEGIN = 1, CORE_ROTATION_END = 2, CORE_ROTATION_REPLACE = 3 };
/* A flag for the CO's LOGIN_CORE after a recovery (docs/internals/replication.md 9). Before the
 * core replies or serves, it writes a new ticket key to disk, which voids all existing handles and
 * tickets. */
#define KEYMGR_RENEW 0x200u
/* For AUDITOR_INIT and ROLE_PASSWORD: the operation concerns the cluster's Auditor. */
#define KEYMGR_ALL_MEMBERS 0x1000u
/* For the HSM SO's LOGIN_CORE: another member has passed the request on. */
#define KEYMGR_RELAYED 0x2000u
/* Flags in the mechanism field of BACKUP_BEGIN. */
enum keymgr_backup_flag { KEYMGR_BACKUP_UNCONFIRMED = 1 };

/* RESTORE_OPEN's number to get only the key that decrypts the backup's rows. */
#define KEYMGR_ROWS_ONLY 1u

/* DIGEST's number, which selects whether to continue the hash or finish it. */
enum worker_digest { WORKER_DIGEST_ON = 0, WORKER_DIGEST_END = 1 };
/* SYS_KEY's number: what the cluster's CA key will be used for. ISSUE takes the first two. A client
 * certificate requires a PO, so a daemon cannot create a client by itself. */
enum keymgr_sys { KEYMGR_SYS_CLIENT = 0, KEYMGR_SYS_SERVER = 1, KEYMGR_SYS_CA = 2 };
/* GRANT's number: how the caller was authorized to use a key, and for how long. */
enum keymgr_grant {
    KEYMGR_GRANT_KEY = 1,       /* by the key's authorization data, for LIMIT_GRANT_S */
    KEYMGR_GRANT_KEY_ONCE = 2,  /* by the key's authorization data, for one use */
    KEYMGR_GRANT_LOGIN_ONCE = 3 /* by the login password, for one use */
};
/* KEY_TRY's number, which starts a per-key authorization attempt or reports its result. REPEAT
 * starts one with data that the key has refused before. */
enum keymgr_try {
    KEYMGR_TRY_BEGIN = 0,
    KEYMGR_TRY_RIGHT = 1,
    KEYMGR_TRY_WRONG = 2,
    KEYMGR_TRY_REPEAT = 3,
    KEYMGR_TRY_WRONG_AGAIN = 4
};
/* Flags in the number of a reply with ERR_PIN_INCORRECT. The other bits are the attempts left or,
 * for KEY_AUTH, the tag by which a core recognizes the refused data again. */
#define CORE_WRONG_SPARED (UINT64_C(1) << 63) /* it was refused before, and spent no attempt */
#define CORE_WRONG_ERASED (UINT64_C(1) << 62) /* it was the last attempt, and erased the keys */
#define CORE_WRONG_VALUE (CORE_WRONG_ERASED - 1)
/* The refusals remembered for one secret. It exceeds the number of attempts, so that all wrong
 * passwords that are in use together fit. */
#define CORE_REFUSALS 16u

/* Why a core has lost a cluster's keys. These numbers are stored. */
enum core_erasure {
    CORE_ERASURE_NONE = 0,
    CORE_ERASURE_SO_LOGINS = 1,
    CORE_ERASURE_PO_LOGINS = 2,
    CORE_ERASURE_COMMAND = 3,
    CORE_ERASURE_POLICY = 4,
    CORE_ERASURES
};

/* CLONE_M1's number: why the SMK is cloned. A daemon cannot start a push. */
enum clone_purpose { CLONE_JOIN = 1, CLONE_PEER_UNSEAL = 2, CLONE_PUSH = 3 };
/* Field offsets in the joiner's request, from JOIN_BEGIN or PEER_UNSEAL_BEGIN. The request is
 * cleartext, so that the donor's daemon can compare it with the link on which it arrived. */
enum clone_request_at {
    CLONE_REQUEST_CLUSTER = 0,
    CLONE_REQUEST_INVITE = 16, /* zero when unsealing from a peer */
    CLONE_REQUEST_JOINER = 32,
    CLONE_REQUEST_ID = 48,    /* the joining core's Ed25519 public key */
    CLONE_REQUEST_AK = 80,    /* the joining core's X25519 public key */
    CLONE_REQUEST_SPKI = 112, /* hash of the joining daemon's TLS key */
    CLONE_REQUEST_SUITE = 144
};
#define CLONE_REQUEST 145u

/* Who made a request, according to the daemon. The core records this, but never bases a decision on
 * it. */
struct core_origin {
    uint64_t operation;             /* id in the client's, daemon's and core's logs, or 0 */
    uint8_t address[16];            /* IPv6 or IPv4-mapped; zero for a local caller */
    uint8_t account[LIMIT_ACCOUNT]; /* zero-padded; empty unless an administrator calls */
};
struct stc_exchange;
struct core_request {
    unsigned command;
    uint64_t handle, mechanism, number;
    uint8_t request_id[16];
    struct core_origin origin;
    struct bytes section[CORE_SECTIONS]; /* borrowed */
    struct bytes sealed;
    const struct stc_exchange *exchange; /* set by the worker that opened `sealed`; not encoded */
    struct bytes module; /* the module that makes this request inside a worker; not encoded */
    uint64_t share; /* the client's share for fair scheduling (base/fair_queue.h); not encoded */
};
struct core_reply {
    enum err error;
    uint64_t number;
    struct bytes section[CORE_SECTIONS]; /* borrowed */
    struct bytes sealed;
};

/* Section 0 of a STATUS reply; fixed layout, little-endian, 256 bytes. */
#define CORE_UNSEAL_KEYS 2u
struct core_status {
    uint32_t state, mtk_in_state; /* 1 if the MTK is stored in the core's own directory */
    uint8_t core_id[16], cluster_id[16], id_pub[32], ak_pub[32], smk_id[16];
    uint64_t membership_version, lk_version, handles, wall_s, scrypt_waiting;
    uint32_t isolated;      /* 1 if the core runs under its own uid */
    uint32_t locked;        /* 1 if the core's memory is locked */
    uint64_t policies;      /* checksum for comparing HSM policies; never 0 */
    uint32_t unhealthy;     /* 1 if the self-test failed, so only STATUS is answered */
    uint64_t clock_ahead_s; /* core's lead over the host clock if that blocks logins, or 0 */
    uint32_t tampered;      /* 1 if a tamper event has locked the core */
    uint64_t tamper_s;      /* time of the tamper event, kept until unsealing; or 0 */
    uint8_t suite;          /* enum suite_level */
    uint8_t backup_suite;   /* suite of new backups; 0 under suite 1 or without a recovery key */
    uint8_t luna_lockout;   /* the value of that HSM policy */
    uint8_t erasure;        /* enum core_erasure; kept until the core is a member again */
    uint64_t erased_s;      /* when that happened */
    uint8_t co_stamp[8];    /* changes with the CO password; zero if the CO has none */
    uint8_t unseal_key[CORE_UNSEAL_KEYS][8]; /* ids, the proved key's first; zero: none */
    uint8_t unseal_key_due;                  /* bit i: a use of key i would change its slot */
    uint8_t unsealed_by_key;                 /* 1 if an unseal key authorized the core */
};
#define CORE_STAMP_TEXT 17u
/* Writes co_stamp in hex, or returns false if it is zero. */
bool core_status_co_stamp(const struct core_status *s, char out[CORE_STAMP_TEXT]);
#define CORE_STATUS_SIZE 256u
void core_status_encode(const struct core_status *s, uint8_t out[CORE_STATUS_SIZE]);
enum err core_status_decode(struct bytes b, struct core_status *out) MUST_USE;

/* A role's status in the replies to ROLE_STATUS and KEYRING_ROLES, in 16 bytes: u8 role, u8 flags,
 * u8 failures, u8 max_failures, u32 zero, u64 wait_s. */
enum core_role_flag {
    CORE_ROLE_EXISTS = 1,
    CORE_ROLE_MUST_CHANGE = 2,
    CORE_ROLE_LOCKED = 4,     /* the role is locked out, and no login attempt is accepted */
    CORE_ROLE_RESETTABLE = 8, /* a superior role can reset the password */
    CORE_ROLE_DESTROYS = 16   /* reaching the failure limit is destructive */
};
struct core_role {
    uint8_t role, flags;
    uint8_t failures, max_failures; /* failed logins at this core, and their limit */
    uint64_t wait_s;                /* delay until this core accepts the next attempt */
};
#define CORE_ROLE_SIZE 16u
void core_role_encode(const struct core_role *r, uint8_t out[CORE_ROLE_SIZE]);
enum err core_role_decode(struct bytes b, struct core_role *out) MUST_USE;

/* The reply to KEYS: the keys and session data that a worker needs for a handle, in 256 bytes. */
struct keymgr_keys {
    uint8_t keyring_id[16], smk_id[16], kk_id[16], family[16];
    uint8_t bk[32], pub[32]; /* seal private and public objects; bk is zero without login */
    uint8_t ck[32];          /* seals multi-part operation state (sks/continuation.h) */
    uint32_t role;           /* ROLE_KRSO to ROLE_CU, or ROLE_PUBLIC */
    uint32_t has_bk;
    uint64_t expires;        /* the session's expiry in Unix seconds */
    uint64_t now_s;          /* the core's time, which only goes forward */
    uint8_t client_spki[32]; /* the client's key hash; zero in a public session */
    uint32_t audit;          /* which uses are audited (proto/audit/audit.h) */
    uint32_t annex;          /* annex_types of the newest record seen (sks/annex.h) */
    uint64_t policies;       /* the newest record's policy_bits, limited by HSM policies */
    struct {
        uint8_t link[32], fingerprint[32];
    } copy; /* for proto/key/session_copy.h; independent of the SMK, and zero without bk */
};
#define KEYMGR_KEYS_SIZE 320u
/* Size of the entry that KEYS returns for each older SMK that still seals objects of the keyring:
 *   SMK id 16, u64 time of its replacement, pub 32, bk 32 (zero in a public session), ck 32 */
#define KEYMGR_PREVIOUS_KEYS 120u
void keymgr_keys_encode(const struct keymgr_keys *k, uint8_t out[KEYMGR_KEYS_SIZE]);
enum err keymgr_keys_decode(struct bytes b, struct keymgr_keys *out) MUST_USE;

/* Total encoded size. */
size_t core_request_size(const struct core_request *r);
size_t core_reply_size(const struct core_reply *r);
/* Encode a message into out, which must hold core_request_size or core_reply_size bytes. */
void core_request_encode(const struct core_request *r, uint8_t *out);
void core_reply_encode(const struct core_reply *r, uint8_t *out);
/* Encodes only the header, when the sections are already in place after it. */
void core_reply_encode_head(const struct core_reply *r, uint8_t out[CORE_REPLY_HEAD]);
/* Decodes and validates the header, its zero fields and the section sizes. ERR_PROTOCOL: the frame
 * is malformed, which is the daemon's fault and ends the worker. ERR_TOO_LARGE: a section exceeds
 * the operation's limit, which gets an error reply. Sections point into b. */
enum err core_request_decode(struct bytes b, struct core_request *out) MUST_USE;
enum err core_reply_decode(struct bytes b, struct core_reply *out) MUST_USE;

/* An operation's row in core.def. core_command_find returns NULL for an unknown operation. */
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
enum core_stc {
    CORE_STC_SEALED = 0,
    CORE_STC_REPLAYABLE = 1,
    CORE_STC_UNSEALED = 2,
    CORE_STC_CONDITIONAL = 4
};
struct core_command_row {
    unsigned command;
    const char *name;
    enum core_runs runs;
    enum core_state state;
    uint32_t roles; /* ROLES_ANYONE, or a set of proto/role.h */
    enum core_leaves leaves;
    bool repeats;
    uint8_t single_use; /* section that must be empty to allow a retry, or CORE_SECTIONS */
    uint8_t stc;        /* a set of enum core_stc */
    uint32_t limit[CORE_SECTIONS];
};
const struct core_command_row *core_command_find(unsigned command);
static inline unsigned core_command_stc(unsigned command)
{
    const struct core_command_row *row = core_command_find(command);
    if (row != NULL) {
        return row->stc;
    }
    return (unsigned)CORE_STC_SEALED;
}
/* Checks that a session of this role may call the operation, which must not be ROLES_ANYONE. Fails
 * with ERR_LOGIN_REQUIRED or ERR_ROLE. */
static inline enum err core_command_may(const struct core_command_row *row, unsigned role)
{
    if ((row->roles & UINT32_C(1) << role) != 0) {
        return ERR_OK;
    }
    if (role == ROLE_PUBLIC) {
        return ERR_LOGIN_REQUIRED;
    }
    return ERR_ROLE;
}
/* Whether every section is within the row's limits. */
bool core_command_fits(const struct core_command_row *row, const struct core_request *r);
/* Validates a request before the daemon sends it. ERR_USAGE: the operation is unknown or not
 * available to a daemon. ERR_TOO_LARGE: a section or the entire request exceeds its limit. */
enum err core_request_check(const struct core_request *r,
                            const struct core_command_row **row) MUST_USE;

#endif

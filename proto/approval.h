/* SPDX-License-Identifier: Apache-2.0 */
/* Approval rules and their encoding. Pure functions; thread-safe.
 *
 * All rules are concatenated in section 5 of the cluster record's annex. Every core keeps that
 * record in its own state, so neither an old keyring record nor a restored keyring sheds a rule.
 * Integers are little-endian.
 *
 *   Offset  Field
 *   0       u8 operation (proto/table/approval.def), u8 approvals needed, u8 approvers, u8 size
 *           of the key name
 *   4       u32 lifetime of requests, in seconds
 *   8       u64 version of the cluster record that brought the rule
 *   16, 32  Keyring id and object id; zero means all
 *   48      First 16 bytes of the recovery key's X25519 public key, or zero
 *   64      For each approver: SSH key fingerprint (32), u8 size, name
 *   Then    The key name, `NAME` or `NAME@2`
 *
 * With a name, the object id is the first 16 bytes of SHA-256(`ringkeep/1/approval-key` 00, u32
 * version or 0, `NAME`), which workers also compute from each key's label. KEY_INHERIT passes a
 * rule without a name to each new version, as attribute 0xd24b0071.
 *
 * A request is lines of printable ASCII. The core never parses one; it writes the text again to
 * verify signatures.
 *
 *   Ringkeep approval request, format 1
 *   Operation: sign
 *   Mechanism: CKM_ECDSA_SHA256 (0x1044)
 *   Data SHA-256: ...
 *   Key: ...
 *   Keyring: ...
 *   Cluster: ...
 *   Role: krco
 *   Client: ...
 *   Rule: key, 2 of 2, version 4
 *   Approver: alice SHA256:...
 *   Approver: bob SHA256:...
 *   Core: ...
 *   Expires: 2027-01-05T10:15:02Z
 *   Nonce: ...
 *
 * The lines from `Operation` to the last `Approver` are the subject. Its SHA-256 is the key in
 * the store's table `approvals`, so equal operations at different members share one request. An
 * administrator's request has `Account`, as the daemon reports it, in place of `Client`. `Nonce`
 * is the stamp: 8 random bytes and the u64 time of creation. A vote is an OpenSSH signature
 * (SSHSIG, version 1) of the whole text. */
#ifndef RINGKEEP_PROTO_APPROVAL_H
#define RINGKEEP_PROTO_APPROVAL_H

#include "base/crypt/digest.h"
#include "base/limits.h"

/* The SSH signature namespaces for approving and for rejecting a request. */
#define APPROVAL_APPROVE "ringkeep-approve"
#define APPROVAL_REJECT "ringkeep-reject"
/* Size of the stamp that makes a request unique: a u64 nonce and the u64 creation time. */
#define APPROVAL_STAMP 16u
static inline uint64_t approval_created_s(const uint8_t stamp[APPROVAL_STAMP])
{
    return get_u64(stamp + 8);
}
/* A request's id is a hash of its text, so one id cannot stand for two texts. */
#define APPROVAL_ID_TEXT (2u * ID_SIZE + 1u)
char *approval_id(struct bytes text, char out[APPROVAL_ID_TEXT]);

/* Set in a spare bit of keymgr_keys.annex if an approval rule guards extraction or cloning. */
#define APPROVAL_GUARDS_TRANSFERS 1u

enum approval_operation {
#define OPERATION(number, name, text, scope) APPROVAL_##name = (number),
#include "proto/table/approval.def"
#undef OPERATION
};
enum approval_scope { APPROVAL_OF_CLUSTER, APPROVAL_OF_KEYRING, APPROVAL_OF_KEY };
struct approval_operation_row {
    const char *name;
    unsigned number;
    enum approval_scope scope;
};
const struct approval_operation_row *approval_operations(size_t *count);
const char *approval_operation_name(unsigned number); /* "" if unknown */

/* The other ids by which rules can cover a key; zero if absent. */
struct approval_aliases {
    uint8_t inherited[ID_SIZE];              /* the key's CKA_RINGKEEP_GUARD */
    uint8_t name[ID_SIZE], version[ID_SIZE]; /* hashes of NAME and NAME@N from the label */
};

/* The operation, keyring and object of a rule or request. A zero id in a rule is a wildcard. */
struct approval_target {
    uint8_t operation;
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    struct approval_aliases aliases; /* not stored */
};
static inline bool approval_id_is_set(const uint8_t id[ID_SIZE])
{
    return !bytes_all_zero(bytes_of(id, ID_SIZE));
}
bool approval_same_target(const struct approval_target *a, const struct approval_target *b);

struct approver {
    uint8_t key[DIGEST_SIZE]; /* SSH fingerprint */
    char name[LIMIT_APPROVER_NAME + 1];
};
bool approver_name_valid(const char *name);

struct approval_rule {
    struct approval_target target;
    uint8_t need, count;       /* M of N approvers; both are 0 to remove the rule */
    uint32_t life_s;           /* lifetime of an approval request */
    uint64_t version;          /* version of the cluster record that added the rule */
    uint8_t recovery[ID_SIZE]; /* prefix of the recovery public key at creation, or zero */
    struct approver approver[LIMIT_APPROVERS];
    char key_name[LIMIT_APPROVAL_KEY_NAME + 1]; /* NAME or NAME@N; empty in other rules */
};
size_t approval_rule_encode(const struct approval_rule *r, uint8_t out[LIMIT_APPROVAL_RULE]);
/* Decodes the rule at the start of *list and advances *list, or returns ERR_MALFORMED. */
enum err approval_rule_next(struct bytes *list, struct approval_rule *out) MUST_USE;
/* Finds the most specific rule for the target, or returns ERR_NOTFOUND or ERR_MALFORMED. If rules
 * match by object id and by name, the older wins: its quorum never approved the newer one. */
enum err approval_rule_find(struct bytes list,
                            const struct approval_target *target,
                            struct approval_rule *out) MUST_USE;
/* Returns the index of the approver with this key, or r->count if there is none. */
unsigned approval_rule_approver(const struct approval_rule *r, const uint8_t key[DIGEST_SIZE]);

/* -- grants: one approval for the requests of one command -- */

/* The actions that a grant can cover. The comments describe each action's argument. */
enum approval_action {
    APPROVAL_TO_DESTROY,
    APPROVAL_TO_CLONE,        /* the destination's offer, or CONTAINER_ARCHIVE */
    APPROVAL_TO_BIND,         /* the module's name */
    APPROVAL_TO_ENCRYPT_FILE, /* the file's SHA-256, or nothing for a stream */
    APPROVAL_TO_UNDELETE,
    APPROVAL_TO_PURGE,
    APPROVAL_TO_RESTRICT, /* an encoded struct restriction_change */
    APPROVAL_ACTIONS
};
static inline uint8_t approval_operation_of(unsigned action)
{
    if (action == APPROVAL_TO_CLONE) {
        return APPROVAL_CLONE;
    }
    return APPROVAL_KEY;
}
enum approval_step {
    APPROVAL_STEP_LIST,   /* sends the first object ids, ascending; zero is the masking key */
    APPROVAL_STEP_APPEND, /* sends further object ids */
    APPROVAL_STEP_CHECK,  /* reports whether START would be approved */
    APPROVAL_STEP_START,  /* spends the approval */
    APPROVAL_STEP_END
};
struct approval_grant_head {
    uint8_t step, action;
    uint8_t number[8]; /* chosen by the client to identify its command */
    uint8_t rule[8];   /* the rule's version; a command needs one grant for each rule */
};

#endif

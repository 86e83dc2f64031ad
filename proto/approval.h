/* SPDX-License-Identifier: Apache-2.0 */
/* Approval rules and their encoding (docs/internals/approval-format.md). Pure functions;
 * thread-safe. */
#ifndef RINGKEEP_PROTO_APPROVAL_H
#define RINGKEEP_PROTO_APPROVAL_H

#include "base/crypt/digest.h"
#include "base/limits.h"

#define COMMAND_WITH_KEY_GUARDS                                                                    \
    7u /* the command version that brought named and inherited rules                               \
        */

/* The SSH signature namespaces of the two votes. */
#define APPROVAL_APPROVE "ringkeep-approve"
#define APPROVAL_REJECT "ringkeep-reject"
/* What makes a request unique: u64 nonce, u64 time of creation. */
#define APPROVAL_STAMP 16u
static inline uint64_t approval_created_s(const uint8_t stamp[APPROVAL_STAMP])
{
    return get_u64(stamp + 8);
}
/* A request's id is a hash of its text, so one id cannot stand for two texts. */
#define APPROVAL_ID_TEXT (2u * ID_SIZE + 1u)
char *approval_id(struct bytes text, char out[APPROVAL_ID_TEXT]);

/* In keymgr_keys.annex, where no section has this bit: extraction or cloning is guarded. */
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
    uint8_t inherited[ID_SIZE];              /* CKA_RINGKEEP_GUARD */
    uint8_t name[ID_SIZE], version[ID_SIZE]; /* hashes of NAME and NAME@N, from its label */
};

/* What a rule guards, or what a request touches. In a rule, a zero id means all. */
struct approval_target {
    uint8_t operation;
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    struct approval_aliases aliases; /* not stored */
};
static inline bool approval_names(const uint8_t id[ID_SIZE])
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
    uint8_t need, count;       /* both 0 only in a request to remove the rule */
    uint32_t life_s;           /* of a request */
    uint64_t version;          /* of the cluster record that brought it */
    uint8_t recovery[ID_SIZE]; /* start of the recovery key's public key at that time, or zero */
    struct approver approver[LIMIT_APPROVERS];
    char key_name[LIMIT_APPROVAL_KEY_NAME + 1]; /* NAME or NAME@N; empty in other rules */
};
size_t approval_rule_encode(const struct approval_rule *r, uint8_t out[LIMIT_APPROVAL_RULE]);
/* Decodes the rule at the start of *list, and advances *list. ERR_MALFORMED. */
enum err approval_rule_next(struct bytes *list, struct approval_rule *out) MUST_USE;
/* The most specific rule that covers the target. Between an object id and a name, the earlier rule
 * wins, because the later one was set without its quorum. ERR_NOTFOUND, ERR_MALFORMED. */
enum err approval_rule_find(struct bytes list,
                            const struct approval_target *target,
                            struct approval_rule *out) MUST_USE;
/* The index of the approver with this key, or r->count. */
unsigned approval_rule_approver(const struct approval_rule *r, const uint8_t key[DIGEST_SIZE]);

/* -- grants: one approval for the requests of one command -- */

/* The comments give each action's argument. */
enum approval_action {
    APPROVAL_TO_DESTROY,
    APPROVAL_TO_CLONE,        /* an offer of the destination, or CONTAINER_ARCHIVE */
    APPROVAL_TO_BIND,         /* the module's name */
    APPROVAL_TO_ENCRYPT_FILE, /* the file's SHA-256, or nothing for a stream */
    APPROVAL_ACTIONS
};
static inline uint8_t approval_operation_of(unsigned action)
{
    return action == APPROVAL_TO_CLONE ? APPROVAL_CLONE : APPROVAL_KEY;
}
enum approval_step {
    APPROVAL_STEP_LIST,   /* the first object ids, ascending; a zero id is the masking key */
    APPROVAL_STEP_APPEND, /* further ones */
    APPROVAL_STEP_CHECK,  /* as START, but only tells whether the command is approved */
    APPROVAL_STEP_START,  /* spends the approval */
    APPROVAL_STEP_END
};
struct approval_grant_head {
    uint8_t step, action;
    uint8_t number[8]; /* the client's, for this command */
    uint8_t rule[8];   /* its version; a command needs one grant for each rule */
};

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Approval rules and their encoding (docs/internals/approval-format.md). Pure functions;
 * thread-safe. */
#ifndef RINGKEEP_PROTO_APPROVAL_H
#define RINGKEEP_PROTO_APPROVAL_H

#include "base/crypt/digest.h"
#include "base/limits.h"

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

/* What a rule guards, or what a request touches. In a rule, a zero id means all. */
struct approval_target {
    uint8_t operation;
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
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
};
size_t approval_rule_encode(const struct approval_rule *r, uint8_t out[LIMIT_APPROVAL_RULE]);
/* Decodes the rule at the start of *list, and advances *list. ERR_MALFORMED. */
enum err approval_rule_next(struct bytes *list, struct approval_rule *out) MUST_USE;
/* The most specific rule that covers the target. ERR_NOTFOUND, ERR_MALFORMED. */
enum err approval_rule_find(struct bytes list,
                            const struct approval_target *target,
                            struct approval_rule *out) MUST_USE;
/* The index of the approver with this key, or r->count. */
unsigned approval_rule_approver(const struct approval_rule *r, const uint8_t key[DIGEST_SIZE]);

#endif

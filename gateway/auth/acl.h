/* SPDX-License-Identifier: Apache-2.0 */
/* Policies in Vault's notation, as HCL or JSON: paths with capabilities. Pure functions. */
#ifndef RINGKEEP_GATEWAY_AUTH_ACL_H
#define RINGKEEP_GATEWAY_AUTH_ACL_H

#include <jansson.h>

#include "base/bytes.h"

#define ACL_PATH 1024u

enum acl_capability {
    ACL_CREATE = 1,
    ACL_READ = 2,
    ACL_UPDATE = 4,
    ACL_DELETE = 8,
    ACL_LIST = 16,
    ACL_PATCH = 32,
    ACL_SUDO = 64,
    ACL_ALL = 127,
    ACL_DENY = 128
};

struct acl {
    struct buf rules;     /* per rule: a capability byte, a pattern and a NUL */
    struct buf templates; /* per templated rule: a pattern for all that it may match, and a NUL */
    json_t *constraints;  /* by pattern (constraints.h), or NULL */
    uint64_t now_s;       /* rules that have expired at this time are not added */
    bool has_default;     /* one of the policies is `default` */
};
void acl_drop(struct acl *acl);

struct acl_error {
    const char *why; /* a static sentence */
    unsigned line;
};

/* Adds a policy's rules. After a failure, acl must be dropped. */
enum err acl_add(struct acl *acl, const char *policy, struct acl_error *error) MUST_USE;
/* Adds only the rules that deny, which cannot grant anything. */
enum err acl_add_denials(struct acl *acl, const char *policy, struct acl_error *error) MUST_USE;
/* Decides whether a policy may be stored. `mounts` lists the served paths, such as "transit" and
 * "auth/ci". Each unsupported rule outside them appends a sentence to `warnings`. */
enum err acl_judge(const char *policy,
                   const json_t *mounts,
                   json_t *warnings,
                   struct acl_error *error) MUST_USE;
/* Returns the name of the capability 1 << bit, or NULL after the last one. */
const char *acl_capability_name(unsigned bit);
/* The capabilities of the most specific matching pattern. A list's path ends in a slash, which the
 * request and the pattern may omit. */
unsigned acl_capabilities(const struct acl *acl, const char *path, bool lists);
struct acl_decision {
    unsigned capabilities;
    const json_t *constraints; /* NULL if there are none */
    bool by_wildcard;          /* the constraints belong to a pattern with + or * */
};
struct acl_decision acl_decide(const struct acl *acl, const char *path, bool lists);
/* Matches text against a pattern in which `*` stands for any sequence of characters. */
bool glob_matches(const char *pattern, struct bytes text);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Policies in Vault's notation, as HCL or JSON: paths with capabilities. Pure functions. */
#ifndef RINGKEEP_GATEWAY_AUTH_ACL_H
#define RINGKEEP_GATEWAY_AUTH_ACL_H

#include "base/bytes.h"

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
    struct buf rules; /* per rule: a capability byte, a pattern and a NUL */
};

struct acl_error {
    const char *why; /* a static sentence */
    unsigned line;
};

/* Adds a policy's rules. After a failure, acl must be dropped. */
enum err acl_add(struct acl *acl, const char *policy, struct acl_error *error) MUST_USE;
/* Adds only the rules that deny, which cannot grant anything. */
enum err acl_add_denials(struct acl *acl, const char *policy, struct acl_error *error) MUST_USE;
/* Returns the name of the capability 1 << bit, or NULL after the last one. */
const char *acl_capability_name(unsigned bit);
/* The capabilities of the most specific matching pattern. A list's path ends in a slash, which the
 * request and the pattern may omit. */
unsigned acl_capabilities(const struct acl *acl, const char *path, bool lists);
/* Matches text against a pattern in which `*` stands for any sequence of characters. */
bool glob_matches(const char *pattern, struct bytes text);

#endif

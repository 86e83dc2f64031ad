/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the rule that decides a request. */
#include "gateway/auth/acl.h"

#include <stdio.h>
#include <string.h>

const char *acl_capability_name(unsigned bit)
{
    static const char *const names[] = { "create", "read",  "update", "delete",
                                         "list",   "patch", "sudo",   "deny" };
    if (!(bit < sizeof(names) / sizeof(names[0]))) {
        return NULL;
    }
    return names[bit];
}

static bool matches(const char *pattern, const char *path, bool lists)
{
    for (; *pattern != '\0' && *pattern != '*'; pattern++) {
        if (*pattern == '+') {
            path += strcspn(path, "/");
        } else if (*pattern != *path++) {
            return false;
        }
    }
    return *pattern == '*' || *path == '\0' || (lists && strcmp(path, "/") == 0);
}

/* Ranks a pattern as Vault does: a later first wildcard wins, then no final `*`, then fewer `+`,
 * then greater length. */
static uint64_t rank(const char *pattern)
{
    const size_t size = strlen(pattern), literal = strcspn(pattern, "+*");
    uint64_t segments = 0;
    for (const char *at = pattern; *at != '\0'; at++) {
        if (*at == '+') {
            segments++;
        }
    }
    return (uint64_t)(literal == size ? ACL_PATH : literal) << 48 |
           (uint64_t)(pattern[size - 1] != '*') << 32 | (ACL_PATH - segments) << 16 | size;
}

/* A template may stand for any text, and its rule may then override any other. */
static bool may_match_template(const struct acl *acl, const char *path, bool lists)
{
    for (size_t at = 0; at < acl->templates.size;) {
        const char *pattern = (const char *)acl->templates.data + at;
        if (matches(pattern, path, lists)) {
            return true;
        }
        at += strlen(pattern) + 1;
    }
    return false;
}

struct acl_decision acl_decide(const struct acl *acl, const char *path, bool lists)
{
    char directory[ACL_PATH];
    const char *best = NULL;
    unsigned set = 0;
    if (lists && path[0] != '\0' && path[strlen(path) - 1] != '/') {
        if (snprintf(directory, sizeof(directory), "%s/", path) >= (int)sizeof(directory)) {
            return (struct acl_decision){ 0 };
        }
        path = directory;
    }
    for (size_t at = 0; at < acl->rules.size;) {
        const unsigned granted = acl->rules.data[at];
        const char *pattern = (const char *)acl->rules.data + at + 1;
        at += strlen(pattern) + 2;
        if (!matches(pattern, path, lists) || (best != NULL && rank(pattern) < rank(best))) {
            continue;
        }
        int order = 1;
        if (best != NULL && !(rank(pattern) > rank(best))) {
            order = strcmp(pattern, best);
        }
        if (order >= 0) {
            set = order == 0 ? set | granted : granted;
            best = pattern;
        }
    }
    if ((set & ACL_DENY) != 0 || may_match_template(acl, path, lists)) {
        return (struct acl_decision){ .capabilities = ACL_DENY };
    }
    if (best == NULL || acl->constraints == NULL) {
        return (struct acl_decision){ .capabilities = set };
    }
    return (struct acl_decision){ set, json_object_get(acl->constraints, best),
                                  strpbrk(best, "+*") != NULL };
}

unsigned acl_capabilities(const struct acl *acl, const char *path, bool lists)
{
    return acl_decide(acl, path, lists).capabilities;
}

void acl_drop(struct acl *acl)
{
    buf_drop(&acl->rules);
    buf_drop(&acl->templates);
    json_decref(acl->constraints);
    acl->constraints = NULL;
}

bool glob_matches(const char *pattern, struct bytes text)
{
    const char *after_star = NULL;
    for (size_t at = 0, resume = 0; at < text.size;) {
        if (text.data[at] == 0) {
            return false;
        }
        if (*pattern == '*') {
            after_star = ++pattern;
            resume = at;
        } else if ((uint8_t)*pattern == text.data[at]) {
            pattern++;
            at++;
        } else if (after_star != NULL) {
            pattern = after_star;
            at = ++resume;
        } else {
            return false;
        }
    }
    return pattern[strspn(pattern, "*")] == '\0';
}

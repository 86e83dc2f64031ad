/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and evaluates policies. Anything but `capabilities` is refused, since it would be a
 * restriction that the gateway does not enforce. */
#include "gateway/auth/acl.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "gateway/limits.h"

#define PATH_TEXT 1024u
#define RULES_MAX ((size_t)LIMIT_GATEWAY_POLICIES * LIMIT_GATEWAY_SMALL_BODY)

static enum err add_capability(struct bytes name, uint8_t *set, const char **why)
{
    static const char *const names[] = { "create", "read",  "update", "delete",
                                         "list",   "patch", "sudo",   "deny" };
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (bytes_equal(name, bytes_of_text(names[i]))) {
            *set = (uint8_t)(*set | 1u << i);
            return ERR_OK;
        }
    }
    *why = "a capability must be create, read, update, delete, list, patch, sudo or deny";
    return ERR_MALFORMED;
}

static bool is_pattern(struct bytes p)
{
    for (size_t i = 0; i < p.size; i++) {
        const bool last = i + 1 == p.size;
        const bool alone = (i == 0 || p.data[i - 1] == '/') && (last || p.data[i + 1] == '/');
        if (p.data[i] <= ' ' || p.data[i] == '{' || (p.data[i] == '*' && !last) ||
            (p.data[i] == '+' && !alone)) {
            return false;
        }
    }
    return p.size > 0 && p.size < PATH_TEXT;
}

static enum err add_rule(struct acl *acl, struct bytes pattern, uint8_t set, const char **why)
{
    if (pattern.size > 0 && pattern.data[0] == '/') {
        pattern = bytes_of(pattern.data + 1, pattern.size - 1);
    }
    if (!is_pattern(pattern)) {
        *why = "a path may have + as a segment and * at its end, but no spaces or templates";
        return ERR_MALFORMED;
    }
    TRY(buf_append(&acl->rules, bytes_of(&set, 1), RULES_MAX));
    TRY(buf_append(&acl->rules, pattern, RULES_MAX));
    return buf_append(&acl->rules, bytes_of("", 1), RULES_MAX);
}

static enum err add_json_capabilities(const json_t *list, uint8_t *set, const char **why)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *name = json_array_get(list, i);
        TRY(add_capability(bytes_of(json_string_value(name), json_string_length(name)), set, why));
    }
    return ERR_OK;
}

static enum err add_json(struct acl *acl, const char *policy, const char **why)
{
    json_auto_t *document = json_loads(policy, JSON_REJECT_DUPLICATES, NULL);
    json_t *paths = json_object_get(document, "path");
    if (!json_is_object(paths) ||
        json_object_size(document) != (json_object_get(document, "name") == NULL ? 1u : 2u)) {
        return ERR_MALFORMED;
    }
    for (void *at = json_object_iter(paths); at != NULL; at = json_object_iter_next(paths, at)) {
        const json_t *rule = json_object_iter_value(at),
                     *list = json_object_get(rule, "capabilities");
        uint8_t set = 0;
        if (!json_is_array(list) || json_object_size(rule) != 1) {
            return ERR_MALFORMED;
        }
        TRY(add_json_capabilities(list, &set, why));
        TRY(add_rule(acl, bytes_of_text(json_object_iter_key(at)), set, why));
    }
    return ERR_OK;
}

/* Skips white space and comments. */
static const char *skip(const char *at)
{
    for (;;) {
        at += strspn(at, " \t\r\n");
        const char *end = strncmp(at, "/*", 2) == 0 ? strstr(at + 2, "*/") : NULL;
        if (end != NULL) {
            at = end + 2;
        } else if (at[0] == '#' || strncmp(at, "//", 2) == 0) {
            at += strcspn(at, "\r\n");
        } else {
            return at;
        }
    }
}

static bool take(const char **at, const char *word)
{
    *at = skip(*at);
    const bool found = strncmp(*at, word, strlen(word)) == 0;
    *at += found ? strlen(word) : 0;
    return found;
}

static bool take_string(const char **at, struct bytes *out)
{
    if (!take(at, "\"")) {
        return false;
    }
    *out = bytes_of(*at, strcspn(*at, "\"\\"));
    *at += out->size;
    return take(at, "\"");
}

static enum err add_block(struct acl *acl, const char **at, const char **why)
{
    struct bytes pattern, name;
    uint8_t set = 0;
    if (!take(at, "path") || !take_string(at, &pattern) || !take(at, "{") ||
        !take(at, "capabilities") || !take(at, "=") || !take(at, "[")) {
        return ERR_MALFORMED;
    }
    for (bool more = true; !take(at, "]"); more = take(at, ",")) {
        TRY(more && take_string(at, &name) ? add_capability(name, &set, why) : ERR_MALFORMED);
    }
    (void)take(at, ",");
    return take(at, "}") ? add_rule(acl, pattern, set, why) : ERR_MALFORMED;
}

enum err acl_add(struct acl *acl, const char *policy, const char **why)
{
    *why = "expected only rules of the form: path \"PATTERN\" { capabilities = [\"update\"] }";
    (void)take(&policy, "\xef\xbb\xbf");
    if (*skip(policy) == '{') {
        return add_json(acl, policy, why);
    }
    while (*skip(policy) != '\0') {
        TRY(add_block(acl, &policy, why));
    }
    return ERR_OK;
}

/* -- evaluation ------------------------------------------------------------------------- */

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
        segments += *at == '+' ? 1u : 0u;
    }
    return (uint64_t)(literal == size ? PATH_TEXT : literal) << 48 |
           (uint64_t)(pattern[size - 1] != '*') << 32 | (PATH_TEXT - segments) << 16 | size;
}

unsigned acl_capabilities(const struct acl *acl, const char *path, bool lists)
{
    char directory[PATH_TEXT];
    const char *best = NULL;
    unsigned set = 0;
    if (lists && path[0] != '\0' && path[strlen(path) - 1] != '/') {
        if (snprintf(directory, sizeof(directory), "%s/", path) >= (int)sizeof(directory)) {
            return 0;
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
        const int order = best == NULL || rank(pattern) > rank(best) ? 1 : strcmp(pattern, best);
        if (order >= 0) {
            set = order == 0 ? set | granted : granted;
            best = pattern;
        }
    }
    return (set & ACL_DENY) != 0 ? ACL_DENY : set;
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

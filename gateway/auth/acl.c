/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and evaluates policies. As in Vault, JSON is another spelling of HCL, so one parser reads
 * both. An unknown key is refused, since it may be a restriction that the gateway does not enforce.
 */
#include "gateway/auth/acl.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "gateway/limits.h"

#define BOM "\xef\xbb\xbf"
#define PATH_TEXT 1024u
#define RULES_MAX ((size_t)LIMIT_GATEWAY_POLICIES * LIMIT_GATEWAY_SMALL_BODY)
#define WRITES (ACL_CREATE | ACL_READ | ACL_UPDATE | ACL_DELETE | ACL_LIST)

struct parser {
    const char *at;
    const char *last; /* the start of the token that was examined last */
    const char *why;
    struct acl *acl;
    bool only_denials;
    char text[PATH_TEXT]; /* the last key or string; empty if it is too long */
    char pattern[PATH_TEXT];
    unsigned set;
    bool listed; /* the rule has had its `capabilities` */
};
typedef enum err (*parse_cb)(struct parser *p);

const char *acl_capability_name(unsigned bit)
{
    static const char *const names[] = { "create", "read",  "update", "delete",
                                         "list",   "patch", "sudo",   "deny" };
    if (!(bit < sizeof(names) / sizeof(names[0]))) {
        return NULL;
    }
    return names[bit];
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

/* Skips white space and comments. */
static const char *skip(const char *at)
{
    for (;;) {
        at += strspn(at, " \t\r\n");
        const char *end = NULL;
        if (strncmp(at, "/*", 2) == 0) {
            end = strstr(at + 2, "*/");
        }
        if (end != NULL) {
            at = end + 2;
        } else if (at[0] == '#' || strncmp(at, "//", 2) == 0) {
            at += strcspn(at, "\r\n");
        } else {
            return at;
        }
    }
}

static enum err require(struct parser *p, bool condition, const char *why)
{
    if (!condition) {
        p->why = why;
    }
    REQUIRE(condition, ERR_MALFORMED);
    return ERR_OK;
}

static char peek(struct parser *p)
{
    p->at = skip(p->at);
    if (*p->at != '\0') {
        p->last = p->at;
    }
    return *p->at;
}

static bool take(struct parser *p, char sign)
{
    const bool found = peek(p) == sign;
    if (found) {
        p->at++;
    }
    return found;
}

static bool take_assignment(struct parser *p)
{
    return take(p, '=') || take(p, ':');
}

static bool is(const struct parser *p, const char *text)
{
    return strcmp(p->text, text) == 0;
}

static void keep(struct parser *p, struct bytes text)
{
    if (!(text.size < sizeof(p->text))) {
        text.size = 0;
    }
    bytes_copy(p->text, text);
    p->text[text.size] = '\0';
}

static enum err read_value(struct parser *p)
{
    json_error_t end;
    (void)peek(p);
    json_auto_t *value = json_loads(p->at, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, &end);
    TRY(require(p, value != NULL, "expected a string between straight double quotes"));
    keep(p, bytes_of(json_string_value(value), json_string_length(value)));
    p->at += end.position;
    return ERR_OK;
}

static enum err read_key(struct parser *p)
{
    if (peek(p) == '"') {
        return read_value(p);
    }
    const size_t size =
        strspn(p->at, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");
    keep(p, bytes_of(p->at, size));
    p->at += size;
    return require(p, size > 0, "expected a name, or a string between straight double quotes");
}

static enum err read_object(struct parser *p, parse_cb member)
{
    TRY(require(p, take(p, '{'), "expected {"));
    while (!take(p, '}')) {
        TRY(require(p, peek(p) != '\0', "expected }"));
        TRY(member(p));
        (void)take(p, ',');
    }
    return ERR_OK;
}

static enum err read_list(struct parser *p, parse_cb element)
{
    TRY(require(p, take(p, '['), "expected ["));
    for (bool more = true; !take(p, ']'); more = take(p, ',')) {
        TRY(require(p, more, "expected a comma or ]"));
        TRY(element(p));
    }
    return ERR_OK;
}

static enum err read_capability(struct parser *p)
{
    TRY(read_value(p));
    for (unsigned bit = 0; acl_capability_name(bit) != NULL; bit++) {
        if (is(p, acl_capability_name(bit))) {
            p->set |= 1u << bit;
            return ERR_OK;
        }
    }
    /* No route needs OpenBao's `scan`. */
    return require(p, is(p, "scan"),
                   "a capability must be create, read, update, delete, list, patch, sudo or deny");
}

/* Reads the value of `policy`, Vault's older notation for a set of capabilities. */
static enum err read_level(struct parser *p)
{
    TRY(read_value(p));
    unsigned set = ACL_DENY;
    if (!is(p, "deny")) {
        if (is(p, "read")) {
            set = ACL_READ | ACL_LIST;
        } else if (is(p, "write")) {
            set = WRITES;
        } else if (is(p, "sudo")) {
            set = WRITES | ACL_SUDO;
        } else {
            set = 0;
        }
    }
    p->set |= set;
    return require(p, set != 0, "policy must be read, write, sudo or deny");
}

static enum err read_rule_member(struct parser *p)
{
    TRY(read_key(p));
    TRY(require(p, !is(p, "path"), "expected } before the next path"));
    TRY(require(p, is(p, "capabilities") || is(p, "policy") || is(p, "comment"),
                "a rule supports only capabilities, policy and comment"));
    TRY(require(p, take_assignment(p), "expected = (in JSON, a colon)"));
    if (!is(p, "capabilities")) {
        if (is(p, "policy")) {
            return read_level(p);
        }
        return read_value(p);
    }
    TRY(require(p, !p->listed, "the rule has capabilities twice"));
    p->listed = true;
    return read_list(p, read_capability);
}

static enum err read_rule(struct parser *p)
{
    p->set = 0;
    p->listed = false;
    TRY(read_object(p, read_rule_member));
    const uint8_t set = (uint8_t)p->set;
    if (p->only_denials && (set & ACL_DENY) == 0) {
        return ERR_OK;
    }
    TRY(buf_append(&p->acl->rules, bytes_of(&set, 1), RULES_MAX));
    return buf_append(&p->acl->rules, bytes_of(p->pattern, strlen(p->pattern) + 1), RULES_MAX);
}

static enum err read_path(struct parser *p)
{
    TRY(read_key(p));
    const char *pattern = p->text + (p->text[0] == '/' ? 1 : 0);
    TRY(require(p, is_pattern(bytes_of_text(pattern)),
                "a path may have + as a segment and * at its end, but no spaces or templates"));
    memcpy(p->pattern, pattern, strlen(pattern) + 1);
    (void)take_assignment(p);
    if (peek(p) == '[') {
        return read_list(p, read_rule);
    }
    return read_rule(p);
}

static enum err read_paths(struct parser *p)
{
    return read_object(p, read_path);
}

static enum err read_policy_member(struct parser *p)
{
    TRY(read_key(p));
    TRY(require(p, is(p, "path") || is(p, "name"),
                "expected a rule of the form: path \"PATTERN\" { capabilities = [\"update\"] }"));
    (void)take_assignment(p);
    if (is(p, "name")) {
        return read_value(p);
    }
    if (peek(p) == '[') {
        return read_list(p, read_paths);
    }
    if (peek(p) == '{') {
        return read_paths(p);
    }
    return read_path(p);
}

static enum err read_policy(struct parser *p)
{
    if (bytes_start_with(bytes_of_text(p->at), BOM)) {
        p->at += strlen(BOM);
    }
    if (peek(p) == '{') {
        TRY(read_object(p, read_policy_member));
        return require(p, peek(p) == '\0', "expected nothing after the final }");
    }
    while (peek(p) != '\0') {
        TRY(read_policy_member(p));
        (void)take(p, ',');
    }
    return ERR_OK;
}

static enum err add(struct acl *acl, const char *policy, bool only_denials, struct acl_error *error)
{
    struct parser p = { .at = skip(policy),
                        .last = policy,
                        .why = "there are too many rules",
                        .acl = acl,
                        .only_denials = only_denials };
    const enum err e = read_policy(&p);
    *error = (struct acl_error){ p.why, 1 };
    for (const char *at = policy; e != ERR_OK && at < p.last; at++) {
        if (at[0] == '\n' || (at[0] == '\r' && at[1] != '\n')) {
            error->line++;
        }
    }
    return e;
}

enum err acl_add(struct acl *acl, const char *policy, struct acl_error *error)
{
    return add(acl, policy, false, error);
}

enum err acl_add_denials(struct acl *acl, const char *policy, struct acl_error *error)
{
    return add(acl, policy, true, error);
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
        if (*at == '+') {
            segments++;
        }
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
        int order = 1;
        if (best != NULL && !(rank(pattern) > rank(best))) {
            order = strcmp(pattern, best);
        }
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

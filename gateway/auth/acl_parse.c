/* SPDX-License-Identifier: Apache-2.0 */
/* Parses policies. As in Vault, JSON is another spelling of HCL, so one parser reads both.
 *
 * An unknown key is refused, since it may be a restriction. A known restriction that the gateway
 * cannot evaluate denies the requests that it may cover, so a later mount cannot escape it. */
#include <stdio.h>
#include <string.h>

#include "gateway/api/json_values.h"
#include "gateway/auth/acl.h"
#include "gateway/auth/constraints.h"
#include "gateway/limits.h"

#define BOM "\xef\xbb\xbf"
#define RULES_MAX ((size_t)LIMIT_GATEWAY_POLICIES * LIMIT_GATEWAY_SMALL_BODY)
#define WRITES (ACL_CREATE | ACL_READ | ACL_UPDATE | ACL_DELETE | ACL_LIST)

struct parser {
    const char *at;
    const char *last; /* the start of the token that was examined last */
    const char *why;
    struct acl *acl;
    bool only_denials;
    char text[ACL_PATH]; /* the last key or string; empty if it is too long */
    char pattern[ACL_PATH];
    unsigned set;
    enum { PATTERN_PLAIN, PATTERN_TEMPLATE, PATTERN_VOID } form;
    json_t *constraints; /* of the current rule */
    json_t *container;   /* the list or object that is being read */
    unsigned depth;
    const json_t *mounts; /* for acl_judge, like `warnings` */
    json_t *warnings;
    bool listed; /* the rule has had its `capabilities` */
};
typedef enum err (*parse_cb)(struct parser *p);

/* Returns the size up to the first template, or character that no request's path can have. */
static size_t plain_size(const char *p)
{
    size_t i = 0;
    for (; (uint8_t)p[i] > ' ' && p[i] != '{'; i++) {
        const bool last = p[i + 1] == '\0';
        const bool alone = (i == 0 || p[i - 1] == '/') && (last || p[i + 1] == '/');
        if ((p[i] == '*' && !last) || (p[i] == '+' && !alone)) {
            break;
        }
    }
    return i;
}

/* Whether a pattern can match `mount` or a path below it. */
static bool reaches(const char *pattern, const char *mount)
{
    for (; *mount != '\0' && *pattern != '*'; pattern++) {
        if (*pattern == '+') {
            mount += strcspn(mount, "/");
        } else if (*pattern != *mount++) {
            return false;
        }
    }
    return *pattern == '\0' || *pattern == '*' || *pattern == '/';
}

static bool is_served(const char *pattern, const json_t *mounts)
{
    static const char *const always[] = { "auth/token",
                                          "auth/approle",
                                          "auth/cert",
                                          "auth/jwt",
                                          "auth/kubernetes",
                                          "sys/auth",
                                          "sys/mounts",
                                          "sys/policy",
                                          "sys/policies/acl",
                                          "sys/wrapping",
                                          "sys/capabilities",
                                          "sys/capabilities-self",
                                          "sys/capabilities-accessor" };
    bool served = false;
    for (size_t i = 0; i < sizeof(always) / sizeof(always[0]); i++) {
        served = served || reaches(pattern, always[i]);
    }
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        served = served || reaches(pattern, text_at(mounts, i));
    }
    return served;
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

/* Reads <<MARK, and the lines up to the one that has only MARK. */
static enum err read_heredoc(struct parser *p, json_t **out)
{
    const char *mark = p->at + strspn(p->at, "<-");
    const size_t size = strcspn(mark, "\r\n");
    const char *first = strchr(mark, '\n');
    for (const char *end = first; end != NULL && size > 0; end = strchr(end + 1, '\n')) {
        const char *word = end + 1 + strspn(end + 1, " \t");
        if (strcspn(word, "\r\n") == size && strncmp(word, mark, size) == 0) {
            *out = json_stringn(first + 1, (size_t)(end - first));
            p->at = word + size;
            break;
        }
    }
    return require(p, *out != NULL, "expected a line that ends the text after <<");
}

static enum err read_literal(struct parser *p, json_t **out)
{
    json_error_t end;
    if (peek(p) == '<' && p->at[1] == '<') {
        return read_heredoc(p, out);
    }
    *out = json_loads(p->at, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, &end);
    TRY(require(p, *out != NULL, "expected a string between straight double quotes"));
    p->at += end.position;
    return ERR_OK;
}

static enum err read_value(struct parser *p)
{
    json_auto_t *value = NULL;
    TRY(read_literal(p, &value));
    keep(p, bytes_of(json_string_value(value), json_string_length(value)));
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

static enum err read_tree(struct parser *p, json_t **out);

static enum err read_tree_element(struct parser *p)
{
    json_auto_t *value = NULL;
    TRY(read_tree(p, &value));
    REQUIRE(json_array_append(p->container, value) == 0, ERR_NOMEM);
    return ERR_OK;
}

/* Reads `NAME = VALUE` or `NAME "LABEL" { }`. Only control groups have labels. */
static enum err read_tree_member(struct parser *p)
{
    json_auto_t *value = NULL;
    TRY(read_key(p));
    if (!take_assignment(p) && peek(p) == '"') {
        TRY(read_key(p));
        TRY(require(p, peek(p) == '{', "expected = (in JSON, a colon)"));
    }
    json_auto_t *name = json_string(p->text);
    TRY(require(p, json_object_get(p->container, p->text) == NULL, "a name appears twice"));
    TRY(read_tree(p, &value));
    REQUIRE(json_object_set(p->container, json_string_value(name), value) == 0, ERR_NOMEM);
    return ERR_OK;
}

/* Reads any value. The caller releases *out even after a failure. */
static enum err read_tree(struct parser *p, json_t **out)
{
    if (peek(p) != '{' && peek(p) != '[') {
        return read_literal(p, out);
    }
    json_t *outer = p->container;
    TRY(require(p, ++p->depth < LIMIT_GATEWAY_JSON_DEPTH, "the value is nested too deeply"));
    if (peek(p) == '{') {
        p->container = *out = json_object();
        TRY(read_object(p, read_tree_member));
    } else {
        p->container = *out = json_array();
        TRY(read_list(p, read_tree_element));
    }
    p->container = outer;
    p->depth--;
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
    /* No route needs these. */
    return require(p, is(p, "scan") || is(p, "subscribe") || is(p, "recover"),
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

static enum err read_constraint(struct parser *p)
{
    json_auto_t *value = NULL;
    const struct constraint *kind = constraint_named(p->text);
    TRY(require(p, kind != NULL,
                "expected capabilities, or a constraint such as allowed_parameters"));
    (void)take_assignment(p);
    TRY(read_tree(p, &value));
    return constraint_add(p->constraints, kind, value, &p->why);
}

static enum err read_rule_member(struct parser *p)
{
    TRY(read_key(p));
    TRY(require(p, !is(p, "path"), "expected } before the next path"));
    if (!is(p, "capabilities") && !is(p, "policy") && !is(p, "comment")) {
        return read_constraint(p);
    }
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

/* For acl_judge: refuses an unsupported rule on a served path, and warns of any other. */
static enum err judge(struct parser *p, const char *why)
{
    if (p->warnings == NULL || why == NULL) {
        return ERR_OK;
    }
    TRY(require(p, !is_served(p->pattern, p->mounts), why));
    json_t *text = json_sprintf(
        "the rule at \"%s\" has no effect, since nothing is mounted there; %s", p->pattern, why);
    REQUIRE(json_array_append_new(p->warnings, text) == 0, ERR_NOMEM);
    return ERR_OK;
}

static enum err read_rule(struct parser *p)
{
    const struct bytes pattern = bytes_of(p->pattern, strlen(p->pattern) + 1);
    const char *start = p->last;
    p->set = 0;
    p->listed = false;
    REQUIRE(json_object_clear(p->constraints) == 0, ERR_NOMEM);
    TRY(read_object(p, read_rule_member));
    p->last = start;
    TRY(require(p, constraints_are_consistent(p->constraints),
                "max_wrapping_ttl is less than min_wrapping_ttl"));
    const uint8_t set = (uint8_t)p->set;
    if ((set & ACL_DENY) == 0) {
        TRY(judge(p, constraints_unsupported(p->constraints, true)));
    }
    if ((p->only_denials && (set & ACL_DENY) == 0) || p->form == PATTERN_VOID ||
        constraints_have_expired(p->constraints, p->acl->now_s)) {
        return ERR_OK;
    }
    if (p->form == PATTERN_TEMPLATE) {
        return buf_append(&p->acl->templates, pattern, RULES_MAX);
    }
    TRY(constraints_merge(&p->acl->constraints, p->pattern, p->constraints));
    TRY(buf_append(&p->acl->rules, bytes_of(&set, 1), RULES_MAX));
    return buf_append(&p->acl->rules, pattern, RULES_MAX);
}

/* Keeps a pattern's plain part, and puts `*` in place of the rest. */
static enum err read_pattern(struct parser *p)
{
    TRY(read_key(p));
    const char *pattern = p->text + (p->text[0] == '/' ? 1 : 0);
    const size_t size = plain_size(pattern);
    TRY(require(p, pattern[0] != '\0', "the path is empty or too long"));
    memcpy(p->pattern, pattern, size + 1);
    p->form = PATTERN_PLAIN;
    if (pattern[size] == '\0') {
        return ERR_OK;
    }
    memcpy(p->pattern + size, "*", sizeof("*"));
    if (strstr(pattern, "{{") != NULL) {
        p->form = PATTERN_TEMPLATE;
        return judge(
            p, "templates are not supported on the gateway's paths: write a policy for each role");
    }
    p->form = PATTERN_VOID; /* Vault takes such characters literally, so no name matches */
    return judge(p, "a path may have + as a segment and * at its end, but no spaces");
}

static enum err read_path(struct parser *p)
{
    TRY(read_pattern(p));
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

static enum err parse(struct parser *p, const char *policy, struct acl_error *error)
{
    p->at = skip(policy);
    p->last = policy;
    p->why = "there are too many rules";
    p->constraints = json_object();
    const enum err e = read_policy(p);
    json_decref(p->constraints);
    *error = (struct acl_error){ p->why, 1 };
    for (const char *at = policy; e != ERR_OK && at < p->last; at++) {
        if (at[0] == '\n' || (at[0] == '\r' && at[1] != '\n')) {
            error->line++;
        }
    }
    return e;
}

enum err acl_add(struct acl *acl, const char *policy, struct acl_error *error)
{
    return parse(&(struct parser){ .acl = acl }, policy, error);
}

enum err acl_add_denials(struct acl *acl, const char *policy, struct acl_error *error)
{
    return parse(&(struct parser){ .acl = acl, .only_denials = true }, policy, error);
}

enum err acl_judge(const char *policy,
                   const json_t *mounts,
                   json_t *warnings,
                   struct acl_error *error)
{
    __attribute__((cleanup(acl_drop))) struct acl acl = { 0 };
    struct parser p = { .acl = &acl, .mounts = mounts, .warnings = warnings };
    *error = (struct acl_error){ "it has no rule", 1 };
    REQUIRE(policy[strspn(policy, " \t\r\n")] != '\0', ERR_MALFORMED);
    TRY(parse(&p, policy, error));
    REQUIRE(warnings != NULL, ERR_NOMEM);
    if (p.pattern[0] == '\0') {
        REQUIRE(json_array_append_new(warnings, json_string("the policy has no rule")) == 0,
                ERR_NOMEM);
    }
    return ERR_OK;
}

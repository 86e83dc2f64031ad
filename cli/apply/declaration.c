/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a declaration. base/config.h handles the syntax, and the tables here the meaning. */
#include "cli/apply/declaration.h"

#include <errno.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/config.h"
#include "base/parse.h"
#include "base/text.h"
#include "cli/policy/text.h"
#include "proto/role.h"

#define ASSIGNMENTS_MAX 20000u
#define WAIT_MAX_S 86400u
#define BACKUP_HOURS_MAX 8760u /* both as in ringkeepd.conf */
#define BACKUP_KEEP_MAX 1024u
#define PROBLEM_SIZE 1024u
#define PATH_SIZE 4000 /* leaves room for a file name in a directory */

struct declaration_storage {
    struct declared_member members[LIMIT_MEMBERS];
    struct declared_keyring keyrings[LIMIT_KEYRINGS];
    struct declared_client clients[LIMIT_CLIENTS];
    struct declared_assignment assignments[ASSIGNMENTS_MAX];
    json_t *strings;
};

enum section { CLUSTER, BACKUP, MEMBER, KEYRING, CLIENT, SECTIONS };
static const struct {
    const char *word;
    size_t name_max, count_max;
} sections[SECTIONS] = { { "cluster", 0, 1 },
                         { "backup", 0, 1 },
                         { "member", LIMIT_NAME, LIMIT_MEMBERS },
                         { "keyring", LIMIT_LABEL, LIMIT_KEYRINGS },
                         { "client", LIMIT_NAME, LIMIT_CLIENTS } };

enum kind { AS_TEXT, AS_NUMBER, AS_SWITCH, AS_ROLE, AS_PATH, AS_FILE, AS_POLICY, AS_ASSIGNMENT };
#define OF_CLUSTER(field) offsetof(struct declaration, field)
#define OF(type, field) offsetof(struct declared_##type, field)
static const struct setting {
    enum section section;
    enum kind kind;
    const char *key;
    size_t offset;
    unsigned min, max; /* of a number, or of a text's length */
} settings[] = {
    { CLUSTER, AS_TEXT, "label", OF_CLUSTER(label), 1, LIMIT_LABEL },
    { CLUSTER, AS_NUMBER, "wait", OF_CLUSTER(wait_s), 1, WAIT_MAX_S },
    { CLUSTER, AS_FILE, "secrets", OF_CLUSTER(secrets), 0, 0 },
    { CLUSTER, AS_FILE, "so_pin_file", OF_CLUSTER(so_pin_file), 0, 0 },
    { CLUSTER, AS_FILE, "po_pin_file", OF_CLUSTER(po_pin_file), 0, 0 },
    { CLUSTER, AS_FILE, "co_pin_file", OF_CLUSTER(co_pin_file), 0, 0 },
    { CLUSTER, AS_FILE, "domain_pin_file", OF_CLUSTER(domain_pin_file), 0, 0 },
    { CLUSTER, AS_POLICY, "policy", OF_CLUSTER(policies.values), 0, 0 },
    { CLUSTER, AS_FILE, "policy_template", OF_CLUSTER(policies.template_file), 0, 0 },
    { CLUSTER, AS_NUMBER, "key_grace_days", OF_CLUSTER(key_grace_days), 0, LIMIT_GRACE_DAYS_MAX },
    { BACKUP, AS_NUMBER, "every_hours", OF_CLUSTER(backup_every_hours), 0, BACKUP_HOURS_MAX },
    { BACKUP, AS_NUMBER, "keep", OF_CLUSTER(backup_keep), 1, BACKUP_KEEP_MAX },
    { MEMBER, AS_PATH, "socket", OF(member, socket), 0, 0 },
    { MEMBER, AS_TEXT, "via", OF(member, via), 1, CLI_PATH },
    { MEMBER, AS_FILE, "so_pin_file", OF(member, so_pin_file), 0, 0 },
    { MEMBER, AS_SWITCH, "voting", OF(member, voting), 0, 0 },
    { KEYRING, AS_FILE, "pin_file", OF(keyring, pin_file), 0, 0 },
    { KEYRING, AS_FILE, "initial_pin_file", OF(keyring, initial_pin_file), 0, 0 },
    { KEYRING, AS_FILE, "cu_pin_file", OF(keyring, cu_pin_file), 0, 0 },
    { KEYRING, AS_FILE, "lco_pin_file", OF(keyring, lco_pin_file), 0, 0 },
    { KEYRING, AS_POLICY, "policy", OF(keyring, policies.values), 0, 0 },
    { KEYRING, AS_FILE, "policy_template", OF(keyring, policies.template_file), 0, 0 },
    { CLIENT, AS_PATH, "directory", OF(client, directory), 0, 0 },
    { CLIENT, AS_FILE, "public_key", OF(client, public_key), 0, 0 },
    { CLIENT, AS_ASSIGNMENT, "keyring", 0, 0, 0 },
    { CLIENT, AS_ROLE, "role", OF(client, role), 0, 0 },
    { CLIENT, AS_SWITCH, "replace_key", OF(client, replace_key), 0, 0 },
};
#define SETTINGS (sizeof(settings) / sizeof(settings[0]))

struct reader {
    struct cli *s;
    const char *path;
    struct declaration *d;
    enum section section;
    void *item;    /* what the current section describes; NULL before the first */
    json_t *lines; /* "section name" -> the line of its header */
    size_t count[SECTIONS];
    char problem[PROBLEM_SIZE];
};

__attribute__((format(printf, 2, 3))) static const char *problem(struct reader *r,
                                                                 const char *format,
                                                                 ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(r->problem, sizeof r->problem, format, arguments);
    va_end(arguments);
    return r->problem;
}

static const char *keep_text(struct reader *r, const char *text, const char **out)
{
    json_t *copy = json_string(text);
    if (json_array_append_new(r->d->storage->strings, copy) != 0) {
        return "the line is not UTF-8; save the file as UTF-8";
    }
    *out = json_string_value(copy);
    return NULL;
}

/* Returns the line of a section's header, or 0. If there is none yet, `line` becomes it. */
static unsigned header_line(struct reader *r, enum section section, const char *name, unsigned line)
{
    char key[PROBLEM_SIZE];
    (void)snprintf(key, sizeof key, "%s %s", sections[section].word, name);
    const unsigned known = (unsigned)json_integer_value(json_object_get(r->lines, key));
    if (known == 0) {
        (void)json_object_set_new(r->lines, key, json_integer(line));
    }
    return known;
}

/* -- sections -- */

static const char *add_item(struct reader *r, const char *name)
{
    struct declaration *d = r->d;
    if (r->section == MEMBER) {
        r->item = &d->members[d->member_count];
        return keep_text(r, name, &d->members[d->member_count++].name);
    }
    if (r->section == KEYRING) {
        r->item = &d->keyrings[d->keyring_count];
        return keep_text(r, name, &d->keyrings[d->keyring_count++].label);
    }
    if (r->section == CLIENT) {
        r->item = &d->clients[d->client_count];
        return keep_text(r, name, &d->clients[d->client_count++].name);
    }
    r->item = d;
    return NULL;
}

static const char *begin_section(struct reader *r, unsigned line, const char *header)
{
    char copy[PROBLEM_SIZE], *rest = copy;
    (void)snprintf(copy, sizeof copy, "%s", header);
    const char *word = strsep(&rest, " \t");
    const char *name = "";
    if (rest != NULL) {
        name = text_unquote(text_trim(rest));
    }
    for (r->section = CLUSTER; r->section < SECTIONS; r->section++) {
        if (strcasecmp(word, sections[r->section].word) == 0) {
            break;
        }
    }
    if (r->section == SECTIONS || (sections[r->section].name_max == 0) != (name[0] == '\0')) {
        return problem(r,
                       "unknown section '%s'; use [cluster], [member NAME], [keyring LABEL], "
                       "[client NAME] or [backup]",
                       header);
    }
    if (strlen(name) > sections[r->section].name_max || text_has_control(bytes_of_text(name))) {
        return problem(r, "the name of a %s must have at most %zu bytes and no tab", word,
                       sections[r->section].name_max);
    }
    const unsigned earlier = header_line(r, r->section, name, line);
    if (earlier != 0) {
        return problem(r, "line %u declares [%s] already; merge the two", earlier, header);
    }
    if (++r->count[r->section] > sections[r->section].count_max) {
        return problem(r, "a cluster has at most %zu %ss", sections[r->section].count_max, word);
    }
    return add_item(r, name);
}

/* -- settings -- */

static const char *add_policy(struct reader *r, const char *value, struct policy_changes *out)
{
    enum policy_scope scope = POLICY_OF_KEYRING;
    if (r->section == CLUSTER) {
        scope = POLICY_OF_HSM;
    }
    struct policy_change change;
    char why[LIMIT_NAME + 64];
    if (!policy_text_one(scope, value, &change)) {
        return problem(r, "'%s' is not NAME=NUMBER with a name from 'ringkeep policy list%s'",
                       value, scope == POLICY_OF_HSM ? "" : " KEYRING");
    }
    if (policy_check(scope, change.number, change.value, NULL) != ERR_OK) {
        const struct policy_verdict verdict = { .number = change.number, .to = change.value };
        policy_text_reason(scope, &verdict, why);
        return problem(r, "cannot set %s: %s", value, why);
    }
    if (policy_change_add(out, change.number, change.value) == ERR_OK) {
        return NULL;
    }
    return "this section sets the policy twice; remove one line";
}

static const char *add_assignment(struct reader *r, unsigned line, const char *keyring)
{
    struct declaration *d = r->d;
    if (d->assignment_count == ASSIGNMENTS_MAX) {
        return problem(r, "more than %u assignments; split the file", ASSIGNMENTS_MAX);
    }
    for (size_t i = d->assignment_count; i > 0 && d->assignments[i - 1].client == r->item; i--) {
        if (strcmp(d->assignments[i - 1].keyring, keyring) == 0) {
            return "this client has the keyring twice; remove one line";
        }
    }
    struct declared_assignment *x = &d->assignments[d->assignment_count++];
    *x = (struct declared_assignment){ .client = r->item, .line = line };
    return keep_text(r, keyring, &x->keyring);
}

/* The message omits the value, which may be a password that was written in place of its file. */
static const char *set_path(struct reader *r,
                            const struct setting *k,
                            const char *value,
                            const char **out)
{
    char path[CLI_PATH];
    struct stat st;
    const char *slash = strrchr(r->path, '/');
    int prefix = 0;
    if (value[0] != '/' && slash != NULL) {
        prefix = (int)(slash - r->path) + 1;
    }
    if (snprintf(path, sizeof path, "%.*s%s", prefix, r->path, value) >= PATH_SIZE) {
        return "the path is too long";
    }
    errno = 0;
    if (k->kind == AS_FILE &&
        (stat(path, &st) != 0 || access(path, R_OK) != 0 || !S_ISREG(st.st_mode))) {
        return problem(r,
                       "cannot read the file of %s: %s; create or mount it, or correct the path, "
                       "which is relative to this file",
                       k->key, errno != 0 ? strerror(errno) : "not a regular file");
    }
    return keep_text(r, path, out);
}

static const char *set_role(const char *value, const char **out)
{
    for (unsigned role = ROLE_KRCO; role <= ROLE_CU; role++) {
        if (strcasecmp(value, role_name(role)) == 0) {
            *out = role_name(role);
            return NULL;
        }
    }
    return "role must be cu, lco or krco";
}

static const char *set_value(struct reader *r,
                             const struct setting *k,
                             const char *value,
                             const char **out)
{
    uint64_t number = 0;
    if (*out != NULL) {
        return problem(r, "%s appears twice in this section; remove one line", k->key);
    }
    if (k->kind == AS_PATH || k->kind == AS_FILE) {
        return set_path(r, k, value, out);
    }
    if (k->kind == AS_ROLE) {
        return set_role(value, out);
    }
    if (k->kind == AS_SWITCH) {
        if (strcasecmp(value, "yes") == 0 || strcasecmp(value, "true") == 0) {
            *out = "yes";
        } else if (strcasecmp(value, "no") == 0 || strcasecmp(value, "false") == 0) {
            *out = "no";
        } else {
            *out = NULL;
        }
        if (*out != NULL) {
            return NULL;
        }
        return problem(r, "%s must be yes or no", k->key);
    }
    if (k->kind == AS_NUMBER && (!decimal_parse(value, k->max, &number) || number < k->min)) {
        return problem(r, "%s must be a number from %u to %u", k->key, k->min, k->max);
    }
    if (k->kind == AS_TEXT && strlen(value) > k->max) {
        return problem(r, "%s is longer than %u bytes", k->key, k->max);
    }
    return keep_text(r, value, out);
}

static const char *on_line(void *arg, unsigned line, const char *key, const char *value)
{
    struct reader *r = arg;
    char known[PROBLEM_SIZE] = "";
    if (key == NULL) {
        return begin_section(r, line, value);
    }
    if (r->item == NULL) {
        return "a setting must follow a section header, such as [cluster]";
    }
    for (const struct setting *k = settings; k < settings + SETTINGS; k++) {
        const size_t used = strlen(known);
        if (k->section != r->section) {
            continue;
        }
        void *field = (char *)r->item + k->offset;
        if (strcasecmp(k->key, key) == 0) {
            if (k->kind == AS_POLICY) {
                return add_policy(r, value, field);
            }
            if (k->kind == AS_ASSIGNMENT) {
                return add_assignment(r, line, value);
            }
            return set_value(r, k, value, field);
        }
        (void)snprintf(known + used, sizeof known - used, "%s%s", used > 0 ? ", " : "", k->key);
    }
    return problem(r, "unknown key '%s'; this section takes %s", key, known);
}

/* -- the file as a whole -- */

static enum err refuse(struct reader *r, enum section section, const char *name, const char *why)
{
    return cli_error(r->s, ERR_CONFIG, "%s:%u: %s", r->path, header_line(r, section, name, 0), why);
}

static enum err check_clients(struct reader *r)
{
    const struct declaration *d = r->d;
    for (const struct declared_client *c = d->clients; c < d->clients + d->client_count; c++) {
        if (c->directory == NULL && c->public_key == NULL) {
            return refuse(r, CLIENT, c->name, "a client needs a directory or a public_key");
        }
        if (c->directory == NULL && c->role != NULL) {
            return refuse(r, CLIENT, c->name, "a client with a role needs a directory");
        }
        for (const struct declared_client *o = d->clients; o < c && c->directory != NULL; o++) {
            if (o->directory != NULL && strcmp(o->directory, c->directory) == 0) {
                return refuse(r, CLIENT, c->name, "each client needs a directory of its own");
            }
        }
    }
    for (size_t i = 0; i < d->assignment_count; i++) {
        const struct declared_assignment *x = &d->assignments[i];
        if (header_line(r, KEYRING, x->keyring, 0) == 0) {
            return cli_error(r->s, ERR_CONFIG,
                             "%s:%u: there is no [keyring %s]; correct the label, or add that "
                             "section, which may be empty if the keyring exists",
                             r->path, x->line, x->keyring);
        }
    }
    return ERR_OK;
}

static enum err check_members(struct reader *r)
{
    const struct declaration *d = r->d;
    if (d->member_count == 0) {
        return cli_error(r->s, ERR_CONFIG, "%s declares no member; add [member NAME]", r->path);
    }
    for (const struct declared_member *m = d->members; m < d->members + d->member_count; m++) {
        if ((m->socket != NULL) == (m->via != NULL) && (m->via != NULL || d->member_count > 1)) {
            return refuse(r, MEMBER, m->name, "a member needs either socket or via");
        }
    }
    if (d->backup_every_hours == NULL && r->count[BACKUP] > 0) {
        return refuse(r, BACKUP, "", "[backup] needs every_hours");
    }
    return ERR_OK;
}

/* A `policy` line takes precedence over the template. */
static enum err merge_template(struct cli *s, enum policy_scope scope, struct declared_policies *p)
{
    struct policy_changes more = { .count = 0 };
    if (p->template_file != NULL) {
        TRY(policy_text_template(s, p->template_file, scope, &more));
    }
    for (unsigned i = 0; i < more.count; i++) {
        const enum err e = policy_change_add(&p->values, more.row[i].number, more.row[i].value);
        if (e != ERR_EXISTS) {
            TRY(e);
        }
    }
    return ERR_OK;
}

static enum err read_file(struct reader *r)
{
    char error[CLI_PATH];
    if (config_each(r->path, on_line, r, error, sizeof error) != ERR_OK) {
        return cli_error(r->s, ERR_CONFIG, "%s", error);
    }
    TRY(check_members(r));
    TRY(check_clients(r));
    for (size_t i = 0; i < r->d->keyring_count; i++) {
        TRY(merge_template(r->s, POLICY_OF_KEYRING, &r->d->keyrings[i].policies));
    }
    return merge_template(r->s, POLICY_OF_HSM, &r->d->policies);
}

enum err declaration_read(struct cli *s, const char *path, struct declaration *out)
{
    json_auto_t *lines = json_object();
    struct reader r = { .s = s, .path = path, .d = out, .lines = lines };
    out->storage = calloc(1, sizeof *out->storage);
    if (out->storage == NULL || lines == NULL) {
        return ERR_NOMEM;
    }
    out->storage->strings = json_array();
    out->members = out->storage->members;
    out->keyrings = out->storage->keyrings;
    out->clients = out->storage->clients;
    out->assignments = out->storage->assignments;
    REQUIRE(out->storage->strings != NULL, ERR_NOMEM);
    return read_file(&r);
}

void declaration_drop(struct declaration *d)
{
    if (d->storage != NULL) {
        json_decref(d->storage->strings);
    }
    free(d->storage);
    d->storage = NULL;
}

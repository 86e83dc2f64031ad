/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and prints policy settings and policy template files. */
#include "cli/policy/text.h"

#include <string.h>
#include <strings.h>

#include "base/ini.h"
#include "base/parse.h"
#include "base/shell_word.h"
#include "base/text.h"

#define TEMPLATE_MAX 65536u
#define WORD_MAX 64u
#define TEMPLATE_LINE 256u

const char *policy_text_json_name(const char *name)
{
    static const struct {
        const char *current, *former;
    } renamed[] = { { "shared_batches", "shared_lanes" }, { "luna_lockout", "model_lockout" } };
    for (size_t i = 0; i < sizeof(renamed) / sizeof(renamed[0]); i++) {
        if (strcmp(renamed[i].current, name) == 0) {
            return renamed[i].former;
        }
    }
    return name;
}

void policy_text_reason(enum policy_scope scope,
                        const struct policy_verdict *v,
                        char out[LIMIT_NAME + 64])
{
    const struct policy_row *row = policy_find(scope, v->number);
    if (row == NULL) {
        (void)snprintf(out, LIMIT_NAME + 64, "no such policy");
    } else if (!row->supported) {
        (void)snprintf(out, LIMIT_NAME + 64, "not supported here, always %u", row->initial);
    } else if (v->to < row->min || v->to > row->max) {
        (void)snprintf(out, LIMIT_NAME + 64, "the allowed range is %u..%u", row->min, row->max);
    } else if (v->error == ERR_EXISTS) {
        (void)snprintf(
            out, LIMIT_NAME + 64,
            "that needs an empty keyring, without deleted keys; create a keyring with this policy");
    } else if (v->error == ERR_MASKING_STATE) {
        (void)snprintf(out, LIMIT_NAME + 64,
                       "the keyring's blobs would be lost; create a keyring with this policy");
    } else if (v->error == ERR_WRONG_STATE) {
        (void)snprintf(out, LIMIT_NAME + 64,
                       "first remove this member from its cluster; if it has no other, restore a "
                       "backup on a new member with this policy");
    } else if (v->number == POLICY_PIN_MIN || v->number == POLICY_PIN_MAX) {
        (void)snprintf(out, LIMIT_NAME + 64, "the minimum length would exceed the maximum");
    } else {
        (void)snprintf(out, LIMIT_NAME + 64, "more permissive than the HSM policy");
    }
}

static bool parse_number(const char *text, uint32_t *out)
{
    const uint64_t value = decimal_or(text, UINT32_MAX, UINT64_MAX);
    if (value > UINT32_MAX) {
        return false;
    }
    *out = (uint32_t)value;
    return true;
}

/* Parses a policy's number, or its name within `scope`. */
static bool parse_policy(enum policy_scope scope, const char *text, uint32_t *number)
{
    size_t count = 0;
    char name[LIMIT_NAME];
    const struct policy_row *rows = policy_rows(&count);
    if (parse_number(text, number)) {
        return *number < POLICY_NUMBERS;
    }
    for (size_t i = 0; i < count; i++) {
        policy_name(&rows[i], name);
        if (rows[i].scope == scope &&
            (strcasecmp(name, text) == 0 || strcasecmp(policy_text_json_name(name), text) == 0)) {
            *number = rows[i].number;
            return true;
        }
    }
    return false;
}

/* Parses a number, or on or off for a policy that is a switch: "on" must not set a limit to 1. */
static bool parse_value(enum policy_scope scope, uint32_t number, const char *text, uint32_t *out)
{
    const struct policy_row *row = policy_find(scope, number);
    bool on = false;
    if (row == NULL || row->max > 1 || !switch_parse(text, &on)) {
        return parse_number(text, out);
    }
    *out = on ? 1 : 0;
    return true;
}

bool policy_text_one(enum policy_scope scope, const char *text, struct policy_change *out)
{
    char line[TEMPLATE_LINE], *name = NULL, *value = NULL;
    uint32_t number = 0;
    const bool valid = snprintf(line, sizeof(line), "%s", text) < (int)sizeof(line) &&
                       setting_split(line, &name, &value) && parse_policy(scope, name, &number) &&
                       parse_value(scope, number, value, &out->value);
    out->number = (uint8_t)number;
    return valid;
}

/* Reads the next comma-separated item. False at the end or if it is too long. */
static bool next_chunk(const char **at, char out[WORD_MAX])
{
    const size_t size = strcspn(*at, ",");
    if (**at == '\0' || size >= WORD_MAX) {
        return false;
    }
    memcpy(out, *at, size);
    out[size] = '\0';
    *at += size + ((*at)[size] == ',' ? 1 : 0);
    return true;
}

/* -- options ---------------------------------------------------------------------------- */

static enum err add_chunk(struct cli *s,
                          enum policy_scope scope,
                          char *chunk,
                          const char **values,
                          struct policy_changes *out)
{
    char value[WORD_MAX];
    char *equals = strchr(chunk, '=');
    const char *given = value;
    uint32_t number = 0, to = 0;
    if (equals != NULL) {
        *equals = '\0';
        given = equals + 1;
    } else if (!next_chunk(values, value)) {
        return cli_error(s, ERR_USAGE, "policy %s: no value; write --policy %s=1", chunk,
                         SHELL_WORD(chunk, "NAME"));
    }
    if (!parse_policy(scope, chunk, &number)) {
        return cli_error(s, ERR_USAGE, "'%s' is not a policy: see 'ringkeep policy list'", chunk);
    }
    if (!parse_value(scope, number, given, &to)) {
        return cli_error(s, ERR_USAGE,
                         "policy %s: '%s' is not a number; only switches take on or off", chunk,
                         given);
    }
    const enum err e = policy_change_add(out, number, to);
    REQUIRE(e == ERR_OK, cli_error(s, ERR_USAGE, "policy %s is given twice: remove one", chunk));
    return e;
}

/* Adds the comma-separated settings of one --policy option. */
static enum err add_list(struct cli *s,
                         enum policy_scope scope,
                         const char *at,
                         const char **values,
                         struct policy_changes *out)
{
    char chunk[WORD_MAX];
    while (next_chunk(&at, chunk)) {
        TRY(add_chunk(s, scope, chunk, values, out));
    }
    REQUIRE(*at == '\0',
            cli_error(s, ERR_USAGE, "--policy: '%.80s' is too long: write number=value", at));
    return ERR_OK;
}

enum err policy_text_options(struct cli *s, enum policy_scope scope, struct policy_changes *out)
{
    const char *values = s->options.value == NULL ? "" : s->options.value;
    out->count = 0;
    for (size_t i = 0; i < s->options.policy_count; i++) {
        TRY(add_list(s, scope, s->options.policy[i], &values, out));
    }
    if (out->count == 0) {
        return cli_error(s, ERR_USAGE,
                         "no policy given: use --policy 33=10, or --policy 33,37 --value 10,0");
    }
    REQUIRE(*values == '\0',
            cli_error(s, ERR_USAGE, "--value has more values than --policy has numbers"));
    return ERR_OK;
}

/* -- templates --------------------------------------------------------------------------- */

/* Exports up to 1.0.0 begin with this line. Their key_grace_days=0 was a default, and is skipped.
 */
#define FIRST_FORMAT "# Ringkeep policy template: init or keyring create --policy-template"

struct template_reader {
    bool first_format;
    struct cli *s;
    const char *path;
    enum policy_scope scope, section;
    bool in_section;
    struct ini ini;
    char text[TEMPLATE_LINE]; /* the current line, for messages */
    unsigned faults;
    unsigned settings, own_settings; /* settings read in all sections, and in that of `scope` */
    struct policy_changes *out;
};

static void fault(struct template_reader *t, const char *why)
{
    t->faults++;
    (void)cli_error(t->s, ERR_POLICY, "%s:%u: %s: %s", t->path, t->ini.line, t->text, why);
}

static void take_header(struct template_reader *t)
{
    const bool hsm = strcasecmp(t->ini.name, "hsm") == 0;
    t->in_section = hsm || strcasecmp(t->ini.name, "keyring") == 0;
    t->section = hsm ? POLICY_OF_HSM : POLICY_OF_KEYRING;
    if (!t->in_section) {
        fault(t, "a template has only the sections [hsm] and [keyring]");
    }
}

/* Parses a "policy = value" line into *v. Returns NULL, or the reason why the line is invalid. */
static const char *parse_setting(const struct template_reader *t, struct policy_verdict *v)
{
    uint32_t number = 0;
    if (t->ini.kind != INI_SETTING) {
        return "write number = value";
    }
    const char *given = text_unquote(t->ini.value);
    if (!parse_policy(t->section, t->ini.name, &number)) {
        return "no such policy in this section";
    }
    v->number = (uint8_t)number;
    if (parse_value(t->section, number, given, &v->to)) {
        return NULL;
    }
    return "the value is not a number; only switches take on or off";
}

static void take_setting(struct template_reader *t)
{
    char reason[LIMIT_NAME + 64];
    struct policy_verdict v = { 0 };
    const char *why = parse_setting(t, &v);
    if (why != NULL) {
        fault(t, why);
        return;
    }
    const struct policy_row *row = policy_find(t->section, v.number);
    /* Accept an unsupported policy at its fixed value, because an export lists every policy. */
    if (row != NULL && !row->supported && v.to == row->initial) {
        return;
    }
    if (t->first_format && t->section == POLICY_OF_KEYRING && v.number == POLICY_KEY_GRACE_DAYS &&
        v.to == 0) {
        return;
    }
    if (policy_check(t->section, v.number, v.to, NULL) != ERR_OK) {
        policy_text_reason(t->section, &v, reason);
        fault(t, reason);
    } else if (t->section == t->scope && policy_change_add(t->out, v.number, v.to) != ERR_OK) {
        fault(t, "appears twice: remove one");
    }
}

static void cut_comment(void *arg, char *line)
{
    struct template_reader *t = arg;
    t->first_format = t->first_format || strcmp(line, FIRST_FORMAT) == 0;
    line[strcspn(line, "#")] = '\0';
    (void)snprintf(t->text, sizeof(t->text), "%s", text_cut_semicolon(line));
}

static void take_line(struct template_reader *t)
{
    if (t->ini.kind == INI_SECTION || t->ini.kind == INI_UNCLOSED_SECTION) {
        take_header(t);
    } else if (!t->in_section) {
        fault(t, "appears before [hsm] or [keyring]");
    } else {
        t->settings++;
        if (t->section == t->scope) {
            t->own_settings++;
        }
        take_setting(t);
    }
}

enum err policy_text_template(struct cli *s,
                              const char *path,
                              enum policy_scope scope,
                              struct policy_changes *out)
{
    BUF_SCOPED file = { 0 };
    struct template_reader t = { .s = s, .path = path, .scope = scope, .out = out };
    out->count = 0;
    TRY(cli_file_text(s, path, TEMPLATE_MAX, &file));
    t.ini = (struct ini){ .rest = (char *)file.data, .cut_comment = cut_comment, .arg = &t };
    while (ini_next(&t.ini)) {
        take_line(&t);
    }
    const char *section = scope == POLICY_OF_HSM ? "[hsm]" : "[keyring]";
    if (t.faults == 0 && t.settings == 0) {
        return cli_error(s, ERR_POLICY,
                         "%s: the template sets no policy: add settings under %s, or omit the "
                         "option to get the defaults",
                         path, section);
    }
    if (t.faults == 0 && t.own_settings == 0) {
        cli_note(s, "%s has no settings under %s: the defaults apply", path, section);
    }
    REQUIRE(t.faults == 0,
            cli_error(s, ERR_POLICY, "%s: %u lines are invalid; nothing was done", path, t.faults));
    return ERR_OK;
}

static enum err export_row(const struct policy_row *row,
                           const struct policy_set *set,
                           struct buf *out)
{
    char line[2 * LIMIT_NAME], name[LIMIT_NAME];
    policy_name(row, name);
    (void)snprintf(line, sizeof(line), "%u = %u  # %s%s\n", row->number, set->value[row->number],
                   name, row->supported ? "" : ", not supported here");
    return buf_append(out, bytes_of_text(line), TEMPLATE_MAX);
}

static enum err export_section(enum policy_scope scope,
                               const char *head,
                               const struct policy_set *set,
                               struct buf *out)
{
    size_t count = 0;
    const struct policy_row *rows = policy_rows(&count);
    TRY(buf_append(out, bytes_of_text(head), TEMPLATE_MAX));
    for (size_t i = 0; i < count; i++) {
        if (rows[i].scope == scope) {
            TRY(export_row(&rows[i], set, out));
        }
    }
    return ERR_OK;
}

enum err policy_text_export(const struct policy_set *hsm,
                            const struct policy_set *keyring,
                            struct buf *out)
{
    TRY(buf_append(
        out,
        bytes_of_text("# Ringkeep policy template 2: init or keyring create --policy-template\n"),
        TEMPLATE_MAX));
    TRY(export_section(POLICY_OF_HSM, "[hsm]\n", hsm, out));
    if (keyring == NULL) {
        return ERR_OK;
    }
    return export_section(POLICY_OF_KEYRING, "[keyring]\n", keyring, out);
}

/* Adds the partition limits of --profile. Policies that are given explicitly take precedence. */
static enum err add_profile(struct cli *s, enum policy_scope scope, struct policy_changes *out)
{
    static const struct {
        const char *name;
        uint32_t partitions, mib;
    } profiles[] = { { "standard", 5, 4 },
                     { "enterprise", 20, 32 },
                     { "maximum", 100, 64 },
                     { "unlimited", 0, 0 } };
    for (size_t i = 0; scope == POLICY_OF_HSM && i < sizeof profiles / sizeof profiles[0]; i++) {
        if (strcmp(s->options.profile, profiles[i].name) != 0) {
            continue;
        }
        enum err e = policy_change_add(out, POLICY_HSM_PARTITIONS, profiles[i].partitions);
        if (e != ERR_EXISTS) {
            TRY(e);
        }
        e = policy_change_add(out, POLICY_HSM_PARTITION_STORAGE, profiles[i].mib);
        if (e == ERR_EXISTS) {
            return ERR_OK;
        }
        return e;
    }
    return cli_error(s, ERR_USAGE,
                     "--profile must be standard, enterprise, maximum or unlimited, and applies to "
                     "a core, not a keyring");
}

enum err policy_text_given(struct cli *s, enum policy_scope scope, struct policy_changes *out)
{
    struct policy_changes template = { .count = 0 };
    out->count = 0;
    if (s->options.policy_count > 0) {
        TRY(policy_text_options(s, scope, out));
    }
    if (s->options.policy_template != NULL) {
        TRY(policy_text_template(s, s->options.policy_template, scope, &template));
    }
    for (unsigned i = 0; i < template.count; i++) {
        const enum err e = policy_change_add(out, template.row[i].number, template.row[i].value);
        if (e != ERR_EXISTS) {
            TRY(e);
        }
    }
    if (s->options.profile == NULL) {
        return ERR_OK;
    }
    return add_profile(s, scope, out);
}

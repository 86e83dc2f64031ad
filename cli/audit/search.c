/* SPDX-License-Identifier: Apache-2.0 */
/* `audit search`: prints the audit records that match all search terms. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/minimum.h"
#include "base/parse.h"
#include "base/shell_word.h"
#include "cli/internal.h"
#include "cli/format.h"
#include "cli/audit/heads.h"
#include "cli/audit/names.h"
#include "cli/audit/signatures.h"
#include "cli/audit/source.h"
#include "cli/audit/uses.h"
#include "client/base/limits.h"
#include "proto/audit/statement.h"

#define HEX_DIGITS "0123456789abcdefABCDEF"
#define ID_DIGITS 32u /* length of an id; a shorter hex string, such as "ca", may be a name */
#define LAST_MAX 100000u
#define RECORD_BYTES 1024u /* enough for most records, with their share of the seals */
#define WIDER 8u           /* how much more is read if the end of a log has too few results */

enum term_kind {
    TERM_WORD,
    TERM_TEXT,
    TERM_NUMBER,
    TERM_NAME,
    TERM_KEY,
    TERM_MEMBER,
    TERM_LAST,
    TERM_AFTER, /* from here on, they select a period */
    TERM_BEFORE,
    TERM_DAY
};
static const struct {
    const char *name;
    enum term_kind kind;
} fields[] = {
    { "after", TERM_AFTER },      { "before", TERM_BEFORE },  { "member", TERM_MEMBER },
    { "keyring", TERM_NAME },     { "client", TERM_NAME },    { "account", TERM_TEXT },
    { "role", TERM_TEXT },        { "class", TERM_TEXT },     { "what", TERM_TEXT },
    { "result", TERM_TEXT },      { "from", TERM_TEXT },      { "object", TERM_TEXT },
    { "op", TERM_TEXT },          { "mechanism", TERM_TEXT }, { "note", TERM_TEXT },
    { "time", TERM_TEXT },        { "n", TERM_NUMBER },       { "times", TERM_NUMBER },
    { "key", TERM_KEY },          { "digest", TERM_TEXT },    { "signature", TERM_TEXT },
    { "public_key", TERM_TEXT },  { "day", TERM_DAY },        { "caller", TERM_TEXT },
    { "caller_role", TERM_TEXT }, { "accessor", TERM_TEXT },  { "request_id", TERM_TEXT },
    { "operation", TERM_TEXT },   { "last", TERM_LAST },
};
#define FIELDS (sizeof fields / sizeof fields[0])

struct term {
    enum term_kind kind;
    const char *field, *value;
    char time[24];
    uint64_t count;
    struct audit_name name;
    json_t *ids;      /* of a key's objects; owned */
    bool may_be_name; /* a key that looks like an id */
};

/* A matching record that waits for its seal, because only the seal identifies the member. */
struct unsealed {
    uint64_t n;
    uint8_t leaf[AUDIT_HASH];
    struct buf line;
};

struct result {
    struct buf line;
    const char *member;
};

struct searching {
    struct cli *s;
    struct audit_source *from;
    struct term term[CLI_ARGUMENTS];
    size_t terms;
    struct audit_known_heads *heads;
    const struct audit_known_head *member; /* selected by the term member=, or NULL */
    bool by_seal; /* results from files wait for the seal that names their member */
    struct unsealed waiting[LIMIT_AUDIT_UNSEALED];
    size_t waiting_count;
    uint8_t plain[AUDIT_PLAIN];   /* the record that was decrypted last */
    uint64_t unread, damaged;     /* encrypted records without a key, and those that it fails on */
    char missing[AUDIT_KEY_TEXT]; /* the id of the last key that was needed but not given */
    uint64_t last, results;       /* of the term last=, or 0, and in the current input */
    struct result *latest;        /* a ring of `last` results */
    bool printed;
    bool of_callers;   /* a term matches only what gateways have stated */
    uint64_t left_out; /* statements that the searched period lacks */
    struct audit_coverage coverage;
};

/* -- terms ------------------------------------------------------------------------------------ */

static bool consists_of(const char *text, const char *letters)
{
    return text[strspn(text, letters)] == '\0';
}

static enum err refuse_field(struct cli *s, const char *text)
{
    char known[512];
    size_t used = 0;
    for (size_t i = 0; i < FIELDS; i++) {
        used += (size_t)snprintf(known + used, sizeof known - used, " %s", fields[i].name);
    }
    return cli_error(s, ERR_USAGE, "audit search: records have no field '%.*s'; the fields are%s",
                     (int)strcspn(text, "="), text, known);
}

#define DAY_TEXT 10u /* 2026-12-01 */

static bool read_day(const char *text, char out[24])
{
    const bool yesterday = strcmp(text, "yesterday") == 0;
    if (yesterday || strcmp(text, "today") == 0) {
        audit_time_text(clock_wall_s(clock_system()) - (yesterday ? DAY_S : 0), out);
        return true;
    }
    return strlen(text) == DAY_TEXT && audit_time_read(text, out) == ERR_OK;
}

/* Parses a term: FIELD=VALUE, or a word that may occur anywhere in the line. */
static enum err read_term(struct cli *s, const char *text, struct term *t)
{
    const size_t size = strcspn(text, "=");
    *t = (struct term){ .kind = TERM_WORD, .value = text };
    if (text[size] == '\0') {
        return ERR_OK;
    }
    for (size_t i = 0; i < FIELDS; i++) {
        if (strlen(fields[i].name) == size && strncasecmp(fields[i].name, text, size) == 0) {
            t->kind = fields[i].kind;
            t->field = t->name.field = fields[i].name;
            t->value = t->name.name = text + size + 1;
        }
    }
    if (t->field == NULL) {
        return refuse_field(s, text);
    }
    const bool is_hex = consists_of(t->value, HEX_DIGITS);
    if (t->kind == TERM_KEY && is_hex && (t->value[0] == '\0' || strlen(t->value) == ID_DIGITS)) {
        t->kind = TERM_TEXT;
        t->field = "object";
        t->may_be_name = true;
    } else if (strcmp(t->field, "object") == 0 && !is_hex) {
        t->kind = TERM_KEY;
    }
    if ((t->kind == TERM_AFTER || t->kind == TERM_BEFORE) &&
        audit_time_read(t->value, t->time) != ERR_OK) {
        return cli_error(s, ERR_USAGE,
                         "audit search: cannot read the date in '%s': write it as "
                         "2026-12-01, 2026-12-01T10:15 (UTC) or 2026-12-01T10:15:00+01:00",
                         text);
    }
    if (t->kind == TERM_DAY && !read_day(t->value, t->time)) {
        return cli_error(s, ERR_USAGE,
                         "audit search: cannot read the day in '%s': write it as 2026-12-01, today "
                         "or yesterday (UTC)",
                         text);
    }
    if (t->kind == TERM_LAST && (!decimal_parse(t->value, LAST_MAX, &t->count) || t->count == 0)) {
        return cli_error(s, ERR_USAGE, "audit search: last= takes a number from 1 to %u", LAST_MAX);
    }
    if (t->kind == TERM_NUMBER && !consists_of(t->value, "0123456789")) {
        return cli_error(s, ERR_USAGE, "audit search: '%s' needs a whole number", text);
    }
    return ERR_OK;
}

/* Returns true if the record matches the term. An empty value matches every record that has the
 * field. */
static bool matches(const struct term *t, const json_t *record, struct bytes line)
{
    if (t->kind == TERM_WORD) {
        return memmem(line.data, line.size, t->value, strlen(t->value)) != NULL;
    }
    if (t->kind == TERM_DAY) { /* a statement may reach the log after midnight */
        const char *field = json_object_get(record, "at") != NULL ? "at" : "time";
        return strncmp(format_field(record, field), t->time, DAY_TEXT) == 0;
    }
    if (t->may_be_name && t->value[0] != '\0' && format_is(record, "key_name", t->value)) {
        return true;
    }
    const bool is_time = t->kind == TERM_AFTER || t->kind == TERM_BEFORE;
    const json_t *value = json_object_get(record, is_time ? "time" : t->field);
    const char *text = "";
    if (json_is_string(value)) {
        text = json_string_value(value);
    }
    if (is_time) {
        return (strcmp(text, t->time) >= 0) == (t->kind == TERM_AFTER);
    }
    if (t->kind == TERM_NUMBER) {
        return json_is_integer(value) &&
               (t->value[0] == '\0' || json_integer_value(value) == strtoll(t->value, NULL, 10));
    }
    if (t->kind == TERM_NAME) {
        return audit_name_matches(&t->name, record);
    }
    if (t->kind == TERM_KEY) {
        return audit_uses_is_of_key(record, t->value, t->ids);
    }
    return t->kind == TERM_MEMBER || t->kind == TERM_LAST ||
           (text[0] != '\0' && strcasestr(text, t->value) != NULL);
}

/* -- records ---------------------------------------------------------------------------------- */

static json_t *parse_record(struct bytes line)
{
    if (audit_record_number(line) == 0) {
        return NULL;
    }
    return json_loadb((const char *)line.data, line.size, JSON_ALLOW_NUL, NULL);
}

/* Whether an encrypted record could match, as far as its number and time tell. */
static bool may_match(const struct searching *x, struct bytes line)
{
    json_auto_t *record = parse_record(line);
    for (size_t i = 0; record != NULL && i < x->terms; i++) {
        const struct term *t = &x->term[i];
        const bool in_clear = t->kind == TERM_AFTER || t->kind == TERM_BEFORE ||
                              (t->kind == TERM_NUMBER && strcmp(t->field, "n") == 0);
        if ((in_clear && !matches(t, record, line)) ||
            (t->kind == TERM_DAY && strncmp(format_field(record, "time"), t->time, DAY_TEXT) < 0)) {
            return false;
        }
    }
    return true;
}

/* Parses a record, after replacing an encrypted *line by its plaintext. Returns NULL for other
 * lines, and counts the records that the search needs but cannot decrypt. */
static json_t *read_record(struct searching *x, struct bytes *line)
{
    char id[AUDIT_KEY_TEXT];
    enum err e = ERR_OK;
    if (audit_is_encrypted(*line, id)) {
        e = audit_keys_decrypt(&x->from->keys, id, line, x->plain);
    }
    if (e == ERR_OK) {
        return parse_record(*line);
    }
    if (e != ERR_WRONG_KEY) {
        x->damaged++;
    } else if (may_match(x, *line)) {
        x->unread++;
        memcpy(x->missing, id, sizeof id);
    }
    return NULL;
}

/* Fails if records were skipped, so that an incomplete result is not taken for a complete one.
 * `also` ends the message, because JSON shows only the last error. */
static enum err report_unread(const struct searching *x, const char *also)
{
    if (x->damaged > 0) {
        return cli_error(
            x->s, ERR_DATA_INVALID,
            "%llu of the encrypted records were modified or truncated: run ringkeep audit verify%s",
            (unsigned long long)x->damaged, also);
    }
    REQUIRE(x->unread == 0,
            cli_error(x->s, ERR_WRONG_KEY,
                      "%llu of the records are encrypted and were not searched: give the "
                      "Auditor's key %s to ringkeep audit search with --decrypt-key%s",
                      (unsigned long long)x->unread, x->missing, also));
    return ERR_OK;
}

/* -- names ------------------------------------------------------------------------------------ */

static enum err learn(struct searching *x, const json_t *record)
{
    for (size_t i = 0; record != NULL && i < x->terms; i++) {
        struct term *t = &x->term[i];
        if (t->kind == TERM_NAME && audit_name_learn(&t->name, record) != ERR_OK) {
            return cli_error(x->s, ERR_TOO_LARGE,
                             "audit search: the name '%s' was given too "
                             "often: search by id",
                             t->value);
        }
    }
    return ERR_OK;
}

static enum err learn_line(void *arg, struct bytes line, bool relayed)
{
    json_t *record = read_record(arg, &line);
    const enum err e = learn(arg, record);
    (void)relayed;
    json_decref(record);
    return e;
}

static enum err learn_input(void *arg)
{
    struct searching *x = arg;
    return audit_source_each(x->from, learn_line, x);
}

static enum err learn_members(void *arg)
{
    struct searching *x = arg;
    return audit_source_members(x->from, learn_input, x);
}

/* Makes an extra pass over the input before the search, to resolve names that the member does not
 * know. */
static enum err learn_from_log(struct searching *x)
{
    struct stat st;
    struct cli *s = x->s;
    const char *in = x->from->in;
    if (in != NULL && (strcmp(in, "-") == 0 ||
                       (stat(in, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode)))) {
        return ERR_OK; /* a pipe can be read only once */
    }
    if (in != NULL || (!s->options.all_members && x->member == NULL)) {
        return learn_input(x);
    }
    struct failure unused; /* the search itself names members that do not answer */
    const enum err e = cli_attempt(s, learn_members, x, &unused);
    if (x->from->unread) {
        return ERR_OK;
    }
    return e;
}

static enum err resolve_names(struct searching *x)
{
    bool unknown = false;
    for (size_t i = 0; i < x->terms; i++) {
        struct term *t = &x->term[i];
        if (t->kind == TERM_NAME && consists_of(t->value, HEX_DIGITS) &&
            (t->value[0] == '\0' || strlen(t->value) >= ID_DIGITS)) {
            t->kind = TERM_TEXT;
        } else if (t->kind == TERM_NAME) {
            unknown = audit_name_ask(x->s, &t->name) != ERR_OK || t->name.ids == 0 || unknown;
        }
    }
    if (unknown) {
        TRY(learn_from_log(x));
    }
    for (size_t i = 0; i < x->terms; i++) {
        struct term *t = &x->term[i];
        if (t->kind != TERM_NAME || t->name.ids > 0) {
            continue;
        }
        const bool is_hex = consists_of(t->value, HEX_DIGITS);
        /* the name may be in those records */
        if (!is_hex) {
            TRY(report_unread(x, ""));
        }
        if (!is_hex) {
            return cli_error(x->s, ERR_NOTFOUND,
                             "audit search: neither a member nor this log "
                             "knows a %s named '%s': check ringkeep %s list, or give its id",
                             t->field, t->value, t->field);
        }
        t->kind = TERM_TEXT; /* treat it as part of an id */
    }
    return ERR_OK;
}

static const struct term *term_of(const struct searching *x, const char *field)
{
    for (size_t i = 0; i < x->terms; i++) {
        if (x->term[i].field != NULL && strcmp(x->term[i].field, field) == 0) {
            return &x->term[i];
        }
    }
    return NULL;
}

static enum err resolve_keys(struct searching *x)
{
    const struct term *keyring = term_of(x, "keyring");
    const char *label = keyring == NULL ? NULL : keyring->value;
    for (struct term *t = x->term; t < x->term + x->terms; t++) {
        if (t->kind == TERM_KEY && !x->of_callers) { /* statements have the key's name */
            TRY(audit_uses_find_key(x->s, label, t->value, &t->ids));
        }
    }
    return ERR_OK;
}

static enum err resolve_member(struct searching *x)
{
    bool needs_heads = x->s->options.all_members && x->from->in != NULL;
    for (size_t i = 0; i < x->terms; i++) {
        needs_heads = needs_heads || x->term[i].kind == TERM_MEMBER;
    }
    x->by_seal = needs_heads && x->from->in != NULL;
    if (needs_heads) {
        TRY(audit_heads_read(x->s, false, &x->heads));
    }
    for (size_t i = 0; i < x->terms; i++) {
        if (x->term[i].kind != TERM_MEMBER) {
            continue;
        }
        if (x->member != NULL) {
            return cli_error(x->s, ERR_USAGE,
                             "audit search: a record has one member: give member= "
                             "once, or use --all-members");
        }
        x->member = audit_heads_named(x->heads, x->term[i].value);
        if (x->member == NULL || (x->member->removed && x->from->in == NULL)) {
            return cli_error(x->s, ERR_NOTFOUND,
                             "audit search: '%s' is not a member: see ringkeep "
                             "audit heads; search a removed member's files with --in",
                             x->term[i].value);
        }
    }
    return ERR_OK;
}

/* -- results ---------------------------------------------------------------------------------- */

/* Prints a record. With --all-members it appends the field "member", which is null if unknown. */
static void print(struct searching *x, struct bytes line, const char *member)
{
    FILE *out = x->s->out;
    x->printed = true;
    if (!x->s->options.all_members) {
        (void)fprintf(out, "%.*s\n", (int)line.size, (const char *)line.data);
        return;
    }
    json_t *name;
    if (member == NULL) {
        name = json_null();
    } else {
        name = json_string(member);
    }
    (void)fprintf(out, "%.*s,\"member\":", (int)line.size - 1, (const char *)line.data);
    (void)json_dumpf(name != NULL ? name : json_null(), out, JSON_ENCODE_ANY);
    (void)fputs("}\n", out);
    json_decref(name);
}

static enum err add_result(struct searching *x, struct bytes line, const char *member)
{
    if (x->last == 0) {
        print(x, line, member);
        return ERR_OK;
    }
    struct result *r = &x->latest[x->results++ % x->last];
    r->member = member;
    buf_clear(&r->line);
    return buf_append(&r->line, line, line.size);
}

/* Prints or discards the waiting results that this seal covers. If `seal` is NULL, prints all of
 * them. */
static enum err release(struct searching *x, const struct audit_seal *seal)
{
    enum err e = ERR_OK;
    const struct audit_known_head *h = NULL;
    if (seal != NULL) {
        h = audit_heads_of_core(x->heads, seal->core);
    }
    const uint64_t first = seal == NULL ? 0 : seal->count - seal->hash_count + 1;
    bool taken[LIMIT_AUDIT_BATCH] = { false }; /* two logs can hold the same line */
    size_t kept = 0;
    for (size_t i = 0; i < x->waiting_count; i++) {
        struct unsealed *u = &x->waiting[i];
        const uint64_t at = u->n - first;
        if (seal != NULL && (at >= seal->hash_count || taken[at] ||
                             memcmp(seal->short_hash[at], u->leaf, AUDIT_SHORT) != 0)) {
            x->waiting[kept++] = *u;
            continue;
        }
        taken[seal == NULL ? 0 : at] = true;
        /* A record without a seal may be the wanted member's, so it is not hidden. */
        if (e == ERR_OK && (x->member == NULL || seal == NULL ||
                            memcmp(seal->core, x->member->core, ID_SIZE) == 0)) {
            e = add_result(x, buf_bytes(&u->line), h == NULL ? NULL : h->member);
        }
        buf_drop(&u->line);
    }
    x->waiting_count = kept;
    return e;
}

/* `stored` is the line before decryption, which is what its seal covers. */
static enum err found(struct searching *x, struct bytes line, struct bytes stored)
{
    if (!x->by_seal) {
        return add_result(x, line, x->from->member);
    }
    if (x->waiting_count == LIMIT_AUDIT_UNSEALED) {
        TRY(release(x, NULL));
    }
    struct unsealed *u = &x->waiting[x->waiting_count];
    *u = (struct unsealed){ .n = audit_record_number(line) };
    audit_leaf(stored, u->leaf);
    TRY(buf_append(&u->line, line, line.size));
    x->waiting_count++;
    return ERR_OK;
}

static void count_left_out(struct searching *x, const json_t *record, struct bytes line)
{
    if (strstr(format_field(record, "what"), AUDIT_CALLERS_LEFT_OUT) == NULL) {
        return;
    }
    for (const struct term *t = x->term; t < x->term + x->terms; t++) {
        if (t->kind >= TERM_AFTER && !matches(t, record, line)) {
            return;
        }
    }
    const json_int_t times = json_integer_value(json_object_get(record, "times"));
    x->left_out += times > 1 ? (uint64_t)times : 1;
}

static enum err search_line(void *arg, struct bytes line, bool relayed)
{
    struct searching *x = arg;
    struct audit_seal seal;
    (void)relayed;
    if (x->waiting_count > 0 && audit_seal_read(line, &seal) == ERR_OK && !seal.mark) {
        TRY(release(x, &seal));
    }
    const struct bytes stored = line;
    json_t *record = read_record(x, &line);
    const enum err e = learn(x, record);
    bool all = record != NULL && e == ERR_OK;
    for (size_t i = 0; i < x->terms; i++) {
        all = all && matches(&x->term[i], record, line);
    }
    if (record != NULL) {
        audit_coverage_add(&x->coverage, record);
        count_left_out(x, record, line);
    }
    json_decref(record);
    if (!all) {
        return e;
    }
    return found(x, line, stored);
}

/* What a name stands for is learned from the whole log. */
static bool needs_whole_log(const struct searching *x)
{
    for (const struct term *t = x->term; t < x->term + x->terms; t++) {
        if (t->kind == TERM_NAME) {
            return true;
        }
    }
    return false;
}

/* For last=, this tries the end of a member's log, then more of it, and then all. */
static enum err search_enough(struct searching *x)
{
    const uint64_t tail = needs_whole_log(x) ? 0 : x->last * RECORD_BYTES;
    const uint64_t unread = x->unread, damaged = x->damaged, left_out = x->left_out;
    const struct audit_coverage coverage = x->coverage;
    for (x->from->tail = tail;; x->from->tail = x->from->tail == tail ? WIDER * tail : 0) {
        x->results = 0;
        TRY(audit_source_each(x->from, search_line, x));
        if (!x->from->partial || x->results >= x->last) {
            return ERR_OK;
        }
        x->unread = unread;
        x->damaged = damaged;
        x->left_out = left_out;
        x->coverage = coverage;
    }
}

static enum err search_input(void *arg)
{
    struct searching *x = arg;
    const enum err e = search_enough(x), released = release(x, NULL);
    for (uint64_t i = x->results - minimum(x->results, x->last); i < x->results; i++) {
        print(x, buf_bytes(&x->latest[i % x->last].line), x->latest[i % x->last].member);
    }
    return e != ERR_OK ? e : released;
}

static bool could_match_uses(const struct searching *x)
{
    const struct term *class = term_of(x, "class");
    return term_of(x, "account") == NULL && term_of(x, "n") == NULL && term_of(x, "note") == NULL &&
           term_of(x, "digest") == NULL &&
           (class == NULL || strcasestr("usage first", class->value) != NULL);
}

static bool has_unknown_key(const struct searching *x)
{
    for (const struct term *t = x->term; t < x->term + x->terms; t++) {
        if (t->ids != NULL && json_object_size(t->ids) == 0) {
            return true;
        }
    }
    return false;
}

static void report_missing_callers(const struct searching *x)
{
    if (x->left_out > 0) {
        cli_warning(x->s,
                    "%llu statements about callers were left out in this period: see the "
                    "gateways' access logs",
                    (unsigned long long)x->left_out);
    } else if (!x->printed) {
        cli_remark(x->s, "no caller matches; their uses are recorded under the audit class first, "
                         "and not by gateways of 1.0.0");
    }
}

/* Keeps a result without uses from being taken as proof that a key is unused. */
static enum err report_missing_uses(const struct searching *x)
{
    const struct term *after = term_of(x, "after");
    if (x->of_callers) {
        report_missing_callers(x);
        return ERR_OK;
    }
    if (!x->printed && term_of(x, "digest") != NULL) {
        (void)fputs(CLI_REMARK "no record matches; add --check to search all members' logs, and to "
                               "learn whether records are missing\n",
                    x->s->err);
    }
    const bool explains = !x->printed && could_match_uses(x) && !has_unknown_key(x);
    if (explains) {
        audit_coverage_explain(x->s, &x->coverage, after == NULL ? "" : after->time);
    }
    for (const struct term *t = x->term; t < x->term + x->terms; t++) {
        if (t->kind == TERM_KEY) {
            TRY(audit_uses_require_key(x->s, t->value, t->ids));
        } else if (t->kind == TERM_WORD && explains) {
            cli_remark(x->s, "if '%s' is the name of a key, search with keyring=NAME key=%s",
                       t->value, SHELL_WORD(t->value, "LABEL"));
        }
    }
    return ERR_OK;
}

/* -- signatures ------------------------------------------------------------------------------- */

static bool names_keys(const struct term *t)
{
    return t->field != NULL &&
           (t->kind == TERM_KEY || strcmp(t->field, "keyring") == 0 ||
            strcmp(t->field, "object") == 0 || strcmp(t->field, "public_key") == 0);
}

static bool selects_key(const void *arg, const json_t *record)
{
    const struct searching *x = arg;
    for (const struct term *t = x->term; t < x->term + x->terms; t++) {
        if (names_keys(t) && !matches(t, record, bytes_of_text(""))) {
            return false;
        }
    }
    return true;
}

/* Any other term would hide signatures from an answer that claims to cover them all. */
static enum err search_signatures(struct searching *x)
{
    struct cli *s = x->s;
    struct audit_question q = { x->from, "", "", NULL, selects_key, x };
    for (const struct term *t = x->term; t < x->term + x->terms; t++) {
        if (t->kind == TERM_AFTER) {
            q.after = t->time;
        } else if (t->kind == TERM_BEFORE) {
            q.before = t->time;
        } else if (t == term_of(x, "digest")) {
            q.digest = t->value;
        } else if (!names_keys(t)) {
            return cli_error(
                s, ERR_USAGE,
                "audit search: '%s' cannot narrow a search for signatures: use keyring=, "
                "key=, public_key=, after= or before=, and repeat the option for each file",
                s->argument[t - x->term]);
        }
    }
    REQUIRE(
        (q.digest != NULL) + (s->options.signed_file_count > 0) + (s->options.known_count > 0) == 1,
        cli_error(s, ERR_USAGE, "audit search: give one of --signed, --known and digest=HEX"));
    s->options.all_members = true;
    TRY(resolve_names(x));
    TRY(resolve_keys(x));
    for (const struct term *t = x->term; t < x->term + x->terms; t++) {
        if (t->kind == TERM_KEY) {
            TRY(audit_uses_require_key(s, t->value, t->ids));
        }
    }
    return audit_signatures_answer(&q);
}

static enum err search(struct searching *x)
{
    struct cli *s = x->s;
    for (; x->terms < s->argument_count; x->terms++) {
        TRY(read_term(s, s->argument[x->terms], &x->term[x->terms]));
    }
    TRY(audit_keys_load(s, &x->from->keys));
    if (s->options.signed_file_count > 0 || s->options.known_count > 0 ||
        (s->options.check && term_of(x, "digest") != NULL)) {
        return search_signatures(x);
    }
    REQUIRE(
        !s->options.check,
        cli_error(s, ERR_USAGE, "--check has nothing to check; name a signature with digest=HEX"));
    x->of_callers = term_of(x, "caller") != NULL || term_of(x, "caller_role") != NULL ||
                    term_of(x, "accessor") != NULL || term_of(x, "request_id") != NULL;
    if (x->of_callers && x->from->in == NULL && term_of(x, "member") == NULL) {
        s->options.all_members = true; /* a gateway tells any one of them */
    }
    const struct term *last = term_of(x, "last");
    if (last != NULL) {
        x->latest = calloc(last->count, sizeof *x->latest);
        REQUIRE(x->latest != NULL, ERR_NOMEM);
        x->last = last->count;
    }
    TRY(resolve_member(x));
    TRY(resolve_names(x));
    TRY(resolve_keys(x));
    x->unread = x->damaged = 0; /* resolving names may have read the input once already */
    x->from->member = x->member == NULL ? NULL : x->member->member;
    enum err e;
    if (x->from->in == NULL && x->member == NULL && s->options.all_members) {
        e = audit_source_members(x->from, search_input, x);
    } else {
        e = search_input(x);
    }
    const char *also = e == ERR_OK ? "" : "; also, not every member answered";
    if (e == ERR_OK || e == ERR_UNREACHABLE) {
        TRY(report_unread(x, also));
        TRY(report_missing_uses(x));
    }
    return e;
}

enum err cli_audit_search(struct cli *s)
{
    AUDIT_SOURCE_SCOPED from = { .s = s, .in = s->options.in };
    struct searching *x = calloc(1, sizeof *x);
    if (x == NULL) {
        return ERR_NOMEM;
    }
    x->s = s;
    x->from = &from;
    const enum err e = search(x);
    for (size_t i = 0; i < x->terms; i++) {
        json_decref(x->term[i].ids);
    }
    for (size_t i = 0; i < x->last; i++) {
        buf_drop(&x->latest[i].line);
    }
    free(x->latest);
    audit_heads_drop(&x->heads);
    free(x);
    return e;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads rsyslog's configuration, with its included files, in the order in which rsyslog does. */
#include <ctype.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "host/rsyslog/rsyslog.h"

#define MAX_FILES 256u
#define MAX_DEPTH 4u    /* of includes */
#define MAX_LINES 4096u /* of each file */
#define BLANKS " \t\r\n"

struct config_file {
    bool is_own, in_comment, in_include;
    bool reads, stream, names_peer, loads_statistics, has_own_statistics, has_own_names;
    unsigned servers;
    struct rsyslog_server server;
    char statistics[PATH_MAX];
};

struct reader {
    const char *audit_directory;
    char drop_ins[PATH_MAX]; /* the path of rsyslog.d, with a final slash */
    bool has_drop_ins, has_certificate;
    unsigned files, depth;
    enum rsyslog_load position; /* of the current line */
    struct rsyslog_config *out;
};

/* -- a line -- */

/* A block comment begins only between words, because file patterns have the same characters. */
static void blank_comments(char *line, bool *in_comment)
{
    char quote = '\0';
    for (char *c = line; *c != '\0'; c++) {
        if (*in_comment) {
            *in_comment = strncmp(c, "*/", 2) != 0;
            memset(c, ' ', *in_comment ? 1 : 2);
        } else if (quote != '\0') {
            if (*c == '\\' && c[1] != '\0') {
                c++;
            } else if (*c == quote) {
                quote = '\0';
            }
        } else if (*c == '"' || *c == '\'') {
            quote = *c;
        } else if (*c == '#') {
            *c = '\0';
            return;
        } else if (strncmp(c, "/*", 2) == 0 && (c == line || strchr(BLANKS "()", c[-1]) != NULL)) {
            *in_comment = true;
            memset(c, ' ', 2);
        }
    }
}

static bool copy_value(const char *value, const char *ends, char *out, size_t capacity)
{
    const size_t size = strcspn(value, ends);
    return size < capacity && snprintf(out, capacity, "%.*s", (int)size, value) >= 0;
}

/* Returns what follows the word and its blanks, if that begins with `next`. */
static const char *after_word(const char *line, const char *word, char next)
{
    for (const char *at = strcasestr(line, word); at != NULL; at = strcasestr(at + 1, word)) {
        const char *rest = at + strlen(word);
        rest += strspn(rest, BLANKS);
        if ((at == line || !isalnum((unsigned char)at[-1])) && *rest == next) {
            return rest + 1 + strspn(rest + 1, BLANKS);
        }
    }
    return NULL;
}

/* Copies the value of NAME="VALUE", if the line has that parameter and the value fits. */
static bool get_parameter(const char *line, const char *name, char *out, size_t capacity)
{
    const char *value = after_word(line, name, '=');
    return value != NULL && (*value == '"' || *value == '\'') &&
           copy_value(value + 1, (const char[]){ *value, '\0' }, out, capacity);
}

/* The same for the older syntax, $NAME VALUE. */
static bool get_directive(const char *line, const char *name, char *out, size_t capacity)
{
    line += strspn(line, BLANKS);
    if (strncasecmp(line, name, strlen(name)) != 0) {
        return false;
    }
    const size_t blanks = strspn(line + strlen(name), BLANKS);
    return blanks > 0 && copy_value(line + strlen(name) + blanks, BLANKS, out, capacity);
}

static bool has_value(const char *line, const char *name, const char *wanted)
{
    char value[LIMIT_NAME];
    return get_parameter(line, name, value, sizeof value) && strcasecmp(value, wanted) == 0;
}

/* Whether the line has file="DIRECTORY/PATTERN". */
static bool reads_directory(const char *line, const char *directory)
{
    char path[PATH_MAX];
    struct stat one, other;
    char *pattern = get_parameter(line, "file", path, sizeof path) ? strrchr(path, '/') : NULL;
    if (pattern == NULL) {
        return false;
    }
    *pattern = '\0';
    return stat(path, &one) == 0 && stat(directory, &other) == 0 && one.st_dev == other.st_dev &&
           one.st_ino == other.st_ino;
}

/* A module may be named with a directory, and with ".so". */
static bool loads(const char *line, const char *module)
{
    char path[PATH_MAX];
    if (!get_parameter(line, "load", path, sizeof path) &&
        !get_directive(line, "$ModLoad", path, sizeof path)) {
        return false;
    }
    char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    name[strcspn(name, ".")] = '\0';
    return strcmp(name, module) == 0;
}

static void read_account(const char *line, struct rsyslog_account *a)
{
    (void)get_directive(line, "$PrivDropToUser", a->user, sizeof a->user);
    (void)get_directive(line, "$PrivDropToUserID", a->user, sizeof a->user);
    (void)get_parameter(line, "privdrop.user.name", a->user, sizeof a->user);
    (void)get_parameter(line, "privdrop.user.id", a->user, sizeof a->user);
    (void)get_directive(line, "$PrivDropToGroup", a->group, sizeof a->group);
    (void)get_directive(line, "$PrivDropToGroupID", a->group, sizeof a->group);
    (void)get_parameter(line, "privdrop.group.name", a->group, sizeof a->group);
    (void)get_parameter(line, "privdrop.group.id", a->group, sizeof a->group);
}

static void read_line(struct reader *r, const char *line, struct config_file *f)
{
    struct rsyslog_server *s = &f->server;
    f->reads |= reads_directory(line, r->audit_directory);
    f->stream |= has_value(line, "protocol", "tcp") || has_value(line, "type", "omrelp");
    f->names_peer |= has_value(line, "streamDriverAuthMode", "x509/name");
    f->loads_statistics |= loads(line, "impstats");
    f->has_own_names |= has_value(line, "name", "ringkeep-audit");
    r->has_certificate |= strcasestr(line, "CertFile") != NULL;
    if (loads(line, "imfile")) {
        r->out->has_imfile = true;
        if (!f->is_own && r->out->other_imfile == RSYSLOG_NOT_LOADED) {
            r->out->other_imfile = r->position;
        }
    }
    read_account(line, &r->out->account);
    if (get_parameter(line, "target", s->host, sizeof s->host)) {
        f->servers++;
    }
    (void)get_parameter(line, "port", s->port, sizeof s->port);
    (void)get_parameter(line, "streamDriverPermittedPeers", s->name, sizeof s->name);
    (void)get_parameter(line, "streamDriver.CAFile", s->ca, sizeof s->ca);
    if (has_value(line, "name", RSYSLOG_STATISTICS)) {
        f->has_own_statistics = true;
        (void)get_parameter(line, "file", f->statistics, sizeof f->statistics);
    }
}

static bool get_include(const char *line, struct config_file *f, char out[PATH_MAX])
{
    const char *arguments = f->in_include ? line : after_word(line, "include", '(');
    if (arguments == NULL) {
        return get_directive(line, "$IncludeConfig", out, PATH_MAX);
    }
    f->in_include = strchr(arguments, ')') == NULL;
    return get_parameter(arguments, "file", out, PATH_MAX);
}

/* -- the files -- */

static enum rsyslog_trial trial_of(const struct config_file *f)
{
    const struct rsyslog_server *s = &f->server;
    if (f->servers != 1 || !f->stream || s->port[0] == '\0') {
        return RSYSLOG_TRY_NOTHING;
    }
    const bool one_name = f->names_peer && s->name[0] != '\0' && strpbrk(s->name, "*,") == NULL;
    return one_name && s->ca[0] != '\0' ? RSYSLOG_TRY_TLS : RSYSLOG_TRY_TCP;
}

static void take_file(const struct config_file *f, struct rsyslog_config *out)
{
    out->other_statistics |= f->loads_statistics && !f->has_own_statistics;
    if (f->reads && f->servers > 0 && out->statistics[0] == '\0') {
        out->forwards = true;
        out->server = f->server;
        out->server.trial = trial_of(f);
        memcpy(out->statistics, f->statistics, sizeof out->statistics);
    }
}

static bool is_own_name(const char *name)
{
    return strcmp(name, RSYSLOG_OWN_FILE) == 0 || strcmp(name, RSYSLOG_LAST_FILE) == 0;
}

static void read_matches(struct reader *r, const char *pattern);

/* NOLINTNEXTLINE(misc-no-recursion): MAX_DEPTH limits the depth. */
static void read_file(struct reader *r, const char *path, bool is_own)
{
    char line[PATH_MAX], included[PATH_MAX];
    struct config_file f = { .is_own = is_own };
    struct stat st;
    FILE *file = stat(path, &st) == 0 && S_ISREG(st.st_mode) ? fopen(path, "re") : NULL;
    if (file == NULL) {
        return;
    }
    r->files++;
    r->depth++;
    for (unsigned n = 0; n < MAX_LINES && fgets(line, sizeof line, file) != NULL; n++) {
        blank_comments(line, &f.in_comment);
        if (!get_include(line, &f, included)) {
            read_line(r, line, &f);
        } else if (r->depth <= MAX_DEPTH) {
            read_matches(r, included);
        }
    }
    r->depth--;
    (void)fclose(file);
    take_file(&f, r->out);
    const size_t prefix = strlen(r->drop_ins);
    if (f.has_own_names &&
        (strncmp(path, r->drop_ins, prefix) != 0 || !is_own_name(path + prefix))) {
        (void)snprintf(r->out->other_copy, sizeof r->out->other_copy, "%s", path);
    }
}

static enum rsyslog_load position_of(const char *name)
{
    if (strcmp(name, RSYSLOG_OWN_FILE) < 0) {
        return RSYSLOG_LOADED_EARLY;
    }
    return strcmp(name, RSYSLOG_LAST_FILE) < 0 ? RSYSLOG_LOADED_LATE : RSYSLOG_LOADED_LAST;
}

/* A pattern that ends with a slash stands for all files of that directory. */
/* NOLINTNEXTLINE(misc-no-recursion): MAX_DEPTH limits the depth. */
static void read_matches(struct reader *r, const char *pattern)
{
    char full[PATH_MAX + 1];
    glob_t files = { 0 };
    const char *slash = strrchr(pattern, '/');
    const size_t prefix = strlen(r->drop_ins);
    (void)snprintf(full, sizeof full, "%s%s", pattern,
                   slash != NULL && slash[1] == '\0' ? "*" : "");
    const bool drop_ins = strncmp(full, r->drop_ins, prefix) == 0 && full[prefix] == '*' &&
                          slash == pattern + prefix - 1 && !r->has_drop_ins;
    r->has_drop_ins |= drop_ins;
    (void)glob(full, 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc && r->files < MAX_FILES; i++) {
        const char *name = drop_ins ? files.gl_pathv[i] + prefix : "";
        if (drop_ins) {
            r->position = position_of(name);
        }
        read_file(r, files.gl_pathv[i], is_own_name(name));
    }
    globfree(&files);
    if (drop_ins) {
        r->position = RSYSLOG_LOADED_LAST;
    }
}

void rsyslog_read_config(const char *etc, const char *audit_directory, struct rsyslog_config *out)
{
    char path[PATH_MAX];
    struct reader r = { .audit_directory = audit_directory,
                        .position = RSYSLOG_LOADED_EARLY,
                        .out = out };
    struct stat unit;
    memset(out, 0, sizeof *out);
    (void)snprintf(path, sizeof path, "%s/systemd/system/multi-user.target.wants/rsyslog.service",
                   etc);
    out->enabled = stat(path, &unit) == 0 && S_ISREG(unit.st_mode); /* not a dangling link */
    (void)snprintf(r.drop_ins, sizeof r.drop_ins, "%s/rsyslog.d/", etc);
    (void)snprintf(path, sizeof path, "%s/rsyslog.conf", etc);
    read_file(&r, path, false);
    if (!r.has_drop_ins) { /* the daemon may be unable to read rsyslog.conf */
        (void)snprintf(path, sizeof path, "%s/rsyslog.d/*.conf", etc);
        read_matches(&r, path);
    }
    /* The server may demand rsyslog's client certificate, whose key only root can read. */
    if (r.has_certificate && out->server.trial == RSYSLOG_TRY_TLS) {
        out->server.trial = RSYSLOG_TRY_TCP;
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the given options against those that the command declares in local.def, so that no
 * command ignores one silently. */
#include <string.h>
#include <assert.h>

#include "cli/cli.h"
#include "cli/loss.h"

enum { OWN = 0, COMMON = 1, REMOTE = 2, ADMIN = 4, READ = 8, WRITE = 16 };
#define ROW(name, scope, help, valued)                                                             \
    { name,                                                                                        \
      help,                                                                                        \
      valued,                                                                                      \
      ((scope)&COMMON) != 0,                                                                       \
      ((scope)&REMOTE) != 0,                                                                       \
      ((scope)&ADMIN) != 0,                                                                        \
      ((scope)&READ) != 0,                                                                         \
      ((scope)&WRITE) != 0 },

static const struct option_row rows[] = {
#define OPTION(name, field, scope, help) ROW(name, scope, help, true)
#define FLAG(name, field, scope, help) ROW(name, scope, help, false)
#define LIST(name, field, scope, help) ROW(name, scope, help, true)
#include "cli/options.def"
};
#define ROWS (sizeof(rows) / sizeof(rows[0]))

const struct option_row *option_at(size_t n)
{
    if (n >= ROWS) {
        return NULL;
    }
    return &rows[n];
}

bool option_is_available(const struct option_row *row)
{
    return cli_administers || !row->admin;
}

static bool is_word(const char *name, const char *word, size_t size)
{
    return strncmp(name, word, size) == 0 && name[size] == '\0';
}

const struct option_row *option_named(const char *name)
{
    size_t n = 0;
    while (strcmp(rows[n].name, name) != 0) {
        n++;
        assert(n < ROWS);
    }
    return &rows[n];
}

const char *option_value(const struct cli_options *o, const struct option_row *row, size_t n)
{
    static const char *const set = "";
    const struct {
        const char *const *value;
        size_t count;
    } given[ROWS] = {
#define OPTION(name, field, scope, help) { &o->field, 1 },
#define FLAG(name, field, scope, help) { &set, o->field },
#define LIST(name, field, scope, help) { o->field, o->field##_count },
#include "cli/options.def"
    };
    if (n >= given[row - rows].count) {
        return NULL;
    }
    return given[row - rows].value[n];
}

static bool is_given(const struct cli_options *o, const char *word, size_t size)
{
    for (size_t n = 0; n < ROWS; n++) {
        if (is_word(rows[n].name, word, size)) {
            return option_value(o, &rows[n], 0) != NULL;
        }
    }
    return false;
}

/* Finds the option in the command's option list. Returns a pointer just past its name, or NULL if
 * it is not listed. */
static const char *find_declared(const struct cli_command *v, const char *name)
{
    for (const char *at = v->options; *at != '\0'; at += strspn(at, " ")) {
        const size_t size = strcspn(at, " >");
        if (is_word(name, at, size)) {
            return at + size;
        }
        at += strcspn(at, " ");
    }
    return NULL;
}

bool option_is_own(const struct cli_command *v, const char *name)
{
    const bool dry_run = v->effect == ANSWER_DESTROYS && strcmp(name, "dry-run") == 0;
    const bool confirm = strcmp(name, "confirm") == 0 && loss_is_announced(v);
    return dry_run || confirm || find_declared(v, name) != NULL;
}

static enum err check_one(struct cli *s, const char *name)
{
    const struct cli_command *v = s->command;
    const char *rest = find_declared(v, name);
    if (rest != NULL && rest[0] == '>') {
        const size_t size = strcspn(rest + 1, " |");
        const char *other = rest[size + 1] == '|' ? rest + size + 2 : ""; /* it does as well */
        const size_t other_size = strcspn(other, " ");
        REQUIRE(is_given(&s->options, rest + 1, size) || is_given(&s->options, other, other_size),
                cli_error(s, ERR_USAGE, "%s: --%s requires --%.*s%s%.*s; nothing was changed",
                          v->name, name, (int)size, rest + 1, other_size > 0 ? " or --" : "",
                          (int)other_size, other));
        return ERR_OK;
    }
    if (option_is_own(v, name) || (s->seals && strcmp(name, "challenges") == 0)) {
        return ERR_OK;
    }
    return cli_error(s, ERR_USAGE,
                     "%s has no option --%s; nothing was changed: see 'ringkeep help %s'", v->name,
                     name, v->name);
}

enum err options_check(struct cli *s)
{
    for (size_t n = 0; n < ROWS; n++) {
        if (!is_given(&s->options, rows[n].name, strlen(rows[n].name))) {
            continue;
        }
        REQUIRE(option_is_available(&rows[n]),
                cli_error(s, ERR_USAGE,
                          "options for administrators, such as --member and --secrets, are not "
                          "available on Windows; select the cluster with --config"));
        if (!rows[n].common) {
            TRY(check_one(s, rows[n].name));
        }
    }
    return ERR_OK;
}

bool options_is_host(const char *text)
{
    static const char good[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:@/_-%";
    return text[0] != '\0' && text[0] != '-' && text[strspn(text, good)] == '\0' &&
           strlen(text) <= 255;
}

const struct cli_source *options_source(const struct cli_options *o, const char *purpose)
{
    for (size_t i = 0; i < o->source_count; i++) {
        if (strcmp(o->source[i].purpose, purpose) == 0) {
            return &o->source[i];
        }
    }
    return NULL;
}

void options_set_source(struct cli_options *o,
                        const char *purpose,
                        const char *file,
                        const struct cli_password *known)
{
    const struct cli_source *given = options_source(o, purpose);
    size_t at;
    if (given != NULL) {
        at = (size_t)(given - o->source);
    } else {
        at = o->source_count++;
    }
    assert(at < CLI_SOURCES);
    o->source[at] = (struct cli_source){ .file = file, .fd = -1, .known = known };
    (void)snprintf(o->source[at].purpose, sizeof o->source[at].purpose, "%s", purpose);
}

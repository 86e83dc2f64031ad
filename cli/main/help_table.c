/* SPDX-License-Identifier: Apache-2.0 */
/* Combines help.def with the tables of commands and options, for `help` and the generated
 * manuals. */
#include <ctype.h>
#include <string.h>

#include "base/os/command.h"
#include "base/os/os.h"
#include "cli/main/help.h"
#include "cli/internal.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

static const struct help_topic topics[] = {
#define TOPIC(heading, words, text) { heading, words, text },
#include "cli/main/help.def"
};

static const struct help_exit exits[] = {
#define EXIT(code, text) { code, text },
#include "cli/main/help.def"
};

static const struct {
    const char *command, *arguments;
} shown_arguments[] = {
#define ARGUMENTS(command, arguments) { command, arguments },
#include "cli/main/help.def"
};

static const struct meaning {
    const char *commands, *option, *help;
} meanings[] = {
#define MEANS(commands, option, help) { commands, option, help },
#include "cli/main/help.def"
};

const char *help_passwords(void)
{
    static char text[320];
    (void)snprintf(text, sizeof text,
                   "Passwords are never given on the command line. An option that ends in pin-file "
                   "names a file "
                   "that other users cannot read (%s); the same option with pin-fd names a file "
                   "descriptor. Without either, ringkeep prompts on the terminal.",
                   os_wording.private_file);
    return text;
}

const struct help_topic *help_topic_at(size_t n)
{
    if (n >= COUNT(topics)) {
        return NULL;
    }
    return &topics[n];
}

const struct help_exit *help_exit_at(size_t n)
{
    if (n >= COUNT(exits)) {
        return NULL;
    }
    return &exits[n];
}

bool help_next_item(const char **list, char out[LIMIT_NAME])
{
    const size_t size = strcspn(*list, ",");
    (void)snprintf(out, LIMIT_NAME, "%.*s", (int)size, *list);
    *list += size + strspn(*list + size, ", ");
    return size > 0;
}

/* -- commands -------------------------------------------------------------------------------- */

/* Returns true if `group` is the command's name or its leading words. */
static bool is_in_group(const struct cli_command *v, const char *group)
{
    const size_t size = strlen(group);
    return strncmp(v->name, group, size) == 0 && (v->name[size] == '\0' || v->name[size] == ' ');
}

const struct cli_command *help_next_command(const char *group, size_t *n)
{
    for (; command_at(*n) != NULL; (*n)++) {
        const struct cli_command *v = command_at(*n);
        bool shown = v->help[0] != '\0' && command_is_available(v) &&
                     (group == NULL || is_in_group(v, group));
        for (size_t i = 0; i < *n && shown; i++) { /* a local command hides its row in admin.def */
            shown = strcmp(command_at(i)->name, v->name) != 0;
        }
        if (shown) {
            (*n)++;
            return v;
        }
    }
    return NULL;
}

const char *help_arguments(const struct cli_command *v)
{
    for (size_t i = 0; i < COUNT(shown_arguments); i++) {
        if (strcmp(shown_arguments[i].command, v->name) == 0) {
            return shown_arguments[i].arguments;
        }
    }
    return v->arguments;
}

/* -- options --------------------------------------------------------------------------------- */

/* Fills in *out from `help`, which is "VALUE", two spaces and the text, or only the text for a
 * flag. */
static void describe(const char *name, const char *help, struct help_option *out)
{
    const char *gap = strstr(help, "  ");
    *out = (struct help_option){ .password = strstr(name, "pin-file") != NULL };
    (void)snprintf(out->name, sizeof(out->name), "%s", name);
    (void)snprintf(out->usage, sizeof(out->usage), "--%s%s%.*s", name, gap == NULL ? "" : " ",
                   gap == NULL ? 0 : (int)(gap - help), help);
    (void)snprintf(out->text, sizeof(out->text), "%s", gap == NULL ? help : gap + 2);
    out->text[0] = (char)toupper((unsigned char)out->text[0]);
}

void help_option_of(const struct option_row *row, struct help_option *out)
{
    describe(row->name, row->help, out);
    if (!cli_administers && strcmp(row->name, "config") == 0) {
        (void)snprintf(out->text, sizeof(out->text),
                       "Client configuration (default: %%RINGKEEP_CONF%%, else %s)",
                       os_config_name(OS_SCOPE_USER));
    }
}

static const struct meaning *find_meaning(const struct cli_command *v, const char *option)
{
    char group[LIMIT_NAME];
    for (size_t i = 0; i < COUNT(meanings); i++) {
        const char *list = "";
        if (strcmp(meanings[i].option, option) == 0) {
            list = meanings[i].commands;
        }
        while (help_next_item(&list, group)) {
            if (is_in_group(v, group)) {
                return &meanings[i];
            }
        }
    }
    return NULL;
}

struct listing {
    const struct cli_command *command;
    struct help_option *option;
    size_t count;
};

/* Adds the option with the command's own text from help.def, or else with `help`. Skips it if both
 * are missing. */
static void add(struct listing *l, const char *name, const char *help)
{
    const struct meaning *m = find_meaning(l->command, name);
    if ((m != NULL || help != NULL) && l->count < HELP_OPTIONS) {
        describe(name, m != NULL ? m->help : help, &l->option[l->count]);
        l->option[l->count++].specific = m != NULL;
    }
}

static bool is_listed(const struct listing *l, const char *name)
{
    for (size_t i = 0; i < l->count; i++) {
        if (strcmp(l->option[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

static void add_passwords(struct listing *l)
{
    const struct answer_login *login = l->command->logins;
    char name[HELP_USAGE], help[128];
    size_t count = answer_login_count(login);
    const char *fresh = NULL;
    add(l, "pin-file", NULL);
    /* Key holders stand in for the passwords of these commands; help.def has their options. */
    if (count == 1 && login->role == ROLE_KRCO && login->change) {
        count = 0;
    }
    for (size_t i = 0; i < count; i++) {
        (void)snprintf(name, sizeof(name), "%.16s-pin-file", login[i].purpose);
        (void)snprintf(help, sizeof(help), "FILE  %s%s",
                       login[i].set && login[i].role != 0 ? "New " : "", password_name(&login[i]));
        /* `module load` fills its role 0 envelope itself, so that has no option. */
        add(l, name, login[i].role == 0 && command_is(l->command, "module load") ? NULL : help);
        if (login[i].change) {
            fresh = "FILE  New password";
        }
    }
    add(l, "new-pin-file", fresh);
    for (size_t i = 0; i < COUNT(meanings); i++) {
        if (strstr(meanings[i].option, "-pin-file") != NULL && !is_listed(l, meanings[i].option)) {
            add(l, meanings[i].option, NULL);
        }
    }
}

size_t help_options(const struct cli_command *v, struct help_option out[HELP_OPTIONS])
{
    struct listing l = { .command = v, .option = out };
    for (size_t n = 0; option_at(n) != NULL; n++) {
        const struct option_row *row = option_at(n);
        if (option_is_own(v, row->name)) {
            add(&l, row->name, row->help);
        } else if (row->common && option_is_available(row)) {
            add(&l, row->name, NULL);
        }
    }
    add_passwords(&l);
    return l.count;
}

size_t help_group(const char *const *words, size_t count, char out[LIMIT_NAME])
{
    for (size_t named = count < 2 ? count : 2; named > 0 && strchr(words[0], ' ') == NULL;
         named--) {
        size_t n = 0;
        (void)snprintf(out, LIMIT_NAME, "%.30s%s%.30s", words[0], named == 2 ? " " : "",
                       named == 2 ? words[1] : "");
        if (help_next_command(out, &n) != NULL) {
            return named;
        }
    }
    return 0;
}

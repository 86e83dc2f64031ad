/* SPDX-License-Identifier: Apache-2.0 */
/* Completes and counts a command's arguments. A required keyring is documented as an argument and
 * an optional one as --keyring, but --keyring works for both. */
#include <string.h>

#include "cli/environment.h"
#include "cli/main/help.h"

static const struct move {
    const char *command, *option;
    size_t position;
} moves[] = {
#define MOVED(command, option, position) { command, option, position },
#include "cli/aliases.def"
};
#define MOVES (sizeof(moves) / sizeof(moves[0]))

/* Returns the argument that a MOVED option stands for, or NULL, and removes the option. */
static const char *take_value(struct cli_options *o, const char *option)
{
    if (strcmp(option, "end-sessions") == 0) {
        return o->end_sessions ? "end" : NULL;
    }
    if (strcmp(option, "key") == 0) {
        if (o->key_count > 0) {
            return o->key[--o->key_count];
        }
        return NULL;
    }
    const char **field;
    if (strcmp(option, "keyring") == 0) {
        field = &o->keyring;
    } else if (strcmp(option, "label") == 0) {
        field = &o->label;
    } else {
        field = &o->out;
    }
    const char *value = *field;
    *field = NULL;
    return value;
}

static enum err move_option(struct cli *s, const struct move *m)
{
    const bool repeated = strcmp(m->option, "key") == 0 && s->options.key_count > 1;
    const char *value = take_value(&s->options, m->option);
    if (value == NULL) {
        return ERR_OK;
    }
    if (s->argument_count == m->position) {
        s->argument[s->argument_count++] = value;
    }
    if (repeated || strcmp(s->argument[m->position], value) != 0) {
        return cli_error(s, ERR_USAGE, "%s: more than one value is given for --%s; keep only one",
                         m->command, m->option);
    }
    return ERR_OK;
}

/* Inserts --keyring as the argument <keyring>, unless the arguments already include that. */
static void insert_keyring(struct cli *s,
                           const struct command_argument *argument,
                           size_t count,
                           size_t required)
{
    const size_t given = s->argument_count;
    size_t at = 0;
    while (at < count && strcmp(argument[at].name, "keyring") != 0) {
        at++;
    }
    if (at == count || at > given) {
        return;
    }
    if (given >= required && at < given && strcmp(s->argument[at], s->options.keyring) == 0) {
        s->options.keyring = NULL;
        return;
    }
    if (given >= (argument[count - 1].repeats ? CLI_ARGUMENTS : count)) {
        return;
    }
    memmove(&s->argument[at + 1], &s->argument[at], (given - at) * sizeof(s->argument[0]));
    s->argument[at] = s->options.keyring;
    s->argument_count++;
    s->options.keyring = NULL;
}

static enum err report_missing(struct cli *s, const char *argument)
{
    const char *name = s->command->name;
    for (const struct move *m = moves; m < moves + MOVES; m++) {
        if (strcmp(m->command, name) == 0 && m->position == s->argument_count) {
            return cli_error(s, ERR_USAGE, "%s requires the option --%s: see 'ringkeep help %s'",
                             name, m->option, name);
        }
    }
    return cli_error(s, ERR_USAGE, "%s: missing argument <%s>: see 'ringkeep help %s'", name,
                     argument, name);
}

enum err arguments_resolve(struct cli *s)
{
    struct command_argument argument[CLI_ARGUMENTS];
    size_t count = 0, shown_count = 0, required = 0;
    const struct cli_command shown = { .arguments = help_arguments(s->command) };
    /* The names that help shows overwrite the table's; the hidden arguments follow them. */
    if (command_arguments(s->command, argument, &count) != ERR_OK ||
        command_arguments(&shown, argument, &shown_count) != ERR_OK) {
        return cli_error(s, ERR_CORRUPT, "the definition of command '%s' is invalid",
                         s->command->name);
    }
    for (size_t i = 0; i < count; i++) {
        if (!argument[i].optional) {
            required++;
        }
    }
    if (s->options.keyring == NULL) {
        TRY(environment_keyring(s, required, &s->options.keyring));
    }
    if (s->options.keyring != NULL && !option_is_own(s->command, "keyring")) {
        insert_keyring(s, argument, count, required);
    }
    for (const struct move *m = moves; m < moves + MOVES; m++) {
        const bool applies =
            strcmp(m->command, s->command->name) == 0 && m->position <= s->argument_count;
        if (applies) {
            TRY(move_option(s, m));
        }
    }
    if (s->argument_count < required) {
        return report_missing(s, argument[s->argument_count].name);
    }
    if (s->argument_count > count && (count == 0 || !argument[count - 1].repeats)) {
        return cli_error(s, ERR_USAGE, "%s: unexpected argument '%s': see 'ringkeep help %s'",
                         s->command->name, s->argument[count], s->command->name);
    }
    return ERR_OK;
}

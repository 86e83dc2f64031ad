/* SPDX-License-Identifier: Apache-2.0 */
/* The table of commands: those of local.def, then every row of proto/table/admin.def. */
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "proto/answer.h"

/* Not const: prepare() completes both tables on first use. */
static struct cli_command local_commands[] = {
#define LOCAL(name, handler, logins, help, arguments, example, does, options)                      \
    { (name),    ANSWER_LOGINS(logins), (help), (arguments), (example),                            \
      (options), ANSWER_##does,         true,   false },
#define CLIENT(name, handler, logins, help, arguments, example, does, options)                     \
    { (name),    ANSWER_LOGINS(logins), (help), (arguments), (example),                            \
      (options), ANSWER_##does,         true,   true },
#define WRAP(name_, handler, options_) { .name = (name_), .options = (options_), .local = true },
#include "cli/local.def"
#undef LOCAL
#undef CLIENT
#undef WRAP
};

static struct cli_command admin_commands[] = {
#define ADMIN(command, handler, state, may, logins, help, arguments, example, does, ...)           \
    { (command), ANSWER_LOGINS(logins), (help), (arguments), (example),                            \
      "",        ANSWER_##does,         false,  false },
#include "proto/table/admin.def"
};

static const struct command_alias aliases[] = {
#define FAMILIAR(typed, name) { typed, name },
#include "cli/aliases.def"
};

#define ALIAS_COUNT (sizeof(aliases) / sizeof(aliases[0]))
#define LOCAL_COUNT (sizeof(local_commands) / sizeof(local_commands[0]))
#define ADMIN_COUNT (sizeof(admin_commands) / sizeof(admin_commands[0]))

static const struct cli_command *find_admin(const char *name)
{
    for (size_t i = 0; i < ADMIN_COUNT; i++) {
        if (strcmp(admin_commands[i].name, name) == 0) {
            return &admin_commands[i];
        }
    }
    return NULL;
}

/* Gives renamed commands their public names, and fills the WRAP rows from admin.def. */
static void prepare(void)
{
    static bool prepared;
    if (prepared) {
        return;
    }
    prepared = true;
    for (size_t i = 0; i < ADMIN_COUNT; i++) {
        admin_commands[i].name = answer_public_name(admin_commands[i].name);
    }
    for (size_t i = 0; i < LOCAL_COUNT; i++) {
        struct cli_command *v = &local_commands[i];
        const struct cli_command wrap = *v, *row = v->help == NULL ? find_admin(v->name) : NULL;
        if (row != NULL) {
            *v = *row;
            v->options = wrap.options;
            v->local = true;
        }
    }
}

const struct cli_command *command_at(size_t n)
{
    prepare();
    if (n < LOCAL_COUNT) {
        return &local_commands[n];
    }
    if (n - LOCAL_COUNT >= ADMIN_COUNT) {
        return NULL;
    }
    return &admin_commands[n - LOCAL_COUNT];
}

const struct cli_command *command_admin(const char *name)
{
    prepare();
    return find_admin(answer_public_name(name));
}

/* A client can answer `keyring roles` without a member's admin socket. */
bool command_is_available(const struct cli_command *v)
{
    return cli_administers || v->client || command_is(v, "keyring roles");
}

bool command_is(const struct cli_command *v, const char *name)
{
    return v != NULL && strcmp(v->name, name) == 0;
}

const struct cli_command *command_named(const char *name)
{
    const struct cli_command *v = command_at(0);
    for (size_t n = 1; v != NULL && strcmp(v->name, name) != 0; n++) {
        v = command_at(n);
    }
    return v;
}

const struct command_alias *command_alias_at(size_t n)
{
    if (n >= ALIAS_COUNT) {
        return NULL;
    }
    return &aliases[n];
}

/* The number of words that match the name, or 0 if they name another command. */
static size_t matches(const char *name, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const size_t size = strcspn(name, " ");
        if (strlen(words[i]) != size || memcmp(name, words[i], size) != 0) {
            return 0;
        }
        if (name[size] == '\0') {
            return i + 1;
        }
        name += size + 1;
    }
    return 0;
}

const struct cli_command *command_find(const char *const *words, size_t count, size_t *used)
{
    const struct cli_command *best = NULL;
    *used = 0;
    for (size_t n = 0; command_at(n) != NULL; n++) {
        const struct cli_command *v = command_at(n);
        const size_t taken = matches(v->name, words, count);
        if (taken > *used) {
            best = v;
            *used = taken;
        }
    }
    for (size_t i = 0; i < ALIAS_COUNT; i++) {
        const size_t taken = matches(aliases[i].typed, words, count);
        if (taken > *used) {
            best = command_named(aliases[i].name);
            *used = taken;
        }
    }
    return best;
}

enum err command_arguments(const struct cli_command *v,
                           struct command_argument out[CLI_ARGUMENTS],
                           size_t *count)
{
    const char *list = v->arguments;
    struct answer_name name;
    enum err e = ERR_OK;
    *count = 0;
    while ((e = answer_argument(&list, &name)) == ERR_OK) {
        if (*count == CLI_ARGUMENTS) {
            return ERR_MALFORMED;
        }
        memcpy(out[*count].name, name.name, sizeof(name.name));
        out[*count].repeats = name.repeats;
        out[(*count)++].optional = !name.needed;
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The default keyring and password of key commands. */
#include "cli/environment.h"

#include <stdlib.h>
#include <string.h>

#include "base/os/command.h"
#include "client/config.h"
#include "proto/role.h"

/* These groups manage a keyring's roles, not its keys. */
static const char *const other_groups[] = { "keyring ", "role ", "stc " };
/* A command with an optional key and one of these options needs either that key or the option. */
static const char *const instead_of_key[] = { "label",   "id",          "if-due",
                                              "enforce", "all-objects", "masking-key" };

static bool skip(const char **text, const char *start)
{
    const size_t size = strlen(start);
    if (strncmp(*text, start, size) != 0) {
        return false;
    }
    *text += size;
    return true;
}

static bool starts_with(const char *text, const char *start)
{
    return skip(&text, start);
}

bool environment_applies(const struct cli_command *v)
{
    for (size_t i = 0; i < sizeof other_groups / sizeof other_groups[0]; i++) {
        if (starts_with(v->name, other_groups[i])) {
            return false;
        }
    }
    return v->client && starts_with(v->arguments, "<keyring>");
}

static const char *variable(const struct cli *s, const char *name)
{
    const char *value = secure_getenv(name);
    if (value == NULL || value[0] == '\0' || s->confined || !environment_applies(s->command)) {
        return NULL;
    }
    return value;
}

static bool is_same_file(const char *a, const char *b)
{
    struct os_file_id x, y;
    return a != NULL && os_path_id(a, &x) && os_path_id(b, &y) && x.volume == y.volume &&
           x.number == y.number;
}

static bool is_default_config(const char *path)
{
    char found[CLIENT_PATH], why[2 * CLIENT_PATH];
    return path == NULL || (client_config_find(NULL, found, why, sizeof why) == ERR_OK &&
                            is_same_file(path, found));
}

/* -- the keyring -- */

static bool needs_optional_key(const struct cli *s)
{
    bool needs = false;
    for (size_t i = 0; i < sizeof instead_of_key / sizeof instead_of_key[0]; i++) {
        if (option_is_own(s->command, instead_of_key[i])) {
            if (option_value(&s->options, option_named(instead_of_key[i]), 0) != NULL) {
                return false;
            }
            needs = true;
        }
    }
    return needs && starts_with(s->command->arguments, "<keyring> [");
}

/* Returns why the command line must name its keyring, or NULL. */
static const char *find_doubt(const struct cli *s)
{
    const struct cli_options *o = &s->options;
    const struct cli_source *given = options_source(o, "");
    const char *file = variable(s, "RINGKEEP_PIN_FILE");
    if (s->command->effect == ANSWER_DESTROYS || o->destroy || o->replace) {
        return "to a destructive command";
    }
    if (!is_default_config(o->config)) {
        return "with another --config";
    }
    if (given != NULL && file != NULL && o->role == NULL && !is_same_file(given->file, file)) {
        return "with another password than RINGKEEP_PIN_FILE";
    }
    return NULL;
}

enum err environment_keyring(struct cli *s, size_t required, const char **keyring)
{
    const char *name = variable(s, "RINGKEEP_KEYRING");
    const size_t given = s->argument_count;
    /* A line that is complete, or begins with this keyring, means the same as without variables. */
    if (name == NULL || given >= required + (needs_optional_key(s) ? 1 : 0) ||
        (given > 0 && strcmp(s->argument[0], name) == 0)) {
        return ERR_OK;
    }
    const char *doubt = find_doubt(s);
    if (doubt != NULL) {
        return cli_error(s, ERR_USAGE,
                         "RINGKEEP_KEYRING does not apply %s; give every argument: ringkeep %s %s",
                         doubt, s->command->name, s->command->arguments);
    }
    *keyring = name;
    s->keyring_implied = true;
    return ERR_OK;
}

/* -- the password -- */

/* RINGKEEP_PIN_FOR is FILE:ROLE:KEYRING:CONFIGURATION. It keeps a password from following a later
 * change of RINGKEEP_KEYRING or RINGKEEP_CONF, and says nothing about any other file. */
static bool is_named_for(const struct cli *s, const char *file, unsigned role)
{
    const char *rest = variable(s, "RINGKEEP_PIN_FOR");
    if (rest == NULL || !skip(&rest, file) || !skip(&rest, ":")) {
        return true;
    }
    return skip(&rest, role_name(role)) && skip(&rest, ":") && skip(&rest, s->argument[0]) &&
           skip(&rest, ":") && is_default_config(rest);
}

/* A script that answers both prompts would otherwise give the source's password to the target. */
static bool keeps_prompts(const struct cli *s)
{
    return !s->keyring_implied && option_is_own(s->command, "target-config") &&
           options_source(&s->options, "target") == NULL;
}

const char *environment_pin_file(struct cli *s, unsigned role, unsigned usual)
{
    const char *file = variable(s, "RINGKEEP_PIN_FILE"), *name = variable(s, "RINGKEEP_KEYRING");
    if (file == NULL || options_source(&s->options, "") != NULL || keeps_prompts(s)) {
        return NULL;
    }
    if (name != NULL && strcmp(name, s->argument[0]) == 0 && role == usual &&
        is_default_config(s->options.config) && is_named_for(s, file, role)) {
        return file;
    }
    cli_note(s,
             "RINGKEEP_PIN_FILE is not used, because it was not set for the role %s on keyring %s "
             "of this client",
             role_name(role), s->argument[0]);
    return NULL;
}

const char *environment_protected_file(const struct cli *s)
{
    return variable(s, "RINGKEEP_PIN_FILE");
}

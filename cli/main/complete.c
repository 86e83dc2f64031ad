/* SPDX-License-Identifier: Apache-2.0 */
/* Completes a command line for bash, zsh and fish: commands, options, and the names of keyrings,
 * clients and members. It never asks for a password and never starts --via or --member. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "cli/main/help.h"
#include "cli/internal.h"
#include "proto/status.h"

#define LOOKUP_S 3u /* the longest that a shell waits for names */

struct completion {
    struct cli s;                 /* the options that select a member or a client */
    const char *word[LINE_WORDS]; /* the words before the last one, without options */
    size_t count;
    const char *typed;   /* the last word */
    size_t value_at;     /* where the value starts, if that word is --option=value */
    const char *pending; /* the option whose value it is, or NULL */
    char config[CLI_PATH], socket[CLI_PATH];
};

static void offer(const struct completion *c, const char *text, size_t size)
{
    const char *value = c->typed + c->value_at;
    bool fits = size >= strlen(value) && strncmp(text, value, strlen(value)) == 0;
    for (size_t i = 0; i < size; i++) {
        fits = fits && (unsigned char)text[i] >= ' ' && text[i] != 0x7f;
    }
    if (fits) {
        (void)fprintf(c->s.out, "%.*s%.*s\n", (int)c->value_at, c->typed, (int)size, text);
    }
}

/* -- reading the line -- */

static bool is_option(const char *word, const char *name)
{
    const size_t size = strlen(name);
    return strcspn(word + 2, "=") == size && strncmp(word + 2, name, size) == 0;
}

static bool takes_value(const char *word)
{
    for (size_t n = 0; option_at(n) != NULL; n++) {
        if (is_option(word, option_at(n)->name)) {
            return option_at(n)->valued;
        }
    }
    return strstr(word, "pin-f") != NULL;
}

static const char *expand_tilde(const char *path, char out[CLI_PATH])
{
    const char *directory = secure_getenv("HOME");
    const bool expands = strncmp(path, "~/", 2) == 0 && directory != NULL;
    if (expands && snprintf(out, CLI_PATH, "%s%s", directory, path + 1) < (int)CLI_PATH) {
        return out;
    }
    return path;
}

static void take_value(struct completion *c, const char *option, const char *value)
{
    if (is_option(option, "config")) {
        c->s.options.config = expand_tilde(value, c->config);
    } else if (is_option(option, "socket")) {
        c->s.options.socket = expand_tilde(value, c->socket);
    } else if (is_option(option, "via") || is_option(option, "member")) {
        c->s.options.via = value;
    }
}

static void take_word(struct completion *c, const char *word)
{
    const char *equals = strchr(word, '=');
    if (c->pending != NULL) {
        take_value(c, c->pending, word);
        c->pending = NULL;
    } else if (strncmp(word, "--", 2) != 0) {
        const bool wraps =
            c->count == 0 && (strcmp(word, "help") == 0 || strcmp(word, "seal") == 0);
        c->word[c->count] = word;
        if (!wraps) {
            c->count++;
        }
    } else if (equals != NULL) {
        take_value(c, word, equals + 1);
    } else if (takes_value(word)) {
        c->pending = word;
    }
}

/* Splits a line whose last word may be empty or lack its closing quote. */
static bool split(const char *line, struct line_words *w)
{
    static const char *const endings[] = { "''", "'", "\"" };
    char text[LIMIT_SHELL_LINE];
    const char *why = NULL;
    for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
        if (snprintf(text, sizeof(text), "%s%s", line, endings[i]) >= (int)sizeof(text)) {
            return false;
        }
        for (char *at = text; (at = strstr(at, "\\\n")) != NULL;) {
            at[0] = at[1] = ' ';
        }
        if (line_split(text, w, &why) == ERR_OK) {
            return w->count > 1;
        }
    }
    return false;
}

/* -- names from the cluster -- */

static void give_up(int number)
{
    (void)number;
    _exit(0);
}

static void start_deadline(void)
{
    (void)signal(SIGALRM, give_up);
    (void)alarm(LOOKUP_S);
}

static void offer_name(void *arg, const char *name)
{
    if (name[0] != '\0') {
        offer(arg, name, strlen(name));
    }
}

/* Offers a field of each row of an admin list. A failure only means that there are no names. */
static void offer_names(struct completion *c, const char *command, const char *field)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = cli_link(&c->s);
    if (link.via != NULL) {
        return;
    }
    start_deadline();
    const enum err e = admin_call_pages(&link, &(struct admin_call){ .command = command }, &r);
    (void)alarm(0);
    for (size_t i = 0; e == ERR_OK && i < r.reply->n_rows; i++) {
        offer_name(c, status_row_text(r.reply->rows[i], field));
    }
}

static void offer_keyrings(struct completion *c)
{
    const bool administers = c->s.command != NULL && command_admin(c->s.command->name) != NULL;
    if (admin_socket_answers(&c->s, administers)) {
        offer_names(c, "keyring list", "label");
        return;
    }
    start_deadline();
    (void)!client_use_labels(c->s.options.config, offer_name, c);
    (void)alarm(0);
}

/* -- candidates from the tables -- */

static void offer_option(const struct completion *c, const char *name)
{
    char text[HELP_USAGE + 2];
    (void)snprintf(text, sizeof(text), "--%.*s", (int)HELP_USAGE - 1, name);
    offer(c, text, strlen(text));
}

static void offer_options(const struct completion *c)
{
    struct help_option option[HELP_OPTIONS];
    size_t count = 0;
    if (c->s.command != NULL) {
        count = help_options(c->s.command, option);
    }
    for (size_t n = 0; option_at(n) != NULL; n++) {
        if (option_at(n)->common) {
            offer_option(c, option_at(n)->name);
        }
    }
    for (size_t i = 0; i < count; i++) {
        offer_option(c, option[i].name);
    }
}

/* Offers the next word of each command that continues the words; the shells remove duplicates.
 * Returns false if no command does. */
static bool offer_commands(const struct completion *c)
{
    char group[LIMIT_NAME] = "";
    size_t n = 0;
    bool found = false;
    if (help_group(c->word, c->count, group) != c->count) {
        return false;
    }
    for (const struct cli_command *v;
         (v = help_next_command(c->count > 0 ? group : NULL, &n)) != NULL;) {
        const char *rest = v->name + strlen(group);
        rest += strspn(rest, " ");
        if (*rest != '\0') {
            offer(c, rest, strcspn(rest, " "));
            found = true;
        }
    }
    return found;
}

static bool offer_argument(struct completion *c, size_t position)
{
    struct command_argument argument[CLI_ARGUMENTS];
    const struct cli_command shown = { .arguments = help_arguments(c->s.command) };
    size_t count = 0;
    if (command_arguments(&shown, argument, &count) != ERR_OK || count == 0 ||
        (position >= count && !argument[count - 1].repeats)) {
        return true;
    }
    const char *name = argument[position < count ? position : count - 1].name;
    if (strcmp(name, "keyring") == 0) {
        offer_keyrings(c);
    } else if (strcmp(name, "client") == 0) {
        offer_names(c, "client list", "name");
    } else if (strcmp(name, "member") == 0) {
        offer_names(c, "member list", "name");
    } else if (strchr(name, '|') == NULL) {
        return false;
    } else if (strcmp(name, "label|id") != 0 && strcmp(name, "name|hash") != 0) {
        for (; *name != '\0'; name += strspn(name, "|")) { /* a choice, such as on|off */
            offer(c, name, strcspn(name, "|"));
            name += strcspn(name, "|");
        }
    }
    return true;
}

bool complete_line(const char *line, FILE *out)
{
    struct line_words w;
    struct completion c = { .s = { .out = out, .err = stderr } };
    size_t used = 0;
    if (!split(line, &w)) {
        return false;
    }
    for (size_t i = 1; i + 1 < w.count; i++) {
        take_word(&c, w.word[i]);
    }
    c.typed = w.word[w.count - 1];
    c.s.command = command_find(c.word, c.count, &used);
    if (c.pending == NULL && strncmp(c.typed, "--", 2) == 0 && strchr(c.typed, '=') != NULL) {
        c.pending = c.typed;
        c.value_at = strcspn(c.typed, "=") + 1;
    }
    if (c.pending != NULL) {
        const bool clones = command_is(c.s.command, "key clone");
        if (!is_option(c.pending, "keyring") && !(clones && is_option(c.pending, "to"))) {
            return false;
        }
        offer_keyrings(&c);
    } else if (c.typed[0] == '-') {
        offer_options(&c);
    } else if (!offer_commands(&c) && c.s.command != NULL) {
        return offer_argument(&c, c.count - used);
    }
    return true;
}

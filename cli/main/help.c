/* SPDX-License-Identifier: Apache-2.0 */
/* The `help` command: the overview, a group's commands, and one command's usage. */
#include "cli/main/help.h"

#include <jansson.h>
#include <string.h>

#include "base/os/command.h"
#include "cli/internal.h"

#define TEXT 1024u
#define TOPIC_INDENT 26u
#define COMMAND_INDENT 28u
#define LIST_INDENT 12u

/* Prints a term and its description in two columns. A long term gets a line of its own. */
static void put_entry(struct cli *s, const char *term, size_t indent, const char *text)
{
    (void)fprintf(s->out, "  %s", term);
    const size_t column = 2 + strlen(term);
    output_wrapped(s->out, column + 2 > indent ? indent + 1 : column, indent, text);
}

static void put_heading(struct cli *s, const struct help_topic *topic)
{
    if (topic->heading[0] != '\0') {
        (void)fprintf(s->out, "%s:\n", topic->heading);
    }
}

static void show_overview(struct cli *s)
{
    (void)fputs("Usage: ringkeep COMMAND [arguments] [options]\n", s->out);
    if (!cli_administers) { /* the topics describe commands that are missing */
        help_list(s, NULL, NULL);
        (void)fputs("More: ringkeep help key, help key create, help options\n", s->out);
        return;
    }
    for (size_t n = 0; help_topic_at(n) != NULL; n++) {
        put_heading(s, help_topic_at(n));
        put_entry(s, help_topic_at(n)->words, TOPIC_INDENT, help_topic_at(n)->text);
    }
    (void)fputs("Also: ringkeep-gateway serves transit and KMIP; ringkeep-export takes keys out\n",
                s->out);
    (void)fputs("More: ringkeep help keyring, help key create, help options, help all\n", s->out);
}

static void list_group(struct cli *s, const char *group, line_may_cb may, const void *arg)
{
    char text[TEXT] = "";
    size_t n = 0;
    for (const struct cli_command *v; (v = help_next_command(group, &n)) != NULL;) {
        const char *second = strchr(v->name, ' ');
        const size_t used = strlen(text);
        if (may == NULL || may(arg, v->name)) {
            (void)snprintf(text + used, sizeof(text) - used, "%s%s", used == 0 ? "" : ", ",
                           second == NULL ? v->help : second + 1);
        }
    }
    if (text[0] != '\0') {
        put_entry(s, group, LIST_INDENT, text);
    }
}

void help_list(struct cli *s, line_may_cb may, const void *arg)
{
    char group[LIMIT_NAME];
    for (size_t n = 0; help_topic_at(n) != NULL; n++) {
        for (const char *list = help_topic_at(n)->words; help_next_item(&list, group);) {
            list_group(s, group, may, arg);
        }
    }
}

static void show_common_options(struct cli *s)
{
    (void)fputs("Options of every command:\n", s->out);
    for (size_t n = 0; option_at(n) != NULL; n++) {
        struct help_option o;
        if (option_at(n)->common && option_is_available(option_at(n))) {
            help_option_of(option_at(n), &o);
            put_entry(s, o.usage, COMMAND_INDENT, o.text);
        }
    }
    (void)fputc('\n', s->out);
    output_wrapped(s->out, 0, 0, help_passwords());
    (void)fputs("\nExit codes:\n", s->out);
    for (size_t n = 0; help_exit_at(n) != NULL; n++) {
        (void)fprintf(s->out, "  %-4d%s\n", help_exit_at(n)->code, help_exit_at(n)->text);
    }
}

static void show_group(struct cli *s, const char *group)
{
    const char *example = "";
    size_t n = 0;
    (void)fprintf(s->out, "Usage: ringkeep %s COMMAND [arguments] [options]\n\nCommands:\n", group);
    for (const struct cli_command *v; (v = help_next_command(group, &n)) != NULL;) {
        put_entry(s, v->name + strlen(group) + 1, TOPIC_INDENT - 2, v->help);
        if (example[0] == '\0') {
            example = v->example;
        }
    }
    (void)fprintf(s->out,
                  "\nExample:\n  ringkeep %s\n\nFor arguments and options: ringkeep help %s "
                  "COMMAND\n",
                  example, group);
}

/* Prints an example. A long one is broken before an option, as in a shell. */
static void put_example(struct cli *s, const char *example)
{
    size_t column = (size_t)fprintf(s->out, "\nExample:\n  ringkeep ") - strlen("\nExample:\n");
    while (column + strlen(example) > OUTPUT_WIDTH) {
        const char *end = NULL;
        for (const char *at = example; (at = strstr(at + 1, " --")) != NULL;) {
            if (end == NULL || column + (size_t)(at - example) + 2 <= OUTPUT_WIDTH) {
                end = at;
            }
        }
        if (end == NULL) {
            break;
        }
        (void)fprintf(s->out, "%.*s %c\n      ", (int)(end - example), example,
                      os_wording.continuation);
        example = end + 1;
        column = 6;
    }
    (void)fprintf(s->out, "%s\n", example);
}

static void show_command(struct cli *s, const struct cli_command *v)
{
    struct help_option option[HELP_OPTIONS];
    char text[TEXT];
    const char *arguments = help_arguments(v);
    const size_t count = help_options(v, option);
    (void)fprintf(s->out, "Usage: ringkeep %s%s%s [options]\n\n", v->name,
                  arguments[0] == '\0' ? "" : " ", arguments);
    (void)snprintf(text, sizeof(text), "%s.",
                   v->help[0] == '\0' ? "Other commands send this request internally" : v->help);
    output_wrapped(s->out, 0, 0, text);
    for (unsigned passwords = 0; passwords < 2; passwords++) {
        const char *heading = "\nOptions:\n";
        if (passwords) {
            heading = "\nPasswords (prompted if omitted):\n";
        }
        for (size_t i = 0; i < count; i++) {
            if (option[i].password == (passwords == 1)) {
                (void)fputs(heading, s->out);
                put_entry(s, option[i].usage, COMMAND_INDENT, option[i].text);
                heading = "";
            }
        }
    }
    if (v->example[0] != '\0') {
        put_example(s, v->example);
    }
    size_t n = 0;
    const char *heading = "\nSubcommands:\n";
    for (const struct cli_command *below; (below = help_next_command(v->name, &n)) != NULL;) {
        if (strlen(below->name) > strlen(v->name)) {
            (void)fputs(heading, s->out);
            put_entry(s, below->name + strlen(v->name) + 1, TOPIC_INDENT - 2, below->help);
            heading = "";
        }
    }
    (void)fputs("\nFor common options and exit codes: ringkeep help options\n", s->out);
}

/* -- JSON -- */

static json_t *option_json(const struct help_option *o)
{
    return json_pack("{ss ss ss}", "name", o->name, "usage", o->usage, "help", o->text);
}

static json_t *command_json(const struct cli_command *v)
{
    struct help_option option[HELP_OPTIONS];
    const size_t count = help_options(v, option);
    json_t *options = json_array();
    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(options, option_json(&option[i]));
    }
    return json_pack("{ss ss ss ss so}", "command", v->name, "arguments", help_arguments(v), "help",
                     v->help, "example", v->example, "options", options);
}

/* Describes the commands of a group, or all of them if it is NULL, and the common options. */
static enum err describe(struct cli *s, const char *group)
{
    json_t *rows = json_array(), *common = json_array();
    size_t n = 0;
    for (const struct cli_command *v; (v = help_next_command(group, &n)) != NULL;) {
        (void)json_array_append_new(rows, command_json(v));
    }
    for (n = 0; option_at(n) != NULL; n++) {
        struct help_option o;
        if (option_at(n)->common && option_is_available(option_at(n))) {
            help_option_of(option_at(n), &o);
            (void)json_array_append_new(common, option_json(&o));
        }
    }
    return output_values(s, "{so so}", "rows", rows, "options", common);
}

struct page {
    const struct cli_command *command;
    const char *word, *group;
};

static void show_page(struct cli *s, const void *arg)
{
    const struct page *p = arg;
    if (p->command != NULL) {
        show_command(s, p->command);
    } else if (s->argument_count == 0) {
        show_overview(s);
    } else if (strcmp(p->word, "all") == 0) {
        help_list(s, NULL, NULL);
    } else if (strcmp(p->word, "options") == 0) {
        show_common_options(s);
    } else {
        show_group(s, p->group);
    }
}

bool help_is_page(const char *word)
{
    return strcmp(word, "all") == 0 || strcmp(word, "options") == 0;
}

enum err cli_help(struct cli *s)
{
    char group[LIMIT_NAME] = "";
    size_t used = 0;
    const struct cli_command *v = !command_is(s->command, "help")
                                      ? s->command /* invoked as COMMAND --help */
                                      : command_find(s->argument, s->argument_count, &used);
    const char *word = s->argument_count == 1 ? s->argument[0] : "";
    const bool general = s->argument_count == 0 || help_is_page(word);
    if (v != NULL) {
        REQUIRE(command_is_available(v), options_unavailable(s, v->name));
    }
    if (v == NULL && !general &&
        help_group(s->argument, s->argument_count, group) != s->argument_count) {
        return options_unknown(s, s->argument, s->argument_count);
    }
    output_section(s, show_page, &(struct page){ v, word, group });
    return describe(s, v != NULL ? v->name : general ? NULL : group);
}

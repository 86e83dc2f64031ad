/* SPDX-License-Identifier: Apache-2.0 */
/* The `manual` command, and the manual page, which is generated from the same tables as `help`. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "cli/main/help.h"
#include "cli/internal.h"

/* Escapes text for troff. */
static void put(struct cli *s, const char *text)
{
    if (*text == '.' || *text == '\'') {
        (void)fputs("\\&", s->out);
    }
    for (; *text != '\0'; text++) {
        if (*text == '-') {
            (void)fputs("\\-", s->out);
        } else if (*text == '\\') {
            (void)fputs("\\e", s->out);
        } else {
            (void)fputc(*text, s->out);
        }
    }
}

static void put_option(struct cli *s, const struct help_option *o)
{
    (void)fputs(".TP\n.B ", s->out);
    put(s, o->usage);
    (void)fputc('\n', s->out);
    put(s, o->text);
    (void)fputs(".\n", s->out);
}

static void put_command(struct cli *s, const struct cli_command *v)
{
    struct help_option option[HELP_OPTIONS];
    const size_t count = help_options(v, option);
    (void)fputs(".TP\n.B ", s->out);
    put(s, v->name);
    (void)fputs(help_arguments(v)[0] == '\0' ? "" : " ", s->out);
    put(s, help_arguments(v));
    (void)fputc('\n', s->out);
    put(s, v->help);
    (void)fputs(".\n.RS\n", s->out);
    for (size_t i = 0; i < count; i++) {
        put_option(s, &option[i]);
    }
    (void)fputs(".PP\nExample: ringkeep ", s->out);
    put(s, v->example);
    (void)fputs("\n.RE\n", s->out);
}

static void put_topic(struct cli *s, const struct help_topic *topic)
{
    char group[LIMIT_NAME];
    if (topic->heading[0] != '\0') {
        (void)fprintf(s->out, ".SS %s\n", topic->heading);
    }
    for (const char *list = topic->words; help_next_item(&list, group);) {
        size_t n = 0;
        for (const struct cli_command *v; (v = help_next_command(group, &n)) != NULL;) {
            put_command(s, v);
        }
    }
}

static enum err write_page(struct cli *s)
{
    (void)fprintf(s->out,
                  ".\\\" SPDX-License-Identifier: Apache-2.0\n"
                  ".TH RINGKEEP 1 \"\" \"Ringkeep %s\" \"Ringkeep\"\n.SH NAME\n"
                  "ringkeep \\- administer a Ringkeep cluster and use its keys\n.SH SYNOPSIS\n"
                  ".B ringkeep\n.I command\n.RI [ arguments \"] [\" options ]\n.SH DESCRIPTION\n"
                  "Administrative commands go to a member through its admin socket.\n"
                  "Commands that use keys connect to the cluster as a client.\n.PP\n",
                  RINGKEEP_VERSION);
    put(s, help_passwords());
    (void)fputs("\n.SH COMMANDS\n", s->out);
    for (size_t n = 0; help_topic_at(n) != NULL; n++) {
        put_topic(s, help_topic_at(n));
    }
    (void)fputs(".SH OPTIONS\nEvery command accepts these options.\n", s->out);
    for (size_t n = 0; option_at(n) != NULL; n++) {
        struct help_option o;
        if (option_at(n)->common) {
            help_option_of(option_at(n), &o);
            put_option(s, &o);
        }
    }
    (void)fputs(".SH EXIT STATUS\n", s->out);
    for (size_t n = 0; help_exit_at(n) != NULL; n++) {
        (void)fprintf(s->out, ".TP\n.B %d\n", help_exit_at(n)->code);
        put(s, help_exit_at(n)->text);
        (void)fputs(".\n", s->out);
    }
    (void)fputs(".SH FILES\n.TP\n.I /etc/ringkeep/client.conf\n"
                "The client configuration, unless \\-\\-config, RINGKEEP_CONF or\n"
                "~/.config/ringkeep/client.conf provides one.\n"
                ".TP\n.I /etc/ringkeep/ringkeepd.conf\n"
                "The configuration of the member on this machine.\n",
                s->out);
    return ERR_OK;
}

/* With --json, a document that is not JSON itself becomes the field "text". */
static enum err write_document(struct cli *s, cli_command_cb put_document)
{
    char *text = NULL;
    size_t size = 0;
    if (!output_is_json(s) || put_document == manual_openapi) {
        return put_document(s);
    }
    struct cli inner = { .out = open_memstream(&text, &size), .err = s->err };
    if (inner.out == NULL) {
        return ERR_NOMEM;
    }
    enum err e = put_document(&inner);
    if (fclose(inner.out) != 0) {
        e = ERR_NOMEM;
    }
    if (e == ERR_OK) {
        e = output_values(s, "{ss}", "text", text);
    }
    free(text);
    return e;
}

enum err cli_manual(struct cli *s)
{
    static const struct {
        const char *name;
        enum err (*write)(struct cli *s);
    } kinds[] = { { "bash", manual_bash },      { "zsh", manual_zsh },
                  { "fish", manual_fish },      { "operator", manual_operator },
                  { "cli", manual_reference },  { "rest", manual_rest },
                  { "openapi", manual_openapi } };
    if (s->argument_count == 0) {
        return write_document(s, write_page);
    }
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (strcmp(s->argument[0], kinds[i].name) == 0) {
            return write_document(s, kinds[i].write);
        }
    }
    return cli_error(
        s, ERR_USAGE,
        "manual: unknown kind '%s': use bash, zsh, fish, openapi, cli, rest or operator",
        s->argument[0]);
}

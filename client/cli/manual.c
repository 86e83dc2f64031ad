/* SPDX-License-Identifier: Apache-2.0 */
/* The manual page and the completion for bash, made from the tables of verbs and options, so
 * that they know what this command knows. */
#include <string.h>

#include "client/cli/internal.h"
#include "proto/answer.h"

/* For people, and not the daemon's row behind a local verb. */
static bool is_shown(size_t n)
{
    const struct cli_command *v = command_at(n);
    bool first = v->help[0] != '\0';
    for (size_t i = 0; i < n && first; i++) {
        first = strcmp(command_at(i)->name, v->name) != 0;
    }
    return first;
}

/* -- the manual page -------------------------------------------------------------------- */

/* Text as troff takes it literally. */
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

static void put_command(struct cli *s, const struct cli_command *v)
{
    struct command_argument argument[CLI_ARGUMENTS];
    struct command_login login[CLI_LOGINS];
    size_t arguments = 0, logins = 0;
    if (command_arguments(v, argument, &arguments) != ERR_OK ||
        command_logins(v, login, &logins) != ERR_OK) {
        return;
    }
    (void)fputs(".TP\n.B ", s->out);
    put(s, v->name);
    for (size_t i = 0; i < arguments; i++) {
        (void)fprintf(s->out, " %s", argument[i].optional ? "[" : "\\fI");
        put(s, argument[i].name);
        (void)fputs(argument[i].optional ? "]" : "\\fB", s->out);
    }
    (void)fputc('\n', s->out);
    put(s, v->help);
    (void)fputs(".\n", s->out);
    for (size_t i = 0; i < logins; i++) {
        (void)fprintf(s->out, "%s", i == 0 ? "Passwords: " : "");
        put(s, password_name(&login[i]));
        (void)fprintf(s->out, " (\\-\\-%s\\-pin\\-file)%s\n", login[i].purpose,
                      i + 1 < logins ? "," : ".");
    }
}

static enum err write_page(struct cli *s)
{
    (void)fprintf(s->out,
                  ".\\\" SPDX-License-Identifier: Apache-2.0\n"
                  ".TH RINGKEEP 1 \"\" \"Ringkeep %s\" \"Ringkeep\"\n.SH NAME\n"
                  "ringkeep \\- administer a cluster of Ringkeep, and use its keys\n.SH SYNOPSIS\n"
                  ".B ringkeep\n.I verb\n.RI [ arguments \"] [\" options ]\n.SH DESCRIPTION\n"
                  "One verb is one request: to the member on this machine, through its admin "
                  "socket, or as a\n"
                  "client to a cluster.\n.SH VERBS\n",
                  RINGKEEP_VERSION);
    for (size_t n = 0; command_at(n) != NULL; n++) {
        if (is_shown(n)) {
            put_command(s, command_at(n));
        }
    }
    (void)fputs(".SH OPTIONS\n", s->out);
    for (size_t i = 0; option_at(i) != NULL; i++) {
        const char *help = option_at(i)->help,
                   *text = option_at(i)->valued ? strstr(help, "  ") : NULL;
        (void)fputs(".TP\n.B \\-\\-", s->out);
        put(s, option_at(i)->name);
        (void)fprintf(s->out, " \\fI%.*s\\fR\n", text == NULL ? 0 : (int)(text - help), help);
        put(s, text == NULL ? help : text + 2);
        (void)fputs(".\n", s->out);
    }
    (void)fputs(
        ".TP\n.BI \\-\\- PURPOSE \\-pin\\-file \" FILE\" \"\\fR, \" \\-\\- PURPOSE \\-pin\\-fd \" "
        "N\"\n"
        "A password that the verb wants: from a file of mode 0600, or from a descriptor. Without "
        "them it is\n"
        "asked for at the terminal.\n"
        ".SH EXIT STATUS\n0 done, 1 refused by a rule, 2 wrong usage, 3 unreachable, 4 wrong "
        "password or\n"
        "certificate, 5 not found, 6 exists already, 7 the member is not authorized, 8 trouble\n"
        "(status \\-\\-check), 70 an error of the program.\n"
        ".SH FILES\n.TP\n.I /etc/ringkeep/client.conf\nThe client's clusters, where neither "
        "\\-\\-config,\n"
        "RINGKEEP_CONF nor ~/.config/ringkeep/client.conf names others.\n"
        ".TP\n.I /etc/ringkeep/ringkeepd.conf\nThe member on this machine.\n",
        s->out);
    return ERR_OK;
}

/* -- completion ---------------------------------------------------------------------------- */

/* Words of the first or, after `group`, of the second place; each once. */
static void put_words(struct cli *s, const char *group)
{
    char before[64] = "";
    const size_t size = group == NULL ? 0 : strlen(group);
    for (size_t n = 0; command_at(n) != NULL; n++) {
        const char *name = command_at(n)->name;
        bool again = !is_shown(n);
        if (group != NULL) {
            again = again || strncmp(name, group, size) != 0 || name[size] != ' ';
            name += again ? 0 : size + 1;
        }
        const size_t word = strcspn(name, " ");
        for (size_t i = 0; i < n && group == NULL && !again; i++) {
            const char *other = command_at(i)->name;
            again = is_shown(i) && strcspn(other, " ") == word && memcmp(other, name, word) == 0;
        }
        if (!again) {
            (void)fprintf(s->out, "%s%.*s", before, (int)word, name);
            before[0] = ' ';
        }
    }
}

static void put_groups(struct cli *s)
{
    for (size_t n = 0; command_at(n) != NULL; n++) {
        const char *name = command_at(n)->name, *blank = strchr(name, ' ');
        char group[32];
        bool again = blank == NULL || !is_shown(n);
        for (size_t i = 0; i < n && !again; i++) {
            again =
                is_shown(i) && strncmp(command_at(i)->name, name, (size_t)(blank + 1 - name)) == 0;
        }
        if (!again && (size_t)(blank - name) < sizeof(group)) {
            (void)snprintf(group, sizeof(group), "%.*s", (int)(blank - name), name);
            (void)fprintf(s->out, "        %s) words='", group);
            put_words(s, group);
            (void)fputs("' ;;\n", s->out);
        }
    }
}

/* The passwords of any verb. */
static void put_sources(struct cli *s)
{
    static const char *const purposes[] = { "",    "new-",    "so-",      "po-",
                                            "co-", "domain-", "auditor-", "password-" };
    for (size_t i = 0; i < sizeof(purposes) / sizeof(purposes[0]); i++) {
        (void)fprintf(s->out, " --%spin-file", purposes[i]);
    }
}

static enum err write_completion(struct cli *s)
{
    (void)fputs("# bash completion for ringkeep; made by 'ringkeep manual bash'\n_ringkeep()\n{\n"
                "    local cur=${COMP_WORDS[COMP_CWORD]} prev=${COMP_WORDS[COMP_CWORD-1]} words='' "
                "at place=0 first=''\n"
                "    local valued=' ",
                s->out);
    for (size_t i = 0; option_at(i) != NULL; i++) {
        (void)fprintf(s->out, option_at(i)->valued ? "--%s " : "", option_at(i)->name);
    }
    (void)fputs("'\n    COMPREPLY=()\n"
                "    if [[ $valued == *\" $prev \"* || $prev == --*pin-file ]]; then\n"
                "        compopt -o default\n        return\n    fi\n"
                "    if [[ $cur == -* ]]; then\n        mapfile -t COMPREPLY < <(compgen -W '",
                s->out);
    for (size_t i = 0; option_at(i) != NULL; i++) {
        (void)fprintf(s->out, "%s--%s", i == 0 ? "" : " ", option_at(i)->name);
    }
    put_sources(s);
    (void)fputs(
        "' -- \"$cur\")\n        return\n    fi\n"
        "    for ((at = 1; at < COMP_CWORD; at++)); do\n"
        "        if [[ $valued == *\" ${COMP_WORDS[at]} \"* || ${COMP_WORDS[at]} == --*pin-file "
        "]]; then\n"
        "            at=$((at + 1))\n"
        "        elif [[ ${COMP_WORDS[at]} != -* ]]; then\n"
        "            place=$((place + 1))\n            first=${first:-${COMP_WORDS[at]}}\n        "
        "fi\n    done\n"
        "    case $place/$first in\n        0/) first='' ;;\n        1/help) first='' ;;\n        "
        "1/*) ;;\n"
        "        *)\n            compopt -o default\n            return\n            ;;\n    esac\n"
        "    case $first in\n        '') words='",
        s->out);
    put_words(s, NULL);
    (void)fputs("' ;;\n", s->out);
    put_groups(s);
    (void)fputs("        *) compopt -o default ;;\n    esac\n"
                "    mapfile -t COMPREPLY < <(compgen -W \"$words\" -- \"$cur\")\n}\ncomplete -F "
                "_ringkeep ringkeep\n",
                s->out);
    return ERR_OK;
}

enum err cli_manual(struct cli *s)
{
    static const struct {
        const char *name;
        enum err (*write)(struct cli *s);
    } kinds[] = { { "bash", write_completion },
                  { "rest", manual_rest },
                  { "openapi", manual_openapi } };
    if (s->argument_count == 0) {
        return write_page(s);
    }
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (strcmp(s->argument[0], kinds[i].name) == 0) {
            return kinds[i].write(s);
        }
    }
    return cli_error(s, ERR_USAGE, "there is a completion for bash, and none for '%s'",
                     s->argument[0]);
}

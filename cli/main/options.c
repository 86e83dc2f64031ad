/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the command line. Options may appear anywhere. No option takes a password itself: there
 * are only --PURPOSE-pin-file and --PURPOSE-pin-fd, for the logins of admin.def. */
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "base/parse.h"
#include "cli/health/production.h"
#include "cli/main/help.h"

enum {
    OPTION_FIRST = 1000,
#define OPTION(name, field, scope, help) OPTION_##field,
#define FLAG(name, field, scope, help) OPTION_##field,
#define LIST(name, field, scope, help) OPTION_##field,
#include "cli/options.def"
    OPTION_END,
    OPTION_SOURCE = 2000 /* plus twice the purpose's index, plus 1 for a -pin-fd option */
};

#define NAME_SIZE 40u
#define SUGGESTIONS 3u
#define PLAIN_COUNT ((size_t)(OPTION_END - OPTION_FIRST))
#define TABLE_SIZE (PLAIN_COUNT + (size_t)2 * CLI_SOURCES + 1)

struct table {
    struct option option[TABLE_SIZE];
    size_t count;
    char purpose[CLI_SOURCES][CLI_PURPOSE];
    size_t purpose_count;
    char name[2 * CLI_SOURCES][NAME_SIZE];
};

static void add(struct table *t, const char *name, bool takes, int value)
{
    if (t->count + 1 < TABLE_SIZE) {
        t->option[t->count++] =
            (struct option){ name, takes ? required_argument : no_argument, NULL, value };
    }
}

static void add_purpose(struct table *t, const char *purpose)
{
    for (size_t i = 0; i < t->purpose_count; i++) {
        if (strcmp(t->purpose[i], purpose) == 0) {
            return;
        }
    }
    if (t->purpose_count == CLI_SOURCES) {
        return;
    }
    const size_t i = t->purpose_count++;
    const char *dash = purpose[0] == '\0' ? "" : "-";
    (void)snprintf(t->purpose[i], CLI_PURPOSE, "%s", purpose);
    (void)snprintf(t->name[2 * i], NAME_SIZE, "%s%spin-file", purpose, dash);
    (void)snprintf(t->name[2 * i + 1], NAME_SIZE, "%s%spin-fd", purpose, dash);
    add(t, t->name[2 * i], true, OPTION_SOURCE + (int)(2 * i));
    add(t, t->name[2 * i + 1], true, OPTION_SOURCE + (int)(2 * i + 1));
}

static void add_purposes(struct table *t)
{
    add_purpose(t, "");
    add_purpose(t, "new");
    add_purpose(t, "file");
    add_purpose(t, "target");
    add_purpose(t, "source");
    for (size_t n = 0; command_at(n) != NULL; n++) {
        for (const struct answer_login *l = command_at(n)->logins; l->purpose != NULL; l++) {
            add_purpose(t, l->purpose);
        }
    }
}

static void make_table(struct table *t)
{
    memset(t, 0, sizeof(*t));
#define OPTION(name, field, scope, help) add(t, name, true, OPTION_##field);
#define FLAG(name, field, scope, help) add(t, name, false, OPTION_##field);
#define LIST(name, field, scope, help) add(t, name, true, OPTION_##field);
#include "cli/options.def"
    add_purposes(t);
}

static enum err add_source(struct cli *s, const struct table *t, unsigned which, const char *value)
{
    const char *purpose = t->purpose[which / 2];
    struct cli_options *o = &s->options;
    if (options_source(o, purpose) != NULL || o->source_count == CLI_SOURCES) {
        return cli_error(s, ERR_USAGE, "--%s: this password is given twice; remove one option",
                         t->name[which]);
    }
    struct cli_source *source = &o->source[o->source_count];
    (void)snprintf(source->purpose, sizeof(source->purpose), "%s", purpose);
    source->fd = -1;
    if (which % 2 == 0) {
        source->file = value;
    } else {
        const uint64_t fd = decimal_lenient_or(value, 65535, UINT64_MAX);
        if (fd == UINT64_MAX) {
            return cli_error(s, ERR_USAGE, "--%s: '%s' is not a file descriptor", t->name[which],
                             value);
        }
        source->fd = (int)fd;
    }
    o->source_count++;
    return ERR_OK;
}

static enum err add_to(struct cli *s, const char *name, const char *list[CLI_LIST], size_t *count)
{
    if (*count == CLI_LIST) {
        return cli_error(s, ERR_USAGE, "--%s may be given at most %u times", name, CLI_LIST);
    }
    list[(*count)++] = optarg;
    return ERR_OK;
}

static enum err set_value(struct cli *s, const char *name, const char **field)
{
    REQUIRE(*field == NULL || strcmp(*field, optarg) == 0,
            cli_error(s, ERR_USAGE, "--%s is given twice with different values; remove one", name));
    *field = optarg;
    return ERR_OK;
}

static enum err take_flag(struct cli_options *o, int option)
{
    switch (option) {
#define OPTION(...)
#define LIST(...)
#define FLAG(name, field, scope, help)                                                             \
    case OPTION_##field:                                                                           \
        o->field = true;                                                                           \
        return ERR_OK;
#include "cli/options.def"
        default: return ERR_USAGE;
    }
}

static enum err take_option(struct cli *s, const struct table *t, int option)
{
    struct cli_options *o = &s->options;
    if (option >= OPTION_SOURCE) {
        return add_source(s, t, (unsigned)(option - OPTION_SOURCE), optarg);
    }
    switch (option) {
#define OPTION(name, field, scope, help)                                                           \
    case OPTION_##field:                                                                           \
        return set_value(s, name, &o->field);
#define FLAG(...)
#define LIST(name, field, scope, help)                                                             \
    case OPTION_##field:                                                                           \
        return add_to(s, name, o->field, &o->field##_count);
#include "cli/options.def"
        default: return take_flag(o, option);
    }
}

/* Whether an account's shell on a member refuses the option, because it would read or write files
 * there, start a program or contact another host. */
static bool is_confined(int option)
{
    if (option == OPTION_keyring || option == OPTION_key || option == OPTION_label) {
        return false; /* see check_confined */
    }
    if (option < OPTION_SOURCE) {
        return !option_at((size_t)(option - OPTION_FIRST - 1))->remote;
    }
    return (option - OPTION_SOURCE) % 2 == 0; /* -pin-fd is allowed, -pin-file is not */
}

static enum err refuse_confined(struct cli *s)
{
    return cli_error(s, ERR_USAGE,
                     "options that name files, programs or hosts are not allowed in this "
                     "shell: use 'ringkeep --member HOST' on your own machine");
}

/* An account's shell allows these options only where they have become arguments for the member.
 * Elsewhere they can make a command open the machine's client configuration. `policy list` always
 * asks the member in that shell. */
static enum err check_confined(struct cli *s)
{
    const struct cli_options *o = &s->options;
    const bool remains = (o->keyring != NULL && !command_is(s->command, "policy list")) ||
                         o->key_count > 0 || o->label != NULL;
    if (s->confined && remains) {
        return refuse_confined(s);
    }
    return ERR_OK;
}

/* Suggests the closest options. `given` is the argument that getopt_long did not accept. */
static enum err refuse_option(struct cli *s, const struct table *t, const char *given)
{
    char name[NAME_SIZE + 1], suggestion[SUGGESTIONS * (NAME_SIZE + 8)] = "";
    unsigned best = SUGGEST_FAR, count = 0;
    if (optopt >= OPTION_FIRST) {
        return cli_error(s, ERR_USAGE, "option %.*s takes no value", (int)strcspn(given, "="),
                         given);
    }
    if (optopt != 0) {
        return cli_error(s, ERR_USAGE, "unknown option '-%c': options start with two hyphens",
                         optopt);
    }
    given += strspn(given, "-");
    (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(given, "="), given);
    for (size_t i = 0; i < t->count; i++) {
        if (!suggest_is_harmless(t->option[i].name)) {
            continue;
        }
        const unsigned distance = suggest_distance(name, t->option[i].name);
        if (distance < best) {
            best = distance;
            count = 0;
            suggestion[0] = '\0';
        }
        if (distance == best && best < SUGGEST_FAR && count++ < SUGGESTIONS) {
            const size_t used = strlen(suggestion);
            (void)snprintf(suggestion + used, sizeof(suggestion) - used, "%s--%s",
                           used == 0 ? "" : " or ", t->option[i].name);
        }
    }
    if (count > 0) {
        return cli_error(s, ERR_USAGE, "unknown option '--%s'; did you mean %s?", name, suggestion);
    }
    return cli_error(s, ERR_USAGE, "unknown option '--%s': see 'ringkeep help COMMAND'", name);
}

static enum err take_options(struct cli *s, const struct table *t, int argc, char **argv)
{
    optind = 0; /* makes glibc restart its scan */
    opterr = 0;
    for (;;) {
        const int option = getopt_long(argc, argv, ":h", t->option, NULL);
        if (option == -1) {
            return ERR_OK;
        }
        if (option == ':') {
            return cli_error(s, ERR_USAGE, "option %s requires a value", argv[optind - 1]);
        }
        if (option == '?') {
            return refuse_option(s, t, optind > 0 && optind <= argc ? argv[optind - 1] : "");
        }
        if (s->confined && option != 'h' && is_confined(option)) {
            return refuse_confined(s);
        }
        const int chosen = option == 'h' ? OPTION_help : option;
        TRY(take_option(s, t, chosen));
    }
}

/* Rewrites --version to --partition-version in `partition` commands, because Luna's `partition
 * create` takes --version 0 or 1. */
static void accept_luna_version(int argc, char **argv)
{
    static char option[] = "--partition-version";
    bool partition = false;
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        partition = partition || strcmp(argv[i], "partition") == 0;
        if (partition && strcmp(argv[i], "--version") == 0) {
            argv[i] = option;
        }
    }
}

enum err options_unavailable(struct cli *s, const char *name)
{
    return cli_error(s, ERR_USAGE,
                     "'%s' is not available on Windows, which has only the client commands; run it "
                     "on Linux, for example on a member over SSH",
                     name);
}

static bool starts_unavailable(const char *word)
{
    const size_t size = strlen(word);
    for (size_t n = 0; command_at(n) != NULL; n++) {
        const struct cli_command *v = command_at(n);
        if (!command_is_available(v) && strncmp(v->name, word, size) == 0 && v->name[size] == ' ') {
            return true;
        }
    }
    return false;
}

static const char *const elsewhere[][2] = {
#define ELSEWHERE(typed, instead) { typed, instead },
#include "cli/aliases.def"
};

enum err options_unknown(struct cli *s, const char *const *words, size_t count)
{
    char suggestion[LIMIT_NAME], all[512] = "";
    size_t n = 0;
    char group[LIMIT_NAME];
    (void)snprintf(group, sizeof group, "%s %s", words[0], count > 1 ? words[1] : "");
    for (size_t i = 0; i < sizeof elsewhere / sizeof elsewhere[0]; i++) {
        REQUIRE(strcmp(elsewhere[i][0], words[0]) != 0 && strcmp(elsewhere[i][0], group) != 0,
                cli_error(s, ERR_USAGE, "there is no command '%s'; run: %s", elsewhere[i][0],
                          elsewhere[i][1]));
    }
    const size_t named = help_group(words, count, group);
    for (const struct cli_command *v; named > 0 && (v = help_next_command(group, &n)) != NULL;) {
        const size_t used = strlen(all);
        (void)snprintf(all + used, sizeof(all) - used, "%s%s", used == 0 ? "" : ",",
                       v->name + strlen(group));
    }
    const bool is_group = all[0] != '\0';
    if (!is_group && starts_unavailable(words[0])) {
        return options_unavailable(s, words[0]);
    }
    if (is_group && count == named) {
        return cli_error(s, ERR_USAGE, "'%s' requires a subcommand:%s", group, all);
    }
    if (named < 2 && suggest_command(words, count, NULL, NULL, suggestion)) {
        const bool both = count > 1 && strchr(suggestion, ' ') != NULL;
        return cli_error(s, ERR_USAGE, "unknown command '%s%s%s'; did you mean '%s'?", words[0],
                         both ? " " : "", both ? words[1] : "", suggestion);
    }
    if (is_group) {
        return cli_error(s, ERR_USAGE, "'%s' has no subcommand '%s'; use one of:%s", group,
                         words[named], all);
    }
    return cli_error(s, ERR_USAGE, "unknown command '%s': see 'ringkeep help'", words[0]);
}

/* Turns --member into --via. A shell runs that command, so the host is validated first. */
static enum err member_to_via(struct cli *s)
{
    const char *host = s->options.member;
    if (host == NULL) {
        return ERR_OK;
    }
    if (!options_is_host(host)) {
        return cli_error(
            s, ERR_USAGE,
            "--member: '%.64s' is not a valid host: use NAME, USER@NAME or ssh://USER@NAME:PORT",
            host);
    }
    if (s->options.via != NULL || s->options.socket != NULL) {
        return cli_error(s, ERR_USAGE,
                         "--member, --via and --socket each select a member; use only one");
    }
    (void)snprintf(s->member_command, sizeof(s->member_command), "exec ssh -T %s ringkeep relay",
                   host);
    s->options.via = s->member_command;
    return ERR_OK;
}

bool options_name_json(char *const *words, size_t count)
{
    for (size_t i = 0; i < count && strcmp(words[i], "--") != 0; i++) {
        if (strcmp(words[i], "--json") == 0) {
            return true;
        }
    }
    return false;
}

enum err options_parse(struct cli *s, int argc, char **argv)
{
    struct table t;
    size_t used = 0;
    accept_luna_version(argc, argv);
    make_table(&t);
    TRY(take_options(s, &t, argc, argv));
    TRY(member_to_via(s));
    const size_t words = (size_t)(argc - optind);
    const char *const *rest = (const char *const *)&argv[optind];
    if (s->options.version) {
        return ERR_OK;
    }
    if (words == 0) {
        s->command = command_find((const char *const[]){ "help" }, 1, &used);
        REQUIRE(s->options.help, cli_error(s, ERR_USAGE, "no command given: see 'ringkeep help'"));
        return ERR_OK;
    }
    s->command = command_find(rest, words, &used);
    if (s->command == NULL && s->options.help) { /* treat GROUP --help as help GROUP */
        s->command = command_find((const char *const[]){ "help" }, 1, &used);
        used = 0;
    }
    if (s->command == NULL) {
        return options_unknown(s, rest, words);
    }
    REQUIRE(command_is_available(s->command), options_unavailable(s, s->command->name));
    s->words = rest + used;
    s->word_count = words - used;
    if (s->word_count > CLI_ARGUMENTS && !command_is(s->command, "dev")) {
        return cli_error(s, ERR_USAGE, "too many arguments: see 'ringkeep help %s'",
                         s->command->name);
    }
    for (size_t i = used; i < words && s->argument_count < CLI_ARGUMENTS; i++) {
        s->argument[s->argument_count++] = rest[i];
    }
    if (s->options.help) {
        return ERR_OK;
    }
    TRY(status_select(s));
    TRY(arguments_resolve(s));
    TRY(check_confined(s));
    /* `seal` checks them later */
    if (command_is(s->command, "seal")) {
        return ERR_OK;
    }
    return options_check(s);
}

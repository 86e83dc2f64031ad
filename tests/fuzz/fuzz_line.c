/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes input lines of an account's shell. Fuzzers are linked without cli, so this file
 * includes the one source file it needs and defines a few commands. */
#include "cli/main/line.c" /* NOLINT(bugprone-suspicious-include) */
#include "client/base/limits.h"
#include "tests/fuzz/fuzz.h"

const struct cli_command *command_at(size_t n)
{
    static const struct cli_command commands[] = {
        { .name = "status", .help = "x" },         { .name = "keyring list", .help = "x" },
        { .name = "keyring create", .help = "x" }, { .name = "key list", .help = "x" },
        { .name = "member list", .help = "x" },    { .name = "hidden", .help = "" }
    };
    return n < sizeof(commands) / sizeof(commands[0]) ? &commands[n] : NULL;
}

const struct command_alias *command_alias_at(size_t n)
{
    static const struct command_alias aliases[] = { { "key ls", "key list" },
                                                    { "keyring add", "keyring create" } };
    return n < sizeof(aliases) / sizeof(aliases[0]) ? &aliases[n] : NULL;
}

const struct cli_command *command_named(const char *name)
{
    size_t n = 0;
    while (command_at(n) != NULL && strcmp(command_at(n)->name, name) != 0) {
        n++;
    }
    return command_at(n);
}

/* Finds only commands of one word, so that all others are expanded. */
const struct cli_command *command_find(const char *const *words, size_t count, size_t *used)
{
    *used = 1;
    return count > 0 ? command_named(words[0]) : NULL;
}

static bool all(const void *arg, const char *command)
{
    (void)arg;
    return strcmp(command, "hidden") != 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct line_words w;
    char line[2 * LIMIT_SHELL_LINE], text[256] = "", found[LINE_WORDS][LIMIT_NAME];
    const char *why = NULL;
    size = size < sizeof(line) ? size : sizeof(line) - 1;
    if (size > 0) {
        memcpy(line, data, size);
    }
    line[size] = '\0';
    if (line_split(line, &w, &why) != ERR_OK) {
        fuzz_must(why != NULL, "a refusal has a reason");
        return 0;
    }
    fuzz_must(w.count <= LINE_WORDS && w.word[w.count] == NULL, "words end");
    (void)line_complete(&w, size == 0 || line[size - 1] == ' ', all, NULL, found, LINE_WORDS);
    if (line_expand(&w, all, NULL, text, sizeof(text)) == ERR_OK && w.count > 0) {
        fuzz_must(strcmp(w.word[0], "hidden") != 0, "nobody is given what he may not");
    }
    return 0;
}

void fuzz_seeds(void)
{
    fuzz_seed("short", bytes_of_text("mem li 'a b' \"c\\\"\" d\\ e"));
    fuzz_seed("whole", bytes_of_text("keyring create x --count 3"));
}

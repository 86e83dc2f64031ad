/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the declaration of `ringkeep apply`. Fuzzers are linked without cli, so this file
 * includes the sources that it needs and replaces three helpers. */
#include <sys/mman.h>

#include "cli/apply/declaration.c" /* NOLINT(bugprone-suspicious-include) */
#include "cli/policy/text.c"       /* NOLINT(bugprone-suspicious-include) */
#include "tests/fuzz/fuzz.h"

static char reported[CLI_PATH];

enum err cli_error(struct cli *s, enum err e, const char *format, ...)
{
    va_list arguments;
    (void)s;
    va_start(arguments, format);
    (void)vsnprintf(reported, sizeof reported, format, arguments);
    va_end(arguments);
    return e;
}

void cli_note(const struct cli *s, const char *format, ...)
{
    (void)s, (void)format;
}

/* Every template has the same text, so that no input reads a file of this machine. */
enum err cli_file_text(struct cli *s, const char *path, size_t limit, struct buf *out)
{
    const char *why = NULL;
    (void)s, (void)path;
    TRY(buf_append(out, bytes_of_text("[hsm]\n15 = 1\n[keyring]\n52 = 1\n"), limit));
    return text_clean(out, limit, &why);
}

static bool is_accepted(struct bytes text)
{
    DECLARATION_SCOPED d = { 0 };
    struct cli s = { .err = stderr };
    char path[64];
    const int fd = memfd_create("declaration", 0);
    fuzz_must(fd >= 0 && write(fd, text.data, text.size) == (ssize_t)text.size, "a file in memory");
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    reported[0] = '\0';
    const bool accepted = declaration_read(&s, path, &d) == ERR_OK;
    (void)close(fd);
    fuzz_must(accepted ? d.member_count > 0 : strstr(reported, path) != NULL,
              "there is a member, or an error that names the file");
    for (size_t i = 0; accepted && i < d.assignment_count; i++) {
        const struct declared_assignment *x = &d.assignments[i];
        fuzz_must(strlen(x->keyring) <= LIMIT_LABEL &&
                      (x->client->directory != NULL || x->client->public_key != NULL),
                  "an assignment joins a valid keyring and client");
    }
    return accepted;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    (void)is_accepted(bytes_of(data, size));
    return 0;
}

void fuzz_seeds(void)
{
    const struct bytes whole = bytes_of_text(
        "[cluster]\nlabel = prod\nwait = 5\nsecrets = ../exe\npolicy = so_reset=1\n"
        "[member m1]\nsocket = s\n[member \"m 2\"] ; c\nvia = ssh m2 # c\nvoting = no\n"
        "[keyring web]\npin_file = ../exe\npolicy = 52 = 2\npolicy_template = ../exe\n"
        "[client a]\ndirectory = a\nkeyring = web\n[backup]\nevery_hours = 24\nkeep = 14\n");
    fuzz_must(is_accepted(whole), "the seed is valid");
    fuzz_seed("whole", whole);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the directory of --windows, and quotes text for PowerShell. */
#include <ctype.h>

#include "base/text.h"
#include "cli/app/app.h"

/* Many Windows programs stop at 260 characters, which must include the names of the files. */
#define DIRECTORY_MAX 200u

/* A final backslash would escape the quote that Windows PowerShell puts around an argument. */
void app_windows_directory(const struct app *app, char out[APP_PATH])
{
    (void)snprintf(out, APP_PATH, "%s", app->s->options.windows);
    for (char *slash; (slash = strchr(out, '/')) != NULL;) {
        *slash = '\\';
    }
    for (size_t size = strlen(out); size > 0 && out[size - 1] == '\\'; size--) {
        out[size - 1] = '\0';
    }
}

/* Windows drops a dot or a space at the end of a name. */
static bool is_directory(const char *path)
{
    json_auto_t *utf8 = json_string(path);
    return utf8 != NULL && !text_has_control(bytes_of_text(path)) &&
           isalpha((unsigned char)path[0]) && path[1] == ':' && path[2] == '\\' &&
           strpbrk(path + 2, "<>:\"|?*") == NULL && strchr(". ", path[strlen(path) - 1]) == NULL;
}

/* Versions of PowerShell differ in how they pass these characters to a program. */
static bool is_passable(const char *label)
{
    return label == NULL || strpbrk(label, "\"\\") == NULL;
}

enum err app_windows_check(const struct app *app)
{
    struct cli *s = app->s;
    char directory[APP_PATH];
    app_windows_directory(app, directory);
    REQUIRE(
        s->options.kubernetes == NULL,
        cli_error(s, ERR_USAGE,
                  "--windows and --kubernetes each say where the application runs; use only one"));
    REQUIRE(strlen(s->options.windows) <= DIRECTORY_MAX && is_directory(directory),
            cli_error(s, ERR_USAGE,
                      "--windows takes a directory with a drive letter and at most %u bytes; quote "
                      "it, as in 'C:\\ProgramData\\shop'",
                      DIRECTORY_MAX));
    REQUIRE(is_passable(app->keyring.label) && is_passable(app->key),
            cli_error(s, ERR_USAGE,
                      "PowerShell cannot reliably pass a label with a double quote or a backslash; "
                      "choose another label"));
    return ERR_OK;
}

/* Writes the character at `c`, which is valid UTF-8, as UTF-16 codes. Returns its last byte. */
static const char *put_codes(FILE *out, const char *c)
{
    uint32_t code = 0;
    const size_t size = text_character(bytes_of_text(c), 0, &code);
    if (code > 0xffffu) {
        (void)fprintf(out, " + [char]0x%X", 0xd800u + ((code - 0x10000u) >> 10));
        code = 0xdc00u + (code & 0x3ffu);
    }
    (void)fprintf(out, " + [char]0x%X", code);
    return c + size - 1;
}

/* Writes only ASCII, because PowerShell 5.1 reads a script without a byte order mark as ANSI. */
void app_windows_put_word(FILE *out, const char *text)
{
    bool coded = false, quoted = true;
    for (const char *c = text; *c != '\0'; c++) {
        coded = coded || !isascii((unsigned char)*c);
    }
    coded = coded && text_is_utf8(bytes_of_text(text));
    (void)fputs(coded ? "('" : "'", out);
    for (const char *c = text; *c != '\0'; c++) {
        const bool literal = !coded || isascii((unsigned char)*c);
        if (literal != quoted) {
            (void)fputs(literal ? " + '" : "'", out);
        }
        quoted = literal;
        if (literal) {
            (void)fprintf(out, "%c%s", *c, *c == '\'' ? "'" : "");
        } else {
            c = put_codes(out, c);
        }
    }
    (void)fprintf(out, "%s%s", quoted ? "'" : "", coded ? ")" : "");
}

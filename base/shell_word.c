/* SPDX-License-Identifier: Apache-2.0 */
/* Quotes words for a POSIX shell. */
#include "base/shell_word.h"

#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:"

struct style {
    const char *open, *apostrophe, *close;
};
static const struct style bare = { "", "", "" };
static const struct style quoted = { "'", "'\\''", "'" };
static const struct style quoted_twice = { "\\''", "'\"'\\''\"'", "'\\'" };

/* A file, or else a buffer. `size` also counts what did not fit. */
struct sink {
    FILE *file;
    char *text;
    size_t capacity, size;
};

static void emit(struct sink *to, const char *text)
{
    const size_t size = strlen(text);
    if (to->file != NULL) {
        (void)fputs(text, to->file);
    } else if (to->size + size < to->capacity) {
        memcpy(to->text + to->size, text, size + 1);
    }
    to->size += size;
}

static void emit_word(struct sink *to, const char *text, const struct style *style)
{
    emit(to, style->open);
    for (; *text != '\0'; text++) {
        const char same[] = { *text, '\0' };
        emit(to, *text == '\'' ? style->apostrophe : same);
    }
    emit(to, style->close);
}

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

void shell_word_put(FILE *out, const char *text)
{
    emit_word(&(struct sink){ .file = out }, text, consists_of(text, PLAIN) ? &bare : &quoted);
}

void shell_word_put_quoted(FILE *out, const char *text)
{
    emit_word(&(struct sink){ .file = out }, text, &quoted);
}

void shell_word_put_remote(FILE *out, const char *text)
{
    emit_word(&(struct sink){ .file = out }, text,
              consists_of(text, PLAIN) ? &bare : &quoted_twice);
}

bool shell_word_format(const char *text, enum shell_quotes quotes, char *out, size_t capacity)
{
    struct sink to = { .text = out, .capacity = capacity };
    const bool is_bare = quotes == SHELL_QUOTES_IF_NEEDED && consists_of(text, PLAIN);
    emit_word(&to, text, is_bare ? &bare : &quoted);
    if (to.size >= capacity && capacity > 0) {
        out[0] = '\0';
    }
    return to.size < capacity;
}

bool shell_word_is_plain(const char *text)
{
    return text[0] != '-' && consists_of(text, PLAIN);
}

const char *shell_word_or(
    const char *text, const char *placeholder, enum shell_quotes quotes, char *out, size_t capacity)
{
    for (const char *at = text; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            return placeholder;
        }
    }
    return text[0] != '-' && shell_word_format(text, quotes, out, capacity) ? out : placeholder;
}

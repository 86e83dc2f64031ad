/* SPDX-License-Identifier: Apache-2.0 */
/* Normalizes and checks passwords, removing what files and editors add to their text. */
#include "proto/password.h"

#include <string.h>

#include "base/text.h"
#include "base/unicode.h"

static size_t without_line_ends(const uint8_t *text, size_t size)
{
    while (size > 0 && (text[size - 1] == '\r' || text[size - 1] == '\n')) {
        size--;
    }
    return size;
}

size_t password_text(struct bytes given, uint8_t out[LIMIT_PASSWORD])
{
    size_t size = 0;
    const enum err e = unicode_from_utf16(given, out, LIMIT_PASSWORD, &size);
    if (e != ERR_NOTFOUND) {
        return e == ERR_OK ? without_line_ends(out, size) : 0;
    }
    if (bytes_start_with(given, "\xef\xbb\xbf")) {
        given = bytes_of(given.data + 3, given.size - 3);
    }
    given.size = without_line_ends(given.data, given.size);
    if (given.size > LIMIT_PASSWORD) {
        return 0;
    }
    bytes_copy(out, given);
    return given.size;
}

/* Whether the text starts with a control character, or with an invisible one that pasted text may
 * contain, such as a zero-width space or a direction mark. */
static bool is_invisible(const uint8_t *at, size_t left)
{
    static const char invisible[][4] = { "\xe2\x80\x8b", "\xe2\x80\x8e", "\xe2\x80\x8f",
                                         "\xe2\x80\xa8", "\xe2\x80\xa9", "\xe2\x80\xaa",
                                         "\xe2\x80\xab", "\xe2\x80\xac", "\xe2\x80\xad",
                                         "\xe2\x80\xae", "\xe2\x81\xa0", "\xef\xbb\xbf" };
    if (at[0] < 0x20 || at[0] == 0x7f) {
        return true;
    }
    if (at[0] == 0xc2 && left > 1 && at[1] >= 0x80 && at[1] < 0xa0) {
        return true;
    }
    for (size_t i = 0; left >= 3 && i < sizeof invisible / sizeof invisible[0]; i++) {
        if (memcmp(at, invisible[i], 3) == 0) {
            return true;
        }
    }
    return false;
}

enum err password_check(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (is_invisible(text.data + i, text.size - i)) {
            return ERR_REFUSED;
        }
    }
    return ERR_OK;
}

/* Adds a form of the password, unless it is empty, too long or already listed. */
static void add(struct password_forms *f, struct bytes form)
{
    bool known = form.size == 0 || form.size > LIMIT_PASSWORD;
    for (unsigned i = 0; i < f->count; i++) {
        known = known || bytes_equal(f->form[i], form);
    }
    if (!known) {
        f->form[f->count++] = form;
    }
}

void password_forms(struct bytes given, struct password_forms *out)
{
    const bool line = given.size > 0 && given.data[given.size - 1] == '\n';
    out->count = 0;
    add(out, bytes_of(out->text, password_text(given, out->text)));
    add(out, given);
    add(out, bytes_of(given.data, given.size - (line ? 1 : 0)));
}

void password_forms_wipe(struct password_forms *f)
{
    bytes_wipe(f, sizeof *f);
}

static bool is_quoted(const uint8_t *text, size_t size)
{
    const bool typographic = size > 6 && memcmp(text, "\xe2\x80", 2) == 0 &&
                             memcmp(text + size - 3, "\xe2\x80", 2) == 0 &&
                             (text[2] & 0xf8) == 0x98 && (text[size - 1] & 0xf8) == 0x98;
    return typographic ||
           (size > 1 && text[0] == text[size - 1] && (text[0] == '"' || text[0] == '\''));
}

/* Returns the size without what a configuration file would take for a comment. */
static size_t before_remark(const uint8_t *text, size_t size)
{
    for (size_t i = 1; i < size; i++) {
        if ((text[i] != '#' && text[i] != ';') ||
            (!text_is_blank((char)text[i - 1]) && !is_quoted(text, i))) {
            continue;
        }
        while (i > 1 && text_is_blank((char)text[i - 1])) {
            i--;
        }
        return i;
    }
    return size;
}

const char *password_oddity(struct bytes given)
{
    uint8_t text[LIMIT_PASSWORD] = { 0 };
    const size_t size = password_text(given, text);
    const size_t last = size == 0 ? 0 : size - 1;
    const size_t bare = before_remark(text, size);
    const char *found = NULL;
    if (memchr(text, '\n', size) != NULL) {
        found = "has more than one line";
    } else if (text_is_blank((char)text[last]) ||
               (size > 1 && memcmp(text + size - 2, "\xc2\xa0", 2) == 0)) {
        found = "ends with a blank";
    } else if (text_is_blank((char)text[0])) {
        found = "begins with a blank";
    } else if (is_quoted(text, size)) {
        found = "is enclosed in quotes";
    } else if (bare < size && is_quoted(text, bare)) {
        found = "has quotes and a comment";
    } else if (bare < size) {
        found = "ends with a comment";
    }
    bytes_wipe(text, sizeof(text));
    return found;
}

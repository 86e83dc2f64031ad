/* SPDX-License-Identifier: Apache-2.0 */
/* Normalizes and checks passwords, removing what files and editors add to their text. */
#include "proto/password.h"

#include <string.h>

#include "base/text.h"

struct writer {
    uint8_t *out;
    size_t size;
    bool bad;
};

static void put(struct writer *w, uint32_t byte)
{
    if (w->size == LIMIT_PASSWORD) {
        w->bad = true;
        return;
    }
    w->out[w->size++] = (uint8_t)byte;
}

static void put_character(struct writer *w, uint32_t c)
{
    if (c < 0x80) {
        put(w, c);
    } else if (c < 0x800) {
        put(w, 0xc0 | c >> 6);
        put(w, 0x80 | (c & 0x3f));
    } else if (c < 0x10000) {
        put(w, 0xe0 | c >> 12);
        put(w, 0x80 | (c >> 6 & 0x3f));
        put(w, 0x80 | (c & 0x3f));
    } else {
        put(w, 0xf0 | c >> 18);
        put(w, 0x80 | (c >> 12 & 0x3f));
        put(w, 0x80 | (c >> 6 & 0x3f));
        put(w, 0x80 | (c & 0x3f));
    }
}

static uint32_t unit(const uint8_t *at, bool big)
{
    if (big) {
        return (uint32_t)at[0] << 8 | at[1];
    }
    return (uint32_t)at[1] << 8 | at[0];
}

/* Converts UTF-16 without its byte order mark to UTF-8. An unpaired surrogate sets w->bad. */
static void put_utf16(struct writer *w, struct bytes in, bool big)
{
    for (size_t i = 0; i + 1 < in.size; i += 2) {
        uint32_t c = unit(in.data + i, big);
        if (c >= 0xd800 && c < 0xe000) {
            uint32_t low = 0;
            if (i + 3 < in.size) {
                low = unit(in.data + i + 2, big);
            }
            w->bad = w->bad || c >= 0xdc00 || low < 0xdc00 || low >= 0xe000;
            c = 0x10000 + ((c - 0xd800) << 10) + (low & 0x3ff);
            i += 2;
        }
        put_character(w, c);
    }
    w->bad = w->bad || in.size % 2 != 0;
}

static bool begins(struct bytes b, const char *mark, size_t size)
{
    return b.size >= size && memcmp(b.data, mark, size) == 0;
}

static bool ends_line(uint8_t byte)
{
    return byte == '\r' || byte == '\n';
}

size_t password_text(struct bytes given, uint8_t out[LIMIT_PASSWORD])
{
    struct writer w = { .out = out };
    if (begins(given, "\xff\xfe", 2) || begins(given, "\xfe\xff", 2)) {
        put_utf16(&w, bytes_of(given.data + 2, given.size - 2), given.data[0] == 0xfe);
    } else {
        const size_t mark = begins(given, "\xef\xbb\xbf", 3) ? 3 : 0;
        while (given.size > mark && ends_line(given.data[given.size - 1])) {
            given.size--;
        }
        w.bad = given.size - mark > LIMIT_PASSWORD;
        for (size_t i = mark; !w.bad && i < given.size; i++) {
            put(&w, given.data[i]);
        }
    }
    while (w.size > 0 && ends_line(out[w.size - 1])) {
        w.size--;
    }
    if (w.bad) {
        return 0;
    }
    return w.size;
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

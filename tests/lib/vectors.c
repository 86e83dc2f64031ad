/* SPDX-License-Identifier: Apache-2.0 */
/* Reader of NIST's vectors (vectors.h). */
#include "tests/lib/vectors.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DIRECTORY "/usr/lib/python3/dist-packages/cryptography_vectors/"

static void fail(const struct vectors *v, const char *what)
{
    (void)fprintf(stderr, "vectors: %s:%u: %s (package python3-cryptography-vectors)\n", v->path,
                  v->line, what);
    abort();
}

void vectors_open(struct vectors *v, const char *path)
{
    char full[512];
    memset(v, 0, sizeof *v);
    v->path = path;
    (void)snprintf(full, sizeof full, "%s%s", path[0] == '/' || path[0] == '.' ? "" : DIRECTORY,
                   path);
    v->file = fopen(full, "r");
    if (v->file == NULL) {
        fail(v, "cannot be opened");
    }
}

void vectors_close(struct vectors *v)
{
    for (unsigned i = 0; i < v->count; i++) {
        free(v->entry[i].value);
    }
    (void)fclose(v->file);
    memset(v, 0, sizeof *v);
}

static int find(const struct vectors *v, const char *name)
{
    for (unsigned i = 0; i < v->count; i++) {
        if (strcasecmp(v->entry[i].name, name) == 0) {
            return (int)i;
        }
    }
    return -1;
}

static void set(struct vectors *v, const char *name, const char *value, bool join)
{
    int i = find(v, name);
    size_t old = 0;
    if (i < 0) {
        if (v->count == VECTORS_NAMES) {
            fail(v, "too many names");
        }
        i = (int)v->count++;
        (void)snprintf(v->entry[i].name, sizeof v->entry[i].name, "%s", name);
    }
    old = join && v->entry[i].value != NULL ? strlen(v->entry[i].value) : 0;
    v->entry[i].value = realloc(v->entry[i].value, old + strlen(value) + 1);
    if (v->entry[i].value == NULL) {
        abort();
    }
    memcpy(v->entry[i].value + old, value, strlen(value) + 1);
}

void vectors_set(struct vectors *v, const char *name, const char *value)
{
    set(v, name, value, false);
}

static char *trim(char *s)
{
    size_t n;
    while (isspace((unsigned char)*s)) {
        s++;
    }
    n = strlen(s);
    while (n > 0 && isspace((unsigned char)s[n - 1])) {
        s[--n] = '\0';
    }
    return s;
}

static bool is_end(const char *const *ends, const char *name)
{
    for (; *ends != NULL; ends++) {
        if (strcasecmp(*ends, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Parses "a = b", "[a = b]", "[a]" or "a". Returns the name, or NULL for a section line or
 * prose. */
static const char *take_line(struct vectors *v, char *line)
{
    char *equals;
    size_t n = strlen(line);
    bool section = line[0] == '[' && n > 1 && line[n - 1] == ']';
    if (section) {
        line[n - 1] = '\0';
        line++;
    }
    equals = strchr(line, '=');
    if (equals == NULL) {
        if (section) {
            memcpy(v->outer, v->section, sizeof v->outer);
            (void)snprintf(v->section, sizeof v->section, "%s", line);
            return NULL;
        }
        if (strlen(line) >= sizeof v->entry[0].name) {
            return NULL; /* too long for a name */
        }
        set(v, line, "", false);
        return line;
    }
    *equals = '\0';
    line = trim(line);
    if (strlen(line) >= sizeof v->entry[0].name) {
        return NULL;
    }
    set(v, line, trim(equals + 1), false);
    return section ? NULL : line;
}

/* Reads a record in the PKCS#1 vector format, where a value ends at the next title or non-hex
 * line. */
static bool next_titled(struct vectors *v, const char *const *ends)
{
    char *line = NULL, title[40] = "";
    size_t size = 0;
    bool done = false;
    while (!done && getline(&line, &size, v->file) > 0) {
        char *s = trim(line);
        size_t n = strlen(s);
        v->line++;
        if (s[0] == '#' && n > 3 && n < sizeof title && s[n - 1] == ':') {
            (void)snprintf(title, sizeof title, "%.*s", (int)(n - 3), s + 2);
            set(v, title, "", false);
        } else if (isxdigit((unsigned char)s[0]) && title[0] != '\0') {
            char *to = s;
            for (char *from = s; *from != '\0'; from++) {
                if (isxdigit((unsigned char)*from)) {
                    *to++ = *from;
                }
            }
            *to = '\0';
            set(v, title, s, true);
        } else {
            done = title[0] != '\0' && is_end(ends, title);
            title[0] = '\0';
        }
    }
    if (!done) {
        done = title[0] != '\0' && is_end(ends, title);
    }
    free(line);
    return done;
}

bool vectors_next(struct vectors *v, const char *const *ends)
{
    char *line = NULL;
    size_t size = 0;
    bool done = false;
    v->used = 0;
    if (v->titled) {
        return next_titled(v, ends);
    }
    while (!done && getline(&line, &size, v->file) > 0) {
        char *s = trim(line);
        const char *name;
        v->line++;
        if (s[0] == '#' || s[0] == '\0') {
            continue;
        }
        name = take_line(v, s);
        done = name != NULL && is_end(ends, name);
    }
    free(line);
    return done;
}

const char *vectors_text(const struct vectors *v, const char *name)
{
    int i = find(v, name);
    return i < 0 ? NULL : v->entry[i].value;
}

void vectors_forget(struct vectors *v, const char *name)
{
    int i = find(v, name);
    if (i >= 0) {
        free(v->entry[i].value);
        v->entry[i] = v->entry[--v->count];
        v->entry[v->count].value = NULL;
    }
}

static unsigned digit(struct vectors *v, char c)
{
    const char *digits = "0123456789abcdef";
    const char *at = c == '\0' ? NULL : strchr(digits, tolower((unsigned char)c));
    if (at == NULL) {
        fail(v, "not hex");
        return 0;
    }
    return (unsigned)(at - digits);
}

struct bytes vectors_hex(struct vectors *v, const char *name)
{
    const char *text = vectors_text(v, name);
    uint8_t *start = v->buffer + v->used, *at = start;
    size_t n;
    if (text == NULL) {
        fail(v, name);
        abort();
    }
    n = strlen(text);
    if (v->used + n / 2 + 1 > sizeof v->buffer) {
        fail(v, "too long");
    }
    if (n % 2 != 0) {
        *at++ = (uint8_t)digit(v, *text++);
        n--;
    }
    for (; n > 0; n -= 2, text += 2) {
        *at++ = (uint8_t)(digit(v, text[0]) << 4 | digit(v, text[1]));
    }
    v->used += (size_t)(at - start);
    return bytes_of(start, (size_t)(at - start));
}

struct bytes vectors_number(struct vectors *v, const char *name, size_t size)
{
    struct bytes b = vectors_hex(v, name);
    uint8_t *out = v->buffer + v->used;
    while (b.size > size && b.data[0] == 0) {
        b = bytes_of(b.data + 1, b.size - 1);
    }
    if (b.size > size || v->used + size > sizeof v->buffer) {
        fail(v, name);
    }
    memset(out, 0, size - b.size);
    memcpy(out + size - b.size, b.data, b.size);
    v->used += size;
    return bytes_of(out, size);
}

unsigned vectors_size(const struct vectors *v, const char *name)
{
    const char *text = vectors_text(v, name);
    return text == NULL ? 0 : (unsigned)strtoul(text, NULL, 10);
}

bool vectors_names(const char *spelling, const char *name)
{
    for (; *spelling != '\0'; spelling++) {
        if (*spelling != '-' && *spelling != *name++) {
            return false;
        }
    }
    return *name == '\0';
}

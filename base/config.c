/* SPDX-License-Identifier: Apache-2.0 */
/* Parses configuration files line by line into the caller's variables. Every error names the file
 * and the line. Stateless. */
#include "base/config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/ini.h"
#include "base/limits.h"
#include "base/os/os.h"
#include "base/parse.h"
#include "base/text.h"

#define FILE_MAX_SIZE 1048576u
#define LINE_MAX_SIZE 1022u
#define KEYS_MAX 128u

struct reader {
    const char *path;
    const struct config_key *keys;
    size_t count;
    config_line_cb cb; /* replaces `keys` unless NULL */
    void *arg;
    bool has_commands;
    unsigned line;
    char section[64];
    char *error;
    size_t error_size;
    bool seen[KEYS_MAX];
};

__attribute__((format(printf, 2, 3))) static enum err refuse(struct reader *r,
                                                             const char *format,
                                                             ...)
{
    va_list arguments;
    const int n = snprintf(r->error, r->error_size, "%s:%u: ", r->path, r->line);
    if (n >= 0 && (size_t)n < r->error_size) {
        va_start(arguments, format);
        (void)vsnprintf(r->error + n, r->error_size - (size_t)n, format, arguments);
        va_end(arguments);
    }
    return ERR_CONFIG;
}

/* Returns the position after the line's quoted value, or the line's start if it has none. */
static char *after_quotes(char *text)
{
    char *value = text + strcspn(text, "=#");
    if (*value == '=') {
        do {
            value++;
        } while (text_is_blank(*value));
    }
    char *end = NULL;
    if (*value == '"') {
        end = strchr(value + 1, '"');
    }
    if (end == NULL) {
        return text;
    }
    return end + 1;
}

/* `#` starts a comment after a blank. read_pair removes a value's `;` comment. */
static void cut_comment(void *arg, char *text)
{
    const struct reader *r = arg;
    if (r->has_commands && *text != '[') {
        return;
    }
    for (char *at = after_quotes(text); *at != '\0'; at++) {
        if (*at == '#' && (at == text || text_is_blank(at[-1]))) {
            *at = '\0';
            break;
        }
    }
    if (*text == '[') {
        (void)text_cut_semicolon(text);
    }
}

static bool same_section(const char *row, const char *section)
{
    return strcasecmp(row == NULL ? "" : row, section) == 0;
}

static enum err set_number(struct reader *r, const struct config_key *k, const char *value)
{
    uint64_t number = 0;
    if (!decimal_parse(value, k->maximum, &number) || number < k->minimum) {
        return refuse(r, "%s must be a number from %llu to %llu, not '%s'", k->key,
                      (unsigned long long)k->minimum, (unsigned long long)k->maximum, value);
    }
    *(uint64_t *)k->target = number;
    return ERR_OK;
}

static enum err set_bool(struct reader *r, const struct config_key *k, const char *value)
{
    const bool yes = strcasecmp(value, "true") == 0 || strcasecmp(value, "yes") == 0;
    const bool no = strcasecmp(value, "false") == 0 || strcasecmp(value, "no") == 0;
    if (!yes && !no) {
        return refuse(r, "%s must be true or false, not '%s'", k->key, value);
    }
    *(bool *)k->target = yes;
    if (k->count != NULL) {
        *k->count = 1;
    }
    return ERR_OK;
}

static enum err set_text(struct reader *r, const struct config_key *k, const char *value)
{
    if (strlen(value) >= k->size) {
        return refuse(r, "%s is longer than %zu characters", k->key, k->size - 1);
    }
    memcpy(k->target, value, strlen(value) + 1);
    return ERR_OK;
}

static enum err add_to_list(struct reader *r,
                            const struct config_key *k,
                            const char *value,
                            size_t size)
{
    char(*list)[LIMIT_ADDRESS] = k->target;
    if (*k->count >= k->size) {
        return refuse(r, "%s appears more than %zu times", k->key, k->size);
    }
    if (size >= LIMIT_ADDRESS) {
        return refuse(r, "%s is longer than %u characters", k->key, LIMIT_ADDRESS - 1);
    }
    memcpy(list[*k->count], value, size);
    list[*k->count][size] = '\0';
    (*k->count)++;
    return ERR_OK;
}

static enum err add_words(struct reader *r, const struct config_key *k, const char *value)
{
    static const char separators[] = ", \t";
    for (value += strspn(value, separators); *value != '\0'; value += strspn(value, separators)) {
        const size_t size = strcspn(value, separators);
        TRY(add_to_list(r, k, value, size));
        value += size;
    }
    return ERR_OK;
}

static enum err set_key(struct reader *r, size_t index, const char *value)
{
    const struct config_key *k = &r->keys[index];
    const bool again = r->seen[index];
    r->seen[index] = true;
    if (again && (k->count == NULL || k->kind == CONFIG_BOOL)) {
        return refuse(r, "key '%s' appears twice in section '%s'", k->key, r->section);
    }
    switch (k->kind) {
        case CONFIG_TEXT: return set_text(r, k, value);
        case CONFIG_NUMBER: return set_number(r, k, value);
        case CONFIG_BOOL: return set_bool(r, k, value);
        case CONFIG_LIST:
        case CONFIG_WORDS:
            if (!again) {
                *k->count = 0; /* the file's entries replace the default list */
            }
            if (k->kind == CONFIG_WORDS) {
                return add_words(r, k, value);
            }
            return add_to_list(r, k, value, strlen(value));
        default: abort();
    }
}

/* Whether the value is the path of something that exists, relative to the configuration. */
static bool names_a_file(const struct reader *r, const char *value)
{
    char path[PATH_MAX];
    int directory = 0;
    if (!os_path_is_absolute(value)) {
        directory = (int)os_path_directory_size(r->path);
    }
    const int n = snprintf(path, sizeof(path), "%.*s%s", directory, r->path, value);
    return n > 0 && (size_t)n < sizeof(path) && access(path, F_OK) == 0;
}

/* Strips quotes and a `;` comment. */
static const char *plain_value(char *value)
{
    value = text_cut_semicolon(value);
    const size_t size = strlen(value);
    if (size >= 2 && value[0] == '\'' && value[size - 1] == '\'') {
        value[size - 1] = '\0';
        return value + 1;
    }
    return text_unquote(value);
}

static bool is_one_quotation(const char *value)
{
    return (*value == '"' || *value == '\'') &&
           strchr(value + 1, *value) == value + strlen(value) - 1;
}

static enum err pass_line(struct reader *r, const char *key, const char *value)
{
    const char *problem = r->cb(r->arg, r->line, key, value);
    if (problem == NULL) {
        return ERR_OK;
    }
    return refuse(r, "%s", problem);
}

static enum err read_pair(struct reader *r, const char *key, char *raw)
{
    /* An early release kept single quotes and `;` comments, and may have stored data there. */
    const size_t size = strlen(raw);
    const bool is_path = strpbrk(raw, ";'") != NULL && names_a_file(r, raw);
    /* `setup --backup-dir` writes its path without quotes, and that path may end with `;`. */
    const bool is_bare = is_path && raw[0] == '/' && strpbrk(raw, " \t") == NULL;
    const bool is_command = r->has_commands && !is_one_quotation(raw);
    const char *value = is_bare || is_command ? raw : plain_value(raw);
    if (is_path && strlen(value) != size) {
        return refuse(r,
                      "%s is ambiguous, because a path exists whose name includes the quotes or "
                      "the ';' comment: "
                      "put the whole path in double quotes, or rename it",
                      key);
    }
    if (*key == '\0') {
        return refuse(r, "a value without a key");
    }
    if (*value == '\0') {
        return refuse(r, "key '%s' has no value", key);
    }
    if (r->cb != NULL) {
        return pass_line(r, key, value);
    }
    for (size_t i = 0; i < r->count; i++) {
        if (same_section(r->keys[i].section, r->section) && strcasecmp(r->keys[i].key, key) == 0) {
            return set_key(r, i, value);
        }
    }
    return refuse(r, "unknown key '%s' in section '%s'", key, r->section);
}

static enum err read_section(struct reader *r, const char *name)
{
    if (r->cb != NULL) {
        return pass_line(r, NULL, name);
    }
    for (size_t i = 0; i < r->count; i++) {
        if (*name != '\0' && same_section(r->keys[i].section, name)) {
            (void)snprintf(r->section, sizeof(r->section), "%s", name);
            return ERR_OK;
        }
    }
    return refuse(r, "unknown section '%s'", name);
}

static enum err check_line(struct reader *r, const char *line, size_t size)
{
    if (size > LINE_MAX_SIZE) {
        return refuse(r, "line is longer than %u bytes", LINE_MAX_SIZE);
    }
    const char *advice = "";
    if (memchr(line, '\0', size) != NULL) {
        advice = "; if the line was appended in UTF-16, retype it and save the file as UTF-8";
    }
    for (size_t i = 0; i < size; i++) {
        const unsigned char c = (unsigned char)line[i];
        if ((c < 0x20 && c != '\t') || c == 0x7f) {
            return refuse(r, "control character in column %zu%s", i + 1, advice);
        }
    }
    return ERR_OK;
}

static enum err read_lines(struct reader *r, struct buf *text)
{
    struct ini ini = { .rest = (char *)text->data, .cut_comment = cut_comment, .arg = r };
    for (size_t at = 0, size = 0; at < text->size; at += size + 1) {
        const char *line = ini.rest + at, *end = memchr(line, '\n', text->size - at);
        size = end == NULL ? text->size - at : (size_t)(end - line);
        r->line++;
        TRY(check_line(r, line, size));
    }
    while (ini_next(&ini)) {
        r->line = ini.line;
        REQUIRE(ini.kind != INI_UNCLOSED_SECTION, refuse(r, "a section must end with ']'"));
        REQUIRE(ini.kind != INI_OTHER, refuse(r, "expected a section or 'key = value'"));
        if (ini.kind == INI_SECTION) {
            TRY(read_section(r, ini.name));
        } else {
            TRY(read_pair(r, ini.name, ini.value));
        }
    }
    return ERR_OK;
}

static enum err read_file(struct reader *r, int fd)
{
    BUF_SCOPED text = { 0 };
    const char *why = "";
    enum err e = buf_read(&text, fd, FILE_MAX_SIZE);
    const int code = errno;
    if (e == ERR_OK) {
        e = text_clean(&text, FILE_MAX_SIZE, &why);
    }
    if (e == ERR_OK) {
        return read_lines(r, &text);
    }
    if (e == ERR_IO) {
        why = strerror(code);
    } else if (e != ERR_DATA_INVALID) {
        why = err_text(e);
    }
    (void)snprintf(r->error, r->error_size, "%s: %s", r->path, why);
    return ERR_CONFIG;
}

static enum err read_path(struct reader *r, char *error, size_t error_size)
{
    r->error = error;
    r->error_size = error_size;
    error[0] = '\0';
    const int fd = open(r->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        const int code = errno;
        (void)snprintf(error, error_size, "%s: cannot be opened: %s", r->path, strerror(code));
        if (code == ENOENT) {
            return ERR_NOTFOUND;
        }
        return ERR_CONFIG;
    }
    const enum err e = read_file(r, fd);
    (void)close(fd);
    return e;
}

enum err config_read(
    const char *path, const struct config_key *keys, size_t count, char *error, size_t error_size)
{
    struct reader r = { .path = path, .keys = keys, .count = count };
    assert(count <= KEYS_MAX && error_size > 0);
    for (size_t i = 0; i < count; i++) {
        const bool is_list = keys[i].kind == CONFIG_LIST || keys[i].kind == CONFIG_WORDS;
        assert(keys[i].kind == CONFIG_BOOL || is_list == (keys[i].count != NULL));
        assert(keys[i].section == NULL || strlen(keys[i].section) < sizeof(r.section));
    }
    return read_path(&r, error, error_size);
}

enum err config_each(const char *path, config_line_cb cb, void *arg, char *error, size_t error_size)
{
    struct reader r = { .path = path, .cb = cb, .arg = arg };
    return read_path(&r, error, error_size);
}

enum err config_each_command(
    const char *path, config_line_cb cb, void *arg, char *error, size_t error_size)
{
    struct reader r = { .path = path, .cb = cb, .arg = arg, .has_commands = true };
    return read_path(&r, error, error_size);
}

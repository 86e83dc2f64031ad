/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration file parser, shared by the daemon and the client.
 *
 * A file has `key = value` lines under `[section]` headers. `#` and `;` start a comment at the
 * beginning of a line or after a blank. Keys and sections are case-insensitive, values may be
 * quoted, and any encoding that base/text.h supports is accepted. The caller lists the keys that it
 * knows. An unknown key, a duplicate key or a malformed line is an error with its line number. */
#ifndef RINGKEEP_BASE_CONFIG_H
#define RINGKEEP_BASE_CONFIG_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* CONFIG_WORDS is a CONFIG_LIST whose entries may also share a line, between commas or blanks. */
enum config_kind { CONFIG_TEXT, CONFIG_NUMBER, CONFIG_BOOL, CONFIG_LIST, CONFIG_WORDS };

/* Describes one setting. The type of `target` depends on `kind`:
 *   TEXT    char[size]
 *   NUMBER  uint64_t, between `minimum` and `maximum`
 *   BOOL    bool; the optional *count becomes 1 if the file has the key
 *   LIST    char[size][LIMIT_ADDRESS], with the length in *count; the key may be repeated */
struct config_key {
    const char *section, *key;
    enum config_kind kind;
    void *target;
    size_t size;
    uint64_t minimum, maximum;
    size_t *count;
};

/* Reads the file into the targets. On failure, writes a message with the file and line to
 * error[error_size] and returns ERR_CONFIG, or ERR_NOTFOUND if the file does not exist; the targets
 * may then be partly filled. A LIST in the file replaces the target's previous values. A BOOL is
 * true, yes, false or no. */
enum err config_read(const char *path,
                     const struct config_key *keys,
                     size_t count,
                     char *error,
                     size_t error_size) MUST_USE;

/* For files whose sections repeat or have names. Receives each setting, and each section header as
 * a value whose key is NULL. Returns NULL, or what is wrong with the line. */
typedef const char *(*config_line_cb)(void *arg, unsigned line, const char *key, const char *value);
/* Like config_read, but leaves the meaning of the lines to cb. */
enum err config_each(
    const char *path, config_line_cb cb, void *arg, char *error, size_t error_size) MUST_USE;
/* Like config_each, for values that are shell commands: their quotes, `;` and `#` are left to the
 * shell. Only quotes around a whole value that has no others are removed. */
enum err config_each_command(
    const char *path, config_line_cb cb, void *arg, char *error, size_t error_size) MUST_USE;

#endif

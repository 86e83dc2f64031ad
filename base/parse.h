/* SPDX-License-Identifier: Apache-2.0 */
/* Parses decimal numbers, durations and `key = value` lines. Thread-safe. */
#ifndef RINGKEEP_BASE_PARSE_H
#define RINGKEEP_BASE_PARSE_H

#include <stdbool.h>
#include <stdint.h>

/* Accepts only digits, with a value of at most `max`. Sets *out only on success. */
bool decimal_parse(const char *text, uint64_t max, uint64_t *out);
/* The same, but returns the number, or `invalid`. */
uint64_t decimal_or(const char *text, uint64_t max, uint64_t invalid);
/* Also accepts leading white space and a sign, for inputs where released versions do. */
uint64_t decimal_lenient_or(const char *text, uint64_t max, uint64_t invalid);
/* Reads the number that starts a longer text, by the rules of strtoull: 0 if there is none, and
 * UINT64_MAX on overflow. The caller checks the range. `rest` may be NULL. */
uint64_t decimal_prefix(const char *text, char **rest);

/* Accepts a 32-bit count followed by one of `units`, a subset of "smhdwy", such as 90d. A year has
 * 365 days. */
bool duration_parse_simple(const char *text, const char *units, uint64_t *out_s);
/* Accepts seconds, or a sum such as 1.5h30m. The total must be 0, or 1 to UINT32_MAX seconds. */
bool duration_parse(const char *text, uint64_t *out_s);

/* Accepts on, yes, true, off, no and false, in any case. Sets *out only on success. */
bool switch_parse(const char *text, bool *out);

/* Splits a line in place at its first `=`, and trims both sides. Returns false if it has none. */
bool setting_split(char *line, char **key, char **value);

#endif

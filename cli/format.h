/* SPDX-License-Identifier: Apache-2.0 */
/* Formats dates, names and JSON fields for display. */
#ifndef RINGKEEP_CLI_FORMAT_H
#define RINGKEEP_CLI_FORMAT_H

#include "cli/cli.h"

/* Seconds since 1970 as a date in UTC (output.c). */
#define FORMAT_TIME_SIZE 40u
void format_time(uint64_t seconds, char out[FORMAT_TIME_SIZE]);
/* The string in a JSON object's field, or "" if there is none. */
struct json_t;
const char *format_field(const struct json_t *object, const char *field);
/* Whether format_field returns this text (result.c). */
bool format_is(const struct json_t *object, const char *field, const char *text);
/* Sets the field to the number, or to null for 0 (result.c). */
void format_put_nonzero(struct json_t *object, const char *field, uint64_t number);
/* An object's whole label, with control characters masked, and its whole CKA_ID in hex. Each result
 * is valid until the function's next call. */
const char *format_label(struct bytes label);
const char *format_key_id(struct bytes id);

#endif

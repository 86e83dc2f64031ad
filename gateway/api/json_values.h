/* SPDX-License-Identifier: Apache-2.0 */
/* Typed access to JSON objects and arrays. */
#ifndef RINGKEEP_GATEWAY_API_JSON_VALUES_H
#define RINGKEEP_GATEWAY_API_JSON_VALUES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* These return "", 0 or false for a missing value or one of another type. */
const char *text_or_empty(const json_t *value);
const char *text_of(const json_t *object, const char *name);
const char *text_at(const json_t *array, size_t index);
uint64_t number_of(const json_t *object, const char *name);
bool flag_of(const json_t *object, const char *name);
bool list_has(const json_t *array, const char *text);

#endif

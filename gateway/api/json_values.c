/* SPDX-License-Identifier: Apache-2.0 */
/* Reads JSON values of an expected type. */
#include "gateway/api/json_values.h"

#include <string.h>

const char *text_or_empty(const json_t *value)
{
    const char *text = json_string_value(value);
    return text == NULL ? "" : text;
}

const char *text_of(const json_t *object, const char *name)
{
    return text_or_empty(json_object_get(object, name));
}

const char *text_at(const json_t *array, size_t index)
{
    return text_or_empty(json_array_get(array, index));
}

uint64_t number_of(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

bool flag_of(const json_t *object, const char *name)
{
    return json_object_get(object, name) == json_true();
}

bool list_has(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (strcmp(text_at(array, i), text) == 0) {
            return true;
        }
    }
    return false;
}

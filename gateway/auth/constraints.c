/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, merges and checks the constraints of rules. Where rules share a pattern, their lists are
 * united and the smaller number wins, as in Vault. */
#include "gateway/auth/constraints.h"

#include <ctype.h>
#include <string.h>

#include "base/parse.h"
#include "gateway/api/fields.h"
#include "gateway/api/json_values.h"
#include "gateway/auth/acl.h"
#include "gateway/limits.h"
#include "proto/audit/date.h"

#define ALLOWED "allowed_parameters"
#define DENIED "denied_parameters"
#define REQUIRED "required_parameters"
#define MIN_TTL "min_wrapping_ttl"
#define MAX_TTL "max_wrapping_ttl"
#define PAGE "pagination_limit"
#define EXPIRATION "expiration"
#define FILTER "list_scan_response_keys_filter_path"

/* Returns the object in a field, which is created if necessary. */
static json_t *object_at(json_t *parent, const char *name)
{
    if (json_object_get(parent, name) == NULL) {
        (void)json_object_set_new(parent, name, json_object());
    }
    return json_object_get(parent, name);
}

static bool lower(const char *name, char out[ACL_PATH])
{
    for (size_t i = 0; name != NULL && i < ACL_PATH; i++) {
        out[i] = (char)tolower((unsigned char)name[i]);
        if (name[i] == '\0') {
            return true;
        }
    }
    return false;
}

/* An empty list stands for every value. */
static bool add_parameter(json_t *map, const char *name, json_t *values)
{
    char key[ACL_PATH];
    if (!lower(name, key) || !json_is_array(values)) {
        return false;
    }
    json_t *known = json_object_get(map, key);
    if (known == NULL || json_array_size(values) == 0) {
        return json_object_set_new(map, key, json_copy(values)) == 0;
    }
    return json_array_size(known) == 0 || json_array_extend(known, values) == 0;
}

/* HCL that was converted to JSON has a list around each object. */
static bool add_map(json_t *set, const char *name, json_t *value)
{
    bool good = json_is_object(value) || json_is_array(value);
    for (size_t i = 0; good && i < json_array_size(value); i++) {
        good = add_map(set, name, json_array_get(value, i));
    }
    for (void *at = json_object_iter(value); good && at != NULL;
         at = json_object_iter_next(value, at)) {
        good = add_parameter(object_at(set, name), json_object_iter_key(at),
                             json_object_iter_value(at));
    }
    return good;
}

static bool add_names(json_t *set, const char *name, json_t *value)
{
    json_auto_t *any = json_array();
    bool good = json_is_array(value);
    for (size_t i = 0; good && i < json_array_size(value); i++) {
        good =
            add_parameter(object_at(set, name), json_string_value(json_array_get(value, i)), any);
    }
    return good;
}

static bool keep_min(json_t *set, const char *name, uint64_t number)
{
    const uint64_t known = number_of(set, name);
    return number == 0 || (known != 0 && known < number) ||
           json_object_set_new(set, name, json_integer((json_int_t)number)) == 0;
}

static bool add_number(json_t *set, const char *name, json_t *value)
{
    uint64_t number = (uint64_t)json_integer_value(value);
    return (json_is_integer(value) || decimal_parse(text_or_empty(value), UINT32_MAX, &number)) &&
           number <= UINT32_MAX && keep_min(set, name, number);
}

static bool add_duration(json_t *set, const char *name, json_t *value)
{
    uint64_t seconds = 0;
    if (!json_is_string(value)) {
        return add_number(set, name, value);
    }
    return json_string_length(value) == 0 ||
           (duration_parse(text_or_empty(value), &seconds) && keep_min(set, name, seconds));
}

static bool add_time(json_t *set, const char *name, json_t *value)
{
    uint64_t at_s = (uint64_t)json_integer_value(value);
    const char *text = text_or_empty(value);
    return (json_is_integer(value) || decimal_parse(text, INT64_MAX, &at_s) ||
            date_parse(text, &at_s) == ERR_OK) &&
           at_s <= INT64_MAX && keep_min(set, name, at_s == 0 ? 1 : at_s);
}

/* Notes only that the constraint is present. */
static bool add_mark(json_t *set, const char *name, json_t *value)
{
    const bool empty = (json_is_array(value) && json_array_size(value) == 0) ||
                       (json_is_string(value) && json_string_length(value) == 0);
    return empty || keep_min(set, name, 1);
}

static const struct constraint {
    const char *name;
    bool (*add)(json_t *set, const char *name, json_t *value);
    const char *why; /* the value is invalid or, with add_mark, the constraint is unsupported */
} kinds[] = {
    { ALLOWED, add_map, ALLOWED " must have the form { \"NAME\" = [VALUES] }" },
    { DENIED, add_map, DENIED " must have the form { \"NAME\" = [VALUES] }" },
    { REQUIRED, add_names, REQUIRED " must be a list of names" },
    { MIN_TTL, add_duration, MIN_TTL " must be seconds, or a duration such as 5m" },
    { MAX_TTL, add_duration, MAX_TTL " must be seconds, or a duration such as 5m" },
    { PAGE, add_number, PAGE " must be an integer from 0 to 4294967295" },
    { EXPIRATION, add_time, EXPIRATION " must be a time such as 2030-01-31T12:00:00Z" },
    { "mfa_methods", add_mark, "mfa_methods is not supported on the gateway's paths" },
    { "control_group", add_mark, "control_group is not supported on the gateway's paths" },
    { FILTER, add_mark, FILTER " is not supported on the gateway's paths" },
    /* This restricts only the capability `subscribe`, which no route needs. */
    { "subscribe_event_types", add_names, "subscribe_event_types must be a list of names" },
    { 0 },
};

const struct constraint *constraint_named(const char *name)
{
    for (const struct constraint *kind = kinds; kind->name != NULL; kind++) {
        if (strcmp(kind->name, name) == 0) {
            return kind;
        }
    }
    return NULL;
}

enum err constraint_add(json_t *set, const struct constraint *kind, json_t *value, const char **why)
{
    if (json_is_null(value) || kind->add(set, kind->name, value)) {
        return ERR_OK;
    }
    *why = kind->why;
    return ERR_MALFORMED;
}

enum err constraints_merge(json_t **by_pattern, const char *pattern, const json_t *set)
{
    if (json_object_size(set) == 0) {
        return ERR_OK;
    }
    if (*by_pattern == NULL) {
        *by_pattern = json_object();
    }
    json_t *merged = object_at(*by_pattern, pattern);
    for (const struct constraint *kind = kinds; kind->name != NULL; kind++) {
        json_t *value = json_object_get(set, kind->name);
        if (json_is_object(value)) {
            REQUIRE(add_map(merged, kind->name, value), ERR_NOMEM);
        } else {
            REQUIRE(keep_min(merged, kind->name, number_of(set, kind->name)), ERR_NOMEM);
        }
    }
    return ERR_OK;
}

bool constraints_are_consistent(const json_t *set)
{
    return number_of(set, MAX_TTL) == 0 || number_of(set, MIN_TTL) <= number_of(set, MAX_TTL);
}

bool constraints_have_expired(const json_t *set, uint64_t now_s)
{
    return number_of(set, EXPIRATION) != 0 && number_of(set, EXPIRATION) <= now_s;
}

/* -- checking a request ----------------------------------------------------------------- */

const char *constraints_unsupported(const json_t *set, bool lists)
{
    for (const struct constraint *kind = kinds; kind->name != NULL; kind++) {
        if (kind->add == add_mark && number_of(set, kind->name) != 0 &&
            (lists || strcmp(kind->name, FILTER) != 0)) {
            return kind->why;
        }
    }
    return NULL;
}

const char *constraints_check_wrapping(const json_t *set, uint64_t ttl_s)
{
    const uint64_t max_s = number_of(set, MAX_TTL);
    if (ttl_s < number_of(set, MIN_TTL) || (max_s != 0 && (ttl_s == 0 || ttl_s > max_s))) {
        return "X-Vault-Wrap-TTL must be given, within " MIN_TTL " and " MAX_TTL;
    }
    return NULL;
}

/* `*` is a wildcard only at the ends of a pattern, and not alone. */
static bool text_matches(const char *pattern, const char *text)
{
    const size_t all = strlen(pattern), size = strlen(text);
    const size_t before = all > 1 && pattern[0] == '*', after = all > 1 && pattern[all - 1] == '*';
    const size_t core = all - before - after;
    if (before + after == 0 || size < core) {
        return strcmp(pattern, text) == 0;
    }
    if (before + after == 2) {
        return memmem(text, size, pattern + 1, core) != NULL;
    }
    return memcmp(text + before * (size - core), pattern + before, core) == 0;
}

/* Returns `unknown` for a value that cannot be compared. */
static bool is_listed(const json_t *values, struct bytes text, bool unknown)
{
    if (json_array_size(values) == 0) {
        return values != NULL;
    }
    if (text.size > LIMIT_GATEWAY_SMALL_BODY) {
        return unknown;
    }
    json_auto_t *value = json_loadb((const char *)text.data, text.size, JSON_DECODE_ANY, NULL);
    for (size_t i = 0; i < json_array_size(values); i++) {
        const json_t *listed = json_array_get(values, i);
        if (json_equal(listed, value) ||
            (json_is_string(listed) && json_is_string(value) &&
             text_matches(text_or_empty(listed), text_or_empty(value)))) {
            return true;
        }
    }
    return value == NULL && unknown;
}

static const char *check_parameter(const json_t *set, const char *name, struct bytes value)
{
    const json_t *denied = json_object_get(set, DENIED), *allowed = json_object_get(set, ALLOWED);
    if (json_object_get(denied, "*") != NULL ||
        is_listed(json_object_get(denied, name), value, true)) {
        return "a field or its value is among the " DENIED;
    }
    const json_t *values = json_object_get(allowed, name);
    if (allowed == NULL || (values == NULL && json_object_get(allowed, "*") != NULL) ||
        is_listed(values, value, false)) {
        return NULL;
    }
    return "a field or its value is not among the " ALLOWED;
}

const char *constraints_check_parameters(const json_t *set, struct bytes body)
{
    const json_t *required = json_object_get(set, REQUIRED);
    json_auto_t *seen = json_object();
    struct bytes quoted, value;
    for (size_t count = 0; fields_next_member(&body, &quoted, &value); count++) {
        char key[ACL_PATH];
        if (count == LIMIT_POLICY_PARAMETERS || quoted.size > ACL_PATH) {
            return "the request has too many fields, or too long a name";
        }
        json_auto_t *name =
            json_loadb((const char *)quoted.data, quoted.size, JSON_DECODE_ANY, NULL);
        if (!lower(json_string_value(name), key)) {
            return "a field has an invalid name";
        }
        const char *why = check_parameter(set, key, value);
        if (why != NULL) {
            return why;
        }
        if (json_object_get(required, text_or_empty(name)) != NULL) {
            (void)json_object_set(seen, key, name);
        }
    }
    if (body.size > 0) {
        return "the request's fields cannot be read";
    }
    if (json_object_size(seen) < json_object_size(required)) {
        return "one of the " REQUIRED " is missing";
    }
    return NULL;
}

const char *constraints_check_page(const json_t *set, const char *asked, uint32_t *limit)
{
    uint32_t number = 0;
    *limit = (uint32_t)number_of(set, PAGE);
    if (*limit == 0 ||
        (asked == NULL && json_object_get(json_object_get(set, REQUIRED), "limit") == NULL)) {
        return NULL;
    }
    if (asked != NULL &&
        (strcmp(asked, "max") == 0 || (number_parse(asked, &number) && number <= *limit))) {
        return NULL;
    }
    return "limit must be max, or a number within the " PAGE;
}

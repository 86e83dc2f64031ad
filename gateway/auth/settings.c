/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the loosely typed fields of Vault's clients into one stored form. */
#include <ctype.h>

#include "base/parse.h"
#include "base/text.h"
#include "gateway/auth/auth.h"

bool any_glob_matches(const json_t *patterns, struct bytes text)
{
    for (size_t i = 0; i < json_array_size(patterns); i++) {
        if (glob_matches(text_at(patterns, i), text)) {
            return true;
        }
    }
    return false;
}

enum err set_value(json_t *object, const char *name, json_t *value)
{
    REQUIRE(json_object_set_new(object, name, value) == 0, ERR_NOMEM);
    return ERR_OK;
}

enum err set_number(json_t *object, const char *name, uint64_t number)
{
    return set_value(object, name, json_integer((json_int_t)number));
}

bool is_set(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    return json_string_length(value) + json_array_size(value) + json_object_size(value) > 0;
}

struct bytes without_space(struct bytes text)
{
    while (text.size > 0 && isspace(text.data[text.size - 1])) {
        text.size--;
    }
    while (text.size > 0 && isspace(text.data[0])) {
        text = bytes_of(text.data + 1, text.size - 1);
    }
    return text;
}

json_t *trimmed(struct bytes text)
{
    text = without_space(text);
    return json_stringn(text.size == 0 ? "" : (const char *)text.data, text.size);
}

/* A string's contents, or the JSON text of another short value. */
static const char *word_of(const json_t *value, char out[FIELD_WORD])
{
    if (json_is_string(value)) {
        return text_or_empty(value);
    }
    const size_t size = json_dumpb(value, out, FIELD_WORD, JSON_ENCODE_ANY);
    out[size < FIELD_WORD ? size : 0] = '\0';
    return out[0] == '\0' ? "?" : out;
}

static bool is_among(const char *word, const char *choices)
{
    char framed[FIELD_WORD];
    return strchr(word, '|') == NULL &&
           snprintf(framed, sizeof(framed), "|%s|", word) < (int)sizeof(framed) &&
           strstr(choices, framed) != NULL;
}

static json_t *list_from(json_t *value)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (text_at(value, i)[0] == '\0') {
            return NULL;
        }
    }
    if (json_is_array(value)) {
        return json_copy(value);
    }
    if (!json_is_string(value)) {
        return NULL;
    }
    json_auto_t *list = json_array();
    char *copy = strdup(text_or_empty(value)), *rest = copy;
    bool good = copy != NULL;
    while (good && rest != NULL) {
        const char *element = text_trim(strsep(&rest, ","));
        good = element[0] == '\0' || json_array_append_new(list, json_string(element)) == 0;
    }
    free(copy);
    if (!good) {
        return NULL;
    }
    return json_incref(list);
}

static json_t *real_from(const char *word)
{
    json_auto_t *parsed = json_loads(word, JSON_DECODE_ANY, NULL);
    if (!json_is_number(parsed)) {
        return NULL;
    }
    return json_incref(parsed);
}

static json_t *convert(const struct setting *s, json_t *value)
{
    char buffer[FIELD_WORD];
    const char *word = word_of(value, buffer);
    uint64_t seconds = 0;
    uint32_t number = 0;
    bool flag = false;
    switch (s->kind) {
        case SETTING_TEXT:
            if (json_is_integer(value)) {
                return json_string(word);
            }
            if (!json_is_string(value)) {
                return NULL;
            }
            return json_incref(value);
        case SETTING_FLAG:
            if (!flag_parse(word, &flag)) {
                return NULL;
            }
            return json_boolean(flag);
        case SETTING_NUMBER:
            if (!number_parse(word, &number)) {
                return NULL;
            }
            return json_integer(number);
        case SETTING_DURATION:
            if (!duration_parse(word, &seconds)) {
                return NULL;
            }
            return json_integer((json_int_t)seconds);
        case SETTING_LEEWAY:
            if (!duration_parse(word + (word[0] == '-'), &seconds)) {
                return NULL;
            }
            return json_integer(word[0] == '-' ? -(json_int_t)seconds : (json_int_t)seconds);
        case SETTING_REAL: return real_from(word);
        case SETTING_LIST: return list_from(value);
        case SETTING_MAP:
            if (!json_is_object(value)) {
                return NULL;
            }
            return json_incref(value);
        case SETTING_CHOICE:
            if (!is_among(word, s->other)) {
                return NULL;
            }
            return json_incref(value);
        default: return NULL;
    }
}

static bool is_absent(const struct setting *s, const json_t *value)
{
    return value == NULL || json_is_null(value) ||
           (json_is_string(value) && json_string_length(value) == 0 && s->kind != SETTING_TEXT &&
            s->kind != SETTING_LIST);
}

/* Whether the request leaves a stored value in place. Vault would clear it for null or "". */
static bool is_kept(const struct setting *s, const json_t *given, const json_t *stored)
{
    return s->use == SETTING_HONORED && is_absent(s, json_object_get(given, s->name)) &&
           (s->other == NULL || is_absent(s, json_object_get(given, s->other))) &&
           (is_set(stored, s->name) || flag_of(stored, s->name) || number_of(stored, s->name) != 0);
}

/* Release 0.5.0 ignored an empty value of any type in these fields. */
static bool takes_any_empty(const struct setting *s)
{
    return s->use == SETTING_IGNORED || s->use == SETTING_ECHOED ||
           is_among(s->name, "|token_bound_cidrs|token_num_uses|token_strictly_bind_ip|num_uses|"
                             "secret_id_bound_cidrs|cidr_list|allowed_names|groups_claim|"
                             "clock_skew_leeway|expiration_leeway|not_before_leeway|"
                             "config|name|role|");
}

/* OpenBao trims an array's elements. Doing so would make a role that was written for 0.5.0 match
 * other names. Space around PEM has no effect. */
static void remark_on_space(struct call *c, const char *name, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const struct bytes given = bytes_of_text(text_at(list, i)), bare = without_space(given);
        if (bare.size != given.size && !bytes_start_with(bare, "-----BEGIN")) {
            call_remark(c, "an element of %s keeps the white space around it, unlike in OpenBao",
                        name);
        }
    }
}

static enum err apply(
    struct call *c, const struct setting *s, const char *name, const json_t *given, json_t *out)
{
    static const char *const expected[] = { "a string",
                                            "true or false",
                                            "an integer",
                                            "whole seconds, or a duration of them such as 1h",
                                            "a list of strings",
                                            "an object",
                                            "one of ",
                                            "a number",
                                            "seconds, a duration such as 1m, or -1" };
    char buffer[FIELD_WORD];
    json_t *value = json_object_get(given, name);
    const char *word = word_of(value, buffer);
    const bool empty = is_among(word, "||0|0s|false|null|[]|{}|");
    while (s->name != NULL && strcmp(s->name, name) != 0 &&
           (s->other == NULL || strcmp(s->other, name) != 0)) {
        s++;
    }
    if (s->name == NULL || s->use == SETTING_REFUSED) {
        if (empty || s->use == SETTING_IGNORED) {
            return ERR_OK;
        }
        return call_fail(c, 400, "the field '%.64s' is not supported", name);
    }
    if (is_absent(s, value)) {
        if (c->login_path[0] != '\0' && is_kept(s, given, out)) {
            call_remark(
                c, "%s keeps its value; to clear it, give 0, false or an empty list or text", name);
        }
        return ERR_OK;
    }
    json_auto_t *converted = convert(s, value);
    if (converted == NULL && empty && takes_any_empty(s)) {
        return ERR_OK;
    }
    json_t *newer = NULL;
    if (strcmp(s->name, name) != 0) {
        newer = json_object_get(given, s->name);
    }
    if (!is_absent(s, newer)) {
        json_auto_t *used = convert(s, newer);
        if (!json_equal(used, converted)) {
            call_warn(c, "%s was ignored, because %s is given too", name, s->name);
        }
        return ERR_OK;
    }
    if (s->kind == SETTING_TEXT && converted == NULL && is_among(word, "|[]|{}|") &&
        json_object_get(out, s->name) == NULL) {
        return ERR_OK; /* clients send these for a secret id without metadata */
    }
    if (converted == NULL) {
        return call_fail(c, 400, "%s must be %s%s", name, expected[s->kind],
                         s->kind == SETTING_CHOICE ? s->other : "");
    }
    remark_on_space(c, name, converted);
    return set_value(out, s->name, json_incref(converted));
}

enum err settings_apply(struct call *c, const struct setting *table, json_t *given, json_t *out)
{
    for (void *at = json_object_iter(given); at != NULL; at = json_object_iter_next(given, at)) {
        TRY(apply(c, table, json_object_iter_key(at), given, out));
    }
    return ERR_OK;
}

enum err settings_screen(struct call *c)
{
    const struct setting *last = c->route->settings;
    while (last != NULL && last->name != NULL) {
        last++;
    }
    if (last == NULL || last->use != SETTING_IGNORED) {
        return ERR_OK;
    }
    json_auto_t *given = c->body;
    c->body = json_object();
    return settings_apply(c, c->route->settings, given, c->body);
}

static json_t *default_of(const struct setting *s)
{
    switch (s->kind) {
        case SETTING_TEXT: return json_string("");
        case SETTING_FLAG: return json_false();
        case SETTING_NUMBER:
        case SETTING_REAL:
        case SETTING_LEEWAY:
        case SETTING_DURATION: return json_integer(0);
        case SETTING_LIST: return json_array();
        case SETTING_MAP: return json_object();
        case SETTING_CHOICE: return json_stringn(s->other + 1, strcspn(s->other + 1, "|"));
        default: return NULL;
    }
}

enum err settings_complete(const struct setting *table, json_t *document)
{
    for (const struct setting *s = table; s->name != NULL; s++) {
        json_t *value = json_object_get(document, s->name);
        const bool renamed =
            s->kind != SETTING_CHOICE && s->other != NULL && strcmp(s->name, "name") != 0;
        if (value == NULL && s->use != SETTING_ECHOED) {
            TRY(set_value(document, s->name, default_of(s)));
        }
        if (value != NULL && renamed) {
            TRY(set_value(document, s->other, json_incref(value)));
        }
    }
    return ERR_OK;
}

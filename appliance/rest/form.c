/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the JSON body or query parameters of a REST request into an admin request frame. */
#include "appliance/rest/form.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/wire.h"
#include "base/text.h"
#include "proto/frame.h"
#include "proto/delegation.h"
#include "proto/policy.h"

#include <admin.pb-c.h>

#define ARGUMENTS 80u /* enough for `keyring batch`: 64 keyrings plus options */
#define ENVELOPES 72u

struct form {
    const struct answer_command *command;
    uint64_t op;
    Ringkeep__AdminRequest request;
    Ringkeep__AdminArgument argument[ARGUMENTS], *arguments[ARGUMENTS];
    Ringkeep__AdminEnvelope envelope[ENVELOPES], *envelopes[ENVELOPES];
    struct buf *bytes; /* decoded values, which never exceed the input's size */
    size_t size;
    char *problem;
};

__attribute__((format(printf, 2, 3))) static enum err usage_error(struct form *f,
                                                                  const char *format,
                                                                  ...)
{
    va_list list;
    va_start(list, format);
    (void)vsnprintf(f->problem, FORM_PROBLEM_SIZE, format, list);
    va_end(list);
    return ERR_USAGE;
}

/* Reserves `size` more bytes at a stable address. */
static uint8_t *take_space(const struct form *f, size_t size)
{
    uint8_t *at = f->bytes->data + f->bytes->size;
    if (size > f->size - f->bytes->size) {
        return NULL;
    }
    f->bytes->size += size;
    return at;
}

static enum err open_form(struct form *f, size_t size)
{
    uint8_t *at = NULL;
    f->request = (Ringkeep__AdminRequest)RINGKEEP__ADMIN_REQUEST__INIT;
    f->request.command = wire_text(f->command->command);
    f->request.arguments = f->arguments;
    f->request.envelopes = f->envelopes;
    f->size = size + 1;
    return buf_reserve(f->bytes, f->size, f->size, &at);
}

/* -- values ------------------------------------------------------------------------------------ */

static Ringkeep__AdminArgument *add(struct form *f, const char *name)
{
    const size_t n = f->request.n_arguments;
    if (n == ARGUMENTS) {
        return NULL;
    }
    f->argument[n] = (Ringkeep__AdminArgument)RINGKEEP__ADMIN_ARGUMENT__INIT;
    f->argument[n].name = wire_text(name);
    f->arguments[n] = &f->argument[n];
    f->request.n_arguments++;
    return &f->argument[n];
}

static enum err add_text(struct form *f, const char *name, const char *text)
{
    Ringkeep__AdminArgument *a = add(f, name);
    if (a == NULL) {
        return usage_error(f, "too many arguments: the limit is %u", ARGUMENTS);
    }
    a->text = wire_text(text);
    return ERR_OK;
}

static enum err take_hex(struct form *f,
                         const char *name,
                         const char *text,
                         ProtobufCBinaryData *out)
{
    const size_t size = text == NULL ? 0 : strlen(text) / 2;
    uint8_t *at = NULL;
    if (text != NULL && 2 * size == strlen(text)) {
        at = take_space(f, size);
    }
    if (at == NULL || hex_to(text, at, size) != ERR_OK) {
        return usage_error(f, "'%.64s' must be a string of hexadecimal digits, two per byte", name);
    }
    *out = wire_array(at, size);
    return ERR_OK;
}

static enum err add_hex(struct form *f, const char *name, const char *text)
{
    Ringkeep__AdminArgument *a = add(f, name);
    if (a == NULL) {
        return usage_error(f, "too many arguments: the limit is %u", ARGUMENTS);
    }
    a->has_data = 1;
    return take_hex(f, name, text, &a->data);
}

/* Encodes an object that maps policy numbers to values, such as {"33": 10, "37": 0}. */
static enum err add_policies(struct form *f, const char *name, const json_t *value)
{
    struct policy_changes changes = { .count = 0 };
    Ringkeep__AdminArgument *a = add(f, name);
    for (unsigned n = 0; n < POLICY_NUMBERS; n++) {
        char number[8];
        (void)snprintf(number, sizeof number, "%u", n);
        const json_t *one = json_object_get(value, number);
        const json_int_t is = json_integer_value(one);
        if (one != NULL && (!json_is_integer(one) || is < 0 || is > UINT32_MAX ||
                            policy_change_add(&changes, n, (uint32_t)is) != ERR_OK)) {
            return usage_error(f, "the value of policy %u in '%.64s' must be a number", n, name);
        }
    }
    uint8_t *at = take_space(f, POLICY_CHANGE * changes.count);
    if (a == NULL || at == NULL || changes.count == 0 || changes.count != json_object_size(value)) {
        return usage_error(
            f, "'%.64s' must be an object that maps policy numbers to values: {\"33\": 10}", name);
    }
    a->has_data = 1;
    a->data = wire_array(at, policy_change_encode(&changes, at));
    return ERR_OK;
}

static enum err add_keyrings(struct form *f, const char *name, const json_t *value)
{
    bool more = true; /* stays true if the list is empty or has an invalid entry */
    for (size_t i = 0; i < json_array_size(value); i++) {
        const json_t *one = json_array_get(value, i);
        const char *label = json_string_value(json_object_get(one, "label"));
        if (label == NULL) {
            break;
        }
        TRY(add_hex(f, name, json_string_value(json_object_get(one, "id"))));
        f->argument[f->request.n_arguments - 1].text = wire_text(label);
        more = i + 1 < json_array_size(value);
    }
    if (!more) {
        return ERR_OK;
    }
    return usage_error(f, "'%.64s' must be a list of objects with label and id", name);
}

/* Adds a number as text, which handlers expect. Strings are accepted too, for older callers. */
static enum err add_number(struct form *f, const char *name, const json_t *value)
{
    char digits[24];
    if (json_is_string(value)) {
        return add_text(f, name, json_string_value(value));
    }
    const size_t size = (size_t)snprintf(digits, sizeof digits, "%lld", json_integer_value(value));
    uint8_t *at = take_space(f, size + 1);
    if (!json_is_integer(value) || json_integer_value(value) < 0 || at == NULL) {
        return usage_error(f, "'%.64s' must be a whole number, 0 or more", name);
    }
    memcpy(at, digits, size + 1);
    return add_text(f, name, (const char *)at);
}

static enum err add_value(struct form *f,
                          const char *name,
                          const json_t *value,
                          enum answer_type type)
{
    const char *text = json_string_value(value);
    switch (type) {
        case ANSWER_FLAG:
            if (!json_is_boolean(value)) {
                return usage_error(f, "'%.64s' must be true or false", name);
            }
            if (!json_is_true(value)) {
                return ERR_OK;
            }
            return add_text(f, name, "yes");
        case ANSWER_HEX: return add_hex(f, name, text);
        case ANSWER_POLICIES: return add_policies(f, name, value);
        case ANSWER_KEYRINGS: return add_keyrings(f, name, value);
        case ANSWER_NUMBER:
        case ANSWER_TIME:
        case ANSWER_EITHER: return add_number(f, name, value);
        case ANSWER_TEXT:
        case ANSWER_SECRET:
        case ANSWER_STEPS:
        case ANSWER_VALUES:
        case ANSWER_VERDICTS:
        default:
            if (text != NULL) {
                return add_text(f, name, text);
            }
            return usage_error(f, "'%.64s' must be a string", name);
    }
}

/* -- passwords ---------------------------------------------------------------------------- */

/* Parses a delegation token, as `po delegate` prints it, in place of the officer's password. */
static enum err take_delegation(struct form *f, const char *text, ProtobufCBinaryData *out)
{
    uint8_t *at = NULL;
    if (text != NULL) {
        at = take_space(f, DELEGATION_SIZE);
    }
    if (at == NULL || !delegation_from_text(bytes_of_text(text), at)) {
        return usage_error(
            f, "'lent' must be a delegation token (rkl_..) from 'ringkeep po delegate' or "
               "'co delegate'");
    }
    *out = wire_array(at, DELEGATION_SIZE);
    return ERR_OK;
}

static enum err add_login(struct form *f, const json_t *login)
{
    const size_t n = f->request.n_envelopes;
    const char *purpose = json_string_value(json_object_get(login, "purpose"));
    if (n == ENVELOPES || purpose == NULL) {
        return usage_error(f,
                           "each of 'logins' needs purpose, challenge and envelope, or purpose and "
                           "lent: see 'ringkeep seal'");
    }
    const bool delegation = json_object_get(login, "lent") != NULL;
    if (json_object_size(login) > (delegation ? 2u : 3u)) {
        return usage_error(
            f,
            "each of 'logins' accepts only purpose, challenge and envelope, or purpose and lent");
    }
    f->envelope[n] = (Ringkeep__AdminEnvelope)RINGKEEP__ADMIN_ENVELOPE__INIT;
    f->envelope[n].purpose = wire_text(purpose);
    f->envelopes[n] = &f->envelope[n];
    f->request.n_envelopes++;
    if (delegation) {
        return take_delegation(f, json_string_value(json_object_get(login, "lent")),
                               &f->envelope[n].envelope);
    }
    TRY(take_hex(f, "challenge", json_string_value(json_object_get(login, "challenge")),
                 &f->envelope[n].challenge));
    return take_hex(f, "envelope", json_string_value(json_object_get(login, "envelope")),
                    &f->envelope[n].envelope);
}

static enum err add_logins(struct form *f, const json_t *logins)
{
    if (!json_is_array(logins)) {
        return usage_error(f, "'logins' must be a list: see 'ringkeep seal'");
    }
    for (size_t i = 0; i < json_array_size(logins); i++) {
        TRY(add_login(f, json_array_get(logins, i)));
    }
    return ERR_OK;
}

/* -- the complete request -- */

/* Reports an unknown parameter and lists those that the command takes. */
static enum err unknown(struct form *f, const char *name)
{
    const char *list = f->command->arguments, *takes = f->command->takes;
    struct answer_name n;
    char all[256] = "";
    while (answer_argument(&list, &n) == ERR_OK || answer_next(&takes, &n)) {
        const size_t used = strlen(all);
        (void)snprintf(all + used, sizeof all - used, "%s%s", used == 0 ? "" : ", ", n.name);
    }
    return usage_error(f, "'%s' does not take '%.64s'; it takes %s", f->command->command, name,
                       all[0] == '\0' ? "nothing" : all);
}

static enum err check_needed(struct form *f)
{
    const char *list = f->command->arguments, *takes = f->command->takes;
    struct answer_name n;
    while (answer_argument(&list, &n) == ERR_OK || answer_next(&takes, &n)) {
        bool has = !n.needed;
        for (size_t i = 0; i < f->request.n_arguments && !has; i++) {
            has = strcmp(f->argument[i].name, n.name) == 0;
        }
        if (!has) {
            return usage_error(f, "'%s' needs '%s'", f->command->command, n.name);
        }
    }
    return ERR_OK;
}

static enum err take_member(struct form *f, const char *name, const json_t *value)
{
    struct answer_name n;
    if (answer_login_count(f->command->logins) > 0 && strcmp(name, "logins") == 0) {
        return add_logins(f, value);
    }
    if (answer_takes(f->command, name, &n)) {
        return add_value(f, name, value, n.type);
    }
    return unknown(f, name);
}

static enum err take_object(struct form *f, json_t *object)
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        TRY(take_member(f, json_object_iter_key(at), json_object_iter_value(at)));
    }
    return ERR_OK;
}

/* Adds the query's parameters. `text` is a sequence of NUL-terminated "name=value" strings. */
static enum err take_query(struct form *f, struct buf *text)
{
    struct answer_name n;
    for (size_t at = 0; at < text->size;) {
        char *name = (char *)text->data + at, *value = strchr(name, '=');
        at += strlen(name) + 1;
        if (value == NULL) {
            return usage_error(f, "query parameter '%.64s' has no value: write name=value", name);
        }
        *value++ = '\0';
        if (!answer_takes(f->command, name, &n)) {
            return unknown(f, name);
        }
        TRY(add_text(f, name, value));
    }
    return ERR_OK;
}

static enum err finish(struct form *f, struct buf *out)
{
    TRY(check_needed(f));
    return message_append(out, FRAME_ADMIN, f->op, &f->request, LIMIT_FRAME_ADMIN);
}

static enum err read_body(struct form *f, struct buf *text, json_t **out)
{
    const char *why = "";
    json_error_t error;
    if (text->size == 0) {
        *out = json_object(); /* a command without parameters */
        REQUIRE(*out != NULL, ERR_NOMEM);
        return ERR_OK;
    }
    const enum err e = text_clean(text, 2 * text->size + 4, &why);
    if (e != ERR_OK) {
        (void)usage_error(f, "the body %s", e == ERR_DATA_INVALID ? why : err_text(e));
        return e;
    }
    *out = json_loadb((const char *)text->data, text->size, JSON_REJECT_DUPLICATES, &error);
    if (*out == NULL) {
        return usage_error(f, "the body is not valid JSON: %s, in line %d", error.text, error.line);
    }
    if (json_is_object(*out)) {
        return ERR_OK;
    }
    return usage_error(f, "the body must be a JSON object: {\"label\": \"a\"}");
}

enum err form_frame(const struct answer_command *v,
                    uint64_t op,
                    struct buf *text,
                    struct buf *out,
                    char problem[FORM_PROBLEM_SIZE])
{
    BUF_SCOPED bytes = { 0 };
    struct form f = { .command = v, .op = op, .bytes = &bytes, .problem = problem };
    json_t *object = NULL;
    problem[0] = '\0';
    TRY(open_form(&f, text->size));
    if (v->read_only) {
        TRY(take_query(&f, text));
        return finish(&f, out);
    }
    enum err e = read_body(&f, text, &object);
    if (e == ERR_OK) {
        e = take_object(&f, object);
    }
    if (e == ERR_OK) {
        e = finish(&f, out);
    }
    json_decref(object);
    return e;
}

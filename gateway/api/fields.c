/* SPDX-License-Identifier: Apache-2.0 */
/* A validating JSON scanner (RFC 8259). Strings of plain ASCII, such as base64, are used in place.
 * jansson validates and decodes all others. */
#include "gateway/api/fields.h"

#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "base/crypt/base64.h"
#include "base/parse.h"
#include "gateway/common/writer.h"
#include "gateway/limits.h"

#define EVERY_BYTE(value) (0x0101010101010101ull * (value))
#define CHUNK 1024u /* bytes of a string that jansson decodes at once */
#define ESCAPE 6u   /* bytes of the longest escape sequence */

const char fields_no_memory[] = "cannot be read for lack of memory: retry shortly";

static const struct bytes names[FIELD_COUNT] = {
#define FIELD(name, text) { (const uint8_t *)(text), sizeof(text) - 1 },
#include "gateway/api/fields.def"
};

static const struct field_rule no_rules[] = { { 0 } };

struct scanner {
    const uint8_t *at, *end;
};

static bool take(struct scanner *s, uint8_t c)
{
    const bool found = s->at < s->end && *s->at == c;
    if (found) {
        s->at++;
    }
    return found;
}

static void skip_space(struct scanner *s)
{
    while (take(s, ' ') || take(s, '\n') || take(s, '\r') || take(s, '\t')) {
    }
}

static bool take_mark(struct scanner *s, uint8_t c)
{
    skip_space(s);
    return take(s, c);
}

static bool take_word(struct scanner *s, const char *word)
{
    const size_t size = strlen(word);
    const bool found = (size_t)(s->end - s->at) >= size && memcmp(s->at, word, size) == 0;
    if (found) {
        s->at += size;
    }
    return found;
}

static bool take_digits(struct scanner *s)
{
    const uint8_t *start = s->at;
    while (s->at < s->end && *s->at >= '0' && *s->at <= '9') {
        s->at++;
    }
    return s->at > start;
}

static bool take_number(struct scanner *s)
{
    (void)take(s, '-');
    if (!(take(s, '0') || take_digits(s)) || (take(s, '.') && !take_digits(s))) {
        return false;
    }
    if (!take(s, 'e') && !take(s, 'E')) {
        return true;
    }
    (void)(take(s, '+') || take(s, '-'));
    return take_digits(s);
}

/* Whether the text starts with a UTF-8 continuation byte or an escaped low surrogate. */
static bool continues_character(const uint8_t *at, size_t size)
{
    return (at[0] & 0xc0) == 0x80 || (size >= ESCAPE && at[0] == '\\' && at[1] == 'u' &&
                                      (at[2] | 0x20) == 'd' && (at[3] | 0x20) >= 'c');
}

/* Returns the size of a prefix that ends between characters: less than CHUNK + 3 * ESCAPE. */
static size_t chunk_size(const uint8_t *text, size_t size)
{
    size_t at = 0;
    while (at < size && at < CHUNK + 2 * ESCAPE &&
           (at < CHUNK || continues_character(text + at, size - at))) {
        if (text[at] != '\\') {
            at++;
        } else if (at + 1 < size && text[at + 1] == 'u') {
            at += ESCAPE;
        } else {
            at += 2;
        }
    }
    return at < size ? at : size;
}

/* Decodes a string into `out`, or only validates it if that is NULL. It works in chunks, because
 * jansson needs three times its input. errno is ENOMEM afterward if memory ran short. */
static bool decode_string(struct bytes quoted, struct buf *out)
{
    char chunk[CHUNK + 3 * ESCAPE + 2] = "\"";
    bool good = true;
    for (size_t at = 1, size = 0; good && at < quoted.size - 1; at += size) {
        size = chunk_size(quoted.data + at, quoted.size - 1 - at);
        memcpy(chunk + 1, quoted.data + at, size);
        chunk[size + 1] = '"';
        json_auto_t *part = json_loadb(chunk, size + 2, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
        const struct bytes text = bytes_of(json_string_value(part), json_string_length(part));
        good = part != NULL && (out == NULL || buf_append(out, text, quoted.size) == ERR_OK);
        bytes_wipe(chunk + 1, size);
    }
    return good;
}

/* Skips eight bytes at a time while all are ASCII above the quote, and none is a backslash. A byte
 * that is too small borrows in the subtraction, which sets its top bit. */
static const uint8_t *skip_plain(const uint8_t *at, const uint8_t *end)
{
    for (uint64_t word; end - at >= 8; at += 8) {
        memcpy(&word, at, sizeof(word));
        const uint64_t low = word - EVERY_BYTE('"' + 1);
        const uint64_t backslash = (word ^ EVERY_BYTE('\\')) - EVERY_BYTE(1);
        if (((word | low | backslash) & EVERY_BYTE(0x80)) != 0) {
            break;
        }
    }
    return at;
}

/* Scans and validates a string whose opening quote has been consumed. */
static bool take_string(struct scanner *s)
{
    const uint8_t *start = s->at - 1;
    bool plain = true;
    s->at = skip_plain(s->at, s->end);
    while (s->at < s->end && *s->at != '"') {
        plain = plain && *s->at >= ' ' && *s->at < 0x80 && *s->at != '\\';
        s->at += *s->at == '\\' && s->end - s->at > 1 ? 2 : 1;
    }
    if (!take(s, '"')) {
        return false;
    }
    return plain || decode_string(bytes_of(start, (size_t)(s->at - start)), NULL);
}

/* Returns a scanned string's contents, which *holder may own. The data is NULL if out of memory. */
static struct bytes unquote(struct bytes quoted, struct buf *holder)
{
    if (memchr(quoted.data, '\\', quoted.size) == NULL) {
        return bytes_of(quoted.data + 1, quoted.size - 2);
    }
    allocate_exactly(holder, quoted.size);
    if (decode_string(quoted, holder)) {
        return buf_bytes(holder);
    }
    return bytes_of(NULL, 0);
}

static bool store_field(struct fields *out, struct bytes quoted, struct bytes value)
{
    BUF_SCOPED holder = { 0 };
    const struct bytes name = unquote(quoted, &holder);
    const struct field_rule *rule = out->rules;
    while (rule->kind != AS_END && !bytes_equal(name, names[rule->field])) {
        rule++;
    }
    if (value.data[0] == 'n') {
        value.size = 0;
    }
    if ((rule->where & out->source) != 0) {
        if (rule->kind != AS_IGNORED) {
            out->value[rule->field] = value;
        }
    } else if (rule->where == IN_PATH) {
        if (value.size > 0) {
            out->misplaced = fields_name(rule->field);
        }
    } else if (out->unknown_count < LIMIT_GATEWAY_UNKNOWN_FIELDS) {
        out->unknown[out->unknown_count++] = bytes_of(quoted.data + 1, quoted.size - 2);
    }
    return name.data != NULL;
}

static bool take_value(struct scanner *s, unsigned depth, struct bytes *out);

/* take_object and take_array start after the opening bracket. `out` may be NULL. */
static bool take_object(struct scanner *s, unsigned depth, struct fields *out)
{
    if (take_mark(s, '}')) {
        return true;
    }
    do {
        struct bytes name, value;
        if (!take_value(s, depth, &name) || name.data[0] != '"' || !take_mark(s, ':') ||
            !take_value(s, depth, &value) || (out != NULL && !store_field(out, name, value))) {
            return false;
        }
    } while (take_mark(s, ','));
    return take(s, '}');
}

static bool take_array(struct scanner *s, unsigned depth, size_t *count)
{
    if (take_mark(s, ']')) {
        return true;
    }
    do {
        struct bytes value;
        if (!take_value(s, depth, &value)) {
            return false;
        }
        ++*count;
    } while (take_mark(s, ','));
    return take(s, ']');
}

static bool take_value(struct scanner *s, unsigned depth, struct bytes *out)
{
    size_t count = 0;
    bool good = depth < LIMIT_GATEWAY_JSON_DEPTH;
    skip_space(s);
    const uint8_t *start = s->at;
    if (take(s, '"')) {
        good = take_string(s);
    } else if (take(s, '{')) {
        good = good && take_object(s, depth + 1, NULL);
    } else if (take(s, '[')) {
        good = good && take_array(s, depth + 1, &count);
    } else {
        good =
            take_word(s, "null") || take_word(s, "true") || take_word(s, "false") || take_number(s);
    }
    *out = bytes_of(start, (size_t)(s->at - start));
    return good;
}

/* Checks a value's type, and returns whether it differs from false, 0 or the first choice. Bytes
 * are checked when they are decoded. */
static bool check_value(struct fields *f, const struct field_rule *rule)
{
    if (rule->kind == AS_FLAG) {
        return fields_flag(f, rule->field);
    }
    if (rule->kind == AS_NUMBER) {
        return fields_number(f, rule->field) != 0;
    }
    return rule->kind != AS_CHOICE || fields_choice(f, rule->field) != 0;
}

static void apply_rules(struct fields *f)
{
    for (const struct field_rule *rule = f->rules; rule->kind != AS_END; rule++) {
        if (rule->refusal == NULL && rule->kind != AS_CHOICE) {
            continue; /* checked when it is read, so that a field without effect cannot fail */
        }
        if (fields_has(f, rule->field) && check_value(f, rule) && rule->refusal != NULL) {
            fields_refuse(f, rule->field, rule->refusal);
        }
    }
}

bool fields_parse(struct bytes text, const struct field_rule *rules, struct fields *out)
{
    struct scanner s = { text.data, text.data + text.size };
    *out = (struct fields){ .rules = rules == NULL ? no_rules : rules, .source = IN_BODY };
    errno = 0;
    (void)take_word(&s, "\xef\xbb\xbf");
    bool good;
    if (take_mark(&s, '{')) {
        good = take_object(&s, 0, out);
    } else {
        good = s.at == s.end || take_word(&s, "null");
    }
    skip_space(&s);
    if (!good || s.at != s.end) {
        *out =
            (struct fields){ .rules = no_rules,
                             .subject = "the body",
                             .problem = errno == ENOMEM ? fields_no_memory
                                                        : "is not a valid JSON object in UTF-8" };
    }
    apply_rules(out);
    return out->problem == NULL;
}

size_t fields_count(struct bytes array)
{
    size_t count = 0;
    if (array.size == 0) {
        return 0;
    }
    struct scanner s = { array.data, array.data + array.size };
    if (take(&s, '[') && take_array(&s, 0, &count)) {
        return count;
    }
    return 0;
}

bool fields_next(struct bytes *array, const struct field_rule *rules, struct fields *out)
{
    struct scanner s = { array->data, array->data + array->size };
    *out = (struct fields){ .rules = rules, .source = IN_ITEM };
    errno = 0;
    const bool good =
        (take_mark(&s, ',') || take(&s, '[')) && take_mark(&s, '{') && take_object(&s, 0, out);
    out->problem = !good && errno == ENOMEM ? fields_no_memory : NULL;
    apply_rules(out);
    *array = bytes_of(s.at, (size_t)(s.end - s.at));
    return good;
}

bool fields_next_member(struct bytes *object, struct bytes *name, struct bytes *value)
{
    struct scanner s = { object->data, object->data + object->size };
    (void)take_word(&s, "\xef\xbb\xbf");
    if (!(take_mark(&s, ',') || take(&s, '{')) || take_mark(&s, '}')) {
        object->size = 0;
        return false;
    }
    if (!take_value(&s, 0, name) || !take_mark(&s, ':') || !take_value(&s, 0, value)) {
        return false;
    }
    *object = bytes_of(s.at, (size_t)(s.end - s.at));
    return true;
}

/* -- values ----------------------------------------------------------------------------- */

bool number_parse(const char *text, uint32_t *out)
{
    const size_t digits = strspn(text, "0123456789");
    const unsigned long long number = decimal_prefix(text, NULL);
    *out = (uint32_t)number;
    return digits > 0 && number <= UINT32_MAX &&
           (text[digits] == '\0' || strcmp(text + digits, ".0") == 0);
}

bool flag_parse(const char *text, bool *out)
{
    *out = strcasecmp(text, "true") == 0 || strcasecmp(text, "t") == 0 || strcmp(text, "1") == 0;
    return *out || strcasecmp(text, "false") == 0 || strcasecmp(text, "f") == 0 ||
           strcmp(text, "0") == 0;
}

const char *fields_name(enum field which)
{
    return (const char *)names[which].data;
}

const struct field_rule *fields_rule(const struct fields *f, enum field which)
{
    const struct field_rule *rule = f->rules;
    while (rule->kind != AS_END && rule->field != which) {
        rule++;
    }
    return rule;
}

void fields_refuse(struct fields *f, enum field which, const char *problem)
{
    if (f->problem == NULL) {
        f->subject = fields_name(which);
        f->problem = problem;
    }
}

bool fields_has(const struct fields *f, enum field which)
{
    const struct bytes value = f->value[which];
    return value.size > 0 && (value.size != 2 || value.data[0] != '"');
}

bool fields_mentions(const struct fields *f, enum field which)
{
    return f->value[which].data != NULL;
}

const char *fields_word(struct fields *f, enum field which, char out[FIELD_WORD])
{
    BUF_SCOPED holder = { 0 };
    struct bytes value = f->value[which];
    const struct field_rule *rule = fields_rule(f, which);
    out[0] = '\0';
    if (!fields_has(f, which) && rule->otherwise != NULL) {
        value = bytes_of_text(rule->otherwise);
    }
    if (value.size == 0) {
        return out;
    }
    if (value.data[0] == '"') {
        value = unquote(value, &holder);
    }
    if (value.data == NULL || value.size >= FIELD_WORD ||
        memchr(value.data, 0, value.size) != NULL) {
        fields_refuse(f, which, value.data == NULL ? fields_no_memory : "has an unsupported value");
        return out;
    }
    memcpy(out, value.data, value.size);
    out[value.size] = '\0';
    for (size_t i = 0; rule->kind == AS_LOWERCASE && i < value.size; i++) {
        out[i] = (char)tolower(value.data[i]);
    }
    return out;
}

bool fields_flag(struct fields *f, enum field which)
{
    char word[FIELD_WORD];
    bool flag = false;
    if (fields_has(f, which) && !flag_parse(fields_word(f, which, word), &flag)) {
        fields_refuse(f, which, "must be true or false");
    }
    return flag;
}

uint32_t fields_number(struct fields *f, enum field which)
{
    char word[FIELD_WORD];
    uint32_t number = 0;
    if (fields_word(f, which, word)[0] != '\0' && !number_parse(word, &number)) {
        fields_refuse(f, which, "must be an integer from 0 to 4294967295");
    }
    return number;
}

uint64_t fields_duration(struct fields *f, enum field which)
{
    char word[FIELD_WORD];
    uint64_t seconds = 0;
    if (fields_has(f, which) && !duration_parse(fields_word(f, which, word), &seconds)) {
        fields_refuse(f, which, "must be seconds, or a duration such as 24h");
    }
    return seconds;
}

unsigned fields_choice(struct fields *f, enum field which)
{
    char word[FIELD_WORD];
    if (!fields_has(f, which)) {
        return 0;
    }
    const struct bytes given = bytes_of_text(fields_word(f, which, word));
    const char *choice = fields_rule(f, which)->choices;
    for (unsigned i = 0; choice != NULL && *choice != '\0'; i++) {
        const size_t size = strcspn(choice, "|");
        if (bytes_equal(given, bytes_of(choice, size))) {
            return i;
        }
        choice += size + (choice[size] == '|');
    }
    fields_refuse(f, which, "has an unsupported value");
    return 0;
}

/* Decodes base64. Like Go's decoder, it accepts the line breaks that base64(1) writes. */
static enum err decode_base64(struct bytes text, bool url, struct buf *out)
{
    enum err (*decode)(const char *, size_t, struct buf *, size_t) = url ? base64url_to : base64_to;
    BUF_SCOPED joined = { 0 };
    uint8_t *at = NULL;
    allocate_exactly(out, text.size / 4 * 3 + 3);
    const enum err e = decode((const char *)text.data, text.size, out, LIMIT_GATEWAY_BODY);
    if (e == ERR_OK || e == ERR_NOMEM) {
        return e;
    }
    allocate_exactly(&joined, text.size + 1);
    TRY(buf_reserve(&joined, text.size, LIMIT_GATEWAY_BODY, &at));
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] != '\n' && text.data[i] != '\r') {
            at[joined.size++] = text.data[i];
        }
    }
    if (joined.size == 0) {
        return ERR_OK;
    }
    return decode((const char *)at, joined.size, out, LIMIT_GATEWAY_BODY);
}

static struct bytes string_of(struct fields *f, enum field which, struct buf *holder)
{
    const struct bytes value = f->value[which];
    if (value.size == 0 || value.data[0] != '"') {
        return bytes_of(NULL, 0);
    }
    const struct bytes text = unquote(value, holder);
    if (text.data == NULL) {
        fields_refuse(f, which, fields_no_memory);
    }
    return text;
}

static void check_decoded(struct fields *f, enum field which, enum err e)
{
    if (e != ERR_OK) {
        fields_refuse(f, which, e == ERR_NOMEM ? fields_no_memory : "is not valid base64");
    }
}

void fields_base64(struct fields *f, enum field which, struct buf *out)
{
    BUF_SCOPED holder = { 0 };
    const struct bytes text = string_of(f, which, &holder);
    if (fields_has(f, which)) {
        check_decoded(f, which,
                      text.data == NULL ? ERR_MALFORMED : decode_base64(text, false, out));
    }
}

uint32_t fields_versioned(struct fields *f, enum field which, bool url, struct buf *out)
{
    BUF_SCOPED holder = { 0 };
    const struct bytes text = string_of(f, which, &holder);
    if (text.size == 0) {
        fields_refuse(f, which, "is missing, or is not a string");
        return 0;
    }
    struct scanner s = { text.data, text.data + text.size };
    const bool prefixed = take_word(&s, "vault:v");
    const uint8_t *digits = s.at;
    if (!prefixed || !take_digits(&s) || s.at - digits > 9 || !take(&s, ':')) {
        fields_refuse(f, which, "must have the form vault:vVERSION:BASE64");
        return 0;
    }
    check_decoded(f, which, decode_base64(bytes_of(s.at, (size_t)(s.end - s.at)), url, out));
    const uint32_t version = (uint32_t)decimal_prefix((const char *)digits, NULL);
    return version == 0 ? 1 : version; /* Vault's first releases wrote v0 for version 1 */
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a JSON request without building a tree, which would cost more than the cryptography. As in
 * Vault, numbers and booleans may be strings, and null or "" leaves an optional field unset.
 *
 * The first problem is kept in `problem`, so a caller reads all its fields and checks once. Values
 * point into the request. Pure functions. */
#ifndef RINGKEEP_GATEWAY_API_FIELDS_H
#define RINGKEEP_GATEWAY_API_FIELDS_H

#include "base/bytes.h"
#include "gateway/limits.h"

enum field {
#define FIELD(name, text) FIELD_##name,
#include "gateway/api/fields.def"
    FIELD_COUNT
};

#define FIELD_WORD 48u

enum field_kind {
    AS_END, /* ends a table */
    AS_BASE64,
    AS_VERSIONED, /* vault:vVERSION:BASE64 */
    AS_TEXT,
    AS_LOWERCASE,
    AS_CHOICE,
    AS_FLAG,
    AS_NUMBER,
    AS_DURATION,
    AS_LIST,
    AS_IGNORED /* OpenBao accepts it without effect or warning */
};
enum field_source { IN_BODY = 1, IN_ITEM = 2, IN_PATH = 4, IN_QUERY = 8 };

/* A row of a route's table. Parsing keeps only the fields that have one. */
struct field_rule {
    enum field field;
    enum field_kind kind;
    unsigned where;
    const char *otherwise; /* the default of a text or number; NULL for "" or 0 */
    const char *choices; /* "a|b", the default first; for AS_TEXT, only fields_choice checks them */
    const char *refusal; /* the problem if the value is not empty, false or 0 */
};

struct fields {
    const struct field_rule *rules;
    enum field_source source;
    struct bytes value[FIELD_COUNT]; /* JSON text; empty if absent or null */
    const char *subject, *problem;   /* static error text: a field's name and its defect */
    const char *misplaced;           /* the name of a field that belongs in the path */
    struct bytes unknown[LIMIT_GATEWAY_UNKNOWN_FIELDS]; /* the first names without a rule */
    size_t unknown_count;
};

/* The `problem` if memory ran short, which is not the caller's fault. */
extern const char fields_no_memory[];

/* Parses a JSON object. `null` and empty input count as an empty object. `rules` may be NULL. */
bool fields_parse(struct bytes text, const struct field_rule *rules, struct fields *out);
/* Counts the elements of a parsed value. 0 if it is not an array. */
size_t fields_count(struct bytes array);
/* Parses the array's next element and advances. Call it at most fields_count times. */
bool fields_next(struct bytes *array, const struct field_rule *rules, struct fields *out);
/* Gets the JSON text of a parsed body's next member, and advances. At the end, and not after a
 * failure, the body is left empty. */
bool fields_next_member(struct bytes *object, struct bytes *name, struct bytes *value);

const char *fields_name(enum field which);
/* Returns an empty rule if the table has none. */
const struct field_rule *fields_rule(const struct fields *f, enum field which);
void fields_refuse(struct fields *f, enum field which, const char *problem);
bool fields_has(const struct fields *f, enum field which);
bool fields_mentions(const struct fields *f, enum field which); /* even as null or "" */
bool fields_flag(struct fields *f, enum field which);
uint32_t fields_number(struct fields *f, enum field which);
uint64_t fields_duration(struct fields *f, enum field which);
/* Copies a short scalar field to `out` as text, or its default. Returns `out`. */
const char *fields_word(struct fields *f, enum field which, char out[FIELD_WORD]);
/* Returns the index among the rule's choices. An unset field gives 0. */
unsigned fields_choice(struct fields *f, enum field which);
void fields_base64(struct fields *f, enum field which, struct buf *out);
/* Decodes the required "vault:vVERSION:BASE64" and returns the version. */
uint32_t fields_versioned(struct fields *f, enum field which, bool url, struct buf *out);

bool number_parse(const char *text, uint32_t *out);
bool flag_parse(const char *text, bool *out);

#endif

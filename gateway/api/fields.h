/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a JSON request without building a tree, which would cost more than the cryptography. As in
 * Vault, numbers and booleans may be strings, and null or "" leaves an optional field unset.
 *
 * The first problem is kept in `problem`, so a caller reads all its fields and checks once. Values
 * point into the request. Pure functions. */
#ifndef RINGKEEP_GATEWAY_API_FIELDS_H
#define RINGKEEP_GATEWAY_API_FIELDS_H

#include "base/bytes.h"

enum field {
#define FIELD(name, text) FIELD_##name,
#include "gateway/api/fields.def"
    FIELD_COUNT
};

#define FIELD_WORD 48u

struct fields {
    struct bytes value[FIELD_COUNT]; /* JSON text; empty if absent or null */
    const char *subject, *problem;   /* static error text: a field's name and its defect */
};

/* The `problem` if memory ran short, which is not the caller's fault. */
extern const char fields_no_memory[];

/* Parses a JSON object. `null` and empty input count as an empty object. */
bool fields_parse(struct bytes text, struct fields *out);
/* Counts the elements of a parsed value. 0 if it is not an array. */
size_t fields_count(struct bytes array);
/* Parses the array's next element and advances. Call it at most fields_count times. */
bool fields_next(struct bytes *array, struct fields *out);

void fields_refuse(struct fields *f, enum field which, const char *problem);
bool fields_has(const struct fields *f, enum field which);
bool fields_flag(struct fields *f, enum field which);
uint32_t fields_number(struct fields *f, enum field which, uint32_t otherwise);
uint64_t fields_duration(struct fields *f, enum field which);
/* Copies a short scalar field to `out` as text, or "" if it is unset. Returns `out`. */
const char *fields_word(struct fields *f, enum field which, char out[FIELD_WORD]);
/* Returns the index among `choices`, which end with NULL. An unset field gives 0. */
unsigned fields_choice(struct fields *f, enum field which, const char *const *choices);
void fields_base64(struct fields *f, enum field which, struct buf *out);
/* Decodes the required "vault:vVERSION:BASE64" and returns the version. */
uint32_t fields_versioned(struct fields *f, enum field which, bool url, struct buf *out);

bool number_parse(const char *text, uint32_t *out);
bool flag_parse(const char *text, bool *out);

#endif

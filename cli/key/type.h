/* SPDX-License-Identifier: Apache-2.0 */
/* Key types as text: parses the spellings of --type, and describes a key by its attributes. */
#ifndef RINGKEEP_CLI_KEY_TYPE_H
#define RINGKEEP_CLI_KEY_TYPE_H

#include "proto/key/curve.h"
#include "proto/key/pqc.h"

/* A PKCS#11 key type, and a size as in proto/table/key_type.def. */
struct key_shape {
    uint64_t key_type;
    unsigned size;
};

/* The parsers ignore letter case, and accept ':', '-', '_' or nothing between the parts. */
/* Parses any plain type, such as "ec:P-256", "prime256v1", "rsa:3072" or "AES256". */
bool key_type_parse(const char *text, struct key_shape *out);
/* Parses only the type of a secret key. */
bool key_type_parse_secret(const char *text, struct key_shape *out);
/* Parses a post-quantum parameter set such as "ml-dsa:65" or "ML-DSA-65", or returns NULL. */
const struct pqc_row *key_type_pqc(const char *text);

struct key_type {
    char name[24]; /* "RSA", "P-256", "ML-DSA-65"; "-" for an object that is not a key */
    uint64_t bits; /* 0 if unknown or not applicable */
};
/* Returns the key type and size that an object's attributes or a template specify. */
struct key_type key_type_of(struct bytes attributes);
#define KEY_TYPE_TITLE 64u
/* Spells a type for people, as in "AES 256" or "P-256", and returns `out`. `named` is a named key's
 * type, or "". It outranks t, because derived and HMAC keys are stored as generic secrets. */
const char *key_type_title(struct key_type t,
                           const char *named,
                           bool derived,
                           char out[KEY_TYPE_TITLE]);

#endif

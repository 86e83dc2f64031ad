/* SPDX-License-Identifier: Apache-2.0 */
/* Key types as text: parses the spellings of --type, and describes a key by its attributes. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_TYPE_H
#define RINGKEEP_CLIENT_CLI_KEY_TYPE_H

#include "proto/key/curve.h"
#include "proto/key/pqc.h"

/* The parsers ignore letter case, and accept ':', '-', '_' or nothing between the parts. */
/* "ec:P-256", "p256", "prime256v1", "ed25519"; NULL if the text names no curve. */
const struct curve_row *key_type_curve(const char *text);
/* "ml-dsa:65", "ML-DSA-65"; NULL if the text names no post-quantum parameter set. */
const struct pqc_row *key_type_pqc(const char *text);
/* The size in "rsa:3072" or "AES256"; 0 unless the text is this family and a multiple of 8. */
unsigned long key_type_bits(const char *text, const char *family);

struct key_type {
    char name[24]; /* "RSA", "P-256", "ML-DSA-65"; "-" for an object that is not a key */
    uint64_t bits; /* 0: unknown, or the type has no such size */
};
/* Of an object's attributes or of a template. */
struct key_type key_type_of(struct bytes attributes);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Validates and reads section A of a blob, its attribute list (docs/internals/formats.md 2, "A").
 *
 * Each entry is u32 type, u32 length, value. Types are ascending and unique, with at most 64 per
 * list. A CK_ULONG is a u64, a CK_BBOOL is one byte (0 or 1), and a date is 8 digits. Template
 * attributes contain such lists, but no further templates. Private key components never appear.
 *
 * proto/key/template.h builds and edits lists; this file decides what may be sealed. Nothing
 * allocates, and results borrow from the list. Thread-safe. */
#ifndef RINGKEEP_SKS_ATTRIBUTES_H
#define RINGKEEP_SKS_ATTRIBUTES_H

#include "base/bytes.h"

/* The PKCS#11 CKA_ numbers that the rules refer to. */
enum attributes_type {
    ATTRIBUTES_CLASS = 0x000,
    ATTRIBUTES_TOKEN = 0x001,
    ATTRIBUTES_PRIVATE = 0x002,
    ATTRIBUTES_VALUE = 0x011,
    ATTRIBUTES_KEY_TYPE = 0x100,
    ATTRIBUTES_ENCRYPT = 0x104, /* the first usage; attributes_usage_type gives the others */
    ATTRIBUTES_START_DATE = 0x110,
    ATTRIBUTES_END_DATE = 0x111,
    ATTRIBUTES_PRIVATE_FIRST = 0x123, /* PRIVATE_EXPONENT .. COEFFICIENT */
    ATTRIBUTES_PRIVATE_LAST = 0x128,
    ATTRIBUTES_ENCAPSULATE_TEMPLATE = 0x62a,
    ATTRIBUTES_DECAPSULATE_TEMPLATE = 0x62b,
    ATTRIBUTES_ENCAPSULATE = 0x633,
    ATTRIBUTES_SEED = 0x637,
    ATTRIBUTES_WRAP_TEMPLATE = 0x40000211,
    ATTRIBUTES_UNWRAP_TEMPLATE = 0x40000212,
    ATTRIBUTES_DERIVE_TEMPLATE = 0x40000213,
    ATTRIBUTES_ALLOWED_MECHANISMS = 0x40000600
};
/* A vendor attribute (CK_BBOOL): the key has its own authorization data. */
#define ATTRIBUTES_ASSIGNED 0xd24b0001u

/* Map a usage bit of section K to its attribute and back. attributes_usage_bit returns
 * ATTRIBUTES_USAGES for an attribute that is not a usage. */
#define ATTRIBUTES_USAGES 11u
uint32_t attributes_usage_type(unsigned bit);
unsigned attributes_usage_bit(uint32_t type);

struct attributes_entry {
    uint32_t type;
    struct bytes value; /* borrowed */
};
/* Iterates over a list, starting with *at = 0. Returns false at the end or at a malformed entry. */
bool attributes_next(struct bytes list, size_t *at, struct attributes_entry *out);
/* Checks syntax, order, count, value formats, nested lists and forbidden components. value_allowed
 * permits CKA_VALUE (blob kind 4, and public keys). ERR_BAD_CONTENT. */
enum err attributes_check(struct bytes list, bool value_allowed) MUST_USE;
/* Look up an attribute in a list that attributes_check accepted. They return false if it is
 * absent. */
bool attributes_find(struct bytes list, uint32_t type, struct bytes *out);
bool attributes_find_u64(struct bytes list, uint32_t type, uint64_t *out);
bool attributes_find_bool(struct bytes list, uint32_t type, bool *out);

#define ATTRIBUTES_MODULE 0xd24b0070u /* CKA_RINGKEEP_MODULE */
static inline bool attributes_name_module(struct bytes a)
{
    struct bytes name = { NULL, 0 };
    return attributes_find(a, ATTRIBUTES_MODULE, &name) && name.size > 0;
}

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Reads known answers in NIST CAVP format from Debian's python3-cryptography-vectors. Lines are
 * "name = value" or "[name = value]", and a record ends at one of the names that the caller
 * specifies. Values carry over between records. A missing file ends the test; the package is listed
 * in deploy/toolchain/packages.txt. */
#ifndef RINGKEEP_TESTS_LIB_VECTORS_H
#define RINGKEEP_TESTS_LIB_VECTORS_H

#include <stdio.h>

#include "base/bytes.h"

#define VECTORS_NAMES 64u
#define VECTORS_VALUE 16384u

struct vectors {
    FILE *file;
    const char *path;
    unsigned line;
    bool titled; /* PKCS#1 vector format: "# Name:", then the value on following lines */
    char section[128], outer[128]; /* the last "[...]" without " = ", and the one before */
    unsigned count;
    struct {
        char name[40];
        char *value;
    } entry[VECTORS_NAMES];
    uint8_t buffer[16 * VECTORS_VALUE]; /* decoded values of the current record */
    size_t used;
};
/* `path` is relative to the package's directory, unless it begins with '/' or '.'. */
void vectors_open(struct vectors *v, const char *path);
void vectors_close(struct vectors *v);
/* Reads the next record; returns false at the end of the file. `ends` is a NULL-terminated list of
 * names. A line with only a name, such as "FAIL", has the value "". */
bool vectors_next(struct vectors *v, const char *const *ends);
/* Returns NULL if the name is absent. */
const char *vectors_text(const struct vectors *v, const char *name);
void vectors_set(struct vectors *v, const char *name, const char *value);
/* Forgets a value, so that a record without it can be told from one with it. */
void vectors_forget(struct vectors *v, const char *name);
/* Ends the test if the value is missing or not hex. The result is valid until the next record. */
struct bytes vectors_hex(struct vectors *v, const char *name);
/* Decodes a hex number to exactly `size` bytes, by adding or removing leading zeros. */
struct bytes vectors_number(struct vectors *v, const char *name, size_t size);
unsigned vectors_size(const struct vectors *v, const char *name);
/* Compares algorithm names, so that "SHA-224" in a file matches SHA224. */
bool vectors_names(const char *spelling, const char *name);

#endif

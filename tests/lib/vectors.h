/* SPDX-License-Identifier: Apache-2.0 */
/* Known answers in the form of NIST's CAVP, from Debian's python3-cryptography-vectors:
 * lines "name = value" and "[name = value]", a record ends with the line of one of the
 * names asked for. Names keep their last value from record to record. A file that is
 * not there ends the test: the package is in deploy/packages.txt. */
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
    bool titled; /* PKCS#1's own form: "# Name:", then the value on lines of its own */
    char section[128], outer[128]; /* the last "[...]" without " = ", and the one before */
    unsigned count;
    struct {
        char name[40];
        char *value;
    } entry[VECTORS_NAMES];
    uint8_t room[16 * VECTORS_VALUE]; /* what vectors_hex decoded since the record began */
    size_t used;
};
/* path: below the package's folder. */
void vectors_open(struct vectors *v, const char *path);
void vectors_close(struct vectors *v);
/* False at the end of the file. ends: names, NULL after the last; a line that is a name
 * alone ("FAIL") counts and has the value "". */
bool vectors_next(struct vectors *v, const char *const *ends);
/* NULL: not there. */
const char *vectors_text(const struct vectors *v, const char *name);
void vectors_set(struct vectors *v, const char *name, const char *value);
/* Forgets a value, so that a record without it can be told from one with it. */
void vectors_forget(struct vectors *v, const char *name);
/* Ends the test where the name is not there or not hex. Valid until the next record. */
struct bytes vectors_hex(struct vectors *v, const char *name);
/* The same number, left-padded or cut down to `size` bytes. */
struct bytes vectors_number(struct vectors *v, const char *name, size_t size);
unsigned vectors_size(const struct vectors *v, const char *name);
/* The files' "SHA-224" is the name SHA224. */
bool vectors_names(const char *said, const char *name);

#endif

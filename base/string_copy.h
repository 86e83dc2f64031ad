/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces strdup and strndup in code that the PKCS#11 module links. pkcs11-provider loads the
 * module with RTLD_DEEPBIND, which gives it the C library's free. That library's strdup still calls
 * the application's malloc, which in HAProxy and BIND is jemalloc's. */
#ifndef RINGKEEP_BASE_STRING_COPY_H
#define RINGKEEP_BASE_STRING_COPY_H

#include <stdlib.h>
#include <string.h>

/* Returns `size` bytes with a terminator, or NULL. The caller frees them. */
static inline char *string_copy(const void *text, size_t size)
{
    char *copy = calloc(size + 1, 1);
    if (copy != NULL && size > 0) {
        memcpy(copy, text, size);
    }
    return copy;
}

#endif

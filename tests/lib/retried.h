/* SPDX-License-Identifier: Apache-2.0 */
/* Reports that a test repeats a failed step. The runner lists and counts these reports.
 * Header-only, so that programs without the test library can use it. Safe in any thread or
 * process. */
#ifndef RINGKEEP_TESTS_LIB_RETRIED_H
#define RINGKEEP_TESTS_LIB_RETRIED_H

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* Reports the reason if `repeats` is true, as it is in every pass of a loop but the first. */
__attribute__((format(printf, 2, 3))) static inline void retried_if(int repeats,
                                                                    const char *format,
                                                                    ...)
{
    char reason[512];
    va_list arguments;
    if (!repeats) {
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    const char *path = getenv("RINGKEEP_TEST_RETRIES");
    FILE *file = path != NULL ? fopen(path, "ae") : NULL;
    (void)fprintf(file != NULL ? file : stderr, "retry %s\n", reason);
    if (file != NULL) {
        (void)fclose(file);
    }
}
#define retried(...) retried_if(1, __VA_ARGS__)

#endif

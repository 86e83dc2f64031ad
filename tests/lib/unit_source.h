/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the source of a unit test by its name, for tests that check what other tests cover. */
#ifndef RINGKEEP_TESTS_LIB_UNIT_SOURCE_H
#define RINGKEEP_TESTS_LIB_UNIT_SOURCE_H

#include <glob.h>
#include <stdio.h>

/* Writes the path of the test's source, or a nonexistent path if there is no such test. */
static inline void unit_source(const char *name, char *path, size_t size)
{
    glob_t found;
    (void)snprintf(path, size, "tests/unit/{*,*/*}/%s.c", name);
    if (glob(path, GLOB_BRACE, NULL, &found) == 0) {
        (void)snprintf(path, size, "%s", found.gl_pathv[0]);
        globfree(&found);
    }
}

#endif

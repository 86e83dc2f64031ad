/* SPDX-License-Identifier: Apache-2.0 */
/* A file is valid only if writing its time again would give the same bytes. */
#include "base/time_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/file.h"
#include "base/parse.h"

#define TEXT_SIZE 48u

static size_t encode(uint64_t time_s, char out[TEXT_SIZE])
{
    const unsigned long long n = time_s;
    return (size_t)snprintf(out, TEXT_SIZE, "%llu\n%llu\n", n, n);
}

enum err time_file_save(const char *path, uint64_t time_s)
{
    char text[TEXT_SIZE];
    const size_t size = encode(time_s, text);
    return file_save(path, bytes_of(text, size), 0600, FILE_SOLE_WRITER | FILE_NO_SYNC);
}

enum err time_file_read(const char *path, uint64_t *out)
{
    char found[TEXT_SIZE] = "", expected[TEXT_SIZE];
    struct stat st;
    size_t size = 0;
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    REQUIRE(fd >= 0 && fstat(fd, &st) == 0, ERR_NOTFOUND);
    REQUIRE(file_read(fd, found, sizeof found - 1, &size) == ERR_OK, ERR_CORRUPT);
    const uint64_t time_s = decimal_prefix(found, NULL);
    const size_t complete = encode(time_s, expected);
    REQUIRE((size == complete || size == complete / 2) && memcmp(found, expected, size) == 0,
            ERR_CORRUPT);
    *out = time_s;
    if (size != complete && time_s > (uint64_t)st.st_mtime) {
        *out = (uint64_t)st.st_mtime;
    }
    return ERR_OK;
}

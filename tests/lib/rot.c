/* SPDX-License-Identifier: Apache-2.0 */
/* Corrupts an open store; see rot.h. LMDB sees the change because it reads the same pages. */
#include "tests/lib/rot.h"

#include <assert.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "keyring/store/directory.h"

static unsigned rot_file(const char *path, struct bytes row, size_t at, uint8_t bits)
{
    struct stat st;
    unsigned found = 0;
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    int rc = fd < 0 ? -1 : fstat(fd, &st);
    assert(rc == 0);
    const size_t all = (size_t)st.st_size;
    uint8_t *map = mmap(NULL, all, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    assert(map != MAP_FAILED);
    for (uint8_t *p = map; (p = memmem(p, all - (size_t)(p - map), row.data, row.size)) != NULL;) {
        p[at] ^= bits;
        found++;
    }
    rc = munmap(map, all);
    assert(rc == 0);
    (void)close(fd);
    return found;
}

void rot_bytes(struct store *s, struct bytes row, size_t at, uint8_t bits)
{
    char path[STORE_PATH];
    unsigned number = 0;
    assert(at < row.size);
    enum err e = store_directory_current(store_dir(s), &number);
    assert(e == ERR_OK);
    e = store_directory_path(store_dir(s), number, "data.mdb", path);
    assert(e == ERR_OK);
    const unsigned found = rot_file(path, row, at, bits);
    assert(found > 0);
}

void rot_row(struct store *s, enum store_table table, struct bytes key, size_t at, uint8_t bits)
{
    static uint8_t copy[ROT_ROW];
    struct store_view *v = NULL;
    struct bytes row;
    enum err e = store_view_open(s, &v);
    assert(e == ERR_OK);
    e = store_get(v, table, key, &row);
    assert(e == ERR_OK && row.size <= sizeof copy);
    memcpy(copy, row.data, row.size);
    const size_t size = row.size;
    store_view_close(v);
    rot_bytes(s, bytes_of(copy, size), at, bits);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Corrupts the store of a stopped member by changing one byte of the first object's row:
 *   apply: as a faulty apply would, with a matching digest;
 *   key: likewise, in the first private or secret key, after its attributes;
 *   rot: directly in the file, as a failing disk would, without updating any digest;
 *   frame: likewise, in the blob's header, where it can be detected without a key.
 *
 *   store_breaker STORE_DIR apply|key|rot|frame */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "command.pb-c.h"
#include "keyring/store/rows.h"
#include "sks/blob.h"

static uint8_t key[STORE_KEY_MAX], value[2u * LIMIT_BLOB], broken[2u * LIMIT_BLOB];
static size_t key_size, value_size;

static void must(bool good, const char *what)
{
    if (!good) {
        (void)fprintf(stderr, "error: %s\n", what);
        exit(1);
    }
}

static bool is_private(struct bytes row)
{
    struct blob_header h;
    Ringkeep__ObjectRow *object = NULL;
    must(rows_unpack(STORE_OBJECTS, row, &object) == ERR_OK, "its row");
    const bool is = blob_parse(bytes_of(object->blob.data, object->blob.len), &h) == ERR_OK &&
                    h.kind == BLOB_TOKEN;
    rows_drop(object);
    return is;
}

/* Reads the first (private) object's row into `value`, and a corrupted copy into `broken`. */
static void read_first(struct store *s, bool in_head, bool private)
{
    STORE_VIEW_SCOPED *v = NULL;
    STORE_CURSOR_SCOPED *c = NULL;
    struct bytes k, row;
    must(store_view_open(s, &v) == ERR_OK, "a view");
    must(store_cursor_open(v, STORE_OBJECTS, bytes_of(NULL, 0), bytes_of(NULL, 0), &c) == ERR_OK,
         "a cursor");
    do {
        must(store_cursor_next(c, &k, &row) == ERR_OK, "an object");
    } while (private && !is_private(row));
    must(row.size > BLOB_OVERHEAD && row.size <= sizeof value, "the size of its row");
    memcpy(key, k.data, k.size);
    memcpy(value, row.data, row.size);
    memcpy(broken, row.data, row.size);
    key_size = k.size;
    value_size = row.size;
    /* Finds the blob's plaintext header by the keyring id, which also starts the row's key. */
    const uint8_t *head = memmem(value, value_size, key, ID_SIZE);
    must(head != NULL, "the keyring's id in its blob");
    broken[in_head ? (size_t)(head - value) : value_size - BLOB_OVERHEAD / 2] ^= 0x10u;
}

static void apply(struct store *s)
{
    struct store_txn *t = NULL;
    must(store_begin(s, &t) == ERR_OK &&
             store_txn_put(t, STORE_OBJECTS, bytes_of(key, key_size),
                           bytes_of(broken, value_size)) == ERR_OK &&
             store_commit(&t) == ERR_OK,
         "a transaction");
}

/* Corrupts every copy of the row in the file, including free pages. Returns their number. */
static unsigned rot(const char *path)
{
    struct stat st;
    unsigned count = 0;
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    must(fd >= 0 && fstat(fd, &st) == 0, path);
    const size_t size = (size_t)st.st_size;
    uint8_t *map = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    must(map != MAP_FAILED, "the file's map");
    for (uint8_t *at = map; (at = memmem(at, size - (size_t)(at - map), value, value_size)) != NULL;
         count++) {
        memcpy(at, broken, value_size);
    }
    must(msync(map, size, MS_SYNC) == 0 && close(fd) == 0, "the file's end");
    return count;
}

static void data_path(const char *dir, char *out, size_t size)
{
    char current[512], number[16] = "";
    (void)snprintf(current, sizeof current, "%s/CURRENT", dir);
    FILE *f = fopen(current, "r");
    must(f != NULL && fgets(number, sizeof number, f) != NULL, current);
    (void)fclose(f);
    number[strcspn(number, "\n")] = '\0';
    (void)snprintf(out, size, "%s/%s/data.mdb", dir, number);
}

int main(int argc, char **argv)
{
    struct store *s = NULL;
    char path[1024];
    must(argc == 3, "usage: store_breaker STORE_DIR apply|key|rot|frame");
    const bool key_alone = strcmp(argv[2], "key") == 0,
               applies = key_alone || strcmp(argv[2], "apply") == 0;
    must(store_open(argv[1], &s) == ERR_OK, argv[1]);
    read_first(s, strcmp(argv[2], "frame") == 0, key_alone);
    if (applies) {
        apply(s);
    }
    store_close(s);
    if (!applies) {
        data_path(argv[1], path, sizeof path);
        must(rot(path) > 0, "the row in the file");
    }
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Searches for thousands of secrets at once, for tests/e2e/core/canary.py.
 *
 * needles FILE: FILE has lines "HEX NAME", with secrets of at least 8 bytes. stdin supplies chunks,
 * each as u32 name size, name, u32 size, bytes. Prints "NAME WHERE" for each match, and exits 1 if
 * there is any. */
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NEEDLES 65536u
#define BUCKETS (4u * NEEDLES)
#define LONGEST 512u
#define PREFIX 8u
#define CHUNK (1u << 27)

struct needle {
    uint8_t *bytes;
    size_t size;
    char *name;
    struct needle *next; /* next in the same hash bucket */
};
static struct needle needles[NEEDLES];
static struct needle *buckets[BUCKETS];
static unsigned count;

static uint64_t prefix_at(const uint8_t *at)
{
    uint64_t p;
    memcpy(&p, at, PREFIX);
    return p;
}

static unsigned bucket_of(uint64_t prefix)
{
    return (unsigned)((prefix * UINT64_C(0x9e3779b97f4a7c15)) >> 40) % BUCKETS;
}

static void fail(const char *what)
{
    (void)fprintf(stderr, "needles: %s\n", what);
    exit(2);
}

static size_t from_hex(const char *hex, uint8_t *out)
{
    size_t size = 0;
    unsigned byte = 0;
    while (size < LONGEST && sscanf(hex + 2 * size, "%2x", &byte) == 1) {
        out[size++] = (uint8_t)byte;
    }
    return size;
}

static void add(const char *hex, const char *name)
{
    uint8_t bytes[LONGEST];
    struct needle *n = &needles[count];
    n->size = from_hex(hex, bytes);
    if (count + 1 >= NEEDLES || n->size < PREFIX) {
        fail("a secret of fewer than 8 bytes, or too many");
    }
    n->bytes = malloc(n->size);
    n->name = strdup(name);
    if (n->bytes == NULL || n->name == NULL) {
        fail("memory");
    }
    memcpy(n->bytes, bytes, n->size);
    const unsigned at = bucket_of(prefix_at(n->bytes));
    n->next = buckets[at];
    buckets[at] = n;
    count++;
}

static void read_needles(const char *path)
{
    static char line[2 * LONGEST + 256];
    FILE *f = fopen(path, "r");
    if (f == NULL) {
        fail("no file of needles");
    }
    while (fgets(line, sizeof line, f) != NULL) {
        char *name = strchr(line, ' ');
        if (name == NULL) {
            fail("a line without a name");
        }
        *name++ = 0;
        name[strcspn(name, "\n")] = 0;
        add(line, name);
    }
    (void)fclose(f);
}

static bool search(const char *where, const uint8_t *data, size_t size)
{
    bool found = false;
    for (size_t i = 0; i + PREFIX <= size; i++) {
        for (const struct needle *n = buckets[bucket_of(prefix_at(data + i))]; n != NULL;
             n = n->next) {
            if (n->size <= size - i && memcmp(n->bytes, data + i, n->size) == 0) {
                printf("%s %s\n", n->name, where);
                found = true;
            }
        }
    }
    return found;
}

/* Reads one length-prefixed field from stdin. Returns false at the end of the input. */
static bool read_sized(void *out, size_t capacity, uint32_t *size)
{
    *size = 0;
    if (fread(size, sizeof *size, 1, stdin) != 1) {
        return false;
    }
    if (*size > capacity || fread(out, 1, *size, stdin) != *size) {
        fail("a piece that is too large or cut off");
    }
    return true;
}

int main(int argc, char **argv)
{
    char where[512];
    uint8_t *data = malloc(CHUNK);
    uint32_t size = 0;
    bool found = false;
    if (argc != 2 || data == NULL) {
        fail("usage: needles FILE");
    }
    read_needles(argv[1]);
    while (read_sized(where, sizeof where - 1, &size)) {
        where[size] = 0;
        if (!read_sized(data, CHUNK, &size)) {
            fail("a name without its bytes");
        }
        found = search(where, data, size) || found;
    }
    free(data);
    return found ? 1 : 0;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the readers of a store's pages, of its row `state.copy`, and of the identity file. */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/codec.h"
#include "base/file.h"
#include "cluster/link/identity.h"
#include "keyring/store/fingerprint.h"
#include "keyring/store/pages.h"
#include "keyring/store/state_copy.h"
#include "tests/fuzz/fuzz.h"

#define PAGE 512u

/* The checksum is added here, since the fuzzer would never find it. */
static void fuzz_identity(struct bytes content)
{
    static uint8_t file[IDENTITY_FILE_MAX], again[IDENTITY_FILE_MAX];
    static struct identity id;
    if (content.size > sizeof file - DIGEST_SIZE) {
        return;
    }
    bytes_copy(file, content);
    digest_sha256(&content, 1, file + content.size);
    const struct bytes whole = bytes_of(file, content.size + DIGEST_SIZE);
    if (identity_decode(whole, &id) == ERR_OK) {
        fuzz_must(bytes_equal(bytes_of(again, identity_encode(&id, again)), whole),
                  "an identity has one encoding");
    }
}

static void fuzz_state_copy(struct bytes content)
{
    uint8_t row[STATE_COPY_HASHED + 8];
    struct state_copy copy;
    fuzz_must(!state_copy_decode(content, &copy) || content.size == sizeof row,
              "a copy has one size");
    if (content.size <= STATE_COPY_HASHED) {
        return;
    }
    memcpy(row, content.data, STATE_COPY_HASHED);
    put_u64(row + STATE_COPY_HASHED, checksum_of(0, bytes_of(row, STATE_COPY_HASHED)));
    fuzz_must(state_copy_decode(bytes_of(row, sizeof row), &copy) &&
                  memcmp(copy.state, row, sizeof copy.state) == 0,
              "an intact copy is read");
    row[content.data[STATE_COPY_HASHED] % sizeof row] ^= (uint8_t)(1u << content.size % 8);
    fuzz_must(!state_copy_decode(bytes_of(row, sizeof row), &copy), "a flipped bit is refused");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct store_pages pages;
    FD_SCOPED fd = memfd_create("store", MFD_CLOEXEC);
    fuzz_must(fd >= 0 && file_write(fd, bytes_of(data, size)) == ERR_OK, "the file is written");
    const enum err e = store_pages_check(fd, true, &pages);
    fuzz_must(e != ERR_CORRUPT || pages.problem[0] != '\0', "damage is described");
    fuzz_must(e != ERR_OK || store_pages_check(fd, false, &pages) == ERR_OK,
              "a partial check passes what a full one does");
    fuzz_identity(bytes_of(data, size));
    fuzz_state_copy(bytes_of(data, size));
    return 0;
}

/* A tree of one leaf with one row or, with a root of 0, an empty one. */
static void write_tree(struct byte_writer *w, uint32_t flags, uint64_t root)
{
    write_u32(w, PAGE);
    write_u32(w, flags | (uint32_t)(root != 0) << 16);
    write_zeros(w, 24);
    write_u64(w, root != 0);
    write_u64(w, root != 0 ? root : UINT64_MAX);
}

/* Returns the writer for the data of the leaf's only row. */
static struct byte_writer write_leaf(uint8_t *file, size_t page, uint32_t flags)
{
    struct byte_writer w = writer_of(file + page * PAGE, PAGE);
    write_u64(&w, page);
    write_u32(&w, 2u << 16);
    write_u32(&w, 18 | (PAGE - 60) << 16);
    write_u32(&w, PAGE - 60);
    write_zeros(&w, w.left - 60);
    write_u32(&w, 48);
    write_u32(&w, flags | 4u << 16);
    write_bytes(&w, "meta", 4);
    return w;
}

void fuzz_seeds(void)
{
    static uint8_t file[IDENTITY_FILE_MAX], store[4 * PAGE];
    static const struct identity id = { .self.raft_id = 1,
                                        .members = { .count = 2, .row[0].name = "m1" } };
    fuzz_seed("identity", bytes_of(file, identity_encode(&id, file) - DIGEST_SIZE));
    for (size_t page = 0; page < 2; page++) {
        struct byte_writer w = writer_of(store + page * PAGE, PAGE);
        write_u64(&w, page);
        write_u64(&w, 8u << 16);
        write_u32(&w, 0xBEEFC0DEu);
        write_u32(&w, 1);
        write_zeros(&w, 16);
        write_tree(&w, 8, 0);
        write_tree(&w, 0, 2);
        write_u64(&w, 3);
        write_u64(&w, page);
    }
    struct byte_writer table = write_leaf(store, 2, 2);
    write_tree(&table, 0, 3);
    (void)write_leaf(store, 3, 0);
    fuzz_seed("one-table", bytes_of(store, sizeof store));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the parsers that split a session copy or an application's blob from what the daemon has
 * appended. The parts must account for every byte, and the daemon and the core must agree on them.
 */
#include "proto/blob_offsets.h"
#include "proto/key/container.h"
#include "proto/key/session_copy.h"
#include "sks/blob.h"
#include "tests/fuzz/fuzz.h"

static void check_copy(struct bytes blob)
{
    struct session_copy copy, own;
    struct blob_header h;
    const bool follows = blob_parse(blob, &h) == ERR_OK && h.mark == BLOB_MARK_FOLLOWS;
    if (!session_copy_parse(blob, &copy)) {
        fuzz_must(!follows, "a marked blob has a link");
        return;
    }
    fuzz_must(!follows || h.kind == BLOB_SESSION, "only a session object follows");
    fuzz_must(copy.link.size >= COPY_LINK_OVERHEAD &&
                  copy.link.data + copy.link.size == blob.data + copy.own.size,
              "the client's part ends with the link");
    const size_t added = copy.destroyer != NULL ? sizeof *copy.destroyer : 0;
    fuzz_must(copy.own.size + added + copy.stored.size == blob.size, "the parts fill the input");
    fuzz_must(session_copy_parse(copy.own, &own) && own.destroyer == NULL &&
                  own.origin == copy.origin,
              "additions do not change the client's part");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes blob = bytes_of(data, size);
    check_copy(blob);
    const struct bytes stored = container_take_stored(&blob);
    fuzz_must(blob.size + stored.size == size, "the container and the stored key fill the input");
    fuzz_must(container_take_stored(&blob).size == 0, "only the container remains");
    return 0;
}

void fuzz_seeds(void)
{
    uint8_t bytes[4 * BLOB_OVERHEAD] = { 0 };
    const struct blob_header copy = { .kind = BLOB_SESSION,
                                      .kk_id = { 1 },
                                      .bind = { 1 },
                                      .generation = 1,
                                      .len_k = BLOB_K_MIN,
                                      .mark = BLOB_MARK_FOLLOWS };
    const struct container_header container = { .purpose = CONTAINER_MASKED, .count = 1 };
    blob_header_write(&copy, bytes);
    fuzz_seed("copy", bytes_of(bytes, BLOB_OVERHEAD + BLOB_K_MIN + COPY_LINK_OVERHEAD));
    fuzz_seed("copy-and-key", bytes_of(bytes, sizeof bytes));
    container_header_write(&container, bytes);
    blob_prefix_write(BLOB_TOKEN, bytes + container_size(&container));
    fuzz_seed("container-and-key", bytes_of(bytes, sizeof bytes));
}

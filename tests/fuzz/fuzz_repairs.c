/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the file that holds a member's history of repairs. The input lacks the checksum, which is
 * added here, so that the parser behind it is reached. */
#include "base/checksum.h"
#include "base/repair.h"
#include "tests/fuzz/fuzz.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct repair_history history;
    uint8_t file[REPAIR_FILE_MAX];
    if (size > sizeof file - CHECKSUM_SIZE) {
        return 0;
    }
    memcpy(file, data, size);
    put_u64(file + size, checksum_of(0, bytes_of(data, size)));
    if (repair_decode(bytes_of(file, size + CHECKSUM_SIZE), &history) != ERR_OK) {
        return 0;
    }
    for (unsigned i = 0; i < history.count; i++) {
        fuzz_must(history.latest[i].kind < REPAIR_KINDS, "a kind has a name");
        fuzz_must(strlen(history.latest[i].cause) < REPAIR_CAUSE, "a cause is terminated");
    }
    const size_t written = repair_encode(&history, file);
    fuzz_must(repair_decode(bytes_of(file, written), &history) == ERR_OK, "it can be saved again");
    return 0;
}

void fuzz_seeds(void)
{
    static const struct repair_history history = {
        .total = 1, .of_kind = { 1 }, .count = 1, .latest = { { 1, 7, REPAIR_STORE, "a cause" } }
    };
    uint8_t file[REPAIR_FILE_MAX];
    fuzz_seed("one", bytes_of(file, repair_encode(&history, file) - CHECKSUM_SIZE));
}

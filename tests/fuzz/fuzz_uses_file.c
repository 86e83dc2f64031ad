/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the reader of a member's saved key uses, also behind a correct checksum, and that of
 * the gaps in them and of their clients. */
#include <stdlib.h>

#include "appliance/state/uses_file.h"
#include "base/checksum.h"
#include "proto/use_gaps.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    BUF_SCOPED file = { 0 };
    struct uses *u = NULL;
    uint8_t sum[CHECKSUM_SIZE];
    put_u64(sum, checksum_of(0, bytes_of(data, size)));
    fuzz_must(buf_append(&file, bytes_of(data, size), size + sizeof sum) == ERR_OK &&
                  buf_append(&file, bytes_of(sum, sizeof sum), size + sizeof sum) == ERR_OK &&
                  uses_open(random_system(), &u) == ERR_OK,
              "there is memory");
    uses_start_queue(u);
    if (uses_file_decode(u, bytes_of(data, size)) != ERR_OK &&
        uses_file_decode(u, buf_bytes(&file)) != ERR_OK) {
        fuzz_must(uses_queued(u) == 0, "a damaged file adds nothing");
    }
    free(u);
    struct use_gaps gaps = { 0 };
    for (size_t skip = 0; skip < 2 && skip <= size; skip++) {
        const size_t whole = (size - skip) / USE_GAP_SIZE * USE_GAP_SIZE;
        (void)!use_gaps_decode(bytes_of(data + skip, whole), &gaps);
    }
    for (unsigned i = 1; i < gaps.count; i++) {
        fuzz_must(i < USE_GAPS && gaps.gap[i - 1].to_s < gaps.gap[i].from_s, "gaps are in order");
    }
    struct use_clients clients = { 0 };
    if (use_clients_decode(bytes_of(data, size), &clients)) {
        for (unsigned i = 1; i < clients.count; i++) {
            fuzz_must(i < USE_CLIENTS && clients.client[i - 1].last_s >= clients.client[i].last_s,
                      "clients are in order");
        }
    }
    return 0;
}

void fuzz_seeds(void)
{
    const uint8_t file[16 + 2 * 80] = "RKuses\0\1";
    fuzz_seed("two-uses", bytes_of(file, sizeof file));
    fuzz_seed("clients", bytes_of(file, USE_CLIENTS_SIZE));
}

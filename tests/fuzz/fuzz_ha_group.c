/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the HA group file, checkpoints and the blobs of a group's session objects. */
#include "client/ha/group.h"
#include "client/base/limits.h"
#include "tests/fuzz/fuzz.h"

#define HA_FILE_SCOPED __attribute__((cleanup(ha_file_drop))) struct ha_file

static void fuzz_checkpoint(struct bytes value)
{
    HA_BASELINE_SCOPED b = { 0 };
    BUF_SCOPED again = { 0 };
    if (value.size <= RINGKEEP_RECORD_MAX && ha_baseline_decode(value, &b) == ERR_OK) {
        fuzz_must(ha_baseline_encode(&b, &again) == ERR_OK && again.size == value.size,
                  "a checkpoint keeps its rows");
        ha_baseline_merge(&b);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    HA_FILE_SCOPED file = { 0 };
    HA_FILE_SCOPED again = { 0 };
    BUF_SCOPED text = { 0 };
    BUF_SCOPED written = { 0 };
    struct ringkeep_key all = { .blob = data, .blob_size = size }, one;
    fuzz_checkpoint(bytes_of(data, size));
    if (size > 0 && ha_key_at(&all, 2, &one)) {
        fuzz_must(one.blob >= data && one.blob + one.blob_size <= data + size, "a copy is inside");
    }
    if (buf_append(&text, bytes_of(data, size), LIMIT_HA_FILE) == ERR_OK &&
        ha_file_parse("f", &text, &file) == ERR_OK) {
        fuzz_must(ha_file_format(&file, &written) == ERR_OK &&
                      ha_file_parse("f", &written, &again) == ERR_OK,
                  "a saved file can be read");
    }
    return 0;
}

#define ID "00112233445566778899aabbccddeeff"
void fuzz_seeds(void)
{
    static const uint8_t checkpoint[322 + 2 * 28] = { 1, 2 };
    fuzz_seed("checkpoint", bytes_of(checkpoint, sizeof checkpoint));
    fuzz_seed("file", bytes_of_text("only = no\n[0 ha]\nsecret = " ID ID
                                    "\nmanual = yes\nmember = " ID " " ID " web\n"));
    fuzz_seed("blob", bytes_of("\1\0HA\1\0\0\0x\2\0HA\1\0\0\0y", 18));
}

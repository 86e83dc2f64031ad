/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the reading of an application's Kubernetes Secret. Fuzzers are linked without cli.
 */
#include <stdlib.h>

#include "cli/app/secret_file.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    BUF_SCOPED content = { 0 };
    char *text = strndup(size > 0 ? (const char *)data : "", size);
    if (text != NULL && app_secret_file(text, "pin", &content) == ERR_OK) {
        fuzz_must(content.size < size, "a file is smaller than its Secret");
    }
    free(text);
    return 0;
}

void fuzz_seeds(void)
{
    fuzz_seed("whole", bytes_of_text("data:\n  pin: \"cGFzc3dvcmQ=\"\n  ca.crt: \"Y2E=\"\n"));
    fuzz_seed("cut", bytes_of_text("data:\n  pin: \"cGFz"));
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Takes libFuzzer's place outside MODE=fuzz: gives the target each file on the command line. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "tests/fuzz/fuzz.h"

static void replay(const char *path)
{
    struct stat status;
    FILE *file = fopen(path, "rb");
    if (file == NULL || fstat(fileno(file), &status) != 0) {
        perror(path);
        exit(EXIT_FAILURE);
    }
    const size_t size = (size_t)status.st_size;
    uint8_t *data = malloc(size);
    fuzz_must(data != NULL && fread(data, 1, size, file) == size, "an input can be read");
    (void)fclose(file);
    (void)fprintf(stderr, "replaying %s\n", path);
    (void)LLVMFuzzerTestOneInput(data, size);
    free(data);
}

int main(int argc, char **argv)
{
    (void)LLVMFuzzerInitialize(&argc, &argv);
    for (int i = 1; i < argc; i++) {
        replay(argv[i]);
    }
    return EXIT_SUCCESS;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* module_client CONF PIN_FILE MODULE KEY_ID logs in to the first keyring and prints "ready". It
 * then calls the module with each line of its input, and prints the line after "signed" or the
 * error. */
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "client/include/ringkeep_module.h"

int main(int argc, char **argv)
{
    struct ringkeep_client *c = NULL;
    struct ringkeep_slot slot;
    const char *text = NULL;
    char line[256] = "";
    uint8_t key[ID_SIZE], signature[64];
    size_t count = 0;
    FILE *f = argc == 5 ? fopen(argv[2], "r") : NULL;
    if (f == NULL) {
        return 2;
    }
    const bool has_pin = fgets(line, sizeof line, f) != NULL;
    if (fclose(f) != 0 || !has_pin || hex_to(argv[4], key, ID_SIZE) != ERR_OK ||
        ringkeep_open(argv[1], &c, &text) != 0 || ringkeep_slots(c, &slot, 1, &count) != 0 ||
        ringkeep_login(c, slot.keyring_id, RINGKEEP_ROLE_KRCO, line, strcspn(line, "\n")) != 0) {
        return 1;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    puts("ready");
    while (fgets(line, sizeof line, stdin) != NULL) {
        const struct ringkeep_module_request request = { .module = argv[3],
                                                         .input = line,
                                                         .input_size = strcspn(line, "\n"),
                                                         .key_ids = key,
                                                         .key_count = 1 };
        size_t size = sizeof signature;
        const int e = ringkeep_module_call(c, slot.keyring_id, &request, signature, &size);
        printf("%s %s", e == 0 && size == sizeof signature ? "signed" : err_name((enum err)e),
               line);
    }
    ringkeep_close(c);
    return 0;
}

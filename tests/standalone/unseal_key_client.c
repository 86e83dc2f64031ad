/* SPDX-License-Identifier: Apache-2.0 */
/* Sets or uses the unseal key on standard input, without the checks of `cluster unseal --watch`.
 * Prints the name of the result.
 *
 *   unseal_key_client set|use OPTION...     with the options of `cluster unseal` */
#include <stdio.h>
#include <string.h>

#include "cli/member/unseal_key.h"
#include "cli/quorum.h"

int main(int argc, char **argv)
{
    static struct cli s;
    static char cluster[] = "cluster", unseal[] = "unseal";
    char *words[CLI_ARGUMENTS + 2] = { argv[0], cluster, unseal };
    UNSEAL_KEY_SCOPED key = { { 0 } };
    if (argc < 2 || argc > (int)CLI_ARGUMENTS || fread(&key, sizeof key, 1, stdin) != 1) {
        return 2;
    }
    memcpy(words + 3, argv + 2, (size_t)(argc - 2) * sizeof *words);
    s.out = stdout;
    s.err = stderr;
    enum err e = options_parse(&s, argc + 1, words);
    if (e == ERR_OK) {
        e = strcmp(argv[1], "set") == 0 ? unseal_key_set(&s, NULL, &key) : unseal_key_use(&s, &key);
    }
    ped_finish(&s, e);
    (void)puts(err_name(e));
    return e != ERR_OK;
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Quotes the keyring and the key of an advised `key config` command. */
#include "cli/key/config_advice.h"

#include <stdarg.h>

#include "base/shell_word.h"

void key_config_advise(const struct cli *s, const char *key, const char *options, ...)
{
    va_list arguments;
    (void)fprintf(s->err, "  ringkeep key config %s %s", SHELL_WORD(s->argument[0], "KEYRING"),
                  SHELL_WORD(key, "LABEL"));
    va_start(arguments, options);
    (void)vfprintf(s->err, options, arguments);
    va_end(arguments);
    (void)fputc('\n', s->err);
}

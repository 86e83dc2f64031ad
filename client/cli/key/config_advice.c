/* SPDX-License-Identifier: Apache-2.0 */
/* Quotes the keyring and the key of an advised `key config` command. */
#include "client/cli/key/config_advice.h"

#include <stdarg.h>

#include "base/shell_word.h"

void key_config_advise(const struct cli *s, const char *key, const char *options, ...)
{
    va_list arguments;
    (void)fputs("  ringkeep key config ", s->err);
    shell_word_put(s->err, s->argument[0]);
    (void)fputc(' ', s->err);
    shell_word_put(s->err, key);
    va_start(arguments, options);
    (void)vfprintf(s->err, options, arguments);
    va_end(arguments);
    (void)fputc('\n', s->err);
}

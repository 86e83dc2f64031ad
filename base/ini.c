/* SPDX-License-Identifier: Apache-2.0 */
/* inih would misread these formats: it continues a value on an indented line, takes `:` for `=`,
 * cuts a password at ` ;`, and by default holds only 200 bytes of a line. */
#include "base/ini.h"

#include <string.h>

#include "base/parse.h"
#include "base/text.h"

static enum ini_kind split(struct ini *ini, char *text)
{
    char *last = text + strlen(text) - 1;
    ini->name = text;
    ini->value = NULL;
    if (*text != '[') {
        return setting_split(text, &ini->name, &ini->value) ? INI_SETTING : INI_OTHER;
    }
    if (*last != ']') {
        return INI_UNCLOSED_SECTION;
    }
    *last = '\0';
    ini->name = text_trim(text + 1);
    return INI_SECTION;
}

bool ini_next(struct ini *ini)
{
    while (ini->rest != NULL) {
        char *text = text_trim(strsep(&ini->rest, "\n"));
        ini->line++;
        if (ini->cut_comment != NULL) {
            ini->cut_comment(ini->arg, text);
        }
        if (*text != '\0' && *text != '#' && *text != ';') {
            ini->kind = split(ini, text_trim(text));
            return true;
        }
    }
    return false;
}

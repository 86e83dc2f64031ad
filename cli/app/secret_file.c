/* SPDX-License-Identifier: Apache-2.0 */
/* Finds one file in the text of a Secret that secret.c has written. */
#include "base/crypt/base64.h"
#include "cli/app/app.h"

enum err app_secret_file(const char *text, const char *file, struct buf *out)
{
    char start[NAME_MAX];
    (void)snprintf(start, sizeof start, "\n  %s: \"", file);
    const char *value = strstr(text, start);
    REQUIRE(value != NULL, ERR_NOTFOUND);
    value += strlen(start);
    const size_t size = strcspn(value, "\"");
    REQUIRE(value[size] == '"', ERR_MALFORMED);
    return base64_to(value, size, out, APP_FILE_MAX);
}

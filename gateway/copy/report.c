/* SPDX-License-Identifier: Apache-2.0 */
/* Prints one line for each item, note and change to Vault. */
#include <ctype.h>
#include <stdarg.h>

#include "gateway/copy/internal.h"

const char *copy_path(char out[COPY_PATH], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(out, COPY_PATH, format, arguments);
    va_end(arguments);
    return out;
}

void copy_print(const char *word, const char *path, const char *format, ...)
{
    char text[COPY_TEXT], line[COPY_PATH + 2 * COPY_TEXT];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    (void)snprintf(line, sizeof line, "%-8s%s%s%s", word, path, text[0] == '\0' ? "" : ": ", text);
    for (char *at = line; *at != '\0'; at++) {
        if (iscntrl((unsigned char)*at)) { /* names and errors come from another server */
            *at = ' ';
        }
    }
    (void)puts(line);
    (void)fflush(stdout);
}

void copy_explain(struct copy *x, const char *format, ...)
{
    char text[COPY_TEXT] = ""; /* an argument may be x->why */
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    memcpy(x->why, text, sizeof text);
}

void copy_count(struct copy *x, enum copy_result result, const char *path, const char *detail)
{
    static const char *const words[] = { "same", "new", "changed", "skipped", "FAILED" };
    x->counts[result]++;
    copy_print(words[result], path, "%s", detail);
}

bool copy_check(struct copy *x, const char *path, enum err e)
{
    if (e == ERR_OK) {
        x->outages[SIDE_CLUSTER] = 0;
    } else if (e == ERR_NOTFOUND && x->why[0] != '\0') {
        copy_count(x, COPY_FAILED, path, x->why);
    } else {
        if (e != ERR_REFUSED || x->why[0] == '\0') {
            copy_explain(x, "%s %s", err_text(e), ringkeep_last_text());
            x->outages[SIDE_CLUSTER] += call_status_of(e) == 503;
        }
        copy_count(x, COPY_FAILED, path, x->why);
    }
    x->why[0] = '\0';
    return e == ERR_OK;
}

bool copy_matches(const struct copy_patterns *list, const char *path)
{
    for (size_t i = 0; i < list->count; i++) {
        if (glob_matches(list->patterns[i], bytes_of_text(path))) {
            return true;
        }
    }
    return false;
}

bool copy_skips(struct copy *x, const char *path)
{
    if (!copy_matches(&x->options->skipped, path)) {
        return false;
    }
    copy_count(x, COPY_SKIPPED, path, "");
    return true;
}

bool copy_has_stopped(const struct copy *x)
{
    return x->outages[SIDE_VAULT] >= LIMIT_COPY_OUTAGES ||
           x->outages[SIDE_CLUSTER] >= LIMIT_COPY_OUTAGES || ferror(stdout) != 0;
}

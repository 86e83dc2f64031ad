/* SPDX-License-Identifier: Apache-2.0 */
/* The thread-local description of the last failure, and debug output. The library logs only if
 * RINGKEEP_DEBUG is set, with one write per line. */
#include "client/base/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/libc.h"
#include "client/base/outdated.h"

#define TEXT_SIZE 512u

static _Thread_local char last_text[TEXT_SIZE];
static _Thread_local bool from_member;
static _Thread_local char errno_text[128];

void client_text_set(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(last_text, sizeof(last_text), format, arguments);
    from_member = false;
    va_end(arguments);
}

void client_text_set_foreign(const char *text)
{
    (void)snprintf(last_text, sizeof(last_text), "%.*s", (int)TEXT_SIZE - 1, text);
    from_member = true;
    for (char *at = last_text; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            *at = '?';
        }
    }
}

bool client_text_states_cause(enum err e)
{
    if (from_member) {
        return false;
    }
    if (e == ERR_UNREACHABLE) {
        return strcmp(last_text, CLIENT_TEXT_ALL_OUTDATED) == 0;
    }
    return last_text[0] != '\0' && err_class_of(e) != ERR_CLASS_RETRY;
}

void client_text_clear(void)
{
    last_text[0] = '\0';
}

const char *client_text_get(void)
{
    return last_text;
}

const char *client_text_errno(int number)
{
    return libc_error_text(number, errno_text, sizeof(errno_text));
}

bool client_debugs(void)
{
    const char *wanted = secure_getenv("RINGKEEP_DEBUG");
    return wanted != NULL && wanted[0] != '\0' && strcmp(wanted, "0") != 0;
}

void client_debug(const char *format, ...)
{
    char line[TEXT_SIZE];
    va_list arguments;
    if (!client_debugs()) {
        return;
    }
    const int head = snprintf(line, sizeof(line), "ringkeep[%d]: ", (int)getpid());
    va_start(arguments, format);
    const int body = vsnprintf(line + head, sizeof(line) - (size_t)head - 1, format, arguments);
    va_end(arguments);
    if (body < 0) {
        return;
    }
    const size_t size = strlen(line);
    line[size] = '\n';
    (void)!write(STDERR_FILENO, line, size + 1);
}

struct client_text client_text_save(void)
{
    struct client_text t = { .own = client_text_states_cause(ERR_USAGE) };
    (void)snprintf(t.text, sizeof t.text, "%s", client_text_get());
    return t;
}

void client_text_restore(const struct client_text *t)
{
    if (t->own) {
        client_text_set("%s", t->text);
    } else {
        client_text_set_foreign(t->text);
    }
}

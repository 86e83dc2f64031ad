/* SPDX-License-Identifier: Apache-2.0 */
/* The terminal on Linux. Only programs that use this file need libbsd. */
#include <bsd/readpassphrase.h>
#include <unistd.h>

#include "base/os/command.h"

bool os_is_terminal(int fd)
{
    return isatty(fd) == 1;
}

bool os_read_password(const char *prompt, char *out, size_t capacity)
{
    return readpassphrase(prompt, out, capacity, RPP_ECHO_OFF | RPP_REQUIRE_TTY) != NULL;
}

bool os_read_answer(const char *prompt, char *out, size_t capacity)
{
    return readpassphrase(prompt, out, capacity, RPP_ECHO_ON | RPP_REQUIRE_TTY) != NULL;
}

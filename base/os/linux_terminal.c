/* SPDX-License-Identifier: Apache-2.0 */
/* The terminal on Linux. Only programs that use this file need libbsd. */
#include <bsd/readpassphrase.h>
#include <fcntl.h>
#include <locale.h>
#include <poll.h>
#include <stdio.h>
#include <termios.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <wchar.h>

#include "base/os/command.h"
#include "base/os/width.h"

bool os_is_terminal(int fd)
{
    return isatty(fd) == 1;
}

size_t os_terminal_columns(int fd)
{
    struct winsize size = { 0 };
    return ioctl(fd, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

/* The program's own locale stays "C", in which wcwidth knows only ASCII. */
size_t os_character_width(uint32_t code)
{
    static locale_t utf8;
    static bool asked;
    if (!asked) {
        utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
        asked = true;
    }
    const locale_t before = uselocale(utf8);
    const int width = wcwidth((wchar_t)code);
    (void)uselocale(before);
    return width < 0 ? 1 : (size_t)width;
}

bool os_read_password(const char *prompt, char *out, size_t capacity)
{
    return readpassphrase(prompt, out, capacity, RPP_ECHO_OFF | RPP_REQUIRE_TTY) != NULL;
}

/* Reads even an overlong line to its end, or the shell would run the rest. */
static bool read_line(int tty, int timeout_ms, char *out, size_t capacity)
{
    size_t size = 0;
    while (poll(&(struct pollfd){ .fd = tty, .events = POLLIN }, 1, timeout_ms) == 1) {
        char c = '\n';
        const ssize_t got = read(tty, &c, 1);
        if (got != 1 || c == '\n' || c == '\r') {
            out[size] = '\0';
            return got >= 0;
        }
        if (size + 1 < capacity) {
            out[size++] = c;
        }
    }
    out[0] = '\0';
    (void)tcflush(tty, TCIFLUSH); /* an unfinished line must not reach the shell either */
    (void)dprintf(tty, "\n");
    return false;
}

bool os_read_answer(const char *prompt, int timeout_ms, char *out, size_t capacity)
{
    const int tty = open("/dev/tty", O_RDWR | O_CLOEXEC);
    if (tty < 0) {
        return false;
    }
    /* What was typed before the question is no answer to it. */
    const bool answered = tcflush(tty, TCIFLUSH) == 0 && dprintf(tty, "%s", prompt) >= 0 &&
                          read_line(tty, timeout_ms, out, capacity);
    (void)close(tty);
    return answered;
}

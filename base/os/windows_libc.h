/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the C library that Windows lacks, or has only for text files and the local code
 * page. The compiler includes this before every source file. Names and values are UTF-8. */
#ifndef RINGKEEP_BASE_OS_WINDOWS_LIBC_H
#define RINGKEEP_BASE_OS_WINDOWS_LIBC_H

#ifndef _POSIX_THREAD_SAFE_FUNCTIONS
#define _POSIX_THREAD_SAFE_FUNCTIONS 200112L /* for gmtime_r */
#endif

/* These also name fields and commands, so they cannot remain macros. */
#define open unused_open
#define read unused_read
#define write unused_write
#include <io.h>
#undef open
#undef read
#undef write

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#undef PATH_MAX
#define PATH_MAX 4096
#define NAME_MAX 255
#define EDQUOT 200
#define O_CLOEXEC _O_NOINHERIT
#define O_NONBLOCK 0
#define O_NOCTTY 0
#define MIN(a, b) ((a) < (b) ? (a) : (b))
#define MAX(a, b) ((a) > (b) ? (a) : (b))

/* In a format attribute, `printf` would mean Microsoft's dialect, which has no %zu. */
int gnu_printf(const char *format, ...) __asm__("__mingw_printf")
    __attribute__((format(gnu_printf, 1, 2)));
#define printf gnu_printf

/* Files are binary. A mode without bits for group and others creates a private file. */
int open(const char *path, int flags, ...) __asm__("windows_open");
ssize_t read(int fd, void *out, size_t size) __asm__("windows_read");
ssize_t write(int fd, const void *data, size_t size) __asm__("windows_write");
FILE *windows_fopen(const char *path, const char *mode);
int windows_access(const char *path, int wanted);
int windows_unlink(const char *path);
char *windows_getcwd(char *out, size_t capacity);
#define fopen(path, mode) windows_fopen(path, mode)
#define access(path, wanted) windows_access(path, wanted)
#define unlink(path) windows_unlink(path)
#define getcwd(out, capacity) windows_getcwd(out, capacity)

/* Reads the process's environment, of which each C runtime in the process has its own copy. */
char *secure_getenv(const char *name);
#define getenv(name) secure_getenv(name)

const char *windows_strerror(int number);
#define strerror(number) windows_strerror(number)
int strerror_r(int number, char *out, size_t capacity);

/* Microsoft's version may offer the user to ignore the failure, but assertions guard buffers. */
_Noreturn void windows_assert(const char *condition, const char *file, unsigned line);
#define _assert windows_assert

void explicit_bzero(void *data, size_t size);
void *memmem(const void *data, size_t size, const void *wanted, size_t wanted_size);
void *memrchr(const void *data, int byte, size_t size);
char *strsep(char **rest, const char *separators);
char *strndup(const char *text, size_t max);
char *strchrnul(const char *text, int c);
char *strcasestr(const char *text, const char *wanted);
void *reallocarray(void *old, size_t count, size_t size);
void tdestroy(void *root, void (*free_key)(void *));

/* Microsoft's versions end in the year 3000, but certificates may last until 9999. */
struct tm *windows_gmtime(const time_t *seconds, struct tm *out);
#define gmtime_r(seconds, out) windows_gmtime(seconds, out)
time_t timegm(struct tm *parts);

#undef pthread_atfork
#define pthread_atfork(before, parent, child) ((void)(before), (void)(parent), (void)(child), 0)

#endif

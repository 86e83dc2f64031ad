/* SPDX-License-Identifier: Apache-2.0 */
/* The command line's console and files on Windows. */
#include <errno.h>
#include <fcntl.h>
#include <io.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <wctype.h>

#include "base/os/command.h"
#include "base/os/width.h"
#include "base/os/windows_api.h"

#include <shellapi.h>

#define PASSWORD_UNITS 1024u /* of UTF-16; more than any password has */
#define DIGITS "0123456789"

const struct os_wording os_wording = {
    .continuation = '`',
    .private_file = "see icacls",
    .restrict_file = "remove their rights with icacls",
    .restrict_password = "remove their rights with icacls",
    .give_directory = "run this as the application's account, or grant it access with icacls",
};

/* The console outlives this process, so its settings are restored, also after Ctrl+C. */
static struct {
    UINT code_page;        /* 0 without a console */
    _Atomic(HANDLE) input; /* not NULL while its echo is off */
    DWORD input_mode;
} console;

static void restore_console(void)
{
    const HANDLE input = console.input;
    if (input != NULL) {
        (void)SetConsoleMode(input, console.input_mode);
    }
    if (console.code_page != 0) {
        (void)SetConsoleOutputCP(console.code_page);
    }
}

static BOOL WINAPI on_interrupt(DWORD event)
{
    (void)event;
    restore_console();
    return FALSE; /* the default handler ends the process */
}

/* The arguments of main have lost the letters that the system's code page lacks. The result is
 * never freed. */
static char **read_arguments(void)
{
    int count = 0;
    wchar_t **wide = CommandLineToArgvW(GetCommandLineW(), &count);
    static char **arguments;
    arguments = calloc((size_t)count + 1, sizeof *arguments);
    bool good = wide != NULL && arguments != NULL;
    for (int i = 0; good && i < count; i++) {
        const size_t size = 3 * wcslen(wide[i]) + 1;
        arguments[i] = malloc(size);
        good = arguments[i] != NULL && windows_narrow(wide[i], arguments[i], size);
    }
    (void)LocalFree(wide);
    return good ? arguments : NULL;
}

char **os_command_start(char **argv)
{
    (void)argv;
    (void)SetErrorMode(SEM_FAILCRITICALERRORS | SEM_NOGPFAULTERRORBOX);
    for (int fd = 0; fd <= 2; fd++) {
        (void)_setmode(fd, _O_BINARY);
    }
    (void)setvbuf(stderr, NULL, _IONBF, 0);
    if (os_is_terminal(1) || os_is_terminal(2)) {
        const UINT code_page = GetConsoleOutputCP();
        console.code_page = code_page == CP_UTF8 ? 0 : code_page;
        (void)SetConsoleOutputCP(CP_UTF8);
    }
    (void)atexit(restore_console);
    (void)SetConsoleCtrlHandler(on_interrupt, TRUE);
    return read_arguments();
}

/* -- the console -- */

/* isatty would also accept the device NUL. */
bool os_is_terminal(int fd)
{
    DWORD mode = 0;
    return GetConsoleMode(windows_handle_of(fd), &mode) != 0;
}

size_t os_terminal_columns(int fd)
{
    CONSOLE_SCREEN_BUFFER_INFO info;
    if (!GetConsoleScreenBufferInfo(windows_handle_of(fd), &info) || info.dwSize.X < 0) {
        return 0;
    }
    return (size_t)info.dwSize.X;
}

/* Windows classifies only the first 65,536 characters, and has no class for Hangul's width. */
size_t os_character_width(uint32_t code)
{
    const WCHAR unit = (WCHAR)code;
    WORD type = 0;
    if (code > 0xffff || (code >= 0xac00 && code <= 0xd7a3)) {
        return code <= 0xffff || code >= 0x1f300 ? 2 : 1; /* emoji and rare ideographs are wide */
    }
    if (code < 0x300 || !GetStringTypeW(CT_CTYPE3, &unit, 1, &type) || (type & C3_HALFWIDTH) != 0) {
        return 1;
    }
    if ((type & C3_NONSPACING) != 0 && (type & C3_ALPHA) == 0) {
        return 0;
    }
    return (type & (C3_FULLWIDTH | C3_IDEOGRAPH | C3_HIRAGANA | C3_KATAKANA)) != 0 ? 2 : 1;
}

/* MinGW's fprintf writes each byte with fputc, and a console may decode each write on its own. The
 * linker redirects fputc here, so that a console gets whole characters. */
int real_fputc(int byte, FILE *out) __asm__("__real_fputc");
int console_fputc(int byte, FILE *out) __asm__("__wrap_fputc");
int console_fputc(int byte, FILE *out)
{
    static char pending[5];
    wchar_t wide[3];
    DWORD written = 0;
    if ((byte & 0x80) == 0 || !os_is_terminal(fileno(out))) {
        return real_fputc(byte, out);
    }
    if ((byte & 0x40) != 0 || strlen(pending) == sizeof pending - 1) {
        memset(pending, 0, sizeof pending); /* a new character begins */
    }
    pending[strlen(pending)] = (char)byte;
    const int units =
        MultiByteToWideChar(CP_UTF8, MB_ERR_INVALID_CHARS, pending, -1, wide, ARRAYSIZE(wide));
    if (units > 0 && (fflush(out) != 0 || !WriteConsoleW(windows_handle_of(fileno(out)), wide,
                                                         (DWORD)units - 1, &written, NULL))) {
        return EOF;
    }
    return byte & 0xff;
}

static HANDLE open_console(const wchar_t *name)
{
    return CreateFileW(name, GENERIC_READ | GENERIC_WRITE, FILE_SHARE_READ | FILE_SHARE_WRITE, NULL,
                       OPEN_EXISTING, 0, NULL);
}

/* Reads even an overlong line to its end, or the shell would run the rest. */
static bool read_line(HANDLE input, char *out, size_t capacity)
{
    wchar_t line[PASSWORD_UNITS + 1] = L"", rest[PASSWORD_UNITS];
    char text[3 * PASSWORD_UNITS + 1] = "";
    bool ended = false;
    DWORD got = 0;
    for (wchar_t *into = line;
         !ended && ReadConsoleW(input, into, PASSWORD_UNITS, &got, NULL) && got > 0; into = rest) {
        ended = into[got - 1] == L'\n';
    }
    line[wcscspn(line, L"\r\n")] = L'\0';
    out[0] = '\0';
    if (ended && windows_narrow(line, text, sizeof text)) {
        (void)snprintf(out, capacity, "%s", text);
    }
    bytes_wipe(line, sizeof line);
    bytes_wipe(rest, sizeof rest);
    bytes_wipe(text, sizeof text);
    return ended;
}

static bool read_console(const char *prompt, DWORD echo, char *out, size_t capacity)
{
    const HANDLE input = open_console(L"CONIN$");
    const HANDLE screen = open_console(L"CONOUT$");
    DWORD written = 0;
    bool good = GetConsoleMode(input, &console.input_mode) != 0;
    if (good) {
        const DWORD mode = (console.input_mode & ~(DWORD)ENABLE_ECHO_INPUT) | echo;
        console.input = input;
        good = SetConsoleMode(input, mode | ENABLE_LINE_INPUT | ENABLE_PROCESSED_INPUT) &&
               WriteConsoleA(screen, prompt, (DWORD)strlen(prompt), &written, NULL) &&
               read_line(input, out, capacity);
        (void)SetConsoleMode(input, console.input_mode);
        console.input = NULL;
        if (echo == 0) {
            (void)WriteConsoleA(screen, "\r\n", 2, &written, NULL);
        }
    }
    (void)CloseHandle(input);
    (void)CloseHandle(screen);
    return good;
}

bool os_read_password(const char *prompt, char *out, size_t capacity)
{
    return read_console(prompt, 0, out, capacity);
}

bool os_read_answer(const char *prompt, int timeout_ms, char *out, size_t capacity)
{
    (void)timeout_ms; /* a console's line input has no time limit */
    return read_console(prompt, ENABLE_ECHO_INPUT, out, capacity);
}

/* -- the C library -- */

struct order {
    os_compare_cb compare;
    void *arg;
};

static int compare_items(void *context, const void *a, const void *b)
{
    const struct order *o = context;
    return o->compare(a, b, o->arg);
}

void os_sort(void *items, size_t count, size_t size, os_compare_cb compare, void *arg)
{
    qsort_s(items, count, size, compare_items, &(struct order){ compare, arg });
}

size_t os_block_size(void *block)
{
    return _msize(block);
}

/* Of two numbers at the same place, the one with more digits is larger. */
int os_compare_names(const char *a, const char *b)
{
    for (;; a++, b++) {
        const size_t one = strspn(a, DIGITS), two = strspn(b, DIGITS);
        if (one > 0 && two > 0 && one != two) {
            return one < two ? -1 : 1;
        }
        if (*a != *b || *a == '\0') {
            return (unsigned char)*a - (unsigned char)*b;
        }
    }
}

/* -- files -- */

int os_file_duplicate(int fd)
{
    return _dup(fd);
}

bool os_file_size(int fd, uint64_t *out)
{
    LARGE_INTEGER size;
    if (GetFileType(windows_handle_of(fd)) != FILE_TYPE_DISK ||
        !GetFileSizeEx(windows_handle_of(fd), &size)) {
        return false;
    }
    *out = (uint64_t)size.QuadPart;
    return true;
}

/* Windows may report success for a pipe. */
int64_t os_file_seek(int fd, int64_t offset, int whence)
{
    if (GetFileType(windows_handle_of(fd)) != FILE_TYPE_DISK) {
        errno = ESPIPE;
        return -1;
    }
    return _lseeki64(fd, offset, whence);
}

bool os_password_owner_is_trusted(int fd, const char *path)
{
    return os_file_check_writers(fd, path) == ERR_OK;
}

/* owned_file_save has already admitted the directory's owner. */
bool os_file_share_like(const char *path, const char *model)
{
    (void)path;
    (void)model;
    return true;
}

void os_file_access_text(int fd, char *out, size_t capacity)
{
    (void)fd;
    (void)snprintf(out, capacity, "icacls lists them");
}

bool os_path_resolve(const char *path, char out[PATH_MAX])
{
    wchar_t wide[PATH_MAX];
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const DWORD size = GetFinalPathNameByHandleW(windows_handle_of(fd), wide, PATH_MAX, 0);
    if (size == 0 || size >= PATH_MAX || !windows_narrow(wide, out, PATH_MAX)) {
        errno = size == 0 ? EIO : ENAMETOOLONG;
        return false;
    }
    return true;
}

/* Some network file systems give every file the index 0, so the file's full name stands in. */
static uint64_t number_from_name(HANDLE file)
{
    wchar_t name[PATH_MAX];
    uint64_t number = 0;
    const DWORD size = GetFinalPathNameByHandleW(file, name, PATH_MAX, VOLUME_NAME_NT);
    for (DWORD i = 0; i < size && size < PATH_MAX; i++) {
        number = number * 65599 + towlower(name[i]);
    }
    return number;
}

static bool id_of(HANDLE file, struct os_file_id *out)
{
    BY_HANDLE_FILE_INFORMATION info;
    *out = (struct os_file_id){ 0 };
    if (file == INVALID_HANDLE_VALUE) {
        return false;
    }
    if (GetFileType(file) == FILE_TYPE_DISK && GetFileInformationByHandle(file, &info)) {
        out->volume = info.dwVolumeSerialNumber;
        out->number = (uint64_t)info.nFileIndexHigh << 32 | info.nFileIndexLow;
        if (out->number == 0) {
            out->number = number_from_name(file);
        }
        out->regular = (info.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY) == 0;
        out->stores = out->regular;
    }
    return true;
}

bool os_file_id(int fd, struct os_file_id *out)
{
    return id_of(windows_handle_of(fd), out);
}

/* Whether the path has the form \\SERVER\pipe\NAME, with either kind of slash. */
static bool is_pipe(const char *path)
{
    static const char slashes[] = "\\/";
    if (strspn(path, slashes) != 2) {
        return false;
    }
    const char *share = strpbrk(path + 2, slashes);
    return share != NULL && strcspn(share + 1, slashes) == 4 &&
           _strnicmp(share + 1, "pipe", 4) == 0;
}

bool os_path_id(const char *path, struct os_file_id *out)
{
    if (is_pipe(path)) { /* opening it would use up its server's connection */
        *out = (struct os_file_id){ 0 };
        return true;
    }
    HANDLE_SCOPED file = windows_handle_open(path, FILE_READ_ATTRIBUTES);
    return id_of(file, out);
}

bool os_path_of_new_file(const char *path, char out[PATH_MAX])
{
    const bool fits = snprintf(out, PATH_MAX, "%s", path) < PATH_MAX;
    (void)_strlwr(out + os_path_directory_size(out));
    return fits;
}

/* For >>, the command interpreter opens the file and moves to its end. */
bool os_file_appends(int fd)
{
    uint64_t size = 0;
    return os_file_size(fd, &size) && size > 0 && os_file_seek(fd, 0, SEEK_CUR) == (int64_t)size;
}

int os_output_descriptor(const char *path, FILE *standard)
{
    (void)path; /* no path names one */
    (void)standard;
    return -1;
}

/* If the path cannot be opened, the attempt to create or replace it reports any error. */
bool os_output_find(const char *path, FILE *standard, struct os_output *out)
{
    wchar_t wide[PATH_MAX];
    (void)standard; /* no path names it */
    *out = (struct os_output){ .fd = -1 };
    (void)snprintf(out->target, sizeof out->target, "%s", path);
    FD_SCOPED fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || !windows_path(path, wide)) {
        return true;
    }
    if (GetFileType(windows_handle_of(fd)) != FILE_TYPE_DISK) {
        out->fd = os_file_duplicate(fd);
        return out->fd >= 0;
    }
    if ((GetFileAttributesW(wide) & FILE_ATTRIBUTE_REPARSE_POINT) != 0) {
        return os_path_resolve(path, out->target);
    }
    return true;
}

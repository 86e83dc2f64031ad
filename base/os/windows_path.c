/* SPDX-License-Identifier: Apache-2.0 */
/* Paths on Windows: their syntax, their conversion from UTF-8, and the default configuration. */
#include "base/os/windows_api.h"

#include <wchar.h>

#define CONFIG "\\Ringkeep\\client.conf"
#define PLAIN_PATH (MAX_PATH - 12) /* from this length on, a directory's path needs a prefix */

bool windows_widen(const char *text, wchar_t *out, size_t capacity)
{
    return windows_check(
        MultiByteToWideChar(CP_UTF8, MB_ERR_INVALID_CHARS, text, -1, out, (int)capacity));
}

bool windows_narrow(const wchar_t *text, char *out, size_t capacity)
{
    return windows_check(WideCharToMultiByte(CP_UTF8, 0, text, -1, out, (int)capacity, NULL, NULL));
}

bool windows_path(const char *path, wchar_t out[PATH_MAX])
{
    static const wchar_t network[] = L"\\\\?\\UNC";
    wchar_t full[PATH_MAX - ARRAYSIZE(network)];
    if (!windows_widen(path, out, PATH_MAX)) {
        return false;
    }
    const DWORD size = GetFullPathNameW(out, ARRAYSIZE(full), full, NULL);
    if (size == 0 || size >= ARRAYSIZE(full)) {
        errno = size == 0 ? ENOENT : ENAMETOOLONG;
        return false;
    }
    if (size < PLAIN_PATH || full[2] == L'?' || full[2] == L'.') {
        wcscpy(out, full);
    } else if (full[0] == L'\\') {
        wcscat(wcscpy(out, network), full + 1);
    } else {
        wcscat(wcscpy(out, L"\\\\?\\"), full);
    }
    return true;
}

static bool is_separator(char c)
{
    return c == '/' || c == '\\';
}

static bool has_drive(const char *path)
{
    const int letter = path[0] | 0x20;
    return letter >= 'a' && letter <= 'z' && path[1] == ':';
}

bool os_path_is_absolute(const char *path)
{
    return is_separator(path[0]) || has_drive(path);
}

bool os_path_follow(char *path, size_t capacity)
{
    (void)path;
    (void)capacity;
    return false;
}

size_t os_path_directory_size(const char *path)
{
    size_t size = strlen(path);
    while (size > 0 && !is_separator(path[size - 1])) {
        size--;
    }
    if (size == 0 && has_drive(path)) {
        return 2;
    }
    return size;
}

void windows_directory(const char *path, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%.*s.", (int)os_path_directory_size(path), path);
}

char *windows_getcwd(char *out, size_t capacity)
{
    wchar_t wide[PATH_MAX];
    if (_wgetcwd(wide, PATH_MAX) == NULL || !windows_narrow(wide, out, capacity)) {
        return NULL;
    }
    return out;
}

bool os_config_path(enum os_scope scope, char *out, size_t capacity)
{
    const char *directory = secure_getenv(scope == OS_SCOPE_USER ? "APPDATA" : "ProgramData");
    return directory != NULL && os_path_is_absolute(directory) &&
           (size_t)snprintf(out, capacity, "%s" CONFIG, directory) < capacity;
}

const char *os_config_name(enum os_scope scope)
{
    return scope == OS_SCOPE_USER ? "%APPDATA%" CONFIG : "%ProgramData%" CONFIG;
}

void os_path_explain_denial(const char *path, char *out, size_t capacity)
{
    char user[MAX_PATH];
    (void)path;
    os_user_text(user, sizeof user);
    (void)snprintf(out, capacity,
                   "; this program runs as user %s: give that user access to the file", user);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The Windows form of tests/conformance/system.h. */
#include "tests/conformance/system.h"

#include <stdio.h>
#include <windows.h>

#include <tlhelp32.h>

void *system_load(const char *path)
{
    HMODULE library = LoadLibraryA(path);
    if (library == NULL) {
        (void)fprintf(stderr, "cannot load %s: error %lu\n", path, GetLastError());
    }
    return library;
}

void *system_symbol(void *library, const char *name)
{
    return (void *)GetProcAddress(library, name);
}

bool system_unload(void *library)
{
    return FreeLibrary(library) != 0;
}

unsigned system_thread_count(void)
{
    unsigned count = 0;
    THREADENTRY32 thread = { .dwSize = sizeof(thread) };
    HANDLE all = CreateToolhelp32Snapshot(TH32CS_SNAPTHREAD, 0);
    for (BOOL more = Thread32First(all, &thread); more; more = Thread32Next(all, &thread)) {
        count += thread.th32OwnerProcessID == GetCurrentProcessId();
    }
    (void)CloseHandle(all);
    return count;
}

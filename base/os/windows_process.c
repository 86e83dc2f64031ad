/* SPDX-License-Identifier: Apache-2.0 */
/* Randomness, memory for secrets, and sleeping threads on Windows. */
#include "base/os/windows_api.h"

#include <bcrypt.h>

#include "base/process.h"

pid_t process_id(void)
{
    return (pid_t)GetCurrentProcessId();
}

void os_random(void *out, size_t size)
{
    if (size > ULONG_MAX ||
        BCryptGenRandom(NULL, out, (ULONG)size, BCRYPT_USE_SYSTEM_PREFERRED_RNG) != 0) {
        abort();
    }
}

/* Finds a function of Windows Error Reporting that Windows Server 2016 lacks. */
typedef void any_function(void);
static any_function *find_function(const char *name)
{
    return (any_function *)GetProcAddress(GetModuleHandleW(L"kernel32.dll"), name);
}

void *os_pages_map(size_t size)
{
    typedef HRESULT function(void *, DWORD);
    function *exclude = (function *)find_function("WerRegisterExcludedMemoryBlock");
    void *pages = VirtualAlloc(NULL, size, MEM_RESERVE | MEM_COMMIT, PAGE_READWRITE);
    if (pages != NULL && exclude != NULL) {
        (void)exclude(pages, (DWORD)size);
    }
    return pages;
}

void os_pages_unmap(void *pages, size_t size)
{
    typedef HRESULT function(void *);
    function *forget = (function *)find_function("WerUnregisterExcludedMemoryBlock");
    (void)size;
    if (forget != NULL) {
        (void)forget(pages);
    }
    (void)VirtualFree(pages, 0, MEM_RELEASE);
}

/* A process can lock only its minimum working set, which starts at 200 KiB. */
bool os_pages_lock(void *start, size_t size)
{
    const HANDLE self = GetCurrentProcess();
    SIZE_T min = 0, max = 0;
    if (VirtualLock(start, size)) {
        return true;
    }
    return GetLastError() == ERROR_WORKING_SET_QUOTA &&
           GetProcessWorkingSetSize(self, &min, &max) && min < WINDOWS_LOCKED_BYTES &&
           SetProcessWorkingSetSize(self, WINDOWS_LOCKED_BYTES, max + WINDOWS_LOCKED_BYTES) &&
           VirtualLock(start, size);
}

void os_word_wait(_Atomic uint32_t *word, uint32_t value, uint64_t until_ms)
{
    const uint64_t now_ms = os_clock_ns(OS_CLOCK_MONOTONIC) / 1000000;
    if (now_ms < until_ms) {
        (void)WaitOnAddress(word, &value, sizeof value,
                            (DWORD)MIN(until_ms - now_ms, INFINITE - 1));
    }
}

void os_word_wake(_Atomic uint32_t *word)
{
    WakeByAddressSingle(word);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* The life cycle of the DLL, which contains its own OpenSSL. */
#include "base/os/windows_api.h"

void OPENSSL_thread_stop(void);
BOOL WINAPI DllMain(HINSTANCE module, DWORD reason, void *reserved);

/* FreeLibrary leaves the DLL in memory. OpenSSL cannot free the state of threads that are still
 * running, so each reload would leak memory and some of the process's thread-local slots. */
BOOL WINAPI DllMain(HINSTANCE module, DWORD reason, void *reserved)
{
    const DWORD pin = GET_MODULE_HANDLE_EX_FLAG_PIN | GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS;
    HMODULE pinned = NULL;
    (void)reserved;
    if (reason == DLL_PROCESS_ATTACH) {
        return GetModuleHandleExW(pin, (const void *)module, &pinned);
    }
    if (reason == DLL_THREAD_DETACH) {
        OPENSSL_thread_stop();
    }
    return TRUE;
}

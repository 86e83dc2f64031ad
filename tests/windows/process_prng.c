/* SPDX-License-Identifier: Apache-2.0 */
/* Programs of recent Go releases need this function of bcryptprimitives.dll, which Wine 8 lacks. */
#include <windows.h>

#include <bcrypt.h>

__attribute__((dllexport)) BOOL ProcessPrng(BYTE *out, SIZE_T size);

BOOL ProcessPrng(BYTE *out, SIZE_T size)
{
    return BCryptGenRandom(NULL, out, (ULONG)size, BCRYPT_USE_SYSTEM_PREFERRED_RNG) == 0;
}

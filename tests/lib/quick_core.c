/* SPDX-License-Identifier: Apache-2.0 */
/* Is linked into the core that most scripts use (tests/build.mk: QUICK_CORE). That core is
 * identical to the shipped one, except that password hashing is nearly free. */
#include "tests/lib/cheap_scrypt.h"

enum { LOG_N = 4 };

__attribute__((constructor)) static void use_cheap_scrypt(void)
{
    cheap_scrypt_use(LOG_N);
}

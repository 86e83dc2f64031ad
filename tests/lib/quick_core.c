/* SPDX-License-Identifier: Apache-2.0 */
/* The linker puts this in front of keymgr_open in the core of most scripts (build.mk: QUICK_CORE):
 * all is as in the one that ships, but a password costs next to no time. */
#include "hsm-sim/keymgr/test.h"
#include "sks/record.h"

enum { LOG_N = 4 };

enum err __real_keymgr_open(struct keymgr_options *options, struct keymgr **out);
enum err __wrap_keymgr_open(struct keymgr_options *options, struct keymgr **out);
enum err __wrap_keymgr_open(struct keymgr_options *options, struct keymgr **out)
{
    record_allow_test_scrypt(true);
    TRY(__real_keymgr_open(options, out));
    keymgr_test_log_n(*out, LOG_N);
    return ERR_OK;
}

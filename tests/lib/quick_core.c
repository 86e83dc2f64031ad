/* SPDX-License-Identifier: Apache-2.0 */
/* Wraps keymgr_open at link time in the core that most scripts use (build.mk: QUICK_CORE). That
 * core is identical to the shipped one, except that password hashing is nearly free. */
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

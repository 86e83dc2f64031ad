/* SPDX-License-Identifier: Apache-2.0 */
/* The keeper process's executor for scrypt: LIMIT_SCRYPT_THREADS threads, a
 * bounded queue, completions through an eventfd. Unlike base/executor.h says of
 * one thread, two jobs may run at once; the keeper's jobs do not depend on each
 * other. Open before the sandbox is sealed: threads cannot be made after. */
#ifndef RINGKEEP_HSM_SIM_KEYMGR_SCRYPT_H
#define RINGKEEP_HSM_SIM_KEYMGR_SCRYPT_H

#include "base/executor.h"

struct keymgr_scrypt;
enum err keymgr_scrypt_open(struct keymgr_scrypt **out) MUST_USE;
const struct executor *keymgr_scrypt_executor(struct keymgr_scrypt *x);
/* Readable when completions wait for keymgr_scrypt_run, on the owner's thread. */
int keymgr_scrypt_fd(const struct keymgr_scrypt *x);
void keymgr_scrypt_run(struct keymgr_scrypt *x);
/* Lets running jobs end, drops none: their completions run. NULL is fine. */
void keymgr_scrypt_close(struct keymgr_scrypt *x);

#endif

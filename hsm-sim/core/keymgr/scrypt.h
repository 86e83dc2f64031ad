/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager's executor for scrypt: up to LIMIT_SCRYPT_THREADS threads, a bounded queue, and
 * completions through an eventfd. Unlike the single thread that base/executor.h describes, it may
 * run jobs concurrently, which is safe because they are independent. Open it before the sandbox is
 * sealed, which forbids new threads. */
#ifndef RINGKEEP_HSM_SIM_CORE_KEYMGR_SCRYPT_H
#define RINGKEEP_HSM_SIM_CORE_KEYMGR_SCRYPT_H

#include "base/executor.h"

struct keymgr_scrypt;
enum err keymgr_scrypt_open(unsigned threads, struct keymgr_scrypt **out) MUST_USE;
const struct executor *keymgr_scrypt_executor(struct keymgr_scrypt *x);
/* Readable when completions wait for keymgr_scrypt_run, on the owner's thread. */
int keymgr_scrypt_fd(const struct keymgr_scrypt *x);
void keymgr_scrypt_run(struct keymgr_scrypt *x);
/* Waits for running jobs and runs their completions; none is dropped. NULL is fine. */
void keymgr_scrypt_close(struct keymgr_scrypt *x);

#endif

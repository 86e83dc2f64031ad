/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a fork and our calls of OpenSSL apart. OpenSSL has locks and does not watch forks: a lock
 * that another thread held at that moment stays taken in the child for ever. Any thread. */
#ifndef RINGKEEP_BASE_CRYPT_GATE_H
#define RINGKEEP_BASE_CRYPT_GATE_H

/* From now on threads are counted. Only the client library asks for it. */
void crypt_gate_watch(void);

/* Around calls of OpenSSL; they nest. crypt_ossl_mark and its end do it. */
void crypt_gate_enter(void);
void crypt_gate_leave(void);

/* For pthread_atfork. Closing keeps other threads out, and waits until they have left, at most
 * LIMIT_FORK_WAIT_MS. It comes after the locks that callers of OpenSSL hold, and before
 * secret_fork_begin. */
void crypt_gate_close(void);
void crypt_gate_open(void);
void crypt_gate_open_in_child(void);

#endif

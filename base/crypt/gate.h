/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps fork from overlapping with our OpenSSL calls. OpenSSL's locks are not fork-safe: one that
 * another thread holds during the fork stays locked in the child forever. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_GATE_H
#define RINGKEEP_BASE_CRYPT_GATE_H

/* Enables the gate, which otherwise does nothing. Only the client library needs it. */
void crypt_gate_enable(void);

/* Call these around OpenSSL calls; they may nest. crypt_ossl_mark and crypt_ossl_unmark do so. */
void crypt_gate_enter(void);
void crypt_gate_leave(void);

/* pthread_atfork handlers. Closing blocks new entries and waits up to LIMIT_FORK_WAIT_MS for the
 * threads inside to leave. Lock order: after the locks that callers of OpenSSL hold, and before
 * secret_fork_begin. */
void crypt_gate_close(void);
void crypt_gate_open(void);
void crypt_gate_open_in_child(void);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Delays fork until no thread is inside OpenSSL. It counts the threads inside, and blocks new ones
 * on a mutex during the fork. A read-write lock would not work: it identifies its writer by thread
 * id, which differs in the child. */
#include "base/crypt/gate.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"

#define POLL_US 100u

static pthread_mutex_t forking = PTHREAD_MUTEX_INITIALIZER;
static atomic_bool enabled, closed;
static atomic_uint inside;
static _Thread_local unsigned depth; /* nesting depth of crypt_gate_enter */

void crypt_gate_enable(void)
{
    enabled = true;
}

/* Increments the count and then checks the gate. Closing does the reverse, so at least one side
 * sees the other. */
static void enter_when_open(void)
{
    inside++;
    while (closed) {
        inside--;
        (void)pthread_mutex_lock(&forking);
        (void)pthread_mutex_unlock(&forking);
        inside++;
    }
}

void crypt_gate_enter(void)
{
    if (atomic_load_explicit(&enabled, memory_order_relaxed) && depth++ == 0) {
        enter_when_open();
    }
}

void crypt_gate_leave(void)
{
    if (depth > 0 && --depth == 0) {
        inside--;
    }
}

static unsigned own_count(void)
{
    return depth > 0 ? 1u : 0u;
}

void crypt_gate_close(void)
{
    (void)pthread_mutex_lock(&forking);
    closed = true;
    const uint64_t end_ms = clock_mono_ms(clock_system()) + LIMIT_FORK_WAIT_MS;
    while (inside > own_count() && clock_mono_ms(clock_system()) < end_ms) {
        (void)usleep(POLL_US);
    }
}

void crypt_gate_open(void)
{
    closed = false;
    (void)pthread_mutex_unlock(&forking);
}

/* Resets the count, which may include a parent thread that was backing off from the gate. */
void crypt_gate_open_in_child(void)
{
    inside = own_count();
    crypt_gate_open();
}

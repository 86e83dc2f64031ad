/* SPDX-License-Identifier: Apache-2.0 */
/* Tries the system calls that some hosts lack. A version number would say nothing about backports,
 * the kernel's configuration or a container's filter. */
#include "hsm-sim/launcher/run_kernel.h"

#include <errno.h>
#include <linux/aio_abi.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

/* libraft takes one event for each log file that is open or being closed. */
#define AIO_EVENTS 16u

static void *do_nothing(void *arg)
{
    return arg;
}

/* The kernel answers an empty clone3 with EINVAL. Any other answer matters only if the C library
 * uses that call and does not fall back to clone, so a real thread decides. */
static bool clone3_prevents_threads(void)
{
    pthread_t thread;
    if (syscall(SYS_clone3, NULL, (size_t)0) < 0 && (errno == EINVAL || errno == ENOSYS)) {
        return false;
    }
    const int rc = pthread_create(&thread, NULL, do_nothing, NULL);
    if (rc == 0) {
        (void)pthread_join(thread, NULL);
    }
    errno = rc;
    return rc != 0;
}

static const char *missing_aio(void)
{
    aio_context_t context = 0;
    if (syscall(SYS_io_setup, AIO_EVENTS, &context) == 0) {
        (void)syscall(SYS_io_destroy, context);
        return NULL;
    }
    if (errno == EAGAIN) {
        return "kernel AIO, but the host's limit is used up; raise the sysctl fs.aio-max-nr";
    }
    return "kernel AIO (CONFIG_AIO), and any seccomp profile must allow io_setup";
}

const char *run_kernel_missing(bool runs_daemon)
{
    if (close_range(~0u, ~0u, 0) != 0) {
        return "Linux 5.10 or later, and any seccomp profile must allow close_range";
    }
    if (clone3_prevents_threads()) {
        return "threads, so any seccomp profile must allow clone3 or answer it with ENOSYS";
    }
    if (runs_daemon) {
        return missing_aio();
    }
    return NULL;
}

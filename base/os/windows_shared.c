/* SPDX-License-Identifier: Apache-2.0 */
/* Windows has no agent. Since no connection succeeds, nothing reaches the other functions. */
#include "base/os/shared.h"

int os_shared_connect(const char *path)
{
    (void)path;
    return -1;
}

enum err os_shared_receive(int socket, uint8_t *byte, int *fds, unsigned count)
{
    (void)socket, (void)byte, (void)fds, (void)count;
    return ERR_UNSUPPORTED;
}

void *os_shared_map(int fd, size_t size, bool writable)
{
    (void)fd, (void)size, (void)writable;
    return NULL;
}

void os_shared_wait(_Atomic uint32_t *word, uint32_t value, unsigned timeout_ms)
{
    (void)word, (void)value, (void)timeout_ms;
}

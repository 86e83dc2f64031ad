/* SPDX-License-Identifier: Apache-2.0 */
/* Memory that a local server shares with this process, as `ringkeep agent` does. Nothing here
 * blocks, except os_shared_wait. Windows has no such server, so there no connection succeeds. */
#ifndef RINGKEEP_BASE_OS_SHARED_H
#define RINGKEEP_BASE_OS_SHARED_H

#include "base/bytes.h"

#define OS_SHARED_FDS 4u

/* Returns a connection to the socket, or -1. The server must run as root, as this user, or as the
 * owner of the socket's directory. */
int os_shared_connect(const char *path);
/* Receives the server's byte and exactly `count` descriptors, at most OS_SHARED_FDS. Returns
 * ERR_BUSY if they have not arrived yet, and ERR_PROTOCOL for anything else. */
enum err os_shared_receive(int socket, uint8_t *byte, int *fds, unsigned count) MUST_USE;
/* Maps memory that cannot shrink, or returns NULL. Neither a child nor a crash dump gets it. Unmap
 * it with os_pages_unmap. */
void *os_shared_map(int fd, size_t size, bool writable);
/* Sleeps while *word is `value`, until any process wakes it. It may return early. */
void os_shared_wait(_Atomic uint32_t *word, uint32_t value, unsigned timeout_ms);

#endif

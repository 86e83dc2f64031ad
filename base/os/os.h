/* SPDX-License-Identifier: Apache-2.0 */
/* What the client library needs from the operating system beyond the C library and POSIX threads.
 * The files linux*.c and windows*.c implement it, along with base/process.h and the part of
 * base/file.h that base/file.c lacks. Paths are UTF-8. A failed call sets errno to a POSIX value.
 * No child program inherits a handle. Thread-safe, and nothing needs initialization. */
#ifndef RINGKEEP_BASE_OS_OS_H
#define RINGKEEP_BASE_OS_OS_H

#include <sys/types.h>

#include "base/bytes.h"

/* -- time, randomness and memory -- */

enum os_clock {
    OS_CLOCK_MONOTONIC,
    OS_CLOCK_BOOT, /* also advances while the machine is suspended */
    OS_CLOCK_WALL, /* since 1970 */
    OS_CLOCK_THREAD_CPU,
};
uint64_t os_clock_ns(enum os_clock clock);
/* Aborts if the system has no randomness. */
void os_random(void *out, size_t size);

/* Returns zeroed pages for secrets, or NULL. They are left out of crash dumps where possible. */
void *os_pages_map(size_t size);
void os_pages_unmap(void *pages, size_t size);
/* Keeps memory out of swap space. The range need not be aligned. */
bool os_pages_lock(void *start, size_t size);

/* -- threads -- */

/* Sleeps while *word is `value`, at most until OS_CLOCK_MONOTONIC reaches until_ms. It may return
 * early. */
void os_word_wait(_Atomic uint32_t *word, uint32_t value, uint64_t until_ms);
/* Wakes one thread that sleeps on the word. */
void os_word_wake(_Atomic uint32_t *word);

/* -- addresses -- */

struct os_address {
    uint32_t size;
    uint32_t data[7]; /* the system's IPv4 or IPv6 socket address */
};
struct os_lookup {
    bool numeric;        /* accepts only an IP address, and asks no name server */
    bool first_server;   /* with a timeout: skips further servers and search domains if possible */
    unsigned timeout_ms; /* for each name server, in whole seconds; 0 for the system's settings */
};
/* Resolves a host and a decimal TCP port. Returns the number of addresses written, 0 on failure. */
unsigned os_resolve(const char *host,
                    const char *port,
                    struct os_lookup how,
                    struct os_address *out,
                    unsigned capacity);

#define OS_IP_TEXT 46u
/* Whether the text is an IP address of `size` bytes (4 or 16), without a port or zone. */
bool os_ip_is_valid(const char *text, size_t size);
/* Formats an address of 4 or 16 bytes. */
void os_ip_format(struct bytes address, char out[OS_IP_TEXT]);

/* -- TCP sockets: non-blocking, and not usable as file descriptors -- */

enum os_ready {
    OS_READABLE = 1, /* as a result, also a hangup or an error */
    OS_WRITABLE = 2,
};
/* Returns a socket for the address's family, or -1. It sends without delay and uses keepalives. */
int os_socket_open(const struct os_address *address);
/* Starts to connect. The socket becomes ready once the attempt has succeeded or failed. */
bool os_socket_connect(int fd, const struct os_address *address);
/* The result of that attempt: 0 or an errno value. */
int os_socket_error(int fd);
/* Breaks the connection when sent data stays unacknowledged this long, if the system can. */
void os_socket_limit_silence(int fd, unsigned silence_ms);
/* Like send and recv, without SIGPIPE. errno is EAGAIN if the call would block. */
ssize_t os_socket_send(int fd, const void *data, size_t size);
ssize_t os_socket_receive(int fd, void *out, size_t capacity);
/* Waits for any of the os_ready bits. Returns 1, 0 after the timeout, or -1. */
int os_socket_wait(int fd, unsigned wanted, int timeout_ms);
/* Whether the peer has acknowledged all data. True if the system cannot tell. */
bool os_socket_delivered(int fd);
/* Whether the peer has closed or reset the connection, even if unread data remains. */
bool os_socket_ended(int fd);
/* Ends both directions. Another thread may be using the socket. */
void os_socket_shutdown(int fd);
/* Closes *fd unless it is -1, and sets it to -1. */
void os_socket_close(int *fd);

/* -- waiting for many sockets -- */

/* Level-triggered. One thread waits at a time, and sees the changes that others make meanwhile. */
typedef intptr_t os_poller;
#define OS_POLLER_EVENTS 64
struct os_event {
    void *owner;
    unsigned ready;
};
/* Returns -1 on failure. */
os_poller os_poller_open(void);
/* Changes the os_ready bits that a socket is watched for. It adds the socket if `before` is 0, and
 * removes it if `wanted` is 0. A socket is removed before it is closed. */
bool os_poller_watch(os_poller poller, int fd, unsigned before, unsigned wanted, void *owner);
/* Returns the number of events, which may be 0 before the timeout, or -1. */
int os_poller_wait(os_poller poller, struct os_event out[OS_POLLER_EVENTS], int timeout_ms);
/* Closes *poller unless it is -1, and sets it to -1. */
void os_poller_close(os_poller *poller);

/* A descriptor for an application's event loop. Windows has none: there, both fields are -1, and
 * the functions succeed without effect. */
struct os_notifier {
    int fd;   /* readable while one of its sources is */
    int flag; /* a source that any thread can raise */
};
/* Close the notifier even if this fails. */
bool os_notifier_open(struct os_notifier *out);
/* Adds a flag, a poller or another notifier's `fd` as a source, unless it is one already. */
void os_notifier_add(int fd, intptr_t source);
bool os_notifier_raise(int flag);
void os_notifier_lower(int flag);
/* Sets both fields to -1, so it may be repeated. */
void os_notifier_close(struct os_notifier *n);

/* -- paths -- */

/* Whether the path must not be appended to a directory. */
bool os_path_is_absolute(const char *path);
/* The length of the path's directory part with its final separator, or 0. */
size_t os_path_directory_size(const char *path);
/* Replaces the path of a symbolic link by that of its direct target. False for any other file, and
 * on Windows. */
bool os_path_follow(char *path, size_t capacity);
#define OS_MAX_LINKS 40u /* the longest chain that Linux follows */
/* For a path that this user may not read: writes "; ", the cause and the remedy, if it can tell. */
void os_path_explain_denial(const char *path, char *out, size_t capacity);

enum os_scope { OS_SCOPE_USER, OS_SCOPE_SYSTEM };
/* Writes a default path of the client's configuration. False if there is none, or it is too long.
 */
bool os_config_path(enum os_scope scope, char *out, size_t capacity);
/* That path for messages, with its variables unexpanded. */
const char *os_config_name(enum os_scope scope);
/* False if other users can change this configuration; `why` then receives a message that names one.
 * On Linux, that is its owner's choice. */
bool os_config_is_trusted(const char *path, char *why, size_t capacity);
/* Names this process's user for a message, after the word "user". */
void os_user_text(char *out, size_t capacity);

/* -- files -- */

/* Returns a number that changes when the file is written or replaced, or 0 if it is missing. */
uint64_t os_file_stamp(const char *path);
/* Takes an exclusive lock that hinders no reader, through a descriptor that may be read-only. errno
 * is EAGAIN if the lock is taken. Closing the descriptor releases it. */
bool os_file_try_lock(int fd);
void os_file_unlock(int fd);
/* Checks that only this user, administrators and its directory's owner can write the open file.
 * Returns ERR_REFUSED if others can, or ERR_IO. */
enum err os_file_check_writers(int fd, const char *path) MUST_USE;
/* Whether the file exists, and every user may read it or write it. */
bool os_file_is_public(const char *path);
/* Whether the open file keeps a secret from other users, apart from administrators. */
bool os_file_is_private(int fd);

#endif

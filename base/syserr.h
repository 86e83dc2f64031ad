/* SPDX-License-Identifier: Apache-2.0 */
/* The cause of an ERR_IO. The function whose system call failed records the operation, its path
 * or address, and the system's reason; whoever reports the error fetches that text. Like errno,
 * the record belongs to the thread: a job that reports on another thread copies the text. */
#ifndef RINGKEEP_BASE_SYSERR_H
#define RINGKEEP_BASE_SYSERR_H

#include "base/err.h"

#define SYSERR_TEXT 512u

/* Records "cannot OPERATION: strerror(errno)" and returns ERR_IO. errno is preserved.
 *     return syserr("open %s", path); */
enum err syserr(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Like syserr, for calls that return their error number; libuv's negative ones work too. Sets
 * errno. With code 0 nothing is appended, for a text that already contains the reason. */
enum err syserr_code(int code, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The recorded cause if e is ERR_IO and there is one, otherwise err_text(e). A cause is returned
 * only once, so that it cannot explain a later failure. Valid until the thread records another. */
const char *syserr_text(enum err e);
/* Discards the recorded cause, for example when the current error came from another process. */
void syserr_clear(void);

/* Whether this error number means that a disk or a quota is full. */
bool syserr_is_full(int code);
/* ERR_FULL if e is an ERR_IO whose recorded cause is a full disk, otherwise e. */
enum err syserr_classify(enum err e);

#endif

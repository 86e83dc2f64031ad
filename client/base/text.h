/* SPDX-License-Identifier: Apache-2.0 */
/* A per-thread description of the last failure, and the debug output of RINGKEEP_DEBUG. Neither may
 * contain a secret. */
#ifndef RINGKEEP_CLIENT_BASE_TEXT_H
#define RINGKEEP_CLIENT_BASE_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"

void client_text_set(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Sets a text that came from a member, replacing control characters with '?'. */
void client_text_set_foreign(const char *text);
/* Returns whether the text replaces the general text of `e`. Otherwise it only adds the next step,
 * or what happened at the last member that was tried. */
bool client_text_states_cause(enum err e);
void client_text_clear(void);
/* Returns the text, or "" if there is none. It is valid until this thread's next call. */
const char *client_text_get(void);
/* Keeps the text across a cleanup. */
struct client_text {
    char text[2 * LIMIT_ERROR_TEXT];
    bool own;
};
struct client_text client_text_save(void);
void client_text_restore(const struct client_text *t);
const char *client_text_errno(int number);
/* Returns true if RINGKEEP_DEBUG enables debug output. The variable is ignored under AT_SECURE. */
bool client_debugs(void);
/* Writes one line to stderr if RINGKEEP_DEBUG is set. */
void client_debug(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif

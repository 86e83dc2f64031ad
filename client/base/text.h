/* SPDX-License-Identifier: Apache-2.0 */
/* What to tell people about the last failure, one sentence a thread; and the
 * lines of RINGKEEP_DEBUG. Never a secret. */
#ifndef RINGKEEP_CLIENT_BASE_TEXT_H
#define RINGKEEP_CLIENT_BASE_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

void client_text_set(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* From a member: control characters become '?'. */
void client_text_set_foreign(const char *text);
/* Returns whether the text replaces the general text of `e`. Otherwise it only adds the next step,
 * or what happened at the last member that was tried. */
bool client_text_states_cause(enum err e);
void client_text_clear(void);
/* "" where there is nothing to say. Valid until this thread's next call. */
const char *client_text_get(void);
const char *client_text_errno(int number);
/* Is RINGKEEP_DEBUG set? Not under AT_SECURE. */
bool client_debugs(void);
/* One line to stderr where it is. */
void client_debug(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif

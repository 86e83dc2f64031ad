/* SPDX-License-Identifier: Apache-2.0 */
/* Accepts and closes connections that a listener cannot serve, for example when memory is short.
 * This is necessary because libuv reports no further connection until the pending one is accepted.
 * Loop thread only. */
#ifndef RINGKEEP_BASE_REJECT_H
#define RINGKEEP_BASE_REJECT_H

#include <uv.h>

#include "base/err.h"

struct turn_away;

/* Creates the rejecter for one TCP or local listener, which may be opened later. */
enum err turn_away_open(uv_stream_t *listener, struct turn_away **out) MUST_USE;
/* Call from the listener's connection callback. Does nothing if the connection was already
 * accepted. */
void turn_away(struct turn_away *t);
/* Call before the listener is freed. NULL is fine. */
void turn_away_close(struct turn_away *t);

#endif

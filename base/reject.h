/* SPDX-License-Identifier: Apache-2.0 */
/* Closes connections that a listener brings and nothing can be made for, as when memory is short.
 * libuv brings no other one before somebody has accepted the last. Loop thread. */
#ifndef RINGKEEP_BASE_REJECT_H
#define RINGKEEP_BASE_REJECT_H

#include <uv.h>

#include "base/err.h"

struct turn_away;

/* Of one listener, TCP or local; it may be opened later. */
enum err turn_away_open(uv_stream_t *listener, struct turn_away **out) MUST_USE;
/* From the listener's connection callback. Where the connection was accepted already, nothing
 * happens. */
void turn_away(struct turn_away *t);
/* Before the listener's memory goes. NULL is fine. */
void turn_away_close(struct turn_away *t);

#endif

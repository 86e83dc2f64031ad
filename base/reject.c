/* SPDX-License-Identifier: Apache-2.0 */
#include "base/reject.h"

#include <stdbool.h>
#include <stdlib.h>

/* Accepts and closes connections that a listener cannot serve. The single handle for this is
 * preallocated, because it is needed when memory has run out. */
struct turn_away {
    uv_stream_t *listener; /* NULL after turn_away_close */
    bool closing, another; /* another connection arrived while the handle was closing */
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } io;
};

enum err turn_away_open(uv_stream_t *listener, struct turn_away **out)
{
    struct turn_away *t = calloc(1, sizeof *t);
    if (t == NULL) {
        return ERR_NOMEM;
    }
    t->listener = listener;
    *out = t;
    return ERR_OK;
}

static void on_closed(uv_handle_t *handle)
{
    struct turn_away *t = handle->data;
    const bool another = t->another;
    t->closing = t->another = false;
    if (t->listener == NULL) {
        free(t);
    } else if (another) {
        turn_away(t);
    }
}

void turn_away(struct turn_away *t)
{
    uv_loop_t *loop = t->listener->loop;
    if (t->closing) {
        t->another = true;
        return;
    }
    int bad;
    if (t->listener->type == UV_TCP) {
        bad = uv_tcp_init(loop, &t->io.tcp);
    } else {
        bad = uv_pipe_init(loop, &t->io.pipe, 0);
    }
    if (bad == 0) { /* always true: neither call allocates */
        t->closing = true;
        t->io.handle.data = t;
        (void)uv_accept(t->listener, &t->io.stream);
        uv_close(&t->io.handle, on_closed);
    }
}

void turn_away_close(struct turn_away *t)
{
    if (t != NULL && t->closing) {
        t->listener = NULL;
    } else {
        free(t);
    }
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Passes messages to an event loop through a locked list and a uv_async_t. The lock covers only
 * list operations, never a message's callback. */
#include "base/mailbox.h"

#include <stdbool.h>
#include <stddef.h>

#include "base/syserr.h"

/* Takes one message at a time, because a message may call mailbox_empty and close the mailbox. */
static struct message *take(struct mailbox *m)
{
    pthread_mutex_lock(&m->lock);
    struct message *l = m->first;
    if (l != NULL) {
        m->first = l->next;
        m->count--;
        if (m->first == NULL) {
            m->end = &m->first;
        }
    }
    pthread_mutex_unlock(&m->lock);
    return l;
}

static unsigned count(struct mailbox *m)
{
    pthread_mutex_lock(&m->lock);
    const unsigned n = m->count;
    pthread_mutex_unlock(&m->lock);
    return n;
}

/* Messages that arrive meanwhile wait for the next loop iteration, so that other handlers can
 * run. */
static void on_async(uv_async_t *async)
{
    struct mailbox *m = async->data;
    struct message *l = NULL;
    for (unsigned n = count(m); n > 0 && (l = take(m)) != NULL; n--) {
        l->open(l);
    }
    if (count(m) > 0 && !uv_is_closing((uv_handle_t *)async)) {
        (void)uv_async_send(async);
    }
}

enum err mailbox_open(struct mailbox *m, uv_loop_t *loop)
{
    *m = (struct mailbox){ .closed = NULL };
    m->end = &m->first;
    if (uv_async_init(loop, &m->async, on_async) != 0) {
        return syserr("create an event descriptor");
    }
    m->async.data = m;
    pthread_mutex_init(&m->lock, NULL);
    return ERR_OK;
}

void mailbox_put(struct mailbox *m, struct message *l)
{
    l->next = NULL;
    pthread_mutex_lock(&m->lock);
    const bool wake = m->first == NULL;
    *m->end = l;
    m->end = &l->next;
    m->count++;
    pthread_mutex_unlock(&m->lock);
    if (wake) {
        (void)uv_async_send(&m->async);
    }
}

void mailbox_empty(struct mailbox *m)
{
    struct message *l = NULL;
    while ((l = take(m)) != NULL) {
        l->open(l);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct mailbox *m = handle->data;
    pthread_mutex_destroy(&m->lock);
    if (m->closed != NULL) {
        m->closed(m->arg);
    }
}

void mailbox_close(struct mailbox *m, void (*closed)(void *arg), void *arg)
{
    m->closed = closed;
    m->arg = arg;
    uv_close((uv_handle_t *)&m->async, on_closed);
}

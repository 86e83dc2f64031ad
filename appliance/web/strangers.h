/* SPDX-License-Identifier: Apache-2.0 */
/* Holds REST requests whose credentials this member does not know, and sign-ins to the console,
 * until it has every write that was acknowledged before them: another member may just have issued
 * the token. Anyone can send such requests, so they share one read index at a time, at a limited
 * rate. The endpoints' connection limits bound their number. */
#ifndef RINGKEEP_APPLIANCE_WEB_STRANGERS_H
#define RINGKEEP_APPLIANCE_WEB_STRANGERS_H

#include "appliance/task/appliance.h"
#include "http/http.h"

struct strangers;
/* `outdated`: there is a majority, but it has not confirmed this member's state. */
typedef void (*strangers_cb)(void *arg, struct http_request *r, bool outdated);

/* These two run on the loop thread, while the HTTP thread does not run. */
enum err strangers_open(struct appliance *a,
                        uv_loop_t *http,
                        strangers_cb cb,
                        void *arg,
                        struct strangers **out) MUST_USE;
void strangers_close(struct strangers *s); /* the HTTP loop must run next; accepts NULL */
/* On the HTTP thread: passes the request to cb exactly once. */
void strangers_hold(struct strangers *s, struct http_request *r);

#endif

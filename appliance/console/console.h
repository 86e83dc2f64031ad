/* SPDX-License-Identifier: Apache-2.0 */
/* The server side of the web console (docs/internals/console.md): its files, its sessions, and the
 * routes under /console/. These routes work by sending admin commands as the signed-in account, so
 * roles and the audit log apply as they do to REST.
 *
 * Runs on the HTTP thread, except for checking, opening and closing. */
#ifndef RINGKEEP_APPLIANCE_CONSOLE_CONSOLE_H
#define RINGKEEP_APPLIANCE_CONSOLE_CONSOLE_H

#include "appliance/rest/rest.h"
#include "http/http.h"

struct console;
/* ERR_CONFIG with a message. */
enum err console_check(const struct settings_console *s, char *text, size_t size) MUST_USE;
enum err console_open(struct appliance *a,
                      struct rest *rest,
                      uv_loop_t *loop,
                      struct console **out) MUST_USE;
void console_close(struct console *c); /* after all requests have expired; NULL is fine */

/* Examines a request's head; r->user is its rest_visit, and `plain` means the listener without TLS.
 * True: it is for REST, and h->session may now point to *session. False: it has been answered, or
 * the visit has a route for console_request. */
bool console_meet(struct console *c,
                  struct http_request *r,
                  bool plain,
                  struct rest_head *h,
                  struct admin_who *session);
void console_request(struct console *c, struct http_request *r);
/* Fails the requests that are overdue at this time. NULL is fine. */
void console_expire(struct console *c, uint64_t now_ms);

#endif

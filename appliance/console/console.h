/* SPDX-License-Identifier: Apache-2.0 */
/* The server side of the web console (docs/internals/console.md): its files, its sessions, and the
 * routes under /console/. These routes work by sending admin commands as the signed-in account, so
 * roles and the audit log apply as they do to REST.
 *
 * Runs on the HTTP thread, except for checking, opening and closing.
 *
 * console.c refuses cross-site requests, authenticates the session that sign_in.c or oidc.c began,
 * and starts a row of routes.def. The route runs as a task (task.c), which is suspended while its
 * admin commands run. Work that the command line already does, such as searching the audit log or
 * managing keys, goes to a child process (program.c), where it cannot stall the daemon. */
#ifndef RINGKEEP_APPLIANCE_CONSOLE_CONSOLE_H
#define RINGKEEP_APPLIANCE_CONSOLE_CONSOLE_H

#include "appliance/rest/rest.h"
#include "http/http.h"

struct console;
/* Validates the [console] settings. On ERR_CONFIG, `text` describes the problem. */
enum err console_check(const struct settings_console *s, char *text, size_t size) MUST_USE;
enum err console_open(struct appliance *a,
                      struct rest *rest,
                      uv_loop_t *loop,
                      struct console **out) MUST_USE;
void console_close(struct console *c); /* call after all requests have ended; accepts NULL */

/* Routes a request by its headers. r->user is its rest_visit, and `plain` means no TLS. Returns
 * true if REST must handle it; h->session may then point to *session. Otherwise the request has
 * been answered, or its rest_visit has a route for console_request. */
bool console_route_head(struct console *c,
                        struct http_request *r,
                        bool plain,
                        struct rest_head *h,
                        struct admin_who *session);
/* Whether the routed request signs in with a credential that another member may just have stored.
 */
bool console_seeks_account(const struct http_request *r);
void console_request(struct console *c, struct http_request *r);
/* Fails the requests whose deadline has passed. `c` may be NULL. */
void console_expire(struct console *c, uint64_t now_ms);

#endif

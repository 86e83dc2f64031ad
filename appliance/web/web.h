/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP listener. It serves /live, /ready and /metrics on [monitoring] listen. On [rest] listen
 * it also serves the REST API (appliance/rest/rest.h) and the web console. Each has its own
 * low-priority thread, so HTTP handling delays neither clients nor consensus, and the monitoring
 * pages never query the loop thread. http/http.h handles HTTP and TLS. */
#ifndef RINGKEEP_APPLIANCE_WEB_WEB_H
#define RINGKEEP_APPLIANCE_WEB_WEB_H

#include "appliance/task/appliance.h"

struct web;
/* Starts the HTTP threads; call on the loop thread. Returns ERR_OK with *out NULL if no address is
 * configured, and ERR_CONFIG with a message if a setting or one of its files is invalid. Transient
 * failures, such as a port in use, are retried. */
enum err web_open(struct appliance *a, struct web **out, char *text, size_t text_size) MUST_USE;
/* Validates settings that are not yet in effect. Returns ERR_CONFIG as web_open would. */
enum err web_check(const struct settings *s, char *text, size_t text_size) MUST_USE;
/* Reloads the TLS files. Connections close after their response. Accepts NULL. */
void web_renew(struct web *w);
/* Stops the HTTP threads and frees `w`, which may be NULL. Call on the loop thread. */
void web_close(struct web *w);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP door: /live, /ready, /metrics where [watch] listen says, and where [rest] listen says
 * these and the REST interface (appliance/rest/rest.h) with its page for the browser. It has a
 * thread of its own with little weight, and asks the loop thread nothing, so whatever comes in here
 * delays neither clients nor consensus. libwebsockets reads and writes HTTP and TLS;
 * docs/operations/monitoring.md says why that one.
 */
#ifndef RINGKEEP_APPLIANCE_WEB_WEB_H
#define RINGKEEP_APPLIANCE_WEB_WEB_H

#include "appliance/task/appliance.h"

struct web;
/* ERR_OK with *out NULL: the settings name no address. ERR_CONFIG with a sentence: others can read
 * the file of the token, or it holds none. What may pass, such as a port that is taken, is tried
 * again. Loop thread. */
enum err web_open(struct appliance *a, struct web **out, char *text, size_t text_size) MUST_USE;
/* ERR_CONFIG with a sentence, as web_open would: of settings that are not in force yet. */
enum err web_check(const struct settings *s, char *text, size_t text_size) MUST_USE;
/* Opens the door anew, with its files as they are now; its connections end. NULL is fine. */
void web_renew(struct web *w);
/* Ends the thread first. NULL is fine. Loop thread. */
void web_close(struct web *w);

#endif

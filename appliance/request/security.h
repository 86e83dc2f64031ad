/* SPDX-License-Identifier: Apache-2.0 */
/* Security log entries for client requests: every refusal, login, and creation, change or
 * destruction of a stored key. Entries are rate-limited per client, and a later entry reports how
 * many were suppressed. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_SECURITY_H
#define RINGKEEP_APPLIANCE_REQUEST_SECURITY_H

#include "appliance/request/request.h"

/* Logs the request's result if it warrants an entry. */
void security_note(const struct request *r, enum err e);
/* Logs an additional entry about the request. */
void security_log(const struct request *r, const char *what, enum err e);
/* Logs an entry about a frame that did not become a request. */
void security_log_frame(
    const struct appliance *a, struct client *c, uint64_t number, const char *what, enum err e);
/* Reports suppressed entries that are still unreported. Call once a second and on close. */
void security_report_unreported(struct client *c);

#endif

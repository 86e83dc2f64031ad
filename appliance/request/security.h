/* SPDX-License-Identifier: Apache-2.0 */
/* What the security log says of clients' requests: each refusal, each login, and each stored key
 * that is made, changed or destroyed. A client has so many lines a second, and a later one says
 * how many were left out. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_SECURITY_H
#define RINGKEEP_APPLIANCE_REQUEST_SECURITY_H

#include "appliance/request/request.h"

/* The request ends so; whether that has a line is decided here. */
void security_note(const struct request *r, enum err e);
/* A line about the request beside that. */
void security_log(const struct request *r, const char *what, enum err e);
/* One about a frame, by its number, that became no request. */
void security_log_frame(
    const struct appliance *a, struct client *c, uint64_t number, const char *what, enum err e);
/* Says what no later line has said of those that were left out. Once a second, and at the end. */
void security_report_unreported(struct client *c);

#endif

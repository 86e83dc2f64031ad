/* SPDX-License-Identifier: Apache-2.0 */
/* Warnings that leave a 204 as it is, because programs written for 0.5.0 expect that status. */
#ifndef RINGKEEP_GATEWAY_API_REMARK_H
#define RINGKEEP_GATEWAY_API_REMARK_H

#include "gateway/api/call.h"

/* Like call_warn, but gives the response no body. Without one, the warning goes to the log, and a
 * header says so. Only for a route's handler. */
void call_remark(struct call *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Answers `ringkeep app`, which starts this program (cli/app/gateway.c). It sends one JSON
 * request to standard input, and reads the reply from standard output. A failure's reply has only
 * `error` (an enum err) and `message`. */
#ifndef RINGKEEP_GATEWAY_API_APP_REQUEST_H
#define RINGKEEP_GATEWAY_API_APP_REQUEST_H

#include <jansson.h>

#include "gateway/gateway.h"

struct app_request {
    struct gateway *g;
    const json_t *request;
    json_t *reply, *rows;
    const char *command, *name;
    bool dry_run;
};
enum err app_request_serve(struct gateway *g, enum err (*run)(struct app_request *q)) MUST_USE;
/* Sets the failure's message, and returns `e`. */
enum err app_request_refuse(const struct app_request *q, enum err e, const char *format, ...)
    __attribute__((format(printf, 3, 4))) MUST_USE;
/* Lists a change in the reply, and returns whether to make it. */
bool app_request_step(const struct app_request *q, const char *command, const char *subject);
enum err app_request_check_name(const struct app_request *q) MUST_USE;

#endif

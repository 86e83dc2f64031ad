/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the parameters of an HTTP request into an admin request frame. No side effects. */
#ifndef RINGKEEP_APPLIANCE_REST_FORM_H
#define RINGKEEP_APPLIANCE_REST_FORM_H

#include "base/bytes.h"
#include "proto/answer.h"

#define FORM_PROBLEM_SIZE 512u

/* Appends the admin request frame to `out`. `text` is the body or query, as for rest_call_start. If
 * the input is invalid, `problem` describes why. `op` identifies the request in the logs. */
enum err form_frame(const struct answer_command *v,
                    uint64_t op,
                    struct buf *text,
                    struct buf *out,
                    char problem[FORM_PROBLEM_SIZE]) MUST_USE;

#endif

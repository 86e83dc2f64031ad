/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the parameters of an HTTP request into an admin request frame. No side effects. */
#ifndef RINGKEEP_APPLIANCE_REST_FORM_H
#define RINGKEEP_APPLIANCE_REST_FORM_H

#include "base/bytes.h"
#include "proto/answer.h"

#define FORM_WRONG 512u

/* Appends the frame of the request to `out`. text: as of rest_ask. ERR_USAGE and such with a
 * sentence in wrong. */
enum err form_frame(const struct answer_command *v,
                    struct buf *text,
                    struct buf *out,
                    char wrong[FORM_WRONG]) MUST_USE;

#endif

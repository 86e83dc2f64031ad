/* SPDX-License-Identifier: Apache-2.0 */
/* Gives each limit of capacity.def its error message, its log line, its metric and its finding in
 * `check`. It enforces none of them. The process has one record. Any thread. */
#ifndef RINGKEEP_GATEWAY_COMMON_CAPACITY_H
#define RINGKEEP_GATEWAY_COMMON_CAPACITY_H

#include <stdint.h>

#include "gateway/common/writer.h"

#define GATEWAY_NEAR_PERCENT 90u /* of a limit on stored things, from which `check` warns */

enum gateway_limit {
#define CAPACITY(id, ...) GATEWAY_##id,
#include "gateway/common/capacity.def"
    GATEWAY_LIMITS
};

/* Notes and logs that a limit is reached. Returns the message, which lasts until this thread's next
 * call. */
const char *gateway_limit_reached(enum gateway_limit id, uint64_t maximum);
/* Returns the message of a limit that was reached, without noting it again. */
const char *gateway_limit_text(enum gateway_limit id);
/* Writes how often each was reached, as the series `name`. */
void gateway_limits_metrics(const char *name, struct writer *w);
/* Writes a JSON object whose array `reached` has a sentence for each of the last day. */
void gateway_limits_findings(struct writer *w);

#endif
